//! Elects one leader among the agents, so that only one of them starts runs.
//!
//! The protocol in [`cabloy_redlock::core`] is a state machine without I/O. One task, the `Driver`, feeds it with
//! replies, timers and random numbers, and executes its actions. Other tasks reach the driver through an [`Elector`],
//! or through a [`Ledger`] for the records of runs.

pub mod ledger;
pub(crate) mod requests;
mod status;
pub(crate) mod term;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::mem::discriminant;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::task::Poll;
use std::time::Duration;

pub use cabloy_redlock::core::Obstacle;
use cabloy_redlock::core::{Action, Config, ElectionUpdate, Event, OpId, Timer};
pub use cabloy_redlock::node_sets::Epoch;
use cabloy_redlock::node_sets::{Actions, NodeList, NodeSets};
use cabloy_redlock::rule::Rules;
pub use cabloy_redlock::{AgentId, Candidacy, ErrorKind, Owner, Timing};
use jiff::Timestamp;
use parking_lot::{Mutex, RwLock};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant as Wakeup, MissedTickBehavior, sleep_until};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{Instrument as _, debug, info, info_span, trace, warn};

use self::requests::{ElectorRequest, PendingRequest};
pub use self::status::{ElectionStatus, NodeStatus, StateLoss};
pub use self::term::Term;
use self::term::{TermState, time_of_day};
use crate::clock::{Clock as _, Instant, SystemClock, steady_time};
use crate::election::ledger::Ledger;
use crate::masters::memory::MemoryMaster;
use crate::masters::node::{Command, Node, ServerIdentities};
use crate::masters::script::{Keys, SharedRequest};
pub use crate::masters::{MasterSets, Masters};
pub use crate::redis::error::NodeError;

/// Interval at which masters are polled for the ledger while several sets of masters are listed.
const INSPECTION_INTERVAL: Duration = Duration::from_secs(1);

/// Number of leases without a leader after which an agent reports that the ledger cannot move automatically.
const STUCK_LEASES: u32 = 3;

/// Identity of a candidate: a pod. It does not depend on the agent process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pod {
    /// Name of the pod.
    pub name: String,
    /// UID of the pod.
    pub uid: String,
}

/// Current role of the agent.
#[derive(Clone, Debug)]
pub enum Role {
    /// Another agent leads, or there is no leader.
    Follower {
        /// Owner of the lock on a majority of the masters, if known.
        leader: Option<Owner>,
    },
    /// This agent leads until [`Term::lost`].
    Leader(Term),
}

/// Handle to the election task. Cloning it is cheap.
#[derive(Clone, Debug)]
pub struct Elector {
    requests: mpsc::UnboundedSender<ElectorRequest>,
    role: watch::Receiver<Role>,
    snapshot: Arc<Mutex<ElectorSnapshot>>,
}

/// State that the handle can read without a request to the task.
#[derive(Debug, Default)]
struct ElectorSnapshot {
    epoch: Epoch,
    nodes: Arc<[Node]>,
    next: Option<(Epoch, Arc<[Node]>)>,
    /// Start of the time in which the ledger cannot move to the next set.
    stuck_since: Option<Instant>,
    stuck_after: Duration,
    node_timeout: Duration,
    awaits_agents: bool,
    term: Option<Term>,
    leader: Option<Owner>,
    /// Highest known token.
    promised: u64,
    /// For each master, the time since which it has been without state.
    without_state: Vec<Option<Instant>>,
    obstacle: Option<Obstacle>,
    state_lost: Option<StateLoss>,
    /// Whether the operator has given up the former masters, and the new ones have had no leader yet.
    has_abandoned_masters: bool,
    /// Time of day minus time since boot, in nanoseconds. It comes from the median of the masters' clocks.
    time_offset: Option<i64>,
}

