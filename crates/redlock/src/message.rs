//! Requests to nodes, their replies, and the messages that nodes publish.
//!
//! The protocol must run unchanged on real and on simulated nodes, so it speaks only in these types. The agent executes
//! a [`Request`] on Redis, and [`crate::model`] executes it in memory.

use std::sync::Arc;
use std::time::Duration;

use crate::record::{Record, RunResult};
use crate::{AgentId, Owner};

/// One start of a node's data. Each reply names it, and replies of old incarnations never count (PROTOCOL 9).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Incarnation {
    /// Run id of the server process.
    pub run: Arc<str>,
    /// Mark of the seed that the data started with. On an amnesiac node, it is the mark of the seed that is being
    /// prepared. It is empty if there is none.
    pub mark: Arc<str>,
}

/// A command to one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Request {
    /// Takes the lock and promises the token (PROTOCOL 1).
    Grant {
        /// Token to promise. It must be higher than all earlier promises.
        token: u64,
        /// The candidate.
        agent: AgentId,
        /// Time to live of the lock.
        ttl: Duration,
        /// Lock of a former process in the same pod, as this agent has seen it on the node. It may be taken over, but
        /// no other lock may: a delayed request of the former process must not take the lock of the current one.
        former: Option<Owner>,
    },
    /// Reads all records if the promise equals the token (PROTOCOL 2).
    Read {
        /// Token that the node must have promised.
        token: u64,
    },
    /// Stores records (PROTOCOL 3 to 5).
    Put {
        /// Token that the node must have promised.
        token: u64,
        /// Records to store.
        entries: Arc<[Entry]>,
    },
    /// Extends the lock (PROTOCOL 1).
    Renew {
        /// Token that the node must have promised.
        token: u64,
        /// Owner of the lock.
        owner: Owner,
        /// New time to live of the lock.
        ttl: Duration,
    },
    /// Deletes the lock if it still belongs to this owner.
    Release {
        /// Owner of the lock.
        owner: Owner,
        /// Whether the node notifies the waiting agents.
        publish: bool,
    },
    /// Publishes that an agent needs the lease.
    AskForLease {
        /// The agent that needs it.
        agent: AgentId,
    },
    /// Records the result of an attempt (PROTOCOL 6).
    Finish {
        /// Id of the run.
        id: Arc<str>,
        /// Result of the attempt.
        result: Arc<RunResult>,
    },
    /// Marks an amnesiac node that is about to be seeded (PROTOCOL 7a, 8). A later mark replaces an earlier one.
    PrepareSeed {
        /// Mark that no agent has used before.
        mark: Arc<str>,
    },
    /// Reads the old records of an amnesiac node, if it still has this mark (PROTOCOL 8).
    ReadStale {
        /// Incarnation that was marked.
        incarnation: Incarnation,
    },
    /// Adds records to those of an amnesiac node, so that a bootstrap finds them (PROTOCOL 8).
    Offer {
        /// Records that the agent still has.
        records: Arc<[Arc<Record>]>,
    },
    /// Gives an amnesiac node its data, if it still has this mark (PROTOCOL 7d).
    Seed {
        /// Incarnation that was marked. It starts with this seed.
        incarnation: Incarnation,
        /// Promise of the node from now on.
        promised: u64,
        /// Whether an agent has already led with this data.
        led: bool,
        /// All records of the node.
        records: Arc<[Arc<Record>]>,
    },
    /// Reads records without checking the promise. An election must not rely on them.
    Peek {
        /// Ids of the records, or `None` for all.
        ids: Option<Arc<[String]>>,
    },
    /// Deletes records (PROTOCOL 3).
    Delete {
        /// Token that the node must have promised.
        token: u64,
        /// Sequence number of this deletion. Records with later writes stay.
        seq: u64,
        /// Ids of the records.
        ids: Arc<[String]>,
    },
}

/// One record of a [`Request::Put`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Entry {
    /// The record to store.
    pub record: Arc<Record>,
    /// Whether this starts an attempt. A claim is refused if another attempt of the run is done (PROTOCOL 5).
    pub claim: bool,
}

/// Connection to a node that carries a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Lane {
    /// For commands that concern the lock. They are short, and must not wait behind large ones.
    Lock,
    /// For commands that carry records, possibly many.
    Ledger,
}

impl Request {
    /// Returns the connection that carries this command.
    #[must_use]
    pub fn lane(&self) -> Lane {
        match self {
            Self::Grant { .. }
            | Self::Renew { .. }
            | Self::Release { .. }
            | Self::AskForLease { .. }
            | Self::PrepareSeed { .. } => Lane::Lock,
            Self::Read { .. }
            | Self::Put { .. }
            | Self::Finish { .. }
            | Self::Peek { .. }
            | Self::Delete { .. }
            | Self::ReadStale { .. }
            | Self::Offer { .. }
            | Self::Seed { .. } => Lane::Ledger,
        }
    }
}

