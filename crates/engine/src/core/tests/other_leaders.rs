//! A leader follows the calls of earlier terms.

use cabloy_model::enums::OnInterrupt;
use cabloy_model::finished_run::Verdict;
use cabloy_model::request::Trigger;
use cabloy_redlock::ledger::ReadError;

use super::*;
use crate::runs::INTERRUPTED;

const DEADLINE: i64 = HOUR + 1_800_000;

/// Returns the call of a former leader, and the next leader, which has just asked the ledger for its result.
fn reading() -> (CallRequest, Term) {
    let mut first = hourly(|_| {});
    first.pass(HOUR);
    let mut next = first.successor(HOUR + 1_000);
    next.pass(HOUR + 1_250);
    assert_eq!(
        mem::take(&mut next.others),
        [Action::Read(vec![RUN.to_owned()])]
    );
    (first.calls.remove(0), next)
}

impl Term {
    fn confirm(&mut self) {
        self.step(Event::Confirmed {
            id: RUN.to_owned(),
            answer: Ok(()),
        });
    }
}

#[test]
fn a_read_that_fails_or_finds_no_result_is_repeated_after_250_ms() {
    let open = Record::clone(&reading().1.records[RUN]);
    for reply in [Err(ReadError::Unreachable), Ok(vec![]), Ok(vec![open])] {
        let (_, mut term) = reading();
        term.step(Event::Read(reply));
        term.pass(HOUR + 1_499);
        assert_eq!(term.others, []);
        term.pass(HOUR + 1_500);
        assert_eq!(term.others, [Action::Read(vec![RUN.to_owned()])]);
    }
}

#[test]
fn a_run_has_no_known_result_only_after_a_read_that_started_at_its_deadline() {
    let (_, mut term) = reading();
    term.pass(DEADLINE);
    term.reply_to_read();
    assert_eq!(term.status().results, []);

    term.pass(DEADLINE + 250);
    term.reply_to_read();
    let result = term.status().results.remove(0);
    assert_eq!(
        (result.verdict, &*result.reason),
        (Verdict::Unknown, "DeadlineExceeded")
    );
    term.others.clear();
    term.pass(DEADLINE + 1_000);
    assert!(
        !term
            .others
            .iter()
            .any(|action| matches!(action, Action::Read(_)))
    );
}

#[test]
fn a_result_is_confirmed_once_however_often_it_is_read() {
    let (call, mut term) = reading();
    term.record_result(&call, OutcomeKind::Done);
    term.confirm();
    term.reply_to_read();
    assert!(matches!(term.others[..], [Action::Confirm { .. }]));
    term.pass(HOUR + 1_500);
    term.reply_to_read();
    assert_eq!((term.others.len(), term.status().done), (0, 0));
    term.confirm();
    assert_eq!(term.status().done, 1);
}

#[test]
fn replies_after_the_end_of_the_term_change_nothing() {
    for was_read in [false, true] {
        let (call, mut term) = reading();
        term.record_result(&call, OutcomeKind::Done);
        if was_read {
            term.reply_to_read();
        }
        term.step(Event::StopClaiming);
        term.reply_to_read();
        term.confirm();
        assert_eq!(
            (term.others.len(), term.status().running),
            (0, Some(at(HOUR)))
        );
    }
}

#[test]
fn replies_about_a_run_that_has_ended_meanwhile_change_nothing() {
    for has_result in [false, true] {
        let (call, mut term) = reading();
        term.edit(|file| _ = file.ended.insert("u".to_owned(), at(HOUR)));
        if has_result {
            term.record_result(&call, OutcomeKind::Done);
        }
        term.reply_to_read();
        term.confirm();
        let status = term.status();
        assert_eq!((status.done, status.failed), (0, 1));
        assert_eq!(status.results[0].message, "its pod ended without a result");
    }
}

/// Returns a leader that waits for a run whose agent sends no heartbeats any more.
fn beside_a_silent_run() -> (CallRequest, Term) {
    let (call, mut term) = reading();
    let mut heartbeats = HeartbeatMonitor::default();
    term.pass(HOUR + 30_000);
    term.core.watch(&mut heartbeats, at(term.now));
    for _ in 0..3 {
        heartbeats.read(Some(&[call.attempt.nonce.clone()].into()));
    }
    term.core.watch(&mut heartbeats, at(term.now));
    assert!(term.status().runs[0].silent);
    (call, term)
}

