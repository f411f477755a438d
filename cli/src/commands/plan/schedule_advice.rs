//! Warns of schedules that a deploy would cost their run, and of jobs that overtake a migration.

use cabloy_model::enums::{Framework, Gate, OnInterrupt, StartupRun};
use cabloy_model::files::agent_config::target::Target;
use cabloy_plan::{DEFAULT_GRACE_PERIOD, ObservedState, ValidatedCluster};

use super::report::{Row, Section};

pub(super) fn advice(planned: &ValidatedCluster, observed: &ObservedState) -> Vec<Row> {
    let mut schedules: Vec<_> = planned.written_schedules().collect();
    schedules.dedup_by_key(|(written, _)| &written.name);
    let mut rows = Vec::new();
    for (written, schedule) in schedules {
        let mut add = |section: Section, text: &str| rows.push(section.row(&written.name, text));
        let runners = planned
            .workloads
            .iter()
            .filter(|workload| match &written.workloads {
                Some(names) => names.contains(&workload.reference.name),
                None => workload.elect,
            });
        let graces =
            runners.filter_map(|workload| Some(observed.live(&workload.reference)?.grace_period()));
        let grace = graces.min().unwrap_or(DEFAULT_GRACE_PERIOD);
        let is_long =
            written.timeout.is_some() && schedule.timeout_ms > grace.unsigned_abs() * 1_000;
        if is_long
            && schedule.target.role().is_none()
            && schedule.on_interrupt != OnInterrupt::Retry
        {
            let text = format!(
                "a deploy ends a run after the pod's terminationGracePeriodSeconds, {grace} s, \
                 whatever its timeout is: if it is safe to repeat, write onInterrupt: Retry"
            );
            add(
                if schedule.retry.limit == 0 {
                    Section::Warnings
                } else {
                    Section::Hints
                },
                &text,
            );
        }
    }
    rows.extend(early_jobs(planned));
    rows
}

/// Nothing holds the workers of a generic app back, other than a command before its start.
fn early_jobs(planned: &ValidatedCluster) -> Option<Row> {
    if planned.app.framework != Framework::Generic || planned.queues.is_none() {
        return None;
    }
    let migration = planned.startups.iter().find(|task| {
        task.run == StartupRun::OncePerRevision
            && task.gate == Gate::Ready
            && !task.target.runs_before_boot()
    })?;
    let fix = match migration.target {
        Target::Command(_) => "remove afterBoot, and any route in after",
        _ => "write target: {command: [...]}, which runs before the app starts",
    };
    let text =
        format!("new pods take jobs before this task has finished: if it is a migration, {fix}");
    Some(Section::Warnings.row(format!("startup/{}", migration.name), text))
}
