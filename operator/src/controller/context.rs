//! State that reconciliations share.

use super::apply::{self, WriteCache};
use super::events::{Publisher, ReportedFailures};
use super::removal_tracker::RemovalTracker;
use super::requeue::Pace;
use crate::agent_poller::AgentPoller;
use crate::health_endpoints::ServerState;
use crate::metrics::Metrics;
use crate::permits::Permits;
use crate::serialized::Serialized;
use crate::watches::Stores;
use cabloy_crds::resource::status::CabloyClusterStatus;
use cabloy_plan::ValidationError;
use cabloy_plan::{ClusterRef, ObservedState, Settings, emptied_list};
use kube::Client;
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Instant;

/// State that all watched namespaces share.
pub struct OperatorContext {
    pub client: Client,
    /// Settings of the installation.
    pub settings: Settings,
    pub metrics: Arc<Metrics>,
    /// Readiness of the operator.
    pub health: ServerState,
    /// Limits the concurrent reconciliations in all namespaces together.
    pub permits: Permits,
}

/// The operator's last write of a status.
pub(super) struct StatusWrite {
    pub status: Serialized<CabloyClusterStatus>,
    /// Resource version after the write.
    pub version: Option<u64>,
    pub at: Instant,
}

/// State of a resource between its reconciliations.
#[derive(Default)]
pub(super) struct ResourceState {
    pub pace: Pace,
    /// Time since which a reconciliation waits for its permit, or runs.
    pub open_since: Option<Instant>,
    /// Last generation that was checked against the schema, and its errors.
    pub schema_errors: Option<(i64, Vec<ValidationError>)>,
    pub last_write: Option<StatusWrite>,
    /// All open problems. A condition names only its worst one.
    pub problems: Vec<cabloy_model::problem::ProblemKind>,
    /// Failures that Events have reported. `None` before the first reconciliation.
    pub reported_failures: Option<ReportedFailures>,
    /// Removals of the injected fields, by UID of the workload.
    removals: HashMap<String, RemovalTracker>,
}

/// State for one watched namespace, or for all namespaces.
pub(super) struct Context {
    pub shared: Arc<OperatorContext>,
    pub stores: Stores,
    pub agents: AgentPoller,
    pub cache: WriteCache,
    pub events: Publisher,
    pub waiting_deploys: super::waiting_deploys::WaitingDeploys,
    /// State of each resource, by UID.
    pub resources: Mutex<HashMap<String, ResourceState>>,
}

impl Context {
    pub(super) fn resources(&self) -> MutexGuard<'_, HashMap<String, ResourceState>> {
        self.resources.lock()
    }

    /// Returns the state of a resource, and creates it if necessary. The guard locks the state of all resources.
    pub(super) fn state(&self, identity: &ClusterRef) -> MappedMutexGuard<'_, ResourceState> {
        MutexGuard::map(self.resources(), |resources| {
            resources.entry(identity.uid.clone()).or_default()
        })
    }
}

/// Returns the workloads from which the injected fields were removed too often.
pub(super) fn workloads_over_removal_limit(
    context: &Context,
    identity: &ClusterRef,
    observed: &ObservedState,
) -> BTreeSet<cabloy_plan::WorkloadRef> {
    let removals = &mut context.state(identity).removals;
    let now = Instant::now();

    let mut over_limit = BTreeSet::new();
    for (reference, live) in &observed.workloads {
        let Some(live) = live else {
            continue;
        };
        let has_fields =
            live.is_injected() && emptied_list(&live.0["spec"]["template"]["spec"]).is_none();
        let tracker = removals.entry(live.uid().to_owned()).or_default();
        let may_restore = tracker.observe(has_fields, identity.generation, now);
        if !may_restore {
            over_limit.insert(reference.clone());
        }
    }
    over_limit
}

/// Records which workloads have the injected fields now, so that their next absence counts as a removal.
pub(super) fn record_applied(context: &Context, identity: &ClusterRef, applied: &apply::Applied) {
    let removals = &mut context.state(identity).removals;
    for (_, outcome) in &applied.workloads {
        if let apply::WorkloadOutcome::Applied { live, .. } = outcome {
            removals.entry(live.uid().to_owned()).or_default().applied();
        }
    }
}
