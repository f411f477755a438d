//! Arithmetic on times of day. Clocks jump and records may hold any value, so none of it can fail.

use std::time::Duration;

use jiff::Timestamp;

/// Returns `time` plus `span`, limited to the maximum timestamp.
#[must_use]
pub fn saturating_add(time: Timestamp, span: Duration) -> Timestamp {
    time.checked_add(span).unwrap_or(Timestamp::MAX)
}

/// Truncates `time` to milliseconds. Records and requests contain no smaller units.
#[must_use]
pub fn truncate_to_ms(time: Timestamp) -> Timestamp {
    Timestamp::from_millisecond(time.as_millisecond()).unwrap_or(time)
}

/// Returns the time from `earlier` to `later`, or zero if `later` is earlier.
#[must_use]
pub fn elapsed(earlier: Timestamp, later: Timestamp) -> Duration {
    Duration::try_from(later.duration_since(earlier)).unwrap_or_default()
}
