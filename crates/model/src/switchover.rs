//! Switchovers: all processes of an app change to another Redis server at one instant.
//!
//! After an edit, new pods *borrow* the *active* server until the last old pod is gone. An agent then copies the keys,
//! pauses all processes for a moment, and commits. The operator keeps the state in `leader.json`, where agents and the
//! preload read it. `docs/internals/switchover.md` describes the protocol.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::enums::Framework;
use crate::message::Message;
use crate::names::{DEFAULT_CONNECTION, REDLOCK_ROLE};
use crate::problem::ProblemKind;
use crate::redis_client::RedisClient;
use crate::role_contents::RoleContents;
use crate::syntax::{digest::hex, is_default};

/// Time without contact after which a server counts as dead.
pub const DEAD_AFTER: SignedDuration = SignedDuration::from_secs(60);

/// Returns how long the old server may fail in this way before the edit goes on without a switchover. Returns `None` if
/// the failure is no refusal, such as that of a server that restarts.
#[must_use]
pub fn refusal_timeout(kind: ProblemKind) -> Option<SignedDuration> {
    let seconds = match kind {
        // A full server takes a write whenever a key has expired, so a lasting refusal may never be seen.
        ProblemKind::OutOfMemory => 0,
        ProblemKind::WrongPassword | ProblemKind::TlsFailed | ProblemKind::MissingSecret => 10,
        // During a failover, the address leads to the former master for a moment.
        ProblemKind::ReadOnlyMaster => 30,
        _ => return None,
    };
    Some(SignedDuration::from_secs(seconds))
}

/// Describes a refusal of the old server, as the reason why there is no switchover.
#[must_use]
pub fn describe_refusal(server: &str, kind: ProblemKind, error: &str) -> String {
    let cause = match kind {
        ProblemKind::OutOfMemory => "it is full",
        ProblemKind::MissingSecret => "its Secret is gone",
        _ => error,
    };
    format!("new pods cannot use {server}: {cause}")
}

/// Database of a Redis server, with a login.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Location {
    /// Address and database. The preload compares this text and the next, and so needs no rules of its own.
    pub server: String,
    /// Hash of address, database and login.
    pub id: String,
    /// How to connect. Its files have the [paths that name their Secrets](super::redis_edit::named_path).
    pub client: RedisClient,
    /// Whether the database is 0, although the URL in a Secret may name another.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ignores_url_db: bool,
}

impl Location {
    /// Returns the location of a client's keys.
    #[must_use]
    pub fn of(client: &RedisClient) -> Self {
        Self::new(client.clone(), false)
    }

    /// Returns database 0 of a client's server.
    #[must_use]
    pub fn in_first_database(client: &RedisClient) -> Self {
        let client = RedisClient {
            db: 0,
            ..client.clone()
        };
        let may_have_url = client.endpoint.is_in_secret();
        Self::new(client, may_have_url)
    }

    fn new(mut client: RedisClient, ignores_url_db: bool) -> Self {
        client.key_prefix = None;
        let identity = json!([client, ignores_url_db]).to_string();
        Self {
            server: client.server(),
            id: hex(&[identity.as_bytes()], 12),
            client,
            ignores_url_db,
        }
    }
}

/// Entry of `redis.clients` in the app's configuration. A role configures one, or one for each master. With a single
/// connection, role `default` of Vona configures all of them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamedClient {
    /// Role that configures the client.
    pub role: String,
    /// Where its keys are.
    pub location: Location,
    /// Start of all its keys, if they have a common one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prefix: Option<String>,
}

/// Clients by name, without `queue`. Jobs move after the rollout, so that client never borrows.
pub type NamedClients = BTreeMap<String, NamedClient>;

/// Part of `boot.json` that lets the processes of a pod borrow a server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Borrowing {
    /// Path of `leader.json` in the app's container.
    pub leader_file: String,
    /// Paths of the pod's own Secrets, by the paths that name them.
    pub secrets: BTreeMap<String, String>,
    /// Clients with the servers of this pod.
    pub clients: NamedClients,
}

/// Which server each client uses, and which switchovers are under way.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SwitchoverState {
    /// Active server of each client. A client without an entry uses the server of its pod.
    pub active: BTreeMap<String, ActiveServer>,
    /// Switchovers that are not committed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub open: Vec<Switchover>,
    /// Committed switchovers whose new server is still active. Only the status uses them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub finished: Vec<FinishedSwitchover>,
    /// Edits that went on without a switchover, and whose new server is still in use. Only the status uses them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub given_up: Vec<GivenUpSwitchover>,
    /// ID of the newest switchover, or 0.
    #[serde(skip_serializing_if = "is_default")]
    pub last_id: u64,
}

/// Server that has the data of a client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActiveServer {
    /// Part of the names of registers, so that no switchover finds the commit of an earlier one. A process stops
    /// borrowing when it changes.
    pub number: u64,
    /// Unix time at which the data last came to a server without a copy. Servers that the app had left before that may
    /// have keys that this one never got.
    #[serde(default, skip_serializing_if = "is_default")]
    pub since: u64,
    /// Where the keys are.
    pub location: Location,
}

