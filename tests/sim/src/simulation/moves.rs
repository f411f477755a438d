//! A person edits the masters while agents run. The operator lists the sets of masters by its real rules
//! (`cabloy_model::files::master_sets`), and each pod gets the new files at another time.

use std::collections::BTreeSet;
use std::mem;
use std::ops::Range;

use cabloy_model::files::agent_config::{Election, MasterSet};
use cabloy_model::files::master_sets::{PolledAgent, with_master_sets};
use cabloy_model::redis_client::{ClientEndpoint, HostPort, RedisClient};
use cabloy_model::reports::agent_status::{ElectionStatus, MasterStatus, NextMasters};
use cabloy_redlock::core::NodeId;
use cabloy_redlock::model::ModelNode;
use cabloy_redlock::node_sets::{Epoch, NodeList};
use cabloy_redlock::record::NEXT;
use cabloy_redlock::rule::Rule;

use crate::clock::{Clock, MS, Time};
use crate::invariants::{Invariant, Violation, broken};
use crate::profile::Plan;

use super::engine;
use super::liveness::part;
use super::{Due, Link, PodId, Server, Simulation, nanos};

/// Maximum time from the last fault until the newest masters have the ledger, in ttls.
const MOVES_WITHIN: Time = 30;

/// Number of leases without a leader after which an agent reports that the ledger cannot move (`agent/src/election.rs`).
const STUCK_LEASES: Time = 3;

/// Interval at which agents inspect the masters while several sets are listed (`agent/src/election.rs`).
const INSPECTION_INTERVAL: Time = 1000 * MS;

/// Maximum number of edits.
const MAX_EDITS: u32 = 6;

/// Masters in the resource and in the agents' files.
pub(crate) struct Masters {
    /// Masters in the resource.
    wanted: Vec<RedisClient>,
    /// Masters before the last edit.
    former: Vec<RedisClient>,
    /// Address of each node.
    addresses: Vec<RedisClient>,
    /// The election in the agents' files, and the version of the files.
    file: Election,
    version: u64,
    /// The set in which an agent led last.
    pub(crate) led: Epoch,

    edits: u32,
    /// Number of host names so far.
    hosts: u32,
    /// Pod whose files stay old, for example because it lacks a new password.
    behind: Option<PodId>,
}

/// The next step of a move.
#[derive(Debug)]
pub(crate) enum MoveStep {
    /// A person edits the masters.
    Edit,
    /// The operator polls the agents.
    Poll,
    /// The operator replaces this version of the files.
    Write(u64, Election),
    /// An agent inspects the masters.
    Inspect(PodId),
}

impl Masters {
    pub(crate) fn new(plan: &Plan) -> Self {
        let mut masters = Self {
            wanted: Vec::new(),
            former: Vec::new(),
            addresses: Vec::new(),
            file: Election {
                ttl_ms: 0,
                sets: Vec::new(),
                awaits_agents: false,
            },
            version: 0,
            led: 0,

            edits: 0,
            hosts: 0,
            behind: None,
        };
        masters.wanted = masters.new_hosts(plan.nodes);
        masters.addresses.clone_from(&masters.wanted);
        masters.file.sets = vec![MasterSet {
            epoch: 0,
            masters: masters.wanted.clone(),
        }];
        masters
    }

    /// Returns the sets in the agents' files.
    fn list(&self) -> NodeList {
        let sets = self.file.sets.iter();
        NodeList {
            sets: sets.map(|set| (set.epoch, set.masters.len())).collect(),
            awaits_agents: self.file.awaits_agents,
        }
    }

    fn new_hosts(&mut self, count: usize) -> Vec<RedisClient> {
        (0..count).map(|_| self.new_host("redis")).collect()
    }

    fn new_host(&mut self, name: &str) -> RedisClient {
        self.hosts += 1;
        RedisClient {
            endpoint: ClientEndpoint::from(HostPort {
                host: format!("{name}-{}", self.hosts),
                port: 6379,
            }),
            db: 0,
            username: None,
            password: None,
            key_prefix: None,
            tls: None,
        }
    }
}

fn is_mistyped(master: &RedisClient) -> bool {
    master.server().starts_with("typo")
}

impl Simulation {
    /// Returns the epoch and the nodes of a node's set.
    pub(crate) fn set_of(&self, node: NodeId) -> (Epoch, Range<NodeId>) {
        let found = self.sets.iter().find(|(_, set)| set.contains(&node));
        found.map_or((0, 0..0), |(epoch, set)| (*epoch, set.clone()))
    }

