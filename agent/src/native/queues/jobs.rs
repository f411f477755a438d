//! Reads single jobs in any state, and lists those that workers have or take next.
//!
//! A queue may have millions of waiting jobs, each with large data. So only the ends of its lists are read, and only
//! the ends of each text leave Redis.

use std::sync::LazyLock;

use cabloy_model::job_request::JobSelector;
use cabloy_model::reports::job_report::{Job, JobState, Jobs};
use cabloy_model::reports::queue_report::{JobDetails, JobFailure, MAX_STACK};
use cabloy_model::syntax::foreign_text::ForeignText;
use futures::TryStreamExt as _;
use jiff::Timestamp;
use redis::{RedisError, RedisResult, Script};

use super::CountError;
use super::backlog::split_name;
use super::store::{JOBS_ARE_MOVING, QueueStore};
use crate::bullmq::events::MAX_TEXT;
use crate::config::files::LoadedConfig;
use crate::redis::concurrently;
use crate::redis::dial::Connection;
use crate::redis::role_connections::RoleConnections;

/// Maximum number of listed jobs of each state.
const MAX_PER_STATE: u8 = 10;

/// Maximum number of characters in the stack of a job in a list.
pub(super) const MAX_LISTED_STACK: usize = 500;

/// The score of a delayed job is its time in milliseconds times this, plus a counter.
const DELAY_FACTOR: i64 = 4_096;

static READ_JOB: LazyLock<Script> = LazyLock::new(|| {
    Script::new(concat!(
        include_str!("../../bullmq/ends.lua"),
        include_str!("../../bullmq/stalls.lua"),
        include_str!("read_job.lua")
    ))
});

/// Returns the names in `BullMQ` of all queues that can have selected jobs, in a fixed order.
pub(super) async fn selected_queues(
    store: &mut QueueStore<'_>,
    jobs: &JobSelector,
) -> Result<Vec<String>, CountError> {
    let entries = store.entries().await?;
    let named = store.named(&jobs.queue, entries).await?;
    let has_tenant = |queue: &String| {
        jobs.tenant.is_none() || jobs.tenant.as_deref() == split_name(queue, store.framework).0
    };
    Ok(named.into_keys().filter(has_tenant).collect())
}

/// Returns the job with the selected id, of each tenant that has one. Without an id, returns the open jobs.
pub(crate) async fn list(
    connections: &RoleConnections,
    loaded: &LoadedConfig,
    selector: &JobSelector,
) -> Result<Jobs, CountError> {
    let mut store = QueueStore::open(connections, loaded).await?;
    let queues = selected_queues(&mut store, selector).await?;
    let jobs = match &selector.id {
        Some(id) => with_id(&store, &queues, id).await,
        None => open_jobs(&store, &queues).await,
    };
    Ok(Jobs {
        jobs: jobs.map_err(|error| store.error(&error))?,
        problem: store.is_moving.then(|| JOBS_ARE_MOVING.to_owned()),
    })
}

pub(super) async fn with_id(
    store: &QueueStore<'_>,
    queues: &[String],
    id: &str,
) -> RedisResult<Vec<Job>> {
    let places = queues.iter().map(|queue| (queue.as_str(), id)).collect();
    read_jobs(store, places, MAX_STACK).await
}

/// Returns the oldest active jobs, and the next waiting and delayed ones. The tenants take turns.
async fn open_jobs(store: &QueueStore<'_>, queues: &[String]) -> RedisResult<Vec<Job>> {
    let mut of_queues =
        concurrently::each(&store.client.connection, queues, |connection, queue| {
            open_ids(connection, store.root(queue), queue)
        });
    let mut places = [const { Vec::new() }; 3];
    while let Some((queue, ids)) = of_queues.try_next().await? {
        for (of_state, ids) in places.iter_mut().zip(ids) {
            for (place, id) in ids.into_iter().enumerate() {
                of_state.push((place, queue, id));
            }
            of_state.sort();
            of_state.truncate(MAX_PER_STATE.into());
        }
    }

    let places = places
        .iter()
        .flatten()
        .map(|(_, queue, id)| (*queue, id.as_str()))
        .collect();
    // `read_jobs` skips the IDs that are markers of `BullMQ` instead of jobs. Also drop the jobs that have ended since
    // their IDs were read.
    let mut jobs = read_jobs(store, places, MAX_LISTED_STACK).await?;
    jobs.retain(|job| !job.has_ended());
    jobs.sort_by_key(|job| job.state);
    Ok(jobs)
}

