//! The simulation: agents, nodes and the network between them. The seed decides what happens next.
//!
//! * `pod`, `ledger_client`, `open_requests`, `other_clients`: agents, their requests, and other Redlock clients;
//! * `faults`: injected faults; `script`: rare chains of events; `stream`: messages that a script holds back;
//! * `moves`: edits of the masters, and the operator's part in moving the ledger;
//! * `liveness`: what must hold after the last fault;
//! * `engine`: the schedule engine, its apps and its invariants.

pub(crate) mod engine;
mod faults;
mod ledger_client;
pub(crate) mod liveness;
mod moves;
mod open_requests;
mod other_clients;
mod pod;
mod script;
mod stream;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::files::agent_config::{AgentFile, Schedule};
use cabloy_redlock::core::{CallId, Event, NodeId, Timer};
use cabloy_redlock::message::{Body, Incarnation, NodeMessage, Reply, Request};
use cabloy_redlock::model::{ModelNode, NodeState};
use cabloy_redlock::node_sets::{Epoch, NodeList};
use cabloy_redlock::rule::{Rule, Rules};
use cabloy_redlock::{ErrorKind, Timing};

use self::engine::{AgentHost, EVENTS, RunOracle, Workload};
use self::moves::{Masters, MoveStep};
use self::other_clients::OtherClient;
use self::pod::Pod;
use self::script::Script;
use self::stream::Stream;
use crate::clock::{Clock, MS, Time};
use crate::invariants::{Invariant, Locks, Oracle, Violation, broken};
use crate::profile::{Clocks, DataLoss, FAULTS, Fault, FullNodes, Plan};
use crate::rng::Rng;
use crate::trace::{ShownReply, ShownRequest};

/// Index of an agent.
pub(crate) type PodId = usize;

/// A scheduled event.
#[derive(Debug)]
pub(crate) enum Due {
    Request {
        pod: PodId,
        process: u32,
        call: CallId,
        node: NodeId,
        request: Request,
    },
    Reply {
        pod: PodId,
        process: u32,
        call: CallId,
        node: NodeId,
        reply: Box<Reply>,
        written: Time,
    },
    Failure {
        pod: PodId,
        process: u32,
        call: CallId,
        error: ErrorKind,
    },
    Message {
        pod: PodId,
        process: u32,
        node: NodeId,
        message: NodeMessage,
    },
    Timer {
        pod: PodId,
        process: u32,
        epoch: Epoch,
        timer: Timer,
        set: u64,
    },
    Event {
        pod: PodId,
        process: u32,
        event: Event,
    },
    /// New files with other masters reach a pod.
    Masters {
        pod: PodId,
        version: u64,
        list: NodeList,
    },
    /// The next step of a move to other masters.
    Move(MoveStep),
    /// A broken link may work again.
    Heal {
        pod: PodId,
        node: NodeId,
    },
    NodeUp(NodeId),
    /// An agent's process or machine resumes.
    Resume(PodId),
    Start(PodId),
    Fault,
    ClientRequest,
    OtherClient(crate::simulation::other_clients::Step),
    Engine(engine::ScheduledEvent),
    /// An agent sends a request, because a node is about to be seeded.
    Burst,
    /// Nothing happens. Marks the end of a storm or of a wait.
    Nothing,
}

/// An event with its time. Events at the same time keep the order in which they were scheduled.
struct QueuedEvent(Time, u64, Box<Due>);

impl PartialEq for QueuedEvent {
    fn eq(&self, other: &Self) -> bool {
        (self.0, self.1) == (other.0, other.1)
    }
}

impl Eq for QueuedEvent {}

impl PartialOrd for QueuedEvent {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for QueuedEvent {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.0, self.1).cmp(&(other.0, other.1))
    }
}

/// The Redis server of a node.
#[expect(clippy::struct_excessive_bools, reason = "its faults are independent")]
pub(crate) struct Server {
    pub(crate) model: ModelNode,
    pub(crate) clock: Clock,
    /// It was seeded since its last loss. This is the truth, whatever the server reports.
    pub(crate) intact: bool,
    /// It answers nothing before this time, and then everything.
    pub(crate) stalled: Time,
    /// It has no memory left.
    pub(crate) full: bool,
    pub(crate) down: bool,
    /// It is down for good, or never existed.
    pub(crate) gone: bool,
    /// Time of its clock's last jump.
    pub(crate) jumped: Time,
    pub(crate) restarts: u32,
    /// Older data, for restarts.
    pub(crate) snapshots: Vec<NodeState>,
    /// The last incarnation that was intact, and the time of its first such reply.
    intact_since: Option<(Incarnation, Time)>,
}