    /// Returns the number of nodes that form a majority of this node's set.
    pub(crate) fn majority(&self, node: NodeId) -> usize {
        self.set_of(node).1.len() / 2 + 1
    }

    /// Returns the nodes that have the ledger.
    pub(crate) fn ledger_set(&self) -> Range<NodeId> {
        self.sets[&self.masters.led].clone()
    }

    pub(crate) fn begin_moves(&mut self) {
        for pod in 0..self.pods.len() {
            self.plan_in(INSPECTION_INTERVAL, Due::Move(MoveStep::Inspect(pod)));
        }
        if self.rng.chance(300) {
            self.masters.behind = Some(self.rng.index(self.pods.len()));
        }
        let first = self.random_delay(2000);
        self.plan_in(first, Due::Move(MoveStep::Edit));
        self.plan_in(0, Due::Move(MoveStep::Poll));
    }

    pub(crate) fn move_step(&mut self, step: MoveStep) -> Result<(), Violation> {
        match step {
            MoveStep::Edit if self.calm || self.masters.edits == MAX_EDITS => {}
            MoveStep::Edit => {
                self.edit_masters();
                let next = self.random_delay(self.plan.edit_interval);
                self.plan_in(next, Due::Move(MoveStep::Edit));
            }
            MoveStep::Poll => {
                self.closed_for_existing_masters()?;
                self.poll();
                let next = self.random_delay(300);
                self.plan_in(next, Due::Move(MoveStep::Poll));
            }
            MoveStep::Write(version, election) => self.write_masters(version, election),
            MoveStep::Inspect(pod) => {
                self.plan_in(INSPECTION_INTERVAL, Due::Move(MoveStep::Inspect(pod)));
                if self.pods[pod].runs && self.pods[pod].alive && !self.pods[pod].stopped {
                    let now = self.pods[pod].clock.read(self.now);
                    let actions = self.pods[pod].election.inspect_all(now);
                    return self.execute(pod, actions);
                }
            }
        }
        Ok(())
    }

    /// Checks that no ledger is closed for a set with a mistyped host. No schedule would run until the next edit.
    fn closed_for_existing_masters(&self) -> Result<(), Violation> {
        let records = self
            .nodes
            .iter()
            .filter_map(|node| node.model.state().record(NEXT));
        for next in records.filter_map(|record| record.data.parse::<Epoch>().ok()) {
            if self.masters.addresses[self.sets[&next].clone()]
                .iter()
                .any(is_mistyped)
            {
                return broken(
                    Invariant::Moved,
                    format!("the ledger is closed for set {next}, which has a mistyped host"),
                );
            }
        }
        Ok(())
    }

    /// Names other masters in the resource.
    fn edit_masters(&mut self) {
        self.masters.edits += 1;
        let count = self.rng.one_of(&[1, 3]);
        let replaced = self.rng.index(self.masters.wanted.len());
        let mut masters = self.masters.wanted.clone();
        match self.rng.below(10) {
            0..4 => masters = self.masters.new_hosts(count),
            4..6 => masters[replaced] = self.masters.new_host("redis"),
            6..8 => masters.clone_from(&self.masters.former),
            8 => masters[replaced] = self.masters.new_host("typo"),
            _ if self.masters.behind.is_none() => {
                self.log_event(|| "all masters are gone for good".into());
                for node in 0..self.nodes.len() {
                    self.remove_node(node);
                }
                masters = self.masters.new_hosts(count);
            }
            _ => {}
        }
        if !masters.is_empty() {
            self.name_masters(masters);
        }
    }

    fn name_masters(&mut self, masters: Vec<RedisClient>) {
        let names: Vec<_> = masters.iter().map(RedisClient::server).collect();
        self.log_event(|| format!("somebody names the masters {}", names.join(", ")));
        self.masters.former = mem::replace(&mut self.masters.wanted, masters);
    }

    fn remove_node(&mut self, node: NodeId) {
        let server = &mut self.nodes[node];
        (server.down, server.gone, server.intact) = (true, true, false);
        for pod in 0..self.pods.len() {
            self.disconnect(pod, node);
        }
    }

