//! Cleans up after deleted resources.
//!
//! Resources have no finalizer. So resources, namespaces, the CRD and the operator can be deleted in any order, and no
//! deletion waits for the operator. Workloads have an annotation with the UID of their resource, which is enough to
//! clean up.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
    time::Duration,
};

use cabloy_crds::resource::{DeletionPolicy, workload::WorkloadKind};
use cabloy_model::{
    object_names::{CLAIMED_BY, CLUSTER_LABEL, INJECT, KEPT_SETTINGS, ON_DELETION},
    switchover::Stage,
};
use cabloy_plan::{ClusterRef, ObservedState, StoredCluster, WorkloadRef, build_withdrawal};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::ObjectReference;
use kube::{
    Api, Client, Resource, ResourceExt as _,
    api::{Patch, PatchParams},
    core::PartialObjectMeta,
    runtime::{
        events::{Event, EventType},
        reflector::{ObjectRef, Store},
    },
};
use parking_lot::Mutex;
use serde_json::json;
use tokio::task::{AbortHandle, JoinSet};
use tracing::{Instrument as _, Span};

use crate::{
    agent_poller::AgentPoller,
    controller::{
        Error, OperatorContext,
        apply::{
            self, WriteCache, config_maps,
            removal::{Release, Removed},
        },
        dereference::{dereference, workload_api},
        events, pause,
    },
    watches::Stores,
};

/// Interval between two checks of the stores.
const INTERVAL: Duration = Duration::from_secs(2);

/// Interval after a failure.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// Minimum age before a `ConfigMap` is deleted whose resource was never seen. A restore from a backup creates
/// `ConfigMaps` before resources.
const RESTORE_TIME: SignedDuration = SignedDuration::from_hours(1);

/// Time for which a restored workload waits for its resource. It is short, because a copy uses the original's Redis.
const WORKLOAD_RESTORE_TIME: SignedDuration = SignedDuration::from_mins(3);

/// Tolerance for comparing the deletion of a resource with the creation of a workload. The watch reports a deletion
/// late, and creation times have whole seconds, so the deletion can seem to be the later event when it was not.
const WATCH_DELAY: SignedDuration = SignedDuration::from_secs(2);

/// Time for which the cleanup waits until agents report whether an open switchover has committed. After that, the old
/// server counts as the active one.
const WITHDRAWAL_TIME: SignedDuration = SignedDuration::from_mins(2);

/// Last state of the resources that the watch has shown, by namespace and name.
#[derive(Clone, Debug, Default)]
pub struct SeenResources(Arc<Mutex<HashMap<(String, String), Seen>>>);

#[derive(Clone, Debug)]
struct Seen {
    uid: String,
    /// The written policy. A pause counts as `Orphan`.
    policy: Option<DeletionPolicy>,
    at: Timestamp,
}

impl SeenResources {
    fn get(&self, cluster: &ClusterRef) -> Option<Seen> {
        self.0
            .lock()
            .get(&(cluster.namespace.clone(), cluster.name.clone()))
            .cloned()
    }

    /// Records a resource. The watch also shows the last state of a deleted resource.
    pub fn observe(&self, cluster: &StoredCluster) {
        let ClusterRef {
            namespace,
            name,
            uid,
            ..
        } = ClusterRef::of(cluster.meta());
        let policy = if pause::is_paused(cluster) {
            Some(DeletionPolicy::Orphan)
        } else {
            cluster.deletion_policy
        };
        self.0.lock().insert(
            (namespace, name),
            Seen {
                uid,
                policy,
                at: Timestamp::now(),
            },
        );
    }
}

/// Workload of a deleted resource.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Orphan {
    /// Resource that has claimed the workload. Name and UID are empty if the workload has only kept its settings, and
    /// an annotation asks to remove them.
    cluster: ClusterRef,
    workload: WorkloadRef,
    /// UID of the workload.
    uid: String,
    /// Policy that applies if [`SeenResources`] does not know the resource.
    policy: Option<DeletionPolicy>,
    created: Timestamp,
    /// Generation of the workload.
    generation: i64,
}

impl Orphan {
    /// Returns whether to wait for the resource before releasing the workload. A restore from a backup can create a
    /// workload, with its claim, before the resource.
    ///
    /// `last_seen` is when the watch has last shown the resource, if it has at all. `started` is the start of the
    /// watch.
    fn awaits_resource(
        &self,
        last_seen: Option<Timestamp>,
        started: Timestamp,
        now: Timestamp,
    ) -> bool {
        // An injection raises the generation. So a workload with a claim and generation 1 was created with that claim,
        // as by a restore.
        let is_unedited = self.generation == 1;
        let is_copy = match last_seen {
            Some(seen) if is_unedited => seen.duration_since(self.created) < WATCH_DELAY,
            Some(seen) => self.created > seen,
            None => is_unedited || self.created > started,
        };
        is_copy && now.duration_since(self.created) < WORKLOAD_RESTORE_TIME
    }
}

