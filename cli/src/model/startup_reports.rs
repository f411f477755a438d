//! What the agents report about the attempts of startup tasks. The status of the resource names no pod and no start.

use std::collections::BTreeMap;

use cabloy_model::reports::agent_status::{AgentStatus, StartupState};
use jiff::Timestamp;

/// Last attempt of a startup task, as one agent sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StartupReport {
    pub name: String,
    /// Identifies the run: the revision, or the pod if the task runs once per pod.
    pub run: String,
    pub state: StartupState,
    pub pod: Option<String>,
    pub start: Option<Timestamp>,
}

impl StartupReport {
    /// Collects the reports. `agents` has the names of the pods as keys.
    pub fn all(agents: &BTreeMap<String, AgentStatus>) -> Vec<Self> {
        let mut reports = Vec::new();
        for (own_pod, agent) in agents {
            for task in agent.startups.iter().filter(|task| !task.delegated) {
                let (run, pod) = if task.revision.is_empty() {
                    (own_pod.clone(), Some(own_pod.clone()))
                } else {
                    (task.revision.clone(), task.pod.clone())
                };
                reports.push(Self {
                    name: task.name.clone(),
                    run,
                    state: task.state,
                    pod,
                    start: task.start,
                });
            }
        }
        reports
    }
}
