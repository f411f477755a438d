//! Says on which roles each framework keeps its queues and its startup flags.
//!
//! A framework sets a flag in Redis when a startup has run, and skips that startup while the flag exists. The
//! preload removes stale flags. Until 0.9: an agent of 0.7.0 removes them too, so it must know their role.

use cabloy_crds::resource::app::App;
use cabloy_model::{
    enums::Framework,
    names::{CACHE_ROLE, DEFAULT_CONNECTION, QUEUE_ROLE, WORKER_ROLE},
};

use crate::validate::roles::has_one_connection;

/// Redis roles that the guard uses.
pub(super) struct GuardRoles {
    /// Role with the queues.
    pub queue: &'static str,
    /// Role with the startup flags.
    pub flags: &'static str,
}

pub(super) fn guard_roles(app: &App) -> Option<GuardRoles> {
    match app.framework {
        Framework::Cabloy4 => Some(GuardRoles {
            queue: QUEUE_ROLE,
            flags: CACHE_ROLE,
        }),
        Framework::Vona => {
            let effective_role = |role| {
                if has_one_connection(app) {
                    DEFAULT_CONNECTION
                } else {
                    role
                }
            };
            Some(GuardRoles {
                queue: effective_role(QUEUE_ROLE),
                flags: effective_role(WORKER_ROLE),
            })
        }
        Framework::Generic => None,
    }
}
