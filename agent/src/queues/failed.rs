//! Lists and retries failed jobs. Their data stays in Redis.

use std::cmp::Reverse;

use cabloy_crds::enums::Framework;
use cabloy_crds::native_requests::{JobRetry, JobSelector};
use cabloy_crds::queue_report::{FailedJob, FailedJobs, JobFailure};
use jiff::Timestamp;
use redis::{AsyncCommands as _, RedisResult, Script};

use super::backlog::{Queue, split};
use super::{CountError, Store};
use crate::bullmq::counts::job_error;
use crate::config::files::LoadedConfig;
use crate::redis::role_connections::RoleConnections;

/// Maximum number of jobs in a list, and in one call of the script.
const BATCH: u8 = 100;

/// Maximum number of calls for a queue in one round.
const MAX_BATCHES: usize = 100;

const RETRY: &str = concat!(
    include_str!("../bullmq/paused.lua"),
    include_str!("retry.lua")
);

fn selects(jobs: &JobSelector, queue: &str, framework: Framework) -> bool {
    let (tenant, name) = split(queue, framework);
    name == jobs.queue && (jobs.tenant.is_none() || jobs.tenant.as_deref() == tenant)
}

/// Returns the last of the selected jobs.
pub(crate) async fn list(
    roles: &RoleConnections,
    loaded: &LoadedConfig,
    jobs: &JobSelector,
) -> Result<FailedJobs, CountError> {
    let (mut store, framework) = (Store::open(roles, loaded).await?, loaded.file.app.framework);
    let names: Vec<_> = store
        .notes()
        .await?
        .into_keys()
        .filter(|queue| selects(jobs, queue, framework))
        .collect();
    let read = read(&mut store, &names, jobs.id.as_deref(), framework).await;
    read.map_err(|error| store.error(error))
}

async fn read(
    store: &mut Store<'_>,
    queues: &[String],
    id: Option<&str>,
    framework: Framework,
) -> RedisResult<FailedJobs> {
    let (prefix, connection) = (&store.queues.prefix, &mut store.connection);
    let time = |at| Timestamp::from_millisecond(at).unwrap_or_default();
    let (mut report, mut newest) = (FailedJobs::default(), Vec::new());
    for queue in queues {
        let set = format!("{prefix}:{queue}:failed");
        let (total, first, last): (u64, Vec<_>, Vec<_>) = if let Some(id) = id {
            let at: Option<i64> = connection.zscore(&set, id).await?;
            let found = Vec::from_iter(at.map(|at| (id.to_owned(), at)));
            (at.is_some().into(), found.clone(), found)
        } else {
            redis::pipe()
                .zcard(&set)
                .zrange_withscores(&set, 0, 0)
                .zrange_withscores(&set, -isize::from(BATCH), -1)
                .query_async(connection)
                .await?
        };
        report.total += total;
        report.oldest = first
            .iter()
            .map(|(_, at)| time(*at))
            .chain(report.oldest)
            .min();
        newest.extend(last.into_iter().map(|(id, at)| (Reverse(at), queue, id)));
        newest.sort();
        newest.truncate(BATCH.into());
    }
    for (Reverse(at), queue, id) in newest {
        let reason: Vec<u8> = connection
            .hget(format!("{prefix}:{queue}:{id}"), "failedReason")
            .await?;
        let failure = JobFailure {
            at: time(at),
            message: job_error(&String::from_utf8_lossy(&reason)),
        };
        report.jobs.push(FailedJob {
            id,
            tenant: split(queue, framework).0.map(str::to_owned),
            failure,
        });
    }
    Ok(report)
}

/// Carries out the requests in the file. One with a time in the future waits, or it would retry a job again and again.
pub(super) async fn retry(
    store: &mut Store<'_>,
    queues: &[Queue],
    framework: Framework,
    now: Timestamp,
) -> Result<(), CountError> {
    let script = Script::new(RETRY);
    for JobRetry { jobs, until } in &store.queues.retries {
        for queue in queues {
            if *until >= now
                || queue.counted.counts.failed == 0
                || !selects(jobs, &queue.name, framework)
            {
                continue;
            }
            let mut call = script.arg(format!("{}:{}:", store.queues.prefix, queue.name));
            call.arg(until.as_millisecond())
                .arg(BATCH)
                .arg(framework != Framework::Cabloy4)
                .arg(&jobs.id);
            for _ in 0..MAX_BATCHES {
                let count: u8 = call
                    .invoke_async(&mut store.connection)
                    .await
                    .map_err(|error| store.error(error))?;
                if count < BATCH {
                    break;
                }
            }
        }
    }
    Ok(())
}
