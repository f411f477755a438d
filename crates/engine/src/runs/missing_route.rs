//! The workloads of one app can be different programs: web has all routes, and a worker may have only a health check.
//! So a 404 says that this workload cannot make the run, and another one must be asked.
//!
//! The agent that gets the 404 records the attempt as not started, so that it uses up no retry. Each claim names the
//! workload that it calls, and those that have already answered 404. The run fails when no workload is left.

use std::collections::BTreeSet;

use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::message;
use serde::{Deserialize, Serialize};

use super::{Outcome, OutcomeKind, Run};
use crate::member::Member;
use crate::safeguards::{Rule, Rules};

/// Reason of an attempt whose app has no such route or bean.
pub const NOT_IN_THIS_VERSION: &str = "NotInThisVersion";

/// The pods of one revision of a workload. They all have the same routes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Callee {
    /// Name of the workload.
    pub workload: String,
    /// Hash of the revision.
    pub revision: String,
}

impl Callee {
    pub(crate) fn of(member: &Member) -> Self {
        Self {
            workload: member.workload.clone(),
            revision: member.revision.clone(),
        }
    }

    pub(crate) fn is(&self, member: &Member) -> bool {
        self.workload == member.workload && self.revision == member.revision
    }
}

/// What a claim says about routes. Only apps with several workloads have it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Routing {
    /// Receiver of this attempt.
    pub callee: Callee,
    /// Receivers of earlier attempts that lack the route.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub lacking: BTreeSet<Callee>,
}

/// Marks a 404 of the app in a pod of `workload` as not started, if another workload may have the route.
pub fn leave_to_other_workloads(
    outcome: &mut Outcome,
    file: &AgentFile,
    workload: &str,
    rules: Rules,
) {
    if outcome.reason == NOT_IN_THIS_VERSION
        && file.has_other_workloads(workload)
        && rules.enforce(Rule::TryOtherWorkloads)
    {
        outcome.kind = OutcomeKind::NotStarted;
    }
}

impl Run {
    /// Returns the result of the latest attempt if it is a 404.
    pub(crate) fn missing_route(&self) -> Option<&Outcome> {
        self.outcome()
            .filter(|outcome| outcome.reason == NOT_IN_THIS_VERSION)
    }

    /// Returns the revisions that have answered an attempt of this run with 404.
    pub(crate) fn lacking_route(&self) -> impl Iterator<Item = &Callee> {
        self.routing.iter().flat_map(|routing| {
            let latest = self.missing_route().map(|_| &routing.callee);
            routing.lacking.iter().chain(latest)
        })
    }

    /// Makes the 404 of the latest attempt final, because the route is in none of the workloads `asked`. Returns
    /// `false` if that attempt has another result.
    pub(crate) fn fail_for_missing_route(&mut self, asked: &BTreeSet<&str>) -> bool {
        let (Some(last), Some(attempt)) = (self.missing_route(), self.attempt()) else {
            return false;
        };
        let asked = asked.iter().copied().collect::<Vec<_>>().join(", ");
        let message = message![
            "no workload has the route (asked: {asked}): ",
            &last.message
        ];
        let outcome = Outcome {
            kind: OutcomeKind::Rejected,
            message,
            ..last.clone()
        };
        self.finish_attempt(&attempt.nonce.clone(), outcome);
        true
    }
}