impl Server {
    pub(crate) fn new(model: ModelNode, clock: Clock, intact: bool) -> Self {
        Self {
            model,
            clock,
            intact,
            stalled: 0,
            full: false,
            down: false,
            gone: false,
            jumped: 0,
            restarts: 0,
            snapshots: Vec::new(),
            intact_since: None,
        }
    }

    /// Works like `prelude.lua`.
    fn intact_for(&mut self, reply: &Reply, now: Time) -> Option<Duration> {
        if !reply.intact || self.model.hides_run_id {
            return None;
        }
        let noted = &mut self.intact_since;
        noted.take_if(|(incarnation, _)| *incarnation != reply.incarnation);
        let (_, since) = noted.get_or_insert_with(|| (reply.incarnation.clone(), now));
        Some(Duration::from_nanos(now - *since))
    }
}

/// The network link between an agent and a node.
#[derive(Clone, Copy, Default)]
pub(crate) struct Link {
    /// Requests are lost until this time.
    pub(crate) requests_lost_until: Time,
    /// Replies are lost until this time.
    pub(crate) replies_lost_until: Time,
    /// True if the agent's driver is connected.
    pub(crate) up: bool,
    /// Arrival of the last message of each stream.
    last: [Time; 4],
}

/// Counters of one or many simulations.
#[derive(Clone, Debug, Default)]
pub struct Stats {
    /// Steps of election cores.
    pub steps: u64,
    /// Terms.
    pub elections: u64,
    /// Claims that started.
    pub claims: u64,
    /// Recorded results.
    pub results: u64,
    /// Number of times that a majority lost its data.
    pub losses: u64,
    /// Injected faults, in the order of [`FAULTS`].
    pub faults: [u64; FAULTS.len()],
    /// Writes that a full node has executed.
    pub writes_while_full: u64,
    /// Highest number of records on a full node.
    pub most_records: usize,
    /// Steps of engines.
    pub engine_steps: u64,
    /// Calls to apps.
    pub calls: u64,
    /// Queries to apps about the calls of a former process.
    pub questions: u64,
    /// Calls that delegates have made.
    pub calls_of_delegates: u64,
    /// Starts that were lost after the last fault.
    pub lost_starts: u64,
    /// Injected events, in the order of [`EVENTS`].
    pub events: [u64; EVENTS.len()],
    /// Longest time from the last fault until an agent led, in ttls.
    pub settled: f64,
    /// Longest handover, in ttls.
    pub handed_over: f64,
    /// Moves of the ledger to other masters.
    pub moves: u64,
    /// Longest time from the last fault until the newest masters had the ledger, in ttls.
    pub moved: f64,
}

impl Stats {
    pub(crate) fn add(&mut self, other: &Self) {
        self.steps += other.steps;
        self.elections += other.elections;
        self.claims += other.claims;
        self.results += other.results;
        self.questions += other.questions;
        self.calls_of_delegates += other.calls_of_delegates;
        self.lost_starts += other.lost_starts;
        self.losses += other.losses;
        self.engine_steps += other.engine_steps;
        self.calls += other.calls;
        self.writes_while_full += other.writes_while_full;
        self.most_records = self.most_records.max(other.most_records);
        for (all, one) in self.events.iter_mut().zip(other.events) {
            *all += one;
        }
        for (all, one) in self.faults.iter_mut().zip(other.faults) {
            *all += one;
        }
        self.settled = self.settled.max(other.settled);
        self.moves += other.moves;
        self.moved = self.moved.max(other.moved);
        self.handed_over = self.handed_over.max(other.handed_over);
    }
}

/// Result of a simulation.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// Counters.
    pub stats: Stats,
    /// The broken invariant.
    pub violation: Option<Violation>,
    /// A line for each event, if a trace was requested.
    pub trace: Vec<String>,
}

