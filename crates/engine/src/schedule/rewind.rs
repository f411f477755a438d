//! Sets a state back that is ahead of the clock.
//!
//! Ticks that were handled while a clock was ahead count as finished, so nothing runs until that time comes. A rewind
//! lets them run again when they are due. This may repeat runs, so only a person can ask for it.

use cabloy_diagnosis::schedule_state::overdue::is_ahead;
use jiff::Timestamp;

use super::ActiveSchedule;
use super::state::rewind_name;

impl ActiveSchedule {
    /// Carries out the requested rewind, once for its id.
    pub(super) fn rewind(&mut self, now: Timestamp) {
        let requested = self.schedule.rewind.as_deref().map(rewind_name);
        let Some(name) = requested.filter(|name| !self.state.is_handled(name)) else {
            return;
        };
        if is_ahead(self.state.low_water, now) {
            self.state.waiting.retain(|tick| *tick <= now);
            let mut has_early_runs = false;
            for (run_key, open) in &mut self.open {
                // The deadlines and retries of these runs are ahead too, and would block the schedule.
                if run_key.tick().is_some_and(|tick| tick > now) {
                    open.is_cancelled = true;
                    has_early_runs = true;
                }
            }
            // The next leader would move the state forward again if it found one of them open.
            if has_early_runs {
                return;
            }
            self.state.low_water = now;
            if let Some(failed_ticks) = &mut self.state.failed_ticks {
                failed_ticks.ranges.retain(|range| range.last <= now);
            }
            self.leading_since = self.leading_since.min(now);
            self.update_next_tick();
        }
        self.mark_handled(name);
    }
}
