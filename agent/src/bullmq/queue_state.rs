//! Reads the state of queues: their numbers of jobs, limits, workers and last failure.
//!
//! A job moves between several keys, so separate commands could miss it or count it twice. `counts.lua` reads all keys
//! of a queue at one moment.

use std::collections::HashMap;
use std::sync::LazyLock;

use cabloy_model::reports::queue_report::{JobFailure, LongJob, QueueCounts, StallingJob};
use cabloy_model::syntax::foreign_text::ForeignText;
use futures::TryStreamExt as _;
use jiff::Timestamp;
use parking_lot::Mutex;
use redis::{RedisError, RedisResult};
use serde::Deserialize;

use crate::limits;
use crate::redis::concurrently;
use crate::redis::dial::Connection;

/// Maximum number of queues in one call. A long script blocks all other clients.
const QUEUES_PER_CALL: usize = 25;

static SCRIPT: LazyLock<redis::Script> = LazyLock::new(|| {
    redis::Script::new(concat!(
        include_str!("ends.lua"),
        include_str!("stalls.lua"),
        include_str!("counts.lua")
    ))
});

/// Queue as Redis has it.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Counted {
    /// Numbers of jobs, without name and backlog.
    #[serde(flatten)]
    pub counts: QueueCounts,
    /// Ids of the jobs that workers would take next.
    pub next: String,
    /// Whether an active worker has a job of the queue.
    pub has_worker: bool,
    /// Jobs that have stalled, among the oldest active ones and the next ones.
    pub stalled: Vec<StallingJob>,
    /// Running job whose attempt started first.
    pub oldest_active: Option<LongJob>,
    /// Maximum number of active jobs of all workers together.
    pub concurrency: Option<u64>,
    failed_at: Option<i64>,
    failed_reason: String,
    event_summary: String,
}

/// What earlier counts have found in the events, by the start of each queue's keys. Only `counts.lua` understands it.
#[derive(Debug, Default)]
pub struct EventSummaries(Mutex<HashMap<String, String>>);

impl EventSummaries {
    fn get(&self, root: &str) -> String {
        self.0.lock().get(root).cloned().unwrap_or_default()
    }

    fn set(&self, root: &str, summary: String) {
        let mut summaries = self.0.lock();
        if summary.is_empty() {
            summaries.remove(root);
            return;
        }
        // Nothing else removes the summaries of deleted queues.
        if summaries.len() > limits::counted_queues() {
            summaries.clear();
        }
        summaries.insert(root.to_owned(), summary);
    }
}

/// Counts the queues with these names, in their order.
///
/// Only the events of a queue show the failures of removed jobs, but reading them is most of the cost. So
/// `reads_events` decides it for each queue.
///
/// # Errors
/// Returns an error if the Redis server does not answer, or answers with an error.
pub async fn count(
    connection: &Connection,
    prefix: &str,
    names: &[&str],
    reads_events: impl Fn(&str) -> bool,
    summaries: &EventSummaries,
) -> RedisResult<Vec<Counted>> {
    let queues: Vec<_> = names
        .iter()
        .map(|name| (format!("{prefix}:{name}:"), reads_events(name)))
        .collect();
    let mut parts = concurrently::each(
        connection,
        queues.chunks(QUEUES_PER_CALL),
        |connection, queues| count_part(connection, queues, summaries),
    );
    let mut all = Vec::with_capacity(queues.len());
    while let Some(part) = parts.try_next().await? {
        all.extend(part);
    }
    Ok(all)
}

async fn count_part(
    mut connection: Connection,
    queues: &[(String, bool)],
    summaries: &EventSummaries,
) -> RedisResult<Vec<Counted>> {
    let mut all = Vec::with_capacity(queues.len());
    // The script ends early after large events, but not before its first queue.
    while all.len() < queues.len() {
        let left = &queues[all.len()..];
        let mut call = SCRIPT.prepare_invoke();
        for (root, reads_events) in left {
            call.arg((root, reads_events, summaries.get(root)));
        }
        let texts: Vec<Vec<u8>> = call.invoke_async(&mut connection).await?;
        for (text, (root, reads_events)) in texts.iter().zip(left) {
            let mut counted = parse(text)?;
            if *reads_events {
                summaries.set(root, std::mem::take(&mut counted.event_summary));
            }
            all.push(counted);
        }
    }
    Ok(all)
}

fn parse(json: &[u8]) -> RedisResult<Counted> {
    // The script may have cut the error of a job inside a character.
    let mut queue: Counted = serde_json::from_str(&String::from_utf8_lossy(json))
        .map_err(|_| RedisError::from((redis::ErrorKind::Parse, "the counts of a queue")))?;
    let failed_at = queue
        .failed_at
        .and_then(|at| Timestamp::from_millisecond(at).ok());
    let message = ForeignText::line(&std::mem::take(&mut queue.failed_reason));
    queue.counts.last_failure = failed_at.map(|at| JobFailure { at, message });
    Ok(queue)
}
