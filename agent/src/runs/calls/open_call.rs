//! The path of one call, from its start until its result is recorded.
//!
//! A call can end by a response, a cancellation or its deadline, and the app may restart meanwhile. The ledger and the
//! engine need one outcome in each case. [`OpenCall::spawn`] lists the steps that lead to it.

mod interrupted_or_outdated;

use std::sync::Arc;

use cabloy_engine::core::{CallRequest, Success};
use cabloy_engine::runs::missing_route::NOT_IN_THIS_VERSION;
use cabloy_engine::runs::{Attempt, Outcome, OutcomeKind, Run, elapsed};
use cabloy_model::request::Cancel;
use jiff::Timestamp;
use tokio::sync::mpsc::error::SendError;
use tokio_util::sync::CancellationToken;
use tracing::Instrument as _;

use self::interrupted_or_outdated::RunEffect;
use super::{Caller, FinishedCall, STARTUP, build_call, finish_startup, run_span};
use crate::app::{Call, CallResult};
use crate::config::files::LoadedConfig;
use crate::runs::targets::dispatch::dispatch;

/// Call that is registered, and whose result is not recorded yet.
pub(super) struct OpenCall {
    caller: Caller,
    /// Configuration at the start of the call. Later edits do not apply to it.
    loaded: Arc<LoadedConfig>,
    /// ID of the run in the ledger.
    id: String,
    attempt: Attempt,
    claimed: Timestamp,
    /// Whether a success is saved with the state of the schedule, and so needs no write of its own.
    saves_success: bool,
    startup_run: Option<Box<Run>>,
    call: Call,
    cancel: CancellationToken,
}

impl OpenCall {
    /// Registers the call, so that it can be cancelled from now on.
    pub(super) fn register(
        caller: Caller,
        loaded: Arc<LoadedConfig>,
        request: CallRequest,
        token: u64,
    ) -> Self {
        let runs = &caller.runs;
        runs.pod.metrics.calls.inc();
        let cancel = runs.register_call(&request, token);

        Self {
            id: request.id.clone(),
            attempt: request.attempt.clone(),
            claimed: request.claimed,
            saves_success: request.is_saved_with_state(OutcomeKind::Done),
            startup_run: request.startup_run.clone(),
            call: build_call(runs, &loaded, request, Some(token)),
            cancel,
            loaded,
            caller,
        }
    }

    /// Makes the call in a task of its own, records the result, and then reports it to the engine.
    pub(super) fn spawn(self) {
        let tasks = self.caller.runs.call_tasks.clone();
        let span = run_span(&self.id, &self.attempt);

        // Thousands of these tasks may wait at once. The async steps borrow `self`, because an `async fn` that took
        // it by value would keep a second copy in the task.
        let task = async move {
            let started = self.caller.now();
            let Some(result) = self.wait_for_result(started).await else {
                return self.finish_unanswered(started);
            };

            let effect = self.evaluate(result, started).await;
            self.observe(&effect, started);
            if self.saves_success && effect.outcome.kind == OutcomeKind::Done {
                return self.pass_success_to_engine(effect.outcome);
            }

            let is_recorded = self
                .caller
                .record_outcome(&self.id, &self.attempt, &effect.outcome)
                .await;
            self.finish(effect, is_recorded);
        };
        tasks.spawn(task.instrument(span));
    }

    /// Calls the target, unless the call is cancelled. Returns `None` if there was no response before the deadline.
    async fn wait_for_result(&self, started: Timestamp) -> Option<CallResult> {
        let left = elapsed(started, self.attempt.deadline);
        tracing::debug!(?left, "call started");
        let transports = self.caller.runs.transports(&self.loaded);
        tokio::select! {
            biased;
            () = self.cancel.cancelled() => {
                Some(CallResult::from_outcome(Outcome::cancelled(self.caller.now())))
            }
            request = self.cancel_request() => Some(CallResult::from_outcome(Outcome {
                message: request.message().into(),
                ..Outcome::cancelled(self.caller.now())
            })),
            result = dispatch(&transports, &self.call, left) => result,
        }
    }

