//! Converts what release 0.1.0-alpha.1 (format 1) has left in a cluster: finalizers, claims and files.
//!
//! No other file of this crate knows the details of that format.

use cabloy_model::{
    files::agent_config::{AgentFile, MasterSet},
    former::is_format_1,
    names::{AGENT_FILE, CLIENT_FILE, REDLOCK_ROLE},
    object_names::CLAIMED_BY,
    redis_client::RoleFile,
};
use cabloy_plan::StoredCluster;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{
    Api, Client,
    api::{ObjectMeta, Patch, PatchParams},
};
use serde_json::{Value, json};

use crate::logging;

const FINALIZER: &str = "cabloy.io/withdraw";

/// Removes the finalizer from a resource. Returns whether it is gone.
pub(crate) async fn remove_finalizer(client: &Client, resource: &ObjectMeta) -> bool {
    let all = resource.finalizers.as_deref().unwrap_or_default();
    let others: Vec<_> = all
        .iter()
        .filter(|finalizer| *finalizer != FINALIZER)
        .collect();
    if others.len() == all.len() {
        return true;
    }
    tracing::debug!("removes finalizer {FINALIZER}, which an earlier release has added");
    let namespace = resource.namespace.as_deref().unwrap_or_default();
    let api = Api::<StoredCluster>::namespaced(client.clone(), namespace);
    let patch = json!({
        "metadata": { "finalizers": others, "resourceVersion": resource.resource_version }
    });
    let name = resource.name.as_deref().unwrap_or_default();
    let removed = api
        .patch(name, &PatchParams::default(), &Patch::Merge(patch))
        .await;
    let removed =
        removed.inspect_err(|error| tracing::warn!(%error, "finalizer {FINALIZER} stays for now"));
    removed.is_ok()
}

/// Copies the claim of a watched workload to its label.
pub(crate) fn label_claim(workload: &mut ObjectMeta) {
    if let Some(uid) = workload
        .annotations
        .as_ref()
        .and_then(|annotations| annotations.get(CLAIMED_BY))
    {
        let labels = workload.labels.get_or_insert_default();
        labels.entry(CLAIMED_BY.to_owned()).or_insert(uid.clone());
    }
}

/// Adds the removal of the claim to a merge patch of a workload.
pub(crate) fn remove_claim(patch: &mut Value) {
    patch["metadata"]["annotations"][CLAIMED_BY] = Value::Null;
}

fn file<T: serde::de::DeserializeOwned>(map: &ConfigMap, name: &str) -> Option<T> {
    let parsed = serde_json::from_str(map.data.as_ref()?.get(name)?);
    if let Err(error) = &parsed {
        let error = logging::json_error(error);
        if logging::is_new((&map.metadata.uid, name, &error)) {
            let config_map = map.metadata.name.as_deref();
            tracing::warn!(config_map, file = name, error, "a file cannot be parsed");
        }
    }
    parsed.ok()
}

/// Returns whether `agent.json` in this `ConfigMap` has format 1.
pub(crate) fn has_agent_file_of_format_1(agent_map: &ConfigMap) -> bool {
    file(agent_map, AGENT_FILE).is_some_and(|json| is_format_1(&json))
}

/// Adds the masters to an `agent.json` of format 1. Its agents used those of role `redlock`, with the keys of epoch 0.
/// With any other epoch, old and new agents would both lead.
pub(crate) fn add_masters<'a>(
    agent_file: &mut AgentFile,
    role_map: Option<&ConfigMap>,
    mut boot_maps: impl Iterator<Item = &'a ConfigMap>,
) {
    let from_role = role_map.and_then(|map| file(map, CLIENT_FILE));
    let from_boot = || boot_maps.find_map(|map| file(map, &format!("{REDLOCK_ROLE}.json")));
    if let Some(RoleFile::Masters(masters)) = from_role.or_else(from_boot) {
        agent_file.election.sets = vec![MasterSet { epoch: 0, masters }];
    }
}
