//! Finds the edits for which there can be no switchover.
//!
//! A switchover overwrites keys on the new server. That is safe only if no process uses these keys there before the
//! commit. If that is not certain, each pod uses its own server from its start, and no key is removed.

use std::collections::BTreeMap;

use cabloy_model::{
    enums::Framework,
    framework_keys::bull_prefix,
    names::{KEY_PREFIX, QUEUE_ROLE, REDLOCK_ROLE},
    redis_client::RedisClient,
    redis_edit::RoleConnection,
    switchover::SwitchedClient,
};

use super::{Planner, Register, SwitchoverReports, registers};
use crate::{boot::server_for_role, redis_edit::placement::switches_role};

/// Reason why an edit gets no switchover.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Obstacle {
    /// The app has no preload.
    #[error("a generic app connects to Redis by itself")]
    GenericApp,
    /// The resource disables the agents.
    #[error("pods have no agent")]
    NoAgents,
    /// Some pods cannot borrow the active server, and have another one of their own.
    #[error("some pods cannot switch with the others, and use another server")]
    PodsCannotBorrow,
    /// Another resource has pods that would not switch at the same time.
    #[error("app.sharedWith names other resources, whose pods do not switch with these")]
    SharedKeys,
    /// The election's masters switch one by one, so each new master must replace exactly one old master.
    #[error("the number of masters changes, or a master that stays changes its position")]
    OtherMasters,
    /// Emptying the prefix would remove keys that are in use.
    #[error("role {0} has keys with the same prefix on the new server")]
    SharedPrefix(String),
    /// The pods do not agree on a server, or have never been ready.
    #[error("no pod has been ready, or an earlier edit has not ended")]
    NoActiveServer,
    /// The image has configured the client until now.
    #[error("the resource has not named its server before")]
    NewRole,
    /// The edit changes the client's `keyPrefix`, and a copy does not rename keys.
    #[error("its keyPrefix changes")]
    OtherPrefix,
    /// The old server is full or read-only, or new pods cannot log in there.
    #[error("{0}")]
    OldServerRefuses(String),
    /// An agent has found that processes cannot borrow.
    #[error("{0}")]
    Reported(String),
}

