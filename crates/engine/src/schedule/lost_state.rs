//! Handles the ticks around the loss of a schedule's state, when Redis has lost its data and no running agent has a
//! copy. Nobody knows whether these ticks have run. So they are reported as unknown, and not repeated.

use std::time::Duration;

use cabloy_model::files::agent_config::Schedule;
use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::problem::ProblemKind;
use jiff::Timestamp;

use super::catch_up::ON_TIME_TOLERANCE;
use super::overlap::MAX_WAITING;
use super::{ActiveSchedule, RunKey, ScheduleState, timetable_text};
use crate::runs::{elapsed, truncate_to_ms};

/// Returns a state that stands in for a lost one. The last term has ended at `since`.
pub(crate) fn lost_state(schedule: &Schedule, since: Timestamp, now: Timestamp) -> ScheduleState {
    let mut state = ScheduleState::new(
        truncate_to_ms(now),
        now,
        timetable_text(schedule),
        schedule.suspend,
    );
    state.lost_since = Some(since);
    state
}

impl ActiveSchedule {
    /// Lists the ticks since the last term, and the one before if its run may have been open.
    pub(super) fn report_lost_ticks(&mut self, now: Timestamp) {
        let Some(since) = self.state.lost_since.take() else {
            return;
        };
        self.unsaved = true;
        if self.state.suspended {
            return;
        }
        let since = since.checked_sub(ON_TIME_TOLERANCE).unwrap_or(since);
        let from = self.timetable.before_last(1, since);
        let all = self
            .timetable
            .ticks(from, self.state.low_water)
            .take(MAX_WAITING);
        let (before, after): (Vec<_>, Vec<_>) = all.partition(|tick| self.due(*tick) <= since);
        // A default timeout lasts until the next tick. With it, each loss would report a run that has long ended.
        let longest_run = Duration::from_millis(self.schedule.timeout_ms);
        let mut ticks: Vec<_> = before
            .last()
            .copied()
            .filter(|tick| elapsed(self.due(*tick), since) < longest_run)
            .into_iter()
            .chain(after)
            .collect();
        // A tick with a record is not lost. Its run continues.
        ticks.retain(|tick| !self.open.contains_key(&RunKey::Tick(*tick)));
        let Some(tick) = ticks.last().copied() else {
            return;
        };
        let result = FinishedRun {
            tick,
            verdict: Verdict::Unknown,
            reason: ProblemKind::StateLost.to_string(),
            message: "Redis has lost its data, and no agent knows whether this tick has run".into(),
            attempts: 0,
            ..FinishedRun::done(truncate_to_ms(now))
        };
        self.rows.push((&result).into());
        self.state.add(result);
        for tick in ticks {
            self.list_unattempted_tick(tick, now);
        }
    }
}
