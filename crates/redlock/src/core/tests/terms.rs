//! A leader keeps its lease, wins further nodes, and ends its term (PROTOCOL 1, 2).

use std::assert_matches;

use super::*;

#[test]
fn the_term_ends_with_the_time_for_claims_although_renewals_are_in_flight() {
    let mut cluster = TestCluster::elected(3);
    cluster.holds = ALL;
    cluster.wait(CLAIM_TIME.saturating_sub(NANO));
    assert_eq!(cluster.core.leader(), Some(Owner::parse("p/u/x:1")));
    cluster.wait(NANO);
    let following = ElectionUpdate::Following { leader: None };
    assert_eq!(cluster.updates.last(), Some(&following));
    assert_eq!(cluster.core.leader(), None);
}

#[test]
fn a_majority_extends_the_lease_from_the_time_of_sending() {
    let mut cluster = TestCluster::with_claims(&[]);
    cluster.wait(millis(1_000));
    cluster.holds = ALL;
    cluster.renew();
    let claim_until = cluster.now + CLAIM_TIME;
    cluster.wait(millis(100));
    cluster.deliver(&[0]);
    assert_eq!(cluster.updates, []);
    cluster.deliver(&[1, 2]);
    assert_eq!(
        cluster.updates,
        [ElectionUpdate::LeaseExtended { claim_until }]
    );
    assert_eq!(cluster.timers[&Timer::LeaseEnd], claim_until);
}

#[test]
fn a_renewal_is_repeated_soon_only_after_it_has_missed_the_majority() {
    for is_missed in [false, true] {
        let mut cluster = TestCluster::elected(3);
        cluster.wait(millis(1_000));
        cluster.holds = ALL;
        cluster.renew();
        let regular = cluster.timer(Timer::Renew);
        cluster.deliver(&[0]);
        cluster.lose(1);
        assert_eq!(cluster.timer(Timer::Renew), regular);
        if is_missed {
            cluster.lose(2);
            assert_eq!(cluster.timer(Timer::Renew), (RESEND, RESEND));
        } else {
            cluster.deliver(&[2]);
            assert_eq!(cluster.timer(Timer::Renew), regular);
        }
    }
}

#[test]
fn the_term_ends_as_soon_as_the_clocks_of_a_majority_jump() {
    let mut cluster = TestCluster::elected(3);
    cluster.holds = ALL;
    cluster.inspect(None);
    cluster.deliver_changed(0, |reply| reply.time += 1_000_000);
    assert_eq!(cluster.core.term_token(), Some(1));
    cluster.deliver_changed(1, |reply| reply.time += 1_000_000);
    assert_eq!(cluster.core.term_token(), None);
}

#[test]
fn only_a_higher_token_or_another_ttl_starts_a_new_term() {
    for (event, token) in [
        (Event::TokenSeen(1), 1),
        (Event::TokenSeen(2), 3),
        (Event::SetTiming(Timing { ttl: TTL }), 1),
        (Event::SetTiming(Timing { ttl: TTL * 2 }), 2),
        (Event::SetCandidacy(Candidacy::Reserve), 1),
    ] {
        let mut cluster = TestCluster::elected(3);
        cluster.step(event.clone());
        assert_eq!(cluster.core.term_token(), Some(token), "{event:?}");
    }
}

/// Returns a leader with the record `run`, whose request for the lock of node 2 is held.
fn before_the_last_grant() -> TestCluster {
    let mut cluster = TestCluster::idle(3);
    cluster.store(&[0], &record("run", "first"));
    cluster.holds = |node, request| node == 2 && GRANTS(node, request);
    cluster.campaign();
    assert_eq!(cluster.terms(), [1]);
    cluster
}

#[test]
fn a_node_that_grants_late_gets_the_records_and_can_replace_another() {
    let mut cluster = before_the_last_grant();
    cluster.renew();
    assert_eq!(cluster.held_for(), [2], "one request at a time");
    cluster.deliver(&[2]);
    assert_eq!(cluster.stored(2, "run"), cluster.known("run"));
    cluster.wipe(0);
    cluster.inspect(Some(0));
    assert_eq!(cluster.core.term_token(), Some(1));
    assert_eq!(cluster.terms(), [1]);
}

