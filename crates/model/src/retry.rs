//! Retries of failed runs: the policy, and its defaults.
//!
//! `crates/engine/src/runs/retry.rs` decides whether a run is retried, and after which backoff.

use serde::{Deserialize, Serialize};

/// Maximum delay for a `Retry-After`, in milliseconds.
const MAX_RETRY_AFTER_MS: u64 = 24 * 3_600_000;

/// Returns the delay for a `Retry-After`, both in milliseconds. More than a year is a time stamp in place of seconds,
/// and is ignored.
#[must_use]
pub fn granted_delay_ms(requested_ms: u64) -> Option<u64> {
    (requested_ms <= 365 * MAX_RETRY_AFTER_MS).then_some(requested_ms.min(MAX_RETRY_AFTER_MS))
}

/// Retry policy with exponential backoff.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Retry {
    /// Maximum number of retries.
    pub limit: u32,
    /// Delay before the first retry in milliseconds.
    pub initial_delay_ms: u64,
    /// Factor by which the delay grows after each retry.
    pub factor: f64,
    /// Maximum delay in milliseconds.
    pub max_delay_ms: u64,
}

impl Retry {
    /// Default of schedules.
    pub const SCHEDULE: Self = Self {
        limit: 0,
        initial_delay_ms: 1_000,
        factor: 2.0,
        max_delay_ms: 60_000,
    };

    /// Default of startup tasks. Pods of a new revision may not become ready until a task is done.
    pub const STARTUP: Self = Self {
        limit: 5,
        ..Self::SCHEDULE
    };
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_waits_at_most_a_day_and_is_ignored_beyond_a_year() {
        let day = 86_400_000;
        for (requested, granted) in [
            (5_000, Some(5_000)),
            (day + 1, Some(day)),
            (365 * day, Some(day)),
            (365 * day + 1, None),
        ] {
            assert_eq!(granted_delay_ms(requested), granted, "{requested}");
        }
    }
}
