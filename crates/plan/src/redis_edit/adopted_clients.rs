//! Lists the Redis clients that the resource takes over, for the files of the pods. `adoption.rs` finds them.

use std::collections::BTreeMap;

use cabloy_model::{
    adoption::{Adoption, ClientStates, EarlierSettings},
    redis_client::RedisClient,
};

/// Clients that the resource takes over.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AdoptedClients {
    /// Earlier settings of each one, with the paths of new pods.
    pub earlier: BTreeMap<String, EarlierSettings>,
    /// States for the next `leader.json`.
    pub states: ClientStates,
}

impl AdoptedClients {
    /// Returns the field `adoption` of `boot.json`.
    pub(crate) fn for_boot(&self) -> Adoption {
        Adoption {
            clients: self.earlier.clone(),
            ..Adoption::default()
        }
    }

    /// Returns the earlier connections, whose Secrets the pods need.
    pub(crate) fn connections(&self) -> impl Iterator<Item = &RedisClient> {
        self.earlier.values().filter_map(EarlierSettings::client)
    }
}
