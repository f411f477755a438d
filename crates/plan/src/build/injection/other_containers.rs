//! Makes the further containers with the app's image wait for the migrations, as a worker beside a web server must.
//!
//! They get nothing else. Their volume and folder have names of their own, because the boot volume marks the app.

use serde_json::Value;

use super::commands::startup_probe;
use crate::injected_fields::InjectedFields;
use crate::json::items_of;
use crate::workload::{LiveWorkload, has_name};

/// A further container that waits.
pub(super) struct WaitingContainer {
    pub name: String,
    /// Keeps its liveness probe from ending the wait.
    pub startup_probe: Option<Value>,
}

/// Returns the containers of `manifest` that can wait, beside the `app`.
pub(super) fn select(
    manifest: &LiveWorkload,
    app: &Value,
    stored: Option<&InjectedFields>,
) -> Vec<WaitingContainer> {
    let select = |container: &Value| {
        let name = container["name"].as_str()?;
        // A user may set the images one after the other, and that must not add rollouts.
        let runs_app_code =
            container["image"] == app["image"] || stored.is_some_and(|fields| fields.holds(name));
        let has_own_flags =
            items_of(&container["env"]).any(|variable| has_name(variable, "NODE_OPTIONS"));
        (app["name"] != name && runs_app_code && !has_own_flags).then(|| WaitingContainer {
            name: name.to_owned(),
            startup_probe: startup_probe(container, "fullDelay"),
        })
    };
    manifest.containers().iter().filter_map(select).collect()
}
