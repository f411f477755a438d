//! Lists failed jobs, one page at a time, and counts the causes of all.
//!
//! A queue may have very many failed jobs. Without a pattern, the cost does not depend on their number: a page and a
//! sample are read by rank. A pattern needs the error of each job.
//!
//! A request to retry or remove the listed jobs covers all jobs up to the time of the newest one. So a list first fixes
//! that time, and counts no later job: its total is then the number of jobs that the request would cover.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use cabloy_model::job_request::JobSelector;
use cabloy_model::reports::job_causes::{Causes, SAMPLE_SIZE, sample_ranks};
use cabloy_model::reports::job_report::Job;
use cabloy_model::reports::queue_report::{Cursor, FailedJobs};
use cabloy_model::syntax::foreign_text::ForeignText;
use cabloy_model::syntax::job_pattern::JobPattern;
use futures::TryStreamExt as _;
use jiff::Timestamp;
use parking_lot::Mutex;
use redis::{AsyncCommands as _, RedisResult};

use super::jobs::{MAX_LISTED_STACK, read_jobs, selected_queues, with_id};
use super::store::{JOBS_ARE_MOVING, QueueStore};
use super::{CountError, errors};
use crate::config::files::LoadedConfig;
use crate::redis::concurrently;
use crate::redis::dial::Connection;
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
    /// How often the sample was halved. It has one of every `2^halvings` matches.
    halvings: u32,
    is_partial: bool,
}

/// Failed jobs of a queue, up to the time of the list.
struct FailedSet {
    /// Place among the selected queues.
    number: usize,
    root: String,
    size: u64,
    newest: i64,
    oldest: Option<i64>,
    /// Number of jobs that failed no later than the cursor, and of those in its millisecond.
    up_to_cursor: u64,
    at_cursor: u64,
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

    fn count_match(&mut self, failure: &errors::Failure) {
        if self.total.is_multiple_of(1 << self.halvings) {
            self.sample.push(failure.error());
        }
        self.total += 1;
        self.oldest = self.oldest.into_iter().chain([failure.at]).min();
        // The number of matches is unknown until the end, so the sample gets thinner as it grows.
        if self.sample.len() as u64 > 2 * SAMPLE_SIZE {
            self.sample = self.sample.drain(..).step_by(2).collect();
            self.halvings += 1;
        }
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
        Some(id) => failed_with_id(&store, &queues, id).await,
        None => read_page(&store, &queues, jobs.pattern.as_ref(), after).await,
    };
    let mut failed = read.map_err(|error| store.error(&error))?;
    if store.is_moving {
        failed.problem = Some(JOBS_ARE_MOVING.to_owned());
    }
    Ok(failed)
}

