//! What the watch keeps during one term, and its steps that change Redis: save the state, and remove old jobs.

use std::collections::BTreeSet;
use std::time::Duration;

use cabloy_model::files::agent_config::History;
use cabloy_model::reports::agent_status::GuardStatus;
use prometheus_client::metrics::counter::Counter;
use redis::RedisResult;
use tokio::time::Instant;

use super::event_wait::EventWait;
use crate::native::results::ResultWatch;
use crate::native::schedules::state::{Snapshot, WatchState};
use crate::native::schedules::store::{Keys, Store};
use crate::redis::dial::Connection;

/// Interval between removals of old jobs.
const TRIM_INTERVAL: Duration = Duration::from_mins(1);

/// State of the watch during one term.
pub(crate) struct WatchSession {
    pub(super) keys: Keys,
    pub(super) state: WatchState,
    /// `None` until it is loaded, and after an error.
    pub(super) results: Option<ResultWatch>,
    pub(super) events: EventWait,
    store: Store,
    trim_at: Instant,
    trimmed: u64,
}

impl WatchSession {
    /// Continues from the state that earlier leaders have saved.
    pub(super) async fn load(
        connection: &mut Connection,
        keys: Keys,
        token: u64,
    ) -> RedisResult<Self> {
        let mut store = Store::new(keys.clone(), token);
        let state = store.load(connection).await?;
        tracing::debug!(
            token,
            queues = state.queues.len(),
            "loaded the state of the native schedules"
        );
        Ok(Self {
            keys,
            state,
            results: None,
            events: EventWait::default(),
            store,
            trim_at: Instant::now(),
            trimmed: 0,
        })
    }

    /// Reads the pods and the queues, and updates the state.
    pub(super) async fn observe(&mut self, connection: &mut Connection) -> RedisResult<Snapshot> {
        let mut snapshot = self.store.observe(connection, &self.state).await?;
        self.state.observe(&mut snapshot);
        Ok(snapshot)
    }

    /// Saves the changes of the state. Returns the token of another leader if it is higher.
    pub(super) async fn save(&mut self, connection: &mut Connection) -> RedisResult<Option<u64>> {
        self.store.save(connection, &self.state).await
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

    pub(super) fn status(&self, snapshot: &Snapshot, newest: &BTreeSet<String>) -> GuardStatus {
        let queues = &snapshot.queues;
        GuardStatus {
            rolling: snapshot.has_old_pods(newest),
            queues: queues.len(),
            schedules: queues.values().map(|queue| queue.schedules.len()).sum(),
            restored: snapshot.restore_log.restored,
            last: snapshot.restore_log.last.clone(),
            trimmed: self.trimmed,
        }
    }
}
