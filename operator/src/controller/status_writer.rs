//! Writes the status of a resource, and publishes its Events.

use cabloy_crds::resource::{CabloyCluster, status::CabloyClusterStatus};
use cabloy_model::object_names::FIELD_MANAGER;
use cabloy_plan::{ClusterRef, ObservedState, StoredCluster};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ObjectReference;
use kube::api::{Api, Patch, PatchParams};
use kube::runtime::events::{Event, EventType};
use kube::{Client, Resource};
use serde_json::json;
use std::time::{Duration, Instant};

use super::context::{Context, StatusWrite};
use super::events::{self, FailureEvent, ReportedFailures, change_event};
use super::requeue::{Requeue, requeue_for};
use super::status::{self, ConditionChange, NotReconciled};
use super::{Error, apply, dereference, status_log};
use crate::api_error::describe;
use crate::serialized::Serialized;

/// Interval between two reconciliations until the first agent has answered.
const AGENTS_REQUEUE: Duration = Duration::from_secs(1);

/// Reason why the status could not be written. The variant's name is the reason of the Event.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// The API server does not answer, or rejects the status.
    #[error("the status cannot be written: {}", describe(.0))]
    WriteStatus(Box<kube::Error>),
}

impl WriteError {
    /// Returns the reason of the Event.
    #[must_use]
    pub fn reason(&self) -> &'static str {
        match self {
            Self::WriteStatus(_) => "WriteStatus",
        }
    }
}

/// Reports a failure in the status and in an Event.
pub(super) async fn failure(
    resource: &StoredCluster,
    identity: &ClusterRef,
    error: &Error,
    context: &Context,
) {
    let message = format!("{error}; the operator keeps trying");
    let reported = not_reconciled(
        resource,
        identity,
        NotReconciled::Failed,
        error.reason(),
        &message,
        context,
    )
    .await;
    if let Err(error) = reported {
        tracing::warn!(%error, "the failure cannot be reported");
    }
}

/// Writes the status if it has changed, and publishes Events about the changes.
pub(super) async fn update_status(
    cluster: &StoredCluster,
    identity: &ClusterRef,
    observed: &ObservedState,
    outcome: &status::Outcome<'_>,
    context: &Context,
) -> Result<Requeue, Error> {
    context.state(identity).pace.pods = observed.pods.len();
    let before = last_status(context, identity, cluster);
    // After a restart of the operator, the old status stays valid until an agent has answered.
    if before.is_some() && status::awaits_agents(observed) {
        return Ok(Requeue::new(
            AGENTS_REQUEUE,
            "the status waits for the first answers of agents",
        ));
    }
    let status::Computed {
        status,
        changes,
        problems,
    } = status::compute(
        identity,
        observed,
        outcome,
        before.as_ref(),
        Timestamp::now(),
    );
    context.state(identity).problems = problems;
    status_log::moves(&status);
    publish_failures(identity, before.as_ref(), &status, observed, context);
    write_status(identity, status, changes, before, context).await
}

/// Returns the status that the resource has. Until the watch has received our last write, that is the written one.
pub(super) fn last_status(
    context: &Context,
    identity: &ClusterRef,
    resource: &StoredCluster,
) -> Option<CabloyClusterStatus> {
    let seen = version_of(resource);
    let resources = context.resources();
    resources
        .get(&identity.uid)
        .and_then(|state| state.last_write.as_ref())
        .filter(|write| {
            write
                .version
                .zip(seen)
                .is_none_or(|(written, seen)| seen <= written)
        })
        .and_then(|write| write.status.get())
        .or_else(|| {
            resource
                .status
                .clone()
                .filter(CabloyClusterStatus::is_written)
        })
}

/// Returns the resource version, which grows with each write.
fn version_of(resource: &StoredCluster) -> Option<u64> {
    resource.metadata.resource_version.as_ref()?.parse().ok()
}

/// Writes the status and publishes its Events, unless nothing has changed or the last write is too recent.
async fn write_status(
    identity: &ClusterRef,
    status: CabloyClusterStatus,
    changes: Vec<ConditionChange>,
    before: Option<CabloyClusterStatus>,
    context: &Context,
) -> Result<Requeue, Error> {
    let requeue = requeue_for(&status, Timestamp::now());
    let Some(interval) = status::write_interval(before.as_ref(), &status) else {
        tracing::debug!("leaves the status alone: nothing has changed");
        return Ok(requeue);
    };
    let last = context
        .resources()
        .get(&identity.uid)
        .and_then(|state| Some(state.last_write.as_ref()?.at));
    let remaining = last.map_or(Duration::ZERO, |last| {
        interval.saturating_sub(last.elapsed())
    });
    if !remaining.is_zero() {
        tracing::debug!(
            ?remaining,
            "defers the status: the change is minor, and the last write is recent"
        );
        if remaining < requeue.delay {
            return Ok(Requeue::new(
                remaining,
                "a change of the status is deferred",
            ));
        }
        return Ok(requeue);
    }

    for change in changes {
        publish(identity, events::condition_event(change), context);
    }
    let restored = events::restored_schedules_note(before.as_ref(), &status)
        .map(|note| ("SchedulePutBack", note, "GuardSchedules"));
    let moved = events::redlock_move_change(before.as_ref(), &status)
        .map(|(reason, note)| (reason, note, "MoveRedlock"));
    for (reason, note, action) in restored.into_iter().chain(moved) {
        let event = change_event(EventType::Normal, reason.to_owned(), action, note);
        publish(identity, event, context);
    }
    let removed_runs = events::removed_run_events(before.as_ref(), &status);
    let incidents = events::incident_events(before.as_ref(), &status);
    for event in removed_runs.into_iter().chain(incidents) {
        publish(identity, event, context);
    }

    let version = patch_status(&context.shared.client, identity, &status).await?;
    status_log::changed_conditions(before.as_ref(), &status);
    context.shared.metrics.record_writes("status", 1);
    context.state(identity).last_write = Some(StatusWrite {
        status: Serialized::new(&status),
        version,
        at: Instant::now(),
    });
    Ok(requeue)
}

