//! Starts the watches, and reconciles each resource in five steps, with one module for each:
//!
//! 1. [`dereference`] reads the related objects.
//! 2. [`validate`] checks the resource and fills in defaults. It is a pure function.
//! 3. [`build`] renders everything to write. It is a pure function.
//! 4. [`apply`] writes the objects that differ.
//! 5. [`status`] reports the result, and [`events`] what has changed.
//!
//! [`cleanup`] releases the workloads of deleted resources.

pub mod apply;
pub mod cleanup;
pub mod dereference;
pub mod events;
mod pause;
pub mod removal_tracker;
pub mod status;
mod triggers;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use cabloy_crds::{
    CabloyCluster, CabloyClusterStatus,
    object_names::{FIELD_MANAGER, PAUSED},
    resource::ScheduleStatus,
};
use cabloy_plan::{ClusterRef, ObservedState, Settings};
use futures::{StreamExt as _, TryStreamExt as _};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ObjectReference;
use kube::runtime::controller::Action;
use kube::runtime::events::{Event, EventType, Recorder, Reporter};
use kube::runtime::reflector::ObjectRef;
use kube::{Client, Resource, ResourceExt as _};
use rand::RngExt as _;
use tokio::sync::{Semaphore, mpsc};
use tokio_util::sync::CancellationToken;
use tracing::Instrument as _;

use self::apply::WriteCache;
use self::cleanup::{Cleanup, DeletionPolicies};
use self::events::{FailureEvent, ReportedFailures, change_event};
use self::removal_tracker::RemovalTracker;
use self::status::{ConditionChange, Hold};
use self::triggers::{Trigger, collected, controller};
use crate::agent_poller::AgentPoller;
use crate::former;
use crate::metrics::Metrics;
use crate::server::ServerState;
use crate::watches::{GuardedCluster, Stores, watch};

/// Delay after the first failure. It doubles after each further failure.
const MIN_BACKOFF: Duration = Duration::from_secs(1);

/// Delay after the first conflict with another write. The watch has received that write by then.
const CONFLICT_RETRY: Duration = Duration::from_millis(100);

const MAX_BACKOFF: Duration = Duration::from_mins(2);

/// Interval between two reconciliations if no event arrives.
const RESYNC: Duration = Duration::from_mins(10);

/// Interval between two attempts while a person has to act. The operator does not watch everything that they may
/// correct.
const STALLED_REQUEUE: Duration = Duration::from_mins(1);

/// Interval between two attempts to remove a finalizer from a deleted resource.
const FINALIZER_RETRY: Duration = Duration::from_secs(5);

/// Interval between two counts of the resources for the metrics.
const COUNT_INTERVAL: Duration = Duration::from_secs(5);

/// Interval between two reconciliations while the election moves to other masters.
const MOVE_REQUEUE: Duration = Duration::from_secs(3);

/// Interval between two reconciliations until the first agent has answered.
const AGENTS_REQUEUE: Duration = Duration::from_secs(1);

/// Minimum time between two reconciliations, per pod of the resource: 10 seconds with 10,000 pods.
const REST_PER_POD: Duration = Duration::from_millis(1);

