//! What the guard remembers between polls, and what it observes in one poll.
//!
//! A leader can change in the middle of a rollout, so the state must be plain data that the next one can load from
//! Redis. The rules that change it are in `lost_schedules`.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::bullmq::schedule::{JobTemplate, ScheduleJob};

/// Time after the date of its last heartbeat for which a pod counts as running, in milliseconds.
pub const POD_TIMEOUT_MS: i64 = 10_000;

/// Progress of a revision's rollout, as the guard has observed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RevisionPhase {
    /// Pods of older revisions are running, or were until recently. The value is the start of the revision's first pod,
    /// in milliseconds since the Unix epoch by the clock of Redis.
    Rolling(i64),
    /// All pods belonged to this revision when its rollout finished.
    Settled,
    /// The workload has a newer revision.
    Old,
}

/// What the guard remembers of a queue, so that it can restore its schedules.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct QueueState {
    /// Common part of each schedule's jobs, by the schedule's key.
    pub templates: BTreeMap<String, JobTemplate>,
    /// Schedules that each revision declares: hash of the revision, then name of the schedule, then key of the
    /// schedule.
    pub declared: BTreeMap<String, BTreeMap<String, String>>,
    /// Ticks of each schedule that this leader has observed.
    #[serde(skip)]
    pub seen: BTreeMap<String, SeenTicks>,
}

/// Range of the observed ticks of a schedule, in milliseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SeenTicks {
    /// No earlier tick needs a result, because the schedule may not have existed then.
    pub first: i64,
    /// The next tick is computed from it, as the app does.
    pub last: i64,
}

/// What the guard remembers between polls. It is saved in Redis for the next leader.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct GuardState {
    /// Known revisions by hash.
    pub revisions: BTreeMap<String, RevisionPhase>,
    /// Queues by name.
    pub queues: BTreeMap<String, QueueState>,
}

/// Revisions in the configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Revisions {
    /// Newest revision of each workload.
    pub newest: BTreeSet<String>,
    /// All known revisions.
    pub all: BTreeSet<String>,
    /// Native schedules that are taken over, with names as in
    /// [`BullMqVersion::job_name`](crate::bullmq::version::BullMqVersion::job_name). They are not restored.
    pub taken_over: BTreeSet<String>,
}

/// Observed state of the pods and queues.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Snapshot {
    /// Time of the observation, in milliseconds since the Unix epoch by the clock of Redis.
    pub now: i64,
    /// Date of the last heartbeat of each revision. It is in the future if a pod pauses until then.
    pub last_heartbeats: BTreeMap<String, i64>,
    /// First heartbeat of each revision.
    pub first_heartbeats: BTreeMap<String, i64>,
    /// Revisions whose preload protects the schedules. They are read only during a rollout.
    pub protected: BTreeSet<String>,
    /// Queues by name.
    pub queues: BTreeMap<String, QueueSnapshot>,
    /// Whether all queues are known. The search takes some time.
    pub is_complete: bool,
    /// Time since which the agent has read all added jobs.
    pub read_since: Option<i64>,
}

impl Snapshot {
    /// Frees the jobs, once the state has what it needs of them.
    pub fn drop_jobs(&mut self) {
        for queue in self.queues.values_mut() {
            queue.found = Vec::new();
            queue.added = Vec::new();
        }
    }

    /// Returns the revisions whose pods run now.
    pub fn running_revisions(&self) -> impl Iterator<Item = &String> {
        self.last_heartbeats
            .keys()
            .filter(|hash| self.is_alive(hash, self.now))
    }

    /// Returns whether pods of a revision that is not a newest one run now.
    #[must_use]
    pub fn has_old_pods(&self, revisions: &Revisions) -> bool {
        self.running_revisions()
            .any(|hash| !revisions.newest.contains(hash))
    }

    /// Returns whether pods of a revision ran at the time `at`. This time must not be before their first start.
    #[must_use]
    pub fn is_alive(&self, hash: &str, at: i64) -> bool {
        self.last_heartbeats
            .get(hash)
            .is_some_and(|heartbeat| at.saturating_sub(*heartbeat) < POD_TIMEOUT_MS)
    }
}

/// Observed state of a queue.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct QueueSnapshot {
    /// Next tick of each schedule, by key.
    pub schedules: BTreeMap<String, i64>,
    /// Jobs of schedules that were unknown before.
    pub found: Vec<ScheduleJob>,
    /// Jobs added since the last observation, in order.
    pub added: Vec<Added>,
}

/// Event: a job was added.
#[derive(Clone, Debug, PartialEq)]
pub struct Added {
    /// Time of the event, in milliseconds since the Unix epoch by the clock of Redis.
    pub at: i64,
    /// ID of the job.
    pub id: String,
    /// The job. `None` if it has been removed since.
    pub found: Option<ScheduleJob>,
}

/// Schedule that must be restored.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Missing {
    /// Name of the queue.
    pub queue: String,
    /// Key of the schedule.
    pub key: String,
}
