//! Derives the table that says where each Redis client of the app has its data, and what an edit does with the data.
//!
//! The test of an edit, switchovers and moves must agree on these two facts. Otherwise one of them could try to take
//! data from a server that has never had the data. So only [`Placements::derive`] decides, and all three read its rows.
//! The table is not stored: each reconcile derives it from the resource, the boot `ConfigMaps` of the pods, and
//! `leader.json`.

mod generic;
mod keys;
mod used_servers;

use std::collections::BTreeMap;

use cabloy_model::{
    adoption::{ClientState, EarlierSettings},
    enums::Framework,
    names::{DEFAULT_CONNECTION, QUEUE_ROLE},
    redis_client::RedisClient,
    role_move::MovedData,
    switchover::{Location, NamedClient, NamedClients, SwitchedClient, SwitchoverState},
};

pub(crate) use self::keys::ClientKeys;
pub(crate) use self::used_servers::{PodServers, UsedServer};
use super::{adopted_clients::AdoptedClients, adoption::adopted_clients};
use crate::{
    boot::Boot,
    named_clients::framework_clients,
    observed::ObservedState,
    validate::{RoleData, ValidatedCluster},
};

/// Row of one Redis client.
#[derive(Clone, Debug)]
pub(crate) struct Placement {
    /// Role, prefix and server that the resource gives the client.
    pub wanted: NamedClient,
    /// Whether `used` and `active` tell where its data is.
    pub data: DataAt,
    /// Whether the resource has taken the client over, and the pods have not reported yet if it follows the resource.
    /// Until then, the client may never have used the connection that an edit leaves.
    pub awaits_report: bool,
    /// Servers that the pods have for it, or will have.
    pub used: Vec<UsedServer>,
    /// Server that all its processes use until a switchover commits, as the last reconcile has stored it.
    pub active: Option<Location>,
    /// What a switchover does with its keys. `None` for `queue` and in a generic app, which never borrow a server.
    pub switched: Option<SwitchedClient>,
    /// What a move does with the client's keys. `None` if no prefix distinguishes them from other keys.
    pub keys: Option<ClientKeys>,
    /// Its jobs or its messages, if a move takes them.
    pub jobs_or_messages: Option<Route>,
}

/// Place of a client's data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DataAt {
    /// On the servers that the resource names, or has named before an edit.
    NamedServers,
    /// Where the app's own settings lead. Its processes have reported that the resource names another place.
    KeptByApp,
    /// The client has had other settings, and not all workloads have reported whether those lead to the same place.
    Unknown,
}

impl DataAt {
    fn of(name: &str, wanted: &Boot, adopted: &AdoptedClients) -> Self {
        // In CabloyJS 4, `default` stands for the clients without a role. They share the server of the default role.
        let name = match &wanted.file.default_role {
            Some(role) if name == DEFAULT_CONNECTION && wanted.role(name).is_none() => role,
            _ => name,
        };
        match (adopted.states.get(name), adopted.earlier.get(name)) {
            (Some(ClientState::Stays), _) => Self::KeptByApp,
            (None, Some(EarlierSettings::Own | EarlierSettings::Connection(_))) => Self::Unknown,
            (Some(ClientState::Follows), _) | (None, Some(EarlierSettings::OwnOver(_)) | None) => {
                Self::NamedServers
            }
        }
    }

    /// Returns whether the client's data must not move, because it may be on a server that the resource has never
    /// named.
    pub(crate) fn stays(self) -> bool {
        match self {
            Self::NamedServers => false,
            Self::KeptByApp | Self::Unknown => true,
        }
    }
}

/// Data of a role, with the servers between which it may move.
#[derive(Clone, Debug)]
pub(crate) struct Route {
    pub data: RoleData,
    /// Server in the resource.
    pub to: RedisClient,
    /// Servers that have the data, or that pods will use for it.
    pub sources: Vec<UsedServer>,
}

impl Route {
    /// Returns the route of the jobs or the messages that belong to the client `name`.
    fn of(validated: &ValidatedCluster, name: &str, used: &[UsedServer]) -> Option<Self> {
        let data = validated
            .role_data
            .iter()
            .find(|data| data.data.canonical_role(&data.role) == name)?;
        // Without agents nothing moves, and the status only names the data that stays behind. Messages are not stored.
        if validated.agent.is_none() && matches!(data.data, MovedData::Messages { .. }) {
            return None;
        }
        Some(Self {
            data: data.clone(),
            to: validated.role(&data.role)?.clients().first()?.clone(),
            sources: used.to_vec(),
        })
    }
}

impl Placement {
    /// Returns the active server that new pods would borrow, if the edit leaves it.
    pub(crate) fn borrowed_server(&self) -> Option<&Location> {
        if self.switched.is_none() || self.data.stays() {
            return None;
        }
        self.active
            .as_ref()
            .filter(|active| active.server != self.wanted.location.server)
    }
}

/// The table, with a row for each client that new pods have.
#[derive(Clone, Debug)]
pub(crate) struct Placements {
    rows: BTreeMap<String, Placement>,
    /// What the files of the pods must say about the clients that the resource takes over.
    pub adopted: AdoptedClients,
}

