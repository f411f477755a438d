//! Writes and deletes the `ConfigMaps` of a resource.
//!
//! A `ConfigMap` that the operator did not create is never changed or deleted, whatever its name.

use std::collections::BTreeMap;

use cabloy_model::{
    names::{BOOT_FILE, CLIENT_FILE},
    object_names::{CLUSTER_LABEL, FIELD_MANAGER, boot_prefix},
};
use cabloy_plan::{Blocked, ClusterRef, FLAT_KEYS, LiveWorkload, ObservedState, WorkloadRef};
use k8s_openapi::api::{
    apps::v1::{ControllerRevision, DaemonSet, Deployment, ReplicaSet, StatefulSet},
    batch::v1::CronJob,
    core::v1::{ConfigMap, Pod},
};
use kube::{
    Api, Client, ResourceExt as _,
    api::{
        ApiResource, DeleteParams, DynamicObject, ListParams, Patch, PatchParams, PostParams,
        Preconditions,
    },
    core::PartialObjectMeta,
};
use serde_json::{Value, json};

use super::{Error, WorkloadOutcome, log_refusal};
use crate::api_error::refusal;
use crate::controller::dereference::revisions;
use crate::logging;

/// Result of writing `ConfigMaps`.
#[derive(Debug, Default)]
pub(super) struct Written {
    /// `ConfigMaps` that were written.
    pub config_maps: Vec<ConfigMap>,
    /// Names of `ConfigMaps` that belong to somebody else.
    conflicts: Vec<String>,
    /// Names of `ConfigMaps` that a quota, a policy or a webhook refuses, with its message.
    refusals: Vec<(String, String)>,
}

impl Written {
    /// Returns why the workloads cannot use the `ConfigMaps`.
    pub fn blocked(&self) -> Option<Blocked> {
        if !self.conflicts.is_empty() {
            return Some(Blocked::ConfigMapConflict(self.conflicts.join(", ")));
        }
        let messages: Vec<_> = self
            .refusals
            .iter()
            .map(|(_, message)| message.as_str())
            .collect();
        (!messages.is_empty()).then(|| Blocked::WorkloadRefused(messages.join("; ")))
    }

    /// Removes the failures of the `ConfigMaps` in `names`, so that they block no workload. Returns each name with its
    /// reason.
    pub fn take_failures(&mut self, names: &[String]) -> Vec<(String, String)> {
        let conflicts = self
            .conflicts
            .extract_if(.., |name| names.contains(name))
            .map(|name| {
                let reason = format!("somebody else has created ConfigMap {name}");
                (name, reason)
            });
        let refusals = self
            .refusals
            .extract_if(.., |(name, _)| names.contains(name));
        conflicts.chain(refusals).collect()
    }
}

/// Reason why a `ConfigMap` was not written.
enum NotWritten {
    /// Somebody else has created a `ConfigMap` with this name.
    Taken(String),
    /// A quota, a policy or a webhook refuses the `ConfigMap`. The value is its message.
    Refused(String),
}

/// Writes the `ConfigMaps` that differ.
pub(super) async fn apply(
    client: &Client,
    identity: &ClusterRef,
    observed: &ObservedState,
    config_maps: Vec<ConfigMap>,
) -> Result<Written, Error> {
    let api = Api::namespaced(client.clone(), &identity.namespace);
    let mut written = Written::default();
    // Write one at a time. Each concurrent request would need its own connection, whose buffers stay in memory.
    for wanted in config_maps {
        let config_map = wanted.name_any();
        let current = observed.config_maps.get(&config_map);
        if current.is_some_and(|current| is_up_to_date(current, &wanted)) {
            tracing::debug!(config_map, "leaves the ConfigMap alone: it is up to date");
            continue;
        }

        let is_known = current.is_some();
        let reason = if is_known {
            "it differs"
        } else {
            "it is missing"
        };
        tracing::debug!(config_map, reason, "the ConfigMap needs a write");
        match write(&api, wanted, is_known).await? {
            Ok(config_map) => written.config_maps.push(config_map),
            Err(NotWritten::Taken(name)) => {
                tracing::debug!(
                    config_map,
                    "leaves the ConfigMap alone: somebody else owns it"
                );
                written.conflicts.push(name);
            }
            Err(NotWritten::Refused(message)) => {
                log_refusal(&identity.uid, &format!("ConfigMap {config_map}"), &message);
                written.refusals.push((config_map, message));
            }
        }
    }
    Ok(written)
}

