//! Makes the calls of an engine or a delegate, and records their results.
//!
//! A term can end while the app still works on a run. Without a result in the ledger, the next leader would have to
//! wait for the deadline. So each call runs in a task that outlives the term. `open_call` has the steps of one call.

mod open_call;

use std::sync::Arc;

use cabloy_engine::core::{CallRequest, Event, Kind, Success};
use cabloy_engine::history;
use cabloy_engine::result_write::{ResultWrite, WriteDecision};
use cabloy_engine::runs::{Attempt, NextStep, Outcome, Run, saturating_add};
use cabloy_engine::startup::Blocks;
use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::reports::history::Row;
use jiff::Timestamp;
use tokio::sync::mpsc;
use tracing::{Instrument as _, Span};

use self::open_call::OpenCall;
use crate::app::Call;
use crate::app::STARTUP;
use crate::clock::{Clock as _, Instant, SystemClock};
use crate::config::files::LoadedConfig;
use crate::election::Term;
use crate::election::ledger::Ledger;
use crate::runs::Runs;

/// A call that has ended.
#[derive(Debug)]
pub(crate) enum FinishedCall {
    /// The call has succeeded, and the engine records that.
    Unrecorded(Box<Success>),
    /// Nothing more is recorded. `outcome` is `None` if there was no response before the deadline.
    Ended {
        id: String,
        nonce: String,
        outcome: Option<Outcome>,
        /// Whether a majority has stored the outcome.
        is_recorded: bool,
        /// Higher token that the app has seen.
        higher_token: Option<u64>,
    },
}

impl From<FinishedCall> for Event {
    fn from(call: FinishedCall) -> Self {
        match call {
            FinishedCall::Unrecorded(success) => Self::CallSucceeded(success),
            FinishedCall::Ended {
                id, nonce, outcome, ..
            } => Self::CallFinished { id, nonce, outcome },
        }
    }
}

/// Source of the time of day for calls.
#[derive(Clone, Debug)]
pub(crate) enum CallClock {
    /// Time of a term. It continues after the term has ended.
    Term(Term),
    /// Time of another agent's term, as it was at this instant.
    Since(Timestamp, Instant),
}

/// Makes calls and records their results. It outlives the engine.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    pub runs: Arc<Runs>,
    pub ledger: Ledger,
    pub clock: CallClock,
    pub ended: mpsc::UnboundedSender<FinishedCall>,
}

/// Returns the span of one attempt. Its level is DEBUG, because thousands may start in a second.
pub(super) fn run_span(id: &str, attempt: &Attempt) -> Span {
    tracing::debug_span!("run", id, attempt = attempt.number)
}

/// Reports the result of a startup task if this was its last attempt. The agent that made the call reports it,
/// because the call can outlive the term. `run` is `None` for a schedule, and `outcome` if there was no response before
/// the deadline.
pub(crate) fn finish_startup(
    runs: &Runs,
    loaded: &LoadedConfig,
    call: &Call,
    run: Option<Box<Run>>,
    outcome: Option<&Outcome>,
) {
    let Some(mut run) = run else { return };
    let Some(attempt) = run.attempt().cloned() else {
        return;
    };
    let Some(startup) = loaded
        .file
        .startups
        .iter()
        .find(|startup| startup.name == call.name)
    else {
        return;
    };

    match outcome {
        Some(outcome) => run.finish_attempt(&attempt.nonce, outcome.clone()),
        None => run.mark_unanswered(&attempt.nonce),
    }
    let end = outcome.map_or(attempt.deadline, |outcome| outcome.at);
    let NextStep::Finished(ending) = Blocks::new(&loaded.file, startup).next(&run, end) else {
        return;
    };

    let since = run.origin().map_or(end, |(claimed, _)| claimed);
    runs.traces.record_run(&run.id, call.token, since, &ending);
    let row = history::of_startup(&run, &call.run, &ending);
    report_startup(runs, &call.name, &ending, row);
    if ending.verdict == Verdict::Done {
        runs.record_finished_startup([run.id]);
    }
}

/// Adds the result of a task that runs once per revision to the history and the log.
pub(super) fn report_startup(runs: &Runs, task: &str, ending: &FinishedRun, row: Row) {
    runs.record_startup(task, row);
    let verdict = ending.verdict;
    let reason = &ending.reason;
    if ending.has_failed() {
        let error = ending.message.as_str();
        tracing::warn!(task, ?verdict, reason, error, "startup task finished");
    } else {
        tracing::info!(task, ?verdict, reason, "startup task finished");
    }
}

impl Caller {
    /// Makes the call with the configuration `loaded`, records the result, and then reports it to the engine.
    pub(crate) fn start(&self, loaded: Arc<LoadedConfig>, request: CallRequest, token: u64) {
        OpenCall::register(self.clone(), loaded, request, token).spawn();
    }

