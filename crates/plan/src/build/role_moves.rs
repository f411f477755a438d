//! Plans moves of data to other Redis servers after an edit of a role.
//!
//! Pods show which servers are in use: their boot `ConfigMap` names the server of each role. So each reconcile finds an
//! edit, even if the operator was down or somebody has edited the role again. `leader.json` is the only state of a
//! move. It is written before any pod restarts.
//!
//! Jobs always move in this way. Keys and messages do so only if there can be no switchover.

mod former_servers;
mod generic;
mod keys;
mod notices;

use std::mem::discriminant;

use cabloy_model::{
    enums::Framework,
    files::{agent_config::AgentFile, master_sets::unix_time},
    names::{BROADCAST_ROLE, QUEUE_ROLE},
    redis_client::RedisClient,
    redis_edit::{Blocks, RoleConnection},
    role_contents::{RoleContents, SUMMER_ROLE},
    role_move::{FormerServer, MoveEnd, MovedData, Ownership, RoleMove, RoleMoveProgress},
};

use self::former_servers::former_servers;
pub use self::generic::unfollowed_roles;
use self::keys::AppKeys;
pub(crate) use self::keys::incoming_keys;
pub use self::keys::key_searches;
pub(super) use self::notices::MoveNotice;
use self::notices::{end_notice, start_notice};
use super::Switchovers;
use crate::{
    boot::server_for_role,
    observed::{ObservedState, UsedBoot},
    pod::AgentPod,
    validate::{ResolvedRole, RoleData, ValidatedCluster},
};

/// Moves of data between Redis servers.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RoleMoves {
    /// Moves that have not ended. All moves of a role have the same target.
    pub open: Vec<RoleMove>,
    /// Moves that have just started or ended.
    pub notices: Vec<MoveNotice>,
    /// Servers that roles have left in their last edits.
    pub former: Vec<FormerServer>,
    /// Exact changes of servers.
    pub switchovers: Switchovers,
}

/// Connections of each boot `ConfigMap` in use, and whether any of its pods has ever been ready.
type Boots = [(Vec<RoleConnection>, bool)];

/// Redis server that pods use for a role.
#[derive(Clone)]
struct UsedServer {
    client: RedisClient,
    /// Whether any of these pods has ever been ready.
    was_ready: bool,
    /// Whether an edit has named it, and no agent has connected.
    is_unverified: bool,
}

impl UsedServer {
    /// Returns the server of a switchover that was given up. Its last pod may be gone, but others have borrowed it.
    fn borrowed(client: &RedisClient) -> Self {
        Self {
            client: client.clone(),
            was_ready: true,
            is_unverified: false,
        }
    }
}

