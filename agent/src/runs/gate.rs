//! Keeps the pod unready until its startup tasks are done.
//!
//! A pod must get no requests before, for example, the migration of its revision has succeeded, even if another pod
//! runs it. This task executes the decisions of [`cabloy_engine::gate`]: it calls the app for the tasks that run once
//! per pod, and polls the ledger for the others. The gate also waits for the report of the preload.

mod closed_reason;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use cabloy_engine::core::CallRequest;
use cabloy_engine::gate::StartupGate;
use cabloy_engine::record_id::RecordId;
use cabloy_engine::runs::{Outcome, elapsed};
use cabloy_engine::startup::Capabilities;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::BootState;
use jiff::Timestamp;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tracing::Instrument as _;

use self::closed_reason::ClosedReason;
use crate::app::health::takes_calls;
use crate::config::files::{LoadedConfig, concerns_agent_file};
use crate::config::reload::ConfigState;
use crate::log::OrLog as _;
use crate::pod::connection_gate::{Tests, awaits_verification};
use crate::pod::{Identity, Pod};
use crate::runs::Runs;
use crate::runs::calls;
use crate::runs::targets::dispatch;

/// Interval between polls of the ledger while tasks of the pod's revision are not known to be done.
const LEDGER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum sleep if there is nothing to poll.
const MAX_SLEEP: Duration = Duration::from_mins(1);

/// Timeout after which a pod without any configuration becomes ready. Without configuration, it cannot know any startup
/// tasks.
const CONFIG_TIMEOUT: Duration = Duration::from_secs(30);

/// File in the state folder that exists once the gate is open. It lives as long as the pod, so the gate stays open
/// after a restart of the agent.
pub const GATE_FILE: &str = "ready";

/// Finished attempt at a task that runs once per pod.
struct FinishedCall {
    id: String,
    nonce: String,
    /// `None` if there was no response before the deadline.
    outcome: Option<Outcome>,
}

