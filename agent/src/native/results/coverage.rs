//! Reports what the agent cannot watch or suspend. No I/O.
//!
//! A list of healthy schedules looks complete, even if the preload is silent or a pod ignores a suspension. These
//! problems show such gaps.

use std::collections::BTreeSet;

use cabloy_model::native_requests::{ALL_NATIVE, suspends};
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::ScheduleStatus;

use super::{MAX_SCHEDULES, PollContext};
use crate::native::pod_reports::PodReports;

/// `total` is the number of native schedules in Redis, of which `schedules` may be only the first.
pub(super) fn problems(
    context: &PollContext<'_>,
    pod_reports: &PodReports,
    schedules: &[ScheduleStatus],
    total: usize,
) -> Vec<Problem> {
    let suspended = &context.requests.suspended;
    let mut problems = Vec::new();
    if total > 0 {
        problems.extend(silent_preload(pod_reports));
    }
    problems.extend(wrong_app_name(context));
    if total > MAX_SCHEDULES {
        let message = format!("only {MAX_SCHEDULES} of {total} native schedules are watched");
        problems.push(problem(ProblemKind::NotWatched, message));
    }
    problems.extend(unacknowledged_suspension(suspended, schedules));
    if total > 0 {
        problems.extend(suspension_of_unknown_schedule(suspended, schedules));
    }
    problems
}

/// Returns a problem if a pod does not skip the ticks of a schedule that is taken over, and that Redis still has.
pub(super) fn unskipped_ticks(pod_reports: &PodReports, native: &str) -> Option<Problem> {
    let pod = pod_reports.pod_without_preload()?;
    let message = format!(
        "the preload does not report in pod {pod}, so the native schedule {native} runs beside \
         the one that takes it over: let NODE_OPTIONS reach the app, or disable that schedule in \
         the app"
    );
    Some(problem(ProblemKind::NotTakenOver, message))
}

fn silent_preload(pod_reports: &PodReports) -> Option<Problem> {
    let pod = pod_reports.pod_without_preload()?;
    let message = format!(
        "the preload does not report in pod {pod}, so a deploy can lose native schedules, and \
         startups and skipped ticks are not watched: let NODE_OPTIONS reach the app"
    );
    Some(problem(ProblemKind::NotWatched, message))
}

fn wrong_app_name(context: &PollContext<'_>) -> Option<Problem> {
    let name = context.process.as_ref()?.app.as_ref()?;
    if *name == context.file.app.name {
        return None;
    }
    let message = format!(
        "the app's APP_NAME is {name}, so agents do not find its schedules and queues: delete the \
         CabloyCluster, and apply it again with that name in app.name"
    );
    Some(problem(ProblemKind::NotGuarded, message))
}

fn unacknowledged_suspension(
    suspended: &BTreeSet<String>,
    schedules: &[ScheduleStatus],
) -> Option<Problem> {
    // A schedule shows its next tick until all pods have acknowledged the suspension.
    let running = schedules
        .iter()
        .find(|status| suspends(suspended, &status.name) && status.next.is_some())?;
    let message = format!("{} is not suspended in all pods yet", running.name);
    Some(problem(ProblemKind::NotWatched, message))
}

fn suspension_of_unknown_schedule(
    suspended: &BTreeSet<String>,
    schedules: &[ScheduleStatus],
) -> Option<Problem> {
    let known: BTreeSet<_> = schedules
        .iter()
        .map(|status| status.name.as_str())
        .chain([ALL_NATIVE])
        .collect();
    let name = suspended
        .iter()
        .find(|name| !known.contains(name.as_str()))?;
    let message = format!(
        "cabloy.io/suspend: the app has no schedule {name}: correct it, or remove it \
         from the annotation"
    );
    Some(problem(ProblemKind::BadTrigger, message))
}

fn problem(reason: ProblemKind, message: String) -> Problem {
    Problem {
        reason,
        message: message.into(),
        path: None,
    }
}
