//! Forms of earlier releases. Their agents and operators run beside new ones.

use std::collections::BTreeMap;

use jiff::Timestamp;

use crate::agent_status::{AgentStatus, ScheduleStatus};
use crate::problem::ProblemKind;

/// Returns the kind under which `/status` lists a problem of a schedule. Operators of `f8ae3f4` know only these.
#[must_use]
pub fn reported_kind(kind: ProblemKind) -> ProblemKind {
    match kind {
        ProblemKind::TicksMissed => ProblemKind::TickFailed,
        ProblemKind::TickOverdue | ProblemKind::ClockAhead | ProblemKind::NotReported => {
            ProblemKind::TickUnknown
        }
        kind => kind,
    }
}

/// Returns the leader's reports by the name of the schedule. Agents of `f8ae3f4` name disabled schedules only in their
/// problems.
#[must_use]
pub fn reports(leader: &AgentStatus) -> BTreeMap<&str, ScheduleStatus> {
    let reports = leader.schedules.iter();
    let mut reports: BTreeMap<_, _> = reports.map(|it| (it.name.as_str(), it.clone())).collect();
    let problems = leader.problems.iter();
    for problem in problems.filter(|it| it.reason == ProblemKind::ScheduleDisabled) {
        let name = problem.path.as_deref().unwrap_or_default();
        if let Some(report) = reports.get_mut(name.trim_start_matches("schedules.")) {
            report.disabled = true;
        }
    }
    reports
}

/// Returns the tick that a leader of `f8ae3f4` has missed, if no run has finished since. Such a leader only counts
/// missed ticks. So `suspect` comes from the stored status: the tick that was next before the count rose.
pub(crate) fn missed_tick(report: &ScheduleStatus, suspect: Timestamp) -> Option<Timestamp> {
    let has_run = report.last_result().is_some_and(|last| last.at > suspect);
    (report.missed_ticks.is_empty() && !has_run).then_some(suspect)
}

/// Judges a status that an operator of `f8ae3f4` wrote. It has the last result, but no state.
#[cfg(feature = "crd")]
pub(crate) fn judgement(status: &crate::resource::ScheduleStatus) -> crate::judge::Judgement {
    let report = ScheduleStatus {
        next: status.next_tick.as_ref().and_then(|next| next.parse().ok()),
        paused: status.paused == Some(true),
        results: status.result().into_iter().collect(),
        ..ScheduleStatus::default()
    };
    crate::judge::by_results(&status.name, &report)
}
