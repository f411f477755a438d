//! Connections to any Redis server, whatever its role.
//!
//! * [`dial`] opens each connection, by `dns`, `tcp` and, if needed, [`tls`]. It follows the failovers of sentinels.
//! * [`role_connections`] keeps one connection for each role of the app.
//! * `reply_limit` bounds what a server may send, and `concurrently` does a step for many queues at once.
//! * `server_requirements` tests whether a role can use a server, and `info` reads what a server reports about itself.
//! * `keyspace_owners` records which installations use the same keys.
//! * [`error`] classifies errors, and `silence` remembers since when a server has not answered.

pub(crate) mod concurrently;
pub mod dial;
mod dns;
pub mod error;
pub(crate) mod info;
pub(crate) mod keyspace_owners;
pub(crate) mod reply_limit;
pub mod role_connections;
mod self_signed;
pub(crate) mod server_requirements;
pub(crate) mod silence;
mod tcp;
pub mod tls;

use cabloy_model::redis_client::Endpoint;
use cabloy_model::syntax::digest;
use secrecy::{ExposeSecret as _, SecretString};

use self::tls::Tls;

/// Address and credentials of a Redis server.
#[derive(Clone, Debug)]
pub struct Server {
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
    /// Whether its Secret has white space around it.
    pub is_password_trimmed: bool,
    /// Password of the sentinels.
    pub sentinel_password: Option<SecretString>,
    /// TLS settings, also for the sentinels. `None` means no TLS.
    pub tls: Option<Tls>,
}

impl Server {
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
        self.credentials_digest() == other.credentials_digest()
    }

    /// Returns a hash of all that can come from a Secret.
    pub(crate) fn credentials_digest(&self) -> u128 {
        let text = |secret: &Option<SecretString>| {
            secret
                .as_ref()
                .map_or_default(|secret| secret.expose_secret().as_bytes())
                .to_vec()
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
