//! A state of the model, and the steps to other states.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use cabloy_redlock::clock::Instant;
use cabloy_redlock::core::{
    Action, CallId, Config, Core, ElectionUpdate, Event, NodeId, OpId, Timer,
};
use cabloy_redlock::ledger::{Put, PutError};
use cabloy_redlock::message::{Reply, Request};
use cabloy_redlock::model::{ModelNode, NodeState};
use cabloy_redlock::record::RunResult;
use cabloy_redlock::rule::Rules;
use cabloy_redlock::{AgentId, Candidacy, ErrorKind, Timing};
use serde_json::json;

use super::cached::Cached;

/// Number of nodes, unless the only one hides its run id.
const NODES: usize = 3;

/// Time that passes while a node restarts, in nanoseconds.
const RESTART: u64 = 1_000_000_000;

/// All attempts belong to this run.
const RUN: &str = "run";

/// Long enough that no lease ends within the bounds. Leaders believe that they lead forever, and only higher tokens
/// stop them.
const TTL: Duration = Duration::from_secs(1 << 20);

/// A state of the model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ModelState {
    /// The agents.
    pub agents: Vec<Cached<Agent>>,
    /// The nodes.
    pub nodes: Vec<Cached<Node>>,
    /// Messages in flight. Any of them may arrive next, or never.
    pub messages: Vec<Cached<Message>>,
    /// Events that an observer has seen.
    pub history: Cached<History>,
    /// Remaining bounds.
    pub left: Bounds,
    /// The active agent, while turns are bounded.
    turn: Option<usize>,
    /// Broken invariants.
    pub broken: BTreeSet<ModelInvariant>,
}

/// How often something may happen. 255 means without limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Bounds {
    /// Changes of the active agent. The other agents take no step, and their messages wait.
    pub turns: u8,
    /// Elections and bootstraps of each agent.
    pub tries: [u8; 3],
    /// Claims.
    pub claims: u8,
    /// Recorded results.
    pub finishes: u8,
    /// Resignations of leaders.
    pub resigns: u8,
    /// Replies that do not arrive at once, or never.
    pub late: u8,
    /// Timeouts of calls. The request may still arrive.
    pub timeouts: u8,
    /// Requests that arrive twice.
    pub duplicates: u8,
    /// Timers for seeds and for repeated requests.
    pub timers: u8,
    /// Restarts and flushes of nodes, with a loss of data.
    pub losses: u8,
    /// Kinds of loss.
    pub kinds: &'static [Loss],
}

/// Kinds of data loss at a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Loss {
    /// The node restarts empty.
    Empty,
    /// The node restarts with the data of the start state.
    Snapshot,
    /// The node restarts with all its data. Agents cannot know that, so it is amnesiac too.
    Nothing,
    /// The node is wiped with FLUSHALL.
    Flush,
}

/// Rules that must hold in every state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ModelInvariant {
    /// A token leads only once.
    TokenOnce,
    /// A leader knows every attempt that started under a lower token.
    KnowsAttempts,
    /// A leader knows every result that was recorded before it began to read.
    KnowsResults,
    /// A leader knows every attempt that a leader with a lower token has read.
    KnowsReadings,
    /// No attempt starts if another one was recorded as done before the claim was sent.
    DoneIsDone,
    /// An amnesiac node has no vote.
    AmnesiacsSilent,
}

impl ModelInvariant {
    /// All invariants.
    pub const ALL: [Self; 6] = [
        Self::TokenOnce,
        Self::KnowsAttempts,
        Self::KnowsResults,
        Self::KnowsReadings,
        Self::DoneIsDone,
        Self::AmnesiacsSilent,
    ];
}

/// An agent, with the state that its driver would keep.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Agent {
    /// The protocol.
    pub core: Core,
    /// Its own clock. It is paused, and only the seed timer moves it.
    now: Instant,
    timers: BTreeMap<Timer, Instant>,
    /// The latest attempt that it knows.
    known: u32,
    /// Results that were recorded when it last began to read.
    recorded: BTreeSet<OpId>,
    open_requests: BTreeMap<OpId, OpenRequest>,
}