impl Elector {
    /// Starts the election of `cluster` (`<namespace>/<name>`) in `tasks`. On `shutdown`, the agent resigns and the
    /// tasks end. The agent is not a candidate before [`Elector::set_candidacy`].
    #[must_use]
    pub fn spawn(
        tasks: &TaskTracker,
        shutdown: CancellationToken,
        pod: Pod,
        masters: impl Into<MasterSets>,
        timing: Timing,
        cluster: &str,
    ) -> Self {
        let (requests, request_receiver) = mpsc::unbounded_channel();
        let (role, role_receiver) = watch::channel(Role::Follower { leader: None });
        let snapshot = Arc::<Mutex<ElectorSnapshot>>::default();
        let agent = AgentId {
            pod: pod.name,
            uid: pod.uid,
            process: format!("{:016x}", rand::random::<u64>()),
        };
        let config = Config {
            agent,
            nodes: 0,
            timing,
            min_token: 0,
            rules: Rules::default(),
        };
        let mut driver = Driver {
            tasks: tasks.clone(),
            cluster: cluster.to_owned(),
            timing,
            candidacy: Candidacy::default(),
            election: NodeSets::new(config),
            sets: BTreeMap::new(),
            term: None,
            role,
            snapshot: snapshot.clone(),
            last_op: 0,
            pending: HashMap::new(),
            resigning: Vec::new(),
        };
        // The elector outlives the task that starts it, so its span has no parent.
        let span = info_span!(parent: None, "elector", cluster);
        span.in_scope(|| {
            driver.set_masters(masters.into());
            driver.publish();
        });
        tasks.spawn(driver.run(request_receiver, shutdown).instrument(span));
        Self {
            requests,
            role: role_receiver,
            snapshot,
        }
    }

    /// Subscribes to changes of the role. The receiver starts with the current role.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<Role> {
        self.role.clone()
    }

    /// Sets whether this agent is a candidate.
    pub fn set_candidacy(&self, candidacy: Candidacy) {
        self.send(ElectorRequest::SetCandidacy(candidacy));
    }

    /// Releases the lease. This agent leads again only if no other agent takes over shortly.
    pub fn step_down(&self) {
        self.send(ElectorRequest::StepDown);
    }

    /// Offers records to masters that are in quarantine after a loss of data. If this agent knows of no such loss, the
    /// call polls the masters for one.
    pub fn offer(&self, records: Arc<[Arc<ledger::Record>]>) {
        self.send(ElectorRequest::Offer(records));
    }

    /// Ends the candidacy and releases the lease. Returns when each reachable master has answered, or after the
    /// timeout. [`Elector::set_candidacy`] makes the agent a candidate again.
    pub async fn resign(&self) {
        let (done, resigned) = oneshot::channel();
        self.send(ElectorRequest::Resign(done));
        // If the elector has ended, it has already resigned.
        _ = resigned.await;
    }

    /// Applies new masters or timing. The ledger moves to a newer set. Masters that replace others in the same set
    /// start without the ledger.
    pub fn reconfigure(&self, masters: impl Into<MasterSets>, timing: Timing) {
        self.send(ElectorRequest::Reconfigure(masters.into(), timing));
    }

    /// Makes all later tokens higher than `token`, which the operator has seen. A leader with a lower token resigns.
    pub fn set_min_token(&self, token: u64) {
        self.send(ElectorRequest::MinToken(token));
    }

    /// Makes all later tokens higher than `token`, which the app has seen (412). A leader with a lower token resigns. A
    /// token more than 2^32 ahead is ignored as implausible.
    pub fn raise_min_token(&self, token: u64) {
        self.send(ElectorRequest::TokenSeen(token));
    }

    /// Returns the state after the driver's last step. It does not wait for the driver or for Redis.
    #[must_use]
    pub fn status(&self) -> ElectionStatus {
        let snapshot = self.snapshot.lock();
        ElectionStatus {
            nodes: snapshot
                .nodes
                .iter()
                .enumerate()
                .map(|(id, node)| snapshot.node(id, node))
                .collect(),
            epoch: snapshot.epoch,
            next: snapshot.next.as_ref().map(|(epoch, nodes)| {
                let nodes = nodes
                    .iter()
                    .map(|node| node_status(node, None, snapshot.node_timeout));
                (*epoch, nodes.collect())
            }),
            stuck: snapshot
                .stuck_since
                .is_some_and(|since| SystemClock.now().since(since) > snapshot.stuck_after),
            awaits_agents: snapshot.awaits_agents,
            leading: snapshot.term.is_some(),
            leader: snapshot.leader.clone(),
            lease_remaining: snapshot
                .term
                .as_ref()
                .map(|term| term.claim_until().since(SystemClock.now())),
            promised: snapshot.promised,
            obstacle: snapshot.obstacle,
            state_lost: snapshot.state_lost,
        }
    }

    /// Returns the time of day as [`Term::time`] does, even without leading. Until a master has answered, returns
    /// [`steady_time`].
    #[must_use]
    pub fn time(&self) -> Timestamp {
        self.snapshot
            .lock()
            .time_offset
            .map_or_else(steady_time, time_of_day)
    }

    /// Returns a handle to the ledger.
    #[must_use]
    pub fn ledger(&self) -> Ledger {
        Ledger::new(self.requests.clone())
    }

    fn send(&self, request: ElectorRequest) {
        // If the elector has ended, it is not a candidate anyway.
        _ = self.requests.send(request);
    }
}

