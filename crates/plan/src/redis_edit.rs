//! Decides what happens to the app's data when somebody edits its Redis settings.
//!
//! The table in [`placement`] says where each Redis client has its data. [`adoption`] supplies it with the clients that
//! have had other settings than those of the resource. An edit then passes through the planners that read the table:
//!
//! 1. [`preflight`] keeps the applied settings until agents have tested the new ones.
//! 2. [`switchovers`] changes the server of all processes at one instant, where that is possible.
//! 3. [`role_moves`] moves the jobs, and all other data that no switchover takes.
//!
//! [`removal`] has no resource from which to derive the table. It reads the workload's boot `ConfigMap` and the stored
//! results of these planners.

mod adopted_clients;
mod adoption;
mod edit_step;
mod move_notice;
mod placement;
mod preflight;
mod removal;
mod role_moves;
mod switchovers;

pub(crate) use self::adopted_clients::AdoptedClients;
use self::placement::Placements;
pub use self::{
    adoption::adoption_advice,
    edit_step::edit_step,
    preflight::{edit_id, test_edit},
    removal::{KeptSettings, Removal, plan_removal},
    role_moves::{RoleMoves, key_searches, pods_on_old_server, progress, unfollowed_roles},
    switchovers::{Obstacle, SwitchoverReports, Switchovers, pods_in_the_way},
};
use crate::{observed::ObservedState, validate::ValidatedCluster};

/// Result of this step, which [`crate::build()`] writes into the files of the pods.
#[derive(Clone, Debug)]
pub struct EditPlan {
    pub(crate) moves: RoleMoves,
    pub(crate) adopted: AdoptedClients,
}

/// Plans how the app's data gets to the servers of `applied`, which is the result of [`test_edit`].
#[must_use]
pub fn plan_edit(applied: &ValidatedCluster, observed: &ObservedState) -> EditPlan {
    let placements = Placements::derive(applied, observed);
    let switchovers = switchovers::plan(applied, observed, &placements);
    EditPlan {
        moves: role_moves::plan(applied, observed, &placements, switchovers),
        adopted: placements.adopted,
    }
}

#[cfg(test)]
mod tests;