/// An open request of an agent.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum OpenRequest {
    Claim {
        attempt: u32,
        token: u64,
        /// Another attempt had been recorded as done when the claim was sent.
        too_late: bool,
    },
    /// Result of this attempt.
    Finish(OpId),
}

/// A node, with its losses.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Node {
    /// Its behaviour.
    pub model: ModelNode,
    /// It has lost its data, and has not been seeded since.
    pub lost: bool,
    /// Number of losses.
    losses: u8,
    snapshot: NodeState,
}

impl Node {
    /// Returns whether the node was seeded after a loss.
    #[must_use]
    pub fn was_given_back(&self) -> bool {
        self.losses > 0 && !self.lost
    }
}

/// A request or reply in flight.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Message {
    agent: usize,
    node: NodeId,
    call: CallId,
    /// True if it is a read of the records.
    read: bool,
    direction: Direction,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Direction {
    /// To the node. `true` while the agent waits for the reply.
    Request(Request, bool),
    /// To the agent.
    Reply(Reply),
}

/// Events that an observer has seen.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct History {
    /// Leader of each token, and the latest attempt that this leader knew.
    pub terms: BTreeMap<u64, (usize, u32)>,
    /// Attempts that started.
    pub started: BTreeMap<OpId, Attempt>,
    /// Attempts that are recorded as done.
    pub done: BTreeSet<OpId>,
    /// A node refused a claim because another attempt is done.
    pub refused: bool,
    last_op: OpId,
}

/// An attempt that started.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Attempt {
    number: u32,
    /// Token of its claim.
    token: u64,
    /// The agent that claimed it.
    agent: usize,
    /// True if it has finished.
    ended: bool,
}

/// An event that leads to another state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// A request arrives, and its reply too.
    Serve(usize),
    /// A request arrives. Its reply is in flight.
    Deliver(usize),
    /// A request arrives, and will arrive again.
    Duplicate(usize),
    /// A reply arrives.
    Answer(usize),
    /// A call times out. Its request may still arrive.
    TimeOut(usize),
    /// A timer fires.
    Fire(usize, Timer),
    /// An agent becomes a candidate.
    BecomeCandidate(usize),
    /// A leader resigns.
    Resign(usize),
    /// A leader claims the attempt after the latest one that it knows.
    Claim(usize),
    /// An agent records its attempt as done.
    Finish(usize, OpId),
    /// A node loses its data.
    Lose(NodeId, Loss),
}

/// Takes one from `left`. Returns `false` if nothing is left.
fn take(left: &mut u8) -> bool {
    let some = *left > 0;
    if *left != u8::MAX {
        *left = left.saturating_sub(1);
    }
    some
}

impl ModelState {
    /// Creates empty nodes, and agents that are not candidates yet. Agent `i` knows token `floors[i]`. With
    /// `hides_run_id`, there is a single node, which hides its run id.
    #[must_use]
    pub fn new(floors: &[u64], hides_run_id: bool, rules: Rules) -> Self {
        let nodes = if hides_run_id { 1 } else { NODES };
        let agent = |(index, min_token): (usize, &u64)| {
            let agent = AgentId {
                pod: format!("p{index}"),
                uid: String::new(),
                process: format!("x{index}"),
            };
            let config = Config {
                agent,
                nodes,
                timing: Timing { ttl: TTL },
                min_token: *min_token,
                rules,
            };
            let mut core = Core::new(config);
            for node in 0..nodes {
                _ = core.step(
                    Instant::default(),
                    Event::NodeConnected {
                        node,
                        durable: false,
                        hides_restarts: hides_run_id,
                    },
                );
            }
            Cached::new(Agent {
                core,
                now: Instant::default(),
                timers: BTreeMap::new(),
                known: 0,
                recorded: BTreeSet::new(),
                open_requests: BTreeMap::new(),
            })
        };
        let node = |index: usize| {
            let mut model = ModelNode::new(&format!("{index}.0"), rules);
            model.hides_run_id = hides_run_id;
            Cached::new(Node {
                model,
                lost: true,
                losses: 0,
                snapshot: NodeState::default(),
            })
        };
        Self {
            agents: floors.iter().enumerate().map(agent).collect(),
            nodes: (0..nodes).map(node).collect(),
            messages: Vec::new(),
            history: Cached::new(History::default()),
            left: Bounds::default(),
            turn: None,
            broken: BTreeSet::new(),
        }
    }

