//! Reads from a boot `ConfigMap` which Redis servers its pods use.

use cabloy_model::{
    enums::Framework,
    files::{agent_config::BootFile, format},
    names::{BOOT_FILE, DEFAULT_CONNECTION},
    redis_client::{RedisClient, RoleFile},
    redis_edit::{RoleConnection, named_paths},
    switchover::NamedClients,
};
use k8s_openapi::api::core::v1::ConfigMap;
use serde::de::DeserializeOwned;

use crate::{injected_fields::InjectedFields, named_clients::named_clients};

/// Redis clients of the pods with one boot `ConfigMap`.
#[derive(Clone, Debug)]
pub(crate) struct BootClients {
    pub clients: NamedClients,
    /// Whether their processes take part in switchovers.
    pub can_borrow: bool,
    /// Whether any of the pods has ever been ready.
    pub was_ready: bool,
}

impl BootClients {
    pub(crate) fn read(boot: &ConfigMap, was_ready: bool) -> Option<Self> {
        let mut settings = boot_file(boot)?;
        let borrowing = settings.borrowing.take();
        Some(Self {
            can_borrow: borrowing.is_some(),
            clients: match borrowing {
                Some(borrowing) => borrowing.clients,
                None => named_clients(&settings, &connections(boot)),
            },
            was_ready,
        })
    }
}

/// Returns the clients as the preload reads them, or `None` if the pods cannot borrow a server.
pub(crate) fn borrowing_clients(boot: &ConfigMap) -> Option<NamedClients> {
    Some(boot_file(boot)?.borrowing?.clients)
}

pub(crate) fn boot_file(boot: &ConfigMap) -> Option<BootFile> {
    file(boot, BOOT_FILE)
}

/// Returns the file of a role. The name of a `ConfigMap` has lost its upper-case letters, so they do not count.
pub(crate) fn role_file(boot: &ConfigMap, role: &str) -> Option<RoleFile> {
    let mut roles = boot_file(boot)?.roles.into_iter();
    let listed = roles.find(|listed| listed.eq_ignore_ascii_case(role))?;
    file(boot, &format!("{listed}.json"))
}

fn file<T: DeserializeOwned>(boot: &ConfigMap, name: &str) -> Option<T> {
    format::read(boot.data.as_ref()?.get(name)?).ok()
}

pub(crate) fn connections(boot: &ConfigMap) -> Vec<RoleConnection> {
    let paths = InjectedFields::read(boot).map_or_default(|fields| named_paths(&fields.0));
    let mut connections = Vec::new();
    for role in boot_file(boot).into_iter().flat_map(|listed| listed.roles) {
        let servers: Option<RoleFile> = file(boot, &format!("{role}.json"));
        connections.extend(servers.iter().flat_map(RoleFile::clients).map(|client| {
            RoleConnection {
                role: role.clone(),
                client: client.with_paths(&paths),
            }
        }));
    }
    connections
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
