//! Reports whether workloads have their configuration, and how far their rollouts are.

use cabloy_crds::resource::{
    status::{CabloyClusterStatus, WorkloadStatus},
    workload::WorkloadKind,
};
use cabloy_model::{
    condition::ConditionStatus, message, message::Message, problem::ProblemKind, remedy::Remedy,
};
use cabloy_plan::ClusterRef;
use cabloy_plan::{LiveWorkload, ObservedState, WorkloadNotice, WorkloadRef, refusal_hint};
use jiff::{SignedDuration, Timestamp};

use super::agents;
use crate::controller::apply::{Applied, WorkloadOutcome};
use cabloy_diagnosis::finding::Finding;

/// Maximum time for which a resource stays ready while added pods start.
const MAX_GROWTH: SignedDuration = SignedDuration::from_mins(5);

/// Returns whether a ready resource has only been scaled up, and all its earlier pods still serve.
pub(super) fn only_grow(
    applied: &Applied,
    identity: &ClusterRef,
    before: Option<&CabloyClusterStatus>,
    now: Timestamp,
) -> bool {
    let Some(before) =
        before.filter(|before| before.observed_generation == Some(identity.generation))
    else {
        return false;
    };
    let condition = |type_: &str, status: ConditionStatus| {
        before
            .conditions
            .iter()
            .find(|known| known.type_ == type_ && known.status == status)
    };
    let rolling_out_since =
        condition("RolledOut", ConditionStatus::False).map(|known| known.last_transition_time.0);
    let pairs = || applied.workloads.iter().zip(&before.workloads);
    let are_intact = pairs().all(|((reference, outcome), old)| {
        let new = status(reference, outcome);
        let keeps_revision = match outcome {
            WorkloadOutcome::Applied { live, .. } => !live.is_rolling(reference.kind),
            WorkloadOutcome::NotApplied(_) => false,
        };
        let serves = new.updated > Some(0) || new.replicas == Some(0);
        keeps_revision && new.boot == old.boot && new.updated >= old.updated && serves
    });
    let grows = pairs().any(|((reference, outcome), old)| {
        let new = status(reference, outcome);
        let is_recent_growth = match rolling_out_since {
            Some(since) => now.duration_since(since) < MAX_GROWTH,
            None => new.replicas > old.replicas,
        };
        new.replicas > new.updated && is_recent_growth
    });
    condition("Ready", ConditionStatus::True).is_some() && are_intact && grows
}

/// Returns the problems of all workloads.
pub(super) fn findings(applied: &Applied, observed: &ObservedState) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (reference, outcome) in &applied.workloads {
        match outcome {
            WorkloadOutcome::NotApplied(blocked) => {
                findings.push(Finding::new(
                    blocked.kind(),
                    format!("{reference}: {blocked}"),
                ));
                findings.extend(waiting_deploy(reference, observed));
            }
            WorkloadOutcome::Applied { live, notes } => {
                findings.extend(
                    notes
                        .iter()
                        .filter_map(|notice| from_notice(reference, notice)),
                );
                // The pods run an older configuration on purpose. So the rollout is not reported until somebody starts
                // it.
                if !notes.contains(&WorkloadNotice::RolloutPending) {
                    let progress = rollout(reference, live);
                    findings.extend(progress.map(|finding| with_fault(finding, live, observed)));
                }
            }
        }
    }
    findings
}

/// Returns the problem of a Deployment that starts no new pod, because the operator cannot inject it.
pub(super) fn waiting_deploy(reference: &WorkloadRef, observed: &ObservedState) -> Option<Finding> {
    let live = observed
        .live(reference)
        .filter(|live| live.awaits_injection())?;
    // The waiting release has no ReplicaSet, so a plain undo would go to the revision before the one that serves.
    // The Deployment cannot name that revision, because `kubectl replace` deletes its annotations.
    let serving = observed
        .revisions
        .iter()
        .filter(|revision| revision.owner == live.uid() && revision.rollout.is_none())
        .map(|revision| revision.number)
        .max();
    let undo = serving.map_or_default(|revision| {
        format!(". An undo needs --to-revision={revision}, or it skips the release that serves")
    });
    let message = format!(
        "{reference}: its deploy waits, because new pods would lack the resource's settings: fix \
         the other problem, and it continues{undo}"
    );
    Some(Finding::new(ProblemKind::DeployWaiting, message))
}

