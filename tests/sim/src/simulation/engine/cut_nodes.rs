//! Worlds in which Kubernetes nodes lose the API server, but not Redis. Their pods keep working with old files.

use std::collections::BTreeSet;

use cabloy_engine::config_version::{Announcements, LIFETIME, MAX_LAG, OwnState};
use cabloy_model::files::agent_config::AgentFile;
use cabloy_redlock::Owner;

use crate::clock::{MS, Time};
use crate::invariants::{Invariant, Violation, broken};
use crate::simulation::{PodId, Simulation, nanos};

const SECOND: Time = 1_000 * MS;

/// Maximum time in which a follower announces and the leader reads that, if one round of each fails.
const ROUNDS: Time = 35 * SECOND;

/// Maximum time for which a further pod with old files leads before it reads the announcement.
const FURTHER_POD: Time = 20 * SECOND;

/// The announcements on the masters, and the pods that no file reaches.
#[derive(Debug, Default)]
pub(crate) struct CutNodes {
    pub(crate) are_drawn: bool,
    pub(super) pods: BTreeSet<PodId>,
    /// Pods that have been outdated while a candidate with the newest files was available.
    resigned: BTreeSet<PodId>,
    stored: Announcements,
    /// Expiry of the leader's and of the follower's announcement.
    expiry: [Time; 2],
    /// Time of the last round that failed.
    failed_at: Time,
}

impl Simulation {
    pub(crate) fn nodes_are_cut(&mut self) -> Result<(), Violation> {
        self.all_is_well()?;
        let are_open = |world: &Self| world.hosts.iter().all(|host| host.gate.is_open());
        self.compare_until(600 * SECOND, are_open)?;
        self.compare_until(30 * SECOND, |_| false)?;
        let Some(leader) = self.leader().filter(|_| are_open(self)) else {
            return broken(Invariant::GateOpens, "the world does not start".to_owned());
        };

        let delay = self.rng.between(5, MAX_LAG.as_secs() - 5) * SECOND;
        self.leader_stays([leader].into(), delay)?;
        self.leader_stays((0..self.pods.len()).collect(), 150 * SECOND)?;

        let connected = self.cut_with(leader);
        self.connected_pod_leads()?;
        for _ in 0..4 {
            self.outdated_pods_stay_away(&connected)?;
        }

        self.cut_pod_leads_alone(&connected, nanos(LIFETIME) + ROUNDS)?;
        self.connected_pod_leads()?;
        self.heal_nodes();
        self.cut_pod_leads_alone(&connected, FURTHER_POD)
    }

    /// Delays an edit for these pods. That must cost the leader nothing.
    fn leader_stays(&mut self, pods: BTreeSet<PodId>, delay: Time) -> Result<(), Violation> {
        let token = |world: &Self| world.leader().and_then(|pod| world.pods[pod].token);
        let before = token(self);
        self.log_event(|| format!("an edit reaches {pods:?} only after {delay} ns"));
        self.cut_nodes.pods = pods;
        self.publish(AgentFile::clone(&self.file));
        self.compare_until(delay, |_| false)?;
        // The same version arrives late, so the followers do not start to wait for a further one.
        for pod in std::mem::take(&mut self.cut_nodes.pods) {
            self.files_arrive(pod, self.version, self.file.clone())?;
        }
        self.compare_until(ROUNDS, |_| false)?;
        if token(self) == before {
            return Ok(());
        }
        let what = format!("the term {before:?} has ended for a delay of {delay} ns");
        broken(Invariant::LeaderStays, what)
    }

    /// Cuts off the leader and some other pods, and edits the resource. Returns the pods that get the edit.
    fn cut_with(&mut self, leader: PodId) -> Vec<PodId> {
        let mut connected: Vec<_> = (0..self.pods.len()).filter(|pod| *pod != leader).collect();
        self.cut_nodes.pods.insert(leader);
        while connected.len() > 1 && self.rng.chance(300) {
            self.cut_nodes.pods.extend(connected.pop());
        }
        self.log_event(|| format!("only {connected:?} have the API server"));
        self.publish(AgentFile::clone(&self.file));
        connected
    }

    fn heal_nodes(&mut self) {
        self.log_event(|| "all nodes have the API server again".to_owned());
        self.cut_nodes.pods.clear();
        self.publish(AgentFile::clone(&self.file));
    }

