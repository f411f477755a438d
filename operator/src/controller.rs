//! Reconciles a resource in six steps:
//!
//! 1. [`dereference`] reads the related objects.
//! 2. [`cabloy_plan::validate`] checks the resource and fills in defaults. It is a pure function.
//! 3. [`cabloy_plan::test_edit`] and [`cabloy_plan::plan_edit`] handle an edit of Redis: which settings apply, and how
//!    the data follows them. They are pure functions.
//! 4. [`cabloy_plan::build`] renders everything to write. It is a pure function.
//! 5. [`apply`] writes the objects that differ.
//! 6. [`status`] and [`events`] describe the result, and [`status_writer`] writes it.
//!
//! [`manager`] starts the watches. [`triggers`] and [`requeue`] decide when a resource is reconciled. [`cleanup`]
//! releases the workloads of deleted resources.

mod apply;
mod cleanup;
mod context;
pub mod dereference;
mod events;
mod manager;
mod pause;
mod removal_tracker;
mod requeue;
mod status;
mod status_log;
mod status_writer;
mod triggers;
mod waiting_deploys;

use std::time::Duration;

use cabloy_crds::resource::CabloyClusterSpec;
use cabloy_model::{agent_token::AgentToken, object_names::PAUSED};
use cabloy_plan::{
    BuildError, ClusterRef, LiveWorkload, ObservedState, Prepared, ReadError, Requests,
    StoredCluster, ValidatedCluster, ValidationError, build_requests,
};
use jiff::Timestamp;
use kube::ResourceExt as _;
use kube::runtime::controller::Action;
use tokio::task::block_in_place;

pub use self::context::OperatorContext;
use self::context::{Context, record_applied, workloads_over_removal_limit};
pub use self::manager::run;
use self::requeue::Requeue;
use self::status::NotReconciled;
use crate::former;

/// Interval between two attempts to remove a finalizer from a deleted resource.
const FINALIZER_RETRY: Duration = Duration::from_secs(5);

