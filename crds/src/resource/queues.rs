//! Queues of the app.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// Queues of BullMQ that the agents count.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Queues {
    /// Set it to false to leave the queues alone. Default `true`.
    pub watch: Option<bool>,
    /// Number of finished jobs that the leader keeps in each queue. The id of a removed job can be added again.
    /// Default: all of them.
    pub history: Option<QueueHistory>,
    /// Prefix of the keys, only for framework generic. BullMQ uses `bull` unless the app sets another. Default: none.
    #[schemars(length(min = 1, max = 128))]
    pub prefix: Option<String>,
}

/// Number of finished jobs to keep in each queue, for each tenant.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct QueueHistory {
    /// Number of completed jobs to keep. Default: all.
    #[schemars(range(min = 0, max = 1_000_000))]
    pub completed: Option<i32>,
    /// Number of failed jobs to keep. Default: all.
    #[schemars(range(min = 0, max = 1_000_000))]
    pub failed: Option<i32>,
}
