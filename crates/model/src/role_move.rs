//! Moves of a role's data to another Redis server.
//!
//! The operator adds a move to `leader.json` when somebody edits the server of a role. Agents carry it out and report
//! the progress in `/status`.

use std::collections::BTreeSet;
use std::net::IpAddr;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::names::{BROADCAST_ROLE, QUEUE_ROLE};
use crate::redis_client::RedisClient;
use crate::syntax::is_default;

/// Move of a role's data from the server before an edit to the server after it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is a stored field, and independent of the others"
)]
pub struct RoleMove {
    /// Unix time of the edit. No two moves of a role have the same one.
    pub id: u64,
    /// Role whose server was edited.
    pub role: String,
    /// Data that moves.
    pub data: MovedData,
    /// Server before the edit.
    pub from: RedisClient,
    /// Server after the edit.
    pub to: RedisClient,
    /// Whether pods still use the server before the edit. Jobs move only when none does.
    #[serde(default)]
    pub rolling: bool,
    /// Whether no pod was ever ready with the server before the edit, for example because its name was misspelled. Then
    /// the operator ends the move at an error, unless an agent has found jobs there. Agents take nothing from it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unused: bool,
    /// Whether it copies keys without `move: Copy`. Then it ends if the old server is dead or refuses the agents.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_optional: bool,
    /// Prefixes of the caches of the database, which start empty on the new server.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub emptied: Vec<String>,
    /// Prefixes of other data that overlap those of the move. It never takes their keys for outdated, and does not copy
    /// those that lie within its own.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_prefixes: Vec<String>,
    /// How we know that the data belongs to the app.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ownership: Ownership,
    /// Whether the manifests of a generic app take the new server from the role's `ConfigMap`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_followed: bool,
}

impl RoleMove {
    /// See [`MovedData::canonical_role`]. Messages name this role, and annotations name [`Self::role`].
    #[must_use]
    pub fn canonical_role(&self) -> &str {
        self.data.canonical_role(&self.role)
    }

    /// Returns whether it copies keys without a prefix, and so all that belong to no queue and no other role.
    #[must_use]
    pub fn copies_database(&self) -> bool {
        self.copied_prefixes().iter().any(String::is_empty)
    }

    /// Returns whether new pods wait for the first pass of this move. See [`MoveDetails::is_first_pass`].
    #[must_use]
    pub fn delays_pods(&self) -> bool {
        !self.unused && !self.copied_prefixes().is_empty()
    }

    /// Returns the prefixes whose keys are copied.
    #[must_use]
    pub fn copied_prefixes(&self) -> Vec<String> {
        match &self.data {
            MovedData::Keys { patterns } => patterns.iter().map(|text| prefix_of(text)).collect(),
            MovedData::Jobs { .. } | MovedData::Messages { .. } => Vec::new(),
        }
    }

    /// Returns all prefixes whose keys the move may change on the new server.
    #[must_use]
    pub fn prefixes(&self) -> Vec<String> {
        match &self.data {
            MovedData::Jobs { prefix } => vec![format!("{prefix}:")],
            MovedData::Keys { .. } => [self.copied_prefixes(), self.emptied.clone()].concat(),
            MovedData::Messages { .. } => Vec::new(),
        }
    }
}

/// Returns the pattern of all keys with this prefix.
fn pattern_of(prefix: &str) -> String {
    let mut pattern = String::new();
    for character in prefix.chars() {
        if "*?[]\\^".contains(character) {
            pattern.push('\\');
        }
        pattern.push(character);
    }
    pattern + "*"
}

fn prefix_of(pattern: &str) -> String {
    let mut prefix = String::new();
    let mut characters = pattern.chars();
    while let Some(character) = characters.next() {
        match character {
            '*' => break,
            '\\' => prefix.extend(characters.next()),
            plain => prefix.push(plain),
        }
    }
    prefix
}

/// How we know that the data on an old server belongs to the app.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ownership {
    /// The resource names no prefix. Agents only search for jobs with the usual one.
    Guessed,
    /// The resource names the keys. Agents check that no other app uses them.
    #[default]
    Declared,
    /// A person has confirmed the move.
    Confirmed,
}

/// Server that a role has left.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerServer {
    /// Name of the role.
    pub role: String,
    /// Address and database of the server.
    pub from: String,
    /// Address and database of the server that the role uses instead.
    pub to: String,
    /// Reason why the app does not need its data.
    pub end: MoveEnd,
    /// See [`MoveDetails::other_queues`].
    #[serde(rename = "otherQueues", default, skip_serializing_if = "is_default")]
    pub other_queues: BTreeSet<String>,
    /// See [`MoveDetails::overtaken`].
    #[serde(default, skip_serializing_if = "is_default")]
    pub overtaken: u64,
}

impl FormerServer {
    /// Returns whether an agent has found data there that its move did not take.
    #[must_use]
    pub fn has_findings(&self) -> bool {
        !self.other_queues.is_empty() || self.overtaken > 0
    }
}

/// Says what [`MoveDetails::overtaken`] means for the server `from`.
#[must_use]
pub fn describe_overtaken(count: u64, from: &str) -> String {
    format!(
        "{count} keys were not copied, because the app had written them on the new server first: \
         their earlier contents are only on {from}"
    )
}

/// Reason why an app does not need the data on a former server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum MoveEnd {
    /// An agent has searched the server after the move.
    Verified,
    /// A person has abandoned the move.
    Abandoned,
    /// The field `move` of the role leaves the data there, or nothing can copy it.
    NotWanted,
    /// No pod has worked with the server.
    NeverUsed,
}

