//! Step 5 (client): writes only the objects that differ.

pub mod config_maps;
mod config_sync;
mod dry_run;
mod ownership;
pub mod removal;
pub mod ungated;
pub mod workloads;

use std::collections::BTreeMap;

use cabloy_crds::resource::DeletionPolicy;
use cabloy_model::problem::ProblemKind;
use cabloy_plan::{
    AgentPod, Blocked, ClusterRef, LiveWorkload, ObservedState, PollResult, Prepared, RoleMoves,
    WorkloadNotice, WorkloadPlan, WorkloadRef,
};
use kube::Client;

use self::config_sync::{hash_to_sync, hash_with_moves, hash_with_switchovers, sync_pods};
use self::removal::{Release, Removed};
use crate::api_error::describe;
use crate::{
    api_error::refusal,
    logging,
    signing::{self, Need, SecretOutcome},
};

/// Reason why a write failed. The variant's name is the reason of the Event.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("ConfigMap {name} cannot be applied: {}", describe(.source))]
    ApplyConfigMap {
        name: String,
        source: Box<kube::Error>,
    },
    #[error("ConfigMap {name} cannot be deleted: {}", describe(.source))]
    DeleteConfigMap {
        name: String,
        source: Box<kube::Error>,
    },
    /// The Secret with the signing key could not be created.
    #[error("Secret {name} cannot be created: {}", describe(.source))]
    MakeSigningKey {
        name: String,
        source: Box<kube::Error>,
    },
    #[error("workloads cannot be listed: {}", describe(.0))]
    ListWorkloads(Box<kube::Error>),
    /// The revisions of the workloads could not be listed.
    #[error("revisions cannot be listed: {}", describe(.0))]
    ListRevisions(Box<kube::Error>),
    #[error("{workload} cannot be applied: {}", describe(.source))]
    ApplyWorkload {
        workload: WorkloadRef,
        source: Box<kube::Error>,
    },
    /// The injected fields could not be removed from a workload.
    #[error("the agent cannot be removed from {workload}: {}", describe(.source))]
    WithdrawWorkload {
        /// Workload that still has the injected fields.
        workload: WorkloadRef,
        source: Box<kube::Error>,
    },
}

impl Error {
    /// Returns the reason of the Event.
    #[must_use]
    pub fn reason(&self) -> &'static str {
        match self {
            Self::ApplyConfigMap { .. } => "ApplyConfigMap",
            Self::DeleteConfigMap { .. } => "DeleteConfigMap",
            Self::MakeSigningKey { .. } => "MakeSigningKey",
            Self::ListWorkloads(_) => "ListWorkloads",
            Self::ListRevisions(_) => "ListRevisions",
            Self::ApplyWorkload { .. } => "ApplyWorkload",
            Self::WithdrawWorkload { .. } => "WithdrawWorkload",
        }
    }

    /// Returns whether another write to the workload came first, such as that of its controller after a deploy.
    #[must_use]
    pub fn is_conflict(&self) -> bool {
        matches!(self, Self::ApplyWorkload { source, .. }
            if matches!(&**source, kube::Error::Api(status) if status.is_conflict()))
    }

    /// Returns the message if the API server refuses to remove the injected fields from a workload.
    fn withdrawal_refusal(&self) -> Option<&str> {
        match self {
            Self::WithdrawWorkload { source, .. } => refusal(source),
            _ => None,
        }
    }
}

/// Result of this step for one workload.
#[derive(Clone, Debug, PartialEq)]
pub enum WorkloadOutcome {
    /// The workload has the injected fields.
    Applied {
        /// Workload after the write.
        live: LiveWorkload,
        /// Notices for the user.
        notes: Vec<WorkloadNotice>,
    },
    /// The workload was not changed.
    NotApplied(Blocked),
}

/// Result of this step. The status reports only what was applied.
#[derive(Clone, Debug)]
pub struct Applied {
    /// Workloads that the resource lists, and workloads that could not be released.
    pub workloads: Vec<(WorkloadRef, WorkloadOutcome)>,
    /// Workloads from which the injected fields were removed just now.
    pub released: Vec<(WorkloadRef, Removed)>,
    /// `ConfigMaps` that no pod needs, and that could not be written, each with the reason.
    pub unwritten: Vec<(String, String)>,
    /// Warnings about the written `ConfigMaps`.
    pub warnings: Vec<String>,
    /// Message of the API server if it does not allow the operator to create the signing key.
    pub signing_secret_error: Option<String>,
    /// Revision of each startup task in the written files, by the hash of each workload's newest pods.
    pub task_revisions: BTreeMap<String, BTreeMap<String, String>>,
    /// Moves of data to other Redis servers.
    pub moves: RoleMoves,
    /// Number of written objects.
    pub writes: usize,
}

/// Cache of writes that need no repetition.
#[derive(Debug, Default)]
pub struct WriteCache {
    patches: workloads::AppliedPatches,
    signing_secrets: signing::Attempts,
}

