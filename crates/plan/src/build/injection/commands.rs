//! Prepares a pod for commands: the list of them, and a startup probe under which a migration can finish.
//!
//! While a migration runs, the app has not started and answers no probe. A restart would kill the migration, and most
//! tools then leave their lock behind.

use cabloy_model::files::agent_config::commands::CommandsFile;
use cabloy_model::names::{AGENT_PORT, STARTED_PATH};
use serde_json::{Value, json};

use crate::build::Blocked;
use crate::validate::ValidatedCluster;

/// Time that a pod needs besides the migrations themselves: to claim them, and to start the app.
const OVERHEAD_SECONDS: i64 = 30;

/// Defaults of Kubernetes.
const DEFAULT_PERIOD: i64 = 10;
const DEFAULT_FAILURE_THRESHOLD: i64 = 3;

/// What the app's container gets for its commands.
pub(super) struct Commands {
    pub file: CommandsFile,
    /// Startup probe to add. Kubelet starts the liveness probe only after the startup probe has succeeded.
    pub startup_probe: Option<Value>,
}

/// Returns `None` if the resource has no command. `container` is as its owner has written it.
pub(super) fn plan(
    validated: &ValidatedCluster,
    container: &Value,
    pause_seconds: i64,
    grace_seconds: i64,
) -> Result<Option<Commands>, Blocked> {
    let mut file = CommandsFile {
        pause_seconds,
        grace_seconds,
        ..CommandsFile::new(&validated.schedules, &validated.startups)
    };
    if file.commands.is_empty() {
        return Ok(None);
    }

    let own_probe = &container["startupProbe"];
    let holds_app = !file.before_boot.is_empty();
    if holds_app && own_probe.is_object() {
        file.startup_seconds = Some(checked_time(own_probe, validated)?);
    }
    let startup_probe = startup_probe(container, "delay").filter(|_| holds_app);
    Ok(Some(Commands {
        file,
        startup_probe,
    }))
}

/// Returns a startup probe that delays the container's liveness probe until the migrations are done. Returns `None` if
/// the container has no liveness probe, or has its own startup probe.
///
/// The query `parameter` passes the liveness probe's `initialDelaySeconds` to the agent, which grants the container
/// that time after the migrations.
pub(super) fn startup_probe(container: &Value, parameter: &str) -> Option<Value> {
    let liveness = &container["livenessProbe"];
    let delay = liveness["initialDelaySeconds"].as_i64().unwrap_or_default();
    (liveness.is_object() && !container["startupProbe"].is_object()).then(|| {
        let path = format!("{STARTED_PATH}?{parameter}={delay}");
        json!({
            "httpGet": { "path": path, "port": AGENT_PORT },
            "periodSeconds": 1,
            "failureThreshold": i32::MAX,
        })
    })
}

/// Returns the seconds after which the user's startup probe restarts the container. Fails unless one attempt at each
/// task fits into that time. The runner starts a further attempt only if it fits too.
fn checked_time(probe: &Value, validated: &ValidatedCluster) -> Result<i64, Blocked> {
    let delay = probe["initialDelaySeconds"].as_i64().unwrap_or_default();
    let period = probe["periodSeconds"]
        .as_i64()
        .unwrap_or(DEFAULT_PERIOD)
        .max(1);
    let failures = probe["failureThreshold"]
        .as_i64()
        .unwrap_or(DEFAULT_FAILURE_THRESHOLD);
    // The first probe runs right after the delay, so there is one period fewer than failures.
    let seconds = delay + period * (failures - 1);

    let timeouts_ms: u64 = validated
        .startups
        .iter()
        .filter(|task| task.target.runs_before_boot())
        .map(|task| task.timeout_ms)
        .sum();
    let needed = timeouts_ms.div_ceil(1_000).cast_signed() + OVERHEAD_SECONDS;
    if seconds >= needed {
        return Ok(seconds);
    }
    Err(Blocked::StartupProbeTooShort {
        seconds,
        needed,
        failure_threshold: (needed - delay + period - 1) / period + 1,
    })
}
