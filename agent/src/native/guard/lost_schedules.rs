//! Decides which native schedules a rollout has lost. No I/O.
//!
//! The preload keeps old pods from deleting schedules, and writes them when a pod is ready. So the guard restores only
//! beside pods that have no preload, or one that lacks a private interface.
//!
//! The guard must know which schedules the newest code wants. Only the app knows its configuration, but the guard can
//! observe its pods. A pod that starts adds the schedules of its code. A pod that takes a tick of a schedule that its
//! code does not contain deletes this schedule. A revision *declares* a schedule if its code adds it; the guard only
//! records that. This leads to the following rules:
//!
//! * While only pods of a newest revision run, this revision declares exactly the existing schedules. If a schedule is
//!   deleted, its own code has retired it. Nothing is restored.
//! * A rollout lasts from the start of the new revision's first pod until the last pod of an older revision has ended.
//!   The new revision declares the schedules that are added in this time. There is one exception: if another running
//!   revision declares a schedule, one of its pods has restarted and added it.
//! * If a schedule that a rolling revision declares is missing, an old pod has deleted it. The guard restores it.
//! * No rolling revision declares a schedule that exists only in the old code. So the guard does not restore it.
//! * After `rollout undo`, the old revision declares the same schedules as before. Its pods that never ended do not add
//!   them again.

use std::collections::{BTreeMap, BTreeSet};

use crate::bullmq::schedule::split_id;
use crate::bullmq::version::{BullMqVersion, name_of};
use crate::native::schedules::state::{
    Added, GuardState, Missing, POD_TIMEOUT_MS, QueueSnapshot, QueueState, RevisionPhase,
    Revisions, SeenTicks, Snapshot,
};

impl Revisions {
    /// `schedule` has the form `<tenant>.<job name>`.
    fn is_taken_over(&self, schedule: &str) -> bool {
        schedule
            .split_once('.')
            .is_some_and(|(_, job_name)| self.taken_over.contains(job_name))
    }
}

impl GuardState {
    /// Returns the schedules that old pods have deleted during a rollout, so that the guard restores them.
    ///
    /// A revision *declares* the schedules that its code adds, and each poll of Redis shows more of those. It is
    /// *settled* once its rollout has finished. Each workload has one newest revision.
    ///
    /// Outside a rollout nothing counts as missing, because then the newest code itself has deleted the schedule.
    pub fn observe(&mut self, snapshot: &Snapshot, revisions: &Revisions) -> Vec<Missing> {
        self.update_phases(snapshot, revisions);
        for (name, observed) in &snapshot.queues {
            self.record_jobs_and_declarations(name, observed, snapshot);
        }
        let mut running = snapshot.running_revisions();
        let missing = if running.all(|hash| snapshot.protected.contains(hash)) {
            Vec::new()
        } else {
            self.missing(snapshot, revisions)
        };

        if !snapshot.has_old_pods(revisions) {
            // The guard restores nothing for a settled revision. So a revision settles only after the guard has found
            // all queues and no schedule is missing. The guard must also have read all jobs that were added since
            // the rollout started, and the rollout must have lasted `POD_TIMEOUT_MS`; the call below checks those two.
            if missing.is_empty() && snapshot.is_complete {
                self.settle_finished_rollouts(snapshot, revisions);
            }
            // Once all newest revisions have settled, they declare exactly the schedules that exist. The next rollout
            // or a rollback starts from that.
            if self.are_settled(&revisions.newest) {
                self.record_existing_as_declared(snapshot, &revisions.newest);
            }
        }

        self.prune(snapshot, revisions);
        missing
    }

    /// Abandons a schedule that cannot be restored.
    pub fn give_up(&mut self, missing: &Missing) {
        if let Some(queue) = self.queues.get_mut(&missing.queue) {
            for declared in queue.declared.values_mut() {
                declared.retain(|_, key| *key != missing.key);
            }
        }
    }

    /// Returns the time since which added jobs matter. Returns `None` if there is no rollout.
    #[must_use]
    pub fn rolling_since(&self, revisions: &Revisions) -> Option<i64> {
        self.rolling(revisions).map(|(since, _)| since).min()
    }

    /// Returns whether the jobs of a schedule have an offset. It changes whenever the app adds the schedule again.
    #[must_use]
    pub fn is_shifted(&self, queue: &str, key: &str, version: BullMqVersion) -> bool {
        self.queues
            .get(queue)
            .and_then(|queue| queue.templates.get(key))
            .is_some_and(|template| template.offset(version) != 0)
    }

