//! A candidate seeds all amnesiac nodes, because no majority has state (PROTOCOL 8).

use std::assert_matches;

use super::*;
use crate::record::{LAST_TERM, TermCopy};

const STALE_READS: Filter = |_, request| matches!(request, Request::ReadStale { .. });
const OFFERS: Filter = |_, request| matches!(request, Request::Offer { .. });

/// Returns an agent that knows `min_token`, and has just seen that only node 1 still has its data.
fn after_a_loss(min_token: u64) -> TestCluster {
    let mut cluster = TestCluster::idle(3);
    cluster.step(Event::MinToken(min_token));
    cluster.wipe(0);
    cluster.wipe(2);
    cluster.inspect(None);
    cluster.sent.clear();
    cluster
}

/// Returns a candidate that has begun a bootstrap, of which these commands are held.
fn bootstrapping(holds: Filter) -> TestCluster {
    let mut cluster = after_a_loss(7);
    cluster.holds = holds;
    cluster.campaign();
    cluster.wait(TTL);
    cluster
}

#[test]
fn amnesiac_nodes_rest_for_one_ttl() {
    let mut cluster = after_a_loss(7);
    let since = Some(cluster.now);
    assert_eq!(cluster.core.amnesiac_since(), [since, None, since]);
    let until = cluster.now + TTL;
    cluster.campaign();
    cluster.wait(TTL.saturating_sub(NANO));
    assert_eq!(
        cluster.core.obstacle(),
        Some(Obstacle::Quarantine { until })
    );
    assert_eq!(cluster.sent, []);
    cluster.wait(NANO);
    assert!(cluster.core.term_token().is_some());
}

#[test]
fn nodes_rest_for_the_longest_ttl_that_an_agent_may_rely_on() {
    let mut cluster = after_a_loss(0);
    assert_eq!(
        cluster.core.obstacle(),
        None,
        "nobody has led or held a lock"
    );
    cluster.lock_taken(1, &rival(1), TTL * 2);
    let until = cluster.now + TTL * 2;
    assert_eq!(
        cluster.core.obstacle(),
        Some(Obstacle::Quarantine { until })
    );
}

#[test]
fn the_rest_continues_after_a_mark_and_starts_again_after_a_further_loss() {
    let mut cluster = after_a_loss(7);
    let loss = cluster.now;
    let mut amnesiac_since_after = |change: fn(&mut TestCluster)| {
        cluster.wait(millis(1));
        change(&mut cluster);
        cluster.inspect(None);
        cluster.core.amnesiac_since()[0].unwrap().since(loss)
    };
    let mark = |cluster: &mut TestCluster| {
        let mark = cluster.now.to_string().into();
        cluster.apply(0, &Request::PrepareSeed { mark });
    };
    assert_eq!(amnesiac_since_after(mark), millis(0));
    assert_eq!(amnesiac_since_after(mark), millis(0));
    assert_eq!(
        amnesiac_since_after(|cluster| cluster.nodes[0].flush()),
        millis(3)
    );
    assert_eq!(amnesiac_since_after(|cluster| cluster.wipe(0)), millis(4));
}

#[test]
fn there_is_no_obstacle_without_a_loss_or_while_a_majority_has_state() {
    let mut cluster = TestCluster::idle(3);
    cluster.disconnect(0);
    cluster.disconnect(1);
    assert_eq!(cluster.core.obstacle(), None);

    let mut cluster = after_a_loss(7);
    // Only an intact node grants a lock, so another agent has seeded this one.
    cluster.lock_taken(0, &rival(8), TTL);
    assert_eq!(cluster.core.obstacle(), None);
}

#[test]
fn a_candidate_only_polls_once_per_ttl_until_it_reaches_all_nodes() {
    let mut cluster = after_a_loss(7);
    cluster.disconnect(1);
    cluster.campaign();
    cluster.wait(TTL * 2);
    assert_eq!(cluster.core.obstacle(), Some(Obstacle::NeedsAllNodes));
    assert_eq!(cluster.sent_to(ALL), [0, 2, 0, 2, 0, 2]);
    assert_matches!(cluster.sent_to(MARKS)[..], []);
    cluster.connect(1);
    assert!(cluster.core.term_token().is_some());
}

#[test]
fn a_shorter_wait_replaces_a_longer_one() {
    let mut cluster = after_a_loss(7);
    cluster.wait(TTL / 2);
    cluster.disconnect(1);
    cluster.campaign();
    assert_eq!(cluster.timer(Timer::Seed).0, TTL);
    cluster.connect(1);
    assert_eq!(cluster.timer(Timer::Seed).0, TTL / 2);
}

#[test]
fn a_node_that_restarts_unnoticed_during_the_rest_must_rest_again() {
    let mut cluster = after_a_loss(7);
    cluster.campaign();
    cluster.wait(TTL / 2);
    cluster.wipe(2);
    cluster.wait(TTL / 2);
    assert_matches!(cluster.sent_to(SEEDS)[..], []);
    let until = cluster.now + TTL;
    assert_eq!(
        cluster.core.obstacle(),
        Some(Obstacle::Quarantine { until })
    );
}

