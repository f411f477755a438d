//! Warns if the resource uses a feature that the leader's agent does not have.
//!
//! An upgrade of the operator does not update running agents. So a user can set a field that the leader ignores, and
//! nothing else would show that.

use cabloy_crds::{
    agent_config::Schedule, agent_status::Feature, enums::OnInterrupt, problem::ProblemKind,
};
use cabloy_plan::{ObservedState, ValidatedCluster};

use cabloy_crds::diagnosis::Finding;

/// Warns if the leader is of a release that ignores a part of the resource.
pub(super) fn outdated_leader(
    observed: &ObservedState,
    validated: &ValidatedCluster,
) -> Option<Finding> {
    let leader = observed.leader.as_ref()?;
    let ignored: Vec<_> = Feature::ALL
        .iter()
        .filter(|feature| !leader.has(**feature) && is_used(**feature, observed, validated))
        .map(|feature| feature.name())
        .collect();
    let message = format!(
        "the agent of leader {} is of an earlier release, and ignores {}: update it with \
         kubectl rollout restart",
        leader.pod,
        ignored.join(", ")
    );
    (!ignored.is_empty()).then(|| Finding::new(ProblemKind::OutdatedLeader, message))
}

/// Returns whether the resource has a setting or a request that needs this feature.
fn is_used(feature: Feature, observed: &ObservedState, validated: &ValidatedCluster) -> bool {
    let any_schedule = |uses: fn(&Schedule) -> bool| validated.schedules.iter().any(uses);
    let queues = observed
        .agent_file
        .as_ref()
        .and_then(|file| file.queues.as_ref());
    match feature {
        Feature::Cancel => any_schedule(|schedule| schedule.cancel.is_some()),
        Feature::Headers => validated.headers().next().is_some(),
        // Each resource has a history by default. An upgrade of the operator must not warn all of them.
        Feature::History => validated.spec.history.is_some() && validated.history.runs > 0,
        Feature::Notifications => validated.notifications.is_some(),
        Feature::Queues => validated.spec.queues.is_some() && validated.queues.is_some(),
        Feature::RunOn => any_schedule(Schedule::is_spread),
        Feature::OnInterrupt => {
            any_schedule(|schedule| schedule.on_interrupt == OnInterrupt::Retry)
        }
        Feature::Mentions => validated.notifications.as_ref().is_some_and(|all| {
            all.environment.is_some()
                || all
                    .receivers
                    .iter()
                    .any(|receiver| !receiver.mentions.is_empty())
        }),
        Feature::Dismiss => any_schedule(|schedule| schedule.dismiss.is_some()),
        Feature::JobRemoval => queues.is_some_and(|queues| !queues.removals.is_empty()),
        Feature::JobStates => queues.is_some_and(|queues| !queues.more_requests.is_empty()),
        // The resource does not ask for these. The command or the test that needs one says that it is missing.
        Feature::Repairs | Feature::ConnectionTests | Feature::NativeWork => false,
    }
}
