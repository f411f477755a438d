//! What agents keep and report for the person on call.

use serde::{Deserialize, Serialize};

use super::is_default;
use crate::enums::{Language, ReceiverType};

/// Limits of the history of each schedule and startup task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct RunHistory {
    /// Maximum number of failures, and of other runs. With 0, agents keep no history.
    pub runs: u32,
    /// Maximum age of a row in milliseconds, if the user has written one. The default spares the last rows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_age_ms: Option<u64>,
    /// Whether rows have the start of the app's answer.
    pub output: bool,
}

impl RunHistory {
    /// Maximum of `runs`. An agent has all rows of a schedule in memory when it serves them.
    pub const MAX_RUNS: u32 = 1_000;
}

impl Default for RunHistory {
    fn default() -> Self {
        Self {
            runs: 200,
            max_age_ms: None,
            output: false,
        }
    }
}

/// Messages that the leader sends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Notifications {
    /// Name of the Secret with the addresses. Absent outside Kubernetes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
    /// Language of the messages.
    #[serde(default)]
    pub language: Language,
    /// Receivers of the messages.
    pub receivers: Vec<Receiver>,
}

/// Receiver of messages. Its address is in the file `<name>.url`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Receiver {
    /// Unique name of the receiver.
    pub name: String,
    /// Service that receives the messages.
    #[serde(rename = "type")]
    pub kind: ReceiverType,
    /// Schedules that are reported to the receiver. Empty: all of them, and all other problems.
    #[serde(default, skip_serializing_if = "is_default")]
    pub schedules: Vec<String>,
    /// Whether messages contain text of the app. Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub details: Option<bool>,
}
