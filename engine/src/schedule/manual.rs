//! Runs that a person asked for: triggers, and backfills of a time range.
//!
//! They run in addition to normal ticks, without regard to `overlap`, and also while the schedule is suspended or
//! paused.

use std::time::Duration;

use cabloy_crds::agent_config::Backfill;
use jiff::Timestamp;

use super::ActiveSchedule;
use super::RunKey;
use super::overlap::MAX_CONCURRENT;
use super::state::{backfill_name, rewind_name, trigger_name};

impl ActiveSchedule {
    /// Opens the manual runs that have not run yet. Triggers run at the same time, and the ticks of a backfill one
    /// after another.
    pub(super) fn open_manual_runs(&mut self, now: Timestamp) {
        for trigger in self.schedule.triggers.clone() {
            let run_key = RunKey::Trigger(trigger.id);
            let running = self.open.keys().filter(|it| it.trigger().is_some()).count();
            if running >= MAX_CONCURRENT
                || self.open.contains_key(&run_key)
                || self.state.is_finished(&run_key)
            {
                continue;
            }
            // A trigger also resumes a paused schedule, because the person has presumably fixed the failure.
            if self.state.paused.take().is_some() {
                self.state.low_water = self.state.low_water.max(now);
                self.unsaved = true;
                self.update_next_tick();
            }
            self.open_run(run_key, now);
        }
        if self.open.keys().any(|it| it.backfill().is_some()) {
            return;
        }
        for backfill in self.schedule.backfills.clone() {
            if self.state.is_handled(&backfill_name(&backfill.id)) {
                continue;
            }
            if let Some(tick) = self.next_backfill_tick(&backfill) {
                self.open_run(
                    RunKey::Backfill {
                        tick,
                        id: backfill.id,
                    },
                    now,
                );
                return;
            }
            self.mark_handled(backfill_name(&backfill.id));
        }
    }

    /// Cancels the open runs that a person has asked to end.
    pub(super) fn cancel_on_request(&mut self) {
        for (_, open) in self.open.iter_mut() {
            open.is_cancelled |= open.cancel_request(&self.schedule).is_some();
        }
    }

    /// Returns the next tick of a backfill, or `None` if it is finished.
    fn next_backfill_tick(&self, backfill: &Backfill) -> Option<Timestamp> {
        let before = backfill.from.checked_sub(Duration::from_nanos(1)).ok()?;
        let last = self
            .state
            .backfilled
            .get(&backfill.id)
            .copied()
            .map_or(before, |last| last.max(before));
        self.timetable
            .next_after(last)
            .filter(|tick| *tick < backfill.to)
    }

    /// Records that a trigger, backfill or rewind is finished.
    pub(super) fn mark_handled(&mut self, name: String) {
        let schedule = &self.schedule;
        self.state.handle(name, |name| {
            schedule
                .triggers
                .iter()
                .any(|it| trigger_name(&it.id) == name)
                || schedule
                    .backfills
                    .iter()
                    .any(|it| backfill_name(&it.id) == name)
                || schedule.rewind.iter().any(|id| rewind_name(id) == name)
        });
        self.unsaved = true;
    }

    /// Records that a manual run is finished.
    pub(super) fn finish_manual_run(&mut self, run_key: &RunKey) {
        match run_key {
            RunKey::Tick(_) => {}
            RunKey::Trigger(id) => self.mark_handled(trigger_name(id)),
            RunKey::Backfill { tick, id } => {
                let schedule = &self.schedule;
                self.state.backfill(id, *tick, |id| {
                    schedule.backfills.iter().any(|it| it.id == id)
                });
            }
        }
    }
}
