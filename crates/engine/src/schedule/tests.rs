//! Tests of a schedule across several leaders.

mod cancellation;
mod edits;
mod failed_ticks;
mod latest_tick;
mod pause;
mod repairs;
mod requests;
mod rewind;
mod status;
mod stops;
mod stored_state;

use cabloy_model::enums::{CatchUpPolicy, OnTimeout, Overlap};
use cabloy_model::files::agent_config::CatchUp;
use cabloy_model::request::{Backfill, Cancel, Trigger};
use cabloy_model::retry::Retry;
use cabloy_redlock::record::{Data, RunResult};
use serde_json::json;

use super::catch_up::MAX_COUNTED_MISSES;
use super::*;
use crate::record_id::RecordId;

use crate::runs::{Attempt, ClaimData, Outcome, OutcomeKind, saturating_add};

const NOTHING: [i64; 0] = [];

fn at(ms: i64) -> Timestamp {
    Timestamp::from_millisecond(ms).unwrap()
}

pub(super) fn every(ms: u64) -> Schedule {
    serde_json::from_value(json!({
        "name": "a", "everyMs": ms, "timeZone": "UTC", "overlap": Overlap::Skip, "jitterMs": 0, "timeoutMs": 1000,
        "onTimeout": OnTimeout::Fail, "suspend": false, "target": {"http": {"path": "/a", "method": "POST"}},
        "retry": Retry { limit: 0, initial_delay_ms: 1, factor: 1.0, max_delay_ms: 1 },
    }))
    .unwrap()
}

fn active(schedule: Schedule, now: i64) -> ActiveSchedule {
    ActiveSchedule::new(schedule, None, BTreeMap::new(), at(now))
        .unwrap()
        .0
}

/// Ends calls without a response at their deadline. The ledger has no other result.
pub fn time_out(active: &mut ActiveSchedule, now: Timestamp) {
    for run in active.runs_mut() {
        if let Some(Attempt { nonce, .. }) = run
            .running()
            .filter(|attempt| attempt.deadline <= now)
            .cloned()
        {
            run.mark_unanswered(&nonce);
        }
        run.ledger_read(now);
    }
}

/// Executes the actions like the engine: claims attempts, and calls the app. Returns the names of the claimed runs.
fn claims(active: &mut ActiveSchedule, now: i64) -> Vec<String> {
    let mut claimed = Vec::new();
    time_out(active, at(now));
    for action in active.step(at(now)) {
        if let Action::Claim { run_key, attempt } = action {
            let deadline = saturating_add(at(now), active.timeout());
            let run = active.run_mut(&run_key.record_id("a")).unwrap();
            run.mark_claiming(Attempt {
                number: attempt,
                nonce: format!("{}#{attempt}", run_key.name()),
                deadline,
            });
            run.start_local();
            claimed.push(run_key.name());
        }
    }
    claimed
}

/// Returns the claimed ticks in milliseconds.
fn drive(active: &mut ActiveSchedule, now: i64) -> Vec<i64> {
    claims(active, now)
        .into_iter()
        .filter_map(|name| name.parse::<Timestamp>().ok())
        .map(Timestamp::as_millisecond)
        .collect()
}

/// Returns the first open run.
fn open(active: &ActiveSchedule) -> Option<&Run> {
    active.runs().next().map(|(_, run)| run)
}

fn outcome(now: i64, kind: OutcomeKind) -> Outcome {
    Outcome {
        kind,
        reason: "R".into(),
        message: "m".into(),
        retry_after_ms: None,
        at: at(now),
        output: None,
        log: None,
    }
}

/// Ends the given run.
fn end_of(active: &mut ActiveSchedule, run_key: &RunKey, now: i64, kind: OutcomeKind) {
    let run = active.run_mut(&run_key.record_id("a")).unwrap();
    let nonce = run.attempt().unwrap().nonce.clone();
    run.finish_attempt(&nonce, outcome(now, kind));
}

/// Ends the first open run.
fn end(active: &mut ActiveSchedule, now: i64, kind: OutcomeKind) {
    let run_key = active.runs().next().unwrap().0.clone();
    end_of(active, &run_key, now, kind);
}

fn tick(ms: i64) -> RunKey {
    RunKey::Tick(at(ms))
}

/// Replaces the leader. The new one has the saved state and the given records.
fn take_over(
    schedule: Schedule,
    active: &mut ActiveSchedule,
    records: &[Record],
    now: i64,
) -> ActiveSchedule {
    active.not_saved();
    let state = serde_json::from_value(json!(active.take_unsaved().unwrap())).unwrap();
    let records = records
        .iter()
        .map(|record| (RecordId::parse_run(&record.id).unwrap().1, record.clone()))
        .collect();
    ActiveSchedule::new(schedule, Some(state), records, at(now))
        .unwrap()
        .0
}

