//! Steps for stories with faults. A story holds commands back, and then delivers, loses or changes them one by one.

use super::*;
use crate::message::Entry;

pub(super) const NANO: Duration = Duration::from_nanos(1);
/// Timeout of a command that concerns the lock.
pub(super) const NODE_TIMEOUT: Duration = Duration::from_millis(500);
/// Earliest time after which a command is repeated.
pub(super) const RESEND: Duration = Duration::from_millis(250);
/// Time for claims after a request for the lock: `ttl` minus 1 %, 2 ms and the margin.
pub(super) const CLAIM_TIME: Duration = Duration::from_millis(9_398);

/// Selects commands.
pub(super) type Filter = fn(NodeId, &Request) -> bool;
/// Changes a reply on its way.
pub(super) type Change = fn(&mut Reply);

pub(super) const NOTHING: Filter = |_, _| false;
pub(super) const ALL: Filter = |_, _| true;
pub(super) const GRANTS: Filter = |_, request| matches!(request, Request::Grant { .. });
pub(super) const READS: Filter = |_, request| matches!(request, Request::Read { .. });
pub(super) const PUTS: Filter = |_, request| matches!(request, Request::Put { .. });
pub(super) const MARKS: Filter = |_, request| matches!(request, Request::PrepareSeed { .. });
pub(super) const SEEDS: Filter = |_, request| matches!(request, Request::Seed { .. });

