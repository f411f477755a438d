//! The pod that this agent runs in: the base that `runs`, `native` and `roles` share.
//!
//! Each of these features needs to know who this agent is, whether it leads, whether its app is healthy and whether the
//! pod is about to end. [`Pod`] holds those facts, and knows none of the features.

pub(crate) mod apply_config;
pub mod command_runner;
pub(crate) mod connection_gate;
mod copy_gate;
pub(crate) mod drain_file;
pub mod drain_socket;
pub(crate) mod duty;
pub(crate) mod expected_calls;
pub(crate) mod history;
mod identity;
mod leadership_view;
pub(crate) mod preload_report;
mod readiness;
pub(crate) mod shutdown;
pub mod tasks;

use std::sync::Arc;

use cabloy_engine::startup::is_outdated;
use cabloy_model::reports::agent_status::AppStatus;
use jiff::Timestamp;
use tokio::sync::watch;

use self::history::HistoryLog;
pub use self::identity::Identity;
use self::leadership_view::LeadershipView;
use crate::app::processes::Processes;
use crate::circuit_breaker::CircuitBreakers;
use crate::clock::{Clock as _, Instant, SystemClock, steady_time};
use crate::config::files::LoadedConfig;
use crate::config::reload::ConfigState;
use crate::election::Elector;
use crate::election::ledger::Ledger;
use crate::redis::role_connections::RoleConnections;
use crate::telemetry::metrics::Metrics;

#[derive(Debug)]
pub(crate) struct Pod {
    pub identity: Identity,
    /// Unique ID of this process. All nonces of its claims start with it.
    pub process: String,
    /// Start of this process.
    pub started: Instant,
    pub config: watch::Receiver<ConfigState>,
    /// Health of the app.
    pub app: watch::Receiver<AppStatus>,
    /// Reports of the app's processes.
    pub processes: watch::Sender<Processes>,
    /// Whether the pod's boot files have the preload.
    pub needs_preload: bool,
    pub commands: Arc<command_runner::CommandRunner>,
    /// Whether the pod is about to end. Never reset.
    pub draining: watch::Sender<bool>,
    /// Whether the pod's gate is open. It never closes again.
    pub gate: watch::Sender<bool>,
    pub passed_moves: watch::Sender<copy_gate::PassedMoves>,
    /// `None` until the configuration names masters.
    pub elector: watch::Sender<Option<Elector>>,
    /// Connections to the Redis servers of the app's roles.
    pub connections: Arc<RoleConnections>,
    pub breakers: Arc<CircuitBreakers>,
    /// Past runs of both kinds of schedules.
    pub history: Arc<HistoryLog>,
    pub metrics: Metrics,
}

impl Pod {
    pub(crate) fn new(
        identity: Identity,
        config: watch::Receiver<ConfigState>,
        app: watch::Receiver<AppStatus>,
        history: HistoryLog,
        breakers: CircuitBreakers,
    ) -> Self {
        Self {
            identity,
            process: uuid::Uuid::new_v4().simple().to_string(),
            started: SystemClock.now(),
            config,
            app,
            processes: watch::Sender::default(),
            needs_preload: false,
            commands: Arc::default(),
            draining: watch::Sender::new(false),
            gate: watch::Sender::new(false),
            passed_moves: watch::Sender::default(),
            elector: watch::Sender::default(),
            connections: Arc::default(),
            breakers: Arc::new(breakers),
            history: Arc::new(history),
            metrics: Metrics::default(),
        }
    }

    /// Returns the time for which the app has been able to start. `None` while it waits for a command.
    pub(crate) fn app_age(&self) -> Option<std::time::Duration> {
        let age = SystemClock.now().since(self.started);
        match self.commands.time_since_release() {
            Some(since_release) => Some(age.min(since_release)),
            None if self.commands.holds_app() => None,
            None => Some(age),
        }
    }

    /// Returns the last valid configuration.
    pub(crate) fn loaded(&self) -> Option<Arc<LoadedConfig>> {
        self.config.borrow().loaded.clone()
    }

    /// Returns whether the pod's workload has a newer revision.
    pub(crate) fn is_outdated(&self) -> bool {
        self.loaded()
            .is_some_and(|loaded| is_outdated(&loaded.file, &self.identity.environment))
    }

    /// Returns `None` until the configuration names masters.
    pub(crate) fn elector(&self) -> Option<Elector> {
        self.elector.borrow().clone()
    }

    /// Returns the time of day. It comes from the masters, so all agents agree on it. Until a master has answered, it
    /// is [`steady_time`].
    pub(crate) fn time(&self) -> Timestamp {
        self.elector()
            .map_or_else(steady_time, |elector| elector.time())
    }

    /// Returns the ledger, with metrics. `None` until there is an elector.
    pub(crate) fn ledger(&self) -> Option<Ledger> {
        self.elector()
            .map(|elector| elector.ledger().measured(self.metrics.ledger.clone()))
    }

    /// Returns a view of whether this agent leads.
    pub(crate) fn leadership(&self) -> LeadershipView {
        LeadershipView {
            config: self.config.clone(),
            elector: self.elector.subscribe(),
            gate: self.gate.subscribe(),
            breakers: Arc::clone(&self.breakers),
        }
    }
}
