//! Repeats the findings in the conditions that [`former`] lists. They cause no Events.

use cabloy_crds::former::{CONDITIONS, Condition};
use cabloy_crds::problem::{ConditionStatus, ConditionType};
use cabloy_crds::{CabloyClusterStatus, diagnosis::Finding};
use cabloy_plan::{ObservedState, ValidatedCluster};

use super::conditions::{Draft, draft, lack_of_evidence};
use crate::former;

/// Returns the former conditions that a valid resource has.
pub(super) fn of_applied(validated: &ValidatedCluster) -> Vec<&'static Condition> {
    let applies = |condition: &&Condition| former::applies(condition, validated);
    CONDITIONS.iter().filter(applies).collect()
}

/// Returns the former conditions that are updated while a resource is invalid.
pub(super) fn of_refused(before: &CabloyClusterStatus) -> Vec<&'static Condition> {
    let is_updated = |condition: &&Condition| {
        let mut old = before.conditions.iter();
        condition.evidence.is_reported_by_agents() && old.any(|old| old.type_ == condition.type_)
    };
    CONDITIONS.iter().filter(is_updated).collect()
}

/// Evaluates a former condition of a resource that has the current ones of these `types`.
pub(super) fn repeat(
    condition: &Condition,
    types: &[ConditionType],
    findings: &[Finding],
    observed: &ObservedState,
) -> Draft {
    let matching: Vec<_> = findings
        .iter()
        .filter(|finding| condition.problems.contains(&finding.kind()))
        .collect();
    let evidence = if types.contains(&condition.evidence) {
        condition.evidence
    } else {
        ConditionType::AgentsHealthy
    };
    let (status, reason) = condition.status_and_reason(matching.first().map(|first| first.kind()));
    if !matching.is_empty() {
        let messages: Vec<_> = matching.iter().map(|finding| &*finding.message).collect();
        draft(condition.type_, status, reason, messages.join("; "))
    } else if let Some((reason, message)) = lack_of_evidence(evidence, findings, observed) {
        draft(condition.type_, ConditionStatus::Unknown, reason, message)
    } else {
        draft(condition.type_, status, reason, "no problem is known")
    }
}

/// Returns those of `Reconciling` and `Stalled` that are False.
pub(super) fn summaries(drafts: &[Draft]) -> Vec<Draft> {
    let missing = former::false_summaries(|type_| drafts.iter().any(|draft| draft.type_ == type_));
    let summary =
        |(type_, reason)| draft(type_, ConditionStatus::False, reason, "see condition Ready");
    missing.into_iter().map(summary).collect()
}
