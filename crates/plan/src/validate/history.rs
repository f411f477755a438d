//! Fills in the defaults of the history.

use cabloy_crds::resource::history::History;
use cabloy_model::{files::agent_config::history::RunHistory, syntax::duration::Duration};

pub(super) fn resolve(written: Option<&History>) -> RunHistory {
    let default = RunHistory::default();
    let History {
        runs,
        max_age,
        output,
    } = written.cloned().unwrap_or_default();
    RunHistory {
        runs: runs
            .and_then(|runs| runs.try_into().ok())
            .unwrap_or(default.runs),
        max_age_ms: max_age.map(Duration::as_millis),
        output: output.unwrap_or(default.output),
    }
}
