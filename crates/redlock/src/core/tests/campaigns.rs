//! A candidate chooses its token, and passes the rounds of a campaign or gives up (PROTOCOL 2).

use std::assert_matches;

use super::*;
use crate::core::election::TOKEN_LIMIT;
use crate::message::{Body, PutVerdict};

#[test]
fn the_token_is_above_each_plausible_one_from_elsewhere() {
    let jump = 1 << 32;
    for (event, token) in [
        (Event::TokenSeen(jump), Some(jump + 1)),
        (Event::TokenSeen(jump + 1), Some(1)),
        (Event::MinToken(jump + 1), Some(jump + 2)),
        (Event::MinToken(TOKEN_LIMIT - 2), Some(TOKEN_LIMIT - 1)),
        (Event::MinToken(TOKEN_LIMIT - 1), None),
    ] {
        let mut cluster = TestCluster::idle(3);
        cluster.step(event.clone());
        cluster.campaign();
        assert_eq!(cluster.core.term_token(), token, "{event:?}");
    }
}

#[test]
fn no_token_exceeds_what_lua_compares_exactly() {
    let mut cluster = TestCluster::idle(3);
    cluster.step(Event::MinToken(u64::MAX));
    assert_eq!(cluster.core.highest_token(), (1 << 53) - 1);
}

#[test]
fn a_candidate_reads_the_time_for_its_token_if_a_node_hides_restarts() {
    let implausible = 1 << 45;
    for (time, highest, expected) in [
        (1_000, 0, 1_000),
        (1_000, 1_000, 1_001),
        (implausible - 1, 0, implausible - 1),
        (implausible, 0, 1),
    ] {
        let mut cluster = TestCluster::idle(1);
        cluster.nodes[0].hides_run_id = true;
        cluster.connect(0);
        cluster.holds = ALL;
        cluster.campaign();
        cluster.step(Event::MinToken(highest));
        assert_eq!(cluster.held_for(), [0], "one query is enough");
        cluster.deliver_changed(0, |reply| reply.time = time * 1_000);
        cluster.deliver(&[0]);
        let owner = Owner::parse(&format!("p/u/x:{expected}"));
        assert_eq!(cluster.lock_owner(0), Some(owner));
    }
}

#[test]
fn a_candidate_waits_until_a_majority_is_connected() {
    let mut cluster = TestCluster::idle(3);
    cluster.disconnect(0);
    cluster.disconnect(1);
    cluster.campaign();
    assert_eq!(cluster.sent, []);
    cluster.connect(1);
    assert_eq!(cluster.terms(), [1]);
}

/// Returns a candidate that has failed once, because two clients hold one lock each.
fn after_a_split_vote() -> TestCluster {
    let mut cluster = TestCluster::idle(3);
    assert!(cluster.nodes[1].lock(cluster.now, "one", TTL));
    assert!(cluster.nodes[2].lock(cluster.now, "another", TTL));
    cluster.campaign();
    cluster
}

#[test]
fn a_candidate_releases_a_minority_without_waking_others() {
    let cluster = after_a_split_vote();
    let owner = Owner::parse("p/u/x:1");
    let publish = false;
    assert_eq!(
        cluster.sent[3..],
        [(0, Request::Release { owner, publish })]
    );
}

#[test]
fn a_candidate_wakes_others_if_a_majority_may_have_had_its_lock() {
    let mut cluster = TestCluster::idle(3);
    assert!(cluster.nodes[0].lock(cluster.now, "client", TTL));
    cluster.holds = ALL;
    cluster.campaign();
    cluster.deliver(&[0]);
    cluster.lose(1);
    let owner = Owner::parse("p/u/x:1");
    let publish = true;
    let request = Request::Release { owner, publish };
    assert_eq!(cluster.sent[3..], [(1, request.clone()), (2, request)]);

    cluster.deliver(&[1, 2]);
    assert!(!cluster.core.is_idle(), "one release is still in flight");
    cluster.deliver(&[2]);
    assert!(cluster.core.is_idle());
    assert_eq!(cluster.lock_owner(2), None);
}

