//! Injects the Redis configuration and the agent into a workload.
//!
//! The injected fields are rendered from the resource and the workload. The boot `ConfigMap` that the pod template
//! names stores them. [`pod_restarts`] decides whether a workload keeps the stored fields, or gets new ones.

mod agent_resources;
mod agent_sidecar;
mod agent_update;
mod commands;
mod conflicts;
mod hints;
mod open_migration;
mod other_containers;
mod password_changes;
mod pod_restarts;
mod pod_template;
mod pre_stop;
mod probes;

use std::collections::BTreeSet;

pub use self::agent_resources::is_quota_used_up;
pub use self::agent_update::agent_update_advice;
pub use self::open_migration::OpenMigration;
use self::{
    conflicts::{check_conflicts, injectable_workload},
    hints::hints,
    pod_restarts::Decision,
    pod_template::Target,
};

use cabloy_crds::resource::OnRedisChange;
use cabloy_model::object_names::{CLAIMED_BY, CLUSTER_LABEL, ON_DELETION, SECRETS_CHANGED_AT};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};

use super::{Blocked, BootConfig, Settings, WorkloadNotice, WorkloadPlan};
use crate::{
    containers, env_from,
    injected_fields::InjectedFields,
    observed::ObservedState,
    validate::{ValidatedCluster, Workload},
    workload::{LiveWorkload, has_name},
};

/// Plans the change of a workload. Also returns the boot `ConfigMap` if it must be written.
pub(super) fn plan(
    validated: &ValidatedCluster,
    workload: &Workload,
    boot: &BootConfig,
    former_files: &BTreeSet<String>,
    observed: &ObservedState,
    settings: &Settings,
) -> (WorkloadPlan, Option<ConfigMap>) {
    match injection(validated, workload, boot, former_files, observed, settings) {
        Ok(planned) => planned,
        Err(blocked) => (WorkloadPlan::Skip(blocked), None),
    }
}

fn injection(
    validated: &ValidatedCluster,
    workload: &Workload,
    boot: &BootConfig,
    former_files: &BTreeSet<String>,
    observed: &ObservedState,
    settings: &Settings,
) -> Result<(WorkloadPlan, Option<ConfigMap>), Blocked> {
    let live = injectable_workload(workload, observed)?;
    let current = live.boot().and_then(|name| observed.config_maps.get(name));
    let injected = InjectedFields::of(live, current);

    // The workload as its owner has written it.
    let mut manifest = live.clone();
    if let Some(injected) = &injected {
        injected.remove_from(&mut manifest.0);
    }

    let mut notes = Vec::new();
    let container_name = app_container(validated, workload, live, &mut notes)?;
    let container = manifest
        .containers()
        .iter()
        .find(|container| has_name(container, container_name))
        .map_or(Value::Null, Value::clone);
    let recorded = injected
        .as_ref()
        .map(|fields| &fields.0["metadata"]["annotations"]);
    let last_change = live
        .secrets_changed_at()
        .or_else(|| recorded?[SECRETS_CHANGED_AT].as_str());
    let pre_stop = pre_stop::seconds(validated.pause, &manifest, &container, &mut notes);
    let commands = commands::plan(
        validated,
        &container,
        pre_stop.unwrap_or_default(),
        manifest.grace_period(),
    )?;
    let holds_app = commands
        .as_ref()
        .is_some_and(|commands| !commands.file.before_boot.is_empty());
    let mut target = Target {
        waiting: if holds_app {
            other_containers::select(&manifest, &container, injected.as_ref())
        } else {
            Vec::new()
        },
        with_env_flags: env_from::containers_with_flags(live, injected.as_ref(), observed),
        validated,
        workload,
        settings,
        container: container_name,
        runs_as_root: manifest.run_as_user() == Some(0),
        seccomp_profile: container.pointer("/securityContext/seccompProfile"),
        pre_stop,
        commands,
        secrets_changed_at: secrets_changed_at(
            validated,
            live,
            container_name,
            observed,
            &mut notes,
        )
        .or(last_change.map(str::to_owned)),
        former_files: former_files.clone(),
    };

    let Decision {
        fields,
        config_map,
        is_new,
        awaits_rollout,
        awaited_migration,
    } = pod_restarts::decide(&mut target, boot, live, current, injected, observed);
    if awaits_rollout && !notes.contains(&WorkloadNotice::RolloutPending) {
        notes.push(WorkloadNotice::RolloutPending);
    }
    notes.extend(awaited_migration.map(WorkloadNotice::AwaitsMigration));

    let mut template = manifest.0["spec"]["template"].clone();
    check_conflicts(&fields, &template, container_name)?;
    notes.extend(hints(&target, live, &container, &fields, observed));
    fields.add_to(&mut template);
    let plan = WorkloadPlan::Apply {
        patch: patch(validated, workload, live, &fields),
        template: is_new.then_some(template),
        notes,
    };
    Ok((plan, config_map))
}

