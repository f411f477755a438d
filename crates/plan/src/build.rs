//! Renders all objects to write: the `ConfigMaps` of the roles and of the agents, and for each workload its injected
//! fields and its boot `ConfigMap`. It writes nothing itself: the operator applies the result.
//!
//! [`files`] renders the `ConfigMaps`, [`injection`] the fields of a workload, and [`startups`] decides when a startup
//! task runs again.

mod deploy_forecast;
pub(crate) mod files;
mod injection;
mod notices;
mod startup_forecast;
mod startups;

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
};

use cabloy_crds::resource::DeletionPolicy;
use cabloy_model::{
    files::agent_config::{AgentFile, Schedule, to_text},
    names::{AGENT_FILE, DEFAULT_AGENT_IMAGE, DEFAULT_AGENT_RESOURCES, LEADER_FILE},
    object_names::RELOADER_IGNORE,
    switchover::Stage,
    syntax::digest::hex,
};
use k8s_openapi::api::core::v1::{ConfigMap, ResourceRequirements};
use kube_core::{ObjectMeta, ResourceExt};
use serde_json::Value;

pub use deploy_forecast::{Deploy, Overlay, assume_deploy};
pub use files::{
    app_port::{UndeclaredPort, undeclared_ports},
    boot_config_map::BootConfig,
    role_config_map::check_named_keys,
};
pub use injection::{agent_update_advice, is_quota_used_up};
pub use notices::{Blocked, WorkloadNotice, refusal_hint};
pub use startup_forecast::{DueStartup, due_startups};
pub use startups::images::{ChangedImage, changed_images};

use cabloy_model::object_names::{
    BOOT_CONFIG_MAP, CLUSTER_LABEL, FIELD_MANAGER, MANAGED_BY, agent_config_map, signing_secret,
};

use self::files::{
    agent_file, boot_config_map, fixed_prefixes, old_secrets, role_config_map,
    secret_names::SecretNames,
};
use crate::{
    boot::Boot,
    error::ValidationError,
    injected_fields::InjectedFields,
    limits::MAX_FILES,
    observed::ObservedState,
    redis_edit::{EditPlan, RoleMoves},
    request_receipts::settle_requests,
    validate::{ClusterRef, Requests, ValidatedCluster, Watched, size},
    workload::{LiveWorkload, WorkloadRef},
};

/// Maximum size of an indented `agent.json`.
const MAX_INDENTED: usize = MAX_FILES / 4;

/// Settings of the operator's installation.
#[derive(Clone, Debug, PartialEq)]
pub struct Settings {
    /// Repository of the agent's image.
    pub agent_image: String,
    /// Version of the agent that the operator injects. It is also the image tag.
    pub agent_version: String,
    /// Pull policy of the agent's image.
    pub agent_pull_policy: String,
    /// Default CPU and memory of the agent.
    pub agent_resources: ResourceRequirements,
    /// Address of the shared dashboard, to which messages link.
    pub dashboard_url: Option<String>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            agent_image: DEFAULT_AGENT_IMAGE.to_owned(),
            agent_version: env!("CARGO_PKG_VERSION").to_owned(),
            agent_pull_policy: "IfNotPresent".to_owned(),
            agent_resources: serde_json::from_str(DEFAULT_AGENT_RESOURCES).unwrap_or_default(),
            dashboard_url: None,
        }
    }
}

/// Reason why the objects could not be rendered. [`Self::reason`] gives the reason of the Event.
#[derive(Debug, thiserror::Error)]
pub enum BuildError {
    /// A file cannot be written as JSON.
    #[error("a file cannot be written as JSON: {0}")]
    Render(#[from] serde_json::Error),
    /// The agents' files do not fit into a `ConfigMap`, or the edit would remove a key of a role's `ConfigMap` that a
    /// workload reads.
    #[error(transparent)]
    Refused(ValidationError),
}

impl BuildError {
    /// Returns the reason of the Event.
    #[must_use]
    pub fn reason(&self) -> &'static str {
        match self {
            Self::Render(_) => "Render",
            Self::Refused(error) => error.kind().as_str(),
        }
    }
}

/// Planned change of a workload.
#[derive(Clone, Debug, PartialEq)]
pub enum WorkloadPlan {
    /// Apply the injected fields.
    Apply {
        /// Server-side apply patch.
        patch: Value,
        /// Pod template with the injected fields, if these are new or have changed.
        template: Option<Value>,
        /// Notices for the user.
        notes: Vec<WorkloadNotice>,
    },
    /// Do not change the workload.
    Skip(Blocked),
}