impl Placements {
    /// Fills the table for the Redis settings of `validated`.
    pub(crate) fn derive(validated: &ValidatedCluster, observed: &ObservedState) -> Self {
        let boot = Boot::wanted(validated);
        let adopted = adopted_clients(validated, &boot, observed);
        let pods = PodServers::of(validated, observed);
        let is_generic = validated.app.framework == Framework::Generic;
        let mut clients = if is_generic {
            generic::clients(validated, observed, &pods)
        } else {
            framework_clients(&boot.file, &boot.connections)
        };
        // A generic app's role `queue` may have other keys beside its jobs. Any other client `queue` has only jobs.
        let queue_has_keys = is_generic && clients.contains_key(QUEUE_ROLE);
        if is_generic && !queue_has_keys {
            clients.extend(
                generic::queue_client(validated).map(|client| (QUEUE_ROLE.to_owned(), client)),
            );
        }

        let mut rows = BTreeMap::new();
        for (name, wanted) in clients {
            let data = DataAt::of(&name, &boot, &adopted);
            let used = pods.of_client(&name);
            let active = observed
                .agent_file
                .as_ref()
                .and_then(|file| file.switchovers.active.get(&name));
            let switched = keys::in_switchover(validated, &name, &wanted, data);
            let keys = if name != QUEUE_ROLE || queue_has_keys {
                keys::in_move(validated, observed, &pods, &wanted, &switched)
            } else {
                None
            };
            let jobs_or_messages = if data.stays() {
                None
            } else {
                Route::of(validated, &name, &used)
            };
            let row = Placement {
                wanted,
                data,
                awaits_report: adopted.earlier.contains_key(&name)
                    && adopted.states.get(&name).is_none(),
                used,
                active: active.map(|active| active.location.clone()),
                switched: boot.clients.contains_key(&name).then_some(switched),
                keys,
                jobs_or_messages,
            };
            rows.insert(name, row);
        }
        Self { rows, adopted }
    }

    /// Returns the table for the moves, which take only the data that no switchover takes.
    ///
    /// `given_up` has the clients whose switchover has just been given up, each with the server that it has borrowed.
    pub(crate) fn after_switchovers(
        &self,
        state: &SwitchoverState,
        given_up: &BTreeMap<String, RedisClient>,
    ) -> Self {
        let mut table = self.clone();
        for (name, row) in &mut table.rows {
            let has_switchover = |role: &String, to: &RedisClient| {
                state.active.contains_key(name) || switches_role(state, role, &to.server())
            };
            let borrowed = given_up.get(name).map(UsedServer::borrowed);
            if let Some(keys) = &mut row.keys {
                if has_switchover(&keys.role, &keys.to) {
                    keys.is_copied = false;
                    keys.is_emptied = false;
                }
                keys.sources.extend(borrowed.clone());
            }
            if let Some(route) = &mut row.jobs_or_messages {
                if name != QUEUE_ROLE && has_switchover(&route.data.role, &route.to) {
                    row.jobs_or_messages = None;
                } else {
                    route.sources.extend(borrowed);
                }
            }
        }
        table
    }

    /// Returns the rows, sorted by the name of the client.
    pub(crate) fn rows(&self) -> impl Iterator<Item = (&String, &Placement)> {
        self.rows.iter()
    }

    /// Returns whether a client's data must not move, because it may be on a server that the resource has never named.
    pub(crate) fn stays(&self, client: &str) -> bool {
        self.rows.get(client).is_some_and(|row| row.data.stays())
    }

    /// See [`Placement::awaits_report`].
    pub(crate) fn awaits_report(&self, client: &str) -> bool {
        self.rows.get(client).is_some_and(|row| row.awaits_report)
    }

    /// See [`Placement::used`].
    pub(crate) fn used(&self, client: &str) -> &[UsedServer] {
        self.rows
            .get(client)
            .map_or_default(|row| row.used.as_slice())
    }

    /// Returns the clients that can take part in a switchover.
    pub(crate) fn switching_clients(&self) -> NamedClients {
        self.rows()
            .filter(|(_, row)| row.switched.is_some())
            .map(|(name, row)| (name.clone(), row.wanted.clone()))
            .collect()
    }

    /// Returns the keys of all clients whose prefix is known.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &ClientKeys> {
        self.rows.values().filter_map(|row| row.keys.as_ref())
    }

    /// Returns the jobs and messages that may move, sorted by role. If one role has both, its jobs come first.
    pub(crate) fn jobs_and_messages(&self) -> Vec<Route> {
        let mut routes: Vec<_> = self
            .rows
            .values()
            .filter_map(|row| row.jobs_or_messages.clone())
            .collect();
        routes.sort_by_key(|Route { data, .. }| {
            (
                data.role.clone(),
                matches!(data.data, MovedData::Messages { .. }),
            )
        });
        routes
    }
}

/// Returns whether a switchover takes or has taken a role to the server `to`.
pub(crate) fn switches_role(state: &SwitchoverState, role: &String, to: &str) -> bool {
    let mut open = state.open.iter();
    let mut finished = state.finished.iter();
    open.any(|open| open.to.server == to && open.roles().contains(role))
        || finished.any(|finished| finished.to == to && finished.roles.contains(role))
}
