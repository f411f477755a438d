//! Adoption: the resource takes over a Redis client that has had other settings.
//!
//! Only the app's processes know those settings. So the operator lists such clients in `boot.json`, and the preload
//! leaves each one where it was if the resource names another place. `docs/internals/adoption.md` has the rules.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::redis_client::RedisClient;
use crate::syntax::is_default;

/// Part of `boot.json` that names the clients to compare.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Adoption {
    /// What each client has used before.
    #[serde(skip_serializing_if = "is_default")]
    pub clients: BTreeMap<String, EarlierSettings>,
    /// Their states, in a workload that has lost its resource. Other pods read them from `leader.json`.
    #[serde(skip_serializing_if = "is_default")]
    pub states: ClientStates,
    /// [`ClientsReport::own_places`] at the time when a workload has lost its resource.
    #[serde(skip_serializing_if = "is_default")]
    pub own_places: BTreeMap<String, String>,
}

/// Settings that a client had before the resource took it over.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum EarlierSettings {
    /// Those of the image and the manifest.
    Own,
    /// This default connection of the resource, as far as the app's own settings did not override it.
    OwnOver(RedisClient),
    /// The connection that a deleted resource has left in the workload.
    Connection(RedisClient),
}

impl EarlierSettings {
    /// Returns the same settings with other paths for their files. `paths` maps each current path to its new one.
    #[must_use]
    pub fn with_paths(&self, paths: &BTreeMap<String, String>) -> Self {
        match self {
            Self::Own => Self::Own,
            Self::OwnOver(client) => Self::OwnOver(client.with_paths(paths)),
            Self::Connection(client) => Self::Connection(client.with_paths(paths)),
        }
    }

    /// Returns the connection whose Secrets the preload needs.
    #[must_use]
    pub fn client(&self) -> Option<&RedisClient> {
        match self {
            Self::Own => None,
            Self::OwnOver(client) | Self::Connection(client) => Some(client),
        }
    }
}

/// What the operator knows of the adopted clients, by name. One about which no process has reported is in neither.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ClientStates {
    /// Clients whose data is where the resource says. No process compares them again.
    #[serde(skip_serializing_if = "is_default")]
    pub follows: BTreeSet<String>,
    /// Clients whose data is not where the resource has said, so no edit moves any. Each has its place if all workloads
    /// have the same one. That still holds when the user deletes the app's own settings.
    #[serde(skip_serializing_if = "is_default")]
    pub stays: BTreeMap<String, Option<KeptClient>>,
}

impl ClientStates {
    /// Returns the state of a client.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<ClientState> {
        if self.stays.contains_key(name) {
            Some(ClientState::Stays)
        } else {
            self.follows.contains(name).then_some(ClientState::Follows)
        }
    }
}

/// List of [`ClientStates`] that has a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientState {
    /// See [`ClientStates::follows`].
    Follows,
    /// See [`ClientStates::stays`].
    Stays,
}

/// What the app's processes report about their Redis clients.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ClientsReport {
    /// Clients that do not follow the resource, by name.
    #[serde(skip_serializing_if = "is_default")]
    pub kept: BTreeMap<String, KeptClient>,
    /// Clients whose own settings have overridden the earlier connection of [`EarlierSettings::OwnOver`].
    #[serde(skip_serializing_if = "is_default")]
    pub unmoved: BTreeSet<String>,
    /// Whether the app's own settings lead to the same databases, with the same logins.
    #[serde(skip_serializing_if = "is_default")]
    pub has_own_settings: bool,
    /// Server and database of each client, by the app's own settings.
    #[serde(skip_serializing_if = "is_default")]
    pub own_places: BTreeMap<String, String>,
}

impl ClientsReport {
    /// Combines the reports of two processes.
    #[must_use]
    pub fn and(mut self, other: Self) -> Self {
        self.kept.extend(other.kept);
        self.unmoved.extend(other.unmoved);
        self.own_places.extend(other.own_places);
        self.has_own_settings &= other.has_own_settings;
        self
    }
}

/// Place at which a client stays.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct KeptClient {
    /// Address and database, without secrets. It has a prefix only if the resource names another.
    pub client: RedisClient,
    /// Whether the client logs in with a password.
    #[serde(default)]
    pub has_password: bool,
    /// Whether it is the server that the resource names, perhaps under another address.
    #[serde(default)]
    pub is_same_server: bool,
}
