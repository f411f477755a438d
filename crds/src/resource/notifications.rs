//! Receivers of messages.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use super::SecretRef;
use cabloy_model::enums::{Language, ReceiverType};

/// Messages about failures, which the leader sends.
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Notifications {
    /// Secret with the key `<receiver>.url` for each receiver, and `<receiver>.secret` if it checks signatures. Naming
    /// another Secret restarts the pods.
    pub secret_ref: SecretRef,
    /// Language of the messages. `en`: English. `zh`: Simplified Chinese. Reasons and text of the app are not
    /// translated. Default `en`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub language: Option<Language>,
    /// Name that the first line of each message shows, such as `production`. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub environment: Option<String>,
    /// Receivers of the messages.
    #[schemars(length(min = 1, max = 8))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub receivers: Vec<Receiver>,
}

/// Receiver of messages.
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Receiver {
    /// Name of the receiver, and start of its keys in the Secret.
    #[schemars(length(max = 63))]
    #[x_kube(
        validation = Rule::new("self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')")
            .message("must be lower-case letters, digits and '-', such as ops")
    )]
    pub name: String,
    /// Service that receives the messages. `DingTalk`, `Feishu`, `WeCom` and `Slack`: a robot of a chat group.
    /// `Webhook`: any server, which gets JSON. `Heartbeat`: a service that alerts when its request stays away.
    #[serde(rename = "type")]
    pub kind: ReceiverType,
    /// Schedules that are reported to the receiver. Default: all schedules, and all other problems.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 500), inner(length(max = 63)))]
    pub schedules: Vec<String>,
    /// Set it to true to send the app's own text too, such as its errors and the ids of its jobs. That may have data
    /// of customers. Default `false`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub details: Option<bool>,
    /// People whom messages about problems mention: user ids, or `all`. DingTalk and WeCom also take mobile numbers.
    /// Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20), inner(length(min = 1, max = 64)))]
    pub mentions: Vec<String>,
}