    /// Returns whether an invariant has held so far.
    #[must_use]
    pub fn keeps(&self, invariant: ModelInvariant) -> bool {
        !self.broken.contains(&invariant)
    }

    /// Returns the agent that takes the step or has sent the message.
    fn whose(&self, step: Step) -> Option<usize> {
        match step {
            Step::Serve(index)
            | Step::Deliver(index)
            | Step::Duplicate(index)
            | Step::Answer(index)
            | Step::TimeOut(index) => Some(self.messages[index].agent),
            Step::Fire(agent, _)
            | Step::BecomeCandidate(agent)
            | Step::Resign(agent)
            | Step::Claim(agent)
            | Step::Finish(agent, _) => Some(agent),
            Step::Lose(..) => None,
        }
    }

    /// Adds all possible next steps.
    pub fn steps(&self, steps: &mut Vec<Step>) {
        self.all_steps(steps);
        if self.left.turns == 0 {
            steps.retain(|step| {
                self.whose(*step)
                    .is_none_or(|agent| self.turn.is_none_or(|turn| turn == agent))
            });
        }
    }

    fn all_steps(&self, steps: &mut Vec<Step>) {
        let left = &self.left;
        for (index, message) in self.messages.iter().enumerate() {
            match message.direction {
                Direction::Reply(_) => steps.push(Step::Answer(index)),
                Direction::Request(_, waited) => {
                    if left.late < u8::MAX || !waited {
                        steps.push(Step::Serve(index));
                    }
                    if waited && left.late > 0 {
                        steps.push(Step::Deliver(index));
                    }
                    if waited && left.timeouts > 0 {
                        steps.push(Step::TimeOut(index));
                    }
                    if left.duplicates > 0 {
                        steps.push(Step::Duplicate(index));
                    }
                }
            }
        }
        for (index, agent) in self.agents.iter().enumerate() {
            let may = |timer: &&Timer| {
                if **timer == Timer::Retry {
                    left.tries[index] > 0
                } else {
                    left.timers > 0
                }
            };
            steps.extend(
                agent
                    .timers
                    .keys()
                    .filter(may)
                    .map(|timer| Step::Fire(index, *timer)),
            );
            if agent.core.term_token().is_none() && left.tries[index] > 0 {
                steps.push(Step::BecomeCandidate(index));
            }
            if agent.core.term_token().is_some() {
                if left.resigns > 0 {
                    steps.push(Step::Resign(index));
                }
                if left.claims > 0 {
                    steps.push(Step::Claim(index));
                }
            }
        }
        if left.finishes > 0 {
            let open = self
                .history
                .started
                .iter()
                .filter(|(_, attempt)| !attempt.ended);
            steps.extend(open.map(|(op, attempt)| Step::Finish(attempt.agent, *op)));
        }
        if left.losses > 0 {
            for node in 0..self.nodes.len() {
                // Only one node at a time may be without its data.
                if (0..self.nodes.len()).all(|other| other == node || !self.nodes[other].lost) {
                    steps.extend(left.kinds.iter().map(|loss| Step::Lose(node, *loss)));
                }
            }
        }
    }

