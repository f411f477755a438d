//! Warns if the resource uses a feature that the leader's agent does not have.
//!
//! An upgrade of the operator does not update running agents. So a user can set a field that the leader ignores, and
//! nothing else would show that.

use cabloy_crds::{agent_config::Schedule, agent_status, enums::OnInterrupt, problem::ProblemKind};
use cabloy_plan::{ObservedState, ValidatedCluster};

use cabloy_crds::diagnosis::Finding;

/// Warns if the leader is of a release that ignores a part of the resource.
pub(super) fn outdated_leader(
    observed: &ObservedState,
    validated: &ValidatedCluster,
) -> Option<Finding> {
    let leader = observed.leader.as_ref()?;
    let queues = observed
        .agent_file
        .as_ref()
        .and_then(|file| file.queues.as_ref());
    // The entries belong to the first names in `FEATURES`, in the same order.
    let is_used = [
        validated
            .schedules
            .iter()
            .any(|schedule| schedule.cancel.is_some()),
        validated.headers().next().is_some(),
        // Each resource has a history by default. An upgrade of the operator must not warn all of them.
        validated.spec.history.is_some() && validated.history.runs > 0,
        validated.notifications.is_some(),
        validated.spec.queues.is_some() && validated.queues.is_some(),
        validated.schedules.iter().any(Schedule::is_spread),
        validated
            .schedules
            .iter()
            .any(|schedule| schedule.on_interrupt == OnInterrupt::Retry),
        validated.notifications.as_ref().is_some_and(|all| {
            all.environment.is_some()
                || all
                    .receivers
                    .iter()
                    .any(|receiver| !receiver.mentions.is_empty())
        }),
        validated
            .schedules
            .iter()
            .any(|schedule| schedule.dismiss.is_some()),
        queues.is_some_and(|queues| !queues.removals.is_empty()),
    ];
    let ignored = agent_status::FEATURES.into_iter().zip(is_used);
    let ignored = ignored.filter(|(name, is_used)| *is_used && !leader.features.contains(*name));
    let ignored: Vec<_> = ignored.map(|(name, _)| name).collect();
    let message = format!(
        "the agent of leader {} is of an earlier release, and ignores {}: update it with \
         kubectl rollout restart",
        leader.pod,
        ignored.join(", ")
    );
    (!ignored.is_empty()).then(|| Finding::new(ProblemKind::OutdatedLeader, message))
}
