//! Reports a pod whose startup commands have no runner. No I/O.
//!
//! The script in `NODE_OPTIONS` both holds the app and starts the runner. So without a runner, the app either has not
//! waited for its migration, or waits for ever. The health check would blame the app's port for the second case.

use std::time::Duration;

use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::files::agent_config::target::Target;
use cabloy_model::message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::{AgentStatus, StartupState};
use cabloy_model::task_id::TaskId;

use super::problems::problem;
use crate::pod::command_runner::MissingRunner;

/// Time in which the app replaces a runner that has ended.
const REPLACEMENT_TIME: Duration = Duration::from_secs(15);

pub(super) const KEEP_THE_VARIABLE: &str = "if an entrypoint sets NODE_OPTIONS, let it keep the \
    present value, as in NODE_OPTIONS=\"$NODE_OPTIONS --max-old-space-size=512\"";

const NO_NODE: &str = "if the image has no Node.js, it can run no commands, so use an http target";

/// Adds the lack of the runner to a status, in place of its symptoms.
pub(super) fn report(runner: &MissingRunner, file: &AgentFile, status: &mut AgentStatus) {
    let is_command = |name: &str| {
        file.startups
            .iter()
            .any(|task| task.name == name && matches!(task.target, Target::Command(_)))
    };
    // A finished task counts too, because the next release will not wait either.
    let task = status
        .startups
        .iter()
        .filter(|task| is_command(&task.name))
        .min_by_key(|task| task.state == StartupState::Done);
    let Some(task) = task else { return };
    if status.draining || runner.duration < REPLACEMENT_TIME {
        return;
    }

    let id = TaskId::Startup(&task.name);
    let is_unfinished = task.state != StartupState::Done;
    let message = if let Some(error) = &runner.error {
        if is_unfinished {
            status
                .problems
                .retain(|problem| problem.reason != ProblemKind::AppUnhealthy);
        }
        format!("the runner of commands cannot start, so this pod cannot run {id}: {error}")
    } else if status.app.healthy {
        format!(
            "the app has started without waiting for {id}, and cannot run it, because no Node.js \
             process has loaded the operator's NODE_OPTIONS: {NO_NODE}; {KEEP_THE_VARIABLE}"
        )
    } else {
        // The container may not have started yet, or may crash. The operator adds what Kubernetes knows of that.
        for problem in &mut status.problems {
            if is_unfinished && problem.reason == ProblemKind::AppUnhealthy {
                problem.message = message!(
                    "no runner of commands has connected, so this pod cannot run {id}, and an app \
                     that has started does not wait for it: {NO_NODE}; {KEEP_THE_VARIABLE}"
                );
            }
        }
        return;
    };
    status
        .problems
        .push(problem(ProblemKind::NoRunner, message, None));
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns the problems of a pod whose runner has been missing for some seconds.
    fn problems(seconds: u64, error: Option<&str>, is_healthy: bool, state: &str) -> String {
        let file = json!({
            "cluster": "prod/shop",
            "app": {"name": "shop", "framework": "generic", "port": 1, "health": {"tcp": {}}},
            "election": {"ttlMs": 10_000},
            "startups": [{
                "name": "migrate", "run": "OncePerRevision", "gate": "Ready", "timeoutMs": 1_000,
                "retry": {"limit": 1, "initialDelayMs": 1, "factor": 1.0, "maxDelayMs": 1},
                "target": {"command": {"argv": ["knex"], "beforeBoot": true}},
            }],
        });
        let task = json!({"name": "migrate", "state": state, "attempt": 0});
        let mut status = AgentStatus {
            startups: vec![serde_json::from_value(task).unwrap()],
            ..AgentStatus::default()
        };
        status.app.healthy = is_healthy;
        if !is_healthy {
            let closed = problem(ProblemKind::AppUnhealthy, "closed port".to_owned(), None);
            status.problems.push(closed);
        }
        let runner = MissingRunner {
            duration: Duration::from_secs(seconds),
            error: error.map(Into::into),
        };
        report(&runner, &serde_json::from_value(file).unwrap(), &mut status);
        status
            .problems
            .iter()
            .map(|problem| format!("{}: {}", problem.reason, problem.message.as_str()))
            .collect::<Vec<_>>()
            .join("\n")
    }

    #[test]
    fn the_problem_says_only_what_the_agent_has_observed() {
        let has_not_waited = "NoRunner: the app has started without waiting for startup/migrate";
        let cannot_start = "NoRunner: the runner of commands cannot start, so this pod cannot run \
            startup/migrate: denied";
        for (seconds, error, is_healthy, state, start) in [
            (15, None, true, "Pending", has_not_waited),
            (15, None, true, "Done", has_not_waited),
            (15, Some("denied"), false, "Pending", cannot_start),
            (15, None, false, "Pending", "AppUnhealthy: no runner"),
            (15, None, false, "Done", "AppUnhealthy: closed port"),
            (14, None, false, "Pending", "AppUnhealthy: closed port"),
        ] {
            let problems = problems(seconds, error, is_healthy, state);
            assert!(problems.starts_with(start), "{problems}");
            assert_eq!(problems.lines().count(), 1, "{problems}");
        }
        for is_healthy in [true, false] {
            let problems = problems(15, None, is_healthy, "Pending");
            assert!(problems.contains("the image has no Node.js"), "{problems}");
        }
    }
}
