//! Watches objects, and stores only the fields that reconciliations need.
//!
//! The operator adds a label to pod templates. `ReplicaSets`, `ControllerRevisions` and pods inherit it, so the
//! operator watches only those with the label.

mod packed_store;

use std::{fmt::Debug, sync::Arc};

use cabloy_crds::{
    CabloyCluster,
    names::{AGENT_CONTAINER, PRELOAD_FILE},
};
use futures::{StreamExt as _, TryStreamExt as _};
use k8s_openapi::{
    NamespaceResourceScope,
    api::{
        apps::v1::{ControllerRevision, DaemonSet, Deployment, ReplicaSet, StatefulSet},
        core::v1::{
            ConfigMap, Container, ContainerState, ContainerStatus, Pod, PodSpec, PodStatus,
        },
    },
    apimachinery::pkg::runtime::RawExtension,
};
use kube::{
    Api, Client, Resource, ResourceExt as _,
    core::{DeserializeGuard, PartialObjectMeta},
    runtime::{
        WatchStreamExt as _,
        reflector::{self, Store},
        watcher,
    },
};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::json;
use tokio::sync::watch::error::RecvError;

pub use self::packed_store::PackedStore;
use cabloy_crds::object_names::{
    BOOT_CONFIG_MAP, CLAIMED_BY, CLUSTER_LABEL, FIELD_MANAGER, MANAGED_BY, REDIS_INPUTS,
    WORKLOAD_INPUTS, boot_prefix, prefix,
};

/// `CabloyCluster`, or the reason why it cannot be read.
pub type GuardedCluster = DeserializeGuard<CabloyCluster>;

/// Annotation with the revision number that a Deployment gives its `ReplicaSets`.
pub const DEPLOYMENT_REVISION: &str = "deployment.kubernetes.io/revision";

/// Maximum number of objects in one page of a list. Until it is pruned, an object needs up to 100 KB.
const PAGE_SIZE: u32 = 50;

/// Annotation in which `kubectl apply` keeps a copy of the object.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// Stores with the watched objects.
#[derive(Clone)]
pub struct Stores {
    /// `CabloyCluster` resources.
    pub clusters: Store<GuardedCluster>,
    /// Deployments, with the operator's annotations only.
    pub deployments: Store<PartialObjectMeta<Deployment>>,
    /// `StatefulSets`, with the operator's annotations only.
    pub stateful_sets: Store<PartialObjectMeta<StatefulSet>>,
    /// `DaemonSets`, with the operator's annotations only.
    pub daemon_sets: Store<PartialObjectMeta<DaemonSet>>,
    /// `ReplicaSets` with injected fields: containers, images, and the name of the boot `ConfigMap`.
    pub replica_sets: PackedStore<ReplicaSet>,
    /// `ControllerRevisions` with injected fields: containers, images, and the name of the boot `ConfigMap`.
    pub controller_revisions: PackedStore<ControllerRevision>,
    /// `ConfigMaps` of the operator, without the preload script.
    pub config_maps: PackedStore<ConfigMap>,
    /// Pods with injected fields.
    pub pods: Store<Pod>,
    /// Number of lists that have not been read yet.
    ///
    /// `Store::wait_until_ready` wakes only one of several waiting tasks.
    pending_lists: tokio::sync::watch::Receiver<usize>,
}

impl Stores {
    /// Waits until all lists have been read.
    ///
    /// # Errors
    /// The watches have ended.
    pub async fn ready(&self) -> Result<(), RecvError> {
        self.pending_lists
            .clone()
            .wait_for(|unread| *unread == 0)
            .await
            .map(drop)
    }
}

/// Item of a watch.
pub type WatchItem<K> = Result<K, watcher::Error>;

type Events<K> = futures::stream::BoxStream<'static, WatchItem<K>>;

/// Events of all watches. Polling these streams fills the [`Stores`].
pub struct Watches {
    /// Changes of `CabloyCluster` resources.
    pub clusters: Events<GuardedCluster>,
    /// Changes of Deployments.
    pub deployments: Events<PartialObjectMeta<Deployment>>,
    /// Changes of `StatefulSets`.
    pub stateful_sets: Events<PartialObjectMeta<StatefulSet>>,
    /// Changes of `DaemonSets`.
    pub daemon_sets: Events<PartialObjectMeta<DaemonSet>>,
    /// Changes of `ReplicaSets` with injected fields.
    pub replica_sets: Events<ReplicaSet>,
    /// Changes of `ControllerRevisions` with injected fields.
    pub controller_revisions: Events<ControllerRevision>,
    /// Changes of the operator's `ConfigMaps`.
    pub config_maps: Events<ConfigMap>,
    /// Changes of pods with injected fields.
    pub pods: Events<Pod>,
}

