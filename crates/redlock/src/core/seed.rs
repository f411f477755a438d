//! Restores nodes that lost their data.
//!
//! An amnesiac node may have forgotten promises and claims, so it must not vote until it has them again. The leader
//! seeds a single node from the others (PROTOCOL 7). If no majority has state, no leader can be elected, so a candidate
//! seeds all amnesiac nodes with what is left (PROTOCOL 8).

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use super::{
    Action, Core, ElectionUpdate, InitialState, MAX_JITTER, NodeId, Phase, Purpose, Timer,
};
use crate::Owner;
use crate::clock::Instant;
use crate::message::{Body, Incarnation, Reply, Request};
use crate::record::{self, LAST_TERM, Record, Records, TermCopy};
use crate::rule::Rule;

/// Increase of the token after a loss of data, if the clock was set back.
///
/// Normally, the next token is the time of day in milliseconds, which is higher than all earlier tokens. If the clock
/// shows much less, the token grows by this step. The highest known token may be some minutes old. The step covers the
/// elections of that time, because each takes at least a few hundred microseconds.
const LOST_TOKEN_STEP: u64 = 1 << 20;
/// Maximum token that is derived from the time, in milliseconds since 1970. A wrong clock must not use up all tokens.
const MAX_TIME_TOKEN: u64 = 1 << 45;

/// Progress of the leader in seeding one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Seeding {
    /// Number of the current round. Replies to earlier rounds are ignored.
    round: u64,
    step: Step,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Step {
    /// Marks the node (PROTOCOL 7a).
    Preparing(Arc<str>),
    /// Reads the records of the intact nodes that have promised the leader's token (PROTOCOL 7b).
    Reading {
        incarnation: Incarnation,
        pending: BTreeSet<NodeId>,
        done: usize,
        merged: Records,
    },
    /// Sends the data (PROTOCOL 7d).
    SendingSeed,
    /// Waits until this time after a failure.
    BackingOff(Instant),
}

/// A candidate's attempt to seed all amnesiac nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Bootstrap {
    /// Number of the current round. Replies to earlier rounds are ignored.
    round: u64,
    mark: Arc<str>,
    /// Token that the intact nodes grant.
    token: u64,
    owner: Owner,
    /// Nodes that were asked for a grant. Each may hold this agent's lock, even if it has not replied.
    possible_holders: BTreeSet<NodeId>,
    /// Nodes that have not replied in this round.
    pending: BTreeSet<NodeId>,
    /// What the first round found on each node.
    nodes: BTreeMap<NodeId, BootstrapNode>,
    /// Merged records of all nodes, including old ones.
    merged: Records,
    stage: Stage,
}

/// State of a node at the start of a bootstrap.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct BootstrapNode {
    incarnation: Incarnation,
    intact: bool,
    /// Highest promise in the node's data, even if the data is old.
    promised: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Stage {
    /// Marks the amnesiac nodes, and takes a grant from the intact ones (PROTOCOL 8, step 1).
    Marking,
    /// Reads the records from all nodes, each in the incarnation of step 1 (step 2).
    Confirming,
    /// Seeds the amnesiac nodes (step 3).
    Seeding,
}

/// Reason why no agent can be elected while nodes are amnesiac.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Obstacle {
    /// No reachable majority has state. The unreachable nodes may have some, so a bootstrap needs all nodes.
    NeedsAllNodes,
    /// Amnesiac nodes rest until this time, because another agent may still rely on a lock there.
    Quarantine {
        /// End of the rest, by the agent's clock.
        until: Instant,
    },
}

impl Core {
    /// Returns the time of day in milliseconds, if it is known and plausible.
    fn time_millis(&self) -> Option<u64> {
        let time = self.time_offset()? + i128::from(self.now.as_nanos());
        u64::try_from(time / 1_000_000)
            .ok()
            .filter(|millis| *millis < MAX_TIME_TOKEN)
    }

    /// Returns the time of day in milliseconds, if it is higher than all known tokens.
    pub(super) fn time_token(&self) -> Option<u64> {
        self.time_millis()
            .filter(|millis| *millis > self.highest_token)
    }