/// Change of some clients from their active server to another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Switchover {
    /// Unix time of the edit. It differs from the ID of each move.
    pub id: u64,
    /// Key on the new server with the state that processes and agents share.
    pub register: String,
    /// The active server.
    pub from: Location,
    /// The new server.
    pub to: Location,
    /// Clients that switch together.
    pub clients: Vec<SwitchedClient>,
    /// What the operator allows.
    pub stage: Stage,
    /// Whether any agent has reached the active server since the edit.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_reached_old: bool,
    /// The latest [`ActiveServer::since`] of the clients.
    #[serde(default, skip_serializing_if = "is_default")]
    pub data_since: u64,
    /// Last contact of any agent with the active server, while none has contact.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_silent_since: Option<Timestamp>,
    /// The same time for the new server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_silent_since: Option<Timestamp>,
    /// Whether a person has confirmed that the keys on both servers are this app's.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_confirmed: bool,
    /// Whether a person has confirmed that it may continue without the keys that cannot be copied.
    #[serde(default, skip_serializing_if = "is_default")]
    pub skips_keys: bool,
    /// ID that this confirmation must name, if [`Self::id`] was confirmed before anybody knew of such keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub skip_id: Option<u64>,
}

impl Switchover {
    /// Returns the roles of the clients, sorted and without repeats.
    #[must_use]
    pub fn roles(&self) -> Vec<String> {
        let mut roles: Vec<_> = self
            .clients
            .iter()
            .map(|client| client.role.clone())
            .collect();
        roles.sort();
        roles.dedup();
        roles
    }

    /// Returns the same with the names that people know. See [`SwitchedClient::shown_role`].
    #[must_use]
    pub fn shown_roles(&self) -> Vec<String> {
        let roles: BTreeSet<_> = self
            .clients
            .iter()
            .map(SwitchedClient::shown_role)
            .collect();
        roles.into_iter().map(str::to_owned).collect()
    }

    /// Returns whether the client with this name takes part.
    #[must_use]
    pub fn has_client(&self, name: &str) -> bool {
        self.clients.iter().any(|client| client.name == name)
    }
}

/// What a switchover does with the keys of one client.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SwitchedClient {
    /// Name of the client.
    pub name: String,
    /// Role that configures it.
    pub role: String,
    /// Prefix whose keys are copied. Processes report further ones in the register.
    pub copied: Option<String>,
    /// Prefix of caches. They are removed from the new server, even if the old one is dead.
    pub emptied: Option<String>,
    /// Whether keys that the client writes while an agent works on the switchover are copied.
    pub copies_changes: bool,
}

impl SwitchedClient {
    /// Returns the role that messages name. In a Vona app, role `default` configures all clients that the resource does
    /// not list, and only a name such as `cache` says whose data this is.
    #[must_use]
    pub fn shown_role(&self) -> &str {
        if self.role == DEFAULT_CONNECTION {
            &self.name
        } else {
            &self.role
        }
    }

    /// Returns what the client stores.
    #[must_use]
    pub fn contents(&self, framework: Framework) -> RoleContents {
        // Further masters have names such as `redlock2`.
        if self.role == REDLOCK_ROLE {
            return RoleContents::Locks;
        }
        RoleContents::of(framework, &self.name)
    }
}

/// How far the operator lets a switchover go. A permit names the incarnation of the register, so it is void if the
/// register is emptied, or if an agent withdraws the permit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "name", content = "permit")]
pub enum Stage {
    /// Some pods have another server of their own.
    Borrowing,
    /// None has, and no such pod may start its processes. The operator checks the pods once more.
    Announced,
    /// An agent may copy the keys and commit.
    Permitted(String),
    /// The old server is dead or abandoned. An agent may commit without a copy.
    Forced(String),
    /// Agents must void the permit. The operator waits until it knows whether that or the commit came first.
    Withdrawing(String),
}

impl Stage {
    /// Returns the incarnation with which an agent may still commit.
    #[must_use]
    pub fn permit(&self) -> Option<&str> {
        match self {
            Self::Borrowing | Self::Announced => None,
            Self::Permitted(permit) | Self::Forced(permit) | Self::Withdrawing(permit) => {
                Some(permit)
            }
        }
    }
}

/// State of a [`Switchover`], as one agent sees it.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SwitchoverProgress {
    /// See [`Switchover::id`].
    pub id: u64,
    /// Absent if this agent reaches the old server.
    pub old_server_outage: Option<Outage>,
    /// Absent if this agent reaches the register.
    pub new_server_outage: Option<Outage>,
    /// Incarnation of the register.
    pub incarnation: Option<String>,
    /// Permit with which no agent can commit any more.
    pub void_permit: Option<String>,
    /// Number of keys that the current attempt has copied.
    pub copied: u64,
    /// Reason why the agent that copies has not committed yet.
    pub delay: Option<Delay>,
    /// Whether the delay names keys that cannot be copied, so that [`Switchover::skips_keys`] would end it.
    #[serde(skip_serializing_if = "is_default")]
    pub can_skip_keys: bool,
    /// Reason why this switchover can never be exact.
    pub obstacle: Option<String>,
    /// Reason why the processes of this pod cannot borrow the old server.
    pub old_server_refusal: Option<String>,
    /// Present once the switchover is committed.
    pub commit: Option<Commit>,
}

