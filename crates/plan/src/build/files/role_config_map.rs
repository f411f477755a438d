//! Renders the `ConfigMaps` of the roles.
//!
//! A manifest may take its variables from them, and kubelet reads those whenever a container starts. So they change
//! only together with the pods, and lose nothing that a manifest names.

use std::borrow::Cow;

use cabloy_model::{
    enums::Framework,
    files::{agent_config::to_text, format},
    names::{CLIENT_FILE, DEFAULT_CONNECTION},
    object_names::role_config_map,
    redis_client::{RedisClient, RoleFile},
};
use k8s_openapi::api::core::v1::ConfigMap;

use crate::{
    boot::Boot,
    build::{BuildError, config_map},
    error::ValidationError,
    flat_keys::{FLAT_KEYS, flat_keys},
    observed::ObservedState,
    validate::{ResolvedRole, ValidatedCluster},
    workload::{LiveWorkload, WorkloadRef},
};

/// `ConfigMaps` of all roles.
#[derive(Default)]
pub(crate) struct RoleConfigMaps {
    pub maps: Vec<ConfigMap>,
    /// `client.json` of each role that agents read.
    pub agent_files: Vec<(String, String)>,
    /// Names of the `ConfigMaps` that no agent reads.
    pub unmounted: Vec<String>,
    /// Names of the `ConfigMaps` whose role is removed, and that no workload of the resource needs.
    pub unneeded: Vec<String>,
    pub warnings: Vec<String>,
}