#[test]
fn a_node_that_missed_the_campaign_joins_when_it_refuses_a_command() {
    let commands: [fn(&mut TestCluster); 3] = [
        TestCluster::renew,
        |cluster| cluster.put(1, &[("other", "first")]),
        |cluster| cluster.delete(1, "other"),
    ];
    for command in commands {
        let mut cluster = before_the_last_grant();
        cluster.lose(2);
        assert_eq!(cluster.stored(2, "run"), None);
        cluster.holds = ALL;
        command(&mut cluster);
        cluster.deliver(&[2, 2]);
        assert_eq!(cluster.lock_owner(2), Some(Owner::parse("p/u/x:1")));
    }
}

#[test]
fn a_grant_for_an_earlier_term_changes_nothing() {
    let mut cluster = before_the_last_grant();
    cluster.step(Event::TokenSeen(5));
    cluster.sent.clear();
    cluster.deliver(&[2]);
    assert_eq!(cluster.sent, []);
    assert_eq!(cluster.terms(), [1, 6]);
}

#[test]
fn a_leader_keeps_its_term_until_it_has_the_lock_of_a_node_with_a_higher_promise() {
    let mut cluster = TestCluster::elected(3);
    cluster.promise(2, 5);
    cluster.holds = GRANTS;
    cluster.renew();
    cluster.lose(2);
    assert_eq!(cluster.core.term_token(), Some(1));
    cluster.resume();
    cluster.renew();
    assert_eq!(cluster.terms(), [1, 8], "6 was lost, and 7 took the lock");
}

#[test]
fn a_leader_requests_no_grant_from_a_node_that_has_promised_its_token() {
    let mut cluster = TestCluster::elected(3);
    cluster.nodes[2].expire();
    assert!(cluster.nodes[2].lock(cluster.now, "client", TTL));
    cluster.renew();
    assert_matches!(cluster.sent_to(GRANTS)[..], []);
    assert_eq!(cluster.core.term_token(), Some(1));
}

#[test]
fn a_leader_resigns_when_a_majority_has_promised_a_higher_token() {
    let mut cluster = TestCluster::elected(3);
    outbid(&mut cluster.nodes[0], cluster.now, 2);
    outbid(&mut cluster.nodes[1], cluster.now, 2);
    cluster.holds = PUTS;
    cluster.put(1, &[("run", "first")]);
    cluster.deliver(&[0]);
    assert_eq!(cluster.core.term_token(), Some(1));
    cluster.deliver(&[1]);
    assert_eq!(cluster.core.leader(), Some(rival(2)));
    assert_eq!(cluster.lock_owner(2), None);
}

#[test]
fn a_node_that_reconnects_gets_the_renewal_and_the_open_writes_at_once() {
    let mut cluster = TestCluster::elected(3);
    cluster.holds = ALL;
    cluster.put(1, &[("run", "first")]);
    cluster.lose(2);
    cluster.sent.clear();
    cluster.connect(2);
    cluster.wait(Duration::ZERO);
    assert!(matches!(
        cluster.sent[..],
        [(2, Request::Renew { .. }), (2, Request::Put { .. })]
    ));
}

#[test]
fn a_leader_that_must_step_down_leads_again_after_a_second() {
    let mut cluster = TestCluster::elected(3);
    cluster.step(Event::StepDown);
    assert_eq!(cluster.lock_owner(0), None);
    cluster.wait(millis(999));
    assert_eq!(cluster.terms(), [1]);
    cluster.wait(millis(1));
    assert_eq!(cluster.terms(), [1, 2]);
}

#[test]
fn a_leader_does_not_step_down_for_its_own_request() {
    let mut cluster = TestCluster::elected(3);
    let message = NodeMessage::LeaseWanted { by: "p/u/x".into() };
    cluster.step(Event::Message { node: 0, message });
    assert_eq!(cluster.core.term_token(), Some(1));
}