    /// Returns a token that is higher than all tokens of the lost data.
    ///
    /// Two candidates may not know about each other's losses. If both counted on from the highest known token, they
    /// could use the same tokens. The time of day grows faster than tokens do, so it avoids this.
    fn token_after_loss(&self) -> u64 {
        let rest = u64::try_from(self.longest_ttl.as_millis()).unwrap_or(u64::MAX);
        match self.time_millis() {
            // The highest token may be ahead of the time by less than the rest, if another candidate has just seeded
            // nodes or has a more exact clock. The lost tokens are older, because the nodes have rested since, so one
            // more is enough. A large step would put all tokens ahead of the time for minutes. Then a server that hides
            // its restarts could grant a token twice.
            Some(millis) if millis.saturating_add(rest) > self.highest_token => {
                millis.max(self.highest_token + 1)
            }
            _ => self.highest_token + LOST_TOKEN_STEP,
        }
    }

    fn next_mark(&mut self) -> Arc<str> {
        self.marks_used += 1;
        // The mark is unique, because it contains the name of this process.
        format!("{}.{}", self.agent.process, self.marks_used).into()
    }

    /// Returns the time until which an amnesiac node rests, or `None` if the node is not known to be amnesiac.
    fn quarantined_until(&self, id: NodeId) -> Option<Instant> {
        // No agent has led in a new set of nodes, so no agent relies on a lock there.
        let is_new = match self.initial_state {
            InitialState::Ledger(_) => true,
            InitialState::Empty => !self.led_before && !self.saw_lock,
            InitialState::Awaited => false,
        };
        let rest = if self.rules.enforce(Rule::Quarantine) && !is_new {
            self.longest_ttl
        } else {
            Duration::ZERO
        };
        self.nodes[id].amnesiac_since.map(|since| since + rest)
    }

    fn quarantine_over(&self, id: NodeId) -> bool {
        self.quarantined_until(id)
            .is_none_or(|until| until <= self.now)
    }

    /// Sets the timer to `at`, unless it expires earlier.
    fn set_seed_timer(&mut self, at: Instant, jitter: Duration) {
        if self.seed_at.is_none_or(|earlier| at < earlier) {
            self.seed_at = Some(at);
            self.set_timer(Timer::Seed, at, jitter);
        }
    }

    /// Returns the reason why no agent can be elected while nodes are amnesiac.
    #[must_use]
    pub fn obstacle(&self) -> Option<Obstacle> {
        let any_amnesiac = self.nodes.iter().any(|node| node.amnesiac_since.is_some());
        if self.nodes_with_state() >= self.majority() || !any_amnesiac {
            return None;
        }
        if self.nodes.iter().any(|node| !node.connected) {
            return Some(Obstacle::NeedsAllNodes);
        }

        let until = (0..self.nodes.len())
            .filter_map(|id| self.quarantined_until(id))
            .max()?;
        (until > self.now).then_some(Obstacle::Quarantine { until })
    }

    /// Returns the number of connected nodes that are not known to be amnesiac.
    pub(super) fn nodes_with_state(&self) -> usize {
        self.nodes
            .iter()
            .filter(|node| node.connected && node.amnesiac_since.is_none())
            .count()
    }

    /// Returns whether a majority of the nodes has replied and has state.
    #[must_use]
    pub fn has_state(&self) -> bool {
        let has_state = |node: &&super::Node| {
            node.connected && node.amnesiac_since.is_none() && node.incarnation.is_some()
        };
        self.nodes.iter().filter(has_state).count() >= self.majority()
    }

    /// Returns whether all nodes are connected.
    #[must_use]
    pub fn reaches_all(&self) -> bool {
        !self.nodes.is_empty() && self.nodes.iter().all(|node| node.connected)
    }

    /// Returns whether all nodes are connected, and each has state or has prepared for a seed.
    #[must_use]
    pub fn accepts_state(&self) -> bool {
        let is_ready =
            |(id, node): (NodeId, &super::Node)| node.connected && self.prepared.contains(&id);
        !self.nodes.is_empty() && self.nodes.iter().enumerate().all(is_ready)
    }

