//! Step 5: computes the status of a resource. `status_writer` writes it.
//!
//! Each problem is a [`Finding`]. Its kind determines the condition and the severity. `Ready` summarizes all
//! conditions. `Reconciling` and `Stalled` follow kstatus, which Flux and other tools understand. They exist only while
//! they are True.

mod agents;
mod changes;
mod former_conditions;
mod lost_pods;
mod native_schedules;
mod outdated_leader;
mod redis_edit;
mod redlock_move;
mod role_moves;
mod schedules;
mod stuck_rollout;
mod switchovers;
mod workloads;
mod write_interval;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use cabloy_crds::{
    CabloyClusterStatus,
    agent_config::RedisClient,
    diagnosis::{Finding, diagnose},
    names::REDLOCK_ROLE,
    object_names::role_config_map,
    problem::{ConditionType, ProblemKind, Severity, Trait},
    resource::RoleStatus,
    schedule_state::Health,
    task_id::{TaskId, is_native},
};
use cabloy_plan::{ClusterRef, ObservedState, ValidatedCluster, ValidationError};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};

pub use self::write_interval::{TICK_STATUS_INTERVAL, write_interval};
use crate::controller::apply::Applied;

/// Maximum length of a condition's message. The API server accepts 32 KiB, but people do not read that much.
const MAX_MESSAGE: usize = 1_000;

/// Maximum number of problems of one kind in the status. The states of the schedules show the others.
const MAX_PER_KIND: usize = 5;

/// Result of a reconciliation.
#[derive(Clone, Debug)]
pub enum Outcome<'a> {
    /// The resource is valid and was applied.
    Applied(&'a ValidatedCluster, &'a Applied),
    /// The resource is invalid. Nothing was written.
    Refused(&'a [ValidationError]),
}

/// Reason why a resource is not reconciled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hold {
    /// An annotation pauses the reconciliation.
    Paused,
    /// The resource does not match the schema.
    Malformed,
    /// The last attempt failed. The operator retries.
    Failed,
}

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
struct Draft {
    type_: &'static str,
    status: &'static str,
    reason: String,
    message: String,
    /// Most severe finding of the condition. `None` if there is no finding, or if the condition summarizes others.
    kind: Option<ProblemKind>,
    /// Whether a finding of that kind quotes the fault of a pod.
    has_pod_fault: bool,
}

fn draft(
    type_: &'static str,
    status: &'static str,
    reason: &str,
    message: impl Into<String>,
) -> Draft {
    Draft {
        type_,
        status,
        reason: reason.to_owned(),
        message: shortened(message.into()),
        kind: None,
        has_pod_fault: false,
    }
}

fn shortened(mut message: String) -> String {
    if let Some((end, _)) = message.char_indices().nth(MAX_MESSAGE) {
        message.truncate(end);
        message.push('…');
    }
    message
}

/// Returns the diagnosis, as far as the status stores it.
fn stored_problems(
    findings: Vec<Finding>,
    status: &CabloyClusterStatus,
    observed: &ObservedState,
) -> Vec<Finding> {
    let suspended = Some(Health::Suspended.as_str());
    let schedules = status.schedules.iter();
    let wanted = schedules.filter(|schedule| schedule.state.as_deref() != suspended);
    let mut names: Vec<_> = wanted
        .filter(|schedule| !is_native(&schedule.name))
        .map(|schedule| TaskId::parse(&schedule.name).whole())
        .collect();
    names.dedup();
    let agents: Vec<_> = agents::answers(observed).map(|(_, agent)| agent).collect();

    let mut counts = BTreeMap::new();
    let mut stored = Vec::new();
    for finding in diagnose(findings, &agents, names.len()) {
        let count = counts.entry(finding.kind()).or_insert(0);
        *count += 1;
        if *count <= MAX_PER_KIND {
            stored.push(Finding {
                message: shortened(finding.message),
                ..finding
            });
        }
    }
    stored
}

