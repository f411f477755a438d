//! Combines the keys of the clients into the prefixes that a move copies or empties on the new server.
//!
//! The test of an edit asks for the same prefixes. In a generic app, a role without `keyPrefix` has the empty prefix:
//! all keys that belong to nothing else.

use cabloy_crds::resource::redis::DataMove;
use cabloy_model::{
    names::KEY_PREFIX,
    redis_edit::{EditTest, IncomingKeys, KeySearch, RoleConnection},
    role_contents::RoleContents,
    role_move::{MovedData, Ownership, RoleMove},
};

use crate::{
    observed::ObservedState,
    redis_edit::placement::{ClientKeys, Placements, Route, UsedServer},
    validate::{RoleData, ValidatedCluster},
};

/// Keys of all clients whose prefix is known.
pub(super) struct AppKeys<'a> {
    validated: &'a ValidatedCluster,
    placements: &'a Placements,
}

impl<'a> AppKeys<'a> {
    pub(super) fn new(validated: &'a ValidatedCluster, placements: &'a Placements) -> Self {
        Self {
            validated,
            placements,
        }
    }

    /// Returns a route for each role with keys that may move. [`Self::describe`] adds the keys.
    pub(super) fn routes(&self) -> Vec<Route> {
        let mut routes: Vec<Route> = Vec::new();
        for client in self.placements.keys().filter(|client| client.is_changed()) {
            let sources = client.sources.clone();
            if let Some(known) = routes
                .iter_mut()
                .find(|known| known.data.role == client.role)
            {
                known.sources.extend(sources);
            } else {
                let data = RoleData {
                    role: client.role.clone(),
                    data: MovedData::keys(&[]),
                    ownership: Ownership::Declared,
                };
                routes.push(Route {
                    data,
                    to: client.to.clone(),
                    sources,
                });
            }
        }
        routes
    }

