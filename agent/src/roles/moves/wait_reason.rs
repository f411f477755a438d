//! Logs why a move waits.
//!
//! A move can wait for hours without an error, for example for a rollout. It polls each second, so it logs a reason
//! only when it differs from the last one.

use super::Mover;
use crate::roles::transfer::wait_reason::WaitReason;

impl Mover {
    /// Logs the reason if it has changed.
    pub(super) fn log_wait(&mut self, reason: WaitReason) {
        // Agents keep polling the lease of a finished move, which is not worth a log line.
        if self.progress.done {
            return;
        }
        // While the pod drains, the `select!` in `run` may return another error first. Always log `Draining`, so that
        // two reasons do not alternate in the log.
        let reason = if *self.pod.draining.borrow() {
            WaitReason::Draining
        } else {
            reason
        };
        if self.wait_reason.as_ref() != Some(&reason) {
            tracing::debug!(reason = reason.to_string(), "the move waits");
            self.wait_reason = Some(reason);
        }
    }

    /// Returns why a round has ended with [`super::Round::Idle`].
    pub(super) fn idle_reason(&self) -> WaitReason {
        if self.spec.rolling {
            WaitReason::OldPodsRun
        } else if self.pod.awaited_copy().is_some() {
            WaitReason::KeysNotCopied
        } else if self.details.awaited.is_some() {
            WaitReason::JobsRun
        } else {
            WaitReason::KeysLeft
        }
    }
}
