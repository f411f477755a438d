//! Operations on the ledger, and their errors (PROTOCOL 3 to 6).
//!
//! An operation can fail after some nodes have stored it. So its error tells the caller what may have happened, and
//! whether to try again. `core/ledger.rs` executes the operations.

use crate::record::{Data, RunResult};

/// A record to write. The leader adds its token and a sequence number.
///
/// A put is a *claim*, which starts an attempt, if the leader knows no record with this id and nonce.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Put {
    /// Id of the run.
    pub id: String,
    /// Number of the attempt, from 1.
    pub attempt: u32,
    /// Name of the attempt.
    pub nonce: String,
    /// Data of the engine.
    pub data: Data,
}

/// Reason why a record was not written.
#[derive(Clone, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum PutError {
    /// The term ended first. Some nodes may have stored a claim, so the next leader may treat the attempt as started.
    #[error("the term has ended")]
    TermLost,
    /// Another attempt of the run is already done (PROTOCOL 5). The claim was dropped.
    #[error("the run is done already, by attempt {}", .0.nonce)]
    AlreadyDone(RunResult),
    /// A later write of the same record replaced this one.
    #[error("a later write of the same record took its place")]
    Overtaken,
    /// The elector has shut down.
    #[error("the elector has ended")]
    Ended,
}

/// Reason why a result was not recorded.
#[derive(Clone, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum FinishError {
    /// On a majority of the nodes, this is not the current attempt of the run: a later one has started, or the run has
    /// no record.
    #[error("the attempt is not the current one")]
    NotCurrent,
    /// No majority replied in time. The caller can safely try again.
    #[error("no majority of the nodes answered in time")]
    Unreachable,
    /// The elector has shut down.
    #[error("the elector has ended")]
    Ended,
}

/// Reason why records were not read.
#[derive(Clone, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum ReadError {
    /// No majority replied in time.
    #[error("no majority of the nodes answered in time")]
    Unreachable,
    /// The elector has shut down.
    #[error("the elector has ended")]
    Ended,
}
