//! Reports the state of each schedule, as [`evaluate`] decides it.

use std::collections::BTreeMap;

use cabloy_crds::resource::status::{CabloyClusterStatus, RequestStatus, ScheduleStatus};
use cabloy_diagnosis::{
    schedule_state::{self, Evidence, Health, ScheduleHealth, evaluate},
    schedule_view::{Evaluated, ScheduleView},
};
use cabloy_model::{
    files::agent_config::Schedule,
    finished_run::FinishedRun,
    message,
    native_requests::suspends,
    problem::ProblemKind,
    reports::agent_status,
    task_id::{TaskId, is_native},
};
use cabloy_plan::ObservedState;
use jiff::Timestamp;

use cabloy_diagnosis::finding::Finding;

/// Name and state of a shard, or of a schedule without shards.
struct Shard<'a>(&'a str, ScheduleHealth);

impl Evaluated for Shard<'_> {
    fn name(&self) -> &str {
        self.0
    }

    fn health(&self) -> Health {
        self.1.health
    }
}

/// Evaluates the schedules, updates them in `status`, and returns their problems.
///
/// `wanted` is `None` if the resource is not applied. Then the schedules in `status` still run.
pub(super) fn update(
    status: &mut CabloyClusterStatus,
    wanted: Option<&[Schedule]>,
    observed: &ObservedState,
    now: Timestamp,
) -> Vec<Finding> {
    let guard = observed
        .agent_file
        .as_ref()
        .and_then(|file| file.guard.as_ref());
    let native = status.native_names(observed.leader.as_deref());
    let native = native
        .iter()
        .filter_map(|name| Some((name, suspends(&guard?.requests.suspended, name))));
    let before = std::mem::take(&mut status.schedules);
    let is_suspended =
        |schedule: &ScheduleStatus| schedule.state.as_deref() == Some(Health::Suspended.as_str());
    let wanted: Vec<_> = match wanted {
        Some(wanted) => wanted
            .iter()
            .map(|schedule| (&schedule.name, schedule.suspend))
            .chain(native)
            .collect(),
        None => before
            .iter()
            .map(|schedule| (&schedule.name, is_suspended(schedule)))
            .collect(),
    };
    let before: BTreeMap<_, _> = before
        .iter()
        .map(|schedule| (&schedule.name, schedule))
        .collect();
    let reports = observed
        .leader
        .as_deref()
        .map(agent_status::AgentStatus::schedules_by_name);
    let has_pod = has_pod(status, observed, before.values().copied());
    let mut evaluated = Vec::new();
    for (name, is_suspended) in wanted {
        let report = reports
            .as_ref()
            .and_then(|reports| reports.get(name.as_str()).copied());
        let stored = before.get(name).copied();
        let mut evidence = Evidence {
            name,
            is_suspended,
            has_pod,
            has_leader: observed.leader.is_some(),
            report,
            stored: stored.and_then(ScheduleStatus::stored),
        };
        // Native schedules keep running without a leader, because the app runs them itself. So the stored state may be
        // outdated, and is no evidence.
        if observed.leader.is_none() && is_native(name) {
            evidence.stored = None;
        }
        let evaluation = evaluate(evidence, now);
        let mut facts = match (report, stored) {
            (Some(report), _) => from_report(report),
            (None, Some(stored)) => stored.clone(),
            (None, None) => last_run(name, None),
        };
        // Ticks of a suspension never run, so none of them is overdue afterwards.
        if is_suspended {
            facts.next_tick = None;
        }
        status.schedules.push(facts.with(&evaluation));
        evaluated.push(Shard(name, evaluation));
    }

    let worst = ScheduleView::all(&evaluated).map(|schedule| schedule.worst.health());
    status.schedule_summary = schedule_state::summary(worst);
    if let Some(leader) = &observed.leader {
        let removed = leader
            .removed_runs
            .iter()
            .map(|run| last_run(&run.schedule, Some(&run.result)));
        status.removed_runs = removed.collect();
    }
    if let Some(file) = &observed.agent_file {
        status.requests = RequestStatus::of(&file.operator_state.requests);
    }
    let mut findings = findings(&evaluated, observed.leader.is_some());
    let abandoned = status.requests.iter().filter_map(RequestStatus::hint);
    findings.extend(abandoned.map(|hint| Finding::new(ProblemKind::RequestAbandoned, hint)));
    findings
}

/// Returns whether the workloads have a pod. The pods of a new resource count before they have their agent.
fn has_pod<'a>(
    status: &CabloyClusterStatus,
    observed: &ObservedState,
    mut before: impl Iterator<Item = &'a ScheduleStatus>,
) -> bool {
    let is_new = before.all(|schedule| schedule.failed.is_none());
    let wants_pods = status
        .workloads
        .iter()
        .any(|workload| workload.replicas > Some(0));
    observed.pods.iter().any(|pod| !pod.terminating) || (is_new && wants_pods)
}

fn findings(evaluated: &[Shard<'_>], has_leader: bool) -> Vec<Finding> {
    let mut findings = Vec::new();
    for schedule in ScheduleView::all(evaluated) {
        let Shard(name, evaluation) = schedule.worst;
        findings.extend(match evaluation.problem {
            // Without a leader, other conditions name the cause.
            Some(ProblemKind::NotReported) if !has_leader => None,
            Some(kind @ ProblemKind::NoPod) => Some(Finding::new(kind, &evaluation.message)),
            Some(kind) => {
                let shards = schedule
                    .count(evaluation.health)
                    .filter(|(same, _)| *same > 1)
                    .map(|(same, all)| format!("{same} of {all} shards, such as "));
                Some(Finding::of_task(
                    kind,
                    name,
                    message![
                        TaskId::parse(name).path(),
                        ": ",
                        shards.unwrap_or_default(),
                        &evaluation.message
                    ],
                ))
            }
            None => None,
        });
    }
    findings.dedup();
    // The first of equally severe findings becomes the reason, and a known problem helps more than a missing report.
    findings.sort_by_key(|finding| finding.kind() == ProblemKind::NotReported);
    let suspended: Vec<_> = evaluated
        .iter()
        .filter(|shard| shard.1.health == Health::Suspended)
        .map(Evaluated::name)
        .collect();
    match suspended.len() {
        0 => {}
        all if all == evaluated.len() => findings.push(Finding::new(
            ProblemKind::AllSuspended,
            "no schedule runs, because all are suspended",
        )),
        _ => findings.push(Finding::new(
            ProblemKind::Suspended,
            format!("suspended: {}", suspended.join(", ")),
        )),
    }
    findings
}

fn from_report(report: &agent_status::ScheduleStatus) -> ScheduleStatus {
    let count = |number: u64| i64::try_from(number).ok();
    ScheduleStatus {
        next_tick: report.next.map(|next| next.to_string()),
        missed: count(report.missed),
        failed: count(report.failed),
        paused: report.paused.then_some(true),
        ..last_run(&report.name, report.results.first())
    }
}

fn last_run(name: &str, last: Option<&FinishedRun>) -> ScheduleStatus {
    ScheduleStatus {
        name: name.to_owned(),
        last_tick: last.map(|result| result.tick.to_string()),
        last_result: last.map(|result| result.verdict.reported()),
        message: last
            .filter(|result| !result.reason.is_empty())
            .map(|result| result.failure().to_string()),
        ..ScheduleStatus::default()
    }
}
