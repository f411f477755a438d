//! Turns findings into conditions, and finds the conditions that have changed.
//!
//! The kind of a finding determines its condition and its severity. `Ready` summarizes all conditions. `Reconciling` and
//! `Stalled` follow kstatus, which Flux and other tools understand. They exist only while they are True.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use cabloy_crds::resource::status::CabloyClusterStatus;
use cabloy_diagnosis::finding::Finding;
use cabloy_model::condition::{ConditionStatus, ConditionType};
use cabloy_model::message::Message;
use cabloy_model::problem::{ProblemKind, Severity, Trait};
use cabloy_model::remedy::Place;
use cabloy_plan::{ClusterRef, ObservedState};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};

use super::agents;

/// Maximum length of a condition's message, in bytes. Its Event must hold it whole, or a command would be cut.
const MAX_MESSAGE: usize = 1_000;

/// Maximum number of findings in one message. It has no room for more.
const MAX_JOINED: usize = 40;

/// Changed condition, to be reported in an Event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConditionChange {
    pub type_: &'static str,
    pub reason: String,
    pub message: String,
    /// Whether the Event is a warning.
    pub is_warning: bool,
}

/// Condition without its timestamps.
#[derive(Clone, Debug)]
pub(super) struct Draft {
    pub type_: &'static str,
    pub status: ConditionStatus,
    pub reason: String,
    pub message: String,
    /// The message without text of the app, for its Event. Empty if there is no finding.
    note: String,
    /// Most severe finding of the condition. `None` if there is no finding, or if the condition summarizes others.
    kind: Option<ProblemKind>,
    /// Whether a finding of that kind quotes the fault of a pod.
    has_pod_fault: bool,
}

pub(super) fn draft(
    type_: &'static str,
    status: ConditionStatus,
    reason: &str,
    message: impl Into<Message>,
) -> Draft {
    Draft {
        type_,
        status,
        reason: reason.to_owned(),
        message: message.into().shortened(MAX_MESSAGE).to_string(),
        note: String::new(),
        kind: None,
        has_pod_fault: false,
    }
}

/// Returns a message as the status has it: short, and with the commands for a reader of the resource.
pub(super) fn written(message: &Message, place: &Place) -> Message {
    message.written_within(MAX_MESSAGE, place)
}

fn joined<'a>(messages: impl IntoIterator<Item = &'a Message>, place: &Place) -> String {
    let first = messages.into_iter().take(MAX_JOINED);
    written(&Message::join(first, "; "), place).to_string()
}

pub(super) fn condition(
    type_: ConditionType,
    findings: &[Finding],
    observed: &ObservedState,
    place: &Place,
) -> Draft {
    let matching = || {
        findings
            .iter()
            .filter(|finding| finding.kind().condition() == type_)
    };
    let worst = matching().min_by_key(|finding| Reverse(finding.kind().severity()));
    // A condition with no finding, or only hints, is True only if something shows that all is well. Otherwise it is
    // Unknown, as before any agent has answered.
    if worst.is_none_or(|worst| worst.kind().severity() == Severity::Hint)
        && let Some((reason, message)) = lack_of_evidence(type_, findings, observed)
    {
        return draft(type_.as_str(), ConditionStatus::Unknown, reason, message);
    }

    if let Some(worst) = worst {
        let status = match worst.kind() {
            ProblemKind::NotReported => ConditionStatus::Unknown,
            kind if kind.severity() == Severity::Hint => ConditionStatus::True,
            _ => ConditionStatus::False,
        };
        let others = matching().filter(|finding| *finding != worst);
        let messages = [worst]
            .into_iter()
            .chain(others)
            .map(|finding| &finding.message);
        let redacted = messages.clone().map(Message::for_event);
        let note = joined(&redacted.take(MAX_JOINED).collect::<Vec<_>>(), place);
        let draft = draft(
            type_.as_str(),
            status,
            worst.kind().as_str(),
            joined(messages, place),
        );
        return Draft {
            note,
            kind: Some(worst.kind()),
            has_pod_fault: has_pod_fault(findings, &worst.reason),
            ..draft
        };
    }

    let leader = observed.leader.as_ref().map_or("", |leader| &leader.pod);
    let (reason, message) = match type_ {
        ConditionType::Accepted => ("Accepted", "the resource is valid".to_owned()),
        ConditionType::WorkloadsApplied => (
            "Applied",
            "all workloads have their configuration".to_owned(),
        ),
        ConditionType::RolledOut => (
            "RolledOut",
            "all pods run the newest revision and are ready".to_owned(),
        ),
        ConditionType::DataMoved => ("Moved", "no role has data to move".to_owned()),
        ConditionType::StartupsDone => ("Done", "all startup tasks are done".to_owned()),
        ConditionType::RedisHealthy => (
            "Healthy",
            "the masters of role redlock can be used".to_owned(),
        ),
        ConditionType::LeaderElected => ("Elected", format!("pod {leader} leads")),
        ConditionType::AgentsHealthy => (
            "Healthy",
            "the agents and the apps beside them are healthy".to_owned(),
        ),
        ConditionType::SchedulesHealthy => ("Healthy", "no schedule needs attention".to_owned()),
    };
    draft(type_.as_str(), ConditionStatus::True, reason, message)
}

