//! Decides when a workload gets the agent of a newer operator.
//!
//! A new agent changes the pod template, which replaces all pods. An upgrade of the operator must not cause that. So
//! with `agent.update: WithRollout`, the update waits until the user restarts the workload, or until it is down
//! for another reason than a rollback.

use cabloy_crds::resource::{CabloyClusterSpec, agent::AgentUpdate};
use cabloy_model::{message::Suggestion, remedy::Remedy};

use super::pod_template::Target;
use crate::{
    observed::ObservedState,
    workload::{LiveWorkload, WorkloadRef},
};

/// Returns whether the workload gets the agent of this operator now.
///
/// An update adds a revision, and `kubectl rollout undo` goes back by only one revision. So a deploy does not update
/// the agent, because an undo would then stay on the new release.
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
    let update = validated.agent.as_ref().map(|agent| agent.update);
    if update != Some(AgentUpdate::WithRollout) {
        return false;
    }
    if pods
        .clone()
        .any(|pod| pod.restarted_at < live.restarted_at())
    {
        return true;
    }

    // During a rollback, a workload often has no ready pod, and always with `Recreate`. An update would replace the
    // pods that are starting. So after a rollback, update only if the agent itself cannot start.
    let is_down = live.is_down(target.workload.reference.kind);
    is_down
        && (!is_rolled_back(live, observed)
            || pods.any(|pod| !pod.agent_runs && pod.fault.is_some()))
}

/// Returns whether the workload has returned to an earlier revision, which then gets the highest number.
fn is_rolled_back(live: &LiveWorkload, observed: &ObservedState) -> bool {
    let revisions = observed
        .revisions
        .iter()
        .filter(|revision| revision.owner == live.uid());
    let current = revisions.clone().max_by_key(|revision| revision.number);
    let last_created = revisions.max_by_key(|revision| (revision.created, revision.number));
    // The revisions have a watch of their own, and may not show the new number yet.
    last_created.is_some_and(|last| Some(last) != current || last.boot.as_deref() != live.boot())
}

/// Returns what a person does to give these workloads the operator's agent.
#[must_use]
pub fn agent_update_advice(spec: &CabloyClusterSpec, workloads: &[WorkloadRef]) -> Suggestion {
    let update = spec.agent.as_ref().and_then(|agent| agent.update);
    let first = match update {
        Some(AgentUpdate::Manual) => "set agent.update to WithRollout, and run",
        Some(AgentUpdate::WithRollout) | None => "run",
    };
    let workloads = workloads.iter().map(WorkloadRef::in_kubectl).collect();
    Suggestion {
        purpose: first.to_owned(),
        remedy: Remedy::Restart { workloads },
    }
}
