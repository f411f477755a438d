//! Worlds with rare and long jobs. Deploys, crashes and losses of Redis meet them one at a time, on a sound network.

use std::collections::BTreeSet;
use std::time::Duration;

use cabloy_engine::ledger_copy::OFFERS_PER_LEASE;
use cabloy_engine::silent_runs::{INTERVAL, LIFETIME};
use cabloy_model::enums::{OnInterrupt, Overlap, RunOn};
use cabloy_model::files::agent_config::{AgentFile, Schedule};
use cabloy_model::request::{Backfill, Trigger};
use cabloy_redlock::core::Event as Step;
use jiff::{SignedDuration, Timestamp};

use super::oracle::time;
use super::workload::{self, Event, Workload};
use crate::clock::{MS, Time};
use crate::invariants::Violation;
use crate::profile::{Clocks, DataLoss, Fault, Plan};
use crate::rng::Rng;
use crate::simulation::{Simulation, nanos};

const SECOND: Time = 1_000 * MS;
/// Maximum number of calls in a pod. The shards need more.
pub(super) const ROOM: u32 = 3;
const INCIDENTS: usize = 7;

impl Plan {
    pub(crate) fn draw_for_nights(rng: &mut Rng) -> Self {
        Self {
            nodes: rng.one_of(&[1, 1, 1, 3]),
            agents: rng.one_of(&[2, 3]),
            ttl: Duration::from_secs(10),
            clocks: Clocks::Kept,
            data_loss: DataLoss::Any,
            skewed_node: None,
            steps: 0,
            ..Self::draw_for_engines(0, rng)
        }
    }
}

impl Workload {
    /// Replaces the schedules with a long job, one with shards, and one that often meets its next tick.
    pub(crate) fn for_nights(mut self, rng: &mut Rng) -> Self {
        let mut draw = |name: &str, every_ms, timeout_ms| Schedule {
            name: name.to_owned(),
            every_ms: Some(every_ms),
            timeout_ms,
            jitter_ms: 0,
            overlap: rng.one_of(&[Overlap::Skip, Overlap::Skip, Overlap::AllowAll]),
            on_interrupt: rng.one_of(&[OnInterrupt::Fail, OnInterrupt::Retry]),
            run_on: if rng.chance(100) {
                RunOn::AnyPod
            } else {
                RunOn::Leader
            },
            ..workload::schedule(0, 10_000, rng)
        };
        let whole = draw("settle", 120_000, 60_000);
        self.file.schedules = vec![
            draw("report", 130_000, 120_000),
            draw("sync", 35_000, 90_000),
        ];
        self.file.schedules.extend((0..4).map(|index| Schedule {
            name: format!("settle.{index}of4"),
            ..whole.clone()
        }));
        self.file.app.max_concurrent_calls = ROOM;
        if let Some(migration) = self.file.startups.first_mut() {
            migration.timeout_ms = 80_000;
        }
        self
    }
}

impl Simulation {
    pub(crate) fn nights_pass(&mut self) -> Result<(), Violation> {
        self.all_is_well()?;
        self.await_work()?;
        self.books.opened = time(self.now_by_median());
        for _ in 0..INCIDENTS {
            let pause = self.rng.between(5, 45);
            self.live(pause)?;
            self.await_work()?;
            self.incident()?;
        }
        self.await_work()?;
        self.books.closed = time(self.now_by_median());
        self.live(1)?;
        let mut file = AgentFile::clone(&self.file);
        file.schedules
            .iter_mut()
            .for_each(|schedule| schedule.suspend = true);
        self.publish(file);
        self.live_until(|world| {
            world.reports().is_some_and(|all| {
                all.iter().all(|report| {
                    report.runs.is_empty() && report.retry.is_none() && report.delayed.is_none()
                })
            })
        })?;
        self.audit()?;
        self.late_ticks_pass()
    }

    fn incident(&mut self) -> Result<(), Violation> {
        let Some(leader) = self.leader() else {
            return Ok(());
        };
        let other = self.rng.index(self.pods.len());
        let pod = self.rng.one_of(&[leader, other]);
        match self.rng.below(10) {
            0 => {
                let span = self.rng.one_of(&[12, 12, 75]);
                self.log_event(|| format!("Redis stalls for {span} s"));
                self.nodes
                    .iter_mut()
                    .for_each(|node| node.stalled = self.now + span * SECOND);
                return self.live(span);
            }
            kind @ (1 | 2) => return self.empty_redis((kind == 2).then_some(leader)),
            3 => {
                self.withdraw(leader)?;
                self.live(1)?;
                self.end_drain(leader)?;
            }
            4..=6 => {
                self.books.has_operator = self.rng.chance(700);
                let event = self.rng.one_of(&[
                    Event::Roll,
                    Event::Roll,
                    Event::PodCrash,
                    Event::AgentCrash,
                    Event::AppCrash,
                ]);
                self.outcome.stats.events[event as usize] +=
                    u64::from(self.inject_event(event, pod)?);
            }
            _ => self.person_acts(),
        }
        Ok(())
    }