#[test]
fn the_backoff_doubles_up_to_a_second_or_a_quarter_of_the_ttl() {
    let mut cluster = after_a_split_vote();
    for window in [5, 10, 20, 40, 80, 160, 320, 640, 1_000, 1_000].map(millis) {
        assert_eq!(cluster.timer(Timer::Retry), (window / 8, window));
        cluster.wait(window / 8);
    }
    cluster.step(Event::SetTiming(Timing { ttl: millis(320) }));
    cluster.wait(millis(125));
    assert_eq!(cluster.timer(Timer::Retry), (millis(10), millis(80)));
}

#[test]
fn the_release_of_a_failed_candidate_does_not_shorten_a_backoff() {
    for owner in [rival(7), Owner::parse("p/u/x:1")] {
        let mut cluster = after_a_split_vote();
        cluster.sent.clear();
        cluster.lock_released(0, &owner, 2);
        assert_eq!(cluster.sent, [], "{owner}");
    }
}

#[test]
fn only_the_first_refusal_for_a_low_token_is_retried_at_once() {
    let mut cluster = TestCluster::idle(1);
    cluster.holds = GRANTS;
    cluster.campaign();
    cluster.promise(0, 1);
    cluster.deliver(&[0]);
    assert_eq!(cluster.held_for(), [0]);
    cluster.promise(0, 5);
    cluster.resume();
    assert_eq!(cluster.core.term_token(), None);
    cluster.wait(millis(10));
    assert_eq!(cluster.terms(), [6]);
}

#[test]
fn a_higher_token_is_not_tried_at_once_while_rivals_hold_the_locks() {
    let mut cluster = TestCluster::idle(3);
    outbid(&mut cluster.nodes[0], cluster.now, 5);
    outbid(&mut cluster.nodes[1], cluster.now, 6);
    cluster.campaign();
    assert_eq!(cluster.sent_to(GRANTS), [0, 1, 2]);
}

#[test]
fn a_candidate_repeats_its_campaign_for_a_minority_at_most_four_times() {
    let mut cluster = TestCluster::idle(3);
    cluster.holds = GRANTS;
    cluster.campaign();
    for token in [1, 3, 5, 7, 9] {
        assert_eq!(cluster.core.term_token(), None);
        cluster.promise(2, token + 1);
        cluster.deliver(&[2, 0, 1]);
    }
    assert_eq!(cluster.terms(), [9]);
}

#[test]
fn a_candidate_does_not_repeat_its_campaign_for_a_disconnected_node() {
    let mut cluster = TestCluster::idle(3);
    cluster.promise(2, 5);
    cluster.holds = GRANTS;
    cluster.campaign();
    cluster.deliver(&[2]);
    cluster.disconnect(2);
    cluster.deliver(&[0, 1]);
    assert_eq!(cluster.terms(), [1]);
}

#[test]
fn no_term_starts_if_the_campaign_has_used_up_the_time_for_claims() {
    for (early, token) in [(NANO, Some(1)), (Duration::ZERO, None)] {
        let mut cluster = TestCluster::idle(3);
        cluster.holds = READS;
        cluster.campaign();
        cluster.now = cluster.now + CLAIM_TIME - early;
        cluster.resume();
        assert_eq!(cluster.terms().pop(), token);
        assert_eq!(cluster.lock_owner(0).is_some(), token.is_some());
    }
}

#[test]
fn a_candidate_that_withdraws_releases_its_locks() {
    let mut cluster = TestCluster::idle(3);
    cluster.holds = READS;
    cluster.campaign();
    cluster.withdraw();
    cluster.resume();
    assert_eq!(cluster.terms().pop(), None);
    assert_eq!(
        [0, 1, 2].map(|node| cluster.lock_owner(node)),
        [None, None, None]
    );
}

