mod records;

use std::time::Duration;

use cabloy_model::enums::OnTimeout;
use cabloy_model::retry::Retry;
use cabloy_redlock::record::Data;
use proptest::prelude::*;
use serde_json::json;

use super::*;

fn at(ms: i64) -> Timestamp {
    Timestamp::from_millisecond(ms).unwrap()
}

fn policy(limit: u32, on_timeout: OnTimeout) -> Policy {
    let retry = Retry {
        limit,
        initial_delay_ms: 100,
        factor: 2.0,
        max_delay_ms: 1_000,
    };
    Policy {
        timeout: Duration::from_secs(1),
        retry,
        on_timeout,
        on_interrupt: cabloy_model::enums::OnInterrupt::Fail,
    }
}

fn outcome(kind: OutcomeKind, ms: i64) -> Outcome {
    Outcome {
        kind,
        reason: "R".into(),
        message: "m".into(),
        retry_after_ms: None,
        at: at(ms),
        output: None,
        log: None,
    }
}

fn claim(run: &mut Run, number: u32, deadline: i64) {
    run.mark_claiming(Attempt {
        number,
        nonce: format!("n{number}"),
        deadline: at(deadline),
    });
}

fn verdict(next: &NextStep) -> Option<(Verdict, u32)> {
    match next {
        NextStep::Finished(summary) => Some((summary.verdict, summary.attempts)),
        _ => None,
    }
}

#[test]
fn a_run_is_claimed_called_and_done() {
    let policy = policy(0, OnTimeout::Fail);
    let mut run = Run::new("s/a/1".into());
    assert_eq!(run.next(&policy, at(0)), NextStep::Claim(1));
    claim(&mut run, 1, 1_000);
    assert_eq!(
        run.next(&policy, at(5_000)),
        NextStep::InFlight,
        "nothing is decided over a claim in doubt"
    );
    assert_eq!(run.start_local().unwrap().nonce, "n1");
    assert!(run.start_local().is_none(), "a call is made once");
    assert_eq!(
        run.next(&policy, at(2_000)),
        NextStep::InFlight,
        "the call is here, and ends in time by itself"
    );
    run.finish_attempt("n0", outcome(OutcomeKind::Failed, 500));
    run.mark_unanswered("n0");
    assert_eq!(
        run.next(&policy, at(999)),
        NextStep::InFlight,
        "a stranger's result is no result"
    );
    run.finish_attempt("n1", outcome(OutcomeKind::Done, 500));
    assert_eq!(
        verdict(&run.next(&policy, at(999))),
        Some((Verdict::Done, 1))
    );
}

#[test]
fn failures_are_tried_again_as_often_and_as_late_as_allowed() {
    let policy = policy(2, OnTimeout::Fail);
    let mut run = Run::new("s/a/1".into());
    for (number, pause) in [(1, 100), (2, 200)] {
        claim(&mut run, number, 1_000);
        run.start_local();
        run.finish_attempt(&format!("n{number}"), outcome(OutcomeKind::Failed, 500));
        assert_eq!(run.next(&policy, at(500)), NextStep::Wait(at(500 + pause)));
        assert_eq!(
            run.next(&policy, at(500 + pause)),
            NextStep::Claim(number + 1)
        );
    }
    claim(&mut run, 3, 1_000);
    run.start_local();
    run.finish_attempt("n3", outcome(OutcomeKind::Failed, 500));
    assert_eq!(
        verdict(&run.next(&policy, at(500))),
        Some((Verdict::Failed, 3))
    );
}

#[test]
fn a_rejection_is_final_and_retry_after_is_respected() {
    let policy = policy(2, OnTimeout::Retry);
    let mut run = Run::new("s/a/1".into());
    claim(&mut run, 1, 1_000);
    run.start_local();
    run.finish_attempt(
        "n1",
        Outcome {
            retry_after_ms: Some(900),
            ..outcome(OutcomeKind::Failed, 500)
        },
    );
    assert_eq!(run.next(&policy, at(600)), NextStep::Wait(at(1_400)));
    run.finish_attempt("n1", outcome(OutcomeKind::Rejected, 500));
    assert_eq!(
        verdict(&run.next(&policy, at(600))),
        Some((Verdict::Failed, 1))
    );
}

#[test]
fn a_cancelled_run_is_finished_even_if_retries_are_left() {
    let policy = policy(2, OnTimeout::Retry);
    let mut run = Run::new("s/a/1".into());
    claim(&mut run, 1, 1_000);
    run.start_local();
    let cancelled = Outcome::cancelled(at(500));
    assert!(cancelled.is_final());
    run.finish_attempt("n1", cancelled);
    let NextStep::Finished(summary) = run.next(&policy, at(600)) else {
        panic!("the run has finished")
    };
    assert_eq!(
        (summary.verdict, &*summary.reason),
        (Verdict::Cancelled, "Cancelled")
    );
    assert_eq!(summary, run.cancelled(summary.at));
}

