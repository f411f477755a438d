//! `cabloy status --wait`: polls the resource and its workloads until a deploy has succeeded or failed.

use std::time::Duration;

use anyhow::anyhow;
use cabloy_plan::{LiveWorkload, WorkloadRef};
use kube::api::DynamicObject;
use kube::{Api, ResourceExt as _};
use serde_json::json;

use crate::cluster::{Cluster, failure};
use crate::exit_code::Failure;
use crate::leader_wait::{POLL_INTERVAL, warn_if_operator_is_down};
use crate::model::deploy::{DeployState, evaluate};
use crate::terminal::sanitize;

/// Waits for the deploy, and prints each new reason for waiting to the standard error.
pub(super) async fn until_deployed(
    cluster: &Cluster,
    timeout: Option<Duration>,
) -> Result<(), Failure> {
    let mut reason = "the cluster has not answered".to_owned();
    let Some(timeout) = timeout.filter(|timeout| !timeout.is_zero()) else {
        return poll(cluster, &mut reason).await;
    };
    let polled = tokio::time::timeout(timeout, poll(cluster, &mut reason)).await;
    polled.unwrap_or_else(|_| {
        let seconds = timeout.as_secs();
        Err(Failure::Pending(format!(
            "the deploy has not finished within {seconds} s: {reason}"
        )))
    })
}

async fn poll(cluster: &Cluster, reason: &mut String) -> Result<(), Failure> {
    let mut state = read(cluster).await?;
    warn_if_operator_is_down(cluster).await;
    loop {
        match state {
            DeployState::Done => return Ok(()),
            DeployState::Failed(cause) => return Err(anyhow!("{cause}").into()),
            DeployState::Waiting(now) if now == *reason => {}
            DeployState::Waiting(now) => {
                eprintln!("waiting: {}", sanitize(&now));
                *reason = now;
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        state = match read(cluster).await {
            // A restart of the API server must not fail the pipeline.
            Err(Failure::Cluster(why)) => DeployState::Waiting(why),
            other => other?,
        };
    }
}

async fn read(cluster: &Cluster) -> Result<DeployState, Failure> {
    let resource = cluster.resource().await?;
    let mut workloads = Vec::new();
    for reference in resource.spec.workloads.iter().map(WorkloadRef::from) {
        let api = Api::<DynamicObject>::namespaced_with(
            cluster.client.clone(),
            &cluster.namespace,
            &reference.api_resource(),
        );
        let live = api.get_opt(&reference.name).await.map_err(failure)?;
        workloads.push((reference, live.map(|live| LiveWorkload(json!(live)))));
    }
    let place = cluster.place(&resource.name_any());
    Ok(evaluate(&resource, &workloads, &place))
}
