//! Evaluates what the agents report: problems, the leader and startup tasks.

use std::collections::BTreeMap;

use cabloy_crds::resource::status::{CabloyClusterStatus, LeaderStatus, StartupStatus};
use cabloy_diagnosis::finding::reported::{self, Report};
use cabloy_model::{
    message,
    message::Message,
    names::AGENT_PORT,
    problem::ProblemKind,
    remedy::{Place, Remedy},
    reports::agent_status::{self, AgentStatus, StartupState},
};
use cabloy_plan::pod_fault::MAX_BACKOFF;
use cabloy_plan::{
    AgentPod, ChangedImage, LiveWorkload, ObservedState, PollResult, ValidatedCluster, WorkloadRef,
};

use super::native_schedules;
use cabloy_diagnosis::finding::Finding;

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
    let reports: Vec<_> = answers(observed)
        .map(|(pod, status)| report(pod, status, observed))
        .collect();
    let mut findings = reported::findings(&reports);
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
                let message = message!["task ", task.name, " is pending: ", task.message];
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
            let has_pod = |reference: &&WorkloadRef| {
                let live = observed.live(reference);
                live.is_some_and(|live| {
                    observed.pods_of(live).iter().any(|other| other.name == pod)
                })
            };
            let workloads = observed
                .workloads
                .keys()
                .filter(has_pod)
                .map(WorkloadRef::in_kubectl)
                .collect();
            let message =
                message!["pod {pod} runs another build of {image} than task {task} has run on"]
                    .suggesting(
                        "to give all pods that build, and run the task",
                        Remedy::Restart { workloads },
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
            finding.message = message!["{advice}: ", &finding.message];
        }
    }
}

fn report<'a>(
    pod: &'a AgentPod,
    status: &'a AgentStatus,
    observed: &'a ObservedState,
) -> Report<'a> {
    let termination = observed.terminations.iter().find(|end| end.pod == pod.name);
    let revision = observed
        .agent_file
        .as_ref()
        .and_then(|file| file.revisions.get(&status.revision.hash));
    Report {
        pod: &pod.name,
        status,
        fault: pod.fault.clone(),
        termination,
        may_be_restarting: termination
            .is_some_and(|end| observed.at.duration_since(end.at) < MAX_BACKOFF),
        // The file learns of a deploy only in this reconciliation.
        has_old_revision: revision.is_some_and(|revision| revision.outdated)
            || observed.is_replaced(&status.revision.hash),
        has_old_configuration: is_outdated(observed, pod),
    }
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
        (pod, _) if is_alone(pod) => message!["other agents answer; ", lost_pod_advice(pod)],
        _ => "allow it in the network policy or service mesh".into(),
    };
    let errors: Vec<_> = failed
        .iter()
        .map(|(pod, error)| format!("{}: {error}", pod.name))
        .collect();
    let message = message![
        "the operator gets no answer from agents on port {AGENT_PORT}: ",
        advice,
        ": ",
        errors.join("; ")
    ];
    Some(Finding::new(ProblemKind::NoAnswer, message))
}

/// Returns what to do about a pod that neither answers nor ends.
pub(super) fn lost_pod_advice(pod: &AgentPod) -> Message {
    let lost = pod.as_lost();
    lost.suggest_deletion(message!["check {lost}"])
}

fn no_leader(observed: &ObservedState) -> Finding {
    let agents: Vec<_> = answers(observed).map(|(_, status)| status).collect();
    let unreachable: Vec<_> = observed
        .pods
        .iter()
        .filter(|pod| matches!(observed.reports.get(&pod.uid), Some(PollResult::Failed(_))))
        .map(|pod| pod.name.as_str())
        .collect();
    reported::no_leader(&agents, &unreachable)
}

/// Adds the leader and the startup tasks to the status.
pub(super) fn add_leader_and_startups(
    observed: &ObservedState,
    status: &mut CabloyClusterStatus,
    place: &Place,
) {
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
        status.startups = startups(observed)
            .into_values()
            .map(|task| startup(task, place))
            .collect();
    }
}

fn startup(task: agent_status::StartupStatus, place: &Place) -> StartupStatus {
    StartupStatus {
        name: task.name,
        revision: Some(task.revision).filter(|revision| !revision.is_empty()),
        state: task.state,
        attempt: i32::try_from(task.attempt).ok(),
        until: task.until.map(|until| until.to_string()),
        message: task.message.written_for(place),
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
            // This state holds only for the pod that reports it, so do not merge it with the states of other pods of
            // the revision.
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
