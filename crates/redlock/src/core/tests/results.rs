//! Any agent records a result by nonce, and a leader by a put if it can (PROTOCOL 6).

use std::assert_matches;

use super::*;
use crate::record::NEXT;

const BY_NONCE: Filter = |_, request| matches!(request, Request::Finish { .. });

fn recorded(op: OpId) -> Action {
    Action::ReportFinish { op, result: Ok(()) }
}

fn failed(error: FinishError) -> Action {
    let result = Err(error);
    Action::ReportFinish { op: 1, result }
}

/// Returns a follower whose result is held for all nodes.
fn finishing() -> TestCluster {
    let mut cluster = TestCluster::idle(3);
    cluster.store(&[0, 1, 2], &record("run", "first"));
    cluster.holds = ALL;
    cluster.finish(1, "run", done("first"));
    cluster
}

#[test]
fn a_result_by_nonce_counts_after_two_rounds_with_the_same_majority() {
    let mut cluster = finishing();
    cluster.deliver(&[0, 1]);
    assert_eq!(cluster.held_for(), [2, 0, 1]);
    cluster.deliver(&[2, 0]);
    assert_eq!(cluster.reports, []);
    cluster.deliver(&[1]);
    assert_eq!(cluster.reports, [recorded(1)]);
    assert_eq!(cluster.stored(1, "run").unwrap().results, [done("first")]);
}

#[test]
fn the_second_round_does_not_count_from_another_incarnation() {
    let mut cluster = finishing();
    cluster.deliver(&[0, 1, 2, 0]);
    cluster.deliver_changed(1, |reply| reply.incarnation.mark = "seeded again".into());
    assert_eq!(cluster.reports, []);
}

#[test]
fn both_rounds_start_again_when_the_second_one_cannot_complete() {
    let mut cluster = finishing();
    cluster.deliver(&[0, 1, 2, 0]);
    cluster.wait(RESEND);
    assert_eq!(cluster.held_for(), [1], "it may still complete");
    cluster.lose(1);
    cluster.wait(RESEND);
    cluster.deliver(&[0, 2, 0]);
    assert_eq!(cluster.reports, []);
    cluster.deliver(&[2]);
    assert_eq!(cluster.reports, [recorded(1)]);
}

#[test]
fn the_first_round_keeps_its_acknowledgements_when_it_is_repeated() {
    let mut cluster = finishing();
    cluster.deliver(&[0]);
    cluster.lose(1);
    cluster.lose(2);
    cluster.wait(RESEND);
    assert_eq!(cluster.held_for(), [1, 2]);
}

#[test]
fn a_result_fails_if_its_attempt_is_not_current_on_a_majority() {
    for (id, nonce) in [("run", "earlier"), ("unknown", "first")] {
        let mut cluster = TestCluster::with_claims(&["run"]);
        cluster.holds = ALL;
        cluster.finish(1, id, done(nonce));
        cluster.deliver(&[0]);
        assert_eq!(cluster.reports, []);
        cluster.deliver(&[1]);
        assert_eq!(cluster.reports, [failed(FinishError::NotCurrent)]);
        assert_eq!(cluster.known("run").unwrap().results, []);
    }
}

#[test]
fn amnesiac_or_closed_nodes_make_a_result_time_out_so_that_it_is_repeated() {
    let faults: [fn(&mut TestCluster, NodeId); 2] = [TestCluster::wipe, |cluster, node| {
        cluster.store(&[node], &record(NEXT, "2"));
    }];
    for fault in faults {
        let mut cluster = finishing();
        fault(&mut cluster, 0);
        fault(&mut cluster, 1);
        cluster.resume();
        cluster.wait(TTL.saturating_sub(NANO));
        assert_eq!(cluster.reports, []);
        cluster.wait(NANO);
        assert_eq!(cluster.reports, [failed(FinishError::Unreachable)]);
    }
}

#[test]
fn a_leader_records_by_nonce_during_a_write_or_in_a_closing_ledger() {
    let reasons: [fn(&mut TestCluster); 3] = [
        |cluster| {
            cluster.holds = PUTS;
            cluster.put(2, &[("run", "first")]);
        },
        |cluster| cluster.core.close_ledger(),
        |cluster| cluster.put(2, &[(NEXT, "2")]),
    ];
    for reason in reasons {
        let mut cluster = TestCluster::with_claims(&["run"]);
        reason(&mut cluster);
        cluster.sent.clear();
        cluster.finish(1, "run", done("first"));
        assert_matches!(cluster.sent_to(PUTS)[..], []);
        assert_eq!(cluster.sent_to(BY_NONCE)[..3], [0, 1, 2]);
    }
}

#[test]
fn a_write_in_flight_does_not_make_the_leader_forget_a_result() {
    let mut cluster = TestCluster::with_claims(&["run"]);
    cluster.holds = PUTS;
    cluster.put(2, &[("run", "first")]);
    cluster.finish(1, "run", done("first"));
    assert_eq!(cluster.reports, [recorded(1)]);
    cluster.resume();
    let known = cluster.known("run").unwrap();
    assert_eq!(known.seq, 2);
    assert_eq!(known.results, [done("first")]);
}

#[test]
fn a_leader_records_the_result_of_a_run_that_only_the_nodes_know() {
    let mut cluster = TestCluster::elected(3);
    cluster.store(&[0, 1], &record("run", "first"));
    cluster.finish(1, "run", done("first"));
    assert_eq!(cluster.reports, [recorded(1)]);
}

#[test]
fn results_that_arrive_during_a_put_share_the_next_one() {
    let mut cluster = TestCluster::with_claims(&["a", "b", "c"]);
    cluster.holds = ALL;
    for (op, id) in [(1, "a"), (2, "b"), (3, "c")] {
        cluster.finish(op, id, done("first"));
    }
    cluster.deliver(&[0, 1]);
    assert_eq!(cluster.reports, [recorded(1)]);
    cluster.deliver(&[0, 1]);
    assert_eq!(cluster.reports, [1, 2, 3].map(recorded));
    assert_eq!(cluster.stored(0, "c").unwrap().results, [done("first")]);
}

/// Returns a leader whose put with the result of `a` is held. The result of `b` waits for it.
fn with_a_waiting_result() -> TestCluster {
    let mut cluster = TestCluster::with_claims(&["a", "b"]);
    cluster.holds = PUTS;
    cluster.finish(1, "a", done("first"));
    cluster.finish(2, "b", done("first"));
    cluster
}

#[test]
fn results_outlast_the_term() {
    let mut cluster = with_a_waiting_result();
    cluster.withdraw();
    assert_eq!(cluster.reports, [1, 2].map(recorded));
    assert_eq!(cluster.stored(0, "b").unwrap().results, [done("first")]);
}

#[test]
fn a_waiting_result_does_not_overwrite_a_later_write_of_its_record() {
    let mut cluster = with_a_waiting_result();
    cluster.put(3, &[("b", "second")]);
    cluster.deliver(&[0, 1]);
    assert_eq!(cluster.reports, [1, 2].map(recorded));
    assert_eq!(cluster.sent_to(PUTS), [0, 1, 2, 0, 1, 2], "no third put");
}

#[test]
fn a_core_that_is_replaced_reports_its_results_and_reads_as_unreachable() {
    let mut cluster = finishing();
    cluster.read_all(2);
    let result = Err(ReadError::Unreachable);
    let read = Action::ReportRead { op: 2, result };
    assert_eq!(
        cluster.core.end_operations(),
        [failed(FinishError::Unreachable), read]
    );
    cluster.resume();
    assert_eq!(cluster.reports, []);
}