impl ElectorSnapshot {
    fn node(&self, id: usize, node: &Node) -> NodeStatus {
        let since = self.without_state.get(id).copied().flatten();
        node_status(node, since, self.node_timeout)
    }
}

fn node_status(node: &Node, without_state: Option<Instant>, timeout: Duration) -> NodeStatus {
    let master = node.master();
    let health = node.health();
    NodeStatus {
        address: master.address(),
        name: master.name,
        reachable: health.reachable(),
        error: health.error(timeout),
        run_id: health.run_id.map(|run| run.to_string()),
        time_offset_ms: health.time_offset_ms,
        warning: health.warning,
        without_state: without_state.map(|since| SystemClock.now().since(since)),
    }
}

/// Connections to one set of masters.
struct MasterSet {
    nodes: Arc<[Node]>,
    events: mpsc::UnboundedReceiver<Event>,
    timers: BTreeMap<Timer, Wakeup>,
    stop: CancellationToken,
}

/// State of the election task.
struct Driver {
    tasks: TaskTracker,
    cluster: String,
    timing: Timing,
    candidacy: Candidacy,
    election: NodeSets,
    sets: BTreeMap<Epoch, MasterSet>,
    term: Option<Term>,
    role: watch::Sender<Role>,
    snapshot: Arc<Mutex<ElectorSnapshot>>,
    last_op: OpId,
    /// Callers that wait for the result of a ledger operation.
    pending: HashMap<OpId, PendingRequest>,
    /// Callers that wait until the lease is released.
    resigning: Vec<oneshot::Sender<()>>,
}

impl MasterSet {
    fn open(
        tasks: &TaskTracker,
        cluster: &str,
        epoch: Epoch,
        masters: Masters,
        memory: Option<&MemoryMaster>,
    ) -> Self {
        let (sender, events) = mpsc::unbounded_channel();
        let stop = CancellationToken::new();
        let keys = Keys::new(cluster, epoch);
        let servers = ServerIdentities::new(masters.len());
        let spawn = |(id, master)| match memory {
            Some(memory) => memory.connect(tasks, &stop, id, master, &sender),
            None => Node::spawn(tasks, &stop, id, master, &keys, &servers, &sender),
        };
        let nodes = masters.into_iter().enumerate().map(spawn).collect();
        Self {
            nodes,
            events,
            timers: BTreeMap::new(),
            stop,
        }
    }

    /// Returns whether `masters` have the same addresses. If so, the lease on them remains valid.
    fn has_addresses_of(&self, masters: &Masters) -> bool {
        self.nodes.len() == masters.len()
            && self
                .nodes
                .iter()
                .zip(masters)
                .all(|(node, master)| node.master().same_address(master))
    }
}