/// Reason why a reconciliation failed, with one variant for each step.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The watches have ended.
    #[error("the watches have ended")]
    Stopped,
    /// Step 1 failed.
    #[error(transparent)]
    Dereference(#[from] dereference::Error),
    /// Step 3 failed.
    #[error(transparent)]
    Build(#[from] cabloy_plan::BuildError),
    /// Step 4 failed.
    #[error(transparent)]
    Apply(#[from] apply::Error),
    /// Step 5 failed.
    #[error(transparent)]
    Status(#[from] status::Error),
}

impl Error {
    /// Returns the reason for the Event and for the label of the metric.
    #[must_use]
    pub fn reason(&self) -> &'static str {
        match self {
            Self::Stopped => "Stopped",
            Self::Dereference(error) => error.reason(),
            Self::Build(error) => error.reason(),
            Self::Apply(error) => error.reason(),
            Self::Status(error) => error.reason(),
        }
    }
}

/// State that all watched namespaces share.
pub struct OperatorContext {
    /// Client of the API server.
    pub client: Client,
    /// Settings of the installation.
    pub settings: Settings,
    /// Metrics of the operator.
    pub metrics: Arc<Metrics>,
    /// Readiness of the operator.
    pub health: ServerState,
    /// Limits the concurrent reconciliations in all namespaces together.
    pub permits: Semaphore,
    /// Maximum number of concurrent reconciliations in each [`run`].
    pub concurrency: u16,
}

/// State of a resource between its reconciliations.
#[derive(Default)]
struct ResourceState {
    failures: u32,
    /// Generation and time of the last reconciliation.
    reconciled: Option<(i64, Instant)>,
    pods: usize,
    /// Status that was last written, and the time of the write.
    last_status: Option<(CabloyClusterStatus, Instant)>,
    /// Failures that Events have reported. `None` before the first reconciliation.
    reported_failures: Option<ReportedFailures>,
    /// Removals of the injected fields, by UID of the workload.
    removals: HashMap<String, RemovalTracker>,
}

impl ResourceState {
    /// Returns the number of failures in a row after another one. Only retries count: an event, such as a new pod, can
    /// trigger a reconciliation at any time.
    fn failures_now(&self, now: Instant) -> u32 {
        let pause = self.reconciled.map(|(_, at)| now.duration_since(at));
        match self.failures {
            failures @ 1.. if pause.is_some_and(|it| it < backoff(failures) / 2) => failures,
            failures => failures.saturating_add(1),
        }
    }

    /// Returns the remaining time before the next reconciliation may start. Edits do not wait.
    ///
    /// The cost of a reconciliation grows with the number of pods, and so does the number of events.
    fn rest(&self, generation: i64, now: Instant) -> Option<Duration> {
        let (reconciled, at) = self.reconciled?;
        let pods = u32::try_from(self.pods).unwrap_or(u32::MAX);
        let rest = REST_PER_POD
            .saturating_mul(pods)
            .saturating_sub(now.duration_since(at));
        (reconciled == generation && !rest.is_zero()).then_some(rest)
    }
}

/// State for one watched namespace, or for all namespaces.
struct Context {
    shared: Arc<OperatorContext>,
    stores: Stores,
    agents: AgentPoller,
    cache: WriteCache,
    recorder: Recorder,
    memory: Mutex<HashMap<String, ResourceState>>,
}

impl Context {
    fn memory(&self) -> MutexGuard<'_, HashMap<String, ResourceState>> {
        // A panic under this lock leaves no invalid state, so a poisoned lock can be used.
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Reconciles the resources of one namespace, or of all, until `shutdown`.
///
/// Finishes the running reconciliations before it returns.
pub async fn run(
    shared: Arc<OperatorContext>,
    namespace: Option<String>,
    shutdown: CancellationToken,
) {
    let client = shared.client.clone();
    let (stores, mut watches) = watch(&client, namespace.as_deref());
    let policies = DeletionPolicies::default();
    watches.clusters = watches
        .clusters
        .inspect_ok({
            let policies = policies.clone();
            move |cluster| policies.observe(cluster)
        })
        .boxed();
    let reporter = Reporter {
        controller: FIELD_MANAGER.into(),
        instance: std::env::var("HOSTNAME").ok(),
    };
    let agents = AgentPoller::default();
    let (trigger, triggered) = mpsc::unbounded_channel();
    let trigger = Trigger(trigger);
    let on_change = {
        let trigger = trigger.clone();
        move |namespace: &str, cluster: &str| {
            trigger.send([ObjectRef::new(cluster).within(namespace)]);
        }
    };
    let polling = agents
        .clone()
        .run(stores.pods.clone(), on_change)
        .instrument(tracing::info_span!("agents"));
    let recorder = Recorder::new(client.clone(), reporter);
    let cleaning = Cleanup {
        client,
        stores: stores.clone(),
        policies,
        recorder: recorder.clone(),
    }
    .run()
    .instrument(tracing::info_span!("cleanup"));
    let scope = Arc::new(Context {
        recorder,
        memory: Mutex::default(),
        cache: WriteCache::default(),
        stores: stores.clone(),
        agents: agents.clone(),
        shared: shared.clone(),
    });
    let counting = {
        let scope = scope.clone();
        async move {
            if scope.stores.ready().await.is_ok() {
                scope.shared.health.synced();
            }
            loop {
                count_resources(&scope, namespace.as_deref());
                tokio::time::sleep(COUNT_INTERVAL).await;
            }
        }
    };
    let reconciling = controller(&shared, stores, watches, &agents, trigger)
        .reconcile_on(collected(triggered))
        .graceful_shutdown_on(shutdown.cancelled_owned())
        .run(reconcile, error_policy, scope)
        .for_each(async |outcome| {
            if let Err(error) = outcome {
                // `reconcile` reports its own failures. This error comes from the watches.
                tracing::debug!(%error, "the controller met with an error");
            }
        });
    // Only the controller handles `shutdown`. The other tasks stop with it.
    tokio::select! {
        () = reconciling => {}
        () = polling => {}
        () = counting => {}
        () = cleaning => {}
    }
}

/// Reconciles a resource, and reports duration and failure.
///
/// kube adds the tracing span with the resource and the cause.
async fn reconcile(resource: Arc<GuardedCluster>, scope: Arc<Context>) -> Result<Action, Error> {
    let identity = ClusterRef::of(resource.meta());
    let rest = {
        let memory = scope.memory();
        let known = memory.get(&identity.uid);
        known.and_then(|known| known.rest(identity.generation, Instant::now()))
    };
    if let Some(rest) = rest {
        return Ok(Action::requeue(rest));
    }
    // The semaphore is never closed.
    let _permit = scope.shared.permits.acquire().await;
    let started = Instant::now();
    let result = reconcile_steps(&resource, &identity, &scope).await;
    scope
        .shared
        .metrics
        .record_reconcile(started.elapsed(), result.as_ref().err().map(Error::reason));
    let failures = {
        let mut memory = scope.memory();
        let known = memory.entry(identity.uid.clone()).or_default();
        let now = Instant::now();
        known.failures = match &result {
            Ok(_) => 0,
            Err(_) => known.failures_now(now),
        };
        known.reconciled = Some((identity.generation, now));
        known.failures
    };
    match &result {
        Ok(_) => tracing::debug!(duration = ?started.elapsed(), "reconciled"),
        Err(error) => {
            tracing::warn!(reason = error.reason(), %error, failures, "could not be reconciled");
            // Does not report a single failure, such as a write conflict. The retry a second later usually succeeds.
            if failures > 1 {
                report_failure(&resource, &identity, error, &scope).await;
            }
        }
    }
    result
}

/// Reports a failure in the status and in an Event.
async fn report_failure(
    resource: &GuardedCluster,
    identity: &ClusterRef,
    error: &Error,
    scope: &Context,
) {
    let message = format!("{error}; the operator keeps trying");
    let reported = report_not_reconciled(
        resource,
        identity,
        Hold::Failed,
        error.reason(),
        &message,
        scope,
    )
    .await;
    if let Err(error) = reported {
        tracing::warn!(%error, "the failure cannot be reported");
    }
}

/// Retries with exponential backoff and jitter.
#[expect(clippy::needless_pass_by_value, reason = "kube calls it so")]
fn error_policy(resource: Arc<GuardedCluster>, error: &Error, scope: Arc<Context>) -> Action {
    let failures = scope
        .memory()
        .get(&ClusterRef::of(resource.meta()).uid)
        .map_or(1, |known| known.failures);
    if failures == 1 && matches!(error, Error::Apply(error) if error.is_conflict()) {
        return Action::requeue(CONFLICT_RETRY);
    }
    Action::requeue(backoff(failures).mul_f64(rand::rng().random_range(0.75..1.25)))
}

fn backoff(failures: u32) -> Duration {
    MIN_BACKOFF
        .saturating_mul(2_u32.saturating_pow(failures.saturating_sub(1)))
        .min(MAX_BACKOFF)
}

async fn reconcile_steps(
    resource: &GuardedCluster,
    identity: &ClusterRef,
    scope: &Context,
) -> Result<Action, Error> {
    scope.stores.ready().await.map_err(|_| Error::Stopped)?;
    let client = &scope.shared.client;
    let can_go = former::remove_finalizer(client, resource.meta()).await;
    if resource.meta().deletion_timestamp.is_some() {
        // `cleanup` releases the workloads after the resource is gone.
        return Ok(if can_go {
            Action::await_change()
        } else {
            Action::requeue(FINALIZER_RETRY)
        });
    }
    let cluster = match &resource.0 {
        Ok(cluster) => cluster,
        Err(invalid) => {
            let message = format!(
                "it is not a valid CabloyCluster: {}; correct the field",
                invalid.error
            );
            return report_not_reconciled(
                resource,
                identity,
                Hold::Malformed,
                "Malformed",
                &message,
                scope,
            )
            .await;
        }
    };
    let is_paused = pause::is_paused(resource);
    pause::mark_workloads(client, &scope.stores, identity, is_paused).await;
    if is_paused {
        let message = format!(
            "nothing is changed while annotation {PAUSED} is \"true\": remove it to continue"
        );
        return report_not_reconciled(resource, identity, Hold::Paused, "Paused", &message, scope)
            .await;
    }

    // dereference (client)
    let mut found = dereference::dereference(
        client,
        &scope.stores,
        &scope.agents,
        identity,
        &cluster.spec,
    )
    .await?;
    found.over_removal_limit = workloads_over_removal_limit(scope, identity, &found);

    // validate (no client)
    let before = last_status(scope, identity, cluster.status.as_ref());
    let requests = cabloy_plan::Requests {
        annotations: resource.annotations(),
        accepted: &before.map(|it| it.accepted_requests).unwrap_or_default(),
    };
    let validated = match cabloy_plan::validate(identity, &cluster.spec, requests, Timestamp::now())
    {
        Ok(validated) => validated,
        Err(refusals) => {
            let result = status::Result::Refused(&refusals);
            return update_status(cluster, identity, &found, &result, scope).await;
        }
    };

    // build (no client)
    let prepared = cabloy_plan::build(&validated, &found, &scope.shared.settings)?;

    // apply (client)
    let applied = apply::apply(client, &scope.cache, identity, &found, prepared).await?;
    scope
        .shared
        .metrics
        .record_writes("objects", applied.writes);
    remember_applied(scope, identity, &applied);
    publish_workload_notices(identity, &applied, scope).await;
    for notice in &applied.moves.notices {
        let type_ = if notice.is_warning {
            EventType::Warning
        } else {
            EventType::Normal
        };
        let event = change_event(type_, notice.reason.into(), "MoveData", notice.note.clone());
        publish(identity, event, scope).await;
    }

    // status (client)
    update_status(
        cluster,
        identity,
        &found,
        &status::Result::Applied(&validated, &applied),
        scope,
    )
    .await
}

/// Returns the workloads from which the injected fields were removed too often.
fn workloads_over_removal_limit(
    scope: &Context,
    identity: &ClusterRef,
    found: &ObservedState,
) -> BTreeSet<cabloy_plan::WorkloadRef> {
    let mut memory = scope.memory();
    let removals = &mut memory.entry(identity.uid.clone()).or_default().removals;
    let now = Instant::now();
    found
        .workloads
        .iter()
        .filter_map(|(reference, live)| Some((reference, live.as_ref()?)))
        .filter(|(_, live)| {
            !removals.entry(live.uid().to_owned()).or_default().observe(
                live.is_injected(),
                identity.generation,
                now,
            )
        })
        .map(|(reference, _)| reference.clone())
        .collect()
}

fn remember_applied(scope: &Context, identity: &ClusterRef, applied: &apply::Applied) {
    let mut memory = scope.memory();
    let removals = &mut memory.entry(identity.uid.clone()).or_default().removals;
    for (_, outcome) in &applied.workloads {
        if let apply::WorkloadOutcome::Applied { live, .. } = outcome {
            removals.entry(live.uid().to_owned()).or_default().applied();
        }
    }
}

/// Writes the status if it has changed, and publishes Events about the changes.
async fn update_status(
    cluster: &CabloyCluster,
    identity: &ClusterRef,
    found: &ObservedState,
    result: &status::Result<'_>,
    scope: &Context,
) -> Result<Action, Error> {
    scope.memory().entry(identity.uid.clone()).or_default().pods = found.pods.len();
    let before = last_status(scope, identity, cluster.status.as_ref());
    // After a restart of the operator, the old status stays valid until an agent has answered.
    if before.is_some() && status::awaits_agents(found) {
        return Ok(Action::requeue(AGENTS_REQUEUE));
    }
    let (status, changes) =
        status::compute(identity, found, result, before.as_ref(), Timestamp::now());
    publish_failures(identity, before.as_ref(), &status, scope).await;
    write_status(identity, status, changes, before, scope).await
}

/// Returns the status that was last written, because the watch may not have received it yet.
fn last_status(
    scope: &Context,
    identity: &ClusterRef,
    seen: Option<&CabloyClusterStatus>,
) -> Option<CabloyClusterStatus> {
    let memory = scope.memory();
    let written = memory
        .get(&identity.uid)
        .and_then(|known| known.last_status.as_ref());
    written
        .map(|(status, _)| status.clone())
        .or_else(|| seen.cloned())
}

async fn write_status(
    identity: &ClusterRef,
    status: CabloyClusterStatus,
    changes: Vec<ConditionChange>,
    before: Option<CabloyClusterStatus>,
    scope: &Context,
) -> Result<Action, Error> {
    let requeue = requeue_interval(&status, Timestamp::now());
    let Some(interval) = status::write_interval(before.as_ref(), &status) else {
        return Ok(Action::requeue(requeue));
    };
    let last = scope
        .memory()
        .get(&identity.uid)
        .and_then(|known| known.last_status.as_ref().map(|(_, at)| *at));
    let rest = last.map_or(Duration::ZERO, |last| {
        interval.saturating_sub(last.elapsed())
    });
    if !rest.is_zero() {
        return Ok(Action::requeue(rest.min(requeue)));
    }
    for change in changes {
        publish(identity, events::of_condition(change), scope).await;
    }
    let put_back = events::put_back(before.as_ref(), &status)
        .map(|note| ("SchedulePutBack", note, "GuardSchedules"));
    let moved = events::redlock_move_change(before.as_ref(), &status)
        .map(|(reason, note)| (reason, note, "MoveRedlock"));
    for (reason, note, action) in put_back.into_iter().chain(moved) {
        let event = change_event(EventType::Normal, reason.to_owned(), action, note);
        publish(identity, event, scope).await;
    }
    for event in events::of_removed_runs(before.as_ref(), &status) {
        publish(identity, event, scope).await;
    }
    status::write(&scope.shared.client, identity, &status).await?;
    scope.shared.metrics.record_writes("status", 1);
    scope
        .memory()
        .entry(identity.uid.clone())
        .or_default()
        .last_status = Some((status, Instant::now()));
    Ok(Action::requeue(requeue))
}

/// Returns the delay before the next reconciliation if no event arrives.
fn requeue_interval(status: &CabloyClusterStatus, now: Timestamp) -> Duration {
    if status.redlock_move.is_some() {
        MOVE_REQUEUE
    } else if !status.schedules.is_empty()
        || status.native_schedules.is_some()
        || !status.moves.is_empty()
    {
        // Ticks and counts trigger no reconciliation. Nor does a tick that becomes overdue.
        let stored = status.schedules.iter().filter_map(ScheduleStatus::stored);
        let overdue = stored.filter_map(|it| it.overdue_in(now));
        overdue.fold(status::TICK_STATUS_INTERVAL, Duration::min)
    } else if status
        .conditions
        .iter()
        .any(|it| it.type_ == "Stalled" && it.status == "True")
    {
        STALLED_REQUEUE
    } else {
        RESYNC
    }
}

/// Reports in the status and in an Event why a resource is not reconciled.
async fn report_not_reconciled(
    resource: &GuardedCluster,
    identity: &ClusterRef,
    hold: Hold,
    reason: &str,
    message: &str,
    scope: &Context,
) -> Result<Action, Error> {
    let seen = resource
        .0
        .as_ref()
        .ok()
        .and_then(|cluster| cluster.status.as_ref());
    let before = last_status(scope, identity, seen);
    let now = Timestamp::now();
    let found = dereference::agents(&scope.stores, &scope.agents, identity);
    let present = before.as_ref();
    let present = present.map(|it| status::with_present_schedules(identity, &found, it, now));
    let (status, changes) =
        status::not_reconciled(identity, hold, reason, message, present.as_ref(), now);
    publish_failures(identity, before.as_ref(), &status, scope).await;
    write_status(identity, status, changes, before, scope).await
}

/// Publishes Events about failed schedules and startup tasks.
async fn publish_failures(
    identity: &ClusterRef,
    before: Option<&CabloyClusterStatus>,
    status: &CabloyClusterStatus,
    scope: &Context,
) {
    let occurrences = {
        let mut memory = scope.memory();
        let reported = &mut memory
            .entry(identity.uid.clone())
            .or_default()
            .reported_failures;
        reported
            .get_or_insert_with(|| ReportedFailures::new(before))
            .new_failures(status, Instant::now())
    };
    for FailureEvent {
        reason,
        action,
        note,
    } in occurrences
    {
        let event = Event {
            type_: EventType::Warning,
            reason: reason.to_owned(),
            note: Some(note),
            action,
            secondary: None,
        };
        publish(identity, event, scope).await;
    }
}

/// Publishes Events about workload changes that no condition shows.
async fn publish_workload_notices(
    identity: &ClusterRef,
    applied: &apply::Applied,
    scope: &Context,
) {
    for (reference, outcome) in &applied.workloads {
        let apply::WorkloadOutcome::Applied { notes, .. } = outcome else {
            continue;
        };
        for notice in notes {
            let Some(event) = events::of_workload(reference, notice) else {
                continue;
            };
            publish(identity, event, scope).await;
        }
    }
}

/// Publishes an Event. A lost Event does not fail the reconciliation.
async fn publish(identity: &ClusterRef, event: Event, scope: &Context) {
    let regarding = ObjectReference {
        api_version: Some(CabloyCluster::api_version(&()).into_owned()),
        kind: Some(CabloyCluster::kind(&()).into_owned()),
        name: Some(identity.name.clone()),
        namespace: Some(identity.namespace.clone()),
        uid: Some(identity.uid.clone()),
        ..ObjectReference::default()
    };
    let event = Event {
        note: event.note.map(events::truncate_note),
        ..event
    };
    if let Err(error) = scope.recorder.publish(&event, &regarding).await {
        tracing::warn!(%error, reason = event.reason, "an Event could not be published");
    }
}

/// Counts the resources for the metrics, and deletes the state of deleted resources.
fn count_resources(scope: &Context, namespace: Option<&str>) {
    let clusters = scope.stores.clusters.state();
    let ready = clusters.iter().filter(|cluster| is_ready(cluster)).count();
    scope
        .shared
        .metrics
        .set_resource_counts(namespace, clusters.len(), ready);
    let resources = clusters.iter().filter_map(|it| it.0.as_ref().ok());
    let metrics = &scope.shared.metrics;
    metrics.set_schedule_states(namespace, resources);
    let present: HashSet<_> = clusters
        .iter()
        .filter_map(|cluster| cluster.meta().uid.as_deref())
        .collect();
    scope
        .memory()
        .retain(|uid, _| present.contains(uid.as_str()));
}

fn is_ready(cluster: &GuardedCluster) -> bool {
    let conditions = cluster
        .0
        .as_ref()
        .ok()
        .and_then(|cluster| cluster.status.as_ref())
        .map(|status| &status.conditions);
    conditions
        .into_iter()
        .flatten()
        .any(|condition| condition.type_ == "Ready" && condition.status == "True")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn corrections_outside_of_the_resource_are_noticed_within_a_minute() {
        let identity = ClusterRef::default();
        let held = |hold| {
            let now = Timestamp::now();
            status::not_reconciled(&identity, hold, "Reason", "message", None, now).0
        };
        assert_eq!(
            requeue_interval(&held(Hold::Malformed), Timestamp::now()),
            STALLED_REQUEUE
        );
        assert_eq!(
            requeue_interval(&CabloyClusterStatus::default(), Timestamp::now()),
            RESYNC
        );
    }

    #[test]
    fn the_status_is_computed_again_when_a_tick_becomes_overdue() {
        let status = serde_json::json!({
            "schedules": [{"name": "a", "state": "Ok", "nextTick": "1970-01-01T00:00:00Z"}]
        });
        let status = serde_json::from_value(status).unwrap();
        let at = |second| requeue_interval(&status, Timestamp::from_second(second).unwrap());
        assert_eq!([0, 70, 76].map(|it| at(it).as_secs()), [30, 5, 30]);
    }

    #[test]
    fn with_10_000_pods_only_edits_are_reconciled_sooner_than_after_10_s() {
        let start = Instant::now();
        let state = ResourceState {
            pods: 10_000,
            reconciled: Some((1, start)),
            ..ResourceState::default()
        };
        let rest = |generation, seconds| {
            let rest = state.rest(generation, start + Duration::from_secs(seconds));
            rest.map(|rest| rest.as_secs())
        };
        assert_eq!(
            [0, 9, 10].map(|second| rest(1, second)),
            [Some(10), Some(1), None]
        );
        assert_eq!(rest(2, 0), None);
    }

    #[test]
    fn events_during_a_failure_do_not_delay_the_next_attempt() {
        let now = Instant::now();
        let failed = |failures: u32, seconds: u64| {
            let state = ResourceState {
                failures,
                reconciled: Some((1, now)),
                ..ResourceState::default()
            };
            state.failures_now(now + Duration::from_secs(seconds))
        };
        assert_eq!([failed(0, 0), failed(1, 0), failed(1, 1)], [1, 1, 2]);
        assert_eq!([failed(5, 7), failed(5, 12)], [5, 6]);
    }

    #[test]
    fn failures_are_tried_again_later_and_later() {
        assert_eq!(
            [1, 2, 3, 8, 9, 4_000].map(|failures| backoff(failures).as_secs()),
            [1, 2, 4, 120, 120, 120]
        );
    }
}
