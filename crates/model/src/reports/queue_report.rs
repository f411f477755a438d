//! Jobs in the queues of an app, as agents serve them under `/queues`.
//!
//! Autoscalers read this JSON. So add only fields.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;
use std::num::ParseIntError;
use std::str::FromStr;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::job_causes::Causes;
use crate::syntax::foreign_text::ForeignText;
use crate::syntax::is_default;

/// Response of `/queues`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct QueueReport {
    /// Sum of the backlogs of `queues`.
    pub backlog: u64,
    /// Queues. Stuck ones come first, and then those with the most waiting jobs.
    pub queues: Vec<QueueCounts>,
    /// Reason why there may be more jobs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
    /// Where the agent has searched, if it has found no queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub searched: Option<Keyspace>,
}

/// Place of the queues in Redis.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keyspace {
    /// Role of the server.
    pub role: String,
    /// Prefix of the keys.
    pub prefix: String,
}

/// Jobs of one queue, for one tenant or for all.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub struct QueueCounts {
    /// Name as `<module>.<queue>`. A queue of another framework has its name in `BullMQ`.
    pub name: String,
    /// Tenant as in the keys of `CabloyJS`: `-` is the default tenant, and `~` none. Absent in a sum.
    pub tenant: Option<String>,
    /// Jobs that more workers could start or are working on.
    pub backlog: u64,
    /// Jobs that wait for a worker, including delayed ones that are due.
    pub waiting: u64,
    /// Time for which the next of them has waited.
    pub oldest_seconds: Option<u64>,
    /// Jobs that workers have taken.
    pub active: u64,
    /// Jobs that are not due yet.
    pub delayed: u64,
    /// Completed jobs that Redis keeps.
    pub completed: u64,
    /// Failed jobs that Redis keeps.
    pub failed: u64,
    /// Failed jobs of the last hour that Redis keeps.
    pub failed_last_hour: u64,
    /// Newest of these jobs, or a newer attempt that has failed.
    pub last_failure: Option<JobFailure>,
    /// Whether the queue is paused, for any of its tenants.
    pub paused: bool,
    /// Whether the app runs one job at a time for each tenant, however many workers it has.
    pub serial: bool,
    /// Parents of flows that wait for their children.
    #[serde(skip_serializing_if = "is_default")]
    pub waiting_children: u64,
    /// Whether more jobs may have failed in the last hour than `queues.history` keeps.
    #[serde(skip_serializing_if = "is_default")]
    pub more_failed: bool,
    /// Limit of `BullMQ` that holds waiting jobs back.
    pub limit: Option<QueueLimit>,
    /// Tenants whose jobs no worker has taken for five minutes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub stuck: Vec<String>,
    /// Whether no job has succeeded since jobs or their attempts began to fail.
    #[serde(skip_serializing_if = "is_default")]
    pub failing: bool,
    /// Job that has stalled most often, if that was at least twice.
    pub stalling: Option<StallingJob>,
    /// Oldest active job, if others have waited behind it for five minutes.
    pub long_job: Option<LongJob>,
    /// Whether the agent sees no events, as with Bull. Then a job that Redis does not keep leaves no trace.
    #[serde(skip_serializing_if = "is_default")]
    pub lacks_events: bool,
}

/// Job whose worker keeps vanishing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct StallingJob {
    /// Number of times that it has lost its worker.
    pub stalls: u32,
    /// Id in the queue of its tenant.
    pub id: String,
    /// See [`QueueCounts::tenant`].
    pub tenant: Option<String>,
    /// Number of further jobs that keep stalling. All jobs of a process stall with the one that ends it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub others: usize,
}

/// Job that a worker has had for a long time.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LongJob {
    /// Time since the start of its attempt.
    pub seconds: u64,
    /// Id in the queue of its tenant.
    pub id: String,
    /// See [`QueueCounts::tenant`].
    pub tenant: Option<String>,
}

/// Limit of `BullMQ` that holds jobs back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum QueueLimit {
    /// Workers have a rate limit, and Redis does not show whether it is reached. The backlog may be too high.
    PossibleRateLimit,
    /// The global concurrency caps the backlog.
    Concurrency,
    /// The rate limit is reached.
    RateLimit,
    /// A limit that only newer versions know.
    #[serde(other)]
    Unknown,
}

