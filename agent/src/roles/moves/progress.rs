//! Progress of the moves, for `/status`.
//!
//! Each move runs in a task of its own, which a request cannot query. So it leaves its latest progress here.

use std::collections::BTreeMap;
use std::sync::Arc;

use cabloy_model::role_move::{RoleMove, RoleMoveProgress};
use parking_lot::Mutex;

/// Progress by role and ID. It may still have moves that are no longer in the configuration.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProgressBoard(Arc<Mutex<BTreeMap<(String, u64), RoleMoveProgress>>>);

impl ProgressBoard {
    pub(crate) fn get(&self, spec: &RoleMove) -> Option<RoleMoveProgress> {
        self.0.lock().get(&(spec.role.clone(), spec.id)).cloned()
    }

    pub(super) fn publish(&self, progress: RoleMoveProgress) {
        self.0
            .lock()
            .insert((progress.role.clone(), progress.id), progress);
    }

    /// Removes a move that only other agents can carry out.
    pub(super) fn remove(&self, spec: &RoleMove) {
        self.0.lock().remove(&(spec.role.clone(), spec.id));
    }
}