/// Reason why a reconciliation failed, with one variant for each step.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("the watches have ended")]
    Stopped,
    /// Step 1 failed.
    #[error(transparent)]
    Dereference(#[from] dereference::Error),
    /// Step 4 failed.
    #[error(transparent)]
    Build(#[from] cabloy_plan::BuildError),
    /// Step 5 failed.
    #[error(transparent)]
    Apply(#[from] apply::Error),
    /// Step 6 failed.
    #[error(transparent)]
    Status(#[from] status_writer::WriteError),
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

/// Reconciles a resource, unless it is being deleted, malformed or paused.
async fn reconcile_steps(
    resource: &StoredCluster,
    identity: &ClusterRef,
    context: &Context,
) -> Result<Action, Error> {
    let client = &context.shared.client;

    let finalizer_removed = former::remove_finalizer(client, &resource.metadata).await;
    if resource.metadata.deletion_timestamp.is_some() {
        // `cleanup` releases the workloads after the resource is gone.
        if !finalizer_removed {
            let requeue = Requeue::new(FINALIZER_RETRY, "the finalizer must be removed");
            return Ok(requeue.into_action());
        }
        tracing::debug!("changes nothing: the resource is being deleted");
        return Ok(Action::await_change());
    }

    let spec = match block_in_place(|| resource.spec()) {
        Ok(spec) => Ok(spec),
        Err(ReadError::PastLimit(error)) => Err(vec![error]),
        Err(error @ ReadError::Malformed(_)) => {
            tracing::debug!("changes nothing: the resource does not match the schema");
            let why = NotReconciled::Malformed;
            let message = error.to_string();
            return status_writer::not_reconciled(
                resource,
                identity,
                why,
                "Malformed",
                &message,
                context,
            )
            .await
            .map(Requeue::into_action);
        }
    };

    let is_paused = pause::is_paused(resource);
    pause::annotate_workloads(client, &context.stores, identity, is_paused).await;
    if is_paused {
        for workload in &resource.workloads {
            context.waiting_deploys.follow(client, identity, workload);
        }
        tracing::debug!("changes nothing: annotation {PAUSED} pauses the resource");
        let why = NotReconciled::Paused;
        let message = format!(
            "nothing is changed while annotation {PAUSED} is \"true\": remove it to continue"
        );
        return status_writer::not_reconciled(resource, identity, why, "Paused", &message, context)
            .await
            .map(Requeue::into_action);
    }

    let requeue = Box::pin(run_steps(resource, spec, identity, context)).await?;
    Ok(requeue.into_action())
}

/// Runs the six steps. `spec` is an error if it exceeds a limit, which counts as a failed validation.
///
/// The pure steps run in `block_in_place`, so that a costly resource does not delay other tasks.
async fn run_steps(
    resource: &StoredCluster,
    spec: Result<CabloyClusterSpec, Vec<ValidationError>>,
    identity: &ClusterRef,
    context: &Context,
) -> Result<Requeue, Error> {
    let OperatorContext {
        client,
        settings,
        metrics,
        ..
    } = &*context.shared;

    // 1. dereference
    let mut observed = dereference::dereference(
        client,
        &context.stores,
        &context.agents,
        identity,
        &resource.workloads,
    )
    .await?;
    for (workload, live) in &observed.workloads {
        // The chart's admission policy refuses a Deployment's new `ReplicaSet` until it has the injected fields.
        // Kubernetes records that refusal only after it has observed the edit. So also follow a Deployment whose edit
        // it has not observed yet.
        let may_wait = |live: &LiveWorkload| live.awaits_injection() || !live.is_observed();
        if live.as_ref().is_some_and(may_wait) {
            context.waiting_deploys.follow(client, identity, workload);
        }
    }
    observed.over_removal_limit = workloads_over_removal_limit(context, identity, &observed);
    let before = status_writer::last_status(context, identity, resource);
    // Somebody may delete the agents' file. Reuse the token from the status then, so that scripts with it still work.
    let known_token = before
        .as_ref()
        .and_then(|status| status.agent_token.clone());
    observed.new_token = known_token.or_else(|| Some(AgentToken::from_random(rand::random())));
    let requests = Requests {
        annotations: resource.annotations(),
        accepted: &before.unwrap_or_default().accepted_requests,
    };

    // An invalid resource keeps its last valid configuration. Requests in its annotations still reach the agents.
    let refuse = async |errors: &[ValidationError], observed: &ObservedState| {
        tracing::debug!(
            errors = errors.len(),
            "keeps the last configuration: the resource is invalid"
        );
        if let Some(files) = block_in_place(|| build_requests(identity, requests, observed)) {
            let applied = apply::apply(client, &context.cache, identity, observed, files).await?;
            metrics.record_writes("objects", applied.writes);
            status_writer::publish_job_events(identity, observed, context);
        }
        let refused = status::Outcome::Refused(errors);
        status_writer::update_status(resource, identity, observed, &refused, context).await
    };

    // 2. validate
    let validated = block_in_place(|| validate(resource, &spec?, requests, identity, context));
    let validated = match validated {
        Ok(validated) => validated,
        Err(errors) => return refuse(&errors, &observed).await,
    };
    if let Err(BuildError::Refused(error)) = cabloy_plan::check_named_keys(&validated, &observed) {
        return refuse(&[error], &observed).await;
    }

    // 3. edit of Redis
    let validated = block_in_place(|| cabloy_plan::test_edit(validated, requests, &observed));
    status_log::redis_edit(&validated.redis_edit);
    let edit = block_in_place(|| cabloy_plan::plan_edit(&validated, &observed));

    // 4. build
    observed.ungated = dereference::ungated::read(client, &validated, &observed).await?;
    let mut built = block_in_place(|| cabloy_plan::build(&validated, edit, &observed, settings));
    if built.as_ref().is_ok_and(Prepared::restarts_pods)
        && dereference::poll_before_restart(&context.agents, &mut observed).await
    {
        // The new answers may also report on adopted clients and on moves.
        let edit = block_in_place(|| cabloy_plan::plan_edit(&validated, &observed));
        built = block_in_place(|| cabloy_plan::build(&validated, edit, &observed, settings));
    }
    let prepared = match built {
        Err(BuildError::Refused(error)) => return refuse(&[error], &observed).await,
        built => built?,
    };

    // 5. apply
    let applied = apply::apply(client, &context.cache, identity, &observed, prepared).await?;
    metrics.record_writes("objects", applied.writes);
    record_applied(context, identity, &applied);
    let stopped = apply::ungated::stop(client, &validated, &observed, &applied).await;

    // 6. status
    // Step 5 may have written a workload, and failed at the next one. A retry finds the first one unchanged, and has
    // no notice for it. So publish the notices before the error is returned.
    status_writer::publish_notices(identity, &applied, context);
    status_writer::publish_job_events(identity, &observed, context);
    metrics.record_writes("objects", stopped?);
    let outcome = status::Outcome::Applied(&validated, &applied);
    let next =
        status_writer::update_status(resource, identity, &observed, &outcome, context).await?;
    Ok(next.or_sooner_for(&observed))
}

/// Validates a resource. The rules of the schema take longest, so they run once for each generation.
fn validate(
    resource: &StoredCluster,
    spec: &CabloyClusterSpec,
    requests: Requests<'_>,
    identity: &ClusterRef,
    context: &Context,
) -> Result<ValidatedCluster, Vec<ValidationError>> {
    let cached = context.state(identity).schema_errors.clone();
    let errors = match cached {
        Some((generation, errors)) if generation == identity.generation => errors,
        _ => resource.schema_errors(),
    };
    context.state(identity).schema_errors = Some((identity.generation, errors.clone()));
    if !errors.is_empty() {
        return Err(errors);
    }

    cabloy_plan::validate(identity, spec, requests, Timestamp::now())
}
