//! Decides when a startup task, such as a migration, runs again.
//!
//! A task with `run: OncePerRevision` runs once for each of its revisions. Unless the user names the revision, each
//! build and target has its own. So a new image tag, a new build under the same tag or another command runs it again,
//! and a restart or an edit of `timeout` does not. The agents' file also lists the revisions that have finished.
//!
//! A new revision is named by a hash of the image and the whole task. `inputs` remembers what it
//! stands for, so that it keeps that name after an edit of the other settings.

mod inputs;

use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::{
    enums::StartupRun,
    files::agent_config::{OperatorState, Revision, Startup, target::Target},
    reports::agent_status::StartupState,
    syntax::digest::hex,
    task_id::TaskRevision,
};

pub(in crate::build) use self::inputs::TaskInputs;
use self::inputs::{Known, code_images_of, commands_of, image_of};
use super::resource_identity;
use crate::{
    former,
    observed::{ObservedRevision, ObservedState, PollResult},
    validate::ValidatedCluster,
    workload_revisions::{is_newest, owner},
};

/// Maximum number of finished revisions that the file lists for each startup task.
const MAX_FINISHED_REVISIONS: usize = 32;

/// Returns the revision of each task in one revision of a workload, and whether they may change with its build.
///
/// `kept` is the entry of an outdated revision in the previous file.
pub(crate) fn task_revisions(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    inputs: &TaskInputs,
    revision: &ObservedRevision,
    kept: Option<&Revision>,
) -> serde_json::Result<(BTreeMap<String, String>, bool)> {
    let mut startups = BTreeMap::new();
    let mut awaits_image = false;
    for task in validated
        .startups
        .iter()
        .filter(|task| task.run == StartupRun::OncePerRevision)
    {
        let text = match kept {
            // If the task is newer than this revision, its pods must not wait for it: after the newer revision has
            // succeeded, they could not run it any more.
            Some(kept) if !kept.awaits_image => kept.startups.get(&task.name).cloned(),
            _ => task_revision(validated, observed, inputs, revision, task)?.map(|choice| {
                match choice {
                    Choice::Final(text) => text,
                    Choice::IfSameBuild(text) => {
                        awaits_image = true;
                        text
                    }
                }
            }),
        };
        startups.extend(text.map(|text| (task.name.clone(), text)));
    }
    Ok((startups, awaits_image))
}

/// Returns the startup tasks, each migration with its `block_key`: the stored one, or a new one. A request for a rerun
/// changes the key in a later step.
pub(crate) fn with_block_keys(
    validated: &ValidatedCluster,
    observed: &ObservedState,
) -> Vec<Startup> {
    let mut startups = validated.startups.clone();
    for task in &mut startups {
        if task.run == StartupRun::OncePerRevision {
            let mut stored = observed.agent_file.iter().flat_map(|file| &file.startups);
            let before = stored.find(|before| before.name == task.name);
            let key = before.and_then(|before| before.block_key.clone());
            task.block_key = key.or_else(|| Some(hex(&[validated.identity.uid.as_bytes()], 8)));
        }
    }
    startups
}

/// The revision of a task for some pods.
enum Choice {
    Final(String),
    /// This revision applies unless kubelet reports that the pods run another build.
    IfSameBuild(String),
}

/// Returns the revision of a task for some pods, or `None` if they need not wait for it.
fn task_revision(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    inputs: &TaskInputs,
    revision: &ObservedRevision,
    task: &Startup,
) -> serde_json::Result<Option<Choice>> {
    let mut named = validated
        .tasks
        .get(&task.name)
        .and_then(|written| written.revision.as_ref())
        .filter(|_| is_newest(observed, revision));

    // A pod gets its commands when it starts. If these pods lack the task's present command, the task is meant for the
    // pods that the edit will create. These pods keep the revision of the task that they have, if any.
    if let Target::Command(command) = &task.target
        && let Some(own) = commands_of(observed, revision)
        && own.of_startup(&task.name) != Some(&command.argv)
    {
        if let Some(described) = described_revision(observed, &task.name, &revision.hash) {
            return Ok(Some(Choice::Final(described.to_owned())));
        }
        // Pods that have not served yet may have new code, and must wait for the task.
        let has_served = observed
            .pods
            .iter()
            .any(|pod| pod.revision == revision.hash && pod.was_ready);
        if has_served {
            return Ok(None);
        }
        // These pods would run the command from before the edit, and that run must not count for the edited task. So
        // they get the revision that the resource names only if it has finished already.
        if own.of_startup(&task.name).is_some() {
            named = named.filter(|named| is_finished(observed, &task.name, named));
        }
    }

    if let Some(named) = named {
        // A chart edits the workload and the resource together. If the old pods got the new name, they would run the
        // task with their old code, and the new pods would find it done.
        let is_being_replaced = owner(validated, observed, revision)
            .is_some_and(|(_, live)| !observed.has_present_revision(live));
        if is_being_replaced
            && let Some(described) = described_revision(observed, &task.name, &revision.hash)
        {
            return Ok(Some(Choice::Final(described.to_owned())));
        }
        return Ok(Some(Choice::Final(named.clone())));
    }
    if ran_under_revision_hash(observed, &task.name, &revision.hash) {
        return Ok(Some(Choice::Final(revision.hash.clone())));
    }
    let new = |build| new_task_revision(validated, observed, revision, &task.name, build);
    Ok(Some(
        match inputs.find(validated, observed, revision, task) {
            Known::SameBuild(code) => Choice::Final(code.to_owned()),
            Known::SameTag(code) => Choice::IfSameBuild(code.to_owned()),
            Known::OnlyOtherBuilds { own } => Choice::Final(new(own)?),
            Known::Nothing => Choice::Final(new("")?),
        },
    ))
}

