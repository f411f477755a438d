//! An agent: its core, and the behaviour of its driver.

use std::collections::BTreeMap;
use std::sync::Arc;

use cabloy_redlock::clock::Instant;
use cabloy_redlock::core::{Action, CallId, Config, ElectionUpdate, Event, NodeId, OpId, Timer};
use cabloy_redlock::message::Request;
use cabloy_redlock::node_sets::{Actions, Epoch, NodeList, NodeSets};
use cabloy_redlock::record::Record;
use cabloy_redlock::rule::Rules;
use cabloy_redlock::{AgentId, Candidacy, ErrorKind, Timing};

use crate::clock::{Clock, Time};
use crate::invariants::{Invariant, Violation, broken};
use crate::profile::Clocks;
use crate::simulation::open_requests::OpenRequest;
use crate::simulation::{Check, Due, PodId, Simulation};

#[expect(clippy::struct_excessive_bools, reason = "each is a state of its own")]
pub(crate) struct Pod {
    pub(crate) election: NodeSets,
    /// Newest list of masters in its files, with the version of the files.
    pub(crate) masters: (u64, NodeList),
    /// Time since which the ledger cannot move.
    pub(crate) stuck: Option<Time>,
    /// `CLOCK_BOOTTIME` of its machine.
    pub(crate) clock: Clock,
    /// Number of the process in this pod.
    pub(crate) process: u32,
    pub(crate) alive: bool,
    /// The process has started.
    pub(crate) runs: bool,
    /// The process is paused, alone or with its machine.
    pub(crate) stopped: bool,
    /// Time at which its machine last resumed.
    pub(crate) resumed: Time,
    /// Events that arrive during a pause.
    pub(crate) backlog: Vec<Due>,
    timers: BTreeMap<(Epoch, Timer), (Instant, u64)>,
    set: u64,
    /// Commands in flight, and their timeouts.
    open: BTreeMap<CallId, (NodeId, Instant)>,
    /// Newest call that each node has answered.
    newest: Vec<CallId>,
    /// Nodes with an error of a clock, on their side or the agent's, that no reply has shown yet.
    pub(crate) tainted: Vec<bool>,
    /// End of its right to claim, by its own clock.
    pub(crate) claim_until: Option<Instant>,
    /// It knows of an earlier election, at least from the operator.
    pub(crate) knows: bool,
    /// Nodes whose last reply showed that they were intact, and that have lost no data since.
    pub(crate) has_reached: Vec<bool>,
    pub(crate) token: Option<u64>,
    pub(crate) candidacy: Candidacy,
    /// It drains, and must not lead.
    pub(crate) drains: bool,
    pub(crate) timing: Timing,
    pub(crate) records: BTreeMap<String, Arc<Record>>,
    pub(crate) open_requests: BTreeMap<OpId, OpenRequest>,
    /// Number of recorded results when it began to read.
    must_know: usize,
    /// Number of losses by a majority when it began to read.
    losses: u64,
    /// Newest leading token when it began to read.
    newest_token: u64,
    /// Number of commands sent to each node.
    pub(crate) sent: Vec<u64>,
}

impl Pod {
    pub(crate) fn new(
        id: PodId,
        clock: Clock,
        timing: Timing,
        nodes: usize,
        min_token: u64,
        rules: Rules,
    ) -> Self {
        let masters = NodeList {
            sets: BTreeMap::from([(0, nodes)]),
            awaits_agents: false,
        };
        Self {
            election: election(id, 0, timing, &masters, min_token, rules),
            masters: (0, masters),
            stuck: None,
            clock,
            process: 0,
            alive: true,
            runs: false,
            stopped: false,
            resumed: 0,
            backlog: Vec::new(),
            timers: BTreeMap::new(),
            set: 0,
            open: BTreeMap::new(),
            newest: vec![0; nodes],
            tainted: vec![false; nodes],
            claim_until: None,
            knows: min_token > 0,
            has_reached: vec![false; nodes],
            token: None,
            candidacy: Candidacy::Candidate,
            drains: false,
            timing,
            records: BTreeMap::new(),
            open_requests: BTreeMap::new(),
            must_know: 0,
            losses: 0,
            newest_token: 0,
            sent: vec![0; nodes],
        }
    }

