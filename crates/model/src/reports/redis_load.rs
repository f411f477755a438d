//! Load of the Redis servers of all roles: what the leader needs to measure it, and what it reports.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Name for the memory of keys that belong to no role of the server.
pub const OTHER: &str = "other";

/// Name for the memory that a sample does not explain. It appears only if it is more than half.
pub const UNKNOWN: &str = "unknown";

/// Field `redisLoad` of `agent.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RedisLoad {
    /// Prefixes of the keys of each role. A role without a file shares the connection `default`.
    #[serde(default)]
    pub prefixes: BTreeMap<String, Vec<String>>,
}

/// Load of one server. An absent number is unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ServerLoad {
    /// Address as `host:port`, or the sentinels.
    pub server: String,
    /// Roles that use the server.
    pub roles: Vec<String>,
    /// Whether the server has answered in the last round.
    pub up: bool,
    /// CPU time of the main thread in the last minute, in percent of one core.
    pub cpu_percent: Option<u64>,
    /// Share of scripts in that time.
    pub script_percent: Option<u64>,
    /// Used memory.
    pub memory_bytes: Option<u64>,
    /// `maxmemory`. 0 means no limit.
    pub max_memory_bytes: Option<u64>,
    /// `maxmemory-policy`.
    pub policy: Option<String>,
    /// Number of keys that the server has evicted since its start.
    pub evicted_keys: Option<u64>,
    /// Number of connections.
    pub clients: Option<u64>,
    /// `maxclients`.
    pub max_clients: Option<u64>,
    /// Estimated memory of each role, of [`OTHER`] and of [`UNKNOWN`]. Empty on a server with one role.
    pub role_memory_bytes: BTreeMap<String, u64>,
    /// Number of finished jobs that the server keeps.
    pub finished_jobs: Option<u64>,
    /// Reasons why numbers are unknown.
    pub errors: Vec<String>,
    /// Edits that the warnings about this server advise.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub edits: Vec<AdvisedEdit>,
}

/// Parts of a warning that advises an edit of the resource.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct AdvisedEdit {
    /// Kind of the warning, such as `RedisFull`.
    pub reason: String,
    /// Its message without the edit.
    pub advice: String,
    /// YAML for the `spec` of the resource.
    pub edit: String,
}

impl ServerLoad {
    /// Returns the shares of the memory in percent, largest first. A sample is no more exact than steps of 5.
    #[must_use]
    pub fn memory_shares(&self) -> Vec<(&str, u64)> {
        let mut parts = Vec::from_iter(&self.role_memory_bytes);
        parts.sort_by_key(|(_, bytes)| Reverse(**bytes));
        let all = self
            .role_memory_bytes
            .values()
            .copied()
            .fold(0, u64::saturating_add);
        let shares = parts.into_iter().filter_map(|(role, bytes)| {
            // Rounds to the nearest multiple of 5.
            let share = (percent(*bytes, all)? + 2) / 5 * 5;
            (share > 0).then_some((role.as_str(), share))
        });
        shares.collect()
    }
}

/// Returns `part` in percent of `all`, rounded down. `None` if `all` is 0.
#[must_use]
pub fn percent(part: u64, all: u64) -> Option<u64> {
    part.saturating_mul(100).checked_div(all)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn shares_of_the_memory_are_rounded_to_steps_of_5_and_the_largest_comes_first() {
        let bytes = [("auth", 20), ("cache", 30), ("io", 220), ("queue", 730)];
        let mut load = ServerLoad {
            role_memory_bytes: bytes.map(|(role, bytes)| (role.to_owned(), bytes)).into(),
            ..ServerLoad::default()
        };
        assert_eq!(
            load.memory_shares(),
            [("queue", 75), ("io", 20), ("cache", 5)]
        );

        load.role_memory_bytes = [("io".to_owned(), 0)].into();
        assert_matches!(load.memory_shares()[..], []);
    }
}
