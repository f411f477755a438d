//! State that the tasks of `runs` share.
//!
//! A call outlives the term that started it, and the gate needs the results of startup tasks that the engine sees. So
//! this state cannot belong to any single task.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use cabloy_engine::any_pod::{Envelope, Member, Message};
use cabloy_engine::core::{CallRequest, Core};
use cabloy_engine::ledger_copy::LedgerCopy;
use cabloy_engine::runs::{OutcomeKind, Run};
use cabloy_engine::silent_runs::HeartbeatMonitor;
use cabloy_engine::startup::Capabilities;
use cabloy_model::reports::agent_status::StartupState;
use cabloy_model::reports::history::Row;
use cabloy_model::task_id::TaskId;
use jiff::Timestamp;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::mailbox::Mailbox;
use super::pod_age::PodAge;
use super::status_board::StatusBoard;
use super::step_down::FailureStreak;
use super::targets::dispatch::{CallLimit, Transports};
use crate::app::connection_pool::ConnectionPool;
use crate::app::health::takes_calls;
use crate::app::signing::SigningKeys;
use crate::config::files::LoadedConfig;
use crate::election::Candidacy;
use crate::pod::expected_calls::leader_needs_port;
use crate::pod::{Identity, Pod};
use crate::telemetry::otlp;
use crate::telemetry::traces::Traces;

#[derive(Debug)]
pub(crate) struct Runs {
    pub pod: Arc<Pod>,
    /// Keys that sign calls.
    pub signing: watch::Receiver<SigningKeys>,
    pub traces: Traces,
    pub board: Mutex<StatusBoard>,
    /// Heartbeats of the attempts that this agent waits for.
    pub heartbeats: Mutex<HeartbeatMonitor>,
    /// Tracks each call until its result is recorded. A shutdown waits for these tasks.
    pub call_tasks: TaskTracker,
    /// Whether other candidates have had a newer configuration for too long.
    pub(super) has_outdated_config: watch::Sender<bool>,
    pub(super) startups: Startups,
    /// Messages of the engine for delegates.
    pub(super) to_delegates: Mailbox<Envelope>,
    /// Messages of delegates for the engine.
    pub(super) to_engine: Mailbox<Message>,
    /// What this agent can give back to masters without data.
    pub(super) ledger_copy: Mutex<LedgerCopy>,
    /// `None` while this agent does not lead.
    term: Mutex<Option<CurrentTerm>>,
    calls: Calls,
}

/// What the gate and the engine exchange about startup tasks.
#[derive(Debug)]
pub(super) struct Startups {
    pub pod_age: PodAge,
    /// Candidacy that the gate allows.
    pub candidacy: watch::Sender<Candidacy>,
    /// Targets that the pod can run, as the gate has last observed them.
    pub capabilities: watch::Sender<Capabilities>,
    /// Runs by ID, as the engine of the current term reports them.
    pub runs: watch::Sender<BTreeMap<String, Run>>,
    /// IDs of the finished tasks of the pod's revision.
    pub finished: watch::Sender<BTreeSet<String>>,
}

/// What all calls of this process share, whichever term started them.
#[derive(Debug, Default)]
struct Calls {
    idle_connections: Arc<ConnectionPool>,
    app_limit: CallLimit,
    redis_limit: CallLimit,
    /// Open calls by the nonce of their attempt. A call stays here until its result is recorded.
    open: Mutex<BTreeMap<String, CancellationToken>>,
    failures: Mutex<FailureStreak>,
}

#[derive(Clone, Debug)]
pub(crate) struct CurrentTerm {
    pub since: Timestamp,
    /// The status of its schedules is long, so it is created only for a request.
    pub engine: Arc<Mutex<Core>>,
}

impl Runs {
    pub(crate) fn new(
        pod: Arc<Pod>,
        signing: watch::Receiver<SigningKeys>,
        state_dir: Option<&Path>,
    ) -> Self {
        let traces = Traces::new(
            pod.config.clone(),
            pod.identity.uid.clone(),
            pod.metrics.spans.clone(),
        );
        Self {
            pod,
            signing,
            traces,
            board: Mutex::default(),
            heartbeats: Mutex::default(),
            call_tasks: TaskTracker::new(),
            has_outdated_config: watch::Sender::new(false),
            startups: Startups {
                pod_age: PodAge::read(state_dir),
                candidacy: watch::Sender::default(),
                capabilities: watch::Sender::default(),
                runs: watch::Sender::default(),
                finished: watch::Sender::default(),
            },
            to_delegates: Mailbox::new(),
            to_engine: Mailbox::new(),
            ledger_copy: Mutex::default(),
            term: Mutex::default(),
            calls: Calls::default(),
        }
    }

    pub(crate) fn term(&self) -> Option<CurrentTerm> {
        self.term.lock().clone()
    }

    pub(super) fn set_term(&self, term: Option<CurrentTerm>) {
        *self.term.lock() = term;
        self.traces.end_term();
    }

    /// Returns whether this agent leads, and its engine has started the schedules.
    pub(crate) fn is_running_schedules(&self) -> bool {
        self.term()
            .is_some_and(|term| term.engine.lock().runs_schedules())
    }

