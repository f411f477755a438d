//! Reports between agents and operators of different releases.

use super::*;
use crate::reports::agent_status::FinishedRun;

fn problem(reason: ProblemKind, path: &str) -> Problem {
    Problem {
        reason,
        message: String::new(),
        path: Some(path.to_owned()),
    }
}

#[test]
fn features_distinguish_the_releases_that_report_the_same_version() {
    for (version, feature, release, is_early) in [
        ("0.1.0", None, "0.1.0-alpha.2 or earlier", true),
        ("0.1.0", Some("cancel"), "0.1.0-alpha.3", false),
        ("0.2.0", None, "0.2.0", false),
    ] {
        let agent = AgentStatus {
            version: version.into(),
            features: feature.into_iter().map(str::to_owned).collect(),
            ..AgentStatus::default()
        };
        assert_eq!(release_of(&agent), release);
        assert_eq!(is_before_alpha_3(&agent), is_early, "{release}");
    }
}

#[test]
fn problems_of_schedules_are_reported_under_kinds_that_alpha_2_knows() {
    use ProblemKind as Kind;
    for (kind, reported) in [
        (Kind::TicksMissed, Kind::TickFailed),
        (Kind::RunSilent, Kind::TickUnknown),
        (Kind::TickOverdue, Kind::TickUnknown),
        (Kind::ClockAhead, Kind::TickUnknown),
        (Kind::NotReported, Kind::TickUnknown),
        (Kind::SchedulePaused, Kind::SchedulePaused),
    ] {
        assert_eq!(reported_kind(kind), reported);
    }
}

#[test]
fn problems_of_duties_that_alpha_2_does_not_know_go_to_the_second_list() {
    let problems = [
        ProblemKind::NotGuarded,
        ProblemKind::NotTakenOver,
        ProblemKind::QueueStuck,
    ]
    .map(|kind| problem(kind, ""));
    let (known, more) = split_duty_problems(problems.to_vec());
    assert_eq!(known, problems[..2]);
    assert_eq!(more, problems[2..]);
}

#[test]
fn a_schedule_is_disabled_if_only_a_problem_of_the_leader_says_so() {
    let schedule = |name: &str| ScheduleStatus {
        name: name.into(),
        ..ScheduleStatus::default()
    };
    let leader = AgentStatus {
        schedules: vec![schedule("mail"), schedule("pay")],
        native_schedules: Some(vec![schedule("app/shop.sync")]),
        problems: vec![
            problem(ProblemKind::TickFailed, "schedules.mail"),
            problem(ProblemKind::ScheduleDisabled, "schedules.pay"),
            problem(ProblemKind::ScheduleDisabled, "schedules.removed"),
        ],
        ..AgentStatus::default()
    };
    let disabled = reports(&leader)
        .into_iter()
        .map(|(name, report)| (name, report.disabled));
    assert_eq!(
        disabled.collect::<Vec<_>>(),
        [("app/shop.sync", false), ("mail", false), ("pay", true)]
    );
}

#[test]
fn only_a_run_that_finished_after_a_counted_tick_makes_up_for_it() {
    let at = |second| Timestamp::from_second(second).unwrap();
    for (finished, expected) in [(10, Some(at(10))), (11, None)] {
        let report = ScheduleStatus {
            results: vec![FinishedRun::done(at(finished))],
            ..ScheduleStatus::default()
        };
        assert_eq!(missed_tick(&report, at(10)), expected);
    }
}
