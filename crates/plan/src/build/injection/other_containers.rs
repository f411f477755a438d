//! Makes the further containers with the app's image wait for the migrations, such as a worker beside a web server.
//!
//! These containers get neither the preload nor the Redis configuration. They mount the boot `ConfigMap` through a
//! volume of their own, because a mount of the boot volume identifies the app's container.

use serde_json::Value;

use super::commands::startup_probe;
use crate::injected_fields::InjectedFields;
use crate::json::items_of;
use crate::workload::{LiveWorkload, has_name};

/// A further container that waits.
pub(super) struct WaitingContainer {
    pub name: String,
    /// Startup probe that keeps the liveness probe from restarting the container while it waits.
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
        // A container that waits already keeps waiting, even with another image. A user may set the images of the
        // containers one after the other, and changing the injected fields in between would add rollouts.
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
