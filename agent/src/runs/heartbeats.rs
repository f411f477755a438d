//! Renews the heartbeats of this agent's long calls, and reads those of the attempts that it waits for.
//!
//! The ledger cannot show whether the agent of an open attempt is still alive. So that agent renews a key with a short
//! lifetime on each master. [`cabloy_engine::silent_runs`] decides what a missing key means.

use std::collections::BTreeSet;
use std::sync::Arc;

use cabloy_engine::silent_runs::{INTERVAL, LIFETIME};
use cabloy_model::names::KEY_PREFIX;
use futures::future::join_all;
use tokio::time::{Instant, MissedTickBehavior, timeout};

use crate::config::files::LoadedConfig;
use crate::log::OrLog as _;
use crate::masters::memory::MemoryMaster;
use crate::redis::Server;
use crate::redis::error::classify;
use crate::redis::role_connections::RoleConnections;
use crate::runs::Runs;

/// Heartbeat that each reader writes. A server that refuses it has refused the other heartbeats too. The whole
/// pipeline then fails, so their absence does not count.
const PROBE: &str = "probe";

/// Never returns. Without long calls it connects to nothing.
pub(crate) async fn exchange_heartbeats(runs: Arc<Runs>, memory: Option<MemoryMaster>) {
    let connections = RoleConnections::default();
    let mut open_before = BTreeSet::new();
    let mut rounds = tokio::time::interval(INTERVAL);
    rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        rounds.tick().await;

        // Only a call that was already open in the last round gets a heartbeat.
        let open: BTreeSet<_> = runs.ledger_copy.lock().open_calls().cloned().collect();
        let long_calls: Vec<_> = open.intersection(&open_before).cloned().collect();
        open_before = open;

        runs.apply_heartbeats();
        let now = runs.pod.time();
        let awaited = runs.heartbeats.lock().to_read(now);
        let has_work = !long_calls.is_empty() || !awaited.is_empty();
        let loaded = match runs.pod.loaded() {
            Some(loaded) if has_work => loaded,
            _ => {
                connections.retain(|_| false);
                continue;
            }
        };

        let missing = match &memory {
            Some(memory) => Some(in_memory(memory, long_calls, awaited)),
            None => on_masters(&connections, &loaded, &long_calls, &awaited).await,
        };
        runs.heartbeats.lock().read(missing.as_ref());
        runs.apply_heartbeats();
    }
}

/// Like [`on_masters`], for the master in memory.
fn in_memory(
    memory: &MemoryMaster,
    long_calls: Vec<String>,
    awaited: Vec<String>,
) -> BTreeSet<String> {
    let mut marks = memory.heartbeats.lock();
    marks.retain(|_, renewed| renewed.elapsed() < LIFETIME);
    marks.extend(long_calls.into_iter().map(|nonce| (nonce, Instant::now())));
    awaited
        .into_iter()
        .filter(|nonce| !marks.contains_key(nonce))
        .collect()
}

/// Renews the heartbeats of `long_calls`, and returns the `awaited` nonces whose heartbeat no master has. Returns
/// `None` unless a majority of some set of masters answers.
async fn on_masters(
    connections: &RoleConnections,
    loaded: &LoadedConfig,
    long_calls: &[String],
    awaited: &[String],
) -> Option<BTreeSet<String>> {
    let key = |nonce: &str| format!("{KEY_PREFIX}{{{}}}:alive:{nonce}", loaded.file.cluster);
    let mut commands = redis::pipe();
    for nonce in long_calls.iter().map(String::as_str).chain([PROBE]) {
        commands
            .cmd("SET")
            .arg((key(nonce), 1, "EX", LIFETIME.as_secs()))
            .ignore();
    }
    for nonce in awaited {
        commands.get(key(nonce));
    }

    let sets = loaded.masters.sets.values().map(|masters| {
        join_all(
            masters
                .iter()
                .map(|master| exchange(connections, master, &commands)),
        )
    });
    let sets = join_all(sets.collect::<Vec<_>>()).await;
    let has_majority = sets
        .iter()
        .any(|answers| answers.iter().flatten().count() > answers.len() / 2);
    if !has_majority {
        return None;
    }

    let answers: Vec<&Vec<bool>> = sets.iter().flatten().flatten().collect();
    let mut missing = BTreeSet::new();
    for (index, nonce) in awaited.iter().enumerate() {
        let has_heartbeat = answers
            .iter()
            .any(|exists| exists.get(index) == Some(&true));
        if !has_heartbeat {
            missing.insert(nonce.clone());
        }
    }
    Some(missing)
}

/// Sends the commands to one master. Returns for each awaited heartbeat whether it exists there.
async fn exchange(
    connections: &RoleConnections,
    master: &Server,
    commands: &redis::Pipeline,
) -> Option<Vec<bool>> {
    let answer = async {
        let mut connection = connections
            .connection(&master.address(), master)
            .await
            .or_log("connect to a master for the heartbeats of runs")?;
        commands
            .query_async(&mut connection)
            .await
            .map_err(|error| classify(&error))
            .or_log("renew and read the heartbeats of runs")
    };
    timeout(INTERVAL, answer)
        .await
        .or_log("exchange the heartbeats of runs in time")
        .flatten()
}
