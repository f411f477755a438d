//! Finds the queues in which the app runs only one job at a time.
//!
//! More workers do not help such a queue, so its backlog must not count all waiting jobs. `BullMQ` does not know this
//! limit. It shows only in the lock that the app holds on the masters while a job runs.

use std::collections::BTreeSet;

use cabloy_model::enums::Framework;
use cabloy_model::framework_keys::queue_lock;
use cabloy_model::names::REDLOCK_ROLE;

use super::backlog::Queue;
use crate::config::files::LoadedConfig;
use crate::log::OrLog as _;
use crate::redis::Server;
use crate::redis::error::NodeError;
use crate::redis::role_connections::RoleConnections;

/// Returns the queues that the app has locked for one job. `CabloyJS` does that unless a queue has `concurrency`.
///
/// If no master answers, the queues count in full. So an autoscaler starts too many workers, not too few.
pub(super) async fn locked_queues(
    connections: &RoleConnections,
    loaded: &LoadedConfig,
    queues: &[Queue],
) -> BTreeSet<String> {
    let app = &loaded.file.app;
    let busy: Vec<_> = queues
        .iter()
        .filter(|queue| queue.counted.counts.active > 0)
        .map(|queue| &queue.name)
        .collect();
    if busy.is_empty() || app.framework == Framework::Generic {
        return BTreeSet::new();
    }
    let Some(newest_masters) = loaded.masters.sets.values().next_back() else {
        return BTreeSet::new();
    };

    let lock_keys: Vec<_> = busy
        .iter()
        .map(|name| queue_lock(&app.name, name))
        .collect();
    let masters = newest_masters.iter().map(|master| {
        let mut server = master.clone();
        if app.framework == Framework::Vona {
            // The Redlock library of Vona selects database 0 in its scripts.
            server.db = 0;
        }
        server
    });
    // During a switchover, the app still takes its locks on the old server.
    let borrowed = loaded.borrowed.get(REDLOCK_ROLE).cloned();
    for server in borrowed.into_iter().chain(masters) {
        let locks = read_locks(connections, &server, &lock_keys).await;
        if let Some(locks) = locks.or_log("read the locks of queues from a master") {
            return busy
                .into_iter()
                .zip(locks)
                .filter(|(_, is_locked)| *is_locked)
                .map(|(name, _)| name.clone())
                .collect();
        }
    }
    BTreeSet::new()
}

/// Returns for each key whether it exists on a master.
async fn read_locks(
    connections: &RoleConnections,
    master: &Server,
    lock_keys: &[String],
) -> Result<Vec<bool>, NodeError> {
    let mut connection = connections.connection("locks of queues", master).await?;
    let mut exists = redis::pipe();
    for key in lock_keys {
        exists.exists(key);
    }
    Ok(exists.query_async(&mut connection).await?)
}