#[test]
fn the_first_tick_is_the_first_after_the_schedule_was_first_seen() {
    let mut active = active(every(1_000), 1_500);
    assert_eq!(drive(&mut active, 1_500), NOTHING);
    assert!(
        active.take_unsaved().is_some(),
        "when it was created is remembered"
    );
    assert_eq!(active.wake(), Some(at(2_000)));
    assert_eq!(drive(&mut active, 1_999), NOTHING);
    assert_eq!(drive(&mut active, 2_000), [2_000]);
    assert!(active.take_unsaved().is_none(), "the claim says enough");
    end(&mut active, 2_100, OutcomeKind::Done);
    assert_eq!(drive(&mut active, 2_100), NOTHING);
    assert_eq!(active.status().done, 1);
    assert!(active.take_unsaved().is_some());
}

#[test]
fn a_tick_is_skipped_while_the_one_before_runs() {
    let mut active = active(every(1_000), 500);
    assert_eq!(drive(&mut active, 1_000), [1_000]);
    active.take_unsaved();
    assert_eq!(
        drive(&mut active, 2_000),
        [2_000],
        "its deadline has passed: the run has finished, and the next one is due"
    );
    end(&mut active, 2_500, OutcomeKind::Failed);
    assert_eq!(drive(&mut active, 2_500), NOTHING);
    let status = active.status();
    assert_eq!((status.done, status.failed, status.skipped), (0, 2, 0));

    let mut active = super::tests::active(
        Schedule {
            timeout_ms: 5_000,
            ..every(1_000)
        },
        500,
    );
    assert_eq!(drive(&mut active, 1_000), [1_000]);
    active.take_unsaved();
    assert_eq!(active.step(at(3_000)), [Action::Skipped(2)]);
    assert!(
        active.take_unsaved().is_some(),
        "a later leader must not run them"
    );
    end(&mut active, 3_100, OutcomeKind::Done);
    assert_eq!(drive(&mut active, 3_100), NOTHING);
    assert_eq!(drive(&mut active, 4_000), [4_000]);
    assert_eq!(active.status().skipped, 2);
}

#[test]
fn ticks_of_a_time_without_a_leader_follow_one_another() {
    let mut first = active(every(1_000), 500);
    let state = first.take_unsaved().unwrap().clone();
    let (mut active, _) =
        ActiveSchedule::new(every(1_000), Some(state), BTreeMap::new(), at(3_500)).unwrap();
    assert_eq!(drive(&mut active, 3_500), [1_000]);
    for tick in [2_000, 3_000] {
        end(&mut active, 3_600, OutcomeKind::Done);
        assert_eq!(drive(&mut active, 3_600), [tick]);
    }
    assert_eq!(drive(&mut active, 4_000), NOTHING);
    end(&mut active, 4_050, OutcomeKind::Done);
    assert_eq!(
        drive(&mut active, 4_050),
        [4_000],
        "what is caught up with takes no tick away"
    );
    assert_eq!(drive(&mut active, 5_000), NOTHING);
    end(&mut active, 5_010, OutcomeKind::Done);
    assert_eq!(
        drive(&mut active, 5_010),
        NOTHING,
        "but of a run that began in time one is skipped as ever"
    );
    let status = active.status();
    assert_eq!((status.done, status.skipped, status.missed), (4, 1, 0));
}

#[test]
fn a_late_run_gets_its_normal_time_and_no_more() {
    let slow = || Schedule {
        timeout_ms: 60_000,
        ..every(1_000)
    };
    let state = active(slow(), 500).take_unsaved().unwrap().clone();
    let (mut active, _) =
        ActiveSchedule::new(slow(), Some(state), BTreeMap::new(), at(1_700)).unwrap();
    assert_eq!(drive(&mut active, 1_700), [1_000]);
    assert_eq!(drive(&mut active, 2_000), NOTHING);
    assert_eq!(active.status().skipped, 0, "it waits");
    assert_eq!(drive(&mut active, 3_000), NOTHING);
    assert_eq!(
        active.status().skipped,
        1,
        "the run has had a whole second by then"
    );
    end(&mut active, 3_100, OutcomeKind::Done);
    assert_eq!(drive(&mut active, 3_100), [2_000]);
}