fn from_notice(reference: &WorkloadRef, notice: &WorkloadNotice) -> Option<Finding> {
    let (kind, message) = match notice {
        WorkloadNotice::RolloutPending => (
            ProblemKind::RolloutPending,
            message!(
                "{reference} runs on an older Redis configuration or older passwords, because \
                 rollout.onRedisChange is Manual: set it to Restart to restart the pods"
            ),
        ),
        WorkloadNotice::AwaitsMigration(_) => (
            ProblemKind::AwaitingMigration,
            message!["{reference}: ", notice.migration_message()?],
        ),
        WorkloadNotice::ContainerNotGated(_) => (
            ProblemKind::ContainerNotGated,
            message!["{reference}: ", notice.migration_message()?],
        ),
        WorkloadNotice::ContainerUnclear(container) => (
            ProblemKind::ContainerUnclear,
            message!(
                "{reference}: its container {container} has the configuration, but the \
                 manifest does not show that it runs the app: write the app's container in \
                 workloads[].container"
            ),
        ),
        WorkloadNotice::PortUnclear => (
            ProblemKind::PortUnclear,
            message!(
                "{reference}: the app's container has several ports: write the one of the app \
                 in app.port"
            ),
        ),
        WorkloadNotice::ListEmptied(list) => (
            ProblemKind::RemovedByDeploy,
            message!(
                "{reference}: the last deploy removed injected fields, so pods may have \
                 started without them. That happens once if a deploy removes the last item of \
                 {list}, and each time if the manifest has an empty key {list}: remove such a \
                 key, or use server-side apply"
            ),
        ),
        WorkloadNotice::NotGuaranteed => (
            ProblemKind::NotGuaranteed,
            message!(
                "{reference}: its pods are Burstable instead of Guaranteed because of the \
                 agent: write equal requests and limits for cpu and memory in agent.resources"
            ),
        ),
        WorkloadNotice::PodsNotChecked(message) => (
            ProblemKind::PodsNotChecked,
            message!(
                "{reference}: a dry run could not show that its new pods are admitted: {message}"
            ),
        ),
        WorkloadNotice::EnvFrom => (
            ProblemKind::AppliedOverEnvFrom,
            message!(
                "{reference}: envFrom may set NODE_OPTIONS too, and is overridden: move its \
                 flags to workloads[].nodeOptions"
            ),
        ),
        WorkloadNotice::PauseShortened {
            requested: asked,
            grace,
        } => (
            ProblemKind::GracePeriodTooShort,
            format!(
                "{reference}: its pods have {grace} s to shut down, so the pause before \
                 SIGTERM is {} s instead of {asked} s: write terminationGracePeriodSeconds: {} \
                 or more in its manifest, or a shorter app.drain.pause here",
                grace / 2,
                2 * asked
            )
            .into(),
        ),
        WorkloadNotice::UpdateAvailable {
            current: present,
            available,
        } => (
            ProblemKind::UpdateAvailable,
            message!["{reference} has {present}, and {available} is available"].suggesting(
                "a restart brings it, unless agent.update is Manual",
                Remedy::Restart {
                    workloads: vec![reference.in_kubectl()],
                },
            ),
        ),
        WorkloadNotice::SecretsChanged
        | WorkloadNotice::SecretAddressChanged
        | WorkloadNotice::ImageNodeOptions
        | WorkloadNotice::RecreateStrategy
        | WorkloadNotice::EarlierRelease(_) => return None,
    };
    Some(Finding::new(kind, message))
}

/// Returns whether a workload neither has nor wants pods, so that there is nothing to wait for.
fn has_no_pods(kind: WorkloadKind, live: &LiveWorkload) -> bool {
    // Only the controller of a DaemonSet knows how many it wants.
    kind != WorkloadKind::DaemonSet && live.replicas(kind) == 0 && live.progress(kind).total == 0
}