pub(crate) struct Simulation {
    pub(crate) plan: Plan,
    pub(crate) rng: Rng,
    pub(crate) rules: Rules,
    pub(crate) now: Time,
    queue: BinaryHeap<Reverse<QueuedEvent>>,
    planned: u64,
    pub(crate) nodes: Vec<Server>,
    /// Nodes of each set.
    pub(crate) sets: BTreeMap<Epoch, Range<NodeId>>,
    pub(crate) masters: Masters,
    pub(crate) pods: Vec<Pod>,
    pub(crate) links: Vec<Vec<Link>>,
    pub(crate) other_clients: Vec<OtherClient>,
    pub(crate) oracle: Oracle,
    pub(crate) locks: Locks,
    /// Nodes that have stored each claim, as a bit mask.
    pub(crate) stored: BTreeMap<String, u64>,
    /// The last fault has ended.
    pub(crate) calm: bool,
    /// Most messages are lost until this time.
    pub(crate) storm: Time,
    pub(crate) full_nodes: Option<FullNodes>,
    /// The operator's copy of the highest token, which is out of date. New processes start above it.
    pub(crate) mirror: u64,
    pub(crate) longest_ttl: Duration,
    pub(crate) last_op: u64,
    pub(crate) first_run: u64,
    pub(crate) script: Option<Script>,
    /// Streams that are held back, with their messages.
    pub(crate) held: BTreeMap<Stream, Vec<Due>>,
    /// The ledger's replies to engines, while they are held back.
    pub(crate) readings: Option<Vec<engine::ScheduledEvent>>,
    /// True if the simulation has engines. Otherwise the following fields are unused.
    pub(crate) with_engine: bool,
    pub(crate) workload: Workload,
    pub(crate) hosts: Vec<AgentHost>,
    pub(crate) run_oracle: RunOracle,
    pub(crate) books: engine::Books,
    pub(crate) releases: engine::Releases,
    pub(crate) cut_nodes: engine::CutNodes,
    /// The operator's latest files.
    pub(crate) file: Arc<AgentFile>,
    pub(crate) version: u64,
    /// The newest revision of the app.
    pub(crate) revision: u64,
    pub(crate) last_trigger: u64,
    /// Number of edits of schedules.
    pub(crate) edits: u64,
    /// Removed schedules, which may return.
    pub(crate) taken_out: Vec<Schedule>,
    pub(crate) outcome: Outcome,
    pub(crate) check: Check,
    tracing: bool,
}

/// Selects the invariants to check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Check {
    /// All invariants.
    All,
    /// Only invariants whose failure does harm. The others explain why no harm happens.
    DamageOnly,
}

/// Rules of the protocol that are enabled.
#[derive(Clone, Copy, Debug, Default)]
pub struct RuleSets {
    /// Rules of the election and the ledger.
    pub election: Rules,
    /// Rules of the engine, if the simulation has engines.
    pub engine: Option<cabloy_engine::safeguards::Rules>,
    /// Number of nodes in a simulation whose first node hides its run id. By default, none does.
    pub hides_one_of: Option<usize>,
    /// Lets nodes run out of memory. By default, none does.
    pub full_nodes: Option<FullNodes>,
    /// Whether schedules have `runOn: AnyPod`.
    pub spreads: bool,
    /// What happens in a simulation with engines.
    pub scenario: Scenario,
}

/// Kind of the worlds that a seed draws.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Scenario {
    /// Frequent jobs, with the faults of the seed's profile.
    #[default]
    Faults,
    /// Jobs are rare and long, and each tick is accounted for.
    Nights,
    /// Releases overlap, fail and are rolled back, and a worker runs beside web.
    Releases,
    /// Nodes lose the API server, so that their pods keep old files.
    CutNodes,
}

impl RuleSets {
    /// Returns all rules, for a simulation with engines.
    #[must_use]
    pub fn with_engine() -> Self {
        Self {
            engine: Some(cabloy_engine::safeguards::Rules::default()),
            ..Self::default()
        }
    }
}

impl From<Rules> for RuleSets {
    fn from(election: Rules) -> Self {
        Self {
            election,
            ..Self::default()
        }
    }
}

/// Runs the simulation of a seed.
#[must_use]
pub fn run(seed: u64, rules: impl Into<RuleSets>, check: Check, tracing: bool) -> Outcome {
    let mut world = Simulation::new(seed, rules.into(), check, tracing);
    if tracing {
        let plan = format!("{:?}", world.plan);
        world.log_event(|| plan);
        if world.with_engine {
            let workload = format!("{:?}", world.workload);
            world.log_event(|| workload);
        }
    }
    let result = world.run_events();
    let mut outcome = world.outcome;
    outcome.stats.elections = world.oracle.elections();
    outcome.stats.losses = world.oracle.losses;
    outcome.violation = result.err();
    if let (Some(violation), true) = (&outcome.violation, tracing) {
        outcome.trace.push(format!("BROKEN {violation}"));
    }
    outcome
}

