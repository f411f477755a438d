//! Decides what happens to a tick that is due while the run of an earlier tick is open. Depending on `overlap`, the
//! tick is skipped, waits, cancels that run, or runs beside it.

use std::time::Duration;

use cabloy_model::enums::Overlap;
use jiff::Timestamp;

use super::RunKey;
use super::{ActiveSchedule, OpenRun};
use crate::runs::elapsed;
use crate::safeguards::Rule;

/// Maximum number of waiting ticks. Further ones are skipped.
pub(super) const MAX_WAITING: usize = 1_000;

/// Maximum number of concurrent runs of a schedule.
pub(super) const MAX_CONCURRENT: usize = 100;

/// A run counts as late if its delay is more than this part of the time between two ticks.
const LATE_DIVISOR: u32 = 10;

/// What the open runs mean for a tick that falls due.
enum Conflict {
    /// No run is in the way, or the tick was due before this leader started.
    None,
    /// The open run has started late. The tick waits for it, and is not skipped.
    Defer,
    /// A run is in the way, so `overlap` decides.
    Busy,
}

impl ActiveSchedule {
    /// Queues `tick`, which is due and follows `before`. Returns the number of ticks that are skipped.
    pub(super) fn enqueue(&mut self, tick: Timestamp, before: Timestamp) -> u64 {
        let busy = match self.conflict(tick, before) {
            Conflict::None => false,
            Conflict::Defer => {
                self.deferred_tick = Some(tick);
                false
            }
            Conflict::Busy => true,
        };
        let waiting = self.state.waiting.len();
        let was_due_in_this_term = self.timetable.due(tick) > self.leading_since;
        let is_dropped = match self.schedule.overlap {
            Overlap::Skip => busy,
            Overlap::BufferOne => busy && waiting > 0,
            Overlap::BufferAll => was_due_in_this_term && waiting >= MAX_WAITING,
            // Only the newest tick runs.
            Overlap::CancelOther => {
                self.state.waiting.clear();
                self.state.waiting.push_back(tick);
                return waiting as u64;
            }
            Overlap::AllowAll => was_due_in_this_term && self.is_saturated(),
        };
        // Ticks that were due without a leader may fill the queue up to twice the limit.
        if is_dropped || waiting >= 2 * MAX_WAITING {
            return 1;
        }
        self.state.waiting.push_back(tick);
        0
    }

    /// Returns whether the ticks of this term exhaust the limit of concurrent runs. If a catch-up does, a new tick waits
    /// for it: making up for old ticks must not cost new ones.
    fn is_saturated(&self) -> bool {
        let of_this_term = self
            .ticks()
            .map(|(tick, _)| tick)
            .chain(self.state.waiting.iter().copied())
            .filter(|tick| self.timetable.due(*tick) > self.leading_since);
        !self.has_capacity() && of_this_term.count() >= MAX_CONCURRENT
    }

    /// Decides whether an open run is in the way of `tick`. `before` is the tick before it.
    ///
    /// A run that started late, because there was no leader or the app was not available, still gets the normal time
    /// between two ticks. Meanwhile, one tick waits and is not skipped. That tick starts late too. If it got the same
    /// exception, a slow schedule would never pause again.
    fn conflict(&self, tick: Timestamp, before: Timestamp) -> Conflict {
        let due = self.timetable.due(tick);
        let period = elapsed(before, tick);
        if due <= self.leading_since || !self.ticks().any(|(_, open)| open.counts_for_overlap()) {
            return Conflict::None;
        }
        let has_time_left = |(open_tick, open): (Timestamp, &OpenRun)| {
            let is_late =
                |since| elapsed(self.timetable.due(open_tick), since) > period / LATE_DIVISOR;
            let is_young = |since| elapsed(since, due) < period;
            !open.counts_for_overlap()
                || open
                    .claim_requested_at
                    .is_some_and(|since| is_late(since) && is_young(since))
        };
        let is_unfinished = |tick| {
            self.state.waiting.contains(&tick) || self.open.contains_key(&RunKey::Tick(tick))
        };
        let has_deferred_tick = self.deferred_tick.is_some_and(is_unfinished);
        if !has_deferred_tick && self.ticks().all(has_time_left) {
            Conflict::Defer
        } else {
            Conflict::Busy
        }
    }

    /// Returns whether another waiting tick can start.
    pub(super) fn has_capacity(&self) -> bool {
        let limit = if self.allows_concurrent_ticks() {
            MAX_CONCURRENT
        } else {
            1
        };
        self.ticks().count() < limit
    }

    fn allows_concurrent_ticks(&self) -> bool {
        self.schedule.overlap == Overlap::AllowAll || !self.rules.enforce(Rule::NoOverlap)
    }

    /// Returns whether the run may claim an attempt. Ticks run one after another, unless the schedule allows concurrent
    /// runs.
    pub(super) fn is_next_in_order(&self, run_key: &RunKey) -> bool {
        let Some(tick) = run_key.tick() else {
            return true;
        };
        self.allows_concurrent_ticks() || self.tick_in_turn().is_none_or(|turn| turn == tick)
    }

    /// Returns the open tick whose attempt may run longest, or else the first.
    ///
    /// A former leader may have given up a run and started the next, and then failed to save the state.
    fn tick_in_turn(&self) -> Option<Timestamp> {
        let ends = |(_, open): &(_, &OpenRun)| open.run.running().map(|attempt| attempt.deadline);
        // `max_by_key` returns the last of equal elements. In reverse order, that is the first tick.
        self.ticks().rev().max_by_key(ends).map(|(tick, _)| tick)
    }

    /// Cancels open runs that a newer tick replaces.
    pub(super) fn cancel_others(&mut self) {
        if self.schedule.overlap != Overlap::CancelOther {
            return;
        }
        let open = self.ticks().last().map(|(tick, _)| tick);
        // During a suspension, a waiting tick does not start, so it replaces nothing.
        let waiting = if self.state.suspended {
            None
        } else {
            self.state.waiting.back()
        };
        let newest = waiting.copied().max(open);
        for (run_key, open) in self.open.iter_mut() {
            if run_key.tick().is_some_and(|tick| Some(tick) < newest) {
                open.is_cancelled = true;
            }
        }
    }

    /// Returns the maximum time for which a tick may wait, or `None` if the overlap policy is to wait.
    pub(super) fn max_wait(&self) -> Option<Duration> {
        match self.schedule.overlap {
            Overlap::BufferOne | Overlap::BufferAll => None,
            Overlap::Skip | Overlap::CancelOther | Overlap::AllowAll => Some(self.window()),
        }
    }
}