/// Runs the gate forever.
pub(crate) async fn watch_gate(
    runs: Arc<Runs>,
    mut tests: watch::Receiver<Tests>,
    gate_file: Option<PathBuf>,
) {
    let mut config = runs.pod.config.clone();
    let mut app = runs.pod.app.clone();
    let mut processes = runs.pod.processes.subscribe();
    let mut done = runs.startups.finished.subscribe();
    let mut elector = runs.pod.elector.subscribe();
    let mut passed_moves = runs.pod.passed_moves.subscribe();
    let mut startup_runs = runs.startups.runs.subscribe();
    let Identity {
        environment, elect, ..
    } = runs.pod.identity.clone();
    let mut gate = StartupGate::new(runs.member(), environment);
    let mut calls = JoinSet::new();
    let mut last_read = None;
    let mut closed_reason = ClosedReason::default();
    if gate_file.as_ref().is_some_and(|file| file.exists()) {
        gate.open();
        runs.pod.gate.send_replace(true);
    }
    let config_due = Instant::now() + CONFIG_TIMEOUT;

    loop {
        gate.mark_done(done.borrow_and_update().iter().cloned());
        if startup_runs.has_changed().unwrap_or_default() {
            gate.copy_runs(startup_runs.borrow_and_update().values());
        }

        if let Some(created) = runs.startups.pod_age.known_creation() {
            gate.set_pod_created(created);
        }

        let (loaded, is_missing) = {
            let config = config.borrow_and_update();
            (config.loaded.clone(), lacks_config(&config))
        };
        if is_missing && Instant::now() >= config_due && !gate.is_open() {
            tracing::warn!(
                "there is no usable configuration, so the pod becomes ready without startup tasks"
            );
            gate.open();
        }

        app.mark_unchanged();
        processes.mark_unchanged();
        let runner_changed = runs.pod.commands.changed();
        let capabilities = publish_capabilities(&runs);

        // Waiting for Redis holds back the startup tasks too, but never closes an open gate.
        if let Some(loaded) = loaded
            && (gate.is_open() || !awaits_redis(&runs.pod, &loaded, &tests))
        {
            for request in gate.step(&loaded.file, capabilities, runs.pod.time()) {
                start_call(&runs, Arc::clone(&loaded), request, &mut calls);
            }
        }

        elector.mark_unchanged();
        let now = runs.pod.time();
        gate.watch(&mut runs.heartbeats.lock(), now);
        for (task, ending, row) in gate.take_routeless_tasks(now) {
            calls::report_startup(&runs, &task, &ending, row);
        }
        publish_state(&runs, &gate, elect, now, gate_file.as_deref());
        closed_reason.log_change(&runs.pod, &gate, &tests);

        let pause = gate
            .wake(now)
            .map_or(MAX_SLEEP, |at| elapsed(now, at).min(MAX_SLEEP));
        let ids = gate.runs_to_read(now);
        let ledger = if ids.is_empty() {
            None
        } else {
            runs.pod.ledger()
        };
        let read_at = last_read.map_or_else(Instant::now, |at| at + LEDGER_POLL_INTERVAL);
        let read = async {
            let Some(ledger) = ledger else {
                return std::future::pending().await;
            };
            tokio::time::sleep_until(read_at).await;
            let records = ledger.read_confirmed(ids.clone()).await;
            (ids, records)
        };
        tokio::select! {
            Ok(()) = config.changed() => {}
            Ok(()) = app.changed() => {}
            Ok(()) = processes.changed() => {}
            () = runner_changed => {}
            Ok(()) = done.changed() => {}
            Ok(()) = tests.changed() => {}
            Ok(()) = passed_moves.changed() => {}
            Ok(()) = elector.changed() => {}
            // `changed` marks the runs as seen, but the top of the loop must still copy them.
            Ok(()) = startup_runs.changed() => startup_runs.mark_changed(),
            Some(Ok(call)) = calls.join_next() => finish_call(&runs, &mut gate, call),
            (ids, records) = read => {
                last_read = Some(Instant::now());
                // If the read failed, the gate tries again later.
                if let Some(records) = records.or_log("read the startup tasks from the ledger") {
                    gate.set_pod_created(runs.startups.pod_age.creation(runs.pod.time()));
                    gate.read(&ids, &records, now);
                }
            }
            () = tokio::time::sleep(pause) => {}
            () = tokio::time::sleep_until(config_due), if is_missing && !gate.is_open() => {}
        }
    }
}

/// Returns whether the app has a Redis server that is not verified, or that still lacks its keys.
fn awaits_redis(pod: &Pod, loaded: &LoadedConfig, tests: &watch::Receiver<Tests>) -> bool {
    awaits_verification(loaded, &tests.borrow()) || pod.awaited_copy().is_some()
}

/// Returns what this pod can run now, and wakes those who wait for a change of that.
fn publish_capabilities(runs: &Runs) -> Capabilities {
    let capabilities = observe_capabilities(&runs.pod);
    runs.startups
        .capabilities
        .send_if_modified(|before| std::mem::replace(before, capabilities) != capabilities);
    capabilities
}

fn observe_capabilities(pod: &Pod) -> Capabilities {
    let app = pod.app.borrow().clone();
    let boot = pod.processes.borrow().boot_state(app.healthy);
    // Without the preload, the app would run a startup task on the servers of its image.
    let is_configured = !pod.awaits_preload();
    Capabilities {
        takes_calls: is_configured && takes_calls(&app),
        has_booted: is_configured && boot == BootState::Done,
        has_runner: pod.commands.is_connected(),
        command_slots: pod.commands.slots(),
    }
}

