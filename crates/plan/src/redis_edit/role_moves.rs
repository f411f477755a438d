//! Plans moves of data to other Redis servers after an edit of a role.
//!
//! The table of placements says which data must move, and from where. `leader.json` is the only state of a move. It is
//! written before any pod restarts.
//!
//! Jobs always move in this way. Keys and messages do so only if there can be no switchover.

mod chains;
mod generic;
mod keys;
mod left_servers;
pub(super) mod notices;

use std::mem::discriminant;

use cabloy_model::{
    enums::Framework,
    files::{agent_config::AgentFile, master_sets::unix_time},
    names::QUEUE_ROLE,
    redis_client::RedisClient,
    role_contents::RoleContents,
    role_move::{FormerServer, MoveEnd, MovedData, Ownership, RoleMove, RoleMoveProgress},
};

pub use self::generic::unfollowed_roles;
use self::keys::AppKeys;
pub use self::keys::key_searches;
pub(crate) use self::keys::{incoming_keys, undecided_keys};
use self::left_servers::left_servers;
use self::notices::{end_notice, start_notice};
use super::{
    move_notice::MoveNotice,
    placement::{Placements, PodServers, Route, UsedServer, switches_role},
    switchovers::Switchovers,
};
use crate::{
    observed::ObservedState,
    pod::AgentPod,
    validate::{ResolvedRole, RoleData, ValidatedCluster},
};

/// Moves of data between Redis servers.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RoleMoves {
    /// Moves that have not ended. All moves of a role lead to its server in the resource, some through an earlier one.
    pub open: Vec<RoleMove>,
    /// Moves that have just started or ended.
    pub notices: Vec<MoveNotice>,
    /// Servers that roles have left in their last edits.
    pub former: Vec<FormerServer>,
    /// Exact changes of servers.
    pub switchovers: Switchovers,
}

/// Returns the moves for the next `leader.json`.
pub(super) fn plan(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    placements: &Placements,
    mut switchovers: Switchovers,
) -> RoleMoves {
    let has_agents = validated.agent.is_some();
    let before = match &observed.agent_file {
        Some(file) if has_agents => file.moves.as_slice(),
        _ => &[],
    };
    let placements = &placements.after_switchovers(&switchovers.state, &switchovers.given_up);
    let is_generic = validated.app.framework == Framework::Generic;

    let mut open: Vec<RoleMove> = Vec::new();
    let mut ended = Vec::new();
    let first_free_id = before
        .iter()
        .map(|role_move| role_move.id)
        .fold(switchovers.state.last_id, u64::max)
        + 1;
    let mut next_id = first_free_id.max(unix_time(observed.at));
    let keys = AppKeys::new(validated, placements);
    let mut routes = placements.jobs_and_messages();
    if has_agents {
        routes.extend(keys.routes());
    }
    for route in &routes {
        let to = &route.to;
        for mut role_move in moves_along(route, observed, before, &mut next_id) {
            if is_generic {
                let role = role_move.canonical_role();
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
                role_move.rolling |= placements.awaits_report(QUEUE_ROLE);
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

    let mut former = left_servers(validated, observed, placements, &open, &ended);
    // Do not record a server that a role has left by a switchover, which has handled the role's keys already.
    former.retain(|server| {
        let has_jobs = validated
            .role_data
            .iter()
            .any(|data| data.role == server.role && matches!(data.data, MovedData::Jobs { .. }));
        // A switchover takes no jobs, so keep the result of their move. If Vona has a single connection, the same role
        // has both keys and jobs, and they may have been on different servers.
        if has_jobs && !placements.stays(QUEUE_ROLE) && server.end != MoveEnd::NotWanted {
            return true;
        }
        !switches_role(&switchovers.state, &server.role, &server.to)
            && !placements.stays(&server.role)
    });

    chains::link(&mut open, before, observed);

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

/// Returns the server of a role in the same form as `RoleMove::from`: with the paths that name its Secrets.
fn named_client(validated: &ValidatedCluster, role: &str) -> Option<RedisClient> {
    Some(validated.role(role)?.connections().next()?.client)
}

fn is_database_copy(role_move: &RoleMove, from: &str, to: &str) -> bool {
    role_move.copies_database() && role_move.from.server() == from && role_move.to.server() == to
}

fn is_same(one: &RoleMove, other: &RoleMove) -> bool {
    one.id == other.id && one.to.server() == other.to.server()
}

/// Returns all moves of a role's data to the server in the resource.
fn moves_along(
    route: &Route,
    observed: &ObservedState,
    before: &[RoleMove],
    next_id: &mut u64,
) -> Vec<RoleMove> {
    let RoleData {
        role,
        data,
        ownership,
    } = &route.data;
    let Route { to, sources, .. } = route;
    let known = before.iter().filter(|known| {
        known.canonical_role() == data.canonical_role(role)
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
        boots: _,
    } in sources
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
        let former = sources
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

/// Returns the pods for whose end a move waits.
#[must_use]
pub fn pods_on_old_server<'a>(
    validated: &ValidatedCluster,
    observed: &'a ObservedState,
    open: &RoleMove,
) -> Vec<&'a AgentPod> {
    let used = PodServers::of(validated, observed).of_client(open.canonical_role());
    let old = used
        .iter()
        .find(|used| used.client.server() == open.from.server());
    observed
        .pods
        .iter()
        .filter(|pod| !pod.is_lost)
        .filter(|pod| {
            old.zip(pod.boot_config_map.as_ref())
                .is_some_and(|(old, boot)| old.boots.contains(boot))
        })
        .collect()
}

/// Returns whether a move whose old server no pod uses has ended.
fn has_ended(validated: &ValidatedCluster, observed: &ObservedState, role_move: &RoleMove) -> bool {
    let id = (role_move.role.clone(), role_move.id);
    // Only a leader takes over the state of native schedules, and only while the move is open. The leader needs the
    // schedules that the app has added to the new server. So wait for a ready leader: a pod that only leads to claim a
    // migration has not added them yet.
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

/// Returns whether the leader is ready, and its pod still runs. The pod is checked too, because the operator keeps a
/// leader's last status for a short time after its pod has ended.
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

/// Returns whether the server `from` still has keys that were not copied, that the app may need, and for whose role the
/// user has not written `move`.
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