/// Result of this step: everything to write.
#[derive(Clone, Debug, Default)]
pub struct Prepared {
    /// `ConfigMaps` to write.
    pub config_maps: Vec<ConfigMap>,
    /// Names of the `ConfigMaps` that no pod mounts. A failure to write one of them blocks no workload.
    pub unmounted: Vec<String>,
    /// Names of the operator's `ConfigMaps` that seem to be unused.
    ///
    /// A revision that the watch has not received yet may still use a boot `ConfigMap`. And any workload in the
    /// namespace may read the `ConfigMap` of a removed role. So the operator checks again before it deletes one.
    pub unneeded: Vec<String>,
    /// Warnings about the `ConfigMaps`.
    pub warnings: Vec<String>,
    /// Workloads that the resource lists.
    pub workloads: Vec<(WorkloadRef, WorkloadPlan)>,
    /// Workloads that the resource no longer lists, or whose owner forbids the injected fields.
    pub released_workloads: Vec<WorkloadRef>,
    /// The resource's deletion policy, if it has one. It applies to the released workloads.
    pub deletion_policy: Option<DeletionPolicy>,
    /// Hash of the agents' files, if there are agents.
    pub agent_files_hash: Option<String>,
    /// Hash of `leader.json`, which has the state that changes while the app runs.
    pub leader_file_hash: Option<String>,
    /// Revision of each startup task in those files, by the hash of each workload's newest pods.
    pub task_revisions: BTreeMap<String, BTreeMap<String, String>>,
    /// Name of the Secret with the signing key, if there are agents.
    pub signing_secret: Option<String>,
    /// Moves of data to other Redis servers.
    pub moves: RoleMoves,
}

impl Prepared {
    /// Returns whether a workload gets another pod template.
    #[must_use]
    pub fn restarts_pods(&self) -> bool {
        self.workloads.iter().any(|(_, plan)| {
            matches!(
                plan,
                WorkloadPlan::Apply {
                    template: Some(_),
                    ..
                }
            )
        })
    }
}

/// Renders all objects to write. `edit` is the result of [`crate::plan_edit`] for the same resource and state.
///
/// # Errors
/// The agents' files are too large, a workload would lose a key, or a file cannot be written as JSON.
pub fn build(
    validated: &ValidatedCluster,
    edit: EditPlan,
    observed: &ObservedState,
    settings: &Settings,
) -> Result<Prepared, BuildError> {
    let EditPlan { moves, adopted } = edit;
    let identity = &validated.identity;
    let fixed_prefixes = fixed_prefixes::inherit(validated, observed);
    let boot = boot_config_map::boot(validated, &adopted, fixed_prefixes.as_ref())?;
    let names = SecretNames::of(validated, observed);
    let file = match &validated.agent {
        Some(agent) => Some(agent_file::agent_file(
            validated, agent, observed, &moves, &adopted, &names, settings,
        )?),
        None => None,
    };
    let former_files = old_secrets::needed_files(&moves, &adopted, file.as_ref(), &names);

    let mut workloads = Vec::new();
    let mut new_boots = Vec::new();
    for workload in &validated.workloads {
        let (plan, config_map) = injection::plan(
            validated,
            workload,
            &boot,
            &former_files,
            observed,
            settings,
        );
        workloads.push((workload.reference.clone(), plan));
        new_boots.extend(config_map);
    }
    let boots = boots_after(&workloads, &new_boots, observed);
    let roles = role_config_map::render(validated, observed, &boots)?;

    let task_revisions = file
        .iter()
        .flat_map(|file| &file.revisions)
        .filter(|(_, revision)| !revision.outdated)
        .map(|(hash, revision)| (hash.clone(), revision.startups.clone()))
        .collect();
    let mut config_maps = roles.maps;
    let mut agent_files_hash = None;
    let mut leader_file_hash = None;
    if let Some(file) = file {
        let (file, leader_file) = texts(file)?;
        let total = file.len() + leader_file.len();
        if total > MAX_FILES {
            let (field, message) = size::largest_part(validated, total);
            return Err(BuildError::Refused(ValidationError::invalid(
                field, message,
            )));
        }
        // Agents compute the same hash of the files that they have loaded.
        let mut parts = vec![file.as_bytes()];
        for (role, text) in &roles.agent_files {
            parts.extend([role.as_bytes(), text.as_bytes()]);
        }
        agent_files_hash = Some(hex(&parts, 16));
        leader_file_hash = Some(hex(&[leader_file.as_bytes()], 8));
        config_maps.push(agent_files_config_map(
            identity,
            (file, leader_file),
            observed,
        ));
    }
    config_maps.extend(new_boots);

    let mut used = used_config_maps(identity, observed);
    used.extend(fixed_prefixes.and_then(|fixed| fixed.source));
    used.extend(config_maps.iter().map(ResourceExt::name_any));
    let mut unneeded = roles.unneeded;
    let stored = observed.config_maps.keys();
    unneeded.extend(stored.filter(|name| !used.contains(*name)).cloned());
    let released_workloads = released_workloads(validated, observed);
    let signing_secret = validated
        .agent
        .as_ref()
        .map(|_| signing_secret(&identity.name));
    Ok(Prepared {
        config_maps,
        unmounted: roles.unmounted,
        unneeded,
        warnings: roles.warnings,
        workloads,
        released_workloads,
        deletion_policy: validated.deletion_policy,
        agent_files_hash,
        leader_file_hash,
        task_revisions,
        signing_secret,
        moves,
    })
}