    /// Replaces the agent's process with a new one.
    pub(crate) fn replace(&mut self, id: PodId, min_token: u64, rules: Rules) {
        let nodes = self.sent.len();
        let process = self.process + 1;
        let fresh = Self::new(id, self.clock, self.timing, nodes, min_token, rules);
        // Files also arrive while the old process is paused.
        let arrived = self.backlog.drain(..).filter_map(|due| match due {
            Due::Masters { version, list, .. } => Some((version, list)),
            _ => None,
        });
        let masters = arrived.fold(self.masters.clone(), |newest, next| {
            if next.0 > newest.0 { next } else { newest }
        });
        *self = Self {
            election: election(id, process, self.timing, &masters.1, min_token, rules),
            masters,
            process,
            ..fresh
        };
    }

    pub(crate) fn add_node(&mut self) {
        self.newest.push(0);
        self.tainted.push(false);
        self.has_reached.push(false);
        self.sent.push(0);
    }

    /// Returns whether it may claim, by its own clock.
    pub(crate) fn may_claim(&self, now: Time) -> bool {
        self.alive
            && self
                .claim_until
                .is_some_and(|until| until > self.clock.read(now))
    }

    pub(crate) fn is_tainted(&self) -> bool {
        self.tainted.contains(&true)
    }
}

fn election(
    id: PodId,
    process: u32,
    timing: Timing,
    masters: &NodeList,
    min_token: u64,
    rules: Rules,
) -> NodeSets {
    let agent = AgentId {
        pod: format!("a{id}"),
        uid: "u".into(),
        process: format!("a{id}.{process}"),
    };
    let mut election = NodeSets::new(Config {
        agent,
        nodes: 0,
        timing,
        min_token,
        rules,
    });
    // The agent is no candidate yet, so no action is necessary.
    _ = election.set_list(Instant::default(), masters.clone());
    election
}

/// Returns a number for a call that no other set uses. Each set counts its calls from 1.
fn global_call(first: NodeId, call: CallId) -> CallId {
    ((first as u64) << 32) + call
}

impl Simulation {
    /// Returns the set that an event belongs to, and changes the event to the set's own numbers.
    fn localize(&self, event: &mut Event) -> Option<Epoch> {
        let node = match event {
            Event::NodeConnected { node, .. }
            | Event::Message { node, .. }
            | Event::NodeDisconnected(node)
            | Event::Subscribed(node) => node,
            Event::Reply { call, .. } => {
                let first = usize::try_from(*call >> 32).unwrap_or_default();
                *call &= u64::from(u32::MAX);
                return Some(self.set_of(first).0);
            }
            _ => return None,
        };
        let (epoch, set) = self.set_of(*node);
        *node -= set.start;
        Some(epoch)
    }

    pub(crate) fn start(&mut self, id: PodId) -> Result<(), Violation> {
        if !self.pods[id].alive {
            return Ok(());
        }
        if self.pods[id].stopped {
            self.plan_in(1_000_000, Due::Start(id));
            return Ok(());
        }
        self.log_event(|| format!("a{id} starts"));
        self.pods[id].runs = true;
        for node in 0..self.nodes.len() {
            let whole = !self.nodes[node].down;
            self.links[id][node].up = whole;
            if whole {
                self.step(
                    id,
                    Event::NodeConnected {
                        node,
                        durable: self.is_durable(),
                        hides_restarts: self.nodes[node].model.hides_run_id,
                    },
                )?;
                self.step(id, Event::Subscribed(node))?;
            }
        }
        if self.with_engine {
            self.hosts[id].started = true;
            self.pods[id].candidacy = Candidacy::Withdrawn;
            self.gate_step(id)?;
            self.look_back(id)?;
        }
        let candidacy = self.pods[id].candidacy;
        self.step(id, Event::SetCandidacy(candidacy))
    }

