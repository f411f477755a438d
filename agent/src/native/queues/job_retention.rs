//! Removes old completed and failed jobs, as `queues.history` demands.
//!
//! Finished jobs stay in Redis until somebody removes them, and can fill it. The leader removes none while another
//! installation uses the same keys, because the jobs may belong to that one.

use super::CountError;
use super::backlog::Queue;
use super::store::QueueStore;
use crate::bullmq::trim::trim;
use crate::config::files::LoadedConfig;
use crate::redis::keyspace_owners::Owners;

/// Removes finished jobs beyond `queues.history`. Queues of native schedules follow their own limit, if there is one.
pub(super) async fn remove_old_jobs(
    store: &mut QueueStore<'_>,
    queues: &[Queue],
    loaded: &LoadedConfig,
) -> Result<(), CountError> {
    let Some(history) = store.config.history else {
        return Ok(());
    };

    let prefix = format!("{}:", store.config.prefix);
    let owners = Owners::read(&mut store.client.connection, &prefix, &loaded.file)
        .await
        .map_err(|error| store.error(&error))?;
    if let Some(other) = owners.any_active() {
        tracing::trace!(%other, "keeps old jobs: they may belong to another installation");
        return Ok(());
    }

    for queue in queues {
        if store.native_history(&queue.name).is_some() {
            continue;
        }
        let root = format!("{prefix}{}:", queue.name);
        let counts = &queue.counted.counts;
        for (state, jobs, keep) in [
            ("completed", counts.completed, history.completed),
            ("failed", counts.failed, history.failed),
        ] {
            if let Some(keep) = keep
                && jobs > u64::from(keep)
            {
                let removed = trim(&mut store.client.connection, &root, state, keep)
                    .await
                    .map_err(|error| store.error(&error))?;
                tracing::debug!(queue = queue.name, state, keep, removed, "trimmed a queue");
            }
        }
    }
    Ok(())
}