/// Returns reason and message if nothing shows that a condition without a problem is True.
pub(super) fn lack_of_evidence(
    type_: ConditionType,
    findings: &[Finding],
    observed: &ObservedState,
) -> Option<(&'static str, &'static str)> {
    if type_.is_reported_by_agents() && !agents::have_answered(observed) {
        return Some(("NoAgents", "no agent has answered yet"));
    }
    let not_reported = ProblemKind::NotReported.as_str();
    let has_no_leader = findings
        .iter()
        .any(|finding| finding.kind() == ProblemKind::NoLeader);
    let is_skipped = |finding: &Finding| {
        finding.kind().condition() == ConditionType::WorkloadsApplied
            && finding.kind().severity() == Severity::Error
    };
    match type_ {
        ConditionType::RolledOut if findings.iter().any(is_skipped) => Some((
            not_reported,
            "a workload does not have its configuration: see WorkloadsApplied",
        )),
        ConditionType::RolledOut if observed.has_unknown_rollout => Some((
            not_reported,
            "an Argo Rollout runs the pods: give the operator the right to list \
             rollouts.argoproj.io",
        )),
        ConditionType::SchedulesHealthy if has_no_leader => Some((
            ProblemKind::NoLeader.as_str(),
            "no schedule of the resource runs while no pod leads",
        )),
        ConditionType::RedisHealthy if !agents::know_masters(observed) => {
            Some((not_reported, "no agent has tried the masters yet"))
        }
        ConditionType::StartupsDone if !agents::know_startups(observed) => {
            Some((not_reported, "no agent reports on the startup tasks yet"))
        }
        _ => None,
    }
}

/// Creates the summary: `Ready`, and `Reconciling` or `Stalled` if necessary.
///
/// With `only_grows`, the resource was only scaled up. Then pods that are still starting do not make it unready.
pub(super) fn summarize(findings: &[Finding], only_grows: bool, place: &Place) -> Vec<Draft> {
    let severity = |kind: ProblemKind| match kind {
        ProblemKind::RollingOut | ProblemKind::StartupPending | ProblemKind::StartupRunning
            if only_grows =>
        {
            Severity::Hint
        }
        _ => kind.severity(),
    };
    let Some(worst) = findings
        .iter()
        // Most apps have `envFrom`, and users cannot turn this hint off. So it stays out of `Ready`.
        .filter(|finding| finding.kind() != ProblemKind::AppliedOverEnvFrom)
        .min_by_key(|finding| Reverse(severity(finding.kind())))
    else {
        return vec![draft(
            "Ready",
            ConditionStatus::True,
            "Ready",
            "all pods are ready, and no problem is known",
        )];
    };
    let mut messages = vec![&worst.message];
    if worst.kind().has(Trait::LikelyEffect) {
        let mut seen = BTreeSet::new();
        let causes = findings.iter().filter(|finding| {
            finding.kind().has(Trait::LikelyCause) && seen.insert(finding.kind())
        });
        for cause in causes {
            // `kubectl get` shows only the start of the message.
            if cause.kind().has(Trait::Blocks) && !worst.kind().has(Trait::Blocks) {
                messages.insert(0, &cause.message);
            } else {
                messages.push(&cause.message);
            }
        }
    }
    let reason = worst.kind().as_str();
    let message = &joined(messages, place);
    match severity(worst.kind()) {
        // `kubectl get` shows this message, so people see the warning.
        Severity::Hint | Severity::Warning => {
            vec![draft("Ready", ConditionStatus::True, "Ready", message)]
        }
        Severity::Transient => {
            vec![
                draft("Ready", ConditionStatus::False, reason, message),
                draft("Reconciling", ConditionStatus::True, reason, message),
            ]
        }
        Severity::Error => vec![
            draft("Ready", ConditionStatus::False, reason, message),
            draft("Stalled", ConditionStatus::True, reason, message),
        ],
    }
}