    /// Polls the agents, and writes another list of masters if the operator's rules ask for it.
    fn poll(&mut self) {
        let agents: Vec<_> = (0..self.pods.len())
            .filter(|pod| self.pods[*pod].alive)
            .map(|pod| self.polled(pod))
            .collect();
        let now = engine::time(i128::from(self.now));
        let Masters { file, wanted, .. } = &self.masters;
        let mut next = with_master_sets(file, wanted, Some(file), &agents, now);
        if !self.rules.enforce(Rule::DropWhenLed) && next.sets.len() > 1 {
            next.sets.drain(..next.sets.len() - 1);
        }
        if !self.rules.enforce(Rule::GiveUpTogether) {
            next.awaits_agents = false;
        }
        if next != *file {
            let after = self.random_delay(50);
            let write = MoveStep::Write(self.masters.version, next);
            self.plan_in(after, Due::Move(write));
        }
    }

    /// Returns what the agent reports, as `agent/src/runs/state.rs` does.
    fn polled(&self, id: PodId) -> PolledAgent {
        let pod = &self.pods[id];
        let election = &pod.election;
        let answered = pod.runs && !pod.stopped;
        let is_stuck = |since: Time| self.now - since > STUCK_LEASES * nanos(pod.timing.ttl);
        let reachable = |node: NodeId| MasterStatus {
            reachable: self.links[id][node].up,
            ..MasterStatus::default()
        };
        let status = ElectionStatus {
            leading: pod.token.is_some(),
            epoch: election.current(),
            next: election.next().map(|epoch| NextMasters {
                epoch,
                masters: self.sets[&epoch].clone().map(reachable).collect(),
                stuck: pod.stuck.is_some_and(is_stuck),
            }),
            awaits_agents: election.list().awaits_agents,
            ..ElectionStatus::default()
        };
        PolledAgent {
            awaited: true,
            answered,
            election: answered.then_some(status),
        }
    }

    /// Writes the files of the agents, unless they have changed since the operator read them.
    fn write_masters(&mut self, read: u64, election: Election) {
        if read != self.masters.version && self.rules.enforce(Rule::ReplaceOnlyRead) {
            return;
        }
        for set in &election.sets {
            if !self.sets.contains_key(&set.epoch) {
                self.open_set(set);
            }
        }
        let awaits_agents = election.awaits_agents;
        let before = mem::replace(&mut self.masters.file, election);
        self.masters.version += 1;
        let list = self.masters.list();
        self.log_event(|| format!("the operator lists {list:?}"));
        if before.awaits_agents && !awaits_agents && self.leader().is_none() {
            // The newest set starts with what it has. The rest of the ledger is lost.
            let newest = self.sets.values().next_back().cloned().unwrap_or_default();
            let clocks = newest.clone().map(|node| self.shows(node).as_nanos());
            self.oracle
                .give_up_masters(clocks.max().unwrap_or_default() / 1_000_000);
            let models: Vec<_> = self.nodes[newest].iter().map(|node| &node.model).collect();
            self.oracle.lose(false, &models);
            self.run_oracle.lose();
        }
        for pod in 0..self.pods.len() {
            if self.masters.behind != Some(pod) {
                self.send_masters(pod);
            }
        }
    }

    fn send_masters(&mut self, pod: PodId) {
        let version = self.masters.version;
        let list = self.masters.list();
        let after = self.random_delay(500);
        self.plan_in(after, Due::Masters { pod, version, list });
    }

    /// Starts the servers of a new set.
    fn open_set(&mut self, set: &MasterSet) {
        let first = self.nodes.len();
        let shown = self.shows(self.ledger_set().start).as_nanos();
        // Ticks depend on the time of day, and so do tokens after a loss. Otherwise the clocks of new servers may be
        // behind. The ledger is never given up while a pod has old files.
        let late = if self.with_engine || self.masters.behind.is_none() {
            0
        } else {
            self.rng.below(20 * nanos(self.plan.ttl))
        };
        let shown = i128::from(shown.saturating_sub(late));
        let ahead = i64::try_from(shown - i128::from(self.now)).unwrap_or_default();
        for address in &set.masters {
            let id = self.nodes.len();
            let mut rate = self.rate();
            if self.calm {
                rate = rate.clamp(-4500, 4500);
            }
            let mut clock = Clock::new(0, 0);
            clock.jump(self.now, ahead);
            clock.set_rate(self.now, rate);
            let mut model = ModelNode::new(&format!("n{id}"), self.rules);
            let mut intact = false;
            let known = self
                .masters
                .addresses
                .iter()
                .rposition(|candidate| candidate == address);
            if let Some(known) = known.filter(|_| !self.rules.enforce(Rule::OwnKeys)) {
                (model, intact) = (self.nodes[known].model.clone(), self.nodes[known].intact);
            }
            self.nodes.push(Server::new(model, clock, intact));
            self.masters.addresses.push(address.clone());
            for (pod, links) in self.pods.iter_mut().zip(&mut self.links) {
                pod.add_node();
                links.push(Link::default());
            }
            if is_mistyped(address) {
                self.remove_node(id);
            }
        }
        self.sets.insert(set.epoch, first..self.nodes.len());
    }

