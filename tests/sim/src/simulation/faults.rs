//! Injects faults as the profile says.

use cabloy_redlock::clock::Instant;
use cabloy_redlock::core::{Event, NodeId};
use cabloy_redlock::message::Request;
use cabloy_redlock::model::NodeState;
use cabloy_redlock::{Candidacy, Timing};
use std::time::Duration;

use crate::clock::Time;
use crate::invariants::Violation;
use crate::profile::{DataLoss, FAULTS, Fault, FullNodes};
use crate::simulation::{Due, PodId, Simulation, nanos};

/// Returns whether the first write of the request's script needs memory. A seed deletes first.
pub(super) fn needs_memory(request: &Request) -> bool {
    matches!(
        request,
        Request::Grant { .. }
            | Request::Put { .. }
            | Request::Finish { .. }
            | Request::PrepareSeed { .. }
            | Request::Offer { .. }
    )
}

impl Simulation {
    pub(super) fn refuses_for_lack_of_memory(&self, node: NodeId, request: &Request) -> bool {
        self.full_nodes == Some(FullNodes::RefuseAll)
            && self.nodes[node].full
            && needs_memory(request)
    }

    /// Injects the next random fault.
    pub(crate) fn inject_random_fault(&mut self) -> Result<(), Violation> {
        if self.calm {
            return Ok(());
        }
        let next = self.random_delay(self.plan.fault_interval);
        self.plan_in(next, Due::Fault);
        let Some(kind) = self.rng.weighted(&self.plan.weights) else {
            return Ok(());
        };
        let pod = self.rng.index(self.pods.len());
        let node = self.rng.index(self.nodes.len());
        if self.inject(FAULTS[kind], pod, node)? {
            self.outcome.stats.faults[kind] += 1;
        }
        Ok(())
    }

    /// Injects a fault. Returns `false` if it is impossible now.
    pub(crate) fn inject(
        &mut self,
        fault: Fault,
        pod: PodId,
        node: NodeId,
    ) -> Result<bool, Violation> {
        let ttl = nanos(self.plan.ttl);
        let while_ = self.random_delay(800);
        match fault {
            Fault::Cut => self.cut(pod, node, while_, true, true),
            Fault::CutOneWay => {
                let to_node = self.rng.chance(500);
                self.cut(pod, node, while_, to_node, !to_node);
            }
            Fault::Isolate => self.isolate(node, while_),
            Fault::RestartKept | Fault::RestartEmpty | Fault::RestartOld | Fault::Promote => {
                return Ok(self.restart(node, fault));
            }
            Fault::Flush => {
                // Two losses under one run id look like one to an agent that did not reach the node in between. It then
                // starts no second quarantine. That matters only if more than a minority lose their data.
                let has_reached = self
                    .pods
                    .iter()
                    .all(|pod| !pod.alive || pod.has_reached[node]);
                if !self.may_forget(node) || (self.plan.data_loss == DataLoss::Any && !has_reached)
                {
                    return Ok(false);
                }
                self.log_event(|| format!("n{node} FLUSHED"));
                self.nodes[node].model.flush();
                self.data_lost(node);
            }
            Fault::Stall => {
                self.log_event(|| format!("n{node} stalls"));
                self.nodes[node].stalled = self.now + while_;
            }
            Fault::Jump => {
                // An agent cannot notice two jumps that cancel each other between two replies.
                if self.pods.iter().any(|pod| pod.tainted[node]) {
                    return Ok(false);
                }
                let far = i64::try_from(self.rng.between(ttl, 3 * ttl)).unwrap_or_default();
                let by = if self.rng.chance(700) { far } else { -far };
                self.jump(node, by);
            }
            Fault::Expire => {
                self.log_event(|| format!("the lock of n{node} is gone"));
                self.nodes[node].model.expire();
            }
            Fault::Reconnect => {
                if self.nodes[node].down {
                    return Ok(false);
                }
                let after = self.random_delay(20);
                self.reconnect(pod, node, after);
            }
            Fault::Fill => {
                let full = self.rng.chance(800);
                self.log_event(|| format!("n{node} is full: {full}"));
                self.nodes[node].full = full;
            }
            Fault::OtherClient => self.start_other_client(),
            Fault::Storm => {
                self.log_event(|| "most messages are lost".into());
                self.storm = self.now + while_;
                self.plan_in(while_, Due::Nothing);
            }
            _ => return self.inject_agent(fault, pod),
        }
        Ok(true)
    }