impl Simulation {
    fn draw_plan(
        seed: u64,
        scenario: Scenario,
        has_engine: bool,
        hides_one_of: Option<usize>,
        rng: &mut Rng,
    ) -> Plan {
        match (scenario, hides_one_of) {
            (Scenario::Nights, _) => Plan::draw_for_nights(rng),
            (Scenario::CutNodes, _) => Plan {
                agents: rng.one_of(&[2, 3, 4]),
                ..Plan::draw_for_nights(rng)
            },
            // Scripts need the pods and tasks of the other worlds.
            (Scenario::Releases, _) => Plan::draw_for_engines(0, rng),
            _ if has_engine => Plan::draw_for_engines(seed, rng),
            (_, Some(nodes)) => Plan::draw_for_hidden_run_ids(nodes, rng),
            (_, None) => Plan::draw(seed, rng),
        }
    }

    fn new(seed: u64, rules: RuleSets, check: Check, tracing: bool) -> Self {
        let RuleSets {
            election: rules,
            engine,
            hides_one_of,
            full_nodes,
            spreads,
            scenario,
        } = rules;
        let nights = scenario == Scenario::Nights;
        let releases = scenario == Scenario::Releases;
        let cut_nodes = scenario == Scenario::CutNodes;
        let mut rng = Rng::new(seed);
        let plan = Self::draw_plan(seed, scenario, engine.is_some(), hides_one_of, &mut rng);
        let workload = Workload::draw(plan.ttl, &mut rng).adapted(plan.script.is_some(), spreads);
        let mut workload = if nights {
            workload.for_nights(&mut rng)
        } else {
            workload
        };
        let releases = if releases {
            engine::Releases::draw(&mut workload, plan.agents, &mut rng)
        } else {
            engine::Releases::default()
        };
        let file = Arc::new(workload.file.clone());
        let rules = if plan.no_quarantine {
            rules.less(Rule::Quarantine)
        } else {
            rules
        };
        let mut world = Self {
            rules,
            now: 0,
            queue: BinaryHeap::new(),
            planned: 0,
            nodes: Vec::new(),
            sets: BTreeMap::from([(0, 0..plan.nodes)]),
            masters: Masters::new(&plan),
            pods: Vec::new(),
            links: vec![
                vec![
                    Link {
                        up: true,
                        ..Link::default()
                    };
                    plan.nodes
                ];
                plan.agents
            ],
            other_clients: Vec::new(),
            oracle: Oracle::default(),
            locks: Locks::default(),
            stored: BTreeMap::new(),
            calm: false,
            storm: 0,
            full_nodes,
            mirror: 0,
            longest_ttl: plan.ttl,
            last_op: 0,
            first_run: 0,
            script: None,
            held: BTreeMap::new(),
            readings: None,
            with_engine: engine.is_some(),
            workload,
            hosts: Vec::new(),
            run_oracle: RunOracle::new(&file),
            books: engine::Books::default(),
            releases,
            cut_nodes: engine::CutNodes::default(),
            file,
            version: 0,
            revision: 1,
            last_trigger: 0,
            edits: 0,
            taken_out: Vec::new(),
            outcome: Outcome::default(),
            check,
            tracing,
            plan,
            rng,
        };
        if full_nodes.is_some() {
            world.plan.weights[Fault::Fill as usize] = 8;
        }
        world.books.are_kept = nights;
        world.cut_nodes.are_drawn = cut_nodes;
        world.add_members(engine, hides_one_of.is_some());
        world
    }

