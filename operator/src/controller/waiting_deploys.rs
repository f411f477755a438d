//! Keeps Kubernetes trying to create a `ReplicaSet` that the chart's admission policy has refused.
//!
//! Kubernetes stops retrying after about 80 s, and tries again only when the Deployment changes. The injection is such
//! a change. But the reason for the refusal can also end without a change of the Deployment, when the resource is
//! paused, edited or deleted. So the operator keeps changing an annotation of the Deployment while its deploy waits.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use cabloy_crds::resource::workload::WorkloadKind;
use cabloy_model::object_names::RETRIED_AT;
use cabloy_plan::{ClusterRef, WorkloadRef};
use jiff::Timestamp;
use kube::Client;
use kube::api::{Patch, PatchParams};
use parking_lot::Mutex;
use serde_json::json;

use super::dereference::{read_workload, workload_api};

const INTERVAL: Duration = Duration::from_secs(30);

/// The Deployments that are being followed, with their namespaces.
#[derive(Clone, Debug, Default)]
pub(super) struct WaitingDeploys(Arc<Mutex<BTreeSet<(String, WorkloadRef)>>>);

impl WaitingDeploys {
    /// Starts a task that retries the deploy of a Deployment until that deploy no longer waits. Does nothing if the
    /// Deployment has such a task already.
    pub(super) fn follow(&self, client: &Client, identity: &ClusterRef, workload: &WorkloadRef) {
        let key = (identity.namespace.clone(), workload.clone());
        if workload.kind != WorkloadKind::Deployment || !self.0.lock().insert(key.clone()) {
            return;
        }
        let (followed, client, identity) = (self.clone(), client.clone(), identity.clone());
        tokio::spawn(async move {
            let (_, workload) = &key;
            loop {
                tokio::time::sleep(INTERVAL).await;
                match retry(&client, &identity, workload).await {
                    Ok(true) => {}
                    Ok(false) => break,
                    Err(error) => {
                        // The next reconciliation follows it again.
                        tracing::warn!(%workload, %error, "cannot retry a waiting deploy");
                        break;
                    }
                }
            }
            followed.0.lock().remove(&key);
        });
    }
}

/// If the Deployment's deploy still waits, updates the annotation that makes Kubernetes retry. Otherwise removes the
/// annotation. Returns whether the deploy waits.
async fn retry(
    client: &Client,
    identity: &ClusterRef,
    workload: &WorkloadRef,
) -> anyhow::Result<bool> {
    let Some(live) = read_workload(client, identity, workload).await? else {
        return Ok(false);
    };
    let waits = live.awaits_injection();
    if waits || live.0["metadata"]["annotations"][RETRIED_AT].is_string() {
        tracing::debug!(%workload, waits, "updates the annotation of a deploy that has waited");
        let value = waits.then(Timestamp::now);
        let patch = Patch::Merge(json!({ "metadata": { "annotations": { RETRIED_AT: value } } }));
        workload_api(client, &identity.namespace, workload)
            .patch_metadata(&workload.name, &PatchParams::default(), &patch)
            .await?;
    }
    Ok(waits)
}