/// Returns whether a stored `ConfigMap` matches the wanted one.
///
/// The store does not keep the data of immutable `ConfigMaps`. Their name contains a hash of the data.
fn is_up_to_date(current: &ConfigMap, wanted: &ConfigMap) -> bool {
    let has_metadata = contains_all(
        current.metadata.labels.as_ref(),
        wanted.metadata.labels.as_ref(),
    ) && contains_all(
        current.metadata.annotations.as_ref(),
        wanted.metadata.annotations.as_ref(),
    );
    let has_data =
        wanted.immutable == Some(true) || contains_all(current.data.as_ref(), wanted.data.as_ref());
    let has_unwanted_key = unwanted_keys(wanted).any(|key| has_key(current, key));

    has_metadata
        && current.immutable == wanted.immutable
        && has_data
        && !has_unwanted_key
        && current.metadata.deletion_timestamp.is_none()
}

fn contains_all(
    current: Option<&BTreeMap<String, String>>,
    wanted: Option<&BTreeMap<String, String>>,
) -> bool {
    wanted
        .into_iter()
        .flatten()
        .all(|(key, value)| current.and_then(|map| map.get(key)) == Some(value))
}

fn has_key(map: &ConfigMap, key: &str) -> bool {
    map.data.as_ref().is_some_and(|data| data.contains_key(key))
}

/// Returns whether the `ConfigMap` is that of a role.
#[must_use]
pub fn is_of_role(map: &ConfigMap) -> bool {
    // Check `BOOT_FILE` too, because a boot `ConfigMap` also has the key `CLIENT_FILE` if a role is called `client`.
    has_key(map, CLIENT_FILE) && !has_key(map, BOOT_FILE)
}

/// Returns the keys that the operator may have written earlier, and that must go. Keys that people have added stay.
fn unwanted_keys(wanted: &ConfigMap) -> impl Iterator<Item = &'static str> {
    let is_role = is_of_role(wanted);
    FLAT_KEYS
        .into_iter()
        .filter(move |key| is_role && !has_key(wanted, key))
}

/// Writes a `ConfigMap`. The inner error concerns only this `ConfigMap`, and the others can still be written.
async fn write(
    api: &Api<ConfigMap>,
    wanted: ConfigMap,
    is_known: bool,
) -> Result<Result<ConfigMap, NotWritten>, Error> {
    let name = wanted.name_any();
    tracing::info!(config_map = name, "writes a ConfigMap");
    let written = if is_known {
        match update(api, &wanted).await {
            // The watch has not reported the deletion yet.
            Err(kube::Error::Api(status)) if status.is_not_found() => {
                tracing::debug!(config_map = name, "creates the ConfigMap: it was deleted");
                create(api, &wanted).await
            }
            updated => updated.map(Some),
        }
    } else {
        create(api, &wanted).await
    };

    match written {
        Ok(Some(written)) => Ok(Ok(written)),
        Ok(None) => Ok(Err(NotWritten::Taken(name))),
        Err(error) => match refusal(&error) {
            Some(message) => {
                let message = format!("ConfigMap {name}: {message}");
                Ok(Err(NotWritten::Refused(message)))
            }
            None => Err(Error::ApplyConfigMap {
                name,
                source: Box::new(error),
            }),
        },
    }
}

