//! Lists the ticks that failed or were missed. The state keeps only the last few results, but a person must be able to
//! repeat all such ticks later, with `cabloy run --failed`. Consecutive ticks are stored as one range. A tick leaves
//! the list when a run of it succeeds, when a person dismisses it, or a long time after the schedule works again.
//! Older ticks for which the list has no room are counted, and that number stays for as long as they would have.

use std::time::Duration;

use cabloy_model::failed_ticks::FailedTickRange;
use cabloy_model::finished_run::{FinishedRun, Verdict};
use jiff::Timestamp;

use super::{ActiveSchedule, RunKey};
use crate::runs::{elapsed, truncate_to_ms};
use crate::safeguards::Rule;

/// Maximum number of ranges. Each run writes all of them again.
const MAX_RANGES: usize = 32;
/// Number of periods for which a tick stays listed once its schedule works again. The time is at least [`MIN_LISTED`]
/// and at most [`MAX_LISTED`].
const LISTED_TICKS: u32 = 1_000;
const MIN_LISTED: Duration = Duration::from_hours(1);
const MAX_LISTED: Duration = Duration::from_hours(92 * 24);

/// Whether a cancelled run puts its tick on the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum IfCancelled {
    List,
    Ignore,
}

fn single_tick(tick: Timestamp, now: Timestamp) -> FailedTickRange {
    FailedTickRange {
        first: tick,
        last: tick,
        ticks: 1,
        at: truncate_to_ms(now),
        ..FailedTickRange::default()
    }
}

impl ActiveSchedule {
    fn ranges(&self) -> &[FailedTickRange] {
        self.state
            .failed_ticks
            .as_ref()
            .map_or(&[], |failed_ticks| &failed_ticks.ranges)
    }

    /// Builds the list from the last results, if a leader before 0.2.0 has saved the state without one.
    pub(super) fn restore_failed_ticks(&mut self) {
        if self.state.failed_ticks.is_some() || self.state.failed + self.state.missed == 0 {
            return;
        }
        for missed in self.state.missed_ticks.clone() {
            self.list_unattempted_tick(missed.last, missed.last);
        }
        let results = self.state.latest_results();
        for result in results.iter().rev().filter(|result| result.attempts > 0) {
            self.update_failed_ticks(result, IfCancelled::Ignore);
        }
        // That leader has sent the alerts. A list without a time raises none.
        self.state.failed_ticks.get_or_insert_default().updated = None;
    }

    /// Lists the tick of a failed run, and removes that of a successful one.
    pub(super) fn update_failed_ticks(&mut self, result: &FinishedRun, if_cancelled: IfCancelled) {
        if result.verdict == Verdict::Done {
            self.unlist(result.tick);
            self.drop_needless_repair(result.tick);
            return self.supersede(result);
        }
        if result.is_cancelled() && if_cancelled == IfCancelled::Ignore {
            return;
        }
        let is_repair = result
            .backfill
            .as_ref()
            .is_some_and(|id| self.is_repair(id));
        // A failed repair keeps the request of the original run, so that the next repair uses the same key.
        let (trigger, backfill) = match self.unlist(result.tick) {
            Some(earlier) if is_repair => (earlier.trigger, earlier.backfill),
            _ => (result.trigger.clone(), result.backfill.clone()),
        };
        self.list(FailedTickRange {
            trigger,
            backfill,
            attempts: result.attempts,
            ..single_tick(result.tick, result.at)
        });
    }

    /// Removes the ticks that a person has dismissed. A range that has grown since stays whole, because the person has
    /// not seen all of it.
    pub(super) fn dismiss_on_request(&mut self) {
        if self.schedule.dismiss <= self.state.dismissed {
            return;
        }
        self.state.dismissed = self.schedule.dismiss;
        self.unsaved = true;

        let Some(failed_ticks) = &mut self.state.failed_ticks else {
            return;
        };
        failed_ticks
            .ranges
            .retain(|range| Some(range.at) > self.schedule.dismiss);
        // A list that is still full may have dropped ticks that the person has not seen.
        if failed_ticks.ranges.len() < MAX_RANGES {
            failed_ticks.unlisted = 0;
        }
        if failed_ticks.is_empty() {
            failed_ticks.updated = None;
        }
    }

    /// Ends a repair that is not claimed yet, because another run has done its tick.
    fn drop_needless_repair(&mut self, done: Timestamp) {
        let needless = self.open.iter().find(|(run_key, open)| match run_key {
            RunKey::Backfill { tick, id } => {
                open.is_unclaimed() && *tick == done && self.is_repair(id)
            }
            RunKey::Tick(_) | RunKey::Trigger(_) => false,
        });
        if let Some(run_key) = needless.map(|(run_key, _)| run_key.clone()) {
            self.open.remove(&run_key);
            self.finish_manual_run(&run_key, Verdict::Done);
        }
    }

    /// Lists a tick that has had no attempt.
    pub(super) fn list_unattempted_tick(&mut self, tick: Timestamp, now: Timestamp) {
        self.list(single_tick(tick, now));
    }

