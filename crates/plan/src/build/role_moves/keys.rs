//! Finds the keys that an edit of a role copies or empties on the new server.
//!
//! A move of keys does what a switchover would have done, as far as a prefix is known. It leaves out locks and the
//! counters of limiters, because a copy that lags behind would block the app. The test of an edit asks for the same
//! prefixes. In a generic app, a role without `keyPrefix` has the empty prefix: all keys that belong to nothing else.

use cabloy_crds::resource::redis::DataMove;
use cabloy_model::{
    enums::Framework,
    framework_keys::usual_prefix,
    names::{DEFAULT_CONNECTION, KEY_PREFIX},
    redis_client::RedisClient,
    redis_edit::{EditTest, IncomingKeys, KeySearch, RoleConnection},
    role_contents::{RoleContents, SUMMER_ROLE},
    role_move::{MovedData, Ownership, RoleMove},
    switchover::{NamedClient, SwitchoverState},
};

use super::{Boots, UsedServer, boots, generic, used_servers};
use crate::{
    boot::Boot,
    build::{Switchovers, client_keys::switched_client},
    observed::ObservedState,
    validate::{RoleData, ValidatedCluster},
};

/// Keys of one client of the app.
struct ClientKeys {
    name: String,
    role: String,
    /// Server in the resource.
    to: RedisClient,
    prefix: String,
    is_copied: bool,
    is_emptied: bool,
    /// Field `move` of its role.
    written: Option<DataMove>,
    /// Servers that have these keys, or that pods will use for them.
    used: Vec<UsedServer>,
}

impl ClientKeys {
    fn comes_from(&self, server: &str) -> bool {
        self.used.iter().any(|used| used.client.server() == server)
    }

    fn is_changed(&self) -> bool {
        self.is_copied || self.is_emptied
    }
}

/// Keys of all clients whose prefix is known.
pub(super) struct AppKeys<'a> {
    validated: &'a ValidatedCluster,
    clients: Vec<ClientKeys>,
}

impl<'a> AppKeys<'a> {
    pub(super) fn new(
        validated: &'a ValidatedCluster,
        observed: &ObservedState,
        boots: &Boots,
    ) -> Self {
        let named = if validated.app.framework == Framework::Generic {
            generic::clients(validated, observed, boots)
        } else {
            Boot::wanted(validated).clients
        };
        let clients = named
            .iter()
            .filter_map(|(name, client)| client_keys(validated, observed, boots, name, client))
            .collect();
        Self { validated, clients }
    }

    /// Leaves the clients that have a switchover to it, and adds the servers that given up ones have borrowed.
    pub(super) fn without_switchovers(mut self, switchovers: &Switchovers) -> Self {
        for client in &mut self.clients {
            if switchovers.state.active.contains_key(&client.name)
                || switchovers.has_role(&client.role, &client.to.server())
            {
                client.is_copied = false;
                client.is_emptied = false;
            }
            let borrowed = switchovers.given_up.get(&client.name);
            client.used.extend(borrowed.map(UsedServer::borrowed));
        }
        self
    }

    /// Returns each role with keys that may move, its server, and the servers in use. [`Self::describe`] adds the keys.
    pub(super) fn roles(&self) -> Vec<(RoleData, RedisClient, Vec<UsedServer>)> {
        let mut roles: Vec<(RoleData, RedisClient, Vec<UsedServer>)> = Vec::new();
        for client in self.clients.iter().filter(|client| client.is_changed()) {
            let used = client.used.clone();
            if let Some((.., known)) = roles.iter_mut().find(|(data, ..)| data.role == client.role)
            {
                known.extend(used);
            } else {
                let data = RoleData {
                    role: client.role.clone(),
                    data: MovedData::keys(&[]),
                    ownership: Ownership::Declared,
                };
                roles.push((data, client.to.clone(), used));
            }
        }
        roles
    }

