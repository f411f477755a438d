//! Lists failed jobs.
//!
//! A queue may have very many failed jobs, each with large data and a large error. So only the newest ones are read,
//! and only the start of each text leaves Redis.

use std::cmp::Reverse;

use cabloy_crds::enums::Framework;
use cabloy_crds::foreign_text::ForeignText;
use cabloy_crds::native_requests::JobSelector;
use cabloy_crds::queue_report::{FailedJob, FailedJobs, JobDetails, JobFailure, MAX_STACK};
use jiff::Timestamp;
use redis::{AsyncCommands as _, RedisResult, Script};

use super::CountError;
use super::backlog::split_name;
use super::store::{JOBS_ARE_MOVING, QueueStore};
use crate::bullmq::events::MAX_TEXT;
use crate::config::files::LoadedConfig;
use crate::redis::dial::Connection;
use crate::redis::role_connections::RoleConnections;

/// Maximum number of jobs in a list.
const MAX_JOBS: u8 = 100;

/// Maximum number of characters in the stack of a job in a list.
const MAX_LISTED_STACK: usize = 500;

/// Returns whether this queue of `BullMQ` can have selected jobs.
pub(super) fn selects(jobs: &JobSelector, queue: &str, framework: Framework) -> bool {
    let (tenant, name) = split_name(queue, framework);
    name == jobs.queue && (jobs.tenant.is_none() || jobs.tenant.as_deref() == tenant)
}

/// Returns the names in `BullMQ` of all queues that can have selected jobs.
pub(super) async fn selected_queues(
    store: &mut QueueStore<'_>,
    jobs: &JobSelector,
) -> Result<Vec<String>, CountError> {
    let mut names: Vec<_> = store.entries().await?.into_keys().collect();
    let unlisted = store.find_unlisted(&jobs.queue, &names).await?;
    names.extend(unlisted);
    names.retain(|queue| selects(jobs, queue, store.framework));
    Ok(names)
}

/// Returns the newest of the selected jobs.
pub(crate) async fn list(
    connections: &RoleConnections,
    loaded: &LoadedConfig,
    jobs: &JobSelector,
) -> Result<FailedJobs, CountError> {
    let mut store = QueueStore::open(connections, loaded).await?;
    let names = selected_queues(&mut store, jobs).await?;
    let read = read_failed_jobs(&mut store, &names, jobs.id.as_deref()).await;
    read.map_err(|error| store.error(&error))
}

async fn read_failed_jobs(
    store: &mut QueueStore<'_>,
    queues: &[String],
    id: Option<&str>,
) -> RedisResult<FailedJobs> {
    let prefix = &store.config.prefix;
    let connection = &mut store.client.connection;
    let time = |at| Timestamp::from_millisecond(at).unwrap_or_default();
    let mut report = FailedJobs {
        problem: store.is_moving.then(|| JOBS_ARE_MOVING.to_owned()),
        ..FailedJobs::default()
    };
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
        newest.truncate(MAX_JOBS.into());
    }

    let max_stack = if id.is_some() {
        MAX_STACK
    } else {
        MAX_LISTED_STACK
    };
    let script = Script::new(include_str!("read_job.lua"));
    for (Reverse(at), queue, id) in newest {
        let mut call = script.key(format!("{prefix}:{queue}:{id}"));
        // The filter needs the end of a URL to find its password, so it gets more than it keeps.
        call.arg(MAX_TEXT).arg(2 * max_stack);
        let fields: Vec<Vec<u8>> = call.invoke_async(connection).await?;
        let mut fields = fields.iter().map(|field| String::from_utf8_lossy(field));
        let [reason, name, attempts, added_at, started_at, stack] =
            std::array::from_fn(|_| fields.next().unwrap_or_default());
        report.jobs.push(FailedJob {
            id,
            tenant: split_name(queue, store.framework).0.map(str::to_owned),
            failure: JobFailure {
                at: time(at),
                message: ForeignText::line(&reason),
            },
            details: JobDetails {
                name: (!name.is_empty()).then(|| ForeignText::line(&name)),
                attempts: attempts.parse().ok(),
                added_at: added_at.parse().ok().map(time),
                started_at: started_at.parse().ok().map(time),
                stack: (!stack.is_empty()).then(|| ForeignText::with_limit(&stack, max_stack)),
            },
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
            .zrange_withscores(set, -isize::from(MAX_JOBS), -1)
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