/// Data that moves with a role.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum MovedData {
    /// Jobs of `BullMQ` that have not completed, and repeatable jobs that the app added at run time.
    Jobs {
        /// Prefix of the queues' keys.
        prefix: String,
    },
    /// Keys with their remaining time to live. They are copied during the rollout and once more after it.
    Keys {
        /// Patterns of the keys, for `SCAN`.
        patterns: Vec<String>,
    },
    /// Messages of a Pub/Sub channel, in both directions while pods use different servers.
    Messages {
        /// Channel of the app.
        channel: String,
    },
}

impl MovedData {
    /// Returns the role under which pods know this data of `role`. An edit may give the queues a role of their own, or
    /// leave them to role `default`.
    #[must_use]
    pub fn canonical_role<'a>(&self, role: &'a str) -> &'a str {
        match self {
            Self::Jobs { .. } => QUEUE_ROLE,
            Self::Messages { .. } => BROADCAST_ROLE,
            Self::Keys { .. } => role,
        }
    }

    /// Returns the keys with these prefixes.
    #[must_use]
    pub fn keys(prefixes: &[String]) -> Self {
        Self::Keys {
            patterns: prefixes.iter().map(|prefix| pattern_of(prefix)).collect(),
        }
    }
}

/// Progress of a [`RoleMove`] from the view of the agent that carries it out.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RoleMoveProgress {
    /// See [`RoleMove::id`].
    pub id: u64,
    /// See [`RoleMove::role`].
    pub role: String,
    /// Whether all data has moved, and nothing uses the old server any more.
    pub done: bool,
    /// Number of moved jobs, keys or messages.
    pub moved: u64,
    /// Number of jobs or keys that are still on the old server.
    pub left: u64,
    /// Reason why the move does not make progress, such as an unreachable server.
    pub error: Option<String>,
    /// Result of the search of the old server. Without it, `done` is not verified.
    pub details: Option<MoveDetails>,
}

impl RoleMoveProgress {
    /// Returns whether the move may end. Without a final search, failed and repeatable jobs could stay behind.
    #[must_use]
    pub fn is_verified(&self, data: &MovedData) -> bool {
        let needs_final_search = matches!(data, MovedData::Jobs { .. });
        let has_searched = self.details.is_some();
        self.done && (has_searched || !needs_final_search)
    }
}

/// What a move did beside moving, and what it waits for.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct MoveDetails {
    /// Number of completed jobs that stay on the old server, as the last search found them.
    pub completed: u64,
    /// Number of native schedules that stay on the old server, as the last search found them.
    pub native_schedules: u64,
    /// Number of jobs that were dropped because the new server had the same job.
    pub duplicates: u64,
    /// Number of jobs that got a new ID because theirs was taken on the new server.
    pub renamed: u64,
    /// Estimate of the time until all jobs have moved.
    pub seconds_left: Option<u64>,
    /// Work on the old server that has to end first.
    pub awaited: Option<String>,
    /// Check that the new server does not allow.
    pub warning: Option<String>,
    /// Why the agent does not take the data without a person.
    pub doubt: Option<Doubt>,
    /// Time from which the old server counts as dead or refusing. Absent unless that server causes the error.
    pub old_server_lost_at: Option<Timestamp>,
    /// Some queues with open jobs that stay on the old server, because the resource does not name their prefix.
    #[serde(skip_serializing_if = "is_default")]
    pub other_queues: BTreeSet<String>,
    /// Number of keys that got no copy, because the new server had another value for them first.
    #[serde(skip_serializing_if = "is_default")]
    pub overtaken: u64,
    /// Whether new pods wait, because a copy has not made its first pass through all keys.
    #[serde(skip_serializing_if = "is_default")]
    pub is_first_pass: bool,
}

/// Reason why it may be wrong to take the data from the old server. Each has its own advice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind")]
pub enum Doubt {
    /// Workers still take jobs on the old server, although the rollout has ended.
    ActiveWorkers {
        /// Addresses from which they are connected. Empty if the server does not list its clients.
        addresses: BTreeSet<IpAddr>,
    },
    /// Nothing shows that a generic app uses the new server.
    NotFollowed,
    /// No pod of this installation has worked with the old server.
    UnusedServer,
    /// The resource does not name the prefix of the jobs.
    UndeclaredPrefix,
    /// Another installation uses the same keys on the old server.
    SharedOldServer,
    /// Another installation uses the same keys on the new server, or keys there lack our marker.
    SharedNewServer,
    /// All jobs have moved, and their prefix has other keys, such as those of a plugin. A confirmation moves them.
    OtherKeys,
    /// A later release has reported it.
    #[serde(other)]
    Unknown,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_with_special_characters_survives_its_pattern() {
        let prefix = r"io[1]*\:";
        assert_eq!(pattern_of(prefix), r"io\[1\]\*\\:*");
        assert_eq!(prefix_of(&pattern_of(prefix)), prefix);
    }

    #[test]
    fn a_move_ends_when_it_is_done_and_one_of_jobs_only_after_a_final_search() {
        let jobs = MovedData::Jobs {
            prefix: "bull".into(),
        };
        let keys = MovedData::Keys {
            patterns: Vec::new(),
        };
        for (data, done, has_searched, expected) in [
            (&jobs, true, true, true),
            (&jobs, true, false, false),
            (&jobs, false, true, false),
            (&keys, true, false, true),
            (&keys, false, false, false),
        ] {
            let progress = RoleMoveProgress {
                done,
                details: has_searched.then(MoveDetails::default),
                ..RoleMoveProgress::default()
            };
            assert_eq!(
                progress.is_verified(data),
                expected,
                "{data:?} {progress:?}"
            );
        }
    }
}
