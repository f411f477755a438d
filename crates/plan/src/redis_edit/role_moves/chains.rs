//! Links the copies of keys when the user edits a role again before its copy has ended.
//!
//! After the edits from A to B and from B to C, both A and B have keys that C needs. Two copies to C would take each
//! other's keys for writes of the app, so the faster one would win, also with the session of a user who has signed out.
//! So the first copy keeps its target B, where it knows which keys are its own. The second one passes them on to C, and
//! ends after the first.

use cabloy_model::role_move::RoleMove;

use super::progress;
use crate::observed::ObservedState;

/// Gives each copy its earlier target again, while another move copies its keys from there. When that move ends early,
/// because its server is dead or a person has abandoned it, the copy goes straight to the server in the resource.
pub(super) fn link(open: &mut [RoleMove], before: &[RoleMove], observed: &ObservedState) {
    for known in before {
        let prefixes = known.copied_prefixes();
        // If B was a typing error, no pod has used it and no key was copied there. Then copy from A directly to C, so
        // that B does not delay the app's keys.
        let has_copied = progress(observed, known).is_some_and(|progress| progress.moved > 0);
        let passes_on = |next: &RoleMove| {
            let passed = next.copied_prefixes();
            next.from.server() == known.to.server()
                && (has_copied || !next.unused)
                && prefixes.iter().all(|prefix| passed.contains(prefix))
        };
        if !prefixes.is_empty()
            && let Some(first) = open.iter().position(|first| first.id == known.id)
            && let Some(next) = open
                .iter()
                .position(|next| next.role == open[first].role && passes_on(next))
        {
            let target = open[first].to.server();
            // After the edits from A to B to C and back to A, copy from C to B and from B to A. Only B has the records
            // of the keys that were copied from A, and only C those of the keys from B.
            let is_return = before.iter().any(|earlier| {
                earlier.role == known.role
                    && earlier.to.server() == known.from.server()
                    && earlier.from.server() == target
            });
            let (first, next) = if is_return {
                (next, first)
            } else {
                (first, next)
            };
            open[first].to = open[next].from.clone();
            open[next].rolling = true;
            open[next].unused = false;
        }
    }
}
