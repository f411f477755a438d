//! What this version makes of the reports and files of a later one.

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::agent_status::{AgentStatus, AppFailure, BootState, NativeTimetable, StartupState};
use super::job_report::JobState;
use super::queue_report::QueueLimit;
use crate::files::agent_config::{OperatorState, Queues};
use crate::finished_run::ReportedVerdict;
use crate::problem::{ProblemKind, Severity};
use crate::redis_edit::EditStep;
use crate::request::RequestState;
use crate::switchover::{Delay, OutageCause};

fn read<T: DeserializeOwned>(json: Value) -> T {
    serde_json::from_value(json).unwrap()
}

fn status_with(field: &str, value: Value) -> AgentStatus {
    let mut report = json!(AgentStatus::default());
    report[field] = value;
    read(report)
}

#[test]
fn an_unknown_value_is_read_and_is_no_success() {
    let later = || json!("OfALaterRelease");
    assert_eq!(read::<BootState>(later()), BootState::Starting);
    assert_eq!(read::<AppFailure>(later()), AppFailure::BadAnswer);
    assert_eq!(read::<StartupState>(later()), StartupState::Pending);
    assert_eq!(read::<JobState>(later()), JobState::Unknown);
    assert_eq!(read::<QueueLimit>(later()), QueueLimit::Unknown);
    assert_eq!(read::<OutageCause>(later()), OutageCause::Unknown);
    assert_eq!(read::<ReportedVerdict>(later()), ReportedVerdict::Unknown);
    assert_eq!(read::<RequestState>(later()), RequestState::Abandoned);
    assert_eq!(read::<EditStep>(later()), EditStep::Verify);
}

#[test]
fn an_unknown_value_with_contents_is_read_beside_the_known_ones() {
    let lunar = json!({"lunar": {"day": 15}});
    assert_eq!(
        read::<NativeTimetable>(lunar.clone()),
        NativeTimetable::Unknown(lunar)
    );
    assert_eq!(
        read::<NativeTimetable>(json!({"every": 7})),
        NativeTimetable::Every(7)
    );

    let delay = |kind: &str| read::<Delay>(json!({"kind": kind, "message": "why"}));
    let message = "why".to_owned();
    assert_eq!(delay("Retrying"), Delay::Retrying(message.clone()));
    assert_eq!(delay("Throttled"), Delay::Unknown { message });
}

#[test]
fn an_unreadable_problem_stays_a_warning_beside_the_others() {
    let problems = json!([
        {"reason": {"kind": "Later"}},
        {"reason": "Later", "message": "in its words"},
        {"reason": "QueueStuck", "message": "mails"},
    ]);
    let problems = status_with("problems", problems).problems;
    let kinds: Vec<_> = problems.iter().map(|problem| problem.reason).collect();
    assert_eq!(
        kinds,
        [
            ProblemKind::Other,
            ProblemKind::Other,
            ProblemKind::QueueStuck
        ]
    );
    assert_eq!(problems[1].message, "in its words");
    assert_eq!(ProblemKind::Other.severity(), Severity::Warning);
}

#[test]
fn a_request_with_an_unknown_action_is_skipped_and_the_others_stay() {
    let request = |action: &str| json!({"action": action, "jobs": {"queue": action}, "until": "2027-01-01T00:00:00Z"});
    let both = json!([request("Promote"), request("Remove")]);
    let known = json!([request("Remove")]);

    let queues: Queues = read(json!({"role": "queue", "prefix": "bull", "moreRequests": both}));
    assert_eq!(json!(queues.requests().collect::<Vec<_>>()), known);
    let status = status_with("finishedRetries", both.clone());
    assert_eq!(json!(status.job_receipts), known);
    let state: OperatorState = read(json!({"finishedRetries": both}));
    assert_eq!(json!(state.job_receipts), known);
}

#[test]
fn the_last_lines_of_a_command_are_private() {
    use super::redaction::Redact as _;

    let row = json!({"end": "2026-12-14T00:00:00Z", "attempts": 1, "result": "Failed", "log": "a"});
    let mut row: super::history::Row = serde_json::from_value(row).unwrap();
    row.redact();
    assert_eq!(row.log.as_deref(), Some(crate::agent_token::LEFT_OUT));
}
