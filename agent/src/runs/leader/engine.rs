//! Executes the decisions of [`cabloy_engine::core`] on the leader, with the ledger and the app.
//!
//! The time of day comes from the masters ([`Term::time`]). So all leaders agree on due ticks and deadlines.
//!
//! An engine lives for one term. Calls outlive it: the agent that started a run stays responsible for it until the
//! deadline. It records the result by nonce, even if another agent leads by then.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cabloy_engine::any_pod::Message;
use cabloy_engine::core::{Action, Config, Core, Event, OpId, StepContext};
use cabloy_engine::runs::elapsed;
use cabloy_engine::safeguards::Rules;
use cabloy_engine::startup::Capabilities;
use cabloy_redlock::ErrorKind;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tracing::{Instrument as _, Level};

use super::report::Reporter;
use super::skipped_ticks;
use crate::config::files::LoadedConfig;
use crate::election::Term;
use crate::election::ledger::{FinishError, Ledger, Put, PutError, ReadError, Record};
use crate::log::OrLog as _;
use crate::runs::Runs;
use crate::runs::calls::{CallClock, Caller, FinishedCall};
use crate::runs::state::CurrentTerm;

/// Maximum sleep. It limits the time until the engine notices a jump of the wall clock.
const MAX_SLEEP: Duration = Duration::from_secs(5);

/// Maximum time that a stopping engine waits for pending claims.
const CLAIM_DRAIN_TIMEOUT: Duration = Duration::from_millis(500);

/// Response of the ledger.
#[derive(Debug)]
enum Reply {
    Put(OpId, Vec<Result<(), PutError>>),
    Read(Result<Vec<Record>, ReadError>),
    Confirmed(String, Result<(), FinishError>),
    Deleted,
}

/// Engine of one term.
#[derive(Debug)]
pub struct Engine {
    runs: Arc<Runs>,
    ledger: Ledger,
    term: Term,
    calls: Caller,
    reporter: Reporter,
    loaded: Arc<LoadedConfig>,
    /// State machine. `/status` reads it too.
    core: Arc<Mutex<Core>>,
    io: JoinSet<Reply>,
}

fn settings(runs: &Runs, term: &Term, capabilities: Capabilities) -> Config {
    Config {
        member: runs.member(),
        token: term.token(),
        environment: runs.pod.identity.environment.clone(),
        pod_created: runs.startups.pod_age.creation(term.time()),
        intact_since: term.intact_since(),
        capabilities,
        // A process leads at most once with the same token.
        nonces: format!("{}-{}", runs.pod.process, term.token()),
        rules: Rules::default(),
    }
}

