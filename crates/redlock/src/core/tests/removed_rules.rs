//! What goes wrong without one rule, and which checks hold by themselves. The simulator removes one rule at a time, so
//! each switch must remove its own rule and no other.

use super::*;

fn idle_without(rule: Rule) -> TestCluster {
    let mut cluster = TestCluster::idle(3);
    cluster.core.rules = Rules::without(&[rule]);
    cluster
}

#[test]
fn without_rule_9_a_campaign_still_counts_only_the_incarnation_that_granted() {
    for round in [READS, PUTS] {
        let mut cluster = idle_without(Rule::IgnoreOldIncarnations);
        cluster.store(&[0, 1, 2], &record("run", "first"));
        cluster.holds = round;
        cluster.campaign();
        cluster.deliver_changed(0, |reply| reply.incarnation.mark = "seeded again".into());
        cluster.deliver(&[1]);
        assert_eq!(cluster.core.term_token(), None);
        cluster.resume();
        assert_eq!(cluster.terms(), [1]);
    }
}

#[test]
fn with_two_writes_in_flight_the_leader_still_keeps_the_newer_one() {
    let mut cluster = idle_without(Rule::OneWrite);
    cluster.campaign();
    cluster.holds = PUTS;
    cluster.put(1, &[("run", "first")]);
    let replies = [0, 1].map(|node| cluster.execute(node));
    cluster.put(2, &[("run", "second")]);
    cluster.deliver(&[0, 1]);
    for reply in replies {
        cluster.step(reply);
    }
    assert_eq!(cluster.reports.len(), 2);
    assert_eq!(cluster.known("run").unwrap().nonce, "second");
}

#[test]
fn without_waiting_for_a_majority_one_lock_delays_a_candidate() {
    let mut cluster = idle_without(Rule::WaitForMajority);
    cluster.lock_taken(0, &rival(7), TTL);
    cluster.campaign();
    assert_eq!(cluster.sent, []);
    cluster.wait(TTL);
    assert_eq!(cluster.terms(), [8]);
}

#[test]
fn without_a_majority_for_the_lease_one_node_keeps_a_term_alive() {
    let mut cluster = idle_without(Rule::LeaseMajority);
    cluster.campaign();
    cluster.wipe(1);
    cluster.wipe(2);
    cluster.wait(TTL * 2);
    assert_eq!(cluster.core.term_token(), Some(1));
}