/// Ends the message of each failed run with the command that prints its log. `kubectl` shows only these messages.
fn add_log_commands(findings: &mut [Finding], identity: &ClusterRef) {
    let ClusterRef {
        namespace, name, ..
    } = identity;
    for finding in findings {
        if let Some(arguments) = finding.log_arguments() {
            finding.message = format!(
                "{}; its log: cabloy {arguments} --namespace {namespace} --app {name}",
                finding.message
            );
        }
    }
}

/// Computes the status of a resource, and returns the changed conditions and all open problems.
#[must_use]
pub fn compute(
    identity: &ClusterRef,
    observed: &ObservedState,
    outcome: &Outcome<'_>,
    before: Option<&CabloyClusterStatus>,
    now: Timestamp,
) -> (CabloyClusterStatus, Vec<ConditionChange>, Vec<ProblemKind>) {
    let mut status = before.cloned().unwrap_or_default();
    let types = expected_conditions(outcome, &status);
    let mut findings = Vec::new();
    match outcome {
        // The last valid configuration stays applied, so its status stays too.
        Outcome::Refused(errors) => {
            findings.extend(
                errors
                    .iter()
                    .map(|error| Finding::new(error.kind(), error.to_string())),
            );
        }
        Outcome::Applied(validated, applied) => {
            findings.extend(record_applied(
                &mut status,
                validated,
                applied,
                observed,
                now,
            ));
        }
    }

    if types.contains(&ConditionType::AgentsHealthy) {
        let needs_leader = types.contains(&ConditionType::LeaderElected);
        findings.extend(lost_pods::findings(observed));
        findings.extend(agents::findings(observed, needs_leader));
    }
    if let Outcome::Applied(validated, _) = outcome {
        findings.extend(outdated_leader::outdated_leader(observed, validated));
        findings.extend(agents::changed_images(observed, validated));
        agents::add_secret_advice(&mut findings, validated);
    }
    if let Outcome::Applied(_, applied) = outcome
        && let Some(error) = &applied.signing_secret_error
        && findings
            .iter()
            .any(|finding| finding.kind() == ProblemKind::MissingSigningKey)
    {
        let message = format!("the operator cannot create the Secret of the signing key: {error}");
        findings.push(Finding::new(ProblemKind::MissingSigningKey, message));
    }

    agents::add_leader_and_startups(observed, &mut status);
    let wanted = match outcome {
        Outcome::Applied(validated, _) => Some(&validated.schedules[..]),
        Outcome::Refused(_) => observed.agent_file.as_ref().map(|file| &file.schedules[..]),
    };
    findings.extend(schedules::update(
        &mut status,
        wanted,
        identity,
        observed,
        now,
    ));
    status.changes = changes::update(before, &status.roles, observed, now);
    // The pod serves and may have recovered. So it fails no condition for which a pipeline waits.
    let recent_fault = workloads::recent_fault(&findings, observed);
    let shown = findings.iter().chain(&recent_fault).cloned().collect();
    status.problems = stored_problems(shown, &status, observed);
    add_log_commands(&mut findings, identity);
    let only_grows = match outcome {
        Outcome::Applied(_, applied) => workloads::only_grow(applied, identity, before, now),
        Outcome::Refused(_) => false,
    };
    let mut drafts = summarize(&findings, only_grows);
    if let Some(finding) = recent_fault
        && let [ready] = &mut drafts[..]
    {
        ready.message = shortened(finding.message);
    }
    let has_finding = |type_| {
        findings
            .iter()
            .any(|finding| finding.kind().condition() == type_)
    };
    drafts.extend(
        ConditionType::ALL
            .iter()
            .filter(|type_| types.contains(type_) || has_finding(**type_))
            .map(|type_| condition(*type_, &findings, observed)),
    );
    if let Outcome::Applied(validated, applied) = outcome {
        role_moves::add_evidence(&mut drafts, validated, &applied.moves);
    }
    if observed.has_former_names {
        drafts.extend(former_conditions::conditions(
            outcome, &types, &status, &findings, observed,
        ));
        drafts.extend(former_conditions::summaries(&drafts));
    }

    let changes = drafts
        .iter()
        .filter_map(|draft| change(draft, before))
        .collect();
    replace_conditions(&mut status, drafts, before, identity, now);
    let problems = findings.iter().map(Finding::kind).collect();
    (status, changes, problems)
}