    fn add_members(&mut self, engine: Option<cabloy_engine::safeguards::Rules>, hides_one: bool) {
        let rules = self.rules;
        let timing = Timing { ttl: self.plan.ttl };
        for id in 0..self.plan.nodes {
            let far = if self.plan.skewed_node == Some(id) {
                20 * nanos(self.plan.ttl)
            } else {
                0
            };
            let clock = Clock::new(100_000_000 * MS + far + self.rng.below(MS), self.rate());
            let mut model = ModelNode::new(&format!("n{id}"), rules);
            model.hides_run_id = hides_one && id == 0;
            if self.plan.seeded {
                seed_empty(&mut model, clock.read(0));
            }
            let intact = self.plan.seeded;
            self.nodes.push(Server::new(model, clock, intact));
        }
        for id in 0..self.plan.agents {
            let clock = Clock::new(self.rng.between(1, 1_000_000) * MS, self.rate());
            self.pods
                .push(Pod::new(id, clock, timing, self.plan.nodes, 0, rules));
            if let Some(rules) = engine {
                let program = self.releases.program_of(id);
                self.hosts
                    .push(AgentHost::new(id, program, Arc::clone(&self.file), rules));
            }
        }
    }

    /// Returns a random deviation of a clock, in millionths.
    pub(crate) fn rate(&mut self) -> i64 {
        // In a script, clocks run within the bound. A leader that lost its lease could not play its part.
        let loose = self.plan.clocks == Clocks::Loose && self.plan.script.is_none();
        let limit = if loose { 50_000 } else { 4500 };
        // Extreme clocks find the most errors.
        let rate = i64::try_from(self.rng.below(2 * limit + 1)).unwrap_or_default();
        let rate = rate - i64::try_from(limit).unwrap_or_default();
        let extreme = i64::try_from(limit).unwrap_or_default() * rate.signum();
        if self.rng.chance(500) { extreme } else { rate }
    }

    fn run_events(&mut self) -> Result<(), Violation> {
        for pod in 0..self.pods.len() {
            let soon = self.rng.below(nanos(self.plan.ttl) / 20);
            self.plan_in(soon, Due::Start(pod));
        }
        self.plan_in(nanos(self.plan.ttl) / 10, Due::Fault);
        if self.with_engine {
            self.engine_in(nanos(self.plan.ttl) / 10, engine::ScheduledEvent::Fault);
        } else {
            self.plan_in(nanos(self.plan.ttl) / 10, Due::ClientRequest);
        }
        if self.plan.moves {
            self.begin_moves();
        }
        while self.outcome.stats.steps < self.plan.steps {
            self.process_next_event()?;
        }
        if self.books.are_kept {
            self.nights_pass()
        } else if self.cut_nodes.are_drawn {
            self.nodes_are_cut()
        } else if self.with_engine {
            self.engine_settles()
        } else {
            self.settle()
        }
    }

    /// Processes the next event.
    pub(crate) fn process_next_event(&mut self) -> Result<(), Violation> {
        let Some(Reverse(QueuedEvent(at, _, due))) = self.queue.pop() else {
            return Ok(());
        };
        self.now = self.now.max(at);
        self.process_event(*due)?;
        self.advance_script()
    }

    pub(crate) fn plan_in(&mut self, after: Time, due: Due) {
        self.plan_at(self.now + after, due);
    }

    pub(crate) fn plan_at(&mut self, at: Time, due: Due) {
        self.planned += 1;
        self.queue
            .push(Reverse(QueuedEvent(at, self.planned, Box::new(due))));
    }

    pub(crate) fn log_event(&mut self, what: impl FnOnce() -> String) {
        if self.tracing {
            let at = Duration::from_nanos(self.now);
            self.outcome
                .trace
                .push(format!("{:>12.6} {}", at.as_secs_f64(), what()));
        }
    }

    pub(crate) fn seeds_under_way(&self) -> bool {
        let seed = |due: &Due| {
            matches!(
                due,
                Due::Request {
                    request: Request::Seed { .. },
                    ..
                }
            )
        };
        self.queue
            .iter()
            .any(|Reverse(QueuedEvent(_, _, due))| seed(due))
    }

    /// Returns a random delay around `mean` thousandths of the ttl.
    pub(crate) fn random_delay(&mut self, mean: u64) -> Time {
        let mean = nanos(self.plan.ttl) / 1000 * mean;
        self.rng.below(2 * mean + 1)
    }