    /// Delivers an event to a running agent.
    #[expect(clippy::too_many_lines, reason = "one arm for each kind of event")]
    pub(crate) fn reach(&mut self, due: Due) -> Result<(), Violation> {
        match due {
            Due::Reply {
                pod,
                process,
                call,
                node,
                reply,
                written,
            } => {
                let link = self.links[pod][node];
                let known =
                    self.is_process(pod, process) && self.pods[pod].open.contains_key(&call);
                if !known || link.replies_lost_until > self.now {
                    return Ok(());
                }
                let agent = &mut self.pods[pod];
                agent.open.remove(&call);
                if call > agent.newest[node] {
                    agent.newest[node] = call;
                    agent.has_reached[node] = reply.intact
                        && reply.incarnation.run == self.nodes[node].model.incarnation().run;
                    if written >= self.nodes[node].jumped && written >= agent.resumed {
                        agent.tainted[node] = false;
                    }
                }
                self.step(
                    pod,
                    Event::Reply {
                        call,
                        result: Ok(*reply),
                    },
                )
            }
            Due::Failure {
                pod,
                process,
                call,
                error,
            } => {
                let Some((_, at)) = self.pods[pod]
                    .open
                    .get(&call)
                    .copied()
                    .filter(|_| self.is_process(pod, process))
                else {
                    return Ok(());
                };
                let agent = &mut self.pods[pod];
                if error == ErrorKind::Timeout && agent.clock.read(self.now) < at {
                    // Its clock stood still in the meantime.
                    let when = agent.clock.when(at);
                    self.plan_at(
                        when,
                        Due::Failure {
                            pod,
                            process,
                            call,
                            error,
                        },
                    );
                    return Ok(());
                }
                agent.open.remove(&call);
                self.step(
                    pod,
                    Event::Reply {
                        call,
                        result: Err(error),
                    },
                )
            }
            Due::Message {
                pod,
                process,
                node,
                message,
            } => {
                if !self.is_process(pod, process) || !self.links[pod][node].up {
                    return Ok(());
                }
                self.step(pod, Event::Message { node, message })
            }
            Due::Timer {
                pod,
                process,
                epoch,
                timer,
                set,
            } => {
                let Some((at, _)) = self.pods[pod]
                    .timers
                    .get(&(epoch, timer))
                    .copied()
                    .filter(|timer| timer.1 == set)
                else {
                    return Ok(());
                };
                if !self.is_process(pod, process) {
                    return Ok(());
                }
                let agent = &mut self.pods[pod];
                if agent.clock.read(self.now) < at {
                    let when = agent.clock.when(at);
                    self.plan_at(
                        when,
                        Due::Timer {
                            pod,
                            process,
                            epoch,
                            timer,
                            set,
                        },
                    );
                    return Ok(());
                }
                agent.timers.remove(&(epoch, timer));
                self.step_in(pod, Some(epoch), Event::Timer(timer))
            }
            Due::Event {
                pod,
                process,
                event,
            } => {
                if self.is_process(pod, process) {
                    self.step(pod, event)
                } else {
                    Ok(())
                }
            }
            Due::Masters { pod, version, list } => self.masters_arrive(pod, version, &list),
            Due::Engine(due) => self.process_engine_event(due),
            _ => Ok(()),
        }
    }

    fn is_process(&self, pod: PodId, process: u32) -> bool {
        self.pods[pod].alive && self.pods[pod].process == process
    }

    /// Resumes an agent. It then receives the events of the pause, in order or shuffled.
    pub(crate) fn resume(&mut self, id: PodId) -> Result<(), Violation> {
        let agent = &mut self.pods[id];
        if !agent.stopped {
            return Ok(());
        }
        agent.stopped = false;
        if agent.clock.is_stopped() {
            agent.clock.go_on(self.now);
            agent.resumed = self.now;
        }
        let backlog = std::mem::take(&mut agent.backlog);
        // Events about connections always keep their order.
        let (connections, mut backlog): (Vec<_>, Vec<_>) = backlog
            .into_iter()
            .partition(|due| matches!(due, Due::Event { .. } | Due::Engine(_)));
        self.log_event(|| format!("a{id} resumes"));
        if self.rng.chance(300) {
            for last in (1..backlog.len()).rev() {
                let other = self.rng.index(last + 1);
                backlog.swap(last, other);
            }
        }
        if self.with_engine {
            self.read_files(id)?;
        }
        connections
            .into_iter()
            .chain(backlog)
            .try_for_each(|due| self.reach(due))
    }