fn rollout(reference: &WorkloadRef, live: &LiveWorkload) -> Option<Finding> {
    let wanted = live.replicas(reference.kind);
    let progress = live.progress(reference.kind);
    if has_no_pods(reference.kind, live) || live.is_rolled_out(reference.kind) {
        return None;
    }
    let obstacle = obstacle(reference, live).map_or_default(|obstacle| message!["; ", obstacle]);
    // Until the controller has seen the newest template, a failure is that of an earlier rollout.
    if live.is_observed()
        && let Some(failure) = live.rollout_failure()
    {
        return Some(Finding::new(
            ProblemKind::RolloutFailed,
            message!["{reference}: {failure}", refusal_hint(failure), obstacle],
        ));
    }
    // Until the controller has seen the newest template, its count of updated pods refers to the earlier template.
    let updated = if live.is_observed() {
        progress.updated.min(wanted)
    } else {
        0
    };
    // Kubernetes does not say how many of the ready pods are new.
    let counted = if progress.total > updated {
        format!("; of {} old and new pods,", progress.total)
    } else {
        ",".to_owned()
    };
    let ready = progress.available;
    let message = message![
        "{reference}: {updated} of {wanted} pods run the newest revision{counted} {ready} are \
         ready",
        obstacle
    ];
    Some(Finding::new(ProblemKind::RollingOut, message))
}

/// Puts the fault of the newest pod that has one before the state of a rollout.
fn with_fault(finding: Finding, live: &LiveWorkload, observed: &ObservedState) -> Finding {
    for pod in observed.pods_of(live) {
        // Skip a pod with a problem of the app, because its `AppUnhealthy` finding already quotes the fault.
        if let Some(fault) = &pod.fault
            && observed.app_problem(pod).is_none()
        {
            return Finding::of_pod(
                finding.kind(),
                &pod.name,
                message![fault, "; ", finding.message],
            );
        }
    }
    finding
}

/// Returns the fault of a pod that is ready between two crashes or was just evicted, unless `findings` quote a fault.
pub(super) fn recent_fault(findings: &[Finding], observed: &ObservedState) -> Option<Finding> {
    if findings.iter().any(|finding| finding.pod.is_some()) {
        return None;
    }
    let serving = observed.pods.iter().filter(|pod| pod.was_ready);
    // Show an eviction only while other pods run the same revision. A later release may have removed its cause.
    let replaced = observed.evicted_pods.iter().filter(|evicted| {
        observed
            .pods
            .iter()
            .any(|pod| !pod.terminating && pod.revision == evicted.revision)
    });
    serving
        .chain(replaced)
        // The pod of a Job has no revision.
        .filter(|pod| !pod.revision.is_empty())
        .find_map(|pod| {
            Some(Finding::of_pod(
                ProblemKind::AppUnhealthy,
                &pod.name,
                pod.fault.as_ref()?,
            ))
        })
}

/// Returns why a rollout may never end by itself, and what to do.
fn obstacle(reference: &WorkloadRef, live: &LiveWorkload) -> Option<Message> {
    if !live.is_rolling(reference.kind) {
        return None;
    }
    if reference.kind == WorkloadKind::Deployment && live.0["spec"]["paused"] == true {
        let workload = reference.in_kubectl();
        return Some(
            Message::from("it is paused")
                .suggesting("resume it", Remedy::ResumeRollout { workload }),
        );
    }
    if live.0["spec"]["updateStrategy"]["type"] == "OnDelete" {
        return Some("its updateStrategy is OnDelete: delete the old pods".into());
    }
    let progress = live.progress(reference.kind);
    let is_stuck = progress.updated == 0 && progress.available == 0;
    (reference.kind == WorkloadKind::StatefulSet && is_stuck).then(|| {
        format!(
            "a StatefulSet replaces no pod that is not ready: if it stays so, delete pod {}-{}",
            reference.name,
            live.0["spec"]["ordinals"]["start"]
                .as_i64()
                .unwrap_or_default()
        )
        .into()
    })
}

