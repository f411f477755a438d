//! Applies edits and suspensions to a running schedule. A new timetable or the end of a suspension must not run past
//! ticks. `pause` decides which edits end a pause.

use std::time::Duration;

use cabloy_model::files::agent_config::Schedule;
use jiff::Timestamp;

use super::catch_up::ON_TIME_TOLERANCE;
use super::overlap::MAX_WAITING;
use super::state::StopReasons;
use super::{ActiveSchedule, timetable_text};
use crate::safeguards::Rule;

impl ActiveSchedule {
    /// Applies a new timetable, and the start or end of a suspension. After an edit of the job, a schedule that the app
    /// has disabled or a failure has paused starts again.
    pub(super) fn apply_schedule_change(&mut self, now: Timestamp) {
        let rule = timetable_text(&self.schedule);
        let suspended = self.schedule.suspend;
        let stops = self.stops();
        let ends_stop = stops.any() && self.is_job_edited();
        let has_new_rule = self.state.rule != rule;
        let has_new_times = has_new_rule && !self.is_same_except_for_days(&self.state.rule);
        let was_running = !self.state.suspended && !stops.any();
        if self.rules.enforce(Rule::NotBeforeEffective) {
            let starts_again = ends_stop || has_new_times || self.state.suspended != suspended;
            if was_running && !has_new_times && (suspended || has_new_rule) {
                if suspended {
                    self.miss_ticks_before_suspension(now);
                }
                self.skip_to_pending_ticks(now, suspended);
            } else if starts_again {
                self.state.low_water = self.state.low_water.max(now);
            }
        }
        if has_new_rule || self.state.suspended != suspended {
            self.unsaved = true;
        }
        self.state.rule = rule;
        self.state.suspended = suspended;
        self.set_stops(if ends_stop {
            StopReasons::default()
        } else {
            stops
        });
    }

    /// Returns whether a stored rule differs from the current one only in its working days.
    fn is_same_except_for_days(&self, stored: &str) -> bool {
        let times = timetable_text(&Schedule {
            workdays: None,
            ..self.schedule().clone()
        });
        // The text ends with the hash of the working days, if the schedule has any.
        let days = stored.strip_prefix(&times);
        days.is_some_and(|hash| [0, super::DAYS_HASH].contains(&hash.len()))
    }

    /// Skips the past ticks, except those that still wait for their jitter. A suspension holds these until its end.
    fn skip_to_pending_ticks(&mut self, now: Timestamp, suspended: bool) {
        let since = if suspended {
            now
        } else {
            now - ON_TIME_TOLERANCE
        };
        let earliest = since.checked_sub(Duration::from_millis(self.schedule.jitter_ms));
        let state = &mut self.state;
        state.low_water = state.low_water.max(earliest.unwrap_or(Timestamp::MIN));
        while let Some(tick) = self.timetable.next_after(state.low_water) {
            let is_pending = self.timetable.due(tick) > since;
            if tick > now || (is_pending && !suspended) {
                break;
            }
            if is_pending && state.waiting.len() < MAX_WAITING {
                state.waiting.push_back(tick);
            }
            state.low_water = tick;
        }
    }

    /// Continues a schedule that had another number of shards until now.
    pub(crate) fn take_over_from_shards(&mut self, stops: StopReasons, now: Timestamp) {
        self.state.low_water = self.state.low_water.max(now);
        self.unsaved = true;
        self.set_stops(stops);
    }

    /// Calculates the next tick. There is none while the schedule is suspended, disabled or paused.
    pub(super) fn update_next_tick(&mut self) {
        let is_stopped = self.stops().any();
        // Runs that have started continue. Waiting ticks are dropped.
        if is_stopped && !self.state.waiting.is_empty() {
            self.state.waiting.clear();
            self.unsaved = true;
        }

        self.next = if is_stopped || self.state.suspended {
            None
        } else {
            self.timetable.next_after(self.state.low_water)
        };
    }
}
