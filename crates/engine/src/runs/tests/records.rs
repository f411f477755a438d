//! A run follows what other agents, also of other releases, have recorded.

use super::*;
use crate::runs::missing_route::{NOT_IN_THIS_VERSION, leave_to_other_workloads};

fn with_result(data: &serde_json::Value, done: bool) -> Run {
    let result = RunResult {
        nonce: "n1".into(),
        done,
        data: Data::new(data),
    };
    Run::from_record(&record(1, 1_000, vec![result]))
}

#[test]
fn an_unreadable_result_is_unknown_and_is_retried_only_if_it_is_not_final() {
    let next = |done, limit| {
        with_result(&json!("text"), done).next(&policy(limit, OnTimeout::Fail), at(500))
    };
    assert_eq!(next(false, 1), NextStep::Claim(2));
    assert_eq!(verdict(&next(false, 0)), Some((Verdict::Unknown, 1)));
    assert_eq!(verdict(&next(true, 1)), Some((Verdict::Unknown, 1)));
}

#[test]
fn results_of_format_1_keep_their_meaning() {
    for (stored, kind) in [
        ("Refused", OutcomeKind::Rejected),
        ("NotBegun", OutcomeKind::NotStarted),
    ] {
        let run = with_result(&json!({"kind": stored, "at": at(5)}), false);
        assert_eq!(run.outcome().unwrap().kind, kind);
    }
}

#[test]
fn a_later_attempt_in_the_ledger_replaces_the_known_one() {
    let mut run = Run::from_record(&record(1, 1_000, vec![]));
    run.read(&record(2, 3_000, vec![]));
    assert_eq!(
        run.next(&policy(3, OnTimeout::Retry), at(1_500)),
        NextStep::Wait(at(3_000))
    );
}

#[test]
fn a_run_without_an_attempt_ignores_replies() {
    let mut run = Run::new("s/a/1".into());
    run.mark_unanswered("n1");
    run.mark_uncertain();
    run.finish_attempt("n1", outcome(OutcomeKind::Done, 5));
    run.mark_refused(&RunResult {
        nonce: "n1".into(),
        done: false,
        data: json!(null).into(),
    });
    assert_eq!(
        run.next(&policy(0, OnTimeout::Fail), at(5)),
        NextStep::Claim(1)
    );
}

#[test]
fn only_an_open_attempt_of_another_agent_that_sends_heartbeats_is_watched() {
    let claimed = |sends_heartbeats| {
        let mut run = Run::new("s/a/1".into());
        let attempt = Attempt {
            number: 1,
            nonce: "n1".into(),
            deadline: at(90_000),
        };
        run.claim(
            attempt,
            ClaimData {
                sends_heartbeats,
                ..ClaimData::default()
            },
        );
        run
    };
    for (mut run, is_watched) in [
        (claimed(true).observed(), true),
        (claimed(false).observed(), false),
        (claimed(true), false),
        (Run::new("s/a/1".into()), false),
    ] {
        let mut heartbeats = HeartbeatMonitor::default();
        run.watch(&mut heartbeats, at(30_000));
        assert_eq!(
            heartbeats.to_read(at(30_000)) == ["n1"],
            is_watched,
            "{run:?}"
        );
    }
}

#[test]
fn a_404_counts_as_not_started_only_if_the_app_has_another_workload() {
    let file = serde_json::from_value(json!({
        "cluster": "prod/shop", "election": {"ttlMs": 1000}, "workloads": {"web": {"elect": true}},
        "app": {"name": "shop", "framework": "generic", "port": 1, "health": {"tcp": {}}},
    }))
    .unwrap();
    for (reason, workload, expected) in [
        (NOT_IN_THIS_VERSION, "worker", OutcomeKind::NotStarted),
        (NOT_IN_THIS_VERSION, "web", OutcomeKind::Rejected),
        ("BadRequest", "worker", OutcomeKind::Rejected),
    ] {
        let mut answer = Outcome {
            reason: reason.to_owned(),
            ..outcome(OutcomeKind::Rejected, 0)
        };
        leave_to_other_workloads(&mut answer, &file, workload, Rules::default());
        assert_eq!(answer.kind, expected, "{reason} {workload}");
    }
}

#[test]
fn a_read_during_the_own_claim_does_not_replace_the_read_after_its_deadline() {
    let mut run = Run::new("s/a/1".into());
    claim(&mut run, 1, 1_000);
    run.ledger_read(at(1_000));
    let next = run.observed().next(&policy(0, OnTimeout::Fail), at(1_000));
    assert_eq!(next, NextStep::ReadLedger);
}
