//! Reports the schedules and queues that the app itself declares, which BullMQ runs without the agent.
//!
//! The agent only watches them. The preload in the app's processes writes the schedules and the flags of startups, and
//! skips ticks, because only it knows the app's code.
//!
//! * [`watch`] polls the [`schedules`] in Redis, and `results` gives their runs a state and a history.
//! * With each [`heartbeat`], `pod_reports` tells the leader the state of the app in a pod, and `releases` tells all
//!   pods who declares what.
//! * `suspensions_and_tenants` tells the app's processes which ticks to skip, and which tenants to start.
//! * `takeovers` names the tenants that lose their runs if a schedule of the resource replaces a native one.
//! * `queues` counts, retries and removes the jobs of all queues.
//!
//! All of them reach Redis through `role_client`.

pub mod heartbeat;
mod pod_reports;
pub mod queues;
mod releases;
mod results;
mod role_client;
mod schedule_error;
pub mod schedules;
mod stored_json;
pub(crate) mod suspensions_and_tenants;
mod takeovers;
pub mod watch;

use std::sync::Arc;

use cabloy_model::reports::queue_report::QueueCounts;

use self::queues::{QueueCache, QueueOutput};
use self::watch::WatchOutput;
use crate::pod::duty::LastReport;

/// Latest results of the tasks of this module.
#[derive(Debug, Default)]
pub(crate) struct Native {
    pub schedules: LastReport<WatchOutput>,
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