/// Returns the moves for the next `leader.json`.
pub(super) fn plan(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    mut switchovers: Switchovers,
) -> RoleMoves {
    let has_agents = validated.agent.is_some();
    let before = match &observed.agent_file {
        Some(file) if has_agents => file.moves.as_slice(),
        _ => &[],
    };
    let boots = boots(observed);
    let is_generic = validated.app.framework == Framework::Generic;

    let mut open: Vec<RoleMove> = Vec::new();
    let mut ended = Vec::new();
    let first_free_id = before
        .iter()
        .map(|role_move| role_move.id)
        .fold(switchovers.state.last_id, u64::max)
        + 1;
    let mut next_id = first_free_id.max(unix_time(observed.at));
    let keys = AppKeys::new(validated, observed, &boots).without_switchovers(&switchovers);
    let mut all_data = jobs_and_messages(validated, &boots, &switchovers);
    if has_agents {
        all_data.extend(keys.roles());
    }
    for (role_data, to, used) in &all_data {
        for mut role_move in moves_to(to, role_data, used, observed, before, &mut next_id) {
            if is_generic {
                let role = canonical_role(&role_move.role, &role_move.data);
                let to = named_client(validated, &role_move.role).unwrap_or_else(|| to.clone());
                role_move.is_followed =
                    generic::is_followed(validated, observed, role, (&role_move.from, &to));
            }
            if matches!(role_move.data, MovedData::Keys { .. }) {
                keys.describe(&mut role_move);
                if role_move.prefixes().is_empty() {
                    continue;
                }
                // Roles that share a database need one copy of it, which waits for each of them.
                let (from, to) = (role_move.from.server(), to.server());
                if role_move.copies_database()
                    && let Some(copy) = open
                        .iter_mut()
                        .find(|open| is_database_copy(open, &from, &to))
                {
                    copy.is_followed &= role_move.is_followed;
                    continue;
                }
                role_move.rolling |= is_generic && generic::has_outdated_pods(validated, observed);
            }
            if matches!(role_move.data, MovedData::Jobs { .. }) {
                role_move.rolling |= validated.adopted.awaits_report(QUEUE_ROLE);
            }
            if validated
                .requests
                .confirmed_moves
                .contains(&(role_move.role.clone(), role_move.id))
            {
                role_move.ownership = Ownership::Confirmed;
            }
            if role_move.rolling || !has_ended(validated, observed, &role_move) {
                open.push(role_move);
            } else {
                ended.push(role_move);
            }
        }
    }

    let mut former = former_servers(validated, observed, &boots, &open, &ended);
    // A switchover has taken care of the keys of its roles.
    former.retain(|server| {
        let has_jobs = validated
            .role_data
            .iter()
            .any(|data| data.role == server.role && matches!(data.data, MovedData::Jobs { .. }));
        if has_jobs && !validated.adopted.stays(QUEUE_ROLE) {
            return true;
        }
        !switchovers.has_role(&server.role, &server.to) && !validated.adopted.stays(&server.role)
    });

    let mut notices = std::mem::take(&mut switchovers.notices);
    if has_agents {
        let is_new = |role_move: &&RoleMove| !before.iter().any(|known| is_same(known, role_move));
        notices.extend(open.iter().filter(is_new).filter_map(start_notice));
        notices.extend(ended.iter().filter_map(|role_move| {
            let is_needed = is_needed(validated, observed, &open, &switchovers, &role_move.from)
                || has_keys_left(validated, &former, &role_move.from)
                || (is_generic && !role_move.is_followed);
            end_notice(role_move, progress(observed, role_move), is_needed)
        }));
    }
    RoleMoves {
        open,
        notices,
        former,
        switchovers,
    }
}

/// Returns the server of a role with the paths that the old server of a move has.
fn named_client(validated: &ValidatedCluster, role: &str) -> Option<RedisClient> {
    Some(validated.role(role)?.connections().next()?.client)
}

fn is_database_copy(role_move: &RoleMove, from: &str, to: &str) -> bool {
    role_move.copies_database() && role_move.from.server() == from && role_move.to.server() == to
}

fn is_same(one: &RoleMove, other: &RoleMove) -> bool {
    one.id == other.id && one.to.server() == other.to.server()
}

fn boots(observed: &ObservedState) -> Vec<(Vec<RoleConnection>, bool)> {
    let mut boots = Vec::new();
    for UsedBoot { boot, was_ready } in observed.used_settings() {
        let mut connections = boot.connections.clone();
        // Unless the resource lists `summer`, CabloyJS 4 has it on the server of this role.
        if boot.role(SUMMER_ROLE).is_none()
            && let Some(default_role) = &boot.file.default_role
            && let Some(default) = boot.role(default_role)
        {
            connections.push(RoleConnection {
                role: SUMMER_ROLE.to_owned(),
                client: default.clone(),
            });
        }
        boots.push((connections, was_ready));
    }
    boots
}

/// Returns the jobs and messages that may move, each with its server and the servers in use.
fn jobs_and_messages(
    validated: &ValidatedCluster,
    boots: &Boots,
    switchovers: &Switchovers,
) -> Vec<(RoleData, RedisClient, Vec<UsedServer>)> {
    let mut all = Vec::new();
    for role_data in &validated.role_data {
        let role = validated.role(&role_data.role);
        let Some(to) = role.and_then(|role| role.clients().first()) else {
            continue;
        };
        // Without agents nothing moves, and the status only names the data that stays behind. Messages are not stored.
        if validated.agent.is_none() && matches!(role_data.data, MovedData::Messages { .. }) {
            continue;
        }
        let name = canonical_role(&role_data.role, &role_data.data);
        let has_switchover = switchovers.state.active.contains_key(name)
            || switchovers.has_role(&role_data.role, &to.server());
        if (has_switchover && name != QUEUE_ROLE) || validated.adopted.stays(name) {
            continue;
        }
        let mut used = used_servers(validated, boots, name);
        used.extend(switchovers.given_up.get(name).map(UsedServer::borrowed));
        all.push((role_data.clone(), to.clone(), used));
    }
    all
}