/// Returns a hash of the images with the app's code, and of the task as the pods of a revision would run it.
///
/// The hash also covers the resource's UID, or the `build`, but only if the ledger may have a record of the same task
/// from an earlier resource or another build. So the pods of a new tag need not wait until kubelet reports their build.
fn new_task_revision(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    revision: &ObservedRevision,
    task: &str,
    build: &str,
) -> serde_json::Result<String> {
    let mut written = validated.tasks.get(task).cloned();
    if let Some(argv) = written
        .as_mut()
        .and_then(|task| task.target.command.as_mut())
        && let Some(commands) = commands_of(observed, revision)
        && let Some(own) = commands.of_startup(task)
    {
        argv.clone_from(own);
    }
    let written = written.as_ref();
    let image = image_of(validated, observed, revision);
    let hash = |text: &str| hex(&[image.as_bytes(), text.as_bytes()], 12);
    let text = serde_json::to_string(&written)?;

    let resource = resource_identity::of(&validated.identity, observed);
    let uid = if resource.has_predecessor {
        &resource.uid
    } else {
        ""
    };
    let code_images = code_images_of(validated, observed, revision);
    if !uid.is_empty() || !build.is_empty() || !code_images.is_empty() {
        return Ok(hash(&format!("{text}{uid}{build}{code_images}")));
    }
    let former = former::task_texts(written)?;
    let mut codes = former.iter().map(|text| hash(text));
    let kept = codes.find(|code| is_known(observed, task, code));
    Ok(kept.unwrap_or_else(|| hash(&text)))
}

/// Returns the revision of a task that the current file gives to the pods with this hash.
fn described_revision<'a>(observed: &'a ObservedState, task: &str, hash: &str) -> Option<&'a str> {
    let revision = observed.agent_file.as_ref()?.revisions.get(hash)?;
    Some(TaskRevision::parse(revision.startups.get(task)?).code)
}

/// Returns whether the current file lists this revision of a task as finished.
fn is_finished(observed: &ObservedState, task: &str, revision: &str) -> bool {
    observed
        .agent_file
        .iter()
        .filter_map(|file| file.operator_state.startups.get(task))
        .flatten()
        .any(|finished| finished == revision)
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
    let mut startups = observed
        .reports
        .values()
        .filter_map(|report| report.status())
        .flat_map(|status| &status.startups);
    done.is_some_and(|done| done.iter().any(|finished| finished == hash))
        || startups.any(|status| status.name == task && status.revision == hash)
}

/// Returns the finished startup tasks: those in the previous file, and those that agents report.
pub(crate) fn finished_startups(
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
pub(crate) fn succeeded_pod_startups(
    validated: &ValidatedCluster,
    before: &OperatorState,
    observed: &ObservedState,
) -> BTreeMap<String, BTreeSet<String>> {
    if validated.workloads.len() < 2 {
        return BTreeMap::new();
    }

    let mut succeeded = before.pod_startups.clone();
    for status in observed.reports.values().filter_map(PollResult::status) {
        let revision = observed
            .revisions
            .iter()
            .find(|revision| revision.hash == status.revision.hash);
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
        validated
            .startups
            .iter()
            .any(|task| task.name == *name && task.run == StartupRun::OncePerPod)
    });
    succeeded
}
