//! Injects faults and ends them.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Context as _;

use super::fault::{Cut, Fault, Faults, Kind};
use super::report::Injected;
use super::set_checker::SetChecker;
use super::{CLUSTER, RECOVERY, World};
use crate::network::{Lost, Network};
use crate::redis::Redis;

/// Timeout for all servers to be seeded before the next one loses its data. Agents need less.
const MEMORY: Duration = Duration::from_secs(10);

/// Timeout for a call during which a pod can be paused.
const CALL: Duration = Duration::from_secs(3);

/// Stops all lanes.
#[derive(Debug, Default)]
pub struct StopSignal {
    stopped: Mutex<bool>,
    changed: Condvar,
}

impl StopSignal {
    /// Waits for `time`, or until the test stops. Returns whether to continue.
    pub fn rest(&self, time: Duration) -> bool {
        let waited = self
            .changed
            .wait_timeout_while(self.lock(), time, |stopped| !*stopped);
        !*waited.unwrap_or_else(PoisonError::into_inner).0
    }

    /// Stops all lanes.
    pub fn stop(&self) {
        *self.lock() = true;
        self.changed.notify_all();
    }

    fn lock(&self) -> MutexGuard<'_, bool> {
        self.stopped.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Log of all faults and calls.
#[derive(Debug)]
pub struct History {
    begun: Instant,
    text: Mutex<String>,
}

impl Default for History {
    fn default() -> Self {
        Self {
            begun: Instant::now(),
            text: Mutex::default(),
        }
    }
}

impl History {
    /// Adds a line.
    pub fn record(&self, what: &str) {
        let mut text = self.text.lock().unwrap_or_else(PoisonError::into_inner);
        // Writing to a string does not fail.
        let _ = writeln!(text, "{:9.3} {what}", self.begun.elapsed().as_secs_f64());
    }

