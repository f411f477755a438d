//! What counts if the resource, the stored status and the leader's report differ.

use std::time::Duration;

use super::*;
use cabloy_model::reports::agent_status::{RequestReport, RunStatus};

fn open_run(silent: bool) -> RunStatus {
    let run = serde_json::json!({"tick": at(0), "attempt": 1, "silent": silent});
    serde_json::from_value(run).unwrap()
}

fn acknowledging(suspended: bool) -> ScheduleStatus {
    let requests = RequestReport {
        suspended,
        ..RequestReport::default()
    };
    ScheduleStatus {
        requests: Some(requests),
        ..nightly()
    }
}

#[test]
fn a_schedule_is_suspended_when_its_leader_has_stopped_it_or_none_reports() {
    for (report, expected) in [
        (None, Health::Suspended),
        (Some(acknowledging(false)), Health::Ok),
        (Some(acknowledging(true)), Health::Suspended),
        (Some(nightly()), Health::Ok),
    ] {
        let evidence = Evidence {
            is_suspended: true,
            ..evidence(report.as_ref())
        };
        assert_eq!(evaluate(evidence, at(10)).health, expected, "{report:?}");
    }
}

#[test]
fn the_report_alone_shows_a_suspension_which_needs_no_attention() {
    for (suspended, expected) in [(false, Health::Ok), (true, Health::Suspended)] {
        let evaluation = evaluate_report(&acknowledging(suspended), at(10));
        assert_eq!(evaluation.health, expected);
        assert!(!evaluation.needs_attention());
    }
}

#[test]
fn a_first_run_that_a_person_has_started_is_running() {
    let report = ScheduleStatus {
        results: Vec::new(),
        runs: vec![open_run(false)],
        ..nightly()
    };
    assert_eq!(health(&report, 10), Health::Running);
}

#[test]
fn a_retry_shows_its_progress_and_needs_no_attention() {
    let report = ScheduleStatus {
        retry: Some("attempt 1 failed".into()),
        ..nightly()
    };
    let evaluation = evaluate_report(&report, at(10));
    assert_eq!(evaluation.message, "attempt 1 failed");
    assert!(!evaluation.needs_attention());
}

#[test]
fn a_silent_run_without_a_known_pod_gets_no_command_to_delete_one() {
    let report = ScheduleStatus {
        runs: vec![open_run(true)],
        ..nightly()
    };
    assert_eq!(
        evaluate_report(&report, at(60))
            .message
            .written_for(&Place::of_app("shop", "shop")),
        "nightly at 1970-01-01T00:00:00Z: the agent in its pod has sent no heartbeat for 30 s, \
         and the run stays open until its deadline"
    );
}

#[test]
fn a_silent_run_names_its_deadline_in_whole_seconds_and_no_unknown_node() {
    let pod = LostPod {
        pod: "web-0".into(),
        node: String::new(),
    };
    let deadline = Timestamp::from_millisecond(90_250).ok();
    assert_eq!(
        describe_silence("nightly", Some(&pod), deadline),
        "the agent in pod web-0 has sent no heartbeat for 30 s, and the run stays open until \
         1970-01-01T00:01:30Z"
    );
}

#[test]
fn a_stored_status_without_a_next_tick_never_becomes_overdue() {
    let paused = Stored {
        next: None,
        ..stored(Health::Paused)
    };
    assert_eq!(paused.overdue_in(at(0)), None);
    let evidence = Evidence {
        stored: Some(paused),
        ..evidence(None)
    };
    assert_eq!(evaluate(evidence, at(9 * DAY)).health, Health::Paused);
}

#[test]
fn a_stored_status_says_when_it_becomes_overdue() {
    let left = stored(Health::Ok).overdue_in(at(DAY - 10));
    assert_eq!(left, Some(Duration::from_secs(85)));
}

#[test]
fn the_summary_has_words_for_each_state_and_lists_the_worst_first() {
    assert_eq!(
        summary(Health::NAMES.map(|(health, _)| health)).unwrap(),
        "1/13 ok, 1 failed, 1 unknown, 1 missed, 1 overdue, 1 no pod, 1 paused, 1 disabled, \
         1 suspended, 1 running, 1 cancelled, 1 not run yet, 1 ended"
    );
}
