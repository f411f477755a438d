//! Turns the reports of agents into findings.
//!
//! Ten pods may report one problem, and some problems are expected while a rollout replaces their pod. The operator
//! stores the result in the status. `cabloy` must work while the operator is down, and calls the same functions.

use std::collections::BTreeMap;

use super::Finding;
use cabloy_model::adoption::ClientsReport;
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::problem::{ProblemKind, Source};
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::{AgentStatus, StartupState};
use cabloy_model::reports::termination::{Termination, may_cause};
use cabloy_model::task_id::TaskId;

/// Report of an agent, with what Kubernetes knows about its pod.
#[derive(Clone, Debug)]
pub struct Report<'a> {
    /// Name of the pod.
    pub pod: &'a str,
    /// Answer of its agent.
    pub status: &'a AgentStatus,
    /// Why the pod does not work.
    pub fault: Option<Message>,
    /// Last end of its app.
    pub termination: Option<&'a Termination>,
    /// Whether that end was so recent that the app may still be restarting.
    pub may_be_restarting: bool,
    /// Whether its workload has a newer revision.
    pub has_old_revision: bool,
    /// Whether it was started with an earlier configuration.
    pub has_old_configuration: bool,
}

/// Returns each reported problem once. The problems of schedules are left out, because each reader evaluates them.
#[must_use]
pub fn findings(reports: &[Report<'_>]) -> Vec<Finding> {
    let mut superseded = None;
    let mut without_preload = None;
    let mut problems: BTreeMap<&Problem, Vec<&Report<'_>>> = BTreeMap::new();
    for report in reports {
        for problem in problems_of(report.status) {
            match problem.reason {
                // A task that comes with its image may reach an old pod first. That must not fail the deploy.
                ProblemKind::StartupFailed if report.has_old_revision => {
                    let pod = report.pod;
                    let message = message![
                        "a task has failed in pod {pod}, which a newer revision replaces: ",
                        &problem.message
                    ];
                    superseded = Some(Finding::new(ProblemKind::StartupPending, message));
                }
                // Only new pods can have the Secrets that a role has needed since the last edit.
                ProblemKind::MissingSecret if report.has_old_configuration => {}
                ProblemKind::NotWatched if serves_without_preload(problem, report.status) => {
                    without_preload = Some(missing_preload(report.pod));
                }
                _ => problems.entry(problem).or_default().push(report),
            }
        }
    }
    problems
        .into_iter()
        .map(|(problem, reports)| finding(problem, &reports))
        .chain(superseded)
        .chain(without_preload)
        .collect()
}

/// Until 0.9: an agent of 0.7.0 has no field for this. As leader, it gives a hint with these words
/// while no process reports. Its report on the Redis clients is empty if none ever has.
fn serves_without_preload(hint: &Problem, status: &AgentStatus) -> bool {
    hint.message.starts_with("the preload does not report, so")
        && status.ready
        && status.redis_clients == Some(ClientsReport::default())
}

fn missing_preload(pod: &str) -> Finding {
    let message = format!(
        "the app has started without the preload, so it serves with its own Redis settings: if an \
         entrypoint sets NODE_OPTIONS, let it keep the present value (pod {pod})"
    );
    Finding::new(ProblemKind::PreloadMissing, message)
}

fn problems_of(status: &AgentStatus) -> impl Iterator<Item = &Problem> {
    // During a move, agents still use the former masters. They report problems of the new ones only in `next`.
    let of_next_masters = status
        .election
        .iter()
        .flat_map(|election| &election.next)
        .flat_map(|next| &next.masters)
        .filter_map(|master| master.problem.as_ref());
    // The operator combines the results of a test from all pods.
    status
        .problems
        .iter()
        .filter(|problem| problem.reason.source() != Source::Schedule)
        .filter(|problem| problem.reason != ProblemKind::RedisTestFailed)
        .chain(of_next_masters)
}

fn finding(problem: &Problem, reports: &[&Report<'_>]) -> Finding {
    // Such a problem is not about the pod that reports it.
    if problem.reason.source() == Source::Leader {
        return problem.into();
    }
    let others = match reports.len() {
        0 | 1 => String::new(),
        count => format!(" and {} more", count - 1),
    };
    if problem.reason == ProblemKind::AppUnhealthy
        && let Some((pod, fault)) = reports
            .iter()
            .find_map(|report| Some((report.pod, report.fault.as_ref()?)))
    {
        // The agent may know more, such as the startup whose failure has ended the app.
        let message = message![fault, "; ", &problem.message, " (pod {pod}{others})"];
        return Finding::of_pod(problem.reason, pod, message);
    }
    let pod = reports.first().map_or("", |report| report.pod);
    let cause = reports
        .iter()
        .find_map(|report| end_behind(problem, report))
        .map_or_default(|end| message![&end.message, "; "]);
    Finding::from(&Problem {
        message: message![cause, &problem.message, " (pod {pod}{others})"],
        ..problem.clone()
    })
}

/// Returns the end of the app that may have caused a problem of its pod.
fn end_behind<'a>(problem: &Problem, report: &Report<'a>) -> Option<&'a Termination> {
    let may_be_cause = match problem.reason {
        ProblemKind::AppUnhealthy => report.may_be_restarting,
        // The task belongs to the start of the pod, so any end since then may have interrupted it.
        ProblemKind::StartupFailed => {
            let failed = problem.path.as_deref().and_then(TaskId::from_path);
            report
                .status
                .startups
                .iter()
                .filter(|task| failed == Some(TaskId::Startup(&task.name)))
                .filter_map(|task| task.reason.as_deref())
                .any(may_cause)
        }
        _ => false,
    };
    report.termination.filter(|_| may_be_cause)
}