    /// Returns all lines. Each begins with the seconds since the start.
    #[must_use]
    pub fn text(&self) -> String {
        self.text
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }
}

/// Results of a lane.
#[derive(Debug, Default)]
pub struct Done {
    /// Number of faults, by kind.
    pub faults: BTreeMap<Kind, Injected>,
    /// Faults of all servers after which no agent led in time.
    pub unserved: Vec<String>,
}

/// Injects faults until the test stops. All of them have ended when this returns.
///
/// # Errors
/// The test environment failed.
pub fn work(world: &World, stop: &StopSignal, faults: Faults) -> anyhow::Result<Done> {
    let mut done = Done::default();
    for fault in faults {
        if !stop.rest(Fault::span(fault.rest, world.plan.ttl)) {
            break;
        }
        let counts = done.faults.entry(fault.kind).or_default();
        if fault.kind.loses_memory() && !until_intact(world, stop) {
            world.history.record(&format!("withheld: {fault}"));
            counts.withheld += 1;
            continue;
        }
        world.history.record(&fault.to_string());
        let carried_out = inject(world, stop, &fault).with_context(|| fault.to_string())?;
        world.history.record(&format!("over: {}", fault.kind));
        if carried_out {
            counts.done += 1;
        } else {
            counts.missed += 1;
        }
        if fault.kind.is_total() && world.served(RECOVERY).is_none() {
            done.unserved
                .push(format!("nobody has led for {RECOVERY:?} after {fault}"));
        }
    }
    Ok(done)
}

/// Injects a fault, and ends it after its duration. Returns whether that was possible.
#[expect(clippy::too_many_lines, reason = "one arm for each kind of fault")]
fn inject(world: &World, stop: &StopSignal, fault: &Fault) -> anyhow::Result<bool> {
    let lasts = Fault::span(fault.lasts, world.plan.ttl);
    let hold = || _ = stop.rest(lasts);
    let drawn = fault.target % world.pods.len();
    let pod = || {
        if fault.leader {
            world.leader().unwrap_or(drawn)
        } else {
            drawn
        }
    };
    let server = &world.servers[fault.target % world.servers.len()];
    match fault.kind {
        Kind::CallPause => return Ok(pause_within_call(world, lasts, stop)),
        Kind::AgentPause | Kind::PodPause | Kind::AppPause => {
            let pod = world.pod(pod());
            if fault.kind != Kind::AppPause {
                pod.freeze_agent();
            }
            if fault.kind != Kind::AgentPause {
                pod.freeze_app();
            }
            hold();
            pod.thaw();
        }
        Kind::AgentKill | Kind::PodKill | Kind::AgentStop => {
            let mut pod = world.pod(pod());
            match fault.kind {
                Kind::AgentKill => pod.kill_agent(),
                Kind::PodKill => pod.kill(),
                _ => pod.stop_agent()?,
            }
            hold();
            pod.revive(&world.plan)?;
        }
        Kind::ServerPause => {
            server.pause();
            hold();
            server.resume();
        }
        Kind::MajorityPause => {
            let others = || {
                world
                    .servers
                    .iter()
                    .filter(|other| other.addr() != server.addr())
            };
            others().for_each(Redis::pause);
            hold();
            others().for_each(Redis::resume);
        }
        Kind::ClientPause => {
            server.pause_clients();
            hold();
            server.resume_clients();
        }
        Kind::ServerKill => {
            server.kill();
            hold();
            server.restart();
        }
        Kind::ServerEmpty => {
            server.kill();
            hold();
            server.restart_empty();
        }
        Kind::ServerOld => {
            server.snapshot();
            hold();
            server.restart_from_snapshot();
        }
        Kind::ServerFlush => server.flush(),
        Kind::PlannedFailover => {
            let (sentinels, standby) = world.standby.as_ref().context("no sentinels")?;
            let former = if standby.is_master() {
                standby
            } else {
                &world.servers[0]
            };
            sentinels.fail_over();
            former.until_replica();
        }
        Kind::AllFlush => world.servers.iter().for_each(Redis::flush),
        Kind::AllEmpty | Kind::AllKill => {
            world.servers.iter().for_each(Redis::kill);
            hold();
            for server in &world.servers {
                if fault.kind == Kind::AllEmpty {
                    server.restart_empty();
                } else {
                    server.restart();
                }
            }
        }
        Kind::Partition => {
            let network = world.network.as_ref().context("no network")?;
            part(network, world, fault, pod())?;
            hold();
            network.heal()?;
        }
        Kind::ClockShift | Kind::ClockHour => {
            let struck = |server: usize| fault.strikes(server, world.servers.len());
            let shifted = || {
                world
                    .servers
                    .iter()
                    .enumerate()
                    .filter(|(index, _)| struck(*index))
            };
            let shift = |by| {
                world.service.clocks_shift();
                shifted().for_each(|(_, server)| server.shift_clock(by));
            };
            shift(fault.shift);
            hold();
            shift(0);
        }
    }
    Ok(true)
}

/// Pauses the leader's pod after its app has read and before it writes. Returns `false` if there was no call in time.
fn pause_within_call(world: &World, lasts: Duration, stop: &StopSignal) -> bool {
    let Some(leader) = world.leader() else {
        return false;
    };
    let pod = world.pod(leader);
    let trapped = world
        .service
        .stop_within_call(&pod.agent(), pod.processes().to_vec(), CALL);
    if trapped {
        stop.rest(lasts);
        pod.thaw();
    }
    trapped
}

/// Provokes a stale write. Pauses the leader during a call until another leader has written, and then lets it write.
/// Returns whether this succeeded.
pub fn overtake(world: &World) -> bool {
    let Some(leader) = world.leader() else {
        return false;
    };
    let (token, before) = world
        .service
        .with_checker(|register| (register.highest(), register.counts()));
    let pod = world.pod(leader);
    if !world
        .service
        .stop_within_call(&pod.agent(), pod.processes().to_vec(), CALL)
    {
        return false;
    }
    let others = |register: &SetChecker| {
        (register.highest() > token && register.counts().accepted > before.accepted + 1)
            .then_some(())
    };
    let overtaken = world.service.until(RECOVERY, others).is_some();
    pod.thaw();
    let late = |register: &SetChecker| (register.counts().stale > before.stale).then_some(());
    overtaken && world.service.until(RECOVERY, late).is_some()
}

fn part(network: &Network, world: &World, fault: &Fault, pod: usize) -> anyhow::Result<()> {
    let servers = world.servers.len();
    // Each pod loses a different set of servers, of the same size.
    let cut = |pod: usize, turn: usize, lost: Lost| {
        (0..servers)
            .filter(|server| fault.strikes((server + turn) % servers, servers))
            .try_for_each(|server| network.cut(pod, server, lost))
    };
    match fault.cut {
        Cut::Pod(lost) => cut(pod, 0, lost),
        Cut::Each(lost) => (0..world.pods.len()).try_for_each(|pod| cut(pod, pod, lost)),
        Cut::Unplug => network.unplug(pod),
    }
}

/// Waits until all servers are intact. Returns `false` after the timeout.
fn until_intact(world: &World, stop: &StopSignal) -> bool {
    let until = Instant::now() + MEMORY;
    while !world.masters().all(|server| is_intact(server, CLUSTER)) {
        if Instant::now() > until || !stop.rest(Duration::from_millis(50)) {
            return false;
        }
    }
    true
}

/// Returns whether a server is intact: its data for the election `cluster` names its present run id.
#[must_use]
pub fn is_intact(server: &Redis, cluster: &str) -> bool {
    let memory = format!("cabloy:{{{cluster}}}:node");
    let run: Option<String> = server.try_run(&["HGET", &memory, "run"]).ok().flatten();
    let info = server.try_run::<redis::InfoDict>(&["INFO", "server"]).ok();
    run.is_some() && run == info.and_then(|info| info.get("run_id"))
}