/// Renders the `ConfigMaps` of all roles. `boots` are the boot `ConfigMaps` that the workloads have after this step.
pub(crate) fn render(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    boots: &[Cow<'_, Boot>],
) -> Result<RoleConfigMaps, BuildError> {
    let name_of = |role: &str| role_config_map(&validated.identity.name, role);
    let mut rendered = RoleConfigMaps::default();
    for role in validated.all_roles() {
        let name = name_of(&role.name);
        let file = file_of_pods(validated, boots, &role.name, role);
        rendered.add(validated, observed, &name, &file)?;
        if validated.role(&role.name).is_some() {
            rendered
                .agent_files
                .push((role.name.clone(), to_text(&file)?));
        } else {
            rendered.unmounted.push(name);
        }
    }

    for (name, stored) in &*observed.config_maps {
        let is_listed = validated
            .all_roles()
            .any(|role| name_of(&role.name) == *name);
        let (Some(role), Some(stored)) = (name.strip_prefix(&name_of("")), stored_file(stored))
        else {
            continue;
        };
        if is_listed {
            continue;
        }
        // A removed role uses the server of role `default`. Without that role its server is unknown, so keep the stored
        // file.
        let file = match validated.role(DEFAULT_CONNECTION) {
            Some(default) => file_of_pods(validated, boots, role, default),
            None => stored,
        };
        rendered.add(validated, observed, name, &file)?;
        rendered.unmounted.push(name.clone());
        if !may_be_read(observed, name) {
            rendered.unneeded.push(name.clone());
        }
    }
    Ok(rendered)
}

/// Checks that an edit removes no key that a workload reads from a role's `ConfigMap`. This runs before the test of the
/// edit, so that agents do not test an edit that will be refused.
///
/// # Errors
///
/// A listed workload needs a key that the edit would drop.
pub fn check_named_keys(
    wanted: &ValidatedCluster,
    observed: &ObservedState,
) -> Result<(), BuildError> {
    render(wanted, observed, &[]).map(drop)
}

impl RoleConfigMaps {
    fn add(
        &mut self,
        validated: &ValidatedCluster,
        observed: &ObservedState,
        name: &str,
        file: &RoleFile,
    ) -> Result<(), BuildError> {
        let mut data = flat_keys(file);
        let stored = observed.config_maps.get(name);
        for (workload, key) in required_keys(validated, observed, name) {
            let value = stored.and_then(|stored| stored.data.as_ref()?.get(key));
            let Some(value) = value.filter(|_| !flat_keys(file).contains_key(key)) else {
                continue;
            };
            // Releases before 0.7.0 wrote `db` also where a Secret decides it.
            let is_guess = stored.and_then(stored_file).is_some_and(|before| {
                !flat_keys(&before).contains_key(key) && servers(&before) == servers(file)
            });
            if !is_guess {
                return Err(BuildError::Refused(dropped_key(workload, name, key)));
            }
            data.insert(key.to_owned(), value.clone());
            self.warnings.push(format!(
                "{workload} reads key {key} of ConfigMap {name}, whose value {value} may be wrong, \
                 because a URL in the Secret can name another database: let it read that Secret, \
                 or write the number into its manifest"
            ));
        }
        data.insert(CLIENT_FILE.to_owned(), to_text(file)?);
        let map = config_map(&validated.identity, name.to_owned(), data);
        self.maps.push(map);
        Ok(())
    }
}

fn dropped_key(workload: &WorkloadRef, name: &str, key: &str) -> ValidationError {
    ValidationError::invalid(
        "redis",
        format!(
            "the edit is not applied, because ConfigMap {name} would lose its key {key}, and no \
             pod of {workload} could start: first remove that key from its manifest, or revert \
             the edit"
        ),
    )
}

/// Returns the content of a role's `ConfigMap`: the resource's settings, unless all workloads keep older ones, as with
/// `onRedisChange: Manual`.
///
/// As soon as one workload gets the new settings, the `ConfigMap` must have them too. Its pods restart now, and nothing
/// would restart them again if the `ConfigMap` changed later.
fn file_of_pods(
    validated: &ValidatedCluster,
    boots: &[Cow<'_, Boot>],
    role: &str,
    wanted: &ResolvedRole,
) -> RoleFile {
    let of_boot = |boot: &Cow<'_, Boot>| {
        let own = boot.role_file(role).cloned();
        match validated.app.framework {
            Framework::Cabloy4 => own,
            Framework::Vona | Framework::Generic => {
                own.or_else(|| boot.role_file(DEFAULT_CONNECTION).cloned())
            }
        }
    };
    let files: Vec<_> = boots.iter().map(of_boot).collect();
    let is_awaited = |file: &Option<RoleFile>| {
        file.as_ref().is_some_and(|file| {
            *file != wanted.file
                && std::mem::discriminant(file) == std::mem::discriminant(&wanted.file)
        })
    };
    match files.first() {
        Some(Some(kept)) if files.iter().all(is_awaited) => kept.clone(),
        Some(_) | None => wanted.file.clone(),
    }
}

/// Returns whether a workload names the `ConfigMap`, or is missing. A restore from a backup creates workloads last.
fn may_be_read(observed: &ObservedState, name: &str) -> bool {
    let mut workloads = observed.workloads.values();
    workloads.any(|live| live.as_ref().is_none_or(|live| live.names_config_map(name)))
}

/// Returns the flat keys without which the pods of a listed workload do not start.
fn required_keys<'a>(
    validated: &'a ValidatedCluster,
    observed: &'a ObservedState,
    name: &str,
) -> Vec<(&'a WorkloadRef, &'a str)> {
    let mut required = Vec::new();
    for workload in validated.workloads.iter().map(|listed| &listed.reference) {
        let refs = observed.live(workload).map(LiveWorkload::config_map_refs);
        let keys = refs
            .into_iter()
            .flatten()
            .filter(|reference| reference.name == name && !reference.is_optional)
            .filter_map(|reference| reference.key)
            .filter(|key| FLAT_KEYS.contains(key));
        required.extend(keys.map(|key| (workload, key)));
    }
    required.sort();
    required.dedup();
    required
}

fn stored_file(map: &ConfigMap) -> Option<RoleFile> {
    format::read(map.data.as_ref()?.get(CLIENT_FILE)?).ok()
}

fn servers(file: &RoleFile) -> Vec<String> {
    file.clients().iter().map(RedisClient::server).collect()
}
