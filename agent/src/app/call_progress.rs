//! Decides what follows each request of a call: another request, or the result.
//!
//! The app may answer "accepted" or "in progress", so one call can take many requests. The meaning of a response or an
//! error then depends on the earlier ones. For example, a closed port means "not started" only for the first request.

use cabloy_engine::runs::{Outcome, OutcomeKind, Output};
use cabloy_model::enums::Framework;
use http::StatusCode;
use jiff::Timestamp;

use super::call::{
    CONNECTION_BROKE, Call, MISSING_SECRET, NO_CONNECTION, not_started, outcome_now,
};
use super::response_outcome::{
    POLL_INTERVAL, RequestKind, Response, ResponseAction, interpret_query_response,
    interpret_response,
};
use super::transport::CallError;
use crate::log::log_ignored;

/// What the requests of one call have shown so far.
pub(super) struct CallProgress<'a> {
    call: &'a Call,
    framework: Framework,
    /// Kind of the requests to the target's own route: `Plain` or `Idempotent`.
    route_kind: RequestKind,
    /// Kind of the next poll: `Poll` or `TrialPoll`.
    poll_kind: RequestKind,
    /// Whether an earlier request of this call may have started the run.
    may_have_started: bool,
    /// Address to poll, once the app has accepted the run.
    pub location: Option<String>,
    /// Whether a request has found the port of the app closed.
    pub app_restarted: bool,
}

impl<'a> CallProgress<'a> {
    pub(super) fn new(call: &'a Call, framework: Framework, route_kind: RequestKind) -> Self {
        Self {
            call,
            framework,
            route_kind,
            poll_kind: RequestKind::Poll,
            may_have_started: false,
            location: None,
            app_restarted: false,
        }
    }

    /// Returns the part of a response that the history keeps. Call it before [`Self::after_response`].
    pub(super) fn output(&self, response: &Response) -> Option<Output> {
        // The run may belong to another service. The app's error page for that address is not the run's output.
        let is_failed_trial =
            self.poll_kind == RequestKind::TrialPoll && response.status.is_client_error();
        if self.call.keeps_output && !is_failed_trial {
            response.body.output()
        } else {
            None
        }
    }

    /// Returns the next step, or `None` if the call is a query and the app does not know the run.
    pub(super) fn after_response(&mut self, response: &Response) -> Option<ResponseAction> {
        self.may_have_started = true;
        let now = Timestamp::now();

        if self.location.is_some() {
            // Only the first answered poll is a trial.
            let kind = std::mem::replace(&mut self.poll_kind, RequestKind::Poll);
            return Some(interpret_response(self.framework, response, kind, now));
        }

        if response.status == StatusCode::ACCEPTED && response.names_other_host() {
            self.poll_kind = RequestKind::TrialPoll;
        }
        if self.call.is_query {
            return interpret_query_response(self.framework, response, now);
        }
        Some(interpret_response(
            self.framework,
            response,
            self.route_kind,
            now,
        ))
    }

    /// Returns the next step after a request that got no response.
    pub(super) fn after_error(&mut self, error: &CallError) -> ResponseAction {
        let is_first_request = !self.may_have_started;
        self.may_have_started = true;
        self.app_restarted |= error.is_refused();

        // A failed poll or query says nothing about the run, so the agent repeats it.
        let is_poll = self.location.is_some();
        let is_valid_query = self.call.is_query && !matches!(error, CallError::Request(_));
        if is_poll || is_valid_query {
            log_ignored("ask the app for the result of a run", error);
            return ResponseAction::InProgress(POLL_INTERVAL);
        }

        let is_undelivered = matches!(error, CallError::Connect { .. } | CallError::Unread(_));
        if is_first_request && is_undelivered {
            // The app is starting or stopping. The run is retried, so the tick is not lost.
            return ResponseAction::Finished(not_started(NO_CONNECTION, error.to_string()));
        }
        ResponseAction::Finished(failed(error))
    }
}

/// Returns the outcome of a call without a response.
pub(super) fn failed(error: &CallError) -> Outcome {
    let (kind, reason) = match error {
        CallError::Connect { .. } | CallError::Unread(_) => (OutcomeKind::Failed, NO_CONNECTION),
        CallError::Broken(_) => (OutcomeKind::Failed, CONNECTION_BROKE),
        CallError::Header(_) => (OutcomeKind::Failed, MISSING_SECRET),
        CallError::Request(_) => (OutcomeKind::Rejected, "BadRequest"),
    };
    outcome_now(kind, reason, error.to_string())
}
