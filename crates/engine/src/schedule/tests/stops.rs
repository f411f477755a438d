//! What happens to waiting ticks when a schedule stops, or is suspended.

use super::*;

/// Returns a schedule whose tick at 1 s runs, while those at 2 s and 3 s wait. Its state is saved.
fn with_waiting_ticks(schedule: &Schedule) -> ActiveSchedule {
    let mut active = active(schedule.clone(), 500);
    for now in [1_000, 2_000, 3_000] {
        drive(&mut active, now);
    }
    assert_eq!(active.take_unsaved().unwrap().waiting.len(), 2);
    active
}

fn suspended(schedule: Schedule) -> Schedule {
    Schedule {
        suspend: true,
        ..schedule
    }
}

#[test]
fn a_pause_drops_the_waiting_ticks_for_good() {
    let schedule = Schedule {
        pause_on_failure: true,
        ..with(Overlap::BufferAll)
    };
    for kind in [OutcomeKind::Failed, OutcomeKind::Rejected] {
        let mut active = with_waiting_ticks(&schedule);
        end(&mut active, 3_100, kind);
        assert_eq!(drive(&mut active, 3_100), NOTHING, "{kind:?}");
        assert_eq!((active.status().waiting, active.wake()), (0, None));

        let edited = Schedule {
            timeout_ms: 900,
            ..schedule.clone()
        };
        let mut next = take_over(edited, &mut active, &[], 5_500);
        assert_eq!(drive(&mut next, 5_500), NOTHING);
        assert_eq!(drive(&mut next, 6_000), [6_000]);
    }
}

#[test]
fn a_failure_that_stops_nothing_keeps_the_waiting_ticks() {
    let mut active = with_waiting_ticks(&with(Overlap::BufferAll));
    end(&mut active, 3_100, OutcomeKind::Failed);
    assert_eq!(drive(&mut active, 3_100), [2_000]);
}

#[test]
fn an_open_run_continues_after_a_stop_and_its_success_does_not_end_the_stop() {
    let schedule = Schedule {
        pause_on_failure: true,
        ..with(Overlap::AllowAll)
    };
    let mut active = active(schedule, 500);
    assert_eq!(drive(&mut active, 2_000), [1_000, 2_000]);
    end(&mut active, 2_100, OutcomeKind::Failed);
    drive(&mut active, 2_100);
    assert_eq!(active.status().running, Some(at(2_000)));

    end(&mut active, 2_200, OutcomeKind::Done);
    assert_eq!(drive(&mut active, 3_000), NOTHING);
    let status = active.status();
    assert_eq!((status.paused, status.disabled), (true, false));
    assert_eq!(status.done, 1);
}

#[test]
fn a_suspension_is_saved_and_an_edit_that_changes_no_tick_is_not() {
    let mut active = active(every(1_000), 500);
    for (schedule, is_saved) in [
        (every(1_000), true),
        (pausing(), false),
        (suspended(every(1_000)), true),
        (suspended(every(2_000)), true),
        (every(2_000), true),
    ] {
        active.update(schedule.clone(), at(600)).unwrap();
        assert_eq!(active.take_unsaved().is_some(), is_saved, "{schedule:?}");
    }
}

#[test]
fn a_tick_that_a_suspension_holds_cancels_no_run() {
    let schedule = Schedule {
        jitter_ms: 900,
        ..with(Overlap::CancelOther)
    };
    let mut active = active(schedule.clone(), 999);
    assert_eq!(drive(&mut active, 1_999), [1_000]);
    active
        .update(suspended(schedule.clone()), at(2_000))
        .unwrap();
    assert_eq!(active.step(at(3_500)), []);
    assert_eq!(active.status().waiting, 1);

    active.update(schedule, at(3_500)).unwrap();
    assert_eq!(
        active.step(at(3_500)),
        [Action::Cancel(tick(1_000).record_id("a"))]
    );
}

#[test]
fn a_suspension_holds_only_the_ticks_whose_jitter_has_not_passed() {
    let schedule = Schedule {
        jitter_ms: 30_000,
        ..every(60_000)
    };
    let due = active(schedule.clone(), 1).due(at(60_000)).as_millisecond();
    for (suspended_at, waiting) in [(59_999, 0), (60_000, 1), (due - 1, 1), (due, 0)] {
        let mut active = active(schedule.clone(), 1);
        active
            .update(suspended(schedule.clone()), at(suspended_at))
            .unwrap();
        assert_eq!(active.status().waiting, waiting, "{suspended_at}");
    }
}

#[test]
fn a_suspension_holds_at_most_a_thousand_ticks() {
    let schedule = Schedule {
        jitter_ms: 3_000_000,
        ..every(1_000)
    };
    let mut active = active(schedule.clone(), 1);
    active.update(suspended(schedule), at(3_000_000)).unwrap();
    assert_eq!(active.status().waiting, 1_000);
}

#[test]
fn a_waiting_tick_is_not_held_when_the_clock_is_set_back() {
    let mut active = with_waiting_ticks(&with(Overlap::BufferAll));
    end(&mut active, 1_500, OutcomeKind::Done);
    assert_eq!(drive(&mut active, 1_500), [2_000]);
}
