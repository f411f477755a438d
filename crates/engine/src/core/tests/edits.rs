//! Schedules are removed, split, broken or cancelled while they run.

use cabloy_model::finished_run::Verdict;

use super::*;
use crate::runs::ClaimData;

impl Term {
    fn removed_verdicts(&self) -> Vec<Verdict> {
        self.core
            .removed_runs()
            .map(|removed| removed.result.verdict)
            .collect()
    }

    fn invalid_schedules(&self) -> Vec<&str> {
        self.updates
            .iter()
            .filter_map(|update| match update {
                EngineUpdate::ScheduleInvalid { schedule, .. } => Some(&**schedule),
                _ => None,
            })
            .collect()
    }

    /// Adds a record whose data is no state and no claim.
    fn store_text(&mut self, id: &str) {
        let record = Record {
            id: id.to_owned(),
            data: json!("text").into(),
            ..Record::clone(&self.records["m/a"])
        };
        self.records.insert(id.to_owned(), Arc::new(record));
    }
}

#[test]
fn the_open_run_of_a_removed_schedule_gets_no_retry_and_its_result_shows_for_an_hour() {
    let mut term = hourly(|file| file.schedules[0].retry.limit = 3);
    term.pass(HOUR);
    term.edit(|file| file.schedules.clear());
    term.answer(OutcomeKind::Failed);
    term.pass(2 * HOUR - 30_000);
    assert_eq!(
        (term.calls.len(), term.removed_verdicts()),
        (0, vec![Verdict::Failed])
    );
    term.pass(2 * HOUR);
    assert_eq!(term.removed_verdicts(), []);
}

#[test]
fn a_run_of_a_removed_schedule_that_never_reached_the_app_has_no_result() {
    for is_removed_first in [true, false] {
        let mut term = hourly(|_| {});
        term.pass(HOUR);
        if is_removed_first {
            term.edit(|file| file.schedules.clear());
        }
        term.end(&term.calls[0].clone(), OutcomeKind::NotStarted);
        term.edit(|file| file.schedules.clear());
        term.pass(HOUR + 60_000);
        assert_eq!((term.calls.len(), term.removed_verdicts()), (1, vec![]));
    }
}

#[test]
fn a_new_leader_follows_the_run_of_a_removed_schedule_and_keeps_its_records_until_it_ends() {
    let mut first = hourly(|_| {});
    first.core.config.nonces = "leader".to_owned();
    first.pass(HOUR);
    first.edit(|file| file.schedules.clear());
    let mut term = first.successor(HOUR + 1_000);
    term.pass(HOUR + 31_000);
    term.pass(HOUR + 61_000);
    assert_eq!(term.deleted(), [""; 0]);

    term.record_result(&first.calls[0], OutcomeKind::Done);
    term.read(RUN, Ok(()));
    assert_eq!(term.removed_verdicts(), [Verdict::Done]);
    term.pass(HOUR + 91_000);
    term.pass(HOUR + 121_000);
    assert_eq!(term.deleted(), ["m/a", RUN]);
}

#[test]
fn a_new_leader_does_not_report_a_finished_run_of_a_removed_schedule_again() {
    let mut first = hourly(|_| {});
    first.core.config.nonces = "leader".to_owned();
    first.pass(HOUR);
    first.answer(OutcomeKind::Failed);
    first.edit(|file| file.schedules.clear());
    assert_eq!(first.successor(HOUR + 1_000).removed_verdicts(), []);
}

#[test]
fn a_sweep_needs_the_lease_and_keeps_unknown_records_and_those_of_unusable_schedules() {
    for (may_claim, deleted) in [(true, vec!["m/gone"]), (false, vec![])] {
        let mut term = hourly(|file| file.unusable_schedules.extend(["newer".to_owned()]));
        for id in ["m/gone", "m/newer", "n/ops", "x/unknown"] {
            term.store_text(id);
        }
        let mut term = term.successor(1_000);
        term.may_claim = may_claim;
        term.pass(31_000);
        term.pass(61_000);
        assert_eq!(term.deleted(), deleted);
    }
}

#[test]
fn a_schedule_with_an_unreadable_state_starts_again_and_says_so() {
    let mut first = hourly(|_| {});
    first.store_text("m/a");
    let mut term = first.successor(1_000);
    assert_eq!(term.invalid_schedules(), ["a"]);
    let result = term.status().results.remove(0);
    assert_eq!(
        (result.verdict, &*result.reason),
        (Verdict::Unknown, "UnreadableState")
    );
    assert_eq!(result.attempts, 0);
    term.pass(HOUR);
    assert_eq!(term.called(), ["a"]);
}