    /// Records a success that no saved state covers.
    pub(crate) fn record_success(&self, success: Success) {
        let Success {
            id,
            attempt,
            outcome,
        } = success;
        let caller = self.clone();
        let span = run_span(&id, &attempt);
        let task = async move { caller.record_outcome(&id, &attempt, &outcome).await };
        self.runs.call_tasks.spawn(task.instrument(span));
    }

    /// Records the result of a call, and adds that to its trace. Returns whether that succeeded.
    async fn record_outcome(&self, id: &str, attempt: &Attempt, outcome: &Outcome) -> bool {
        let write = ResultWrite::for_call(id.to_owned(), attempt, outcome);
        // The box keeps the state of the write out of the memory of a call that still waits.
        let recorded = Box::pin(self.record(&write)).await;
        if recorded {
            self.runs.ledger_copy.lock().recorded(id, &write.result);
        }
        self.runs
            .traces
            .record_result(id, attempt, outcome.at..self.now(), recorded);
        recorded
    }

    /// Records the cancellation of an attempt whose call does not run in this agent.
    pub(crate) fn record_cancelled(&self, id: String, attempt: Attempt) {
        let caller = self.clone();
        let span = run_span(&id, &attempt);
        let task = async move {
            let outcome = Outcome::cancelled(caller.now());
            caller
                .record(&ResultWrite::for_cancelled(id, &attempt, &outcome))
                .await;
        };
        self.runs.call_tasks.spawn(task.instrument(span));
    }

    /// Records an attempt whose claim is in doubt as not started.
    pub(crate) fn record_not_started(&self, id: String, attempt: Attempt) {
        let caller = self.clone();
        let span = run_span(&id, &attempt);
        let task = async move {
            caller
                .record(&ResultWrite::for_not_started(id, &attempt, caller.now()))
                .await;
        };
        self.runs.call_tasks.spawn(task.instrument(span));
    }

    /// Records the result of an attempt that this delegate never starts, and then reports it.
    pub(crate) fn record_refused(&self, id: String, attempt: Attempt, outcome: Outcome) {
        let caller = self.clone();
        let span = run_span(&id, &attempt);
        let task = async move {
            let write = ResultWrite::for_refused(id.clone(), &attempt, &outcome);
            caller.send(FinishedCall::Ended {
                id,
                nonce: attempt.nonce,
                outcome: Some(outcome),
                is_recorded: caller.record(&write).await,
                higher_token: None,
            });
        };
        self.runs.call_tasks.spawn(task.instrument(span));
    }

    /// Records the result of an attempt. Returns whether that succeeded.
    async fn record(&self, write: &ResultWrite) -> bool {
        record(&self.ledger, write, || self.now()).await
    }

    fn now(&self) -> Timestamp {
        match &self.clock {
            CallClock::Term(term) => term.time(),
            CallClock::Since(time, at) => saturating_add(*time, SystemClock.now().since(*at)),
        }
    }

    fn send(&self, ended: FinishedCall) {
        // If the term has ended, no engine receives this. The next leader reads the result from the ledger.
        _ = self.ended.send(ended);
    }
}

/// Records the result of an attempt. Works without leading. Returns whether that succeeded.
pub(crate) async fn record(
    ledger: &Ledger,
    write: &ResultWrite,
    now: impl Fn() -> Timestamp,
) -> bool {
    loop {
        let answer = ledger.finish(&write.id, write.result.clone()).await;
        match write.after(answer, now()) {
            WriteDecision::Recorded => return true,
            WriteDecision::Retry(pause) => {
                tracing::debug!(id = write.id, ?pause, "the write of the result is repeated");
                tokio::time::sleep(pause).await;
            }
            WriteDecision::GivenUp(error) => {
                tracing::warn!(id = write.id, %error, "the result cannot be recorded");
                return false;
            }
        }
    }
}

/// Returns the call as the app receives it. `token` is `None` for a task that every pod runs.
pub(crate) fn build_call(
    runs: &Runs,
    loaded: &LoadedConfig,
    request: CallRequest,
    token: Option<u64>,
) -> Call {
    let CallRequest {
        kind,
        name,
        run,
        time,
        attempt,
        is_query,
        is_rare,
        target,
        ..
    } = request;
    let cluster = &loaded.file.cluster;
    let mut tasks = loaded.file.startups.iter();
    let task = tasks.find(|task| kind == Kind::Startup && task.name == *name);
    Call {
        min_timeout_ms: task.map(|task| task.timeout_ms),
        context: runs.traces.context(cluster, &name, &run, &attempt.nonce),
        cluster: cluster.clone(),
        kind: match kind {
            Kind::Schedule => "schedule",
            Kind::Startup => STARTUP,
        },
        name: name.to_string(),
        run,
        time,
        token,
        attempt: attempt.number,
        deadline: attempt.deadline,
        is_query,
        is_rare,
        keeps_output: loaded.file.history.output,
        target,
    }
}
