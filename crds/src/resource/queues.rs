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
    /// Upper limit of the finished jobs in each queue. It cannot keep a job that the app removes. The id of a removed
    /// job can be added again. Default: no limit.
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
    /// Maximum number of completed jobs. Default: no limit.
    #[schemars(range(min = 0, max = 1_000_000))]
    pub completed: Option<i32>,
    /// Maximum number of failed jobs. Default: no limit.
    #[schemars(range(min = 0, max = 1_000_000))]
    pub failed: Option<i32>,
}
