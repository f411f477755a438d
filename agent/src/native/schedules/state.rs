//! What the leader observes of the native schedules in one poll, and what it remembers between polls.
//!
//! A job may be gone when the leader reads its result, or when a person asks for a manual run. So the leader keeps a
//! template of each schedule's jobs, and saves it in Redis for the next leader.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::reports::agent_status::RestoredScheduleStatus;
use serde::{Deserialize, Serialize};

use crate::bullmq::schedule::{JobTemplate, ScheduleJob};
use crate::bullmq::version::BullMqVersion;

/// Time after the date of its last heartbeat for which a pod counts as running, in milliseconds.
pub const POD_TIMEOUT_MS: i64 = 10_000;

/// What the leader remembers of a queue.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct QueueState {
    /// Common part of each schedule's jobs, by the schedule's key.
    pub templates: BTreeMap<String, JobTemplate>,
    /// Until 0.9: a leader of 0.7.0 discards the state of a queue without this field.
    #[serde(skip_deserializing)]
    declared: Empty,
    /// First observation of each schedule by this leader.
    #[serde(skip)]
    pub seen: BTreeMap<String, FirstSeen>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
struct Empty {}

/// First observation of a schedule. Both times are in milliseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FirstSeen {
    /// Time of the poll.
    pub at: i64,
    /// Its next tick then. No earlier tick needs a result, because the schedule may not have existed.
    pub tick: i64,
}

/// What the leader remembers between polls.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct WatchState {
    /// Queues by name.
    pub queues: BTreeMap<String, QueueState>,
}

impl WatchState {
    /// Takes the jobs out of a snapshot as templates, and forgets the schedules that Redis no longer has.
    pub fn observe(&mut self, snapshot: &mut Snapshot) {
        self.queues
            .retain(|name, _| snapshot.queues.contains_key(name));
        for (name, observed) in &mut snapshot.queues {
            let queue = self.queues.entry(name.clone()).or_default();
            for ScheduleJob { key, template } in std::mem::take(&mut observed.found) {
                queue.templates.insert(key, template);
            }
            for (key, tick) in &observed.schedules {
                if !queue.seen.contains_key(key) {
                    let seen = FirstSeen {
                        at: snapshot.now,
                        tick: *tick,
                    };
                    queue.seen.insert(key.clone(), seen);
                }
            }

            let exists = |key: &String| observed.schedules.contains_key(key);
            queue.templates.retain(|key, _| exists(key));
            queue.seen.retain(|key, _| exists(key));
        }
    }

    /// Returns whether the leader must read a job of this schedule. The offset of its jobs changes whenever the app
    /// adds the schedule again, so a template with an offset may be outdated.
    #[must_use]
    pub fn needs_job(&self, queue: &str, key: &str, version: BullMqVersion) -> bool {
        self.queues
            .get(queue)
            .and_then(|queue| queue.templates.get(key))
            .is_none_or(|template| template.offset(version) != 0)
    }
}

/// Observed state of the pods and queues.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Snapshot {
    /// Time of the observation, in milliseconds since the Unix epoch by the clock of Redis.
    pub now: i64,
    /// Date of the last heartbeat of each revision. It can be in the future, because a pod dates its heartbeat ahead to
    /// about the time of the next one.
    pub last_heartbeats: BTreeMap<String, i64>,
    /// Queues by name.
    pub queues: BTreeMap<String, QueueSnapshot>,
    /// Whether all queues are known. The search takes some time.
    pub is_complete: bool,
    /// Schedules that the app's processes have added again.
    pub restore_log: RestoreLog,
}

impl Snapshot {
    /// Returns the revisions whose pods run now.
    pub fn running_revisions(&self) -> impl Iterator<Item = &String> {
        self.last_heartbeats
            .keys()
            .filter(|hash| self.is_alive(hash, self.now))
    }

    /// Returns whether pods run now whose revision is not the `newest` one of their workload.
    #[must_use]
    pub fn has_old_pods(&self, newest: &BTreeSet<String>) -> bool {
        self.running_revisions().any(|hash| !newest.contains(hash))
    }

    /// Returns whether pods of a revision ran at the time `at`. This time must not be before their first start.
    #[must_use]
    pub fn is_alive(&self, hash: &str, at: i64) -> bool {
        self.last_heartbeats
            .get(hash)
            .is_some_and(|heartbeat| at.saturating_sub(*heartbeat) < POD_TIMEOUT_MS)
    }
}

/// Log of restored schedules. `preload/schedule-store.cjs` writes it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct RestoreLog {
    /// Number of restored schedules.
    #[serde(rename = "put_back")]
    pub restored: u64,
    /// Last restored schedules, newest first.
    pub last: Vec<RestoredScheduleStatus>,
}

/// Observed state of a queue.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct QueueSnapshot {
    /// Next tick of each schedule, by key.
    pub schedules: BTreeMap<String, i64>,
    /// Jobs of the schedules for which the leader [needs one](WatchState::needs_job).
    pub found: Vec<ScheduleJob>,
}
