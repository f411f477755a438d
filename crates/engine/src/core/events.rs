//! The interface between the core and its driver. The core does no I/O, so the driver reports each reply and change as
//! an [`Event`], and executes each [`Action`] that the core returns.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::finished_run::FinishedRun;
use cabloy_redlock::ledger::{FinishError, Put, PutError, ReadError};
use cabloy_redlock::record::{Record, RunResult};
use jiff::Timestamp;

use super::OpId;
use crate::any_pod::{self, Envelope, Message};
use crate::call::{CallRequest, Kind};
use crate::runs::{Attempt, Outcome, OutcomeKind, Run};
use crate::startup::Capabilities;

/// Event that the driver reports.
#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    /// The time of [`Core::wake`](super::Core::wake) may have come.
    Wake,
    /// The agent's files have changed.
    Files(Arc<AgentFile>),
    /// The pod's gate has opened. Schedules run from now on.
    GateOpen,
    /// These startup tasks are done. The set never shrinks.
    StartupsDone(BTreeSet<String>),
    /// The pod can run other targets of startup tasks than before.
    Capabilities(Capabilities),
    /// The ledger has decided a write. The results are in the order of its records.
    Put {
        /// Id of the write.
        op: OpId,
        /// One result for each record.
        results: Vec<Result<(), PutError>>,
    },
    /// The ledger returned the records that [`Action::Read`] requested.
    Read(Result<Vec<Record>, ReadError>),
    /// The ledger has stored a result again, as [`Action::Confirm`] requested, or has failed to.
    Confirmed {
        /// Id of the run.
        id: String,
        /// Whether a majority has the result.
        answer: Result<(), FinishError>,
    },
    /// A call has ended, and its result is recorded.
    CallFinished {
        /// Id of the run.
        id: String,
        /// Nonce of the attempt.
        nonce: String,
        /// Outcome of the call, or `None` if there was no response before the deadline.
        outcome: Option<Outcome>,
    },
    /// A call has succeeded, and the core records that. See [`CallRequest::is_saved_with_state`].
    CallSucceeded(Box<Success>),
    /// A delegate has sent a message.
    Message(Box<Message>),
    /// The term has ended or is about to end. The core makes no more claims. Attempts whose claims are already stored
    /// are still called, because no other agent will do it.
    StopClaiming,
    /// The core must stop waiting for its claims in flight.
    AbandonClaims,
}

/// Action that the driver must execute.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// Writes records in one round. [`Event::Put`] returns the outcome.
    Put {
        /// Id of the write.
        op: OpId,
        /// Records to write.
        puts: Vec<Put>,
    },
    /// Deletes records that nothing needs any more. A failure has no effect, because the state already says that their
    /// runs are finished.
    DeleteRecords(Vec<String>),
    /// Reads the records of these runs from a majority. [`Event::Read`] returns them. At most one such read is in
    /// flight.
    Read(Vec<String>),
    /// Records a result again. The core has read it, but perhaps only a minority has it. [`Event::Confirmed`] returns
    /// the outcome.
    Confirm {
        /// Id of the run.
        id: String,
        /// Result to record.
        result: RunResult,
    },
    /// Calls the app, records the result, and then reports [`Event::CallFinished`]. The driver does this even if the
    /// term has ended. As long as the core gets events, most successes are reported as [`Event::CallSucceeded`]
    /// instead.
    Call(Box<CallRequest>),
    /// Cancels an attempt. If this agent has made the call, it closes the connection. Otherwise it records that the
    /// attempt was cancelled. The attempt may already have ended in another way, so the result in the ledger decides.
    Cancel {
        /// Id of the run.
        id: String,
        /// The attempt to cancel.
        attempt: Attempt,
    },
    /// Records that an attempt was not started, because its claim may be stored on some masters.
    RecordNotStarted {
        /// Id of the run.
        id: String,
        /// The attempt that was not started.
        attempt: Attempt,
    },
    /// Records a success by nonce, because no saved state will do it.
    RecordSuccess(Box<Success>),
    /// Sends a message to delegates. It may be lost.
    Send(Envelope),
    /// Notifies the agent of a change.
    Notify(EngineUpdate),
}

/// A call that has succeeded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Success {
    /// Id of the run.
    pub id: String,
    /// The attempt.
    pub attempt: Attempt,
    /// Its outcome.
    pub outcome: Outcome,
}

impl CallRequest {
    /// Returns whether the saved state of a schedule records this result of the call (PROTOCOL 6). Only the leader
    /// saves states, so the results of delegates need a write of their own.
    #[must_use]
    pub fn is_saved_with_state(&self, result: OutcomeKind) -> bool {
        let is_leaders_call = any_pod::ticket(&self.attempt.nonce).is_none();
        result == OutcomeKind::Done && self.kind == Kind::Schedule && is_leaders_call
    }
}

/// Notification for the agent, for its status, metrics and logs.
#[derive(Clone, Debug, PartialEq)]
pub enum EngineUpdate {
    /// A schedule is invalid, or its state cannot be read.
    ScheduleInvalid {
        /// Name of the schedule.
        schedule: Arc<str>,
        /// Reason.
        error: String,
    },
    /// A startup task has changed. These are its runs in all revisions.
    StartupChanged(Vec<Run>),
    /// The startup task with this id is done.
    StartupDone(String),
    /// An attempt of a startup task is being claimed.
    StartupStarted {
        /// Name of the task.
        task: Arc<str>,
        /// Number of the attempt.
        attempt: u32,
    },
    /// A delegate is asked to start an attempt.
    Assigned {
        /// Id of the run.
        id: String,
        /// Delay of the first attempt after its tick was due.
        lateness: Option<Duration>,
    },
    /// A run of a schedule has finished.
    RunFinished {
        /// Name of the schedule.
        schedule: Arc<str>,
        /// Id of the run.
        id: String,
        /// Time at which the run was due. For a triggered run it is the start, and for a run of a backfill the end.
        since: Timestamp,
        /// Result of the run.
        result: Box<FinishedRun>,
    },
    /// A majority has the state that records this success.
    SuccessSaved(Box<Success>),
    /// Ticks were skipped because an earlier run was still open.
    Skipped {
        /// Name of the schedule.
        schedule: Arc<str>,
        /// Number of ticks.
        ticks: u64,
    },
    /// Ticks were missed because no agent could run them in time.
    Missed {
        /// Name of the schedule.
        schedule: Arc<str>,
        /// Number of ticks.
        ticks: u64,
    },
    /// The files no longer contain the schedule or task of this run. It was claimed, but is not called.
    ClaimDropped(String),
    /// A retry is due, and this pod is outdated. The agent should step down.
    NewerPodWanted,
    /// A revision of a workload lacks the route of a schedule, so the others get its runs.
    RouteMissing {
        /// Name of the schedule.
        schedule: Arc<str>,
        /// Name of the workload.
        workload: String,
    },
}