/// Writes the objects that differ.
///
/// # Errors
/// The API server does not answer, or rejects a write. Earlier writes stay.
pub async fn apply(
    client: &Client,
    cache: &WriteCache,
    identity: &ClusterRef,
    observed: &ObservedState,
    prepared: Prepared,
) -> Result<Applied, Error> {
    // No `..`: the compiler reports each new field that is not applied here.
    let Prepared {
        config_maps,
        unmounted,
        unneeded,
        warnings,
        workloads,
        released_workloads: to_release,
        deletion_policy,
        agent_files_hash: agent_files,
        leader_file_hash,
        task_revisions,
        signing_secret,
        moves,
    } = prepared;
    // Pods mount the ConfigMaps and the Secret, so these come first. Then running pods are annotated. Workloads come
    // last.
    let mut written = config_maps::apply(client, identity, observed, config_maps).await?;
    let unwritten = written.take_failures(&unmounted);
    let mut writes = written.config_maps.len();
    let mut signing_refused = None;
    if let Some(name) = signing_secret {
        let maps = written
            .config_maps
            .iter()
            .chain(observed.config_maps.values());
        let attempts = &cache.signing_secrets;
        let need = signing_need(observed, &workloads);
        match signing::ensure_signing_secret(client, attempts, identity, &name, maps, need).await {
            Ok(SecretOutcome::Created) => writes += 1,
            Ok(SecretOutcome::AlreadyExists) => {}
            Ok(SecretOutcome::Forbidden(message)) => signing_refused = Some(message),
            Err(source) => {
                return Err(Error::MakeSigningKey {
                    name,
                    source: Box::new(source),
                });
            }
        }
    }

    if let Some(hash) = &agent_files {
        let hash = hash_with_switchovers(hash, &moves.switchovers.state);
        let hash = hash_with_moves(&hash, &moves.open);
        let leader_hash = format!("{hash}-{}", leader_file_hash.unwrap_or_default());
        writes += sync_leader_first(client, observed, &hash, &leader_hash).await;
    }

    let blocked = written.blocked();
    let mut outcomes = Vec::new();
    for (reference, plan) in workloads {
        let outcome = match (plan, &blocked) {
            (WorkloadPlan::Skip(blocked), _) => WorkloadOutcome::NotApplied(blocked),
            (WorkloadPlan::Apply { .. }, Some(blocked)) => {
                WorkloadOutcome::NotApplied(blocked.clone())
            }
            (
                WorkloadPlan::Apply {
                    patch,
                    template,
                    notes,
                },
                None,
            ) => {
                let write = workloads::Write {
                    client,
                    identity,
                    reference: &reference,
                    observed,
                };
                let (outcome, count) = write.apply(&cache.patches, &patch, template, notes).await?;
                writes += count;
                outcome
            }
        };
        log_if_blocked(&reference, &outcome);
        outcomes.push((reference, outcome));
    }
    let released = release(
        client,
        identity,
        to_release,
        deletion_policy,
        observed,
        &mut outcomes,
    )
    .await?;
    writes += released.len();
    writes +=
        config_maps::delete_unneeded(client, identity, &outcomes, observed, &unneeded).await?;
    Ok(Applied {
        workloads: outcomes,
        released,
        unwritten,
        warnings,
        signing_secret_error: signing_refused,
        task_revisions,
        moves,
        writes,
    })
}

/// Annotates the running pods, and returns the number of writes.
///
/// The leader comes first, because it carries out the requests in the files.
async fn sync_leader_first(
    client: &Client,
    observed: &ObservedState,
    hash: &str,
    leader_hash: &str,
) -> usize {
    let leader = observed.leader.as_ref().map(|leader| leader.pod.as_str());
    let wanted = |pod: &AgentPod| hash_to_sync(pod, leader, hash, leader_hash);
    let mut pods: Vec<_> = observed.pods.iter().collect();
    pods.sort_by_key(|pod| Some(&*pod.name) != leader);
    sync_pods(client, &pods, wanted).await
}

fn log_if_blocked(workload: &WorkloadRef, outcome: &WorkloadOutcome) {
    if let WorkloadOutcome::NotApplied(blocked) = outcome {
        let reason = blocked.kind().as_str();
        tracing::debug!(%workload, reason, "leaves the workload alone: it is blocked");
    }
}

/// Removes the injected fields from workloads, and returns those that were changed.
///
/// If the API server refuses the change of a workload, this adds the reason to `outcomes` and continues.
async fn release(
    client: &Client,
    identity: &ClusterRef,
    references: impl IntoIterator<Item = WorkloadRef>,
    policy: Option<DeletionPolicy>,
    observed: &ObservedState,
    outcomes: &mut Vec<(WorkloadRef, WorkloadOutcome)>,
) -> Result<Vec<(WorkloadRef, Removed)>, Error> {
    let mut released = Vec::new();
    for reference in references {
        let release = Release {
            client,
            identity,
            reference: &reference,
            policy,
            observed,
        };
        match release.run().await {
            Ok(Removed::Nothing | Removed::NotYet) => {}
            Ok(removed) => released.push((reference, removed)),
            Err(error) => {
                let Some(message) = error.withdrawal_refusal() else {
                    return Err(error);
                };
                log_refusal(&identity.uid, &reference.to_string(), message);
                let blocked = Blocked::RemovalRefused(message.to_owned());
                outcomes.push((reference, WorkloadOutcome::NotApplied(blocked)));
            }
        }
    }
    Ok(released)
}

