//! Probes of the agent's container. `crates/engine/src/gate.rs` decides when a pod is ready.
//!
//! There is no startup probe: the agent listens after milliseconds, and a probe would delay the app by a second.

use cabloy_model::names::AGENT_CONTAINER;
use serde_json::{Value, json};

/// Returns the probe that restarts an agent without an answer.
pub(super) fn liveness() -> Value {
    json!({ "httpGet": get("/healthz"), "periodSeconds": 10, "timeoutSeconds": 3 })
}

/// Returns the probe that decides whether the pod gets requests.
pub(super) fn readiness() -> Value {
    json!({ "httpGet": get("/readyz"), "periodSeconds": 1, "timeoutSeconds": 3 })
}

fn get(path: &str) -> Value {
    json!({ "path": path, "port": AGENT_CONTAINER })
}
