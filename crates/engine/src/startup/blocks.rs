//! A migration that was stopped or given up may still commit, so another attempt could apply it twice. Such an attempt
//! blocks its task, in its own release and in all others, until a person runs the task.
//!
//! The record of the attempt is the block. `cabloy run` lifts it by a new key in the agent's file.

use cabloy_model::enums::StartupRun;
use cabloy_model::files::agent_config::target::Target;
use cabloy_model::files::agent_config::{AgentFile, Startup};
use jiff::Timestamp;

use super::policy;
use crate::record_id::RecordId;
use crate::runs::{NextStep, Run, Stop};

/// Decides which stopped attempts block a task.
#[derive(Clone, Copy, Debug)]
pub struct Blocks<'a> {
    pub(super) startup: &'a Startup,
    pub(super) has_no_ready_pod: bool,
}

impl<'a> Blocks<'a> {
    /// Returns the rules for a task of `file`.
    #[must_use]
    pub fn new(file: &AgentFile, startup: &'a Startup) -> Self {
        Self {
            startup,
            has_no_ready_pod: file.has_no_ready_pod,
        }
    }

    /// Works like [`Run::next`], but a run that blocks itself is finished.
    #[must_use]
    pub fn next(self, run: &Run, now: Timestamp) -> NextStep {
        if self.blocks_itself(run, now) {
            NextStep::Finished(run.stopped(now))
        } else {
            run.next(&policy(self.startup), now)
        }
    }

    /// Returns whether only a person may start the next attempt of this run.
    pub(crate) fn blocks_itself(self, run: &Run, now: Timestamp) -> bool {
        // Such a route recognizes the key of its own run, but not that of another release. A command or a bean
        // remembers a run only for as long as its process lives.
        let is_idempotent = matches!(&self.startup.target, Target::Http(http) if http.idempotent);
        let is_lifted = run.block_key().is_some()
            && self.startup.block_key.is_some()
            && !self.has_current_key(run);
        !is_idempotent && !is_lifted && self.is_stopped(run, now)
    }

    /// Returns the run that keeps the other revisions from starting an attempt.
    pub(crate) fn blocking<'r>(
        self,
        runs: impl IntoIterator<Item = &'r Run>,
        now: Timestamp,
    ) -> Option<&'r Run> {
        self.latest(runs).filter(|run| self.is_stopped(run, now))
    }

    /// Returns the task's run with the latest claim under the current key. An earlier one has not blocked that claim, so
    /// it blocks no other either.
    pub(crate) fn latest<'r>(self, runs: impl IntoIterator<Item = &'r Run>) -> Option<&'r Run> {
        runs.into_iter()
            .filter(|run| self.has_current_key(run))
            .max_by_key(|run| run.origin())
    }

    /// Returns whether a run belongs to the task, and no person has run the task since its latest claim.
    pub(crate) fn has_current_key(self, run: &Run) -> bool {
        let name = RecordId::parse(&run.id).map(|id| id.name());
        name == Some(&self.startup.name)
            && run.block_key().is_some()
            && run.block_key() == self.startup.block_key.as_ref()
    }

    fn is_stopped(self, run: &Run, now: Timestamp) -> bool {
        let has_written_retries = !self.startup.has_default_retry && self.startup.retry.limit > 0;
        if self.startup.run != StartupRun::OncePerRevision {
            return false;
        }
        match run.stop(now) {
            // Written retries say that the work is safe to repeat, but not that it may run twice at once.
            Some(Stop::Orphaned) => true,
            Some(Stop::Limit) => !has_written_retries,
            // Kubernetes would restart a plain pod, so an app that is down must not wait for a person. Only the
            // operator knows whether it is.
            Some(Stop::Interruption) => {
                !has_written_retries && self.startup.block_key.is_some() && !self.has_no_ready_pod
            }
            None => false,
        }
    }
}
