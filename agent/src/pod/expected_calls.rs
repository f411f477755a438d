//! Decides whether the agent may have to call the app in its pod.
//!
//! A worker that only takes jobs needs no port. But if work waits for a call to this very pod, a closed port is the
//! cause that people must see.

use std::collections::BTreeSet;

use cabloy_crds::agent_config::{AgentFile, Schedule};
use cabloy_crds::enums::StartupRun;
use cabloy_engine::startup::{StartupPlan, Task};

use super::Identity;
use crate::app::health::Listener;

/// Returns whether the app of this pod must listen.
pub(super) fn listener(file: &AgentFile, pod: &Identity) -> Listener {
    let names_workload = |schedule: &Schedule| schedule.workloads.contains(&pod.workload);
    if pod.elect || file.schedules.iter().any(names_workload) || has_own_task(file, pod) {
        Listener::Required
    } else {
        Listener::Optional
    }
}

/// Returns whether the pod may have a startup task that no other workload does for it.
fn has_own_task(file: &AgentFile, pod: &Identity) -> bool {
    let Ok(plan) = StartupPlan::new(file, &pod.environment) else {
        return true;
    };
    let done: BTreeSet<_> = plan.done_in_operator_state(file).collect();
    plan.tasks.iter().any(|task| match task.startup.run {
        StartupRun::OncePerPod => true,
        StartupRun::OncePerRevision => {
            !done.contains(&task.id()) && !is_shared_with_leaders(file, task)
        }
    })
}

/// Returns whether a workload that may lead, and therefore listens, has the same revision of the task.
fn is_shared_with_leaders(file: &AgentFile, task: &Task) -> bool {
    file.revisions
        .values()
        .filter(|revision| !revision.outdated)
        .filter(|revision| revision.startups.get(&task.startup.name) == Some(&task.revision))
        .filter_map(|revision| file.workloads.get(&revision.position.as_ref()?.workload))
        .any(|workload| workload.elect)
}
