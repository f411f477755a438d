//! Duration of a lease, and the times derived from it.
//!
//! Timeouts, renewals and safety margins must all fit into one lease, whatever `ttl` is configured. So they are
//! fractions of `ttl`, and not settings of their own.

use std::time::Duration;

/// Duration of a lease, and the times derived from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Timing {
    /// Time after which a lock expires unless it is renewed.
    pub ttl: Duration,
}

impl Timing {
    /// Default duration of a lease, in milliseconds. With it, schedules continue within 3 s of a crash. The field `ttl`
    /// in `crds/src/resource/agent.rs` names it for `kubectl explain`.
    pub const DEFAULT_TTL_MS: u64 = 2_500;

    /// Maximum of [`Timing::node_timeout`].
    pub const MAX_NODE_TIMEOUT: Duration = Duration::from_millis(500);

    /// Returns how far the agent's clock and a node's clock may drift apart during one lease: `ttl/100`, plus 2 ms
    /// because Redis rounds.
    #[must_use]
    pub fn drift(&self) -> Duration {
        self.ttl / 100 + Duration::from_millis(2)
    }

    /// Returns how long a lease is valid after its request was sent.
    #[must_use]
    pub fn validity(&self) -> Duration {
        self.ttl.saturating_sub(self.drift())
    }

    /// Returns how far the agent's clock and a node's clock may drift apart in `span`. The bound is the same as in
    /// [`Timing::drift`].
    #[must_use]
    pub fn drift_over(span: Duration) -> Duration {
        span / 100 + Duration::from_millis(2)
    }

    /// Returns how long before the end of its lease a leader stops making claims: `ttl/20`, at least 20 ms.
    #[must_use]
    pub fn margin(&self) -> Duration {
        (self.ttl / 20).max(Duration::from_millis(20))
    }

    /// Timeout of a command that concerns the lock: `ttl/8`, between 50 ms and 500 ms. The default lease must survive a
    /// round trip of 200 ms, and leave time to repeat a renewal.
    #[must_use]
    pub fn node_timeout(&self) -> Duration {
        (self.ttl / 8).clamp(Duration::from_millis(50), Self::MAX_NODE_TIMEOUT)
    }

    /// Timeout of a command that carries records: `ttl/5`, at least [`Timing::node_timeout`]. There may be many
    /// records.
    #[must_use]
    pub fn ledger_timeout(&self) -> Duration {
        self.node_timeout().max(self.ttl / 5)
    }

    /// Maximum time between two renewals.
    #[must_use]
    pub fn renewal(&self) -> Duration {
        self.ttl / 3
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_fractions_of_the_ttl_within_their_bounds() {
        // Validity, margin, timeouts for the lock and the ledger, and the time between renewals.
        for (ttl, expected) in [
            (200, [196, 20, 50, 50, 66]),
            (2_400, [2_374, 120, 300, 480, 800]),
            (9_000, [8_908, 450, 500, 1_800, 3_000]),
        ] {
            let ttl = Duration::from_millis(ttl);
            let timing = Timing { ttl };
            let times = [
                timing.validity(),
                timing.margin(),
                timing.node_timeout(),
                timing.ledger_timeout(),
                timing.renewal(),
            ];
            assert_eq!(times.map(|time| time.as_millis()), expected);
        }
    }
}