#[test]
fn the_next_attempt_follows_at_once_if_one_was_not_started() {
    let policy = policy(0, OnTimeout::Fail);
    let not_begun = Outcome::not_started(at(200));
    let result = RunResult {
        nonce: "n1".into(),
        done: not_begun.is_final(),
        data: json!(not_begun).into(),
    };
    let run = Run::from_record(&record(1, 300_000, vec![result]));
    assert_eq!(
        run.next(&policy, at(200)),
        NextStep::Claim(2),
        "though no retry is allowed"
    );
    let mut run = Run::new("s/a/1".into());
    for (number, next) in [(1, NextStep::Wait(at(700))), (60, NextStep::Wait(at(700)))] {
        claim(&mut run, number, 300_000);
        run.start_local();
        run.finish_attempt(
            &format!("n{number}"),
            Outcome {
                retry_after_ms: Some(500),
                ..Outcome::not_started(at(200))
            },
        );
        assert_eq!(run.next(&policy, at(699)), next);
        assert_eq!(run.next(&policy, at(700)), NextStep::Claim(number + 1));
    }
    claim(&mut run, 61, 300_000);
    run.start_local();
    run.finish_attempt("n61", Outcome::not_started(at(200)));
    assert_eq!(
        verdict(&run.next(&policy, at(700))),
        Some((Verdict::Failed, 61)),
        "but not for ever"
    );
}

#[test]
fn without_a_result_the_deadline_rules() {
    for (on_timeout, limit, expected) in [
        (OnTimeout::Fail, 2, None),
        (OnTimeout::Retry, 2, Some(NextStep::Claim(2))),
        (OnTimeout::Retry, 0, None),
    ] {
        let policy = policy(limit, on_timeout);
        let mut run = Run::new("s/a/1".into());
        claim(&mut run, 1, 1_000);
        run.mark_uncertain();
        assert!(run.runs_elsewhere());
        assert_eq!(run.next(&policy, at(999)), NextStep::Wait(at(1_000)));
        assert_eq!(
            run.next(&policy, at(1_000)),
            NextStep::ReadLedger,
            "a result may just have been recorded"
        );
        run.ledger_read(at(999));
        assert_eq!(
            run.next(&policy, at(1_000)),
            NextStep::ReadLedger,
            "that was too early"
        );
        run.ledger_read(at(1_000));
        let next = run.next(&policy, at(1_000));
        match expected {
            Some(expected) => assert_eq!(next, expected),
            None => assert_eq!(verdict(&next), Some((Verdict::Unknown, 1))),
        }
    }
}

/// Returns the record of a run, as the next leader reads it.
fn record(attempt: u32, deadline: i64, results: Vec<RunResult>) -> Record {
    let data = Data::new(&ClaimData {
        at: at(0),
        deadline: at(deadline),
        pod: "p".into(),
        uid: "u".into(),
        ..ClaimData::default()
    });
    Record {
        id: "s/a/1".into(),
        attempt,
        token: 1,
        seq: 1,
        nonce: format!("n{attempt}"),
        data,
        results,
    }
}

#[test]
fn a_new_leader_continues_from_the_record() {
    let policy = policy(3, OnTimeout::Retry);
    let open = record(2, 1_000, vec![]);
    let mut run = Run::from_record(&open);
    assert_eq!(run.next(&policy, at(999)), NextStep::Wait(at(1_000)));
    let failed = RunResult {
        nonce: "n2".into(),
        done: false,
        data: json!(outcome(OutcomeKind::Failed, 900)).into(),
    };
    run.read(&record(2, 1_000, vec![failed]));
    assert_eq!(run.next(&policy, at(999)), NextStep::Wait(at(900 + 200)));
    let late = RunResult {
        nonce: "n1".into(),
        done: true,
        data: json!(outcome(OutcomeKind::Done, 950)).into(),
    };
    let run = Run::from_record(&record(2, 1_000, vec![late]));
    assert_eq!(
        verdict(&run.next(&policy, at(999))),
        Some((Verdict::Done, 2)),
        "done by whichever attempt is done"
    );
}

