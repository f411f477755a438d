//! Decides what happens to ticks that were due while no agent could run them, as during an outage. `catchUp` says how
//! many of them still run, and how late. The others count as missed.
//!
//! By default, the latest tick runs at any age. Masters that are restored from a backup would offer a tick that has run,
//! so that needs masters which have kept their data since before the tick.

use std::collections::VecDeque;
use std::time::Duration;

use cabloy_model::enums::CatchUpPolicy;
use jiff::Timestamp;

use super::RunKey;
use super::overlap::MAX_WAITING;
use super::{Action, ActiveSchedule};
use crate::history::{self, MAX_MISSED_ROWS};
use crate::runs::{elapsed, saturating_add};
use crate::safeguards::Rule;

/// Maximum delay of a tick that still counts as on time, with every catch-up policy. Normally, a hand-over takes a few
/// hundred milliseconds, and a crash one lease.
pub(super) const ON_TIME_TOLERANCE: Duration = Duration::from_secs(10);

/// Time by which a tick runs too early if a simulator removes [`Rule::NotBeforeDue`].
const LOOKAHEAD: Duration = Duration::from_millis(500);

/// Maximum number of missed ticks that are counted one by one in a step. Further ones are dropped without counting.
pub(super) const MAX_COUNTED_MISSES: u64 = 10_000;

/// The ticks that one step has missed.
#[derive(Default)]
struct Misses {
    count: u64,
    first: Option<Timestamp>,
    /// The last of them, for the history. The oldest comes first.
    latest: VecDeque<Timestamp>,
}

impl ActiveSchedule {
    /// Returns the maximum delay with which a tick may still run.
    pub(super) fn window(&self) -> Duration {
        match self.schedule.catch_up.policy {
            CatchUpPolicy::None => ON_TIME_TOLERANCE,
            CatchUpPolicy::Latest | CatchUpPolicy::All => {
                Duration::from_millis(self.schedule.catch_up.window_ms).max(ON_TIME_TOLERANCE)
            }
        }
    }

    /// Records since when the ledger has each run of this resource.
    pub(crate) fn set_complete_since(&mut self, since: Option<Timestamp>) {
        self.complete_since = since;
    }

    /// Returns whether a tick may run after its window: it is the latest, it provably has not run, and no person has
    /// acted since.
    pub(super) fn runs_as_latest(&self, tick: Timestamp, now: Timestamp) -> bool {
        let is_proven = self.complete_since.is_some_and(|since| since < tick)
            || !self.rules.enforce(Rule::LatestNeedsIntactMasters);
        let has_successor = || {
            let next = self.timetable.next_after(tick);
            next.is_some_and(|next| self.is_due(next, now))
        };
        self.schedule.runs_latest
            && is_proven
            && self.schedule.requested_at < Some(tick)
            && !has_successor()
    }

    fn is_due(&self, tick: Timestamp, now: Timestamp) -> bool {
        let ahead = if self.rules.enforce(Rule::NotBeforeDue) {
            Duration::ZERO
        } else {
            LOOKAHEAD
        };
        self.timetable.due(tick) <= saturating_add(now, ahead)
    }

    /// Handles the ticks that are due. Each is queued, or *skipped* by the overlap policy, or *missed* because it is
    /// later than `catchUp` allows.
    ///
    /// `low_water` is the last tick that was handled. After very many misses, `miss_due_tick` moves it far ahead, so
    /// the loop takes the next tick from it and not from `tick`.
    pub(super) fn enqueue_due_ticks(&mut self, now: Timestamp, actions: &mut Vec<Action>) {
        let window = self.window();
        let max_late_ticks = match self.schedule.catch_up.policy {
            CatchUpPolicy::None => 0,
            CatchUpPolicy::Latest => 1,
            CatchUpPolicy::All => MAX_WAITING,
        };
        let mut missed = Misses::default();
        let mut skipped = 0;
        // Late ticks that will still run, each with the tick before it.
        let mut late: VecDeque<(Timestamp, Timestamp)> = VecDeque::new();
        while let Some(tick) = self.next.filter(|tick| self.is_due(*tick, now)) {
            // The tick before this one gives its period.
            let before = self.state.low_water;
            self.state.low_water = tick;
            let age = elapsed(self.timetable.due(tick), now);
            if age <= ON_TIME_TOLERANCE {
                for (tick, before) in late.drain(..) {
                    skipped += self.enqueue(tick, before);
                }
                skipped += self.enqueue(tick, before);
            } else {
                let is_too_old = age > window
                    && !self.runs_as_latest(tick, now)
                    && self.rules.enforce(Rule::CatchUpWindow);
                if is_too_old || max_late_ticks == 0 {
                    self.miss_due_tick(tick, &mut missed, max_late_ticks, now);
                } else {
                    late.push_back((tick, before));
                    // If too many ticks are late, the oldest is dropped.
                    if late.len() > max_late_ticks
                        && let Some((oldest, _)) = late.pop_front()
                    {
                        self.miss_due_tick(oldest, &mut missed, max_late_ticks, now);
                    }
                }
            }
            self.next = self.timetable.next_after(self.state.low_water);
        }
        for (tick, before) in late {
            skipped += self.enqueue(tick, before);
        }
        // Jitter can change the order in which ticks are due.
        self.state.waiting.make_contiguous().sort_unstable();
        self.record_misses(missed);
        if self.unreported_misses > 0 {
            actions.push(Action::Missed(std::mem::take(&mut self.unreported_misses)));
        }
        if skipped > 0 {
            actions.push(Action::Skipped(skipped));
        }
        self.state.skipped += skipped;
    }

