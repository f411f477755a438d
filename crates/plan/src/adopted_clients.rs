//! Says of which Redis clients an edit must move no data. `build/adoption.rs` finds them.

use std::collections::BTreeMap;

use cabloy_model::{
    adoption::{Adoption, ClientState, ClientStates, EarlierSettings},
    names::DEFAULT_CONNECTION,
    redis_client::RedisClient,
};

/// Clients that the resource takes over.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AdoptedClients {
    /// Earlier settings of each one, with the paths of new pods.
    pub earlier: BTreeMap<String, EarlierSettings>,
    /// States for the next `leader.json`.
    pub states: ClientStates,
    /// Role whose server `CabloyJS` 4 gives to all clients without a role. Switchovers call those `default`.
    pub default_role: Option<String>,
}

impl AdoptedClients {
    /// Returns whether the data of a client may be elsewhere than the resource has said, so that none must move.
    pub(crate) fn stays(&self, client: &str) -> bool {
        let client = match &self.default_role {
            Some(role) if client == DEFAULT_CONNECTION => role,
            _ => client,
        };
        match (self.states.get(client), self.earlier.get(client)) {
            (Some(state), _) => state == ClientState::Stays,
            (None, Some(EarlierSettings::Own | EarlierSettings::Connection(_))) => true,
            (None, Some(EarlierSettings::OwnOver(_)) | None) => false,
        }
    }

    /// Returns whether no process has said yet if this client has used the connection that an edit leaves.
    pub(crate) fn awaits_report(&self, client: &str) -> bool {
        self.earlier.contains_key(client) && self.states.get(client).is_none()
    }

    /// Returns the part of `boot.json`.
    pub(crate) fn for_boot(&self) -> Adoption {
        Adoption {
            clients: self.earlier.clone(),
            states: ClientStates::default(),
        }
    }

    /// Returns the earlier connections, whose Secrets the pods need.
    pub(crate) fn connections(&self) -> impl Iterator<Item = &RedisClient> {
        self.earlier.values().filter_map(EarlierSettings::client)
    }
}
