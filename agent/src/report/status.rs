//! Builds the content of `/status`: the state of the agent, and its problems.
//!
//! The operator and the notifications learn what is wrong in a pod from this document. This module collects the state
//! of each feature, and lists causes before their effects. [`problems`] writes the messages.

mod missing_preload;
mod missing_runner;
mod problems;

use std::collections::BTreeSet;
use std::time::Duration;

use cabloy_model::adoption::ClientsReport;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::{
    AgentStatus, AppStatus, ConfigStatus, ElectionStatus, MasterStatus, NextMasters,
    RevisionStatus, ScheduleStatus, SigningStatus,
};
use cabloy_model::task_id::TaskId;

use self::problems::{master_problem, problem, silent_startups, startup_problems, state_problems};
use super::overview::Overview;
use crate::config::reload::ConfigState;
use crate::election::{self, Elector, NodeStatus, Owner, Role};

/// Time in which the processes of a running app find an agent that has restarted.
const RECONNECT_TIME: Duration = Duration::from_secs(5);

impl Overview {
    /// Returns the content of `/status`.
    pub(super) fn status(&self) -> AgentStatus {
        let config = self.pod.config.borrow().clone();
        let app = self.pod.app.borrow().clone();
        let election = self
            .pod
            .elector()
            .map(|elector| self.election_status(&elector));
        let guard = self.native.schedules.get().output;
        let queues = self.native.queues.get().output;
        let (schedules, schedule_problems) = self.schedules();

        let mut awaits = BTreeSet::new();
        let mut removed_runs = Vec::new();
        if let Some(term) = self.runs.term() {
            let engine = term.engine.lock();
            awaits.extend(engine.awaited_pods().cloned());
            removed_runs.extend(engine.removed_runs().cloned());
        }
        let board = self.runs.board.lock();
        awaits.extend(board.awaited_pods.values().flatten().cloned());

        // Causes come before their effects, because people read the first problem.
        let mut problems = self.config_problems(&config);
        if config.loaded.is_some() {
            problems.extend(self.app_problem(&app));
        }
        let masters = election.iter().flat_map(|election| &election.masters);
        problems.extend(masters.filter_map(|master| master.problem.clone()));
        if let Some(elector) = self.pod.elector() {
            problems.extend(state_problems(&elector.status()));
        }
        if self.runs.traces.settings().is_some() {
            problems.extend(self.runs.traces.problem());
        }
        problems.extend(board.warm_up_problem.clone());
        problems.extend(startup_problems(&board.startups, self.runs.pod.time()));
        problems.extend(self.pod_problems(&config));
        problems.extend(self.duty_problems());
        problems.extend(silent_startups(&board.startups));
        // There may be hundreds of these, and the operator keeps only the start of a long list.
        problems.extend(schedule_problems);

        let moves = config.loaded.iter().flat_map(|loaded| &loaded.file.moves);
        let ready_since = self.ready_since();
        let boot = self.pod.processes.borrow().boot_state(app.healthy);
        let redis_clients = self.redis_clients(&app);
        let mut status = AgentStatus {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            cluster: config
                .loaded
                .as_ref()
                .map(|loaded| loaded.file.cluster.clone()),
            pod: self.pod.identity.pod.clone(),
            ready: ready_since.is_some(),
            ready_since,
            draining: *self.pod.draining.borrow(),
            revision: RevisionStatus {
                hash: self.pod.identity.environment.hash().to_owned(),
            },
            config: config_status(&config),
            app,
            signing: SigningStatus {
                keys: self.runs.signing.borrow().keys(),
            },
            problems,
            receivers: self.notifications.get().output,
            election,
            schedules,
            native_schedules: guard.schedules(self.pod.time()),
            removed_runs,
            startups: board.startups.clone(),
            migrating_since: self.pod.processes.borrow().migrating_since(),
            boot: Some(boot),
            redis_clients,
            awaits,
            queues_with_failures: queues.with_failures(),
            stalling_jobs: queues.stalling_jobs(),
            counted_queues: queues.counts.map(|counts| counts.len()),
            job_receipts: queues.job_receipts,
            redis_servers: self.roles.redis_load.get().output,
            guard: guard.status,
            connection_tests: self.roles.connection_tests.borrow().clone(),
            moves: moves
                .filter_map(|wanted| self.roles.moves.get(wanted))
                .collect(),
            switchovers: self.roles.switchovers.all(),
        };
        self.explain_start(&config, &mut status);
        status
    }

    /// Adds what the operator's scripts, or their absence, show of the app's start.
    fn explain_start(&self, config: &ConfigState, status: &mut AgentStatus) {
        if self.pod.commands.holds_app() && !status.app.healthy {
            status.app.message = Some("it starts after the commands of its startup tasks".into());
        }
        if self.pod.lacks_preload()
            && let Some(waited) = self.pod.app_age()
        {
            missing_preload::report(waited, status);
        }
        if let (Some(runner), Some(loaded)) = (self.pod.commands.missing(), &config.loaded) {
            missing_runner::report(&runner, &loaded.file, status);
        }
        let processes = self.pod.processes.borrow();
        processes.report_running_startup(status, jiff::Timestamp::now());
    }

