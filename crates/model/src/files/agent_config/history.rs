//! Limits of the history of runs.

use serde::{Deserialize, Serialize};

/// Limits of the history of each schedule and startup task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct RunHistory {
    /// Maximum number of failures, and of other runs. With 0, agents keep no history.
    pub runs: u32,
    /// Maximum age of a row in milliseconds, if the user has written one. The default age keeps the last rows.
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
