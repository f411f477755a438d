//! Starts the watches, the controller and the background tasks, and retries failed reconciliations.

use super::apply::WriteCache;
use super::cleanup::{Cleanup, SeenResources};
use super::context::{Context, OperatorContext};
use super::events::Publisher;
use super::requeue::{CONFLICT_RETRY, Requeue, backoff};
use super::triggers::{Cause, Trigger, batched, controller, resync};
use super::{Error, reconcile_steps, status_writer};
use crate::agent_poller::AgentPoller;
use crate::watches::watch;
use cabloy_model::condition::ConditionStatus;
use cabloy_plan::{ClusterRef, StoredCluster};
use futures::{StreamExt as _, TryStreamExt as _};
use kube::Resource;
use kube::runtime::controller::Action;
use kube::runtime::reflector::ObjectRef;
use rand::RngExt as _;
use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tracing::Instrument as _;

/// Maximum number of write conflicts in a row that are not reported.
const MAX_QUIET_CONFLICTS: u32 = 4;

/// Interval between two counts of the resources for the metrics.
const COUNT_INTERVAL: Duration = Duration::from_secs(5);

/// Timeout after which a namespace no longer keeps the operator unready. The operator has no rights in a deleted
/// namespace, so it would wait forever.
const LIST_TIMEOUT: Duration = Duration::from_secs(10);

/// Time after which the log names a reconciliation that has not ended. It is longer than one request may take.
const SLOW_RECONCILIATION: Duration = Duration::from_mins(1);

/// Time for the Events that still wait at a shutdown.
const LAST_EVENTS: Duration = Duration::from_secs(3);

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
    let seen = SeenResources::default();
    watches.clusters = watches
        .clusters
        .inspect_ok({
            let seen = seen.clone();
            move |cluster| seen.observe(cluster)
        })
        .boxed();
    let agents = AgentPoller::default();
    let (trigger, triggered) = mpsc::unbounded_channel();
    let trigger = Trigger(trigger);
    let on_change = {
        let trigger = trigger.clone();
        move |namespace: &str, cluster: &str| {
            let cluster = ObjectRef::new(cluster).within(namespace);
            trigger.send([cluster], &Cause::Agents);
        }
    };
    let polling = agents
        .clone()
        .run(stores.pods.clone(), stores.clusters.clone(), on_change)
        .instrument(tracing::info_span!("agents"));
    let (events, publishing) = Publisher::new(&client);
    let publishing = tokio::spawn(publishing);
    let cleaning = Cleanup {
        client,
        shared: shared.clone(),
        stores: stores.clone(),
        agents: agents.clone(),
        seen,
        events: events.clone(),
        started: jiff::Timestamp::now(),
    }
    .run()
    .instrument(tracing::info_span!("cleanup"));
    let context = Arc::new(Context {
        events,
        resources: parking_lot::Mutex::default(),
        cache: WriteCache::default(),
        waiting_deploys: super::waiting_deploys::WaitingDeploys::default(),
        stores: stores.clone(),
        agents: agents.clone(),
        shared: shared.clone(),
    });
    let counting = futures::future::join(
        report_readiness_and_metrics(context.clone(), namespace.clone()),
        watch_progress(context.clone(), namespace),
    )
    .instrument(tracing::info_span!("metrics"));

    // kube's controller waits for its first list even during a shutdown. This future ends if the shutdown comes before
    // the lists are read, so that the operator can exit.
    let abandoned = {
        let stores = stores.clone();
        let shutdown = shutdown.clone();
        async move {
            if shutdown.run_until_cancelled(stores.ready()).await.is_some() {
                std::future::pending::<()>().await;
            }
        }
    };
    let resyncing = resync(stores.clusters.clone(), trigger.clone());
    let reconciling = controller(stores, watches, &agents, trigger)
        .reconcile_on(batched(triggered))
        .graceful_shutdown_on(shutdown.cancelled_owned())
        .run(
            |resource, context| {
                let span = reconcile_span(&resource);
                reconcile(resource, context).instrument(span)
            },
            error_policy,
            context,
        )
        .for_each(async |outcome| {
            if let Err(error) = outcome {
                // `reconcile` reports its own failures. This error comes from the watches.
                tracing::debug!(%error, "the controller met with an error");
                if matches!(error, kube::runtime::controller::Error::QueueError(_)) {
                    shared.metrics.record_failure("Watch");
                }
            }
        });
    // Only the controller handles `shutdown`. The other tasks stop with it.
    tokio::select! {
        () = reconciling => {}
        () = abandoned => {}
        () = polling => {}
        ((), ()) = counting => {}
        () = cleaning => {}
        () = resyncing => {}
    }
    if tokio::time::timeout(LAST_EVENTS, publishing).await.is_err() {
        tracing::warn!("ends before all Events are published");
    }
}

/// Makes the operator ready when the lists have been read, and then updates the metrics forever.
async fn report_readiness_and_metrics(context: Arc<Context>, namespace: Option<String>) {
    let health = &context.shared.health;
    let listed = tokio::time::timeout(LIST_TIMEOUT, context.stores.ready()).await;
    if listed.is_err() {
        tracing::warn!(
            namespace,
            "the lists cannot be read yet: if the namespace is deleted, remove it \
             from watchNamespaces"
        );
    }
    health.stop_waiting();
    match context.stores.ready().await {
        Ok(()) => {
            tracing::debug!("has read all lists");
            health.synced();
        }
        Err(error) => tracing::debug!(%error, "the watches have ended"),
    }

    loop {
        count_resources(&context, namespace.as_deref());
        tokio::time::sleep(COUNT_INTERVAL).await;
    }
}

