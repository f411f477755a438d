//! Predicts which startup tasks run after an apply, for `cabloy plan`.
//!
//! A migration changes the live database, so the user must learn of it beforehand. Whether it runs
//! depends on revisions that Kubernetes has yet to create. This module adds those to the observed
//! state, and builds the agents' file as the operator then will.

use cabloy_model::{
    enums::StartupRun, files::agent_config::AgentFile, object_names::BOOT_CONFIG_MAP,
};
use kube_core::ResourceExt as _;
use serde_json::Value;

use super::{
    BuildError, Prepared, Settings, WorkloadPlan,
    files::{agent_file::agent_file, secret_names::SecretNames},
};
use crate::{
    observed::{ObservedRevision, ObservedState},
    redis_edit::AdoptedClients,
    validate::ValidatedCluster,
};

/// Why a startup task is due after an apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DueStartup {
    /// The task has never finished, and no pod waits for it yet.
    First,
    /// The task has finished before, but gets a new revision.
    Again,
    /// Pods wait for this revision of the task already.
    Unfinished,
    /// The task has `run: OncePerPod`, and is new, or pods restart.
    InEachPod,
}

/// Returns the resource's startup tasks that are due once `prepared` is applied.
///
/// # Errors
/// The agents' file cannot be written as JSON.
pub fn due_startups<'a>(
    validated: &'a ValidatedCluster,
    observed: &ObservedState,
    prepared: &Prepared,
    settings: &Settings,
) -> Result<Vec<(&'a str, DueStartup)>, BuildError> {
    let Some(agent) = &validated.agent else {
        return Ok(Vec::new());
    };
    let future = after_apply(observed, prepared);
    let names = SecretNames::of(validated, &future);
    // No startup task depends on the adopted clients.
    let adopted = AdoptedClients::default();
    let file = agent_file(
        validated,
        agent,
        &future,
        &prepared.moves,
        &adopted,
        &names,
        settings,
    )?;
    let before = observed.agent_file.as_ref();
    // The deploy of a workload adds a revision too.
    let has_new_pods = prepared.restarts_pods()
        || file
            .revisions
            .keys()
            .any(|hash| before.is_some_and(|before| !before.revisions.contains_key(hash)));

    let mut due = Vec::new();
    for task in &validated.spec.startups {
        let name = task.name.as_str();
        let is_new = before
            .iter()
            .flat_map(|before| &before.startups)
            .all(|known| known.name != name);
        let reason = if task.run == Some(StartupRun::OncePerPod) {
            (is_new || has_new_pods).then_some(DueStartup::InEachPod)
        } else if is_new {
            Some(DueStartup::First)
        } else {
            before.and_then(|before| due_known_task(name, before, &file))
        };
        due.extend(reason.map(|reason| (name, reason)));
    }
    Ok(due)
}

fn due_known_task(task: &str, before: &AgentFile, after: &AgentFile) -> Option<DueStartup> {
    let open = open_revisions(task, after);
    let already_open = open_revisions(task, before);
    if open.is_empty() {
        None
    } else if open.iter().all(|revision| already_open.contains(revision)) {
        Some(DueStartup::Unfinished)
    } else if before.operator_state.startups.contains_key(task) {
        Some(DueStartup::Again)
    } else {
        Some(DueStartup::First)
    }
}

/// Returns the revisions of a task for which the newest pods wait.
fn open_revisions<'a>(task: &str, file: &'a AgentFile) -> Vec<&'a String> {
    let finished = file.operator_state.startups.get(task);
    file.revisions
        .values()
        .filter(|pods| !pods.outdated)
        .filter_map(|pods| pods.startups.get(task))
        .filter(|revision| finished.is_none_or(|finished| !finished.contains(revision)))
        .collect()
}

/// Returns the state with the `ConfigMaps` of `prepared`, and a revision for each new pod template.
fn after_apply(observed: &ObservedState, prepared: &Prepared) -> ObservedState {
    let mut future = observed.clone();
    for config_map in &prepared.config_maps {
        let name = config_map.name_any();
        future.config_maps.insert(name, config_map.clone());
    }
    for (reference, plan) in &prepared.workloads {
        if let WorkloadPlan::Apply {
            template: Some(template),
            ..
        } = plan
            && let Some(live) = observed.live(reference)
        {
            let revision = next_revision(live.uid(), template, observed);
            future.revisions.push(revision);
        }
    }
    future
}

pub(super) fn next_revision(
    owner: &str,
    template: &Value,
    observed: &ObservedState,
) -> ObservedRevision {
    let last = observed
        .revisions
        .iter()
        .filter(|revision| revision.owner == owner)
        .max_by_key(|revision| revision.number);
    let boot = template["metadata"]["annotations"][BOOT_CONFIG_MAP].as_str();
    ObservedRevision {
        owner: owner.to_owned(),
        rollout: last.and_then(|last| last.rollout.clone()),
        emptied_list: None,
        hash: format!("next-of-{owner}"),
        number: last.map_or(0, |last| last.number) + 1,
        // Leave out the creation time. A revision that was just created would stay out of the file until its build is
        // known, and so would be missing from the forecast.
        created: None,
        boot: boot.map(str::to_owned),
        ..ObservedRevision::of_pod(&template["spec"])
    }
}