#[test]
fn an_app_that_is_not_there_takes_no_tick_away() {
    let mut active = active(every(1_000), 500);
    assert_eq!(drive(&mut active, 1_000), [1_000]);
    end(&mut active, 1_000, OutcomeKind::NotStarted);
    assert_eq!(drive(&mut active, 1_600), [1_000], "once more");
    end(&mut active, 2_100, OutcomeKind::NotStarted);
    assert_eq!(drive(&mut active, 2_100), [1_000]);
    end(&mut active, 2_200, OutcomeKind::Done);
    assert_eq!(drive(&mut active, 2_200), [2_000]);
    end(&mut active, 2_300, OutcomeKind::Done);
    let status = active.status();
    assert_eq!((status.done, status.failed, status.skipped), (1, 0, 0));
}

#[test]
fn ticks_too_old_are_missed() {
    let state = active(every(1_000), 500).take_unsaved().unwrap().clone();
    let (mut active, _) =
        ActiveSchedule::new(every(1_000), Some(state), BTreeMap::new(), at(100_500)).unwrap();
    assert_eq!(drive(&mut active, 100_500), [41_000]);
    assert_eq!(active.status().missed, 40);
    let year = 365 * 24 * 3_600_000;
    let state = active.take_unsaved().unwrap().clone();
    let (mut active, _) =
        ActiveSchedule::new(every(1_000), Some(state), BTreeMap::new(), at(year)).unwrap();
    drive(&mut active, year);
    assert!(active.status().missed >= MAX_COUNTED_MISSES);
    assert_eq!(active.wake(), Some(at(year + 1_000)));
}

fn record(tick: i64, deadline: i64, results: Vec<RunResult>) -> Record {
    let data = Data::new(&ClaimData {
        at: at(tick),
        deadline: at(deadline),
        pod: "p".into(),
        uid: "u".into(),
        ..ClaimData::default()
    });
    Record {
        id: self::tick(tick).record_id("a"),
        attempt: 1,
        token: 1,
        seq: 1,
        nonce: "n".into(),
        data,
        results,
    }
}

#[test]
fn a_new_leader_awaits_the_run_of_another() {
    let state = active(every(1_000), 500).take_unsaved().unwrap().clone();
    let records = [(tick(1_000), record(1_000, 2_600, vec![]))].into();
    let (mut active, _) =
        ActiveSchedule::new(every(1_000), Some(state), records, at(2_500)).unwrap();
    assert_eq!(drive(&mut active, 2_500), NOTHING, "it may still run");
    assert!(open(&active).unwrap().runs_elsewhere());
    assert_eq!(active.wake(), Some(at(2_600)));
    assert_eq!(
        drive(&mut active, 2_600),
        [2_000],
        "past its deadline it has finished, and the overdue tick runs"
    );
    assert_eq!(active.status().results[0].verdict, Verdict::Unknown);
}

#[test]
fn an_earlier_run_is_not_retried_beside_a_later_one() {
    let mut schedule = every(1_000);
    (schedule.on_timeout, schedule.retry.limit) = (OnTimeout::Retry, 1);
    let records = [record(1_000, 1_900, vec![]), record(2_000, 2_900, vec![])];
    let mut former = active(schedule.clone(), 500);
    let mut active = take_over(schedule, &mut former, &records, 2_100);
    assert_eq!(drive(&mut active, 2_100), NOTHING);
    assert_eq!(active.wake(), Some(at(2_900)));
    end_of(&mut active, &tick(2_000), 2_200, OutcomeKind::Done);
    assert_eq!(drive(&mut active, 2_200), [1_000]);
}

#[test]
fn a_first_run_holds_the_next_tick_although_the_first_state_was_never_saved() {
    for (deadline, next) in [(9_000, &NOTHING[..]), (1_200, &[2_000])] {
        let records = [(tick(1_000), record(1_000, deadline, vec![]))].into();
        let (mut active, _) = ActiveSchedule::new(every(1_000), None, records, at(1_200)).unwrap();
        assert_eq!(drive(&mut active, 2_000), next, "deadline {deadline}");
    }
}

#[test]
fn finished_ticks_stay_finished_when_a_stale_record_returns() {
    let mut first = active(every(1_000), 500);
    drive(&mut first, 1_000);
    end(&mut first, 1_100, OutcomeKind::Done);
    drive(&mut first, 1_100);
    let state = first.take_unsaved().unwrap().clone();
    let records = [(tick(1_000), record(1_000, 9_000, vec![]))].into();
    let (mut active, actions) =
        ActiveSchedule::new(every(1_000), Some(state), records, at(1_200)).unwrap();
    assert_eq!(
        actions,
        [Action::DeleteRecord("s/a/1970-01-01T00:00:01Z".into())]
    );
    assert_eq!(drive(&mut active, 1_200), NOTHING);
    assert!(open(&active).is_none());
}

