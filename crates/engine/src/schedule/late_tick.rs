//! Holds the tick that runs after its window until the core admits it. See `core/late_ticks.rs`.
//!
//! The tick stays in `waiting` meanwhile, without a run or a claim. So the next leader must prove again that it has not
//! run, and a suspension, a manual run or a newer tick still stops it.

use std::time::Duration;

use jiff::Timestamp;

use super::{ActiveSchedule, OpenRun};
use crate::runs::{elapsed, saturating_add};
use crate::safeguards::Rule;

/// Time after the start of a leader at which all late ticks start, so that one long run does not stop the others.
const MAX_WAIT: Duration = Duration::from_mins(5);

impl ActiveSchedule {
    /// Returns the tick that waits or runs after its window, as long as younger ones must wait for it.
    pub(crate) fn late_tick(&self, now: Timestamp) -> Option<Timestamp> {
        if !self.sorts_late_ticks(now) {
            return None;
        }
        self.ticks()
            .find(|(tick, open)| self.is_past_window(*tick) && !self.runs_on_time(*tick, open, now))
            .map(|(tick, _)| tick)
            .or_else(|| self.waiting_late_tick(now))
    }

    /// Lets a late tick start. Returns whether that is new.
    pub(crate) fn admit_late_tick(&mut self, tick: Timestamp) -> bool {
        self.admitted_tick.replace(tick) != Some(tick)
    }

    /// Returns the time at which the first waiting tick starts at the latest, if it waits for older ones.
    pub(super) fn late_tick_held_until(&self, now: Timestamp) -> Option<Timestamp> {
        if !self.sorts_late_ticks(now) {
            return None;
        }
        let tick = self.waiting_late_tick(now)?;
        (self.admitted_tick != Some(tick)).then(|| saturating_add(self.leading_since, MAX_WAIT))
    }

    fn sorts_late_ticks(&self, now: Timestamp) -> bool {
        self.schedule.runs_latest
            && elapsed(self.leading_since, now) < MAX_WAIT
            && self.rules.enforce(Rule::LateTicksInOrder)
    }

    fn waiting_late_tick(&self, now: Timestamp) -> Option<Timestamp> {
        let tick = *self.state.waiting.front()?;
        let could_start = self.has_capacity() && !self.state.suspended;
        let is_late = self.is_past_window(tick) && !self.state.accepted.contains(&tick);
        (could_start && is_late && self.runs_as_latest(tick, now)).then_some(tick)
    }

    /// Returns whether the window of a tick was over when this leader started.
    fn is_past_window(&self, tick: Timestamp) -> bool {
        elapsed(self.due(tick), self.leading_since) > self.window()
    }

    /// Returns whether a former leader has started the open attempt in time. No tick waits for such an attempt,
    /// because its pod may be lost.
    fn runs_on_time(&self, tick: Timestamp, open: &OpenRun, now: Timestamp) -> bool {
        open.run
            .origin()
            .is_some_and(|(claimed, _)| elapsed(self.due(tick), claimed) <= self.window())
            && open
                .run
                .live_attempt()
                .is_some_and(|attempt| now < attempt.deadline)
    }
}