    fn list(&mut self, new: FailedTickRange) {
        if !self.rules.enforce(Rule::ListFailedTicks) {
            return;
        }
        let failed_ticks = self.state.failed_ticks.get_or_insert_default();
        failed_ticks.updated = Some(new.at);
        let index = failed_ticks
            .ranges
            .partition_point(|range| range.first < new.first);
        match failed_ticks.ranges[..index].last_mut() {
            // The tick directly follows a range of the same request, so it extends that range.
            Some(before)
                if (&before.trigger, &before.backfill) == (&new.trigger, &new.backfill)
                    && self.timetable.next_after(before.last) == Some(new.first) =>
            {
                *before = FailedTickRange {
                    first: before.first,
                    ticks: before.ticks + 1,
                    attempts: before.attempts.max(new.attempts),
                    ..new
                };
            }
            _ => failed_ticks.ranges.insert(index, new),
        }
        let surplus = failed_ticks.ranges.len().saturating_sub(MAX_RANGES);
        failed_ticks.unlisted += failed_ticks
            .ranges
            .drain(..surplus)
            .map(|range| range.ticks)
            .sum::<u64>();
    }

    /// Returns the ticks of a range. Its ends stay valid after an edit of the timetable.
    fn ticks_of(&self, range: &FailedTickRange) -> impl Iterator<Item = Timestamp> {
        let inner = self
            .timetable
            .ticks(range.first, range.last)
            .filter(|tick| *tick > range.first)
            .take(usize::try_from(range.ticks.saturating_sub(2)).unwrap_or(usize::MAX));
        std::iter::once(range.first)
            .chain(inner)
            .chain((range.ticks > 1).then_some(range.last))
    }

    fn position(&self, tick: Timestamp) -> Option<usize> {
        self.ranges().iter().position(|range| {
            (range.first..=range.last).contains(&tick)
                && self.ticks_of(range).any(|listed_tick| listed_tick == tick)
        })
    }

    /// Removes a tick, and returns the range that had it. A tick in the middle splits its range in two.
    fn unlist(&mut self, tick: Timestamp) -> Option<FailedTickRange> {
        let index = self.position(tick)?;
        let range = self.ranges()[index].clone();
        let mut parts = Vec::new();

        let mut earlier = FailedTickRange {
            ticks: 0,
            ..range.clone()
        };
        for listed in self.ticks_of(&range).take_while(|listed| *listed < tick) {
            earlier.last = listed;
            earlier.ticks += 1;
        }
        let later_ticks = range.ticks - 1 - earlier.ticks;
        if earlier.ticks > 0 {
            parts.push(earlier);
        }

        if let Some(first) = self.ticks_of(&range).find(|listed| *listed > tick) {
            parts.push(FailedTickRange {
                first,
                ticks: if first == range.last { 1 } else { later_ticks },
                ..range.clone()
            });
        }

        let failed_ticks = self.state.failed_ticks.as_mut()?;
        failed_ticks.ranges.splice(index..=index, parts);
        Some(range)
    }

    /// Marks the failures that a success supersedes, and drops the superseded ones that were listed long enough.
    fn supersede(&mut self, success: &FinishedRun) {
        let is_repair = success
            .backfill
            .as_ref()
            .is_some_and(|id| self.is_repair(id));
        let Some(failed_ticks) = &mut self.state.failed_ticks else {
            return;
        };
        let period = match self.next {
            Some(next) if !success.is_manual() => elapsed(success.tick, next),
            _ => MAX_LISTED,
        };
        let listed_for = period
            .saturating_mul(LISTED_TICKS)
            .clamp(MIN_LISTED, MAX_LISTED);
        let is_backfill = success.backfill.is_some();

        failed_ticks.ranges.retain_mut(|range| {
            // A backfill supersedes only older failures of other requests: later ticks may still fail. A repair
            // supersedes none.
            let is_older_failure = range.last < success.tick && range.backfill != success.backfill;
            if !is_backfill || (!is_repair && is_older_failure) {
                range.superseded = true;
            }

            if range.superseded && elapsed(range.at, success.at) > listed_for {
                failed_ticks.unlisted += range.ticks;
                return false;
            }

            // A trigger asks for the current work, so a newer tick or trigger makes up for it.
            let is_made_up = range.trigger.is_some() && !is_backfill;
            !is_made_up
        });

        let has_expired = |updated| elapsed(updated, success.at) > listed_for;
        if failed_ticks.ranges.is_empty() && failed_ticks.updated.is_none_or(has_expired) {
            failed_ticks.unlisted = 0;
        }
        if failed_ticks.is_empty() {
            failed_ticks.updated = None;
        }
    }

    /// Returns whether the request with this id runs only failed ticks.
    pub(super) fn is_repair(&self, id: &str) -> bool {
        self.schedule.repairs.iter().any(|repair| repair.id == id)
            && self.rules.enforce(Rule::RepairOnlyFailed)
    }

    /// Returns the first failed tick after `time`.
    pub(super) fn next_failed_tick(&self, time: Timestamp) -> Option<Timestamp> {
        self.ranges()
            .iter()
            .filter(|range| range.last > time)
            .filter_map(|range| self.ticks_of(range).find(|tick| *tick > time))
            .min()
    }

    /// Returns the name under which the app knows the run of a failed tick, and its highest attempt.
    pub(super) fn failed_run(&self, tick: Timestamp) -> Option<(String, u32)> {
        let FailedTickRange {
            trigger,
            backfill,
            attempts,
            ..
        } = self.ranges()[self.position(tick)?].clone();
        let run = FinishedRun {
            trigger,
            backfill,
            ..FinishedRun::done(tick)
        };
        Some((RunKey::of(&run).name(), attempts))
    }
}
