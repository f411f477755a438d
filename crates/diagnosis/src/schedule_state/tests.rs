mod failures;
mod reports;

use super::*;
use cabloy_model::remedy::Place;
use cabloy_model::reports::agent_status::{DelayedTick, MissedTicks};

const DAY: i64 = 86_400;

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

fn result(second: i64, verdict: Verdict, reason: &str) -> FinishedRun {
    FinishedRun {
        pod: None,
        terminated: false,
        tick: at(second),
        trigger: None,
        backfill: None,
        verdict,
        reason: reason.into(),
        message: "".into(),
        attempts: 1,
        at: at(second + 1),
    }
}

/// Returns a daily schedule whose run at second 0 succeeded.
fn nightly() -> ScheduleStatus {
    ScheduleStatus {
        name: "nightly".into(),
        next: Some(at(DAY)),
        handled_until: Some(at(0)),
        results: vec![result(0, Verdict::Done, "")],
        done: 1,
        ..ScheduleStatus::default()
    }
}

fn evidence(report: Option<&ScheduleStatus>) -> Evidence<'_> {
    Evidence {
        name: "nightly",
        is_suspended: false,
        has_pod: true,
        has_leader: true,
        report,
        stored: None,
    }
}

fn health(report: &ScheduleStatus, now: i64) -> Health {
    evaluate(evidence(Some(report)), at(now)).health
}

fn stored(health: Health) -> Stored {
    Stored {
        evaluation: ScheduleHealth::plain(health),
        next: Some(at(DAY)),
    }
}

#[test]
fn each_state_has_its_own_name() {
    for (health, name) in Health::NAMES {
        assert_eq!(health.as_str(), name);
        assert_eq!(Health::named(name), Some(health));
    }
}

#[test]
fn only_a_success_makes_a_schedule_ok() {
    assert_eq!(health(&nightly(), 10), Health::Ok);
    let with = |results| ScheduleStatus {
        results,
        ..nightly()
    };
    assert_eq!(health(&with(vec![]), 10), Health::NotRunYet);
    let first = ScheduleStatus {
        running: Some(at(0)),
        ..with(vec![])
    };
    assert_eq!(health(&first, 10), Health::Running);
    let retried = ScheduleStatus {
        retry: Some("attempt 1 failed".into()),
        ..nightly()
    };
    assert_eq!(health(&retried, 10), Health::Running);
    let failed = with(vec![result(0, Verdict::Failed, "ServerError")]);
    assert_eq!(health(&failed, 10), Health::Failed);
    let unknown = with(vec![result(0, Verdict::Unknown, "PodEnded")]);
    assert_eq!(health(&unknown, 10), Health::Unknown);
    let without_tick = ScheduleStatus {
        next: None,
        ..nightly()
    };
    assert_eq!(health(&without_tick, 10), Health::Unknown);
    assert_eq!(evaluate(evidence(None), at(10)).health, Health::Unknown);
}

#[test]
fn a_cancelled_run_neither_hides_a_failure_nor_counts_as_success() {
    let cancelled = || result(5, Verdict::Cancelled, "Cancelled");
    let with = |results| ScheduleStatus {
        results,
        ..nightly()
    };
    let after = |verdict| with(vec![cancelled(), result(0, verdict, "")]);
    assert_eq!(health(&after(Verdict::Done), 10), Health::Ok);
    assert_eq!(health(&after(Verdict::Failed), 10), Health::Failed);
    assert_eq!(health(&with(vec![cancelled()]), 10), Health::Cancelled);
    let always = with(vec![cancelled(); MAX_RESULTS]);
    assert_eq!(health(&always, 10), Health::Unknown);
}

#[test]
fn a_missed_tick_needs_attention_until_the_next_success() {
    let mut report = ScheduleStatus {
        next: Some(at(2 * DAY)),
        missed: 1,
        missed_ticks: vec![MissedTicks {
            cancelled: 0,
            last: at(DAY),
            ticks: 1,
            done: 1,
            failed: 0,
        }],
        ..nightly()
    };
    let evaluation = evaluate(evidence(Some(&report)), at(DAY + 100));
    assert_eq!(evaluation.health, Health::Missed);
    let advice = evaluation
        .message
        .written_for(&Place::of_app("shop", "mall"));
    let command = "cabloy run nightly --tick 1970-01-02T00:00:00Z --namespace shop --app mall";
    assert!(advice.ends_with(command), "{advice:?}");
    report.results = vec![result(DAY + 100, Verdict::Failed, "ServerError")];
    report.failed = 1;
    assert_eq!(health(&report, DAY + 200), Health::Failed);
    report.results = vec![result(DAY + 200, Verdict::Done, "")];
    report.done = 2;
    assert_eq!(health(&report, DAY + 300), Health::Ok);
}

