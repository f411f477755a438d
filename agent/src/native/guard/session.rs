//! The steps of the guard that change Redis: restore a deleted schedule, save the state, and remove old jobs.
//!
//! A leader loads the state once, and keeps it between its polls. A former leader may still be writing, so Redis
//! compares the fencing token before it restores a schedule or saves the state.

use std::time::Duration;

use cabloy_model::files::agent_config::History;
use cabloy_model::reports::agent_status::{GuardStatus, RestoredScheduleStatus};
use jiff::Timestamp;
use prometheus_client::metrics::counter::Counter;
use redis::RedisResult;
use tokio::time::Instant;

use super::event_wait::EventWait;
use crate::native::results::ResultWatch;
use crate::native::schedule_error::QueueError;
use crate::native::schedules::state::{GuardState, Missing, Revisions, Snapshot};
use crate::native::schedules::store::{Keys, Restore, RestoreLog, Store};
use crate::redis::dial::Connection;

/// Interval between removals of old jobs.
const TRIM_INTERVAL: Duration = Duration::from_mins(1);

/// Maximum number of ticks to try when a schedule is restored.
const MAX_TICK_TRIES: usize = 8;

/// Maximum number of restored schedules in the status.
const MAX_SHOWN: usize = 10;

/// State of the guard during one term.
pub(crate) struct GuardSession {
    pub(super) keys: Keys,
    pub(super) state: GuardState,
    /// `None` until it is loaded, and after an error.
    pub(super) results: Option<ResultWatch>,
    pub(super) events: EventWait,
    store: Store,
    log: RestoreLog,
    trim_at: Instant,
    trimmed: u64,
}

/// How the attempt to restore a schedule has ended.
pub(super) enum Restored {
    /// Its next job has this tick.
    Done(i64),
    /// It exists again, or none of its jobs is known.
    Skipped,
    /// It has no further tick.
    Ended,
    /// A leader with this higher token has written.
    Fenced(u64),
}

impl GuardSession {
    /// Continues from the state that earlier leaders have saved.
    pub(super) async fn load(
        connection: &mut Connection,
        keys: Keys,
        token: u64,
    ) -> RedisResult<Self> {
        let mut store = Store::new(keys.clone(), token);
        let (state, log) = store.load(connection).await?;
        tracing::debug!(
            token,
            queues = state.queues.len(),
            "loaded the state of the guard"
        );
        Ok(Self {
            keys,
            state,
            results: None,
            events: EventWait::default(),
            store,
            log,
            trim_at: Instant::now(),
            trimmed: 0,
        })
    }

    pub(super) async fn read_snapshot(
        &mut self,
        connection: &mut Connection,
        revisions: &Revisions,
    ) -> RedisResult<Snapshot> {
        let since = self.state.rolling_since(revisions);
        let mut snapshot = self.store.observe(connection, &self.state, since).await?;
        if !self.state.are_settled(&revisions.newest) {
            snapshot.protected = self.store.protected_revisions(connection).await?;
        }
        Ok(snapshot)
    }

    /// Restores a schedule with its next job.
    pub(super) async fn restore(
        &self,
        connection: &mut Connection,
        missing: &Missing,
        now: i64,
        counter: &Counter,
    ) -> Result<Restored, QueueError> {
        let Missing { queue, key } = missing;
        let Some(known) = self.state.queues.get(queue) else {
            return Ok(Restored::Skipped);
        };
        let Some(template) = known.templates.get(key) else {
            tracing::trace!(
                queue,
                key,
                "cannot restore a schedule: none of its jobs is known"
            );
            return Ok(Restored::Skipped);
        };

        let mut tick = match known.seen.get(key).map(|seen| seen.last) {
            // The app had already set the next tick.
            Some(last) if last > now => Some(last),
            last => template.next_after(now, last),
        };
        for _ in 0..MAX_TICK_TRIES {
            let Some(job) = tick.and_then(|tick| template.job(self.keys.version(), tick, now))
            else {
                break;
            };
            let restore = self
                .store
                .restore(connection, queue, key, template, &job, now);
            match restore.await? {
                Restore::Done => {
                    tracing::info!(
                        queue,
                        key,
                        next = job.tick,
                        "restored a deleted native schedule"
                    );
                    counter.inc();
                    return Ok(Restored::Done(job.tick));
                }
                Restore::Exists => {
                    tracing::debug!(queue, key, "a missing schedule exists again");
                    return Ok(Restored::Skipped);
                }
                Restore::TickTaken => {
                    tracing::debug!(
                        queue,
                        key,
                        job.tick,
                        "the tick has had a job; trying the next"
                    );
                    tick = template.next_after(job.tick, Some(job.tick));
                }
                Restore::Fenced(token) => return Ok(Restored::Fenced(token)),
                Restore::NoQueue { key, found } => return Err(QueueError::NoQueue { key, found }),
            }
        }

        tracing::warn!(queue, key, "a deleted native schedule has no further tick");
        Ok(Restored::Ended)
    }

    pub(super) fn record_restored(&mut self, missing: &Missing, now: i64, next_tick: i64) {
        let time = |at: i64| Timestamp::from_millisecond(at).unwrap_or_default();
        let entry = RestoredScheduleStatus {
            queue: missing.queue.clone(),
            key: missing.key.clone(),
            at: time(now),
            next: time(next_tick),
        };
        self.log.restored = self.log.restored.saturating_add(1);
        self.log.last.insert(0, entry);
        self.log.last.truncate(MAX_SHOWN);
    }

    /// Saves the changes of the state. Returns the token of another leader if it is higher.
    pub(super) async fn save(&mut self, connection: &mut Connection) -> RedisResult<Option<u64>> {
        self.store.save(connection, &self.state, &self.log).await
    }

    /// Deletes the records of revisions that have left the configuration and have no pods.
    pub(super) async fn delete_ended_revisions(
        &self,
        connection: &mut Connection,
        snapshot: &Snapshot,
        revisions: &Revisions,
    ) -> RedisResult<()> {
        let ended: Vec<_> = snapshot
            .first_heartbeats
            .keys()
            .filter(|hash| !revisions.all.contains(*hash) && !snapshot.is_alive(hash, snapshot.now))
            .collect();
        if ended.is_empty() {
            return Ok(());
        }
        self.store.delete_revisions(connection, &ended).await
    }

    /// Removes the finished jobs beyond `history`, at most once in [`TRIM_INTERVAL`].
    pub(super) async fn trim_if_due(
        &mut self,
        connection: &mut Connection,
        history: History,
        counter: &Counter,
    ) -> RedisResult<()> {
        if Instant::now() < self.trim_at {
            return Ok(());
        }
        self.trim_at = Instant::now() + TRIM_INTERVAL;

        for (state, keep) in [("completed", history.completed), ("failed", history.failed)] {
            let Some(keep) = keep else { continue };
            let removed = self.store.trim(connection, state, keep).await?;
            self.trimmed = self.trimmed.saturating_add(removed);
            counter.inc_by(removed);
            tracing::debug!(state, keep, removed, "trimmed the jobs of native schedules");
        }
        Ok(())
    }

    pub(super) fn status(&self, snapshot: &Snapshot, revisions: &Revisions) -> GuardStatus {
        let queues = &snapshot.queues;
        GuardStatus {
            rolling: self.state.rolling_since(revisions).is_some(),
            queues: queues.len(),
            schedules: queues.values().map(|queue| queue.schedules.len()).sum(),
            restored: self.log.restored,
            last: self.log.last.clone(),
            trimmed: self.trimmed,
        }
    }
}
