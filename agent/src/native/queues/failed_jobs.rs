//! Lists failed jobs, one page at a time, and counts the causes of all.
//!
//! A queue may have very many failed jobs. Without a pattern, the cost does not depend on their number: a page and a
//! sample are read by rank. A pattern needs the error of each job.

use std::cmp::Reverse;
use std::time::{Duration, Instant};

use cabloy_crds::foreign_text::ForeignText;
use cabloy_crds::job_causes::{Causes, SAMPLE_SIZE, sample_ranks};
use cabloy_crds::job_pattern::JobPattern;
use cabloy_crds::job_report::Job;
use cabloy_crds::native_requests::JobSelector;
use cabloy_crds::queue_report::{Cursor, FailedJobs};
use jiff::Timestamp;
use redis::{AsyncCommands as _, RedisResult};

use super::jobs::{MAX_LISTED_STACK, read_job, selected_queues, with_id};
use super::store::{JOBS_ARE_MOVING, QueueStore};
use super::{CountError, errors};
use crate::config::files::LoadedConfig;
use crate::redis::role_connections::RoleConnections;

/// Maximum number of jobs in a list.
const PAGE_SIZE: usize = 100;

/// Maximum time of a search. The command waits 15 s for an answer.
const MAX_SEARCH_TIME: Duration = Duration::from_secs(10);

/// Failed job with the number of its queue. The order is that of a list: the newest comes first.
type Entry = Reverse<(i64, Reverse<usize>, String)>;

/// What is known about the selected jobs before those of the page are read.
#[derive(Default)]
struct Selection {
    total: u64,
    oldest: Option<i64>,
    /// First jobs after the cursor. One more than a page shows that another page follows.
    page: Vec<Entry>,
    sample: Vec<ForeignText>,
    is_partial: bool,
}

impl Selection {
    fn add_to_page(&mut self, queue: usize, jobs: impl IntoIterator<Item = (String, i64)>) {
        let entries = jobs
            .into_iter()
            .map(|(id, at)| Reverse((at, Reverse(queue), id)));
        self.page.extend(entries);
        self.page.sort();
        self.page.truncate(PAGE_SIZE + 1);
    }
}

/// Returns the newest of the selected jobs, or those that follow the cursor.
pub(crate) async fn list(
    connections: &RoleConnections,
    loaded: &LoadedConfig,
    jobs: &JobSelector,
    after: Option<Cursor>,
) -> Result<FailedJobs, CountError> {
    let mut store = QueueStore::open(connections, loaded).await?;
    let queues = selected_queues(&mut store, jobs).await?;
    let read = match &jobs.id {
        Some(id) => failed_with_id(&mut store, &queues, id).await,
        None => read_page(&mut store, &queues, jobs.pattern.as_ref(), after).await,
    };
    let mut failed = read.map_err(|error| store.error(&error))?;
    if store.is_moving {
        failed.problem = Some(JOBS_ARE_MOVING.to_owned());
    }
    Ok(failed)
}

async fn failed_with_id(
    store: &mut QueueStore<'_>,
    queues: &[String],
    id: &str,
) -> RedisResult<FailedJobs> {
    let found = with_id(store, queues, id).await?;
    let mut jobs: Vec<_> = found.into_iter().filter_map(Job::into_failed).collect();
    jobs.sort_by_key(|job| Reverse(job.failure.at));
    Ok(FailedJobs {
        total: jobs.len() as u64,
        oldest: jobs.last().map(|job| job.failure.at),
        jobs,
        ..FailedJobs::default()
    })
}

async fn read_page(
    store: &mut QueueStore<'_>,
    queues: &[String],
    pattern: Option<&JobPattern>,
    after: Option<Cursor>,
) -> RedisResult<FailedJobs> {
    let mut selection = match pattern {
        Some(pattern) => search(store, queues, pattern, after).await?,
        None => select_all(store, queues, after).await?,
    };
    let next = next_cursor(&selection.page, after);
    selection.page.truncate(PAGE_SIZE);

    let mut jobs = Vec::new();
    for Reverse((_, Reverse(queue), id)) in &selection.page {
        let job = read_job(store, &queues[*queue], id, MAX_LISTED_STACK).await?;
        jobs.extend(job.and_then(Job::into_failed));
    }
    Ok(FailedJobs {
        total: selection.total,
        oldest: selection
            .oldest
            .and_then(|at| Timestamp::from_millisecond(at).ok()),
        jobs,
        problem: selection.is_partial.then(|| {
            "the search has run out of time, and has read only the oldest jobs".to_owned()
        }),
        uncounted: selection.is_partial && queues.len() > 1,
        causes: Some(Causes::among(pattern, &selection.sample, selection.total)),
        next,
    })
}

