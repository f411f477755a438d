//! Repeats the warm-up of the gate for later processes of the app.
//!
//! The gate warms the app up once per pod. After a restart of the container or of a process, its tenants are cold
//! again, and their jobs would wait. This task notices such a process by the health check.

use std::sync::Arc;
use std::time::Duration;

use cabloy_engine::record_id::RecordId;
use cabloy_engine::runs::{Outcome, OutcomeKind};
use cabloy_model::enums::StartupRun;
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::files::agent_config::target::{Target, WarmUpTarget};
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};

use crate::app::warm_up::{WarmWorkers, warm_up};
use crate::app::{AppClient, Worker, outcome_now};
use crate::runs::Runs;

/// Timeout of one round. A tenant runs its migrations when it starts for the first time.
const ROUND_TIMEOUT: Duration = Duration::from_mins(5);

/// Minimum delay between two rounds.
const RETRY_DELAY: Duration = Duration::from_secs(10);

/// Returns the warm-up in the configuration, with the ID of its startup task.
fn warm_up_target(file: &AgentFile) -> Option<(String, &WarmUpTarget)> {
    for startup in &file.startups {
        if let Target::WarmUp(target) = &startup.target
            && startup.run == StartupRun::OncePerPod
        {
            return Some((RecordId::PodStartup(&startup.name).to_string(), target));
        }
    }
    None
}

/// Repeats the warm-up of the gate when a process or a tenant is cold. `seen` is the worker process that
/// answered the last health check.
pub async fn keep_warm(runs: Arc<Runs>, mut seen: watch::Receiver<Option<Worker>>) {
    let mut config = runs.pod.config.clone();
    let mut app = runs.pod.app.clone();
    let mut done = runs.startups.finished.subscribe();
    let mut warm: Option<WarmWorkers> = None;
    let mut not_before = Instant::now();
    loop {
        let loaded = config.borrow_and_update().loaded.clone();
        let healthy = app.borrow_and_update().healthy;
        let worker = seen.borrow_and_update().clone();
        let finished_tasks = done.borrow_and_update().clone();

        // After a failure, the app may have new processes, and they may not identify themselves. So the result is no
        // longer valid.
        if !healthy {
            warm = None;
        }

        // The first warm-up is the gate's, so this task waits until that one has finished.
        let mut cold = None;
        if healthy
            && let Some(loaded) = &loaded
            && let Some((task_id, target)) = warm_up_target(&loaded.file)
            && finished_tasks.contains(&task_id)
        {
            let is_warm = warm
                .as_ref()
                .is_some_and(|warm| warm.covers(&target.tenants, worker.as_ref()));
            if !is_warm {
                cold = Some((AppClient::new(&loaded.file.app), target));
            }
        }

        match cold {
            Some((app, target)) if not_before <= Instant::now() => {
                tracing::debug!(
                    "a process or a tenant of the app may be cold, so the warm-up repeats"
                );
                let round = warm_up_in_time(&app, target).await;
                runs.board.lock().warm_up_problem = problem_of(&round);
                warm = round.ok();
                not_before = Instant::now() + RETRY_DELAY;
            }
            cold => tokio::select! {
                Ok(()) = config.changed() => {}
                Ok(()) = app.changed() => {}
                Ok(()) = seen.changed() => {}
                Ok(()) = done.changed() => {}
                () = sleep_until(not_before), if cold.is_some() => {}
            },
        }
    }
}

async fn warm_up_in_time(app: &AppClient, target: &WarmUpTarget) -> Result<WarmWorkers, Outcome> {
    match timeout(ROUND_TIMEOUT, warm_up(app, target)).await {
        Ok(round) => round,
        Err(_elapsed) => Err(outcome_now(
            OutcomeKind::Failed,
            "Timeout",
            "the warm-up did not finish in time",
        )),
    }
}

/// Returns the problem to report after a round.
fn problem_of(round: &Result<WarmWorkers, Outcome>) -> Option<Problem> {
    let problem = |reason: ProblemKind, message: Message| Problem {
        reason,
        message,
        path: None,
    };
    match round {
        Err(outcome) => Some(problem(ProblemKind::NotWarm, outcome.describe())),
        Ok(warm) if warm.locked.is_empty() => None,
        Ok(warm) => {
            let names: Vec<_> = warm
                .locked
                .iter()
                .map(|tenant| {
                    if tenant.is_empty() {
                        "the default tenant"
                    } else {
                        tenant
                    }
                })
                .collect();
            let message = message![
                "the app answers 423 for these tenants: ",
                Message::tenant(names.join(", ")),
                ". They are disabled, or not in its configuration, so their jobs wait"
            ];
            Some(problem(ProblemKind::InstanceLocked, message))
        }
    }
}
