//! Watches objects, and stores only the fields that reconciliations need.
//!
//! The operator adds a label to pod templates. `ReplicaSets`, `ControllerRevisions` and pods inherit it, so the
//! operator watches only those with the label.

mod backoff;
mod packed_store;
mod parse;
mod prune;

use std::{collections::HashSet, fmt::Debug, sync::Arc};

use futures::{StreamExt as _, TryStreamExt as _, stream};
use k8s_openapi::{
    NamespaceResourceScope,
    api::{
        apps::v1::{ControllerRevision, DaemonSet, Deployment, ReplicaSet, StatefulSet},
        core::v1::{ConfigMap, Pod},
    },
};
use kube::{
    Api, Client, Resource, ResourceExt as _,
    core::PartialObjectMeta,
    runtime::{
        WatchStreamExt as _,
        reflector::{self, Store, store::Writer},
        watcher::{self, Event, watcher},
    },
};
use serde::Serialize;
use tokio::sync::watch::{Receiver, Sender, error::RecvError};

pub use self::backoff::WatchBackoff;
pub use self::packed_store::PackedStore;
use self::parse::{Pruned, Watched};
pub use self::prune::{DEPLOYMENT_REVISION, EMPTIED_LIST, ROLLOUT_REVISION};
use crate::api_client::WATCH_SECONDS;
use crate::poll_target::{Target, target};
use cabloy_model::object_names::{CLUSTER_LABEL, FIELD_MANAGER, MANAGED_BY};
use cabloy_plan::StoredCluster;

/// Maximum number of objects in one page of a list. Until it is pruned, an object needs up to 100 KB.
const PAGE_SIZE: u32 = 50;

/// Maximum number of resources in one page. Each can have 3 MB.
const LARGE_OBJECTS_PAGE_SIZE: u32 = 10;

