//! Keeps a retry off a pod that the rollout deletes next. If the leader's own pod is outdated, the rollout would
//! interrupt the retry too. So that leader steps down first, and makes the retry only if no newer pod takes over.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;

use super::timers::{WakeKey, pause_after};
use super::{Core, EngineUpdate};
use crate::record_id::RunKey;
use crate::runs::elapsed;
use crate::startup::is_outdated;

/// Minimum age of a term that ends for a retry. A younger one shows that no newer pod was ready to lead.
const MIN_TERM: Duration = Duration::from_secs(2);
/// Maximum time for which retries wait for the end of the term.
const MAX_WAIT: Duration = Duration::from_secs(1);

impl Core {
    /// Returns whether the next attempt of a run waits, so that a pod of the newest revision can take the lease.
    pub(super) fn defers_to_newer_pod(
        &mut self,
        name: &Arc<str>,
        run_key: &RunKey,
        now: Timestamp,
    ) -> bool {
        let Some(active) = self.schedules.get(name) else {
            return false;
        };
        if !active.schedule().repeats_after_deploy() {
            return false;
        }

        let tried = active
            .runs()
            .find(|(key, run)| *key == run_key && run.was_tried());
        let ran_elsewhere = tried
            .and_then(|(_, run)| run.origin())
            .is_some_and(|(_, pod)| pod != self.config.member.pod);
        if !ran_elsewhere
            || elapsed(self.started, now) < MIN_TERM
            || !is_outdated(&self.file, &self.config.environment)
        {
            return false;
        }
        if self.stepped_down.is_none() {
            self.stepped_down = Some(now);
            self.notify(EngineUpdate::NewerPodWanted);
        }
        let until = pause_after(self.stepped_down, MAX_WAIT, now);
        self.timers.set(WakeKey::Retry(Arc::clone(name)), until);
        until.is_some()
    }
}