    /// Writes into a move which keys it copies and empties. It keeps them when no pod names its old server any more.
    pub(super) fn describe(&self, open: &mut RoleMove) {
        let from = open.from.server();
        let is_new = open.prefixes().is_empty();
        if is_new {
            let mut copied = Vec::new();
            for client in &self.clients {
                if client.role != open.role || !client.comes_from(&from) {
                    continue;
                }
                if client.is_copied {
                    copied.push(client.prefix.clone());
                }
                if client.is_emptied {
                    open.emptied.push(client.prefix.clone());
                }
            }
            open.data = MovedData::keys(&copied);
        }

        // A process may report only after the edit that a client has its keys elsewhere.
        for client in &self.clients {
            if client.role == open.role && self.validated.adopted.stays(&client.name) {
                let mut copied = open.copied_prefixes();
                copied.retain(|prefix| *prefix != client.prefix);
                open.data = MovedData::keys(&copied);
                open.emptied.retain(|prefix| *prefix != client.prefix);
            }
        }

        let mut of_role = self
            .clients
            .iter()
            .filter(|client| client.role == open.role);
        open.is_optional = !of_role.any(|client| client.written == Some(DataMove::Copy));
        let to = open.to.server();
        let is_shared = |cache: &String| {
            let others = self.clients.iter().filter(|other| !other.is_emptied);
            others
                .filter(|other| other.to.server() == to && !other.prefix.is_empty())
                .filter(|other| other.role != open.role || other.prefix != *cache)
                .map(|other| other.prefix.clone())
                .chain(self.reserved_prefixes())
                .any(|other| overlap(cache, &other))
        };
        open.emptied.retain(|cache| !is_shared(cache));
        let mut others = self.other_prefixes(&open.role, &open.prefixes(), &from, &to);
        // After the rollout, a role that has come along looks like one that was there before.
        others.retain(|other| is_new || !other.is_empty() || open.other_prefixes.contains(other));
        open.other_prefixes = others;
    }

    /// Returns the prefixes of other data within `prefixes`, and those around them that the server `to` has already.
    fn other_prefixes(&self, role: &str, prefixes: &[String], from: &str, to: &str) -> Vec<String> {
        let is_within = |other: &str| {
            let mut own = prefixes.iter();
            own.any(|own| other.starts_with(own) && other != own)
        };
        let overlaps = |other: &str| prefixes.iter().any(|own| overlap(own, other));
        let of_clients = self
            .clients
            .iter()
            .filter(|other| other.role != role)
            // A role without a prefix has no claim to the keys of one that has a prefix.
            .filter(|other| !other.prefix.is_empty() || prefixes.contains(&other.prefix))
            .filter(|other| {
                let is_there = other.to.server() == to && !other.comes_from(from);
                is_within(&other.prefix) || (is_there && overlaps(&other.prefix))
            })
            .map(|other| other.prefix.clone());
        let reserved = self.reserved_prefixes().filter(|other| overlaps(other));
        let mut others: Vec<_> = of_clients.chain(reserved).collect();
        others.dedup();
        others
    }

    /// Returns the prefixes of the jobs and of the election. Both have their own way to move.
    fn reserved_prefixes(&self) -> impl Iterator<Item = String> {
        let queues = self.validated.queue_prefix().map(|prefix| prefix + ":");
        queues.into_iter().chain([KEY_PREFIX.to_owned()])
    }
}

/// Returns the keys and jobs that an edit brings to the server of a connection, for its test.
pub(crate) fn incoming_keys(
    wanted: &ValidatedCluster,
    observed: &ObservedState,
    connection: &RoleConnection,
    test: &EditTest,
) -> Vec<IncomingKeys> {
    let boots = boots(observed);
    let to = connection.client.server();
    let no_state = SwitchoverState::default();
    let file = observed.agent_file.as_ref();
    let active = &file.map_or(&no_state, |file| &file.switchovers).active;
    // A client that is there already needs no proof.
    let source = |used: &[UsedServer]| {
        let ready = || used.iter().filter(|used| used.was_ready);
        let is_there = ready().any(|used| used.client.server() == to);
        let first = ready().next().filter(|_| !is_there);
        first.map(|used| used.client.clone())
    };

    let keys = AppKeys::new(wanted, observed, &boots);
    let mut incoming: Vec<IncomingKeys> = Vec::new();
    // The answer to a question starts no new test.
    let may_come =
        |client: &&ClientKeys| client.is_changed() || test.undecided.contains_key(&client.role);
    for client in keys.clients.iter().filter(may_come) {
        // The caches of CabloyJS 4 have no role, and so the first role on their server tests them.
        let tested_by = wanted.connections().into_iter().find(|other| {
            let has_role = wanted.role(&client.role).is_some();
            other.client.server() == client.to.server() && (other.role == client.role || !has_role)
        });
        let from = match active.get(&client.name) {
            Some(active) => Some(active.location.client.clone()),
            None => source(&client.used),
        };
        let Some(from) = from.filter(|from| from.server() != to) else {
            continue;
        };
        if tested_by.as_ref() != Some(connection) {
            continue;
        }
        let prefixes = [client.prefix.clone()];
        let other_prefixes = keys.other_prefixes(&client.role, &prefixes, &from.server(), &to);
        incoming.push(IncomingKeys {
            from,
            prefix: client.prefix.clone(),
            other_prefixes,
        });
    }

    for role_data in &wanted.role_data {
        let MovedData::Jobs { prefix } = &role_data.data else {
            continue;
        };
        if role_data.role != connection.role || role_data.ownership == Ownership::Guessed {
            continue;
        }
        let role = super::canonical_role(&role_data.role, &role_data.data);
        if wanted.adopted.stays(role) {
            continue;
        }
        let from = source(&used_servers(wanted, &boots, role));
        incoming.extend(from.map(|from| IncomingKeys {
            from,
            prefix: format!("{prefix}:"),
            other_prefixes: Vec::new(),
        }));
    }
    incoming
}

