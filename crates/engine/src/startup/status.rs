//! Describes the state of a startup task for `/status` and `/readyz`. From outside, each cause looks the same: a pod
//! does not become ready. So the message says what the pod waits for.

use cabloy_diagnosis::schedule_state::describe_silence;
use cabloy_model::finished_run::FinishedRun;
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::remedy::Remedy;
use cabloy_model::reports::agent_status::{StartupState, StartupStatus};
use cabloy_model::task_id::TaskId;
use jiff::Timestamp;

use super::next_step::OUTAGE_RETRY_DELAY;
use super::{OtherWorkloads, Task, TaskStep};
use crate::record_id::RecordId;
use crate::runs::{COMMAND_OUT_OF_MEMORY, NextStep, Outcome, Run, Stop};

impl Task {
    /// Returns the status of a task that is done.
    pub(crate) fn done_status(&self, run: &Run) -> StartupStatus {
        StartupStatus {
            name: self.startup.name.clone(),
            revision: self.revision.clone(),
            state: StartupState::Done,
            silent: false,
            lost_pod: None,
            delegated: false,
            is_blocked: false,
            attempt: run.attempt().map_or(0, |attempt| attempt.number),
            pod: run.origin().map(|(_, pod)| pod.to_owned()),
            start: None,
            deadline: None,
            until: None,
            reason: None,
            message: Message::default(),
        }
    }

    /// Returns the status of a task with this next step. `run` is that of the pod's own revision.
    pub(crate) fn status(&self, run: &Run, step: &TaskStep<'_>, now: Timestamp) -> StartupStatus {
        let task = &self.task_name();
        let blocks_itself = self.blocks().blocks_itself(run, now);
        let (state, message) = match step {
            TaskStep::Own(NextStep::Claim(_)) | TaskStep::StartRound => self.due(),
            TaskStep::Own(NextStep::Finished(_)) if blocks_itself => {
                (StartupState::Failed, self.describe_block(run, now))
            }
            TaskStep::BlockedBy(other) => (StartupState::Failed, self.describe_block(other, now)),
            TaskStep::RetryAt(_, summary) => {
                let (state, cause) = failure(summary);
                let seconds = OUTAGE_RETRY_DELAY.as_secs();
                (
                    state,
                    message![
                        cause,
                        "; no pod is ready, so it tries again every {seconds} s"
                    ],
                )
            }
            TaskStep::Own(NextStep::Finished(summary))
                if !self.has_rounds() && !self.revision.is_empty() =>
            {
                let (state, cause) = failure(summary);
                let remedy = Remedy::Run { task: task.clone() };
                (
                    state,
                    cause.suggesting("retry.limit is 0, so only this tries again", remedy),
                )
            }
            TaskStep::Own(next) => progress(task, run, next),
            TaskStep::WaitFor(other) => (StartupState::Pending, describe_other(task, other)),
            TaskStep::Superseded => (
                StartupState::Pending,
                "a newer release has run the task, so this older one does not: finish the \
                 rollout, or roll back to this release if it starts on the migrated database"
                    .into(),
            ),
            TaskStep::LeftToOthers(other_workloads) => describe_other_workloads(other_workloads),
        };
        let (awaited, attempt) = match step {
            TaskStep::WaitFor(other) => (*other, other.attempt()),
            _ => (run, run.running()),
        };
        let silent = awaited.is_silent() && awaited.is_open(now);
        let deadline = attempt.map(|attempt| attempt.deadline);
        let (until, reason) = match step {
            TaskStep::Own(NextStep::Wait(until)) => (Some(*until), None),
            TaskStep::Own(NextStep::Finished(summary)) => (None, Some(summary.reason.clone())),
            // The time tells readers that the task has not failed for good.
            TaskStep::RetryAt(time, summary) => (Some(*time), Some(summary.reason.clone())),
            _ => (deadline, None),
        };

        StartupStatus {
            state,
            silent,
            lost_pod: if silent { awaited.lost_pod() } else { None },
            delegated: matches!(step, TaskStep::LeftToOthers(_)),
            is_blocked: blocks_itself || matches!(step, TaskStep::BlockedBy(_)),
            start: run.running().and(run.origin()).map(|(at, _)| at),
            deadline,
            until,
            reason,
            message,
            ..self.done_status(run)
        }
    }

