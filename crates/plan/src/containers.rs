//! Finds the app among the containers of a workload.

use cabloy_crds::resource::app::App;
use cabloy_model::{names::AGENT_PORT, object_names::BOOT_VOLUME};
use serde_json::Value;

use crate::{
    json::items_of,
    port_detection::{self, declared},
    workload::{LiveWorkload, has_name},
};

const DEFAULT_CONTAINER: &str = "kubectl.kubernetes.io/default-container";

/// Container that gets the configuration.
pub(crate) struct AppContainer<'a> {
    pub name: &'a str,
    pub manifest: &'a Value,
    /// Whether the resource or the manifest shows that it runs the app.
    pub is_evident: bool,
}

/// Returns the container of the app, or `None` if the one that the resource names is missing.
///
/// A container that has the configuration keeps it. So neither a new operator nor a new sidecar moves it.
pub(crate) fn of_app<'a>(
    live: &'a LiveWorkload,
    named: Option<&str>,
    app: &App,
) -> Option<AppContainer<'a>> {
    let all = live.containers();
    let by_name = |name: &str| all.iter().find(|container| has_name(container, name));
    let default = &live.0["spec"]["template"]["metadata"]["annotations"][DEFAULT_CONTAINER];
    let evident = match (named, all) {
        (Some(name), _) => Some(by_name(name)?),
        (None, [only]) => Some(only),
        (None, _) => {
            let with_port = port_detection::usual(app)
                .find_map(|port| all.iter().find(|container| declares(container, port)));
            with_port.or_else(|| by_name(default.as_str()?))
        }
    };
    let configured = match named {
        Some(_) => None,
        None => all.iter().find(|container| is_configured(container)),
    };
    let chosen = configured.or(evident).or(all.first())?;
    Some(AppContainer {
        name: chosen["name"].as_str().unwrap_or_default(),
        manifest: chosen,
        is_evident: evident == Some(chosen),
    })
}

/// Returns the container that declares the agent's port.
pub(crate) fn with_agent_port(live: &LiveWorkload) -> Option<&str> {
    live.containers()
        .iter()
        .find(|container| declares(container, AGENT_PORT))?["name"]
        .as_str()
}

/// Returns whether a container has injected fields. A deploy may have emptied one of these lists.
fn is_configured(container: &Value) -> bool {
    let items = |list: &str| items_of(&container[list]);
    items("volumeMounts").any(|mount| has_name(mount, BOOT_VOLUME))
        || items("env").any(|variable| has_name(variable, "CABLOY_BOOT_DIR"))
}

fn declares(container: &Value, port: u16) -> bool {
    declared(container).any(|(number, _)| number == port)
}