    /// Exports the traces of runs until `end`, and then the last ones.
    pub(crate) async fn export_traces(self: Arc<Self>, end: CancellationToken) {
        let Identity { pod, uid, .. } = &self.pod.identity;
        otlp::export_spans(
            &self.traces,
            otlp::Origin { pod, uid },
            &self.pod.breakers,
            end,
        )
        .await;
    }

    /// Describes this agent for the messages between leader and delegates.
    pub(crate) fn member(&self) -> Member {
        let Identity {
            pod,
            uid,
            node,
            environment,
            elect,
            workload,
        } = self.pod.identity.clone();
        let process = self.pod.process.clone();
        Member {
            process,
            pod,
            uid,
            node,
            workload,
            elect,
            revision: environment.hash().to_owned(),
        }
    }

    /// Returns whether a startup task of this pod has failed.
    pub(crate) fn has_failed_startup(&self) -> bool {
        let board = self.board.lock();
        board
            .startups
            .iter()
            .any(|task| task.state == StartupState::Failed)
    }

    /// Returns whether the last runs in the app have failed.
    pub(crate) fn is_failing(&self, now: Timestamp) -> bool {
        self.calls.failures.lock().is_failing(now)
    }

    /// Returns the transports for a call that uses the configuration `loaded`.
    pub(crate) fn transports<'a>(&'a self, loaded: &'a LoadedConfig) -> Transports<'a> {
        Transports {
            loaded,
            roles: &self.pod.connections,
            signing: &self.signing,
            connections: &self.calls.idle_connections,
            app_limit: &self.calls.app_limit,
            redis_limit: &self.calls.redis_limit,
            commands: &self.pod.commands,
        }
    }

    /// Returns the candidacy that the current state allows.
    pub(crate) fn candidacy(&self) -> Candidacy {
        // A pod with a closed gate leads only for its startup tasks, and a command needs no port.
        let can_migrate = self.pod.commands.is_connected()
            && !*self.pod.gate.borrow()
            && !*self.pod.draining.borrow();
        if (self.has_working_app() || can_migrate) && !*self.has_outdated_config.borrow() {
            *self.startups.candidacy.borrow()
        } else {
            Candidacy::Withdrawn
        }
    }

    /// Returns whether this agent would run the schedules as leader.
    pub(super) fn can_run_schedules(&self) -> bool {
        let is_candidate = self.startups.candidacy.borrow().is_candidate();
        is_candidate && self.has_working_app() && self.pod.identity.elect && *self.pod.gate.borrow()
    }

    pub(super) fn has_working_app(&self) -> bool {
        let app = self.pod.app.borrow().clone();
        let needs_port =
            |loaded: Arc<LoadedConfig>| leader_needs_port(&loaded.file, &self.pod.identity);
        let can_lead =
            takes_calls(&app) || (app.healthy && !self.pod.loaded().is_none_or(needs_port));
        can_lead && !*self.pod.draining.borrow()
    }

    /// Records the result of a call for the run `id`. `None` means no response. Steps down if too many runs in a row
    /// fail.
    pub(crate) fn record_call(&self, id: &str, ended: Option<OutcomeKind>, now: Timestamp) {
        if self.calls.failures.lock().record(id, ended, now) {
            tracing::warn!("too many runs failed in a row: another agent may lead");
            if let Some(elector) = self.pod.elector() {
                elector.step_down();
            }
        }
    }

    /// Steps down for an agent of a newer revision or another workload. It may have a missing route, or outlive a retry.
    pub(crate) fn step_down_for_other_revision(&self, now: Timestamp) {
        if self.calls.failures.lock().record_need_of_newer(now)
            && let Some(elector) = self.pod.elector()
        {
            elector.step_down();
        }
    }

    /// Records that a call starts. The returned token cancels it.
    pub(crate) fn register_call(&self, call: &CallRequest, token: u64) -> CancellationToken {
        self.ledger_copy.lock().open(call, token);
        self.calls
            .open
            .lock()
            .entry(call.attempt.nonce.clone())
            .or_default()
            .clone()
    }

    /// Records that a call has ended and its result is recorded.
    pub(crate) fn unregister_call(&self, nonce: &str) {
        self.calls.open.lock().remove(nonce);
        self.ledger_copy.lock().close(nonce);
    }

    /// Applies the heartbeats to the runs of this agent's engine.
    pub(crate) fn apply_heartbeats(&self) {
        let now = self.pod.time();
        if let Some(term) = self.term() {
            term.engine.lock().watch(&mut self.heartbeats.lock(), now);
        }
    }

    /// Cancels a call of this agent. Returns whether there is one.
    pub(crate) fn cancel_call(&self, nonce: &str) -> bool {
        let open = self.calls.open.lock();
        let Some(cancel) = open.get(nonce) else {
            return false;
        };
        cancel.cancel();
        true
    }

    /// Records that startup tasks are done.
    pub(crate) fn record_finished_startup(&self, ids: impl IntoIterator<Item = String>) {
        self.startups.finished.send_if_modified(|done| {
            let before = done.len();
            done.extend(ids);
            done.len() > before
        });
    }

    /// Adds a row to the history of a startup task that this agent has run.
    pub(crate) fn record_startup(&self, task: &str, row: Row) {
        let row = Row {
            pod: Some(self.pod.identity.pod.clone()),
            ..row
        };
        let name = TaskId::Startup(task).to_string();
        if let Some(loaded) = self.pod.loaded() {
            self.pod.history.add(loaded.file.history, name.into(), &row);
        }
    }
}
