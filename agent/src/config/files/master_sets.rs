//! Reads and checks the sets of masters.
//!
//! The masters are the servers of role `redlock`, unless `agent.json` lists sets with epochs. While the election moves
//! to other servers, it lists several, and an old pod may lack the passwords of the new set.

use super::app_redis::AppRedis;
use super::problem;
use super::redis_server::{read_server, without_secrets};
use crate::log::{OrLog as _, log_ignored};
use crate::masters::Masters;
use cabloy_model::enums::StartupRun;
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::names::AGENT_FILE;
use cabloy_model::problem::ProblemKind;
use cabloy_model::redis_client::RedisClient;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_redlock::node_sets::Epoch;
use std::collections::{BTreeMap, BTreeSet};

/// Servers of one set of masters, and the field that lists them.
pub(super) struct ListedMasters {
    pub epoch: Epoch,
    pub clients: Vec<RedisClient>,
    file: String,
    field: String,
}

/// Masters of all sets, as this pod can use them.
#[derive(Default)]
pub(super) struct UsableMasters {
    pub sets: BTreeMap<Epoch, Masters>,
    /// Addresses of the masters whose Secrets this pod lacks.
    pub without_secrets: BTreeSet<String>,
    pub problems: Vec<Problem>,
}

/// Returns the masters with their passwords. A pod may lack those of masters that an edit has added or replaced. It then
/// takes no part in their set, but still applies the rest of the file.
pub(super) fn read_masters(sets: &[ListedMasters], app_redis: &AppRedis) -> UsableMasters {
    let mut usable = UsableMasters::default();
    for set in sets {
        let mut masters = Masters::new();
        for (index, client) in set.clients.iter().enumerate() {
            match app_redis.server(client, &format!("{}[{index}]", set.field)) {
                Ok(found) => masters.push(found),
                Err(problem) if sets.len() > 1 || app_redis.is_other_master(client) => {
                    log_ignored("read the secrets of a master", &problem.message.as_str());
                    let master = read_server(&without_secrets(client), &set.field)
                        .map_err(|problem| problem.message.to_string());
                    if let Some(master) = master.or_log("use a master without its secrets") {
                        usable.without_secrets.insert(master.address());
                        masters.push(master);
                    }
                }
                Err(problem) => usable.problems.push(problem),
            }
        }
        usable.sets.insert(set.epoch, masters);
    }
    usable
}

/// Returns the sets of masters in `agent.json`. If it lists none, returns the servers of role `redlock`.
pub(super) fn master_sets(
    file: &AgentFile,
    redlock_clients: Vec<RedisClient>,
    redlock_file: &str,
) -> Vec<ListedMasters> {
    if file.election.sets.is_empty() {
        let file = redlock_file.to_owned();
        let field = redlock_file.to_owned();
        return vec![ListedMasters {
            epoch: 0,
            clients: redlock_clients,
            file,
            field,
        }];
    }
    let listed =
        |(index, set): (usize, &cabloy_model::files::agent_config::MasterSet)| ListedMasters {
            epoch: set.epoch,
            clients: set.masters.clone(),
            file: AGENT_FILE.to_owned(),
            field: format!("election.sets[{index}].masters"),
        };
    file.election.sets.iter().enumerate().map(listed).collect()
}

pub(super) fn check_masters(file: &AgentFile, sets: &[ListedMasters]) -> Vec<Problem> {
    let has_leader_tasks = file
        .startups
        .iter()
        .any(|task| task.run == StartupRun::OncePerRevision);
    let needs_leader = !file.schedules.is_empty() || has_leader_tasks || file.guard.is_some();
    let mut problems = Vec::new();
    for set in sets {
        let addresses: BTreeSet<_> = set
            .clients
            .iter()
            .map(|client| (client.endpoint.to_string(), client.db))
            .collect();
        if needs_leader && set.clients.is_empty() {
            let message = "schedules, startup tasks with run: OncePerRevision and the guard \
                           need a leader, and no Redis is named to elect it";
            problems.push(problem(
                ProblemKind::MissingFile,
                message.to_owned(),
                &set.file,
            ));
        } else if addresses.len() < set.clients.len() {
            let message = "two of the servers are the same";
            problems.push(problem(
                ProblemKind::InvalidFile,
                message.to_owned(),
                &set.file,
            ));
        }
    }
    if !sets.is_sorted_by(|one, other| one.epoch < other.epoch) {
        let message = "election.sets: each set needs a higher epoch than the one before";
        problems.push(problem(
            ProblemKind::InvalidFile,
            message.to_owned(),
            AGENT_FILE,
        ));
    }
    problems
}
