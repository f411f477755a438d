//! A tick that failed, was missed or may be lost stays listed, so that a person can repeat it.

use super::*;

/// Returns the first tick, the last tick and the number of ticks of each listed range.
fn ranges(active: &ActiveSchedule) -> Vec<(i64, i64, u64)> {
    active
        .status()
        .failed_ticks
        .ranges
        .into_iter()
        .map(|range| {
            (
                range.first.as_millisecond(),
                range.last.as_millisecond(),
                range.ticks,
            )
        })
        .collect()
}

fn superseded(active: &ActiveSchedule) -> Vec<bool> {
    active
        .status()
        .failed_ticks
        .ranges
        .into_iter()
        .map(|range| range.superseded)
        .collect()
}

fn run_tick(active: &mut ActiveSchedule, ms: i64, kind: OutcomeKind) {
    assert_eq!(drive(active, ms), [ms]);
    end(active, ms + 10, kind);
    assert_eq!(drive(active, ms + 10), NOTHING);
}

/// Returns a schedule whose ticks have failed each second until `last`.
fn failed_until(last: i64) -> ActiveSchedule {
    let mut active = active(every(1_000), 500);
    for ms in (1_000..=last).step_by(1_000) {
        run_tick(&mut active, ms, OutcomeKind::Failed);
    }
    active
}

#[test]
fn failures_in_a_row_are_one_range_that_a_success_supersedes_but_keeps() {
    let mut active = failed_until(3_000);
    assert_eq!(ranges(&active), [(1_000, 3_000, 3)]);
    run_tick(&mut active, 4_000, OutcomeKind::Done);
    run_tick(&mut active, 5_000, OutcomeKind::Failed);
    assert_eq!(ranges(&active), [(1_000, 3_000, 3), (5_000, 5_000, 1)]);
    assert_eq!(superseded(&active), [true, false]);
}

#[test]
fn a_backfill_of_one_tick_splits_its_range_and_supersedes_only_older_failures() {
    let mut active = failed_until(6_000);
    let backfill = FinishedRun {
        backfill: Some("b".to_owned()),
        ..FinishedRun::done(at(3_000))
    };
    active.update_failed_ticks(&backfill, IfCancelled::Ignore);
    assert_eq!(ranges(&active), [(1_000, 2_000, 2), (4_000, 6_000, 3)]);
    assert_eq!(superseded(&active), [true, false]);
}

#[test]
fn a_frequent_schedule_that_works_again_lists_a_failure_for_an_hour() {
    let mut active = failed_until(1_000);
    active.update_failed_ticks(&FinishedRun::done(at(3_600_000)), IfCancelled::Ignore);
    assert_eq!(ranges(&active), [(1_000, 1_000, 1)]);
    active.update_failed_ticks(&FinishedRun::done(at(3_602_000)), IfCancelled::Ignore);
    assert_eq!(ranges(&active), []);
}

#[test]
fn a_cancelled_run_is_listed_only_if_its_agent_was_silent() {
    let cancelled = FinishedRun {
        tick: at(1_000),
        ..Run::new(String::new()).cancelled(at(1_500))
    };
    let mut active = active(every(1_000), 500);
    active.update_failed_ticks(&cancelled, IfCancelled::Ignore);
    assert_eq!(ranges(&active), []);
    active.update_failed_ticks(&cancelled, IfCancelled::List);
    assert_eq!(ranges(&active), [(1_000, 1_000, 1)]);
}

/// Returns a schedule whose state was lost 15 s after its tick at 120 s, and whose next leader starts at 250 s.
fn after_a_loss(schedule: Schedule) -> ActiveSchedule {
    let state = lost_state(&schedule, at(135_000), at(250_000));
    let restored = ActiveSchedule::new(schedule, Some(state), BTreeMap::new(), at(250_000));
    restored.unwrap().0
}