/// Returns the boot `ConfigMap` of each workload, as it is after these plans.
///
/// Returns an empty list if any of them is unreadable. The roles' `ConfigMaps` then get the resource's settings,
/// because nothing shows that all workloads keep older ones.
fn boots_after<'a>(
    workloads: &[(WorkloadRef, WorkloadPlan)],
    new_boots: &[ConfigMap],
    observed: &'a ObservedState,
) -> Vec<Cow<'a, Boot>> {
    let boot_of = |(reference, plan): &(WorkloadRef, WorkloadPlan)| {
        let name = match plan {
            WorkloadPlan::Apply { patch, .. } => {
                patch["spec"]["template"]["metadata"]["annotations"][BOOT_CONFIG_MAP].as_str()?
            }
            WorkloadPlan::Skip(_) => observed.live(reference)?.boot()?,
        };
        let stored = &observed.config_maps;
        match new_boots.iter().find(|boot| boot.name_any() == name) {
            Some(new) => Some(Boot::read(new).map(Cow::Owned)),
            None if stored.contains_key(name) => Some(stored.boot(name).map(Cow::Borrowed)),
            None => None,
        }
    };
    workloads
        .iter()
        .filter_map(boot_of)
        .collect::<Option<Vec<_>>>()
        .unwrap_or_default()
}

/// Returns the claimed workloads that the resource no longer lists, or whose owner forbids the injected fields.
fn released_workloads(validated: &ValidatedCluster, observed: &ObservedState) -> Vec<WorkloadRef> {
    let is_released = |reference: &&WorkloadRef| {
        let is_listed = validated
            .workloads
            .iter()
            .any(|workload| workload.reference == **reference);
        let live = observed.live(reference);
        !is_listed || live.is_some_and(LiveWorkload::refuses_injection)
    };
    observed
        .claimed
        .iter()
        .filter(is_released)
        .cloned()
        .collect()
}

/// Applies the requests in the annotations to the agents' current files, which stay in force while the spec is invalid.
/// Returns `None` if nothing changes.
#[must_use]
pub fn build_requests(
    identity: &ClusterRef,
    requests: Requests<'_>,
    observed: &ObservedState,
) -> Option<Prepared> {
    let mut file = observed.agent_file.clone()?;
    file.schedules.iter_mut().for_each(Schedule::clear_requests);
    let requests = requests.apply(
        &mut file.schedules,
        &file.startups,
        Watched {
            schedules: file.guard.is_some(),
            queues: file.queues.is_some(),
        },
        observed.at,
    );
    settle_requests(&mut file, &requests, identity, observed);
    if observed.agent_file.as_ref() == Some(&file) {
        return None;
    }
    agent_file::set_version(&mut file, observed);

    let (text, leader_text) = texts(file).ok()?;
    if text.len() + leader_text.len() > MAX_FILES {
        return None;
    }
    Some(Prepared {
        agent_files_hash: Some(hex(&[text.as_bytes()], 16)),
        config_maps: vec![agent_files_config_map(
            identity,
            (text, leader_text),
            observed,
        )],
        ..Prepared::default()
    })
}

