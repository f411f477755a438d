//! Retries, removes and cancels jobs on request.
//!
//! A script blocks all other clients of Redis, so it handles one batch at a time. A large request takes several rounds.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use cabloy_model::enums::Framework;
use cabloy_model::job_request::{JobAction, JobReceipt, JobRequest};
use jiff::Timestamp;
use redis::{AsyncCommands as _, RedisResult, Script};

use super::jobs::selected_queues;
use super::store::QueueStore;
use super::{CountError, errors};
use crate::redis::concurrently;
use crate::redis::dial::Connection;

/// Maximum number of calls for a queue in one round.
const MAX_BATCHES: usize = 100;

const RETRY: &str = concat!(
    include_str!("../../bullmq/paused.lua"),
    include_str!("../../bullmq/stalls.lua"),
    include_str!("retry.lua")
);

const CANCEL: &str = concat!(
    include_str!("../../bullmq/stalls.lua"),
    include_str!("cancel.lua")
);

const REMOVE: &str = concat!(
    include_str!("../../bullmq/delete_job.lua"),
    include_str!("remove.lua")
);

/// How far this leader is with the requests in the file.
#[derive(Debug, Default)]
pub(super) struct JobRequests {
    progress: Vec<Progress>,
}

#[derive(Debug)]
struct Progress {
    request: JobRequest,
    stage: Stage,
    count: u64,
    /// By the start of the queue's keys.
    passes: BTreeMap<String, Pass>,
}

/// One pass over the failed jobs of a queue.
#[derive(Debug, Default)]
struct Pass {
    handled: u64,
    /// Selected jobs that a flow or a schedule needs.
    skipped: u64,
    /// Number of jobs that the pass has read and left in the set, for any reason. They are now the oldest jobs of the
    /// set, so the next batch begins at this rank.
    passed: u64,
    is_finished: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// The request waits for its time, for the search to find its queue, or for the end of a move.
    Waiting,
    /// The last round has left jobs for the next one.
    Running,
    /// The request is never repeated. If Redis restarts from an older snapshot, its jobs show as failed again, but a
    /// retry has already run them.
    Finished,
}

impl JobRequests {
    /// Continues each request in the file, also after an error of another one. Returns the first error.
    pub(super) async fn carry_out(
        &mut self,
        store: &mut QueueStore<'_>,
        now: Timestamp,
    ) -> Result<(), CountError> {
        let mut before = std::mem::take(&mut self.progress);
        for request in store.config.requests() {
            let known = before
                .extract_if(.., |progress| progress.request == *request)
                .next();
            self.progress.push(known.unwrap_or_else(|| Progress {
                request: request.clone(),
                stage: Stage::Waiting,
                count: 0,
                passes: BTreeMap::new(),
            }));
        }
        let mut first_error = None;
        for progress in &mut self.progress {
            if progress.stage == Stage::Finished {
                continue;
            }
            progress.stage = match progress.advance(store, now).await {
                Ok(stage) => stage,
                // The next round repeats this request at the usual time.
                Err(error) => {
                    tracing::debug!(jobs = ?progress.request.jobs, %error, "a request has failed");
                    first_error.get_or_insert(error);
                    // Start all passes again. The error may be a failover, and the new master may still have jobs that
                    // a finished pass has handled on the old one.
                    progress.passes.clear();
                    Stage::Waiting
                }
            };
        }
        first_error.map_or(Ok(()), Err)
    }

    /// Returns whether a request has jobs left that the next round can handle.
    pub(super) fn has_jobs_left(&self) -> bool {
        self.progress
            .iter()
            .any(|progress| progress.stage == Stage::Running)
    }

    /// Returns the finished requests that the operator has not taken out of the file yet.
    pub(super) fn receipts(&self) -> impl Iterator<Item = JobReceipt> {
        self.progress
            .iter()
            .filter(|progress| progress.stage == Stage::Finished)
            .map(|progress| JobReceipt {
                request: progress.request.clone(),
                count: progress.count,
                skipped: progress.passes.values().map(|pass| pass.skipped).sum(),
            })
    }
}

