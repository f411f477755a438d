//! After the last fault, an agent must lead within a time limit, waiting agents must be quiet, and a leader must hand
//! over fast.

use cabloy_redlock::core::Event;
use cabloy_redlock::{Candidacy, Timing};

use crate::clock::{MS, Time};
use crate::invariants::{Invariant, Violation, broken};
use crate::profile::{Clocks, DataLoss};
use crate::simulation::other_clients::Step;
use crate::simulation::{Due, PodId, Simulation, nanos};

/// Maximum time until an agent leads after the last fault, in ttls of the longest kind. It covers an old lock, the
/// quarantine of amnesiac nodes, an agent that needs the lease for a short time, and some retries.
pub const SETTLES_WITHIN: u64 = 5;
/// Maximum time for a handover, in percent of a ttl. The median is far lower.
pub const HANDS_OVER_WITHIN: u64 = 80;
/// Maximum time until the agent that asks for the lease gets it. A leader makes room at most every 5 s.
const GIVES_WAY_WITHIN: Time = 7_000 * MS;

impl Simulation {
    pub(crate) fn settle(&mut self) -> Result<(), Violation> {
        self.all_is_well()?;
        self.moves_end()?;
        let since = self.now;
        self.await_leader()?;
        self.outcome.stats.settled = part(self.now - since, nanos(self.longest_ttl));
        // Delayed messages arrive. Then the nodes are seeded.
        let ttl = nanos(self.plan.ttl);
        self.until(5 * ttl, |_| false)?;
        self.idle(ttl)?;
        self.hand_over(ttl)
    }

    /// Waits until an agent leads.
    pub(crate) fn await_leader(&mut self) -> Result<(), Violation> {
        let ttl = nanos(self.longest_ttl);
        let bound = SETTLES_WITHIN * ttl + 100 * MS;
        self.until(bound, |world| world.leader().is_some())?;
        if self.leader().is_none() {
            return broken(
                Invariant::Liveness,
                format!("nobody leads, {} ttls after all was well", bound / ttl),
            );
        }
        Ok(())
    }

    pub(crate) fn all_is_well(&mut self) -> Result<(), Violation> {
        self.log_event(|| "all is well from now on".into());
        self.calm = true;
        self.release_all();
        // Correct all clocks. They may also go back, unless a node lost its data: its new data must not meet an earlier
        // time.
        let newest = (0..self.nodes.len())
            .map(|node| self.shows(node).as_nanos())
            .max()
            .unwrap_or_default();
        let goes_back =
            self.oracle.losses == 0 && self.plan.data_loss != DataLoss::Any && !self.with_engine;
        let right = if goes_back { self.now } else { newest };
        for node in 0..self.nodes.len() {
            self.nodes[node].stalled = 0;
            self.node_up(node);
            let by = i64::try_from(i128::from(right) - i128::from(self.shows(node).as_nanos()))
                .unwrap_or_default();
            if self.plan.clocks != Clocks::Kept && by != 0 {
                self.jump(node, by);
                // The ttl of another client's lock is unknown. Whoever sets a clock back must remove such locks.
                for client in 0..self.other_clients.len() {
                    self.other_client_step(Step::Unlock(client, node))?;
                }
            }
            let rate = self.nodes[node].clock.rate().clamp(-4500, 4500);
            self.nodes[node].clock.set_rate(self.now, rate);
        }
        for id in 0..self.pods.len() {
            self.resume(id)?;
            let rate = self.pods[id].clock.rate().clamp(-4500, 4500);
            self.pods[id].clock.set_rate(self.now, rate);
            for node in 0..self.nodes.len() {
                (
                    self.links[id][node].requests_lost_until,
                    self.links[id][node].replies_lost_until,
                ) = (0, 0);
                self.plan_in(0, Due::Heal { pod: id, node });
            }
            if self.pods[id].alive {
                if self.pods[id].timing.ttl != self.plan.ttl {
                    self.set_timing(id, Timing { ttl: self.plan.ttl })?;
                }
                self.end_drain(id)?;
            }
        }
        Ok(())
    }