#[test]
fn a_grant_of_an_earlier_campaign_does_not_count() {
    let mut cluster = TestCluster::idle(3);
    cluster.holds = GRANTS;
    cluster.campaign();
    let earlier = cluster.execute(0);
    cluster.withdraw();
    cluster.campaign();
    cluster.deliver(&[1, 1]);
    cluster.step(earlier);
    assert_matches!(cluster.sent_to(READS)[..], []);
    cluster.deliver(&[0]);
    assert_eq!(cluster.terms(), [2]);
}

#[test]
fn a_repeated_read_counts_neither_earlier_replies_nor_a_restarted_node() {
    let mut cluster = TestCluster::idle(5);
    cluster.holds = READS;
    cluster.campaign();
    cluster.lose(0);
    assert_eq!(cluster.held_for(), [1, 2, 1, 2, 3, 4]);
    cluster.wipe(4);
    cluster.deliver(&[4, 3, 1, 2, 1]);
    assert_eq!(cluster.core.term_token(), None);
    cluster.deliver(&[2]);
    assert_eq!(cluster.terms(), [1]);
}

/// Returns a candidate that has found two records, each on one node. `holds` selects the commands to hold.
fn writing_back(holds: Filter) -> TestCluster {
    let mut cluster = TestCluster::idle(3);
    cluster.store(&[0], &record("a", "first"));
    cluster.store(&[1], &record("b", "first"));
    cluster.holds = holds;
    cluster.campaign();
    cluster
}

#[test]
fn the_term_starts_when_a_majority_has_the_merged_records() {
    let mut cluster = writing_back(PUTS);
    cluster.deliver(&[2]);
    assert_eq!(cluster.core.records(), None);
    cluster.deliver(&[1]);
    assert_eq!(cluster.held_for(), [0, 0], "only that node may lack them");
    cluster.put(1, &[("c", "first")]);
    cluster.resume();
    for (id, seq) in [("a", 1), ("b", 2), ("c", 3)] {
        let expected = Record {
            token: 1,
            seq,
            ..record(id, "first")
        };
        assert_eq!(cluster.known(id), Some(&expected));
        assert_eq!(cluster.stored(2, id), Some(&expected));
    }
}

#[test]
fn a_write_back_counts_only_if_the_incarnation_that_granted_stores_all() {
    let changes: [Change; 3] = [
        |reply| reply.accepted = false,
        |reply| reply.incarnation.mark = "seeded again".into(),
        |reply| reply.body = Body::Verdicts(vec![PutVerdict::Stored, PutVerdict::Superseded]),
    ];
    for change in changes {
        let mut cluster = writing_back(PUTS);
        cluster.deliver(&[1]);
        cluster.deliver_changed(0, change);
        assert_eq!(cluster.core.term_token(), None);
        cluster.deliver(&[2]);
        assert_eq!(cluster.terms(), [1]);
    }
}

#[test]
fn a_candidate_gives_up_if_no_majority_can_store_the_records() {
    let mut cluster = writing_back(PUTS);
    cluster.lose(0);
    assert!(cluster.lock_owner(2).is_some());
    cluster.lose(1);
    assert_eq!(cluster.lock_owner(2), None);
}

#[test]
fn a_write_back_of_an_earlier_round_does_not_count() {
    for read_first in [[].as_slice(), &[1, 2]] {
        let mut cluster = writing_back(ALL);
        // Nodes 0 and 1 grant and are read. Node 2 grants late, and replaces node 0.
        cluster.deliver(&[0, 1, 0, 1, 2]);
        let earlier = cluster.execute(1);
        cluster.lose(0);
        cluster.deliver(read_first);
        cluster.step(earlier);
        cluster.deliver(&[2]);
        assert_eq!(cluster.core.term_token(), None);
        cluster.resume();
        assert_eq!(cluster.terms(), [1]);
    }
}
