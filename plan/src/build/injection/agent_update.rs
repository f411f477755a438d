//! Decides when a workload gets the agent of a newer operator.
//!
//! A new agent changes the pod template, which replaces all pods. An upgrade of the operator must not cause that. So
//! with `agent.update: WithRollout`, the update waits until the user restarts the workload, or until it is down.

use cabloy_crds::{CabloyClusterSpec, resource::AgentUpdate};

use super::pod_template::Target;
use crate::{
    observed::ObservedState,
    workload::{LiveWorkload, WorkloadRef},
};

/// Returns whether the workload gets the agent of this operator now.
///
/// That adds a revision, and `kubectl rollout undo` goes back by one. So a deploy does not update the agent.
pub(super) fn updates_agent_now(
    target: &Target<'_>,
    live: &LiveWorkload,
    observed: &ObservedState,
) -> bool {
    let validated = target.validated;
    let mut pods = observed
        .pods
        .iter()
        .filter(|pod| !pod.terminating && pod.boot_config_map.as_deref() == live.boot());
    let restarted_at = live.restarted_at();
    let is_restarting = pods.any(|pod| pod.restarted_at < restarted_at);
    let update = validated.agent.as_ref().map(|agent| agent.update);
    let is_replacing_pods = is_restarting || live.is_down(target.workload.reference.kind);
    update == Some(AgentUpdate::WithRollout) && is_replacing_pods
}

/// Returns what a person does to give these workloads the operator's agent. It ends with the command.
#[must_use]
pub fn agent_update_advice(
    spec: &CabloyClusterSpec,
    namespace: &str,
    workloads: &[WorkloadRef],
) -> String {
    let update = spec.agent.as_ref().and_then(|agent| agent.update);
    let first = match update {
        Some(AgentUpdate::Manual) => "set agent.update to WithRollout, and run",
        Some(AgentUpdate::WithRollout) | None => "run",
    };
    let names: Vec<_> = workloads
        .iter()
        .map(|WorkloadRef { kind, name }| format!("{}/{name}", kind.as_str().to_lowercase()))
        .collect();
    format!(
        "{first} kubectl rollout restart {} --namespace {namespace}",
        names.join(" ")
    )
}