    /// Handles [`Event::Offer`](super::Event::Offer).
    pub(super) fn offer(&mut self, records: &Arc<[Arc<Record>]>) {
        let rests = matches!(self.obstacle(), Some(Obstacle::Quarantine { .. }));
        for id in 0..self.nodes.len() {
            if rests && self.nodes[id].amnesiac_since.is_some() {
                let records = records.clone();
                self.send(id, Request::Offer { records }, Purpose::Observe);
            } else if self.nodes[id].connected {
                self.inspect(Some(id), false);
            }
        }
    }

    /// Queries one node or all. Each reply shows whether its node is intact, so a peek at no records is enough. With
    /// `prepare`, amnesiac nodes are marked instead, which also shows that they accept writes (M3).
    pub(super) fn inspect(&mut self, node: Option<NodeId>, prepare: bool) {
        let mark = self.next_mark();
        for id in node.map_or(0..self.nodes.len(), |id| id..id + 1) {
            if prepare {
                self.send(
                    id,
                    Request::PrepareSeed { mark: mark.clone() },
                    Purpose::Prepare,
                );
            } else {
                self.send(
                    id,
                    Request::Peek {
                        ids: Some(Arc::new([])),
                    },
                    Purpose::Observe,
                );
            }
        }
    }
}

/// PROTOCOL 7: the leader seeds one node.
impl Core {
    /// Starts to seed each amnesiac node. It need not rest: this agent leads by locks on most of the other nodes, so no
    /// other agent can rely on a lock here.
    pub(super) fn seed_amnesiac_nodes(&mut self) {
        for id in 0..self.nodes.len() {
            if self.nodes[id].amnesiac_since.is_none() || !self.nodes[id].connected {
                continue;
            }
            let now = self.now;
            let at = match self.term().and_then(|term| term.seeding.get(&id)) {
                Some(Seeding {
                    step: Step::BackingOff(retry_at),
                    ..
                }) => *retry_at,
                Some(_) => continue,
                None => now,
            };
            if at > now {
                self.set_seed_timer(at, Duration::ZERO);
            } else {
                self.prepare_node(id);
            }
        }
    }

    /// Marks the node (PROTOCOL 7a). It accepts the seed only while it has this mark, so a delayed seed cannot restore
    /// old data after a further loss (7d).
    fn prepare_node(&mut self, id: NodeId) {
        let mark = self.next_mark();
        let round = self.next_round();
        let Some(term) = self.term() else { return };
        term.seeding.insert(
            id,
            Seeding {
                round,
                step: Step::Preparing(mark.clone()),
            },
        );
        self.send(id, Request::PrepareSeed { mark }, Purpose::Seed(round));
    }

    fn retry_seed_later(&mut self, id: NodeId) {
        let retry_at = self.now + self.timing.node_timeout();
        let round = self.next_round();
        if let Some(term) = self.term() {
            term.seeding.insert(
                id,
                Seeding {
                    round,
                    step: Step::BackingOff(retry_at),
                },
            );
            self.set_seed_timer(retry_at, Duration::ZERO);
        }
    }

    /// Handles the reply to the mark (PROTOCOL 7a) or to the seed (7d).
    pub(super) fn on_seed_reply(&mut self, id: NodeId, round: u64, reply: Option<Reply>) {
        let Some(term) = self.term() else { return };
        let Some(seeding) = term
            .seeding
            .get(&id)
            .filter(|seeding| seeding.round == round)
        else {
            return;
        };
        match (&seeding.step, reply) {
            // The node accepted this seed, or another agent seeded it.
            (_, Some(reply)) if reply.intact => {
                term.seeding.remove(&id);
                let token = term.token;
                let owner = term.owner().clone();
                // The seed contains no lock, so the leader takes it by a renewal.
                self.renew_on(id, token, owner);
            }
            (Step::Preparing(mark), Some(reply))
                if reply.accepted && reply.incarnation.mark == *mark =>
            {
                self.read_for_seed(id, reply.incarnation);
            }
            _ => self.retry_seed_later(id),
        }
    }

