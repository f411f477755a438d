//! Runs the schedules and startup tasks of the resource.
//!
//! Each tick must run once, although pods come and go. So only the leader starts runs, and it claims each one in the
//! ledger before it calls the app. The crate `cabloy-engine` makes the decisions; this module carries them out.
//!
//! * `candidacy` decides whether this agent wants to lead, and starts a `leader` for each term that it wins.
//! * `config_version` withdraws that candidacy while other agents have a newer configuration.
//! * `delegate` calls the app for a leader in another pod.
//! * `calls` makes a call to one of the [`targets`], and records its result. `call_recovery` does so after a restart.
//! * `gate` keeps the pod unready until its startup tasks are done. `keep_warm` repeats its warm-up.
//! * `heartbeats` shows that a long call is still alive, and `ledger_copy` refills masters that lost their data.

pub(crate) mod call_recovery;
mod calls;
pub(crate) mod candidacy;
pub(crate) mod config_version;
pub(crate) mod delegate;
pub(crate) mod gate;
pub(crate) mod heartbeats;
pub(crate) mod keep_warm;
mod leader;
pub(crate) mod ledger_copy;
mod mailbox;
mod pod_age;
mod state;
mod status_board;
mod step_down;
pub mod targets;

pub(crate) use self::state::Runs;