/// Returns one entry for each workload.
pub(super) fn statuses(applied: &Applied, observed: &ObservedState) -> Vec<WorkloadStatus> {
    applied
        .workloads
        .iter()
        .map(|(reference, outcome)| {
            let mut entry = status(reference, outcome);
            entry.observed_generation = described_generation(reference, outcome, applied, observed);
            entry.ready_without_agent = ready_without_agent(reference, observed);
            if matches!(outcome, WorkloadOutcome::NotApplied(_)) {
                entry.boot = boot_in_use(reference, observed);
            }
            entry
        })
        .collect()
}

/// Keeps `boot` true in the entries of an invalid resource. Their other fields stay as they are.
pub(super) fn update_boots(entries: &mut [WorkloadStatus], observed: &ObservedState) {
    for reference in observed.workloads.keys() {
        for entry in &mut *entries {
            if entry.kind == reference.kind.as_str() && entry.name == reference.name {
                entry.boot = boot_in_use(reference, observed);
            }
        }
    }
}

/// Returns the boot `ConfigMap` of a workload, or that of its pods if a deploy has removed the
/// injected fields. The chart's admission policy holds a later revision only if there is one.
fn boot_in_use(reference: &WorkloadRef, observed: &ObservedState) -> Option<String> {
    let live = observed.live(reference)?;
    live.boot().map(str::to_owned).or_else(|| {
        observed
            .pods_of(live)
            .iter()
            .find_map(|pod| pod.boot_config_map.clone())
    })
}

/// Returns the generation of a workload, unless the status may still describe its pods or tasks of before.
fn described_generation(
    reference: &WorkloadRef,
    outcome: &WorkloadOutcome,
    applied: &Applied,
    observed: &ObservedState,
) -> Option<i64> {
    let WorkloadOutcome::Applied { live, .. } = outcome else {
        return observed.live(reference).map(LiveWorkload::generation);
    };
    // An edit of a task need not restart pods, and takes a moment to reach their agents.
    let have_present_tasks = agents::answers(observed).all(|(_, agent)| {
        let tasks = applied.task_revisions.get(&agent.revision.hash);
        tasks.into_iter().flatten().all(|(name, revision)| {
            agent
                .startups
                .iter()
                .any(|task| task.name == *name && task.revision == *revision)
        })
    });
    let is_present = have_present_tasks && observed.has_present_revision(live);
    (is_present || has_no_pods(reference.kind, live)).then(|| live.generation())
}

fn ready_without_agent(reference: &WorkloadRef, observed: &ObservedState) -> Option<i32> {
    let count = observed.ready_without_agent(observed.live(reference)?, reference.kind);
    i32::try_from(count).ok().filter(|count| *count > 0)
}

