//! Removes old completed and failed jobs, as `queues.history` demands.
//!
//! Finished jobs stay in Redis until somebody removes them, and can fill it. The leader removes none while another
//! installation uses the same keys, because the jobs may belong to that one.

use std::collections::{BTreeMap, BTreeSet};

use super::CountError;
use super::backlog::Queue;
use super::store::QueueStore;
use crate::bullmq::trim::trim_all;
use crate::config::files::LoadedConfig;
use crate::redis::keyspace_owners::Owners;

/// Removes finished jobs beyond `queues.history`. Queues of native schedules follow their own limit, if there is one.
///
/// A queue in `counted` is trimmed only if its count exceeds the limit, which avoids most calls. The other queues in
/// `names` are always trimmed.
pub(super) async fn remove_old_jobs(
    store: &mut QueueStore<'_>,
    names: &BTreeSet<String>,
    counted: &[Queue],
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

    let counts: BTreeMap<_, _> = counted
        .iter()
        .map(|queue| (&queue.name, &queue.counted.counts))
        .collect();
    let mut sets = Vec::new();
    for queue in names {
        if store.native_history(queue).is_some() {
            continue;
        }
        let counts = counts.get(queue);
        for (state, jobs, keep) in [
            (
                "completed",
                counts.map(|counts| counts.completed),
                history.completed,
            ),
            ("failed", counts.map(|counts| counts.failed), history.failed),
        ] {
            if let Some(keep) = keep
                && jobs.is_none_or(|jobs| jobs > u64::from(keep))
            {
                sets.push((store.root(queue), state, keep));
            }
        }
    }
    let removed = trim_all(&store.client.connection, sets).await;
    let removed = removed.map_err(|error| store.error(&error))?;
    if removed > 0 {
        tracing::debug!(removed, "trimmed the queues");
    }
    Ok(())
}
