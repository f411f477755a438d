//! Decides how long an agent tries to record the result of an attempt. A call can outlast the term, and without its
//! result the next leader must wait for the deadline. A result is recorded by nonce, so it does not matter which agent
//! leads by then (PROTOCOL 6).

use std::time::Duration;

use cabloy_redlock::ledger::FinishError;
use cabloy_redlock::record::{Data, RunResult};
use jiff::Timestamp;

use crate::record_id::RecordId;
use crate::runs::{Attempt, Outcome, OutcomeKind, saturating_add};

/// Time after the deadline in which an agent still tries to record a result.
const RESULT_RETRY_WINDOW: Duration = Duration::from_mins(1);

/// Maximum time in which an agent tries to record that an attempt was not started.
const NOT_STARTED_RETRY_WINDOW: Duration = Duration::from_mins(1);

/// Delay before the agent tries this again.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// A result that must be recorded.
#[derive(Clone, Debug, PartialEq)]
pub struct ResultWrite {
    /// Id of the run.
    pub id: String,
    /// Result to record.
    pub result: RunResult,
    until: Timestamp,
    if_not_current: IfNotCurrent,
}

/// What to do if the ledger replies that the attempt is not the current one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum IfNotCurrent {
    /// Useful if no call was made: the claim may be on a minority of the masters, and the next leader may copy it to
    /// the others.
    Retry,
    GiveUp,
}

/// What to do after a reply of the ledger.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WriteDecision {
    /// The result is recorded.
    Recorded,
    /// Try again after this delay.
    Retry(Duration),
    /// The result is not recorded, and the agent stops trying.
    GivenUp(FinishError),
}

impl ResultWrite {
    /// Creates the write for the result of a call.
    #[must_use]
    pub fn for_call(id: String, attempt: &Attempt, outcome: &Outcome) -> Self {
        let until = saturating_add(attempt.deadline, RESULT_RETRY_WINDOW);
        Self::new(id, attempt, outcome, until, IfNotCurrent::GiveUp)
    }

    /// Creates the write that cancels an attempt of another agent. It ends at the deadline, because the attempt ends
    /// then anyway.
    #[must_use]
    pub fn for_cancelled(id: String, attempt: &Attempt, outcome: &Outcome) -> Self {
        Self::new(id, attempt, outcome, attempt.deadline, IfNotCurrent::Retry)
    }

    /// Creates the write for an attempt that was not started, because its claim may not be stored. Some masters may
    /// have the claim. With this result, the next leader need not wait for the deadline.
    #[must_use]
    pub fn for_not_started(id: String, attempt: &Attempt, now: Timestamp) -> Self {
        Self::for_refused(id, attempt, &Outcome::not_started(now))
    }

    /// Works like [`ResultWrite::for_not_started`], for an attempt that its delegate will never start.
    #[must_use]
    pub fn for_refused(id: String, attempt: &Attempt, outcome: &Outcome) -> Self {
        let until = saturating_add(outcome.at, NOT_STARTED_RETRY_WINDOW).min(attempt.deadline);
        Self::new(id, attempt, outcome, until, IfNotCurrent::Retry)
    }

    fn new(
        id: String,
        attempt: &Attempt,
        outcome: &Outcome,
        until: Timestamp,
        if_not_current: IfNotCurrent,
    ) -> Self {
        // After any failure of a startup task, the ledger must accept the attempts of a new round.
        let done = if RecordId::is_startup(&id) {
            outcome.kind == OutcomeKind::Done
        } else {
            outcome.is_final()
        };
        let result = RunResult {
            nonce: attempt.nonce.clone(),
            done,
            data: Data::new(outcome),
        };
        Self {
            id,
            result,
            until,
            if_not_current,
        }
    }

    /// Returns what to do after this reply of the ledger.
    #[must_use]
    pub fn after(&self, answer: Result<(), FinishError>, now: Timestamp) -> WriteDecision {
        let Err(error) = answer else {
            return WriteDecision::Recorded;
        };
        let may_help = match error {
            FinishError::Unreachable => true,
            FinishError::NotCurrent => self.if_not_current == IfNotCurrent::Retry,
            FinishError::Ended => false,
        };
        if !may_help || now > self.until {
            return WriteDecision::GivenUp(error);
        }
        match self.if_not_current {
            IfNotCurrent::Retry => WriteDecision::Retry(RETRY_INTERVAL),
            IfNotCurrent::GiveUp => WriteDecision::Retry(Duration::ZERO),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: i64) -> Timestamp {
        Timestamp::from_millisecond(ms).unwrap()
    }

    fn attempt() -> Attempt {
        Attempt {
            number: 1,
            nonce: "n1".into(),
            deadline: at(300_000),
        }
    }

    #[test]
    fn results_are_retried_until_a_minute_after_the_deadline() {
        let write = ResultWrite::for_call("s/a/1".into(), &attempt(), &Outcome::cancelled(at(5)));
        assert!(write.result.done && write.result.nonce == "n1");
        assert_eq!(write.after(Ok(()), at(0)), WriteDecision::Recorded);
        assert_eq!(
            write.after(Err(FinishError::Unreachable), at(360_000)),
            WriteDecision::Retry(Duration::ZERO)
        );
        let given_up = WriteDecision::GivenUp(FinishError::Unreachable);
        assert_eq!(
            write.after(Err(FinishError::Unreachable), at(360_001)),
            given_up
        );
        assert_eq!(
            write.after(Err(FinishError::NotCurrent), at(0)),
            WriteDecision::GivenUp(FinishError::NotCurrent)
        );
    }

    #[test]
    fn not_started_results_are_retried_for_a_minute() {
        let not_started = ResultWrite::for_not_started("s/a/1".into(), &attempt(), at(1_000));
        assert!(!not_started.result.done);
        assert_eq!(
            not_started.after(Err(FinishError::NotCurrent), at(61_000)),
            WriteDecision::Retry(RETRY_INTERVAL)
        );
        assert_eq!(
            not_started.after(Err(FinishError::NotCurrent), at(61_001)),
            WriteDecision::GivenUp(FinishError::NotCurrent)
        );
        let cancelled =
            ResultWrite::for_cancelled("s/a/1".into(), &attempt(), &Outcome::cancelled(at(5)));
        assert_eq!(
            cancelled.after(Err(FinishError::NotCurrent), at(300_000)),
            WriteDecision::Retry(RETRY_INTERVAL)
        );
        assert_eq!(
            cancelled.after(Err(FinishError::Ended), at(0)),
            WriteDecision::GivenUp(FinishError::Ended)
        );
    }
}
