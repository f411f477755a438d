//! A person sets a schedule back after its clock was ahead.

use super::*;

fn minutely(rewind: Option<&str>) -> Schedule {
    Schedule {
        rewind: rewind.map(str::to_owned),
        overlap: Overlap::BufferAll,
        timeout_ms: 600_000,
        ..every(60_000)
    }
}

/// Returns a schedule whose ticks at 60 s and 120 s have ended like this.
fn ran_twice(kind: OutcomeKind) -> ActiveSchedule {
    let mut active = active(minutely(None), 500);
    for now in [60_000, 120_000] {
        assert_eq!(drive(&mut active, now), [now]);
        end(&mut active, now, kind);
        drive(&mut active, now);
    }
    active
}

fn rewind(active: &mut ActiveSchedule, id: &str, now: i64) -> Vec<Action> {
    active.update(minutely(Some(id)), at(now)).unwrap();
    active.step(at(now))
}

#[test]
fn a_rewind_repeats_the_early_ticks_once_for_its_id() {
    let mut active = ran_twice(OutcomeKind::Done);
    assert_eq!(
        drive(&mut active, 60_000),
        NOTHING,
        "nothing rewinds by itself"
    );
    rewind(&mut active, "first", 1_000);
    assert_eq!(drive(&mut active, 60_000), [60_000]);
    end(&mut active, 60_000, OutcomeKind::Done);

    rewind(&mut active, "first", 1_000);
    assert_eq!(active.wake(), Some(at(120_000)));
    rewind(&mut active, "second", 1_000);
    assert_eq!(active.wake(), Some(at(60_000)));
}

#[test]
fn a_rewind_leaves_a_schedule_alone_that_is_at_most_30_s_ahead() {
    for (now, next) in [(89_999, 120_000), (90_000, 180_000)] {
        let mut active = ran_twice(OutcomeKind::Done);
        rewind(&mut active, "r", now);
        assert_eq!(active.wake(), Some(at(next)), "{now}");
    }
}

#[test]
fn a_rewind_unlists_only_the_failures_that_lie_ahead() {
    let mut active = ran_twice(OutcomeKind::Failed);
    for (now, kind) in [(180_000, OutcomeKind::Done), (240_000, OutcomeKind::Failed)] {
        drive(&mut active, now);
        end(&mut active, now, kind);
        drive(&mut active, now);
    }
    rewind(&mut active, "r", 120_000);
    let ranges = active.status().failed_ticks.ranges;
    assert_eq!((ranges.len(), ranges[0].last), (1, at(120_000)));
}

#[test]
fn a_rewind_cancels_the_run_of_a_future_tick_and_waits_for_its_end() {
    let mut active = active(minutely(None), 500);
    assert_eq!(drive(&mut active, 60_000), [60_000]);
    drive(&mut active, 120_000);
    let id = tick(60_000).record_id("a");
    assert_eq!(rewind(&mut active, "r", 1_000), [Action::Cancel(id)]);
    let status = active.status();
    assert_eq!(
        (status.waiting, status.handled_until),
        (0, Some(at(120_000)))
    );

    end(&mut active, 2_000, OutcomeKind::Cancelled);
    assert_eq!(drive(&mut active, 2_000), NOTHING);
    assert_eq!(drive(&mut active, 60_000), [60_000]);
}

#[test]
fn a_rewind_keeps_the_open_and_waiting_ticks_that_are_due() {
    for (now, waiting) in [(60_000, 0), (120_000, 1)] {
        let mut active = active(minutely(None), 500);
        for due in [60_000, 120_000, 180_000] {
            drive(&mut active, due);
        }
        assert_eq!(rewind(&mut active, "r", now), []);
        let status = active.status();
        assert_eq!(
            (status.running, status.waiting),
            (Some(at(60_000)), waiting)
        );
        assert_eq!(status.handled_until, Some(at(now)));
    }
}