    /// Writes into a move which prefixes it copies and empties. They are chosen when the move is new, because they
    /// cannot be derived again once no pod names the old server.
    pub(super) fn describe(&self, open: &mut RoleMove) {
        let from = open.from.server();
        let is_new = open.prefixes().is_empty();
        if is_new {
            let mut copied = Vec::new();
            for client in self.placements.keys() {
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

        // A process may report only after the move has started that a client stays on another server. Remove that
        // client's prefix from the move.
        for (_, row) in self.placements.rows() {
            if let Some(client) = &row.keys
                && client.role == open.role
                && row.data.stays()
            {
                let mut copied = open.copied_prefixes();
                copied.retain(|prefix| *prefix != client.prefix);
                open.data = MovedData::keys(&copied);
                open.emptied.retain(|prefix| *prefix != client.prefix);
            }
        }

        let mut of_role = self
            .placements
            .keys()
            .filter(|client| client.role == open.role);
        open.is_optional = !of_role.any(|client| client.written == Some(DataMove::Copy));
        let to = open.to.server();
        let is_shared = |cache: &String| {
            let others = self.placements.keys().filter(|other| !other.is_emptied);
            others
                .filter(|other| other.to.server() == to && !other.prefix.is_empty())
                .filter(|other| other.role != open.role || other.prefix != *cache)
                .map(|other| other.prefix.clone())
                .chain(self.reserved_prefixes())
                .any(|other| overlap(cache, &other))
        };
        open.emptied.retain(|cache| !is_shared(cache));
        let mut others = self.other_prefixes(&open.role, &open.prefixes(), &from, &to);
        // After the rollout we cannot tell which roles moved together. Keep the list from the start of the move.
        others.retain(|other| is_new || !other.is_empty() || open.other_prefixes.contains(other));
        open.other_prefixes = others;
    }

    /// Returns the prefixes of other data that a move of `prefixes` must take into account: those of other roles that
    /// lie within `prefixes`, those that overlap with `prefixes` and are on the server `to` already, and the
    /// overlapping reserved ones.
    fn other_prefixes(&self, role: &str, prefixes: &[String], from: &str, to: &str) -> Vec<String> {
        let is_within = |other: &str| {
            let mut own = prefixes.iter();
            own.any(|own| other.starts_with(own) && other != own)
        };
        let overlaps = |other: &str| prefixes.iter().any(|own| overlap(own, other));
        let of_clients = self
            .placements
            .keys()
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
    placements: &Placements,
    connection: &RoleConnection,
    test: &EditTest,
) -> Vec<IncomingKeys> {
    let to = connection.client.server();
    // If ready pods use the new server for this client already, its keys there are the app's own, and need no check for
    // foreign keys.
    let source = |used: &[UsedServer]| {
        let ready = || used.iter().filter(|used| used.was_ready);
        let is_there = ready().any(|used| used.client.server() == to);
        let first = ready().next().filter(|_| !is_there);
        first.map(|used| used.client.clone())
    };

    let keys = AppKeys::new(wanted, placements);
    let mut incoming: Vec<IncomingKeys> = Vec::new();
    // Test undecided roles now, because writing `move: Copy` later starts no new test.
    let may_come =
        |client: &&ClientKeys| client.is_changed() || test.undecided.contains_key(&client.role);
    for (_, row) in placements.rows() {
        let Some(client) = row.keys.as_ref().filter(may_come) else {
            continue;
        };
        // The caches of CabloyJS 4 have no role, and so the first role on their server tests them.
        let tested_by = wanted.connections().into_iter().find(|other| {
            let has_role = wanted.role(&client.role).is_some();
            other.client.server() == client.to.server() && (other.role == client.role || !has_role)
        });
        let from = match &row.active {
            Some(active) => Some(active.client.clone()),
            None => source(&client.sources),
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

    for route in placements.jobs_and_messages() {
        let role_data = &route.data;
        let MovedData::Jobs { prefix } = &role_data.data else {
            continue;
        };
        if role_data.role != connection.role || role_data.ownership == Ownership::Guessed {
            continue;
        }
        let from = source(&route.sources);
        incoming.extend(from.map(|from| IncomingKeys {
            from,
            prefix: format!("{prefix}:"),
            other_prefixes: Vec::new(),
        }));
    }
    incoming
}

/// Returns the old connections that agents must search for keys: the edit would leave a role's keys there, and the user
/// has not chosen that with the field `move`.
#[must_use]
pub fn key_searches(
    wanted: &ValidatedCluster,
    observed: &ObservedState,
) -> Vec<(RoleConnection, KeySearch)> {
    undecided_keys(wanted, &Placements::derive(wanted, observed))
}

/// Does the work of [`key_searches`] for a caller that has the table.
pub(crate) fn undecided_keys(
    wanted: &ValidatedCluster,
    placements: &Placements,
) -> Vec<(RoleConnection, KeySearch)> {
    let keys = AppKeys::new(wanted, placements);
    let without_prefix = || placements.keys().filter(|client| client.prefix.is_empty());
    let is_undecided = |client: &&ClientKeys| {
        let contents = RoleContents::of(wanted.app.framework, &client.role);
        client.written.is_none() && !contents.is_cache()
    };

    let of_clients = without_prefix()
        .filter(is_undecided)
        .map(|client| (&client.role, &client.to, &client.sources));
    // Without `queues.prefix`, a move finds only the jobs of BullMQ. Those of RQ or Sidekiq are keys like all others.
    let routes = placements.jobs_and_messages();
    let of_queues = routes
        .iter()
        .filter(|route| route.data.ownership == Ownership::Guessed)
        .map(|route| (&route.data.role, &route.to, &route.sources));

    let mut searches = Vec::new();
    for (role, to, sources) in of_clients.chain(of_queues) {
        let to = to.server();
        for used in sources.iter().filter(|used| used.was_ready) {
            let from = used.client.server();
            let is_copied = without_prefix()
                .any(|other| other.is_copied && other.to.server() == to && other.comes_from(&from));
            if from == to || is_copied {
                continue;
            }
            let mut other_prefixes = keys.other_prefixes(role, &[String::new()], &from, &to);
            other_prefixes.retain(|prefix| !prefix.is_empty());
            let connection = RoleConnection {
                role: role.clone(),
                client: used.client.clone(),
            };
            searches.push((connection, KeySearch { other_prefixes }));
        }
    }
    searches
}

fn overlap(one: &str, other: &str) -> bool {
    one.starts_with(other) || other.starts_with(one)
}