/// Says why none of these agents leads. The agents of the `unreachable` pods do not answer.
#[must_use]
pub fn no_leader(agents: &[&AgentStatus], unreachable: &[&str]) -> Finding {
    let elections = || agents.iter().filter_map(|agent| agent.election.as_ref());
    let healthy = || agents.iter().filter(|agent| agent.app.healthy);
    let silent_leader = elections()
        .filter_map(|election| election.leader.as_deref())
        .find(|leader| unreachable.contains(leader));
    let candidates = elections().filter(|election| election.is_candidate).count();
    let unfinished = healthy()
        .flat_map(|agent| &agent.startups)
        .find(|task| task.state != StartupState::Done);

    let message = if let Some(leader) = silent_leader {
        format!("the leader, pod {leader}, does not answer the operator")
    } else if agents.is_empty() {
        "no pod leads".to_owned()
    } else if candidates > 0 {
        format!("no leader yet: {candidates} candidates")
    } else if healthy().next().is_none() {
        "no leader: no app passes its health check".to_owned()
    } else if let Some(task) = unfinished {
        format!("no leader: startup task {} is not done", task.name)
    } else {
        "no leader: no healthy pod is ready for schedules yet".to_owned()
    };
    Finding::new(ProblemKind::NoLeader, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hint_of_an_old_leader_whose_app_never_had_the_preload_is_an_error() {
        let silent = "the preload does not report, so startups and skipped ticks are not watched";
        let never = || Some(ClientsReport::default());
        for (words, redis_clients, expected) in [
            (silent, never(), ProblemKind::PreloadMissing),
            (silent, None, ProblemKind::NotWatched),
            ("only 5 are watched", never(), ProblemKind::NotWatched),
        ] {
            let status = AgentStatus {
                ready: true,
                redis_clients,
                problems: vec![Problem {
                    reason: ProblemKind::NotWatched,
                    message: words.into(),
                    path: None,
                }],
                ..AgentStatus::default()
            };
            let report = Report {
                pod: "web-1",
                status: &status,
                fault: None,
                termination: None,
                may_be_restarting: false,
                has_old_revision: false,
                has_old_configuration: false,
            };
            let kinds: Vec<_> = findings(&[report]).iter().map(Finding::kind).collect();
            assert_eq!(kinds, [expected], "{words}");
        }
    }
}