    /// Takes a step. Returns `false` if the state is unchanged.
    #[expect(clippy::too_many_lines, reason = "one arm for each kind of step")]
    pub fn take_step(&mut self, step: Step) -> bool {
        if let Some(agent) = self.whose(step)
            && self.turn != Some(agent)
            && self.left.turns < u8::MAX
        {
            // Any agent may take the first turn.
            if self.turn.is_some() {
                take(&mut self.left.turns);
            }
            self.turn = Some(agent);
        }
        match step {
            Step::Serve(index) => {
                let message = self.messages.remove(index);
                if let Some(reply) = self.serve(&message) {
                    self.step(
                        message.agent,
                        Event::Reply {
                            call: message.call,
                            result: Ok(reply),
                        },
                    );
                }
            }
            Step::Deliver(index) => {
                take(&mut self.left.late);
                let message = self.messages.remove(index);
                if let Some(reply) = self.serve(&message) {
                    self.send(Message {
                        direction: Direction::Reply(reply),
                        ..Message::clone(&message)
                    });
                }
            }
            Step::Duplicate(index) => {
                take(&mut self.left.duplicates);
                let message = self.messages[index].clone();
                if let Direction::Request(request, _) = &message.direction {
                    let again = Message {
                        direction: Direction::Request(request.clone(), false),
                        ..Message::clone(&message)
                    };
                    self.messages.remove(index);
                    self.send(again);
                }
                if let Some(reply) = self.serve(&message) {
                    self.send(Message {
                        direction: Direction::Reply(reply),
                        ..Message::clone(&message)
                    });
                }
            }
            Step::Answer(index) => {
                let message = self.messages.remove(index);
                if let Direction::Reply(reply) = &message.direction {
                    self.step(
                        message.agent,
                        Event::Reply {
                            call: message.call,
                            result: Ok(reply.clone()),
                        },
                    );
                }
            }
            Step::TimeOut(index) => {
                take(&mut self.left.timeouts);
                let message = self.messages.remove(index);
                if let Direction::Request(request, _) = &message.direction {
                    self.send(Message {
                        direction: Direction::Request(request.clone(), false),
                        ..Message::clone(&message)
                    });
                }
                self.step(
                    message.agent,
                    Event::Reply {
                        call: message.call,
                        result: Err(ErrorKind::Timeout),
                    },
                );
            }
            Step::Fire(agent, timer) => {
                let before = self.agents[agent].clone();
                let messages = self.messages.len();
                self.agents[agent].edit(|agent| {
                    if let Some(at) = agent.timers.remove(&timer)
                        && timer == Timer::Seed
                    {
                        agent.now = agent.now.max(at);
                    }
                });
                self.step(agent, Event::Timer(timer));
                if self.agents[agent].core == before.core && self.messages.len() == messages {
                    return false;
                }
                if timer != Timer::Retry {
                    take(&mut self.left.timers);
                }
            }
            Step::BecomeCandidate(agent) => {
                let before = self.agents[agent].clone();
                self.step(agent, Event::SetCandidacy(Candidacy::Candidate));
                return self.agents[agent] != before;
            }
            Step::Resign(agent) => {
                take(&mut self.left.resigns);
                self.step(agent, Event::SetCandidacy(Candidacy::Withdrawn));
            }
            Step::Claim(agent) => {
                take(&mut self.left.claims);
                self.claim(agent);
            }
            Step::Finish(agent, attempt) => {
                take(&mut self.left.finishes);
                let op = self.next_op();
                self.history.edit(|history| {
                    if let Some(attempt) = history.started.get_mut(&attempt) {
                        attempt.ended = true;
                    }
                });
                self.agents[agent]
                    .edit(|agent| agent.open_requests.insert(op, OpenRequest::Finish(attempt)));
                let result = RunResult {
                    nonce: nonce(attempt),
                    done: true,
                    data: json!(null).into(),
                };
                self.step(
                    agent,
                    Event::Finish {
                        op,
                        id: RUN.into(),
                        result,
                    },
                );
            }
            Step::Lose(node, loss) => {
                take(&mut self.left.losses);
                self.lose(node, loss);
            }
        }
        true
    }

    fn next_op(&mut self) -> OpId {
        self.history.edit(|history| {
            history.last_op += 1;
            history.last_op
        })
    }

