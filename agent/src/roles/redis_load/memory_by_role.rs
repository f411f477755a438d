//! Estimates the memory of each role from random keys.
//!
//! Redis reports only its total memory, and a scan of all keys would add load to a server that is overloaded already.
//! No key leaves this module, because a key may contain the ID of a session.

use std::collections::BTreeMap;
use std::time::Duration;

use cabloy_model::reports::redis_load::{OTHER, RedisLoad, UNKNOWN};
use redis::RedisResult;

use super::servers::Reading;
use crate::redis::dial::Connection;
use crate::redis::error::NodeError;

/// Interval between two estimates, while the used memory stays about the same.
const INTERVAL: Duration = Duration::from_mins(5);

/// Number of keys in one batch.
const BATCH: u64 = 100;

/// Maximum number of batches for one database. With 2,000 keys, a share is exact to about 5 points.
const MAX_BATCHES: u64 = 20;

/// Maximum number of fields that Redis measures in one key. With its default of 5, it may miss the data of all jobs.
const FIELDS: u32 = 32;

/// Result of one sample.
#[derive(Debug)]
pub(super) struct Estimate {
    at: Duration,
    /// Used memory of the server at that time.
    used: u64,
    /// Bytes by role, or the reason why they are unknown.
    pub roles: Result<BTreeMap<String, u64>, String>,
}

impl Estimate {
    /// Returns whether the estimate is recent, and the used memory has changed by less than a fifth. If a server fills
    /// within minutes, the earlier estimate would give wrong advice.
    pub(super) fn is_fresh(&self, used: u64, now: Duration) -> bool {
        now.saturating_sub(self.at) < INTERVAL && used.abs_diff(self.used) < self.used / 5
    }
}

pub(super) async fn estimate(
    reading: &mut Reading,
    settings: &RedisLoad,
    used: u64,
    now: Duration,
) -> Estimate {
    let roles = sample(reading, settings, used).await.map_err(|error| {
        let error = NodeError::from(error);
        format!("memory by role needs +randomkey +memory|usage: {error}")
    });
    Estimate {
        at: now,
        used,
        roles,
    }
}

async fn sample(
    reading: &mut Reading,
    settings: &RedisLoad,
    used: u64,
) -> RedisResult<BTreeMap<String, u64>> {
    let mut roles = BTreeMap::<String, u64>::new();
    for (db, mut connection) in std::mem::take(&mut reading.databases) {
        let keys = reading.keys(db);
        let batches = keys.div_ceil(BATCH / 10).min(MAX_BATCHES);
        let mut method = Method::Script;
        for _ in 0..batches {
            for (key, bytes) in method.random_keys(&mut connection).await? {
                let prefixes = reading.roles.iter().flat_map(|role| {
                    settings
                        .prefixes
                        .get(role)
                        .into_iter()
                        .flatten()
                        .map(move |prefix| (role.as_str(), prefix))
                });
                let owner = prefixes
                    .filter(|(_, prefix)| key.starts_with(prefix.as_bytes()))
                    .max_by_key(|(_, prefix)| prefix.len());
                let role = owner.map_or(OTHER, |(role, _)| role);
                *roles.entry(role.to_owned()).or_default() +=
                    scaled(bytes, keys, batches * BATCH, used);
            }
        }
    }
    let explained: u64 = roles.values().sum();
    if explained < used / 2 {
        roles.insert(UNKNOWN.to_owned(), used - explained);
    }
    Ok(roles)
}

/// Extrapolates from one sampled key to the whole database. The result is capped, because a huge key, such as the list
/// of a queue, is rare, and would distort the estimate if the sample happens to have it.
fn scaled(bytes: u64, keys: u64, sampled: u64, used: u64) -> u64 {
    (bytes.saturating_mul(keys) / sampled).min(bytes.max(used / 20))
}

/// Way to read a batch.
#[derive(Clone, Copy)]
enum Method {
    /// One command, because some providers bill each.
    Script,
    /// Two commands for each key. A script fails if the user may not run one, or may not read one of its keys.
    Pipeline,
}

impl Method {
    /// Returns random keys with their sizes.
    async fn random_keys(
        &mut self,
        connection: &mut Connection,
    ) -> RedisResult<Vec<(Vec<u8>, u64)>> {
        if let Self::Script = self {
            let mut script = redis::cmd("EVAL");
            script.arg(include_str!("sample.lua")).arg(0);
            match script.arg(BATCH).arg(FIELDS).query_async(connection).await {
                Ok(sample) => return Ok(sample),
                Err(error) => {
                    let error = NodeError::from(error);
                    tracing::debug!(%error, "samples the memory without a script");
                    *self = Self::Pipeline;
                }
            }
        }
        pipelined_keys(connection).await
    }
}

/// Leaves out keys that have just expired, or that the user may not read.
async fn pipelined_keys(connection: &mut Connection) -> RedisResult<Vec<(Vec<u8>, u64)>> {
    let mut random = redis::pipe();
    for _ in 0..BATCH {
        random.cmd("RANDOMKEY");
    }
    random.ignore_errors();
    let keys: Vec<RedisResult<Option<Vec<u8>>>> = random.query_async(connection).await?;
    let keys = keys
        .into_iter()
        .filter_map(Result::transpose)
        .collect::<RedisResult<Vec<_>>>()?;
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    let mut usage = redis::pipe();
    for key in &keys {
        usage.cmd("MEMORY").arg("USAGE").arg(key);
        usage.arg("SAMPLES").arg(FIELDS);
    }
    usage.ignore_errors();
    let sizes: Vec<RedisResult<Option<u64>>> = usage.query_async(connection).await?;
    if sizes.iter().all(Result::is_err)
        && let Some(Err(error)) = sizes.first()
    {
        return Err(error.clone());
    }
    Ok(keys
        .into_iter()
        .zip(sizes)
        .filter_map(|(key, size)| Some((key, size.ok()??)))
        .collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_huge_key_in_the_sample_stands_only_for_itself() {
        let used = 1_000_000_000;
        assert_eq!(scaled(1_000, 1_000_000, 2_000, used), 500_000);
        assert_eq!(scaled(80_000_000, 1_000_000, 2_000, used), 80_000_000);
    }

    #[test]
    fn an_estimate_is_repeated_after_five_minutes_or_when_the_memory_changes_much() {
        let estimate = Estimate {
            at: Duration::ZERO,
            used: 1_000,
            roles: Ok(BTreeMap::new()),
        };
        let is_fresh = |used, seconds| estimate.is_fresh(used, Duration::from_secs(seconds));
        assert!(is_fresh(1_100, 299));
        assert!(!is_fresh(1_000, 300) && !is_fresh(1_300, 15) && !is_fresh(700, 15));
    }
}
