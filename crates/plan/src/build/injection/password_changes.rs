//! Detects password changes.
//!
//! The operator cannot read Secrets. But agents report when kubelet has updated the mounted passwords, as soon as the
//! new ones have passed their test. Containers that started before that time still use the old ones.

use jiff::Timestamp;

use crate::{
    observed::{ObservedState, PollResult},
    workload::LiveWorkload,
    workload_revisions::is_newest,
};

/// Returns the time of the latest password change after a pod of the workload had started.
///
/// Only pods of the current template count, because all others are being replaced. Revision and password annotation
/// identify them. So a change causes a single rollout, and pods that started after it cause none.
pub(super) fn secrets_changed_since_start(
    live: &LiveWorkload,
    container: &str,
    observed: &ObservedState,
) -> Option<Timestamp> {
    let is_current = |hash: &str| {
        observed
            .revisions
            .iter()
            .filter(|revision| revision.owner == live.uid() && revision.hash == hash)
            .any(|revision| is_newest(observed, revision))
    };
    let pods = observed.pods.iter().filter(|pod| {
        !pod.terminating && pod.secrets_changed_at.as_deref() == live.secrets_changed_at()
    });
    let changed = pods.filter_map(|pod| {
        let status = observed
            .reports
            .get(&pod.uid)
            .and_then(PollResult::status)?;
        let updated_at = status.config.secrets_at?;
        let started = pod.container_starts.get(container)?;
        // Both times come from kubelet's clock. The start time has whole seconds.
        (is_current(&status.revision.hash) && started.as_second() < updated_at.as_second())
            .then_some(updated_at)
    });
    changed.max()
}

/// Returns whether a changed Secret names another server than before.
pub(super) fn has_new_address(observed: &ObservedState) -> bool {
    observed
        .reports
        .values()
        .filter_map(PollResult::status)
        .any(|status| status.config.has_new_address)
}