/// Watches one namespace, or all namespaces if `namespace` is `None`.
#[must_use]
pub fn watch(client: &Client, namespace: Option<&str>) -> (Stores, Watches) {
    let all = watcher::Config::default;
    let ours = || watcher::Config::default().labels(CLUSTER_LABEL);
    let managed =
        watcher::Config::default().labels(&format!("{MANAGED_BY}={FIELD_MANAGER},{CLUSTER_LABEL}"));
    let (reading, unread) = tokio::sync::watch::channel(0);
    let reading = Arc::new(reading);
    let (clusters, clusters_events) = reflect(
        api(client, namespace),
        all(),
        &reading,
        |cluster: &mut GuardedCluster| _ = cluster.annotations_mut().remove(LAST_APPLIED),
    );
    let (deployments, deployments_events) =
        reflect(api(client, namespace), all(), &reading, prune_workload);
    let (stateful_sets, stateful_sets_events) =
        reflect(api(client, namespace), all(), &reading, prune_workload);
    let (daemon_sets, daemon_sets_events) =
        reflect(api(client, namespace), all(), &reading, prune_workload);
    let (replica_sets, replica_sets_events) =
        reflect_packed(api(client, namespace), ours(), &reading, prune_replica_set);
    let (controller_revisions, controller_revisions_events) = reflect_packed(
        api(client, namespace),
        ours(),
        &reading,
        prune_controller_revision,
    );
    let (config_maps, config_maps_events) =
        reflect_packed(api(client, namespace), managed, &reading, prune_config_map);
    let (pods, pods_events) = reflect(api(client, namespace), ours(), &reading, prune_pod);
    (
        Stores {
            clusters,
            deployments,
            stateful_sets,
            daemon_sets,
            replica_sets,
            controller_revisions,
            config_maps,
            pods,
            pending_lists: unread,
        },
        Watches {
            clusters: clusters_events,
            deployments: deployments_events,
            stateful_sets: stateful_sets_events,
            daemon_sets: daemon_sets_events,
            replica_sets: replica_sets_events,
            controller_revisions: controller_revisions_events,
            config_maps: config_maps_events,
            pods: pods_events,
        },
    )
}

fn api<K>(client: &Client, namespace: Option<&str>) -> Api<K>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>,
{
    match namespace {
        Some(namespace) => Api::namespaced(client.clone(), namespace),
        None => Api::all(client.clone()),
    }
}

/// Number of lists that have not been read yet.
type PendingLists = Arc<tokio::sync::watch::Sender<usize>>;

fn reflect<K>(
    api: Api<K>,
    config: watcher::Config,
    reading: &PendingLists,
    prune: fn(&mut K),
) -> (Store<K>, Events<K>)
where
    K: Resource<DynamicType = ()> + Clone + Debug + DeserializeOwned + Send + Sync + 'static,
{
    let (store, mut writer) = reflector::store();
    let write = move |event: &_| writer.apply_watcher_event(event);
    (store, events(api, config, reading, prune, write))
}

fn reflect_packed<K>(
    api: Api<K>,
    config: watcher::Config,
    reading: &PendingLists,
    prune: fn(&mut K),
) -> (PackedStore<K>, Events<K>)
where
    K: Resource<DynamicType = ()> + Clone + Debug + Default + Send + 'static,
    K: Serialize + DeserializeOwned,
{
    let store = PackedStore::default();
    let write = store.writer();
    (store, events(api, config, reading, prune, write))
}

/// Watches objects, and returns each change after `write` has stored it.
fn events<K>(
    api: Api<K>,
    config: watcher::Config,
    reading: &PendingLists,
    prune: fn(&mut K),
    write: impl FnMut(&watcher::Event<K>) + Send + 'static,
) -> Events<K>
where
    K: Resource<DynamicType = ()> + Clone + Debug + DeserializeOwned + Send + 'static,
{
    reading.send_modify(|unread| *unread += 1);
    let mut reading = Some(reading.clone());
    watcher(api, config.page_size(PAGE_SIZE))
        .default_backoff()
        .modify(move |object| {
            object.meta_mut().managed_fields = None;
            prune(object);
        })
        .inspect_ok(write)
        .inspect(move |event| {
            if let Err(
                error
                @ (watcher::Error::InitialListFailed(_) | watcher::Error::WatchStartFailed(_)),
            ) = event
            {
                // The operator is not ready until it has read the list. It retries.
                let kind = K::kind(&()).into_owned();
                tracing::warn!(kind, %error, "cannot be watched");
            }
            // The store contains the first list now.
            if matches!(event, Ok(watcher::Event::InitDone))
                && let Some(reading) = reading.take()
            {
                reading.send_modify(|unread| *unread -= 1);
            }
        })
        .touched_objects()
        .boxed()
}

fn prune_workload<K>(workload: &mut PartialObjectMeta<K>) {
    let prefix = prefix();
    crate::former::label_claim(&mut workload.metadata);
    if let Some(labels) = &mut workload.metadata.labels {
        labels.retain(|name, _| name == CLAIMED_BY);
    }
    if let Some(annotations) = &mut workload.metadata.annotations {
        annotations.retain(|name, _| name.starts_with(&prefix));
    }
}