/// Returns the place after this page, if a job follows.
fn next_cursor(page: &[Entry], after: Option<Cursor>) -> Option<Cursor> {
    page.get(PAGE_SIZE)?;
    let Reverse((at, ..)) = page[PAGE_SIZE - 1];
    let on_this_page = page[..PAGE_SIZE]
        .iter()
        .filter(|entry| entry.0.0 == at)
        .count() as u64;
    let on_earlier_pages = after
        .filter(|cursor| cursor.at == at)
        .map_or(0, |cursor| cursor.listed);
    Some(Cursor {
        at,
        listed: on_earlier_pages + on_this_page,
    })
}

async fn select_all(
    store: &mut QueueStore<'_>,
    queues: &[String],
    mut after: Option<Cursor>,
) -> RedisResult<Selection> {
    let mut selection = Selection::default();
    let mut sizes = Vec::new();
    for (number, queue) in queues.iter().enumerate() {
        let set = store.root(queue) + "failed";
        let connection = &mut store.client.connection;
        let at = after.map_or(i64::MAX, |cursor| cursor.at);
        let (size, oldest, up_to_cursor, at_cursor): (u64, Vec<(String, i64)>, u64, u64) =
            redis::pipe()
                .zcard(&set)
                .zrange_withscores(&set, 0, 0)
                .zcount(&set, "-inf", at)
                .zcount(&set, at, at)
                .query_async(connection)
                .await?;
        sizes.push(size);
        selection.total += size;
        selection.oldest = oldest
            .iter()
            .map(|(_, at)| *at)
            .chain(selection.oldest)
            .min();

        let mut unlisted = up_to_cursor;
        if let Some(cursor) = &mut after {
            let listed = cursor.listed.min(at_cursor);
            cursor.listed -= listed;
            unlisted = unlisted.saturating_sub(listed);
        }
        if let Some(last) = unlisted.checked_sub(1) {
            let [first, last] = [last.saturating_sub(PAGE_SIZE as u64), last]
                .map(|rank| isize::try_from(rank).unwrap_or(isize::MAX));
            let jobs: Vec<(String, i64)> = connection.zrange_withscores(&set, first, last).await?;
            selection.add_to_page(number, jobs);
        }
    }

    // The sets of all tenants count as one, so each has its share of the sample.
    let mut start = 0;
    for (queue, size) in queues.iter().zip(sizes) {
        let ranks: Vec<_> = sample_ranks(selection.total)
            .filter(|rank| (start..start + size).contains(rank))
            .map(|rank| rank - start)
            .collect();
        start += size;
        let root = store.root(queue);
        let failures = errors::at_ranks(&mut store.client.connection, &root, &ranks).await?;
        selection
            .sample
            .extend(failures.iter().map(errors::Failure::error));
    }
    Ok(selection)
}

async fn search(
    store: &mut QueueStore<'_>,
    queues: &[String],
    pattern: &JobPattern,
    after: Option<Cursor>,
) -> RedisResult<Selection> {
    let deadline = Instant::now() + MAX_SEARCH_TIME;
    let mut selection = Selection::default();
    let mut sample_step = 1;
    let mut listed_at_cursor = after.map_or(0, |cursor| cursor.listed);
    for (number, queue) in queues.iter().enumerate() {
        let root = store.root(queue);
        let mut at_cursor = Vec::new();
        let mut rank = 0;
        while !selection.is_partial {
            let batch = errors::batch(&mut store.client.connection, &root, rank).await?;
            if batch.is_empty() {
                break;
            }
            rank += batch.len() as u64;
            let mut older = Vec::new();
            for failure in batch.into_iter().filter(|failure| failure.matches(pattern)) {
                if selection.total.is_multiple_of(sample_step) {
                    selection.sample.push(failure.error());
                }
                selection.total += 1;
                selection.oldest = selection.oldest.into_iter().chain([failure.at]).min();
                match after {
                    Some(cursor) if failure.at > cursor.at => {}
                    Some(cursor) if failure.at == cursor.at => {
                        at_cursor.push((failure.id, failure.at));
                    }
                    _ => older.push((failure.id, failure.at)),
                }
            }
            selection.add_to_page(number, older);
            // The number of matches is unknown until the end, so the sample gets thinner as it grows.
            if selection.sample.len() as u64 > 2 * SAMPLE_SIZE {
                selection.sample = selection.sample.into_iter().step_by(2).collect();
                sample_step *= 2;
            }
            selection.is_partial = Instant::now() > deadline;
        }
        while listed_at_cursor > 0 && at_cursor.pop().is_some() {
            listed_at_cursor -= 1;
        }
        selection.add_to_page(number, at_cursor);
    }
    Ok(selection)
}