/// What deleted resources have left in one namespace.
#[derive(Default)]
struct Leftovers {
    orphans: Vec<Orphan>,
    config_maps: Vec<(ClusterRef, String)>,
}

/// Removes objects and fields that deleted resources leave behind.
pub struct Cleanup {
    pub client: Client,
    pub shared: Arc<OperatorContext>,
    pub stores: Stores,
    pub agents: AgentPoller,
    /// Resources that exist or have existed.
    pub seen: SeenResources,
    pub events: events::Publisher,
    /// Start of the watches.
    pub started: Timestamp,
}

impl Cleanup {
    /// Cleans up until the watches end. Each namespace has its own task, so that one whose requests hang or fail delays
    /// no other.
    pub async fn run(self) {
        let cleanup = Arc::new(self);
        let mut tasks = JoinSet::new();
        let mut busy = HashMap::<String, AbortHandle>::new();
        while cleanup.stores.ready().await.is_ok() {
            while tasks.try_join_next().is_some() {}
            busy.retain(|_, task| !task.is_finished());
            for (namespace, leftovers) in cleanup.leftovers() {
                if busy.contains_key(&namespace) {
                    continue;
                }
                let work = Arc::clone(&cleanup).clean_up(namespace.clone(), leftovers);
                busy.insert(namespace, tasks.spawn(work.in_current_span()));
            }
            tokio::time::sleep(INTERVAL).await;
        }
        tracing::debug!("stops: the watches have ended");
    }

    /// Returns what deleted resources have left, by namespace.
    fn leftovers(&self) -> HashMap<String, Leftovers> {
        let orphans = orphans(&self.stores, &self.stores.clusters.state());
        if orphans.is_empty() {
            self.seen
                .0
                .lock()
                .retain(|_, seen| Timestamp::now().duration_since(seen.at) < RESTORE_TIME);
        }

        let mut all = HashMap::<String, Leftovers>::new();
        for orphan in orphans {
            let last_seen = self.seen.get(&orphan.cluster).map(|seen| seen.at);
            let is_claimed = !orphan.cluster.uid.is_empty();
            if is_claimed && orphan.awaits_resource(last_seen, self.started, Timestamp::now()) {
                tracing::debug!(workload = %orphan.workload, "waits for the resource: it may come");
                continue;
            }
            let leftovers = all.entry(orphan.cluster.namespace.clone()).or_default();
            leftovers.orphans.push(orphan);
        }
        for (cluster, name) in unused_config_maps(&self.stores, &self.seen) {
            let leftovers = all.entry(cluster.namespace.clone()).or_default();
            leftovers.config_maps.push((cluster, name));
        }
        all
    }

