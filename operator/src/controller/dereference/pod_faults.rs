//! Completes the faults of pods with their Events and the answers of their agents.

use std::collections::BTreeMap;

use cabloy_model::reports::termination::Termination;
use cabloy_plan::pod_fault::{self, MAX_BACKOFF};
use cabloy_plan::terminations::termination_of;
use cabloy_plan::{AgentPod, PollResult};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::Client;

use crate::pod_events::read_pod_events;

/// Replaces the faults of `pods`, and returns why the apps in the `stored` pods have ended. These include pods that have
/// failed. It makes a request only for a pod whose Events may matter.
pub(super) async fn explain(
    client: &Client,
    stored: &[Pod],
    reports: &BTreeMap<String, PollResult>,
    pods: &mut [AgentPod],
) -> Vec<Termination> {
    let now = Timestamp::now();
    let agent_of = |pod: &Pod| reports.get(pod.metadata.uid.as_ref()?)?.status();
    let needs_events =
        |pod: &&Pod| pod_fault::needs_events(pod, agent_of(pod), now - MAX_BACKOFF, now);
    let suspects: Vec<_> = stored.iter().filter(needs_events).collect();
    let events = read_pod_events(client, suspects.clone()).await;

    for suspect in suspects {
        if let Some(pod) = pods
            .iter_mut()
            .find(|pod| Some(&pod.uid) == suspect.metadata.uid.as_ref())
        {
            let fault = pod_fault::find(suspect, &events, agent_of(suspect), now);
            pod.fault = fault.as_ref().map(pod_fault::PodFault::message);
        }
    }
    stored
        .iter()
        .filter_map(|pod| termination_of(pod, &events, now))
        .collect()
}
