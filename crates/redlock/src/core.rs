//! The protocol of one agent as a pure state machine: `step(now, event) -> actions`.
//!
//! The driver reports events and executes the returned actions. The simulator and the model checker do the same with
//! simulated nodes. So the whole protocol must be in this module and in the Lua scripts.
//!
//! * this file: events, actions, the state of each node, and commands to nodes
//! * `election`: waits, campaigns, leads and resigns (PROTOCOL 1, 2)
//! * `hand_over`: asks for the lease, and steps down for agents that ask
//! * `ledger`: writes, results and reads in flight (PROTOCOL 3 to 6)
//! * `seed`: restores nodes that lost their data (PROTOCOL 7, 8)
//! * `clocks`: compares the nodes' clocks with the agent's clock

mod clocks;
mod election;
mod hand_over;
mod ledger;
mod seed;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use self::clocks::{Clock, Reading};
use self::election::{Campaign, Term};
use self::hand_over::HandOver;
use self::ledger::{Operation, ResultQueue};
use self::seed::Bootstrap;
pub use self::seed::Obstacle;
use crate::clock::Instant;
use crate::ledger::{FinishError, Put, PutError, ReadError};
use crate::message::{Incarnation, Lane, NodeMessage, Reply, Request};
use crate::record::{Record, Records, RunResult};
use crate::rule::{Rule, Rules};
use crate::{AgentId, Candidacy, ErrorKind, Owner, Timing};

/// Maximum random delay of agents that wait for the same time. The first one can finish before most others start.
const MAX_JITTER: Duration = Duration::from_millis(50);

/// Phase of an agent in the election.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Phase {
    /// Follows a leader, waits for the next campaign, or is no candidate.
    Waiting,
    /// Seeds all amnesiac nodes, because no majority has state.
    Bootstrapping(Bootstrap),
    /// Requests the lock.
    Campaigning(Campaign),
    Leading(Term),
}

/// Index of a node in the list of masters.
pub type NodeId = usize;

/// Number of a command. Later commands have higher numbers.
pub type CallId = u64;

/// Id of a ledger operation. The driver chooses it.
pub type OpId = u64;

/// Id of the operation that moves the ledger. The driver's own ids start at 1.
pub(crate) const TRANSFER: OpId = 0;

/// Configuration of a [`Core`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Config {
    /// The agent that takes part in the election.
    pub agent: AgentId,
    /// Number of masters.
    pub nodes: usize,
    /// Duration of leases, and the times derived from it.
    pub timing: Timing,
    /// Highest token that is known from elsewhere. The agent's tokens are higher.
    pub min_token: u64,
    /// The safety rules. Only simulators remove some.
    pub rules: Rules,
}

/// Data that nodes start with if none of them has state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub enum InitialState {
    /// Nothing, because there is no other ledger.
    #[default]
    Empty,
    /// The ledger is in another set of nodes. Another agent will carry it here, so this agent must not seed these
    /// nodes (M6).
    Awaited,
    /// The ledger that this agent carries from the former set (M5).
    Ledger(Records),
}

