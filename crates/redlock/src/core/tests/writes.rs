//! A leader stores and deletes records (PROTOCOL 3 to 5, 9).

use super::*;
use crate::message::{Body, PutVerdict};

fn put_report(op: OpId, results: &[Result<(), PutError>]) -> Action {
    let results = results.to_vec();
    Action::ReportPut { op, results }
}

/// Returns the reports of a put and a deletion that have no term.
fn term_lost() -> [Action; 2] {
    let result = Err(PutError::TermLost);
    [
        put_report(1, &[Err(PutError::TermLost)]),
        Action::ReportDelete { op: 2, result },
    ]
}

/// Returns a leader whose claim is held for all nodes.
fn claiming() -> TestCluster {
    let mut cluster = TestCluster::with_claims(&[]);
    cluster.holds = PUTS;
    cluster.put(1, &[("run", "first")]);
    cluster
}

#[test]
fn a_claim_counts_when_a_majority_has_stored_it() {
    let mut cluster = claiming();
    cluster.deliver(&[0]);
    assert_eq!(cluster.reports, []);
    assert_eq!(cluster.known("run"), None);
    assert!(cluster.core.is_writing());

    cluster.deliver(&[2]);
    assert_eq!(cluster.reports, [put_report(1, &[Ok(())])]);
    let stored = Arc::new(cluster.stored(0, "run").unwrap().clone());
    assert_eq!(
        cluster.updates,
        [ElectionUpdate::RecordsChanged(vec![stored])]
    );
    assert!(!cluster.core.is_writing());
}

#[test]
fn a_reply_that_is_reported_twice_counts_once() {
    let mut cluster = claiming();
    let reply = cluster.execute(0);
    cluster.step(reply.clone());
    cluster.step(reply);
    assert_eq!(cluster.reports, []);
}

#[test]
fn a_reply_that_contradicts_itself_is_no_acknowledgement() {
    let changes: [Change; 3] = [
        |reply| reply.accepted = false,
        |reply| reply.body = Body::Empty,
        |reply| reply.body = Body::Verdicts(vec![PutVerdict::Done(record("run", "first"))]),
    ];
    for change in changes {
        let mut cluster = claiming();
        cluster.deliver_changed(0, change);
        cluster.deliver(&[1]);
        assert_eq!(cluster.reports, []);
        assert_eq!(cluster.sent_to(ALL), [0, 1, 2]);
        cluster.deliver(&[2]);
        assert_eq!(cluster.reports, [put_report(1, &[Ok(())])]);
    }
}

#[test]
fn an_acknowledgement_from_before_a_restart_does_not_count() {
    for arrives_late in [false, true] {
        let mut cluster = claiming();
        let reply = cluster.execute(0);
        if !arrives_late {
            cluster.step(reply.clone());
        }
        cluster.wipe(0);
        cluster.inspect(Some(0));
        if arrives_late {
            cluster.step(reply);
        }
        cluster.deliver(&[1]);
        assert_eq!(cluster.reports, []);
        cluster.wait(RESEND);
        cluster.deliver(&[0]);
        assert_eq!(cluster.reports, [put_report(1, &[Ok(())])]);
    }
}

#[test]
fn a_write_is_repeated_only_where_it_was_lost() {
    let mut cluster = claiming();
    cluster.deliver(&[0]);
    for _ in 0..2 {
        cluster.lose(1);
        assert_eq!(cluster.timer(Timer::Resend), (RESEND, RESEND));
        cluster.wait(RESEND);
        assert_eq!(cluster.held_for(), [2, 1]);
    }
    cluster.deliver(&[1]);
    assert_eq!(cluster.reports, [put_report(1, &[Ok(())])]);
    cluster.wait(RESEND);
    assert_eq!(cluster.timers.get(&Timer::Resend), None);
}

#[test]
fn nothing_is_written_with_the_token_of_another_term() {
    for event in [Event::StepDown, Event::TokenSeen(5)] {
        let mut cluster = TestCluster::elected(3);
        cluster.step(event);
        cluster.sent.clear();
        cluster.put(1, &[("run", "first")]);
        cluster.delete(2, "run");
        assert_eq!(cluster.reports, term_lost());
        assert_eq!(cluster.sent, []);
    }
}

#[test]
fn writes_in_flight_end_with_the_term() {
    let mut cluster = claiming();
    cluster.holds = ALL;
    cluster.delete(2, "old");
    cluster.withdraw();
    cluster.resume();
    assert_eq!(cluster.reports, term_lost());
}

#[test]
fn a_put_that_names_a_record_twice_writes_the_last_item() {
    let mut cluster = TestCluster::elected(3);
    cluster.put(1, &[("run", "first"), ("run", "second")]);
    assert_eq!(
        cluster.reports,
        [put_report(1, &[Err(PutError::Overtaken), Ok(())])]
    );
    assert_eq!(cluster.stored(0, "run").unwrap().nonce, "second");
}

