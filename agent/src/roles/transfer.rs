//! What moves and switchovers both need to transfer data between two Redis servers.
//!
//! * [`server`] sends commands to one of the servers, and [`checks`] examines it beforehand. A copy leaves it
//!   a [`reserve`] of memory.
//! * [`keys`] lists keys. [`big_keys`] reads those that need several commands. `value.lua` reads and writes the others.
//! * [`pieces`] keeps each reply small. [`streams`] and [`dumps`] copy the types that have no plain elements.
//! * [`lineage_marker`] shows whether the keys on a server are outdated. [`queue_keys`] finds queues of any prefix.

pub(super) mod big_keys;
pub(super) mod checks;
mod dumps;
pub(super) mod keys;
pub(super) mod lineage_marker;
mod pieces;
pub(super) mod queue_keys;
pub(super) mod reserve;
pub(super) mod server;
mod streams;
pub(super) mod wait_reason;

use std::time::Duration;

/// Part of the names of all keys that agents write beside those of the app.
pub(super) const AGENT_INFIX: &str = "cabloy-agent:";

/// Time to remember moved jobs, and the state of a move or a switchover.
pub(super) const RETENTION: Duration = Duration::from_hours(7 * 24);

pub(super) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
