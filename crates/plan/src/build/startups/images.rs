//! Notices a new build that a pod has pulled under an old tag, outside a rollout.
//!
//! A rollout runs the startup tasks for a new build, but a pod that only replaces another does not. Only kubelet knows
//! what it has pulled, and reports that as `imageID`. The agents' file keeps the `imageID` of each pod in which a task
//! has succeeded, and a pod with another one causes a warning.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::files::agent_config::{AgentFile, OperatorState};
use cabloy_model::reports::agent_status::StartupState;
use cabloy_model::task_id::TaskRevision;

use crate::{
    observed::{ObservedRevision, ObservedState, PollResult},
    validate::ValidatedCluster,
    workload_revisions::app_container,
};

/// A pod that runs another build than a startup task has run on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedImage {
    /// Name of the task.
    pub task: String,
    /// Name of the pod.
    pub pod: String,
    /// Name and tag of the image.
    pub image: String,
}

/// The build of the app in one pod.
#[derive(Clone, Copy)]
struct Build<'a> {
    pod: &'a str,
    image: &'a str,
    digest: &'a str,
}

/// Records in `file` on which build each revision of each task has succeeded. A rerun is a revision of its own.
pub(crate) fn record(file: &mut AgentFile, validated: &ValidatedCluster, observed: &ObservedState) {
    let before = observed.agent_file.as_ref();
    let mut images = before.map_or_default(|before| kept_images(&before.operator_state, file));
    let mut replaced =
        before.map_or_default(|before| before.operator_state.replaced_images.clone());

    for ((task, revision), builds) in builds(file, validated, observed) {
        let of_task = images.entry(task.clone()).or_default();
        if !has_finished(&file.operator_state, task, revision) || of_task.contains_key(revision) {
            continue;
        }
        let is_first_success = migrated(of_task, revision).is_empty();
        // A successful rerun also marks the plain revision as finished, although the plain revision may have failed on
        // its build. So record a plain revision only if it is the first success.
        if !is_first_success && TaskRevision::parse(revision).rerun.is_none() {
            continue;
        }

        let pod = pod_of_success(observed, task, revision);
        let position = builds.iter().position(|build| Some(build.pod) == pod);
        if pod.is_some()
            && position.is_none()
            && let Some(known) = migrated(of_task, revision).first()
        {
            // The pod that ran the rerun is gone, so its build is unknown. Record a build that is known already, so
            // that this rerun clears no warning about another build.
            let known = (*known).to_owned();
            of_task.insert(revision.clone(), known);
            continue;
        }

        // If it is unknown which pod ran the task, assume the oldest one, so that a newer build still gets its warning.
        let position = position.unwrap_or(0);
        let digest = builds[position].digest;
        of_task.insert(revision.clone(), digest.to_owned());
        if is_first_success {
            let older = builds[..position]
                .iter()
                .filter(|build| build.digest != digest);
            replaced
                .entry(task.clone())
                .or_default()
                .extend(older.map(|build| build.digest.to_owned()));
        }
    }

    let in_use: BTreeSet<_> = observed
        .pods
        .iter()
        .flat_map(|pod| pod.image_digests.values())
        .collect();
    for digests in replaced.values_mut() {
        digests.retain(|digest| in_use.contains(digest));
    }
    replaced.retain(|_, digests| !digests.is_empty());
    images.retain(|_, of_task| !of_task.is_empty());
    file.operator_state.startup_images = images;
    file.operator_state.replaced_images = replaced;
}

/// Returns the tasks that have succeeded, but not on the build of some pod.
#[must_use]
pub fn changed_images(validated: &ValidatedCluster, observed: &ObservedState) -> Vec<ChangedImage> {
    let Some(file) = &observed.agent_file else {
        return Vec::new();
    };
    let state = &file.operator_state;
    let mut changed = Vec::new();
    for ((task, revision), builds) in builds(file, validated, observed) {
        let recorded = state.startup_images.get(task);
        let mut known = recorded.map_or_default(|recorded| migrated(recorded, revision));
        if known.is_empty() {
            continue;
        }
        known.extend(
            state
                .replaced_images
                .get(task)
                .into_iter()
                .flatten()
                .map(String::as_str),
        );
        if let Some(build) = builds.iter().rfind(|build| !known.contains(build.digest)) {
            changed.push(ChangedImage {
                task: task.clone(),
                pod: build.pod.to_owned(),
                image: build.image.to_owned(),
            });
        }
    }
    changed
}

