//! Records on workloads that their resource is paused.
//!
//! The deletion of a paused resource changes no pod. If no operator runs at that time, the next one learns of the pause
//! only from this annotation.

use cabloy_crds::resource::{DeletionPolicy, workload::WorkloadKind};
use cabloy_model::object_names::{ON_DELETION, PAUSED};
use cabloy_plan::{ClusterRef, StoredCluster, WorkloadRef};
use kube::api::{ObjectMeta, Patch, PatchParams};
use kube::runtime::reflector::ObjectRef;
use kube::{Client, ResourceExt as _};
use serde_json::json;

use super::dereference::{claimed, workload_api};
use crate::watches::Stores;

/// Value of the annotation [`ON_DELETION`] during a pause.
const ORPHAN_WHILE_PAUSED: &str = "OrphanWhilePaused";

const WITHDRAW: &str = "Withdraw";

/// Returns the policy that the annotation [`ON_DELETION`] records.
pub(super) fn recorded_policy(annotation: &str) -> DeletionPolicy {
    if annotation == WITHDRAW {
        DeletionPolicy::Withdraw
    } else {
        DeletionPolicy::Orphan
    }
}

pub(super) fn is_paused(resource: &StoredCluster) -> bool {
    let value = resource.annotations().get(PAUSED);
    value.is_some_and(|value| value == "true")
}

/// Annotates the workloads of a paused resource, and removes the annotation after the pause. No pod restarts.
///
/// A failure is not critical, because a running operator knows of the pause. The next reconciliation tries again.
pub(super) async fn annotate_workloads(
    client: &Client,
    stores: &Stores,
    identity: &ClusterRef,
    is_paused: bool,
) {
    for workload in claimed(stores, identity) {
        let Some(metadata) = metadata(stores, &identity.namespace, &workload) else {
            continue;
        };
        let annotations = metadata.annotations.unwrap_or_default();
        let value = match annotations.get(ON_DELETION).map(String::as_str) {
            None | Some(WITHDRAW) if is_paused => Some(ORPHAN_WHILE_PAUSED),
            Some(ORPHAN_WHILE_PAUSED) if !is_paused => None,
            _ => continue,
        };
        tracing::debug!(%workload, is_paused, "updates the annotation of the pause");
        let patch = Patch::Merge(json!({ "metadata": {
            "resourceVersion": metadata.resource_version,
            "annotations": { ON_DELETION: value },
        } }));
        let patched = workload_api(client, &identity.namespace, &workload)
            .patch_metadata(&workload.name, &PatchParams::default(), &patch)
            .await;
        if let Err(error) = patched {
            tracing::warn!(%workload, %error, "the workload cannot be annotated");
        }
    }
}

fn metadata(stores: &Stores, namespace: &str, workload: &WorkloadRef) -> Option<ObjectMeta> {
    let name = &workload.name;
    Some(match workload.kind {
        WorkloadKind::Deployment => {
            let key = ObjectRef::new(name).within(namespace);
            stores.deployments.get(&key)?.metadata.clone()
        }
        WorkloadKind::StatefulSet => {
            let key = ObjectRef::new(name).within(namespace);
            stores.stateful_sets.get(&key)?.metadata.clone()
        }
        WorkloadKind::DaemonSet => {
            let key = ObjectRef::new(name).within(namespace);
            stores.daemon_sets.get(&key)?.metadata.clone()
        }
    })
}