/// Reply of a node to any [`Request`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub struct Reply {
    /// Incarnation that replied.
    pub incarnation: Incarnation,
    /// Whether the data was written under the current run id of the server. If not, the node is *amnesiac*: it does not
    /// vote, and its data is old.
    pub intact: bool,
    /// Minimum time for which the node has been intact with this incarnation. `None` if it may hide a restart.
    pub intact_for: Option<Duration>,
    /// The highest promise in the node's data.
    pub promised: u64,
    /// Whether an agent has led with this data: it has renewed its lock here or put a record. Only the loss of
    /// such data must be reported.
    pub led: bool,
    /// Owner of the lock, and the time until it expires. Another client's lock may have no expiry.
    pub owner: Option<(Owner, Option<Duration>)>,
    /// Whether the node refuses the writes of other clients for lack of memory. It still executes each [`Request`].
    pub is_full: bool,
    /// The node's wall clock, in microseconds since 1970.
    pub time: u64,
    /// Whether the node executed the request.
    pub accepted: bool,
    /// Data that was requested.
    pub body: Body,
}

/// The part of a reply that depends on the request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Body {
    /// No data.
    Empty,
    /// Reply to [`Request::Read`], [`Request::Peek`] or [`Request::ReadStale`].
    Records(Vec<Record>),
    /// Reply to [`Request::Put`], in the order of its entries.
    Verdicts(Vec<PutVerdict>),
    /// Reply to [`Request::Finish`] if the ledger continues in another set of nodes. The result was not stored.
    Closed,
}

/// Outcome of a put for one record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum PutVerdict {
    /// The record is stored, now or by an earlier copy of the same write.
    Stored,
    /// The node has a later write of the record (PROTOCOL 3).
    Superseded,
    /// The claim is refused because another attempt is done. The node returns its record (PROTOCOL 5).
    Done(Record),
}

/// Message on the wake channel of a node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum NodeMessage {
    /// A lock was taken or renewed. So waiting agents need not poll.
    LockTaken {
        /// Owner of the lock.
        owner: Owner,
        /// Time until it expires.
        ttl: Duration,
    },
    /// A lock was released.
    LockReleased {
        /// Former owner of the lock.
        owner: Owner,
        /// Number of agents that receive this message. They use it to spread their attempts.
        listeners: u32,
    },
    /// An agent leads with the node's data for the first time.
    FirstLeader,
    /// An agent has work that only a leader can do, and asks for the lease.
    LeaseWanted {
        /// The agent that needs it, as [`AgentId`] displays it.
        by: String,
    },
}

impl NodeMessage {
    /// Parses a message. Returns `None` if it is unknown, such as one of another version.
    #[must_use]
    pub fn parse(message: &str) -> Option<Self> {
        if message == "led" {
            return Some(Self::FirstLeader);
        }

        let (kind, rest) = message.split_once(' ')?;
        if kind == "wanted" {
            return Some(Self::LeaseWanted {
                by: rest.to_owned(),
            });
        }

        // The other messages are `held <ttl in ms> <owner>` and `free <listeners> <owner>`.
        let (number, rest) = rest.split_once(' ')?;
        let ttl = Duration::from_millis(number.parse().ok()?);
        match kind {
            "free" => Some(Self::LockReleased {
                owner: Owner::parse(rest),
                listeners: number.parse().ok()?,
            }),
            "held" => Some(Self::LockTaken {
                owner: Owner::parse(rest),
                ttl,
            }),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_parsed() {
        let owner = Owner::parse("a/b/c:2");
        let ttl = Duration::from_millis(1500);
        assert_eq!(
            NodeMessage::parse("held 1500 a/b/c:2"),
            Some(NodeMessage::LockTaken {
                owner: owner.clone(),
                ttl
            })
        );
        assert_eq!(
            NodeMessage::parse("free 7 a/b/c:2"),
            Some(NodeMessage::LockReleased {
                owner,
                listeners: 7
            })
        );
        assert_eq!(
            NodeMessage::parse("wanted a/b/c"),
            Some(NodeMessage::LeaseWanted { by: "a/b/c".into() })
        );
        assert_eq!(NodeMessage::parse("led"), Some(NodeMessage::FirstLeader));
        for other in ["", "free", "free a", "held x a", "wanted", "else 1 2"] {
            assert_eq!(NodeMessage::parse(other), None, "{other}");
        }
    }
}
