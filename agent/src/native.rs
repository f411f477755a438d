//! Protects and reports the schedules and queues that the app itself declares, which BullMQ runs without the agent.
//!
//! The app adds and deletes its schedules when it starts, so a rolling update can lose them, and nobody sees whether
//! they fail.
//!
//! * [`guard`] restores them during rollouts, and `results` watches their runs. Both read the [`schedules`] in Redis.
//! * `pod_reports` tells the leader the state of the app in all pods, and `releases` tells all pods who declares what.
//! * `suspensions_and_tenants` tells the app's processes what to suspend, start and restore. The agent itself stops no
//!   native tick: the preload does, in `preload/workers.cjs`.
//! * [`takeover`] replaces a native schedule by a schedule of the resource.
//! * `queues` counts, retries and removes the jobs of all queues.
//!
//! All of them reach Redis through `role_client`.

pub mod guard;
mod pod_reports;
pub mod queues;
mod releases;
mod results;
mod role_client;
mod schedule_error;
pub mod schedules;
mod stored_json;
pub(crate) mod suspensions_and_tenants;
pub mod takeover;

use std::sync::Arc;

use cabloy_model::reports::queue_report::QueueCounts;

use self::guard::GuardOutput;
use self::queues::{QueueCache, QueueOutput};
use crate::pod::duty::LastReport;

/// Latest results of the tasks of this module.
#[derive(Debug, Default)]
pub(crate) struct Native {
    pub guard: LastReport<GuardOutput>,
    pub takeover: LastReport<()>,
    pub queues: LastReport<QueueOutput>,
    /// Counts for `/queues`, which followers serve too.
    pub queue_cache: QueueCache,
}

impl Native {
    /// Returns the leader's last counts. `None` on a follower, or while the queues are unknown.
    pub(crate) fn queue_counts(&self) -> Option<Arc<[QueueCounts]>> {
        self.queues.get().output.counts
    }
}
