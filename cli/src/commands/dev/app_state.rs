//! Shows the agents of `cabloy dev` as an app in a cluster, for the dashboard.

use std::collections::BTreeMap;

use cabloy_crds::resource::status::CabloyClusterStatus;
use cabloy_crds::resource::{self, CabloyCluster};
use cabloy_model::reports::agent_status::{AgentStatus, StartupState, StartupStatus};
use jiff::{SignedDuration, Timestamp};

use super::log::{leads, startups};
use super::session::Session;
use crate::model::app::{App, AppState, build};
use crate::model::pod::{Pod, pod_problems};
use crate::model::problems::Operator;

/// Age at which the state is built again. Time alone can change it, for example to `Overdue`.
const MAX_AGE: SignedDuration = SignedDuration::from_secs(5);

/// What the state was last built from. A build validates each schedule, so it is too costly for each poll.
#[derive(Debug, Default)]
pub struct LastBuild {
    pub agents: BTreeMap<String, AgentStatus>,
    pub at: Timestamp,
}

impl LastBuild {
    /// Returns whether another build can wait. An edit of the file shows in the reports of the agents.
    pub fn is_current(&self, agents: &BTreeMap<String, AgentStatus>, now: Timestamp) -> bool {
        self.agents == *agents && now.duration_since(self.at).abs() < MAX_AGE
    }
}

/// Returns the state of the app, from what its agents report.
pub fn app(session: &Session, agents: &BTreeMap<String, AgentStatus>, now: Timestamp) -> App {
    let leader = agents.values().find(|agent| leads(agent));
    let tasks = startups(agents);
    let status = CabloyClusterStatus {
        startups: tasks.iter().copied().map(startup).collect(),
        ..CabloyClusterStatus::default()
    };
    let cluster = CabloyCluster {
        status: Some(status),
        ..session.cluster().clone()
    };
    let mut app = build::app_with(&cluster, None, &[], agents, &Operator::Absent, now);
    app.has_queues = session.file().queues.is_some();
    app.watches_redis = false;
    app.pods = agents.values().map(pod).collect();
    for master in &mut app.masters {
        // The master in memory has no port.
        if let Some((host, "0/0")) = master.address.split_once(':') {
            master.address = host.to_owned();
        }
    }
    (app.state, app.message) = match leader {
        None => (AppState::NotReady, why_no_agent_leads(&tasks)),
        Some(_) if app.needs_attention() => (AppState::Attention, String::new()),
        Some(_) => (AppState::Ok, String::new()),
    };
    // A known cause, such as a lost Redis, replaces the guess in the message.
    if let Some(cause) = app.cause_of_outage() {
        app.reason = cause.reason.clone();
    }
    app
}

fn why_no_agent_leads(tasks: &[&StartupStatus]) -> String {
    match tasks.iter().find(|task| task.state == StartupState::Failed) {
        Some(task) => format!("no agent leads: startup task {} has failed", task.name),
        None => "no agent leads: is the app running?".to_owned(),
    }
}

fn startup(task: &StartupStatus) -> resource::status::StartupStatus {
    resource::status::StartupStatus {
        name: task.name.clone(),
        revision: Some(task.revision.clone()),
        state: task.state,
        attempt: i32::try_from(task.attempt).ok(),
        message: task.message.clone(),
        until: task.until.map(|until| until.to_string()),
    }
}

fn pod(agent: &AgentStatus) -> Pod {
    Pod {
        name: agent.pod.clone(),
        ready: agent.ready,
        leading: leads(agent),
        revision: agent.revision.hash.clone(),
        newest: true,
        draining: agent.draining,
        app_error: (!agent.app.healthy)
            .then(|| agent.app.message.as_deref().unwrap_or_default().to_owned()),
        problems: pod_problems(agent),
        agent_version: Some(agent.version.clone()),
        container: None,
        fault: None,
        ip: None,
        last_exit: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_state_is_built_again_after_a_change_or_some_time() {
        let agents = BTreeMap::from([("agent-1".to_owned(), AgentStatus::default())]);
        let at = Timestamp::now();
        let last = LastBuild {
            agents: agents.clone(),
            at,
        };
        assert!(last.is_current(&agents, at + MAX_AGE / 2));
        assert!(!last.is_current(&agents, at + MAX_AGE));
        assert!(!last.is_current(&BTreeMap::new(), at));
    }
}