    /// Returns the status of a task that is done, while the stopped run of another revision blocks the next release.
    pub(crate) fn blocked_status(&self, run: &Run, other: &Run, now: Timestamp) -> StartupStatus {
        StartupStatus {
            is_blocked: true,
            message: self.describe_block(other, now),
            ..self.done_status(run)
        }
    }

    fn task_name(&self) -> String {
        TaskId::Startup(&self.startup.name).to_string()
    }

    /// Describes a stopped run, and how a person lifts its block.
    fn describe_block(&self, stopped: &Run, now: Timestamp) -> Message {
        let summary = stopped.stopped(now);
        let repair = match stopped.stop(now) {
            _ if summary.reason == COMMAND_OUT_OF_MEMORY => "raise the memory limit, and ",
            // Only a startup probe leaves less than a day of the default timeout.
            Some(Stop::Limit) if self.startup.default_timeout_ms.is_some() => {
                "let your startupProbe allow more time, if you have one, and "
            }
            Some(Stop::Limit) => "raise timeout, and ",
            Some(Stop::Interruption | Stop::Orphaned) | None => "",
        };
        let (_, mut cause) = failure(&summary);
        if stopped.id != self.id() {
            let (_, pod) = stopped.origin().unwrap_or_default();
            cause = message!["it was stopped in pod {pod} of another release: ", cause];
        }
        message![
            cause,
            "; wait for that work to end; in your migration tool, release its lock, and mark it as \
             applied if it has committed; then {repair}allow the next attempt"
        ]
        .suggesting(
            "run",
            Remedy::Run {
                task: self.task_name(),
            },
        )
    }

    /// Describes a task whose next attempt is due.
    fn due(&self) -> (StartupState, Message) {
        match &self.startup.unusable {
            Some(why) => (
                StartupState::Failed,
                message!["this agent cannot run the task: {why}"],
            ),
            None => (
                StartupState::Pending,
                "it waits for earlier tasks, or for a new pod whose app answers".into(),
            ),
        }
    }
}

/// Describes a run that is open, has failed, or waits for a retry.
fn progress(task: &str, run: &Run, next: &NextStep) -> (StartupState, Message) {
    let running = run.running();
    match next {
        NextStep::Finished(summary) => failure(summary),
        NextStep::Wait(until) if run.is_silent() => (
            StartupState::Running,
            describe_silence(task, run.lost_pod().as_ref(), Some(*until)),
        ),
        NextStep::Wait(until) if running.is_some() => (
            StartupState::Running,
            message!["another agent's attempt has until ", *until],
        ),
        NextStep::Wait(until) => {
            let outcome = run.outcome().map_or_default(Outcome::describe);
            (
                StartupState::Pending,
                message!["the next attempt is at ", *until, "; ", outcome],
            )
        }
        NextStep::ReadLedger => (
            StartupState::Running,
            "the deadline of another agent's attempt has passed".into(),
        ),
        NextStep::InFlight | NextStep::Claim(_) => {
            let until = running.map(|attempt| message!["the attempt has until ", attempt.deadline]);
            (StartupState::Running, until.unwrap_or_default())
        }
    }
}

fn failure(summary: &FinishedRun) -> (StartupState, Message) {
    (StartupState::Failed, summary.failure())
}

/// Describes the open run of another revision.
fn describe_other(task: &str, other: &Run) -> Message {
    let revision = match RecordId::parse(&other.id) {
        Some(RecordId::Startup(_, revision)) => revision,
        _ => &other.id,
    };
    let pod = other.origin().map(|(_, pod)| pod);
    let deadline = other.attempt().map(|attempt| attempt.deadline);
    if other.is_silent() {
        let silence = describe_silence(task, other.lost_pod().as_ref(), deadline);
        return message!["it waits for revision {revision} of the task: ", silence];
    }

    let pod = pod.unwrap_or("unknown");
    let deadline = deadline.unwrap_or_default();
    message![
        "it waits for pod {pod}, which runs revision {revision} of the task until ",
        deadline,
        " at the latest"
    ]
}

fn describe_other_workloads(other_workloads: &OtherWorkloads<'_>) -> (StartupState, Message) {
    match other_workloads {
        OtherWorkloads::Pending(workloads) => (
            StartupState::Pending,
            format!(
                "this app lacks the route, so it waits until workload {} has run the task for \
                 this release",
                workloads.join(" or ")
            )
            .into(),
        ),
        OtherWorkloads::Done(workload) => (
            StartupState::Done,
            message!["this app lacks the route, and workload {workload} has run the task"],
        ),
        OtherWorkloads::Failed(summary) => failure(summary),
    }
}