    pub(crate) fn leader(&self) -> Option<PodId> {
        self.pods.iter().position(|pod| pod.may_claim(self.now))
    }

    /// Runs until `done`, or for `span` at most.
    pub(crate) fn until(
        &mut self,
        span: Time,
        done: impl Fn(&Self) -> bool,
    ) -> Result<(), Violation> {
        let end = self.now + span;
        self.plan_at(end, Due::Nothing);
        while self.now < end && !done(self) {
            self.process_next_event()?;
        }
        Ok(())
    }

    /// Checks I8: a waiting agent sends each node at most one command per ttl.
    fn idle(&mut self, ttl: Time) -> Result<(), Violation> {
        let Some(leader) = self.leader() else {
            return Ok(());
        };
        for pod in &mut self.pods {
            pod.sent.fill(0);
        }
        let ttls = 2;
        self.until(ttls * ttl, |world| world.leader() != Some(leader))?;
        if self.leader() != Some(leader) {
            return broken(
                Invariant::Liveness,
                format!("a{leader} lost its lease while all was well"),
            );
        }
        for (id, pod) in self.pods.iter().enumerate().filter(|(id, _)| *id != leader) {
            if pod.sent.iter().any(|sent| *sent > ttls) {
                return broken(
                    Invariant::IdleCost,
                    format!("a{id} sent {:?} commands in {ttls} ttls", pod.sent),
                );
            }
        }
        Ok(())
    }

    fn hand_over(&mut self, ttl: Time) -> Result<(), Violation> {
        // With one node down, two candidates can split the votes of the others.
        if self.ledger_set().len() > 1 && self.plan.skewed_node.is_none() && self.rng.chance(500) {
            let set = self.ledger_set();
            let node = set.start + self.rng.index(set.len());
            self.nodes[node].down = true;
            for pod in 0..self.pods.len() {
                self.links[pod][node].up = false;
                self.step_if_alive(pod, Event::NodeDisconnected(node))?;
            }
        }
        for _ in 0..3 {
            let Some(leader) = self.leader() else {
                return Ok(());
            };
            if self.pods.iter().filter(|pod| pod.alive).count() < 2 {
                return Ok(());
            }
            self.withdraw(leader)?;
            let since = self.now;
            self.until(ttl / 100 * HANDS_OVER_WITHIN, |world| {
                world.leader().is_some()
            })?;
            if self.leader().is_none() {
                return broken(
                    Invariant::HandOver,
                    format!("nobody leads {HANDS_OVER_WITHIN} % of a ttl later"),
                );
            }
            self.outcome.stats.handed_over = self
                .outcome
                .stats
                .handed_over
                .max(part(self.now - since, ttl));
            self.end_drain(leader)?;
            self.until(ttl / 2, |_| false)?;
        }
        self.asked_for(ttl)
    }

    /// Checks that an agent gets the lease when it needs it.
    fn asked_for(&mut self, ttl: Time) -> Result<(), Violation> {
        let follows = |id: &PodId| self.pods[*id].alive && self.leader() != Some(*id);
        let Some(pod) = (0..self.pods.len()).find(follows) else {
            return Ok(());
        };
        self.set_candidacy(pod, Candidacy::NeedsLease)?;
        let bound = GIVES_WAY_WITHIN + ttl / 100 * HANDS_OVER_WITHIN;
        self.until(bound, |world| world.leader() == Some(pod))?;
        if self.leader() != Some(pod) {
            let what =
                format!("a{pod} has asked for the lease, and does not lead after {bound} ns");
            return broken(Invariant::HandOver, what);
        }
        Ok(())
    }

    fn step_if_alive(&mut self, pod: PodId, event: Event) -> Result<(), Violation> {
        if self.pods[pod].alive {
            self.step(pod, event)
        } else {
            Ok(())
        }
    }
}

/// Returns `span` as a multiple of `of`.
#[expect(clippy::cast_precision_loss, reason = "only for display")]
pub(crate) fn part(span: Time, of: Time) -> f64 {
    span as f64 / of as f64
}
