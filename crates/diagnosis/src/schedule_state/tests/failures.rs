//! How long failed and missed ticks need attention, and what stops a schedule after them.

use super::*;
use cabloy_model::failed_ticks::FailedTickRange;

/// Returns the daily schedule after its run at second 0 has failed.
fn failing() -> ScheduleStatus {
    let run = FinishedRun {
        message: "no stock".into(),
        ..result(0, Verdict::Failed, "ServerError")
    };
    ScheduleStatus {
        results: vec![run],
        failed: 1,
        ..nightly()
    }
}

/// Returns the schedule after it has missed the tick of the next day.
fn after_missed_tick(report: ScheduleStatus) -> ScheduleStatus {
    let missed = MissedTicks {
        last: at(DAY),
        ticks: 1,
        done: report.done,
        failed: report.failed,
        cancelled: 0,
    };
    ScheduleStatus {
        next: Some(at(2 * DAY)),
        missed: 1,
        missed_ticks: vec![missed],
        ..report
    }
}

#[test]
fn a_failure_names_its_tick_and_its_cause() {
    let evaluation = evaluate_report(&failing(), at(10));
    let message = "nightly at 1970-01-01T00:00:00Z: ServerError: no stock";
    assert_eq!(evaluation.problem, Some(ProblemKind::TickFailed));
    assert_eq!(evaluation.tick, Some(at(0)));
    assert_eq!(evaluation.message, message);
    assert!(evaluation.needs_attention());
}

#[test]
fn a_manual_run_and_a_native_schedule_have_no_tick_to_repeat() {
    let mut manual = failing();
    manual.results[0].trigger = Some("again".into());
    let native = ScheduleStatus {
        name: "app/shop.nightly".into(),
        ..failing()
    };
    for report in [manual, native] {
        let evaluation = evaluate_report(&report, at(10));
        assert_eq!((evaluation.health, evaluation.tick), (Health::Failed, None));
    }
}

#[test]
fn a_dismissal_covers_the_runs_that_failed_up_to_its_time() {
    // The run has finished at second 1.
    for (dismissed, expected) in [(0, Health::Failed), (1, Health::Ok)] {
        let report = ScheduleStatus {
            dismissed: Some(at(dismissed)),
            ..failing()
        };
        assert_eq!(health(&report, 10), expected);
    }
}

#[test]
fn a_dismissal_covers_the_ticks_that_were_missed_up_to_its_time() {
    for (dismissed, expected) in [(DAY - 1, Health::Missed), (DAY, Health::Ok)] {
        let report = ScheduleStatus {
            dismissed: Some(at(dismissed)),
            ..after_missed_tick(nightly())
        };
        assert_eq!(health(&report, DAY + 100), expected);
    }
}

#[test]
fn a_missed_tick_replaces_an_earlier_failure() {
    assert_eq!(health(&after_missed_tick(failing()), DAY), Health::Missed);
}

#[test]
fn a_success_of_another_tick_does_not_make_up_for_a_listed_failure() {
    let range = |last, superseded| FailedTickRange {
        last: at(last),
        superseded,
        ..FailedTickRange::default()
    };
    let mut report = nightly();
    report.failed_ticks.ranges = vec![range(1, true)];
    assert_eq!(health(&report, 10), Health::Ok);

    report.failed_ticks.ranges = vec![range(1, false), range(2, false), range(3, true)];
    let evaluation = evaluate_report(&report, at(10));
    assert_eq!(evaluation.health, Health::Failed);
    assert_eq!(evaluation.tick, Some(at(2)));
    assert_eq!(
        evaluation.message,
        "nightly at 1970-01-01T00:00:02Z failed or was missed, and has not run again"
    );

    report.failed_ticks.ranges[1].trigger = Some("again".into());
    assert_eq!(evaluate_report(&report, at(10)).tick, None);
}

#[test]
fn a_paused_schedule_names_the_failure_and_is_neither_late_nor_missed() {
    let mut report = ScheduleStatus {
        paused: true,
        ..after_missed_tick(failing())
    };
    report.results.insert(0, result(5, Verdict::Cancelled, ""));
    let evaluation = evaluate_report(&report, at(9 * DAY));
    assert_eq!(evaluation.health, Health::Paused);
    assert_eq!(evaluation.problem, Some(ProblemKind::SchedulePaused));
    assert_eq!(
        evaluation.message,
        "nightly is paused after a failure (ServerError at 1970-01-01T00:00:00Z: no stock), \
         because pauseOnFailure is set"
    );
    assert_eq!(
        evaluation.message.commands(&Place::Dev),
        ["an edit or a manual run ends the pause: type r nightly"]
    );
}

#[test]
fn a_schedule_that_the_app_has_disabled_says_so_also_if_it_is_paused() {
    for paused in [false, true] {
        let report = ScheduleStatus {
            disabled: true,
            paused,
            ..after_missed_tick(failing())
        };
        let evaluation = evaluate_report(&report, at(9 * DAY));
        assert_eq!(evaluation.health, Health::Disabled);
        assert_eq!(evaluation.problem, Some(ProblemKind::ScheduleDisabled));
    }
}
