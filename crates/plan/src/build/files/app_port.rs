//! Decides on which port the agents call the app.
//!
//! If the resource has no `app.port`, each revision gets the port that [`port_detection`] finds in its manifest. The
//! agents of a running app must not lose it, so an unclear manifest keeps the port of the last revision.

use std::collections::BTreeMap;

use cabloy_model::files::agent_config::UnprobedPort;
use cabloy_model::names::DEFAULT_APP_PORT;

use crate::{
    containers,
    observed::ObservedState,
    port_detection,
    validate::{ValidatedCluster, Workload},
    workload::{LiveWorkload, WorkloadRef},
};

/// Returns whether the manifests decide the port.
///
/// They do not if the resource has `app.port`. Nor do they if the agents already call the default port 7002 in existing
/// revisions, and no revision has a port from its manifest. Such an app may really listen on 7002, whatever its
/// manifest says.
pub(crate) fn follows_manifests(validated: &ValidatedCluster, observed: &ObservedState) -> bool {
    let keeps_port = observed.agent_file.as_ref().is_some_and(|file| {
        let mut revisions = file.revisions.values().peekable();
        file.app.port == DEFAULT_APP_PORT
            && revisions.peek().is_some()
            && revisions.all(|revision| revision.port.is_none())
    });
    validated.spec.app.port.is_none() && !keeps_port
}

/// Returns the port of a workload's current revision, if its manifest decides that.
///
/// If the manifest is unclear, the port stays that of the last revision.
pub(crate) fn port(
    validated: &ValidatedCluster,
    workload: &Workload,
    live: &LiveWorkload,
    observed: &ObservedState,
) -> Option<u16> {
    let app = &validated.spec.app;
    let container = containers::of_app(live, workload.container.as_deref(), app)?;
    if !follows_manifests(validated, observed) {
        return None;
    }

    // If it is unclear which container runs the app, do not take the port of the guessed one. It may be a proxy, which
    // would answer in place of the app.
    if container.is_evident
        && let Some(port) = port_detection::of_container(app, container.manifest)
    {
        return Some(port);
    }

    let last = observed
        .revisions
        .iter()
        .rev()
        .filter(|revision| revision.owner == live.uid())
        .find_map(|revision| {
            observed
                .agent_file
                .as_ref()?
                .revisions
                .get(&revision.hash)?
                .port
        });
    Some(last.unwrap_or(app.port()))
}

/// Returns the port for agents whose revision has none of its own.
pub(super) fn common_port(validated: &ValidatedCluster, observed: &ObservedState) -> u16 {
    if validated.spec.app.port.is_none() && !follows_manifests(validated, observed) {
        return DEFAULT_APP_PORT;
    }
    let first = validated.workloads.iter().find_map(|workload| {
        port(
            validated,
            workload,
            observed.live(&workload.reference)?,
            observed,
        )
    });
    first.unwrap_or(validated.app.port)
}

/// Returns the workloads in which no probe needs the app's port.
pub(super) fn unprobed_ports(
    validated: &ValidatedCluster,
    observed: &ObservedState,
) -> BTreeMap<String, UnprobedPort> {
    let common = common_port(validated, observed);
    let unprobed = |workload: &Workload| {
        let live = observed.live(&workload.reference)?;
        let app = containers::of_app(live, workload.container.as_deref(), &validated.spec.app)?;
        let port = port(validated, workload, live, observed).unwrap_or(common);
        let unprobed = port_detection::unprobed(app.manifest, port)?;
        Some((workload.reference.name.clone(), unprobed))
    };
    validated.workloads.iter().filter_map(unprobed).collect()
}

/// Workload whose manifest contradicts `app.port`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UndeclaredPort {
    /// Kind and name of the workload.
    pub workload: WorkloadRef,
    /// Value of `app.port`.
    pub port: u16,
    /// Ports that the app's container declares.
    pub declared: Vec<u16>,
}

/// Returns the workloads whose container declares ports, and names `app.port` nowhere.
#[must_use]
pub fn undeclared_ports(
    validated: &ValidatedCluster,
    observed: &ObservedState,
) -> Vec<UndeclaredPort> {
    let app = &validated.spec.app;
    if app.port.is_none() || validated.agent.is_none() {
        return Vec::new();
    }
    let undeclared = |workload: &Workload| {
        let live = observed.live(&workload.reference)?;
        let container = containers::of_app(live, workload.container.as_deref(), app)?;
        Some(UndeclaredPort {
            workload: workload.reference.clone(),
            port: app.port(),
            declared: port_detection::declared_instead(container.manifest, app.port())?,
        })
    };
    validated.workloads.iter().filter_map(undeclared).collect()
}

/// Returns whether a container beside the app declares this port. If the agent used it as its fallback port, that
/// container would get the calls while the app starts.
pub(super) fn is_port_of_other_container(
    port: u16,
    validated: &ValidatedCluster,
    observed: &ObservedState,
) -> bool {
    let others = validated.workloads.iter().filter_map(|workload| {
        let live = observed.live(&workload.reference)?;
        let app = containers::of_app(live, workload.container.as_deref(), &validated.spec.app)?;
        let all = live.0["spec"]["template"]["spec"]["containers"].as_array()?;
        Some(
            all.iter()
                .filter(move |container| container["name"] != app.name),
        )
    });
    others
        .flatten()
        .flat_map(port_detection::declared)
        .any(|(declared, _)| declared == port)
}