    /// Passes an event to the election, and executes its actions.
    pub(crate) fn step(&mut self, id: PodId, mut event: Event) -> Result<(), Violation> {
        let epoch = self.localize(&mut event);
        self.step_in(id, epoch, event)
    }

    /// Passes an event of this set, or of no specific set.
    fn step_in(&mut self, id: PodId, epoch: Option<Epoch>, event: Event) -> Result<(), Violation> {
        self.outcome.stats.steps += 1;
        let pod = &mut self.pods[id];
        pod.knows |= matches!(event, Event::TokenSeen(_));
        let now = pod.clock.read(self.now);
        let actions = match epoch {
            Some(epoch) => pod.election.step(now, epoch, event),
            None => pod.election.request(now, event),
        };
        self.execute(id, actions)
    }

    pub(crate) fn execute(&mut self, id: PodId, actions: Actions) -> Result<(), Violation> {
        let now = self.pods[id].clock.read(self.now);
        if self.with_engine {
            self.set_time(id);
        }
        let since = self.pods[id].stuck.unwrap_or(self.now);
        self.pods[id].stuck = self.pods[id].election.is_stuck().then_some(since);
        actions
            .into_iter()
            .try_for_each(|(epoch, action)| self.carry_out(id, now, epoch, action))
    }

    fn carry_out(
        &mut self,
        id: PodId,
        now: Instant,
        epoch: Epoch,
        action: Action,
    ) -> Result<(), Violation> {
        let first = self.sets[&epoch].start;
        let pod = &mut self.pods[id];
        let process = pod.process;
        match action {
            Action::Send {
                call,
                node,
                request,
                timeout,
            } => {
                let call = global_call(first, call);
                let node = first + node;
                let current = pod.election.current() == epoch;
                if matches!(request, Request::Read { .. }) && pod.token.is_none() && current {
                    (pod.must_know, pod.losses) = (self.oracle.recorded(), self.oracle.losses);
                    pod.newest_token = self.oracle.newest_token();
                }
                pod.sent[node] += 1;
                let at = now + timeout;
                pod.open.insert(call, (node, at));
                let when = pod.clock.when(at);
                self.plan_at(
                    when,
                    Due::Failure {
                        pod: id,
                        process,
                        call,
                        error: ErrorKind::Timeout,
                    },
                );
                self.send(id, call, node, request);
            }
            Action::SetTimer { timer, at, jitter } => {
                let part = u32::try_from(self.rng.below(1000)).unwrap_or_default();
                let at = (at + jitter * part / 1000).max(now);
                pod.set += 1;
                let set = pod.set;
                pod.timers.insert((epoch, timer), (at, set));
                let when = pod.clock.when(at).max(self.now);
                self.plan_at(
                    when,
                    Due::Timer {
                        pod: id,
                        process,
                        epoch,
                        timer,
                        set,
                    },
                );
            }
            Action::Notify(update) => return self.handle_election_update(id, update),
            // The election itself sent these requests, to move the ledger.
            Action::ReportPut { op: 0, .. } | Action::ReportRead { op: 0, .. } => {}
            Action::ReportPut { op, results } => return self.put_decided(id, op, results),
            Action::ReportFinish { op, result } => return self.finish_decided(id, op, result),
            Action::ReportRead { op, result } => return self.read_decided(id, op, result),
            Action::ReportDelete { op, result } => {
                self.log_event(|| format!("a{id} delete {op}: {result:?}"));
                self.pods[id].open_requests.remove(&op);
            }
        }
        Ok(())
    }