/// Event that the driver reports.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// The agent's wish to lead has changed. A leader that withdraws resigns.
    SetCandidacy(Candidacy),
    /// The agent must step down. It resigns, and leads again only if no other agent does so soon.
    StepDown,
    /// Offers records to the nodes that rest after a loss of data (PROTOCOL 8). The other nodes are only queried, to
    /// detect such a loss.
    Offer(Arc<[Arc<Record>]>),
    /// The duration of leases has changed. A leader resigns.
    SetTiming(Timing),
    /// A token was seen elsewhere. The agent's tokens must be higher. A token that is far too high is ignored.
    TokenSeen(u64),
    /// A trusted source has reported the highest token so far. The agent's tokens must be higher.
    MinToken(u64),
    /// Sets the data that nodes start with if none of them has state.
    SetInitialState(InitialState),
    /// The agent must query whether nodes have state.
    Inspect {
        /// The node to query, or `None` for all.
        node: Option<NodeId>,
        /// Whether nodes without state must prepare for a seed. If this succeeds, they accept writes.
        prepare: bool,
    },
    /// A node is connected, so commands can be sent.
    NodeConnected {
        /// The connected node.
        node: NodeId,
        /// Whether the node writes to disk before it acknowledges. Then a restart loses nothing.
        durable: bool,
        /// Whether the node hides that it was restarted. Then it may lose data unnoticed.
        hides_restarts: bool,
    },
    /// A node is disconnected.
    NodeDisconnected(NodeId),
    /// The agent has subscribed to the wake channel of a node. It may have missed earlier messages.
    Subscribed(NodeId),
    /// A node replied, or the timeout of [`Action::Send`] expired.
    Reply {
        /// Number of the command.
        call: CallId,
        /// The reply or the error.
        result: Result<Reply, ErrorKind>,
    },
    /// A message arrived on the wake channel of a node.
    Message {
        /// The node that published it.
        node: NodeId,
        /// The message.
        message: NodeMessage,
    },
    /// A timer expired.
    Timer(Timer),
    /// The engine writes records in the term `token`. [`Action::ReportPut`] has the outcome.
    Put {
        /// Id of the operation.
        op: OpId,
        /// Token of the term.
        token: u64,
        /// Records to write.
        puts: Vec<Put>,
    },
    /// The engine records the result of an attempt. [`Action::ReportFinish`] has the outcome.
    Finish {
        /// Id of the operation.
        op: OpId,
        /// Id of the run.
        id: String,
        /// Result of the attempt.
        result: RunResult,
    },
    /// The engine reads the records that a majority of the nodes has. [`Action::ReportRead`] has them.
    ReadRecords {
        /// Id of the operation.
        op: OpId,
        /// Ids of the records, or `None` for all.
        ids: Option<Vec<String>>,
    },
    /// The engine deletes records in the term `token`. [`Action::ReportDelete`] has the outcome.
    DeleteRecords {
        /// Id of the operation.
        op: OpId,
        /// Token of the term.
        token: u64,
        /// Ids of the records.
        ids: Vec<String>,
    },
}

/// Action that the driver must execute.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// Sends a command. The driver must report an [`Event::Reply`] within `timeout`.
    Send {
        /// Number of the command.
        call: CallId,
        /// The node that receives it.
        node: NodeId,
        /// The command.
        request: Request,
        /// Maximum time until the reply.
        timeout: Duration,
    },
    /// Sets or replaces a timer. It expires at `at` plus a random part of `jitter`.
    SetTimer {
        /// The timer to set.
        timer: Timer,
        /// Earliest time at which it expires.
        at: Instant,
        /// Maximum random delay after `at`.
        jitter: Duration,
    },
    /// Notifies the agent of a change in the election.
    Notify(ElectionUpdate),
    /// Reports the outcome of [`Event::Put`], in the order of its records.
    ReportPut {
        /// Id of the operation.
        op: OpId,
        /// One result for each record.
        results: Vec<Result<(), PutError>>,
    },
    /// Reports the outcome of [`Event::Finish`].
    ReportFinish {
        /// Id of the operation.
        op: OpId,
        /// Whether the result was recorded.
        result: Result<(), FinishError>,
    },
    /// Reports the outcome of [`Event::ReadRecords`].
    ReportRead {
        /// Id of the operation.
        op: OpId,
        /// The records that were found.
        result: Result<Vec<Record>, ReadError>,
    },
    /// Reports the outcome of [`Event::DeleteRecords`].
    ReportDelete {
        /// Id of the operation.
        op: OpId,
        /// Whether the records were deleted.
        result: Result<(), PutError>,
    },
}

/// Timers of the core. Setting a timer again replaces its earlier time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Checks again whether to start a campaign.
    Retry,
    /// Renews the lease.
    Renew,
    /// Ends the time in which the leader may make claims.
    LeaseEnd,
    /// Repeats ledger commands that nodes have not acknowledged.
    Resend,
    /// Checks again whether amnesiac nodes can be seeded.
    Seed,
}

/// Notification for the agent.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ElectionUpdate {
    /// The agent does not lead. If it led before, its term has ended.
    Following {
        /// Owner of the lock on a majority of the nodes, if known.
        leader: Option<Owner>,
    },
    /// The agent leads.
    Leading {
        /// Token of its term.
        token: u64,
        /// End of the time in which it may make claims.
        claim_until: Instant,
        /// All records that the election has read.
        records: Records,
    },
    /// The term is about to end, because a node has promised a higher token. The agent campaigns again at once.
    Outbid {
        /// That node.
        node: NodeId,
    },
    /// The end of the term has changed. It can be later or earlier than before.
    LeaseExtended {
        /// End of the time in which the leader may make claims.
        claim_until: Instant,
    },
    /// Records have changed in this term.
    RecordsChanged(Vec<Arc<Record>>),
    /// Records were deleted in this term.
    RecordsDeleted(Arc<[String]>),
    /// A majority of the nodes lost its data and starts with what was left. Runs at about this time may repeat.
    StateLost {
        /// New tokens are higher than this.
        min_token: u64,
        /// Whether the last leader has offered all its records. Then no run repeats.
        is_restored: bool,
    },
}