/// Returns the name of the container that gets the configuration.
fn app_container<'a>(
    validated: &ValidatedCluster,
    workload: &Workload,
    live: &'a LiveWorkload,
    notes: &mut Vec<WorkloadNotice>,
) -> Result<&'a str, Blocked> {
    // Check only before the first injection. Afterwards, the user may have declared the port on purpose, for the agent.
    let gets_agent = validated.agent.is_some() && !live.is_injected();
    if gets_agent && let Some(container) = containers::with_agent_port(live) {
        return Err(Blocked::PortConflict(container.to_owned()));
    }
    let named = workload.container.as_deref();
    let app = containers::of_app(live, named, &validated.spec.app).ok_or_else(|| {
        Blocked::ContainerNotFound {
            wanted: named.unwrap_or_default().to_owned(),
            existing: names(live.containers()),
        }
    })?;
    if !app.is_evident {
        notes.push(WorkloadNotice::ContainerUnclear(app.name.to_owned()));
    }
    Ok(app.name)
}

/// Renders the server-side apply that adds the fields to a workload.
fn patch(
    validated: &ValidatedCluster,
    workload: &Workload,
    live: &LiveWorkload,
    fields: &InjectedFields,
) -> Value {
    let identity = &validated.identity;
    let mut metadata = json!({
        "name": workload.reference.name,
        "namespace": identity.namespace,
        // Prevents the patch from creating a workload that was deleted in the meantime.
        "uid": live.uid(),
        "labels": { CLAIMED_BY: identity.uid },
        "annotations": { CLUSTER_LABEL: identity.name },
    });
    if live.claimed_by() != Some(&identity.uid) {
        // If two resources claim a workload at the same time, only one succeeds.
        metadata["resourceVersion"] = json!(live.resource_version());
    }
    if let Some(policy) = validated.deletion_policy {
        metadata["annotations"][ON_DELETION] = json!(policy);
    }
    json!({
        "apiVersion": "apps/v1",
        "kind": workload.reference.kind.as_str(),
        "metadata": metadata,
        "spec": { "template": fields.0 },
    })
}

fn names(items: &[Value]) -> String {
    items
        .iter()
        .filter_map(|item| item["name"].as_str())
        .collect::<Vec<_>>()
        .join(", ")
}

/// Returns the time of a password change, if the pods must be rolled out for it now.
fn secrets_changed_at(
    validated: &ValidatedCluster,
    live: &LiveWorkload,
    container: &str,
    observed: &ObservedState,
    notes: &mut Vec<WorkloadNotice>,
) -> Option<String> {
    let changed = password_changes::secrets_changed_since_start(live, container, observed);
    match (validated.on_redis_change, changed) {
        (OnRedisChange::Restart, Some(since)) => {
            notes.push(if password_changes::has_new_address(observed) {
                WorkloadNotice::SecretAddressChanged
            } else {
                WorkloadNotice::SecretsChanged
            });
            Some(since.to_string())
        }
        (OnRedisChange::Manual, Some(_)) => {
            notes.push(WorkloadNotice::RolloutPending);
            None
        }
        (_, None) => None,
    }
}

#[cfg(test)]
mod tests;
