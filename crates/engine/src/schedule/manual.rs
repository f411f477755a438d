//! Runs that a person asked for: triggers, and backfills of a time range.
//!
//! They run in addition to normal ticks, without regard to `overlap`, and also while the schedule is suspended or
//! paused.

use std::time::Duration;

use cabloy_model::files::agent_config::Schedule;
use cabloy_model::finished_run::Verdict;
use cabloy_model::reports::agent_status::RequestReport;
use cabloy_model::request::Backfill;
use jiff::Timestamp;

use super::ActiveSchedule;
use super::RunKey;
use super::overlap::MAX_CONCURRENT;
use super::state::{ScheduleState, backfill_name, rewind_name, trigger_name};

/// Maximum number of backfills whose results the state counts.
const MAX_COUNTED_BACKFILLS: usize = 3;

/// Returns whether this is a manual run whose request has left the file, or is older than the state.
pub(super) fn is_not_requested(
    run_key: &RunKey,
    schedule: &Schedule,
    state: &ScheduleState,
) -> bool {
    let mut triggers = schedule.triggers.iter();
    let mut backfills = schedule.periods();
    match run_key {
        RunKey::Tick(_) => false,
        RunKey::Trigger(id) => {
            !triggers.any(|request| request.id == *id && state.covers(request.accepted_at))
        }
        RunKey::Backfill { id, .. } => {
            !backfills.any(|request| request.id == *id && state.covers(request.accepted_at))
        }
    }
}

impl ActiveSchedule {
    pub(super) fn request_report(&self) -> RequestReport {
        let schedule = &self.schedule;
        let state = &self.state;
        let triggers = schedule.triggers.iter().map(|request| request.id.clone());
        let backfills = schedule.periods().map(|request| request.id.clone());
        RequestReport {
            suspended: state.suspended,
            finished_triggers: triggers
                .filter(|id| state.is_handled(&trigger_name(id)))
                .collect(),
            finished_backfills: backfills
                .filter(|id| state.is_handled(&backfill_name(id)))
                .collect(),
            backfills: state.backfill_counts.clone(),
        }
    }

    /// Opens the manual runs that have not run yet. Triggers run at the same time, and the ticks of a backfill one
    /// after another.
    pub(super) fn open_manual_runs(&mut self, now: Timestamp) {
        self.open_triggers(now);
        self.open_next_backfill_tick(now);
    }

    fn open_triggers(&mut self, now: Timestamp) {
        for trigger in self.schedule.triggers.clone() {
            let run_key = RunKey::Trigger(trigger.id);
            let running = self
                .open
                .keys()
                .filter(|key| key.trigger().is_some())
                .count();
            if running >= MAX_CONCURRENT
                || !self.state.covers(trigger.accepted_at)
                || self.open.contains_key(&run_key)
                || self.state.is_finished(&run_key)
            {
                continue;
            }
            self.end_pause(now);
            self.open_run(run_key, now);
        }
    }

    fn open_next_backfill_tick(&mut self, now: Timestamp) {
        if self.open.keys().any(|key| key.backfill().is_some()) {
            return;
        }
        for backfill in self.schedule.periods().cloned().collect::<Vec<_>>() {
            if self.state.is_handled(&backfill_name(&backfill.id))
                || !self.state.covers(backfill.accepted_at)
            {
                continue;
            }
            let Some(tick) = self.next_backfill_tick(&backfill) else {
                self.mark_handled(backfill_name(&backfill.id));
                continue;
            };

            let repaired = if self.is_repair(&backfill.id) {
                self.failed_run(tick)
            } else {
                None
            };
            let run_key = RunKey::Backfill {
                tick,
                id: backfill.id,
            };
            self.open_run(run_key.clone(), now);
            if let Some((name, attempts)) = repaired
                && let Some(open) = self.open.get_mut(&run_key)
            {
                // A repair reuses the key of the failed run. But a queue would take no second job with the same key.
                if self.schedule.target.role().is_none() {
                    open.run.repair(name, attempts);
                }
                self.end_pause(now);
            }
            return;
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
        let next = if self.is_repair(&backfill.id) {
            self.next_failed_tick(last)
        } else {
            self.timetable.next_after(last)
        };
        next.filter(|tick| *tick < backfill.to)
    }

    /// Records that a trigger, backfill or rewind is finished.
    pub(super) fn mark_handled(&mut self, name: String) {
        let schedule = &self.schedule;
        self.state.handle(name, |name| {
            schedule
                .triggers
                .iter()
                .any(|trigger| trigger_name(&trigger.id) == name)
                || schedule
                    .periods()
                    .any(|backfill| backfill_name(&backfill.id) == name)
                || schedule.rewind.iter().any(|id| rewind_name(id) == name)
        });
        self.unsaved = true;
    }

    /// Records that a manual run is finished.
    pub(super) fn finish_manual_run(&mut self, run_key: &RunKey, verdict: Verdict) {
        match run_key {
            RunKey::Tick(_) => {}
            RunKey::Trigger(id) => self.mark_handled(trigger_name(id)),
            RunKey::Backfill { tick, id } => {
                let all = &mut self.state.backfill_counts;
                let known = all.extract_if(.., |counts| counts.id == *id).next();
                let mut counts = known.unwrap_or_default();
                counts.id.clone_from(id);
                counts.finished += 1;
                if verdict == Verdict::Done {
                    counts.done += 1;
                }
                all.insert(0, counts);
                all.truncate(MAX_COUNTED_BACKFILLS);
                let schedule = &self.schedule;
                self.state.backfill(id, *tick, |id| {
                    schedule.periods().any(|backfill| backfill.id == id)
                });
            }
        }
    }
}
