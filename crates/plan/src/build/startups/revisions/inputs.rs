//! Remembers which image, build and target each revision of a startup task runs.
//!
//! The name of a revision is a hash that also covers settings such as `timeout`, and the ledger has its records under
//! these names. Without this memory, an edit of such a setting would give each release a new name, and so repeat its
//! migration. The migration of an older release would then fail on the newer database.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::{
    files::agent_config::{AgentFile, Startup, commands::CommandsFile, target::Target},
    reports::agent_status::{StartupState, StartupStatus},
    syntax::digest::hex,
    task_id::TaskRevision,
};
use serde_json::json;

use super::{described_revision, is_finished};
use crate::{
    boot::stored_commands,
    build::startups::images::{compares_builds, migrated},
    former,
    observed::{ObservedRevision, ObservedState, PollResult},
    validate::ValidatedCluster,
    workload_revisions::app_container,
};

/// What each revision runs, by task and by revision of the task.
#[derive(Debug, Default)]
pub(in crate::build) struct TaskInputs {
    /// Digests of the image's name and the target.
    digests: BTreeMap<String, BTreeMap<String, String>>,
    /// Results of [`code_images_of`]. A revision has several if an operator that ignored these images has named it.
    /// It has no entry if Kubernetes has deleted its pod templates, and no such image is known.
    code_images: BTreeMap<String, BTreeMap<String, BTreeSet<String>>>,
    /// The `imageID` of the first pod, and of each pod in which a rerun has succeeded.
    builds: BTreeMap<String, BTreeMap<String, BTreeSet<String>>>,
}