fn status(reference: &WorkloadRef, outcome: &WorkloadOutcome) -> WorkloadStatus {
    let status = WorkloadStatus {
        kind: reference.kind.as_str().to_owned(),
        name: reference.name.clone(),
        ..WorkloadStatus::default()
    };
    match outcome {
        WorkloadOutcome::NotApplied(blocked) => WorkloadStatus {
            state: blocked.kind().as_str().to_owned(),
            message: Some(blocked.to_string()),
            ..status
        },
        WorkloadOutcome::Applied { live, notes } => {
            let count = |number: i64| i32::try_from(number).ok();
            let wanted = live.replicas(reference.kind);
            let progress = live.progress(reference.kind);
            WorkloadStatus {
                state: if notes.contains(&WorkloadNotice::RolloutPending) {
                    "RolloutPending"
                } else {
                    "Applied"
                }
                .to_owned(),
                replicas: count(wanted),
                updated: count(progress.updated.min(progress.available)),
                boot: live.boot().map(str::to_owned),
                agent_version: live
                    .agent_image()
                    .and_then(|image| image.rsplit_once(':'))
                    .map(|(_, version)| version.to_owned()),
                ..status
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_rollout_that_cannot_end_names_the_way_out() {
        let message_of = |kind, live: Value| {
            let name = "web".to_owned();
            let finding = rollout(&WorkloadRef { kind, name }, &LiveWorkload(live));
            finding
                .unwrap()
                .message
                .written_for(&cabloy_model::remedy::Place::of_app("prod", "shop"))
        };
        let set = WorkloadKind::StatefulSet;
        let unready = json!({ "status": { "replicas": 1 } });
        assert!(message_of(set, unready.clone()).ends_with("delete pod web-0"));
        assert!(message_of(WorkloadKind::Deployment, unready).ends_with("0 are ready"));
        let mut ready = json!({ "status": { "replicas": 1, "readyReplicas": 1 } });
        assert!(message_of(set, ready.clone()).ends_with("1 are ready"));
        ready["spec"]["updateStrategy"]["type"] = "OnDelete".into();
        assert!(message_of(set, ready).ends_with("OnDelete: delete the old pods"));
        let paused = json!({ "spec": { "paused": true }, "status": { "replicas": 1 } });
        assert!(
            message_of(WorkloadKind::Deployment, paused)
                .ends_with("resume deployment/web --namespace prod")
        );
    }

    #[test]
    fn a_workload_has_a_boot_config_map_while_its_template_or_a_pod_has_one() {
        let reference = WorkloadRef {
            kind: WorkloadKind::Deployment,
            name: "web".to_owned(),
        };
        for (of_template, of_pod, expected) in [
            (Some("new"), Some("old"), Some("new")),
            (None, Some("old"), Some("old")),
            (None, None, None),
        ] {
            let annotations = json!({ "cabloy.io/boot": of_template });
            let template = json!({ "metadata": { "annotations": annotations } });
            let live = json!({ "metadata": { "uid": "web" }, "spec": { "template": template } });
            let pod = of_pod.map(|boot| cabloy_plan::AgentPod {
                boot_config_map: Some(boot.to_owned()),
                ..cabloy_plan::AgentPod::default()
            });
            let observed = ObservedState {
                workloads: [(reference.clone(), Some(LiveWorkload(live)))].into(),
                revisions: vec![cabloy_plan::ObservedRevision {
                    owner: "web".into(),
                    ..cabloy_plan::ObservedRevision::default()
                }],
                pods: Vec::from_iter(pod),
                ..ObservedState::default()
            };
            let mut entries = [WorkloadStatus {
                kind: "Deployment".to_owned(),
                name: "web".to_owned(),
                boot: Some("outdated".to_owned()),
                ..WorkloadStatus::default()
            }];
            update_boots(&mut entries, &observed);
            assert_eq!(entries[0].boot.as_deref(), expected);
        }
    }

    #[test]
    fn old_pods_without_the_agent_count_while_they_serve() {
        let reference = WorkloadRef {
            kind: WorkloadKind::Deployment,
            name: "web".to_owned(),
        };
        for (total, available, with_agent, expected) in [
            (2, 2, &[][..], Some(2)),
            (3, 2, &[false], Some(2)),
            (3, 2, &[true, false], Some(1)),
            (3, 2, &[true, true, false], None),
            // The workload has seen a pod become ready before the operator has.
            (2, 2, &[true, false], None),
        ] {
            let live = json!({ "metadata": { "uid": "web" },
                "status": { "replicas": total, "availableReplicas": available } });
            let pod = |was_ready: &bool| cabloy_plan::AgentPod {
                was_ready: *was_ready,
                ..cabloy_plan::AgentPod::default()
            };
            let observed = ObservedState {
                workloads: [(reference.clone(), Some(LiveWorkload(live)))].into(),
                revisions: vec![cabloy_plan::ObservedRevision {
                    owner: "web".into(),
                    ..cabloy_plan::ObservedRevision::default()
                }],
                pods: with_agent.iter().map(pod).collect(),
                ..ObservedState::default()
            };
            assert_eq!(
                ready_without_agent(&reference, &observed),
                expected,
                "{with_agent:?}"
            );
        }
    }
}