    /// Counts the ticks as missed that were due before a suspension, while no agent led.
    pub(super) fn miss_ticks_before_suspension(&mut self, now: Timestamp) {
        let Some(suspended_at) = self.schedule.requested_at else {
            return;
        };
        let mut missed = Misses::default();
        while missed.count < MAX_COUNTED_MISSES
            && let Some(tick) = self.timetable.next_after(self.state.low_water)
            && self.timetable.due(tick) <= suspended_at.min(now)
        {
            self.state.low_water = tick;
            self.miss_due_tick(tick, &mut missed, 0, now);
        }
        self.record_misses(missed);
    }

    /// Counts the ticks after `since` as missed that a new or edited schedule has skipped at its start.
    pub(crate) fn miss_skipped_ticks(&mut self, since: Timestamp, now: Timestamp) {
        if self.state.suspended
            || self.stops().any()
            || !self.rules.enforce(Rule::ListTicksSinceEdit)
        {
            return;
        }
        let skipped_until = self.state.low_water;
        let mut missed = Misses::default();
        let mut last = since;
        while missed.count < MAX_COUNTED_MISSES
            && let Some(tick) = self.timetable.next_after(last)
            && tick <= skipped_until
        {
            last = tick;
            self.miss_due_tick(tick, &mut missed, 0, now);
        }
        self.record_misses(missed);
    }

    fn record_misses(&mut self, missed: Misses) {
        if let (Some(first), Some(last)) = (missed.first, missed.latest.back()) {
            self.state.miss(missed.count, *last);
            self.unsaved = true;
            self.unreported_misses += missed.count;
            self.rows
                .extend(history::of_missed(first, missed.latest, missed.count));
        }
    }

    /// Counts and lists a tick that is not caught up. `max_late_ticks` is the number of late ticks that may still run.
    fn miss_due_tick(
        &mut self,
        tick: Timestamp,
        missed: &mut Misses,
        max_late_ticks: usize,
        now: Timestamp,
    ) {
        missed.count += 1;
        missed.first = Some(missed.first.map_or(tick, |first| first.min(tick)));
        self.list_unattempted_tick(tick, now);
        if missed.latest.len() == MAX_MISSED_ROWS {
            missed.latest.pop_front();
        }
        missed.latest.push_back(tick);

        // After a very long outage, stop counting, and jump to the last ticks that may still run.
        if missed.count == MAX_COUNTED_MISSES {
            let last_ticks_from = self
                .timetable
                .before_last(max_late_ticks + 1, now - ON_TIME_TOLERANCE);
            let mut earliest = now - self.window();
            if self.schedule.runs_latest {
                earliest = earliest.min(self.timetable.before_last(2, now));
            }
            let from = last_ticks_from.max(earliest);
            self.state.low_water = self.state.low_water.max(from);
        }
    }

    /// Opens runs for waiting ticks, as far as the overlap policy allows.
    pub(super) fn open_waiting_ticks(&mut self, now: Timestamp, actions: &mut Vec<Action>) {
        let mut missed = Vec::new();
        self.held_until = None;
        while let Some(tick) = self.state.waiting.front().copied()
            && self.has_capacity()
            && !self.state.suspended
        {
            // A suspension has queued this tick before the end of its jitter.
            if tick <= now && !self.is_due(tick, now) {
                self.held_until = Some(self.timetable.due(tick));
                break;
            }
            if let Some(until) = self.late_tick_held_until(now) {
                self.held_until = Some(until);
                break;
            }
            self.state.waiting.pop_front();
            let age = elapsed(self.timetable.due(tick), now);
            let is_late = self.max_wait().is_some_and(|max_wait| age > max_wait)
                && !self.runs_as_latest(tick, now);
            let is_accepted =
                self.state.accepted.contains(&tick) && self.rules.enforce(Rule::StaysAccepted);
            if is_late && !is_accepted && self.rules.enforce(Rule::CatchUpWindow) {
                self.state.miss(1, tick);
                self.list_unattempted_tick(tick, now);
                self.unsaved = true;
                missed.push(tick);
                actions.push(Action::Missed(1));
            } else {
                self.open_run(RunKey::Tick(tick), now);
            }
        }
        if let Some(&first) = missed.first() {
            let count = missed.len() as u64;
            self.rows.extend(history::of_missed(first, missed, count));
        }
    }
}
