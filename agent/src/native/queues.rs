//! Counts the jobs in the app's queues, for people and for autoscalers.
//!
//! `BullMQ` has no list of its queues. So the leader searches for them (`watch`), and keeps their names in a hash
//! beside them (`store`). Any agent answers `/queues` (`endpoint`): it counts the queues with a name, or all up to the
//! `count_limit`. `backlog` decides what the numbers mean. `failed_jobs` lists the failed jobs, and
//! `jobs` the others. [`job_data`] reads the data of one, and `job_requests` retries, removes or cancels them.
//! A request that names a queue does not wait for the search: the agent checks the keys of its `candidates`.

mod backlog;
mod candidates;
mod count_limit;
mod endpoint;
mod errors;
pub(crate) mod failed_jobs;
pub mod job_data;
mod job_query;
mod job_requests;
mod job_retention;
pub(crate) mod jobs;
mod serial_locks;
mod store;
mod tenants;
mod watch;

pub(crate) use self::endpoint::{QueueCache, report};
pub(crate) use self::job_query::JobQuery;
pub(super) use self::store::list_key;
pub(super) use self::tenants::TenantReader;
pub(crate) use self::watch::{QueueOutput, QueueWatch};
use super::role_client::RoleError;

/// Reason why there are no counts.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum CountError {
    /// The file names no queues.
    #[error("the queues are not watched: see queues in the resource")]
    NotWatched,
    #[error("{}", describe(.0))]
    Role(RoleError),
    /// The hash has no names yet.
    #[error("no leader has finished its search for queues yet: does a pod lead?")]
    NotSearched,
    #[error("only {0} queues are counted")]
    TooMany(usize),
    /// The leader's search has reached the limit of its memory, with this error.
    #[error("some queues are unknown: {0}")]
    Incomplete(String),
}

/// Returns the text for `/queues` and `/status`. Unlike that of the guard, it names no address.
fn describe(error: &RoleError) -> String {
    match error {
        RoleError::NoServer(_) => format!("{error}: the condition AgentsHealthy says why"),
        RoleError::Redis { role, error, .. } => format!("role {role}: {error}"),
    }
}
