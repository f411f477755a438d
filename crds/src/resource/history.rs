//! Limits of the history of runs.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use crate::resource::schema::between;
use cabloy_model::syntax::duration::Duration;

/// Past runs that agents keep for each schedule and startup task, on the masters of role redlock.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct History {
    /// Number of failures to keep, and number of other runs. 0 switches the history off. Default 200.
    #[schemars(range(min = 0, max = 1_000))]
    pub runs: Option<i32>,
    /// Maximum age of a run. Default 720h, except for the last ten runs.
    #[x_kube(validation = between("1s", "8760h"))]
    pub max_age: Option<Duration>,
    /// Keep the first 1 KiB of each answer of the app. Default `false`.
    pub output: Option<bool>,
}