/// Failure of a job.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct JobFailure {
    /// Time of the failure.
    pub at: Timestamp,
    /// Error of the job.
    pub message: ForeignText,
}

impl JobFailure {
    /// Returns whether `BullMQ` gave the job up because its workers kept vanishing. The job may have ended them.
    #[must_use]
    pub fn is_stalled(&self) -> bool {
        STALLED.contains(&&*self.message)
    }
}

/// Errors that `BullMQ` itself gives to a job that has used up `maxStalledCount` or `maxStartedAttempts`.
const STALLED: [&str; 2] = [
    "job stalled more than allowable limit",
    "job started more than allowable limit",
];

/// Maximum number of characters in the stack of a job.
pub const MAX_STACK: usize = 4096;

/// Maximum number of bytes of a job's data that leave Redis.
pub const MAX_JOB_DATA: usize = 64 << 10;

/// Response of `/queues/failed`. It has no data of any job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedJobs {
    /// Number of all selected jobs.
    pub total: u64,
    /// Time of the first failure among them.
    pub oldest: Option<Timestamp>,
    /// The last of them, newest first.
    pub jobs: Vec<FailedJob>,
    /// Reason why there may be more jobs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
    /// Whether `total` lacks jobs that failed before the newest listed one, because a search has run out of time.
    #[serde(default, skip_serializing_if = "is_default")]
    pub uncounted: bool,
    /// Errors of all selected jobs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub causes: Option<Causes>,
    /// Start of the next page, if older jobs follow.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<Cursor>,
}

/// Place in a list of failed jobs. Newer failures do not shift it.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, serde_with::SerializeDisplay, serde_with::DeserializeFromStr,
)]
pub struct Cursor {
    /// Time of the last listed failure, in milliseconds.
    pub at: i64,
    /// Number of listed jobs that failed in that millisecond.
    pub listed: u64,
}

impl FromStr for Cursor {
    type Err = ParseIntError;

    fn from_str(text: &str) -> Result<Self, ParseIntError> {
        let (at, listed) = text.split_once('.').unwrap_or((text, ""));
        Ok(Self {
            at: at.parse()?,
            listed: listed.parse()?,
        })
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}.{}", self.at, self.listed)
    }
}

/// Job whose attempts have all failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedJob {
    /// Id in the queue of its tenant.
    pub id: String,
    /// See [`QueueCounts::tenant`].
    pub tenant: Option<String>,
    /// Time and error.
    #[serde(flatten)]
    pub failure: JobFailure,
    /// What else Redis knows about it.
    #[serde(flatten)]
    pub details: JobDetails,
}

/// What Redis knows about a job, apart from its state and its error.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct JobDetails {
    /// Name of the job in `BullMQ`.
    pub name: Option<ForeignText>,
    /// Number of attempts that have ended.
    pub attempts: Option<u32>,
    /// Time at which the app added the job.
    pub added_at: Option<Timestamp>,
    /// Start of the last attempt.
    pub started_at: Option<Timestamp>,
    /// Newest stack. A list has only its two ends.
    pub stack: Option<ForeignText<MAX_STACK>>,
}

/// Output of `cabloy-agent job`. No endpoint serves it, because a job's data is often personal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct JobData {
    /// JSON that the app's code has added, without the framework's envelope. It is empty if the code added none.
    pub data: String,
    /// Whether its end is missing, because of [`MAX_JOB_DATA`].
    pub data_is_cut: bool,
}

impl QueueReport {
    /// Creates a report of these queues. With `by_tenant`, each tenant keeps its own row.
    #[must_use]
    pub fn new(counts: impl IntoIterator<Item = QueueCounts>, by_tenant: bool) -> Self {
        let mut rows = BTreeMap::<_, QueueCounts>::new();
        for mut queue in counts {
            let tenant = queue.tenant.take().filter(|_| by_tenant);
            rows.entry((std::mem::take(&mut queue.name), tenant))
                .or_default()
                .add(queue);
        }

        let mut queues: Vec<_> = rows
            .into_iter()
            .map(|((name, tenant), sum)| QueueCounts {
                name,
                tenant,
                ..sum
            })
            .collect();
        queues.sort_by_cached_key(|queue| (queue.stuck.is_empty(), Reverse(queue.waiting)));
        Self {
            backlog: queues.iter().map(|queue| queue.backlog).sum(),
            queues,
            problem: None,
            searched: None,
        }
    }
}