    /// Cleans up one namespace. After a failure, it ends only when the next attempt is due.
    async fn clean_up(self: Arc<Self>, namespace: String, leftovers: Leftovers) {
        let OperatorContext {
            permits, metrics, ..
        } = &*self.shared;
        let mut has_failed = false;
        for orphan in leftovers.orphans {
            let release = Box::pin(self.release(&orphan)).instrument(cleanup_span(&orphan.cluster));
            if let Err(error) = permits.run(&namespace, release).await {
                has_failed = true;
                self.report(&orphan, &error);
            }
        }
        for (cluster, name) in leftovers.config_maps {
            let deletion = async {
                // While this task has waited, somebody may have created the resource again.
                let resource = ObjectRef::new(&cluster.name).within(&namespace);
                if self.stores.clusters.get(&resource).is_some() {
                    return Ok(());
                }
                config_maps::delete(&self.client, &cluster, &name)
                    .await
                    .map(drop)
            };
            let deletion = deletion.instrument(cleanup_span(&cluster));
            if let Err(error) = permits.run(&namespace, deletion).await {
                has_failed = true;
                tracing::warn!(
                    cluster = cluster.name,
                    namespace,
                    %error,
                    "a ConfigMap of a deleted resource stays"
                );
            }
        }
        if has_failed {
            metrics.record_failure("Cleanup");
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    async fn release(&self, orphan: &Orphan) -> Result<(), Error> {
        let Orphan {
            cluster,
            workload,
            policy,
            ..
        } = orphan;
        let failed = |source| apply::Error::WithdrawWorkload {
            workload: workload.clone(),
            source: Box::new(source),
        };
        if cluster.uid.is_empty() {
            let cause = format!("its annotation {INJECT} forbids them");
            return self
                .remove(orphan, *policy, &ObservedState::default(), &cause)
                .await
                .map(drop);
        }

        // The watch of resources may lag behind the watch of workloads. So the operator queries the API server.
        let clusters = Api::<StoredCluster>::namespaced(self.client.clone(), &cluster.namespace);
        let current = match clusters.get(&cluster.name).await {
            Ok(current) => Some(current),
            // Without the CRD, the API server answers in plain text, which `is_not_found` does not recognize.
            Err(kube::Error::Api(status)) if status.code == 404 => None,
            Err(error) => return Err(failed(error).into()),
        };
        if current.is_some_and(|current| current.metadata.uid.as_ref() == Some(&cluster.uid)) {
            tracing::debug!(%workload, "leaves the workload alone: its resource still exists");
            return Ok(());
        }
        // The last state of the resource decides. If this process has not seen it, the workload's annotation does.
        let policy = match self.seen.get(cluster) {
            Some(seen) if seen.uid == cluster.uid => seen.policy,
            _ => *policy,
        };
        tracing::debug!(%workload, ?policy, "releases the workload: its resource is deleted");
        if policy != Some(DeletionPolicy::Orphan) {
            return self.remove_agent(orphan, policy).await;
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
            Err(kube::Error::Api(status)) if status.is_not_found() => {
                tracing::debug!(%workload, "the workload is already deleted");
                Ok(())
            }
            released => Ok(released.map(drop).map_err(failed)?),
        }
    }

    async fn remove_agent(
        &self,
        orphan: &Orphan,
        policy: Option<DeletionPolicy>,
    ) -> Result<(), Error> {
        let cluster = &orphan.cluster;
        let cause = format!(
            "this namespace has no CabloyCluster {} that lists it",
            cluster.name
        );
        let mut observed = ObservedState::default();
        if policy.is_none() {
            observed = dereference(&self.client, &self.stores, &self.agents, cluster, &[]).await?;
        }
        let deleted_at = self.seen.get(cluster).map_or(self.started, |seen| seen.at);
        if observed.at.duration_since(deleted_at) > WITHDRAWAL_TIME {
            let files = observed.agent_file.iter_mut();
            for open in files.flat_map(|file| &mut file.switchovers.open) {
                open.stage = Stage::Borrowing;
            }
        }

        let removed = self.remove(orphan, policy, &observed, &cause).await?;
        if removed == Removed::NotYet
            && let Some(files) = build_withdrawal(cluster, &observed)
        {
            apply::apply(
                &self.client,
                &WriteCache::default(),
                cluster,
                &observed,
                files,
            )
            .await?;
        }
        Ok(())
    }

    async fn remove(
        &self,
        orphan: &Orphan,
        policy: Option<DeletionPolicy>,
        observed: &ObservedState,
        cause: &str,
    ) -> Result<Removed, Error> {
        let release = Release {
            client: &self.client,
            identity: &orphan.cluster,
            reference: &orphan.workload,
            policy,
            observed,
        };
        let removed = release.run().await?;
        if let Some(event) = events::release_event(&orphan.workload, &removed, cause) {
            self.publish(orphan, event);
        }
        Ok(removed)
    }

    /// Reports a failure in an Event of the workload, because the resource does not exist any more.
    fn report(&self, orphan: &Orphan, error: &Error) {
        let Orphan {
            cluster, workload, ..
        } = orphan;
        tracing::warn!(
            %workload,
            cluster = cluster.name,
            namespace = cluster.namespace,
            %error,
            "a workload of a deleted resource stays as it is"
        );
        let event = Event {
            type_: EventType::Warning,
            reason: "CleanupFailed".to_owned(),
            note: Some(format!(
                "CabloyCluster {} was deleted, but its fields are still here: {error}",
                cluster.name
            )),
            action: "Cleanup".to_owned(),
            secondary: None,
        };
        self.publish(orphan, event);
    }

    fn publish(&self, orphan: &Orphan, event: Event) {
        let Orphan {
            cluster,
            workload,
            uid,
            ..
        } = orphan;
        let regarding = ObjectReference {
            api_version: Some("apps/v1".to_owned()),
            kind: Some(workload.kind.as_str().to_owned()),
            name: Some(workload.name.clone()),
            namespace: Some(cluster.namespace.clone()),
            uid: Some(uid.clone()),
            ..ObjectReference::default()
        };
        self.events.publish(event, regarding);
    }
}

fn cleanup_span(cluster: &ClusterRef) -> Span {
    tracing::info_span!(
        "deleted_resource",
        namespace = cluster.namespace,
        cluster = cluster.name
    )
}

/// Returns the workloads whose resource is deleted and that no other resource lists.
fn orphans(stores: &Stores, clusters: &[Arc<StoredCluster>]) -> Vec<Orphan> {
    // Compare the namespace as well as the UID, because a copy of a workload in another namespace has the claim of the
    // original.
    let uids: HashSet<_> = clusters
        .iter()
        .map(|cluster| cluster.meta())
        .filter_map(|meta| meta.namespace.as_ref().zip(meta.uid.as_ref()))
        .collect();
    let mut orphans = claimed(&stores.deployments, WorkloadKind::Deployment);
    orphans.extend(claimed(&stores.stateful_sets, WorkloadKind::StatefulSet));
    orphans.extend(claimed(&stores.daemon_sets, WorkloadKind::DaemonSet));
    orphans.retain(|orphan| !uids.contains(&(&orphan.cluster.namespace, &orphan.cluster.uid)));
    // A recreated resource takes over its workloads without a rollout.
    orphans.retain(
        |Orphan {
             cluster, workload, ..
         }| {
            cluster.uid.is_empty()
                || !clusters.iter().any(|other| {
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
        let (name, uid) = match workload.labels().get(CLAIMED_BY) {
            Some(uid) => (annotations.get(CLUSTER_LABEL)?.clone(), uid.clone()),
            None if annotations.contains_key(KEPT_SETTINGS)
                && annotations.get(INJECT)? == "false" =>
            {
                Default::default()
            }
            None => return None,
        };
        Some(Orphan {
            cluster: ClusterRef {
                namespace: workload.namespace()?,
                name,
                uid,
                generation: 0,
                created: None,
            },
            workload: WorkloadRef {
                kind,
                name: workload.name_any(),
            },
            uid: workload.uid()?,
            policy: annotations
                .get(ON_DELETION)
                .map(|value| pause::recorded_policy(value)),
            created: workload.creation_timestamp()?.0,
            generation: workload.metadata.generation.unwrap_or_default(),
        })
    };
    store
        .state()
        .iter()
        .filter_map(|workload| orphan(workload))
        .collect()
}

/// Returns the `ConfigMaps` of deleted resources that have no workloads, revisions or pods left.
///
/// While a revision exists, a user may roll back to it. The `ConfigMaps` of roles always stay, because any manifest may
/// read them.
fn unused_config_maps(stores: &Stores, seen: &SeenResources) -> Vec<(ClusterRef, String)> {
    let mut unused = stores.config_maps.clusters();
    for cluster in stores.clusters.state() {
        unused.remove(&(cluster.namespace().unwrap_or_default(), cluster.name_any()));
    }
    if unused.is_empty() {
        return Vec::new();
    }

    let used = stores
        .pods
        .clusters()
        .into_iter()
        .chain(stores.replica_sets.clusters())
        .chain(stores.controller_revisions.clusters());
    for cluster in used {
        unused.remove(&cluster);
    }

    let mut names = Vec::new();
    for (namespace, name) in unused {
        let maps = stores.config_maps.of_cluster(&namespace, &name);
        let cluster = ClusterRef {
            namespace,
            name,
            ..ClusterRef::default()
        };
        // A ConfigMap that is newer than the last state of its resource may be part of a restore.
        let until = seen
            .get(&cluster)
            .map_or(Timestamp::now() - RESTORE_TIME, |seen| seen.at);
        let ours = maps.iter().filter(|map| !config_maps::is_of_role(map));
        let old = ours.filter(|map| {
            map.creation_timestamp()
                .is_none_or(|created| created.0 <= until)
        });
        names.extend(old.map(|map| (cluster.clone(), map.name_any())));
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_workload_that_was_created_with_its_claim_waits_three_minutes() {
        let at = |second| Timestamp::from_second(second).unwrap();
        for (name, generation, last_seen, now, expected) in [
            ("restored before the operator", 1, None, 179, true),
            ("restored and scaled", 2, Some(-5), 179, true),
            ("restored just after a deletion", 1, Some(1), 6, true),
            ("no resource has come", 1, Some(-5), 180, false),
            ("the resource was deleted", 2, Some(5), 6, false),
            (
                "both were restored, and it was deleted",
                1,
                Some(5),
                6,
                false,
            ),
        ] {
            let orphan = Orphan {
                cluster: ClusterRef::default(),
                workload: WorkloadRef {
                    kind: WorkloadKind::Deployment,
                    name: "web".into(),
                },
                uid: String::new(),
                policy: None,
                created: at(0),
                generation,
            };
            assert_eq!(
                orphan.awaits_resource(last_seen.map(at), at(5), at(now)),
                expected,
                "{name}"
            );
        }
    }
}
