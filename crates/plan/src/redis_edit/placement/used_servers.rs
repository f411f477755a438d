//! Finds the servers that the pods use for a client.
//!
//! A pod's boot `ConfigMap` names the server of each role. So each reconcile finds an edit, even if the operator was
//! down or somebody has edited the role again.

use cabloy_model::{
    enums::Framework,
    redis_client::RedisClient,
    redis_edit::{Blocks, ConnectionCheck, RoleConnection},
    role_contents::SUMMER_ROLE,
};

use crate::{
    boot::server_for_role,
    observed::{ObservedState, UsedBoot},
    validate::ValidatedCluster,
};

/// Redis server that pods use for a client.
#[derive(Clone, Debug)]
pub(crate) struct UsedServer {
    pub client: RedisClient,
    /// Whether any of these pods has ever been ready.
    pub was_ready: bool,
    /// Whether an edit has introduced this server, and no agent has connected to it yet.
    pub is_unverified: bool,
    /// Names of the boot `ConfigMaps` of these pods.
    pub boots: Vec<String>,
}

impl UsedServer {
    /// Returns the old server of a switchover that was given up. No pod's boot `ConfigMap` may name that server any
    /// more, but new pods have borrowed it, so it has the data.
    pub(super) fn borrowed(client: &RedisClient) -> Self {
        Self {
            client: client.clone(),
            was_ready: true,
            is_unverified: false,
            boots: Vec::new(),
        }
    }
}

/// Servers of the pods that exist or will be created.
pub(crate) struct PodServers<'a> {
    framework: Framework,
    unverified: &'a [ConnectionCheck],
    boots: Vec<BootServers>,
}

/// Servers of the pods with one boot `ConfigMap`.
struct BootServers {
    name: String,
    connections: Vec<RoleConnection>,
    /// Whether any of these pods has ever been ready.
    was_ready: bool,
}

impl<'a> PodServers<'a> {
    pub(crate) fn of(validated: &'a ValidatedCluster, observed: &ObservedState) -> Self {
        let mut boots = Vec::new();
        for UsedBoot {
            name,
            boot,
            was_ready,
        } in observed.used_settings()
        {
            let mut connections = boot.connections.clone();
            // Unless the resource lists `summer`, CabloyJS 4 has it on the server of this role.
            if boot.role(SUMMER_ROLE).is_none()
                && let Some(default_role) = &boot.file.default_role
                && let Some(default) = boot.role(default_role)
            {
                connections.push(RoleConnection {
                    role: SUMMER_ROLE.to_owned(),
                    client: default.clone(),
                });
            }
            boots.push(BootServers {
                name: name.to_owned(),
                connections,
                was_ready,
            });
        }
        Self {
            framework: validated.app.framework,
            unverified: &validated.redis_edit.unverified,
            boots,
        }
    }

    /// Returns the roles of the pods, some of them more than once.
    pub(super) fn roles(&self) -> impl Iterator<Item = &String> {
        self.boots
            .iter()
            .flat_map(|boot| &boot.connections)
            .map(|connection| &connection.role)
    }

    /// Returns the servers that pods have for a client. Leaves out an unverified connection that keeps its pods
    /// unready.
    pub(crate) fn of_client(&self, name: &str) -> Vec<UsedServer> {
        let mut used: Vec<UsedServer> = Vec::new();
        for BootServers {
            name: boot,
            connections,
            was_ready,
        } in &self.boots
        {
            let Some(client) = server_for_role(connections, name, self.framework) else {
                continue;
            };
            let unverified = self.unverified.iter().find(|entry| {
                entry.connection.client == *client && connections.contains(&entry.connection)
            });
            if unverified.is_some_and(|entry| entry.blocks == Blocks::Pods) {
                continue;
            }

            match used
                .iter_mut()
                .find(|known| known.client.server() == client.server())
            {
                Some(known) => {
                    known.was_ready |= was_ready;
                    known.is_unverified &= unverified.is_some();
                    known.boots.push(boot.clone());
                }
                None => used.push(UsedServer {
                    client: client.clone(),
                    was_ready: *was_ready,
                    is_unverified: unverified.is_some(),
                    boots: vec![boot.clone()],
                }),
            }
        }
        used
    }
}
