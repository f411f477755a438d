//! Evaluates what the agents report: problems, the leader and startup tasks.

use std::collections::BTreeMap;

use cabloy_crds::{
    CabloyClusterStatus,
    agent_status::{self, AgentStatus, Problem, StartupState},
    names::AGENT_PORT,
    problem::{ProblemKind, Source},
    resource::{LeaderStatus, StartupStatus},
    task_id::TaskId,
    termination::{Termination, may_cause},
};
use cabloy_plan::pod_fault::MAX_BACKOFF;
use cabloy_plan::{
    AgentPod, ChangedImage, LiveWorkload, ObservedState, PollResult, ValidatedCluster,
};

use super::native_schedules;
use cabloy_crds::diagnosis::Finding;

/// Returns the pods whose agents should answer.
pub(super) fn expected(observed: &ObservedState) -> impl Iterator<Item = &AgentPod> {
    observed
        .pods
        .iter()
        .filter(|pod| pod.agent_runs && !pod.terminating)
}

/// Returns the last answers.
pub(super) fn answers(observed: &ObservedState) -> impl Iterator<Item = (&AgentPod, &AgentStatus)> {
    expected(observed).filter_map(|pod| Some((pod, observed.reports.get(&pod.uid)?.status()?)))
}

/// Returns whether the pod was started with an earlier configuration, so that another pod takes its place.
pub(super) fn is_outdated(observed: &ObservedState, pod: &AgentPod) -> bool {
    let mut current = observed
        .workloads
        .values()
        .flatten()
        .filter_map(LiveWorkload::boot);
    let pod_boot = pod.boot_config_map.as_deref();
    pod_boot.is_some_and(|pod_boot| current.all(|boot| boot != pod_boot))
}

/// Returns whether any agent has answered.
pub(super) fn have_answered(observed: &ObservedState) -> bool {
    observed.leader.is_some() || answers(observed).next().is_some()
}

/// Returns whether any agent knows the state of the masters. One without usable files does not.
pub(super) fn know_masters(observed: &ObservedState) -> bool {
    observed.leader.is_some() || answers(observed).any(|(_, status)| status.election.is_some())
}

/// Returns whether any agent knows the startup tasks. One without usable files does not.
pub(super) fn know_startups(observed: &ObservedState) -> bool {
    answers(observed)
        .map(|(_, status)| status)
        .any(|status| !status.startups.is_empty())
}

/// Returns whether an agent names a leader that has neither answered nor failed to answer.
pub(super) fn awaits_leader(observed: &ObservedState) -> bool {
    let leaders: Vec<_> = answers(observed)
        .filter_map(|(_, status)| status.election.as_ref())
        .filter_map(|election| election.leader.as_ref())
        .collect();
    expected(observed)
        .any(|pod| leaders.contains(&&pod.name) && !observed.reports.contains_key(&pod.uid))
}

/// Returns the problems that agents report, and those that the operator sees itself.
pub(super) fn findings(observed: &ObservedState, needs_leader: bool) -> Vec<Finding> {
    let mut superseded = None;
    // Many pods report the same problem. The status shows it once.
    let mut problems: BTreeMap<&Problem, Vec<&AgentPod>> = BTreeMap::new();
    for (pod, status) in answers(observed) {
        // During a move, agents still use the former masters. They report problems of the new ones only in `next`.
        let next = status
            .election
            .iter()
            .flat_map(|election| &election.next)
            .flat_map(|next| &next.masters)
            .filter_map(|master| master.problem.as_ref());
        // The operator evaluates the schedules and combines the results of a test itself.
        let reported = status.problems.iter().filter(|problem| {
            problem.reason.source() != Source::Schedule
                && problem.reason != ProblemKind::RedisTestFailed
        });
        let revision = observed
            .agent_file
            .as_ref()
            .and_then(|file| file.revisions.get(&status.revision.hash));
        for problem in reported.chain(next) {
            // A task that comes with its image may reach an old pod first. That must not fail the deploy.
            if problem.reason == ProblemKind::StartupFailed
                && revision.is_some_and(|revision| revision.outdated)
            {
                superseded = Some(Finding::new(
                    ProblemKind::StartupPending,
                    format!(
                        "a task has failed in pod {}, which a newer revision replaces: {}",
                        pod.name, problem.message
                    ),
                ));
                continue;
            }
            // Only new pods can have the Secrets that a role has needed since the last edit.
            let is_expected =
                problem.reason == ProblemKind::MissingSecret && is_outdated(observed, pod);
            if !is_expected {
                problems.entry(problem).or_default().push(pod);
            }
        }
    }
    let mut findings: Vec<_> = problems
        .into_iter()
        .map(|(problem, pods)| from_problem(problem, &pods, observed))
        .collect();
    findings.extend(superseded);
    findings.extend(unreachable(observed));
    if needs_leader && observed.leader.is_none() && have_answered(observed) {
        findings.push(no_leader(observed));
    }
    for task in startups(observed).into_values() {
        match task.state {
            StartupState::Running => {
                findings.push(Finding::new(
                    ProblemKind::StartupRunning,
                    format!("task {} runs", task.name),
                ));
            }
            StartupState::Pending => {
                let message = format!("task {} is pending: {}", task.name, task.message);
                findings.push(Finding::new(ProblemKind::StartupPending, message));
            }
            // Agents include failed tasks in their problems.
            StartupState::Failed | StartupState::Done => {}
        }
    }
    findings
}