/// How the known revisions of a task match the pods for which [`TaskInputs::find`] chooses a revision.
pub(super) enum Known<'a> {
    /// This revision has the pods' target and build, as far as the build is known.
    SameBuild(&'a str),
    /// This revision has the pods' target and image tag. The pods' build is not known yet.
    SameTag(&'a str),
    /// All revisions with the pods' target and image tag belong to other builds. `own` is the pods' build.
    OnlyOtherBuilds {
        own: &'a str,
    },
    Nothing,
}

impl TaskInputs {
    /// Reads the inputs from the current file. A file of an earlier release may lack the digests, or have them in
    /// another form, so they are completed from the revisions that the file describes.
    pub(in crate::build) fn read(validated: &ValidatedCluster, observed: &ObservedState) -> Self {
        let Some(file) = &observed.agent_file else {
            return Self::default();
        };
        let mut inputs = Self {
            digests: former::startup_digests(file),
            code_images: file.operator_state.startup_code_images.clone(),
            builds: file.operator_state.startup_builds.clone(),
        };
        inputs.add_described(file, validated, observed);
        inputs
    }

    /// Writes the inputs of the revisions that `file` describes or lists as finished.
    pub(in crate::build) fn record(
        mut self,
        file: &mut AgentFile,
        validated: &ValidatedCluster,
        observed: &ObservedState,
    ) {
        self.add_described(file, validated, observed);
        retain_known(&mut self.digests, file);
        // Most apps have no further images, and their file need not say so.
        for of_task in self.code_images.values_mut() {
            of_task.retain(|_, digests| digests.iter().any(|digest| !digest.is_empty()));
        }
        retain_known(&mut self.code_images, file);
        retain_known(&mut self.builds, file);
        file.operator_state.startup_code_images = self.code_images;
        file.operator_state.startup_digests = self.digests;
        file.operator_state.startup_builds = self.builds;
    }

    fn add_described(
        &mut self,
        file: &AgentFile,
        validated: &ValidatedCluster,
        observed: &ObservedState,
    ) {
        // An entry is complete at once. Otherwise that of a named revision would grow with each deploy.
        let complete = self.code_images.clone();
        for revision in observed.revisions.iter().rev() {
            let Some(described) = file.revisions.get(&revision.hash) else {
                continue;
            };
            for task in &file.startups {
                let Some(text) = described.startups.get(&task.name) else {
                    continue;
                };
                let code = TaskRevision::parse(text).code;
                let digests = self.digests.entry(task.name.clone()).or_default();
                digests
                    .entry(code.to_owned())
                    .or_insert_with(|| digest(validated, observed, revision, task));
                let of_task = complete.get(&task.name);
                if of_task.is_none_or(|of_task| !of_task.contains_key(code)) {
                    let of_task = self.code_images.entry(task.name.clone()).or_default();
                    let images = of_task.entry(code.to_owned()).or_default();
                    images.insert(code_images_of(validated, observed, revision));
                }

                let succeeded = file.operator_state.startup_images.get(&task.name);
                let mut new = succeeded.map_or_else(BTreeSet::new, |all| migrated(all, code));
                if new.is_empty() && !described.awaits_image && self.of(&task.name, code).is_none()
                {
                    new.extend(build_of(validated, observed, revision));
                }
                for build in new {
                    let of_task = self.builds.entry(task.name.clone()).or_default();
                    let builds = of_task.entry(code.to_owned()).or_default();
                    builds.insert(build.to_owned());
                }
            }
        }
    }

    /// Returns the builds of a revision, if any is known.
    fn of(&self, task: &str, code: &str) -> Option<&BTreeSet<String>> {
        self.builds.get(task)?.get(code)
    }

    /// Compares the pods of a revision with the known revisions of the task.
    pub(super) fn find<'a>(
        &'a self,
        validated: &ValidatedCluster,
        observed: &'a ObservedState,
        revision: &ObservedRevision,
        task: &Startup,
    ) -> Known<'a> {
        let Some(digests) = self.digests.get(&task.name) else {
            return Known::Nothing;
        };
        let own_digest = digest(validated, observed, revision, task);
        let own_images = code_images_of(validated, observed, revision);
        let recorded = self.code_images.get(&task.name);
        let images_of = |code: &str| recorded?.get(code);
        // If nothing is known about a revision's further images, the app's own image must identify the release. It
        // does not if other revisions have had it with code from elsewhere.
        let is_image_shared = digests
            .iter()
            .any(|(code, digest)| *digest == own_digest && images_of(code).is_some());
        let has_own_images = |code: &&str| match images_of(code) {
            Some(images) => images.contains(&own_images),
            None => own_images.is_empty() || !is_image_shared,
        };
        let described =
            |pods: &ObservedRevision| described_revision(observed, &task.name, &pods.hash);
        let file = observed.agent_file.as_ref();
        let finished = file.and_then(|file| file.operator_state.startups.get(&task.name));
        let newest_first = observed.revisions.iter().rev().filter_map(described);
        let same_tag: Vec<_> = described(revision)
            .into_iter()
            .chain(finished.into_iter().flatten().rev().map(String::as_str))
            .chain(newest_first)
            .filter(|code| digests.get(*code) == Some(&own_digest))
            .filter(has_own_images)
            .collect();
        let Some(&first) = same_tag.first() else {
            return Known::Nothing;
        };

        // Once the file has settled on a revision for these pods, keep it. A pod that pulls another build outside a
        // rollout starts no task, and `images::changed_images` warns of it.
        let entry = file.and_then(|file| file.revisions.get(&revision.hash));
        let is_settled =
            described(revision) == Some(first) && entry.is_some_and(|entry| !entry.awaits_image);
        let builds = |code: &&str| self.of(&task.name, code);
        let can_differ = file.is_some_and(|file| {
            compares_builds(file, validated, observed, revision, &task.name, first)
        }) && same_tag.iter().any(|code| builds(code).is_some());
        let known = match build_of(validated, observed, revision) {
            _ if is_settled || !can_differ => first,
            None => return Known::SameTag(first),
            Some(own) => {
                let has_own = |code: &&str| builds(code).is_some_and(|all| all.contains(own));
                match same_tag.iter().copied().find(has_own) {
                    Some(code) => code,
                    None => return Known::OnlyOtherBuilds { own },
                }
            }
        };

        // If the revision has failed, an edit such as a longer timeout may be the user's fix. So let the edited task
        // run under a new revision.
        if is_edited(observed, task) && has_failed(observed, &task.name, known) {
            Known::Nothing
        } else {
            Known::SameBuild(known)
        }
    }
}

