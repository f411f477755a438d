//! Decides when the operator leaves a workload alone.
//!
//! The injection must not overwrite what belongs to someone else. So the operator skips a workload that another
//! resource has claimed, whose owner forbids or keeps removing the injected fields, or whose pod template already uses
//! one of their names. It also skips a workload that is missing or is being deleted.

use serde_json::Value;

use crate::{
    build::Blocked, injected_fields::InjectedFields, observed::ObservedState, validate::Workload,
    workload::LiveWorkload,
};

/// Returns the workload, if it exists and this resource may change it.
pub(super) fn injectable_workload<'a>(
    workload: &Workload,
    observed: &'a ObservedState,
) -> Result<&'a LiveWorkload, Blocked> {
    let live = observed
        .live(&workload.reference)
        .filter(|live| !live.is_being_deleted())
        .ok_or(Blocked::WorkloadNotFound)?;
    if let Some(other) = live
        .claimed_by()
        .and_then(|uid| observed.claimants.get(uid))
    {
        return Err(Blocked::AlreadyClaimed(other.clone()));
    }
    if live.refuses_injection() {
        return Err(Blocked::InjectionForbidden);
    }
    if observed.over_removal_limit.contains(&workload.reference) {
        return Err(Blocked::RepeatedlyRemoved);
    }
    Ok(live)
}

/// Checks that the user's pod template has no name that the injected fields need.
pub(super) fn check_conflicts(
    fields: &InjectedFields,
    template: &Value,
    container: &str,
) -> Result<(), Blocked> {
    let conflicts = fields.conflicts(template);
    if conflicts.iter().any(|name| name == "env[NODE_OPTIONS]") {
        return Err(Blocked::NodeOptionsConflict {
            container: container.to_owned(),
        });
    }
    if !conflicts.is_empty() {
        return Err(Blocked::NameConflict(conflicts.join(", ")));
    }
    Ok(())
}
