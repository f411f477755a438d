//! Finds the attempts that have ended for us, but perhaps not for the database. It finishes and commits a statement
//! whose client has ended, and a route continues after its caller has given up.

use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::message;
use jiff::Timestamp;

use super::retry::{NO_RESULT, POD_ENDED};
use super::{
    AttemptStage, COMMAND_OUT_OF_MEMORY, COMMAND_TIMED_OUT, CONNECTION_BROKE, DEADLINE_EXCEEDED,
    OutcomeKind, Run, UNCLEAR_ANSWER,
};

/// Why an attempt has ended before its work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    /// It has reached its timeout or the memory limit.
    Limit,
    /// Its pod, its app or its connection has ended.
    Interruption,
    /// Only its agent has ended, so the app may still work on it.
    Orphaned,
}

impl Run {
    /// Returns why the latest attempt was stopped or given up, if it was.
    pub(crate) fn stop(&self, now: Timestamp) -> Option<Stop> {
        let (_, stage) = self.last.as_ref()?;
        match stage {
            AttemptStage::Finished(outcome) if outcome.kind == OutcomeKind::Unknown => {
                Some(Stop::Orphaned)
            }
            AttemptStage::Finished(outcome) => match outcome.reason.as_str() {
                COMMAND_TIMED_OUT | COMMAND_OUT_OF_MEMORY => Some(Stop::Limit),
                CONNECTION_BROKE | UNCLEAR_ANSWER => Some(Stop::Interruption),
                _ => None,
            },
            AttemptStage::Started { .. } => (!self.is_open(now)).then_some(Stop::Limit),
            AttemptStage::Abandoned => Some(Stop::Interruption),
            AttemptStage::Claiming => None,
        }
    }

    /// Returns the result of a stopped run that gets no further attempt.
    pub(crate) fn stopped(&self, now: Timestamp) -> FinishedRun {
        let (verdict, reason, cause) = match (self.outcome(), self.stop(now)) {
            (Some(outcome), _) => (outcome.failure(), &*outcome.reason, outcome.message.clone()),
            (None, Some(Stop::Interruption)) => {
                (Verdict::Unknown, POD_ENDED, self.describe_end().into())
            }
            (None, _) => (Verdict::Unknown, DEADLINE_EXCEEDED, NO_RESULT.into()),
        };
        FinishedRun {
            verdict,
            reason: reason.to_owned(),
            // Views cut a long message at its end.
            message: message![
                "the database may still work on it, so it is not retried; ",
                cause
            ],
            attempts: self.attempt().map_or(0, |attempt| attempt.number),
            ..FinishedRun::done(now)
        }
    }

    /// Returns the key of the task at the latest claim. See [`cabloy_model::files::agent_config::Startup::block_key`].
    pub(crate) fn block_key(&self) -> Option<&String> {
        self.block_key.as_ref()
    }
}
