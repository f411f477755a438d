//! Finds a pod that migrates, so that a restart by the operator can wait for it.
//!
//! Without the operator, a deploy causes one rollout. If the same deploy also edits the resource, the operator adds a
//! second rollout, which stops the first new pod, perhaps in the middle of its migration. MySQL does not roll back
//! changes of tables, so an interrupted step then fails in each later pod.

use cabloy_model::enums::{Framework, StartupRun};
use cabloy_model::files::agent_config::Startup;
use cabloy_model::files::agent_config::commands::CommandsFile;
use cabloy_model::files::agent_config::target::Target;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::{AgentStatus, BootState, StartupState};
use cabloy_model::task_id::TaskId;
use jiff::{SignedDuration, Timestamp};

use crate::{
    boot::stored_commands,
    observed::{ObservedRevision, ObservedState, PollResult},
    pod::AgentPod,
    validate::{ValidatedCluster, has_revision_tasks},
    workload::LiveWorkload,
};

/// Longest wait for a step of `fileVersion`. The highest `progressDeadlineSeconds` means that there is no deadline.
const MAX_WAIT: SignedDuration = SignedDuration::from_hours(24);

/// Longest wait for a new pod to begin its migration. The pod may need the edit to start at all.
const MAX_WAIT_FOR_START: SignedDuration = SignedDuration::from_mins(2);

/// Migration that runs in a pod, or may begin at any moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenMigration {
    /// Name of the pod.
    pub pod: String,
    /// Whether the pod has reported it.
    pub has_begun: bool,
    /// Time at which a restart no longer waits for it.
    pub deadline: Timestamp,
}

/// Returns the migration in a workload's pods for which a restart waits. One that has begun comes first.
pub(super) fn find(
    validated: &ValidatedCluster,
    live: &LiveWorkload,
    observed: &ObservedState,
) -> Option<OpenMigration> {
    observed
        .pods_of(live)
        .into_iter()
        .filter(|pod| pod.agent_runs)
        .filter_map(|pod| {
            let status = observed.reports.get(&pod.uid).and_then(PollResult::status);
            let running = status
                .and_then(|status| deadline_of_task(status).max(deadline_of_step(status, live)));
            let deadline = match running {
                Some(deadline) => deadline,
                None if is_first_of_image(pod, live, observed)
                    && may_begin(validated, pod, status, observed) =>
                {
                    let start = pod.container_starts.values().max().unwrap_or(&pod.created);
                    start.checked_add(MAX_WAIT_FOR_START).ok()?
                }
                None => return None,
            };
            Some(OpenMigration {
                pod: pod.name.clone(),
                has_begun: running.is_some(),
                deadline,
            })
        })
        .filter(|migration| observed.at < migration.deadline)
        .max_by_key(|migration| (migration.has_begun, migration.deadline))
}

/// Returns whether the pod has another image than the pods that serve, or than the previous revision if none does.
fn is_first_of_image(pod: &AgentPod, live: &LiveWorkload, observed: &ObservedState) -> bool {
    let revisions = || {
        observed
            .revisions
            .iter()
            .filter(|revision| revision.owner == live.uid())
    };
    let Some(own) = revisions().rfind(|revision| revision.hash == pod.revision) else {
        return false;
    };
    let has_served = |revision: &&ObservedRevision| {
        observed
            .pods
            .iter()
            .any(|pod| pod.revision == revision.hash && pod.was_ready)
    };
    let mut before: Vec<_> = revisions().filter(has_served).collect();
    if before.is_empty() {
        before.extend(
            revisions().rfind(|other| other.rollout == own.rollout && other.number < own.number),
        );
    }
    !before.is_empty() && before.iter().all(|other| !other.has_same_images(own))
}

/// Returns whether a pod that is starting may begin a migration.
///
/// The restart must wait for such a pod too, because the pod learns of a restart a second or more after its last
/// report. A migration that began meanwhile would be killed at the end of the grace period.
fn may_begin(
    validated: &ValidatedCluster,
    pod: &AgentPod,
    status: Option<&AgentStatus>,
    observed: &ObservedState,
) -> bool {
    let boot = status
        .and_then(|status| status.boot)
        .unwrap_or(BootState::Starting);
    let has_failed_task = observed.problem(pod, ProblemKind::StartupFailed).is_some();
    if boot == BootState::Failed || has_failed_task || pod.fault.is_some() {
        return false;
    }

    let commands = commands_of(pod, observed);
    let is_edited = |task: &Startup| match &task.target {
        Target::Command(command) => commands.of_startup(&task.name) != Some(&command.argv),
        _ => false,
    };
    let has_file_versions = validated.app.framework != Framework::Generic;
    if !validated.startups.iter().any(is_edited) {
        return has_file_versions || has_revision_tasks(&validated.startups);
    }

    // The edit changes or adds a command, which this pod does not have, so the pod may never become ready. Wait only
    // for the migrations that it can start without that command.
    let is_done = |name: &str| {
        status
            .iter()
            .flat_map(|status| &status.startups)
            .any(|task| task.name == name && task.state == StartupState::Done)
    };
    let may_boot = commands
        .before_boot
        .iter()
        .all(|key| is_done(TaskId::parse(key).name()));
    let may_run = |task: &Startup| {
        task.run == StartupRun::OncePerRevision
            && !is_edited(task)
            && !is_done(&task.name)
            && task.after.iter().all(|name| is_done(name))
            && (may_boot || task.target.runs_before_boot())
    };
    let may_run_step = has_file_versions && may_boot && boot == BootState::Starting;
    may_run_step || validated.startups.iter().any(may_run)
}

fn commands_of(pod: &AgentPod, observed: &ObservedState) -> CommandsFile {
    pod.boot_config_map
        .as_ref()
        .and_then(|name| observed.config_maps.get(name))
        .and_then(stored_commands)
        .unwrap_or_default()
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
fn deadline_of_step(status: &AgentStatus, live: &LiveWorkload) -> Option<Timestamp> {
    let since = status.migrating_since?;
    let limit = SignedDuration::from_secs(live.progress_deadline()).min(MAX_WAIT);
    since.checked_add(limit).ok()
}
