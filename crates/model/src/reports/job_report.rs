//! Single jobs in any state, as agents serve them under `/queues/jobs`, and the problems that name one.
//!
//! The worst jobs never fail: they end their process, hang, or wait for their next attempt.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::queue_report::{
    FailedJob, FailedJobs, JobDetails, JobFailure, QueueCounts, StallingJob,
};
use crate::job_request::JobSelector;
use crate::message;
use crate::message::Message;
use crate::problem::ProblemKind;
use crate::remedy::{JobName, Remedy};
use crate::reports::agent_problem::Problem;
use crate::syntax::is_default;

/// Response of `/queues/jobs`. It has no data of any job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Jobs {
    /// The jobs with the id in the request. Without one, the active jobs, and the next waiting and delayed ones.
    pub jobs: Vec<Job>,
    /// Reason why there may be more jobs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// Job in any state.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Job {
    /// Id in the queue of its tenant.
    pub id: String,
    /// See [`QueueCounts::tenant`].
    pub tenant: Option<String>,
    /// State in `BullMQ`.
    pub state: JobState,
    /// Time and error of its last failed attempt.
    #[serde(flatten)]
    pub failure: Option<JobFailure>,
    /// What else Redis knows about it.
    #[serde(flatten)]
    pub details: JobDetails,
    /// Time at which a delayed job is due.
    pub due_at: Option<Timestamp>,
    /// Number of times that it has lost its worker. In an open job, they count from its last cancellation or retry.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stalls: u32,
    /// Whether `BullMQ` will fail it in place of another start after a stall.
    #[serde(default, skip_serializing_if = "is_default")]
    pub fails_at_next_stall: bool,
}

/// State of a job, with the name that `BullMQ` has for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JobState {
    /// A worker has taken it.
    Active,
    /// It waits for a worker.
    Waiting,
    /// It waits for its time, or for its next attempt.
    Delayed,
    /// It is the parent of a flow, and waits for its children.
    WaitingChildren,
    /// It has succeeded.
    Completed,
    /// All its attempts have failed.
    Failed,
    /// A state that only newer versions know.
    #[serde(other)]
    Unknown,
}

impl Job {
    /// Returns the job as a list of failed ones has it. `None` in any other state.
    #[must_use]
    pub fn into_failed(self) -> Option<FailedJob> {
        let failure = self.failure.filter(|_| self.state == JobState::Failed)?;
        Some(FailedJob {
            id: self.id,
            tenant: self.tenant,
            failure,
            details: self.details,
        })
    }

    /// Returns whether its state will not change by itself.
    #[must_use]
    pub fn has_ended(&self) -> bool {
        matches!(self.state, JobState::Completed | JobState::Failed)
    }
}

impl From<FailedJobs> for Jobs {
    fn from(failed: FailedJobs) -> Self {
        let jobs = failed.jobs.into_iter().map(|job| Job {
            id: job.id,
            tenant: job.tenant,
            state: JobState::Failed,
            failure: Some(job.failure),
            details: job.details,
            due_at: None,
            stalls: 0,
            fails_at_next_stall: false,
        });
        Self {
            jobs: jobs.collect(),
            problem: failed.problem,
        }
    }
}

impl QueueCounts {
    /// Returns the selector of one of its jobs.
    #[must_use]
    pub fn job(&self, id: &str, tenant: Option<&str>) -> JobSelector {
        JobSelector {
            queue: self.name.clone(),
            tenant: tenant.map(str::to_owned),
            id: Some(id.to_owned()),
            pattern: None,
        }
    }

    /// Returns the warning about its job that keeps stalling.
    #[must_use]
    pub fn stalling_warning(&self) -> Option<Problem> {
        let StallingJob {
            id,
            tenant,
            stalls,
            others,
        } = self.stalling.as_ref()?;
        let stalled = message![
            "job ",
            Message::quote(id),
            " has stalled {stalls} times, and "
        ];
        let message = if *others == 0 {
            let job = self.job_name(id, tenant.as_deref());
            stalled
                .then("may be what ends the app's process")
                .suggesting("let it fail", Remedy::CancelJob { job })
        } else {
            message![
                stalled,
                "{others} more with it. One of them may end the app's process: cancel that one"
            ]
            .suggesting(
                "list them",
                Remedy::Jobs {
                    queue: self.name.clone(),
                },
            )
        };
        Some(self.problem(ProblemKind::JobStalling, message))
    }

    /// Returns the hint about its job behind which others wait.
    #[must_use]
    pub fn long_job_hint(&self) -> Option<Problem> {
        let job = self.long_job.as_ref()?;
        // Each change of the text is a write of the resource's status.
        let age = match job.seconds / 60 {
            minutes @ ..120 => format!("{minutes} minutes"),
            minutes => format!("{} hours", minutes / 60),
        };
        let remedy = Remedy::Job {
            job: self.job_name(&job.id, job.tenant.as_deref()),
        };
        let message = message![
            "job ",
            Message::quote(&job.id),
            " has run for {age}, and other jobs wait behind it"
        ]
        .suggesting("see it", remedy);
        Some(self.problem(ProblemKind::LongJob, message))
    }

    /// Returns the location of its problems.
    #[must_use]
    pub fn path(&self) -> String {
        format!("queues.{}", self.name)
    }

    fn job_name(&self, id: &str, tenant: Option<&str>) -> JobName {
        JobName {
            queue: self.name.clone(),
            tenant: tenant.map(str::to_owned),
            id: id.to_owned(),
        }
    }

    fn problem(&self, reason: ProblemKind, message: Message) -> Problem {
        Problem {
            reason,
            message,
            path: Some(self.path()),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::reports::queue_report::Cursor;

    #[test]
    fn the_problem_of_a_job_has_its_id_and_the_command_for_it() {
        let place = crate::remedy::Place::of_app("prod", "shop");
        let mut queue: QueueCounts = serde_json::from_value(json!({
            "name": "shop.image",
            "stalling": {"id": "-6fb", "tenant": "-", "stalls": 3},
            "longJob": {"id": "42", "seconds": 7_199},
        }))
        .unwrap();
        assert_eq!(
            queue
                .stalling_warning()
                .unwrap()
                .message
                .written_for(&place),
            "job -6fb has stalled 3 times, and may be what ends the app's process; let it fail: \
             cabloy cancel --tenant=- --namespace prod --app shop -- shop.image -6fb"
        );
        assert_eq!(
            queue.long_job_hint().unwrap().message.written_for(&place),
            "job 42 has run for 119 minutes, and other jobs wait behind it; see it: cabloy queues \
             shop.image 42 --namespace prod --app shop"
        );
        // The job with the most stalls may be innocent.
        queue.stalling.as_mut().unwrap().others = 2;
        let message = queue
            .stalling_warning()
            .unwrap()
            .message
            .written_for(&place);
        assert!(
            message.contains("and 2 more with it") && !message.contains("cabloy cancel"),
            "{message:?}"
        );
    }

    #[test]
    fn a_job_without_a_failure_and_a_cursor_survive_json() {
        let stored = json!({"id": "7", "state": "waiting-children", "name": "bill"});
        let job: Job = serde_json::from_value(stored.clone()).unwrap();
        assert_eq!((&job.failure, json!(job)), (&None, stored));
        let cursor: Cursor = serde_json::from_value(json!("1000.3")).unwrap();
        assert_eq!(
            (cursor.at, cursor.listed, json!(cursor)),
            (1_000, 3, json!("1000.3"))
        );
        assert!("1000".parse::<Cursor>().is_err());
    }
}