/// Reports the removals and cancellations of jobs whose receipts the agents' file has just got.
pub(super) fn publish_job_events(
    identity: &ClusterRef,
    observed: &ObservedState,
    context: &Context,
) {
    for event in events::job_events(observed) {
        publish(identity, event, context);
    }
}

/// Reports in the status and in an Event why a resource is not reconciled.
pub(super) async fn not_reconciled(
    resource: &StoredCluster,
    identity: &ClusterRef,
    why: NotReconciled,
    reason: &str,
    message: &str,
    context: &Context,
) -> Result<Requeue, Error> {
    let before = last_status(context, identity, resource);
    context.state(identity).problems.clear();
    let now = Timestamp::now();
    let observed = dereference::agents(&context.stores, &context.agents, identity);
    let current = before
        .as_ref()
        .map(|before| status::with_current_schedules(identity, &observed, before, now));
    let (status, changes) =
        status::not_reconciled(identity, why, reason, message, current.as_ref(), now);
    publish_failures(identity, before.as_ref(), &status, &observed, context);
    write_status(identity, status, changes, before, context).await
}

/// Publishes Events about failed schedules and startup tasks.
fn publish_failures(
    identity: &ClusterRef,
    before: Option<&CabloyClusterStatus>,
    status: &CabloyClusterStatus,
    observed: &ObservedState,
    context: &Context,
) {
    let status = events::without_app_text(status, observed.leader.as_deref());
    let failures = context
        .state(identity)
        .reported_failures
        .get_or_insert_with(|| ReportedFailures::new(before, Timestamp::now()))
        .new_failures(&status, Instant::now());
    for FailureEvent {
        reason,
        action,
        note,
    } in failures
    {
        let event = Event {
            type_: EventType::Warning,
            reason: reason.to_owned(),
            note: Some(note),
            action,
            secondary: None,
        };
        publish(identity, event, context);
    }
}

/// Publishes Events about changes of workloads and moves that no condition shows.
pub(super) fn publish_notices(identity: &ClusterRef, applied: &apply::Applied, context: &Context) {
    for (reference, outcome) in &applied.workloads {
        let apply::WorkloadOutcome::Applied { notes, .. } = outcome else {
            continue;
        };
        for notice in notes {
            let Some(event) = events::workload_event(reference, notice, &identity.place()) else {
                continue;
            };
            publish(identity, event, context);
        }
    }
    for (reference, removed) in &applied.released {
        let cause = "workloads does not list it, or its annotation forbids them";
        if let Some(event) = events::release_event(reference, removed, cause) {
            publish(identity, event, context);
        }
    }
    for notice in &applied.moves.notices {
        let type_ = if notice.is_warning {
            EventType::Warning
        } else {
            EventType::Normal
        };
        let event = change_event(type_, notice.reason.into(), "MoveData", notice.note.clone());
        publish(identity, event, context);
    }
}

fn publish(identity: &ClusterRef, event: Event, context: &Context) {
    let regarding = ObjectReference {
        api_version: Some(CabloyCluster::api_version(&()).into_owned()),
        kind: Some(CabloyCluster::kind(&()).into_owned()),
        name: Some(identity.name.clone()),
        namespace: Some(identity.namespace.clone()),
        uid: Some(identity.uid.clone()),
        ..ObjectReference::default()
    };
    context.events.publish(event, regarding);
}

/// Returns the resource version after the write.
async fn patch_status(
    client: &Client,
    identity: &ClusterRef,
    status: &CabloyClusterStatus,
) -> Result<Option<u64>, WriteError> {
    let patch = json!({
        "apiVersion": CabloyCluster::api_version(&()),
        "kind": CabloyCluster::kind(&()),
        "metadata": { "name": identity.name, "namespace": identity.namespace, "uid": identity.uid },
        "status": status,
    });
    let api = Api::<StoredCluster>::namespaced(client.clone(), &identity.namespace);
    match api
        .patch_status(
            &identity.name,
            &PatchParams::apply(FIELD_MANAGER).force(),
            &Patch::Apply(patch),
        )
        .await
    {
        Ok(written) => {
            tracing::debug!("has written the changed status");
            Ok(version_of(&written))
        }
        Err(kube::Error::Api(error)) if error.is_not_found() || error.is_conflict() => {
            tracing::debug!(
                code = error.code,
                "drops the status: the resource is deleted or replaced"
            );
            Ok(None)
        }
        Err(error) => Err(WriteError::WriteStatus(Box::new(error))),
    }
}
