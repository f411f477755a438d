//! Warns of agents that are older than the last release, and says how to update them.
//!
//! `kubectl rollout undo` can bring such an agent back. It may ignore parts of the resource, and nothing else would
//! show that.

use cabloy_crds::agent_version::OLDEST_AGENT;
use cabloy_crds::diagnosis::Finding;
use cabloy_crds::problem::ProblemKind;
use cabloy_plan::{ObservedState, ValidatedCluster, agent_update_advice};

use super::agents::answers;

/// Adds one warning for all such agents. It replaces the hints that advise the same command.
pub(super) fn add_warning(
    findings: &mut Vec<Finding>,
    observed: &ObservedState,
    validated: &ValidatedCluster,
) {
    let old: Vec<_> = answers(observed)
        .filter(|(_, agent)| agent.is_unsupported())
        .collect();
    let Some((pod, agent)) = old.iter().min_by_key(|(pod, _)| &pod.name) else {
        return;
    };

    // A restart would add nothing to a rollout that replaces these pods already.
    let has_old_agent = |boot: &str| {
        old.iter()
            .any(|(pod, _)| pod.boot_config_map.as_deref() == Some(boot))
    };
    let workloads: Vec<_> = validated
        .workloads
        .iter()
        .map(|workload| workload.reference.clone())
        .filter(|reference| {
            let boot = observed.live(reference).and_then(|live| live.boot());
            boot.is_some_and(has_old_agent)
        })
        .collect();
    let advice = if workloads.is_empty() {
        "let the rollout finish, which replaces it".to_owned()
    } else {
        let namespace = &validated.identity.namespace;
        let update = agent_update_advice(&validated.spec, namespace, &workloads);
        format!("to update it, {update}")
    };

    let message = format!(
        "pod {} has agent {}, which is older than {OLDEST_AGENT} and may ignore parts of the \
         resource: {advice}",
        pod.name, agent.version
    );
    findings.retain(|finding| finding.kind() != ProblemKind::UpdateAvailable);
    findings.push(Finding::new(ProblemKind::OutdatedLeader, message));
}