/// Stores with the watched objects.
#[derive(Clone)]
pub struct Stores {
    pub clusters: Store<StoredCluster>,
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
    pub pods: PackedStore<Pod, Target>,
    /// Number of lists that have not been read yet.
    ///
    /// `Store::wait_until_ready` wakes only one of several waiting tasks.
    pending_lists: Receiver<usize>,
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

pub type WatchItem<K> = Result<K, watcher::Error>;

type Events<K> = futures::stream::BoxStream<'static, WatchItem<K>>;

/// Events of all watches. Polling these streams fills the [`Stores`].
pub struct Watches {
    pub clusters: Events<StoredCluster>,
    pub deployments: Events<PartialObjectMeta<Deployment>>,
    pub stateful_sets: Events<PartialObjectMeta<StatefulSet>>,
    pub daemon_sets: Events<PartialObjectMeta<DaemonSet>>,
    /// Changes of `ReplicaSets` with injected fields.
    pub replica_sets: Events<ReplicaSet>,
    /// Changes of `ControllerRevisions` with injected fields.
    pub controller_revisions: Events<ControllerRevision>,
    /// Changes of the operator's `ConfigMaps`.
    pub config_maps: Events<ConfigMap>,
    /// Changes of pods with injected fields.
    pub pods: Events<Pod>,
    /// Changes when the watch of the resources has lost its position and has read a new list, as after a restart of
    /// the API server. The reconciliations that have failed meanwhile should then wait for no backoff.
    pub relists: Receiver<()>,
}

/// Watches one namespace, or all namespaces if `namespace` is `None`.
#[must_use]
pub fn watch(client: &Client, namespace: Option<&str>) -> (Stores, Watches) {
    let all = || {
        watcher::Config::default()
            .page_size(PAGE_SIZE)
            .timeout(WATCH_SECONDS)
    };
    let ours = || all().labels(CLUSTER_LABEL);
    let managed = all().labels(&format!("{MANAGED_BY}={FIELD_MANAGER},{CLUSTER_LABEL}"));
    let (lists, unread) = tokio::sync::watch::channel(0);
    let (relisted, relists) = tokio::sync::watch::channel(());
    let (clusters, writer) = reflector::store();
    let clusters_events = events(
        api(client, namespace),
        all().page_size(LARGE_OBJECTS_PAGE_SIZE),
        &lists,
        write_clusters(writer, relisted),
    );
    let (deployments, deployments_events) = reflect(api(client, namespace), all(), &lists);
    let (stateful_sets, stateful_sets_events) = reflect(api(client, namespace), all(), &lists);
    let (daemon_sets, daemon_sets_events) = reflect(api(client, namespace), all(), &lists);
    let (replica_sets, replica_sets_events) =
        reflect_packed(api(client, namespace), ours(), &lists, |_| None);
    let (controller_revisions, controller_revisions_events) =
        reflect_packed(api(client, namespace), ours(), &lists, |_| None);
    let (config_maps, config_maps_events) =
        reflect_packed(api(client, namespace), managed, &lists, |_| None);
    let (pods, pods_events) = reflect_packed(api(client, namespace), ours(), &lists, target);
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
            relists,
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

/// Number of first lists that have not been read yet.
type Lists = Sender<usize>;

/// Returns a function that stores an event, and returns the resources to announce.
///
/// The store gets the resources of a list only after the last page. If one were announced earlier, its reconciliation
/// would not find it in the store, and no later event would trigger another one.
fn write_clusters(
    mut writer: Writer<StoredCluster>,
    relisted: Sender<()>,
) -> impl FnMut(Event<StoredCluster>) -> Vec<StoredCluster> {
    let mut has_list = false;
    move |event| {
        writer.apply_watcher_event(&event);
        match event {
            Event::Apply(cluster) | Event::Delete(cluster) => vec![cluster],
            Event::Init | Event::InitApply(_) => Vec::new(),
            Event::InitDone => {
                if std::mem::replace(&mut has_list, true) {
                    relisted.send_replace(());
                }
                let listed = writer.as_reader().state();
                listed.into_iter().map(Arc::unwrap_or_clone).collect()
            }
        }
    }
}

fn reflect<K>(api: Api<Pruned<K>>, config: watcher::Config, lists: &Lists) -> (Store<K>, Events<K>)
where
    K: Watched<DynamicType = ()> + Clone + Debug + Send + Sync + 'static,
{
    let (store, writer) = reflector::store();
    let write = after_first_list(write_changes(writer));
    (store, events(api, config, lists, write))
}

/// Returns a function that stores an event, and returns the objects that it has changed in the store.
fn write_changes<K>(mut writer: Writer<K>) -> impl FnMut(Event<K>) -> Vec<K>
where
    K: Resource<DynamicType = ()> + Clone,
{
    move |event| {
        let store = writer.as_reader();
        let before = matches!(event, Event::InitDone).then(|| store.state());
        writer.apply_watcher_event(&event);
        if let Event::Apply(object) | Event::Delete(object) = event {
            return vec![object];
        }
        before.map_or_else(Vec::new, |before| {
            let after = store.state();
            let former = difference(&before, &after);
            former.chain(difference(&after, &before)).collect()
        })
    }
}

/// Returns those of `objects` that `others` lack, or have in another version.
fn difference<K: Resource + Clone>(
    objects: &[Arc<K>],
    others: &[Arc<K>],
) -> impl Iterator<Item = K> {
    let version = |object: &Arc<K>| (object.uid(), object.resource_version());
    let others: HashSet<_> = others.iter().map(version).collect();
    objects
        .iter()
        .filter(move |object| !others.contains(&version(object)))
        .map(|object| K::clone(object))
}

fn reflect_packed<K, S>(
    api: Api<Pruned<K>>,
    config: watcher::Config,
    lists: &Lists,
    summarize: fn(&K) -> Option<S>,
) -> (PackedStore<K, S>, Events<K>)
where
    K: Watched<DynamicType = ()> + Clone + Debug + Send + Sync + 'static,
    K: Serialize,
    S: Clone + Send + Sync + 'static,
{
    let store = PackedStore::default();
    let write = after_first_list(store.writer(summarize));
    (store, events(api, config, lists, write))
}

/// Returns `write` without the changes of the first list, for which each reconciliation waits anyway.
fn after_first_list<K>(
    mut write: impl FnMut(Event<K>) -> Vec<K>,
) -> impl FnMut(Event<K>) -> Vec<K> {
    let mut has_list = false;
    move |event| {
        let is_announced = has_list;
        has_list |= matches!(event, Event::InitDone);
        let changed = write(event);
        if is_announced { changed } else { Vec::new() }
    }
}

/// Watches objects. `write` stores each event, and returns the objects that the stream announces.
fn events<K>(
    api: Api<Pruned<K>>,
    config: watcher::Config,
    lists: &Lists,
    mut write: impl FnMut(Event<K>) -> Vec<K> + Send + 'static,
) -> Events<K>
where
    K: Watched<DynamicType = ()> + Clone + Debug + Send + Sync + 'static,
{
    lists.send_modify(|unread| *unread += 1);
    let mut reading = Some(lists.clone());
    let mut events = watcher(api, config)
        .backoff(WatchBackoff::of_watch())
        .map_ok(Pruned::unwrap_event)
        .inspect_err(|error| {
            if let watcher::Error::InitialListFailed(_) | watcher::Error::WatchStartFailed(_) =
                error
            {
                // The operator is not ready until it has read the list. It retries.
                let kind = K::kind(&()).into_owned();
                tracing::warn!(kind, %error, "cannot be watched");
            }
        })
        .map_ok(move |event| {
            let ends_list = matches!(event, Event::InitDone);
            let changed = write(event);
            if ends_list {
                tracing::debug!("has read a list");
                if let Some(reading) = reading.take() {
                    reading.send_modify(|unread| *unread -= 1);
                }
            }
            stream::iter(changed).map(Ok)
        })
        .try_flatten()
        .boxed();

    // `Instrument` exists only for futures, so each poll of the stream enters the span.
    let span = tracing::info_span!("watch", kind = %K::kind(&()));
    stream::poll_fn(move |task| span.in_scope(|| events.poll_next_unpin(task))).boxed()
}

#[cfg(test)]
mod tests {
    use std::{
        collections::BTreeSet,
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
    async fn a_listed_resource_is_announced_only_when_the_store_has_it() {
        let pages = Arc::new(Mutex::new(vec![("last", ""), ("first", "more")]));
        let client = fake_api::client(move |_, _, _| {
            let Some((name, next)) = pages.lock().unwrap().pop() else {
                return fake_api::failure(500, "no watch");
            };
            let item =
                serde_json::json!({"metadata": {"name": name, "namespace": "prod"}, "spec": {}});
            let metadata = serde_json::json!({"resourceVersion": "1", "continue": next});
            (
                200,
                serde_json::json!({"metadata": metadata, "items": [item]}),
            )
        });
        let (stores, mut watches) = watch(&client, None);
        for _ in 0..2 {
            watches.clusters.next().await.unwrap().unwrap();
            assert_eq!(stores.clusters.len(), 2);
        }
    }

    #[test]
    fn a_new_list_announces_the_workloads_that_differ_and_the_first_one_none() {
        let (_store, writer) = reflector::store();
        let mut write = after_first_list(write_changes::<Deployment>(writer));
        let mut list = |listed: &[(&str, &str)]| {
            write(Event::Init);
            for (name, version) in listed {
                let metadata =
                    serde_json::json!({"name": name, "uid": name, "resourceVersion": version});
                let object = serde_json::from_value(serde_json::json!({"metadata": metadata}));
                assert_eq!(write(Event::InitApply(object.unwrap())), []);
            }
            let announced = write(Event::InitDone);
            let names: BTreeSet<_> = announced.iter().map(Deployment::name_any).collect();
            Vec::from_iter(names).join(" ")
        };
        assert_eq!(list(&[("same", "1"), ("edited", "2"), ("gone", "3")]), "");
        let changed = list(&[("same", "1"), ("edited", "4"), ("new", "5")]);
        assert_eq!(changed, "edited gone new");
    }

    #[tokio::test]
    async fn a_missing_definition_is_logged() {
        let log = Log::default();
        let writer = log.clone();
        let subscriber = tracing_subscriber::fmt().with_writer(move || writer.clone());
        let _guard = tracing::subscriber::set_default(subscriber.finish());
        let client = fake_api::client(|_, _, _| fake_api::failure(404, "no such kind"));
        let (_stores, mut watches) = watch(&client, None);
        assert!(
            watches
                .clusters
                .next()
                .await
                .is_some_and(|event| event.is_err())
        );
        let log = log.0.lock().unwrap();
        let log = String::from_utf8_lossy(&log);
        assert!(
            log.contains("WARN") && log.contains("CabloyCluster") && log.contains("no such kind"),
            "{log}"
        );
    }
}