#[test]
fn one_unexpected_reply_ends_a_bootstrap_and_frees_its_lock() {
    let refused: Change = |reply| reply.accepted = false;
    let marked_by_another: Change = |reply| reply.incarnation.mark = "another".into();
    for step in [MARKS, STALE_READS] {
        for change in [refused, marked_by_another] {
            let mut cluster = bootstrapping(step);
            assert!(cluster.lock_owner(1).is_some());
            cluster.deliver_changed(0, change);
            cluster.resume();
            assert_matches!(cluster.sent_to(SEEDS)[..], []);
            assert_eq!(cluster.lock_owner(1), None);
            cluster.wait(millis(5));
            assert!(cluster.core.term_token().is_some());
        }
    }
}

#[test]
fn a_candidate_that_withdraws_ends_its_bootstrap() {
    let mut cluster = bootstrapping(STALE_READS);
    cluster.withdraw();
    cluster.resume();
    assert_matches!(cluster.sent_to(SEEDS)[..], []);
    assert_eq!(cluster.lock_owner(1), None);
}

#[test]
fn a_failed_bootstrap_frees_a_lock_whose_grant_is_still_in_flight() {
    let mut cluster = bootstrapping(ALL);
    cluster.lose(0);
    cluster.resume();
    assert_eq!(cluster.lock_owner(1), None);
}

#[test]
fn a_bootstrap_whose_seeds_fail_frees_its_lock() {
    let mut cluster = bootstrapping(SEEDS);
    assert!(cluster.lock_owner(1).is_some());
    cluster.lose(0);
    cluster.lose(2);
    assert_eq!(cluster.lock_owner(1), None);
}

#[test]
fn a_reply_to_an_earlier_bootstrap_does_not_count() {
    let mut cluster = bootstrapping(MARKS);
    cluster.lose(0);
    cluster.wait(millis(5));
    cluster.deliver(&[0, 2]);
    assert_matches!(cluster.sent_to(STALE_READS)[..], []);
    cluster.deliver(&[2]);
    assert!(cluster.core.term_token().is_some());
}

#[test]
fn a_campaign_follows_the_seeds_at_once_only_if_a_majority_has_state() {
    let mut cluster = bootstrapping(SEEDS);
    cluster.lose(0);
    cluster.deliver(&[2]);
    assert!(cluster.core.term_token().is_some());

    let mut cluster = bootstrapping(SEEDS);
    cluster.sent.clear();
    cluster.lose(0);
    cluster.lose(2);
    assert_eq!(cluster.sent_to(ALL), [1], "only the lock is released");
    cluster.resume();
    cluster.wait(millis(5));
    assert!(cluster.core.term_token().is_some());
}

#[test]
fn tokens_continue_at_the_time_of_day_unless_the_clock_is_far_behind() {
    // The rest ends at 11,000 ms. The grant of the bootstrap takes one token, and the seeds promise the next.
    for (before, min_token) in [
        (7, 11_000),
        (15_000, 15_002),
        (20_998, 21_000),
        (20_999, 21_000 + (1 << 20)),
    ] {
        let mut cluster = after_a_loss(before);
        cluster.campaign();
        cluster.wait(TTL);
        assert_eq!(cluster.loss(), Some(min_token));
        assert_eq!(cluster.terms(), [min_token + 1]);
    }
}

#[test]
fn a_loss_is_restored_only_by_the_offer_of_the_last_leader() {
    for (copy, token, is_restored) in [
        (TermCopy::Whole, 7, true),
        (TermCopy::Partial, 7, false),
        (TermCopy::Whole, 8, false),
    ] {
        let mut cluster = after_a_loss(7);
        let run = Record {
            token,
            ..record("run", "first")
        };
        let records = [run, Record::last_term(7, copy)].map(Arc::new);
        cluster.step(Event::Offer(records.into()));
        cluster.campaign();
        cluster.wait(TTL);
        let loss = ElectionUpdate::StateLost {
            min_token: 11_000,
            is_restored,
        };
        assert!(cluster.updates.contains(&loss), "{:?}", cluster.updates);
        assert!(cluster.knows_the_run());
        assert_eq!(cluster.known(LAST_TERM), None);
    }
}

#[test]
fn only_resting_nodes_get_an_offer_and_other_connected_ones_are_queried() {
    let mut cluster = after_a_loss(7);
    cluster.step(Event::Offer([].into()));
    assert_eq!(cluster.sent_to(OFFERS), [0, 2]);
    assert_eq!(cluster.sent_to(ALL), [0, 1, 2]);

    cluster.sent.clear();
    cluster.disconnect(2);
    cluster.step(Event::Offer([].into()));
    assert_matches!(cluster.sent_to(OFFERS)[..], []);
    assert_eq!(cluster.sent_to(ALL), [0, 1]);
}

#[test]
fn a_carried_ledger_needs_no_rest_and_yields_to_the_records_of_the_nodes() {
    let mut cluster = after_a_loss(7);
    let own = Record {
        seq: 1,
        ..record("run", "after the move")
    };
    cluster.store(&[1], &own);
    let carried = ["run", "other"].map(|id| {
        let record = Record {
            token: 7,
            seq: 7,
            ..record(id, "carried")
        };
        (id.to_owned(), Arc::new(record))
    });
    cluster.step(Event::SetInitialState(InitialState::Ledger(carried.into())));
    cluster.campaign();
    assert_eq!(cluster.known("run").unwrap().nonce, "after the move");
    assert_eq!(cluster.known("other").unwrap().nonce, "carried");
    assert_eq!(cluster.loss(), None);
}
