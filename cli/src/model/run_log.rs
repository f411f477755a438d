//! Finds the pod, the containers and the period that have the log of a run. This module does no I/O.
//!
//! Kubernetes keeps the logs of a pod's current container and of the one before, with a time on each line. The history
//! has the pod and the time of a run, and that is enough to find its lines. It stores only the last lines of a failed
//! command.

use cabloy_diagnosis::texts::Texts;
use cabloy_model::enums::Framework;
use cabloy_model::reports::agent_status::RunStatus;
use cabloy_model::reports::history::Row;
use cabloy_plan::app_container;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{ContainerState, Pod};

use crate::model::startup_reports::StartupReport;

/// Time before and after a run whose lines are included. The clocks of Redis and the node differ, and an app may log an
/// error after it has answered.
const MARGIN: SignedDuration = SignedDuration::from_secs(1);

/// Time before the end of a run whose lines are included if its start is unknown.
const ASSUMED_DURATION: SignedDuration = SignedDuration::from_mins(1);

/// Maximum time before the last attempt in which the lines of earlier attempts are included.
const RETRY_PERIOD: SignedDuration = SignedDuration::from_mins(10);

/// Lines that belong to a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Excerpt {
    /// Pod that has made the last attempt. `None` if it is unknown, so that each pod is read.
    pub pod: Option<String>,
    pub from: Timestamp,
    /// `None` while the run is open.
    pub to: Option<Timestamp>,
}

/// Container of a pod that has lines of an excerpt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Instance {
    /// One before the previous. Kubernetes no longer has its log.
    Lost,
    Previous,
    Current,
}

/// How much of an excerpt Kubernetes has shown, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Coverage {
    Complete,
    /// Lines may be missing. A rotated log looks like that of an app that has written nothing before.
    Uncertain,
    /// Kubernetes has no log of that time, for at least one container.
    Missing,
}

impl Coverage {
    /// Returns the lines that the history has of a run, if those from Kubernetes cannot replace them.
    pub fn kept_lines(self, row: &Row, has_lines: bool) -> Option<&str> {
        let is_needed = self == Self::Missing || !has_lines;
        row.log.as_deref().filter(|_| is_needed)
    }

    /// Returns what to say about an excerpt without lines. Only a complete log proves silence.
    pub fn explain_no_lines(self, framework: Framework, texts: &Texts) -> Vec<&'static str> {
        let mut remarks = Vec::new();
        if self == Self::Complete {
            remarks.push(texts.empty_log);
        }
        if self != Self::Missing && framework == Framework::Cabloy4 {
            remarks.push(texts.logs_to_files);
        }
        remarks
    }
}

impl Excerpt {
    /// Returns the lines of a finished run, in the pod of its last attempt.
    pub fn of_row(row: &Row) -> Self {
        let last = row.start.unwrap_or(shifted(row.end, -ASSUMED_DURATION));
        // The history has only the start of the last attempt. The first one began at the tick, unless it came late.
        let start = match row.tick {
            Some(tick) if row.attempts > 1 && last.duration_since(tick) < RETRY_PERIOD => {
                tick.min(last)
            }
            _ => last,
        };
        Self {
            pod: row.pod.clone(),
            from: shifted(start, -MARGIN),
            to: Some(shifted(row.end, MARGIN)),
        }
    }

    /// Returns the lines of an open run. `leader` makes the attempts that name no other pod.
    pub fn of_open(run: &RunStatus, leader: Option<&str>) -> Self {
        // A native run has no deadline, and any pod may have taken it.
        let caller = run.deadline.and(leader);
        Self {
            pod: run.pod.as_deref().or(caller).map(str::to_owned),
            from: shifted(run.start.unwrap_or(run.tick), -MARGIN),
            to: None,
        }
    }

    /// Returns the lines of the open attempt of a startup task.
    pub fn of_startup(report: &StartupReport, now: Timestamp) -> Self {
        let start = report.start.unwrap_or(shifted(now, -ASSUMED_DURATION));
        Self {
            pod: report.pod.clone(),
            from: shifted(start, -MARGIN),
            to: None,
        }
    }

    /// Evaluates a log by the time of its `first` line. `known` is the newest line of earlier reads.
    ///
    /// Kubelet serves only the current file of a log, and does not say whether there were others. So a late first
    /// line may also be that of a quiet app.
    pub fn coverage(&self, first: Option<Timestamp>, known: Option<Timestamp>) -> Coverage {
        let Some(first) = first else {
            return Coverage::Uncertain;
        };
        if first <= shifted(self.from, MARGIN) || known.is_some_and(|known| first <= known) {
            Coverage::Complete
        } else {
            Coverage::Uncertain
        }
    }

    /// Returns whether the lines may be in the log of this pod.
    pub fn is_in(&self, pod: &Pod) -> bool {
        let created = pod.metadata.creation_timestamp.as_ref();
        // A StatefulSet gives a new pod the name of the old one.
        if created
            .zip(self.to)
            .is_some_and(|(created, to)| created.0 > to)
        {
            return false;
        }
        let Some(name) = &self.pod else {
            return true;
        };
        // A native run has the host name, which a pod in the network of its node shares with that node.
        let spec = pod
            .spec
            .as_ref()
            .filter(|spec| spec.host_network == Some(true));
        let node = spec.and_then(|spec| spec.node_name.as_ref());
        pod.metadata.name.as_ref() == Some(name) || node == Some(name)
    }