    /// A process connects before it serves. If the app answers and none ever has, the preload has not found the
    /// framework, and keeps no client.
    fn redis_clients(&self, app: &AppStatus) -> Option<ClientsReport> {
        let has_had_time = self.pod.app_age().is_some_and(|age| age > RECONNECT_TIME);
        let processes = self.pod.processes.borrow();
        if app.healthy && has_had_time && !processes.have_connected() {
            return Some(ClientsReport::default());
        }
        processes.redis_clients()
    }

    fn ready_since(&self) -> Option<jiff::Timestamp> {
        let mut since = self.ready_since.lock();
        if self.pod.is_ready() {
            since.get_or_insert_with(jiff::Timestamp::now);
        } else {
            *since = None;
        }
        *since
    }

    /// Returns the schedules of the resource, and the problems of both kinds of schedules.
    fn schedules(&self) -> (Vec<ScheduleStatus>, Vec<Problem>) {
        let mut schedules = Vec::new();
        let mut problems = Vec::new();
        for (status, evaluation) in self.evaluated_schedules() {
            if let Some(kind) = evaluation.problem {
                let path = Some(TaskId::parse(&status.name).path());
                problems.push(problem(kind, evaluation.message, path));
            }
            // Only native schedules have a timetable, and they have a list of their own.
            if status.timetable.is_none() {
                schedules.push(status);
            }
        }
        (schedules, problems)
    }

    fn election_status(&self, elector: &Elector) -> ElectionStatus {
        let status = without_false_loss(elector.status());
        let (own_token, since) = match &*elector.watch().borrow() {
            Role::Leader(term) => {
                let shown = self.runs.term().map(|term| term.since);
                (Some(term.token()), shown)
            }
            Role::Follower { .. } => (None, None),
        };
        let (seen, leader) = match &status.leader {
            Some(Owner::Agent { agent, token, .. }) => (Some(*token), Some(agent.pod.clone())),
            Some(Owner::Other(_)) | None => (None, None),
        };
        let loaded = self.pod.loaded();
        let without_secrets =
            loaded.map_or_default(|loaded| loaded.masters_without_secrets.clone());
        let describe = |node: &NodeStatus| master_status(node, &without_secrets);
        ElectionStatus {
            is_candidate: self.runs.candidacy().is_candidate(),
            leading: own_token.is_some(),
            token: own_token.or(seen),
            since,
            leader: if own_token.is_some() {
                Some(self.pod.identity.pod.clone())
            } else {
                leader
            },
            masters: status.nodes.iter().map(describe).collect(),
            epoch: status.epoch,
            next: status.next.as_ref().map(|(epoch, nodes)| NextMasters {
                epoch: *epoch,
                masters: nodes.iter().map(describe).collect(),
                stuck: status.stuck,
            }),
            awaits_agents: status.awaits_agents,
        }
    }
}

/// Only a candidate gives new masters their first state. Before any term, they have had nothing to lose.
fn without_false_loss(mut status: election::ElectionStatus) -> election::ElectionStatus {
    if status.promised == 0 {
        for node in &mut status.nodes {
            node.without_state = None;
        }
    }
    status
}

fn config_status(config: &ConfigState) -> ConfigStatus {
    ConfigStatus {
        hash: config.loaded.as_ref().map(|loaded| loaded.hash.clone()),
        loaded_at: config.loaded_at,
        roles: config
            .loaded
            .as_ref()
            .map_or_default(|loaded| loaded.roles.clone()),
        error: config
            .problems
            .first()
            .map(|problem| format!("{}: {}", problem.reason, problem.message.as_str())),
        secrets_at: config.secrets_at,
        has_new_address: config.has_new_address,
    }
}

fn master_status(node: &NodeStatus, without_secrets: &BTreeSet<String>) -> MasterStatus {
    MasterStatus {
        address: node.address.clone(),
        reachable: node.reachable,
        problem: master_problem(node, without_secrets),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn without_state(minutes: u64) -> NodeStatus {
        NodeStatus {
            name: "redis".into(),
            address: "redis:6379/0".into(),
            reachable: true,
            error: None,
            run_id: None,
            time_offset_ms: None,
            warning: None,
            without_state: Some(Duration::from_mins(minutes)),
        }
    }

    #[test]
    fn a_master_has_lost_data_only_after_a_term() {
        for (promised, has_problem) in [(0, false), (1, true)] {
            let status = without_false_loss(election::ElectionStatus {
                promised,
                nodes: vec![without_state(3)],
                ..election::ElectionStatus::default()
            });
            assert_eq!(
                master_status(&status.nodes[0], &BTreeSet::new())
                    .problem
                    .is_some(),
                has_problem
            );
        }
    }

    #[test]
    fn the_problem_of_a_master_does_not_change_with_time() {
        let lost = |minutes| master_status(&without_state(minutes), &BTreeSet::new());
        assert!(lost(3).problem.is_some());
        assert_eq!(lost(3), lost(4), "or each poll would be news");
    }
}
