//! Executes the decisions of [`cabloy_engine::core`] on the leader, with the ledger and the app.
//!
//! The time of day comes from the masters ([`Term::time`]). So all leaders agree on due ticks and deadlines.
//!
//! An engine lives for one term. Calls outlive it: the agent that started a run stays responsible for it until the
//! deadline. It records the result by nonce, even if another agent leads by then.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use cabloy_crds::agent_status::Verdict;
use cabloy_engine::core::{Action, CallRequest, Config, Core, Event, Kind, OpId, StepContext};
use cabloy_engine::result_write::{ResultWrite, WriteDecision};
use cabloy_engine::safeguards::Rules;
use jiff::Timestamp;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::report::Reporter;
use crate::app::{CONNECTION_BROKE, Call, CallResult, NOT_IN_THIS_VERSION};
use crate::config::files::LoadedConfig;
use crate::election::Term;
use crate::election::ledger::{FinishError, Ledger, Put, PutError, ReadError, Record};
use crate::state::{AgentState, Identity, ShownTerm};
use crate::targets::dispatch;
use crate::telemetry::traces::RunEnd;
use cabloy_engine::runs::{Attempt, NextStep, Outcome, OutcomeKind, Run, elapsed};
use cabloy_engine::startup::Task;

/// Maximum sleep. It limits the time until the engine notices a jump of the wall clock.
const MAX_SLEEP: Duration = Duration::from_secs(5);

/// Maximum time that a stopping engine waits for pending claims.
const CLAIM_DRAIN_TIMEOUT: Duration = Duration::from_millis(500);

/// Delay before the next attempt at a run whose route only a newer revision may have. Attempts end after 5 minutes.
const NEWER_REVISION_INTERVAL_MS: u64 = 5_000;

/// Response of the ledger.
#[derive(Debug)]
enum Reply {
    Put(OpId, Vec<Result<(), PutError>>),
    Read(Result<Vec<Record>, ReadError>),
    Confirmed(String, Result<(), FinishError>),
    Deleted,
}

/// Finished call, whose result is recorded. `outcome` is `None` if there was no response before the deadline.
#[derive(Debug)]
struct FinishedCall {
    id: String,
    nonce: String,
    outcome: Option<Outcome>,
}

/// Engine of one term.
#[derive(Debug)]
pub struct Engine {
    shared: Arc<AgentState>,
    ledger: Ledger,
    term: Term,
    calls: CallRunner,
    reporter: Reporter,
    loaded: Arc<LoadedConfig>,
    /// State machine. `/status` reads it too.
    core: Arc<Mutex<Core>>,
    io: JoinSet<Reply>,
}

/// Makes calls and records their results. It outlives the engine.
#[derive(Clone, Debug)]
struct CallRunner {
    /// Tracks each call until its result is recorded.
    tasks: TaskTracker,
    shared: Arc<AgentState>,
    ledger: Ledger,
    /// Source of the time of day. It continues after the term has ended.
    term: Term,
    ended: mpsc::UnboundedSender<FinishedCall>,
}

