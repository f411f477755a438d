//! Reads the revisions and pods that lack the injected fields. No watch has them, because they lack the label too.

use std::collections::BTreeMap;

use cabloy_crds::resource::workload::WorkloadKind;
use cabloy_model::object_names::CLUSTER_LABEL;
use cabloy_plan::ungated::gating_tasks;
use cabloy_plan::{
    AgentPod, LiveWorkload, ObservedRevision, ObservedState, UngatedPod, UngatedRevision,
    ValidatedCluster, WorkloadRef,
};
use jiff::Timestamp;
use k8s_openapi::api::apps::v1::{ControllerRevision, ReplicaSet};
use k8s_openapi::api::core::v1::Pod;
use kube::{Api, Client, Resource, ResourceExt as _, api::ListParams};

use super::{Error, revisions};

/// Returns these revisions for each workload. Makes requests only if a task gates a workload that rolls or is down.
///
/// # Errors
/// The API server does not answer, or rejects a request.
pub async fn read(
    client: &Client,
    validated: &ValidatedCluster,
    observed: &ObservedState,
) -> Result<BTreeMap<WorkloadRef, Vec<UngatedRevision>>, Error> {
    let mut all = BTreeMap::new();
    if gating_tasks(validated).next().is_none() {
        return Ok(all);
    }
    for workload in &validated.workloads {
        let reference = &workload.reference;
        if let Some(live) = observed.live(reference)
            && !live.refuses_injection()
            && may_have_ungated_pods(live, reference.kind)
        {
            let listed = list(client, &validated.identity.namespace, reference.kind, live)
                .await
                .map_err(|source| Error::ListPods(Box::new(source)))?;
            all.insert(reference.clone(), listed);
        }
    }
    Ok(all)
}

/// Returns whether it is worth listing the workload's pods that lack the injected fields.
///
/// The status of a workload does not count terminating pods. Those get requests only while no other pod is ready, so a
/// workload that is down is checked too.
fn may_have_ungated_pods(live: &LiveWorkload, kind: WorkloadKind) -> bool {
    !live.is_injected() || !live.is_observed() || live.is_rolling(kind) || live.is_down(kind)
}

async fn list(
    client: &Client,
    namespace: &str,
    kind: WorkloadKind,
    live: &LiveWorkload,
) -> kube::Result<Vec<UngatedRevision>> {
    let mut labels = revisions::match_labels(live);
    labels.push(format!("!{CLUSTER_LABEL}"));
    let selector = ListParams::default().labels(&labels.join(","));
    let pods = Api::<Pod>::namespaced(client.clone(), namespace)
        .list(&selector)
        .await?
        .items;
    let mut found = Vec::new();
    if pods.is_empty() {
        return Ok(found);
    }

    if kind == WorkloadKind::Deployment {
        let api = Api::<ReplicaSet>::namespaced(client.clone(), namespace);
        for set in api.list(&selector).await? {
            let replicas = set.spec.as_ref().and_then(|spec| spec.replicas);
            let ready = set.status.as_ref().and_then(|status| status.ready_replicas);
            found.extend(
                revisions::replica_set(&set).map(|revision| UngatedRevision {
                    replicas: replicas.unwrap_or_default(),
                    ready_replicas: ready.unwrap_or_default(),
                    ..with_pods(&set, revision, &pods)
                }),
            );
        }
    } else {
        let api = Api::<ControllerRevision>::namespaced(client.clone(), namespace);
        for object in api.list(&selector).await? {
            let revision = revisions::controller_revision(&object);
            found.extend(revision.map(|revision| with_pods(&object, revision, &pods)));
        }
    }
    found.retain(|ungated| ungated.revision.owner == live.uid() && ungated.revision.boot.is_none());
    Ok(found)
}

fn with_pods(object: &impl Resource, revision: ObservedRevision, pods: &[Pod]) -> UngatedRevision {
    let uid = object.uid().unwrap_or_default();
    // Check the owner too, because pods of a deleted workload can have the same revision hash.
    let belongs = |pod: &&Pod| {
        let mut owners = pod.owner_references().iter();
        cabloy_plan::revision(pod) == revision.hash
            && owners.any(|owner| owner.uid == uid || owner.uid == revision.owner)
    };
    UngatedRevision {
        pods: pods.iter().filter(belongs).filter_map(read_pod).collect(),
        name: object.name_any(),
        resource_version: object.resource_version().unwrap_or_default(),
        created: object.creation_timestamp().map_or_default(|time| time.0),
        uid,
        revision,
        ..UngatedRevision::default()
    }
}

fn read_pod(pod: &Pod) -> Option<UngatedPod> {
    let AgentPod {
        name,
        created,
        was_ready,
        terminating,
        is_overdue,
        ..
    } = AgentPod::of(pod, Timestamp::now())?;
    let ready = pod
        .status
        .iter()
        .flat_map(|status| status.conditions.iter().flatten())
        .find(|condition| condition.type_ == "Ready");
    let changed = ready.and_then(|ready| ready.last_transition_time.as_ref());
    Some(UngatedPod {
        name,
        created,
        ready_at: was_ready.then(|| changed.map_or(created, |time| time.0)),
        is_ending: terminating && !is_overdue,
    })
}
