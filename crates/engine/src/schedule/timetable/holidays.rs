//! Leaves out the ticks on days off, for a schedule with a calendar.
//!
//! A holiday has no tick at all, so nothing is reported as skipped or missed on that day.

use cabloy_model::syntax::cron::Cron;
use cabloy_model::syntax::workdays::Workdays;
use jiff::{Timestamp, ToSpan as _, tz::TimeZone};

/// Maximum number of days off in a row on which ticks are due. It ends the search if no working day is left.
const MAX_DAYS_OFF: usize = 400;

/// Returns the first tick after `time` that falls on a working day in `zone`.
pub(super) fn next_on_workday(
    cron: &Cron,
    zone: &TimeZone,
    workdays: &Workdays,
    time: Timestamp,
) -> Option<Timestamp> {
    let mut from = time;
    for _ in 0..MAX_DAYS_OFF {
        let tick = cron.next_after(from, zone)?;
        let day = zone.to_datetime(tick).date();
        if workdays.contains(day) {
            return Some(tick);
        }
        let next_day = day.tomorrow().ok()?.to_zoned(zone.clone()).ok()?;
        from = next_day.timestamp().checked_sub(1.nanosecond()).ok()?;
    }
    None
}
