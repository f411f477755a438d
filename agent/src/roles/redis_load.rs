//! Measures the Redis servers of all roles while this agent leads, and advises which role to move.
//!
//! Roles often share one server. When it gets full or busy, its own numbers do not show which role is the cause. This
//! module only reads from the servers.
//!
//! * `servers` finds the servers, and reads their `INFO`.
//! * `memory_by_role` estimates the memory of each role from random keys.
//! * `trend` turns counters into rates, and `warnings` turns numbers into warnings. Both do no I/O.

mod memory_by_role;
mod servers;
mod trend;
mod warnings;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::queue_report::QueueCounts;
use cabloy_model::reports::redis_load::{RedisLoad, ServerLoad};
use tokio::time::Instant;

use self::memory_by_role::Estimate;
use self::servers::Reading;
use self::warnings::{Advisor, App};
use crate::circuit_breaker::OptionalTask;
use crate::pod::duty::{Duty, Next, Report, Round};
use crate::redis::role_connections::RoleConnections;

/// What the leader remembers of a server.
#[derive(Debug, Default)]
struct Watched {
    advisor: Advisor,
    memory: Option<Estimate>,
}

/// Duty that watches the servers.
pub(crate) struct LoadWatch {
    /// Source of the counts of the queues.
    queue_counts: Box<dyn Fn() -> Arc<[QueueCounts]> + Send>,
    started: Instant,
    last_round: Instant,
    /// Samples by server and roles. They outlive a short gap between two terms. The key includes the roles, because
    /// older samples no longer describe a server after a role has left it.
    known: BTreeMap<(String, Vec<String>), Watched>,
}

impl LoadWatch {
    pub(crate) fn new(queue_counts: impl Fn() -> Arc<[QueueCounts]> + Send + 'static) -> Self {
        let started = Instant::now();
        Self {
            queue_counts: Box::new(queue_counts),
            started,
            last_round: started,
            known: BTreeMap::new(),
        }
    }
}

impl Duty for LoadWatch {
    const TASK: OptionalTask = OptionalTask::RedisLoad;
    const INTERVAL: Duration = Duration::from_secs(15);
    type Output = Vec<ServerLoad>;
    /// The duty has connections of its own, so that a sample delays neither the renewal of a lease nor a run.
    type TermState = RoleConnections;

    async fn round(
        &mut self,
        connections: &mut Self::TermState,
        round: Round<'_>,
    ) -> Report<Self::Output> {
        let gap = self.last_round.elapsed();
        self.last_round = Instant::now();
        if gap > 4 * Self::INTERVAL {
            self.known.clear();
        }
        let Some(settings) = &round.loaded.file.redis_load else {
            self.known.clear();
            *connections = RoleConnections::default();
            return Next::AfterEdit.into();
        };
        let mut before = std::mem::take(&mut self.known);
        let mut report = Report::<Self::Output>::default();
        let readings = servers::read(round.loaded, settings, connections).await;
        let queues = (self.queue_counts)();
        let app = App::new(round.loaded, &queues);
        let now = self.started.elapsed();
        for reading in readings {
            let key = (
                reading.name.clone(),
                reading.roles.iter().cloned().collect(),
            );
            let mut watched = before.remove(&key).unwrap_or_default();
            let (load, warnings) = watched.update(reading, settings, &app, now).await;
            self.known.insert(key, watched);
            report.output.push(load);
            report.problems.extend(warnings);
        }
        report
    }
}

impl Watched {
    async fn update(
        &mut self,
        mut reading: Reading,
        settings: &RedisLoad,
        app: &App,
        now: Duration,
    ) -> (ServerLoad, Vec<Problem>) {
        let mut load = reading.load();
        if load.roles.len() > 1
            && let Some(used) = load.memory_bytes
        {
            let fresh = self
                .memory
                .take()
                .filter(|estimate| estimate.is_fresh(used, now));
            let estimate = match fresh {
                Some(estimate) => estimate,
                None => memory_by_role::estimate(&mut reading, settings, used, now).await,
            };
            match &self.memory.insert(estimate).roles {
                Ok(roles) => load.role_memory_bytes.clone_from(roles),
                Err(error) => load.errors.push(error.clone()),
            }
        }
        let counters = reading.counters();
        let failure = reading.failure();
        let problems = self.advisor.advise(&mut load, counters, failure, app, now);
        (load, problems)
    }
}