impl Engine {
    /// Runs until the term is lost or `stop` is cancelled. When it returns, no claim is pending.
    pub async fn run(
        shared: Arc<AgentState>,
        ledger: Ledger,
        term: Term,
        tasks: TaskTracker,
        stop: CancellationToken,
    ) {
        let mut config = shared.config.clone();
        let Some(loaded) = config.borrow_and_update().loaded.clone() else {
            return;
        };
        let (ended, mut ends) = mpsc::unbounded_channel();
        let mut gate = shared.gate.subscribe();
        let mut done = shared.finished_startups.subscribe();
        let lost = term.lost().clone();
        let calls = CallRunner {
            tasks,
            shared: Arc::clone(&shared),
            ledger: ledger.clone(),
            term: term.clone(),
            ended,
        };
        shared.startup_runs.send_replace(BTreeMap::new());
        let known = done.borrow_and_update().clone();
        let Identity {
            pod,
            uid,
            environment,
            ..
        } = shared.identity.clone();
        let settings = Config {
            pod,
            uid,
            environment,
            // A process leads at most once with the same token.
            nonces: format!("{}-{}", shared.process, term.token()),
            rules: Rules::default(),
        };
        let (core, actions) = term.with_records(|records, now, may_claim| {
            let context = StepContext {
                now,
                may_claim,
                records,
            };
            Core::start(settings, Arc::clone(&loaded.file), known, context)
        });
        let core = Arc::new(Mutex::new(core));
        shared.show_term(Some(ShownTerm {
            since: term.time(),
            engine: Arc::clone(&core),
        }));
        let mut engine = Self {
            reporter: Reporter::new(Arc::clone(&shared), term.token()),
            shared,
            ledger,
            term,
            calls,
            loaded,
            core,
            io: JoinSet::new(),
        };
        engine.execute(actions);
        gate.mark_changed();
        loop {
            let wake = engine.core().wake();
            let pause = wake.map_or(MAX_SLEEP, |at| {
                elapsed(engine.term.time(), at).min(MAX_SLEEP)
            });
            let event = tokio::select! {
                biased;
                () = lost.cancelled() => break,
                () = stop.cancelled() => break,
                Some(Ok(reply)) = engine.io.join_next() => match reply {
                    Reply::Put(op, results) => Event::Put { op, results },
                    Reply::Read(result) => Event::Read(result),
                    Reply::Confirmed(id, answer) => Event::Confirmed { id, answer },
                    Reply::Deleted => continue,
                },
                Some(FinishedCall { id, nonce, outcome }) = ends.recv() => Event::CallFinished { id, nonce, outcome },
                Ok(()) = gate.changed() => if *gate.borrow_and_update() && engine.shared.identity.elect { Event::GateOpen } else { continue },
                Ok(()) = done.changed() => Event::StartupsDone(done.borrow_and_update().clone()),
                Ok(()) = config.changed() => {
                    let Some(loaded) = config.borrow_and_update().loaded.clone() else { continue };
                    if Arc::ptr_eq(&loaded, &engine.loaded) {
                        continue;
                    }
                    engine.loaded = loaded;
                    Event::Files(Arc::clone(&engine.loaded.file))
                }
                () = tokio::time::sleep(pause) => Event::Wake,
            };
            engine.step(event);
            // Many calls often end together.
            while let Ok(FinishedCall { id, nonce, outcome }) = ends.try_recv() {
                engine.step(Event::CallFinished { id, nonce, outcome });
            }
        }
        engine.stop().await;
    }