/// Creates a `ConfigMap`. Returns `None` if a foreign `ConfigMap` has the name. This does not use server-side apply,
/// which would overwrite the foreign one.
async fn create(api: &Api<ConfigMap>, wanted: &ConfigMap) -> kube::Result<Option<ConfigMap>> {
    let mut new = wanted.clone();
    new.metadata.resource_version = None;
    let parameters = PostParams {
        field_manager: Some(FIELD_MANAGER.to_owned()),
        ..PostParams::default()
    };
    match api.create(&parameters, &new).await {
        Err(kube::Error::Api(status)) if status.is_already_exists() => {
            tracing::debug!(
                config_map = wanted.name_any(),
                "the ConfigMap exists already"
            );
            let current = api.get_metadata(&wanted.name_any()).await?;
            let is_labelled = wanted
                .labels()
                .iter()
                .all(|(name, value)| current.labels().get(name) == Some(value));
            let has_lost_labels =
                is_created_by_operator(&current) && !current.labels().contains_key(CLUSTER_LABEL);
            if is_labelled || has_lost_labels {
                // The watch has not reported an earlier write yet, or somebody has removed the labels.
                update(api, wanted).await.map(Some)
            } else {
                Ok(None)
            }
        }
        created => created.map(Some),
    }
}

/// Updates a `ConfigMap` of the operator. Overwrites manual edits of its keys.
async fn update(api: &Api<ConfigMap>, wanted: &ConfigMap) -> kube::Result<ConfigMap> {
    let mut patch = json!(wanted);
    for key in unwanted_keys(wanted) {
        patch["data"][key] = Value::Null;
    }
    let parameters = PatchParams {
        field_manager: Some(FIELD_MANAGER.to_owned()),
        ..PatchParams::default()
    };
    api.patch(&wanted.name_any(), &parameters, &Patch::Merge(patch))
        .await
}

/// Deletes the `ConfigMaps` that are not used any more.
pub(super) async fn delete_unneeded(
    client: &Client,
    identity: &ClusterRef,
    outcomes: &[(WorkloadRef, WorkloadOutcome)],
    observed: &ObservedState,
    unneeded: &[String],
) -> Result<usize, Error> {
    let boot_prefix = boot_prefix(&identity.name);
    let (boots, others): (Vec<_>, Vec<_>) = unneeded
        .iter()
        .partition(|name| name.starts_with(&boot_prefix));
    let mut deleted = 0;
    for name in others {
        let is_role = observed.config_maps.get(name).is_some_and(is_of_role);
        if is_role && is_named_in_namespace(client, identity, name).await? {
            tracing::debug!(
                config_map = name,
                "keeps the ConfigMap: a workload names it"
            );
        } else {
            deleted += usize::from(delete(client, identity, name).await?);
        }
    }

    // A rollback can bring back the boot ConfigMap of any revision, so those need more checks.
    let after_apply = |reference: &WorkloadRef| {
        outcomes.iter().find_map(|(other, outcome)| match outcome {
            WorkloadOutcome::Applied { live, .. } if other == reference => Some(live),
            _ => None,
        })
    };
    let workloads = observed
        .workloads
        .iter()
        .filter_map(|(reference, live)| after_apply(reference).or(live.as_ref()));
    // If a workload's controller lags behind, it may still create a revision from an earlier template.
    let settled = workloads
        .clone()
        .all(|live| live.observed_generation() >= live.generation());
    // A restore from a backup creates workloads last, and a missing one may still need its boot ConfigMap.
    let is_complete = observed.workloads.values().all(Option::is_some);
    if boots.is_empty() {
        return Ok(deleted);
    }
    if !settled || !is_complete {
        let reason = if is_complete {
            "a workload's controller lags behind"
        } else {
            "a workload is missing"
        };
        tracing::debug!(reason, "keeps the old boot ConfigMaps");
        return Ok(deleted);
    }

    let in_revisions = boot_maps_in_use(client, identity).await?;
    for name in boots {
        let in_use =
            in_revisions.contains(name) || workloads.clone().any(|live| live.boot() == Some(name));
        if in_use {
            tracing::debug!(config_map = name, "keeps the ConfigMap: a revision uses it");
        } else {
            deleted += usize::from(delete(client, identity, name).await?);
        }
    }
    Ok(deleted)
}

