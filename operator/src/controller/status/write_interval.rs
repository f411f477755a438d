//! Decides how soon a changed status is written.
//!
//! The status changes with each tick and each new pod, and every write loads the API server. So a change that somebody
//! waits for is written at once, and the others are combined.

use std::time::Duration;

use cabloy_crds::resource::status::{CabloyClusterStatus, ScheduleStatus};
use cabloy_diagnosis::schedule_state::Health;

/// Interval between two writes of the status if only ticks have passed.
pub const TICK_STATUS_INTERVAL: Duration = Duration::from_secs(30);

/// Interval between two writes of the status if no condition has changed, for example during a rollout.
pub const PROGRESS_STATUS_INTERVAL: Duration = Duration::from_secs(10);

/// Maximum number of schedules whose first runs count as progress. A write with 500 costs the control plane 0.5 s.
const FEW_SCHEDULES: usize = 100;

/// Returns the minimum age of the written status before `after` may replace it. `None` if nothing has changed.
#[must_use]
pub fn write_interval(
    before: Option<&CabloyClusterStatus>,
    after: &CabloyClusterStatus,
) -> Option<Duration> {
    let Some(before) = before else {
        return Some(Duration::ZERO);
    };
    if before == after {
        None
    } else if urgent_fields(before) != urgent_fields(after) {
        Some(Duration::ZERO)
    } else if without_ticks(&with_first_runs(before, after)) == without_ticks(after) {
        Some(TICK_STATUS_INTERVAL)
    } else {
        Some(PROGRESS_STATUS_INTERVAL)
    }
}

/// Returns the parts of the status whose changes are written at once.
///
/// Messages are not included, because they may contain counts or durations.
fn urgent_fields(status: &CabloyClusterStatus) -> impl PartialEq + '_ {
    let conditions: Vec<_> = status
        .conditions
        .iter()
        .map(|condition| (&condition.type_, &condition.status, &condition.reason))
        .collect();
    let overdue = Some(Health::Overdue.as_str());
    let schedule_states = status
        .schedules
        .iter()
        .map(|schedule| schedule.state.as_deref());
    (
        // Write a newly overdue schedule at once, because its grace period has already delayed the report.
        schedule_states.filter(|state| *state == overdue).count(),
        status.observed_generation,
        conditions,
        status.leader.as_ref().map(|leader| &leader.pod),
        status.redlock_move.as_ref().map(|open| &open.to),
        status.redis_edit,
        // Commands take the names of native schedules from the status.
        status.schedules.len(),
        &status.accepted_requests,
        &status.requests,
        &status.agent_token,
    )
}

/// If there are many schedules, returns `before` with the new states of those whose first run has started or succeeded
/// in `after`. These changes then count as mere ticks, and cause no early write of a large status.
fn with_first_runs(
    before: &CabloyClusterStatus,
    after: &CabloyClusterStatus,
) -> CabloyClusterStatus {
    let mut status = before.clone();
    if after.schedules.len() <= FEW_SCHEDULES {
        return status;
    }
    let health = |schedule: &ScheduleStatus| schedule.state.as_deref().and_then(Health::named);
    for (old, new) in status.schedules.iter_mut().zip(&after.schedules) {
        // A later run is `Running` only while it is retried.
        if old.last_tick.is_none()
            && matches!(health(old), Some(Health::NotRunYet | Health::Running))
            && matches!(health(new), Some(Health::Running | Health::Ok))
        {
            old.state.clone_from(&new.state);
        }
    }
    // The summary only counts the states, so it follows them.
    status.schedule_summary.clone_from(&after.schedule_summary);
    status
}

/// Returns the status without the fields that change at every tick.
fn without_ticks(status: &CabloyClusterStatus) -> CabloyClusterStatus {
    let mut status = status.clone();
    if let Some(native) = &mut status.native_schedules {
        native.restored = 0;
        native.last_restored = None;
    }
    for schedule in &mut status.schedules {
        let ScheduleStatus {
            name,
            state,
            failed,
            ..
        } = std::mem::take(schedule);
        *schedule = ScheduleStatus {
            name,
            state,
            failed,
            ..ScheduleStatus::default()
        };
    }
    status
}
