//! Decides when a startup task, such as a migration, runs again.
//!
//! A task with `run: OncePerRevision` runs once for each of its revisions. Unless the user names the revision, it is a
//! hash of the app's image and the task. So a new image tag or an edit of the task runs it again, and a restart does
//! not. The tag `latest` says nothing about the code, so with it each rollout counts. The agents' file also lists the
//! revisions that have finished.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_crds::{
    agent_config::{CommandsFile, OperatorState, Revision, Startup, Target},
    agent_status::StartupState,
    digest::hex,
    former,
    resource::StartupRun,
    task_id::{TaskId, TaskRevision},
};

use super::workload_revisions::{app_container, is_newest, owner};
use crate::{
    observed::{ObservedRevision, ObservedState, PollResult},
    validate::ValidatedCluster,
};

/// Maximum number of finished revisions that the file lists for each startup task.
const MAX_FINISHED_REVISIONS: usize = 32;

/// Returns the revision of each task in one revision of a workload.
///
/// `kept` is the entry of an outdated revision in the previous file.
pub(super) fn task_revisions(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    revision: &ObservedRevision,
    kept: Option<&Revision>,
) -> serde_json::Result<BTreeMap<String, String>> {
    let outdated = !is_newest(observed, revision);
    let mut startups = BTreeMap::new();
    for task in validated
        .startups
        .iter()
        .filter(|task| task.run == StartupRun::OncePerRevision)
    {
        // A pod has its commands from its start, so a new or edited one is for the revision that the edit brings.
        if kept.is_none() && lacks_command(observed, revision, task) {
            let mut before = observed
                .agent_file
                .iter()
                .filter_map(|file| file.revisions.get(&revision.hash));
            if let Some(text) = before.find_map(|before| before.startups.get(&task.name)) {
                startups.insert(task.name.clone(), text.clone());
                continue;
            }
            // Pods that have not served yet may have new code, and must wait for the task.
            if observed
                .pods
                .iter()
                .any(|pod| pod.revision == revision.hash && pod.was_ready)
            {
                continue;
            }
        }
        let written = validated.tasks.get(&task.name);
        let fixed = match kept {
            Some(kept) => match kept.startups.get(&task.name) {
                Some(text) => Some(text),
                // The task is newer than this revision. Its pods must not wait for it: after the newer revision has
                // succeeded, they could not run it any more.
                None => continue,
            },
            None if outdated => None,
            None => written.and_then(|task| task.revision.as_ref()),
        };
        let text = match fixed {
            Some(text) => text.clone(),
            None => default_task_revision(validated, observed, revision, &task.name)?,
        };
        startups.insert(task.name.clone(), text);
    }
    Ok(startups)
}

/// Returns whether a task is a command that the pods of a revision do not have in this form.
fn lacks_command(observed: &ObservedState, revision: &ObservedRevision, task: &Startup) -> bool {
    let boot = revision
        .boot
        .as_ref()
        .and_then(|name| observed.config_maps.get(name));
    let (Target::Command(command), Some(boot)) = (&task.target, boot) else {
        return false;
    };
    let stored = super::boot_config_map::stored_commands(boot).unwrap_or_default();
    stored
        .commands
        .get(&CommandsFile::key(TaskId::Startup(&task.name)))
        != Some(&command.argv)
}

/// Returns the revision of a startup task that names none: usually a hash of the app's image and the task.
fn default_task_revision(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    revision: &ObservedRevision,
    task: &str,
) -> serde_json::Result<String> {
    if ran_under_revision_hash(observed, task, &revision.hash) {
        return Ok(revision.hash.clone());
    }

    let written = validated.tasks.get(task);
    let image = app_container(validated, observed, revision).map_or("", |(_, image)| image);
    let hash = |text: &str| hex(&[image.as_bytes(), text.as_bytes()], 12);
    let text = serde_json::to_string(&written)?;
    let former_text = written.map(former::task_text).transpose()?;

    if is_latest(image) {
        // Operators up to 0.2.0 ignored the rollout. A revision that they have described does not run the task again.
        let described = described_revision(observed, task, &revision.hash);
        let mut former = former_text.iter().chain([&text]).map(|text| hash(text));
        let kept = former.find(|former| Some(former.as_str()) == described);
        return Ok(kept.unwrap_or_else(|| hash(&format!("{text}{}", revision.hash))));
    }

    // A task that has run under its former field names does not run again.
    match former_text.as_deref().map(hash) {
        Some(former) if is_known(observed, task, &former) => Ok(former),
        _ => Ok(hash(&text)),
    }
}