    /// Reads the records of the intact nodes (PROTOCOL 7b). This must happen after the node was marked. The leader's
    /// own records are not enough: a later term may have started runs, and then this read fails.
    fn read_for_seed(&mut self, id: NodeId, incarnation: Incarnation) {
        if !self.rules.enforce(Rule::SeedFence) {
            return self.send_seed(id, incarnation, Records::new());
        }

        let round = self.next_round();
        let intact = |other: &NodeId| {
            *other != id
                && self.nodes[*other].amnesiac_since.is_none()
                && self.nodes[*other].connected
        };
        let pending: BTreeSet<_> = (0..self.nodes.len()).filter(intact).collect();
        let Some(term) = self.term() else { return };
        let token = term.token;
        let step = Step::Reading {
            incarnation,
            pending: pending.clone(),
            done: 0,
            merged: Records::new(),
        };
        term.seeding.insert(id, Seeding { round, step });
        if pending.len() < self.majority() {
            return self.retry_seed_later(id);
        }

        for node in pending {
            self.send(node, Request::Read { token }, Purpose::SeedRead(round));
        }
    }

    /// Handles a reply to the read (PROTOCOL 7b).
    pub(super) fn on_seed_read_reply(&mut self, from: NodeId, round: u64, reply: Option<Reply>) {
        let majority = self.majority();
        let rules = self.rules;
        let Some(term) = self.term() else { return };
        let token = term.token;
        let Some((&id, seeding)) = term
            .seeding
            .iter_mut()
            .find(|(_, seeding)| seeding.round == round)
        else {
            return;
        };
        let Step::Reading {
            incarnation,
            pending,
            done,
            merged,
        } = &mut seeding.step
        else {
            return;
        };
        if !pending.remove(&from) {
            return;
        }

        match reply {
            Some(Reply {
                accepted: true,
                body: Body::Records(records),
                ..
            }) => {
                *done += 1;
                record::merge_into(merged, records, rules);
            }
            Some(reply) if reply.intact && reply.promised < token => {
                // This node has not promised the leader's token yet. Request a grant, and seed later.
                self.request_grant_in_term(from, token);
                return self.retry_seed_later(id);
            }
            _ => {}
        }

        let succeeded = *done;
        let in_flight = pending.len();
        if succeeded >= majority {
            let incarnation = incarnation.clone();
            let merged = mem::take(merged);
            self.send_seed(id, incarnation, merged);
        } else if succeeded + in_flight < majority {
            self.resign_if_outvoted();
            self.retry_seed_later(id);
        }
    }

    /// Merges all known records and the writes in flight, and sends them to the node (PROTOCOL 7c, 7d).
    fn send_seed(&mut self, id: NodeId, incarnation: Incarnation, mut merged: Records) {
        let round = self.next_round();
        let rules = self.rules;
        // A majority may acknowledge a write in flight later, perhaps with this node's acknowledgement from before its
        // loss. So the seed must contain the write.
        let in_flight = if rules.enforce(Rule::SeedInFlight) {
            self.in_flight()
        } else {
            Vec::new()
        };
        record::merge_into(&mut merged, in_flight, rules);
        let Some(term) = self.term() else { return };
        record::merge_into(
            &mut merged,
            term.records.values().map(|record| Record::clone(record)),
            rules,
        );
        let promised = term.token;
        term.seeding.insert(
            id,
            Seeding {
                round,
                step: Step::SendingSeed,
            },
        );
        let records = merged.into_values().collect();
        self.send(
            id,
            Request::Seed {
                incarnation,
                promised,
                led: true,
                records,
            },
            Purpose::Seed(round),
        );
    }
}

