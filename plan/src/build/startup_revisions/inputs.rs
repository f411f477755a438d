//! Remembers which image and target each revision of a startup task runs.
//!
//! The name of a revision is a hash that covers settings such as `timeout` too. It must stay so, because the ledger has
//! records under these names, and an earlier operator computes them after a rollback. Without this memory, an edit of a
//! setting would repeat the migration of each release, and that of an older release fails on the newer database.

use std::collections::BTreeMap;

use cabloy_crds::{
    agent_config::{AgentFile, CommandsFile, Startup, Target},
    agent_status::{StartupState, StartupStatus},
    digest::hex,
    task_id::TaskRevision,
};
use serde_json::json;

use super::{described_revision, is_finished, is_latest};
use crate::{
    build::{boot_config_map::stored_commands, workload_revisions::app_container},
    former,
    observed::{ObservedRevision, ObservedState, PollResult},
    validate::ValidatedCluster,
};

/// Digests of image and target, by task and by revision of the task.
#[derive(Debug, Default)]
pub(in crate::build) struct TaskInputs(BTreeMap<String, BTreeMap<String, String>>);

impl TaskInputs {
    /// Reads the current file. A stored one may have no digests, but it describes its revisions.
    pub(in crate::build) fn read(validated: &ValidatedCluster, observed: &ObservedState) -> Self {
        let Some(file) = &observed.agent_file else {
            return Self::default();
        };
        let mut inputs = Self(file.operator_state.startup_inputs.clone());
        inputs.add_described(file, validated, observed);
        inputs
    }

    /// Writes the digests of the revisions that `file` describes or lists as finished.
    pub(in crate::build) fn record(
        mut self,
        file: &mut AgentFile,
        validated: &ValidatedCluster,
        observed: &ObservedState,
    ) {
        self.add_described(file, validated, observed);
        for (task, digests) in &mut self.0 {
            let finished = file.operator_state.startups.get(task).into_iter().flatten();
            let described = file
                .revisions
                .values()
                .filter_map(|revision| revision.startups.get(task));
            let codes: Vec<_> = finished
                .chain(described)
                .map(|text| TaskRevision::parse(text).code)
                .collect();
            digests.retain(|code, _| codes.contains(&code.as_str()));
        }
        self.0.retain(|_, digests| !digests.is_empty());
        file.operator_state.startup_inputs = self.0;
    }

    fn add_described(
        &mut self,
        file: &AgentFile,
        validated: &ValidatedCluster,
        observed: &ObservedState,
    ) {
        for revision in observed.revisions.iter().rev() {
            let Some(described) = file.revisions.get(&revision.hash) else {
                continue;
            };
            for task in &file.startups {
                if let Some(text) = described.startups.get(&task.name) {
                    let digests = self.0.entry(task.name.clone()).or_default();
                    digests
                        .entry(TaskRevision::parse(text).code.to_owned())
                        .or_insert_with(|| digest(validated, observed, revision, revision, task));
                }
            }
        }
    }

    /// Returns a known revision of the task with the image and the target of these pods.
    pub(super) fn find<'a>(
        &'a self,
        validated: &ValidatedCluster,
        observed: &'a ObservedState,
        revision: &ObservedRevision,
        task: &Startup,
    ) -> Option<&'a str> {
        let digests = self.0.get(&task.name)?;
        let described =
            |pods: &ObservedRevision| described_revision(observed, &task.name, &pods.hash);
        let has_same_inputs = |code: &&str| {
            let is_of = |rollout| {
                digests.get(*code) == Some(&digest(validated, observed, revision, rollout, task))
            };
            // With `latest`, a restart would repeat a command that has timed out. So its pods inherit that revision.
            let is_inherited = described(revision) == Some(code)
                || failures(observed, &task.name, code).any(|status| status.timed_out);
            is_of(revision) || (is_inherited && observed.revisions.iter().any(is_of))
        };
        let finished = digests
            .keys()
            .map(String::as_str)
            .filter(|code| is_finished(observed, &task.name, code));
        let newest_first = observed.revisions.iter().rev().filter_map(described);
        let known = described(revision)
            .into_iter()
            .chain(finished)
            .chain(newest_first)
            .find(has_same_inputs)?;

        // An edit, such as a longer timeout of a route, may be the repair of a failure.
        let starts_anew = is_edited(observed, task) && has_failed(observed, &task.name, known);
        (!starts_anew).then_some(known)
    }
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
    failures(observed, task, code).any(|status| !status.timed_out)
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

/// Returns the digest of what the pods of a revision run for a task. With `latest`, the `rollout` stands for the code.
fn digest(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    revision: &ObservedRevision,
    rollout: &ObservedRevision,
    task: &Startup,
) -> String {
    let image = image_of(validated, observed, revision);
    let rollout = if is_latest(image) { &rollout.hash } else { "" };
    let target = match &task.target {
        Target::Command(command) => {
            let commands = commands_of(observed, revision).unwrap_or_default();
            json!(commands.of_startup(&task.name).unwrap_or(&command.argv))
        }
        other => json!(other),
    };
    hex(
        &[json!([image, rollout, target]).to_string().as_bytes()],
        12,
    )
}

pub(super) fn image_of<'a>(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    revision: &'a ObservedRevision,
) -> &'a str {
    app_container(validated, observed, revision).map_or("", |(_, image)| image)
}

/// Returns the commands that the pods of a revision have, or `None` if its boot `ConfigMap` is unknown.
pub(super) fn commands_of(
    observed: &ObservedState,
    revision: &ObservedRevision,
) -> Option<CommandsFile> {
    let boot = observed.config_maps.get(revision.boot.as_ref()?)?;
    Some(stored_commands(boot).unwrap_or_default())
}