/// Calls the app for a task that runs once per pod. Such a call needs no claim, and the ledger has no record of it.
fn start_call(
    runs: &Arc<Runs>,
    loaded: Arc<LoadedConfig>,
    request: CallRequest,
    calls: &mut JoinSet<FinishedCall>,
) {
    tracing::info!(
        task = %request.name,
        attempt = request.attempt.number,
        "startup task of this pod started"
    );
    runs.pod.metrics.calls.inc();
    let runs = Arc::clone(runs);
    let id = request.id.clone();
    let nonce = request.attempt.nonce.clone();
    let left = elapsed(request.time, request.attempt.deadline);
    runs.traces.record_start(&id, None, request.time);
    let span = calls::run_span(&id, &request.attempt);
    let call = calls::build_call(&runs, &loaded, request, None);
    let task = async move {
        let called = dispatch::dispatch(&runs.transports(&loaded), &call, left).await;
        let at = runs.pod.time();
        let outcome = called.map(|called| Outcome {
            at,
            ..called.outcome
        });
        runs.traces
            .record_call(&call, call.time..at, outcome.as_ref());
        FinishedCall { id, nonce, outcome }
    };
    calls.spawn(task.instrument(span));
}

/// Passes the result of a call to the gate. After the last attempt, adds the run to the history and the traces.
fn finish_call(runs: &Runs, gate: &mut StartupGate, call: FinishedCall) {
    let FinishedCall { id, nonce, outcome } = call;
    let kind = outcome.as_ref().map(|outcome| outcome.kind);
    let now = runs.pod.time();
    let finished = gate.on_call_finished(&id, &nonce, outcome, now);

    match &finished {
        Some((ending, _)) if ending.has_failed() => {
            let error = ending.message.as_str();
            tracing::warn!(id, outcome = ?kind, error, "startup task of this pod finished");
        }
        _ => tracing::info!(id, outcome = ?kind, "startup task of this pod finished"),
    }

    if let Some((ending, row)) = finished {
        let task = RecordId::parse(&id).map_or(id.as_str(), |record| record.name());
        runs.record_startup(task, row);
        runs.traces.record_run(&id, None, now, &ending);
    }
}

/// Returns whether there is no usable `agent.json`, and no sign of a task that the pod must wait for. The resource may
/// have been deleted, or the file may be for newer agents.
fn lacks_config(config: &ConfigState) -> bool {
    let is_of_task = |problem: &Problem| problem.reason == ProblemKind::StartupFailed;
    config.loaded.is_none()
        && config.problems.iter().any(concerns_agent_file)
        && !config.problems.iter().any(is_of_task)
}

