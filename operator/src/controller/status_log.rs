//! Logs why a Redis edit or a move waits, and which conditions change.
//!
//! The messages of conditions are not logged, because a validation error may quote a value of the resource.

use cabloy_crds::resource::status::CabloyClusterStatus;
use cabloy_plan::RedisEdit;

/// Logs why the workloads keep the Redis settings before an edit.
pub(super) fn redis_edit(edit: &RedisEdit) {
    if !edit.is_held() {
        return;
    }
    let test = edit.state.test.as_ref();
    if let Some(failure) = test.and_then(|test| test.failure.as_ref()) {
        tracing::debug!(
            error = failure.message.as_str(),
            "the Redis edit waits: its test has failed"
        );
    } else {
        tracing::debug!("the Redis edit waits: agents have not tested it yet");
    }
}

/// Logs the step of a Redis edit, and what each open move waits for.
pub(super) fn moves(status: &CabloyClusterStatus) {
    if let Some(step) = status.redis_edit {
        tracing::debug!(?step, "a Redis edit is in progress");
    }
    if let Some(open) = &status.redlock_move {
        tracing::debug!(
            reason = open.message.as_str(),
            "the move of the election is open"
        );
    }
    for open in &status.moves {
        tracing::debug!(
            role = open.role,
            data = open.data,
            left = open.left,
            reason = open.message,
            "a move of data is open"
        );
    }
}

/// Logs each condition that is new, is removed, or has another status or reason.
pub(super) fn changed_conditions(
    before: Option<&CabloyClusterStatus>,
    after: &CabloyClusterStatus,
) {
    let before = before.map_or(&[][..], |before| &before.conditions);
    for new in &after.conditions {
        let old = before.iter().find(|old| old.type_ == new.type_);
        if old.is_none_or(|old| old.status != new.status || old.reason != new.reason) {
            tracing::debug!(
                condition = new.type_,
                status = new.status,
                reason = new.reason,
                previous_status = old.map(|old| old.status.as_str()),
                previous_reason = old.map(|old| old.reason.as_str()),
                "a condition has changed"
            );
        }
    }
    for old in before {
        if !after.conditions.iter().any(|new| new.type_ == old.type_) {
            tracing::debug!(condition = old.type_, "a condition no longer applies");
        }
    }
}