impl Engine {
    /// Runs until the term is lost or `stop` is cancelled. When it returns, no claim is pending.
    pub async fn run(runs: Arc<Runs>, ledger: Ledger, term: Term, stop: CancellationToken) {
        let mut config = runs.pod.config.clone();
        let Some(loaded) = config.borrow_and_update().loaded.clone() else {
            return;
        };
        let (ended, mut ends) = mpsc::unbounded_channel();
        let mut gate = runs.pod.gate.subscribe();
        let mut done = runs.startups.finished.subscribe();
        let mut capabilities = runs.startups.capabilities.subscribe();
        let lost = term.lost().clone();
        let calls = Caller {
            runs: Arc::clone(&runs),
            ledger: ledger.clone(),
            clock: CallClock::Term(term.clone()),
            ended,
        };
        runs.startups.runs.send_replace(BTreeMap::new());
        let known = done.borrow_and_update().clone();
        let mut messages = runs.to_engine.open();

        let settings = settings(&runs, &term, *capabilities.borrow_and_update());
        let (core, actions) = term.with_records(|records, now, may_claim| {
            let context = StepContext {
                now,
                may_claim,
                records,
            };
            Core::start(settings, Arc::clone(&loaded.file), known, context)
        });
        let core = Arc::new(Mutex::new(core));
        runs.set_term(Some(CurrentTerm {
            since: term.time(),
            engine: Arc::clone(&core),
        }));
        let mut engine = Self {
            reporter: Reporter::new(Arc::clone(&runs), term.token()),
            runs,
            ledger,
            term,
            calls,
            loaded,
            core,
            io: JoinSet::new(),
        };
        engine.execute(actions);

        // The gate may have opened before this term.
        gate.mark_changed();
        loop {
            let wake = engine.core.lock().wake();
            let pause = wake.map_or(MAX_SLEEP, |at| {
                elapsed(engine.term.time(), at).min(MAX_SLEEP)
            });
            let event = tokio::select! {
                biased;
                () = lost.cancelled() => break,
                () = stop.cancelled() => break,
                // The claim of a task that is done must not lead to a call.
                Ok(()) = done.changed() => Event::StartupsDone(done.borrow_and_update().clone()),
                Ok(()) = capabilities.changed() => {
                    Event::Capabilities(*capabilities.borrow_and_update())
                }
                Some(Ok(reply)) = engine.io.join_next() => match reply {
                    Reply::Put(op, results) => Event::Put { op, results },
                    Reply::Read(result) => Event::Read(result),
                    Reply::Confirmed(id, answer) => Event::Confirmed { id, answer },
                    Reply::Deleted => continue,
                },
                Some(ended) = ends.recv() => ended.into(),
                Some(message) = messages.recv() => engine.received(message),
                Ok(()) = gate.changed() => {
                    // A pod of a workload that may not lead holds the lease only for its startup tasks.
                    let runs_schedules =
                        *gate.borrow_and_update() && engine.runs.pod.identity.elect;
                    if !runs_schedules {
                        continue;
                    }
                    Event::GateOpen
                }
                Ok(()) = config.changed() => {
                    let Some(loaded) = config.borrow_and_update().loaded.clone() else { continue };
                    if Arc::ptr_eq(&loaded, &engine.loaded) {
                        continue;
                    }
                    engine.loaded = loaded;
                    Event::Files(Arc::clone(&engine.loaded.file))
                }
                () = tokio::time::sleep(pause) => {
                    let full_master = engine.full_master();
                    engine.core.lock().set_full_master(full_master);
                    Event::Wake
                }
            };
            // Many calls often end together.
            engine.step([event].into_iter().chain(finished_calls(&mut ends)));
        }

        // From now on, each call records its result itself.
        ends.close();
        engine.step(
            [Event::StopClaiming]
                .into_iter()
                .chain(finished_calls(&mut ends)),
        );
        engine.stop().await;
    }

    /// Returns the address of a master that is out of memory, unless another one can carry the messages of delegates.
    fn full_master(&self) -> Option<String> {
        let masters = self.runs.pod.elector.borrow().as_ref()?.status().nodes;
        let mut full = None;
        for master in masters {
            if master.error?.kind == ErrorKind::OutOfMemory {
                full.get_or_insert(master.address);
            }
        }
        full
    }

    /// Returns the event for a message of a delegate. Only the leader can move above a token that an app has seen.
    fn received(&self, message: Message) -> Event {
        if let Message::Ended {
            stale: Some(token), ..
        } = message
            && let Some(elector) = self.runs.pod.elector()
        {
            elector.raise_min_token(token);
        }
        Event::Message(Box::new(message))
    }

    /// Waits until all pending claims have succeeded or failed.
    async fn stop(mut self) {
        let pending_claims = async {
            while !self.core.lock().is_settled() {
                match self.io.join_next().await {
                    Some(Ok(Reply::Put(op, results))) => {
                        let done = self.runs.startups.finished.borrow().clone();
                        self.step([Event::StartupsDone(done), Event::Put { op, results }]);
                    }
                    Some(_) => {}
                    None => break,
                }
            }
        };
        if tokio::time::timeout(CLAIM_DRAIN_TIMEOUT, pending_claims)
            .await
            .is_err()
        {
            tracing::warn!("some claims have no answer; the next leader decides about them");
        }
        self.step([Event::AbandonClaims]);
        self.runs.set_term(None);
    }

    fn step(&mut self, events: impl IntoIterator<Item = Event>) {
        let is_failing = self.runs.is_failing(self.term.time());
        self.core.lock().set_failing(is_failing);
        let actions = self.term.with_records(|records, now, may_claim| {
            let context = StepContext {
                now,
                may_claim,
                records,
            };
            self.core.lock().step(context, events)
        });
        self.execute(actions);
    }

