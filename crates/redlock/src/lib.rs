//! Leader election and a replicated ledger on independent Redis servers, which are called *nodes* here.
//!
//! The election extends Redlock: numbered terms protect the ledger even if clocks are wrong.
//! `docs/internals/protocol.md` lists the rules, and comments cite them as "PROTOCOL 1" to "PROTOCOL 9".
//!
//! This crate does no I/O, and reads neither a clock nor random numbers. The agent runs it on real Redis. The simulator
//! and the model checker run the same code on simulated nodes.
//!
//! * [`core`]: the protocol of one agent, as a state machine
//! * [`message`]: requests to nodes and their replies
//! * [`record`]: records of runs, and how copies from several nodes are merged
//! * [`ledger`]: operations on the ledger and their errors
//! * [`node_sets`]: moves the ledger from one set of nodes to another
//! * [`model`]: a simulated node that behaves like the agent's Lua scripts
//! * [`rule`]: the safety rules, which a simulator can remove one by one
//! * [`timing`]: duration of a lease, and the times derived from it
//! * [`clock`]: points in time

pub mod clock;
pub mod core;
mod former;
pub mod ledger;
pub mod message;
pub mod model;
pub mod node_sets;
pub mod record;
pub mod rule;
pub mod timing;

use std::fmt;

pub use timing::Timing;

/// One process of an agent, as it takes part in the election.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AgentId {
    /// Name of the pod.
    pub pod: String,
    /// UID of the pod. A `StatefulSet` reuses the names of its pods, but not their UIDs.
    pub uid: String,
    /// Random name of the process. Delayed commands of a former process in the pod, such as a release, must not affect
    /// this one.
    pub process: String,
}

impl AgentId {
    /// Returns whether both processes run in the same pod. The later one may then take over the lock of the earlier
    /// one.
    #[must_use]
    pub fn same_pod(&self, other: &Self) -> bool {
        (&self.pod, &self.uid) == (&other.pod, &other.uid)
    }

    /// Returns the prefix that the lock values of all processes in this pod share.
    #[must_use]
    pub fn pod_prefix(&self) -> String {
        format!("{}/{}/", self.pod, self.uid)
    }
}

impl fmt::Display for AgentId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.pod, self.uid, self.process)
    }
}

/// Whether an agent wants to lead.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Candidacy {
    /// Does not lead. A leader resigns.
    #[default]
    Withdrawn,
    /// Like `Candidate`, but lets other candidates campaign first.
    Reserve,
    /// Leads if no other agent does.
    Candidate,
    /// Has work that only this agent can do, and only as leader. While another agent leads, it asks for the lease.
    NeedsLease,
}

impl Candidacy {
    /// Returns whether the agent leads if it can.
    #[must_use]
    pub fn is_candidate(self) -> bool {
        self != Self::Withdrawn
    }
}

/// Owner of a lock on a node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Owner {
    /// An agent of this election.
    Agent {
        /// The process that holds the lock.
        agent: AgentId,
        /// Token of its term.
        token: u64,
    },
    /// Another Redlock client, with the value of its lock.
    Other(String),
}

impl Owner {
    /// Parses the value of a lock key.
    #[must_use]
    pub fn parse(value: &str) -> Self {
        Self::parse_agent(value).unwrap_or_else(|| Self::Other(value.to_owned()))
    }

    fn parse_agent(value: &str) -> Option<Self> {
        let (agent, token) = value.rsplit_once(':')?;
        let mut parts = agent.splitn(3, '/');
        let pod = parts.next()?;
        let uid = parts.next()?;
        let process = parts.next()?;
        if process.contains('/') {
            return None;
        }
        Some(Self::Agent {
            agent: AgentId {
                pod: pod.to_owned(),
                uid: uid.to_owned(),
                process: process.to_owned(),
            },
            token: token.parse().ok()?,
        })
    }
}

/// Formats the value of the lock key: `<pod>/<uid>/<process>:<token>`.
impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Agent { agent, token } => write!(f, "{agent}:{token}"),
            Self::Other(value) => f.write_str(value),
        }
    }
}

/// Reason why a request to a node failed. It never contains a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum ErrorKind {
    /// The connection failed.
    #[error("cannot be reached")]
    Unreachable,
    /// The node is connected, but did not reply in time.
    #[error("does not answer in time")]
    Timeout,
    /// The node and the agent cannot agree on TLS.
    #[error("cannot be reached over TLS")]
    Tls,
    /// The user or the password is invalid or missing.
    #[error("user or password is wrong")]
    WrongPassword,
    /// The user's access control list does not allow a command or a key.
    #[error("the user lacks a permission")]
    NoPermission,
    /// The node has just started and still loads its data.
    #[error("is still loading its data")]
    Loading,
    /// The node refuses writes: it is a replica, has too few replicas, or cannot save its data.
    #[error("refuses writes")]
    ReadOnly,
    /// The node has reached its memory limit.
    #[error("has no memory left")]
    OutOfMemory,
    /// Any other error of Redis, or a reply that is not Redis protocol.
    #[error("cannot be used")]
    Protocol,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_value_of_a_lock_reads_back() {
        let agent = AgentId {
            pod: "shop-0".into(),
            uid: "1b-2".into(),
            process: "f3".into(),
        };
        let owner = Owner::Agent { agent, token: 42 };
        assert_eq!(owner.to_string(), "shop-0/1b-2/f3:42");
        assert_eq!(Owner::parse(&owner.to_string()), owner);
    }

    #[test]
    fn another_clients_lock_stays_what_it_is() {
        for value in ["", "x", "a/b:1", "a/b/c/d/1:2", "a/b/c:x"] {
            assert_eq!(Owner::parse(value), Owner::Other(value.to_owned()));
        }
    }
}
