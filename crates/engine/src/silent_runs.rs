//! Detects silent runs, whose agent has died or lost its connection during a long call. Otherwise nobody would notice
//! before the deadline, which may be hours away. An agent renews a heartbeat on the masters for each of its long calls,
//! and the agents that wait for the call read it. A missing heartbeat never starts another attempt, because the app may
//! still be working.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;

/// Interval at which heartbeats are renewed and read. A shorter call has no heartbeat.
pub const INTERVAL: Duration = Duration::from_secs(5);
/// Time after which a heartbeat expires. A younger attempt needs none.
pub const LIFETIME: Duration = Duration::from_secs(20);
/// Minimum number of reads in a row without a heartbeat. After a stall of Redis, its agent needs time to renew it.
const MISSES: u32 = 3;

/// Counts the missing heartbeats of the attempts that this agent waits for. It outlives terms.
#[derive(Debug, Default)]
pub struct HeartbeatMonitor {
    by_nonce: BTreeMap<String, Awaited>,
}

#[derive(Debug, Default)]
struct Awaited {
    last_needed: Timestamp,
    misses: u32,
}

impl HeartbeatMonitor {
    /// Adds an attempt to the next reads, and returns whether it is silent.
    pub(crate) fn watch(&mut self, nonce: &str, now: Timestamp) -> bool {
        let awaited = self.by_nonce.entry(nonce.to_owned()).or_default();
        awaited.last_needed = now;
        awaited.misses >= MISSES
    }

    /// Returns the nonces whose heartbeats must be read, and forgets those that no run has asked for lately.
    pub fn to_read(&mut self, now: Timestamp) -> Vec<String> {
        self.by_nonce
            .retain(|_, awaited| now.duration_since(awaited.last_needed).unsigned_abs() < LIFETIME);
        self.by_nonce.keys().cloned().collect()
    }

    /// Applies a read. `missing` is `None` if no majority has answered, so that no agent could renew a heartbeat.
    pub fn read(&mut self, missing: Option<&BTreeSet<String>>) {
        for (nonce, Awaited { misses, .. }) in &mut self.by_nonce {
            *misses = match missing {
                Some(missing) if missing.contains(nonce) => misses.saturating_add(1),
                // An outage of Redis neither raises the alarm nor clears it.
                None if *misses >= MISSES => MISSES,
                _ => 0,
            };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_three_reads_in_a_row_without_a_heartbeat_are_silence() {
        let gone = BTreeSet::from(["n".to_owned()]);
        let present = BTreeSet::new();
        for (reads, is_silent) in [
            ("--", false),
            ("---", true),
            ("--?--", false),
            ("---?", true),
            ("---+", false),
        ] {
            let mut heartbeats = HeartbeatMonitor::default();
            heartbeats.watch("n", Timestamp::UNIX_EPOCH);
            for read in reads.chars() {
                heartbeats.read((read != '?').then_some(if read == '-' {
                    &gone
                } else {
                    &present
                }));
            }
            assert_eq!(
                heartbeats.watch("n", Timestamp::UNIX_EPOCH),
                is_silent,
                "{reads}"
            );
        }
    }

    #[test]
    fn a_heartbeat_is_read_only_while_a_run_waits_for_it() {
        let mut heartbeats = HeartbeatMonitor::default();
        heartbeats.watch("n", Timestamp::UNIX_EPOCH);
        assert_eq!(heartbeats.to_read(Timestamp::UNIX_EPOCH + INTERVAL), ["n"]);
        assert_eq!(
            heartbeats.to_read(Timestamp::UNIX_EPOCH + LIFETIME),
            [""; 0]
        );
    }
}
