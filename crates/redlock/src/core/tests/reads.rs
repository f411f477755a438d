//! Any agent reads records, and queries whether the nodes have state.

use super::*;
use crate::message::Body;

fn found(records: &[Record]) -> Action {
    let result = Ok(records.to_vec());
    Action::ReportRead { op: 1, result }
}

#[test]
fn a_read_merges_the_requested_records_of_a_majority() {
    let mut cluster = TestCluster::idle(3);
    let retry = Record {
        seq: 1,
        ..record("run", "second")
    };
    cluster.store(&[0], &retry);
    cluster.store(&[1], &record("run", "first"));
    cluster.store_result(1, "run", "first");
    cluster.store(&[0, 1], &record("other", "first"));
    let ids = Some(vec!["run".to_owned()]);
    cluster.step(Event::ReadRecords { op: 1, ids });
    let results = vec![done("first")];
    assert_eq!(cluster.reports, [found(&[Record { results, ..retry }])]);
}

#[test]
fn a_read_drops_what_a_node_returned_before_its_restart() {
    let mut cluster = TestCluster::idle(3);
    cluster.store(&[0], &record("run", "first"));
    cluster.holds = ALL;
    cluster.read_all(1);
    cluster.deliver(&[0]);
    cluster.wipe(0);
    cluster.inspect(Some(0));
    cluster.deliver(&[0, 1]);
    assert_eq!(cluster.reports, []);
    cluster.deliver(&[2]);
    assert_eq!(cluster.reports, [found(&[])]);
}

#[test]
fn a_read_is_repeated_where_it_returned_no_records() {
    let mut cluster = TestCluster::idle(3);
    cluster.holds = ALL;
    cluster.read_all(1);
    cluster.deliver(&[0]);
    cluster.deliver_changed(1, |reply| reply.body = Body::Empty);
    cluster.wait(RESEND);
    assert_eq!(cluster.held_for(), [2, 1]);
}

#[test]
fn a_read_without_a_majority_fails_after_a_fifth_of_the_ttl() {
    for nodes in [0, 3] {
        let mut cluster = TestCluster::idle(nodes);
        cluster.holds = |node, _| node > 0;
        cluster.read_all(1);
        cluster.wait(millis(1_999));
        assert_eq!(cluster.reports, []);
        cluster.wait(millis(1));
        let result = Err(ReadError::Unreachable);
        assert_eq!(cluster.reports, [Action::ReportRead { op: 1, result }]);
    }
}

#[test]
fn a_read_outlasts_the_term() {
    let mut cluster = TestCluster::elected(3);
    cluster.holds = ALL;
    cluster.read_all(1);
    assert!(!cluster.core.is_writing());
    cluster.withdraw();
    cluster.resume();
    assert_eq!(cluster.reports, [found(&[])]);
}

#[test]
fn nodes_have_state_while_a_connected_majority_has_shown_it() {
    let mut cluster = TestCluster::idle(3);
    cluster.wipe(2);
    for (node, has_state) in [(2, false), (0, false), (1, true)] {
        cluster.inspect(Some(node));
        assert_eq!(cluster.core.has_state(), has_state);
    }
    assert!(cluster.core.reaches_all());
    cluster.disconnect(1);
    assert!(!cluster.core.has_state());
    assert!(!cluster.core.reaches_all());
}

#[test]
fn nodes_accept_state_while_each_has_state_or_has_taken_the_last_mark() {
    let prepare = Event::Inspect {
        node: None,
        prepare: true,
    };
    let mut cluster = TestCluster::idle(2);
    cluster.wipe(1);
    cluster.holds = ALL;
    cluster.step(prepare.clone());
    cluster.deliver(&[0]);
    assert!(!cluster.core.accepts_state());
    cluster.deliver(&[1]);
    assert!(cluster.core.accepts_state());

    cluster.disconnect(1);
    assert!(!cluster.core.accepts_state());
    cluster.connect(1);
    cluster.step(prepare);
    cluster.lose(1);
    assert!(!cluster.core.accepts_state());
}

#[test]
fn a_set_without_nodes_is_never_ready() {
    let core = TestCluster::idle(0).core;
    assert!(!core.reaches_all());
    assert!(!core.accepts_state());
}
