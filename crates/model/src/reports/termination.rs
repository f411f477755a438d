//! Explains a run whose app has ended, with what Kubernetes knows about that end.
//!
//! An agent sees only that a connection broke, or that a pod is gone. It records that at once. The operator learns the
//! cause some seconds later, and passes it on in `leader.json`. So the cause is added whenever a result is shown, and
//! no run waits for it.

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use crate::finished_run::{FinishedRun, Verdict};
use crate::message::Message;
use crate::reports::history::Row;

/// Reasons of the results that the end of an app can cause.
const REASONS: [&str; 6] = [
    "ConnectionBroke",
    "DeadlineExceeded",
    "Interrupted",
    "NoConnection",
    "PodEnded",
    "UnclearAnswer",
];

/// Maximum difference between the times of one end. Kubelet's clock measures it for the pod, and those of the masters
/// for the run.
const TOLERANCE: SignedDuration = SignedDuration::from_secs(15);

/// End of an app that Kubernetes has caused or noticed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Termination {
    /// Time of the end.
    pub at: Timestamp,
    /// Name of the pod.
    pub pod: String,
    /// Cause for people, with Kubernetes' own reason.
    #[serde(flatten)]
    pub message: Message,
}

/// Returns whether the end of an app can cause a result with this reason.
#[must_use]
pub fn may_cause(reason: &str) -> bool {
    REASONS.contains(&reason)
}

/// Returns the one of these ends that has interrupted a run.
#[must_use]
pub fn cause_of<'a>(terminations: &'a [Termination], run: &FinishedRun) -> Option<&'a Termination> {
    let times = times_of_cause(run.verdict, run.tick, run.at);
    find(terminations, &run.reason, run.pod.as_deref(), times)
}

/// Puts the cause before the message of a run that one of these ends has interrupted.
pub fn explain_run(terminations: &[Termination], run: &mut FinishedRun) {
    if let Some(termination) = cause_of(terminations, run) {
        run.message = termination.before(&run.message);
        run.terminated = true;
    }
}

/// Does the same for a row of the history.
pub fn explain_row(terminations: &[Termination], row: &mut Row) {
    let times = times_of_cause(row.result, row.start.unwrap_or(row.end), row.end);
    if let Some(termination) = find(terminations, &row.reason, row.pod.as_deref(), times) {
        row.message = termination.before(&row.message);
    }
}

/// Returns the first and the last time at which the app of a run may have ended. An agent records a broken call at
/// once. A run without a result stays open until the pod is gone, which may be hours later.
fn times_of_cause(verdict: Verdict, start: Timestamp, end: Timestamp) -> [Timestamp; 2] {
    match verdict {
        Verdict::Unknown => [start, end],
        _ => [end, end],
    }
}

fn find<'a>(
    terminations: &'a [Termination],
    reason: &str,
    pod: Option<&str>,
    [first, last]: [Timestamp; 2],
) -> Option<&'a Termination> {
    if !may_cause(reason) {
        return None;
    }
    let is_in_time = |at: Timestamp| {
        first.duration_since(at) <= TOLERANCE && at.duration_since(last) <= TOLERANCE
    };
    terminations
        .iter()
        .filter(|termination| Some(&*termination.pod) == pod && is_in_time(termination.at))
        .max()
}

impl Termination {
    fn before(&self, symptom: &Message) -> Message {
        crate::message![&self.message, " (", symptom, ")"]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[test]
    fn only_the_end_of_the_same_pod_during_the_attempt_explains_a_run() {
        let terminations = [Termination {
            at: at(1_000),
            pod: "web-0".into(),
            message: "OOMKilled".into(),
        }];
        let (failed, unknown) = (Verdict::Failed, Verdict::Unknown);
        for (verdict, reason, pod, tick, end, expected) in [
            (failed, "ConnectionBroke", "web-0", 900, 1_001, true),
            (failed, "ConnectionBroke", "web-0", 900, 990, true),
            (failed, "ConnectionBroke", "web-1", 900, 1_001, false),
            (failed, "ConnectionBroke", "web-0", 900, 1_100, false),
            (failed, "ConnectionBroke", "web-0", 900, 950, false),
            (failed, "ServerError", "web-0", 900, 1_001, false),
            (unknown, "PodEnded", "web-0", 900, 8_000, true),
            (unknown, "DeadlineExceeded", "web-0", 1_100, 8_000, false),
        ] {
            let mut run = FinishedRun {
                tick: at(tick),
                verdict,
                reason: reason.into(),
                message: "closed".into(),
                pod: Some(pod.into()),
                ..FinishedRun::done(at(end))
            };
            let mut row = Row {
                start: Some(at(tick)),
                pod: run.pod.clone(),
                ..Row::from(&run)
            };
            explain_run(&terminations, &mut run);
            assert_eq!(run.terminated, expected, "{run:?}");
            explain_row(&terminations, &mut row);
            let message = if expected {
                "OOMKilled (closed)"
            } else {
                "closed"
            };
            assert_eq!([run.message, row.message], [message; 2]);
        }
    }
}
