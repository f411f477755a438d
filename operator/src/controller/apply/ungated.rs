//! Stops the pods that a new Deployment has started without the agent. [`cabloy_plan::ungated`] decides when.

use std::time::Duration;

use cabloy_crds::object_names::FIELD_MANAGER;
use cabloy_plan::ungated::{Decision, decide};
use cabloy_plan::{ClusterRef, ObservedState, UngatedRevision, ValidatedCluster};
use k8s_openapi::api::{apps::v1::ReplicaSet, core::v1::Pod};
use kube::api::{Patch, PatchParams, PostParams};
use kube::{Api, Client};
use serde_json::{Value, json};

use super::{Applied, Error, WorkloadOutcome, log_refusal};
use crate::api_error::{describe, refusal};

/// Maximum wait for an eviction. The `ReplicaSet` replaces evicted pods until it is scaled down.
const EVICTION_TIMEOUT: Duration = Duration::from_secs(1);

/// Scales their `ReplicaSets` to zero, and returns the number of those. The rights for that are optional.
///
/// # Errors
/// The API server does not answer, or a `ReplicaSet` has changed since it was read.
pub async fn stop(
    client: &Client,
    validated: &ValidatedCluster,
    observed: &ObservedState,
    applied: &Applied,
) -> Result<usize, Error> {
    let identity = &validated.identity;
    let mut writes = 0;
    for (workload, outcome) in &applied.workloads {
        let (WorkloadOutcome::Applied { live, .. }, Some(sets)) =
            (outcome, observed.ungated.get(workload))
        else {
            continue;
        };
        let decision = decide(workload, live, sets, validated, observed);
        for set in sets.iter().filter(|set| set.replicas > 0) {
            if decision != Decision::ScaleDown {
                tracing::debug!(%workload, ?decision, "keeps the pods without the agent");
                continue;
            }
            let Err(error) = scale_down(client, identity, set).await else {
                tracing::info!(%workload, set.name, "has stopped the pods without the agent");
                writes += 1;
                continue;
            };
            let Some(message) = refusal(&error) else {
                return Err(Error::ApplyWorkload {
                    workload: workload.clone(),
                    source: Box::new(error),
                });
            };
            log_refusal(&identity.uid, &format!("ReplicaSet {}", set.name), message);
        }
    }
    Ok(writes)
}

async fn scale_down(
    client: &Client,
    identity: &ClusterRef,
    set: &UngatedRevision,
) -> kube::Result<()> {
    let api = Api::<ReplicaSet>::namespaced(client.clone(), &identity.namespace);
    let patch =
        |metadata: Value| Patch::Merge(json!({ "metadata": metadata, "spec": { "replicas": 0 } }));
    let parameters = PatchParams {
        field_manager: Some(FIELD_MANAGER.to_owned()),
        ..PatchParams::default()
    };

    // The dry run shows that the operator has the right, and that no pod has become ready since the decision.
    let if_unchanged = patch(json!({ "resourceVersion": set.resource_version }));
    api.patch_scale(&set.name, &parameters.clone().dry_run(), &if_unchanged)
        .await?;

    // Evictions come first, because kubelet does not shorten a grace period that has started.
    let evictions = set
        .pods
        .iter()
        .map(|pod| evict(client, identity, &pod.name));
    futures::future::join_all(evictions).await;
    api.patch_scale(&set.name, &parameters, &patch(json!({ "uid": set.uid })))
        .await?;
    Ok(())
}

/// Ends a pod without its grace period. Process 1 ignores SIGTERM until it has a handler, so an app that has just
/// started would finish its boot in that period, and take jobs.
async fn evict(client: &Client, identity: &ClusterRef, pod: &str) {
    let api = Api::<Pod>::namespaced(client.clone(), &identity.namespace);
    let eviction = json!({
        "apiVersion": "policy/v1",
        "kind": "Eviction",
        "metadata": { "name": pod },
        "deleteOptions": { "gracePeriodSeconds": 1 },
    });
    let parameters = PostParams::default();
    let request = api.create_subresource::<_, Value>("eviction", pod, &parameters, &eviction);
    let error = match tokio::time::timeout(EVICTION_TIMEOUT, request).await {
        Ok(Ok(_)) => return,
        Ok(Err(error)) => describe(&error),
        Err(elapsed) => elapsed.to_string(),
    };
    tracing::warn!(pod, error, "a pod without the agent keeps its grace period");
}
