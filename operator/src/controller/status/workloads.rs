//! Reports whether workloads have their configuration, and how far their rollouts are.

use cabloy_crds::{names::AGENT_CONTAINER, problem::ProblemKind, resource::WorkloadStatus};
use cabloy_plan::{LiveWorkload, WorkloadNotice, WorkloadRef};

use super::{Finding, finding};
use crate::controller::apply::{Applied, WorkloadOutcome};

/// Returns the problems of all workloads.
pub(super) fn findings(applied: &Applied) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (reference, outcome) in &applied.workloads {
        match outcome {
            WorkloadOutcome::NotApplied(blocked) => {
                findings.push(finding(blocked.kind(), format!("{reference}: {blocked}")));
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
                    findings.extend(rollout(reference, live));
                }
            }
        }
    }
    findings
}

fn from_notice(reference: &WorkloadRef, notice: &WorkloadNotice) -> Option<Finding> {
    let (kind, message) = match notice {
        WorkloadNotice::RolloutPending => (
            ProblemKind::RolloutPending,
            format!(
                "{reference} runs on an older Redis configuration or older passwords, because rollout.onRedisChange is \
                 Manual: set it to Restart to restart the pods"
            ),
        ),
        WorkloadNotice::EnvFrom => (
            ProblemKind::AppliedOverEnvFrom,
            format!(
                "{reference}: envFrom may set NODE_OPTIONS too, and is overridden: move its flags to \
                 workloads[].nodeOptions"
            ),
        ),
        WorkloadNotice::PauseShortened { asked, grace } => (
            ProblemKind::GracePeriodTooShort,
            format!(
                "{reference}: its pods have {grace} s to shut down, so the pause before SIGTERM is {} s instead of {asked} s: \
                 write terminationGracePeriodSeconds: {} or more in its manifest, or a shorter app.drain.pause here",
                grace / 2,
                2 * asked
            ),
        ),
        WorkloadNotice::UpdateAvailable { present, available } => (
            ProblemKind::UpdateAvailable,
            format!(
                "{reference} has {present}, and {available} is available: your next rollout brings it, unless agent.update is Manual"
            ),
        ),
        WorkloadNotice::SecretsChanged | WorkloadNotice::ImageNodeOptions => return None,
    };
    Some(finding(kind, message))
}

fn rollout(reference: &WorkloadRef, live: &LiveWorkload) -> Option<Finding> {
    let wanted = live.replicas(reference.kind);
    let progress = live.progress(reference.kind);
    if live.is_rolled_out(reference.kind) {
        return None;
    }
    if let Some(failure) = live.rollout_failure().filter(|_| live.is_observed()) {
        return Some(finding(
            ProblemKind::RolloutFailed,
            format!("{reference}: {failure}{}", resources_hint(failure)),
        ));
    }
    let message = format!(
        "{reference}: {} of {wanted} pods run the newest revision, {} are ready",
        progress.updated.min(wanted),
        progress.available
    );
    Some(finding(ProblemKind::RollingOut, message))
}

/// Returns a hint if a quota or a `LimitRange` rejects pods because of the agent's container.
fn resources_hint(failure: &str) -> &'static str {
    let is_unspecified = failure.contains("must specify") && failure.contains(AGENT_CONTAINER);
    if is_unspecified || failure.contains(" per Container is ") {
        "; write what the namespace asks for in agent.resources"
    } else {
        ""
    }
}

/// Returns one entry for each workload.
pub(super) fn statuses(applied: &Applied) -> Vec<WorkloadStatus> {
    applied
        .workloads
        .iter()
        .map(|(reference, outcome)| status(reference, outcome))
        .collect()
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