    /// Returns whether the guard knows the common part of a schedule's jobs.
    #[must_use]
    pub fn has_template(&self, queue: &str, key: &str) -> bool {
        self.queues
            .get(queue)
            .is_some_and(|queue| queue.templates.contains_key(key))
    }

    /// Returns the newest revisions that are rolling out, with their start times.
    fn rolling<'a>(&'a self, revisions: &'a Revisions) -> impl Iterator<Item = (i64, &'a str)> {
        revisions
            .newest
            .iter()
            .filter_map(|hash| match self.revisions.get(hash)? {
                RevisionPhase::Rolling(since) => Some((*since, hash.as_str())),
                RevisionPhase::Settled | RevisionPhase::Old => None,
            })
    }

    fn update_phases(&mut self, snapshot: &Snapshot, revisions: &Revisions) {
        for hash in &revisions.all {
            let phase = match self.revisions.get(hash).copied() {
                _ if !revisions.newest.contains(hash) => RevisionPhase::Old,
                Some(phase @ (RevisionPhase::Rolling(_) | RevisionPhase::Settled)) => phase,
                // A rollback has made an old revision the newest again.
                Some(RevisionPhase::Old) => RevisionPhase::Rolling(snapshot.now),
                // Its first pod may have started before the configuration named the revision.
                None => {
                    let first_heartbeat = snapshot.first_heartbeats.get(hash).copied();
                    RevisionPhase::Rolling(first_heartbeat.unwrap_or(snapshot.now))
                }
            };
            let previous = self.revisions.insert(hash.clone(), phase);
            if previous != Some(phase) {
                tracing::debug!(
                    revision = hash,
                    ?previous,
                    ?phase,
                    "a revision has a new phase"
                );
            }
        }
    }

    fn settle_finished_rollouts(&mut self, snapshot: &Snapshot, revisions: &Revisions) {
        for hash in &revisions.newest {
            if let Some(phase) = self.revisions.get_mut(hash)
                && may_settle(*phase, snapshot)
            {
                tracing::debug!(revision = hash, "the rollout has finished");
                *phase = RevisionPhase::Settled;
            }
        }
    }

    pub(super) fn are_settled(&self, hashes: &BTreeSet<String>) -> bool {
        hashes
            .iter()
            .all(|hash| self.revisions.get(hash) == Some(&RevisionPhase::Settled))
    }

    fn record_existing_as_declared(&mut self, snapshot: &Snapshot, hashes: &BTreeSet<String>) {
        for (name, observed) in &snapshot.queues {
            let queue = self.queues.entry(name.clone()).or_default();
            for hash in hashes {
                queue.record_all_as_declared(hash, &observed.schedules);
            }
        }
    }

    /// Learns from the jobs of a queue: the templates, the last ticks, and what a rolling revision declares.
    fn record_jobs_and_declarations(
        &mut self,
        name: &str,
        observed: &QueueSnapshot,
        snapshot: &Snapshot,
    ) {
        let queue = self.queues.entry(name.to_owned()).or_default();
        let added_jobs = observed
            .added
            .iter()
            .filter_map(|added| added.found.as_ref());
        for job in &observed.found {
            queue
                .templates
                .insert(job.key.clone(), job.template.clone());
        }
        for job in added_jobs {
            queue
                .templates
                .entry(job.key.clone())
                .or_insert_with(|| job.template.clone());
        }
        for (key, tick) in &observed.schedules {
            queue.record_last_tick(key, *tick);
        }

        for Added { at, id, found } in &observed.added {
            let Some((id_prefix, tick)) = split_id(id) else {
                continue;
            };
            let Some(job) = found else {
                // The job is gone, so only its ID shows the schedule.
                if let Some(key) = queue.key_of(id_prefix).cloned() {
                    queue.record_last_tick(&key, tick);
                }
                continue;
            };
            queue.record_last_tick(&job.key, tick);

            // Only the first job of a schedule was added by a starting pod. A worker adds each later one when it takes
            // the previous job.
            if job.count == 1 {
                queue.record_added_as_declared(&job.key, *at, &self.revisions, snapshot);
            }
        }
    }

    /// Returns the missing schedules that rolling revisions declare. If two of them declare versions of the same
    /// schedule, the later rollout wins.
    fn missing(&self, snapshot: &Snapshot, revisions: &Revisions) -> Vec<Missing> {
        let mut rolling: Vec<_> = self.rolling(revisions).collect();
        rolling.sort_unstable();
        let mut missing = Vec::new();
        for (name, observed) in &snapshot.queues {
            let Some(queue) = self.queues.get(name) else {
                continue;
            };
            // `rolling` is sorted by start, and the map keeps the last key for each name.
            let declared: BTreeMap<_, _> = rolling
                .iter()
                .filter_map(|(_, hash)| queue.declared.get(*hash))
                .flatten()
                .collect();
            for (schedule, key) in declared {
                if !revisions.is_taken_over(schedule) && !observed.schedules.contains_key(key) {
                    missing.push(Missing {
                        queue: name.clone(),
                        key: key.clone(),
                    });
                }
            }
        }
        missing
    }

    /// Drops the revisions that have left the configuration, and the schedules that neither exist nor are declared.
    fn prune(&mut self, snapshot: &Snapshot, revisions: &Revisions) {
        self.revisions
            .retain(|hash, _| revisions.all.contains(hash));

        for (name, queue) in &mut self.queues {
            queue
                .declared
                .retain(|hash, _| self.revisions.contains_key(hash));
            let declared: BTreeSet<_> =
                queue.declared.values().flat_map(BTreeMap::values).collect();
            let observed = snapshot.queues.get(name);
            let is_needed = |key: &String| {
                declared.contains(key)
                    || observed.is_some_and(|observed| observed.schedules.contains_key(key))
            };
            queue.templates.retain(|key, _| is_needed(key));
            queue.seen.retain(|key, _| is_needed(key));
        }

        self.queues.retain(|name, queue| {
            *queue != QueueState::default() || snapshot.queues.contains_key(name)
        });
    }
}

