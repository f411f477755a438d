//! Ordered streams of messages that a script can hold back.

use std::fmt;

use cabloy_redlock::core::NodeId;
use cabloy_redlock::message::{Lane, Request};

use crate::clock::Time;
use crate::simulation::{Due, PodId, Simulation};

/// One direction of one of the two connections between an agent and a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Stream {
    pub(crate) pod: PodId,
    pub(crate) node: NodeId,
    /// 0: lock requests, 1: record requests, 2 and 3: their replies.
    pub(crate) lane: usize,
}

impl fmt::Display for Stream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { pod, node, lane } = self;
        let way = if *lane < 2 { "->" } else { "<-" };
        let what = if lane % 2 == 0 { "locks" } else { "records" };
        write!(f, "a{pod} {way} n{node}, {what},")
    }
}

impl Stream {
    /// Returns the stream of an agent's lock requests to a node.
    pub(crate) fn locks(pod: PodId, node: NodeId) -> Self {
        Self { pod, node, lane: 0 }
    }

    /// Returns the stream of an agent's record requests to a node.
    pub(crate) fn records(pod: PodId, node: NodeId) -> Self {
        Self { pod, node, lane: 1 }
    }

    pub(crate) fn of(pod: PodId, node: NodeId, request: &Request) -> Self {
        match request.lane() {
            Lane::Lock => Self::locks(pod, node),
            Lane::Ledger => Self::records(pod, node),
        }
    }

    /// Returns the stream of the replies.
    pub(crate) fn back(self) -> Self {
        Self {
            lane: 2 + self.lane,
            ..self
        }
    }
}

impl Simulation {
    /// Schedules a message, or holds it back with its stream.
    pub(crate) fn carry(&mut self, stream: Stream, at: Time, message: Due) {
        match self.held.get_mut(&stream) {
            Some(held) => held.push(message),
            None => self.plan_at(at, message),
        }
    }

    /// Holds back all later messages of a stream until it is released.
    pub(crate) fn delay(&mut self, stream: Stream) {
        self.log_event(|| format!("{stream} is paused"));
        self.held.entry(stream).or_default();
    }

    /// Returns whether such a request is held back.
    pub(crate) fn holds(&self, stream: Stream, which: fn(&Request) -> bool) -> bool {
        self.held
            .get(&stream)
            .into_iter()
            .flatten()
            .into_iter()
            .any(|due| matches!(due, Due::Request { request, .. } if which(request)))
    }

    /// Delivers the messages of a stream, in order.
    pub(crate) fn release(&mut self, stream: Stream) {
        self.log_event(|| format!("{stream} resumes"));
        for message in self.held.remove(&stream).into_iter().flatten() {
            self.plan_in(0, message);
        }
    }

    /// Holds back the ledger's replies to engines until they are released. Other events still arrive.
    pub(crate) fn delay_readings(&mut self) {
        self.log_event(|| "replies of the ledger to engines wait".into());
        self.readings = Some(Vec::new());
    }

    pub(crate) fn release_readings(&mut self) {
        for due in self.readings.take().into_iter().flatten() {
            self.engine_in(0, due);
        }
    }

    pub(crate) fn release_all(&mut self) {
        self.release_readings();
        while let Some((stream, _)) = self.held.first_key_value() {
            self.release(*stream);
        }
    }

    /// Runs `says`, and loses all requests that the agent sends to these nodes meanwhile.
    pub(crate) fn unheard<R>(
        &mut self,
        pod: PodId,
        nodes: &[NodeId],
        says: impl FnOnce(&mut Self) -> R,
    ) -> R {
        let before = self.links[pod].clone();
        for node in nodes {
            self.links[pod][*node].requests_lost_until = Time::MAX;
        }
        let result = says(self);
        for node in nodes {
            self.links[pod][*node].requests_lost_until = before[*node].requests_lost_until;
        }
        result
    }
}