    fn claim(&mut self, agent: usize) {
        let Some(token) = self.agents[agent].core.term_token() else {
            return;
        };
        let op = self.next_op();
        let too_late = !self.history.done.is_empty();
        let attempt = self.agents[agent].known + 1;
        self.agents[agent].edit(|agent| {
            agent.open_requests.insert(
                op,
                OpenRequest::Claim {
                    attempt,
                    token,
                    too_late,
                },
            )
        });
        let put = Put {
            id: RUN.into(),
            attempt,
            nonce: nonce(op),
            data: json!(null).into(),
        };
        self.step(
            agent,
            Event::Put {
                op,
                token,
                puts: vec![put],
            },
        );
    }

    /// Takes the data of a node, or restarts it with the same data under a new run id.
    pub fn lose(&mut self, node: NodeId, loss: Loss) {
        self.nodes[node].edit(
            |Node {
                 model,
                 lost,
                 losses,
                 snapshot,
             }| {
                *losses += 1;
                let run = format!("{node}.{losses}");
                match loss {
                    Loss::Empty => model.restart(&run, NodeState::default()),
                    Loss::Snapshot => model.restart(&run, snapshot.clone()),
                    Loss::Nothing => model.restart(&run, model.state().clone()),
                    Loss::Flush => model.flush(),
                }
                // Nobody notices the restart of a node that hides its run id.
                *lost = !(model.hides_run_id && model.intact());
            },
        );
        if self.nodes[node].model.hides_run_id {
            self.pass_restart();
        }
    }

    /// Lets the time of a restart pass. It breaks all connections.
    fn pass_restart(&mut self) {
        for agent in &mut self.agents {
            agent.edit(|agent| agent.now = agent.now + Duration::from_nanos(RESTART));
        }
        for message in std::mem::take(&mut self.messages) {
            let result = Err(ErrorKind::Timeout);
            let call = message.call;
            self.step(message.agent, Event::Reply { call, result });
        }
    }

    /// Saves the data of each node as the snapshot for later restarts.
    pub fn save(&mut self) {
        for node in &mut self.nodes {
            node.edit(|node| node.snapshot = node.model.state().clone());
        }
    }

    /// Executes a request at its node. Returns the reply if the agent still waits for it.
    fn serve(&mut self, message: &Message) -> Option<Reply> {
        let Direction::Request(request, waited) = &message.direction else {
            return None;
        };
        let (reply, voted) = self.nodes[message.node].edit(|node| {
            // Agents use the time of a node that hides its run id for their tokens.
            let restarts = u64::from(node.model.hides_run_id) * u64::from(node.losses + 1);
            let now = Instant::from_nanos(restarts * RESTART);
            let (reply, _) = node.model.apply(now, request);
            // Time is paused, so locks must not last.
            node.model.expire();
            let seeded = matches!(request, Request::Seed { .. });
            node.lost &= !(seeded && reply.accepted);
            let is_safe = matches!(
                request,
                Request::PrepareSeed { .. } | Request::ReadStale { .. } | Request::Peek { .. }
            );
            let voted = node.lost && reply.accepted && !is_safe;
            (reply, voted)
        });
        if voted {
            self.broken.insert(ModelInvariant::AmnesiacsSilent);
        }
        waited.then_some(reply)
    }

    /// Adds a message in a fixed order, so that the same set of messages is the same state.
    fn send(&mut self, message: Message) {
        let key = |message: &Message| {
            (
                message.agent,
                message.call,
                matches!(message.direction, Direction::Reply(_)),
            )
        };
        let at = self
            .messages
            .partition_point(|other| key(other) <= key(&message));
        self.messages.insert(at, Cached::new(message));
    }