impl QueueState {
    /// Returns the key of the schedule whose job IDs have this prefix. Returns `None` if several versions match.
    fn key_of(&self, id_prefix: &str) -> Option<&String> {
        let mut keys = self
            .templates
            .iter()
            .filter(|(_, template)| *template.id_prefix == *id_prefix)
            .map(|(key, _)| key);
        match (keys.next(), keys.next()) {
            (Some(key), None) => Some(key),
            _ => None,
        }
    }

    fn record_last_tick(&mut self, key: &str, tick: i64) {
        if let Some(seen) = self.seen.get_mut(key) {
            seen.last = seen.last.max(tick);
        } else {
            let seen = SeenTicks {
                first: tick,
                last: tick,
            };
            self.seen.insert(key.to_owned(), seen);
        }
    }

    /// Records that a revision declares the schedule that a starting pod has added at the time `at`. The revision is
    /// that of the latest rollout that had started by then.
    fn record_added_as_declared(
        &mut self,
        key: &str,
        at: i64,
        phases: &BTreeMap<String, RevisionPhase>,
        snapshot: &Snapshot,
    ) {
        let rollouts = phases.iter().filter_map(|(hash, phase)| match phase {
            RevisionPhase::Rolling(since) if *since <= at => Some((*since, hash)),
            _ => None,
        });
        let Some((_, latest)) = rollouts.max() else {
            return;
        };

        // If another running revision declares this version, one of its pods has restarted and added it.
        let name = name_of(key);
        let is_from_restarted_pod = self.declared.iter().any(|(hash, declared)| {
            let is_rolling = matches!(phases.get(hash), Some(RevisionPhase::Rolling(_)));
            let declares_key = declared.get(name).is_some_and(|declared| declared == key);
            snapshot.is_alive(hash, at) && !is_rolling && declares_key
        });
        if is_from_restarted_pod {
            tracing::debug!(
                key,
                "a schedule is not guarded: a pod of another revision added it"
            );
        } else {
            tracing::debug!(
                key,
                revision = latest,
                "a rolling revision declares a schedule"
            );
            let declared = self.declared.entry(latest.clone()).or_default();
            declared.insert(name.to_owned(), key.to_owned());
        }
    }

    /// Records that a revision declares all existing schedules. An outdated version of a schedule can exist until its
    /// next tick. So if the revision already declares a version, that one wins.
    fn record_all_as_declared(&mut self, hash: &str, schedules: &BTreeMap<String, i64>) {
        let before = self.declared.remove(hash).unwrap_or_default();
        let mut declared = BTreeMap::new();
        for key in schedules.keys() {
            let name = name_of(key);
            if before.get(name) == Some(key) || !declared.contains_key(name) {
                declared.insert(name.to_owned(), key.clone());
            }
        }
        self.declared.insert(hash.to_owned(), declared);
    }
}

/// Returns whether the guard knows everything that a rolling revision has added, and its first pod is no longer
/// starting.
fn may_settle(phase: RevisionPhase, snapshot: &Snapshot) -> bool {
    let RevisionPhase::Rolling(since) = phase else {
        return false;
    };
    snapshot.read_since.is_some_and(|read| read <= since)
        && snapshot.now.saturating_sub(since) >= POD_TIMEOUT_MS
}

#[cfg(test)]
mod tests;