#[test]
fn an_edit_neither_doubles_nor_drops_the_tick_in_flight() {
    let mut active = active(every(1_000), 500);
    assert_eq!(drive(&mut active, 1_000), [1_000]);
    active.update(every(400), at(1_300)).unwrap();
    assert_eq!(
        drive(&mut active, 1_300),
        NOTHING,
        "1200 was no tick when it was due"
    );
    end(&mut active, 1_350, OutcomeKind::Done);
    assert_eq!(drive(&mut active, 1_350), NOTHING);
    assert_eq!(active.status().done, 1);
    assert_eq!(drive(&mut active, 1_600), [1_600]);
}

#[test]
fn the_ticks_of_a_suspension_or_a_pause_stay_skipped_if_its_end_was_not_saved() {
    let concurrent = || with(Overlap::AllowAll);
    let suspended = active(
        Schedule {
            suspend: true,
            ..concurrent()
        },
        500,
    );
    let mut paused = active(concurrent(), 500);
    paused.state.paused = Some("the settings before an edit".to_owned());

    let records = [record(4_000, 9_000, vec![]), record(6_000, 9_000, vec![])];
    for mut former in [suspended, paused] {
        let mut active = take_over(concurrent(), &mut former, &records, 6_100);
        assert_eq!(drive(&mut active, 6_100), [5_000]);
    }
}

#[test]
fn a_suspended_schedule_is_not_caught_up() {
    let mut active = active(every(1_000), 500);
    active
        .update(
            Schedule {
                suspend: true,
                ..every(1_000)
            },
            at(600),
        )
        .unwrap();
    assert_eq!(drive(&mut active, 5_000), NOTHING);
    assert_eq!(active.wake(), None);
    let state = active.take_unsaved().unwrap().clone();
    let (mut active, _) =
        ActiveSchedule::new(every(1_000), Some(state), BTreeMap::new(), at(5_500)).unwrap();
    assert_eq!(
        drive(&mut active, 5_500),
        NOTHING,
        "nor by a leader that never saw it suspended"
    );
    assert_eq!(drive(&mut active, 6_000), [6_000]);
}

fn with(overlap: Overlap) -> Schedule {
    Schedule {
        overlap,
        timeout_ms: 20_000,
        ..every(1_000)
    }
}

#[test]
fn one_tick_waits_for_the_run_that_is_open_or_all_do() {
    for (overlap, waiting, skipped, then) in [
        (Overlap::BufferOne, 1, 2, vec![2_000]),
        (Overlap::BufferAll, 3, 0, vec![2_000, 3_000, 4_000]),
    ] {
        let mut active = active(with(overlap), 500);
        assert_eq!(drive(&mut active, 1_000), [1_000]);
        active.take_unsaved();
        for now in [2_000, 3_000, 4_000] {
            assert_eq!(drive(&mut active, now), NOTHING);
            assert!(active.take_unsaved().is_some(), "the next leader must know");
        }
        let status = active.status();
        assert_eq!(
            (status.waiting, status.skipped),
            (waiting, skipped),
            "{overlap:?}"
        );
        let mut active = take_over(
            with(overlap),
            &mut active,
            &[record(1_000, 21_000, vec![])],
            4_200,
        );
        assert_eq!(
            drive(&mut active, 4_500),
            NOTHING,
            "another leader has them wait too"
        );
        for tick in then {
            end(&mut active, 4_600, OutcomeKind::Done);
            assert_eq!(drive(&mut active, 4_600), [tick], "{overlap:?}");
        }
    }
}

#[test]
fn buffered_ticks_run_late_up_to_a_limit() {
    let buffer = || Schedule {
        timeout_ms: 10_000_000,
        ..with(Overlap::BufferAll)
    };
    let mut active = active(buffer(), 500);
    for now in 1..=1_100 {
        drive(&mut active, now * 1_000);
    }
    let status = active.status();
    assert_eq!(
        (status.waiting, status.skipped, status.missed),
        (1_000, 99, 0)
    );
    end(&mut active, 1_100_000, OutcomeKind::Done);
    assert_eq!(drive(&mut active, 1_100_000), [2_000]);
}

