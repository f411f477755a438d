//! Records which servers roles have left, and whether data has stayed there.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_crds::resource::redis::DataMove;
use cabloy_model::{
    names::{BROADCAST_ROLE, QUEUE_ROLE, REDLOCK_ROLE},
    redis_client::RedisClient,
    role_move::{FormerServer, MoveEnd, MovedData, Ownership, RoleMove},
};

use super::{is_database_copy, progress};
use crate::{
    observed::ObservedState, redis_edit::placement::Placements, validate::ValidatedCluster,
};

/// Returns the servers that roles have left in their last edits. A server with an open move is listed only if another
/// move from it was abandoned, or has found queues that stay there.
pub(super) fn left_servers(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    placements: &Placements,
    open: &[RoleMove],
    ended: &[RoleMove],
) -> Vec<FormerServer> {
    let file = observed.agent_file.as_ref();
    let mut former = Vec::new();
    for role in validated
        .roles
        .iter()
        .filter(|role| ![REDLOCK_ROLE, BROADCAST_ROLE].contains(&&*role.name))
    {
        let name = &role.name;
        let to = role
            .clients()
            .iter()
            .map(RedisClient::server)
            .collect::<String>();
        let is_for_role = |known: &&RoleMove| {
            known.role == *name && !matches!(known.data, MovedData::Messages { .. })
        };

        // For each server, a later step overrides an earlier one: the stored end, the use by pods, the end of a move.
        let mut ends: BTreeMap<_, _> = file
            .iter()
            .flat_map(|file| &file.operator_state.former_servers)
            .filter(|server| server.role == *name && server.to == to)
            .map(|server| (server.from.clone(), server.end))
            .collect();
        let moving = file
            .iter()
            .flat_map(|file| &file.moves)
            .filter(is_for_role)
            .map(|known| (known.from.server(), MoveEnd::NotWanted));
        let finished = ended
            .iter()
            .filter(is_for_role)
            .map(|finished| (finished.from.server(), end_of(finished, observed)));
        for used in placements.used(name) {
            ends.insert(used.client.server(), MoveEnd::NotWanted);
        }
        // The moves of a role's keys and of its jobs end at different times. If one was abandoned, the result of the
        // other must not overwrite `Abandoned`.
        for (from, end) in moving.chain(finished) {
            let known = ends.entry(from).or_insert(end);
            if *known != MoveEnd::Abandoned {
                *known = end;
            }
        }

        // The copy of a database also takes the keys of its other roles.
        let written = validated.spec.redis.roles.get(name);
        let may_be_covered = name != QUEUE_ROLE
            && role
                .clients()
                .iter()
                .all(|client| client.key_prefix.is_none())
            && written.is_none_or(|role| role.data_move != Some(DataMove::None));
        for (from, end) in ends {
            let mut own = open.iter().filter(is_for_role);
            let is_open = own.any(|open| open.from.server() == from)
                || (may_be_covered && open.iter().any(|open| is_database_copy(open, &from, &to)));
            let mut server = FormerServer {
                role: name.clone(),
                from,
                to: to.clone(),
                end,
                other_queues: BTreeSet::new(),
                overtaken: 0,
            };
            add_findings(&mut server, observed, ended);
            let has_findings = end == MoveEnd::Abandoned || server.has_findings();
            if server.from != to && (!is_open || has_findings) {
                former.push(server);
            }
        }
    }
    former
}

/// Adds what the moves of the role have found on the server, and have not taken.
fn add_findings(server: &mut FormerServer, observed: &ObservedState, ended: &[RoleMove]) {
    let stored = observed
        .agent_file
        .iter()
        .flat_map(|file| &file.operator_state.former_servers)
        .filter(|known| known.role == server.role && known.from == server.from)
        .filter(|known| known.to == server.to)
        .map(|known| (&known.other_queues, known.overtaken));
    let found = ended
        .iter()
        .filter(|finished| finished.role == server.role && finished.from.server() == server.from)
        .filter_map(|finished| progress(observed, finished)?.details.as_ref())
        .map(|details| (&details.other_queues, details.overtaken));
    for (queues, overtaken) in stored.chain(found).collect::<Vec<_>>() {
        server.other_queues.extend(queues.iter().cloned());
        server.overtaken = server.overtaken.max(overtaken);
    }
}

/// Returns how a move has ended.
fn end_of(role_move: &RoleMove, observed: &ObservedState) -> MoveEnd {
    let progress = progress(observed, role_move);
    if role_move.unused && progress.is_none_or(|progress| progress.moved == 0) {
        MoveEnd::NeverUsed
    } else if !progress.is_some_and(|progress| progress.is_verified(&role_move.data)) {
        MoveEnd::Abandoned
    } else if role_move.ownership == Ownership::Guessed {
        // A search for the queues of BullMQ shows nothing about those of another library.
        MoveEnd::NotWanted
    } else {
        MoveEnd::Verified
    }
}