    fn connected_pod_leads(&mut self) -> Result<(), Violation> {
        let further = self.cut_nodes.pods.len() as Time - 1;
        let limit = nanos(MAX_LAG) + ROUNDS + further * FURTHER_POD;
        let is_current = |world: &Self| {
            let leader = world.leader();
            leader.is_some_and(|pod| !world.cut_nodes.pods.contains(&pod))
        };
        self.compare_until(limit, is_current)?;
        if is_current(self) {
            return Ok(());
        }
        let what = format!("{:?} leads with old files after {limit} ns", self.leader());
        broken(Invariant::CurrentLeader, what)
    }

    /// Edits the resource, and lets the leader hand over if another pod has the newest files too.
    fn outdated_pods_stay_away(&mut self, connected: &[PodId]) -> Result<(), Violation> {
        self.publish(AgentFile::clone(&self.file));
        let pause = self.rng.between(15, 60) * SECOND;
        self.compare_until(pause, |_| false)?;
        if let Some(leader) = self.leader().filter(|_| connected.len() > 1) {
            self.withdraw(leader)?;
            self.compare_until(2 * SECOND, |_| false)?;
            self.end_drain(leader)?;
        }
        match self.leader() {
            Some(pod) if self.cut_nodes.resigned.contains(&pod) => broken(
                Invariant::CurrentLeader,
                format!("a{pod} leads again, although it has not caught up"),
            ),
            _ => self.connected_pod_leads(),
        }
    }

    /// Withdraws the pods with the API server for a while.
    fn cut_pod_leads_alone(&mut self, connected: &[PodId], limit: Time) -> Result<(), Violation> {
        self.log_event(|| format!("{connected:?} withdraw"));
        connected.iter().try_for_each(|pod| self.withdraw(*pod))?;
        let other_leads =
            |world: &Self| world.leader().is_some_and(|pod| !connected.contains(&pod));
        self.compare_until(limit, other_leads)?;
        if !other_leads(self) {
            let what = format!("nobody leads {limit} ns after the last newer candidate has gone");
            return broken(Invariant::SchedulesRun, what);
        }
        connected.iter().try_for_each(|pod| self.end_drain(*pod))
    }

    /// Runs until `done`, or for `span` at most. Meanwhile the agents compare their versions.
    fn compare_until(&mut self, span: Time, done: impl Fn(&Self) -> bool) -> Result<(), Violation> {
        let end = self.now + span;
        while self.now < end && !done(self) {
            self.until(SECOND / 2, |_| false)?;
            for pod in 0..self.pods.len() {
                if self.hosts[pod].next_comparison <= self.now {
                    self.compare_versions(pod);
                }
            }
        }
        Ok(())
    }

    /// Does one round of `agent/src/runs/config_version.rs`.
    fn compare_versions(&mut self, pod: PodId) {
        let (agent, host) = (&self.pods[pod], &mut self.hosts[pod]);
        let seen_token = match agent.election.core().leader() {
            Some(Owner::Agent { token, .. }) => Some(token),
            _ => None,
        };
        let own = OwnState {
            version: host.config_version(),
            can_run_schedules: host.gate.is_open() && !host.app.down && !agent.drains,
            is_leading: agent.token.is_some(),
            leader_token: agent.token.or(seen_token),
        };
        host.next_comparison = self.now + nanos(own.interval());
        let written = host.versions.start_round(own, agent.clock.read(self.now));
        if let Some(read) = written.and_then(|written| self.exchange(written)) {
            self.hosts[pod].versions.finish_round(read);
        }

        if self.hosts[pod].versions.is_outdated(own.version) {
            self.cut_nodes.resigned.insert(pod);
        }
        self.candidacy_changes(pod);
    }

    /// Writes and reads the announcements. Now and then, no master answers.
    fn exchange(&mut self, written: Announcements) -> Option<Announcements> {
        let (now, masters) = (self.now, &mut self.cut_nodes);
        if now > masters.failed_at + 2 * ROUNDS && self.rng.chance(100) {
            masters.failed_at = now;
            return None;
        }
        let expiry = now + nanos(LIFETIME);
        if written.leader.is_some() {
            masters.stored.leader = written.leader;
            masters.expiry[0] = expiry;
        }
        if written.follower.is_some() {
            masters.stored.follower = written.follower;
            masters.expiry[1] = expiry;
        }
        Some(Announcements {
            leader: masters.stored.leader.filter(|_| now < masters.expiry[0]),
            follower: masters.stored.follower.filter(|_| now < masters.expiry[1]),
        })
    }
}