/// Returns the records of `before` that `file` still needs. A stored record of a task that has failed is dropped.
fn kept_images(
    before: &OperatorState,
    file: &AgentFile,
) -> BTreeMap<String, BTreeMap<String, String>> {
    let mut images = before.startup_images.clone();
    for (task, of_task) in &mut images {
        let codes: BTreeSet<_> = file
            .revisions
            .values()
            .filter_map(|listed| listed.startups.get(task))
            .map(|revision| TaskRevision::parse(revision).code)
            .collect();
        of_task.retain(|revision, _| {
            codes.contains(TaskRevision::parse(revision).code)
                && has_finished(&file.operator_state, task, revision)
        });
    }
    images
}

fn has_finished(state: &OperatorState, task: &str, revision: &str) -> bool {
    let mut finished = state.startups.get(task).into_iter().flatten();
    finished.any(|finished| finished == revision)
}

/// Returns the builds on which `revision` of a task, or any rerun of it, has succeeded.
pub(crate) fn migrated<'a>(
    recorded: &'a BTreeMap<String, String>,
    revision: &str,
) -> BTreeSet<&'a str> {
    let code = TaskRevision::parse(revision).code;
    recorded
        .iter()
        .filter(|(run, _)| TaskRevision::parse(run).code == code)
        .map(|(_, digest)| digest.as_str())
        .collect()
}

/// Returns whether another `imageID` in these pods counts as new code for the revision `code` of a task.
///
/// An `imageID` depends on the node: if two tags have equal contents, a node with both reports one ID for either. Once
/// a later release has migrated, that mistake would run an old migration on the newer database. So the ID then counts
/// only if kubelet asks the registry at each start, which is how a tag gets reused.
pub(super) fn compares_builds(
    file: &AgentFile,
    validated: &ValidatedCluster,
    observed: &ObservedState,
    revision: &ObservedRevision,
    task: &str,
    code: &str,
) -> bool {
    let Some((container, image)) = app_container(validated, observed, revision) else {
        return false;
    };
    // A digest always names the same build.
    if image.contains('@') {
        return false;
    }
    if revision.always_pulled.contains(container) {
        return true;
    }

    // The file lists the revisions in the order in which they have finished.
    let finished = file.operator_state.startups.get(task);
    let position = |code: &str| {
        finished?
            .iter()
            .rposition(|text| TaskRevision::parse(text).code == code)
    };
    let Some(own) = position(code) else {
        return true;
    };
    // Another workload may have an image of its own, whose migration says nothing about this one.
    let has_later_release = observed
        .revisions
        .iter()
        .filter(|other| other.owner == revision.owner && !other.has_same_images(revision))
        .filter_map(|other| file.revisions.get(&other.hash)?.startups.get(task))
        .any(|text| position(TaskRevision::parse(text).code) > Some(own));
    !has_later_release
}

fn pod_of_success<'a>(observed: &'a ObservedState, task: &str, revision: &str) -> Option<&'a str> {
    observed
        .reports
        .values()
        .filter_map(PollResult::status)
        .flat_map(|status| &status.startups)
        .filter(|status| status.name == task && status.revision == revision)
        .filter(|status| status.state == StartupState::Done && !status.delegated)
        .find_map(|status| status.pod.as_deref())
}

/// Returns for each task and revision of it the builds of its pods, oldest first. No list is empty.
fn builds<'a>(
    file: &'a AgentFile,
    validated: &ValidatedCluster,
    observed: &'a ObservedState,
) -> BTreeMap<(&'a String, &'a String), Vec<Build<'a>>> {
    // With `startups[].revision`, the user decides when the task runs again.
    let follows_image = |task: &str| {
        let written = validated.tasks.get(task);
        written.is_some_and(|written| written.revision.is_none())
    };
    let mut pods: Vec<_> = observed
        .pods
        .iter()
        .filter(|pod| !pod.terminating)
        .collect();
    pods.sort_by_key(|pod| pod.created);

    let mut builds = BTreeMap::<_, Vec<_>>::new();
    for pod in pods {
        let revision = observed
            .revisions
            .iter()
            .find(|revision| revision.hash == pod.revision);
        if let Some(revision) = revision
            && let Some(listed) = file.revisions.get(&revision.hash)
            && !listed.outdated
            && !listed.awaits_image
            && let Some((container, image)) = app_container(validated, observed, revision)
            && let Some(digest) = pod.image_digests.get(container)
        {
            let build = Build {
                pod: &pod.name,
                image,
                digest,
            };
            for (task, text) in &listed.startups {
                let code = TaskRevision::parse(text).code;
                if follows_image(task)
                    && compares_builds(file, validated, observed, revision, task, code)
                {
                    builds.entry((task, text)).or_default().push(build);
                }
            }
        }
    }
    builds
}
