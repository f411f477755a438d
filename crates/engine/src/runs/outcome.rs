//! The result of one attempt, as the ledger stores it. The agent that made the call writes it, and a leader of any
//! release may read it. Its kind says whether the app has received the attempt, and whether another attempt may follow.

use std::time::Duration;

use cabloy_model::finished_run::{CANCELLED, Verdict};
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::reports::history::{MAX_LOG, MAX_OUTPUT};
use cabloy_model::retry::granted_delay_ms;
use cabloy_model::syntax::foreign_text::ForeignText;
use jiff::Timestamp;
use serde::{Deserialize, Deserializer, Serialize};

use super::{CONNECTION_BROKE, UNCLEAR_ANSWER, UNREADABLE_RESULT};

/// Result of an attempt. The ledger stores it as data of the result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Outcome {
    /// Kind of the result.
    #[serde(deserialize_with = "crate::former::outcome_kind")]
    pub kind: OutcomeKind,
    /// Reason of the failure in `CamelCase`. Empty if the attempt is done.
    #[serde(default)]
    pub reason: String,
    /// How the attempt has failed, with the start of the app's error.
    #[serde(flatten, deserialize_with = "filtered_message")]
    pub message: Message,
    /// Minimum delay before the next attempt, in milliseconds, if the app asks for one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_after_ms: Option<u64>,
    /// Time of the result.
    pub at: Timestamp,
    /// Start of the app's answer, for the history. The ledger does not store it.
    #[serde(skip)]
    pub output: Option<Box<Output>>,
    /// Last lines of a command that has failed, for the history. The ledger does not store them.
    #[serde(skip)]
    pub log: Option<Box<LogTail>>,
}

/// Maximum length of a message, in characters.
const MAX_MESSAGE: usize = 500;

/// An early release has stored its messages without the filter for secrets.
fn filtered_message<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Message, D::Error> {
    Ok(Message::deserialize(deserializer)?.filtered(MAX_MESSAGE))
}

/// Start of an answer of the app.
pub type Output = ForeignText<MAX_OUTPUT>;

/// Last lines of a command.
pub type LogTail = ForeignText<MAX_LOG>;

/// Kind of an attempt's result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OutcomeKind {
    /// The app has done the work.
    Done,
    /// The attempt failed. A retry may succeed.
    Failed,
    /// The attempt failed, and a retry would fail too.
    Rejected,
    /// A person or a later tick cancelled the run, and the agent closed the connection to the app.
    Cancelled,
    /// The attempt was claimed, but the app did not receive it: the term ended before a majority stored the claim, or
    /// the connection failed. It is also used if a job may already be in its queue. The next attempt is safe, because
    /// the queue accepts each job only once.
    NotStarted,
    /// The app may have done the work, or may still do it, so no attempt follows. A kind that only newer versions know
    /// is read as this one.
    #[serde(other)]
    Unknown,
}

impl Outcome {
    /// Returns whether no other attempt may follow (PROTOCOL 5).
    #[must_use]
    pub fn is_final(&self) -> bool {
        !matches!(self.kind, OutcomeKind::Failed | OutcomeKind::NotStarted)
    }

    /// Returns the reason of the failure, and then its message.
    #[must_use]
    pub fn describe(&self) -> Message {
        message![&self.reason, ": ", &self.message]
    }

    /// Returns the delay that the app asks for, in milliseconds. A stored result may have any value.
    pub(super) fn retry_after_ms(&self) -> u64 {
        self.retry_after_ms.and_then(granted_delay_ms).unwrap_or(0)
    }

    /// Returns the verdict of a run that ends with this failed attempt.
    pub(super) fn failure(&self) -> Verdict {
        if self.kind == OutcomeKind::Cancelled {
            Verdict::Cancelled
        } else if self.kind == OutcomeKind::Unknown
            || [UNCLEAR_ANSWER, UNREADABLE_RESULT].contains(&self.reason.as_str())
        {
            Verdict::Unknown
        } else {
            Verdict::Failed
        }
    }

    /// Creates the result of an attempt that was never called.
    #[must_use]
    pub fn not_started(at: Timestamp) -> Self {
        Self {
            kind: OutcomeKind::NotStarted,
            reason: "NotStarted".to_owned(),
            message: "the term ended before a majority of the masters stored the claim".into(),
            retry_after_ms: None,
            at,
            output: None,
            log: None,
        }
    }

    /// Creates the result of an attempt that no pod has started. The next one follows after `pause`.
    #[must_use]
    pub fn refused(reason: &str, message: String, pause: Duration, at: Timestamp) -> Self {
        Self {
            reason: reason.to_owned(),
            message: message.into(),
            retry_after_ms: pause.as_millis().try_into().ok(),
            ..Self::not_started(at)
        }
    }

    /// Creates the result of an attempt whose agent has ended during the call, while its app may live on.
    pub(crate) fn orphaned(at: Timestamp) -> Self {
        Self {
            kind: OutcomeKind::Unknown,
            reason: CONNECTION_BROKE.to_owned(),
            message: "the agent has restarted during the call, and the app may still migrate"
                .into(),
            retry_after_ms: None,
            at,
            output: None,
            log: None,
        }
    }

    /// Creates the result of an attempt that a later tick replaced.
    #[must_use]
    pub fn cancelled(at: Timestamp) -> Self {
        Self {
            kind: OutcomeKind::Cancelled,
            reason: CANCELLED.to_owned(),
            message: "a later tick fell due".into(),
            retry_after_ms: None,
            at,
            output: None,
            log: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_result_of_status_410_fails_its_run() {
        let stored = r#"{"kind": "Disabled", "reason": "Gone", "at": "2027-01-01T00:00:00Z"}"#;
        let outcome: Outcome = serde_json::from_str(stored).unwrap();
        assert_eq!(outcome.kind, OutcomeKind::Rejected);
    }

    #[test]
    fn a_result_of_an_unknown_kind_ends_its_run_without_a_verdict() {
        let stored = r#"{"kind": "Postponed", "reason": "Later", "at": "2027-01-01T00:00:00Z"}"#;
        let outcome: Outcome = serde_json::from_str(stored).unwrap();
        assert!(outcome.is_final());
        assert_eq!(outcome.failure(), Verdict::Unknown);
    }
}