/// Withdraws each permit for a switchover, because no resource is left that could record its commit. Returns `None` if
/// nothing changes.
#[must_use]
pub fn build_withdrawal(identity: &ClusterRef, observed: &ObservedState) -> Option<Prepared> {
    let mut file = observed.agent_file.clone()?;
    for open in &mut file.switchovers.open {
        if let Some(permit) = open.stage.permit() {
            open.stage = Stage::Withdrawing(permit.to_owned());
        }
    }
    if observed.agent_file.as_ref() == Some(&file) {
        return None;
    }

    let texts = texts(file).ok()?;
    Some(Prepared {
        agent_files_hash: Some(hex(&[texts.0.as_bytes(), texts.1.as_bytes()], 16)),
        config_maps: vec![agent_files_config_map(identity, texts, observed)],
        ..Prepared::default()
    })
}

/// Renders `agent.json` and `leader.json`. Small files are indented for people, and large ones are compact.
fn texts(file: AgentFile) -> serde_json::Result<(String, String)> {
    let (file, leader_file) = file.split();
    let text = to_text(&file)?;
    let leader_text = to_text(&leader_file)?;
    if text.len() > MAX_INDENTED {
        return Ok((
            serde_json::to_string(&file)?,
            serde_json::to_string(&leader_file)?,
        ));
    }
    Ok((text, leader_text))
}

fn agent_files_config_map(
    identity: &ClusterRef,
    texts: (String, String),
    observed: &ObservedState,
) -> ConfigMap {
    let data = [(AGENT_FILE.into(), texts.0), (LEADER_FILE.into(), texts.1)];
    let mut map = config_map(identity, agent_config_map(&identity.name), data.into());
    // The sets of masters and the receipts are derived from the previous file. With its resource version, this write
    // fails if the file has changed since it was read.
    map.metadata
        .resource_version
        .clone_from(&observed.agent_file_version);
    map
}

/// Returns the names of the `ConfigMaps` that existing workloads, revisions and pods need.
fn used_config_maps(identity: &ClusterRef, observed: &ObservedState) -> BTreeSet<String> {
    let mut used: BTreeSet<String> = observed
        .revisions
        .iter()
        .filter_map(|revision| revision.boot.clone())
        .collect();
    used.extend(
        observed
            .workloads
            .values()
            .flatten()
            .filter_map(|live| live.boot().map(str::to_owned)),
    );
    // A terminating pod can outlive its revision. Its boot `ConfigMap` names the servers that it still uses.
    used.extend(
        observed
            .pods
            .iter()
            .filter_map(|pod| pod.boot_config_map.clone()),
    );
    // Pods of an older revision may still start, and their agents need the file.
    let has_agent = |name: &String| {
        let Some(config_map) = observed.config_maps.get(name) else {
            return false;
        };
        // If the `ConfigMap` does not list the injected fields, its pods may have an agent.
        InjectedFields::read(config_map).is_none_or(|fields| fields.agent().is_some())
    };
    if used.iter().any(has_agent) {
        used.insert(agent_config_map(&identity.name));
    }
    used
}

fn config_map(identity: &ClusterRef, name: String, data: BTreeMap<String, String>) -> ConfigMap {
    // Reloader must ignore the agents' files, because each rollout changes them. It may watch the files of roles:
    // other workloads can rely on that.
    let has_agent_files = name == agent_config_map(&identity.name);
    ConfigMap {
        metadata: ObjectMeta {
            annotations: has_agent_files
                .then(|| [(RELOADER_IGNORE.to_owned(), "true".to_owned())].into()),
            name: Some(name),
            namespace: Some(identity.namespace.clone()),
            labels: Some(labels(identity)),
            ..ObjectMeta::default()
        },
        data: Some(data),
        ..ConfigMap::default()
    }
}

/// Returns the labels of all objects that the operator creates.
#[must_use]
pub fn labels(identity: &ClusterRef) -> BTreeMap<String, String> {
    BTreeMap::from([
        (MANAGED_BY.to_owned(), FIELD_MANAGER.to_owned()),
        (CLUSTER_LABEL.to_owned(), identity.name.clone()),
    ])
}

#[cfg(test)]
pub(crate) mod tests;
