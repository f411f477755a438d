//! Describes the Redis settings of the pods with one boot `ConfigMap`.
//!
//! A boot `ConfigMap` is immutable, and each revision has its own. So it tells which servers a pod uses, however often
//! the resource has been edited since the pod started.

use std::collections::BTreeMap;

use cabloy_crds::resource::redis::Role;
use cabloy_model::{
    enums::Framework,
    files::{
        agent_config::{BootFile, commands::CommandsFile},
        format::{self, Format},
    },
    names::{APP_CONFIG_DIR, BOOT_FILE, COMMANDS_FILE, DEFAULT_CONNECTION, REDLOCK_ROLE},
    object_names::CLUSTER_LABEL,
    redis_client::{RedisClient, RoleFile},
    redis_edit::{RoleConnection, named_paths},
    switchover::NamedClients,
};
use k8s_openapi::api::core::v1::ConfigMap;
use serde::de::DeserializeOwned;

use crate::{
    injected_fields::InjectedFields,
    named_clients::named_clients,
    validate::{ResolvedRole, ValidatedCluster},
};

/// Parsed boot `ConfigMap`.
#[derive(Clone, Debug)]
pub(crate) struct Boot {
    /// `boot.json`, with the paths that its Secrets have in the pod.
    pub file: BootFile,
    /// Servers of the roles, with the paths that name their Secrets.
    pub connections: Vec<RoleConnection>,
    /// Clients that the framework makes of the roles, without `queue`.
    pub clients: NamedClients,
    /// The path that names each Secret, by its path in the pod.
    pub paths: BTreeMap<String, String>,
    /// Whether a deleted resource has left it in a workload.
    pub is_left_over: bool,
    role_files: BTreeMap<String, RoleFile>,
}

impl Boot {
    /// Returns `None` if the `ConfigMap` has no readable `boot.json`.
    pub(crate) fn read(map: &ConfigMap) -> Option<Self> {
        let file: BootFile = read_file(map, BOOT_FILE)?;
        let fields = InjectedFields::read(map);
        // Unlike the labels of the `ConfigMap`, its data cannot be edited.
        let is_left_over = fields
            .as_ref()
            .is_some_and(|fields| fields.0["metadata"]["labels"][CLUSTER_LABEL].is_null());
        let paths = fields.map_or_default(|fields| named_paths(&fields.0));

        let mut connections = Vec::new();
        let mut role_files = BTreeMap::new();
        for role in &file.roles {
            let Some(servers) = read_file::<RoleFile>(map, &format!("{role}.json")) else {
                continue;
            };
            connections.extend(servers.clients().iter().map(|client| RoleConnection {
                role: role.clone(),
                client: client.with_paths(&paths),
            }));
            role_files.insert(role.clone(), servers);
        }
        let clients = match &file.borrowing {
            Some(borrowing) => borrowing.clients.clone(),
            None => named_clients(&file, &connections),
        };
        Some(Self {
            file,
            connections,
            clients,
            paths,
            is_left_over,
            role_files,
        })
    }

    /// Returns the settings of new pods, without the parts that depend on the state of the cluster.
    pub(crate) fn wanted(validated: &ValidatedCluster) -> Self {
        let file = boot_file(validated);
        let connections = validated.connections();
        let roles = &validated.roles;
        Self {
            clients: named_clients(&file, &connections),
            file,
            connections,
            paths: roles.iter().flat_map(ResolvedRole::named_paths).collect(),
            is_left_over: false,
            role_files: roles
                .iter()
                .map(|role| (role.name.clone(), role.file.clone()))
                .collect(),
        }
    }

    /// Returns whether the processes of the pods take part in switchovers.
    pub(crate) fn can_borrow(&self) -> bool {
        self.file.borrowing.is_some()
    }

    /// Returns the first server of a role, if the pods have that role.
    pub(crate) fn role(&self, role: &str) -> Option<&RedisClient> {
        let connection = self.connections.iter().find(|listed| listed.role == role);
        connection.map(|connection| &connection.client)
    }

    /// Returns the file of a role. The name of a `ConfigMap` has lost its upper-case letters, so they do not count.
    pub(crate) fn role_file(&self, role: &str) -> Option<&RoleFile> {
        let listed = self
            .file
            .roles
            .iter()
            .find(|listed| listed.eq_ignore_ascii_case(role))?;
        self.role_files.get(listed)
    }
}

/// Returns the commands in a stored boot `ConfigMap`.
pub(crate) fn stored_commands(boot: &ConfigMap) -> Option<CommandsFile> {
    serde_json::from_str(boot.data.as_ref()?.get(COMMANDS_FILE)?).ok()
}

fn read_file<T: DeserializeOwned>(map: &ConfigMap, name: &str) -> Option<T> {
    format::read(map.data.as_ref()?.get(name)?).ok()
}

/// Returns the server that does the work of a role. A missing role falls back to `default`, except in `CabloyJS` 4.
pub(crate) fn server_for_role<'a>(
    connections: &'a [RoleConnection],
    role: &str,
    framework: Framework,
) -> Option<&'a RedisClient> {
    let named = |role: &str| {
        connections
            .iter()
            .find(|connection| connection.role == role)
    };
    let connection = match framework {
        Framework::Cabloy4 => named(role),
        Framework::Vona | Framework::Generic => named(role).or_else(|| named(DEFAULT_CONNECTION)),
    };
    connection.map(|connection| &connection.client)
}

fn boot_file(validated: &ValidatedCluster) -> BootFile {
    BootFile {
        format: Format,
        app: validated.app.name.clone(),
        framework: validated.app.framework,
        roles: validated
            .roles
            .iter()
            .map(|role| role.name.clone())
            .collect(),
        config_from: (0..validated.config_from.len())
            .map(|index| format!("{APP_CONFIG_DIR}/{index}"))
            .collect(),
        config_merge: validated.config_merge,
        repeats_failed_startups: validated.app.framework == Framework::Cabloy4
            && validated.guard.is_some(),
        adoption: None,
        default_role: default_role(validated),
        takes_over: validated
            .schedules
            .iter()
            .filter_map(|schedule| schedule.takes_over.clone())
            .collect(),
        fixed_prefixes: None,
        borrowing: None,
    }
}

/// Returns a role of `CabloyJS` 4 that uses the connection `default` without changes.
fn default_role(validated: &ValidatedCluster) -> Option<String> {
    if validated.app.framework != Framework::Cabloy4 {
        return None;
    }

    let sets_only_move = |role: &Role| {
        let plain = Role {
            data_move: role.data_move,
            ..Role::default()
        };
        *role == plain
    };
    let written = &validated.spec.redis.roles;
    let is_plain =
        |name: &&String| *name != REDLOCK_ROLE && written.get(*name).is_none_or(sets_only_move);
    validated
        .roles
        .iter()
        .map(|role| &role.name)
        .find(is_plain)
        .cloned()
}

/// Returns whether apps of this framework read their configuration through the preload script.
pub(crate) fn has_preload(framework: Framework) -> bool {
    match framework {
        Framework::Cabloy4 | Framework::Vona => true,
        Framework::Generic => false,
    }
}
