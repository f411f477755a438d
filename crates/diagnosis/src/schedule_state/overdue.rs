//! Decides when a tick is overdue, and when the clock of Redis is ahead. In both cases nothing runs, and nothing fails
//! either. So each observer compares the times of the schedule with its own clock.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};

use super::{Health, ScheduleHealth, Stored};
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::remedy::Remedy;
use cabloy_model::reports::agent_status::ScheduleStatus;

/// Maximum delay of a tick that is not overdue. It covers a change of the leader, and small differences of clocks.
pub const TOLERANCE: SignedDuration = SignedDuration::from_secs(30);

/// Maximum age of the status of a resource while its operator runs. The operator writes ticks every 30 s.
pub const STORED_AGE: SignedDuration = SignedDuration::from_secs(45);

impl Stored {
    /// Returns the time until the schedule is overdue if no leader reports. `None` if it is, or has no next tick.
    #[must_use]
    pub fn overdue_in(&self, now: Timestamp) -> Option<Duration> {
        let left = self.next?.duration_since(now) + TOLERANCE + STORED_AGE;
        left.try_into().ok()
    }
}

/// Returns whether `time`, which should be in the past, is too far in the future.
#[must_use]
pub fn is_ahead(time: Timestamp, now: Timestamp) -> bool {
    time.duration_since(now) > TOLERANCE
}

pub(super) fn overdue(name: &str, due: Timestamp, cause: impl Into<Message>) -> ScheduleHealth {
    let message = message!["{name} is overdue since ", due, ": ", cause];
    ScheduleHealth::problem(Health::Overdue, ProblemKind::TickOverdue, message)
}

/// Evaluates a schedule that is ahead of the clock or behind it.
pub(super) fn timing_problem(
    name: &str,
    report: &ScheduleStatus,
    now: Timestamp,
) -> Option<ScheduleHealth> {
    let last_end = || report.results.first().map(|run| run.at);
    let handled = report.handled_until.or_else(last_end);
    if let Some(handled) = handled.filter(|handled| is_ahead(*handled, now)) {
        let message = message![
            "{name} runs no tick before ",
            handled.round(jiff::Unit::Second).unwrap_or(handled),
            ", because the clock of Redis is or was ahead"
        ]
        .suggesting("when the clock is right", Remedy::Rewind);
        let kind = ProblemKind::ClockAhead;
        return Some(ScheduleHealth::problem(Health::Overdue, kind, message));
    }

    let is_late = |due: Timestamp| now.duration_since(due) > TOLERANCE;
    if let Some(delayed) = report
        .delayed
        .as_ref()
        .filter(|delayed| is_late(delayed.due))
    {
        return Some(overdue(name, delayed.due, &delayed.cause));
    }
    let next = report.next.filter(|next| is_late(*next))?;
    let cause = "the leader has not started it; is the clock of Redis behind?";
    Some(overdue(name, next, cause))
}
