//! Gives the reports read access to all features.
//!
//! `/status` and `/metrics` must agree on problems and schedules. So both take them from here, and `status` and
//! `metrics` only turn them into their format.

use std::sync::Arc;

use cabloy_diagnosis::schedule_state::{ScheduleHealth, evaluate_report};
use cabloy_engine::startup::RuntimeEnvironment;
use cabloy_model::remedy::Place;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::{ReceiverStatus, ScheduleStatus};
use cabloy_model::reports::termination::explain_run;

use crate::config::files::LoadedConfig;
use crate::native::Native;
use crate::pod::Pod;
use crate::pod::duty::LastReport;
use crate::roles::Roles;
use crate::runs::Runs;

#[derive(Debug)]
pub(crate) struct Overview {
    pub(super) pod: Arc<Pod>,
    pub(super) runs: Arc<Runs>,
    pub(super) native: Arc<Native>,
    pub(super) roles: Arc<Roles>,
    pub notifications: LastReport<Vec<ReceiverStatus>>,
    pub(super) ready_since: parking_lot::Mutex<Option<jiff::Timestamp>>,
}

impl Overview {
    pub(crate) fn new(runs: &Arc<Runs>, native: &Arc<Native>, roles: &Arc<Roles>) -> Self {
        Self {
            pod: Arc::clone(&runs.pod),
            runs: Arc::clone(runs),
            native: Arc::clone(native),
            roles: Arc::clone(roles),
            notifications: LastReport::default(),
            ready_since: parking_lot::Mutex::default(),
        }
    }

    /// Returns the problems of the leader's duties.
    pub(super) fn duty_problems(&self) -> Vec<Problem> {
        [
            self.native.schedules.get().problems,
            self.roles.keyspaces.get().problems,
            self.notifications.get().problems,
            self.native.queues.get().problems,
            self.roles.redis_load.get().problems,
        ]
        .concat()
    }

    /// Returns where the commands in this agent's advice act.
    pub(super) fn place(&self, loaded: Option<&LoadedConfig>) -> Place {
        let cluster = loaded.and_then(|loaded| loaded.file.cluster.split_once('/'));
        match (&self.pod.identity.environment, cluster) {
            (RuntimeEnvironment::OutsideKubernetes(_), _) | (_, None) => Place::Dev,
            (_, Some((namespace, app))) => Place::of_app(namespace, app),
        }
    }

    /// Evaluates the schedules of the resource and the native ones. Only the leader has them.
    pub(super) fn evaluated_schedules(&self) -> Vec<(ScheduleStatus, ScheduleHealth)> {
        let Some(term) = self.runs.term() else {
            return Vec::new();
        };
        let now = self.pod.time();
        let native = self
            .native
            .schedules
            .get()
            .output
            .schedules(now)
            .unwrap_or_default();
        let loaded = self.pod.loaded();
        let terminations = match &loaded {
            Some(loaded) => &loaded.file.operator_state.terminations[..],
            None => &[],
        };
        let engine = term.engine.lock();
        engine
            .schedules()
            .chain(native)
            .map(|mut status| {
                for run in &mut status.results {
                    explain_run(terminations, run);
                }
                let evaluation = evaluate_report(&status, now);
                (status, evaluation)
            })
            .collect()
    }
}
