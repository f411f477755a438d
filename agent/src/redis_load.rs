//! Watches the Redis servers of all roles while this agent leads, and says which role to move. It writes nothing.
//!
//! * `servers` finds the servers, and reads their `INFO`.
//! * `memory` estimates the memory of each role from random keys.
//! * `trend` turns counters into rates, and `advice` turns numbers into warnings. Both do no I/O.

mod advice;
mod memory;
mod servers;
mod trend;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cabloy_crds::agent_status::Problem;
use cabloy_crds::redis_load::{RedisLoad, ServerLoad};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::advice::{Advisor, App};
use self::memory::Estimate;
use self::servers::Reading;
use crate::leader::leader_task::run_while_leading;
use crate::redis::role_connections::RoleConnections;
use crate::state::AgentState;

/// Interval between two rounds.
const INTERVAL: Duration = Duration::from_secs(15);

/// What the leader remembers of a server.
#[derive(Debug, Default)]
struct Watched {
    advisor: Advisor,
    memory: Option<Estimate>,
}

/// Watches the servers while this agent leads, until `stop`.
pub async fn watch_load(shared: Arc<AgentState>, stop: CancellationToken) {
    let over = || shared.show_load(Vec::new(), Vec::new());
    run_while_leading(Arc::clone(&shared), stop, |_, _| watch(&shared), over).await;
}

async fn watch(shared: &AgentState) {
    // A pod with a shut gate leads only for a moment.
    let _ = shared.gate.subscribe().wait_for(|is_open| *is_open).await;
    // With connections of its own, a sample delays neither a renewal nor a run.
    let (connections, started) = (RoleConnections::default(), Instant::now());
    let (mut known, mut config) = (BTreeMap::<_, Watched>::new(), shared.config.clone());
    loop {
        let loaded = config.borrow_and_update().loaded.clone();
        let (mut loads, mut problems) = (Vec::new(), Vec::new());
        let mut before = std::mem::take(&mut known);
        if let Some(loaded) = &loaded
            && let Some(settings) = &loaded.file.redis_load
        {
            let readings = servers::read(loaded, settings, &connections).await;
            let app = App::new(loaded, &shared.shown_queues().unwrap_or_default());
            let now = started.elapsed();
            for reading in readings {
                // After a role has moved, the past of its server says nothing about the present.
                let key = (reading.name.clone(), reading.roles.clone());
                let mut watched = before.remove(&key).unwrap_or_default();
                let (load, warnings) = watched.update(reading, settings, &app, now).await;
                known.insert(key, watched);
                loads.push(load);
                problems.extend(warnings);
            }
        } else {
            connections.retain(|_| false);
        }
        shared.show_load(loads, problems);
        tokio::select! {
            Ok(()) = config.changed() => {}
            () = tokio::time::sleep(INTERVAL) => {}
        }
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
        if let Some(used) = load.memory_bytes.filter(|_| load.roles.len() > 1) {
            let fresh = self.memory.take().filter(|it| it.is_fresh(used, now));
            let estimate = match fresh {
                Some(estimate) => estimate,
                None => memory::estimate(&mut reading, settings, used, now).await,
            };
            match &self.memory.insert(estimate).roles {
                Ok(roles) => load.role_memory_bytes.clone_from(roles),
                Err(error) => load.errors.push(error.clone()),
            }
        }
        let (counters, failure) = (reading.counters(), reading.failure());
        let problems = self.advisor.advise(&mut load, counters, failure, app, now);
        (load, problems)
    }
}
