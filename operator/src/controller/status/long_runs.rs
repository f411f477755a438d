//! Names the grace period that the runs of schedules need. A deploy ends a run that takes longer, and without this hint
//! the user learns that only when a deploy meets a run.

use cabloy_diagnosis::finding::Finding;
use cabloy_model::{enums::OnInterrupt, files::agent_config::Schedule, problem::ProblemKind};
use cabloy_plan::{ObservedState, ValidatedCluster};

/// Part of the grace period that a command cannot use, because it gets SIGTERM that long before the end.
const COMMAND_MARGIN_SECONDS: u64 = 10;

/// Part of the grace period that the default of `app.drain.pause` takes.
const CALL_MARGIN_SECONDS: u64 = 5;

/// Returns a hint for each workload whose pods would not let its longest run finish.
pub(super) fn hints(validated: &ValidatedCluster, observed: &ObservedState) -> Vec<Finding> {
    let Some(leader) = &observed.leader else {
        return Vec::new();
    };
    let reports = leader.schedules_by_name();
    // A job runs outside the call, and with `onInterrupt: Retry` the user has chosen a repeat.
    let long_runs: Vec<_> = validated
        .schedules
        .iter()
        .filter(|schedule| schedule.target.role().is_none())
        .filter(|schedule| schedule.on_interrupt != OnInterrupt::Retry)
        .filter_map(|schedule| {
            let seconds = reports.get(schedule.name.as_str())?.longest_run_seconds?;
            Some((schedule, seconds))
        })
        .collect();

    let mut hints = Vec::new();
    for workload in &validated.workloads {
        let reference = &workload.reference;
        let runs_here = |schedule: &Schedule| {
            if schedule.workloads.is_empty() {
                workload.elect
            } else {
                schedule.workloads.contains(&reference.name)
            }
        };
        let longest = long_runs
            .iter()
            .copied()
            .filter(|(schedule, _)| runs_here(schedule))
            .max_by_key(|(schedule, seconds)| with_margin(schedule, *seconds));
        let (Some((schedule, seconds)), Some(live)) = (longest, observed.live(reference)) else {
            continue;
        };
        let grace = live.grace_period().unsigned_abs();
        if with_margin(schedule, seconds) <= grace {
            continue;
        }

        // A quarter more, so that the hint does not return with the next slightly longer run.
        let advised = with_margin(schedule, seconds.saturating_add(seconds / 4));
        let message = format!(
            "{reference}: a run of {} has taken {seconds} s, and its pods have {grace} s to shut \
             down, so a deploy can end such a run: write terminationGracePeriodSeconds: {advised} \
             in its manifest, or onInterrupt: Retry if the work is safe to repeat",
            schedule.name
        );
        hints.push(Finding::new(ProblemKind::GracePeriodTooShort, message));
    }
    hints
}

fn with_margin(schedule: &Schedule, seconds: u64) -> u64 {
    if schedule.target.is_command() {
        seconds.saturating_add(COMMAND_MARGIN_SECONDS)
    } else {
        seconds.saturating_add(CALL_MARGIN_SECONDS)
    }
}
