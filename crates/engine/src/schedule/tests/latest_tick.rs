//! The latest tick after an outage, and the ticks before a suspension that no leader has seen.

use super::*;

const HOUR: i64 = 3_600_000;

fn hourly() -> Schedule {
    Schedule {
        runs_latest: true,
        ..every(HOUR.unsigned_abs())
    }
}

/// Returns a schedule that has had no leader from time 1 until `now`.
fn after_outage(schedule: Schedule, complete_since: Option<i64>, now: i64) -> ActiveSchedule {
    let mut before = active(
        Schedule {
            suspend: false,
            ..schedule.clone()
        },
        1,
    );
    let mut after = take_over(schedule, &mut before, &[], now);
    after.set_complete_since(complete_since.map(at));
    after.admit_late_tick(at(now - now % HOUR));
    after
}

#[test]
fn only_the_latest_tick_runs_after_its_window() {
    for ticks in [1, 3, 2 * MAX_COUNTED_MISSES.cast_signed()] {
        let now = ticks * HOUR + HOUR / 2;
        let mut active = after_outage(hourly(), Some(0), now);
        assert_eq!(drive(&mut active, now), [ticks * HOUR]);
        assert_eq!(active.status().missed > 0, ticks > 1);
    }
}

#[test]
fn a_tick_of_the_last_minute_is_the_latest() {
    let now = 2 * HOUR + 30_000;
    let mut active = after_outage(hourly(), Some(0), now);
    assert_eq!(drive(&mut active, now), [2 * HOUR]);
    assert_eq!(active.status().missed, 1);
}

#[test]
fn the_latest_tick_is_missed_if_it_may_have_run_or_a_person_has_acted_since() {
    let with_request = |time| Schedule {
        requested_at: Some(at(time)),
        ..hourly()
    };
    for (schedule, complete_since, runs) in [
        (hourly(), None, false),
        (hourly(), Some(HOUR + 1), false),
        (with_request(HOUR + 1), Some(0), false),
        (with_request(HOUR - 1), Some(HOUR - 1), true),
        (every(HOUR.unsigned_abs()), Some(0), false),
    ] {
        let now = HOUR + 120_000;
        let mut active = after_outage(schedule, complete_since, now);
        assert_eq!(
            drive(&mut active, now) == [HOUR],
            runs,
            "{complete_since:?}"
        );
        assert_eq!(active.status().missed, u64::from(!runs));
    }
}

#[test]
fn ticks_before_a_suspension_without_a_leader_are_missed() {
    let suspended = Schedule {
        suspend: true,
        requested_at: Some(at(2 * HOUR + 1)),
        ..hourly()
    };
    let mut active = after_outage(suspended, Some(0), 5 * HOUR);
    assert_eq!(active.step(at(5 * HOUR)), [Action::Missed(2)]);
    assert_eq!(active.status().missed_ticks[0].last, at(2 * HOUR));
}

#[test]
fn the_new_defaults_resume_no_paused_schedule() {
    let former = Schedule {
        pause_on_failure: true,
        ..every(HOUR.unsigned_abs())
    };
    let mut active = active(former.clone(), 1);
    drive(&mut active, HOUR);
    end(&mut active, HOUR + 1, OutcomeKind::Rejected);
    drive(&mut active, HOUR + 1);
    let upgraded = Schedule {
        runs_latest: true,
        default_timeout_ms: Some(3_540_000),
        requested_at: Some(at(1)),
        edited_at: Some(at(1)),
        ..former
    };
    let active = take_over(upgraded, &mut active, &[], HOUR + 2);
    assert!(active.status().paused);
    assert_eq!(active.timeout(), Duration::from_mins(59));
}