/// What the agent knows about a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
struct Node {
    /// Whether commands can be sent.
    connected: bool,
    /// Whether a restart of the node loses no data.
    durable: bool,
    /// Whether the node may lose data unnoticed.
    hides_restarts: bool,
    /// Incarnation in the newest reply.
    incarnation: Option<Incarnation>,
    /// Time at which the agent learned that the node is amnesiac, or `None` if it is not.
    amnesiac_since: Option<Instant>,
    /// Time by the agent's clock since which the node is intact, in nanoseconds. It may precede the start of that clock.
    intact_since: Option<i128>,
    clock: Clock,
    /// Newest command that the node replied to. Replies to older commands are out of date.
    newest_call: CallId,
    /// The node's promise in the newest reply.
    promised: u64,
    /// Lock of an agent in another pod, or of another client.
    foreign_lock: Option<ForeignLock>,
    /// Lock of a former process in this agent's pod.
    previous_process_lock: Option<Owner>,
    /// Last owner that released its lock here. A reply that was already on its way may still name it.
    released_owner: Option<Owner>,
    /// Time until which this agent's own lock counts on the node.
    lease: Option<Instant>,
    /// Whether a grant for the current term is in flight. The leader sends one at a time.
    grant_pending: bool,
}

/// Lock of another owner on a node, and the time at which it expires by the agent's clock.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct ForeignLock {
    owner: Owner,
    until: Instant,
}

/// Command in flight.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Call {
    node: NodeId,
    sent: Instant,
    purpose: Purpose,
}

/// Purpose of a command. It decides how the reply is handled.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Purpose {
    /// Grant of this token, in a campaign or in a term.
    Grant(u64),
    /// Read in this round of the campaign.
    Read(u64),
    /// Write-back in this round of the campaign.
    WriteBack(u64),
    /// Renewal with this token.
    Renew(u64),
    /// Release. [`Core::is_idle`] waits for its reply.
    Release,
    /// Only the reply's information about the node matters.
    Observe,
    /// [`Event::Inspect`] that lets the node prepare for a seed.
    Prepare,
    /// Part of a ledger operation.
    Operation(OpId, ledger::OperationPart),
    /// This round of seeding an amnesiac node, by the leader.
    Seed(u64),
    /// Read in this round of seeding.
    SeedRead(u64),
    /// This round of a bootstrap.
    Bootstrap(u64),
}

/// Last notification about the leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum LastUpdate {
    /// None yet, or the agent was notified that it leads.
    Nothing,
    /// The agent was notified that it follows this leader.
    Follows(Option<Owner>),
}

/// State machine of one agent in the election and the ledger.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Core {
    agent: AgentId,
    timing: Timing,
    candidacy: Candidacy,
    nodes: Vec<Node>,
    phase: Phase,
    rules: Rules,
    initial_state: InitialState,
    /// Nodes that have state or have prepared for a seed, according to the last [`Event::Inspect`] with `prepare`.
    prepared: BTreeSet<NodeId>,
    /// Highest token that the agent has seen or proposed.
    highest_token: u64,
    /// Whether an agent has led before. If so, a loss of data must be reported.
    led_before: bool,
    /// Whether another agent has held a lock. It may be about to lead, even if no agent has led before.
    saw_lock: bool,
    /// Longest `ttl` so far. An agent may rely on its lease for this time.
    longest_ttl: Duration,
    /// Failed campaigns since the last successful one.
    failed_campaigns: u32,
    /// Whether the next campaign waits for [`Timer::Retry`].
    is_backing_off: bool,
    hand_over: HandOver,
    last_update: LastUpdate,
    operations: BTreeMap<OpId, Operation>,
    /// For each record id, the put that is writing it. There is one at a time (PROTOCOL 3).
    writing: BTreeMap<String, OpId>,
    results: ResultQueue,
    calls: BTreeMap<CallId, Call>,
    last_call: CallId,
    releases_in_flight: usize,
    /// Number of the newest round. A reply counts only for the round in which its command was sent.
    last_round: u64,
    /// Number of seed marks that this core has made. It makes each mark unique.
    marks_used: u64,
    /// Time at which [`Timer::Seed`] expires.
    seed_at: Option<Instant>,
    /// Time of the event that is being handled.
    now: Instant,
    /// Actions that [`Core::step`] will return.
    actions: Vec<Action>,
}

