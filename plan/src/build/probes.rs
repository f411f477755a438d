//! Probes of the agent's container. `engine/src/gate.rs` decides when a pod is ready.

use cabloy_crds::names::AGENT_CONTAINER;
use serde_json::{Value, json};

/// Returns the probe that waits until the agent has started.
pub(super) fn startup() -> Value {
    json!({ "httpGet": get("/healthz"), "periodSeconds": 1, "failureThreshold": 60 })
}

/// Returns the probe that restarts an agent without an answer.
pub(super) fn liveness() -> Value {
    json!({ "httpGet": get("/healthz"), "periodSeconds": 10, "timeoutSeconds": 3 })
}

/// Returns the probe that decides whether the pod gets requests.
pub(super) fn readiness() -> Value {
    json!({ "httpGet": get("/readyz"), "periodSeconds": 2, "timeoutSeconds": 3 })
}

fn get(path: &str) -> Value {
    json!({ "path": path, "port": AGENT_CONTAINER })
}
