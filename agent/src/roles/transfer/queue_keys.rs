//! Tells the keys of queues from other keys, whatever their prefix.
//!
//! A generic app may have queues that its resource does not name. A copy of their jobs would run twice, and without a
//! copy they stay behind.

use std::collections::BTreeSet;

use futures::TryStreamExt as _;

use super::keys::{has_prefix, is_agents, printable};
use super::server::{Error, OpenServer, command};
use crate::bullmq::scan::Scan;
use crate::redis::concurrently;

/// Maximum number of keys in one script.
const BATCH: usize = 100;

/// Maximum number of queues that a report names.
const MAX_NAMED: usize = 3;

/// States of the jobs that have yet to run.
const OPEN_STATES: [&str; 6] = [
    "wait",
    "paused",
    "active",
    "delayed",
    "prioritized",
    "waiting-children",
];

/// Returns for each key its queue, as `<prefix>:<name>`. The text is empty for other keys.
async fn queues_of(server: &OpenServer, keys: &[Vec<u8>]) -> Result<Vec<Vec<u8>>, Error> {
    let mut queues = Vec::new();
    for batch in keys.chunks(BATCH) {
        let mut call = command("EVAL", include_str!("queue_keys.lua"));
        let found: Vec<Vec<u8>> = server.query(call.arg(0).arg(batch)).await?;
        queues.extend(found);
    }
    Ok(queues)
}

/// Returns the keys that belong to no queue.
pub(crate) async fn without_queues(
    server: &OpenServer,
    keys: Vec<Vec<u8>>,
) -> Result<Vec<Vec<u8>>, Error> {
    let queues = queues_of(server, &keys).await?;
    let pairs = keys.into_iter().zip(queues);
    let others = pairs.filter(|(_, queue)| queue.is_empty());
    Ok(others.map(|(key, _)| key).collect())
}

/// Returns whether the database has a key that belongs to no queue, no agent, and none of these prefixes.
pub(crate) async fn has_other_keys(
    server: &OpenServer,
    prefixes: &[String],
) -> Result<bool, Error> {
    let mut scan = Scan::default();
    loop {
        let (mut keys, is_last) = server.scan(&mut scan, "*").await?;
        keys.retain(|key| !is_agents(key) && !has_prefix(key, prefixes));
        let is_found = !without_queues(server, keys).await?.is_empty();
        if is_found || is_last {
            return Ok(is_found);
        }
    }
}

async fn has_open_jobs(server: &OpenServer, queue: &[u8]) -> Result<bool, Error> {
    let states = OPEN_STATES.map(|state| [queue, b":", state.as_bytes()].concat());
    server.query(&command("EXISTS", &states[..])).await
}

/// Search for queues with open jobs. It goes in steps, so that its caller can keep a lease.
#[derive(Default)]
pub(crate) struct OpenQueues {
    scan: Scan,
    pub found: BTreeSet<String>,
}

impl OpenQueues {
    /// Reads further keys, except those with these prefixes. Returns whether the search has ended.
    pub(crate) async fn step(
        &mut self,
        server: &OpenServer,
        prefixes: &[String],
    ) -> Result<bool, Error> {
        // A queue has this counter from its first job on.
        let (mut keys, is_last) = server.scan(&mut self.scan, "*:id").await?;
        keys.retain(|key| !has_prefix(key, prefixes));
        let mut queues = queues_of(server, &keys).await?;
        queues.retain(|queue| !queue.is_empty());
        let checks = concurrently::run(queues.iter().map(|queue| has_open_jobs(server, queue)));
        let are_open: Vec<bool> = checks.try_collect().await?;
        for (queue, is_open) in queues.iter().zip(are_open) {
            if is_open {
                self.found.insert(printable(queue));
            }
            if self.found.len() == MAX_NAMED {
                return Ok(true);
            }
        }
        Ok(is_last)
    }
}
