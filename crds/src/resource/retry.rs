//! The field `retry`. Its defaults are in `crates/model/src/retry.rs`.

use cabloy_model::syntax::duration::Duration;
use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use super::schema::between;

/// Retries after a failure.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RetrySpec {
    /// Maximum number of retries after the first attempt. Default 0 for schedules, 5 for startup tasks.
    #[schemars(range(min = 0, max = 100))]
    pub limit: Option<i32>,
    /// Delay before the first retry. Default 1s.
    #[x_kube(validation = between("0s", "24h"))]
    pub initial_delay: Option<Duration>,
    /// Factor by which the delay grows after each retry. Default 2.
    #[schemars(range(min = 1.0, max = 10.0))]
    pub factor: Option<f64>,
    /// Maximum delay between retries. Default 1m.
    #[x_kube(validation = between("0s", "24h"))]
    pub max_delay: Option<Duration>,
}