/// PROTOCOL 8: a candidate seeds all amnesiac nodes.
impl Core {
    /// Starts a bootstrap if all nodes are connected and have rested. Otherwise it waits.
    pub(super) fn bootstrap(&mut self) {
        let obstacle = self.obstacle();
        let is_awaited = self.initial_state == InitialState::Awaited;
        match obstacle {
            _ if is_awaited
                || (obstacle == Some(Obstacle::NeedsAllNodes)
                    && self.rules.enforce(Rule::BootstrapAll)) =>
            {
                // This agent must not seed: another one will carry the ledger here (M6), or an unreachable node may
                // have data. Another agent may seed the nodes in the meantime, so this one queries them once per `ttl`.
                let retry_at = self.now + self.timing.ttl;
                if self.seed_at.is_none() {
                    for id in (0..self.nodes.len())
                        .filter(|id| self.nodes[*id].connected)
                        .collect::<Vec<_>>()
                    {
                        self.send(
                            id,
                            Request::Peek {
                                ids: Some(Arc::new([])),
                            },
                            Purpose::Observe,
                        );
                    }
                }
                return self.set_seed_timer(retry_at, MAX_JITTER);
            }
            Some(Obstacle::Quarantine { until }) => {
                return self.set_seed_timer(until, self.jitter());
            }
            _ => {}
        }

        let (token, owner) = self.propose();
        let mark = self.next_mark();
        let round = self.next_round();
        let nodes: Vec<_> = (0..self.nodes.len())
            .filter(|id| self.nodes[*id].connected)
            .collect();
        let is_intact = |id: &NodeId| self.nodes[*id].amnesiac_since.is_none();
        let possible_holders = nodes.iter().copied().filter(is_intact).collect();
        self.phase = Phase::Bootstrapping(Bootstrap {
            round,
            mark: mark.clone(),
            token,
            owner,
            possible_holders,
            pending: nodes.iter().copied().collect(),
            nodes: BTreeMap::new(),
            merged: Records::new(),
            stage: Stage::Marking,
        });
        for id in nodes {
            let request = if self.nodes[id].amnesiac_since.is_some() {
                Request::PrepareSeed { mark: mark.clone() }
            } else {
                self.grant_command(id, token)
            };
            self.send(id, request, Purpose::Bootstrap(round));
        }
    }

    pub(super) fn on_bootstrap_reply(&mut self, id: NodeId, round: u64, reply: Option<Reply>) {
        let rules = self.rules;
        // The node may have restarted again since its last reply.
        let rested = self.quarantine_over(id);
        let Phase::Bootstrapping(bootstrap) = &mut self.phase else {
            return;
        };
        if bootstrap.round != round || !bootstrap.pending.remove(&id) {
            return;
        }

        match (&bootstrap.stage, reply) {
            (Stage::Marking, Some(reply))
                if reply.accepted
                    && rested
                    && (reply.intact || reply.incarnation.mark == bootstrap.mark) =>
            {
                let Reply {
                    incarnation,
                    intact,
                    promised,
                    ..
                } = reply;
                bootstrap.nodes.insert(
                    id,
                    BootstrapNode {
                        incarnation,
                        intact,
                        promised,
                    },
                );
            }
            (
                Stage::Confirming,
                Some(Reply {
                    accepted: true,
                    incarnation,
                    intact,
                    body: Body::Records(records),
                    ..
                }),
            ) if bootstrap.nodes.get(&id).is_some_and(|found| {
                (&found.incarnation, found.intact) == (&incarnation, intact)
            }) =>
            {
                record::merge_into(&mut bootstrap.merged, records, rules);
            }
            // The next campaign shows whether the seeds succeeded.
            (Stage::Seeding, _) => {}
            // A bootstrap needs all nodes, so one failure ends it.
            _ => return self.abort_bootstrap(),
        }
        if bootstrap.pending.is_empty() {
            match bootstrap.stage {
                Stage::Marking if !rules.enforce(Rule::BootstrapConfirm) => self.send_seeds(),
                Stage::Marking => self.confirm(),
                Stage::Confirming => self.send_seeds(),
                Stage::Seeding => self.end_bootstrap(),
            }
        }
    }

    /// Reads the records from all nodes, and checks that each is still in the incarnation that the first round found.
    /// This must happen after all nodes were marked: another agent may have bootstrapped and started runs between two
    /// replies of that round (PROTOCOL 8, step 2).
    fn confirm(&mut self) {
        let round = self.next_round();
        let Phase::Bootstrapping(bootstrap) = &mut self.phase else {
            return;
        };
        (bootstrap.round, bootstrap.stage) = (round, Stage::Confirming);
        bootstrap.pending = bootstrap.nodes.keys().copied().collect();
        let token = bootstrap.token;
        for (
            id,
            BootstrapNode {
                incarnation,
                intact,
                ..
            },
        ) in bootstrap.nodes.clone()
        {
            let request = if intact {
                Request::Read { token }
            } else {
                Request::ReadStale { incarnation }
            };
            self.send(id, request, Purpose::Bootstrap(round));
        }
    }

