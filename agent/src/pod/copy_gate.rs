//! Holds a new pod back until a copy without a switchover has made its first pass through all keys.
//!
//! Before that, the app would miss keys on its new server. If it wrote such a key, the old contents would get no copy.
//! If it deleted one, as at a sign-out, the copy would bring the key back. `roles` makes the copies, and `runs` has the
//! gate.

use std::collections::BTreeSet;

use cabloy_model::role_move::RoleMove;

use super::Pod;

/// Moves for which this pod no longer waits, by role and ID.
pub(crate) type PassedMoves = BTreeSet<(String, u64)>;

impl Pod {
    /// Returns a move whose first pass has not ended.
    pub(crate) fn awaited_copy(&self) -> Option<RoleMove> {
        let loaded = self.loaded()?;
        let passed = self.passed_moves.borrow();
        loaded
            .file
            .moves
            .iter()
            .find(|open| open.delays_pods() && !passed.contains(&(open.role.clone(), open.id)))
            .cloned()
    }

    pub(crate) fn stop_waiting_for(&self, role_move: &RoleMove) {
        self.passed_moves
            .send_if_modified(|passed| passed.insert((role_move.role.clone(), role_move.id)));
    }
}
