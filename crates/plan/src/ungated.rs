//! Decides whether the pods that a workload has started without the agent are stopped.
//!
//! Kubernetes starts the pods of a new Deployment before the operator can add the agent. They wait for no migration, and
//! the rolling update keeps them until a pod with the agent is ready. Stopping them costs nothing if none has served.

use cabloy_crds::resource::workload::WorkloadKind;
use cabloy_model::enums::{Framework, Gate};
use cabloy_model::files::agent_config::Startup;
use jiff::{SignedDuration, Timestamp};

use crate::observed::{ObservedState, UngatedRevision};
use crate::pod::AgentPod;
use crate::validate::ValidatedCluster;
use crate::workload::{LiveWorkload, WorkloadRef};

/// Time in which a new Deployment gets its first pod. A later pod may have replaced one that served.
const FIRST_POD_DELAY: SignedDuration = SignedDuration::from_secs(10);

/// Age up to which a pod has hardly begun its startups. A running operator needs a second or two.
const BOOT_TIME: SignedDuration = SignedDuration::from_secs(10);

/// What happens to the pods without the agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// Their `ReplicaSets` are scaled to zero.
    ScaleDown,
    /// The workload has no `ReplicaSets`, or is paused. A paused Deployment would scale them up again.
    NotScalable,
    /// A pod has been ready, or nothing proves the opposite.
    MayHaveServed,
    /// The framework may be changing tables in one of them, for a new `fileVersion`. A database does not roll that back.
    MayMigrate,
    /// The Redis settings of the resource do not work.
    RedisTestFails,
    /// No pod with the agent is starting. For example, a quota refuses it.
    NoReplacement,
}

/// Returns the tasks of the resource for which pods wait. The built-in warm-up is none of them.
pub fn gating_tasks(validated: &ValidatedCluster) -> impl Iterator<Item = &Startup> {
    validated
        .startups
        .iter()
        .filter(|task| task.gate == Gate::Ready && validated.tasks.contains_key(&task.name))
}

/// Decides about the `revisions` of a workload that has the injected fields.
#[must_use]
pub fn decide(
    reference: &WorkloadRef,
    live: &LiveWorkload,
    revisions: &[UngatedRevision],
    validated: &ValidatedCluster,
    observed: &ObservedState,
) -> Decision {
    let injected = observed.pods_of(live);
    let is_starting = |pod: &&AgentPod| pod.agent_image.is_some() && pod.fault.is_none();
    let has_booted = revisions
        .iter()
        .flat_map(|revision| &revision.pods)
        .any(|pod| observed.at.duration_since(pod.created) > BOOT_TIME);
    let test = validated.redis_edit.state.test.as_ref();

    if reference.kind != WorkloadKind::Deployment || live.0["spec"]["paused"] == true {
        Decision::NotScalable
    } else if may_have_served(live, revisions) || injected.iter().any(|pod| pod.was_ready) {
        Decision::MayHaveServed
    } else if validated.app.framework != Framework::Generic && has_booted {
        Decision::MayMigrate
    } else if test.is_some_and(|test| test.failure.is_some()) {
        Decision::RedisTestFails
    } else if injected.iter().any(is_starting) {
        Decision::ScaleDown
    } else {
        Decision::NoReplacement
    }
}

/// A Deployment does not record whether it has ever had a ready pod. Only its first pods can show that it has not.
fn may_have_served(live: &LiveWorkload, revisions: &[UngatedRevision]) -> bool {
    let created = live.0["metadata"]["creationTimestamp"].as_str();
    let Some(Ok(created)) = created.map(str::parse::<Timestamp>) else {
        return true;
    };
    let pods = || revisions.iter().flat_map(|revision| &revision.pods);

    let has_adopted = revisions.iter().any(|revision| revision.created < created);
    let has_first_pod = pods().any(|pod| pod.created.duration_since(created) <= FIRST_POD_DELAY);
    let was_ready = pods().any(|pod| pod.ready_at.is_some())
        || revisions.iter().any(|revision| revision.ready_replicas > 0);
    has_adopted || !has_first_pod || was_ready
}

#[cfg(test)]
pub(crate) mod tests;