/// Updates roles, workloads, moves and requests in `status`, and returns their findings.
fn record_applied(
    status: &mut CabloyClusterStatus,
    validated: &ValidatedCluster,
    applied: &Applied,
    observed: &ObservedState,
    now: Timestamp,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    for error in &validated.requests.refusals {
        findings.push(Finding::new(ProblemKind::BadTrigger, error.to_string()));
    }
    for warning in &validated.warnings {
        findings.push(Finding::new(ProblemKind::AcceptedWithWarnings, warning));
    }
    findings.extend(redis_edit::test_finding(validated, now));
    findings.extend(workloads::findings(applied, observed));

    if validated.agent.is_none() {
        // Without agents there are no schedules, startup tasks or leader.
        *status = CabloyClusterStatus::default();
    }
    status.conditions.clear();

    let running_move = redlock_move::redlock_move(observed)
        .or_else(|| redlock_move::just_started(validated, observed));
    findings.extend(running_move.as_ref().map(role_moves::redlock_finding));
    status.redlock_move =
        running_move.or_else(|| redlock_move::held(&validated.redis_edit, observed));

    let open = &applied.moves.open;
    let (moves, move_findings) = role_moves::role_moves(validated, open, observed);
    status.moves = moves;
    status.redis_edit = cabloy_plan::edit_step(validated, &applied.moves, observed);
    let state = &applied.moves.switchovers.state;
    findings.extend(switchovers::update(status, validated, state, observed));
    findings.extend(move_findings);

    status.accepted_requests = validated.requests.accepted.iter().cloned().collect();
    status.roles = roles(validated);
    status.workloads = workloads::statuses(applied);
    findings
}

/// Returns whether agents run, but the first answers are missing: all of them, or that of the leader that others name.
#[must_use]
pub fn awaits_agents(observed: &ObservedState) -> bool {
    let has_agents = agents::expected(observed).next().is_some();
    let is_early = observed.reports.is_empty() || agents::awaits_leader(observed);
    has_agents && is_early && observed.leader.is_none()
}

/// Returns the types of the conditions that a resource has.
fn expected_conditions(outcome: &Outcome<'_>, before: &CabloyClusterStatus) -> Vec<ConditionType> {
    let has = |type_: ConditionType| match outcome {
        Outcome::Refused(_) => {
            let mut conditions = before.conditions.iter();
            let had_condition = conditions.any(|old| old.type_ == type_.as_str());
            type_ == ConditionType::Accepted || (type_.is_reported_by_agents() && had_condition)
        }
        Outcome::Applied(validated, _) => {
            let has_agents = validated.agent.is_some();
            match type_ {
                ConditionType::Accepted
                | ConditionType::WorkloadsApplied
                | ConditionType::RolledOut => true,
                ConditionType::DataMoved
                | ConditionType::AgentsHealthy
                | ConditionType::SchedulesHealthy => has_agents,
                ConditionType::RedisHealthy | ConditionType::LeaderElected => {
                    has_agents && (validated.needs_leader || validated.role(REDLOCK_ROLE).is_some())
                }
                ConditionType::StartupsDone => has_agents && !validated.startups.is_empty(),
            }
        }
    };
    ConditionType::ALL
        .iter()
        .copied()
        .filter(|type_| has(*type_))
        .collect()
}