#[test]
fn a_tick_is_overdue_by_the_clock_of_the_observer() {
    assert_eq!(health(&nightly(), DAY + 30), Health::Ok);
    assert_eq!(health(&nightly(), DAY + 31), Health::Overdue);
    let delayed = ScheduleStatus {
        delayed: Some(DelayedTick {
            due: at(10),
            cause: "Redis is loading".into(),
        }),
        ..nightly()
    };
    assert_eq!(health(&delayed, 40), Health::Ok);
    let evaluation = evaluate(evidence(Some(&delayed)), at(41));
    assert!(evaluation.message.ends_with("Redis is loading"));
}

#[test]
fn a_stored_status_gets_more_time_before_it_is_overdue() {
    let without_agents = |health, now| {
        let stored = Some(stored(health));
        let evidence = Evidence {
            stored,
            ..evidence(None)
        };
        evaluate(evidence, at(now)).health
    };
    assert_eq!(without_agents(Health::Ok, DAY + 75), Health::Ok);
    assert_eq!(without_agents(Health::Ok, DAY + 76), Health::Overdue);
    assert_eq!(without_agents(Health::Missed, 10), Health::Missed);
    assert_eq!(without_agents(Health::NoPod, 10), Health::Unknown);
}

#[test]
fn a_state_ahead_of_the_clock_names_the_way_out() {
    let ahead = ScheduleStatus {
        handled_until: Some(at(DAY)),
        next: Some(at(2 * DAY)),
        ..nightly()
    };
    assert_eq!(health(&ahead, DAY - 30), Health::Ok);
    let evaluation = evaluate(evidence(Some(&ahead)), at(10));
    assert_eq!(evaluation.problem, Some(ProblemKind::ClockAhead));
    assert_eq!(
        evaluation.message.commands(&Place::Dev),
        ["when the clock is right: type rewind"]
    );
}

#[test]
fn suspended_schedules_and_those_without_a_pod_are_not_ok() {
    let state = |is_suspended: bool, has_pod| {
        let mut report = nightly();
        report.requests.get_or_insert_default().suspended = is_suspended;
        let evidence = Evidence {
            is_suspended,
            has_pod,
            ..evidence(Some(&report))
        };
        evaluate(evidence, at(10)).health
    };
    let states = [state(true, true), state(false, false), state(false, true)];
    let column = summary(states);
    assert_eq!(column.as_deref(), Some("1/3 ok, 1 no pod, 1 suspended"));
    assert_eq!(summary([]), None);
}

#[test]
fn a_silent_run_names_its_pod_its_node_and_the_command_that_lets_it_continue() {
    let run = serde_json::json!({"tick": at(0), "attempt": 1, "pod": "web-0", "node": "n2", "silent": true});
    let report = ScheduleStatus {
        runs: vec![serde_json::from_value(run).unwrap()],
        ..nightly()
    };
    let evaluation = evaluate(evidence(Some(&report)), at(60));
    assert!(evaluation.message.contains("pod web-0 on node n2"));
    let advice = evaluation
        .message
        .clone()
        .written_for(&Place::of_app("shop", "mall"));
    assert!(advice.ends_with("kubectl delete pod web-0 --force --namespace shop"));
    assert!(!advice.contains("cancel"), "{advice:?}");
    assert_eq!(
        evaluation.message.commands(&Place::Dev),
        ["if its work has stopped: type c nightly"]
    );
}

#[test]
fn a_schedule_that_has_ended_needs_no_attention() {
    let report = ScheduleStatus {
        ended: true,
        next: None,
        ..nightly()
    };
    let evaluation = evaluate(evidence(Some(&report)), at(30 * DAY));
    assert_eq!(evaluation, ScheduleHealth::plain(Health::Ended));
}

#[test]
fn without_a_report_only_a_schedule_of_the_resource_becomes_overdue() {
    for (name, expected) in [
        ("nightly", Health::Overdue),
        ("app/shop.nightly", Health::Unknown),
    ] {
        let evidence = Evidence {
            name,
            stored: Some(stored(Health::Ok)),
            ..evidence(None)
        };
        assert_eq!(evaluate(evidence, at(2 * DAY)).health, expected);
    }
}

#[test]
fn without_a_leader_a_stored_problem_stays_and_nothing_is_ok() {
    let failed = ScheduleHealth::problem(Health::Failed, ProblemKind::TickFailed, String::new());
    for (evaluation, now, expected) in [
        (ScheduleHealth::plain(Health::Ok), 10, Health::Unknown),
        (ScheduleHealth::plain(Health::Running), 10, Health::Unknown),
        (
            ScheduleHealth::plain(Health::NotRunYet),
            10,
            Health::Unknown,
        ),
        (ScheduleHealth::plain(Health::Ok), 2 * DAY, Health::Overdue),
        (failed, 10, Health::Failed),
    ] {
        let next = Some(at(DAY));
        let evidence = Evidence {
            has_leader: false,
            stored: Some(Stored { evaluation, next }),
            ..evidence(None)
        };
        assert_eq!(evaluate(evidence, at(now)).health, expected);
    }
}
