//! Finds a pod that migrates, so that a restart by the operator can wait for it.
//!
//! A plain Deployment has one rollout for one commit. The operator adds a second one if the commit also edits the
//! resource, and that stops the first new pod. MySQL does not roll back changes of tables, so a step that is cut off
//! fails in each later pod.

use cabloy_crds::agent_status::{AgentStatus, StartupState};
use jiff::{SignedDuration, Timestamp};

use crate::{former, observed::ObservedState, pod::AgentPod, workload::LiveWorkload};

/// Longest wait for a step of `fileVersion`. The highest `progressDeadlineSeconds` means that there is no deadline.
const MAX_WAIT: SignedDuration = SignedDuration::from_hours(24);

/// Migration that runs in a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenMigration {
    /// Name of the pod.
    pub pod: String,
    /// Time at which a restart no longer waits for it.
    pub deadline: Timestamp,
}

/// Returns the migration in a workload's pods for which a restart waits longest.
pub(super) fn find(live: &LiveWorkload, observed: &ObservedState) -> Option<OpenMigration> {
    observed
        .pods_of(live)
        .into_iter()
        .filter(|pod| pod.agent_runs)
        .filter_map(|pod| {
            let status = observed.reports.get(&pod.uid)?.status()?;
            let deadline = deadline_of_task(status).max(deadline_of_step(pod, status, live))?;
            let pod = pod.name.clone();
            Some(OpenMigration { pod, deadline })
        })
        .filter(|migration| observed.at < migration.deadline)
        .max_by_key(|migration| migration.deadline)
}

/// Returns the deadline of the attempt that this pod makes at a task with `OncePerRevision`.
fn deadline_of_task(status: &AgentStatus) -> Option<Timestamp> {
    status
        .startups
        .iter()
        .filter(|task| task.state == StartupState::Running && !task.revision.is_empty())
        .filter(|task| task.pod.as_ref() == Some(&status.pod))
        .filter_map(|task| task.deadline)
        .max()
}

/// Returns the end of the wait for a migration by `fileVersion`. Such a step has no timeout of its own.
fn deadline_of_step(
    pod: &AgentPod,
    status: &AgentStatus,
    live: &LiveWorkload,
) -> Option<Timestamp> {
    let since = match status.migrating_since {
        Some(since) => since,
        None if former::reports_migration(status) => pod.created,
        None => return None,
    };
    let limit = SignedDuration::from_secs(live.progress_deadline()).min(MAX_WAIT);
    since.checked_add(limit).ok()
}