impl Core {
    /// Creates a core that is not a candidate yet.
    #[must_use]
    pub fn new(config: Config) -> Self {
        Self {
            agent: config.agent,
            timing: config.timing,
            candidacy: Candidacy::default(),
            nodes: (0..config.nodes).map(|_| Node::default()).collect(),
            phase: Phase::Waiting,
            rules: config.rules,
            initial_state: InitialState::default(),
            prepared: BTreeSet::new(),
            highest_token: config.min_token,
            led_before: config.min_token > 0,
            saw_lock: false,
            longest_ttl: config.timing.ttl,
            failed_campaigns: 0,
            is_backing_off: false,
            hand_over: HandOver::default(),
            last_update: LastUpdate::Nothing,
            operations: BTreeMap::new(),
            writing: BTreeMap::new(),
            results: ResultQueue::default(),
            calls: BTreeMap::new(),
            last_call: 0,
            releases_in_flight: 0,
            last_round: 0,
            marks_used: 0,
            seed_at: None,
            now: Instant::default(),
            actions: Vec::new(),
        }
    }

    /// Handles an event and returns the actions that follow. `now` must never go back.
    #[must_use]
    pub fn step(&mut self, now: Instant, event: Event) -> Vec<Action> {
        self.now = now;
        // If the lease has expired, the term ends before the event is handled.
        self.end_term_if_due();
        match event {
            Event::SetCandidacy(candidacy) => self.set_candidacy(candidacy),
            Event::Offer(records) => self.offer(&records),
            Event::StepDown => self.step_down(),
            Event::SetTiming(timing) => self.set_timing(timing),
            Event::TokenSeen(token) => self.on_token_seen(token),
            Event::MinToken(token) => {
                self.raise_min_token(token.min(election::TOKEN_LIMIT - 1));
            }
            Event::SetInitialState(state) => self.initial_state = state,
            Event::Inspect { node, prepare } => self.inspect(node, prepare),
            Event::NodeConnected {
                node,
                durable,
                hides_restarts,
            } => {
                self.nodes[node].durable = durable;
                self.nodes[node].hides_restarts = hides_restarts;
                self.on_node_connected(node);
            }
            Event::NodeDisconnected(node) => self.nodes[node].connected = false,
            // The agent may have missed the release of the lock that it knows.
            Event::Subscribed(node) => self.nodes[node].foreign_lock = None,
            Event::Reply { call, result } => self.on_reply(call, result),
            Event::Message { node, message } => self.on_message(node, message),
            Event::Timer(Timer::Renew) => self.renew(),
            Event::Timer(Timer::Resend) => self.resend(),
            Event::Timer(Timer::Retry) => self.is_backing_off = false,
            Event::Timer(Timer::Seed) => self.seed_at = None,
            // This timer only causes a step, in which `end_term_if_due` ends the term.
            Event::Timer(Timer::LeaseEnd) => {}
            Event::Put { op, token, puts } => self.put(op, token, puts),
            Event::Finish { op, id, result } => self.finish(op, id, result),
            Event::ReadRecords { op, ids } => self.read_records(op, ids),
            Event::DeleteRecords { op, token, ids } => self.delete_records(op, token, ids),
        }

        // The event may have shortened the lease.
        self.end_term_if_due();
        self.evaluate();
        std::mem::take(&mut self.actions)
    }

