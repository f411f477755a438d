//! Finds the port of the app in the manifest of its container.

use crate::json::items_of;
use cabloy_crds::resource::app::App;
use cabloy_model::{
    files::agent_config::UnprobedPort,
    names::{AGENT_PORT, DEFAULT_APP_PORT},
};
use serde_json::Value;

/// Parts of the names of ports that do not serve the app's routes.
const OTHER_PURPOSES: [&str; 5] = ["metrics", "prom", "debug", "inspect", "grpc"];

/// Ports of the inspector of Node.js, and of the Prometheus exporter of OpenTelemetry. Both open before the app's port.
const TOOL_PORTS: [u16; 2] = [9229, 9464];

/// Returns `app.port`, or else the ports that the app's framework usually has.
pub(crate) fn usual(app: &App) -> impl Iterator<Item = u16> {
    let former_default = app.port.is_none().then_some(DEFAULT_APP_PORT);
    former_default.into_iter().chain([app.port()])
}

/// Returns the TCP ports that a container declares, with their names.
pub(crate) fn declared(container: &Value) -> impl Iterator<Item = (u16, &str)> {
    items_of(&container["ports"])
        .filter(|port| port["protocol"] != "UDP")
        .filter_map(|port| {
            Some((
                number(&port["containerPort"])?,
                port["name"].as_str().unwrap_or_default(),
            ))
        })
}

/// Returns the port of the app in this container. Returns `None` if it has several, and nothing shows which one it is.
pub(crate) fn of_container(app: &App, container: &Value) -> Option<u16> {
    if app.port.is_some() {
        return Some(app.port());
    }

    let (mut ports, others): (Vec<_>, Vec<_>) = declared(container).partition(serves_app);
    ports.retain(|(port, name)| !name.is_empty() || !TOOL_PORTS.contains(port));
    let named = |name: &str| Some(ports.iter().find(|port| port.1 == name)?.0);

    let probed = probed(container).find(|port| others.iter().all(|other| other.0 != *port));

    // The probe comes first: a declaration may be a leftover, but a probe of a wrong port would fail.
    if let Some(port) = usual(app).find(|port| probed == Some(*port)) {
        return Some(port);
    }
    let is_declared = |port: &u16| declared(container).any(|(number, _)| number == *port);
    if let Some(port) = usual(app).find(is_declared) {
        return Some(port);
    }
    if let Some(port) = from_environment(container) {
        return Some(port);
    }
    match ports[..] {
        [] => Some(probed.unwrap_or(app.port())),
        [(only, _)] => Some(only),
        _ => named("http").or(probed),
    }
}

fn serves_app((port, name): &(u16, &str)) -> bool {
    *port != AGENT_PORT && !OTHER_PURPOSES.iter().any(|purpose| name.contains(purpose))
}

/// Returns the ports that a container declares for the app, if it has some and never names `port`.
pub(crate) fn declared_instead(container: &Value, port: u16) -> Option<Vec<u16>> {
    let is_named = declared(container)
        .map(|(declared, _)| declared)
        .chain(probed(container))
        .chain(from_environment(container))
        .any(|named| named == port);
    let others: Vec<_> = declared(container)
        .filter(serves_app)
        .map(|(declared, _)| declared)
        .collect();
    (!is_named && !others.is_empty()).then_some(others)
}

/// Returns the ports to which the probes of a container connect.
fn probed(container: &Value) -> impl Iterator<Item = u16> {
    let named = |wanted: &str| Some(declared(container).find(|(_, name)| *name == wanted)?.0);
    ["readinessProbe", "startupProbe", "livenessProbe"]
        .into_iter()
        .flat_map(|probe| ["httpGet", "tcpSocket"].map(|kind| &container[probe][kind]["port"]))
        .filter_map(move |port| port.as_str().map_or_else(|| number(port), named))
}

/// Returns `None` if a probe of the container needs this port to be open.
pub(crate) fn unprobed(container: &Value, port: u16) -> Option<UnprobedPort> {
    if probed(container).any(|probed| probed == port) {
        return None;
    }
    let is_declared = declared(container).any(|(declared, _)| declared == port);
    Some(UnprobedPort { is_declared })
}

fn from_environment(container: &Value) -> Option<u16> {
    let variable = items_of(&container["env"])
        .find(|variable| variable["name"] == "SERVER_LISTEN_PORT" || variable["name"] == "PORT")?;
    variable["value"].as_str()?.parse().ok()
}

