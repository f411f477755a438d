//! Decides which changes in the cluster trigger a reconciliation.

use std::borrow::Cow;
use std::collections::HashSet;
use std::fmt;
use std::hash::Hash;
use std::time::Duration;

use cabloy_crds::resource::workload::WorkloadKind;
use cabloy_model::object_names::{CLAIMED_BY, CLUSTER_LABEL};
use cabloy_plan::{StoredCluster, WorkloadRef};
use futures::{Stream, StreamExt as _};
use kube::runtime::controller::{Config, Controller};
use kube::runtime::reflector::{ObjectRef, Store};
use kube::runtime::{Predicate as _, WatchStreamExt as _, predicates};
use kube::{Resource, ResourceExt as _};
use tokio::sync::mpsc;

use super::requeue::RESYNC;
use crate::agent_poller::AgentPoller;
use crate::watches::{Stores, WatchBackoff, Watches};

/// Interval in which triggers for the same resource are combined.
pub(super) const TRIGGER_INTERVAL: Duration = Duration::from_millis(100);

/// Delay in which kube combines events for the same resource. Each edit waits so long.
pub(super) const DEBOUNCE: Duration = Duration::from_millis(10);

pub(super) fn controller(
    stores: Stores,
    watches: Watches,
    agents: &AgentPoller,
    trigger: Trigger,
) -> Controller<StoredCluster> {
    // Ignores updates of the status, which the operator writes itself.
    let clusters = watches.clusters.predicate_filter(
        predicates::generation.combine(predicates::annotations),
        kube::runtime::PredicateConfig::default(),
    );
    let on_deployment = trigger.by_workload(&stores, WorkloadKind::Deployment);
    let on_stateful_set = trigger.by_workload(&stores, WorkloadKind::StatefulSet);
    let on_daemon_set = trigger.by_workload(&stores, WorkloadKind::DaemonSet);
    let agents = agents.clone();
    let relists = futures::stream::unfold(watches.relists, async |mut relists| {
        relists.changed().await.ok()?;
        Some(((), relists))
    });
    Controller::for_stream(clusters, stores.clusters)
        // Set no limit of concurrency here. The reconciliations of one namespace could use up that limit while they
        // wait for their permits, and block the other namespaces.
        .with_config(Config::default().debounce(DEBOUNCE))
        .trigger_backoff(WatchBackoff::none())
        .reconcile_all_on(relists)
        .watches_stream(watches.deployments, on_deployment)
        .watches_stream(watches.stateful_sets, on_stateful_set)
        .watches_stream(watches.daemon_sets, on_daemon_set)
        .watches_stream(watches.replica_sets, trigger.by_label())
        .watches_stream(watches.controller_revisions, trigger.by_label())
        .watches_stream(watches.config_maps, trigger.by_label())
        .watches_stream(watches.pods, move |object| {
            agents.wake();
            trigger.send(labelled_cluster(&object), &Cause::object(&object))
        })
}

/// Triggers each resource once in [`RESYNC`], so that a missed watch event is corrected by then. The triggers are
/// spread over that time.
pub(super) async fn resync(clusters: Store<StoredCluster>, trigger: Trigger) {
    loop {
        let all: Vec<_> = clusters
            .state()
            .iter()
            .map(|cluster| ObjectRef::from_obj(&**cluster))
            .collect();
        let pause = RESYNC / u32::try_from(all.len() + 1).unwrap_or(u32::MAX);
        for cluster in all {
            tokio::time::sleep(pause).await;
            trigger.send([cluster], &Cause::Resync);
        }
        tokio::time::sleep(pause).await;
    }
}

/// Reason of a trigger, for the log.
pub(super) enum Cause<'a> {
    /// The periodic resync has reached the resource.
    Resync,
    /// The agents report a change.
    Agents,
    /// A related object has changed.
    Object {
        kind: Cow<'static, str>,
        name: &'a str,
    },
}

impl<'a> Cause<'a> {
    fn object<K: Resource<DynamicType = ()>>(object: &'a K) -> Self {
        Self::Object {
            kind: K::kind(&()),
            name: object.meta().name.as_deref().unwrap_or_default(),
        }
    }
}

impl fmt::Display for Cause<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Resync => formatter.write_str("periodic resync"),
            Self::Agents => formatter.write_str("the state of agents has changed"),
            Self::Object { kind, name } => write!(formatter, "{kind} {name} has changed"),
        }
    }
}

/// Triggers reconciliations after changes of related objects.
#[derive(Clone)]
pub(super) struct Trigger(pub(super) mpsc::UnboundedSender<ObjectRef<StoredCluster>>);

impl Trigger {
    /// Returns a function that triggers the resources that list a workload or have claimed it.
    fn by_workload<K: Resource<DynamicType = ()>>(
        &self,
        stores: &Stores,
        kind: WorkloadKind,
    ) -> impl Fn(K) -> Option<ObjectRef<StoredCluster>> + use<K> {
        let clusters = stores.clusters.clone();
        let trigger = self.clone();
        move |workload| {
            let name = workload.name_any();
            let claim = workload.labels().get(CLAIMED_BY);
            let listed = WorkloadRef { kind, name };
            let owners = clusters.state_filter(|cluster| {
                let has_claimed = claim.is_some() && cluster.meta().uid.as_ref() == claim;
                cluster.meta().namespace == workload.meta().namespace
                    && (has_claimed || cluster.workloads.contains(&listed))
            });
            let owners = owners.iter().map(|cluster| ObjectRef::from_obj(&**cluster));
            trigger.send(owners, &Cause::object(&workload))
        }
    }

    /// Returns a function that triggers the resource that the label of an object names.
    fn by_label<K: Resource<DynamicType = ()>>(
        &self,
    ) -> impl Fn(K) -> Option<ObjectRef<StoredCluster>> + use<K> {
        let trigger = self.clone();
        move |object| trigger.send(labelled_cluster(&object), &Cause::object(&object))
    }

    /// Triggers the reconciliation of `clusters`.
    ///
    /// Always returns `None`, so that kube does not debounce these triggers. Its debounce would never end while pods
    /// change all the time.
    pub(super) fn send(
        &self,
        clusters: impl IntoIterator<Item = ObjectRef<StoredCluster>>,
        cause: &Cause<'_>,
    ) -> Option<ObjectRef<StoredCluster>> {
        for cluster in clusters {
            tracing::debug!(
                namespace = cluster.namespace,
                cluster = cluster.name,
                %cause,
                "triggers a reconciliation"
            );
            // Fails only after the controller has ended.
            let _ = self.0.send(cluster);
        }
        None
    }
}

/// Combines the triggers of each interval, and returns each cluster once.
pub(super) fn batched<T: Eq + Hash + Send + 'static>(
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
pub(super) fn labelled_cluster<K: Resource>(object: &K) -> Option<ObjectRef<StoredCluster>> {
    Some(
        ObjectRef::new(object.labels().get(CLUSTER_LABEL)?)
            .within(object.meta().namespace.as_deref()?),
    )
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
        let batched = batched(triggered);
        tokio::pin!(batched);
        assert_eq!(batched.next().await, Some("shop"));
        assert!(!events.is_finished());
        events.abort();
    }
}