    /// Waits until the configuration has a person's request to cancel this call.
    ///
    /// The leader cancels only its own calls. So the agent of a former leader reads the request itself.
    async fn cancel_request(&self) -> Cancel {
        let pod = &self.caller.runs.pod;
        let mut config = pod.config.clone();
        config.mark_unchanged();
        while !self.is_startup() && config.changed().await.is_ok() {
            let loaded = pod.loaded();
            if let Some(schedule) = loaded
                .iter()
                .flat_map(|loaded| &loaded.file.schedules)
                .find(|schedule| schedule.name == self.call.name)
                && let Some(request) = &schedule.cancel
                && self.claimed <= request.at
            {
                return request.clone();
            }
        }
        std::future::pending().await
    }

    /// Adds the call to the log and its trace, and counts it for the health of the app.
    fn observe(&self, effect: &RunEffect, started: Timestamp) {
        let outcome = &effect.outcome;
        tracing::debug!(outcome = ?outcome.kind, reason = outcome.reason, "call ended");
        let traces = &self.caller.runs.traces;
        traces.record_call(&self.call, started..outcome.at, Some(outcome));

        // A stale token, an outdated revision or a missing route is no fault of the app.
        let is_wrong_pod = effect.needs_newer_revision || outcome.reason == NOT_IN_THIS_VERSION;
        if effect.higher_token.is_none() && !is_wrong_pod {
            self.count_for_step_down(Some(outcome.kind), outcome.at);
        }
    }

    fn count_for_step_down(&self, ended: Option<OutcomeKind>, at: Timestamp) {
        // Calls through Redis say nothing about the health of this app, because all pods use the same server.
        if self.calls_local_app() {
            self.caller.runs.record_call(&self.id, ended, at);
        }
    }

    /// Ends a call that had no response before its deadline. The ledger gets no result.
    fn finish_unanswered(self, started: Timestamp) {
        let runs = &self.caller.runs;
        let nonce = self.attempt.nonce.clone();
        runs.unregister_call(&nonce);

        tracing::warn!(id = self.id, "no answer before the deadline");
        runs.traces
            .record_call(&self.call, started..self.caller.now(), None);
        self.count_for_step_down(None, self.caller.now());
        finish_startup(runs, &self.loaded, &self.call, self.startup_run, None);

        self.caller.send(FinishedCall::Ended {
            id: self.id,
            nonce,
            outcome: None,
            is_recorded: false,
            higher_token: None,
        });
    }

    /// Ends a successful call. The engine saves the success with the state of the schedule.
    fn pass_success_to_engine(self, outcome: Outcome) {
        self.caller.runs.unregister_call(&self.attempt.nonce);

        let success = Box::new(Success {
            id: self.id,
            attempt: self.attempt,
            outcome,
        });
        let sent = self.caller.ended.send(FinishedCall::Unrecorded(success));
        // The term has ended, so no engine saves a state any more.
        if let Err(SendError(FinishedCall::Unrecorded(success))) = sent {
            self.caller.record_success(*success);
        }
    }

    /// Ends a call after the write of its outcome to the ledger.
    fn finish(self, effect: RunEffect, is_recorded: bool) {
        let RunEffect {
            outcome,
            higher_token,
            needs_newer_revision,
        } = effect;
        let runs = &self.caller.runs;
        let nonce = self.attempt.nonce.clone();
        runs.unregister_call(&nonce);

        if needs_newer_revision {
            runs.step_down_for_other_revision(outcome.at);
        }
        if is_recorded {
            finish_startup(
                runs,
                &self.loaded,
                &self.call,
                self.startup_run,
                Some(&outcome),
            );
        }

        self.caller.send(FinishedCall::Ended {
            id: self.id,
            nonce,
            outcome: Some(outcome),
            is_recorded,
            higher_token,
        });
    }

    fn is_startup(&self) -> bool {
        self.call.kind == STARTUP
    }

    /// Returns whether the call goes to the app in this pod, and not through Redis.
    fn calls_local_app(&self) -> bool {
        self.call.target.role().is_none()
    }
}