/// Returns `queue` with the ids of its first active, waiting and delayed jobs.
async fn open_ids(
    mut connection: Connection,
    root: String,
    queue: &str,
) -> RedisResult<(&str, [Vec<String>; 3])> {
    let count = isize::from(MAX_PER_STATE);
    let [mut active, wait, paused, prioritized, delayed]: [Vec<String>; 5] = redis::pipe()
        .lrange(format!("{root}active"), -count, -1)
        .lrange(format!("{root}wait"), -count, -1)
        .lrange(format!("{root}paused"), -count, -1)
        .zrange(format!("{root}prioritized"), 0, count - 1)
        .zrange(format!("{root}delayed"), 0, count - 1)
        .query_async(&mut connection)
        .await?;
    // Workers take from the end of a list.
    active.reverse();
    let waiting = wait.into_iter().chain(paused).rev().chain(prioritized);
    Ok((queue, [active, waiting.collect(), delayed]))
}

/// Reads the jobs that exist at these places, each a queue and an id, with at most `max_stack` characters of a stack.
pub(super) async fn read_jobs(
    store: &QueueStore<'_>,
    places: Vec<(&str, &str)>,
    max_stack: usize,
) -> RedisResult<Vec<Job>> {
    let jobs = concurrently::all(
        &store.client.connection,
        places,
        |connection, (queue, id)| read_job(connection, store, queue, id, max_stack),
    );
    Ok(jobs.await?.into_iter().flatten().collect())
}

async fn read_job(
    mut connection: Connection,
    store: &QueueStore<'_>,
    queue: &str,
    id: &str,
    max_stack: usize,
) -> RedisResult<Option<Job>> {
    let mut call = READ_JOB.arg(store.root(queue));
    // Read more text than the answer keeps, because the filter for secrets needs a whole URL to find its password.
    call.arg(id).arg(MAX_TEXT).arg(max_stack);
    let fields: Option<[Vec<u8>; 10]> = call.invoke_async(&mut connection).await?;
    let Some(fields) = fields else {
        return Ok(None);
    };
    let [
        state_name,
        set_score,
        reason,
        name,
        attempts,
        added_at,
        started_at,
        stack,
        stall_count,
        is_raised,
    ] = fields.map(|field| String::from_utf8_lossy(&field).into_owned());
    let state: JobState = serde_json::from_value(state_name.into())
        .map_err(|_| RedisError::from((redis::ErrorKind::Parse, "the state of a job")))?;

    let time = |milliseconds: Option<i64>| Timestamp::from_millisecond(milliseconds?).ok();
    #[expect(clippy::cast_possible_truncation, reason = "a score is a whole number")]
    let whole_score = set_score.parse::<f64>().ok().map(|number| number as i64);
    let started_at = time(started_at.parse().ok());
    let failed_at = match state {
        JobState::Failed => Some(time(whole_score).unwrap_or_default()),
        // The error of an earlier attempt stays in a job that has succeeded.
        JobState::Completed => None,
        // Redis does not store when a failed attempt ended if the job gets another attempt, so use the attempt's start.
        _ => started_at.filter(|_| !reason.is_empty()),
    };
    Ok(Some(Job {
        id: id.to_owned(),
        tenant: split_name(queue, store.framework).0.map(str::to_owned),
        state,
        failure: failed_at.map(|at| JobFailure {
            at,
            message: ForeignText::line(&reason),
        }),
        details: JobDetails {
            name: (!name.is_empty()).then(|| ForeignText::line(&name)),
            attempts: attempts.parse().ok(),
            added_at: time(added_at.parse().ok()),
            started_at,
            stack: (!stack.is_empty()).then(|| ForeignText::with_limit(&stack, max_stack)),
        },
        due_at: time(whole_score.map(|number| number / DELAY_FACTOR))
            .filter(|_| state == JobState::Delayed),
        stalls: stall_count.parse().unwrap_or_default(),
        fails_at_next_stall: is_raised == "true",
    }))
}
