//! Requests to the ledger that an agent has sent, and that are not answered yet.

use cabloy_engine::result_write::ResultWrite;
use cabloy_engine::runs::Outcome;
use cabloy_redlock::core::OpId;
use cabloy_redlock::record::{Record, RunResult};
use jiff::Timestamp;

use crate::invariants::Ballot;

/// An open request, and the state when it was sent.
#[derive(Debug)]
pub(crate) enum OpenRequest {
    Put(Vec<Claim>, Baseline),
    Finish {
        run: String,
        nonce: String,
        done: bool,
        losses: u64,
    },
    Read {
        ids: Vec<String>,
        claims: Vec<Option<Ballot>>,
        before: Baseline,
    },
    Delete,
    /// A request of the engine.
    Engine(EngineRequest),
}

#[derive(Debug)]
pub(crate) struct Claim {
    pub(crate) run: String,
    pub(crate) nonce: String,
    pub(crate) ballot: Ballot,
    /// Repeats the stored record, and starts nothing.
    pub(crate) again: bool,
}

/// State when a request was sent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Baseline {
    /// Number of recorded results.
    pub(crate) recorded: usize,
    /// Number of times that a majority had lost its data.
    pub(crate) losses: u64,
}

/// A request of the engine or of the gate.
#[derive(Debug)]
pub(crate) enum EngineRequest {
    Put {
        token: u64,
        op: OpId,
    },
    Read {
        token: u64,
    },
    Finish {
        recording: Box<ResultWrite>,
        outcome: Option<Outcome>,
    },
    Gate(GateRead),
    /// Asks a majority to confirm a result that the engine has read.
    Confirm {
        token: u64,
        id: String,
        result: RunResult,
    },
    /// Asks a majority to confirm a result that the gate has read.
    ConfirmForGate(Box<Record>, GateRead),
    /// Reads the calls of the former process.
    Back,
    Delete,
}

/// A gate's read of the ledger.
#[derive(Clone, Debug)]
pub(crate) struct GateRead {
    pub(crate) ids: Vec<String>,
    pub(crate) started: Timestamp,
    /// Number of engine updates when the read was sent. After a newer update, the reply is outdated.
    pub(crate) updates: u64,
}
