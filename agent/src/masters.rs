//! Redis servers that vote in the election.
//!
//! * [`script`] translates requests of the protocol into Lua calls. The scripts are in `lua/`.
//! * [`node`] owns the connections to one server. [`connection`] checks the server first.
//! * [`dial`] opens each connection to Redis, by `tcp` and, if needed, [`tls`].
//! * [`error`] classifies errors.
//! * [`memory`] is a master without Redis.

pub(crate) mod connection;
pub mod dial;
pub mod error;
pub mod memory;
pub mod node;
pub mod script;
mod tcp;
pub mod tls;

use std::collections::BTreeMap;

use cabloy_crds::agent_config::Endpoint;
use cabloy_redlock::node_sets::Epoch;
use secrecy::{ExposeSecret as _, SecretString};

use cabloy_crds::digest;
use memory::MemoryMaster;
use tls::Tls;

/// Address and credentials of a Redis server.
#[derive(Clone, Debug)]
pub struct Master {
    /// Display name.
    pub name: String,
    /// Address of the server, or of the sentinels that know it.
    pub endpoint: Endpoint,
    /// Database number.
    pub db: u32,
    /// User of the access control list. `None` means the default user.
    pub username: Option<String>,
    /// Password of that user.
    pub password: Option<SecretString>,
    /// Password of the sentinels.
    pub sentinel_password: Option<SecretString>,
    /// TLS settings, also for the sentinels. `None` means no TLS.
    pub tls: Option<Tls>,
}

impl Master {
    /// Returns whether both have the same address. Names and credentials may differ.
    #[must_use]
    pub fn same_address(&self, other: &Self) -> bool {
        self.address() == other.address()
    }

    /// Returns the address for people: `host:port/db`, or the sentinels instead of the host.
    #[must_use]
    pub fn address(&self) -> String {
        format!("{}/{}", self.endpoint, self.db)
    }

    /// Returns whether sentinels know the address of the server.
    #[must_use]
    pub fn has_sentinels(&self) -> bool {
        matches!(self.endpoint, Endpoint::Sentinel { .. })
    }

    /// Returns whether both have the same credentials and certificates.
    #[must_use]
    pub fn same_credentials(&self, other: &Self) -> bool {
        self.secrets() == other.secrets()
    }

    /// Returns a hash of all that can come from a Secret.
    pub(crate) fn secrets(&self) -> u128 {
        let text = |secret: &Option<SecretString>| {
            let text = secret.as_ref().map(|it| it.expose_secret().as_bytes());
            text.unwrap_or_default().to_vec()
        };
        let tls = self.tls.as_ref().map(Tls::digest);
        digest::number(&[
            self.address().as_bytes(),
            self.username.as_deref().unwrap_or_default().as_bytes(),
            &text(&self.password),
            &text(&self.sentinel_password),
            &tls.unwrap_or_default().to_be_bytes(),
        ])
    }
}

/// All masters of one election, in the order of the configuration.
pub type Masters = Vec<Master>;

/// Sets of masters in the configuration. The ledger moves from older to newer sets.
#[derive(Clone, Debug, Default)]
pub struct MasterSets {
    /// Masters by epoch.
    pub sets: BTreeMap<Epoch, Masters>,
    /// The only set must not start empty yet, because some agents may still use an earlier one.
    pub awaits_agents: bool,
    /// Votes in place of the Redis servers in `sets`. No file can choose it.
    pub memory: Option<MemoryMaster>,
}

impl MasterSets {
    /// Returns whether no master is configured. There is no election in this case.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.sets.values().all(Vec::is_empty)
    }
}

/// Converts a single set of masters, which never changes or is changed by hand.
impl From<Masters> for MasterSets {
    fn from(masters: Masters) -> Self {
        Self {
            sets: BTreeMap::from([(0, masters)]),
            awaits_agents: false,
            memory: None,
        }
    }
}
