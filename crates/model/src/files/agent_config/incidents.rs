//! Problems that outlast their evidence, such as a pod that served too early and has been replaced since.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::reports::agent_problem::Problem;
use crate::syntax::is_default;

/// Recent incidents, and what the operator must remember to notice the next one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Incidents {
    /// Incidents that are still reported, oldest first.
    #[serde(skip_serializing_if = "is_default")]
    pub recent: Vec<Incident>,
    /// For each workload, the time since which the resource asks its pods to wait for a migration.
    #[serde(skip_serializing_if = "is_default")]
    pub gated_since: BTreeMap<String, Timestamp>,
    /// UID of the resource, while its annotation suspends schedules.
    #[serde(skip_serializing_if = "is_default")]
    pub suspending_resource: Option<String>,
}

/// Problem that is reported for a fixed time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incident {
    /// UID of the revision or resource that has caused it. Each causes one incident at a time.
    pub uid: String,
    /// End of the report.
    pub until: Timestamp,
    /// What has happened.
    pub problem: Problem,
}