#[test]
fn runs_of_a_terminated_pod_are_not_awaited() {
    let mut run = Run::from_record(&record(1, 300_000, vec![]));
    let pod = run.awaited_pod().unwrap().uid.clone();
    let ended = |uid: &str, until: i64| BTreeMap::from([(uid.to_owned(), at(until))]);
    run.apply_terminated_pods(&ended("another", 500));
    run.apply_terminated_pods(&ended(&pod, -1));
    let policy_of = |on_timeout| policy(3, on_timeout);
    assert_eq!(
        run.next(&policy_of(OnTimeout::Retry), at(600)),
        NextStep::Wait(at(300_000)),
        "it has started since"
    );
    run.apply_terminated_pods(&ended(&pod, 0));
    assert_eq!(run.awaited_pod(), None);
    run.read(&record(1, 300_000, vec![]));
    assert_eq!(
        run.next(&policy_of(OnTimeout::Retry), at(600)),
        NextStep::Claim(2)
    );
    assert_eq!(
        verdict(&run.next(&policy_of(OnTimeout::Fail), at(600))),
        Some((Verdict::Unknown, 1))
    );
    let done = RunResult {
        nonce: "n1".into(),
        done: true,
        data: json!(outcome(OutcomeKind::Done, 550)).into(),
    };
    run.read(&record(1, 300_000, vec![done]));
    assert_eq!(
        verdict(&run.next(&policy_of(OnTimeout::Retry), at(600))),
        Some((Verdict::Done, 1)),
        "it was"
    );
}

#[test]
fn an_old_reading_undoes_nothing() {
    let policy = policy(3, OnTimeout::Retry);
    let mut run = Run::from_record(&record(1, 1_000, vec![]));
    claim(&mut run, 2, 2_000);
    run.read(&record(1, 1_000, vec![]));
    assert_eq!(run.next(&policy, at(1_500)), NextStep::InFlight);
    run.start_local();
    run.finish_attempt("n2", outcome(OutcomeKind::Done, 1_600));
    run.read(&record(1, 1_000, vec![]));
    assert_eq!(
        verdict(&run.next(&policy, at(1_700))),
        Some((Verdict::Done, 2))
    );
}

proptest! {
    /// The next attempt is claimed only after a result or the deadline of the current one. Attempt numbers increase
    /// by one, and never exceed the limit.
    #[test]
    fn attempts_follow_one_another(limit in 0_u32..4, retry_unknown: bool, steps in prop::collection::vec((0_u8..6, 0_i64..400), 1..60)) {
        let policy = policy(limit, if retry_unknown { OnTimeout::Retry } else { OnTimeout::Fail });
        let mut run = Run::new("s/a/1".into());
        let mut now = 0;
        let mut last = 0;
        let mut ended = true;
        for (what, after) in steps {
            now += after;
            let deadline = run.attempt().map(|attempt| attempt.deadline);
            match run.next(&policy, at(now)) {
                NextStep::Claim(number) => {
                    prop_assert_eq!(number, last + 1);
                    prop_assert!(number <= limit + 1);
                    prop_assert!(ended || deadline.is_some_and(|deadline| deadline <= at(now)));
                    claim(&mut run, number, now + 1_000);
                    (last, ended) = (number, false);
                }
                NextStep::Finished(_) => break,
                NextStep::Wait(until) => prop_assert!(until > at(now)),
                NextStep::ReadLedger => run.ledger_read(at(now)),
                NextStep::InFlight if run.claim_in_flight().is_none() => run.mark_unanswered(&format!("n{last}")),
                NextStep::InFlight => match what {
                    0 => run.mark_uncertain(),
                    _ => prop_assert!(run.start_local().is_some()),
                },
            }
            if what == 1 && matches!(run.last, Some((_, AttemptStage::Started { .. }))) {
                run.finish_attempt(&format!("n{last}"), outcome(OutcomeKind::Failed, now));
                ended = true;
            }
        }
    }
}

#[test]
fn an_attempt_that_was_not_started_uses_up_no_retry() {
    let policy = Policy {
        timeout: Duration::from_secs(1),
        retry: Retry {
            limit: 1,
            ..Retry::SCHEDULE
        },
        on_timeout: OnTimeout::Fail,
        on_interrupt: cabloy_model::enums::OnInterrupt::Fail,
    };
    let mut run = Run::new("s/a/t/b".to_owned());
    let mut attempt = |number, kind| {
        run.mark_claiming(Attempt {
            number,
            nonce: "n".to_owned(),
            deadline: at(0),
        });
        run.finish_attempt(
            "n",
            Outcome {
                kind,
                ..Outcome::not_started(at(0))
            },
        );
        run.next(&policy, Timestamp::MAX)
    };
    assert_eq!(attempt(1, OutcomeKind::NotStarted), NextStep::Claim(2));
    assert_eq!(attempt(2, OutcomeKind::Failed), NextStep::Claim(3));
    assert!(matches!(
        attempt(3, OutcomeKind::Failed),
        NextStep::Finished(_)
    ));
}
