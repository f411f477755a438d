//! State of one pod, from Kubernetes and from its agent.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::net::IpAddr;

use cabloy_diagnosis::finding::Finding;
use cabloy_model::condition::ConditionType;
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::{AgentStatus, StartupState};
use cabloy_model::reports::termination::Termination;
use cabloy_plan::pod_fault::{self, PodFault};
use cabloy_plan::{revision, terminations::last_exit};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::{core::v1 as core, events::v1::Event};
use kube::ResourceExt as _;
use serde::Serialize;
use serde_with::SerializeDisplay;

use crate::model::run_log::log_container;

/// Time for which the views mention the end of a container.
pub const EXIT_SHOWN_FOR: SignedDuration = SignedDuration::from_hours(1);

/// Pod of the app.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub struct Pod {
    pub name: String,
    pub ready: bool,
    pub leading: bool,
    /// Hash of the pod's revision.
    pub revision: String,
    /// Whether its workload has no newer revision.
    pub newest: bool,
    pub draining: bool,
    /// Error of the app's health check.
    pub app_error: Option<String>,
    /// What the pod waits for, such as a startup task, and problems of its agent.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub problems: Vec<PodProblem>,
    /// The one of these problems that quotes Kubernetes.
    #[serde(skip)]
    pub fault: Option<PodFault>,
    #[serde(skip)]
    pub ip: Option<IpAddr>,
    /// Last end of one of its containers, if that was in the last hour.
    pub last_exit: Option<Termination>,
    /// Absent if the agent was not queried or did not answer.
    pub agent_version: Option<String>,
    /// Name of the app's container.
    #[serde(skip)]
    pub container: Option<String>,
}

/// Reason for which a pod does not work. JSON has only its text.
#[derive(Clone, Debug, PartialEq, SerializeDisplay)]
pub enum PodProblem {
    Kubernetes(PodFault),
    /// State of a startup task that the pod waits for.
    Startup(Message),
    Agent(Problem),
}

impl PodProblem {
    pub fn message(&self) -> Message {
        match self {
            Self::Kubernetes(fault) => fault.message(),
            Self::Startup(state) => state.clone(),
            Self::Agent(problem) => message(problem),
        }
    }
}

impl Display for PodProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.message().sentence())
    }
}

/// Returns what a pod waits for, and the problems of its agent that concern no other pod.
pub fn pod_problems(agent: &AgentStatus) -> Vec<PodProblem> {
    let tasks = agent.startups.iter().filter_map(|task| {
        let text = match task.state {
            StartupState::Done => return None,
            StartupState::Pending => "waits".to_owned(),
            StartupState::Running => format!("runs, attempt {}", task.attempt),
            StartupState::Failed => "failed".to_owned(),
        };
        let colon = if task.message.is_empty() { "" } else { ": " };
        Some(message![
            "startup task ",
            &task.name,
            " {text}{colon}",
            &task.message
        ])
    });
    let problems = agent.problems.iter().filter(|problem| {
        problem.is_fault_of_pod()
            && problem.reason.condition() == ConditionType::AgentsHealthy
            && problem.reason != ProblemKind::AppUnhealthy
    });
    tasks
        .map(PodProblem::Startup)
        .chain(problems.cloned().map(PodProblem::Agent))
        .collect()
}

/// Returns `None` for a pod that has ended.
pub fn pod(
    pod: &core::Pod,
    events: &[Event],
    agents: &BTreeMap<String, AgentStatus>,
    newest: &[&str],
    now: Timestamp,
) -> Option<Pod> {
    let status = pod.status.as_ref();
    if pod_fault::has_ended(pod) {
        return None;
    }
    let name = pod.name_any();
    let agent = agents.get(&name);
    let revision = revision(pod);
    let fault = pod_fault::find(pod, events, agent, now);
    let mut problems = Vec::from_iter(fault.clone().map(PodProblem::Kubernetes));
    problems.extend(agent.into_iter().flat_map(pod_problems));
    Some(Pod {
        ready: status
            .iter()
            .flat_map(|status| status.conditions.iter().flatten())
            .any(|condition| condition.type_ == "Ready" && condition.status == "True"),
        leading: agent
            .and_then(|agent| agent.election.as_ref())
            .is_some_and(|election| election.leading),
        revision: revision.to_owned(),
        newest: newest.contains(&revision),
        draining: pod.metadata.deletion_timestamp.is_some(),
        app_error: agent
            .filter(|agent| !agent.app.healthy)
            .map(|agent| agent.app.message.as_deref().unwrap_or_default().to_owned()),
        problems,
        fault,
        ip: ip_of(pod),
        last_exit: last_exit(pod, events)
            .filter(|exit| now.duration_since(exit.at) < EXIT_SHOWN_FOR),
        agent_version: agent.map(|agent| agent.version.clone()),
        container: log_container(pod).map(str::to_owned),
        name,
    })
}

pub fn ip_of(pod: &core::Pod) -> Option<IpAddr> {
    pod.status.as_ref()?.pod_ip.as_ref()?.parse().ok()
}

/// Returns the message of a problem with its place, such as the address of a Redis server.
pub fn message(problem: &Problem) -> Message {
    Finding::from(problem).message
}