/// Logs that the API server refuses a write. Each reconciliation tries again, and usually gets the same answer.
fn log_refusal(cluster_uid: &str, object: &str, error: &str) {
    if logging::is_new((cluster_uid, object, error)) {
        tracing::warn!(object, error, "the API server refuses a write");
    }
}

/// Returns why the signing key may have to be created now.
fn signing_need(observed: &ObservedState, workloads: &[(WorkloadRef, WorkloadPlan)]) -> Need {
    let mut problems = observed
        .reports
        .values()
        .filter_map(PollResult::status)
        .flat_map(|status| &status.problems);
    // `apply` creates the key before it writes workloads. So a workload whose fields are unchanged already has a key.
    let is_new = |(reference, plan): &(WorkloadRef, WorkloadPlan)| {
        matches!(plan, WorkloadPlan::Apply { template, .. }
            if template.is_some() || !observed.claimed.contains(reference))
    };
    if problems.any(|problem| problem.reason == ProblemKind::MissingSigningKey) {
        Need::Missing
    } else if observed.agent_file.is_none() || workloads.iter().any(is_new) {
        Need::New
    } else {
        Need::None
    }
}

#[cfg(test)]
mod tests {
    use hyper::Method;
    use serde_json::json;

    use super::workloads::Write;
    use super::*;
    use crate::fake_api;
    use cabloy_model::object_names::CLAIMED_BY;

    fn web() -> WorkloadRef {
        WorkloadRef {
            kind: cabloy_crds::resource::workload::WorkloadKind::Deployment,
            name: "web".into(),
        }
    }

    /// Returns an API server with a workload that `owner` has claimed and that rejects all changes.
    fn locked_workload(owner: &'static str) -> Client {
        fake_api::client(move |method, _, _| match *method {
            Method::GET => {
                let labels = json!({ CLAIMED_BY: owner });
                let metadata = json!({ "name": "web", "uid": "w", "labels": labels });
                (200, json!({ "metadata": metadata }))
            }
            _ => fake_api::failure(403, "denied by policy"),
        })
    }

    fn shop() -> ClusterRef {
        ClusterRef {
            uid: "shop".into(),
            ..ClusterRef::default()
        }
    }

    #[tokio::test]
    async fn a_workload_that_cannot_be_released_is_named_and_stops_nothing() {
        let prepared = Prepared {
            released_workloads: vec![web()],
            ..Prepared::default()
        };
        let client = locked_workload("shop");
        let cache = WriteCache::default();
        let observed = ObservedState::default();
        let applied = apply(&client, &cache, &shop(), &observed, prepared).await;
        let blocked = Blocked::RemovalRefused("denied by policy".into());
        let outcome = (web(), WorkloadOutcome::NotApplied(blocked));
        assert_eq!(applied.unwrap().workloads, [outcome]);
    }

    #[tokio::test]
    async fn a_workload_that_another_resource_has_claimed_meanwhile_is_left_alone() {
        for (owner, is_left_alone) in [("other", true), ("shop", false)] {
            let release = Release {
                client: &locked_workload(owner),
                identity: &shop(),
                reference: &web(),
                policy: None,
                observed: &ObservedState::default(),
            };
            assert_eq!(release.run().await.is_ok(), is_left_alone, "{owner}");
        }
    }

    #[tokio::test]
    async fn a_denial_is_about_one_workload_and_other_errors_are_tried_again() {
        let denial = "no such images";
        for (code, message, is_refused) in [
            (400, denial, true),
            (403, denial, true),
            (422, denial, true),
            (500, "failed calling webhook: no endpoints", true),
            (500, "etcd is away", false),
            (404, denial, false),
            (409, denial, false),
        ] {
            let client = fake_api::client(move |_, _, _| fake_api::failure(code, message));
            let write = Write {
                client: &client,
                identity: &ClusterRef::default(),
                reference: &web(),
                observed: &ObservedState::default(),
            };
            let outcome = write
                .apply(
                    &workloads::AppliedPatches::default(),
                    &json!({}),
                    None,
                    Vec::new(),
                )
                .await;
            let refused = matches!(&outcome, Ok((WorkloadOutcome::NotApplied(Blocked::WorkloadRefused(observed)), _)) if observed == message);
            assert_eq!(
                (refused, outcome.is_err()),
                (is_refused, !is_refused),
                "{code}"
            );
        }
    }
}
