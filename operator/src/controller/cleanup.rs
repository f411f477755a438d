//! Cleans up after deleted resources.
//!
//! Resources have no finalizer. So resources, namespaces, the CRD and the operator can be deleted in any order, and no
//! deletion waits for the operator. Workloads have an annotation with the UID of their resource, which is enough to
//! clean up.

use std::{
    collections::{HashMap, HashSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use cabloy_crds::{
    object_names::{CLAIMED_BY, CLUSTER_LABEL, ON_DELETION},
    resource::{DeletionPolicy, WorkloadKind},
};
use cabloy_plan::{ClusterRef, StoredCluster, WorkloadRef};
use k8s_openapi::api::core::v1::ObjectReference;
use kube::{
    Api, Client, Resource, ResourceExt as _,
    api::{Patch, PatchParams},
    core::PartialObjectMeta,
    runtime::{
        events::{Event, EventType, Recorder},
        reflector::Store,
    },
};
use serde_json::json;

use crate::{
    controller::{
        apply::{self, config_maps, remove_injection},
        dereference::workload_api,
        events, pause,
    },
    watches::Stores,
};

/// Interval between two checks of the stores.
const INTERVAL: Duration = Duration::from_secs(2);

/// Interval after a failure.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// Whether workloads keep the injected fields after their resource is deleted, by UID of the resource.
///
/// The values come from the last state that the watch has shown.
#[derive(Clone, Debug, Default)]
pub struct DeletionPolicies(Arc<Mutex<HashMap<String, bool>>>);

impl DeletionPolicies {
    fn by_uid(&self) -> MutexGuard<'_, HashMap<String, bool>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records the policy of a resource. The watch also shows the last state of a deleted resource.
    pub fn observe(&self, cluster: &StoredCluster) {
        let is_paused = pause::is_paused(cluster);
        let policy = cluster.deletion_policy;
        let uid = cluster.meta().uid.clone().unwrap_or_default();
        self.by_uid()
            .insert(uid, is_paused || policy == Some(DeletionPolicy::Orphan));
    }
}

/// Workload of a deleted resource.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Orphan {
    cluster: ClusterRef,
    workload: WorkloadRef,
    /// UID of the workload.
    uid: String,
    /// Whether the workload keeps the injected fields, if [`DeletionPolicies`] does not know the resource.
    keeps_fields: bool,
}

/// Removes objects and fields that deleted resources leave behind.
pub struct Cleanup {
    /// Client of the API server.
    pub client: Client,
    /// Stores with the watched objects.
    pub stores: Stores,
    /// Policies for workloads of deleted resources.
    pub policies: DeletionPolicies,
    /// Publisher of Events.
    pub recorder: Recorder,
}

impl Cleanup {
    /// Cleans up until the watches end.
    pub async fn run(self) {
        while self.stores.ready().await.is_ok() {
            let interval = if self.clean_up().await {
                INTERVAL
            } else {
                RETRY_INTERVAL
            };
            tokio::time::sleep(interval).await;
        }
    }

    /// Cleans up once. Returns whether everything succeeded.
    async fn clean_up(&self) -> bool {
        let mut is_done = true;
        let clusters = self.stores.clusters.state();
        let uids = clusters
            .iter()
            .filter_map(|cluster| cluster.meta().uid.as_deref());
        let uids: HashSet<_> = uids.collect();
        let orphans = orphans(&self.stores, &clusters, &uids);
        if orphans.is_empty() {
            self.policies
                .by_uid()
                .retain(|uid, _| uids.contains(uid.as_str()));
        }
        for orphan in orphans {
            if let Err(error) = self.release(&orphan).await {
                is_done = false;
                self.report(&orphan, &error).await;
            }
        }
        for (cluster, name) in unused_config_maps(&self.stores) {
            if let Err(error) = config_maps::delete(&self.client, &cluster, &name).await {
                is_done = false;
                tracing::warn!(cluster = cluster.name, namespace = cluster.namespace, %error, "a ConfigMap of a deleted resource stays");
            }
        }
        is_done
    }

    async fn release(&self, orphan: &Orphan) -> Result<(), apply::Error> {
        let Orphan {
            cluster,
            workload,
            keeps_fields,
            ..
        } = orphan;
        let failed = |source| apply::Error::WithdrawWorkload {
            workload: workload.clone(),
            source: Box::new(source),
        };
        // The watch of resources may lag behind the watch of workloads. So the operator asks the API server.
        let clusters = Api::<StoredCluster>::namespaced(self.client.clone(), &cluster.namespace);
        let present = match clusters.get(&cluster.name).await {
            Ok(present) => Some(present),
            // Without the CRD, the API server answers in plain text, which `is_not_found` does not recognize.
            Err(kube::Error::Api(status)) if status.code == 404 => None,
            Err(error) => return Err(failed(error)),
        };
        if present.is_some_and(|present| present.metadata.uid.as_ref() == Some(&cluster.uid)) {
            return Ok(());
        }
        let last = self.policies.by_uid().get(&cluster.uid).copied();
        if !last.unwrap_or(*keeps_fields) {
            return remove_injection(&self.client, cluster, workload).await;
        }
        tracing::info!(%workload, cluster = cluster.name, "leaves the injected fields in place");
        let mut released = json!({ "metadata": {
                "labels": { CLAIMED_BY: null },
                "annotations": { ON_DELETION: null },
            } });
        crate::former::remove_claim(&mut released);
        let api = workload_api(&self.client, &cluster.namespace, workload);
        match api
            .patch_metadata(
                &workload.name,
                &PatchParams::default(),
                &Patch::Merge(released),
            )
            .await
        {
            Err(kube::Error::Api(status)) if status.is_not_found() => Ok(()),
            released => released.map(drop).map_err(failed),
        }
    }

    /// Reports a failure in an Event of the workload, because the resource does not exist any more.
    async fn report(&self, orphan: &Orphan, error: &apply::Error) {
        let Orphan {
            cluster,
            workload,
            uid,
            ..
        } = orphan;
        tracing::warn!(%workload, cluster = cluster.name, namespace = cluster.namespace, %error, "a workload of a deleted resource stays as it is");
        let event = Event {
            type_: EventType::Warning,
            reason: "CleanupFailed".to_owned(),
            note: Some(events::truncate_note(format!(
                "CabloyCluster {} was deleted, but its fields are still here: {error}",
                cluster.name
            ))),
            action: "Cleanup".to_owned(),
            secondary: None,
        };
        let regarding = ObjectReference {
            api_version: Some("apps/v1".to_owned()),
            kind: Some(workload.kind.as_str().to_owned()),
            name: Some(workload.name.clone()),
            namespace: Some(cluster.namespace.clone()),
            uid: Some(uid.clone()),
            ..ObjectReference::default()
        };
        if let Err(error) = self.recorder.publish(&event, &regarding).await {
            tracing::warn!(%error, reason = event.reason, "an Event could not be published");
        }
    }
}

/// Returns the workloads whose resource is deleted and that no other resource lists.
fn orphans(stores: &Stores, clusters: &[Arc<StoredCluster>], uids: &HashSet<&str>) -> Vec<Orphan> {
    let mut orphans = claimed(&stores.deployments, WorkloadKind::Deployment);
    orphans.extend(claimed(&stores.stateful_sets, WorkloadKind::StatefulSet));
    orphans.extend(claimed(&stores.daemon_sets, WorkloadKind::DaemonSet));
    orphans.retain(|orphan| !uids.contains(orphan.cluster.uid.as_str()));
    // A recreated resource takes over its workloads without a rollout.
    orphans.retain(
        |Orphan {
             cluster, workload, ..
         }| {
            !clusters.iter().any(|other| {
                other.meta().namespace.as_ref() == Some(&cluster.namespace)
                    && other.workloads.contains(workload)
            })
        },
    );
    orphans
}

fn claimed<K>(store: &Store<PartialObjectMeta<K>>, kind: WorkloadKind) -> Vec<Orphan>
where
    K: Resource<DynamicType = ()> + Clone + 'static,
{
    let orphan = |workload: &PartialObjectMeta<K>| {
        let annotations = workload.annotations();
        if workload.metadata.deletion_timestamp.is_some() {
            return None;
        }
        Some(Orphan {
            cluster: ClusterRef {
                namespace: workload.namespace()?,
                name: annotations.get(CLUSTER_LABEL)?.clone(),
                uid: workload.labels().get(CLAIMED_BY)?.clone(),
                generation: 0,
            },
            workload: WorkloadRef {
                kind,
                name: workload.name_any(),
            },
            uid: workload.uid()?,
            keeps_fields: annotations.contains_key(ON_DELETION),
        })
    };
    store
        .state()
        .iter()
        .filter_map(|workload| orphan(workload))
        .collect()
}

/// Returns `ConfigMaps` of deleted resources without remaining workloads, revisions and pods.
///
/// While a revision exists, somebody may roll back to it.
fn unused_config_maps(stores: &Stores) -> Vec<(ClusterRef, String)> {
    let mut unused = stores.config_maps.clusters();
    for cluster in stores.clusters.state() {
        unused.remove(&(cluster.namespace().unwrap_or_default(), cluster.name_any()));
    }
    if unused.is_empty() {
        return Vec::new();
    }
    let pods = stores.pods.state();
    let of_pods = pods
        .iter()
        .filter_map(|pod| Some((pod.namespace()?, pod.labels().get(CLUSTER_LABEL)?.clone())));
    let used = of_pods
        .chain(stores.replica_sets.clusters())
        .chain(stores.controller_revisions.clusters());
    for cluster in used {
        unused.remove(&cluster);
    }
    let mut found = Vec::new();
    for (namespace, name) in unused {
        let maps = stores.config_maps.of_cluster(&namespace, &name);
        let cluster = ClusterRef {
            namespace,
            name,
            ..ClusterRef::default()
        };
        found.extend(maps.iter().map(|map| (cluster.clone(), map.name_any())));
    }
    found
}
