//! Decides which rows a master keeps. The history must not take the memory that the ledger and the app need.

use cabloy_model::files::agent_config::history::RunHistory;
use jiff::Timestamp;

/// Length of a minimal list. A list shrinks to it if memory is short, and grows only to it if memory is unknown. With
/// the default maximum age, this many rows stay at any age.
pub(super) const LAST_ROWS: u32 = 10;

const DAY_MS: u64 = 86_400_000;

const DEFAULT_MAX_AGE_MS: u64 = 30 * DAY_MS;

/// Maximum time for which the `min_rows` stay after the last agent of the app has gone.
pub(super) const ABANDONED_MS: u64 = 400 * DAY_MS;

/// Free memory of a master.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Memory {
    Ample,
    /// The master takes writes, but does not report its memory.
    Unknown,
    NearlyFull,
    Full,
}

impl Memory {
    /// Evaluates the figures of `INFO`. A `limit` of 0 means none.
    pub(super) fn from_usage(used: u64, limit: u64) -> Self {
        // The app needs the memory more. From 90 % on, each list shrinks to `LAST_ROWS` and gets no new rows. From 97 %
        // on, the lists are deleted.
        match used.saturating_mul(100).checked_div(limit) {
            Some(97..) => Self::Full,
            Some(90..) => Self::NearlyFull,
            _ => Self::Ample,
        }
    }

    pub(super) fn is_short(self) -> bool {
        matches!(self, Self::NearlyFull | Self::Full)
    }
}

/// Rows that a list keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Retention {
    pub max_rows: u32,
    /// Length up to which new rows make a list longer. In a longer list, each replaces the oldest one.
    pub max_growth: u32,
    pub max_age_ms: u64,
    /// Number of newest rows that stay at any age.
    pub min_rows: u32,
}

impl Retention {
    /// Returns the retention for a schedule or startup task that exists.
    pub(super) fn new(limits: RunHistory, memory: Memory) -> Self {
        Self {
            max_rows: match memory {
                Memory::Ample | Memory::Unknown => limits.runs,
                Memory::NearlyFull => limits.runs.min(LAST_ROWS),
                Memory::Full => 0,
            },
            max_growth: match memory {
                Memory::Ample => limits.runs,
                Memory::Unknown | Memory::NearlyFull | Memory::Full => limits.runs.min(LAST_ROWS),
            },
            max_age_ms: limits.max_age_ms.unwrap_or(DEFAULT_MAX_AGE_MS),
            min_rows: limits.max_age_ms.map_or(LAST_ROWS, |_| 0),
        }
    }

    /// Returns the retention for a schedule or startup task that was removed. All its rows expire.
    pub(super) fn for_removed(self) -> Self {
        Self {
            min_rows: 0,
            ..self
        }
    }

    /// Returns the time, in milliseconds, before which rows expire. The newest `min_rows` stay nevertheless.
    pub(super) fn oldest_ms(self, now: Timestamp) -> i64 {
        now.as_millisecond()
            .saturating_sub_unsigned(self.max_age_ms)
    }
}
