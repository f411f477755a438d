//! Computes the pause before the app gets SIGTERM.
//!
//! The pause is a `preStop` hook of the app's container, unless the container already has one. Kubernetes notifies the
//! app and its clients of the termination at the same time. During the pause, the pod still serves while clients remove
//! it from their endpoints.

use cabloy_crds::resource::app::Drain;
use serde_json::Value;

use crate::{build::WorkloadNotice, workload::LiveWorkload};

/// Returns the pause in seconds, or `None` if it is 0 or the container has its own `preStop` hook.
pub(super) fn seconds(
    requested: Option<i64>,
    workload: &LiveWorkload,
    container: &Value,
    notes: &mut Vec<WorkloadNotice>,
) -> Option<i64> {
    let requested = requested.unwrap_or(Drain::DEFAULT_PAUSE_SECS);
    let hook = container.pointer("/lifecycle/preStop");
    if requested == 0 || hook.is_some_and(|hook| !hook.is_null()) {
        return None;
    }
    // Keeps half of the grace period for the shutdown of the app. The API server rejects a pause that is longer than
    // the grace period.
    let grace = workload.grace_period();
    let pause = requested.min(grace / 2);
    if pause < requested {
        notes.push(WorkloadNotice::PauseShortened { requested, grace });
    }
    (pause > 0).then_some(pause)
}
