//! Decides which changes in the cluster trigger a reconciliation.

use std::collections::HashSet;
use std::hash::Hash;
use std::time::Duration;

use cabloy_crds::{
    object_names::{CLAIMED_BY, CLUSTER_LABEL},
    resource::WorkloadKind,
};
use cabloy_plan::StoredCluster;
use futures::{Stream, StreamExt as _};
use kube::runtime::controller::{Config, Controller};
use kube::runtime::reflector::{ObjectRef, Store};
use kube::runtime::{Predicate as _, WatchStreamExt as _, predicates};
use kube::{Resource, ResourceExt as _};
use tokio::sync::mpsc;

use super::context::OperatorContext;
use crate::agent_poller::AgentPoller;
use crate::watches::{Stores, Watches};

/// Interval in which triggers for the same resource are combined.
pub(super) const TRIGGER_INTERVAL: Duration = Duration::from_millis(100);

/// Delay in which kube combines events for the same resource. Each edit waits so long.
pub(super) const DEBOUNCE: Duration = Duration::from_millis(10);

pub(super) fn controller(
    shared: &OperatorContext,
    stores: Stores,
    watches: Watches,
    agents: &AgentPoller,
    trigger: Trigger,
) -> Controller<StoredCluster> {
    let Watches {
        clusters,
        deployments,
        stateful_sets,
        daemon_sets,
        replica_sets,
        controller_revisions,
        config_maps,
        pods,
    } = watches;
    // Ignores updates of the status, which the operator writes itself.
    let clusters = clusters.predicate_filter(
        predicates::generation.combine(predicates::annotations),
        kube::runtime::PredicateConfig::default(),
    );
    let of = |kind: WorkloadKind| {
        let (clusters, trigger) = (stores.clusters.clone(), trigger.clone());
        move |namespace: Option<String>,
              name: Option<String>,
              labels: &std::collections::BTreeMap<String, String>| {
            trigger.send(clusters_using(
                &clusters,
                kind,
                namespace.as_deref(),
                name.as_deref(),
                labels,
            ))
        }
    };
    let (of_deployment, of_stateful_set, of_daemon_set) = (
        of(WorkloadKind::Deployment),
        of(WorkloadKind::StatefulSet),
        of(WorkloadKind::DaemonSet),
    );
    let agents = agents.clone();
    Controller::for_stream(clusters, stores.clusters)
        .with_config(
            Config::default()
                .concurrency(shared.concurrency)
                .debounce(DEBOUNCE),
        )
        .watches_stream(deployments, move |object| {
            of_deployment(
                object.namespace(),
                object.metadata.name.clone(),
                object.labels(),
            )
        })
        .watches_stream(stateful_sets, move |object| {
            of_stateful_set(
                object.namespace(),
                object.metadata.name.clone(),
                object.labels(),
            )
        })
        .watches_stream(daemon_sets, move |object| {
            of_daemon_set(
                object.namespace(),
                object.metadata.name.clone(),
                object.labels(),
            )
        })
        .watches_stream(replica_sets, trigger.by_label())
        .watches_stream(controller_revisions, trigger.by_label())
        .watches_stream(config_maps, trigger.by_label())
        .watches_stream(pods, move |object| {
            agents.wake();
            trigger.send(of_label(&object))
        })
}

/// Triggers reconciliations after changes of related objects.
#[derive(Clone)]
pub(super) struct Trigger(pub(super) mpsc::UnboundedSender<ObjectRef<StoredCluster>>);

impl Trigger {
    /// Returns a function that triggers the resource that the label of an object names.
    fn by_label<K: Resource>(&self) -> impl Fn(K) -> Option<ObjectRef<StoredCluster>> + use<K> {
        let trigger = self.clone();
        move |object| trigger.send(of_label(&object))
    }

    /// Triggers the reconciliation of `clusters`.
    ///
    /// Always returns `None`, so that kube does not debounce these triggers. Its debounce would never end while pods
    /// change all the time.
    pub(super) fn send(
        &self,
        clusters: impl IntoIterator<Item = ObjectRef<StoredCluster>>,
    ) -> Option<ObjectRef<StoredCluster>> {
        for cluster in clusters {
            // Fails only after the controller has ended.
            let _ = self.0.send(cluster);
        }
        None
    }
}

/// Combines the triggers of each interval, and returns each cluster once.
pub(super) fn collected<T: Eq + Hash + Send + 'static>(
    triggered: mpsc::UnboundedReceiver<T>,
) -> impl Stream<Item = T> + Send {
    futures::stream::unfold(triggered, async |mut triggered| {
        let mut clusters = HashSet::from([triggered.recv().await?]);
        tokio::time::sleep(TRIGGER_INTERVAL).await;
        while let Ok(cluster) = triggered.try_recv() {
            clusters.insert(cluster);
        }
        Some((futures::stream::iter(clusters), triggered))
    })
    .flatten()
}

/// Returns the resource that the label of an object names.
pub(super) fn of_label<K: Resource>(object: &K) -> Option<ObjectRef<StoredCluster>> {
    Some(
        ObjectRef::new(object.labels().get(CLUSTER_LABEL)?)
            .within(object.meta().namespace.as_deref()?),
    )
}

/// Returns the resources that list a workload or have claimed it.
pub(super) fn clusters_using(
    clusters: &Store<StoredCluster>,
    kind: WorkloadKind,
    namespace: Option<&str>,
    name: Option<&str>,
    labels: &std::collections::BTreeMap<String, String>,
) -> Vec<ObjectRef<StoredCluster>> {
    clusters
        .state_filter(|cluster| {
            cluster.meta().namespace.as_deref() == namespace
                && (labels
                    .get(CLAIMED_BY)
                    .is_some_and(|uid| cluster.meta().uid.as_ref() == Some(uid))
                    || cluster
                        .workloads
                        .iter()
                        .any(|it| it.kind == kind && Some(it.name.as_str()) == name))
        })
        .iter()
        .map(|cluster| ObjectRef::from_obj(&**cluster))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn events_without_a_pause_do_not_hold_a_reconciliation_up() {
        let (trigger, triggered) = mpsc::unbounded_channel();
        let events = tokio::spawn(async move {
            while trigger.send("shop").is_ok() {
                tokio::task::yield_now().await;
            }
        });
        let collected = collected(triggered);
        tokio::pin!(collected);
        assert_eq!(collected.next().await, Some("shop"));
        assert!(!events.is_finished());
        events.abort();
    }
}
