//! What the tasks of `runs` have to show in `/status` and `/metrics`.
//!
//! The gate and the warm-up each run in a task of their own, and a request cannot query those. So they leave
//! their latest state here. No decision depends on it.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::{AwaitedPod, StartupStatus};

#[derive(Debug, Default)]
pub(crate) struct StatusBoard {
    /// Startup tasks of the pod's revision.
    pub startups: Vec<StartupStatus>,
    /// Pods whose attempts block a startup task, by the ID of that task.
    pub awaited_pods: BTreeMap<String, BTreeSet<AwaitedPod>>,
    /// Reason why worker processes of the app may take no jobs.
    pub warm_up_problem: Option<Problem>,
}