/// Returns all moves of a role's data to the server `to`.
fn moves_to(
    to: &RedisClient,
    role_data: &RoleData,
    used: &[UsedServer],
    observed: &ObservedState,
    before: &[RoleMove],
    next_id: &mut u64,
) -> Vec<RoleMove> {
    let RoleData {
        role,
        data,
        ownership,
    } = role_data;
    let known = before.iter().filter(|known| {
        canonical_role(&known.role, &known.data) == canonical_role(role, data)
            && discriminant(&known.data) == discriminant(data)
    });
    let mut moves: Vec<RoleMove> = known.cloned().collect();

    // If an edit has started pods that were never ready, they have stored nothing. For example, the edit had a typing
    // error that the next one corrects. A token above 0 shows that the app has had a leader.
    let has_worked = |file: &AgentFile| file.operator_state.token > 0;
    let is_first = !observed.agent_file.as_ref().is_some_and(has_worked);
    let is_trial = is_first || moves.iter().any(|role_move| role_move.rolling);
    for UsedServer {
        client,
        was_ready,
        is_unverified,
    } in used
    {
        let is_from = |role_move: &RoleMove| role_move.from.server() == client.server();
        if client.server() == to.server() || moves.iter().any(is_from) {
            continue;
        }
        moves.push(RoleMove {
            id: *next_id,
            role: role.clone(),
            data: data.clone(),
            from: client.clone(),
            to: to.clone(),
            rolling: true,
            unused: (is_trial || *is_unverified) && !was_ready,
            is_optional: false,
            emptied: Vec::new(),
            other_prefixes: Vec::new(),
            ownership: *ownership,
            is_followed: false,
        });
        *next_id += 1;
    }

    // After a revert, the data is already where it belongs.
    moves.retain(|role_move| role_move.from.server() != to.server());
    for role_move in &mut moves {
        let former = used
            .iter()
            .find(|used| used.client.server() == role_move.from.server());
        if role_move.ownership == Ownership::Guessed {
            role_move.data = data.clone();
        }
        role_move.role.clone_from(role);
        role_move.to = to.clone();
        role_move.ownership = *ownership;
        role_move.rolling = former.is_some();
        if former.is_some_and(|former| former.was_ready) {
            role_move.unused = false;
        }
    }
    moves
}

/// Returns the role under which pods know the data. An edit may give the queues a role of their own, or take it away.
fn canonical_role<'a>(role: &'a str, data: &MovedData) -> &'a str {
    match data {
        MovedData::Jobs { .. } => QUEUE_ROLE,
        MovedData::Messages { .. } => BROADCAST_ROLE,
        MovedData::Keys { .. } => role,
    }
}

/// Returns the servers that pods use or will use for a role, without those that have kept all their pods unready.
fn used_servers(validated: &ValidatedCluster, boots: &Boots, role: &str) -> Vec<UsedServer> {
    let mut used: Vec<UsedServer> = Vec::new();
    for (connections, was_ready) in boots {
        let Some(client) = server_for_role(connections, role, validated.app.framework) else {
            continue;
        };
        let unverified = validated.redis_edit.unverified.iter().find(|entry| {
            entry.connection.client == *client && connections.contains(&entry.connection)
        });
        if unverified.is_some_and(|entry| entry.blocks == Blocks::Pods) {
            continue;
        }

        match used
            .iter_mut()
            .find(|known| known.client.server() == client.server())
        {
            Some(known) => {
                known.was_ready |= was_ready;
                known.is_unverified &= unverified.is_some();
            }
            None => used.push(UsedServer {
                client: client.clone(),
                was_ready: *was_ready,
                is_unverified: unverified.is_some(),
            }),
        }
    }
    used
}