    fn handle_election_update(
        &mut self,
        id: PodId,
        update: ElectionUpdate,
    ) -> Result<(), Violation> {
        let pod = &mut self.pods[id];
        match update {
            ElectionUpdate::Leading {
                token,
                claim_until,
                records,
            } => {
                pod.claim_until = Some(claim_until);
                pod.token = Some(token);
                pod.records = records.clone();
                let before = (pod.must_know, pod.losses, pod.newest_token);
                let led = std::mem::replace(&mut self.masters.led, pod.election.current());
                self.outcome.stats.moves += u64::from(led != self.masters.led);
                let left = claim_until.since(pod.clock.read(self.now));
                self.log_event(|| format!("a{id} LEADS with {token}, for {left:?}"));
                // The operator's copy of the token is several elections old. Only the first election is known to all at
                // once.
                if self.mirror == 0 {
                    for pod in 0..self.pods.len() {
                        let process = self.pods[pod].process;
                        self.plan_in(
                            1000,
                            Due::Event {
                                pod,
                                process,
                                event: Event::TokenSeen(1),
                            },
                        );
                    }
                }
                if self.mirror == 0 || self.rng.chance(300) {
                    self.mirror = self.mirror.max(self.oracle.newest_token().max(1));
                }
                let in_order = self.plan.clocks == Clocks::Kept;
                self.oracle.leads(token, in_order, before, &records)?;
                if self.with_engine {
                    self.engine_leads(id, token);
                } else {
                    self.oracle.readings_are_known(token)?;
                }
                self.one_leads(id, token)
            }
            // While the leader moves the ledger, it keeps its lock but no longer leads.
            ElectionUpdate::Outbid { .. } => Ok(()),
            ElectionUpdate::LeaseExtended { .. } if pod.token.is_none() => Ok(()),
            ElectionUpdate::LeaseExtended { claim_until } => {
                pod.claim_until = Some(claim_until);
                let left = claim_until.since(pod.clock.read(self.now));
                self.log_event(|| format!("a{id} leads for {left:?}"));
                match self.pods[id].token {
                    Some(token) => self.one_leads(id, token),
                    None => Ok(()),
                }
            }
            ElectionUpdate::Following { leader } => {
                let has_leader = leader.is_some();
                pod.claim_until = None;
                let has_led = pod.token.take().is_some();
                self.log_event(|| match leader {
                    Some(leader) => format!("a{id} follows {leader}"),
                    None => format!("a{id} follows nobody"),
                });
                if self.with_engine {
                    self.copy_term(id, has_led, has_leader);
                    self.engine_follows(id);
                }
                Ok(())
            }
            ElectionUpdate::RecordsChanged(records) => {
                pod.records.extend(
                    records
                        .into_iter()
                        .map(|record| (record.id.clone(), record)),
                );
                Ok(())
            }
            ElectionUpdate::RecordsDeleted(ids) => {
                for id in &*ids {
                    pod.records.remove(id);
                }
                Ok(())
            }
            ElectionUpdate::StateLost { min_token, .. } => {
                self.log_event(|| {
                    format!("a{id} reports lost state; tokens are above {min_token}")
                });
                self.oracle.loss_reported();
                Ok(())
            }
        }
    }

    /// Checks I1: while clocks keep pace, no other agent or client believes in a lease, and the locks outlast the
    /// lease.
    fn one_leads(&mut self, id: PodId, token: u64) -> Result<(), Violation> {
        if self.plan.clocks == Clocks::Loose || !self.pods[id].may_claim(self.now) {
            return Ok(());
        }
        let pod = &self.pods[id];
        if self.plan.clocks == Clocks::Kept && self.check == Check::All {
            let lease = pod.claim_until.unwrap_or_default() + pod.timing.margin();
            let lease = pod.clock.when(lease);
            let set = self.sets[&pod.election.current()].clone();
            if self
                .locks
                .majority_until(token, set)
                .is_some_and(|locks| locks < lease)
            {
                return broken(
                    Invariant::LeaseWithinLocks,
                    format!("the lease of a{id} ends after its locks"),
                );
            }
        }
        if pod.is_tainted() {
            return Ok(());
        }
        for (other, agent) in self.pods.iter().enumerate() {
            if other != id && agent.may_claim(self.now) && !agent.is_tainted() {
                return broken(
                    Invariant::OneLeader,
                    format!("a{id} and a{other} both lead"),
                );
            }
        }
        if let Some(client) = self
            .other_clients
            .iter()
            .find(|client| client.may_claim(self.now))
        {
            return broken(
                Invariant::OneLeader,
                format!("a{id} leads and {} holds the lock", client.name),
            );
        }
        Ok(())
    }
}
