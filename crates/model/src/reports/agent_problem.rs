//! A problem as an agent reports it. The table in [`crate::problem`] says what its kind means.

use serde::{Deserialize, Serialize};

use crate::message::Message;
use crate::problem::{ProblemKind, Severity, Source};

/// Problem that needs attention.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Problem {
    /// Kind of the problem.
    pub reason: ProblemKind,
    /// What has happened, and what helps. It never contains secrets.
    #[serde(flatten)]
    pub message: Message,
    /// Location of the problem: a file, a field of a file, or the address of a server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
}

impl Problem {
    /// Returns whether it is about the pod that reports it, and more than a hint.
    #[must_use]
    pub fn is_fault_of_pod(&self) -> bool {
        self.reason.source() == Source::Agent && self.reason.severity() > Severity::Hint
    }
}