#[test]
fn an_invalid_timetable_is_reported_and_the_former_one_continues() {
    let mut term = hourly(|_| {});
    term.edit(|file| file.schedules[0].every_ms = Some(0));
    assert_eq!(term.invalid_schedules(), ["a"]);
    term.pass(HOUR);
    assert_eq!(term.called(), ["a"]);
}

#[test]
fn new_shards_are_paused_if_the_former_schedule_was_whichever_leader_sees_the_edit() {
    for (kind, is_paused) in [(OutcomeKind::Failed, true), (OutcomeKind::Done, false)] {
        let mut term = hourly(|file| file.schedules[0].pause_on_failure = true);
        term.pass(HOUR);
        term.answer(kind);
        let before_edit = term.records.clone();
        term.edit(|file| {
            let shard = |index| Schedule {
                name: format!("a.{index}of2"),
                ..file.schedules[0].clone()
            };
            file.schedules = (0..2).map(shard).collect();
        });
        term.records = before_edit;
        let next = term.successor(HOUR + 1_000);
        for leader in [term, next] {
            let paused: Vec<_> = leader.core.schedules().map(|shard| shard.paused).collect();
            assert_eq!(paused, [is_paused; 2]);
        }
    }
}

#[test]
fn a_cancellation_closes_the_leaders_call() {
    let mut term = hourly(|_| {});
    term.pass(HOUR);
    term.cancel();
    let CallRequest { id, attempt, .. } = term.calls.remove(0);
    assert_eq!(term.others, [Action::Cancel { id, attempt }]);
}

#[test]
fn a_run_that_is_cancelled_during_its_claim_is_not_called() {
    let mut term = hourly(|_| {});
    term.wake(HOUR);
    term.cancel();
    assert_eq!(term.calls, []);
    assert!(matches!(&term.others[..], [Action::Cancel { id, .. }] if id == RUN));
}

#[test]
fn a_call_without_a_response_ends_as_unknown_and_its_deadline_is_its_duration() {
    let mut term = hourly(|_| {});
    term.pass(HOUR);
    let CallRequest { id, attempt, .. } = term.calls.remove(0);
    term.now = attempt.deadline.as_millisecond() + 5;
    term.step(Event::CallFinished {
        id,
        nonce: attempt.nonce,
        outcome: None,
    });
    let (name, row) = term.core.take_rows().remove(0);
    assert_eq!(
        (&*name, row.result, row.duration_ms),
        ("a", Verdict::Unknown, Some(1_800_000))
    );
}

#[test]
fn schedules_run_from_the_opening_of_the_gate_until_the_end_of_the_term() {
    for (events, expected) in [
        (
            [Event::GateOpen, Event::GateOpen, Event::StopClaiming],
            [true, true, false],
        ),
        (
            [Event::Wake, Event::StopClaiming, Event::GateOpen],
            [false; 3],
        ),
    ] {
        let mut term = Term::start(file(&[]), Records::new(), 500);
        let runs = events.map(|event| {
            term.step(event);
            term.core.runs_schedules()
        });
        assert_eq!(runs, expected);
        assert_eq!(term.core.schedules().count(), usize::from(expected[0]));
    }
}

#[test]
fn a_sweep_keeps_the_run_that_blocks_a_task_until_a_person_lifts_the_block() {
    for (key, deleted) in [("same", vec![]), ("lifted", vec!["u/migrate/gone"])] {
        let mut term = hourly(|file| {
            let task = json!({
                "name": "migrate", "run": "OncePerRevision", "gate": "Ready", "timeoutMs": 1, "blockKey": key,
                "retry": file.schedules[0].retry, "hasDefaultRetry": true, "target": file.schedules[0].target,
            });
            file.startups = vec![serde_json::from_value(task).unwrap()];
            file.revisions.entry("other".to_owned()).or_default();
        });
        let claim = ClaimData {
            block_key: Some("same".to_owned()),
            ..ClaimData::default()
        };
        let record = Record {
            id: "u/migrate/gone".to_owned(),
            attempt: 1,
            token: 1,
            seq: 1,
            nonce: "n".to_owned(),
            data: json!(claim).into(),
            results: Vec::new(),
        };
        term.records.insert(record.id.clone(), Arc::new(record));
        term.pass(31_000);
        term.pass(61_000);
        assert_eq!(term.deleted(), deleted);
    }
}