    /// Passes an event to a core, and executes its actions.
    fn step(&mut self, index: usize, event: Event) {
        let actions = self.agents[index].edit(|agent| agent.core.step(agent.now, event));
        let term_token = self.agents[index].core.term_token();
        let leads = term_token.is_some();
        let begins = |action: &Action| match action {
            // A leader that proposes a new token starts an election too.
            Action::Send {
                request: Request::Grant { token, .. },
                ..
            } => Some(*token) != term_token,
            Action::Send {
                request: Request::PrepareSeed { .. },
                ..
            } => !leads,
            _ => false,
        };
        let reads = |action: &Action| {
            matches!(
                action,
                Action::Send {
                    request: Request::Read { .. },
                    ..
                }
            )
        };
        let goes_on = |action: &Action| match action {
            Action::Notify(ElectionUpdate::Leading { .. })
            | Action::Send {
                request: Request::Seed { .. },
                ..
            } => true,
            Action::Send {
                request: Request::Put { .. },
                ..
            } => !leads,
            action => reads(action),
        };
        if actions.iter().any(goes_on) {
            self.forget_reads(index);
        }
        let tries = actions.iter().any(begins) && take(&mut self.left.tries[index]);
        for action in actions {
            if tries || !begins(&action) {
                self.carry_out(index, action);
            }
        }
    }

    /// Drops the reads of a finished round.
    fn forget_reads(&mut self, agent: usize) {
        self.messages
            .retain(|message| message.agent != agent || !message.read);
    }

    fn carry_out(&mut self, index: usize, action: Action) {
        match action {
            // Locks do not last here, so there is nothing to release and no lease to wait for.
            Action::Send {
                request: Request::Release { .. } | Request::AskForLease { .. },
                ..
            } => {}
            Action::Send {
                call,
                node,
                request,
                ..
            } => {
                if matches!(request, Request::Read { .. })
                    && self.agents[index].core.term_token().is_none()
                {
                    let recorded = self.history.done.clone();
                    self.agents[index].edit(|agent| agent.recorded = recorded);
                }
                let read = matches!(request, Request::Read { .. });
                self.send(Message {
                    agent: index,
                    node,
                    call,
                    read,
                    direction: Direction::Request(request, true),
                });
            }
            Action::SetTimer {
                timer: timer @ (Timer::Retry | Timer::Seed | Timer::Resend),
                at,
                ..
            } => {
                self.agents[index].edit(|agent| agent.timers.insert(timer, at));
            }
            Action::Notify(ElectionUpdate::Leading { token, records, .. }) => {
                let known = records.get(RUN);
                let attempt = known.map_or(0, |run| run.attempt);
                let unread = |op: &OpId| known.and_then(|run| run.result(&nonce(*op))).is_none();
                if self.agents[index].recorded.iter().any(unread) {
                    self.broken.insert(ModelInvariant::KnowsResults);
                }
                self.agents[index].edit(|agent| agent.known = attempt);
                if self
                    .history
                    .edit(|history| history.terms.insert(token, (index, attempt)))
                    .is_some()
                {
                    self.broken.insert(ModelInvariant::TokenOnce);
                }
                self.knows_attempts();
            }
            Action::Notify(ElectionUpdate::RecordsChanged(records)) => {
                if let Some(run) = records.iter().find(|record| record.id == RUN) {
                    self.agents[index].edit(|agent| agent.known = run.attempt);
                }
            }
            Action::ReportPut { op, results } => {
                let Some(OpenRequest::Claim {
                    attempt,
                    token,
                    too_late,
                }) = self.agents[index].edit(|agent| agent.open_requests.remove(&op))
                else {
                    return;
                };
                match results.as_slice() {
                    [Ok(())] => {
                        let started = Attempt {
                            number: attempt,
                            token,
                            agent: index,
                            ended: false,
                        };
                        self.history
                            .edit(|history| history.started.insert(op, started));
                        if too_late {
                            self.broken.insert(ModelInvariant::DoneIsDone);
                        }
                        self.knows_attempts();
                    }
                    [Err(PutError::AlreadyDone(_))] => {
                        self.history.edit(|history| history.refused = true);
                    }
                    _ => {}
                }
            }
            Action::ReportFinish { op, result } => {
                let ask = self.agents[index].edit(|agent| agent.open_requests.remove(&op));
                if let (Some(OpenRequest::Finish(attempt)), Ok(())) = (ask, result) {
                    self.history.edit(|history| history.done.insert(attempt));
                }
            }
            Action::SetTimer { .. }
            | Action::Notify(_)
            | Action::ReportRead { .. }
            | Action::ReportDelete { .. } => {}
        }
    }