    fn process_event(&mut self, due: Due) -> Result<(), Violation> {
        match due {
            Due::Request {
                pod,
                process,
                call,
                node,
                request,
            } => self.arrive(pod, process, call, node, &request),
            Due::Engine(due) => match due.process() {
                Some((pod, _)) if self.pods[pod].stopped => {
                    self.pods[pod].backlog.push(Due::Engine(due));
                    Ok(())
                }
                _ => self.process_engine_event(due),
            },
            Due::Reply { pod, .. }
            | Due::Failure { pod, .. }
            | Due::Message { pod, .. }
            | Due::Timer { pod, .. }
            | Due::Masters { pod, .. }
            | Due::Event { pod, .. } => {
                if self.pods[pod].stopped {
                    self.pods[pod].backlog.push(due);
                    return Ok(());
                }
                self.reach(due)
            }
            Due::Heal { pod, node } => {
                self.heal(pod, node);
                Ok(())
            }
            Due::NodeUp(node) => {
                self.node_up(node);
                Ok(())
            }
            Due::Resume(pod) => self.resume(pod),
            Due::Start(pod) => self.start(pod),
            Due::Fault => self.inject_random_fault(),
            Due::ClientRequest => self.send_next_request(),
            Due::OtherClient(step) => self.other_client_step(step),
            Due::Burst => self.send_random_request(),
            Due::Move(step) => self.move_step(step),
            Due::Nothing => Ok(()),
        }
    }

    /// Returns the delay of a message, or `None` if it is lost.
    fn latency(&mut self) -> Option<Time> {
        if self.calm {
            return Some(self.rng.between(100, 1000) * 1000);
        }
        let loss = if self.now < self.storm {
            700
        } else {
            self.plan.loss
        };
        if self.rng.chance(loss) {
            return None;
        }
        let limit = if self.rng.chance(self.plan.slow) {
            self.plan.slow_delay
        } else {
            self.plan.delay
        };
        Some(self.rng.between(20, limit) * 1000)
    }

    /// Returns the arrival time of a message that is sent now.
    fn arrival(&mut self, Stream { pod, node, lane }: Stream) -> Option<Time> {
        let mut at = self.now + self.latency()?;
        let last = &mut self.links[pod][node].last[lane];
        if self.plan.in_order || self.calm {
            at = at.max(*last + 1);
            *last = at;
        }
        Some(at)
    }

    /// Sends a command, as an agent's driver does.
    pub(crate) fn send(&mut self, pod: PodId, call: CallId, node: NodeId, request: Request) {
        let process = self.pods[pod].process;
        let link = self.links[pod][node];
        if !link.up {
            self.plan_in(
                1000,
                Due::Failure {
                    pod,
                    process,
                    call,
                    error: ErrorKind::Unreachable,
                },
            );
            return;
        }
        let stream = Stream::of(pod, node, &request);
        let at = if link.requests_lost_until > self.now {
            None
        } else {
            self.arrival(stream)
        };
        let now = self.now;
        let mark = if at.is_none() { "  LOST" } else { "" };
        self.log_event(|| {
            let after = Duration::from_nanos(at.unwrap_or(now) - now);
            format!(
                "a{pod} -> n{node}  {call}: {}  (takes {after:?}){mark}",
                ShownRequest(&request)
            )
        });
        let Some(at) = at else { return };
        if !self.calm && self.rng.chance(self.plan.duplicates) && twice_is_possible(&request) {
            let again = self.random_delay(500);
            self.plan_at(
                at + again,
                Due::Request {
                    pod,
                    process,
                    call,
                    node,
                    request: request.clone(),
                },
            );
        }
        self.carry(
            stream,
            at,
            Due::Request {
                pod,
                process,
                call,
                node,
                request,
            },
        );
    }