#[test]
fn ticks_after_the_loss_of_a_state_are_listed_as_unknown_and_do_not_run() {
    let mut active = after_a_loss(every(60_000));
    assert_eq!(ranges(&active), [(180_000, 240_000, 2)]);
    let result = active.status().results.remove(0);
    assert_eq!(
        (result.verdict, &*result.reason),
        (Verdict::Unknown, "StateLost")
    );
    assert_eq!(drive(&mut active, 250_000), NOTHING);
}

#[test]
fn the_tick_before_a_loss_is_listed_too_if_its_run_may_have_been_open() {
    let active = after_a_loss(Schedule {
        timeout_ms: 30_000,
        ..every(60_000)
    });
    assert_eq!(ranges(&active), [(120_000, 240_000, 3)]);
}

#[test]
fn a_suspended_schedule_loses_no_tick_with_its_state() {
    let active = after_a_loss(Schedule {
        suspend: true,
        ..every(60_000)
    });
    assert_eq!(ranges(&active), []);
}

#[test]
fn missed_ticks_are_counted_together_only_if_no_run_lies_between_them() {
    let mut state = active(every(1_000), 500).state;
    state.miss(1, at(1_000));
    state.miss(2, at(3_000));
    state.done += 1;
    state.miss(1, at(5_000));
    let counts: Vec<_> = state
        .missed_ticks
        .iter()
        .map(|missed| missed.ticks)
        .collect();
    assert_eq!(counts, [1, 3]);
}

#[test]
fn a_dismissal_clears_the_failures_that_a_person_has_seen_and_no_later_one() {
    use cabloy_diagnosis::schedule_state::{Health, evaluate_report};

    let mut active = failed_until(2_000);
    let mut dismissed = every(1_000);
    dismissed.dismiss = Some(active.status().failed_ticks.ranges[0].at);
    let mut active = take_over(dismissed, &mut active, &[], 2_500);
    assert_eq!(drive(&mut active, 2_500), NOTHING);
    assert_eq!(ranges(&active), []);
    assert_eq!(
        evaluate_report(&active.status(), at(2_500)).health,
        Health::Ok
    );

    run_tick(&mut active, 3_000, OutcomeKind::Failed);
    assert_eq!(ranges(&active), [(3_000, 3_000, 1)]);
    assert_eq!(
        evaluate_report(&active.status(), at(3_500)).health,
        Health::Failed
    );
}

/// Returns a schedule with 40 failed ticks, none next to another. The 32 listed ones have been repeated.
fn repeated_after_an_overflow() -> ActiveSchedule {
    let mut active = active(every(1_000), 500);
    for ms in (1_000..80_000).step_by(2_000) {
        run_tick(&mut active, ms, OutcomeKind::Failed);
        run_tick(&mut active, ms + 1_000, OutcomeKind::Done);
    }
    for (tick, ..) in ranges(&active) {
        let repeated = FinishedRun {
            backfill: Some("b".to_owned()),
            at: at(80_500),
            ..FinishedRun::done(at(tick))
        };
        active.update_failed_ticks(&repeated, IfCancelled::Ignore);
    }
    active
}

#[test]
fn ticks_that_the_list_has_dropped_are_counted_until_they_expire() {
    let mut active = repeated_after_an_overflow();
    run_tick(&mut active, 81_000, OutcomeKind::Done);
    let left = active.status().failed_ticks;
    assert_eq!((left.count(), left.unlisted), (0, 8));

    active.update_failed_ticks(&FinishedRun::done(at(3_700_000)), IfCancelled::Ignore);
    assert!(active.status().failed_ticks.is_empty());
}

#[test]
fn a_dismissal_clears_the_ticks_that_the_list_has_dropped() {
    let mut active = repeated_after_an_overflow();
    let mut dismissed = every(1_000);
    dismissed.dismiss = active.status().failed_ticks.updated;
    assert!(dismissed.dismiss.is_some());
    active.update(dismissed, at(80_600)).unwrap();
    drive(&mut active, 80_600);
    assert!(active.status().failed_ticks.is_empty());
}