#[test]
fn a_newer_tick_takes_the_place_of_the_run_that_is_open() {
    let mut active = active(with(Overlap::CancelOther), 500);
    assert_eq!(drive(&mut active, 1_000), [1_000]);
    let id = tick(1_000).record_id("a");
    assert_eq!(active.step(at(2_000)), [Action::Cancel(id.clone())]);
    assert!(active.is_cancelled(&id));
    assert_eq!(
        active.step(at(3_000)),
        [Action::Skipped(1)],
        "cancelled once; only the newest tick waits"
    );
    assert_eq!(
        drive(&mut active, 3_500),
        NOTHING,
        "not before it is recorded"
    );
    end(&mut active, 3_600, OutcomeKind::Cancelled);
    assert_eq!(drive(&mut active, 3_600), [3_000]);
    let result = &active.status().results[0];
    assert_eq!((result.verdict, result.attempts), (Verdict::Cancelled, 1));
    assert_eq!((active.status().failed, active.status().cancelled), (0, 1));
    assert_eq!(active.status().skipped, 1);

    // The cancellation cannot be recorded, so the deadline counts.
    assert_eq!(
        active.step(at(4_000)),
        [Action::Cancel(tick(3_000).record_id("a"))]
    );
    assert_eq!(active.wake(), Some(at(5_000)));
    assert_eq!(drive(&mut active, 23_599), NOTHING);
    assert_eq!(drive(&mut active, 23_600), [23_000]);
    assert_eq!(active.status().results[0].reason, "Cancelled");
}

#[test]
fn a_cancelled_run_is_not_retried() {
    let retried = || Schedule {
        on_timeout: OnTimeout::Retry,
        retry: Retry {
            limit: 5,
            initial_delay_ms: 5_000,
            factor: 1.0,
            max_delay_ms: 5_000,
        },
        ..with(Overlap::CancelOther)
    };
    let mut first = active(retried(), 500);
    assert_eq!(drive(&mut first, 1_000), [1_000]);
    end(&mut first, 1_500, OutcomeKind::Failed);
    assert_eq!(drive(&mut first, 1_500), NOTHING, "it waits for its retry");
    assert_eq!(
        drive(&mut first, 2_000),
        [2_000],
        "nothing runs, so there is nothing to wait for"
    );
    assert_eq!(first.status().results[0].reason, "Cancelled");

    // A leader that finds both records cancels the older run again.
    let records = [record(1_000, 21_000, vec![]), record(2_000, 22_000, vec![])];
    let mut active = take_over(retried(), &mut active(retried(), 500), &records, 2_500);
    assert_eq!(
        active.step(at(2_500)),
        [Action::Cancel(tick(1_000).record_id("a"))]
    );
    end(&mut active, 2_600, OutcomeKind::Done);
    assert_eq!(active.step(at(2_600)).len(), 2, "done after all");
    assert_eq!(active.status().done, 1);
    assert!(
        open(&active).unwrap().runs_elsewhere(),
        "the newer one continues"
    );
}

#[test]
fn a_claim_on_its_way_is_decided_before_its_run_is_stopped() {
    let mut active = active(with(Overlap::CancelOther), 500);
    active.step(at(1_000));
    let id = tick(1_000).record_id("a");
    let attempt = Attempt {
        number: 1,
        nonce: "n".into(),
        deadline: at(21_000),
    };
    active.run_mut(&id).unwrap().mark_claiming(attempt);
    assert_eq!(active.step(at(2_000)), []);
    assert!(active.is_cancelled(&id), "the engine does not call");
    active.run_mut(&id).unwrap().mark_uncertain();
    assert_eq!(active.step(at(2_100)), [Action::Cancel(id)]);
}

#[test]
fn all_run_at_once_up_to_a_bound() {
    let all = || Schedule {
        timeout_ms: 10_000_000,
        ..with(Overlap::AllowAll)
    };
    let mut active = active(all(), 500);
    for now in 1..=102 {
        assert_eq!(
            drive(&mut active, now * 1_000).len(),
            usize::from(now <= 100)
        );
    }
    let status = active.status();
    assert_eq!(
        (status.runs.len(), status.skipped, status.running),
        (100, 2, Some(at(1_000)))
    );
    end_of(&mut active, &tick(50_000), 102_500, OutcomeKind::Done);
    assert_eq!(drive(&mut active, 103_000), [103_000]);
    assert_eq!(active.status().done, 1);
}