/// Returns a warning for each startup task that has not run for a new build under an old image tag.
pub(super) fn changed_images(
    observed: &ObservedState,
    validated: &ValidatedCluster,
) -> impl Iterator<Item = Finding> {
    cabloy_plan::changed_images(validated, observed)
        .into_iter()
        .map(|ChangedImage { task, pod, image }| {
            let message = format!(
                "pod {pod} runs another build of {image} than task {task} has run on: kubectl \
                 rollout restart gives all pods that build, and runs the task"
            );
            Finding::new(ProblemKind::ImageChanged, message)
        })
}

/// Adds the name of the missing Secret. Agents know only the path of its file.
pub(super) fn add_secret_advice(findings: &mut [Finding], validated: &ValidatedCluster) {
    for finding in findings
        .iter_mut()
        .filter(|finding| finding.kind() == ProblemKind::MissingSecret)
    {
        let path = finding.path.as_deref().unwrap_or_default();
        if let Some(advice) = validated.secret_advice(path) {
            finding.message = format!("{advice}: {}", finding.message);
        }
    }
}

fn from_problem(problem: &Problem, pods: &[&AgentPod], observed: &ObservedState) -> Finding {
    // Such a problem is not about the pod that reports it.
    if problem.reason.source() == Source::Leader {
        return problem.into();
    }
    let others = if pods.len() > 1 {
        format!(" and {} more", pods.len() - 1)
    } else {
        String::new()
    };
    if problem.reason == ProblemKind::AppUnhealthy
        && let Some((pod, fault)) = pods.iter().find_map(|pod| Some((pod, pod.fault.as_ref()?)))
    {
        // The agent may know more, such as the startup whose failure has ended the app.
        let symptom = &problem.message;
        return Finding {
            pod: Some(pod.name.clone()),
            command: pod.fault_command.clone(),
            ..Finding::new(
                problem.reason,
                format!("{fault}; {symptom} (pod {}{others})", pod.name),
            )
        };
    }
    let pod = pods.first().map_or("", |pod| &pod.name);
    let cause =
        recent_end(problem, pods, observed).map_or_default(|end| format!("{}; ", end.message));
    Finding::from(&Problem {
        message: format!("{cause}{} (pod {pod}{others})", problem.message),
        ..problem.clone()
    })
}

/// Returns the end of an app that may have caused a problem of these pods.
fn recent_end<'a>(
    problem: &Problem,
    pods: &[&AgentPod],
    observed: &'a ObservedState,
) -> Option<&'a Termination> {
    let mut ends = observed
        .terminations
        .iter()
        .filter(|end| pods.iter().any(|pod| pod.name == end.pod));
    match problem.reason {
        ProblemKind::AppUnhealthy => {
            ends.find(|end| observed.at.duration_since(end.at) < MAX_BACKOFF)
        }
        // The task belongs to the start of the pod, so any end since then may have interrupted it.
        ProblemKind::StartupFailed
            if reason_of_failure(problem, pods, observed).is_some_and(may_cause) =>
        {
            ends.next()
        }
        _ => None,
    }
}

/// Returns the reason of the last attempt of the startup task that has failed in these pods.
fn reason_of_failure<'a>(
    problem: &Problem,
    pods: &[&AgentPod],
    observed: &'a ObservedState,
) -> Option<&'a str> {
    let failed = problem.path.as_deref().and_then(TaskId::from_path);
    pods.iter()
        .filter_map(|pod| observed.reports.get(&pod.uid)?.status())
        .flat_map(|status| &status.startups)
        .filter(|task| failed == Some(TaskId::Startup(&task.name)))
        .find_map(|task| task.reason.as_deref())
}

fn unreachable(observed: &ObservedState) -> Option<Finding> {
    let failed: Vec<_> = expected(observed)
        .filter_map(|pod| match observed.reports.get(&pod.uid) {
            Some(PollResult::Failed(error)) => Some((pod, error)),
            _ => None,
        })
        .collect();
    // A network policy would block all pods of a workload. If others answer, the cause is in this pod or its node.
    let is_alone = |pod: &AgentPod| {
        answers(observed).any(|(other, _)| other.boot_config_map == pod.boot_config_map)
            || (is_outdated(observed, pod) && have_answered(observed))
    };
    let advice = match failed.first()? {
        (pod, _) if is_alone(pod) => format!("other agents answer; {}", lost_pod_advice(pod)),
        _ => "allow it in the network policy or service mesh".to_owned(),
    };
    let errors: Vec<_> = failed
        .iter()
        .map(|(pod, error)| format!("{}: {error}", pod.name))
        .collect();
    let message = format!(
        "the operator gets no answer from agents on port {AGENT_PORT}: {advice}: {}",
        errors.join("; ")
    );
    Some(Finding::new(ProblemKind::NoAnswer, message))
}

