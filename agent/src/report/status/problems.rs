//! Writes the problems of the configuration, the app, the startups and the masters for `/status`.
//!
//! People need the cause of a failure, such as the error of a migration. So this module turns the state of each feature
//! into problems that name the cause, and leaves out states that pass by themselves.

use std::collections::BTreeSet;
use std::time::Duration;

use cabloy_diagnosis::schedule_state::slow_runs::describe_slow_startup;
use cabloy_engine::startup::StartupPlan;
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::names::AGENT_FILE;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::{AppFailure, AppStatus, StartupState, StartupStatus};
use cabloy_model::task_id::TaskId;
use jiff::Timestamp;

use crate::app::user_headers;
use crate::clock::{Clock, SystemClock};
use crate::config::files::ignored_database;
use crate::config::reload::ConfigState;
use crate::election::{NodeStatus, Obstacle, StateLoss};
use crate::pod::expected_calls::first_request;
use crate::redis::error::problem_kind;
use crate::report::overview::Overview;
use crate::roles::connection_check::failed_tests;

/// Maximum time that a master may be without state before the agent reports it. If most masters lost theirs, they wait
/// for one lease.
const STATE_LOSS_GRACE: Duration = Duration::from_mins(2);

/// Time in which an app normally starts to listen. Until then, the agent does not report it.
const APP_START: Duration = Duration::from_secs(30);

/// Time after which a start counts as failed. It is the default of a Deployment's `progressDeadlineSeconds`.
const START_DEADLINE: Duration = Duration::from_mins(10);

/// Time for which the status shows a loss of state.
const STATE_LOST_SHOWN_FOR: Duration = Duration::from_hours(1);

impl Overview {
    pub(super) fn config_problems(&self, config: &ConfigState) -> Vec<Problem> {
        let mut problems = config.problems.clone();
        problems.extend(self.runs.signing.borrow().problems.iter().cloned());
        if let Some(loaded) = &config.loaded {
            problems.extend(missing_headers(&loaded.file));
            if let Err(unknown) = StartupPlan::new(&loaded.file, &self.pod.identity.environment) {
                let path = Some(AGENT_FILE.to_owned());
                problems.push(problem(
                    ProblemKind::UnknownRevision,
                    unknown.to_string(),
                    path,
                ));
            }
        }
        problems
    }

    pub(super) fn pod_problems(&self, config: &ConfigState) -> Vec<Problem> {
        let mut problems = self.pod.history.problems();
        let tests = self.roles.connection_tests.borrow();
        problems.extend(self.pod.breakers.problems());
        problems.extend(self.pod.processes.borrow().problem());
        problems.extend(self.overridden_node_options());
        problems.extend(self.pod.commands.mismatch());
        problems.extend(ignored_databases(config));
        problems.extend(config.rejected_secrets.iter().cloned());
        problems.extend(
            config
                .loaded
                .iter()
                .flat_map(|loaded| failed_tests(loaded, &tests)),
        );
        problems
    }

    /// Returns whether nothing is known against the app, except that its start has not finished.
    pub(in crate::report) fn app_is_starting(&self, app: &AppStatus) -> bool {
        let age = SystemClock.now().since(self.pod.started);
        may_be_starting(app, age) && self.pod.processes.borrow().blocker().is_none()
    }

    pub(super) fn app_problem(&self, app: &AppStatus) -> Option<Problem> {
        if !is_unhealthy(app, self.pod.app_age()?) {
            return None;
        }
        let mut message = app
            .message
            .clone()
            .unwrap_or_else(|| "it has not answered yet".into());
        if let Some(task) = self.request_for_worker(app) {
            message = message![
                message,
                "; if this is a worker, keep the requests of {task} away from it: give the other \
                 workload a containerPort, and do not name this one in that schedule"
            ];
        }
        Some(problem(ProblemKind::AppUnhealthy, message, None))
    }

    /// Returns the task for which the pod needs a port, if it looks like one of several workloads that has none.
    fn request_for_worker(&self, app: &AppStatus) -> Option<String> {
        let file = &self.pod.loaded()?.file;
        let pod = &self.pod.identity;
        let looks_like_worker = app.failure == Some(AppFailure::Down)
            && !app.was_healthy
            && file.lacks_port(&pod.workload)
            && file.has_other_workloads(&pod.workload);
        first_request(file, pod).filter(|_| looks_like_worker)
    }

    /// Returns the problem of flags that the operator has replaced, as the preload or the runner has seen them.
    fn overridden_node_options(&self) -> Option<Problem> {
        let of_preload = self.pod.processes.borrow().node_options();
        of_preload
            .or_else(|| self.pod.commands.node_options())?
            .problem()
    }
}

/// Returns the headers whose Secrets cannot be read, so that people can fix them before the next run.
fn missing_headers(file: &AgentFile) -> impl Iterator<Item = Problem> + '_ {
    // Several headers may share a file, which is reported once.
    let mut seen = BTreeSet::new();
    file.headers()
        .filter(move |header| header.file().is_some_and(|file| seen.insert(file)))
        .filter_map(|header| user_headers::read(header).err())
        .map(|error| problem(ProblemKind::MissingSecret, error.to_string(), None))
}