    /// Waits until all pending claims have succeeded or failed.
    async fn stop(mut self) {
        self.step(Event::StopClaiming);
        let pending_claims = async {
            while !self.core().is_settled() {
                match self.io.join_next().await {
                    Some(Ok(Reply::Put(op, results))) => self.step(Event::Put { op, results }),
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
        self.step(Event::AbandonClaims);
        self.shared.show_term(None);
    }

    fn core(&self) -> MutexGuard<'_, Core> {
        self.core.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn step(&mut self, event: Event) {
        let actions = self.term.with_records(|records, now, may_claim| {
            let context = StepContext {
                now,
                may_claim,
                records,
            };
            self.core().step(context, event)
        });
        self.execute(actions);
    }

    fn execute(&mut self, actions: Vec<Action>) {
        self.reporter.summarize();
        for action in actions {
            let (ledger, term) = (self.ledger.clone(), self.term.clone());
            match action {
                Action::Put { op, puts } => {
                    let shared = Arc::clone(&self.shared);
                    self.io.spawn(async move {
                        Reply::Put(op, put(&shared, &ledger, &term, puts).await)
                    });
                }
                Action::Read(ids) => {
                    self.io
                        .spawn(async move { Reply::Read(ledger.read(ids).await) });
                }
                Action::Confirm { id, result } => {
                    self.io.spawn(async move {
                        let answer = ledger.finish(&id, result).await;
                        Reply::Confirmed(id, answer)
                    });
                }
                Action::DeleteRecords(ids) => {
                    self.io.spawn(async move {
                        let _ = ledger.delete(&term, ids).await;
                        Reply::Deleted
                    });
                }
                Action::Call(start) => {
                    if let Some(lateness) = start.lateness {
                        self.shared.metrics.lateness.observe(lateness.as_secs_f64());
                    }
                    self.shared
                        .traces
                        .begin(&start.id, start.lateness, self.term.time());
                    self.calls.start(Arc::clone(&self.loaded), *start);
                }
                Action::Cancel { id, attempt } => {
                    tracing::info!(
                        id,
                        attempt = attempt.number,
                        "cancelled, because a later tick replaces this run"
                    );
                    if !self.shared.cancel_call(&attempt.nonce) {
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

/// Writes records, and adds claims to the traces.
async fn put(
    shared: &AgentState,
    ledger: &Ledger,
    term: &Term,
    puts: Vec<Put>,
) -> Vec<Result<(), PutError>> {
    if !shared.traces.is_on() {
        return ledger.put(term, puts).await;
    }
    let is_claim = |put: &&Put| put.attempt > 0;
    let claims: Vec<_> = puts
        .iter()
        .filter(is_claim)
        .map(|it| (it.id.clone(), it.nonce.clone(), it.attempt))
        .collect();
    let sent = term.time();
    let results = ledger.put(term, puts).await;
    let took = sent..term.time();
    // A batch never contains both claims and state of schedules.
    for ((id, nonce, attempt), result) in claims.iter().zip(&results) {
        let error = result.as_ref().err().map(ToString::to_string);
        shared.traces.record_claim(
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

/// Reports the result of a startup task if this was its last attempt. The agent that made the call reports it,
/// because the call can outlive the term.
fn finish_startup(
    shared: &AgentState,
    task: &Task,
    attempt: Attempt,
    outcome: &Outcome,
    token: u64,
) {
    let (id, nonce) = (task.id(), attempt.nonce.clone());
    let since = attempt
        .deadline
        .checked_sub(task.policy().timeout)
        .unwrap_or(outcome.at);
    let mut run = Run::new(id.clone());
    run.mark_claiming(attempt);
    run.finish_attempt(&nonce, outcome.clone());
    let NextStep::Finished(ending) = run.next(&task.policy(), outcome.at) else {
        return;
    };
    let end = RunEnd::of(&ending, since, outcome.at);
    shared.traces.record_run(&id, Some(token), &end);
    let (task, verdict, reason) = (&task.startup.name, ending.verdict, &ending.reason);
    tracing::info!(task, ?verdict, reason, "startup task finished");
    if verdict == Verdict::Done {
        shared.record_finished_startup([id]);
    }
}

impl CallRunner {
    /// Makes the call with the configuration `loaded`, records the result, and then reports it to the engine.
    fn start(&self, loaded: Arc<LoadedConfig>, start: CallRequest) {
        let this = self.clone();
        let shared = Arc::clone(&self.shared);
        shared.metrics.calls.inc();
        let cancel = shared.register_call(&start.attempt.nonce);
        let (id, attempt) = (start.id.clone(), start.attempt.clone());
        let is_startup = start.kind == Kind::Startup;
        let call = call(&shared, &loaded, start, Some(self.term.token()));
        self.tasks.spawn(async move {
            let started = this.now();
            let left = elapsed(started, attempt.deadline);
            // Calls through Redis say nothing about the health of this app, because all pods use the same server.
            let note = |ended, at| {
                if call.target.role().is_none() {
                    shared.record_call(&id, ended, at);
                }
            };
            let transports = shared.transports(&loaded);
            let called = tokio::select! {
                biased;
                () = cancel.cancelled() => Some(CallResult { outcome: Outcome::cancelled(this.now()), stale: None }),
                called = dispatch::dispatch(&transports, &call, left) => called,
            };
            let nonce = attempt.nonce.clone();
            let Some(called) = called else {
                shared.unregister_call(&nonce);
                tracing::warn!(id, "no answer before the deadline");
                shared.traces.record_call(&call, started..this.now(), None);
                note(None, this.now());
                return this.send(FinishedCall { id, nonce, outcome: None });
            };
            if let Some(highest) = called.stale {
                tracing::warn!(id, highest, "the app has seen a higher token");
                if let Some(elector) = shared.elector() {
                    elector.raise_token_floor(highest);
                }
            }
            let mut outcome = Outcome { at: this.now(), ..called.outcome };
            if outcome.reason == CONNECTION_BROKE && call.target.role().is_none() && *shared.draining.borrow() {
                outcome.message = cut_by_shutdown(&shared.identity.pod, elapsed(started, outcome.at));
            }
            let waits_for_newer = !is_startup && outcome.reason == NOT_IN_THIS_VERSION && shared.is_outdated();
            if waits_for_newer {
                tracing::info!(id, "the app of this revision does not have the route: the run waits for a newer one");
                outcome.kind = OutcomeKind::NotStarted;
                outcome.retry_after_ms = Some(NEWER_REVISION_INTERVAL_MS);
            }
            shared.traces.record_call(&call, started..outcome.at, Some(&outcome));
            if called.stale.is_none() && !waits_for_newer {
                note(Some(outcome.kind), outcome.at);
            }
            let recorded = this.record(&ResultWrite::for_call(id.clone(), &attempt, &outcome)).await;
            shared.traces.record_result(&call, &nonce, outcome.at..this.now(), recorded);
            shared.unregister_call(&nonce);
            if waits_for_newer {
                shared.leave_to_newer_revision(outcome.at);
            }
            if recorded && let Some(startup) = loaded.file.startups.iter().find(|it| is_startup && it.name == call.name) {
                let task = Task { startup: startup.clone(), revision: call.run.clone() };
                finish_startup(&shared, &task, attempt, &outcome, this.term.token());
            }
            this.send(FinishedCall { id, nonce, outcome: Some(outcome) });
        });
    }

    /// Records an attempt as cancelled whose call this agent does not run.
    fn record_cancelled(&self, id: String, attempt: Attempt) {
        let caller = self.clone();
        self.tasks.spawn(async move {
            let outcome = Outcome::cancelled(caller.now());
            caller
                .record(&ResultWrite::for_cancelled(id, &attempt, &outcome))
                .await;
        });
    }

    /// Records an attempt whose claim is in doubt as not started.
    fn record_not_started(&self, id: String, attempt: Attempt) {
        let caller = self.clone();
        self.tasks.spawn(async move {
            caller
                .record(&ResultWrite::for_not_started(id, &attempt, caller.now()))
                .await;
        });
    }

    /// Records the result of an attempt. Returns whether that succeeded.
    async fn record(&self, write: &ResultWrite) -> bool {
        record(&self.ledger, write, || self.now()).await
    }

    fn now(&self) -> Timestamp {
        self.term.time()
    }

    fn send(&self, ended: FinishedCall) {
        // If the term has ended, no engine receives this. The next leader reads the result from the ledger.
        _ = self.ended.send(ended);
    }
}

/// Explains a call that broke while its pod was shutting down.
fn cut_by_shutdown(pod: &str, took: Duration) -> String {
    format!(
        "pod {pod} was shut down {} s into the run: let the app finish its calls on SIGTERM, and raise \
         terminationGracePeriodSeconds",
        took.as_secs()
    )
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
            WriteDecision::Retry(pause) => tokio::time::sleep(pause).await,
            WriteDecision::GivenUp(error) => {
                tracing::warn!(id = write.id, %error, "the result cannot be recorded");
                return false;
            }
        }
    }
}

/// Returns the call as the app receives it. `token` is `None` for a task that every pod runs.
pub(crate) fn call(
    shared: &AgentState,
    loaded: &LoadedConfig,
    start: CallRequest,
    token: Option<u64>,
) -> Call {
    let CallRequest {
        kind,
        name,
        run,
        time,
        attempt,
        is_query: asks,
        target,
        ..
    } = start;
    let cluster = &loaded.file.cluster;
    Call {
        context: shared.traces.context(cluster, &name, &run, &attempt.nonce),
        cluster: cluster.clone(),
        kind: match kind {
            Kind::Schedule => "schedule",
            Kind::Startup => "startup",
        },
        name: name.to_string(),
        run,
        time,
        token,
        attempt: attempt.number,
        deadline: attempt.deadline,
        is_query: asks,
        target,
    }
}