async fn failed_with_id(
    store: &QueueStore<'_>,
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
    store: &QueueStore<'_>,
    queues: &[String],
    pattern: Option<&JobPattern>,
    after: Option<Cursor>,
) -> RedisResult<FailedJobs> {
    let connection = &store.client.connection;
    let sets = failed_sets(store, queues, after).await?;
    let mut selection = match pattern {
        Some(pattern) => search(connection, &sets, pattern, after).await?,
        None => select_all(connection, &sets, after).await?,
    };
    let next = next_cursor(&selection.page, after);
    selection.page.truncate(PAGE_SIZE);

    let places = selection
        .page
        .iter()
        .map(|Reverse((_, Reverse(queue), id))| (queues[*queue].as_str(), id.as_str()))
        .collect();
    let jobs = read_jobs(store, places, MAX_LISTED_STACK).await?;
    let newest = selection.page.first().map(|entry| entry.0.0);
    let mut jobs: Vec<_> = jobs.into_iter().filter_map(Job::into_failed).collect();
    // Drop a job that was retried and has failed again since its ID was read. It is now newer than this page.
    jobs.retain(|job| Some(job.failure.at.as_millisecond()) <= newest);
    Ok(FailedJobs {
        total: selection.total,
        oldest: selection
            .oldest
            .and_then(|at| Timestamp::from_millisecond(at).ok()),
        jobs,
        problem: selection.is_partial.then(|| {
            "the search has run out of time, and has read only the oldest jobs".to_owned()
        }),
        uncounted: selection.is_partial && sets.len() > 1,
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

/// Returns the queues that have failed jobs.
async fn failed_sets(
    store: &QueueStore<'_>,
    queues: &[String],
    after: Option<Cursor>,
) -> RedisResult<Vec<FailedSet>> {
    let connection = &store.client.connection;
    let newest = concurrently::all(connection, queues, |mut connection, queue| async move {
        let set = store.root(queue) + "failed";
        let newest: Vec<(String, i64)> = connection.zrange_withscores(set, -1, -1).await?;
        Ok(newest.first().map(|(_, at)| *at))
    });
    let newest = newest.await?;
    let until = newest.iter().flatten().copied().max().unwrap_or_default();
    let cursor = after.map_or(until, |cursor| cursor.at);

    let with_jobs: Vec<_> = newest
        .into_iter()
        .enumerate()
        .filter_map(|(number, newest)| Some((number, newest?)))
        .collect();
    concurrently::all(connection, with_jobs, |mut connection, queue| async move {
        let (number, newest) = queue;
        let root = store.root(&queues[number]);
        let set = format!("{root}failed");
        let (size, oldest, up_to_cursor, at_cursor): (u64, Vec<(String, i64)>, u64, u64) =
            redis::pipe()
                .zcount(&set, "-inf", until)
                .zrange_withscores(&set, 0, 0)
                .zcount(&set, "-inf", cursor)
                .zcount(&set, cursor, cursor)
                .query_async(&mut connection)
                .await?;
        Ok(FailedSet {
            number,
            root,
            size,
            newest,
            oldest: oldest.first().map(|(_, at)| *at),
            up_to_cursor,
            at_cursor,
        })
    })
    .await
}

async fn select_all(
    connection: &Connection,
    sets: &[FailedSet],
    after: Option<Cursor>,
) -> RedisResult<Selection> {
    let mut selection = Selection {
        total: sets.iter().map(|set| set.size).sum(),
        oldest: sets.iter().filter_map(|set| set.oldest).min(),
        ..Selection::default()
    };
    let mut listed_at_cursor = after.map_or(0, |cursor| cursor.listed);
    let mut start = 0;
    let mut reads = Vec::new();
    let on_later_pages = on_later_pages(sets, after);
    for set in sets {
        let listed = listed_at_cursor.min(set.at_cursor);
        listed_at_cursor -= listed;
        // The sets of all tenants count as one, so each has its share of the sample.
        let sampled: Vec<_> = sample_ranks(selection.total)
            .filter(|rank| (start..start + set.size).contains(rank))
            .map(|rank| rank - start)
            .collect();
        start += set.size;
        let unlisted = if on_later_pages.contains(&set.number) {
            0
        } else {
            set.up_to_cursor.saturating_sub(listed)
        };
        if unlisted > 0 || !sampled.is_empty() {
            reads.push((set, unlisted, sampled));
        }
    }

    let mut reads = concurrently::each(connection, reads, |mut connection, read| async move {
        let (set, unlisted, sampled) = read;
        let jobs = newest_jobs(&mut connection, set, unlisted).await?;
        let failures = errors::at_ranks(&mut connection, &set.root, &sampled).await?;
        Ok((set.number, jobs, failures))
    });
    while let Some((number, jobs, failures)) = reads.try_next().await? {
        selection.add_to_page(number, jobs);
        for failure in failures {
            selection.sample.push(failure.error());
        }
    }
    Ok(selection)
}

/// Returns the numbers of the queues that cannot have a job on this page, because enough other queues have a newer job
/// to fill it.
fn on_later_pages(sets: &[FailedSet], after: Option<Cursor>) -> BTreeSet<usize> {
    // If a queue has jobs on earlier pages, the time of its next one is unknown.
    let mut unlisted: Vec<_> = sets
        .iter()
        .filter(|set| after.is_none_or(|cursor| set.newest < cursor.at))
        .collect();
    unlisted.sort_by_key(|set| (Reverse(set.newest), set.number));
    unlisted
        .into_iter()
        .skip(PAGE_SIZE + 1)
        .map(|set| set.number)
        .collect()
}

/// Returns the ids and times of the newest among the oldest `count` jobs: one more than a page has.
async fn newest_jobs(
    connection: &mut Connection,
    set: &FailedSet,
    count: u64,
) -> RedisResult<Vec<(String, i64)>> {
    let Some(last) = count.checked_sub(1) else {
        return Ok(Vec::new());
    };
    let [first, last] = [last.saturating_sub(PAGE_SIZE as u64), last]
        .map(|rank| isize::try_from(rank).unwrap_or(isize::MAX));
    let key = format!("{}failed", set.root);
    connection.zrange_withscores(key, first, last).await
}

async fn search(
    connection: &Connection,
    sets: &[FailedSet],
    pattern: &JobPattern,
    after: Option<Cursor>,
) -> RedisResult<Selection> {
    let search = Search {
        pattern,
        after,
        deadline: Instant::now() + MAX_SEARCH_TIME,
        selection: Mutex::default(),
    };
    let at_cursor = concurrently::all(connection, sets, |connection, set| {
        search.read(connection, set)
    });
    let at_cursor = at_cursor.await?;

    let mut selection = search.selection.into_inner();
    let mut listed_at_cursor = after.map_or(0, |cursor| cursor.listed);
    for (set, mut jobs) in sets.iter().zip(at_cursor) {
        while listed_at_cursor > 0 && jobs.pop().is_some() {
            listed_at_cursor -= 1;
        }
        selection.add_to_page(set.number, jobs);
    }
    Ok(selection)
}

/// What the searches in all queues share.
struct Search<'a> {
    pattern: &'a JobPattern,
    after: Option<Cursor>,
    deadline: Instant,
    selection: Mutex<Selection>,
}

impl Search<'_> {
    /// Adds the matches of one queue. Returns those in the cursor's millisecond, because an earlier page may have
    /// listed them.
    async fn read(
        &self,
        mut connection: Connection,
        set: &FailedSet,
    ) -> RedisResult<Vec<(String, i64)>> {
        let mut at_cursor = Vec::new();
        let mut rank = 0;
        let mut last_at = None;
        let mut is_cut = self.selection.lock().is_partial;
        while !is_cut {
            let batch = errors::batch(&mut connection, &set.root, rank..set.size).await?;
            if batch.is_empty() {
                break;
            }
            rank += batch.len() as u64;
            let is_late = Instant::now() > self.deadline;
            let mut selection = self.selection.lock();
            let mut older = Vec::new();
            for failure in batch {
                // A request to retry or remove jobs covers whole milliseconds. So a search that runs out of time still
                // finishes the jobs of the current millisecond.
                is_cut = is_late && last_at != Some(failure.at);
                if is_cut {
                    selection.is_partial = true;
                    break;
                }
                last_at = Some(failure.at);
                if !failure.matches(self.pattern) {
                    continue;
                }
                selection.count_match(&failure);
                match self.after {
                    Some(cursor) if failure.at > cursor.at => {}
                    Some(cursor) if failure.at == cursor.at => {
                        at_cursor.push((failure.id, failure.at));
                    }
                    _ => older.push((failure.id, failure.at)),
                }
            }
            selection.add_to_page(set.number, older);
        }
        Ok(at_cursor)
    }
}