impl Progress {
    async fn advance(
        &mut self,
        store: &mut QueueStore<'_>,
        now: Timestamp,
    ) -> Result<Stage, CountError> {
        let JobRequest {
            action,
            jobs,
            until,
            ..
        } = self.request.clone();
        // Wait until the request's time has passed, because jobs that fail until then belong to the request too.
        if until >= now {
            return Ok(Stage::Waiting);
        }
        // The rest of a job's flow may still be on the old server.
        if action == JobAction::Remove && store.is_moving {
            tracing::debug!(?jobs, "a removal waits for the end of the move");
            return Ok(Stage::Waiting);
        }

        let selected = selected_queues(store, &jobs).await?;
        if selected.is_empty() {
            tracing::trace!(
                ?jobs,
                "a request waits until the search has found its queue"
            );
            return Ok(Stage::Waiting);
        }
        for queue in selected {
            self.passes.entry(store.root(&queue)).or_default();
        }
        let round = RequestRound {
            request: &self.request,
            framework: store.framework,
            count: AtomicU64::new(0),
        };
        let connection = &store.client.connection;
        let advanced =
            concurrently::all(connection, &mut self.passes, |connection, (root, pass)| {
                round.advance_in(connection, root, pass)
            });
        let advanced = advanced.await;
        self.count += round.count.into_inner();
        advanced.map_err(|error| store.error(&error))?;
        if !self.passes.values().all(|pass| pass.is_finished) {
            return Ok(Stage::Running);
        }

        let confirmed = store.client.connection.ensure_no_failover().await;
        confirmed.map_err(|error| store.error(&error))?;
        tracing::info!(?action, ?jobs, self.count, "finished a request for jobs");
        Ok(Stage::Finished)
    }
}

/// What the passes over all queues share in one round.
struct RequestRound<'a> {
    request: &'a JobRequest,
    framework: Framework,
    /// Number of handled jobs. They count also if another queue fails.
    count: AtomicU64,
}

impl RequestRound<'_> {
    /// Handles the jobs of one queue, as far as one round allows.
    async fn advance_in(
        &self,
        mut connection: Connection,
        root: &str,
        pass: &mut Pass,
    ) -> RedisResult<()> {
        let JobRequest { jobs, until, .. } = self.request;
        let until = until.as_millisecond();
        for _ in 0..MAX_BATCHES {
            if pass.is_finished {
                break;
            }
            let (ids, read) = if let Some(id) = &jobs.id {
                (vec![id.clone()], 1)
            } else {
                let set = format!("{root}failed");
                let end = connection.zcount(set, "-inf", until).await?;
                let mut batch = errors::batch(&mut connection, root, pass.passed..end).await?;
                batch.retain(|failure| failure.at <= until);
                let read = batch.len() as u64;
                batch.retain(|failure| jobs.pattern.iter().all(|pattern| failure.matches(pattern)));
                (batch.into_iter().map(|failure| failure.id).collect(), read)
            };
            let (count, skipped) = act(&mut connection, self, root, &ids).await?;
            self.count.fetch_add(count, Ordering::Relaxed);
            pass.handled += count;
            pass.skipped += skipped;
            pass.passed += read - count;
            if read > 0 && jobs.id.is_none() {
                continue;
            }
            if pass.handled > 0 && pass.passed > 0 {
                // Make another pass over the jobs that were left. A child that was skipped because of its parent may be
                // removable now that the parent is gone. And if the app has removed jobs meanwhile, unread jobs have
                // moved to ranks that this pass has already passed.
                *pass = Pass::default();
            } else {
                pass.is_finished = true;
            }
        }
        Ok(())
    }
}

/// Runs the script of a request for these jobs. Returns the numbers of handled and of skipped ones.
async fn act(
    connection: &mut Connection,
    round: &RequestRound<'_>,
    root: &str,
    ids: &[String],
) -> RedisResult<(u64, u64)> {
    let Some(first) = ids.first() else {
        return Ok((0, 0));
    };
    let request = round.request;
    let until = request.until.as_millisecond();
    match request.action {
        JobAction::Retry => {
            let has_marker = round.framework != Framework::Cabloy4;
            let script = Script::new(RETRY);
            let call = script.arg((root, until, has_marker, ids));
            Ok((call.invoke_async(connection).await?, 0))
        }
        JobAction::Remove => {
            let script = Script::new(REMOVE);
            script
                .arg((root, until, ids))
                .invoke_async(connection)
                .await
        }
        JobAction::Cancel => {
            let script = Script::new(CANCEL);
            let call = script.key(format!("{root}{first}"));
            Ok((call.invoke_async(connection).await?, 0))
        }
    }
}
