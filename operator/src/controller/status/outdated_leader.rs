//! Warns of agents that are older than the last release, and says how to update them.
//!
//! `kubectl rollout undo` can bring such an agent back. It may ignore parts of the resource, and nothing else would
//! show that.

use cabloy_diagnosis::finding::Finding;
use cabloy_model::agent_version::OLDEST_AGENT;
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::problem::ProblemKind;
use cabloy_plan::{ObservedState, ValidatedCluster, agent_update_advice};

use super::agents::answers;

/// Adds one warning for all such agents. It replaces the hints that advise the same command.
///
/// `validated` is `None` while the resource is invalid.
pub(super) fn add_warning(
    findings: &mut Vec<Finding>,
    observed: &ObservedState,
    validated: Option<&ValidatedCluster>,
) {
    let old: Vec<_> = answers(observed)
        .filter(|(_, agent)| agent.is_unsupported())
        .collect();
    let Some((pod, agent)) = old.iter().min_by_key(|(pod, _)| &pod.name) else {
        return;
    };

    let boots: Vec<_> = old
        .iter()
        .filter_map(|(pod, _)| pod.boot_config_map.as_deref())
        .collect();
    let advice = match validated {
        Some(validated) => advice(&boots, findings, observed, validated),
        None => "correct the resource first, because no restart updates it until then".into(),
    };
    let (name, version) = (&pod.name, &agent.version);
    let message = message![
        "pod {name} has agent {version}, which is older than {OLDEST_AGENT} and may ignore \
         parts of the resource: ",
        advice
    ];
    findings.retain(|finding| finding.kind() != ProblemKind::UpdateAvailable);
    findings.push(Finding::new(ProblemKind::OutdatedLeader, message));
}

/// Returns what replaces the pods with these boot `ConfigMaps`.
fn advice(
    boots: &[&str],
    findings: &[Finding],
    observed: &ObservedState,
    validated: &ValidatedCluster,
) -> Message {
    let workloads: Vec<_> = validated
        .workloads
        .iter()
        .map(|workload| workload.reference.clone())
        .filter(|reference| {
            let boot = observed.live(reference).and_then(|live| live.boot());
            boot.is_some_and(|boot| boots.contains(&boot))
        })
        .collect();
    if workloads.is_empty() {
        return "let the rollout finish, which replaces it".into();
    }

    let update = agent_update_advice(&validated.spec, &workloads);
    let has_other_image = findings
        .iter()
        .any(|finding| finding.kind() == ProblemKind::UpdateAvailable);
    let advice = if has_other_image {
        "update it"
    } else {
        "the operator injects the same image, so first remove agent.image.tag from the values \
         of its chart"
    };
    Message::from(advice).suggesting(update.purpose, update.remedy)
}