    /// Returns the containers with this name that have run during the excerpt, the oldest first.
    pub fn instances(&self, pod: &Pod, container: &str) -> Vec<Instance> {
        let Some(status) = pod
            .status
            .iter()
            .flat_map(|status| status.container_statuses.iter().flatten())
            .find(|status| status.name == container)
        else {
            return Vec::new();
        };
        let current = status.state.as_ref().and_then(start_of);
        let previous = status.last_state.as_ref().and_then(start_of);
        let has_begun = |start: Timestamp| self.to.is_none_or(|to| start <= to);
        let began_later = |start: Timestamp| start > shifted(self.from, MARGIN);
        // While a container waits for its restart, the count does not include that restart yet.
        let has_older = status.restart_count > i32::from(current.is_some());

        let mut instances = Vec::new();
        if has_older && previous.or(current).is_some_and(began_later) {
            instances.push(Instance::Lost);
        }
        if previous.is_some_and(has_begun) && current.is_none_or(|start| start >= self.from) {
            instances.push(Instance::Previous);
        }
        if current.is_some_and(has_begun) {
            instances.push(Instance::Current);
        }
        instances
    }
}

/// Returns whether a log begins with the start of its container. No app fills a file so soon.
pub fn is_at_start(pod: &Pod, container: &str, first_line: Timestamp) -> bool {
    pod.status
        .iter()
        .flat_map(|status| status.container_statuses.iter().flatten())
        .filter(|status| status.name == container)
        .flat_map(|status| status.state.iter().chain(&status.last_state))
        .filter_map(start_of)
        .any(|start| first_line.duration_since(start).abs() <= SignedDuration::from_secs(3))
}

/// Returns the name of the app's container. In a pod without the boot files, it is the first one.
pub fn log_container(pod: &Pod) -> Option<&str> {
    let first = pod.spec.as_ref()?.containers.first();
    let container = app_container(pod).or(first)?;
    Some(&container.name)
}

fn start_of(state: &ContainerState) -> Option<Timestamp> {
    let running = state
        .running
        .as_ref()
        .and_then(|state| state.started_at.as_ref());
    let ended = state
        .terminated
        .as_ref()
        .and_then(|state| state.started_at.as_ref());
    Some(running.or(ended)?.0)
}

fn shifted(time: Timestamp, by: SignedDuration) -> Timestamp {
    time.checked_add(by).unwrap_or(time)
}

#[cfg(test)]
mod tests {
    use cabloy_model::finished_run::Verdict;
    use serde_json::{Value, json};

    use super::Instance::{Current, Lost, Previous};
    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    /// Returns a run from second 100 to 110 in pod `web-0`.
    fn excerpt() -> Excerpt {
        Excerpt::of_row(&Row {
            start: Some(at(100)),
            pod: Some("web-0".to_owned()),
            ..Row::new(Verdict::Failed, at(110))
        })
    }

    fn pod(created: i64, restarts: i32, previous: Option<i64>, current: Option<i64>) -> Pod {
        let state = |name: &str, start: Option<i64>| match start {
            Some(start) => json!({ name: { "startedAt": at(start), "exitCode": 1 } }),
            None => Value::Null,
        };
        serde_json::from_value(json!({
            "metadata": { "name": "web-0", "creationTimestamp": at(created) },
            "status": { "containerStatuses": [{ "name": "app", "restartCount": restarts,
                "state": state("running", current), "lastState": state("terminated", previous) }] },
        }))
        .unwrap()
    }

    #[test]
    fn a_restart_decides_which_container_has_the_lines() {
        for (restarts, previous, current, expected) in [
            (0, None, Some(0), &[Current][..]),
            (5, Some(0), Some(50), &[Current]),
            (1, Some(0), Some(105), &[Previous, Current]),
            (1, Some(0), Some(200), &[Previous]),
            (0, Some(0), None, &[Previous]),
            (2, Some(200), Some(300), &[Lost]),
            (1, Some(200), None, &[Lost]),
            (0, None, None, &[]),
        ] {
            let found = excerpt().instances(&pod(0, restarts, previous, current), "app");
            assert_eq!(found, expected, "{restarts} {previous:?} {current:?}");
        }
    }

    #[test]
    fn earlier_attempts_are_included_unless_the_tick_is_long_past() {
        for (tick, attempts, from) in [(900, 2, 899), (900, 1, 999), (0, 2, 999)] {
            let row = Row {
                tick: Some(at(tick)),
                start: Some(at(1_000)),
                attempts,
                ..Row::new(Verdict::Failed, at(1_010))
            };
            assert_eq!(Excerpt::of_row(&row).from, at(from));
        }
    }

    #[test]
    fn a_later_pod_with_the_same_name_does_not_have_the_lines() {
        assert!(excerpt().is_in(&pod(0, 0, None, Some(0))));
        assert!(!excerpt().is_in(&pod(200, 0, None, Some(200))));
    }

    #[test]
    fn only_a_log_that_begins_before_the_run_is_complete() {
        for (first, known, expected) in [
            (Some(50), None, Coverage::Complete),
            (Some(105), None, Coverage::Uncertain),
            (None, None, Coverage::Uncertain),
            (Some(200), None, Coverage::Uncertain),
            (Some(105), Some(105), Coverage::Complete),
            (Some(106), Some(105), Coverage::Uncertain),
        ] {
            let found = excerpt().coverage(first.map(at), known.map(at));
            assert_eq!(found, expected, "{first:?} {known:?}");
        }
    }

    #[test]
    fn silence_needs_a_complete_log_and_only_cabloy_4_gets_its_hint() {
        let texts = &cabloy_diagnosis::texts::EN;
        for (coverage, framework, expected) in [
            (Coverage::Complete, Framework::Vona, vec![texts.empty_log]),
            (
                Coverage::Uncertain,
                Framework::Cabloy4,
                vec![texts.logs_to_files],
            ),
            (Coverage::Missing, Framework::Cabloy4, vec![]),
        ] {
            assert_eq!(coverage.explain_no_lines(framework, texts), expected);
        }
    }
}
