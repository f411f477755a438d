//! Finds an old pod that keeps a move or a switchover waiting for ever.
//!
//! If a workload was broken before the edit, its new pod never becomes ready, so Kubernetes never removes the old one.
//! Jobs on the old server then wait without a worker.

use cabloy_crds::resource::workload::WorkloadKind;
use cabloy_model::{files::master_sets::unix_time, message, message::Message, remedy::Remedy};
use cabloy_plan::{AgentPod, ObservedState, PollResult};

use super::agents::is_outdated;

/// Time after an edit in which a rollout normally removes the pods that do not work. It removes those first.
const ROLLOUT_SECS: u64 = 120;

/// Names one of `pods` that does not work and is not being replaced, with the command that ends it.
///
/// `edited_at` is the ID of the move or switchover, which is about the Unix time of its edit.
pub(super) fn stuck_pod(
    pods: &[&AgentPod],
    edited_at: u64,
    observed: &ObservedState,
) -> Option<Message> {
    if unix_time(observed.at).saturating_sub(edited_at) < ROLLOUT_SECS {
        return None;
    }
    let is_broken = |pod: &AgentPod| {
        let status = observed.reports.get(&pod.uid).and_then(PollResult::status);
        !pod.was_ready || status.is_some_and(|status| !status.app.healthy)
    };
    let pod = pods.iter().find(|pod| {
        // The command ends all pods of the revision, so none of them may be serving.
        let mut siblings = pods.iter().filter(|other| other.revision == pod.revision);
        !pod.terminating && is_outdated(observed, pod) && siblings.all(|other| is_broken(other))
    })?;
    let name = &pod.name;
    let remedy = match replica_set(pod, observed) {
        Some(replica_set) => Remedy::ScaleToZero { replica_set },
        None => Remedy::DeletePod { pod: name.clone() },
    };
    let message = message![
        "pod {name} still uses the old server, because its app does not work and the rollout does \
         not replace it: repair the workload"
    ];
    Some(message.suggesting("or end its old pods", remedy))
}

/// Returns the name of the pod's `ReplicaSet`, if the pod belongs to a Deployment. Deleting such a pod does not help,
/// because its `ReplicaSet` would create another pod of the old revision.
fn replica_set(pod: &AgentPod, observed: &ObservedState) -> Option<String> {
    let revision = observed
        .revisions
        .iter()
        .find(|revision| revision.hash == pod.revision)?;
    let workload = observed.workloads.keys().find(|reference| {
        let live = observed.live(reference);
        live.is_some_and(|live| live.uid() == revision.owner)
    })?;
    let is_deployment = workload.kind == WorkloadKind::Deployment && revision.rollout.is_none();
    is_deployment.then(|| format!("{}-{}", workload.name, revision.hash))
}
