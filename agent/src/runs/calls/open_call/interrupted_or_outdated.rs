//! Recognizes a call that failed because its app ended, or because its pod is the wrong one.
//!
//! The result alone does not show either cause. A pod answers 404 for a route that only a newer revision or another
//! workload has, so the run goes there. A run whose app has ended is repeated if its schedule says so.

use std::time::Duration;

use cabloy_engine::runs::missing_route::{NOT_IN_THIS_VERSION, leave_to_other_workloads};
use cabloy_engine::runs::{INTERRUPTED, Outcome, OutcomeKind, UNCLEAR_ANSWER, elapsed};
use cabloy_engine::safeguards::Rules;
use cabloy_model::enums::OnInterrupt;
use jiff::Timestamp;

use super::OpenCall;
use crate::app::{
    AppClient, CONNECTION_BROKE, CallResult, MISSING_SECRET, NO_CONNECTION, UNAVAILABLE,
};

/// Delay before the next attempt at a run whose route only a newer revision may have. Attempts end after 5 minutes.
const NEWER_REVISION_INTERVAL_MS: u64 = 5_000;

/// What the result of a call means for its run.
pub(super) struct RunEffect {
    pub(super) outcome: Outcome,
    /// Higher token that the app has seen.
    pub(super) higher_token: Option<u64>,
    /// Whether this pod cannot make the run, but a pod of a newer revision may.
    pub(super) needs_newer_revision: bool,
}

impl OpenCall {
    /// Adds to the result what the target cannot know: whether the pod drains, the app has ended, or the revision is
    /// outdated. If the app has seen a higher fencing token, the election moves above it.
    pub(super) async fn evaluate(&self, result: CallResult, started: Timestamp) -> RunEffect {
        let pod = &self.caller.runs.pod;
        if let Some(highest) = result.higher_token {
            tracing::warn!(id = self.id, highest, "the app has seen a higher token");
            if let Some(elector) = pod.elector() {
                elector.raise_min_token(highest);
            }
        }

        let mut outcome = Outcome {
            at: self.caller.now(),
            ..result.outcome
        };
        if outcome.reason == CONNECTION_BROKE && self.calls_local_app() && *pod.draining.borrow() {
            outcome.message = self.explain_shutdown(elapsed(started, outcome.at)).into();
            // A migration keeps the reason that blocks its task.
            if !self.is_startup() {
                INTERRUPTED.clone_into(&mut outcome.reason);
            }
        }

        // With `onInterrupt: Retry`, the engine repeats a failure with this reason at once.
        // The box keeps the rare probe of the app out of the memory of every call.
        if outcome.kind != OutcomeKind::Done
            && Box::pin(self.should_retry_as_interrupted(&outcome, result.app_restarted)).await
        {
            outcome.kind = OutcomeKind::Failed;
            INTERRUPTED.clone_into(&mut outcome.reason);
        }

        let workload = &pod.identity.workload;
        leave_to_other_workloads(&mut outcome, &self.loaded.file, workload, Rules::default());

        // Only the pods of a newer revision may have the route, or mount the Secret of a header. A startup task
        // belongs to this pod's revision, so no newer pod would run it.
        let lacks_route_or_secret =
            [NOT_IN_THIS_VERSION, MISSING_SECRET].contains(&outcome.reason.as_str());
        let needs_newer_revision = !self.is_startup() && lacks_route_or_secret && pod.is_outdated();
        if needs_newer_revision {
            tracing::info!(
                id = self.id,
                reason = outcome.reason,
                "this revision cannot make the run, so it waits for a newer one"
            );
            outcome.kind = OutcomeKind::NotStarted;
            outcome.retry_after_ms = Some(NEWER_REVISION_INTERVAL_MS);
        }

        RunEffect {
            outcome,
            higher_token: result.higher_token,
            needs_newer_revision,
        }
    }

    /// Returns whether the app of a failed call has provably ended, and the schedule repeats such a run.
    async fn should_retry_as_interrupted(&self, outcome: &Outcome, app_restarted: bool) -> bool {
        if !self.retries_on_interrupt()
            || !self.calls_local_app()
            || outcome.kind == OutcomeKind::NotStarted
        {
            return false;
        }

        let is_draining = *self.caller.runs.pod.draining.borrow();
        match outcome.reason.as_str() {
            UNCLEAR_ANSWER => app_restarted,
            UNAVAILABLE => is_draining,
            // The runner reports that only when no process of the command is left.
            CONNECTION_BROKE if self.call.target.is_command() => true,
            CONNECTION_BROKE | NO_CONNECTION => {
                is_draining || AppClient::new(&self.loaded.file.app).has_ended().await
            }
            _ => false,
        }
    }

    fn retries_on_interrupt(&self) -> bool {
        if self.is_startup() {
            return false;
        }
        self.loaded
            .file
            .schedules
            .iter()
            .find(|schedule| schedule.name == self.call.name)
            .is_some_and(|schedule| schedule.on_interrupt == OnInterrupt::Retry)
    }

    /// Explains a call that broke while its pod was shutting down.
    fn explain_shutdown(&self, took: Duration) -> String {
        let pod = &self.caller.runs.pod;
        // The file with the new revision may arrive only after the shutdown has begun.
        let cause = if pod.is_outdated() {
            "a deploy"
        } else {
            "a deploy or another shutdown"
        };
        let app_advice = if self.call.target.is_command() {
            ""
        } else {
            "let the app finish its calls on SIGTERM, and "
        };
        format!(
            "{cause} ended it after {} s, with pod {}: {app_advice}raise \
             terminationGracePeriodSeconds",
            took.as_secs(),
            pod.identity.pod
        )
    }
}
