//! Finds the clients of a generic app. No framework names them, so each role counts as one.

use std::collections::BTreeSet;

use cabloy_crds::resource::redis::{DataMove, Redis};
use cabloy_model::{
    enums::Framework,
    names::DEFAULT_CONNECTION,
    redis_edit::RoleConnection,
    role_contents::RoleContents,
    role_move::MovedData,
    switchover::{Location, NamedClient, NamedClients},
};

use super::used_servers::PodServers;
use crate::{observed::ObservedState, validate::ValidatedCluster};

/// Returns one client for each role. A role that an edit has removed uses `default`, and may have keys elsewhere.
pub(super) fn clients(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    pods: &PodServers<'_>,
) -> NamedClients {
    let mut connections = validated.connections();
    let default = connections
        .iter()
        .find(|connection| connection.role == DEFAULT_CONNECTION)
        .map(|connection| connection.client.clone());
    if let Some(default) = default {
        let moves = observed.agent_file.iter().flat_map(|file| &file.moves);
        let removed: BTreeSet<_> = pods
            .roles()
            .chain(moves.map(|open| &open.role))
            .filter(|role| validated.role(role).is_none())
            .collect();
        connections.extend(removed.into_iter().map(|role| RoleConnection {
            role: role.clone(),
            client: default.clone(),
        }));
    }

    let named = |RoleConnection { role, client }| {
        let named = NamedClient {
            role: role.clone(),
            location: Location::of(&client),
            prefix: client.key_prefix.filter(|prefix| !prefix.is_empty()),
        };
        (role, named)
    };
    connections.into_iter().map(named).collect()
}

/// Returns client `queue` for an app without that role, if role `default` has jobs that move.
pub(super) fn queue_client(validated: &ValidatedCluster) -> Option<NamedClient> {
    let jobs = validated
        .role_data
        .iter()
        .find(|role_data| matches!(role_data.data, MovedData::Jobs { .. }))?;
    let connection = validated.role(&jobs.role)?.connections().next()?;
    Some(NamedClient {
        role: connection.role,
        location: Location::of(&connection.client),
        prefix: None,
    })
}

/// Returns the field `move` of a role. A removed role keeps its last one, so that a revert takes the keys back.
pub(super) fn written_move(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    role: &str,
) -> Option<DataMove> {
    if validated.role(role).is_some() {
        return validated.spec.redis.roles.get(role)?.data_move;
    }
    let file = observed.agent_file.as_ref()?;
    let mut moves = file.moves.iter();
    if moves.any(|open| open.role == role && open.copies_database()) {
        return Some(DataMove::Copy);
    }
    let applied: Redis = serde_json::from_value(file.operator_state.redis.applied.clone()?).ok()?;
    applied.roles.get(role)?.data_move
}

/// Returns whether a role can have `move: Copy`.
pub(super) fn allows_copy(role: &str) -> bool {
    !matches!(
        RoleContents::of(Framework::Generic, role),
        RoleContents::Locks | RoleContents::Jobs | RoleContents::Messages | RoleContents::Counters
    )
}
