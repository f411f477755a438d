//! Stops the pods that a new Deployment has started without the agent. [`cabloy_plan::ungated`] decides when.

use std::time::Duration;

use cabloy_model::object_names::FIELD_MANAGER;
use cabloy_plan::ungated::{Decision, decide};
use cabloy_plan::{ClusterRef, ObservedState, UngatedRevision, ValidatedCluster};
use futures::future::join_all;
use k8s_openapi::api::{apps::v1::ReplicaSet, core::v1::Pod};
use kube::api::{ListParams, Patch, PatchParams, PostParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::{Value, json};

use super::{Applied, Error, WorkloadOutcome, log_refusal};
use crate::api_error::{describe, refusal};

/// Grace period of an evicted pod. With 0, Kubernetes would forget the pod while it still runs.
const GRACE_SECONDS: i64 = 1;

/// Maximum wait for the first evictions. The `ReplicaSet` replaces evicted pods until it is scaled down.
const FIRST_EVICTIONS_TIMEOUT: Duration = Duration::from_secs(1);

/// Maximum wait for the evictions after that, and the pause between their attempts.
const LAST_EVICTIONS_TIMEOUT: Duration = Duration::from_secs(10);
const EVICTION_RETRY: Duration = Duration::from_millis(100);

/// Scales the `ReplicaSets` of the pods without the agent to zero, and returns how many it has scaled. If the operator
/// lacks the optional rights for that, it only logs the refusal.
///
/// # Errors
///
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

    // Evict before scaling down. Scaling down deletes the pods with their full grace period, and kubelet does not
    // shorten a grace period that has started.
    let pods = Api::<Pod>::namespaced(client.clone(), &identity.namespace);
    let first = evict_all(&pods, set.pods.iter().map(|pod| pod.name.clone()).collect());
    if let Err(error) = within(FIRST_EVICTIONS_TIMEOUT, first).await {
        tracing::debug!(set.name, error, "scales down before all pods are evicted");
    }
    api.patch_scale(&set.name, &parameters, &patch(json!({ "uid": set.uid })))
        .await?;

    if let Err(error) = within(LAST_EVICTIONS_TIMEOUT, evict_rest(&api, &pods, set)).await {
        tracing::warn!(
            set.name,
            error,
            "a pod without the agent may keep its grace period"
        );
    }
    Ok(())
}

/// Returns the text of an error, or of the timeout.
async fn within(
    timeout: Duration,
    requests: impl Future<Output = kube::Result<()>>,
) -> Result<(), String> {
    match tokio::time::timeout(timeout, requests).await {
        Ok(result) => result.map_err(|error| describe(&error)),
        Err(elapsed) => Err(elapsed.to_string()),
    }
}

/// Evicts the remaining pods of the `ReplicaSet`, such as those that have replaced the first evicted ones.
///
/// Scaling down has deleted these pods already. But kubelet begins a pod's grace period only after it has started the
/// pod, so an eviction still shortens the period of such a new pod.
async fn evict_rest(
    sets: &Api<ReplicaSet>,
    pods: &Api<Pod>,
    set: &UngatedRevision,
) -> kube::Result<()> {
    let of_revision = format!("pod-template-hash={}", set.revision.hash);
    let of_revision = ListParams::default().labels(&of_revision);
    let is_left = |pod: &Pod| {
        let mut owners = pod.owner_references().iter();
        let grace = pod.metadata.deletion_grace_period_seconds;
        owners.any(|owner| owner.uid == set.uid)
            && grace.is_none_or(|seconds| seconds > GRACE_SECONDS)
    };
    loop {
        let live = sets.get(&set.name).await?;
        let observed_generation = live.status.and_then(|status| status.observed_generation);
        let may_create_pods = observed_generation < live.metadata.generation;

        let mut left = pods.list(&of_revision).await?.items;
        left.retain(is_left);
        if left.is_empty() && !may_create_pods {
            return Ok(());
        }
        match evict_all(pods, left.iter().map(Pod::name_any).collect()).await {
            Err(kube::Error::Api(status)) if status.is_forbidden() => {
                return Err(kube::Error::Api(status));
            }
            Err(error) => tracing::debug!(error = describe(&error), "repeats an eviction"),
            Ok(()) => {}
        }
        tokio::time::sleep(EVICTION_RETRY).await;
    }
}

/// Ends pods without their grace period. Process 1 ignores SIGTERM until it has a handler, so an app that has just
/// started would finish its boot in that period, and take jobs and requests.
async fn evict_all(pods: &Api<Pod>, names: Vec<String>) -> kube::Result<()> {
    // `Api::evict` of kube 5.0 sends the key `delete_options`, which Kubernetes ignores. The pod would keep its period.
    let evict = |name: String| async move {
        let eviction = json!({
            "apiVersion": "policy/v1",
            "kind": "Eviction",
            "metadata": { "name": name },
            "deleteOptions": { "gracePeriodSeconds": GRACE_SECONDS },
        });
        pods.create_subresource::<_, Value>("eviction", &name, &PostParams::default(), &eviction)
            .await
    };
    let answers = join_all(names.into_iter().map(evict)).await;
    answers.into_iter().try_for_each(|answer| answer.map(drop))
}