/// Returns the old connections on which an edit would leave the keys of a role, although its user has not said so.
#[must_use]
pub fn key_searches(
    wanted: &ValidatedCluster,
    observed: &ObservedState,
) -> Vec<(RoleConnection, KeySearch)> {
    let keys = AppKeys::new(wanted, observed, &boots(observed));
    let without_prefix = || {
        keys.clients
            .iter()
            .filter(|client| client.prefix.is_empty())
    };
    let is_undecided = |client: &&ClientKeys| {
        let contents = RoleContents::of(wanted.app.framework, &client.role);
        client.written.is_none() && !contents.is_cache()
    };

    let mut searches = Vec::new();
    for client in without_prefix().filter(is_undecided) {
        let to = client.to.server();
        for used in client.used.iter().filter(|used| used.was_ready) {
            let from = used.client.server();
            let is_copied = without_prefix()
                .any(|other| other.is_copied && other.to.server() == to && other.comes_from(&from));
            if from == to || is_copied {
                continue;
            }
            let mut other_prefixes =
                keys.other_prefixes(&client.role, &[String::new()], &from, &to);
            other_prefixes.retain(|prefix| !prefix.is_empty());
            let connection = RoleConnection {
                role: client.role.clone(),
                client: used.client.clone(),
            };
            searches.push((connection, KeySearch { other_prefixes }));
        }
    }
    searches
}

fn client_keys(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    boots: &Boots,
    name: &str,
    client: &NamedClient,
) -> Option<ClientKeys> {
    let app = &validated.app;
    let switched = switched_client(validated, name, client);
    let is_generic = app.framework == Framework::Generic;
    let written = if is_generic {
        generic::written_move(validated, observed, &client.role)
    } else {
        let role = validated.spec.redis.roles.get(&client.role);
        role.and_then(|role| role.data_move)
    };
    let prefix = match client.prefix.clone().or(switched.emptied.clone()) {
        Some(prefix) => prefix,
        None if is_generic && generic::allows_copy(name) => String::new(),
        None => return None,
    };
    let contents = switched.contents(app.framework);
    let role = validated.role(&client.role);
    let to = match role.and_then(|role| role.clients().first()) {
        Some(own) if contents != RoleContents::Locks => own.clone(),
        Some(_) | None => client.location.client.clone(),
    };

    let stands_for_summer = app.framework == Framework::Cabloy4
        && name == DEFAULT_CONNECTION
        && client.prefix.is_none();
    let known_as = if stands_for_summer { SUMMER_ROLE } else { name };
    let is_copied = if prefix.is_empty() {
        written == Some(DataMove::Copy)
    } else {
        switched.copied.is_some()
            && written != Some(DataMove::None)
            && !matches!(contents, RoleContents::Locks | RoleContents::Counters)
    };
    let mut used = used_servers(validated, boots, known_as);
    // No key is renamed, so those with a former prefix stay behind.
    used.retain(|used| {
        let written = used.client.key_prefix.clone();
        let before = written.or_else(|| usual_prefix(app.framework, &app.name, name));
        let is_renamed = used.client.key_prefix != to.key_prefix
            && before.is_some_and(|before| before != prefix);
        !(is_copied && is_renamed) || prefix.is_empty()
    });
    Some(ClientKeys {
        name: name.to_owned(),
        role: client.role.clone(),
        to,
        prefix,
        is_copied,
        is_emptied: switched.emptied.is_some(),
        written,
        used,
    })
}

fn overlap(one: &str, other: &str) -> bool {
    one.starts_with(other) || other.starts_with(one)
}
