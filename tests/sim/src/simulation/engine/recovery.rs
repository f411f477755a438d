//! After the last fault, leaders change, also while claims are in flight and calls run. Nothing may be lost.

use super::workload::Broken;
use super::{EVENTS, oracle};
use crate::clock::{MS, Time};
use crate::invariants::{Invariant, Violation, broken};
use crate::simulation::liveness::HANDS_OVER_WITHIN;
use crate::simulation::{Due, Simulation, nanos};

/// Maximum time for open runs and gates, in ttls.
const ENDS_WITHIN: Time = 60;

/// Maximum time for which the other agents leave the lock to an agent that needs the lease.
const MAKES_ROOM_WITHIN: Time = 1_000 * MS;

/// Maximum time until a restarted agent has queried its app and recorded the answer.
const ASKS_WITHIN: Time = 50 * MS;

impl Simulation {
    pub(crate) fn engine_settles(&mut self) -> Result<(), Violation> {
        self.all_is_well()?;
        self.workload.weights = [0; EVENTS.len()];
        for pod in 0..self.pods.len() {
            if self.hosts[pod].app.down {
                let life = self.hosts[pod].app.life;
                self.app_is_up(pod, life);
            }
        }
        let file = cabloy_model::files::agent_config::AgentFile::clone(&self.file);
        self.publish(file);
        self.moves_end()?;
        if self.releases.are_drawn() {
            self.releases_settle(nanos(self.longest_ttl))?;
        }
        self.await_leader()?;
        let ttl = nanos(self.longest_ttl);
        // Delayed messages arrive, nodes are seeded, and gates open.
        self.until(5 * ttl, |_| false)?;
        self.until(ENDS_WITHIN * ttl, Simulation::is_open)?;
        if !self.is_open() {
            return broken(
                Invariant::GateOpens,
                format!("no leader's gate is open after {ENDS_WITHIN} ttls"),
            );
        }
        self.now_by_median();
        self.run_oracle.all_is_well();
        for _ in 0..3 {
            self.hands_over_when(ttl, |world, pod| !world.hosts[pod].is_settled())?;
            self.hands_over_when(ttl, |world, pod| world.hosts[pod].is_calling())?;
        }
        for _ in 0..3 {
            self.is_killed_at_work(ttl)?;
        }
        // In worlds with releases, a broken revision uses up its few retries.
        if !self.releases.are_drawn() {
            self.rolls_in_vain(ttl)?;
        }
        for _ in 0..4 {
            self.until(ttl, Simulation::is_busy)?;
            self.edit();
            self.until(ttl / 2, |_| false)?;
        }
        let end = self.now_by_median();
        let end = oracle::time(end - i128::from(ttl));
        let waited = self.now + ENDS_WITHIN * ttl;
        while self.none_is_lost(end).is_err() && self.now < waited {
            self.until(ttl, |_| false)?;
        }
        self.none_is_lost(end)
    }

    /// Rolls out a revision whose startup tasks never finish. The schedules must continue on the old pods. Then the
    /// revision is repaired.
    fn rolls_in_vain(&mut self, ttl: Time) -> Result<(), Violation> {
        let open = |world: &Self, pod: &usize| world.hosts[*pod].gate.is_open();
        let pods: Vec<_> = (0..self.pods.len()).collect();
        if pods.iter().filter(|pod| open(self, pod)).count() < 2 {
            return Ok(());
        }
        self.add_task("last");
        self.add_revision();
        let revision = self.revision;
        let hangs = self.rng.chance(500);
        self.workload.broken = Some(Broken { revision, hangs });
        let new = pods[self.rng.index(pods.len())];
        // If a pod dies between a claim and its call, the run is lost.
        self.until(ttl, |world| world.hosts[new].is_settled())?;
        self.log_event(|| format!("pod {new} goes, one of revision {revision} comes: {hangs}"));
        self.replace_pod(new, revision);
        // The replaced pod may have been the leader.
        self.until(3 * ttl, Simulation::is_open)?;
        let end = self.now + 10 * ttl;
        let mut since = self.now;
        self.plan_at(end, Due::Nothing);
        while self.now < end {
            self.process_next_event()?;
            if self.is_open() {
                since = self.now;
            } else if self.now - since > MAKES_ROOM_WITHIN + ttl / 100 * HANDS_OVER_WITHIN {
                let what = format!(
                    "no pod with an open gate has led for {} ns",
                    self.now - since
                );
                return broken(Invariant::SchedulesRun, what);
            }
        }
        self.workload.broken = None;
        self.until(ENDS_WITHIN * ttl, |world| open(world, &new))?;
        if !open(self, &new) {
            let what = format!("the gate of pod {new} is shut after {ENDS_WITHIN} ttls");
            return broken(Invariant::GateOpens, what);
        }
        Ok(())
    }

    /// Returns whether the leader's gate is open.
    fn is_open(&self) -> bool {
        self.leader()
            .is_some_and(|pod| self.hosts[pod].gate.is_open())
    }

    /// Returns whether the leader has claims in flight or calls.
    fn is_busy(&self) -> bool {
        self.leader()
            .is_some_and(|pod| !self.hosts[pod].is_settled() || self.hosts[pod].is_calling())
    }

    /// Kills the leader's process while its app works, and restarts it at once. The new process must recover the
    /// results that the app remembers, if enough time is left.
    fn is_killed_at_work(&mut self, ttl: Time) -> Result<(), Violation> {
        let is_at_work = |world: &Self, pod: usize| {
            world.hosts[pod].is_settled() && world.hosts[pod].is_calling()
        };
        self.until(2 * ttl, |world| {
            world.leader().is_some_and(|pod| is_at_work(world, pod))
        })?;
        let Some(leader) = self.leader().filter(|pod| is_at_work(self, *pod)) else {
            return Ok(());
        };
        let soon = oracle::time(self.now_by_median() + self.slack() + i128::from(ASKS_WITHIN));
        let untold = self.hosts[leader]
            .calls()
            .filter(|call| !call.target.is_idempotent() || call.attempt.deadline < soon)
            .map(|call| call.attempt.nonce.clone())
            .collect();
        self.run_oracle.are_unreported(&untold);
        self.restart_agent(leader, 5 * MS);
        self.until(2 * ttl, |world| world.leader().is_some())
    }

    /// Lets the leader resign as soon as `when` is true.
    fn hands_over_when(
        &mut self,
        ttl: Time,
        when: impl Fn(&Self, usize) -> bool,
    ) -> Result<(), Violation> {
        self.until(2 * ttl, |world| {
            world.leader().is_some_and(|pod| when(world, pod))
        })?;
        let Some(leader) = self.leader() else {
            return Ok(());
        };
        self.withdraw(leader)?;
        self.until(ttl / 2, |_| false)?;
        self.end_drain(leader)?;
        self.until(2 * ttl, |world| world.leader().is_some())
    }
}