    /// Returns whether no release is in flight.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.releases_in_flight == 0
    }

    /// Returns the highest token that the agent has seen or proposed.
    #[must_use]
    pub fn highest_token(&self) -> u64 {
        self.highest_token
    }

    /// Returns whether an agent has led, as far as this agent knows.
    #[must_use]
    pub fn led_before(&self) -> bool {
        self.led_before
    }

    /// Returns for each node since when it is known to be amnesiac, by the agent's clock.
    #[must_use]
    pub fn amnesiac_since(&self) -> Vec<Option<Instant>> {
        self.nodes.iter().map(|node| node.amnesiac_since).collect()
    }

    fn majority(&self) -> usize {
        self.nodes.len() / 2 + 1
    }

    /// Returns the time until which a majority holds something. `until` has the end time of each node that holds it.
    fn majority_until(&self, until: impl Iterator<Item = Instant>) -> Option<Instant> {
        let mut until: Vec<_> = until.filter(|until| *until > self.now).collect();
        until.sort_unstable_by(|a, b| b.cmp(a));
        until.get(self.majority() - 1).copied()
    }

    fn send(&mut self, node: NodeId, request: Request, purpose: Purpose) {
        self.last_call += 1;
        let timeout = match request.lane() {
            Lane::Lock => self.timing.node_timeout(),
            Lane::Ledger => self.timing.ledger_timeout(),
        };
        self.releases_in_flight += usize::from(matches!(purpose, Purpose::Release));
        self.calls.insert(
            self.last_call,
            Call {
                node,
                sent: self.now,
                purpose,
            },
        );
        self.actions.push(Action::Send {
            call: self.last_call,
            node,
            request,
            timeout,
        });
    }

    fn set_timer(&mut self, timer: Timer, at: Instant, jitter: Duration) {
        self.actions.push(Action::SetTimer { timer, at, jitter });
    }

    fn on_reply(&mut self, id: CallId, result: Result<Reply, ErrorKind>) {
        let Some(call) = self.calls.remove(&id) else {
            return;
        };

        // A reply from an old incarnation is treated like no reply (PROTOCOL 9).
        let reply = result.ok().filter(|reply| self.observe(id, &call, reply));
        match call.purpose {
            Purpose::Grant(token) => self.on_grant_reply(call.node, call.sent, token, reply),
            Purpose::Read(round) => self.on_read_reply(call.node, round, reply),
            Purpose::WriteBack(round) => self.on_write_back_reply(call.node, round, reply),
            Purpose::Renew(token) => self.on_renew_reply(call.node, call.sent, token, reply),
            Purpose::Release => self.releases_in_flight -= 1,
            Purpose::Observe => {}
            Purpose::Prepare => {
                if reply.is_some_and(|reply| reply.accepted || reply.intact) {
                    self.prepared.insert(call.node);
                } else {
                    self.prepared.remove(&call.node);
                }
            }
            Purpose::Operation(op, part) => self.on_operation_reply(op, part, call.node, reply),
            Purpose::Seed(round) => self.on_seed_reply(call.node, round, reply),
            Purpose::SeedRead(round) => self.on_seed_read_reply(call.node, round, reply),
            Purpose::Bootstrap(round) => self.on_bootstrap_reply(call.node, round, reply),
        }
    }

    /// Stores what a reply says about its node. Returns `false` if the reply is from an old incarnation.
    ///
    /// Run ids have no order, but commands do. If two replies differ, the reply to the later command shows the newer
    /// incarnation. This is certain only on one connection. A node has two, and one can overtake the other. Then an old
    /// incarnation can pass for the newest until the next reply. A claim that it acknowledged is still safe: the next
    /// seed includes all writes in flight (PROTOCOL 7c), and the read for this seed needs the promise of the other
    /// nodes that acknowledged (PROTOCOL 7b).
    fn observe(&mut self, id: CallId, call: &Call, reply: &Reply) -> bool {
        self.highest_token = self.highest_token.max(reply.promised);
        self.led_before |= reply.led;
        let node = &mut self.nodes[call.node];
        let known = node.incarnation.as_ref() == Some(&reply.incarnation);
        let same_incarnation = known && node.amnesiac_since.is_none() == reply.intact;
        // A reply that was overtaken is out of date, so it does not update the node. It still counts for its own
        // command if it is from the current incarnation (PROTOCOL 9).
        if id < node.newest_call {
            return same_incarnation || !self.rules.enforce(Rule::IgnoreOldIncarnations);
        }
        node.newest_call = id;
        // An amnesiac node does not vote, so its promise cannot outvote a leader.
        node.promised = if reply.intact { reply.promised } else { 0 };
        node.intact_since = reply
            .intact_for
            .map(|span| i128::from(self.now.as_nanos()) - clocks::nanos(span));
        let kept_pace = node.read_clock(
            &self.timing,
            self.rules,
            Reading::new(call.sent, self.now, reply.time),
        );
        if !same_incarnation {
            self.on_new_incarnation(call.node, reply);
        } else if !kept_pace {
            self.update_lease();
        }

        // The agent never waits for a lock of its own pod. It may take over that of a former process, but only the one
        // that it has seen here (PROTOCOL 1).
        let node = &mut self.nodes[call.node];
        let in_this_pod = |agent: &AgentId| agent.same_pod(&self.agent);
        node.previous_process_lock = match &reply.owner {
            Some((owner @ Owner::Agent { agent, .. }, _))
                if in_this_pod(agent) && *agent != self.agent =>
            {
                Some(owner.clone())
            }
            _ => None,
        };
        node.foreign_lock = match &reply.owner {
            Some((owner, _)) if node.released_owner.as_ref() == Some(owner) => None,
            Some((Owner::Agent { agent, .. }, _)) if in_this_pod(agent) => None,
            Some((owner, remaining)) => {
                let remaining = remaining.unwrap_or(self.timing.ttl);
                let remaining = if matches!(owner, Owner::Agent { .. }) {
                    self.saw_lock = true;
                    self.longest_ttl = self.longest_ttl.max(remaining);
                    remaining
                } else {
                    // Other clients publish no message when they release the lock, so the agent tries again after one
                    // `ttl` at most.
                    remaining.min(self.timing.ttl)
                };
                Some(ForeignLock {
                    owner: owner.clone(),
                    until: self.now + remaining,
                })
            }
            None => None,
        };
        true
    }

    /// Handles the first reply of a node, or one that shows that it was restarted, flushed, marked or seeded.
    fn on_new_incarnation(&mut self, id: NodeId, reply: &Reply) {
        let node = &mut self.nodes[id];
        let known = node.incarnation.replace(reply.incarnation.clone());
        // If another agent marks the node, the quarantine continues. If a mark has disappeared, the node lost its data
        // again, and the quarantine starts again.
        let same_loss = known.as_ref().is_some_and(|known| {
            known.run == reply.incarnation.run
                && (known.mark.is_empty() || !reply.incarnation.mark.is_empty())
        });
        node.amnesiac_since = if reply.intact {
            None
        } else if same_loss {
            Some(node.amnesiac_since.unwrap_or(self.now))
        } else {
            Some(self.now)
        };
        if known.is_some() && self.rules.enforce(Rule::IgnoreOldIncarnations) {
            self.discard_incarnation(id);
        }
    }

    fn on_message(&mut self, id: NodeId, message: NodeMessage) {
        let leader = self.foreign_leader().map(|(owner, _)| owner);
        let node = &mut self.nodes[id];
        match message {
            NodeMessage::LockTaken {
                owner: Owner::Agent { agent, .. },
                ..
            } if agent.same_pod(&self.agent) => {}
            NodeMessage::LockTaken { owner, ttl } => {
                if let Owner::Agent { token, .. } = owner {
                    self.saw_lock = true;
                    self.highest_token = self.highest_token.max(token);
                    // Only an intact node grants or renews a lock. The next reply will name its incarnation.
                    node.amnesiac_since = None;
                    self.longest_ttl = self.longest_ttl.max(ttl);
                }
                // A renewal that overlapped with the release must not make the agent wait for that owner again.
                let was_released = node.released_owner.as_ref() == Some(&owner);
                node.foreign_lock = (!was_released).then(|| ForeignLock {
                    owner,
                    until: self.now + ttl,
                });
            }
            NodeMessage::LockReleased { owner, listeners } => {
                if node
                    .foreign_lock
                    .as_ref()
                    .is_some_and(|seen| seen.owner == owner)
                {
                    node.foreign_lock = None;
                }
                node.released_owner = Some(owner.clone());
                // The agent's own release after a failed campaign is no reason to try again at once.
                let by_this_agent =
                    matches!(&owner, Owner::Agent { agent, .. } if *agent == self.agent);
                if !by_this_agent {
                    self.on_lock_released(
                        &owner,
                        listeners,
                        leader.is_some_and(|leader| leader == owner),
                    );
                }
            }
            NodeMessage::FirstLeader => self.led_before = true,
            NodeMessage::LeaseWanted { by } => self.on_lease_wanted(&by),
        }
    }
}
