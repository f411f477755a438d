//! Reports a pod whose app has not loaded the preload. No I/O.
//!
//! Such an app passes its health check, so nothing else would say why its pod is not ready.

use std::time::Duration;

use cabloy_model::message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::AgentStatus;

use super::missing_runner::KEEP_THE_VARIABLE;
use super::problems::problem;

/// Time in which the preload of a busy app finds an agent that has just started.
const REPORT_TIME: Duration = Duration::from_secs(10);

/// Adds the lack of the preload to a status. `waited` is the time for which the app could report.
pub(super) fn report(waited: Duration, status: &mut AgentStatus) {
    if status.draining || waited < REPORT_TIME {
        return;
    }
    if status.app.healthy {
        let effect = if status.ready {
            "it serves with its own Redis settings"
        } else {
            "its pod does not become ready"
        };
        let message =
            format!("the app has started without the preload, so {effect}: {KEEP_THE_VARIABLE}");
        let cause = problem(ProblemKind::PreloadMissing, message, None);
        status.problems.insert(0, cause);
    } else if !status.ready {
        // The container may not have started yet. But a worker without a port looks the same,
        // because only its preload can show that it runs.
        for problem in &mut status.problems {
            if problem.reason == ProblemKind::AppUnhealthy {
                problem.message = message![
                    &problem.message,
                    "; the preload has not reported either, so an app that runs has started \
                     without it: {KEEP_THE_VARIABLE}"
                ];
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_app_that_answers_proves_that_the_preload_is_missing() {
        let missing = ProblemKind::PreloadMissing;
        let unhealthy = ProblemKind::AppUnhealthy;
        for (seconds, is_healthy, is_ready, expected) in [
            (9, true, false, None),
            (10, true, false, Some((missing, "does not become ready"))),
            (10, true, true, Some((missing, "its own Redis settings"))),
            (10, false, false, Some((unhealthy, "closed; the preload"))),
            (10, false, true, None),
        ] {
            let mut status = AgentStatus {
                ready: is_ready,
                ..AgentStatus::default()
            };
            status.app.healthy = is_healthy;
            if !is_healthy {
                let closed = problem(unhealthy, "closed".to_owned(), None);
                status.problems.push(closed);
            }
            report(Duration::from_secs(seconds), &mut status);

            let advised = status
                .problems
                .iter()
                .find(|problem| problem.message.as_str().contains("NODE_OPTIONS"));
            let kind = advised.map(|problem| problem.reason);
            assert_eq!(kind, expected.map(|(kind, _)| kind), "{status:?}");
            if let Some((problem, (_, words))) = advised.zip(expected) {
                assert!(problem.message.as_str().contains(words), "{problem:?}");
            }
        }
    }
}
