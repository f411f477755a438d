//! Tests the servers that an edit leaves, because new pods borrow them until the switchover.
//!
//! People often leave a server because it is broken. A pod that borrows a full server crashes at its start, and the
//! rollout would never end. So such an edit gets no switchover. A server that does not answer may only be restarting, so
//! it delays nothing here: the switchover waits for it until it is dead.

use std::collections::BTreeMap;

use cabloy_model::{
    redis_edit::{Blocks, ConnectionCheck, RoleConnection},
    switchover::{describe_refusal, refusal_timeout},
};
use jiff::Timestamp;

use super::results::TestResults;
use crate::redis_edit::placement::Placements;

/// State of the test of all servers that new pods would borrow.
#[derive(Default)]
pub(super) struct BorrowedServers {
    /// Connections that agents must test.
    pub entries: Vec<ConnectionCheck>,
    pub refused_since: Option<Timestamp>,
    /// Whether a server refuses new pods, but not yet for long enough to give up the switchover.
    pub may_recover: bool,
    /// Reason for each refusal that has lasted long enough to give up the switchover, by the ID of the location.
    pub refusals: BTreeMap<String, String>,
}

impl BorrowedServers {
    /// Evaluates the agents' tests of the old servers. `refused_since` is the value that the last reconcile has stored.
    pub(super) fn evaluate(
        placements: &Placements,
        results: &TestResults<'_>,
        refused_since: Option<Timestamp>,
        now: Timestamp,
    ) -> Self {
        let mut servers = Self::default();
        for (id, entry) in entries(placements) {
            if let Some(error) = results.error(&entry.connection)
                && let Some(timeout) = refusal_timeout(error.reason)
            {
                let since = refused_since.unwrap_or(now);
                servers.refused_since = Some(since);
                if now.duration_since(since) < timeout {
                    servers.may_recover = true;
                } else {
                    let server = entry.connection.client.server();
                    let reason = describe_refusal(&server, error.reason, &error.message);
                    servers.refusals.insert(id, reason);
                }
            }
            servers.entries.push(entry);
        }
        servers
    }

    pub(super) fn connections(&self) -> Vec<RoleConnection> {
        self.entries
            .iter()
            .map(|entry| entry.connection.clone())
            .collect()
    }
}

/// Returns one entry for each active location that a client leaves, by the ID of the location.
fn entries(placements: &Placements) -> BTreeMap<String, ConnectionCheck> {
    let mut entries = BTreeMap::new();
    for (_, row) in placements.rows() {
        let Some(active) = row.borrowed_server() else {
            continue;
        };
        let entry = ConnectionCheck {
            connection: RoleConnection {
                role: row.wanted.role.clone(),
                client: active.client.clone(),
            },
            prefix: row.wanted.prefix.clone(),
            blocks: Blocks::Edit,
            withdrawn: false,
            is_left: true,
            incoming: Vec::new(),
            search: None,
        };
        entries.entry(active.id.clone()).or_insert(entry);
    }
    entries
}
