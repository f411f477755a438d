//! Reads the errors of many failed jobs, to count their causes or to find those that match a pattern.
//!
//! Only the agent has the filter for secrets, so Redis does not compare any text. Each call is short, because a script
//! blocks all other clients.

use std::ops::Range;
use std::sync::LazyLock;

use cabloy_model::syntax::foreign_text::ForeignText;
use cabloy_model::syntax::job_pattern::JobPattern;
use redis::{RedisResult, Script};
use tokio::sync::Semaphore;

use crate::bullmq::events::MAX_TEXT;
use crate::redis::dial::Connection;

/// Maximum number of jobs in one call of a script.
const BATCH: u32 = 100;

/// Limits the errors that the batches of all queues read at one time. They need memory, and time on the only thread.
static IN_FLIGHT: Semaphore = Semaphore::const_new(1_000);

static SCRIPT: LazyLock<Script> = LazyLock::new(|| {
    Script::new(concat!(
        include_str!("../../bullmq/ends.lua"),
        include_str!("errors.lua")
    ))
});

/// Failed job. Its texts have not passed the filter for secrets, so they stay in this module.
pub(super) struct Failure {
    pub id: String,
    /// Time in milliseconds.
    pub at: i64,
    name: String,
    error: String,
}

impl Failure {
    pub(super) fn error(&self) -> ForeignText {
        ForeignText::line(&self.error)
    }

    pub(super) fn matches(&self, pattern: &JobPattern) -> bool {
        pattern.matches(&self.name, &self.error)
    }
}

/// Reads the next of the failed jobs with these ranks, the oldest first. The batch is empty only at the end.
pub(super) async fn batch(
    connection: &mut Connection,
    root: &str,
    ranks: Range<u64>,
) -> RedisResult<Vec<Failure>> {
    if ranks.is_empty() {
        return Ok(Vec::new());
    }
    let size = u32::try_from(ranks.end - ranks.start).map_or(BATCH, |size| size.min(BATCH));
    let _permits = IN_FLIGHT.acquire_many(size).await;
    let last = ranks.start + u64::from(size) - 1;
    read(connection, root, &[(ranks.start, last)]).await
}

/// Reads the failed jobs with these ranks, which rise.
pub(super) async fn at_ranks(
    connection: &mut Connection,
    root: &str,
    ranks: &[u64],
) -> RedisResult<Vec<Failure>> {
    let ranges: Vec<_> = ranks.iter().map(|rank| (*rank, *rank)).collect();
    let mut failures = Vec::new();
    while failures.len() < ranges.len() {
        let next = read(connection, root, &ranges[failures.len()..]).await?;
        // The set has shrunk meanwhile.
        if next.is_empty() {
            break;
        }
        failures.extend(next);
    }
    Ok(failures)
}

async fn read(
    connection: &mut Connection,
    root: &str,
    ranges: &[(u64, u64)],
) -> RedisResult<Vec<Failure>> {
    let mut call = SCRIPT.arg(root);
    call.arg(MAX_TEXT).arg(ranges);
    let jobs: Vec<[Vec<u8>; 4]> = call.invoke_async(connection).await?;
    Ok(jobs
        .into_iter()
        .map(|fields| {
            let [id, at, name, error] =
                fields.map(|field| String::from_utf8_lossy(&field).into_owned());
            Failure {
                id,
                at: at.parse().unwrap_or_default(),
                name,
                error,
            }
        })
        .collect())
}