    /// Executes a command at its node.
    fn arrive(
        &mut self,
        pod: PodId,
        process: u32,
        call: CallId,
        node: NodeId,
        request: &Request,
    ) -> Result<(), Violation> {
        let server = &mut self.nodes[node];
        if server.stalled > self.now {
            let at = server.stalled;
            self.plan_at(
                at,
                Due::Request {
                    pod,
                    process,
                    call,
                    node,
                    request: request.clone(),
                },
            );
            return Ok(());
        }
        if server.down || self.links[pod][node].requests_lost_until > self.now {
            return Ok(());
        }
        if self.refuses_for_lack_of_memory(node, request) {
            self.log_event(|| format!("a{pod} .. n{node}  {call}: OOM"));
            let failure = Due::Failure {
                pod,
                process,
                call,
                error: ErrorKind::OutOfMemory,
            };
            self.plan_in(1000, failure);
            return Ok(());
        }
        let server = &mut self.nodes[node];
        let local = server.clock.read(self.now);
        let was_intact = server.intact;
        let (mut reply, messages) = server.model.apply(local, request);
        reply.is_full = server.full;
        reply.intact_for = server.intact_for(&reply, self.now);
        if server.full && reply.accepted && faults::needs_memory(request) {
            let stats = &mut self.outcome.stats;
            stats.writes_while_full += 1;
            let (peeked, _) = server
                .model
                .clone()
                .apply(local, &Request::Peek { ids: None });
            if let Body::Records(records) = peeked.body {
                stats.most_records = stats.most_records.max(records.len());
            }
        }
        self.log_event(|| format!("a{pod} .. n{node}  {call}: {}", ShownReply(&reply)));
        self.record_reply(node, request, &reply, was_intact)?;
        let stream = Stream::of(pod, node, request).back();
        if self.links[pod][node].replies_lost_until <= self.now
            && let Some(at) = self.arrival(stream)
        {
            let written = self.now;
            self.carry(
                stream,
                at,
                Due::Reply {
                    pod,
                    process,
                    call,
                    node,
                    reply: Box::new(reply),
                    written,
                },
            );
        }
        for message in messages {
            for pod in 0..self.pods.len() {
                let link = self.links[pod][node];
                if link.up
                    && link.replies_lost_until <= self.now
                    && let Some(way) = self.latency()
                {
                    let process = self.pods[pod].process;
                    self.plan_in(
                        way,
                        Due::Message {
                            pod,
                            process,
                            node,
                            message: message.clone(),
                        },
                    );
                }
            }
        }
        Ok(())
    }

    /// Records what a node did, and checks the invariants.
    fn record_reply(
        &mut self,
        node: NodeId,
        request: &Request,
        reply: &Reply,
        was_intact: bool,
    ) -> Result<(), Violation> {
        let server = &mut self.nodes[node];
        let says = !matches!(
            request,
            Request::Release { .. }
                | Request::AskForLease { .. }
                | Request::PrepareSeed { .. }
                | Request::ReadStale { .. }
                | Request::Offer { .. }
                | Request::Seed { .. }
        );
        if reply.accepted && says && !was_intact && self.check == Check::All {
            return broken(
                Invariant::AmnesiacsSilent,
                format!("n{node} has no state and accepts {}", ShownRequest(request)),
            );
        }
        match request {
            Request::Seed { .. } if reply.accepted => server.intact = true,
            Request::Grant { token, ttl, .. } | Request::Renew { token, ttl, .. }
                if reply.accepted =>
            {
                let until = server.clock.when(server.clock.read(self.now) + *ttl);
                self.locks.set(*token, node, until);
            }
            Request::Put { entries, .. } => {
                if let cabloy_redlock::message::Body::Verdicts(verdicts) = &reply.body {
                    for (entry, verdict) in entries.iter().zip(verdicts) {
                        if entry.claim && *verdict == cabloy_redlock::message::PutVerdict::Stored {
                            *self.stored.entry(entry.record.nonce.clone()).or_default() |=
                                1 << node;
                        }
                    }
                }
            }
            _ => {}
        }
        if self.plan.no_quarantine
            && !self.calm
            && reply.accepted
            && matches!(request, Request::PrepareSeed { .. })
        {
            for _ in 0..4 {
                let soon = self.rng.below(self.plan.delay * 4000);
                self.plan_in(soon, Due::Burst);
            }
        }
        // Save the data for a later restart.
        if self.plan.data_loss != DataLoss::None && self.rng.chance(30) {
            let server = &mut self.nodes[node];
            if server.snapshots.len() >= 4 {
                server.snapshots.remove(0);
            }
            server.snapshots.push(server.model.state().clone());
        }
        Ok(())
    }
}

/// Gives a node an empty ledger under which an agent has led.
fn seed_empty(model: &mut ModelNode, now: cabloy_redlock::clock::Instant) {
    let incarnation = model
        .apply(now, &Request::PrepareSeed { mark: "0".into() })
        .0
        .incarnation;
    model.apply(
        now,
        &Request::Seed {
            incarnation,
            promised: 0,
            led: true,
            records: [].into(),
        },
    );
}

/// Returns whether a request may arrive twice. After a flush, a node cannot tell a repeated `PrepareSeed` from a new
/// one. Real connections do not repeat commands.
fn twice_is_possible(request: &Request) -> bool {
    !matches!(request, Request::PrepareSeed { .. })
}

pub(crate) fn nanos(span: Duration) -> Time {
    Time::try_from(span.as_nanos()).unwrap_or(Time::MAX)
}