    fn knows_attempts(&mut self) {
        let History { terms, started, .. } = &*self.history;
        let unknown = |(token, (_, known)): (&u64, &(usize, u32))| {
            started
                .values()
                .any(|run| run.token < *token && run.number > *known)
        };
        let in_order = terms.values().is_sorted_by_key(|(_, known)| *known);
        if terms.iter().any(unknown) {
            self.broken.insert(ModelInvariant::KnowsAttempts);
        }
        if !in_order {
            self.broken.insert(ModelInvariant::KnowsReadings);
        }
    }

    /// Describes a step.
    #[must_use]
    pub fn describe(&self, step: Step) -> String {
        let node = |node: NodeId| ["A", "B", "C"][node];
        let call = |index: usize| self.messages[index].to_string();
        match step {
            Step::Serve(index) => format!("{}, answered at once", call(index)),
            Step::Deliver(index) => format!("{}, not answered yet", call(index)),
            Step::Duplicate(index) => format!("{}, and once more later", call(index)),
            Step::Answer(index) => call(index),
            Step::TimeOut(index) => format!("times out: {}", call(index)),
            Step::Fire(agent, timer) => format!("agent {agent}: timer {timer:?}"),
            Step::BecomeCandidate(agent) => format!("agent {agent} becomes a candidate"),
            Step::Resign(agent) => format!("agent {agent} resigns"),
            Step::Claim(agent) => format!("agent {agent} claims"),
            Step::Finish(agent, attempt) => format!("agent {agent}: {} has ended", nonce(attempt)),
            Step::Lose(at, loss) => format!("{} loses its data: {loss:?}", node(at)),
        }
    }
}

/// Returns the nonce of an attempt.
fn nonce(op: OpId) -> String {
    format!("n{op}")
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let node = ["A", "B", "C"][self.node];
        match &self.direction {
            Direction::Request(request, waited) => {
                let late = if *waited { "" } else { " (nobody waits)" };
                write!(f, "agent {} -> {node}{late}: {request:?}", self.agent)
            }
            Direction::Reply(reply) => {
                let Reply {
                    incarnation,
                    intact,
                    promised,
                    accepted,
                    body,
                    ..
                } = reply;
                let incarnation = format!("{}/{}", incarnation.run, incarnation.mark);
                let says = if *accepted { "yes" } else { "no" };
                let intact = if *intact { "" } else { ", amnesiac" };
                write!(
                    f,
                    "agent {} <- {node}: {says}, {incarnation}{intact}, promised {promised}, \
                     {body:?}",
                    self.agent
                )
            }
        }
    }
}

/// Helpers that build start states. They run without bounds and faults.
impl ModelState {
    /// Seeds each node, as an earlier leader would have done.
    pub fn remember(&mut self) {
        for node in &mut self.nodes {
            node.edit(|node| {
                let (marked, _) = node.model.apply(
                    Instant::default(),
                    &Request::PrepareSeed { mark: "m".into() },
                );
                let seed = Request::Seed {
                    incarnation: marked.incarnation,
                    promised: 0,
                    led: true,
                    records: [].into(),
                };
                node.model.apply(Instant::default(), &seed);
                node.lost = false;
            });
        }
    }

    /// Delivers all messages between `agent` and these nodes, until none is left.
    pub fn settle(&mut self, agent: usize, nodes: &[NodeId]) {
        let due =
            |message: &Cached<Message>| message.agent == agent && nodes.contains(&message.node);
        while let Some(index) = self.messages.iter().position(due) {
            let step = match self.messages[index].direction {
                Direction::Request(..) => Step::Serve(index),
                Direction::Reply(_) => Step::Answer(index),
            };
            self.take_step(step);
        }
    }

    /// Delivers the first message between `agent` and this node, with its reply.
    pub fn deliver(&mut self, agent: usize, node: NodeId) {
        let due = |message: &Cached<Message>| message.agent == agent && message.node == node;
        if let Some(index) = self.messages.iter().position(due) {
            self.take_step(Step::Serve(index));
        }
    }
}
