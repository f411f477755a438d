//! Edits of the Redis settings: what agents test, and what the operator remembers.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::message::Message;
use crate::names::{FORMER_SECRETS_DIR, SECRETS_DIR};
use crate::object_names::SECRETS_VOLUME;
use crate::redis_client::RedisClient;
use crate::syntax::{digest::hex, is_default};

/// Step of an edit of Redis. `Test`: agents try the new connections. `Switch`: the step Rollout. `Move`: data moves.
/// `Verify`: an agent searches the old server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum EditStep {
    /// Agents try the new connections.
    Test,
    /// Pods are replaced.
    Switch,
    /// Data moves.
    Move,
    /// An agent searches the old server. An unknown step counts as this, so the edit is still open.
    #[serde(other)]
    Verify,
}

/// Connection of a role. Its files have the [paths that name their Secrets](named_path), so all pods can compare it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoleConnection {
    /// Name of the role.
    pub role: String,
    /// Server and login.
    pub client: RedisClient,
}

impl RoleConnection {
    /// Returns the name of the connection in the reports of agents.
    #[must_use]
    pub fn id(&self) -> String {
        hex(&[json!(self).to_string().as_bytes()], 12)
    }
}

/// Connection that agents must check, because no pod has used it yet, or because an edit may leave keys on it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ConnectionCheck {
    /// The connection.
    pub connection: RoleConnection,
    /// Start of the role's keys, if it is known.
    pub prefix: Option<String>,
    /// What waits until an agent has verified the connection.
    pub blocks: Blocks,
    /// Whether the resource no longer names it. Then only pods that have it try it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub withdrawn: bool,
    /// Whether the edit leaves this connection. Its failure does not stop the edit.
    #[serde(rename = "isBorrowed", default, skip_serializing_if = "is_default")]
    pub is_left: bool,
    /// Keys and jobs that the edit brings to this server. The test fails if foreign keys are in their place.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub incoming: Vec<IncomingKeys>,
    /// Set if the edit leaves this connection without a copy. Agents then only search it for keys of the app.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub search: Option<KeySearch>,
}

/// Search for the keys of a role without a prefix.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct KeySearch {
    /// Prefixes of other data. Their keys do not count, and neither do those of queues.
    pub other_prefixes: Vec<String>,
}

/// Keys or jobs of one client that come from another server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct IncomingKeys {
    /// Server that has them now.
    pub from: RedisClient,
    /// Start of the keys.
    pub prefix: String,
    /// See [`RoleMove::other_prefixes`](super::role_move::RoleMove::other_prefixes).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_prefixes: Vec<String>,
}

/// What waits until a connection is verified.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Blocks {
    /// Workloads keep the old settings.
    Edit,
    /// Pods with this connection stay unready.
    Pods,
    /// No pod was ready, so there is none to protect.
    #[serde(other)]
    Nothing,
}

/// What the operator remembers of the Redis settings. Agents do not use it.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct RedisState {
    /// Field `redis` of the resource, as the workloads have it.
    pub applied: Option<Value>,
    /// Test of the settings in the resource, until they are verified.
    pub test: Option<EditTest>,
}

/// Test of an edit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EditTest {
    /// Hash of all connections of the resource.
    pub id: String,
    /// Time at which the operator first saw them.
    pub since: Timestamp,
    /// Last failure. It stays while agents do not report.
    pub failure: Option<TestFailure>,
    /// Start of the time in which a server that new pods would borrow refuses them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refused_since: Option<Timestamp>,
    /// Roles whose keys would stay behind, each with its old server. The edit waits until they have the field `move`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub undecided: BTreeMap<String, String>,
}

/// Reason why an edit does not continue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TestFailure {
    /// Roles, servers and errors. An error may quote a key of the app.
    #[serde(flatten)]
    pub message: Message,
    /// Whether the failure may end by itself, because a server that is still starting fails in this way too.
    #[serde(rename = "mayPass")]
    pub is_transient: bool,
}

/// Returns a path that depends only on a Secret and its key. Pods mount the Secrets of former servers there.
#[must_use]
pub fn named_path(secret: &str, key: &str) -> String {
    format!("{FORMER_SECRETS_DIR}/{secret}/{key}")
}

/// Returns the name of the Secret in a [`named_path`].
#[must_use]
pub fn secret_name(path: &str) -> Option<&str> {
    let rest = path.strip_prefix(FORMER_SECRETS_DIR)?;
    rest.split('/').nth(1)
}

/// Returns the Secrets in a projected volume of the injected fields.
pub fn secret_sources<'a>(
    fields: &'a Value,
    volume: &str,
) -> impl Iterator<Item = &'a Value> + use<'a> {
    let found = fields["spec"]["volumes"]
        .as_array()
        .into_iter()
        .flatten()
        .find(|other| other["name"] == volume);
    found
        .and_then(|found| found["projected"]["sources"].as_array())
        .into_iter()
        .flatten()
        .filter_map(|source| source.get("secret"))
}

/// Returns the [`named_path`] of each Redis Secret in the injected fields, by its path in the pod.
#[must_use]
pub fn named_paths(fields: &Value) -> BTreeMap<String, String> {
    secret_sources(fields, SECRETS_VOLUME)
        .filter_map(|secret| {
            let item = &secret["items"][0];
            let named = named_path(secret["name"].as_str()?, item["key"].as_str()?);
            Some((format!("{SECRETS_DIR}/{}", item["path"].as_str()?), named))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_redis_secret_of_a_pod_has_a_path_that_names_it() {
        let source = |name| {
            let items = json!([{"key": "pass", "path": "default/password"}]);
            json!({"secret": {"name": name, "items": items}})
        };
        let fields = json!({"spec": {"volumes": [
            {"name": "other", "projected": {"sources": [source("other")]}},
            {"name": SECRETS_VOLUME, "projected": {"sources": [{"configMap": {}}, source("redis")]}},
        ]}});
        let own = "/etc/cabloy/secrets/default/password";
        let named = "/etc/cabloy/former-secrets/redis/pass";
        assert_eq!(
            named_paths(&fields),
            BTreeMap::from([(own.to_owned(), named.to_owned())])
        );
        assert_eq!([own, named].map(secret_name), [None, Some("redis")]);
    }

    #[test]
    fn a_connection_gets_another_id_with_another_role_or_login() {
        let id = |role, user| {
            let client = json!({"host": "redis", "port": 6379, "db": 0, "username": user});
            let connection = json!({"role": role, "client": client});
            RoleConnection::deserialize(connection).unwrap().id()
        };
        assert_ne!(id("queue", "shop"), id("cache", "shop"));
        assert_ne!(id("queue", "shop"), id("queue", "mall"));
    }
}
