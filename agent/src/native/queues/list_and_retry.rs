//! Lists failed jobs, and retries them on request.
//!
//! A queue may have very many failed jobs, each with large data and a large error. So the work is done in batches, and
//! only IDs and the start of each error leave Redis.

use std::cmp::Reverse;

use cabloy_crds::enums::Framework;
use cabloy_crds::foreign_text::ForeignText;
use cabloy_crds::native_requests::{JobRetry, JobSelector};
use cabloy_crds::queue_report::{FailedJob, FailedJobs, JobFailure};
use jiff::Timestamp;
use redis::{AsyncCommands as _, RedisResult, Script};

use super::CountError;
use super::backlog::{Queue, split_name};
use super::store::QueueStore;
use crate::bullmq::events::MAX_TEXT;
use crate::config::files::LoadedConfig;
use crate::redis::dial::Connection;
use crate::redis::role_connections::RoleConnections;

/// Maximum number of jobs in a list, and in one call of the script.
const BATCH: u8 = 100;

/// Maximum number of calls for a queue in one round.
const MAX_BATCHES: usize = 100;

/// Returns the start of a job's error. The whole error may have many megabytes.
const READ_REASON: &str =
    "return string.sub(redis.call('HGET', KEYS[1], 'failedReason') or '', 1, ARGV[1])";

const RETRY: &str = concat!(
    include_str!("../../bullmq/paused.lua"),
    include_str!("retry.lua")
);

fn selects(jobs: &JobSelector, queue: &str, framework: Framework) -> bool {
    let (tenant, name) = split_name(queue, framework);
    name == jobs.queue && (jobs.tenant.is_none() || jobs.tenant.as_deref() == tenant)
}

/// Returns the newest of the selected jobs.
pub(crate) async fn list(
    connections: &RoleConnections,
    loaded: &LoadedConfig,
    jobs: &JobSelector,
) -> Result<FailedJobs, CountError> {
    let mut store = QueueStore::open(connections, loaded).await?;
    let framework = loaded.file.app.framework;
    let mut names: Vec<_> = store.entries().await?.into_keys().collect();
    let unlisted = store.find_unlisted(&jobs.queue, &names).await?;
    names.extend(unlisted);
    names.retain(|queue| selects(jobs, queue, framework));
    let read = read_failed_jobs(&mut store, &names, jobs.id.as_deref(), framework).await;
    read.map_err(|error| store.error(&error))
}

async fn read_failed_jobs(
    store: &mut QueueStore<'_>,
    queues: &[String],
    id: Option<&str>,
    framework: Framework,
) -> RedisResult<FailedJobs> {
    let prefix = &store.config.prefix;
    let connection = &mut store.client.connection;
    let time = |at| Timestamp::from_millisecond(at).unwrap_or_default();
    let mut report = FailedJobs::default();
    let mut newest = Vec::new();
    for queue in queues {
        let set = format!("{prefix}:{queue}:failed");
        let (total, oldest_job, newest_jobs) = read_ends(connection, &set, id).await?;
        report.total += total;
        report.oldest = oldest_job
            .iter()
            .map(|(_, at)| time(*at))
            .chain(report.oldest)
            .min();
        newest.extend(
            newest_jobs
                .into_iter()
                .map(|(id, at)| (Reverse(at), queue, id)),
        );
        newest.sort();
        newest.truncate(BATCH.into());
    }

    let read_reason = Script::new(READ_REASON);
    for (Reverse(at), queue, id) in newest {
        let mut call = read_reason.key(format!("{prefix}:{queue}:{id}"));
        let reason: Vec<u8> = call.arg(MAX_TEXT).invoke_async(connection).await?;
        let failure = JobFailure {
            at: time(at),
            message: ForeignText::line(&String::from_utf8_lossy(&reason)),
        };
        report.jobs.push(FailedJob {
            id,
            tenant: split_name(queue, framework).0.map(str::to_owned),
            failure,
        });
    }
    Ok(report)
}

/// IDs of jobs, each with the time of its failure in milliseconds.
type Failures = Vec<(String, i64)>;

/// Returns the size of a set of failed jobs, its oldest job, and its newest jobs. With `id`, only that job counts.
async fn read_ends(
    connection: &mut Connection,
    set: &str,
    id: Option<&str>,
) -> RedisResult<(u64, Failures, Failures)> {
    let Some(id) = id else {
        return redis::pipe()
            .zcard(set)
            .zrange_withscores(set, 0, 0)
            .zrange_withscores(set, -isize::from(BATCH), -1)
            .query_async(connection)
            .await;
    };
    let failed_at: Option<i64> = connection.zscore(set, id).await?;
    let Some(failed_at) = failed_at else {
        return Ok((0, Vec::new(), Vec::new()));
    };
    let job = (id.to_owned(), failed_at);
    Ok((1, vec![job.clone()], vec![job]))
}

/// Carries out the requests in the file, and adds those that are complete to `finished`. A finished request is not
/// repeated: if Redis returns from an older snapshot, its jobs show as failed again, but they have run.
pub(super) async fn retry(
    store: &mut QueueStore<'_>,
    queues: &[Queue],
    framework: Framework,
    now: Timestamp,
    finished: &mut Vec<JobRetry>,
) -> Result<(), CountError> {
    let requests = &store.config.retries;
    finished.retain(|request| requests.contains(request));
    for request in requests {
        // A request with a time in the future waits, or it would retry a job again and again.
        if request.until >= now || finished.contains(request) {
            continue;
        }

        let unlisted = store.count_unlisted(&request.jobs.queue, queues).await?;
        let selected: Vec<_> = queues
            .iter()
            .chain(&unlisted)
            .filter(|queue| selects(&request.jobs, &queue.name, framework))
            .collect();
        // Without a selected queue, the request stays open: the search may not have found its tenant yet.
        let mut is_complete = !selected.is_empty();
        for queue in selected {
            if queue.counted.counts.failed == 0 {
                continue;
            }
            let retried = retry_in(store, &queue.name, request, framework).await;
            is_complete &= retried.map_err(|error| store.error(&error))?;
        }
        if is_complete {
            let confirmed = store.client.connection.ensure_no_failover().await;
            confirmed.map_err(|error| store.error(&error))?;
            tracing::debug!(jobs = ?request.jobs, "finished a request to retry jobs");
            finished.push(request.clone());
        } else {
            tracing::trace!(jobs = ?request.jobs, "a retry has jobs left, or its queue is unknown");
        }
    }
    Ok(())
}

/// Retries the jobs of one queue. Returns whether none is left for the next round.
async fn retry_in(
    store: &mut QueueStore<'_>,
    queue: &str,
    request: &JobRetry,
    framework: Framework,
) -> RedisResult<bool> {
    let script = Script::new(RETRY);
    let mut call = script.arg(format!("{}:{queue}:", store.config.prefix));
    call.arg(request.until.as_millisecond())
        .arg(BATCH)
        .arg(framework != Framework::Cabloy4)
        .arg(&request.jobs.id);
    for _ in 0..MAX_BATCHES {
        let count: u8 = call.invoke_async(&mut store.client.connection).await?;
        if count < BATCH {
            return Ok(true);
        }
    }
    Ok(false)
}