impl QueueCounts {
    fn add(&mut self, other: Self) {
        let Self {
            name: _,
            tenant: _,
            backlog,
            waiting,
            oldest_seconds,
            active,
            delayed,
            completed,
            failed,
            failed_last_hour,
            last_failure,
            paused,
            serial,
            stuck,
            waiting_children,
            more_failed,
            limit,
            failing,
            stalling,
            long_job,
            lacks_events,
        } = other;
        self.backlog += backlog;
        self.waiting += waiting;
        self.oldest_seconds = self.oldest_seconds.max(oldest_seconds);
        self.active += active;
        self.delayed += delayed;
        self.completed += completed;
        self.failed += failed;
        self.failed_last_hour += failed_last_hour;
        self.last_failure = self.last_failure.take().max(last_failure);
        self.paused |= paused;
        self.serial |= serial;
        self.waiting_children += waiting_children;
        self.more_failed |= more_failed;
        self.limit = self.limit.max(limit);
        self.stuck.extend(stuck);
        self.failing |= failing;
        self.stalling = self.stalling.take().max(stalling);
        self.long_job = self.long_job.take().max(long_job);
        self.lacks_events |= lacks_events;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a queue whose numbers all grow with `size`.
    fn mail(tenant: Option<&str>, size: u64) -> QueueCounts {
        QueueCounts {
            name: "shop.mail".into(),
            tenant: tenant.map(str::to_owned),
            backlog: size,
            waiting: 2 * size,
            active: 3 * size,
            delayed: 4 * size,
            completed: 5 * size,
            failed: 6 * size,
            failed_last_hour: 7 * size,
            waiting_children: 8 * size,
            ..QueueCounts::default()
        }
    }

    #[test]
    fn the_jobs_of_tenants_add_up_unless_each_keeps_its_row() {
        let tenants = [mail(Some("a"), 3), mail(Some("b"), 2)];
        assert_eq!(QueueReport::new(tenants.clone(), true).queues, tenants);
        assert_eq!(QueueReport::new(tenants, false).queues, [mail(None, 5)]);
    }

    #[test]
    fn a_sum_shows_the_worst_of_its_tenants() {
        let failing = |seconds: u8, limit| QueueCounts {
            oldest_seconds: Some(seconds.into()),
            last_failure: Some(JobFailure {
                at: Timestamp::from_second(seconds.into()).unwrap(),
                message: "no stock".into(),
            }),
            stalling: Some(StallingJob {
                stalls: seconds.into(),
                id: (9 - seconds).to_string(),
                tenant: None,
                others: 0,
            }),
            long_job: Some(LongJob {
                seconds: seconds.into(),
                id: (9 - seconds).to_string(),
                tenant: None,
            }),
            failing: true,
            lacks_events: true,
            limit: Some(limit),
            paused: true,
            serial: true,
            more_failed: true,
            ..mail(None, 0)
        };
        let worst = failing(9, QueueLimit::RateLimit);
        let milder = failing(1, QueueLimit::Concurrency);
        let report = QueueReport::new([worst.clone(), milder, mail(None, 0)], false);
        assert_eq!(report.queues, [worst]);
    }

    #[test]
    fn stuck_queues_come_first_and_then_those_with_the_most_waiting_jobs() {
        let mut tenants = [("a", 2), ("b", 3), ("c", 1)].map(|(name, size)| mail(Some(name), size));
        tenants[2].stuck = vec!["c".into()];
        let report = QueueReport::new(tenants, true);
        let order = report
            .queues
            .iter()
            .filter_map(|queue| queue.tenant.as_deref());
        assert_eq!(order.collect::<Vec<_>>(), ["c", "b", "a"]);
        assert_eq!(report.backlog, 6);
    }
}