fn condition(type_: ConditionType, findings: &[Finding], observed: &ObservedState) -> Draft {
    let matching = || {
        findings
            .iter()
            .filter(|finding| finding.kind().condition() == type_)
    };
    let worst = matching().min_by_key(|finding| Reverse(finding.kind().severity()));
    // A hint is no evidence that all else is well.
    if worst.is_none_or(|worst| worst.kind().severity() == Severity::Hint)
        && let Some((reason, message)) = lack_of_evidence(type_, findings, observed)
    {
        return draft(type_.as_str(), "Unknown", reason, message);
    }

    if let Some(worst) = worst {
        let status = match worst.kind() {
            ProblemKind::NotReported => "Unknown",
            kind if kind.severity() == Severity::Hint => "True",
            _ => "False",
        };
        let others = matching().filter(|finding| *finding != worst);
        let messages: Vec<_> = [worst]
            .into_iter()
            .chain(others)
            .map(|finding| finding.message.as_str())
            .collect();
        let draft = draft(
            type_.as_str(),
            status,
            worst.kind().as_str(),
            messages.join("; "),
        );
        return Draft {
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
    draft(type_.as_str(), "True", reason, message)
}

/// Returns reason and message if nothing shows that a condition without a problem is True.
fn lack_of_evidence(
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
fn summarize(findings: &[Finding], only_grows: bool) -> Vec<Draft> {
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
            "True",
            "Ready",
            "all pods are ready, and no problem is known",
        )];
    };
    let mut messages = vec![worst.message.as_str()];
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
    let message = &messages.join("; ");
    match severity(worst.kind()) {
        // `kubectl get` shows this message, so people see the warning.
        Severity::Hint | Severity::Warning => vec![draft("Ready", "True", "Ready", message)],
        Severity::Transient => {
            vec![
                draft("Ready", "False", reason, message),
                draft("Reconciling", "True", reason, message),
            ]
        }
        Severity::Error => vec![
            draft("Ready", "False", reason, message),
            draft("Stalled", "True", reason, message),
        ],
    }
}