/// Returns the pods for whose end a move waits.
#[must_use]
pub fn pods_on_old_server<'a>(
    validated: &ValidatedCluster,
    observed: &'a ObservedState,
    open: &RoleMove,
) -> Vec<&'a AgentPod> {
    let mut boots = observed.connections(observed.used_boots().into_keys());
    let role = canonical_role(&open.role, &open.data);
    boots.retain(|_, connections| {
        server_for_role(connections, role, validated.app.framework)
            .is_some_and(|client| client.server() == open.from.server())
    });
    observed
        .pods
        .iter()
        .filter(|pod| !pod.is_lost)
        .filter(|pod| {
            pod.boot_config_map
                .as_deref()
                .is_some_and(|boot| boots.contains_key(boot))
        })
        .collect()
}

/// Returns whether a move whose old server no pod uses has ended.
fn has_ended(validated: &ValidatedCluster, observed: &ObservedState, role_move: &RoleMove) -> bool {
    let id = (role_move.role.clone(), role_move.id);
    // Only a leader takes over the state of native schedules, and only while the move is open. It reads those that the
    // app has added to the new server, so a pod that only leads to claim a migration is too early.
    let awaits_leader = validated.guard.is_some()
        && matches!(role_move.data, MovedData::Jobs { .. })
        && !has_ready_leader(observed);
    let is_finished = |progress: &RoleMoveProgress| {
        let has_nothing = progress.done || (progress.error.is_some() && progress.left == 0);
        (progress.is_verified(&role_move.data) && !awaits_leader)
            || (role_move.unused && has_nothing)
            || (role_move.is_optional && has_lost_old_server(progress, observed))
    };
    matches!(role_move.data, MovedData::Messages { .. })
        || validated.requests.abandoned_moves.contains(&id)
        || progress(observed, role_move).is_some_and(is_finished)
}

fn has_lost_old_server(progress: &RoleMoveProgress, observed: &ObservedState) -> bool {
    let details = progress.details.as_ref();
    let lost_at = details.and_then(|details| details.old_server_lost_at);
    progress.error.is_some() && lost_at.is_some_and(|lost_at| lost_at <= observed.at)
}

/// Returns whether the leader is ready, and its pod still runs. The last answer of one that has ended counts a little
/// longer.
fn has_ready_leader(observed: &ObservedState) -> bool {
    observed.leader.as_ref().is_some_and(|leader| {
        let mut pods = observed.pods.iter();
        leader.ready && pods.any(|pod| pod.name == leader.pod && !pod.is_lost)
    })
}

/// Returns the most advanced report of a move. A report with details wins, because only that can verify the move.
#[must_use]
pub fn progress<'a>(
    observed: &'a ObservedState,
    role_move: &RoleMove,
) -> Option<&'a RoleMoveProgress> {
    observed
        .reports
        .values()
        .filter_map(|report| report.status())
        .chain(observed.leader.as_deref())
        .flat_map(|status| &status.moves)
        .filter(|progress| progress.role == role_move.role && progress.id == role_move.id)
        .max_by_key(|progress| {
            (
                progress.details.is_some(),
                progress.done,
                progress.error.is_none(),
                progress.moved,
            )
        })
}

/// Returns whether keys have stayed on a server that the app may miss, and that the user has not given up.
fn has_keys_left(
    validated: &ValidatedCluster,
    former: &[FormerServer],
    from: &RedisClient,
) -> bool {
    former
        .iter()
        .filter(|server| server.from == from.server() && server.end == MoveEnd::NotWanted)
        .filter(|server| !RoleContents::of(validated.app.framework, &server.role).may_be_lost())
        .any(|server| {
            let written = validated.spec.redis.roles.get(&server.role);
            written.is_none_or(|role| role.data_move.is_none())
        })
}

/// Returns whether a role, the election, a switchover or an open move still needs the server `from`.
fn is_needed(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    open: &[RoleMove],
    switchovers: &Switchovers,
    from: &RedisClient,
) -> bool {
    let roles = validated.roles.iter().flat_map(ResolvedRole::clients);
    let masters = observed
        .agent_file
        .iter()
        .map(|file| &file.election)
        .flat_map(|election| &election.sets)
        .flat_map(|set| &set.masters);
    let moves = open.iter().map(|role_move| &role_move.from);
    let place = from.endpoint.to_string();
    roles
        .chain(masters)
        .chain(moves)
        .chain(&switchovers.borrowed)
        .any(|client| client.endpoint.to_string() == place)
}

#[cfg(test)]
mod tests;
