//! Decides which tenants must have a result in a run of a native schedule. No I/O.
//!
//! A tenant may have got the schedule after the tick. And Vona starts the interval of `every` separately for each
//! tenant, so their ticks may lie hours apart.

use cabloy_model::reports::agent_status::NativeTimetable;
use jiff::{SignedDuration, Timestamp};

/// Maximum distance between the ticks of two tenants in one run.
const MAX_DISTANCE: SignedDuration = SignedDuration::from_secs(30);

/// Ticks of a schedule that has not ended for a tenant.
#[derive(Clone, Copy, Debug)]
pub(super) struct TenantTicks {
    /// First tick that the leader has observed.
    pub first: Timestamp,
    /// Earliest tick that no worker has taken.
    pub next: Timestamp,
}

impl TenantTicks {
    /// Returns the tick of this tenant that belongs to the run of `tick`, if it has one.
    fn tick_in_run(
        self,
        tick: Timestamp,
        timetable: Option<&NativeTimetable>,
    ) -> Option<Timestamp> {
        let Some(NativeTimetable::Every(interval)) = timetable else {
            return Some(tick);
        };
        let interval = i64::try_from(*interval).ok()?;
        let later =
            (self.next.as_millisecond() - tick.as_millisecond()).checked_rem_euclid(interval)?;
        let nearest = if later <= interval / 2 {
            later
        } else {
            later - interval
        };
        let distance = SignedDuration::from_millis(nearest);
        if distance.abs() > MAX_DISTANCE {
            return None;
        }
        tick.checked_add(distance).ok()
    }

    /// Returns whether this tenant has or had a job in the run of `tick`. Ticks up to `closed` belong to earlier runs.
    pub(super) fn is_due_in(
        self,
        tick: Timestamp,
        timetable: Option<&NativeTimetable>,
        closed: Option<Timestamp>,
    ) -> bool {
        self.tick_in_run(tick, timetable)
            .is_some_and(|own| self.first <= own && Some(own) > closed)
    }

    /// Returns whether the job of this tenant in the run of `tick` still waits for a worker.
    pub(super) fn waits_in(self, tick: Timestamp, timetable: Option<&NativeTimetable>) -> bool {
        self.tick_in_run(tick, timetable)
            .is_some_and(|own| self.next <= own)
    }
}
