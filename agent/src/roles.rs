//! Lets people change the Redis server of a role by an edit of the resource.
//!
//! A wrong edit must harm nothing, and a right one must lose no job. So agents test a new connection before pods depend
//! on it (`connection_check`), and then bring the role's data over (`switchover` and `moves`).
//!
//! * `transfer` has what those two share.
//! * `shared_keyspace` finds other installations that use the same keys. Their data must not be moved or removed.
//! * `foreign_keys` finds the keys of an environment that has no resource, before a copy overwrites them.
//! * `redis_load` measures the servers, and advises which role to move.
//! * [`probe_command`] is the command that tests a connection by hand.

pub(crate) mod connection_check;
mod foreign_keys;
pub(crate) mod moves;
pub mod probe_command;
pub(crate) mod redis_load;
pub(crate) mod shared_keyspace;
pub(crate) mod switchover;
mod transfer;

use cabloy_model::reports::redis_load::ServerLoad;
use tokio::sync::watch;

use self::moves::ProgressBoard;
use self::switchover::SwitchoverBoard;
use crate::pod::connection_gate::Tests;
use crate::pod::duty::LastReport;

/// Latest results of the tasks of this module, which `report` and the gate read.
#[derive(Debug, Default)]
pub(crate) struct Roles {
    pub connection_tests: watch::Sender<Tests>,
    pub moves: ProgressBoard,
    pub switchovers: SwitchoverBoard,
    pub keyspaces: LastReport<()>,
    pub redis_load: LastReport<Vec<ServerLoad>>,
}