#[test]
fn a_silent_run_that_ends_with_its_pod_names_that_pod() {
    let (_, mut term) = beside_a_silent_run();
    term.edit(|file| _ = file.ended.insert("u".to_owned(), at(HOUR)));
    let message = "pod p stopped answering, and ended without a result";
    assert_eq!(term.status().results[0].message, message);
}

#[test]
fn the_tick_of_a_silent_run_that_a_person_cancels_is_listed_as_failed() {
    let (call, mut term) = beside_a_silent_run();
    term.cancel();
    term.end(&call, OutcomeKind::Cancelled);
    let status = term.status();
    assert_eq!((status.cancelled, status.failed_ticks.count()), (1, 1));
}

#[test]
fn the_agents_own_call_of_an_earlier_term_takes_capacity_until_it_ends() {
    for (process, called) in [("leader", 0), ("another", 1)] {
        let mut first = hourly(|file| {
            let second = Schedule {
                name: "b".to_owned(),
                ..file.schedules[0].clone()
            };
            file.schedules.push(second);
            file.app.max_concurrent_calls = 1;
        });
        first.core.config.nonces = process.to_owned();
        first.pass(HOUR);
        let mut term = first.successor(HOUR + 1_000);
        term.pass(HOUR + 1_250);
        assert_eq!(term.calls.len(), called, "{process}");

        term.record_result(&first.calls[0], OutcomeKind::Done);
        term.read(RUN, Ok(()));
        term.take();
        assert_eq!(term.called(), ["b"]);
    }
}

/// Returns a leader at the moment in which it learns that the pod of the former one has ended during a run.
fn interrupted(is_outdated: bool, term_age: i64) -> Term {
    let mut first = hourly(|file| {
        file.schedules[0].on_interrupt = OnInterrupt::Retry;
        file.revisions.get_mut("h").unwrap().outdated = is_outdated;
    });
    first.pass(HOUR);
    let mut term = first.successor(HOUR + 1_000);
    term.now += term_age;
    term.edit(|file| _ = file.ended.insert("u".to_owned(), at(HOUR)));
    term
}

#[test]
fn only_an_outdated_leader_that_has_led_for_two_seconds_leaves_a_retry_to_a_newer_pod() {
    for (is_outdated, term_age, calls) in [(true, 2_000, 0), (true, 1_999, 1), (false, 2_000, 1)] {
        let term = interrupted(is_outdated, term_age);
        assert_eq!(term.calls.len(), calls, "{is_outdated} {term_age}");
    }
}

#[test]
fn an_outdated_leader_makes_the_retry_if_its_term_has_not_ended_after_a_second() {
    let mut term = interrupted(true, 2_000);
    term.pass(HOUR + 3_999);
    assert_eq!(term.calls, []);
    term.pass(HOUR + 4_000);
    assert_eq!(term.called(), ["a"]);

    // The retry of its own attempt does not wait.
    term.end_with_reason(&term.calls[0].clone(), OutcomeKind::Failed, INTERRUPTED);
    term.take();
    assert_eq!(term.called(), ["a", "a"]);
    let requests = term
        .updates
        .iter()
        .filter(|update| **update == EngineUpdate::NewerPodWanted);
    assert_eq!(requests.count(), 1);
}

#[test]
fn an_outdated_leader_retries_its_own_trigger_while_another_pod_runs_a_tick() {
    let mut first = hourly(|file| {
        file.schedules[0].on_interrupt = OnInterrupt::Retry;
        file.revisions.get_mut("h").unwrap().outdated = true;
    });
    first.pass(HOUR);
    let mut term = first.successor(HOUR + 1_000);
    term.now += 5_000;
    let trigger = Trigger {
        id: "x".to_owned(),
        accepted_at: None,
    };
    term.edit(|file| file.schedules[0].triggers.push(trigger));
    let call = term.calls.remove(0);
    term.end_with_reason(&call, OutcomeKind::Failed, INTERRUPTED);
    term.take();
    assert_eq!(term.answer(OutcomeKind::Done), "x#2");
    let is_reported = |update: &EngineUpdate| matches!(update, EngineUpdate::RunFinished { id, .. } if id == "s/a/t/x");
    assert!(term.updates.iter().any(is_reported));
}
