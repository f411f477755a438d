//! Fills `status.nativeSchedules` from the leader's report on the guard. It sets no condition.

use cabloy_crds::resource::status::{NativeSchedulesStatus, RestoredScheduleStatus};
use cabloy_model::reports::agent_status::AgentStatus;

/// Returns the guard's state as the leader reports it.
pub(super) fn summary(status: &AgentStatus) -> Option<NativeSchedulesStatus> {
    let guard = status.guard.as_ref()?;
    let last = guard.last.first().map(|last| RestoredScheduleStatus {
        queue: last.queue.clone(),
        key: last.key.clone(),
        at: last.at.to_string(),
        next: last.next.to_string(),
    });
    Some(NativeSchedulesStatus {
        rolling: guard.rolling,
        queues: i64::try_from(guard.queues).unwrap_or(i64::MAX),
        schedules: i64::try_from(guard.schedules).unwrap_or(i64::MAX),
        restored: i64::try_from(guard.restored).unwrap_or(i64::MAX),
        last_restored: last,
    })
}