fn number(port: &Value) -> Option<u16> {
    u16::try_from(port.as_u64()?).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_probe_of_the_very_port_shows_that_the_app_must_open_it() {
        let ports = json!([{ "containerPort": 3000, "name": "http" }]);
        let probe = |port: Value| json!({ "httpGet": { "port": port } });
        for (container, is_declared) in [
            (json!({}), Some(false)),
            (json!({ "livenessProbe": probe(json!(9000)) }), Some(false)),
            (json!({ "ports": ports }), Some(true)),
            (json!({ "livenessProbe": probe(json!(3000)) }), None),
            (
                json!({ "ports": ports, "startupProbe": probe(json!("http")) }),
                None,
            ),
        ] {
            let expected = is_declared.map(|is_declared| UnprobedPort { is_declared });
            assert_eq!(unprobed(&container, 3000), expected, "{container}");
        }
    }

    #[test]
    fn a_manifest_contradicts_a_port_only_if_it_declares_others_for_the_app() {
        let ports = |port: u16, name: &str| json!([{ "containerPort": port, "name": name }]);
        let other = ports(3000, "http");
        let probe = json!({ "tcpSocket": { "port": 80 } });
        let env = json!([{ "name": "PORT", "value": "80" }]);
        for (container, expected) in [
            (json!({ "ports": other }), Some(vec![3000])),
            (json!({}), None),
            (json!({ "ports": ports(80, "http") }), None),
            (json!({ "ports": ports(9100, "metrics") }), None),
            (json!({ "ports": other, "readinessProbe": probe }), None),
            (json!({ "ports": other, "env": env }), None),
        ] {
            assert_eq!(declared_instead(&container, 80), expected, "{container}");
        }
    }

    #[test]
    fn the_port_follows_from_the_manifest() {
        let ports = |all: &[(u16, &str)]| -> Value {
            all.iter()
                .map(|(port, name)| json!({ "containerPort": port, "name": name }))
                .collect()
        };
        let probe = |port: Value| json!({ "httpGet": { "port": port } });
        let two = ports(&[(3000, "a"), (4000, "b")]);
        for (framework, container, expected) in [
            ("generic", json!({}), Some(7002)),
            ("vona", json!({}), Some(7102)),
            (
                "vona",
                json!({ "ports": ports(&[(80, "http"), (7002, "")]) }),
                Some(7002),
            ),
            (
                "vona",
                json!({ "ports": ports(&[(80, "http"), (7102, "")]) }),
                Some(7102),
            ),
            (
                "vona",
                json!({ "env": [{ "name": "SERVER_LISTEN_PORT", "value": "7002" }] }),
                Some(7002),
            ),
            (
                "generic",
                json!({ "ports": ports(&[(3000, "")]) }),
                Some(3000),
            ),
            (
                "generic",
                json!({ "ports": ports(&[(9090, "http-metrics")]), "readinessProbe": probe(json!(9090)) }),
                Some(7002),
            ),
            (
                "generic",
                json!({ "ports": ports(&[(9229, "debug"), (3000, "")]) }),
                Some(3000),
            ),
            (
                "generic",
                json!({ "ports": ports(&[(3000, "admin"), (4000, "http")]) }),
                Some(4000),
            ),
            (
                "generic",
                json!({ "ports": two, "livenessProbe": probe(json!("b")) }),
                Some(4000),
            ),
            (
                "generic",
                json!({ "readinessProbe": { "tcpSocket": { "port": 8080 } } }),
                Some(8080),
            ),
            ("generic", json!({ "ports": two }), None),
            (
                "cabloy4",
                json!({ "ports": ports(&[(80, "http")]), "readinessProbe": probe(json!(7002)) }),
                Some(7002),
            ),
            (
                "vona",
                json!({ "ports": ports(&[(7102, "")]), "livenessProbe": probe(json!(7002)) }),
                Some(7002),
            ),
            // The probe has a server of its own.
            (
                "generic",
                json!({ "ports": ports(&[(3000, "")]), "readinessProbe": probe(json!(9000)) }),
                Some(3000),
            ),
            (
                "cabloy4",
                json!({ "ports": ports(&[(9464, "")]) }),
                Some(7002),
            ),
        ] {
            let mut app: App = serde_json::from_value(json!({ "framework": framework })).unwrap();
            assert_eq!(
                of_container(&app, &container),
                expected,
                "{framework}: {container}"
            );
            app.port = Some(5000);
            assert_eq!(of_container(&app, &container), Some(5000));
        }
    }
}
