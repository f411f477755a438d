//! Finds the app among the containers of a workload.

use cabloy_crds::{names::AGENT_PORT, object_names::BOOT_VOLUME};
use serde_json::Value;

use crate::workload::{LiveWorkload, has_name};

const DEFAULT_CONTAINER: &str = "kubectl.kubernetes.io/default-container";

/// Container that gets the configuration.
pub(super) struct AppContainer<'a> {
    pub name: &'a str,
    /// Whether the resource or the manifest shows that it runs the app.
    pub is_evident: bool,
}

/// Returns the container of the app, or `None` if the one that the resource names is missing.
///
/// A container that has the configuration keeps it. So neither a new operator nor a new sidecar moves it.
pub(super) fn of_app<'a>(
    live: &'a LiveWorkload,
    named: Option<&str>,
    port: u16,
) -> Option<AppContainer<'a>> {
    let all = live.containers();
    let called = |name: &str| all.iter().find(|it| has_name(it, name));
    let (chosen, evident) = if let Some(name) = named {
        (called(name)?, called(name))
    } else {
        let annotations = &live.0["spec"]["template"]["metadata"]["annotations"];
        let evident = (all.iter().find(|it| all.len() == 1 || declares(it, port)))
            .or_else(|| called(annotations[DEFAULT_CONTAINER].as_str()?));
        let is_configured = |it: &&Value| {
            let mut mounts = it["volumeMounts"].as_array().into_iter().flatten();
            mounts.any(|it| has_name(it, BOOT_VOLUME))
        };
        let configured = all.iter().find(is_configured);
        (configured.or(evident).or(all.first())?, evident)
    };
    Some(AppContainer {
        name: chosen["name"].as_str().unwrap_or_default(),
        is_evident: evident == Some(chosen),
    })
}

/// Returns the container that declares the agent's port.
pub(super) fn with_agent_port(live: &LiveWorkload) -> Option<&str> {
    let mut all = live.containers().iter();
    all.find(|it| declares(it, AGENT_PORT))?["name"].as_str()
}

fn declares(container: &Value, port: u16) -> bool {
    let mut ports = container["ports"].as_array().into_iter().flatten();
    ports.any(|it| it["containerPort"] == port && it["protocol"] != "UDP")
}
