//! The leader seeds a node that has lost its data (PROTOCOL 7).

use std::assert_matches;

use super::*;

impl TestCluster {
    /// Restarts a node without its data, and lets the agent notice it.
    fn notice_loss(&mut self, node: NodeId) {
        self.wipe(node);
        self.inspect(Some(node));
    }

    fn assert_seeded_after_a_pause(&mut self, node: NodeId) {
        self.resume();
        self.wait(NODE_TIMEOUT.saturating_sub(NANO));
        assert!(!self.nodes[node].intact());
        self.wait(NANO);
        assert!(self.nodes[node].intact());
    }
}

#[test]
fn a_seed_has_the_results_of_other_nodes_and_the_writes_in_flight() {
    let mut cluster = TestCluster::with_claims(&["run"]);
    cluster.store_result(2, "run", "first");
    cluster.holds = PUTS;
    cluster.put(1, &[("in flight", "first")]);
    cluster.holds = |_, request| matches!(request, Request::Delete { .. });
    cluster.delete(2, "old");
    cluster.notice_loss(0);
    assert_eq!(cluster.stored(0, "run").unwrap().results, [done("first")]);
    assert!(cluster.stored(0, "in flight").is_some());
    assert_eq!(cluster.lock_owner(0), Some(Owner::parse("p/u/x:1")));
}

#[test]
fn a_disconnected_node_is_seeded_when_it_is_back() {
    let mut cluster = TestCluster::elected(3);
    cluster.disconnect(0);
    cluster.notice_loss(0);
    assert_matches!(cluster.sent_to(MARKS)[..], []);
    cluster.connect(0);
    assert!(cluster.nodes[0].intact());
}

#[test]
fn a_seed_starts_again_after_a_pause_if_a_command_is_lost() {
    for (step, node) in [(MARKS, 0), (READS, 1), (SEEDS, 0)] {
        let mut cluster = TestCluster::elected(3);
        cluster.holds = step;
        cluster.notice_loss(0);
        cluster.lose(node);
        cluster.assert_seeded_after_a_pause(0);
    }
}

#[test]
fn a_node_that_has_not_taken_the_leaders_mark_gets_no_seed() {
    let changes: [Change; 2] = [
        |reply| reply.accepted = false,
        |reply| reply.incarnation.mark = "of another agent".into(),
    ];
    for change in changes {
        let mut cluster = TestCluster::elected(3);
        cluster.holds = MARKS;
        cluster.notice_loss(0);
        cluster.deliver_changed(0, change);
        assert_matches!(cluster.sent_to(SEEDS)[..], []);
        cluster.assert_seeded_after_a_pause(0);
    }
}

#[test]
fn a_delayed_seed_does_not_restore_old_data_after_a_further_loss() {
    let mut cluster = TestCluster::elected(3);
    cluster.holds = SEEDS;
    cluster.notice_loss(0);
    cluster.nodes[0].flush();
    cluster.assert_seeded_after_a_pause(0);
}

#[test]
fn the_mark_of_an_earlier_term_does_not_disturb_the_seed() {
    let mut cluster = TestCluster::elected(3);
    cluster.holds = MARKS;
    cluster.notice_loss(0);
    cluster.step(Event::TokenSeen(5));
    cluster.deliver(&[0]);
    assert!(!cluster.nodes[0].intact());
    cluster.deliver(&[0]);
    assert_eq!(cluster.lock_owner(0), Some(Owner::parse("p/u/x:6")));
}

#[test]
fn a_seed_waits_until_a_majority_can_be_read() {
    let mut cluster = TestCluster::elected(3);
    cluster.disconnect(2);
    cluster.notice_loss(0);
    assert_matches!(cluster.sent_to(READS)[..], []);
    cluster.connect(2);
    cluster.assert_seeded_after_a_pause(0);
}

#[test]
fn two_of_five_nodes_are_seeded_from_the_other_three() {
    let mut cluster = TestCluster::elected(5);
    cluster.wipe(0);
    cluster.notice_loss(4);
    assert!(cluster.nodes.iter().all(ModelNode::intact));
    // The first read reveals the other loss.
    assert_eq!(cluster.sent_to(READS), [0, 1, 2, 3, 1, 2, 3]);
    assert_eq!(cluster.terms(), [1]);
}

#[test]
fn a_node_that_missed_the_campaign_grants_before_it_is_read_for_a_seed() {
    let mut cluster = TestCluster::idle(5);
    cluster.holds = |node, _| node == 0;
    cluster.campaign();
    cluster.lose(0);
    cluster.resume();
    cluster.notice_loss(4);
    assert_eq!(cluster.lock_owner(0), Some(Owner::parse("p/u/x:1")));
    cluster.assert_seeded_after_a_pause(4);
}

#[test]
fn a_leader_that_was_replaced_seeds_nothing_and_resigns() {
    let mut cluster = TestCluster::elected(3);
    outbid(&mut cluster.nodes[1], cluster.now, 2);
    outbid(&mut cluster.nodes[2], cluster.now, 2);
    cluster.inspect(Some(2));
    cluster.notice_loss(0);
    assert_matches!(cluster.sent_to(SEEDS)[..], []);
    assert_eq!(cluster.core.leader(), Some(rival(2)));
}
