//! Combines what agents report about new connections.

use std::collections::BTreeMap;

use cabloy_model::{
    message,
    message::Message,
    problem::{ProblemKind, Severity},
    redis_edit::{RoleConnection, TestFailure},
    reports::{
        agent_problem::Problem,
        agent_status::{AgentStatus, ConnectionTest},
    },
};

use crate::{
    observed::{ObservedState, PollResult},
    validate::ValidatedCluster,
};

/// Answers of the agents that test connections.
pub(super) struct TestResults<'a> {
    observed: &'a ObservedState,
    /// Answers by boot `ConfigMap`. Each workload may have its own network policy, so one pod of each must succeed.
    groups: BTreeMap<&'a str, Vec<&'a AgentStatus>>,
}

fn tests<'a>(agents: &[&'a AgentStatus], connection: &RoleConnection) -> Vec<&'a ConnectionTest> {
    let id = connection.id();
    agents
        .iter()
        .filter_map(|agent| agent.connection_tests.get(&id))
        .collect()
}

impl<'a> TestResults<'a> {
    pub(super) fn of(observed: &'a ObservedState) -> Self {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for pod in observed.pods.iter().filter(|pod| !pod.terminating) {
            let status = observed.reports.get(&pod.uid).and_then(PollResult::status);
            if let Some(status) = status {
                groups
                    .entry(pod.boot_config_map.as_deref().unwrap_or_default())
                    .or_default()
                    .push(status);
            }
        }
        Self { observed, groups }
    }

    fn tests_of_all_agents(&self, connection: &RoleConnection) -> Vec<&'a ConnectionTest> {
        self.groups
            .values()
            .flat_map(|agents| tests(agents, connection))
            .collect()
    }

    /// Returns whether an agent has used the connection.
    pub(super) fn verifies(&self, connection: &RoleConnection) -> bool {
        self.tests_of_all_agents(connection)
            .into_iter()
            .any(ConnectionTest::is_verified)
    }

    /// Returns whether an old server may have keys that would stay behind: some agent's search has not found it empty.
    /// Returns `None` if no agent has reached the server.
    pub(super) fn may_have_keys(&self, connection: &RoleConnection) -> Option<bool> {
        let mut answers = self.tests_of_all_agents(connection);
        answers.retain(|test| test.is_verified());
        (!answers.is_empty()).then(|| answers.iter().any(|test| !test.is_empty))
    }

    pub(super) fn has_all(&self, connections: &[RoleConnection]) -> bool {
        connections
            .iter()
            .all(|connection| !self.tests_of_all_agents(connection).is_empty())
    }

    /// Returns whether a result is missing that agents are likely to report.
    pub(super) fn awaits_any(&self, connections: &[RoleConnection]) -> bool {
        let mut pods = self.observed.pods.iter();
        // Agents run, but the operator has polled none of them yet.
        let is_early = self.observed.reports.is_empty()
            && pods.any(|pod| pod.address().is_some() && !pod.terminating);
        let able_to_test = self
            .groups
            .values()
            .filter(|agents| agents.iter().any(|agent| agent.config.hash.is_some()));
        connections.iter().any(|connection| {
            is_early
                || able_to_test
                    .clone()
                    .any(|agents| tests(agents, connection).is_empty())
        })
    }

    /// Returns the error of a connection, if all agents of a workload fail to use it.
    pub(super) fn error(&self, connection: &RoleConnection) -> Option<&'a Problem> {
        self.groups
            .iter()
            .find_map(|(boot, agents)| self.group_error(boot, agents, connection))
    }

    /// Returns the errors of these connections. Roles with the same server and error share a part.
    pub(super) fn failure(
        &self,
        connections: &[RoleConnection],
        wanted: &ValidatedCluster,
    ) -> Option<TestFailure> {
        let mut parts = BTreeMap::<_, Vec<_>>::new();
        let mut may_pass = true;
        for connection in connections {
            let Some(error) = self.error(connection) else {
                continue;
            };
            may_pass &= error.reason.severity() == Severity::Transient;
            let advice = match &error.path {
                Some(path) if error.reason == ProblemKind::MissingSecret => {
                    wanted.secret_advice(path)
                }
                _ => None,
            };
            let text = advice.map_or_else(|| error.message.clone(), Message::from);
            parts
                .entry((connection.client.server(), text))
                .or_default()
                .push(connection.role.as_str());
        }

        let parts = parts.iter().map(|((server, text), roles)| {
            message!["role ", roles.join(", "), " cannot use {server}: ", text]
        });
        let message = Message::join(parts, "; ");
        (!message.is_empty()).then_some(TestFailure {
            message,
            is_transient: may_pass,
        })
    }

    /// Returns the error of a group in which no agent succeeds.
    fn group_error(
        &self,
        boot: &str,
        agents: &[&'a AgentStatus],
        connection: &RoleConnection,
    ) -> Option<&'a Problem> {
        let tests = tests(agents, connection);
        if tests.iter().any(|test| test.error.is_none()) {
            return None;
        }
        if let Some(failed) = tests.first() {
            return failed.error.as_ref();
        }

        // A new agent cannot load its configuration without the password of the election's masters, so it tests
        // nothing. Count its missing Secret as the error of the connections that its pod has.
        let missing = agents
            .iter()
            .filter(|agent| agent.config.hash.is_none())
            .flat_map(|agent| &agent.problems)
            .find(|problem| problem.reason == ProblemKind::MissingSecret)?;
        self.observed
            .config_maps
            .boot(boot)?
            .connections
            .contains(connection)
            .then_some(missing)
    }
}