/// Replaces the conditions of the same types. A condition with unchanged status keeps its transition time.
pub(super) fn replace_conditions(
    status: &mut CabloyClusterStatus,
    drafts: Vec<Draft>,
    before: Option<&CabloyClusterStatus>,
    identity: &ClusterRef,
    now: Timestamp,
) {
    let now = whole_seconds(now);
    let mut conditions: Vec<_> = drafts
        .into_iter()
        .map(|draft| {
            let old = before
                .into_iter()
                .flat_map(|before| &before.conditions)
                .find(|old| old.type_ == draft.type_ && old.status == draft.status);
            Condition {
                type_: draft.type_.to_owned(),
                status: draft.status.as_str().to_owned(),
                reason: draft.reason,
                message: draft.message,
                observed_generation: Some(identity.generation),
                last_transition_time: old
                    .map_or_else(|| now.clone(), |old| old.last_transition_time.clone()),
            }
        })
        .collect();
    // Drop the conditions whose type this version does not know. It never updates them, so they would keep their last
    // status forever.
    let is_known = |type_: &str| {
        ConditionType::ALL
            .iter()
            .any(|known| known.as_str() == type_)
    };
    let kept: Vec<_> = std::mem::take(&mut status.conditions)
        .into_iter()
        .filter(|old| is_known(&old.type_) && !conditions.iter().any(|new| new.type_ == old.type_))
        .collect();
    conditions.extend(kept);
    status.conditions = conditions;
    status.observed_generation = Some(identity.generation);
}

fn has_pod_fault(findings: &[Finding], reason: &str) -> bool {
    findings
        .iter()
        .any(|finding| finding.reason == reason && finding.pod.is_some())
}

/// Returns the condition as an Event reports it, if it has a new status, reason or pod fault.
pub(super) fn change(
    draft: &Draft,
    before: Option<&CabloyClusterStatus>,
) -> Option<ConditionChange> {
    let old = before
        .into_iter()
        .flat_map(|before| &before.conditions)
        .find(|old| old.type_ == draft.type_);
    let is_same = old.is_some_and(|old| old.status == draft.status && old.reason == draft.reason);
    // If a pod turns out to be broken during a rollout, the condition keeps its reason. The new fault needs an Event
    // anyway.
    let had_fault = before.is_some_and(|before| has_pod_fault(&before.problems, &draft.reason));
    let has_new_fault = draft.has_pod_fault && !had_fault;
    if is_same && !has_new_fault {
        return None;
    }
    let severity = match draft.kind {
        // These have Events of their own: `events` reports each schedule and task, and the notices of the moves report
        // each start.
        Some(
            ProblemKind::MovingData
            | ProblemKind::TickFailed
            | ProblemKind::TickUnknown
            | ProblemKind::TicksMissed
            | ProblemKind::NotReported
            | ProblemKind::SchedulePaused
            | ProblemKind::StartupFailed,
        ) => return None,
        // A new resource has no pod yet, which is no reason for a warning. The Event of `Ready` has this message too.
        Some(ProblemKind::NoPod) if before.is_none() => return None,
        Some(_) if draft.has_pod_fault => Severity::Warning,
        Some(kind) => kind.severity(),
        // `Ready` reports once that there is no problem.
        None if draft.type_ == "Ready" && draft.status == ConditionStatus::True => Severity::Hint,
        None => return None,
    };
    // The message of a True `Ready` may repeat a warning, which has an Event of its own. So use a fixed text for
    // `Ready`.
    let message = match draft.kind {
        Some(_) => draft.note.clone(),
        None => "all pods are ready".to_owned(),
    };
    Some(ConditionChange {
        type_: draft.type_,
        reason: draft.reason.clone(),
        message,
        is_warning: matches!(severity, Severity::Warning | Severity::Error),
    })
}

/// Converts a time. Kubernetes stores times in whole seconds.
pub(super) fn whole_seconds(time: Timestamp) -> Time {
    Time(Timestamp::from_second(time.as_second()).unwrap_or(time))
}