fn ignored_databases(config: &ConfigState) -> BTreeSet<Problem> {
    config
        .loaded
        .iter()
        .flat_map(|loaded| loaded.clients.values())
        .flatten()
        .filter_map(ignored_database)
        .collect()
}

pub(super) fn startup_problems(
    startups: &[StartupStatus],
    now: Timestamp,
) -> impl Iterator<Item = Problem> {
    startups.iter().filter_map(move |task| {
        let (kind, message) = match task.state {
            StartupState::Failed => (ProblemKind::StartupFailed, task.message.clone()),
            StartupState::Done if task.is_blocked => {
                (ProblemKind::StartupBlocked, task.message.clone())
            }
            StartupState::Running if !task.silent => (
                ProblemKind::StartupSlow,
                describe_slow_startup(task.start?, task.pod.as_deref()?, now)?,
            ),
            StartupState::Done | StartupState::Running | StartupState::Pending => return None,
        };
        let path = TaskId::Startup(&task.name).path();
        Some(problem(
            kind,
            message![&task.name, ": ", message],
            Some(path),
        ))
    })
}

pub(super) fn silent_startups(startups: &[StartupStatus]) -> Vec<Problem> {
    startups
        .iter()
        .filter(|task| task.silent)
        .map(|task| {
            let path = TaskId::Startup(&task.name).path();
            problem(ProblemKind::StartupSilent, &task.message, Some(path))
        })
        .collect()
}

/// Returns the problems that concern the state of all masters together.
pub(super) fn state_problems(status: &crate::election::ElectionStatus) -> Vec<Problem> {
    let mut problems = Vec::from_iter(status.state_lost.and_then(recent_loss));

    if status.obstacle == Some(Obstacle::NeedsAllNodes) {
        let missing: Vec<_> = status
            .nodes
            .iter()
            .filter(|node| !node.reachable)
            .map(|node| node.address.as_str())
            .collect();
        let message = format!(
            "most masters of role redlock have lost their data, and the election continues \
             only when all masters can be reached; waiting for {}",
            missing.join(", ")
        );
        problems.push(problem(ProblemKind::MastersMissing, message, None));
    }
    problems
}

fn recent_loss(loss: StateLoss) -> Option<Problem> {
    let (at, cause, advice) = match loss {
        StateLoss::MastersEmptied(at) => (
            at,
            "too many masters of role redlock had lost their data",
            "to keep its data over a restart, a master needs appendonly yes and appendfsync always",
        ),
        StateLoss::MastersAbandoned(at) => (
            at,
            "role redlock left its former masters, which were unreachable or took no writes",
            "the new masters need no change",
        ),
    };
    if Timestamp::now().duration_since(at).unsigned_abs() >= STATE_LOST_SHOWN_FOR {
        return None;
    }
    let message = message!(
        "at ",
        at,
        " {cause}, and the election continued without the records of the last leader: \
         runs around that time may have run twice; {advice}"
    );
    Some(problem(ProblemKind::StateLost, message, None))
}

pub(super) fn problem(
    reason: ProblemKind,
    message: impl Into<Message>,
    path: Option<String>,
) -> Problem {
    Problem {
        reason,
        message: message.into(),
        path,
    }
}

/// Returns the most serious problem of a master. `without_secrets` has the masters whose Secrets the pod lacks.
pub(super) fn master_problem(
    node: &NodeStatus,
    without_secrets: &BTreeSet<String>,
) -> Option<Problem> {
    let at_master = |reason, message: String| problem(reason, message, Some(node.address.clone()));
    if let Some(error) = &node.error {
        if without_secrets.contains(&node.address) {
            let message = "this pod lacks a Secret of this master, so it cannot log in";
            return Some(at_master(ProblemKind::MissingSecret, message.to_owned()));
        }
        return Some(at_master(problem_kind(error.kind), error.to_string()));
    }
    if node
        .without_state
        .is_some_and(|duration| duration > STATE_LOSS_GRACE)
    {
        let message = "was restarted or emptied, and has not been given its data back";
        return Some(at_master(ProblemKind::LostMemory, message.to_owned()));
    }
    let warning = node.warning.clone()?;
    Some(at_master(ProblemKind::RedisConfiguration, warning))
}

/// Returns whether the app has a problem. `age` is the time since the agent started, shortly before its app.
fn is_unhealthy(app: &AppStatus, age: Duration) -> bool {
    let is_starting = age < APP_START && matches!(app.failure, None | Some(AppFailure::Down));
    !app.healthy && !is_starting
}

fn may_be_starting(app: &AppStatus, age: Duration) -> bool {
    !app.was_healthy && age < START_DEADLINE
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_start_ends_with_the_first_good_check_or_at_its_deadline() {
        let mut app = AppStatus::default();
        assert!(may_be_starting(&app, 2 * APP_START));
        assert!(!may_be_starting(&app, START_DEADLINE));
        app.was_healthy = true;
        assert!(!may_be_starting(&app, APP_START));
    }

    #[test]
    fn an_app_that_starts_is_no_problem() {
        let failed = |failure| AppStatus {
            failure: Some(failure),
            ..AppStatus::default()
        };
        let down = failed(AppFailure::Down);
        assert!(!is_unhealthy(&down, Duration::from_secs(5)));
        assert!(is_unhealthy(&down, APP_START));
        assert!(is_unhealthy(&failed(AppFailure::BadAnswer), Duration::ZERO));
    }
}