#[test]
fn new_ticks_wait_behind_a_catch_up_that_fills_the_bound_of_concurrent_runs() {
    let all = || Schedule {
        timeout_ms: 10_000_000,
        catch_up: CatchUp {
            window_ms: 3_600_000,
            policy: CatchUpPolicy::All,
        },
        ..with(Overlap::AllowAll)
    };
    let mut active = take_over(all(), &mut active(all(), 500), &[], 100_000);
    assert_eq!(drive(&mut active, 100_000).len(), 100);

    for second in 101..=202 {
        assert_eq!(drive(&mut active, second * 1_000), NOTHING);
    }
    assert_eq!(active.status().skipped, 2);
    end(&mut active, 202_100, OutcomeKind::Done);
    assert_eq!(drive(&mut active, 202_100), [101_000]);
}

#[test]
fn concurrent_runs_are_not_repeated_when_a_stale_record_returns() {
    let all = || with(Overlap::AllowAll);
    let mut first = active(all(), 500);
    for now in [1_000, 2_000, 3_000, 4_000] {
        drive(&mut first, now);
    }
    for ms in [2_000, 4_000] {
        end_of(&mut first, &tick(ms), 4_100, OutcomeKind::Done);
    }
    drive(&mut first, 4_100);
    let records = [1_000, 2_000, 3_000, 4_000].map(|ms| record(ms, 5_000, vec![]));
    let mut active = take_over(all(), &mut first, &records, 4_200);
    let ticks: Vec<_> = active.status().runs.iter().map(|run| run.tick).collect();
    assert_eq!(ticks, [at(1_000), at(3_000)]);
    assert_eq!(
        drive(&mut active, 5_000),
        [5_000],
        "past their deadline they are over"
    );
    assert_eq!((active.status().done, active.status().failed), (2, 2));
}

#[test]
fn a_lost_claim_is_repeated_although_the_state_was_saved() {
    let mut first = active(with(Overlap::AllowAll), 500);
    drive(&mut first, 1_000);
    let mut active = take_over(with(Overlap::AllowAll), &mut first, &[], 1_300);
    assert_eq!(drive(&mut active, 1_300), [1_000]);
    assert_eq!(drive(&mut active, 2_000), [2_000]);
}

#[test]
fn two_runs_that_another_leader_left_open_go_one_after_the_other() {
    let retried = || Schedule {
        on_timeout: OnTimeout::Retry,
        retry: Retry {
            limit: 5,
            initial_delay_ms: 1,
            factor: 1.0,
            max_delay_ms: 1,
        },
        ..with(Overlap::Skip)
    };
    let records = [record(1_000, 21_000, vec![]), record(2_000, 2_500, vec![])];
    let mut active = take_over(retried(), &mut active(retried(), 500), &records, 2_600);
    assert_eq!(
        drive(&mut active, 2_600),
        NOTHING,
        "the second waits for the first"
    );
    assert_eq!(active.wake(), Some(at(3_000)), "and not for a time");
    end(&mut active, 2_700, OutcomeKind::Done);
    assert_eq!(drive(&mut active, 2_700), [2_000]);
}

#[test]
fn saved_state_is_continued() {
    let state = serde_json::from_value(json!({
        "created": at(500), "lowWater": at(4_000), "open": [at(2_000)], "waiting": [at(3_000)], "rule": "every 1000 ms",
        "suspended": false, "results": [], "done": 1, "failed": 0, "skipped": 1, "missed": 0,
    }))
    .unwrap();
    let records = [1_000, 2_000].map(|ms| (tick(ms), record(ms, 5_000, vec![])));
    let (mut active, actions) =
        ActiveSchedule::new(with(Overlap::Skip), Some(state), records.into(), at(4_500)).unwrap();
    assert_eq!(actions, [Action::DeleteRecord(tick(1_000).record_id("a"))]);
    assert_eq!(drive(&mut active, 4_500), NOTHING);
    assert!(open(&active).unwrap().runs_elsewhere());
    assert_eq!(
        drive(&mut active, 5_000),
        [3_000],
        "past its deadline it has finished, and the waiting tick runs"
    );
    let status = active.status();
    assert_eq!((status.done, status.failed, status.skipped), (1, 1, 1));
}

fn catching_up(window_ms: u64, policy: CatchUpPolicy) -> Schedule {
    Schedule {
        catch_up: CatchUp { window_ms, policy },
        timeout_ms: 20_000,
        ..every(5_000)
    }
}