    /// Delivers a list of masters to a pod.
    pub(crate) fn masters_arrive(
        &mut self,
        pod: PodId,
        version: u64,
        list: &NodeList,
    ) -> Result<(), Violation> {
        if self.pods[pod].masters.0 >= version {
            return Ok(());
        }
        self.pods[pod].masters = (version, list.clone());
        if !self.pods[pod].alive {
            return Ok(());
        }
        let now = self.pods[pod].clock.read(self.now);
        let election = &mut self.pods[pod].election;
        let before: BTreeSet<_> = election.list().sets.keys().copied().collect();
        if election.list() == list {
            return Ok(());
        }
        let listed = |epoch: &Epoch| list.sets.contains_key(epoch);
        let gone = before
            .iter()
            .copied()
            .filter(|epoch| !listed(epoch))
            .collect();
        let rest = election.close(now, &gone);
        let actions = election.set_list(now, list.clone());
        self.log_event(|| format!("a{pod} reads {list:?}"));
        self.execute(pod, rest)?;
        for epoch in list.sets.keys().filter(|epoch| !before.contains(epoch)) {
            for node in self.sets[epoch].clone() {
                self.links[pod][node].up = false;
                let after = self.random_delay(10);
                self.plan_in(after, Due::Heal { pod, node });
            }
        }
        self.execute(pod, actions)
    }

    /// Checks that the newest masters get the ledger after the last fault. The last edit names masters that exist.
    pub(crate) fn moves_end(&mut self) -> Result<(), Violation> {
        if !self.plan.moves {
            return Ok(());
        }
        let is_gone = |master: &RedisClient| {
            let mut nodes = self.nodes.iter().zip(&self.masters.addresses);
            is_mistyped(master) || nodes.any(|(node, address)| node.gone && address == master)
        };
        if self.masters.wanted.iter().any(is_gone) {
            let masters = self.masters.new_hosts(3);
            self.name_masters(masters);
        }
        let since = self.now;
        let ttl = nanos(self.longest_ttl);
        let has_moved = |world: &Self| {
            let Masters {
                file, wanted, led, ..
            } = &world.masters;
            let listed =
                matches!(&file.sets[..], [set] if set.epoch == *led && set.masters == *wanted);
            listed && !file.awaits_agents && world.leader().is_some()
        };
        let is_alone = |id| {
            !self
                .pods
                .iter()
                .enumerate()
                .any(|(other_id, pod)| pod.alive && other_id != id)
        };
        if self.masters.behind.is_some_and(is_alone) {
            self.catch_up();
        }
        self.until(MOVES_WITHIN * ttl, |world| {
            has_moved(world) || world.masters.file.awaits_agents
        })?;
        // The operator gives up the former masters only when all pods have the new files. And only a leader moves the
        // ledger, but a pod whose startup task has failed does not lead.
        if self.masters.file.awaits_agents || !self.has_candidate_with_new_files() {
            self.catch_up();
        }
        self.until(MOVES_WITHIN * ttl, has_moved)?;
        if !has_moved(self) {
            let what = format!("the ledger has not moved {MOVES_WITHIN} ttls after all was well");
            return broken(Invariant::Moved, what);
        }
        self.outcome.stats.moved = part(self.now - since, ttl);
        self.catch_up();
        self.until(2 * ttl, |_| false)
    }

    fn has_candidate_with_new_files(&self) -> bool {
        self.pods.iter().enumerate().any(|(id, pod)| {
            pod.alive && pod.candidacy.is_candidate() && self.masters.behind != Some(id)
        })
    }

    /// Delivers the files to the pod that was behind.
    fn catch_up(&mut self) {
        if let Some(pod) = self.masters.behind.take() {
            self.send_masters(pod);
        }
    }
}
