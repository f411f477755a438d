//! Finds the step of an edit of Redis for the status: test, rollout, move, verify.

use cabloy_model::{
    redis_edit::{Blocks, EditStep, RoleConnection},
    role_move::RoleMove,
};

use super::role_moves::{RoleMoves, progress};
use crate::{observed::ObservedState, validate::ValidatedCluster};

/// Returns the step of the current edit, or `None` if it is complete. `applied` is the result of [`crate::test_edit`].
#[must_use]
pub fn edit_step(
    applied: &ValidatedCluster,
    moves: &RoleMoves,
    observed: &ObservedState,
) -> Option<EditStep> {
    let is_testing = applied
        .redis_edit
        .unverified
        .iter()
        .any(|entry| !entry.withdrawn && entry.blocks != Blocks::Nothing);
    if is_testing {
        return Some(EditStep::Test);
    }

    let servers = |connections: &[RoleConnection]| -> Vec<_> {
        connections
            .iter()
            .map(|connection| (connection.role.clone(), connection.client.server()))
            .collect()
    };
    let wanted = servers(&applied.connections());
    let used = observed.connections(observed.used_boots().into_keys());
    if used
        .values()
        .any(|connections| servers(connections) != wanted)
    {
        return Some(EditStep::Switch);
    }

    let has_data = |open: &RoleMove| {
        progress(observed, open)
            .is_none_or(|progress| progress.left > 0 || progress.error.is_some())
    };
    let election = observed.agent_file.as_ref().map(|file| &file.election);
    let masters_move =
        election.is_some_and(|election| election.sets.len() > 1 || election.awaits_agents);
    let has_switchover = !moves.switchovers.state.open.is_empty();
    if moves.open.iter().any(has_data) || masters_move || has_switchover {
        Some(EditStep::Move)
    } else if moves.open.is_empty() {
        None
    } else {
        Some(EditStep::Verify)
    }
}
