//! An agent learns who leads, and waits for its turn.

use super::*;

/// Returns a candidate that follows this owner.
fn following(owner: &Owner, nodes: usize) -> TestCluster {
    let mut cluster = TestCluster::idle(nodes);
    for node in 0..nodes {
        cluster.lock_taken(node, owner, TTL);
    }
    cluster.campaign();
    assert_eq!(cluster.core.leader().as_ref(), Some(owner));
    cluster
}

#[test]
fn an_agent_follows_an_owner_while_a_majority_has_its_lock() {
    for (owner, token) in [(rival(7), 8), (Owner::Other("client".into()), 1)] {
        let mut cluster = TestCluster::idle(3);
        cluster.lock_taken(0, &owner, millis(8_000));
        assert_eq!(cluster.core.leader(), None);
        cluster.lock_taken(1, &owner, millis(3_000));
        cluster.lock_taken(2, &owner, millis(5_000));
        cluster.campaign();
        let leaders = [None, Some(owner)];
        assert_eq!(
            cluster.updates,
            leaders.map(|leader| ElectionUpdate::Following { leader })
        );
        assert_eq!(cluster.timer(Timer::Retry), (millis(5_000), millis(50)));
        assert_eq!(cluster.sent, []);
        cluster.wait(millis(5_000));
        assert_eq!(cluster.terms(), [token]);
    }
}

#[test]
fn the_jitter_is_a_twentieth_of_a_short_ttl() {
    let mut cluster = following(&rival(7), 3);
    cluster.step(Event::SetTiming(Timing { ttl: millis(400) }));
    assert_eq!(cluster.timer(Timer::Retry), (TTL, millis(20)));
}

#[test]
fn a_candidate_waits_for_an_agents_lock_but_polls_that_of_another_client() {
    for (value, delay) in [("other/u/x:7", TTL * 3), ("client", TTL)] {
        let mut cluster = TestCluster::idle(1);
        assert!(cluster.nodes[0].lock(cluster.now, value, TTL * 3));
        cluster.campaign();
        assert_eq!(cluster.core.leader().unwrap().to_string(), value);
        assert_eq!(cluster.timer(Timer::Retry).0, delay);
    }
}

#[test]
fn an_agent_never_follows_its_own_pod() {
    let mut cluster = TestCluster::idle(1);
    cluster.lock_taken(0, &Owner::parse("p/u/former:7"), TTL);
    assert_eq!(cluster.core.leader(), None);
    let same_name = Owner::parse("p/another-uid/x:7");
    cluster.lock_taken(0, &same_name, TTL);
    assert_eq!(cluster.core.leader(), Some(same_name));
}

#[test]
fn a_late_reply_or_message_does_not_bring_a_released_lock_back() {
    let mut cluster = TestCluster::idle(1);
    let owner = outbid(&mut cluster.nodes[0], cluster.now, 7);
    cluster.lock_released(0, &owner, 2);
    cluster.inspect(None);
    assert_eq!(cluster.core.leader(), None);
    cluster.lock_taken(0, &owner, TTL);
    assert_eq!(cluster.core.leader(), None);
}

#[test]
fn a_late_release_of_a_former_leader_does_not_end_the_wait() {
    let mut cluster = following(&rival(7), 1);
    cluster.lock_released(0, &rival(6), 2);
    assert_eq!(cluster.core.leader(), Some(rival(7)));
}

#[test]
fn a_candidate_that_may_have_missed_the_release_campaigns() {
    let mut cluster = following(&rival(7), 1);
    cluster.step(Event::Subscribed(0));
    assert_eq!(cluster.terms(), [8]);
}

#[test]
fn after_a_release_candidates_wait_for_the_other_nodes_and_spread_by_their_number() {
    for (nodes, listeners, delay, spread) in [
        (2, 2, 2, 0),
        (2, 7, 2, 10),
        (1, 3, 0, 2),
        (1, 9_000, 0, 1_000),
    ] {
        let mut cluster = following(&rival(7), nodes);
        cluster.lock_released(0, &rival(7), listeners);
        assert_eq!(cluster.timer(Timer::Retry), (millis(delay), millis(spread)));
        assert_eq!(cluster.sent, []);
    }
}

#[test]
fn the_only_candidate_campaigns_as_soon_as_all_nodes_are_free() {
    let mut cluster = following(&rival(7), 2);
    cluster.lock_released(0, &rival(7), 2);
    cluster.lock_released(1, &rival(7), 2);
    assert_eq!(cluster.terms(), [8]);
}

#[test]
fn a_leader_plans_no_campaign_after_the_release_of_a_rival() {
    let mut cluster = TestCluster::elected(3);
    cluster.lock_released(0, &rival(7), 100);
    assert_eq!(cluster.timers.get(&Timer::Retry), None);
}

#[test]
fn a_reserve_campaigns_150_ms_after_the_jitter_of_the_others() {
    let mut cluster = following(&rival(7), 1);
    cluster.step(Event::SetCandidacy(Candidacy::Reserve));
    cluster.lock_released(0, &rival(7), 2);
    cluster.wait(millis(199));
    assert_eq!(cluster.sent, []);
    cluster.wait(millis(1));
    assert_eq!(cluster.terms(), [8]);
}

#[test]
fn a_follower_steps_aside_until_the_agent_that_asked_has_had_the_lock() {
    for (value, leads) in [
        ("other/u/x:8", true),
        ("third/u/x:8", false),
        ("client", false),
    ] {
        let mut cluster = following(&rival(7), 1);
        ask_for_lease(&mut cluster);
        let owner = Owner::parse(value);
        cluster.lock_taken(0, &owner, TTL);
        cluster.lock_released(0, &owner, 2);
        assert_eq!(cluster.core.term_token().is_some(), leads, "{value}");
    }
}

#[test]
fn one_request_for_the_lease_in_a_second_is_enough_for_all_agents() {
    let mut cluster = following(&rival(7), 1);
    cluster.holds = ALL;
    ask_for_lease(&mut cluster);
    cluster.step(Event::SetCandidacy(Candidacy::NeedsLease));
    cluster.wait(millis(999));
    assert_eq!(cluster.sent, []);
    cluster.wait(millis(1));
    assert!(matches!(
        cluster.sent[..],
        [(0, Request::AskForLease { .. })]
    ));
}

#[test]
fn a_token_or_a_node_shows_that_an_agent_has_led() {
    let message = NodeMessage::FirstLeader;
    for (event, has_led) in [
        (Event::MinToken(0), false),
        (Event::MinToken(1), true),
        (Event::Message { node: 0, message }, true),
    ] {
        let mut cluster = TestCluster::idle(1);
        cluster.step(event.clone());
        assert_eq!(cluster.core.led_before(), has_led, "{event:?}");
    }
}