fn prune_pod_spec(spec: &mut PodSpec) {
    let containers = std::mem::take(&mut spec.containers);
    *spec = PodSpec {
        containers: containers
            .into_iter()
            .map(|container| Container {
                name: container.name,
                image: container.image,
                ..Container::default()
            })
            .collect(),
        ..PodSpec::default()
    };
}

fn prune_replica_set(set: &mut ReplicaSet) {
    set.status = None;
    set.annotations_mut()
        .retain(|name, _| name == DEPLOYMENT_REVISION);
    if let Some(template) = set.spec.as_mut().and_then(|spec| spec.template.as_mut()) {
        if let Some(annotations) = template
            .metadata
            .as_mut()
            .and_then(|metadata| metadata.annotations.as_mut())
        {
            annotations.retain(|name, _| name == BOOT_CONFIG_MAP);
        }
        if let Some(spec) = &mut template.spec {
            prune_pod_spec(spec);
        }
    }
}

/// Prunes a `ControllerRevision`. Its data is a patch with the whole pod template.
fn prune_controller_revision(revision: &mut ControllerRevision) {
    revision.annotations_mut().clear();
    let Some(RawExtension(data)) = &revision.data else {
        return;
    };
    let template = &data["spec"]["template"];
    let containers: Vec<_> = template["spec"]["containers"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|container| json!({ "name": container["name"], "image": container["image"] }))
        .collect();
    revision.data = Some(RawExtension(json!({ "spec": { "template": {
        "metadata": { "annotations": { BOOT_CONFIG_MAP: template["metadata"]["annotations"][BOOT_CONFIG_MAP] } },
        "spec": { "containers": containers },
    } } })));
}

fn prune_config_map(map: &mut ConfigMap) {
    let cluster = map.labels().get(CLUSTER_LABEL).cloned().unwrap_or_default();
    if map.name_any().starts_with(&boot_prefix(&cluster))
        && let Some(data) = &mut map.data
    {
        data.remove(PRELOAD_FILE);
    }
    map.annotations_mut()
        .retain(|name, _| [REDIS_INPUTS, WORKLOAD_INPUTS].contains(&name.as_str()));
}

fn prune_pod(pod: &mut Pod) {
    let prefix = prefix();
    pod.annotations_mut()
        .retain(|name, _| name.starts_with(&prefix));
    if let Some(spec) = &mut pod.spec {
        let agent = spec
            .init_containers
            .take()
            .into_iter()
            .flatten()
            .find(|container| container.name == AGENT_CONTAINER)
            .map(|container| Container {
                name: container.name,
                image: container.image,
                ..Container::default()
            });
        let node_name = spec.node_name.take();
        *spec = PodSpec {
            node_name,
            init_containers: agent.map(|agent| vec![agent]),
            ..PodSpec::default()
        };
    }
    if let Some(status) = pod.status.take() {
        pod.status = Some(PodStatus {
            phase: status.phase,
            pod_ip: status.pod_ip,
            start_time: status.start_time,
            conditions: status.conditions.map(|mut conditions| {
                conditions.retain(|condition| condition.type_ == "Ready");
                conditions
            }),
            init_container_statuses: status.init_container_statuses.map(|mut statuses| {
                statuses.retain(|container| container.name == AGENT_CONTAINER);
                statuses
            }),
            container_statuses: status.container_statuses.map(|statuses| {
                let running = |state: ContainerState| ContainerState {
                    running: state.running,
                    ..ContainerState::default()
                };
                let pruned = statuses.into_iter().map(|container| ContainerStatus {
                    name: container.name,
                    ready: container.ready,
                    state: container.state.map(running),
                    ..ContainerStatus::default()
                });
                pruned.collect()
            }),
            ..PodStatus::default()
        });
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io,
        sync::{Mutex, PoisonError},
    };

    use super::*;
    use crate::fake_api;

    #[derive(Clone, Default)]
    struct Log(Arc<Mutex<Vec<u8>>>);

    impl io::Write for Log {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let mut log = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            log.write(bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[tokio::test]
    async fn a_missing_definition_is_logged() {
        let log = Log::default();
        let writer = log.clone();
        let subscriber = tracing_subscriber::fmt().with_writer(move || writer.clone());
        let _guard = tracing::subscriber::set_default(subscriber.finish());
        let client = fake_api::client(|_, _, _| fake_api::failure(404, "no such kind"));
        let (_stores, mut watches) = watch(&client, None);
        assert!(watches.clusters.next().await.is_some_and(|it| it.is_err()));
        let log = log.0.lock().unwrap();
        let log = String::from_utf8_lossy(&log);
        assert!(
            log.contains("WARN") && log.contains("CabloyCluster") && log.contains("no such kind"),
            "{log}"
        );
    }
}