/// Keeps the entries of the revisions that `file` describes or lists as finished.
fn retain_known<T>(entries: &mut BTreeMap<String, BTreeMap<String, T>>, file: &AgentFile) {
    entries.retain(|task, of_task| {
        let finished = file.operator_state.startups.get(task).into_iter().flatten();
        let described = file
            .revisions
            .values()
            .filter_map(|revision| revision.startups.get(task));
        let codes: Vec<_> = finished
            .chain(described)
            .map(|text| TaskRevision::parse(text).code)
            .collect();
        of_task.retain(|code, _| codes.contains(&code.as_str()));
        !of_task.is_empty()
    });
}

/// Returns the `imageID` of the app in the oldest pod of a revision that has one.
fn build_of<'a>(
    validated: &ValidatedCluster,
    observed: &'a ObservedState,
    revision: &ObservedRevision,
) -> Option<&'a str> {
    let (container, _) = app_container(validated, observed, revision)?;
    observed
        .pods
        .iter()
        .filter(|pod| pod.revision == revision.hash && !pod.terminating)
        .filter_map(|pod| Some((pod.created, pod.image_digests.get(container)?.as_str())))
        .min()
        .map(|(_, build)| build)
}

/// Returns whether the current file has other settings for this task.
fn is_edited(observed: &ObservedState, task: &Startup) -> bool {
    observed
        .agent_file
        .iter()
        .flat_map(|file| &file.startups)
        .filter(|before| before.name == task.name)
        .any(|before| !former::has_same_settings(before, task))
}

/// Returns whether a revision has failed in a way after which another attempt is safe.
fn has_failed(observed: &ObservedState, task: &str, code: &str) -> bool {
    failures(observed, task, code).any(|status| !status.is_blocked)
        && !is_finished(observed, task, code)
}

/// Returns the reports of the agents for which this revision of a task has failed.
fn failures<'a>(
    observed: &'a ObservedState,
    task: &'a str,
    code: &'a str,
) -> impl Iterator<Item = &'a StartupStatus> {
    observed
        .reports
        .values()
        .filter_map(PollResult::status)
        .flat_map(|status| &status.startups)
        .filter(move |status| status.name == task && status.state == StartupState::Failed)
        .filter(move |status| TaskRevision::parse(&status.revision).code == code)
}

/// Returns the digest of what the pods of a revision run for a task.
fn digest(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    revision: &ObservedRevision,
    task: &Startup,
) -> String {
    let image = image_of(validated, observed, revision);
    let target = match &task.target {
        Target::Command(command) => {
            let commands = commands_of(observed, revision).unwrap_or_default();
            json!(commands.of_startup(&task.name).unwrap_or(&command.argv))
        }
        other => json!(other),
    };
    // The stored digests were computed with this empty text, so removing it would change all of them.
    hex(&[json!([image, "", target]).to_string().as_bytes()], 12)
}

pub(super) fn image_of<'a>(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    revision: &'a ObservedRevision,
) -> &'a str {
    app_container(validated, observed, revision).map_or("", |(_, image)| image)
}

/// Returns the digest of the further images that bring the app's code. It is empty if there are none.
pub(super) fn code_images_of(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    revision: &ObservedRevision,
) -> String {
    app_container(validated, observed, revision)
        .and_then(|(container, _)| revision.code_images.get(container))
        .map_or_default(|images| hex(&[json!(images).to_string().as_bytes()], 12))
}

/// Returns the commands that the pods of a revision have, or `None` if its boot `ConfigMap` is unknown.
pub(super) fn commands_of(
    observed: &ObservedState,
    revision: &ObservedRevision,
) -> Option<CommandsFile> {
    let boot = observed.config_maps.get(revision.boot.as_ref()?)?;
    Some(stored_commands(boot).unwrap_or_default())
}