#[test]
fn a_later_write_ends_the_one_in_flight_for_the_same_record_only() {
    let mut cluster = TestCluster::elected(3);
    cluster.holds = PUTS;
    cluster.put(1, &[("a", "first"), ("b", "first")]);
    cluster.put(2, &[("a", "second")]);
    cluster.resume();
    let earlier = put_report(1, &[Err(PutError::Overtaken), Ok(())]);
    assert_eq!(cluster.reports, [earlier, put_report(2, &[Ok(())])]);
    assert_eq!(cluster.known("a").unwrap().nonce, "second");
}

#[test]
fn a_write_fails_if_a_node_has_a_later_one() {
    let mut cluster = claiming();
    let later = Record {
        token: 1,
        seq: 9,
        ..record("run", "second")
    };
    cluster.store(&[0], &later);
    cluster.deliver(&[0]);
    assert_eq!(
        cluster.reports,
        [put_report(1, &[Err(PutError::Overtaken)])]
    );
}

#[test]
fn a_leader_sends_no_claim_for_a_run_that_it_knows_to_be_done() {
    let mut cluster = TestCluster::with_claims(&["run"]);
    cluster.finish(1, "run", done("first"));
    cluster.sent.clear();
    cluster.put(2, &[("run", "second")]);
    let refusal = put_report(2, &[Err(PutError::AlreadyDone(done("first")))]);
    assert_eq!(cluster.reports.last(), Some(&refusal));
    assert_eq!(cluster.sent, []);
}

#[test]
fn a_retry_keeps_the_result_of_the_failed_attempt() {
    let mut cluster = TestCluster::with_claims(&["run"]);
    let failed = RunResult {
        done: false,
        ..done("first")
    };
    cluster.finish(1, "run", failed.clone());
    cluster.put(2, &[("run", "second")]);
    assert_eq!(cluster.reports.last(), Some(&put_report(2, &[Ok(())])));
    let known = cluster.known("run").unwrap();
    assert_eq!(known.nonce, "second");
    assert_eq!(known.results, [failed]);
}

#[test]
fn a_claim_that_one_node_refuses_fails_when_a_majority_has_the_result() {
    let finished = Record {
        token: 1,
        seq: 1,
        results: vec![done("first")],
        ..record("run", "first")
    };
    for known_runs in [["run"], ["other"]] {
        let mut cluster = TestCluster::with_claims(&known_runs);
        cluster.store(&[0], &finished);
        cluster.holds = PUTS;
        cluster.put(1, &[("run", "second")]);
        // Nodes 1 and 2 store the claim, one before and one after the refusal. Then node 0 stores the correction.
        cluster.deliver(&[1, 0, 2, 0]);
        assert_eq!(cluster.reports, []);

        cluster.deliver(&[1]);
        let refusal = put_report(1, &[Err(PutError::AlreadyDone(done("first")))]);
        assert_eq!(cluster.reports, [refusal]);
        let corrected = Record {
            seq: 3,
            ..finished.clone()
        };
        assert_eq!(cluster.stored(1, "run"), Some(&corrected));
        assert_eq!(cluster.known("run"), Some(&corrected));
    }
}

#[test]
fn a_further_write_of_the_current_attempt_is_no_claim() {
    let mut cluster = TestCluster::with_claims(&["run"]);
    let late_success = Record {
        results: vec![done("earlier")],
        ..cluster.known("run").unwrap().clone()
    };
    cluster.store(&[0, 1, 2], &late_success);
    cluster.put(1, &[("run", "first")]);
    assert_eq!(cluster.reports, [put_report(1, &[Ok(())])]);
}

#[test]
fn a_record_is_deleted_when_a_majority_has_deleted_it() {
    let mut cluster = TestCluster::with_claims(&["old", "new"]);
    cluster.holds = ALL;
    cluster.delete(1, "old");
    cluster.deliver(&[0]);
    cluster.lose(1);
    cluster.wait(RESEND);
    assert_eq!(cluster.held_for(), [2, 1]);
    assert!(cluster.known("old").is_some());
    assert!(cluster.core.is_writing());

    cluster.deliver(&[1]);
    let result = Ok(());
    assert_eq!(cluster.reports, [Action::ReportDelete { op: 1, result }]);
    let ids = ["old".to_owned()].into();
    assert_eq!(cluster.updates, [ElectionUpdate::RecordsDeleted(ids)]);
    assert_eq!(cluster.known("old"), None);
    assert_eq!(cluster.stored(1, "old"), None);
    assert!(cluster.known("new").is_some());
}
