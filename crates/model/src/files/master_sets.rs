//! Determines the sets of masters in `agent.json`.
//!
//! After an edit of role `redlock`, the ledger moves to the newest set while the agents run. The file is the only state
//! of this move. Rules M8 and M9 of `docs/internals/protocol.md` say when the operator drops the former sets.

use jiff::Timestamp;

use crate::files::agent_config::{Election, MasterSet};
use crate::redis_client::RedisClient;
use crate::reports::agent_status::{ElectionStatus, NextMasters};

/// What the operator knows about an agent.
#[derive(Clone, Debug)]
pub struct PolledAgent {
    /// Whether the former masters stay until this agent knows that the operator has dropped them.
    pub awaited: bool,
    /// Whether the agent has answered.
    pub answered: bool,
    /// Its answer about the election. Absent without an answer, without files or without masters.
    pub election: Option<ElectionStatus>,
}

/// Returns the election for the next `agent.json`, with the sets of masters. `masters` are those of the resource, and
/// `before` is the election in the current file.
#[must_use]
pub fn with_master_sets(
    wanted: &Election,
    masters: &[RedisClient],
    before: Option<&Election>,
    agents: &[PolledAgent],
    now: Timestamp,
) -> Election {
    let mut sets = before.map_or_default(|election| election.sets.clone());
    let mut awaits_agents = before.is_some_and(|election| election.awaits_agents);

    match sets.last_mut() {
        _ if masters.is_empty() => sets.clear(),
        Some(newest) if has_same_servers(&newest.masters, masters) => {
            // Agents identify masters by position, so the order stays. Only credentials can differ.
            for master in &mut newest.masters {
                let edited = masters
                    .iter()
                    .find(|other| other.server() == master.server());
                *master = edited.unwrap_or(master).clone();
            }
            drop_former_sets(&mut sets, &mut awaits_agents, agents);
        }
        newest => {
            let after = newest.map_or(0, |newest| newest.epoch + 1);
            if awaits_agents {
                // No agent has used the masters of the last set, so that set can be dropped.
                sets.clear();
            }
            sets.push(MasterSet {
                epoch: after.max(unix_time(now)),
                masters: masters.to_vec(),
            });
        }
    }
    Election {
        sets,
        awaits_agents,
        ..wanted.clone()
    }
}

/// Removes former sets after the ledger has moved, or if no agent can be elected on them any more.
fn drop_former_sets(sets: &mut Vec<MasterSet>, awaits_agents: &mut bool, agents: &[PolledAgent]) {
    let Some(newest) = sets.last().map(|newest| newest.epoch) else {
        return;
    };
    let elections = || agents.iter().filter_map(|agent| agent.election.as_ref());

    let leading = elections()
        .filter(|election| election.leading)
        .map(|election| election.epoch)
        .max();
    if let Some(epoch) = leading {
        // M8: an agent leads in this set, so the older sets are not needed.
        sets.retain(|set| set.epoch >= epoch.min(newest));
        if epoch == newest {
            *awaits_agents = false;
        }
        return;
    }

    let mut awaited = agents.iter().filter(|agent| agent.awaited);
    if *awaits_agents {
        // M9: the new masters may start empty when all agents have the file without the former sets.
        let has_new_file =
            |election: &ElectionStatus| election.awaits_agents && election.epoch == newest;
        let all_acknowledged =
            awaited.all(|agent| agent.answered && agent.election.as_ref().is_none_or(has_new_file));
        if all_acknowledged {
            *awaits_agents = false;
        }
    } else if sets.len() > 1 && awaited.all(|agent| agent.answered) {
        let is_ready = |next: &NextMasters| {
            next.stuck && next.epoch == newest && next.masters.iter().all(|master| master.reachable)
        };
        // M9: no agent can be elected on the former masters, so the ledger on them cannot move.
        if elections().any(|election| election.next.as_ref().is_some_and(is_ready)) {
            sets.retain(|set| set.epoch == newest);
            *awaits_agents = true;
        }
    }
}

fn has_same_servers(one: &[RedisClient], other: &[RedisClient]) -> bool {
    let sorted_servers = |masters: &[RedisClient]| {
        let mut servers: Vec<_> = masters.iter().map(RedisClient::server).collect();
        servers.sort();
        servers
    };
    sorted_servers(one) == sorted_servers(other)
}

/// Returns the time in seconds. It numbers edits.
#[must_use]
pub fn unix_time(at: Timestamp) -> u64 {
    u64::try_from(at.as_second()).unwrap_or_default()
}

#[cfg(test)]
mod tests;
