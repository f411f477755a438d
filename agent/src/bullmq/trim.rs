//! Removes old finished jobs, which would otherwise fill Redis.
//!
//! A script blocks all other clients, so it removes one batch at a time. A large surplus takes several rounds.

use std::sync::LazyLock;

use redis::{AsyncCommands as _, RedisResult, Script};
use tokio::sync::Semaphore;

use crate::redis::concurrently;
use crate::redis::dial::Connection;

/// Maximum number of jobs that one command removes.
const BATCH: usize = 500;

/// Maximum number of such commands for a queue in one call.
const MAX_BATCHES: usize = 20;

static SCRIPT: LazyLock<Script> = LazyLock::new(|| {
    Script::new(concat!(
        include_str!("delete_job.lua"),
        include_str!("trim.lua")
    ))
});

/// Does [`trim`] for many sets, each with its `root`, `state` and `keep`. Returns the number of all removed jobs.
pub(crate) async fn trim_all(
    connection: &Connection,
    sets: Vec<(String, &str, u32)>,
) -> RedisResult<u64> {
    let in_flight = &Semaphore::new(BATCH);
    let removed = concurrently::all(connection, sets, |mut connection, set| async move {
        let (root, state, keep) = set;
        let jobs: usize = connection.zcard(format!("{root}{state}")).await?;
        let surplus = jobs.saturating_sub(keep as usize).min(BATCH);
        if surplus == 0 {
            return Ok(0);
        }
        // Redis runs the scripts that arrive together without a pause, so together they have only one batch.
        let surplus = u32::try_from(surplus).unwrap_or_default();
        let _permits = in_flight.acquire_many(surplus).await;
        trim(&mut connection, &root, state, keep).await
    });
    Ok(removed.await?.into_iter().sum())
}

/// Removes the oldest jobs in the set `state` beyond `keep`, and returns their number. `root` is the start of the
/// queue's keys. Failed jobs of unfinished flows stay.
///
/// # Errors
/// Returns an error if the Redis server does not answer, or answers with an error.
pub async fn trim(
    connection: &mut Connection,
    root: &str,
    state: &str,
    keep: u32,
) -> RedisResult<u64> {
    let mut removed = 0;
    let mut skipped = 0;
    for _ in 0..MAX_BATCHES {
        let mut call = SCRIPT.key(format!("{root}{state}"));
        call.arg(root).arg(keep).arg(BATCH).arg(skipped);
        let (removed_now, skipped_now): (usize, usize) = call.invoke_async(connection).await?;
        removed += removed_now as u64;
        skipped += skipped_now;
        if removed_now + skipped_now < BATCH {
            break;
        }
    }
    Ok(removed)
}
