//! Receivers of messages.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::is_default;
use crate::enums::{Language, ReceiverType};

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
    /// Name of the environment, for the first line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub environment: Option<String>,
    /// Address of the app's pages in the shared dashboard, for links.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dashboard: Option<String>,
    /// Time at which a person has asked for a test message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub test: Option<Timestamp>,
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
    /// Whether messages contain text of the app.
    #[serde(default)]
    pub details: bool,
    /// People whom messages about problems mention.
    #[serde(default, skip_serializing_if = "is_default")]
    pub mentions: Vec<String>,
}