impl Driver {
    async fn run(
        mut self,
        mut requests: mpsc::UnboundedReceiver<ElectorRequest>,
        shutdown: CancellationToken,
    ) {
        let mut is_stopping = false;
        let mut inspection = tokio::time::interval(INSPECTION_INTERVAL);
        inspection.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let due = self
                .sets
                .iter()
                .flat_map(|(epoch, set)| set.timers.iter().map(|(timer, at)| (*at, *epoch, *timer)))
                .min();

            // Each branch feeds one event to the protocol, and executes the resulting actions.
            tokio::select! {
                () = shutdown.cancelled(), if !is_stopping => {
                    debug!("withdrawing from the election, because the agent stops");
                    is_stopping = true;
                    self.step_request(Event::SetCandidacy(Candidacy::Withdrawn));
                }
                (epoch, event) = next_event(&mut self.sets) => self.step(epoch, event),
                Some(request) = requests.recv() => {
                    self.handle_request(request, is_stopping);
                    // The results of calls often arrive together.
                    while let Ok(request) = requests.try_recv() {
                        self.handle_request(request, is_stopping);
                    }
                }
                (epoch, timer) = next_timer(due) => {
                    if let Some(set) = self.sets.get_mut(&epoch) {
                        set.timers.remove(&timer);
                    }
                    self.step(epoch, Event::Timer(timer));
                }
                _ = inspection.tick(), if self.sets.len() > 1 => {
                    let actions = self.election.inspect_all(SystemClock.now());
                    self.apply(actions);
                }
            }
            self.publish();

            // A resignation is complete when all its releases are answered or have timed out.
            if self.election.is_idle() {
                for done in self.resigning.drain(..) {
                    // The caller may have stopped waiting.
                    _ = done.send(());
                }
                if is_stopping {
                    break;
                }
            }
        }