    fn execute(&mut self, actions: Vec<Action>) {
        self.reporter.summarize();
        if tracing::enabled!(Level::DEBUG) {
            skipped_ticks::explain(&actions, &self.core.lock(), &self.loaded.file);
        }
        let rows = self.core.lock().take_rows();
        for (name, row) in rows {
            self.runs
                .pod
                .history
                .add(self.loaded.file.history, name, &row);
        }

        for action in actions {
            let handles = || (self.ledger.clone(), self.term.clone());
            match action {
                Action::Put { op, puts } => {
                    let runs = Arc::clone(&self.runs);
                    let (ledger, term) = handles();
                    let write =
                        async move { Reply::Put(op, put(&runs, &ledger, &term, puts).await) };
                    self.io.spawn(write.in_current_span());
                }
                Action::Read(ids) => {
                    let (ledger, _) = handles();
                    let read = async move {
                        let records = ledger.read(ids).await;
                        records.as_ref().or_log("read the records of open runs");
                        Reply::Read(records)
                    };
                    self.io.spawn(read.in_current_span());
                }
                Action::Confirm { id, result } => {
                    let (ledger, _) = handles();
                    let confirm = async move {
                        let answer = ledger.finish(&id, result).await;
                        if let Err(error) = &answer {
                            tracing::debug!(id, %error, "the result of a run is not confirmed");
                        }
                        Reply::Confirmed(id, answer)
                    };
                    self.io.spawn(confirm.in_current_span());
                }
                Action::DeleteRecords(ids) => {
                    let (ledger, term) = handles();
                    let delete = async move {
                        if let Err(error) = ledger.delete(&term, ids).await {
                            tracing::debug!(%error, "records of finished runs are not deleted");
                        }
                        Reply::Deleted
                    };
                    self.io.spawn(delete.in_current_span());
                }
                Action::Call(start) => {
                    self.reporter
                        .report_start(&start.id, start.lateness, self.term.time());
                    self.calls
                        .start(Arc::clone(&self.loaded), *start, self.term.token());
                }
                Action::RecordSuccess(success) => self.calls.record_success(*success),
                Action::Send(envelope) => self.runs.to_delegates.send(envelope),
                Action::Cancel { id, attempt } => {
                    tracing::info!(
                        id,
                        attempt = attempt.number,
                        "cancelled by a person or a later tick"
                    );
                    if !self.runs.cancel_call(&attempt.nonce) {
                        self.calls.record_cancelled(id, attempt);
                    }
                }
                Action::RecordNotStarted { id, attempt } => {
                    tracing::warn!(id, "the outcome of a claim is unknown");
                    self.calls.record_not_started(id, attempt);
                }
                Action::Notify(update) => self.reporter.report(update),
            }
        }
    }
}

/// Returns the events of the calls that have ended by now.
fn finished_calls(ends: &mut mpsc::UnboundedReceiver<FinishedCall>) -> impl Iterator<Item = Event> {
    std::iter::from_fn(|| ends.try_recv().ok().map(Event::from))
}

/// Writes records. Adds claims to the traces, and failed ones to the log.
async fn put(
    runs: &Runs,
    ledger: &Ledger,
    term: &Term,
    puts: Vec<Put>,
) -> Vec<Result<(), PutError>> {
    let is_traced = runs.traces.is_enabled();
    if !is_traced && !tracing::enabled!(Level::DEBUG) {
        return ledger.put(term, puts).await;
    }
    let is_claim = |put: &&Put| put.attempt > 0;
    let claims: Vec<_> = puts
        .iter()
        .filter(is_claim)
        .map(|put| (put.id.clone(), put.nonce.clone(), put.attempt))
        .collect();
    let sent = term.time();
    let results = ledger.put(term, puts).await;
    let took = sent..term.time();
    // A batch never contains both claims and state of schedules.
    for ((id, nonce, attempt), result) in claims.iter().zip(&results) {
        if let Err(error) = result {
            tracing::debug!(id, attempt, %error, "the claim has failed");
        }
        if !is_traced {
            continue;
        }
        let error = result.as_ref().err().map(ToString::to_string);
        runs.traces.record_claim(
            id,
            nonce,
            *attempt,
            term.token(),
            took.clone(),
            error.as_deref(),
        );
    }
    results
}
