//! What this agent knows about the election and its masters, so that a person can see why nobody leads.
//!
//! `report` turns these values into `/status` and `/metrics`.

use std::time::Duration;

use cabloy_redlock::Owner;
use cabloy_redlock::core::Obstacle;
use cabloy_redlock::node_sets::Epoch;
use jiff::Timestamp;

use crate::redis::error::NodeError;

/// Status of a master for `/status`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeStatus {
    /// Display name.
    pub name: String,
    /// `host:port/db`.
    pub address: String,
    /// Whether the master answers.
    pub reachable: bool,
    /// Last error.
    pub error: Option<NodeError>,
    /// Run ID of the server process.
    pub run_id: Option<String>,
    /// Wall clock of the master minus the agent's, in milliseconds. The network delay is included.
    pub time_offset_ms: Option<i64>,
    /// Problem in the configuration of the server.
    pub warning: Option<String>,
    /// Time for which the master has been without state. It was restarted or emptied, and cannot vote.
    pub without_state: Option<Duration>,
}

/// Why and when the election has continued without the records of the last leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StateLoss {
    /// Too many masters have lost their data.
    MastersEmptied(Timestamp),
    /// The records are on former masters, which could elect no leader to move them (M9).
    MastersAbandoned(Timestamp),
}

/// Status of the election for `/status`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ElectionStatus {
    /// Masters in the order of the configuration.
    pub nodes: Vec<NodeStatus>,
    /// Whether this agent leads.
    pub leading: bool,
    /// Owner of the lock on a majority of the masters. It can be this agent.
    pub leader: Option<Owner>,
    /// Time for which this agent may still make claims, while it leads.
    pub lease_remaining: Option<Duration>,
    /// Highest known token.
    pub promised: u64,
    /// Reason why no leader can be elected, if the masters lack state.
    pub obstacle: Option<Obstacle>,
    /// Last time that this agent had to rebuild the state of the masters from incomplete data.
    pub state_lost: Option<StateLoss>,
    /// Epoch of these masters.
    pub epoch: Epoch,
    /// Newest set and its masters, if the ledger still has to move there.
    pub next: Option<(Epoch, Vec<NodeStatus>)>,
    /// The ledger had no leader for several leases, and cannot move automatically.
    pub stuck: bool,
    /// The masters must not start empty yet.
    pub awaits_agents: bool,
}
