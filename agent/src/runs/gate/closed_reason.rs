//! Explains at DEBUG why the gate is closed.
//!
//! From outside, all causes look the same: the pod does not become ready. The gate wakes each second while it polls the
//! ledger, so the log gets a line only when the reason changes.

use cabloy_engine::gate::StartupGate;
use cabloy_engine::startup::StartupPlan;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::StartupState;
use tokio::sync::watch;

use crate::pod::Pod;
use crate::pod::connection_gate::{Tests, unverified_connections};

/// Remembers the last reason that the log has.
#[derive(Default)]
pub(super) struct ClosedReason(String);

impl ClosedReason {
    pub(super) fn log_change(
        &mut self,
        pod: &Pod,
        gate: &StartupGate,
        tests: &watch::Receiver<Tests>,
    ) {
        if *pod.gate.borrow() || !tracing::enabled!(tracing::Level::DEBUG) {
            return;
        }
        let tests = tests.borrow().clone();
        let reason = describe(pod, gate, &tests);
        if reason != self.0 {
            tracing::debug!(reason, "the gate is closed");
            self.0 = reason;
        }
    }
}

/// Returns the first obstacle, in the order in which the gate meets them. It is only for the log: the body of `/readyz`
/// comes from `report/endpoints.rs`. `tests` has the results of the tests of edited Redis connections.
fn describe(pod: &Pod, gate: &StartupGate, tests: &Tests) -> String {
    let Some(loaded) = pod.loaded() else {
        let config = pod.config.borrow();
        let problems: Vec<_> = config.problems.iter().map(describe_problem).collect();
        if problems.is_empty() {
            return "there is no configuration yet".to_owned();
        }
        return format!("there is no configuration yet: {}", problems.join("; "));
    };

    if let Some(connection) = unverified_connections(&loaded, tests).next() {
        let result = match tests.get(&connection.id()) {
            None => "its test has not finished".to_owned(),
            Some(test) => match &test.error {
                Some(problem) => describe_problem(problem),
                // Without a Secret the agent can test only the address, which verifies nothing.
                None => "the pod lacks one of its Secrets".to_owned(),
            },
        };
        let role = &connection.role;
        return format!("the Redis connection of role {role} is not verified: {result}");
    }

    if let Some(copy) = pod.awaited_copy() {
        return format!("the keys of role {} are not copied yet", copy.role);
    }

    if let Err(unknown_revision) = StartupPlan::new(&loaded.file, &pod.identity.environment) {
        return unknown_revision.to_string();
    }

    let tasks = describe_unfinished_tasks(pod, gate);
    if pod.awaits_preload() {
        return format!("the preload has not reported; unfinished startup tasks: {tasks}");
    }
    let app = pod.app.borrow();
    if app.healthy {
        return format!("startup tasks are not done: {tasks}");
    }
    let error = app.message.as_deref().unwrap_or("no check has finished");
    format!("the app is not healthy ({error}), and startup tasks are not done: {tasks}")
}

fn describe_problem(problem: &Problem) -> String {
    match &problem.path {
        Some(path) => format!("{path}: {}", problem.message.as_str()),
        None => problem.message.to_string(),
    }
}

fn describe_unfinished_tasks(pod: &Pod, gate: &StartupGate) -> String {
    let tasks: Vec<_> = gate
        .tasks(pod.time())
        .into_iter()
        .filter(|task| task.state != StartupState::Done)
        .map(|task| {
            format!(
                "{} is {:?} ({})",
                task.name,
                task.state,
                task.message.as_str()
            )
        })
        .collect();
    tasks.join("; ")
}