#[test]
fn catch_up_policy_decides_which_missed_ticks_run() {
    let cases = [
        (
            catching_up(1, CatchUpPolicy::None),
            vec![95_000, 100_000],
            18,
        ),
        (
            catching_up(60_000, CatchUpPolicy::Latest),
            vec![90_000, 95_000, 100_000],
            17,
        ),
        (
            catching_up(20_000, CatchUpPolicy::All),
            vec![85_000, 90_000, 95_000, 100_000],
            16,
        ),
        (
            catching_up(1, CatchUpPolicy::Latest),
            vec![95_000, 100_000],
            18,
        ),
        (
            catching_up(1, CatchUpPolicy::All),
            vec![95_000, 100_000],
            18,
        ),
    ];
    for (schedule, expected, missed) in cases {
        for overlap in [Overlap::Skip, Overlap::BufferOne, Overlap::BufferAll] {
            let schedule = Schedule {
                overlap,
                ..schedule.clone()
            };
            let mut active = take_over(
                schedule.clone(),
                &mut active(schedule.clone(), 500),
                &[],
                101_000,
            );
            let mut ran = drive(&mut active, 101_000);
            while open(&active).is_some() {
                end(&mut active, 101_000, OutcomeKind::Done);
                ran.extend(drive(&mut active, 101_000));
            }
            assert_eq!(
                (ran, active.status().missed),
                (expected.clone(), missed),
                "{schedule:?}"
            );
        }
    }
}

#[test]
fn after_a_year_the_newest_are_found_at_once() {
    let year = 365 * 24 * 3_600_000;
    for (policy, first, waiting) in [
        (CatchUpPolicy::Latest, 11_000, 11),
        (CatchUpPolicy::All, 1_010_000, 1_010),
    ] {
        let asked = || Schedule {
            catch_up: CatchUp {
                window_ms: 8_760 * 3_600_000,
                policy,
            },
            ..every(1_000)
        };
        let mut active = take_over(asked(), &mut active(asked(), 500), &[], year);
        let ran = drive(&mut active, year);
        assert_eq!(ran, [year - first], "{policy:?}");
        let status = active.status();
        assert_eq!(
            (status.waiting, status.skipped),
            (waiting, 0),
            "with the last 11, which are in time"
        );
        assert!(status.missed >= MAX_COUNTED_MISSES);
    }
}

fn pausing() -> Schedule {
    Schedule {
        pause_on_failure: true,
        ..every(1_000)
    }
}

fn triggers(schedule: Schedule, ids: &[&str]) -> Schedule {
    Schedule {
        triggers: ids
            .iter()
            .map(|id| Trigger {
                accepted_at: None,
                id: (*id).to_owned(),
            })
            .collect(),
        ..schedule
    }
}

#[test]
fn a_trigger_is_run_once_beside_the_ticks() {
    let schedule = || {
        triggers(
            Schedule {
                timeout_ms: 20_000,
                ..every(1_000)
            },
            &["x", "y"],
        )
    };
    let mut first = active(every(1_000), 500);
    assert_eq!(drive(&mut first, 1_000), [1_000]);
    first.update(schedule(), at(1_200)).unwrap();
    assert_eq!(claims(&mut first, 1_200), ["x", "y"]);
    let status = first.status();
    assert_eq!(status.running, Some(at(1_000)));
    assert_eq!(
        status
            .runs
            .iter()
            .filter_map(|run| run.trigger.as_deref())
            .collect::<Vec<_>>(),
        ["x", "y"]
    );
    end_of(
        &mut first,
        &RunKey::Trigger("x".into()),
        1_300,
        OutcomeKind::Done,
    );
    assert_eq!(claims(&mut first, 1_300), NO_NAMES);
    let result = first.status().results[0].clone();
    assert_eq!(
        (result.trigger.as_deref(), result.tick, result.verdict),
        (Some("x"), at(1_200), Verdict::Done)
    );

    // Another leader reads the old record of a finished run.
    let trigger = |id: &str| Record {
        id: RunKey::Trigger(id.into()).record_id("a"),
        ..record(1_200, 21_200, vec![])
    };
    let records = [record(1_000, 1_500, vec![]), trigger("x"), trigger("y")];
    let mut active = take_over(schedule(), &mut first, &records, 1_400);
    assert_eq!(claims(&mut active, 1_400), NO_NAMES);
    let y = RunKey::Trigger("y".into());
    assert!(
        active.run_mut(&y.record_id("a")).is_some() && active.run_mut(&trigger("x").id).is_none()
    );
    end_of(&mut active, &y, 1_450, OutcomeKind::Done);
    assert_eq!(claims(&mut active, 1_450), NO_NAMES);

    // The triggers are removed and added again.
    active.update(every(1_000), at(1_460)).unwrap();
    claims(&mut active, 1_460);
    active
        .update(triggers(every(1_000), &["x", "y", "z"]), at(1_470))
        .unwrap();
    assert_eq!(claims(&mut active, 1_470), ["z"]);
}