/// Returns what to do about a pod that neither answers nor ends.
pub(super) fn lost_pod_advice(pod: &AgentPod) -> String {
    let lost = pod.as_lost();
    format!("check {lost}; {}", lost.advice(&pod.namespace))
}

fn no_leader(observed: &ObservedState) -> Finding {
    let elections = answers(observed).filter_map(|(_, status)| status.election.as_ref());
    let healthy: Vec<_> = answers(observed)
        .filter(|(_, status)| status.app.healthy)
        .map(|(_, status)| status)
        .collect();
    let unfinished = healthy
        .iter()
        .flat_map(|status| &status.startups)
        .find(|task| task.state != StartupState::Done);
    let is_unreachable = |name: &&String| {
        observed
            .pods
            .iter()
            .filter(|pod| pod.name == **name)
            .any(|pod| matches!(observed.reports.get(&pod.uid), Some(PollResult::Failed(_))))
    };
    let elections: Vec<_> = elections.collect();
    if let Some(leader) = elections
        .iter()
        .filter_map(|election| election.leader.as_ref())
        .find(is_unreachable)
    {
        let message = format!("the leader, pod {leader}, does not answer the operator");
        return Finding::new(ProblemKind::NoLeader, message);
    }
    let message = match elections
        .iter()
        .filter(|election| election.is_candidate)
        .count()
    {
        0 if healthy.is_empty() => "no leader: no app passes its health check".to_owned(),
        0 => match unfinished {
            Some(task) => format!("no leader: startup task {} is not done", task.name),
            None => "no leader: no healthy pod is ready for schedules yet".to_owned(),
        },
        candidates => format!("no leader yet: {candidates} candidates"),
    };
    Finding::new(ProblemKind::NoLeader, message)
}

/// Adds the leader and the startup tasks to the status.
pub(super) fn add_leader_and_startups(observed: &ObservedState, status: &mut CabloyClusterStatus) {
    let election = observed
        .leader
        .as_ref()
        .and_then(|leader| Some((leader, leader.election.as_ref()?)));
    status.leader = election.map(|(leader, election)| LeaderStatus {
        pod: leader.pod.clone(),
        token: election
            .token
            .and_then(|token| i64::try_from(token).ok())
            .unwrap_or_default(),
        since: election.since.map(|since| since.to_string()),
    });
    if let Some(leader) = &observed.leader {
        status.native_schedules = native_schedules::summary(leader);
    }
    if have_answered(observed) {
        status.startups = startups(observed).into_values().map(startup).collect();
    }
}

fn startup(task: agent_status::StartupStatus) -> StartupStatus {
    StartupStatus {
        name: task.name,
        revision: Some(task.revision).filter(|revision| !revision.is_empty()),
        state: task.state,
        attempt: i32::try_from(task.attempt).ok(),
        until: task.until.map(|until| until.to_string()),
        message: Some(task.message).filter(|message| !message.is_empty()),
    }
}

/// Returns the startup tasks by name. If pods differ, the result shows the state that needs the most attention.
fn startups(observed: &ObservedState) -> BTreeMap<String, agent_status::StartupStatus> {
    // For the same revision, the pod with the most progress has the newest information.
    let progress = |state: StartupState| match state {
        StartupState::Pending => 0,
        StartupState::Running => 1,
        StartupState::Failed => 2,
        StartupState::Done => 3,
    };
    let attention = |state: StartupState| match state {
        StartupState::Done => 0,
        StartupState::Pending => 1,
        StartupState::Running => 2,
        StartupState::Failed => 3,
    };
    let mut revisions: BTreeMap<(&str, &str), &agent_status::StartupStatus> = BTreeMap::new();
    let mut tasks: BTreeMap<String, agent_status::StartupStatus> = BTreeMap::new();
    let mut add = |task: &agent_status::StartupStatus| {
        if tasks
            .get(&task.name)
            .is_none_or(|known| attention(task.state) > attention(known.state))
        {
            tasks.insert(task.name.clone(), task.clone());
        }
    };
    for task in answers(observed).flat_map(|(_, status)| &status.startups) {
        let is_done_elsewhere = task.delegated && task.state == StartupState::Done;
        if task.revision.is_empty() || is_done_elsewhere {
            // This state is the pod's own, and says nothing about other pods.
            add(task);
        } else {
            let known = revisions
                .entry((&task.name, &task.revision))
                .or_insert(task);
            if progress(task.state) > progress(known.state) {
                *known = task;
            }
        }
    }
    revisions.into_values().for_each(add);
    tasks
}
