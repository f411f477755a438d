//! Retries and removes failed jobs on request.
//!
//! A script blocks all other clients of Redis, so it handles one batch at a time. A large request takes several rounds.

use std::collections::BTreeMap;

use cabloy_crds::enums::Framework;
use cabloy_crds::native_requests::{JobAction, JobReceipt, JobRequest};
use jiff::Timestamp;
use redis::{RedisResult, Script};

use super::CountError;
use super::backlog::Queue;
use super::failed_jobs::selects;
use super::store::QueueStore;

/// Maximum number of jobs in one call of a script.
const BATCH: u64 = 100;

/// Maximum number of calls for a queue in one round.
const MAX_BATCHES: usize = 100;

const RETRY: &str = concat!(
    include_str!("../../bullmq/paused.lua"),
    include_str!("retry.lua")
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
    passes: BTreeMap<String, Pass>,
}

/// One pass over the failed jobs of a queue.
#[derive(Debug, Default)]
struct Pass {
    handled: u64,
    /// These are the queue's oldest jobs, so the next batch begins after them.
    skipped: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// It waits for its time, for its queue, or for the end of a move.
    Waiting,
    /// The last round has left jobs for the next one.
    Running,
    /// It is not repeated: if Redis returns from an older snapshot, its jobs show as failed again, but they have run.
    Finished,
}

impl JobRequests {
    /// Continues each request in the file, also after an error of another one. Returns the first error.
    pub(super) async fn carry_out(
        &mut self,
        store: &mut QueueStore<'_>,
        queues: &[Queue],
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
            progress.stage = match progress.advance(store, queues, now).await {
                Ok(stage) => stage,
                // The next round repeats this request at the usual time.
                Err(error) => {
                    tracing::debug!(jobs = ?progress.request.jobs, %error, "a request has failed");
                    first_error.get_or_insert(error);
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
        queues: &[Queue],
        now: Timestamp,
    ) -> Result<Stage, CountError> {
        let JobRequest {
            action,
            jobs,
            until,
            ..
        } = self.request.clone();
        // A request with a time in the future would cover failures that nobody has seen.
        if until >= now {
            return Ok(Stage::Waiting);
        }
        // The rest of a job's flow may still be on the old server.
        if action == JobAction::Remove && store.is_moving {
            tracing::debug!(?jobs, "a removal waits for the end of the move");
            return Ok(Stage::Waiting);
        }

        let unlisted = store.count_unlisted(&jobs.queue, queues).await?;
        let selected: Vec<_> = queues
            .iter()
            .chain(&unlisted)
            .filter(|queue| selects(&jobs, &queue.name, store.framework))
            .collect();
        if selected.is_empty() {
            tracing::trace!(
                ?jobs,
                "a request waits until the search has found its queue"
            );
            return Ok(Stage::Waiting);
        }
        let mut is_complete = true;
        for queue in selected {
            if queue.counted.counts.failed > 0 {
                let advanced = self.advance_in(store, &queue.name).await;
                is_complete &= advanced.map_err(|error| store.error(&error))?;
            }
        }
        if !is_complete {
            return Ok(Stage::Running);
        }

        let confirmed = store.client.connection.ensure_no_failover().await;
        confirmed.map_err(|error| store.error(&error))?;
        tracing::info!(
            ?action,
            ?jobs,
            self.count,
            "finished a request for failed jobs"
        );
        Ok(Stage::Finished)
    }

    /// Handles the jobs of one queue. Returns whether none is left for the next round.
    async fn advance_in(&mut self, store: &mut QueueStore<'_>, queue: &str) -> RedisResult<bool> {
        let JobRequest {
            action,
            jobs,
            until,
            ..
        } = &self.request;
        let root = format!("{}:{queue}:", store.config.prefix);
        let script = Script::new(match action {
            JobAction::Retry => RETRY,
            JobAction::Remove => REMOVE,
        });
        let connection = &mut store.client.connection;
        let pass = self.passes.entry(queue.to_owned()).or_default();
        for _ in 0..MAX_BATCHES {
            let mut call = script.arg(&root);
            call.arg(until.as_millisecond()).arg(BATCH);
            let (count, skipped): (u64, u64) = match action {
                JobAction::Retry => {
                    call.arg(store.framework != Framework::Cabloy4)
                        .arg(&jobs.id);
                    (call.invoke_async(connection).await?, 0)
                }
                JobAction::Remove => {
                    call.arg(pass.skipped).arg(&jobs.id);
                    call.invoke_async(connection).await?
                }
            };
            self.count += count;
            pass.handled += count;
            pass.skipped += skipped;
            if count + skipped < BATCH {
                if pass.handled == 0 || pass.skipped == 0 {
                    return Ok(true);
                }
                // A parent that has just been removed may have kept its children.
                *pass = Pass::default();
            }
        }
        Ok(false)
    }
}