/// Publishes the finished tasks, the status of all tasks, the candidacy of the pod, and whether the gate is open.
fn publish_state(
    runs: &Runs,
    gate: &StartupGate,
    elect: bool,
    now: Timestamp,
    gate_file: Option<&Path>,
) {
    runs.record_finished_startup(gate.done().iter().cloned());
    if gate.may_boot() {
        runs.pod.commands.release_app();
    }
    {
        let mut board = runs.board.lock();
        board.startups = gate.tasks(now);
        for (id, pods) in gate.awaited_pods(now) {
            if pods.is_empty() {
                board.awaited_pods.remove(&id);
            } else {
                board.awaited_pods.insert(id, pods);
            }
        }
    }

    let awaits_preload = runs.pod.awaits_preload();
    if gate.is_open() && !awaits_preload {
        let was_open = runs.pod.gate.send_replace(true);
        if !was_open {
            tracing::info!("gate open");
            if let Some(file) = gate_file
                && let Err(error) = std::fs::write(file, "")
            {
                tracing::warn!(%error, "the gate will close if the agent restarts");
            }
        }
    }

    let candidacy = gate.candidacy(elect && !awaits_preload, now);
    runs.startups
        .candidacy
        .send_if_modified(|before| std::mem::replace(before, candidacy) != candidacy);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::app::signing::SigningKeys;
    use cabloy_engine::startup::RuntimeEnvironment;
    use cabloy_model::names::AGENT_FILE;
    use cabloy_model::reports::agent_status::AppStatus;
    use serde_json::json;

    /// Starts the gate of a pod with this configuration.
    async fn start(
        config: ConfigState,
        gate_file: &Path,
    ) -> (Arc<Runs>, watch::Sender<ConfigState>) {
        let identity = Identity {
            pod: "a".into(),
            uid: "u".into(),
            node: String::new(),
            environment: RuntimeEnvironment::Pod("h".into()),
            elect: true,
            workload: String::new(),
        };
        let (sender, config) = watch::channel(config);
        let pod = crate::pod::Pod::new(
            identity,
            config,
            watch::channel(AppStatus::default()).1,
            crate::pod::history::HistoryLog::default(),
            crate::circuit_breaker::CircuitBreakers::default(),
        );
        let runs = Arc::new(Runs::new(
            Arc::new(pod),
            watch::channel(SigningKeys::default()).1,
            None,
        ));
        let tests = watch::channel(Tests::default()).1;
        tokio::spawn(watch_gate(
            Arc::clone(&runs),
            tests,
            Some(gate_file.to_owned()),
        ));
        // Let the gate take its first step.
        tokio::time::sleep(Duration::from_millis(1)).await;
        (runs, sender)
    }

    fn with_problem(reason: ProblemKind, file: &str) -> ConfigState {
        ConfigState {
            problems: vec![Problem {
                reason,
                message: "".into(),
                path: Some(format!("/etc/cabloy/{file}")),
            }],
            ..ConfigState::default()
        }
    }

    /// Returns a configuration with a task that keeps the gate closed.
    fn with_task() -> ConfigState {
        let file = json!({
            "cluster": "prod/shop",
            "app": {"name": "shop", "framework": "cabloy4", "port": 7002, "health": {"tcp": {}}},
            "election": {"ttlMs": 10_000},
            "startups": [{
                "name": "migrate", "run": "OncePerRevision", "gate": "Ready", "timeoutMs": 1_000,
                "retry": {"limit": 1, "initialDelayMs": 1, "factor": 1.0, "maxDelayMs": 1},
                "target": {"http": {"path": "/", "method": "POST"}},
            }],
            "revisions": {"h": {"startups": {"migrate": "r"}}},
        });
        ConfigState {
            loaded: Some(Arc::new(LoadedConfig::from_file(
                serde_json::from_value(file).unwrap(),
            ))),
            ..ConfigState::default()
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_pod_without_any_configuration_is_ready_after_30_s() {
        let dir = tempfile::tempdir().unwrap();
        let start = async |reason: ProblemKind, file: &str| {
            let gate_file = dir.path().join(format!("{reason} {file}"));
            start(with_problem(reason, file), &gate_file).await
        };
        let (runs, _config) = start(ProblemKind::MissingFile, AGENT_FILE).await;
        let (newer, _newer_config) = start(ProblemKind::InvalidFile, AGENT_FILE).await;
        let (other, _other_config) = start(ProblemKind::MissingFile, "client.json").await;
        let mut with_task = with_problem(ProblemKind::InvalidFile, AGENT_FILE);
        let task = with_problem(ProblemKind::StartupFailed, "startups");
        with_task.problems.extend(task.problems);
        let (waiting, _waiting_config) = self::start(with_task, &dir.path().join("task")).await;
        tokio::time::sleep(Duration::from_secs(29)).await;
        assert!(!runs.pod.is_ready(), "the files may still come");
        tokio::time::sleep(Duration::from_secs(2)).await;
        assert!(runs.pod.is_ready() && newer.pod.is_ready());
        assert!(
            !other.pod.is_ready(),
            "it has files, and they are not complete"
        );
        assert!(!waiting.pod.is_ready(), "its file names a migration");
    }

    #[tokio::test(start_paused = true)]
    async fn an_opened_gate_stays_open_when_the_agent_starts_again() {
        let dir = tempfile::tempdir().unwrap();
        let gate_file = dir.path().join(GATE_FILE);
        let (runs, _config) = start(with_task(), &gate_file).await;
        assert!(!runs.pod.is_ready() && !gate_file.exists());
        runs.record_finished_startup(["u/migrate/r".to_owned()]);
        tokio::time::sleep(Duration::from_millis(1)).await;
        assert!(runs.pod.is_ready() && gate_file.exists());

        let (next, _config) = start(with_task(), &gate_file).await;
        assert!(
            next.pod.is_ready(),
            "though it does not know that the task is done"
        );
    }
}