/// Returns whether an image has the tag `latest` or none, and no digest.
fn is_latest(image: &str) -> bool {
    // The host of a registry may have a port.
    let name = image.rsplit('/').next().unwrap_or_default();
    let tag = name.split_once(':').map(|(_, tag)| tag);
    !image.contains('@') && tag.is_none_or(|tag| tag == "latest")
}

/// Returns the revision of a task that the current file gives to the pods with this hash.
fn described_revision<'a>(observed: &'a ObservedState, task: &str, hash: &str) -> Option<&'a str> {
    let revision = observed.agent_file.as_ref()?.revisions.get(hash)?;
    Some(TaskRevision::parse(revision.startups.get(task)?).code)
}

/// Returns whether the current file names this revision of a task.
fn is_known(observed: &ObservedState, task: &str, revision: &str) -> bool {
    observed.agent_file.as_ref().is_some_and(|file| {
        let finished = file.operator_state.startups.get(task).into_iter().flatten();
        let listed = file
            .revisions
            .values()
            .filter_map(|listed| listed.startups.get(task));
        finished
            .chain(listed)
            .any(|text| TaskRevision::parse(text).code == revision)
    })
}

/// Returns whether agents have started a task before the operator described this revision.
///
/// In this case the agents use the hash of the revision as the revision of the task.
fn ran_under_revision_hash(observed: &ObservedState, task: &str, hash: &str) -> bool {
    let before = observed.agent_file.as_ref();
    let done = before.and_then(|before| before.operator_state.startups.get(task));
    let statuses = observed
        .reports
        .values()
        .filter_map(|report| report.status());
    let mut startups = statuses.flat_map(|status| &status.startups);
    done.is_some_and(|done| done.iter().any(|finished| finished == hash))
        || startups.any(|status| status.name == task && status.revision == hash)
}

/// Returns the finished startup tasks: those in the previous file, and those that agents report.
pub(super) fn finished_startups(
    validated: &ValidatedCluster,
    before: &OperatorState,
    observed: &ObservedState,
) -> BTreeMap<String, Vec<String>> {
    let mut done = BTreeMap::new();
    for task in validated
        .startups
        .iter()
        .filter(|task| task.run == StartupRun::OncePerRevision)
    {
        let mut revisions = before.startups.get(&task.name).cloned().unwrap_or_default();
        let reported: BTreeSet<_> = observed
            .reports
            .values()
            .filter_map(|report| report.status())
            .flat_map(|status| &status.startups)
            .filter(|status| {
                status.name == task.name
                    && status.state == StartupState::Done
                    && !status.delegated
                    && !status.revision.is_empty()
            })
            // A finished rerun also counts for the revision without the rerun id. So the task stays finished after the
            // rerun is removed from the resource.
            .flat_map(|status| {
                let plain = TaskRevision::parse(&status.revision).code;
                [status.revision.clone(), plain.to_owned()]
            })
            .collect();
        revisions.extend(reported.into_iter().filter(|revision| {
            !before
                .startups
                .get(&task.name)
                .is_some_and(|list| list.contains(revision))
        }));
        let surplus = revisions.len().saturating_sub(MAX_FINISHED_REVISIONS);
        revisions.drain(..surplus);
        if !revisions.is_empty() {
            done.insert(task.name.clone(), revisions);
        }
    }
    done
}

/// Returns for each task with `OncePerPod` the workloads in which it has succeeded. A pod of another workload that
/// lacks the route does not wait for the task.
pub(super) fn succeeded_pod_startups(
    validated: &ValidatedCluster,
    before: &OperatorState,
    observed: &ObservedState,
) -> BTreeMap<String, BTreeSet<String>> {
    if validated.workloads.len() < 2 {
        return BTreeMap::new();
    }

    let mut succeeded = before.pod_startups.clone();
    for status in observed.reports.values().filter_map(PollResult::status) {
        let mut revisions = observed.revisions.iter();
        let revision = revisions.find(|revision| revision.hash == status.revision.hash);
        let Some((workload, _)) = revision.and_then(|found| owner(validated, observed, found))
        else {
            continue;
        };
        for task in &status.startups {
            if task.state == StartupState::Done && !task.delegated {
                let workloads = succeeded.entry(task.name.clone()).or_default();
                workloads.insert(workload.reference.name.clone());
            }
        }
    }

    succeeded.retain(|name, _| {
        let mut tasks = validated.startups.iter();
        tasks.any(|task| task.name == *name && task.run == StartupRun::OncePerPod)
    });
    succeeded
}