        let epochs = self.sets.keys().copied().collect();
        let releases = self.election.close(SystemClock.now(), &epochs);
        self.execute(releases);
        for set in self.sets.values() {
            set.stop.cancel();
        }
    }

    fn handle_request(&mut self, request: ElectorRequest, is_stopping: bool) {
        match request {
            ElectorRequest::SetCandidacy(candidacy) => {
                if candidacy != self.candidacy {
                    debug!(?candidacy, is_stopping, "the candidacy changes");
                }
                self.candidacy = candidacy;
                if !is_stopping {
                    self.step_request(Event::SetCandidacy(candidacy));
                }
            }
            ElectorRequest::Offer(records) => self.step_request(Event::Offer(records)),
            ElectorRequest::StepDown => {
                debug!(leading = self.term.is_some(), "stepping down on request");
                self.step_request(Event::StepDown);
            }
            ElectorRequest::Resign(done) => {
                debug!(leading = self.term.is_some(), "resigning on request");
                self.candidacy = Candidacy::Withdrawn;
                self.resigning.push(done);
                self.step_request(Event::SetCandidacy(self.candidacy));
            }
            ElectorRequest::Reconfigure(masters, timing) => {
                self.timing = timing;
                self.step_request(Event::SetTiming(timing));
                self.set_masters(masters);
            }
            ElectorRequest::Put { token, puts, done } => {
                let op = self.add_pending(PendingRequest::Put(done));
                self.step_request(Event::Put { op, token, puts });
            }
            ElectorRequest::Finish { id, result, done } => {
                let op = self.add_pending(PendingRequest::Finish(done));
                self.step_request(Event::Finish { op, id, result });
            }
            ElectorRequest::MinToken(token) => {
                self.log_higher_token(token, "operator");
                self.step_request(Event::MinToken(token));
            }
            ElectorRequest::TokenSeen(token) => {
                self.log_higher_token(token, "app");
                self.step_request(Event::TokenSeen(token));
                if self.election.core().highest_token() < token {
                    warn!(token, "ignored a token that is too high to be real");
                }
            }
            ElectorRequest::Read { ids, done } => {
                let op = self.add_pending(PendingRequest::Read(done));
                self.step_request(Event::ReadRecords { op, ids });
            }
            ElectorRequest::Delete { token, ids, done } => {
                let op = self.add_pending(PendingRequest::Delete(done));
                self.step_request(Event::DeleteRecords { op, token, ids });
            }
        }
    }

    /// Logs a token that is higher than all known ones, because it makes a leader resign.
    fn log_higher_token(&self, token: u64, seen_by: &str) {
        let highest = self.election.core().highest_token();
        if token > highest {
            debug!(token, highest, seen_by, "a higher token exists");
        }
    }

    fn add_pending(&mut self, waiter: PendingRequest) -> OpId {
        self.last_op += 1;
        self.pending.insert(self.last_op, waiter);
        self.last_op
    }

    /// Applies the configured sets: closes connections to removed sets, and opens new ones.
    fn set_masters(&mut self, masters: MasterSets) {
        let MasterSets {
            sets,
            awaits_agents,
            memory,
        } = masters;

        // A set whose addresses have changed counts as removed, and is opened again below.
        let mut removed = BTreeSet::new();
        for (epoch, set) in &self.sets {
            match sets
                .get(epoch)
                .filter(|masters| set.has_addresses_of(masters))
            {
                Some(masters) => {
                    for (node, master) in set.nodes.iter().zip(masters) {
                        node.update(master.clone());
                    }
                }
                None => {
                    removed.insert(*epoch);
                }
            }
        }

        let list = NodeList {
            sets: sets
                .iter()
                .map(|(epoch, masters)| (*epoch, masters.len()))
                .collect(),
            awaits_agents,
        };
        if removed.is_empty() && list == *self.election.list() {
            return;
        }
        info!(sets = ?list.sets, awaits_agents, "masters of the election");

        let releases = self.election.close(SystemClock.now(), &removed);
        self.execute(releases);
        for set in removed.iter().filter_map(|epoch| self.sets.remove(epoch)) {
            // Keep the connections open until the lock is released.
            let timeout = self.timing.node_timeout();
            let close = async move {
                tokio::time::sleep(timeout).await;
                debug!("closing the connections to a removed set of masters");
                set.stop.cancel();
            };
            self.tasks.spawn(close.in_current_span());
        }

        for (epoch, masters) in sets {
            let open =
                || MasterSet::open(&self.tasks, &self.cluster, epoch, masters, memory.as_ref());
            self.sets.entry(epoch).or_insert_with(open);
        }
        let actions = self.election.set_list(SystemClock.now(), list);
        self.apply(actions);
    }

    /// Handles an event of one set: a reply, a message or a timer.
    fn step(&mut self, epoch: Epoch, event: Event) {
        let traced = tracing::enabled!(tracing::Level::TRACE).then(|| format!("{event:?}"));
        let actions = self.election.step(SystemClock.now(), epoch, event);
        trace!(event = traced, ?actions);
        self.apply(actions);
    }

    /// Handles an event that concerns no specific set.
    fn step_request(&mut self, event: Event) {
        let traced = tracing::enabled!(tracing::Level::TRACE).then(|| format!("{event:?}"));
        let actions = self.election.request(SystemClock.now(), event);
        trace!(event = traced, ?actions);
        self.apply(actions);
    }

    /// Returns [`Core::time_offset`](cabloy_redlock::core::Core::time_offset) as a value for an atomic.
    fn time_offset(&self) -> Option<i64> {
        let offset = self.election.core().time_offset();
        offset.map(|offset| i64::try_from(offset).unwrap_or(i64::MAX))
    }

    /// Executes actions, and publishes the new time of day.
    fn apply(&mut self, actions: Actions) {
        self.execute(actions);
        if let Some(term) = &self.term
            && let Some(offset) = self.time_offset()
        {
            term.0.time_offset.store(offset, Ordering::Release);
        }
    }

    /// Publishes the state of the election for the handles.
    fn publish(&self) {
        let offset = self.time_offset();
        let current = self.election.current();
        let core = self.election.core();
        let nodes = |epoch: &Epoch| self.sets.get(epoch).map(|set| set.nodes.clone());
        let mut snapshot = self.snapshot.lock();
        if snapshot.epoch != current {
            info!(
                epoch = current,
                "the ledger has moved to another set of masters"
            );
        }
        snapshot.epoch = current;
        snapshot.nodes = nodes(&current).unwrap_or_default();
        snapshot.next = self
            .election
            .next()
            .and_then(|next| Some((next, nodes(&next)?)));
        snapshot.awaits_agents = self.election.list().awaits_agents;
        if snapshot.awaits_agents {
            snapshot.has_abandoned_masters = true;
        } else if core.leader().is_some() {
            snapshot.has_abandoned_masters = false;
        }
        snapshot.node_timeout = self.timing.node_timeout();
        snapshot.stuck_after = self.timing.ttl * STUCK_LEASES;
        if !self.election.is_stuck() {
            snapshot.stuck_since = None;
        } else if snapshot.stuck_since.is_none() {
            debug!(
                epoch = current,
                "the ledger cannot move to the next set of masters yet"
            );
            snapshot.stuck_since = Some(SystemClock.now());
        }
        // New masters may not have reported their time yet. The time of the previous ones is more accurate than the
        // local clock.
        snapshot.time_offset = offset.or(snapshot.time_offset);
        snapshot.promised = core.highest_token();
        snapshot.leader = core.leader();
        snapshot.without_state = core.amnesiac_since();
        let obstacle = core.obstacle();
        // Compare only the kind, so that a new end of a quarantine gets no line of its own.
        if obstacle.as_ref().map(discriminant) != snapshot.obstacle.as_ref().map(discriminant) {
            debug!(?obstacle, "the obstacle to an election changes");
        }
        snapshot.obstacle = obstacle;
    }

    fn execute(&mut self, actions: Actions) {
        // A put goes to each master in turn. These sends share one request, so its records are encoded only once.
        let mut previous: Option<Arc<SharedRequest>> = None;
        for (epoch, action) in actions {
            match action {
                Action::Send {
                    call,
                    node,
                    request,
                    timeout,
                } => {
                    let request = match previous.take() {
                        Some(previous) if previous.is_same_put(&request) => previous,
                        _ => Arc::new(request.into()),
                    };
                    previous = Some(request.clone());
                    if let Some(set) = self.sets.get(&epoch) {
                        set.nodes[node].send(Command {
                            call,
                            request,
                            timeout,
                        });
                    }
                }
                Action::SetTimer { timer, at, jitter } => {
                    let wait = at.since(SystemClock.now()) + jitter.mul_f64(rand::random());
                    if let Some(set) = self.sets.get_mut(&epoch) {
                        set.timers.insert(timer, Wakeup::now() + wait);
                    }
                }
                Action::Notify(update) => self.publish_role(update),
                // A report cannot be sent if its caller has stopped waiting, which is no error.
                Action::ReportPut { op, results } => {
                    if let Some(PendingRequest::Put(done)) = self.pending.remove(&op) {
                        _ = done.send(results);
                    }
                }
                Action::ReportFinish { op, result } => {
                    if let Some(PendingRequest::Finish(done)) = self.pending.remove(&op) {
                        _ = done.send(result);
                    }
                }
                Action::ReportRead { op, result } => {
                    if let Some(PendingRequest::Read(done)) = self.pending.remove(&op) {
                        _ = done.send(result);
                    }
                }
                Action::ReportDelete { op, result } => {
                    if let Some(PendingRequest::Delete(done)) = self.pending.remove(&op) {
                        _ = done.send(result);
                    }
                }
            }
        }
    }

    fn publish_role(&mut self, update: ElectionUpdate) {
        match update {
            ElectionUpdate::Following { leader } => {
                debug!(
                    leader = leader.as_ref().map(tracing::field::display),
                    "following"
                );
                let ended = self.term.take();
                if let Some(term) = &ended {
                    info!(token = term.token(), "the term has ended");
                    term.0.claim_until.store(0, Ordering::Release);
                }
                self.snapshot.lock().term = None;
                // Publish the role before cancelling `lost`. Otherwise a task that waits for `lost` would still see the
                // agent as leader.
                self.role.send_replace(Role::Follower { leader });
                if let Some(term) = ended {
                    term.0.lost.cancel();
                }
            }
            ElectionUpdate::Leading {
                token,
                claim_until,
                records,
            } => {
                info!(token, records = records.len(), "elected");
                let intact_since = self.election.core().intact_since(token);
                let term = Term(Arc::new(TermState {
                    intact_since: intact_since
                        .and_then(|time| Timestamp::from_nanosecond(time).ok()),
                    token,
                    since: SystemClock.now(),
                    lost: CancellationToken::new(),
                    claim_until: AtomicU64::new(claim_until.as_nanos()),
                    time_offset: AtomicI64::new(self.time_offset().unwrap_or_default()),
                    records: RwLock::new(records),
                }));
                self.term = Some(term.clone());
                self.snapshot.lock().term = Some(term.clone());
                self.role.send_replace(Role::Leader(term));
            }
            ElectionUpdate::Outbid { node } => {
                info!(
                    master_index = node,
                    "a master has promised a higher token, so the leader starts a new term"
                );
            }
            ElectionUpdate::StateLost {
                min_token,
                is_restored: true,
            } => {
                tracing::info!(
                    "floor" = min_token,
                    "the masters have lost data, and the last leader has restored it"
                );
            }
            ElectionUpdate::StateLost { min_token, .. } => {
                let mut snapshot = self.snapshot.lock();
                if snapshot.has_abandoned_masters {
                    warn!(
                        "floor" = min_token,
                        "the new masters start without the records of the former ones"
                    );
                    snapshot.state_lost = Some(StateLoss::MastersAbandoned(SystemClock.utc()));
                } else {
                    warn!(
                        "floor" = min_token,
                        "the masters have lost data: the election continues with the rest"
                    );
                    snapshot.state_lost = Some(StateLoss::MastersEmptied(SystemClock.utc()));
                }
            }
            ElectionUpdate::LeaseExtended { claim_until } => {
                if let Some(term) = &self.term {
                    term.0
                        .claim_until
                        .store(claim_until.as_nanos(), Ordering::Release);
                }
            }
            ElectionUpdate::RecordsChanged(records) => {
                if let Some(term) = &self.term {
                    let records = records
                        .into_iter()
                        .map(|record| (record.id.clone(), record));
                    term.update_records(|known| known.extend(records));
                }
            }
            ElectionUpdate::RecordsDeleted(ids) => {
                if let Some(term) = &self.term {
                    term.update_records(|known| {
                        for id in ids.iter() {
                            known.remove(id);
                        }
                    });
                }
            }
        }
    }
}

/// Waits for the next event of any set.
async fn next_event(sets: &mut BTreeMap<Epoch, MasterSet>) -> (Epoch, Event) {
    std::future::poll_fn(|context| {
        for (epoch, set) in sets.iter_mut() {
            if let Poll::Ready(Some(event)) = set.events.poll_recv(context) {
                return Poll::Ready((*epoch, event));
            }
        }
        Poll::Pending
    })
    .await
}

/// Waits until the earliest timer is due.
async fn next_timer(due: Option<(Wakeup, Epoch, Timer)>) -> (Epoch, Timer) {
    match due {
        Some((at, epoch, timer)) => {
            sleep_until(at).await;
            (epoch, timer)
        }
        None => std::future::pending().await,
    }
}