    /// Seeds the amnesiac nodes with the merged records and a new promise (PROTOCOL 8, step 3).
    fn send_seeds(&mut self) {
        let round = self.next_round();
        let Phase::Bootstrapping(bootstrap) = &mut self.phase else {
            return;
        };
        (bootstrap.round, bootstrap.stage) = (round, Stage::Seeding);
        let carried = match &self.initial_state {
            InitialState::Ledger(records) => Some(records),
            InitialState::Empty | InitialState::Awaited => None,
        };
        // The carried records get the lowest `(token, seq)`. A later agent may carry the same ledger again, with a
        // higher token than this set has. The nodes' own records must still win: they were written after that ledger
        // was closed.
        let closed = carried
            .into_iter()
            .flat_map(BTreeMap::values)
            .map(|record| Record {
                token: 0,
                seq: 0,
                ..Record::clone(record)
            });
        record::merge_into(&mut bootstrap.merged, closed, self.rules);
        let last_term = bootstrap.merged.remove(LAST_TERM);
        let records: Arc<[Arc<Record>]> = bootstrap.merged.values().cloned().collect();
        let amnesiac: Vec<_> = bootstrap
            .nodes
            .clone()
            .into_iter()
            .filter(|(_, found)| !found.intact)
            .collect();
        bootstrap.pending = amnesiac.iter().map(|(id, _)| *id).collect();
        // A durable node still has everything that it acknowledged. Without a majority of such nodes, the highest known
        // token may be older than the loss. A node without a promise does not count: it never had data, or lost it.
        let lost_nothing = |(id, found): &(&NodeId, &BootstrapNode)| {
            found.intact || (self.nodes[**id].durable && found.promised > 0)
        };
        let nodes_without_loss = bootstrap.nodes.iter().filter(lost_nothing).count();
        let ledger_is_complete = carried.is_some() || nodes_without_loss > self.nodes.len() / 2;
        let led = self.led_before;
        // An offered record may have a token that this agent has never seen.
        self.highest_token = records
            .iter()
            .map(|record| record.token)
            .fold(self.highest_token, u64::max);
        // Records of a later term show that the offering leader was not the last one.
        let is_restored = last_term.is_some_and(|offered| {
            *offered == Record::last_term(offered.token, TermCopy::Whole)
                && records.iter().all(|record| record.token <= offered.token)
        });
        self.highest_token = self.token_after_loss();
        // If no agent has led, this is the first start, and nothing was lost.
        if led && !ledger_is_complete {
            self.actions.push(Action::Notify(ElectionUpdate::StateLost {
                min_token: self.highest_token,
                is_restored,
            }));
        }

        // The seeded nodes promise the new token. Otherwise they could grant an old token a second time.
        let promised = self.highest_token;
        for (id, BootstrapNode { incarnation, .. }) in amnesiac {
            self.send(
                id,
                Request::Seed {
                    incarnation,
                    promised,
                    led,
                    records: records.clone(),
                },
                Purpose::Bootstrap(round),
            );
        }
    }

    /// Ends the bootstrap after the seeds. A campaign follows at once, unless too many of them failed.
    fn end_bootstrap(&mut self) {
        let amnesiac = self
            .nodes
            .iter()
            .filter(|node| node.amnesiac_since.is_some())
            .count();
        if self.nodes.len() - amnesiac < self.majority() {
            self.abort_bootstrap();
        } else {
            self.phase = Phase::Waiting;
        }
    }

    /// Ends the bootstrap and releases the locks that it took.
    pub(super) fn abort_bootstrap(&mut self) {
        let Phase::Bootstrapping(bootstrap) = mem::replace(&mut self.phase, Phase::Waiting) else {
            return;
        };
        for id in bootstrap.possible_holders {
            let request = Request::Release {
                owner: bootstrap.owner.clone(),
                publish: false,
            };
            self.send(id, request, Purpose::Release);
        }
        self.back_off();
    }
}
