//! Notices runs that may hang. A default timeout is long enough for any healthy work, so it reports them too late.

use jiff::{SignedDuration, Timestamp};

use super::{Health, ScheduleHealth};
use cabloy_model::finished_run::Verdict;
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::remedy::Remedy;
use cabloy_model::reports::agent_status::ScheduleStatus;

/// A run is slow when it has taken this many times as long as the last success.
const FACTOR: i32 = 3;

/// No shorter run is slow.
const SHORTEST: SignedDuration = SignedDuration::from_mins(5);

/// Time after which a run is slow if no recent one has succeeded.
const WITHOUT_SUCCESS: SignedDuration = SignedDuration::from_hours(1);

/// Time after which a startup task is slow. Each migration does other work, so the last one says nothing about the next.
const STARTUP: SignedDuration = SignedDuration::from_mins(10);

/// Evaluates a schedule whose oldest open run is slow.
pub(super) fn slow_run(
    name: &str,
    report: &ScheduleStatus,
    now: Timestamp,
) -> Option<ScheduleHealth> {
    let start = report.runs.iter().filter_map(|run| run.start).min()?;
    // The tick of a backfill may be any time before its start.
    let last_success = report
        .results
        .iter()
        .find(|run| run.verdict == Verdict::Done && run.backfill.is_none());
    let (limit, comparison) = match last_success {
        Some(run) => (
            run.at.duration_since(run.tick).saturating_mul(FACTOR),
            "far longer than its last success",
        ),
        None => (WITHOUT_SUCCESS, "more than an hour"),
    };
    if now.duration_since(start) <= limit.max(SHORTEST) {
        return None;
    }
    let message = message![
        "{name} has been running since ",
        Message::second(start),
        ", {comparison}"
    ]
    .suggesting(
        "if it hangs",
        Remedy::Cancel {
            task: name.to_owned(),
        },
    );
    Some(ScheduleHealth::problem(
        Health::Overdue,
        ProblemKind::RunSlow,
        message,
    ))
}

/// Describes the attempt at a startup task that `pod` has started at `start`, if it is slow.
#[must_use]
pub fn describe_slow_startup(start: Timestamp, pod: &str, now: Timestamp) -> Option<Message> {
    (now.duration_since(start) > STARTUP).then(|| {
        message![
            "it has been running since ",
            Message::second(start),
            ", more than ten minutes"
        ]
        .suggesting(
            "if it hangs",
            Remedy::DeletePod {
                pod: pod.to_owned(),
            },
        )
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use cabloy_model::finished_run::FinishedRun;

    fn at(minutes: i64) -> Timestamp {
        Timestamp::UNIX_EPOCH + SignedDuration::from_mins(minutes)
    }

    #[test]
    fn a_run_is_slow_after_three_times_its_last_success() {
        let open = json!({"tick": at(1_000), "start": at(1_000), "attempt": 1});
        for (last_took, limit) in [(Some(1), 5), (Some(30), 90), (None, 60)] {
            let report = ScheduleStatus {
                next: Some(at(2_000)),
                runs: vec![serde_json::from_value(open.clone()).unwrap()],
                results: Vec::from_iter(last_took.map(|minutes| FinishedRun {
                    tick: at(0),
                    ..FinishedRun::done(at(minutes))
                })),
                ..ScheduleStatus::default()
            };
            let problem =
                |after: i64| super::super::evaluate_report(&report, at(1_000 + after)).problem;
            assert_eq!(problem(limit), None);
            assert_eq!(problem(limit + 1), Some(ProblemKind::RunSlow));
        }
    }

    #[test]
    fn a_startup_task_is_slow_after_ten_minutes() {
        assert_eq!(describe_slow_startup(at(0), "web-1", at(10)), None);
        let message = describe_slow_startup(at(0), "web-1", at(11)).unwrap();
        assert_eq!(
            message.suggestions()[0].remedy,
            Remedy::DeletePod {
                pod: "web-1".into()
            }
        );
    }
}