/// Replaces the conditions of the same types. A condition with unchanged status keeps its transition time.
fn replace_conditions(
    status: &mut CabloyClusterStatus,
    drafts: Vec<Draft>,
    before: Option<&CabloyClusterStatus>,
    identity: &ClusterRef,
    now: Timestamp,
) {
    let now = whole_seconds(now);
    let dated = drafts.into_iter().map(|draft| {
        let mut old = before.into_iter().flat_map(|before| &before.conditions);
        let old = old.find(|old| old.type_ == draft.type_ && old.status == draft.status);
        Condition {
            type_: draft.type_.to_owned(),
            status: draft.status.to_owned(),
            reason: draft.reason,
            message: draft.message,
            observed_generation: Some(identity.generation),
            last_transition_time: old
                .map_or_else(|| now.clone(), |old| old.last_transition_time.clone()),
        }
    });
    let mut conditions: Vec<_> = dated.collect();
    let is_summary = |type_: &str| matches!(type_, "Ready" | "Reconciling" | "Stalled");
    let kept = std::mem::take(&mut status.conditions).into_iter();
    let kept = kept.filter(|old| {
        !is_summary(&old.type_) && !conditions.iter().any(|new| new.type_ == old.type_)
    });
    let kept: Vec<_> = kept.collect();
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
fn change(draft: &Draft, before: Option<&CabloyClusterStatus>) -> Option<ConditionChange> {
    let old = before
        .into_iter()
        .flat_map(|before| &before.conditions)
        .find(|old| old.type_ == draft.type_);
    let is_same = old.is_some_and(|old| old.status == draft.status && old.reason == draft.reason);
    // A rollout keeps its reason when one of its pods turns out to be broken.
    let had_fault = before.is_some_and(|before| has_pod_fault(&before.problems, &draft.reason));
    let has_new_fault = draft.has_pod_fault && !had_fault;
    if is_same && !has_new_fault {
        return None;
    }
    let severity = match draft.kind {
        // `events` reports each schedule and task separately, and `build` the start of each move.
        Some(
            ProblemKind::MovingData
            | ProblemKind::TickFailed
            | ProblemKind::TickUnknown
            | ProblemKind::TicksMissed
            | ProblemKind::NotReported
            | ProblemKind::SchedulePaused
            | ProblemKind::StartupFailed,
        ) => return None,
        // Nothing has stopped in a new resource. The Event of `Ready` has this message too.
        Some(ProblemKind::NoPod) if before.is_none() => return None,
        Some(_) if draft.has_pod_fault => Severity::Warning,
        Some(kind) => kind.severity(),
        // `Ready` reports once that there is no problem.
        None if draft.type_ == "Ready" && draft.status == "True" => Severity::Hint,
        None => return None,
    };
    // `Ready` repeats the message of a warning, which has an Event of its own.
    let message = match draft.kind {
        Some(_) => draft.message.clone(),
        None => "all pods are ready".to_owned(),
    };
    Some(ConditionChange {
        type_: draft.type_,
        reason: draft.reason.clone(),
        message,
        is_warning: matches!(severity, Severity::Warning | Severity::Error),
    })
}

/// Returns the status with the current state of its schedules. They run, or fail, also while the resource is not
/// reconciled. `observed` needs only pods and the answers of agents.
#[must_use]
pub fn with_current_schedules(
    identity: &ClusterRef,
    observed: &ObservedState,
    before: &CabloyClusterStatus,
    now: Timestamp,
) -> CabloyClusterStatus {
    let mut status = before.clone();
    if status.schedules.is_empty() || awaits_agents(observed) {
        return status;
    }
    let mut findings = schedules::update(&mut status, None, identity, observed, now);
    let needs_leader = true;
    findings.extend(agents::findings(observed, needs_leader));
    let is_current =
        |finding: &Finding| finding.kind().condition() == ConditionType::SchedulesHealthy;
    let mut problems = before.problems.clone();
    problems.retain(|finding| !is_current(finding));
    problems.extend(
        findings
            .iter()
            .filter(|finding| is_current(finding))
            .cloned(),
    );
    status.problems = stored_problems(problems, &status, observed);
    add_log_commands(&mut findings, identity);
    let current = condition(ConditionType::SchedulesHealthy, &findings, observed);
    let mut conditions = status.conditions.iter_mut();
    if let Some(old) = conditions.find(|old| old.type_ == current.type_) {
        if old.status != current.status {
            old.last_transition_time = whole_seconds(now);
        }
        current.status.clone_into(&mut old.status);
        old.reason = current.reason;
        old.message = current.message;
    }
    status
}

/// Converts a time. Kubernetes stores times in whole seconds.
fn whole_seconds(time: Timestamp) -> Time {
    Time(Timestamp::from_second(time.as_second()).unwrap_or(time))
}

/// Computes the status of a resource that is not reconciled. Its other conditions stay.
#[must_use]
pub fn not_reconciled(
    identity: &ClusterRef,
    hold: Hold,
    reason: &str,
    message: &str,
    before: Option<&CabloyClusterStatus>,
    now: Timestamp,
) -> (CabloyClusterStatus, Vec<ConditionChange>) {
    let mut status = before.cloned().unwrap_or_default();
    let is_true = |type_: &str| {
        status
            .conditions
            .iter()
            .any(|old| old.type_ == type_ && old.status == "True")
    };
    let is_edited = status.observed_generation != Some(identity.generation);
    let (ready, summary) = match hold {
        // A pause does not change `Ready`, but an edit that is not applied does.
        Hold::Paused if !is_edited && is_true("Ready") => ("True", None),
        Hold::Paused | Hold::Malformed => ("False", Some("Stalled")),
        Hold::Failed => ("False", Some("Reconciling")),
    };
    let mut drafts = vec![draft("Ready", ready, reason, message)];
    drafts.extend(summary.map(|type_| draft(type_, "True", reason, message)));
    if hold == Hold::Malformed {
        drafts.push(draft(
            ConditionType::Accepted.as_str(),
            "False",
            reason,
            message,
        ));
    }
    if crate::former::has_conditions(&status) {
        drafts.extend(former_conditions::summaries(&drafts));
    }
    let old = status.conditions.iter().find(|old| old.type_ == "Ready");
    let change = old
        .is_none_or(|old| old.reason != reason)
        .then(|| ConditionChange {
            type_: "Ready",
            reason: reason.to_owned(),
            message: message.to_owned(),
            is_warning: matches!(hold, Hold::Malformed | Hold::Failed),
        });
    replace_conditions(&mut status, drafts, before, identity, now);
    (status, change.into_iter().collect())
}

fn roles(validated: &ValidatedCluster) -> Vec<RoleStatus> {
    let status = |role: &cabloy_plan::ResolvedRole| RoleStatus {
        name: role.name.clone(),
        config_map: role_config_map(&validated.identity.name, &role.name),
        endpoints: role.clients().iter().map(RedisClient::server).collect(),
    };
    validated.roles.iter().map(status).collect()
}

#[cfg(test)]
mod tests;
