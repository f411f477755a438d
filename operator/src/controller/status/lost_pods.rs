//! Finds pods that still work although they should have ended.
//!
//! A terminating pod normally ends within its grace period, so the other findings leave it out. On a node that has lost
//! the API server it runs on, and gets no edit any more. On a node without power, its runs stay open.

use cabloy_model::message;
use cabloy_model::problem::ProblemKind;
use cabloy_plan::{AgentPod, ObservedState, PollResult};

use cabloy_diagnosis::finding::Finding;

/// Returns a problem for each such pod that leads or has an open run.
pub(super) fn findings(observed: &ObservedState) -> impl Iterator<Item = Finding> {
    observed
        .pods
        .iter()
        .filter(|pod| pod.is_overdue)
        .filter_map(|pod| {
            let work = work_of(pod, observed)?;
            let lost = pod.as_lost();
            let message = lost.suggest_deletion(message!["{lost} should have ended, but {work}"]);
            Some(Finding::new(ProblemKind::PodLost, message))
        })
}

fn work_of(pod: &AgentPod, observed: &ObservedState) -> Option<&'static str> {
    let answers = || observed.reports.values().filter_map(PollResult::status);
    let mut leaders = answers().filter_map(|status| status.election.as_ref()?.leader.as_ref());
    let mut awaited = answers().flat_map(|status| &status.awaits);
    let is_unreachable = matches!(observed.reports.get(&pod.uid), Some(PollResult::Failed(_)));

    if leaders.any(|leader| *leader == pod.name) {
        Some("it still leads, and may not get edits")
    } else if awaited.any(|awaited| awaited.uid == pod.uid)
        && !observed.ended.contains_key(&pod.uid)
    {
        Some("it still has an open run")
    } else if is_unreachable && answers().next().is_none() {
        Some("it may still run schedules, and no agent answers")
    } else {
        None
    }
}