    /// Restarts all masters without their data. The leader may have run on the same machine.
    fn empty_redis(&mut self, lost_pod: Option<usize>) -> Result<(), Violation> {
        self.mirror_done();
        self.pods.iter_mut().for_each(|pod| pod.knows = true);
        for node in 0..self.nodes.len() {
            self.restart(node, Fault::RestartEmpty);
            (0..self.pods.len()).for_each(|pod| self.disconnect(pod, node));
        }
        if let Some(pod) = lost_pod {
            self.inject_event(Event::PodCrash, pod)?;
            self.run_oracle.keep_only(&self.watched_attempts());
            let now = time(self.now_by_median());
            self.books.lose(now);
        }
        self.live(10)
    }

    /// Starts a manual run, a backfill or a repair, or edits a schedule.
    fn person_acts(&mut self) {
        let mut file = AgentFile::clone(&self.file);
        let now = time(self.now_by_median());
        let index = self.rng.index(file.schedules.len());
        self.last_trigger += 1;
        let id = format!("m{}", self.last_trigger);
        let accepted_at = Some(now);
        let schedule = &mut file.schedules[index];
        let period = |from| Backfill {
            id: id.clone(),
            from,
            to: now,
            accepted_at,
        };
        match self.rng.below(5) {
            0 => schedule.triggers.push(Trigger { id, accepted_at }),
            1 => schedule
                .backfills
                .push(period(now - SignedDuration::from_mins(2))),
            2 => {
                (schedule.retry.limit, schedule.catch_up.window_ms) = (
                    self.rng.one_of(&[0, 2]),
                    schedule.catch_up.window_ms + 1_000,
                );
            }
            _ => file
                .schedules
                .iter_mut()
                .for_each(|schedule| schedule.repairs.push(period(self.books.opened))),
        }
        self.log_event(|| format!("a person changes {:?}", file.schedules[index]));
        self.publish(file);
    }

    /// Waits until a leader runs the schedules, and all agents know it.
    pub(super) fn await_work(&mut self) -> Result<(), Violation> {
        self.live_until(|world| {
            let mut pods = world.pods.iter();
            world.reports().is_some()
                && pods.all(|pod| {
                    pod.token.is_some() || pod.runs && pod.election.core().leader().is_some()
                })
        })
    }

    fn live_until(&mut self, is_reached: impl Fn(&Self) -> bool) -> Result<(), Violation> {
        let end = self.now + 3_600 * SECOND;
        while self.now < end && !is_reached(self) {
            self.live(5)?;
        }
        Ok(())
    }

    /// Lets some seconds pass, with the periodic tasks of the agents.
    pub(super) fn live(&mut self, seconds: u64) -> Result<(), Violation> {
        let end = self.now + seconds * SECOND;
        while self.now < end {
            let round = self.now / nanos(INTERVAL);
            self.until(nanos(self.plan.ttl / OFFERS_PER_LEASE), |_| false)?;
            self.offer_copies()?;
            if self.now / nanos(INTERVAL) > round {
                self.exchange_signs();
                self.keep_books()?;
            }
        }
        Ok(())
    }

    /// Works like `agent/src/runs/ledger_copy.rs`.
    fn offer_copies(&mut self) -> Result<(), Violation> {
        for id in 0..self.pods.len() {
            let pod = &self.pods[id];
            let host = &self.hosts[id];
            if pod.runs && !host.knows_leader {
                let records = host.copy.offer(
                    &host.file,
                    &host.member(id, pod.process),
                    host.rules,
                    self.time_by_masters(id),
                );
                self.step(id, Step::Offer(records))?;
            }
        }
        Ok(())
    }

    /// Returns the nonces of the calls of all running agents.
    pub(super) fn watched_attempts(&self) -> BTreeSet<String> {
        self.hosts
            .iter()
            .flat_map(|host| host.copy.open_calls().cloned())
            .collect()
    }

    /// Works like `agent/src/runs/heartbeats.rs`.
    fn exchange_signs(&mut self) {
        let is_up = self
            .nodes
            .iter()
            .all(|node| !node.down && node.stalled <= self.now);
        let (now, watched): (Timestamp, _) = (time(self.now_by_median()), self.watched_attempts());
        let marks = &mut self.books.marks;
        marks.retain(|_, renewed| {
            self.now - *renewed < nanos(LIFETIME) && self.nodes.iter().any(|node| !node.down)
        });
        for host in &mut self.hosts {
            host.watch_runs(now);
            let missing = host
                .signs
                .to_read(now)
                .into_iter()
                .filter(|nonce| !marks.contains_key(nonce));
            host.signs.read(is_up.then(|| missing.collect()).as_ref());
            host.watch_runs(now);
        }
        marks.extend(
            watched
                .into_iter()
                .filter(|_| is_up)
                .map(|nonce| (nonce, self.now)),
        );
    }
}
