//! Finds the tenants that have a queue, so that the preload can start them.
//!
//! The name of each queue begins with its tenant. The leader's list of queues may be long, so a pod reads it only when
//! the reply to a heartbeat shows another length.

use std::collections::BTreeSet;

use super::CountError;
use super::store::QueueStore;
use crate::bullmq::version::tenant_of;
use crate::config::files::LoadedConfig;
use crate::log::OrLog as _;
use crate::redis::role_connections::RoleConnections;

#[derive(Debug, Default)]
pub(crate) struct TenantReader {
    /// Length of the list of queues at the last read.
    entry_count: usize,
}

impl TenantReader {
    /// Returns the tenants if the list has another length than at the last read. Returns `None` after an error, and the
    /// next call tries again.
    pub(crate) async fn read_if_changed(
        &mut self,
        connections: &RoleConnections,
        loaded: &LoadedConfig,
        entry_count: usize,
    ) -> Option<BTreeSet<String>> {
        if entry_count == self.entry_count {
            return None;
        }
        let tenants = match read(connections, loaded).await {
            // The resource may turn the queues off.
            Err(CountError::NotWatched) => return None,
            tenants => tenants.or_log("read the tenants from the list of queues")?,
        };
        self.entry_count = entry_count;
        Some(tenants)
    }
}

async fn read(
    connections: &RoleConnections,
    loaded: &LoadedConfig,
) -> Result<BTreeSet<String>, CountError> {
    let mut store = QueueStore::open(connections, loaded).await?;
    let entries = store.entries().await?;
    Ok(entries
        .keys()
        .filter_map(|queue| tenant_of(queue))
        .map(str::to_owned)
        .collect())
}