pub(super) fn millis(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// Returns a record from before the first term.
pub(super) fn record(id: &str, nonce: &str) -> Record {
    Record {
        id: id.into(),
        attempt: 1,
        token: 0,
        seq: 0,
        nonce: nonce.into(),
        data: json!(null).into(),
        results: Vec::new(),
    }
}

pub(super) fn done(nonce: &str) -> RunResult {
    RunResult {
        nonce: nonce.into(),
        done: true,
        data: json!(null).into(),
    }
}

/// Returns the lock of an agent in another pod.
pub(super) fn rival(token: u64) -> Owner {
    let agent = other();
    Owner::Agent { agent, token }
}

/// The start of a story.
impl TestCluster {
    /// Returns an agent that is no candidate, and nodes with state.
    pub(super) fn idle(nodes: usize) -> Self {
        let now = Instant::from_nanos(1_000_000_000);
        let nodes = (0..nodes).map(|node| seeded(&node.to_string(), now));
        Self::connected("x", nodes.collect(), now, 0, false)
    }

    /// Returns a leader with token 1 and no records.
    pub(super) fn elected(nodes: usize) -> Self {
        let mut cluster = Self::idle(nodes);
        cluster.campaign();
        assert_eq!(cluster.terms(), [1]);
        cluster.sent.clear();
        cluster
    }

    /// Returns a leader with token 1 that has claimed the attempt `first` of these runs.
    pub(super) fn with_claims(ids: &[&str]) -> Self {
        let mut cluster = Self::elected(3);
        for id in ids {
            cluster.put(1, &[(id, "first")]);
        }
        cluster.reports.clear();
        cluster.updates.clear();
        cluster.sent.clear();
        cluster
    }
}

/// What the driver reports.
impl TestCluster {
    pub(super) fn campaign(&mut self) {
        self.step(Event::SetCandidacy(Candidacy::Candidate));
    }

    pub(super) fn withdraw(&mut self) {
        self.step(Event::SetCandidacy(Candidacy::Withdrawn));
    }

    pub(super) fn connect(&mut self, node: NodeId) {
        self.step(Event::NodeConnected {
            node,
            durable: false,
            hides_restarts: self.nodes[node].hides_run_id,
        });
    }

    pub(super) fn disconnect(&mut self, node: NodeId) {
        self.step(Event::NodeDisconnected(node));
    }

    pub(super) fn inspect(&mut self, node: Option<NodeId>) {
        let prepare = false;
        self.step(Event::Inspect { node, prepare });
    }

    pub(super) fn renew(&mut self) {
        self.step(Event::Timer(Timer::Renew));
    }

    pub(super) fn lock_taken(&mut self, node: NodeId, owner: &Owner, ttl: Duration) {
        let owner = owner.clone();
        let message = NodeMessage::LockTaken { owner, ttl };
        self.step(Event::Message { node, message });
    }

    pub(super) fn lock_released(&mut self, node: NodeId, owner: &Owner, listeners: u32) {
        let owner = owner.clone();
        let message = NodeMessage::LockReleased { owner, listeners };
        self.step(Event::Message { node, message });
    }

    /// Writes attempts with token 1. Each has an id and a nonce.
    pub(super) fn put(&mut self, op: OpId, attempts: &[(&str, &str)]) {
        let put = |&(id, nonce): &(&str, &str)| Put {
            id: id.into(),
            attempt: 1,
            nonce: nonce.into(),
            data: json!(null).into(),
        };
        let puts = attempts.iter().map(put).collect();
        self.step(Event::Put { op, token: 1, puts });
    }

    /// Deletes a record with token 1.
    pub(super) fn delete(&mut self, op: OpId, id: &str) {
        let ids = vec![id.to_owned()];
        self.step(Event::DeleteRecords { op, token: 1, ids });
    }

    pub(super) fn finish(&mut self, op: OpId, id: &str, result: RunResult) {
        let id = id.to_owned();
        self.step(Event::Finish { op, id, result });
    }

    pub(super) fn read_all(&mut self, op: OpId) {
        self.step(Event::ReadRecords { op, ids: None });
    }
}

/// What the network does. Each step takes the oldest command that is held for the node.
impl TestCluster {
    fn take_held(&mut self, node: NodeId) -> (CallId, Request) {
        let index = self.held.iter().position(|(_, to, _)| *to == node);
        let (call, _, request) = self.held.remove(index.expect("a command is held"));
        (call, request)
    }

    /// Lets the node execute the command, and returns the reply without delivering it.
    pub(super) fn execute(&mut self, node: NodeId) -> Event {
        let (call, request) = self.take_held(node);
        let result = Ok(self.apply(node, &request));
        Event::Reply { call, result }
    }

    pub(super) fn deliver(&mut self, nodes: &[NodeId]) {
        for node in nodes {
            self.deliver_changed(*node, |_| {});
        }
    }

    pub(super) fn deliver_changed(&mut self, node: NodeId, change: impl FnOnce(&mut Reply)) {
        let (call, request) = self.take_held(node);
        let mut reply = self.apply(node, &request);
        change(&mut reply);
        let result = Ok(reply);
        self.step(Event::Reply { call, result });
    }

    pub(super) fn lose(&mut self, node: NodeId) {
        let (call, _) = self.take_held(node);
        let result = Err(ErrorKind::Timeout);
        self.step(Event::Reply { call, result });
    }

    /// Executes all held commands in order, delivers their replies, and holds no more.
    pub(super) fn resume(&mut self) {
        self.holds = NOTHING;
        let nodes = self.held_for();
        let replies: Vec<_> = nodes.into_iter().map(|node| self.execute(node)).collect();
        for reply in replies {
            self.step(reply);
        }
    }
}

/// What happens on a node without this agent.
impl TestCluster {
    pub(super) fn apply(&mut self, node: NodeId, request: &Request) -> Reply {
        self.nodes[node].apply(self.now, request).0
    }

    pub(super) fn wipe(&mut self, node: NodeId) {
        self.restart(node, NodeState::default());
    }

    /// Leaves the promise of a candidate that has lost. The lock is free.
    pub(super) fn promise(&mut self, node: NodeId, token: u64) {
        let owner = outbid(&mut self.nodes[node], self.now, token);
        release(&mut self.nodes[node], self.now, owner);
    }

    pub(super) fn store(&mut self, nodes: &[NodeId], record: &Record) {
        for node in nodes {
            let token = self.apply(*node, &Request::Peek { ids: None }).promised;
            let record = Arc::new(record.clone());
            let claim = false;
            let entries = [Entry { record, claim }].into();
            assert!(self.apply(*node, &Request::Put { token, entries }).accepted);
        }
    }

    /// Records that an attempt is done, as a former leader would.
    pub(super) fn store_result(&mut self, node: NodeId, id: &str, nonce: &str) {
        let id = id.into();
        let result = Arc::new(done(nonce));
        assert!(self.apply(node, &Request::Finish { id, result }).accepted);
    }
}

/// What a story observes.
impl TestCluster {
    /// Returns the delay and the jitter of a timer.
    pub(super) fn timer(&self, timer: Timer) -> (Duration, Duration) {
        (self.timers[&timer].since(self.now), self.jitters[&timer])
    }

    /// Returns the node of each held command.
    pub(super) fn held_for(&self) -> Vec<NodeId> {
        self.held.iter().map(|(_, node, _)| *node).collect()
    }

    /// Returns the node of each such command so far.
    pub(super) fn sent_to(&self, filter: Filter) -> Vec<NodeId> {
        self.sent
            .iter()
            .filter(|(node, request)| filter(*node, request))
            .map(|(node, _)| *node)
            .collect()
    }

    pub(super) fn lock_owner(&mut self, node: NodeId) -> Option<Owner> {
        let reply = self.apply(node, &Request::Peek { ids: None });
        reply.owner.map(|(owner, _)| owner)
    }

    pub(super) fn stored(&self, node: NodeId, id: &str) -> Option<&Record> {
        self.nodes[node].state().record(id)
    }

    /// Returns the leader's copy of a record.
    pub(super) fn known(&self, id: &str) -> Option<&Record> {
        self.core.records()?.get(id).map(Arc::as_ref)
    }
}