/// Time in which an agent has not reached a server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    /// Duration so far.
    pub seconds: u64,
    /// Kind of the last error.
    pub cause: OutageCause,
    /// Last error.
    pub error: String,
}

/// Reason why an agent does not reach a server. A later one says more about the server itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum OutageCause {
    /// The pod lacks a Secret of the server, so the agent has not tried it.
    MissingSecret,
    /// The server answers with an error. For example, it is a replica, or does not accept the password.
    #[serde(rename = "LoginRefused")]
    Refused,
    /// The server does not answer.
    Unavailable,
    /// A cause that only newer versions know. It is no proof that the server is dead.
    #[serde(other)]
    Unknown,
}

/// Reason why a permitted switchover is not committed yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", content = "message")]
pub enum Delay {
    /// The next try will probably succeed.
    Retrying(String),
    /// A person has to remove the cause.
    Stuck(String),
    /// The keys may belong to another installation. A person can confirm the switchover.
    OwnershipUnclear(String),
    /// A cause that only newer versions know.
    #[serde(untagged)]
    Unknown {
        /// Description for people.
        #[serde(default)]
        message: String,
    },
}

impl Delay {
    /// Returns the description for people.
    pub fn message_mut(&mut self) -> &mut String {
        match self {
            Self::Retrying(message)
            | Self::Stuck(message)
            | Self::OwnershipUnclear(message)
            | Self::Unknown { message } => message,
        }
    }
}

/// Result of a switchover.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Commit {
    /// Time for which processes held their commands back. Absent if the commit was forced.
    pub pause_ms: Option<u64>,
    /// Number of copied keys.
    pub copied: u64,
    /// Prefixes with keys of unknown origin on the new server. Those stayed, unless the copy overwrote them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<String>,
    /// Number of these keys. A commit that release 0.3.0 has stored lacks it.
    #[serde(skip_serializing_if = "is_default")]
    pub existing: u64,
    /// Number of outdated keys that were deleted on a server that the app had left before.
    #[serde(skip_serializing_if = "is_default")]
    pub deleted: u64,
    /// Number of keys that were deleted from the caches of the database.
    #[serde(skip_serializing_if = "is_default")]
    pub emptied: u64,
    /// The first keys that the new server could not take as they are, each with the reason.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub incomplete: Vec<String>,
}

/// Switchover that the operator has given up, because new pods cannot use the old server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GivenUpSwitchover {
    /// Address and database of the new server.
    pub to: String,
    /// Roles and reason, for people.
    pub summary: String,
}

/// Switchover that the operator has seen committed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FinishedSwitchover {
    /// Roles of its clients.
    pub roles: Vec<String>,
    /// Result of [`Switchover::shown_roles`], if that differs from `roles`.
    #[serde(default, rename = "shownAs", skip_serializing_if = "Vec::is_empty")]
    pub shown_as: Vec<String>,
    /// Address and database of the old server.
    pub from: String,
    /// Address and database of the new server.
    pub to: String,
    /// Time at which the operator saw the commit.
    pub at: Timestamp,
    /// Its result.
    pub commit: Commit,
}

impl FinishedSwitchover {
    /// Returns the roles that messages name.
    #[must_use]
    pub fn shown_roles(&self) -> &[String] {
        if self.shown_as.is_empty() {
            &self.roles
        } else {
            &self.shown_as
        }
    }

    /// Returns the result for people.
    #[must_use]
    pub fn summary(&self) -> Message {
        let Self { from, to, .. } = self;
        let Commit {
            pause_ms,
            copied,
            kept,
            existing,
            deleted,
            emptied,
            incomplete,
        } = &self.commit;
        let roles = self.shown_roles().join(", ");
        let mut parts = vec![match pause_ms {
            Some(pause_ms) => format!(
                "role {roles}: all pods switched from {from} to {to} in a pause of {pause_ms} ms, \
                 with {copied} copied keys"
            ),
            None => format!(
                "role {roles}: the app has switched to {to} without the keys on {from}, because \
                 that server did not answer or was abandoned"
            ),
        }];

        let kept = kept.join("*, ");
        if *existing > 0 {
            parts.push(format!(
                "{existing} keys {kept}* on {to} were there before, and were kept unless the copy \
                 overwrote them"
            ));
        } else if !kept.is_empty() {
            parts.push(format!(
                "the keys {kept}* on {to} were kept, because {from} had none"
            ));
        }
        if *deleted > 0 {
            parts.push(format!("{deleted} outdated keys were deleted on {to}"));
        }
        if *emptied > 0 {
            parts.push(format!("{emptied} keys of caches were deleted on {to}"));
        }
        let summary = Message::from(parts.join("; "));
        if incomplete.is_empty() {
            return summary;
        }
        summary
            .then(format!("; {to} could not take some keys as they are"))
            .quoting(&incomplete.join(", "))
    }
}

#[cfg(test)]
mod tests;
