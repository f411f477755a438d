//! Starts the ticks that run after their window one after another, the oldest first.
//!
//! One schedule closes the shop at 22:00, and another opens it at 06:00. If both start together after an outage, the
//! shop may stay closed. Ticks of the same time, such as those of shards, start together as they always do.

use std::collections::BTreeSet;
use std::mem;
use std::sync::Arc;

use jiff::Timestamp;
use rustc_hash::FxHashMap;

use super::Core;

/// The late ticks that wait or run. A schedule has at most one.
#[derive(Debug, Default)]
pub(super) struct LateTicks {
    by_schedule: FxHashMap<Arc<str>, Timestamp>,
    in_order: BTreeSet<(Timestamp, Arc<str>)>,
    has_changed: bool,
}

impl LateTicks {
    /// Records the late tick of a schedule, or that it has none.
    pub(super) fn set(&mut self, name: &Arc<str>, tick: Option<Timestamp>) {
        if self.by_schedule.get(name).copied() == tick {
            return;
        }
        if let Some(former) = self.by_schedule.remove(name) {
            self.in_order.remove(&(former, Arc::clone(name)));
        }
        if let Some(tick) = tick {
            self.by_schedule.insert(Arc::clone(name), tick);
            self.in_order.insert((tick, Arc::clone(name)));
        }
        self.has_changed = true;
    }

    /// Returns the schedule with the oldest late tick, if the schedule `name` has a younger one.
    pub(super) fn older_than(&self, name: &str) -> Option<&str> {
        let tick = self.by_schedule.get(name)?;
        let (oldest, schedule) = self.in_order.first()?;
        (oldest < tick).then_some(&**schedule)
    }

    fn oldest(&self) -> Vec<(Timestamp, Arc<str>)> {
        let oldest = self.in_order.first().map(|(tick, _)| *tick);
        self.in_order
            .iter()
            .take_while(|(tick, _)| Some(*tick) == oldest)
            .cloned()
            .collect()
    }
}

impl Core {
    /// Starts the oldest late ticks. Returns whether the late ticks have changed since the last call.
    pub(super) fn admit_late_ticks(&mut self, now: Timestamp) -> bool {
        if !mem::take(&mut self.late_ticks.has_changed) {
            return false;
        }
        for (tick, name) in self.late_ticks.oldest() {
            if let Some(active) = self.schedules.get_mut(&name)
                && active.admit_late_tick(tick)
            {
                self.step_schedule(&name, now);
            }
        }
        true
    }
}