/// Returns the span of a reconciliation. The JSON log uses `name` for the span's own name, so the field is `cluster`.
fn reconcile_span(resource: &StoredCluster) -> tracing::Span {
    let meta = resource.meta();
    tracing::info_span!(
        "reconcile",
        namespace = meta.namespace,
        cluster = meta.name,
        generation = meta.generation
    )
}

/// Reconciles a resource, and reports duration and failure.
///
/// kube adds an outer span whose `object.reason` names the cause. It is "unknown" after a [`Trigger`], which logs its
/// own cause.
async fn reconcile(resource: Arc<StoredCluster>, context: Arc<Context>) -> Result<Action, Error> {
    let identity = ClusterRef::of(resource.meta());
    let cooldown = {
        let resources = context.resources();
        let state = resources.get(&identity.uid);
        state.and_then(|state| state.pace.cooldown(identity.generation, Instant::now()))
    };
    if let Some(cooldown) = cooldown {
        let reason = "the last reconciliation is too recent for this number of pods";
        return Ok(Requeue::new(cooldown, reason).into_action());
    }

    context.state(&identity).open_since = Some(Instant::now());
    // Without its rights in a namespace, the operator waits here for good. It must hold no permit meanwhile.
    context.stores.ready().await.map_err(|_| Error::Stopped)?;
    let work = async {
        tracing::debug!("the reconciliation starts");
        let started = Instant::now();
        let result = Box::pin(reconcile_steps(&resource, &identity, &context)).await;
        (result, started.elapsed())
    };
    let (result, duration) = context.shared.permits.run(&identity.namespace, work).await;
    context
        .shared
        .metrics
        .record_reconcile(duration, result.as_ref().err().map(Error::reason));
    let failures = {
        let pace = &mut context.state(&identity).pace;
        let now = Instant::now();
        pace.failures = match &result {
            Ok(_) => 0,
            Err(_) => pace.failures_now(now),
        };
        pace.reconciled = Some((identity.generation, now));
        pace.failures
    };
    match &result {
        Ok(_) => tracing::debug!(?duration, "reconciled"),
        Err(error) => {
            tracing::warn!(reason = error.reason(), %error, failures, "could not be reconciled");
            // A retry usually succeeds. During a rollout, other controllers often write first.
            let is_conflict = matches!(error, Error::Apply(error) if error.is_conflict());
            let max_quiet_failures = if is_conflict { MAX_QUIET_CONFLICTS } else { 1 };
            if failures > max_quiet_failures {
                status_writer::failure(&resource, &identity, error, &context).await;
            } else {
                tracing::debug!("keeps the failure out of the status: a retry may succeed");
            }
        }
    }
    context.state(&identity).open_since = None;
    result
}

/// Retries with exponential backoff and jitter.
#[expect(clippy::needless_pass_by_value, reason = "kube calls it so")]
fn error_policy(resource: Arc<StoredCluster>, error: &Error, context: Arc<Context>) -> Action {
    let _span = reconcile_span(&resource).entered();
    let failures = context
        .resources()
        .get(&ClusterRef::of(resource.meta()).uid)
        .map_or(1, |state| state.pace.failures);
    if failures == 1 && matches!(error, Error::Apply(error) if error.is_conflict()) {
        return Requeue::new(CONFLICT_RETRY, "another write came first").into_action();
    }
    let delay = backoff(failures).mul_f64(rand::rng().random_range(0.75..1.25));
    Requeue::new(delay, "backoff after a failure").into_action()
}

/// Counts the resources for the metrics, and deletes the state of deleted resources.
fn count_resources(context: &Context, namespace: Option<&str>) {
    let clusters = context.stores.clusters.state();
    let ready = clusters.iter().filter(|cluster| is_ready(cluster)).count();
    context
        .shared
        .metrics
        .set_resource_counts(namespace, clusters.len(), ready);
    let stored = clusters.iter().map(|cluster| &**cluster);
    let metrics = &context.shared.metrics;
    metrics.set_schedule_states(namespace, stored);
    let problems = clusters.iter().flat_map(|cluster| {
        let identity = ClusterRef::of(cluster.meta());
        context
            .resources()
            .get(&identity.uid)
            .map(|state| state.problems.clone())
            .into_iter()
            .flatten()
            .map(move |kind| (format!("{}/{}", identity.namespace, identity.name), kind))
    });
    metrics.set_problems(namespace, problems);
    let existing: HashSet<_> = clusters
        .iter()
        .filter_map(|cluster| cluster.meta().uid.as_deref())
        .collect();
    context
        .resources()
        .retain(|uid, _| existing.contains(uid.as_str()));
}

/// Reports the progress forever, also while the lists cannot be read.
async fn watch_progress(context: Arc<Context>, namespace: Option<String>) {
    loop {
        report_progress(&context, namespace.as_deref());
        tokio::time::sleep(COUNT_INTERVAL).await;
    }
}

/// Reports for how long the oldest reconciliation has been open, with its wait for a permit.
fn report_progress(context: &Context, namespace: Option<&str>) {
    let ages: Vec<_> = context
        .resources()
        .values()
        .filter_map(|state| Some(state.open_since?.elapsed()))
        .collect();
    let longest = ages.iter().max().copied().unwrap_or_default();
    let metrics = &context.shared.metrics;
    metrics.set_longest_reconcile(namespace, longest);
    if longest > SLOW_RECONCILIATION {
        let (open, seconds) = (ages.len(), longest.as_secs());
        tracing::warn!(
            open,
            seconds,
            "reconciliations make no progress: check the API server and its webhooks"
        );
    }
}

fn is_ready(cluster: &StoredCluster) -> bool {
    cluster
        .status
        .iter()
        .flat_map(|status| &status.conditions)
        .any(|condition| condition.type_ == "Ready" && condition.status == ConditionStatus::True)
}