impl Planner<'_> {
    /// Returns the clients whose active server must be given up.
    pub(super) fn obstacles(&self) -> BTreeMap<String, Obstacle> {
        let active = &self.next.state.active;
        if let Some(obstacle) = self.obstacle_of_app() {
            return active
                .keys()
                .map(|name| (name.clone(), obstacle.clone()))
                .collect();
        }

        let mut obstacles = BTreeMap::new();
        let is_master = |name: &&String| {
            self.boots
                .iter()
                .map(|used| &used.boot.clients)
                .chain([self.wanted])
                .filter_map(|all| all.get(*name))
                .any(|client| client.role == REDLOCK_ROLE)
        };
        let masters: Vec<_> = active.keys().filter(is_master).collect();
        for register in self.wanted_registers() {
            if let Some(obstacle) = self.obstacle_of(&register) {
                obstacles.extend(
                    register
                        .names
                        .into_iter()
                        .map(|name| (name, obstacle.clone())),
                );
            }
        }
        // If only some masters switched, one could borrow a server that another one uses, and vote twice.
        let has_other_count = masters.len() != self.wanted.keys().filter(is_master).count();
        let of_master = masters
            .iter()
            .find_map(|name| obstacles.get(*name))
            .cloned();
        if let Some(obstacle) = of_master.or(has_other_count.then_some(Obstacle::OtherMasters)) {
            obstacles.extend(
                masters
                    .into_iter()
                    .cloned()
                    .map(|name| (name, obstacle.clone())),
            );
        }

        // A process stops borrowing for all clients of a register at once. So they are given up together.
        let app = &self.validated.app.name;
        let borrowing = self.boots.iter().filter(|used| used.boot.can_borrow());
        let joined: Vec<_> = borrowing
            .flat_map(|used| registers(app, &used.boot.clients, active))
            .collect();
        // Registers of different pods can share clients, so an obstacle spreads from one to the next. Each pass reaches
        // at least one more register, so one pass for each register is enough.
        for _ in &joined {
            for register in &joined {
                let Some(obstacle) = register
                    .names
                    .iter()
                    .find_map(|name| obstacles.get(name))
                    .cloned()
                else {
                    continue;
                };
                for name in &register.names {
                    let known = obstacles.entry(name.clone());
                    known.or_insert_with(|| obstacle.clone());
                }
            }
        }
        obstacles
    }

    fn obstacle_of_app(&self) -> Option<Obstacle> {
        let validated = self.validated;
        if validated.app.framework == Framework::Generic {
            Some(Obstacle::GenericApp)
        } else if validated.agent.is_none() {
            Some(Obstacle::NoAgents)
        } else if !validated.spec.app.shared_with.is_empty() {
            Some(Obstacle::SharedKeys)
        } else {
            None
        }
    }

    fn obstacle_of(&self, register: &Register) -> Option<Obstacle> {
        // Pods that cannot borrow use their own server. That is fine if it is the active one.
        if self
            .boots
            .iter()
            .filter(|used| !used.boot.can_borrow())
            .flat_map(|used| &used.boot.clients)
            .any(|(name, client)| {
                register.names.contains(name) && client.location.server != register.from.server
            })
        {
            return Some(Obstacle::PodsCannotBorrow);
        }

        let clients = self.switched_clients(register);
        if let Some(role) = self.role_with_same_prefix(register, &clients) {
            return Some(if role == REDLOCK_ROLE {
                Obstacle::OtherMasters
            } else {
                Obstacle::SharedPrefix(role)
            });
        }

        let refusals = &self.validated.redis_edit.refusals;
        if let Some(reason) = refusals.get(&register.from.id) {
            return Some(Obstacle::OldServerRefuses(reason.clone()));
        }

        let open = self
            .next
            .state
            .open
            .iter()
            .find(|open| register.is_of(open))?;
        let reports = SwitchoverReports::of(self.observed, open);
        match reports.old_server_refusal() {
            Some(reason) => Some(Obstacle::OldServerRefuses(reason)),
            None => Some(Obstacle::Reported(reports.obstacle()?.to_owned())),
        }
    }

    /// Returns a role outside the register whose keys on the new server the switchover would remove.
    fn role_with_same_prefix(
        &self,
        register: &Register,
        clients: &[SwitchedClient],
    ) -> Option<String> {
        let new_server = &register.to.server;
        let mut in_use = Vec::new();
        for (name, client) in self.wanted {
            let active = self.next.state.active.get(name);
            let is_there = client.location.server == *new_server
                || active.is_some_and(|active| active.location.server == *new_server);
            if is_there && !register.names.contains(name) {
                let prefix = client.prefix.clone();
                in_use.extend(prefix.map(|prefix| (client.role.as_str(), prefix)));
            }
        }
        let connections = self.validated.connections();
        let app = &self.validated.app;
        for (role, prefix) in [
            (QUEUE_ROLE, bull_prefix(&app.name)),
            (REDLOCK_ROLE, KEY_PREFIX.to_owned()),
        ] {
            if servers(&connections, role, app.framework).contains(new_server) {
                in_use.push((role, prefix));
            }
        }

        let is_removed = |prefix: &String| {
            let mut removed = clients
                .iter()
                .flat_map(|client| client.copied.iter().chain(&client.emptied));
            removed.any(|removed| removed.starts_with(prefix) || prefix.starts_with(removed))
        };
        let (role, _) = in_use.iter().find(|(_, prefix)| is_removed(prefix))?;
        Some((*role).to_owned())
    }

    /// Returns the roles for which old and new pods use different keys.
    pub(super) fn inexact_roles(
        &self,
        obstacles: &BTreeMap<String, Obstacle>,
    ) -> BTreeMap<String, Obstacle> {
        let framework = self.validated.app.framework;
        let wanted = self.validated.connections();
        let used = self.observed.used_boots().into_keys();
        let used = self.observed.connections(used);

        let mut inexact = BTreeMap::new();
        for (name, client) in self.wanted {
            for ready in self.boots.iter().filter(|used| used.was_ready) {
                let obstacle = match ready.boot.clients.get(name) {
                    None if *name == client.role => Obstacle::NewRole,
                    Some(before) if before.prefix != client.prefix => Obstacle::OtherPrefix,
                    None | Some(_) => continue,
                };
                inexact.insert(client.role.clone(), obstacle);
            }
        }

        for role in self.validated.roles.iter().map(|role| &role.name) {
            let is_edited = used.values().any(|connections| {
                let before = servers(connections, role, framework);
                !before.is_empty() && before != servers(&wanted, role, framework)
            });
            let mut new_servers = servers(&wanted, role, framework).into_iter();
            let has_switchover = self.next.state.active.contains_key(role)
                || new_servers.any(|to| switches_role(&self.next.state, role, &to));
            if role == QUEUE_ROLE || !is_edited || (has_switchover && !obstacles.contains_key(role))
            {
                continue;
            }
            let obstacle = self
                .obstacle_of_app()
                .or_else(|| obstacles.get(role).cloned());
            inexact.insert(role.clone(), obstacle.unwrap_or(Obstacle::NoActiveServer));
        }
        inexact
    }
}

/// Returns the servers that do the work of a role, sorted.
fn servers(connections: &[RoleConnection], role: &str, framework: Framework) -> Vec<String> {
    let listed = connections.iter().filter(|listed| listed.role == role);
    let clients =
        listed
            .map(|listed| &listed.client)
            .chain(server_for_role(connections, role, framework));
    let mut servers: Vec<_> = clients.map(RedisClient::server).collect();
    servers.sort();
    servers.dedup();
    servers
}
