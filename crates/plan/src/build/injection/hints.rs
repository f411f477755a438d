//! Decides which hints the user gets about an injected workload.
//!
//! Some manifests accept the injected fields, but may then work differently than their owner expects. For example, a
//! pod loses its `Guaranteed` class. A hint reports that, and blocks nothing.

use cabloy_model::enums::{Gate, StartupRun};
use serde_json::Value;

use super::{agent_resources, pod_template::Target};
use crate::{
    boot::has_preload,
    build::{WorkloadNotice, files::app_port::follows_manifests},
    injected_fields::InjectedFields,
    json::items_of,
    observed::ObservedState,
    port_detection,
    validate::Workload,
    workload::LiveWorkload,
};

/// Returns what the user should know about a workload with these fields. `container` is that of the app, without them.
pub(super) fn hints(
    target: &Target<'_>,
    live: &LiveWorkload,
    container: &Value,
    fields: &InjectedFields,
    observed: &ObservedState,
) -> Vec<WorkloadNotice> {
    let Target {
        validated,
        workload,
        ..
    } = *target;
    let mut notes = Vec::new();
    notes.extend(emptied_list(live, observed).map(WorkloadNotice::ListEmptied));
    if let Some(agent) = fields.agent() {
        if agent_resources::breaks_guaranteed_qos(agent, &live.0["spec"]["template"]["spec"]) {
            notes.push(WorkloadNotice::NotGuaranteed);
        }
        if follows_manifests(validated, observed)
            && port_detection::of_container(&validated.spec.app, container).is_none()
        {
            notes.push(WorkloadNotice::PortUnclear);
        }
    }
    if target.node_options().is_some() {
        // A generic app has no preload, so it gets our `NODE_OPTIONS` only when the resource gets its first command.
        let gains_variable =
            !has_preload(validated.app.framework) && !has_node_options(live, target.container);
        let has_secret =
            items_of(&container["envFrom"]).any(|source| source["secretRef"].is_object());
        let may_lose_flags = !fields.appends_flags(target.container)
            && (has_secret || target.with_env_flags.contains(target.container));
        if (may_lose_flags && !fields.reports_node_options())
            || has_worker_with_own_secret(live, container, fields)
        {
            notes.push(WorkloadNotice::EnvFrom);
        } else if workload.node_options.is_empty()
            && !fields.appends_flags(target.container)
            && (gains_variable || is_first_injection(workload, live, observed))
        {
            notes.push(WorkloadNotice::ImageNodeOptions);
        }
    }
    notes.extend(of_migrations(target, live, container, fields));
    let available = target.agent_image();
    if let Some(current) = fields.agent().and_then(|agent| agent["image"].as_str())
        && current != available
    {
        notes.push(WorkloadNotice::UpdateAvailable {
            current: current.to_owned(),
            available,
        });
    }
    notes
}

/// Returns whether a further container takes variables from a Secret that the app's container does not have. Our
/// `NODE_OPTIONS` may override flags in that Secret unnoticed, because only the app's container reports overridden
/// flags.
fn has_worker_with_own_secret(live: &LiveWorkload, app: &Value, fields: &InjectedFields) -> bool {
    let is_waiting = |other: &&Value| {
        let name = other["name"].as_str().unwrap_or_default();
        fields.holds(name) && !fields.appends_flags(name)
    };
    let is_shared = |source| items_of(&app["envFrom"]).any(|of_app| of_app == source);
    live.containers()
        .iter()
        .filter(is_waiting)
        .flat_map(|other| items_of(&other["envFrom"]))
        .any(|source| source["secretRef"].is_object() && !is_shared(source))
}

/// Returns notices about exceptions to the rule that old pods serve, and new code waits, until a migration has
/// succeeded.
fn of_migrations(
    target: &Target<'_>,
    live: &LiveWorkload,
    app: &Value,
    fields: &InjectedFields,
) -> Vec<WorkloadNotice> {
    let has_migration = target
        .validated
        .startups
        .iter()
        .any(|task| task.run == StartupRun::OncePerRevision && task.gate == Gate::Ready);
    if !has_migration {
        return Vec::new();
    }

    let spec = &live.0["spec"];
    let sidecars = items_of(&spec["template"]["spec"]["initContainers"])
        .filter(|container| container["restartPolicy"] == "Always");
    let mut notes: Vec<_> = live
        .containers()
        .iter()
        .chain(sidecars)
        .filter(|other| other["image"] == app["image"] && other["name"] != app["name"])
        .filter_map(|other| other["name"].as_str())
        .filter(|name| !fields.holds(name))
        .map(|name| WorkloadNotice::ContainerNotGated(name.to_owned()))
        .collect();
    if spec["strategy"]["type"] == "Recreate" {
        notes.push(WorkloadNotice::RecreateStrategy);
    }
    notes
}

/// Returns the list that the last deploy has emptied, so that the operator had to add its items again.
fn emptied_list(live: &LiveWorkload, observed: &ObservedState) -> Option<String> {
    let revisions = observed
        .revisions
        .iter()
        .filter(|revision| revision.owner == live.uid() && revision.rollout.is_none());
    // The deploy and the operator's repair have each added a revision.
    revisions
        .rev()
        .take(2)
        .find_map(|revision| revision.emptied_list.clone())
}

fn has_node_options(live: &LiveWorkload, container: &str) -> bool {
    live.containers()
        .iter()
        .filter(|app| app["name"] == container)
        .filter_map(|app| app["env"].as_array())
        .flatten()
        .any(|variable| variable["name"] == "NODE_OPTIONS")
}

/// Returns whether the first rollout with the injected fields is still to finish.
fn is_first_injection(workload: &Workload, live: &LiveWorkload, observed: &ObservedState) -> bool {
    let injected = observed
        .revisions
        .iter()
        .filter(|revision| revision.owner == live.uid() && revision.boot.is_some());
    match injected.count() {
        0 => true,
        1 => !live.is_rolled_out(workload.reference.kind),
        _ => false,
    }
}