const NO_NAMES: [&str; 0] = [];

#[test]
fn manual_runs_work_while_suspended() {
    let mut active = active(
        triggers(
            Schedule {
                suspend: true,
                ..every(1_000)
            },
            &["x"],
        ),
        500,
    );
    assert_eq!(claims(&mut active, 600), ["x"]);
    end(&mut active, 700, OutcomeKind::Done);
    assert_eq!(claims(&mut active, 5_000), NO_NAMES);
}

#[test]
fn a_backfill_runs_the_ticks_of_its_time_one_after_another() {
    let asked = || Schedule {
        backfills: vec![Backfill {
            accepted_at: None,
            id: "b".into(),
            from: at(-2_000),
            to: at(1_000),
        }],
        timeout_ms: 20_000,
        ..every(1_000)
    };
    let name = |ms: i64| {
        RunKey::Backfill {
            tick: at(ms),
            id: "b".into(),
        }
        .name()
    };
    let mut active = active(asked(), 500);
    assert_eq!(claims(&mut active, 600), [name(-2_000)]);
    assert_eq!(
        claims(&mut active, 1_000),
        [at(1_000).to_string()],
        "beside the ticks"
    );
    let backfill = RunKey::Backfill {
        tick: at(-2_000),
        id: "b".into(),
    };
    end_of(&mut active, &backfill, 1_100, OutcomeKind::Failed);
    assert_eq!(claims(&mut active, 1_100), [name(-1_000)]);
    let result = active.status().results[0].clone();
    assert_eq!(
        (result.backfill.as_deref(), result.tick),
        (Some("b"), at(-2_000))
    );

    // Another leader continues the backfill, and reads the old record of its first tick.
    let records = [-2_000, -1_000].map(|ms| Record {
        id: RunKey::Backfill {
            tick: at(ms),
            id: "b".into(),
        }
        .record_id("a"),
        ..record(ms, 21_000, vec![])
    });
    let records = [&records[..], &[record(1_000, 1_200, vec![])]].concat();
    let mut active = take_over(asked(), &mut active, &records, 1_300);
    assert_eq!(claims(&mut active, 1_300), NO_NAMES);
    end_of(
        &mut active,
        &RunKey::Backfill {
            tick: at(-1_000),
            id: "b".into(),
        },
        1_400,
        OutcomeKind::Done,
    );
    assert_eq!(claims(&mut active, 1_400), [name(0)]);
    end_of(
        &mut active,
        &RunKey::Backfill {
            tick: at(0),
            id: "b".into(),
        },
        1_500,
        OutcomeKind::Done,
    );
    assert_eq!(
        claims(&mut active, 1_500),
        NO_NAMES,
        "the end is not part of it"
    );
    let mut active = take_over(asked(), &mut active, &[], 1_600);
    assert_eq!(claims(&mut active, 1_600), NO_NAMES, "once for its id");
}

fn cancel(schedule: Schedule, ms: i64) -> Schedule {
    let by = Some("mei".to_owned());
    Schedule {
        cancel: Some(Cancel { at: at(ms), by }),
        ..schedule
    }
}

#[test]
fn missed_ticks_get_a_row_each_unless_they_are_many() {
    let schedule = Schedule {
        catch_up: CatchUp {
            window_ms: 0,
            policy: CatchUpPolicy::None,
        },
        ..every(100_000)
    };
    let mut active = active(schedule, 500);
    let mut rows = |now| {
        drive(&mut active, now);
        active
            .take_rows()
            .into_iter()
            .map(|row| (row.tick.unwrap().as_millisecond(), row.ticks))
            .collect::<Vec<_>>()
    };
    assert_eq!(rows(250_000), [(100_000, None), (200_000, None)]);
    assert_eq!(rows(1_350_000), [(1_300_000, Some(11))]);
}

#[test]
fn the_last_success_is_known_after_any_number_of_failures_and_leaders() {
    let mut active = active(every(1_000), 500);
    for second in 1..30 {
        let kind = if second == 1 {
            OutcomeKind::Done
        } else {
            OutcomeKind::Failed
        };
        drive(&mut active, second * 1_000);
        end(&mut active, second * 1_000, kind);
        drive(&mut active, second * 1_000 + 100);
        active = take_over(every(1_000), &mut active, &[], second * 1_000 + 200);
        assert_eq!(active.status().last_success, Some(at(1_100)));
    }
}
