//! Single jobs in any state, as agents serve them under `/queues/jobs`, and the problems that name one.
//!
//! The worst jobs never fail: they end their process, hang, or wait for their next attempt.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::agent_status::Problem;
use super::queue_report::{
    FailedJob, FailedJobs, JobDetails, JobFailure, QueueCounts, StallingJob,
};
use crate::native_requests::JobSelector;
use crate::problem::ProblemKind;
use crate::syntax::is_default;
use crate::syntax::shell::quoted;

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

/// Returns the options with which a command in a message reaches its app. Another app may have a job with the same id.
#[must_use]
pub fn app_options(namespace: &str, app: &str) -> String {
    format!(" --namespace {namespace} --app {app}")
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

    /// Returns the warning about its job that keeps stalling. [`app_options`] end its command.
    #[must_use]
    pub fn stalling_warning(&self, options: &str) -> Option<Problem> {
        let job = self.stalling.as_ref()?;
        let StallingJob {
            id, stalls, others, ..
        } = job;
        let cancel = self.job(id, job.tenant.as_deref()).arguments();
        let message = if *others == 0 {
            format!(
                "job {id} has stalled {stalls} times, and may be what ends the app's process: let \
                 it fail with cabloy cancel {cancel}{options}"
            )
        } else {
            format!(
                "job {id} has stalled {stalls} times, and {others} more with it. One of them may \
                 end the app's process: list them with cabloy queues {}{options}, and let that \
                 one fail with cabloy cancel",
                quoted(&self.name)
            )
        };
        Some(self.problem(ProblemKind::JobStalling, message))
    }

    /// Returns the hint about its job behind which others wait.
    #[must_use]
    pub fn long_job_hint(&self, options: &str) -> Option<Problem> {
        let job = self.long_job.as_ref()?;
        // Each change of the text is a write of the resource's status.
        let age = match job.seconds / 60 {
            minutes @ ..120 => format!("{minutes} minutes"),
            minutes => format!("{} hours", minutes / 60),
        };
        let message = format!(
            "job {} has run for {age}, and other jobs wait behind it: see cabloy queues \
             {}{options}",
            job.id,
            self.job(&job.id, job.tenant.as_deref()).arguments()
        );
        Some(self.problem(ProblemKind::LongJob, message))
    }

    /// Returns the location of its problems.
    #[must_use]
    pub fn path(&self) -> String {
        format!("queues.{}", self.name)
    }

    fn problem(&self, reason: ProblemKind, message: String) -> Problem {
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
    use crate::queue_report::Cursor;

    #[test]
    fn the_problem_of_a_job_has_its_id_and_the_command_for_it() {
        let options = app_options("prod", "shop");
        let mut queue: QueueCounts = serde_json::from_value(json!({
            "name": "shop.image",
            "stalling": {"id": "-6fb", "tenant": "-", "stalls": 3},
            "longJob": {"id": "42", "seconds": 7_199},
        }))
        .unwrap();
        assert_eq!(
            queue.stalling_warning(&options).unwrap().message,
            "job -6fb has stalled 3 times, and may be what ends the app's process: let it fail \
             with cabloy cancel shop.image --job=-6fb --tenant=- --namespace prod --app shop"
        );
        assert_eq!(
            queue.long_job_hint(&options).unwrap().message,
            "job 42 has run for 119 minutes, and other jobs wait behind it: see cabloy queues \
             shop.image 42 --namespace prod --app shop"
        );
        // The job with the most stalls may be innocent.
        queue.stalling.as_mut().unwrap().others = 2;
        let message = queue.stalling_warning(&options).unwrap().message;
        assert!(
            message.contains("and 2 more with it") && !message.contains("--job="),
            "{message}"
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