/// Returns whether any workload or pod may name a `ConfigMap`, also one that the resource does not list.
async fn is_named_in_namespace(
    client: &Client,
    identity: &ClusterRef,
    name: &str,
) -> Result<bool, Error> {
    for kind in [
        ApiResource::erase::<Deployment>(&()),
        ApiResource::erase::<StatefulSet>(&()),
        ApiResource::erase::<DaemonSet>(&()),
        ApiResource::erase::<CronJob>(&()),
        // A pod of an earlier manifest reads the keys again if its container restarts.
        ApiResource::erase::<Pod>(&()),
    ] {
        let api = Api::<DynamicObject>::namespaced_with(client.clone(), &identity.namespace, &kind);
        let listed = match api.list(&ListParams::default()).await {
            Err(kube::Error::Api(status)) if status.is_forbidden() => return Ok(true),
            listed => listed.map_err(|source| Error::ListWorkloads(Box::new(source)))?,
        };
        let mut workloads = listed.into_iter().map(|object| LiveWorkload(object.data));
        if workloads.any(|live| live.names_config_map(name)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the names of the boot `ConfigMaps` that revisions use. Reads them from the API server, not from the store.
async fn boot_maps_in_use(client: &Client, identity: &ClusterRef) -> Result<Vec<String>, Error> {
    let selector = ListParams::default().labels(&format!("{CLUSTER_LABEL}={}", identity.name));
    let failed = |source| Error::ListRevisions(Box::new(source));
    let sets = Api::<ReplicaSet>::namespaced(client.clone(), &identity.namespace)
        .list(&selector)
        .await
        .map_err(failed)?;
    let revisions = Api::<ControllerRevision>::namespaced(client.clone(), &identity.namespace)
        .list(&selector)
        .await
        .map_err(failed)?;
    let from_sets = sets.items.iter().filter_map(revisions::replica_set_boot);
    let from_revisions = revisions
        .items
        .iter()
        .filter_map(revisions::controller_revision_boot);
    Ok(from_sets.chain(from_revisions).collect())
}

/// Returns whether the operator created a `ConfigMap`. A user's copy has the same labels, so only the managed fields
/// show that.
fn is_created_by_operator(map: &PartialObjectMeta<ConfigMap>) -> bool {
    map.managed_fields()
        .iter()
        .any(|entry| entry.manager.as_deref() == Some(FIELD_MANAGER))
}

/// Deletes a `ConfigMap` if the operator created it. Returns whether it was deleted.
///
/// # Errors
/// The API server does not answer, or rejects the deletion.
pub async fn delete(client: &Client, identity: &ClusterRef, name: &str) -> Result<bool, Error> {
    let api = Api::<ConfigMap>::namespaced(client.clone(), &identity.namespace);
    let failed = |source| Error::DeleteConfigMap {
        name: name.to_owned(),
        source: Box::new(source),
    };
    let Some(current) = api.get_metadata_opt(name).await.map_err(failed)? else {
        return Ok(false);
    };
    if !is_created_by_operator(&current) {
        // The cleanup tries again every few seconds.
        if logging::is_new(("not deleted", current.uid())) {
            tracing::debug!(
                config_map = name,
                "keeps the ConfigMap: somebody else created it"
            );
        }
        return Ok(false);
    }
    tracing::info!(config_map = name, "deletes a ConfigMap");
    let parameters = DeleteParams {
        preconditions: Some(Preconditions {
            uid: current.uid(),
            resource_version: None,
        }),
        ..DeleteParams::default()
    };
    match api.delete(name, &parameters).await {
        Ok(_) => Ok(true),
        Err(kube::Error::Api(status)) if status.is_not_found() => {
            tracing::debug!(config_map = name, "the ConfigMap is already deleted");
            Ok(false)
        }
        Err(source) => Err(failed(source)),
    }
}