    /// Injects a fault of an agent.
    fn inject_agent(&mut self, fault: Fault, pod: PodId) -> Result<bool, Violation> {
        let ttl = nanos(self.plan.ttl);
        let alive = self.pods[pod].alive;
        match fault {
            Fault::PauseProcess | Fault::PauseMachine => {
                let machine = fault == Fault::PauseMachine;
                if !alive || self.pods[pod].stopped || (machine && self.pods[pod].is_tainted()) {
                    return Ok(false);
                }
                if machine {
                    let agent = &mut self.pods[pod];
                    agent.clock.stop(self.now);
                    agent.tainted.fill(true);
                }
                let span = if machine {
                    self.rng.between(ttl, 3 * ttl)
                } else {
                    self.random_delay(1000)
                };
                self.pause_process(pod, span);
            }
            Fault::RestartAgent => {
                if !alive {
                    return Ok(false);
                }
                let after = self.random_delay(300);
                self.restart_agent(pod, after);
            }
            Fault::KillAgent => {
                if !alive || self.pods.iter().filter(|pod| pod.alive).count() < 3 {
                    return Ok(false);
                }
                self.log_event(|| format!("a{pod} is killed for good"));
                self.pods[pod].alive = false;
            }
            Fault::Candidacy => {
                if !alive || self.pods[pod].stopped {
                    return Ok(false);
                }
                return if self.pods[pod].drains {
                    self.end_drain(pod).map(|()| true)
                } else {
                    self.withdraw(pod).map(|()| true)
                };
            }
            Fault::NeedLease => {
                let candidacy = match self.pods[pod].candidacy {
                    Candidacy::Candidate | Candidacy::Reserve => Candidacy::NeedsLease,
                    Candidacy::NeedsLease => Candidacy::Candidate,
                    Candidacy::Withdrawn => return Ok(false),
                };
                if !alive || self.pods[pod].stopped {
                    return Ok(false);
                }
                return self.set_candidacy(pod, candidacy).map(|()| true);
            }
            Fault::SetTiming => {
                if !alive || self.pods[pod].stopped {
                    return Ok(false);
                }
                let ttl = self.plan.ttl * self.rng.one_of(&[1, 2, 4]) / 2;
                self.log_event(|| format!("a{pod} has a ttl of {ttl:?}"));
                return self.set_timing(pod, Timing { ttl }).map(|()| true);
            }
            Fault::RaiseToken => {
                if !alive || self.pods[pod].stopped {
                    return Ok(false);
                }
                let token = self.oracle.newest_token() + self.rng.between(0, 3);
                self.log_event(|| format!("a{pod} hears of token {token}"));
                self.step(pod, Event::TokenSeen(token))?;
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Kills an agent's process, and starts a new one in its pod after a delay.
    pub(crate) fn restart_agent(&mut self, pod: PodId, after: Time) {
        self.log_event(|| format!("a{pod} is killed, and started again"));
        let mirror = self.mirror;
        let rules = self.rules;
        self.pods[pod].clock.go_on_if_stopped(self.now);
        self.pods[pod].replace(pod, mirror, rules);
        if self.with_engine {
            self.restart_agent_process(pod);
        }
        self.plan_in(after, Due::Start(pod));
    }

    /// Pauses an agent's process. If its clock is stopped, the whole machine is paused.
    pub(crate) fn pause_process(&mut self, pod: PodId, span: Time) {
        let machine = self.pods[pod].clock.is_stopped();
        self.log_event(|| {
            format!(
                "a{pod} is paused{}",
                if machine { ", with its clock" } else { "" }
            )
        });
        self.pods[pod].stopped = true;
        self.plan_in(span, Due::Resume(pod));
    }

    pub(crate) fn set_candidacy(
        &mut self,
        pod: PodId,
        candidacy: Candidacy,
    ) -> Result<(), Violation> {
        self.log_event(|| format!("a{pod} is {candidacy:?}"));
        self.pods[pod].candidacy = candidacy;
        self.step(pod, Event::SetCandidacy(candidacy))
    }

    /// Makes an agent resign, as a drain does.
    pub(crate) fn withdraw(&mut self, pod: PodId) -> Result<(), Violation> {
        self.pods[pod].drains = true;
        self.set_candidacy(pod, Candidacy::Withdrawn)
    }

    /// Ends a drain. The agent becomes a candidate again if its gate allows it.
    pub(crate) fn end_drain(&mut self, pod: PodId) -> Result<(), Violation> {
        self.pods[pod].drains = false;
        if self.with_engine {
            self.follow_gate(pod)
        } else {
            self.set_candidacy(pod, Candidacy::Candidate)
        }
    }

    pub(crate) fn set_timing(&mut self, pod: PodId, timing: Timing) -> Result<(), Violation> {
        self.longest_ttl = self.longest_ttl.max(timing.ttl);
        self.pods[pod].timing = timing;
        self.step(pod, Event::SetTiming(timing))
    }

    /// Loses all messages between an agent and a node for a while. Sometimes the agent's driver notices.
    pub(crate) fn cut(
        &mut self,
        pod: PodId,
        node: NodeId,
        span: Time,
        to_node: bool,
        to_agent: bool,
    ) {
        self.log_event(|| {
            let way = if to_node && to_agent {
                "--"
            } else if to_node {
                "->"
            } else {
                "<-"
            };
            format!(
                "CUT a{pod} {way} n{node} for {:?}",
                Duration::from_nanos(span)
            )
        });
        let until = self.now + span;
        let link = &mut self.links[pod][node];
        link.requests_lost_until = link
            .requests_lost_until
            .max(if to_node { until } else { 0 });
        link.replies_lost_until = link
            .replies_lost_until
            .max(if to_agent { until } else { 0 });
        if self.rng.chance(500) {
            self.disconnect(pod, node);
        }
        self.plan_at(until + 1, Due::Heal { pod, node });
    }

    pub(crate) fn isolate(&mut self, node: NodeId, span: Time) {
        (0..self.pods.len()).for_each(|pod| self.cut(pod, node, span, true, true));
    }

    pub(crate) fn reconnect(&mut self, pod: PodId, node: NodeId, after: Time) {
        self.disconnect(pod, node);
        self.plan_in(after, Due::Heal { pod, node });
    }

    pub(crate) fn disconnect(&mut self, pod: PodId, node: NodeId) {
        if self.links[pod][node].up {
            self.links[pod][node].up = false;
            if !self.pods[pod].runs {
                // It has no connections yet. Otherwise it would learn of the loss after it has connected.
                return;
            }
            let process = self.pods[pod].process;
            self.plan_in(
                1000,
                Due::Event {
                    pod,
                    process,
                    event: Event::NodeDisconnected(node),
                },
            );
        }
    }

    /// Reconnects an agent to a node, if the network allows it.
    pub(crate) fn heal(&mut self, pod: PodId, node: NodeId) {
        let link = &mut self.links[pod][node];
        if link.up
            || link.requests_lost_until > self.now
            || link.replies_lost_until > self.now
            || self.nodes[node].down
        {
            return;
        }
        link.up = true;
        let process = self.pods[pod].process;
        let durable = self.is_durable();
        self.plan_in(
            2000,
            Due::Event {
                pod,
                process,
                event: Event::NodeConnected {
                    node,
                    durable,
                    hides_restarts: self.nodes[node].model.hides_run_id,
                },
            },
        );
        self.plan_in(
            3000,
            Due::Event {
                pod,
                process,
                event: Event::Subscribed(node),
            },
        );
    }

    /// Returns whether this node may lose its data now.
    fn may_forget(&self, node: NodeId) -> bool {
        match self.plan.data_loss {
            DataLoss::None => false,
            DataLoss::Durable => true,
            // An agent recognizes a loss only if it knows of an earlier election, at least from the operator.
            DataLoss::Any => {
                !self.oracle.led()
                    || self
                        .pods
                        .iter()
                        .filter(|pod| pod.alive)
                        .all(|pod| pod.knows)
            }
            // Nothing can be lost before the first majority has data.
            DataLoss::Minority => {
                let intact = self.intact(node);
                let majority = self.majority(node);
                intact - usize::from(self.nodes[node].intact) >= majority || intact < majority
            }
        }
    }

    /// Records that a node has lost its data.
    fn data_lost(&mut self, node: NodeId) {
        let had_majority = self.intact(node) >= self.majority(node);
        // A single node that hides its run id continues with its old data. With several nodes, the others have newer data.
        let model = &self.nodes[node].model;
        let unnoticed = self.nodes.len() == 1 && model.hides_run_id && model.intact();
        self.nodes[node].intact = unnoticed;
        for pod in &mut self.pods {
            pod.has_reached[node] = false;
        }
        if self.plan.data_loss == DataLoss::Any
            && (unnoticed || self.intact(node) < self.majority(node))
        {
            self.log_event(|| "no majority has state".into());
            // A leader may still have the lost records, and may be seeding a node with them. Then nothing is lost.
            let leads = self
                .pods
                .iter()
                .any(|pod| pod.alive && pod.election.core().term_token().is_some());
            let lost = had_majority && !leads && !unnoticed && !self.seeds_under_way();
            let models: Vec<_> = self.nodes.iter().map(|node| &node.model).collect();
            self.oracle.lose(lost, &models);
            // Where agents offer their copies, the invariants of runs outlast the loss.
            if !self.books.are_kept {
                self.run_oracle.lose();
            }
        }
    }

    /// Returns the number of intact nodes in the set of this node.
    fn intact(&self, node: NodeId) -> usize {
        let set = &self.nodes[self.set_of(node).1];
        set.iter().filter(|node| node.intact).count()
    }

    pub(crate) fn restart(&mut self, id: NodeId, fault: Fault) -> bool {
        if self.nodes[id].down || !self.may_forget(id) {
            return false;
        }
        let state = match fault {
            Fault::RestartKept => self.nodes[id].model.state().clone(),
            Fault::RestartEmpty => NodeState::default(),
            _ => match self.nodes[id].snapshots.len() {
                0 => NodeState::default(),
                count => self.nodes[id].snapshots[self.rng.index(count)].clone(),
            },
        };
        let server = &mut self.nodes[id];
        server.restarts += 1;
        let run = format!("n{id}.{}", server.restarts);
        server.model.restart(&run, state);
        server.down = true;
        self.log_event(|| format!("n{id} {fault:?} as {run}"));
        self.data_lost(id);
        let after = if fault == Fault::Promote {
            0
        } else {
            self.random_delay(400)
        };
        for pod in 0..self.pods.len() {
            if self.rng.chance(800) {
                self.disconnect(pod, id);
            }
        }
        self.plan_in(after, Due::NodeUp(id));
        true
    }

    pub(crate) fn node_up(&mut self, id: NodeId) {
        if self.nodes[id].gone || !std::mem::take(&mut self.nodes[id].down) {
            return;
        }
        self.log_event(|| format!("n{id} answers again"));
        for pod in 0..self.pods.len() {
            let after = self.random_delay(10);
            self.plan_in(after, Due::Heal { pod, node: id });
        }
    }

    pub(crate) fn jump(&mut self, id: NodeId, by: i64) {
        self.log_event(|| format!("the clock of n{id} jumps by {} ms", by / 1_000_000));
        self.now_by_median();
        let now = self.now;
        let server = &mut self.nodes[id];
        server.clock.jump(now, by);
        server.jumped = now;
        if self.with_engine {
            self.clock_has_jumped(id, by);
        }
        for pod in &mut self.pods {
            pod.tainted[id] = true;
        }
        for client in &mut self.other_clients {
            // Locks from before the jump do not count.
            (client.until, client.got) = (None, 0);
        }
    }

    pub(crate) fn is_durable(&self) -> bool {
        self.plan.data_loss == DataLoss::Durable
    }

    /// Returns the time that a node's clock shows.
    pub(crate) fn shows(&self, id: NodeId) -> Instant {
        self.nodes[id].clock.read(self.now)
    }
}
