//! An edit changes only what it names, and a request runs once.

use super::*;
use crate::schedule::pause::digest;

const HOUR: i64 = 3_600_000;

fn suspended(schedule: &Schedule) -> Schedule {
    Schedule {
        suspend: true,
        ..schedule.clone()
    }
}

/// Returns an hourly schedule with a holiday far ahead.
fn hourly(holiday: &str) -> Schedule {
    Schedule {
        cron: Some("0 * * * *".into()),
        every_ms: None,
        jitter_ms: 600_000,
        pause_on_failure: true,
        workdays: serde_json::from_value(json!({"holidays": [holiday]})).unwrap(),
        ..every(1)
    }
}

/// Applies an edit by the same leader, or by a new one.
fn edit(active: &mut ActiveSchedule, schedule: Schedule, now: i64, by_new_leader: bool) {
    if by_new_leader {
        *active = take_over(schedule, active, &[], now);
    } else {
        active.update(schedule, at(now)).unwrap();
    }
}

#[test]
fn neither_a_holiday_nor_a_suspension_ends_a_pause() {
    for by_new_leader in [false, true] {
        let first = hourly("1970-05-01");
        let second = hourly("1970-06-01");
        let mut active = active(first.clone(), 1);
        let due = active.due(at(HOUR)).as_millisecond();
        drive(&mut active, due);
        end(&mut active, due, OutcomeKind::Failed);
        drive(&mut active, due);
        for schedule in [suspended(&first), first, second.clone()] {
            edit(&mut active, schedule.clone(), due, by_new_leader);
            assert_eq!(
                active.state.paused,
                Some(digest(&schedule)),
                "also for an earlier leader"
            );
        }
        edit(
            &mut active,
            Schedule {
                timeout_ms: 7,
                ..second
            },
            due,
            by_new_leader,
        );
        assert!(!active.status().paused);
    }
}

#[test]
fn neither_a_holiday_nor_a_suspension_drops_a_tick_that_waits_for_its_jitter() {
    let first = hourly("1970-05-01");
    for edits in [
        vec![hourly("1970-06-01")],
        vec![suspended(&first), first.clone()],
    ] {
        for by_new_leader in [false, true] {
            let mut active = active(first.clone(), 1);
            let due = active.due(at(HOUR));
            for schedule in &edits {
                edit(&mut active, schedule.clone(), HOUR + 1, by_new_leader);
                assert_eq!(drive(&mut active, HOUR + 1), NOTHING);
            }
            assert_eq!(active.wake(), Some(due));
            assert_eq!(drive(&mut active, due.as_millisecond()), [HOUR]);
        }
    }
}

#[test]
fn a_tick_that_waits_for_a_run_starts_after_the_suspension() {
    let schedule = Schedule {
        overlap: Overlap::BufferAll,
        timeout_ms: 9_000,
        ..every(1_000)
    };
    let mut active = active(schedule.clone(), 1);
    drive(&mut active, 1_000);
    drive(&mut active, 2_000);
    edit(&mut active, suspended(&schedule), 2_100, false);
    end(&mut active, 2_200, OutcomeKind::Done);
    assert_eq!(drive(&mut active, 5_500), NOTHING);
    edit(&mut active, schedule, 5_500, false);
    assert_eq!(drive(&mut active, 5_500), [2_000]);
    assert_eq!(active.status().waiting, 0);
}

#[test]
fn a_state_that_is_younger_than_a_request_does_not_start_it() {
    let id = "a".to_owned();
    let accepted_at = Some(at(5_000));
    let schedule = Schedule {
        triggers: vec![Trigger {
            id: id.clone(),
            accepted_at,
        }],
        backfills: vec![Backfill {
            id,
            from: at(0),
            to: at(1),
            accepted_at,
        }],
        ..every(60_000)
    };
    assert_eq!(claims(&mut active(schedule.clone(), 5_000), 6_000).len(), 2);
    assert_eq!(claims(&mut active(schedule, 5_001), 6_000).len(), 0);
}
