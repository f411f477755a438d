//! Step 6: computes the status of a resource. `status_writer` writes it.
//!
//! Each problem is a [`Finding`]. The other modules collect them, and `conditions` turns them into conditions.

mod agents;
mod changes;
mod conditions;
mod long_runs;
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

use std::collections::BTreeMap;

use cabloy_crds::resource::status::{CabloyClusterStatus, RoleStatus};
use cabloy_diagnosis::{
    finding::{Finding, diagnose},
    schedule_state::Health,
};
use cabloy_model::{
    condition::{ConditionStatus, ConditionType},
    files::agent_config::Schedule,
    message::Message,
    names::REDLOCK_ROLE,
    object_names::role_config_map,
    problem::ProblemKind,
    redis_client::RedisClient,
    remedy::Place,
    task_id::{TaskId, is_native},
};
use cabloy_plan::{ClusterRef, ObservedState, ValidatedCluster, ValidationError};
use jiff::Timestamp;

pub use self::conditions::ConditionChange;
use self::conditions::{
    Draft, change, condition, draft, replace_conditions, summarize, whole_seconds, written,
};
pub use self::write_interval::{TICK_STATUS_INTERVAL, write_interval};
use crate::controller::apply::Applied;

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
pub enum NotReconciled {
    /// An annotation pauses the reconciliation.
    Paused,
    /// The resource does not match the schema.
    Malformed,
    /// The last attempt failed. The operator retries.
    Failed,
}

/// Returns the diagnosis, as far as the status stores it.
fn stored_problems(
    findings: Vec<Finding>,
    status: &CabloyClusterStatus,
    observed: &ObservedState,
    place: &Place,
) -> Vec<Finding> {
    let suspended = Some(Health::Suspended.as_str());
    let mut names: Vec<_> = status
        .schedules
        .iter()
        .filter(|schedule| schedule.state.as_deref() != suspended)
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
            let message = written(&finding.message, place);
            stored.push(Finding { message, ..finding }.written_for(place));
        }
    }
    stored
}

/// Gives the message of each failed run the command that prints its log. `kubectl` shows only these messages.
fn add_log_commands(findings: &mut [Finding]) {
    for finding in findings {
        if let Some(log) = finding.run_log() {
            finding.message = Message::default()
                .suggesting("its log", log)
                .then(&finding.message);
        }
    }
}

/// Status of a resource, with what Events and metrics report of it.
#[derive(Clone, Debug)]
pub struct Computed {
    pub status: CabloyClusterStatus,
    pub changes: Vec<ConditionChange>,
    /// Kinds of all open problems.
    pub problems: Vec<ProblemKind>,
}

/// Computes the status of a resource.
#[must_use]
pub fn compute(
    identity: &ClusterRef,
    observed: &ObservedState,
    outcome: &Outcome<'_>,
    before: Option<&CabloyClusterStatus>,
    now: Timestamp,
) -> Computed {
    let builder = StatusBuilder {
        identity,
        observed,
        before,
        now,
        status: before.cloned().unwrap_or_default(),
        findings: Vec::new(),
    };
    match outcome {
        Outcome::Applied(validated, applied) => builder.of_applied(validated, applied),
        Outcome::Refused(errors) => builder.of_refused(errors),
    }
}

/// The status while it is computed, with the findings so far.
struct StatusBuilder<'a> {
    identity: &'a ClusterRef,
    observed: &'a ObservedState,
    before: Option<&'a CabloyClusterStatus>,
    now: Timestamp,
    status: CabloyClusterStatus,
    findings: Vec<Finding>,
}

impl StatusBuilder<'_> {
    fn of_applied(mut self, validated: &ValidatedCluster, applied: &Applied) -> Computed {
        let observed = self.observed;
        let types = conditions_of_applied(validated);
        self.findings = record_applied(&mut self.status, validated, applied, observed, self.now);
        self.add_agent_findings(&types);
        outdated_leader::add_warning(&mut self.findings, observed, Some(validated));
        self.findings
            .extend(agents::changed_images(observed, validated));
        self.findings.extend(long_runs::hints(validated, observed));
        agents::add_secret_advice(&mut self.findings, validated);
        self.explain_missing_signing_key(applied);
        self.update_tasks(Some(&validated.schedules));

        let only_grows = workloads::only_grow(applied, self.identity, self.before, self.now);
        let mut drafts = self.evaluate(&types, only_grows);
        role_moves::add_evidence(&mut drafts, validated, &applied.moves);
        self.finish(drafts)
    }

    /// The last valid configuration stays applied, so its status stays too.
    fn of_refused(mut self, errors: &[ValidationError]) -> Computed {
        let types = conditions_of_refused(&self.status);
        for error in errors {
            self.findings
                .push(Finding::new(error.kind(), error.to_string()));
        }
        workloads::update_boots(&mut self.status.workloads, self.observed);
        let listed = self.observed.workloads.keys();
        let waiting =
            listed.filter_map(|workload| workloads::waiting_deploy(workload, self.observed));
        self.findings.extend(waiting);
        self.add_agent_findings(&types);
        outdated_leader::add_warning(&mut self.findings, self.observed, None);
        let file = self.observed.agent_file.as_ref();
        self.update_tasks(file.map(|file| &file.schedules[..]));

        let only_grows = false;
        let drafts = self.evaluate(&types, only_grows);
        self.finish(drafts)
    }

    fn add_agent_findings(&mut self, types: &[ConditionType]) {
        if types.contains(&ConditionType::AgentsHealthy) {
            let needs_leader = types.contains(&ConditionType::LeaderElected);
            self.findings.extend(lost_pods::findings(self.observed));
            self.findings
                .extend(agents::findings(self.observed, needs_leader));
        }
    }

    fn explain_missing_signing_key(&mut self, applied: &Applied) {
        let kind = ProblemKind::MissingSigningKey;
        if let Some(error) = &applied.signing_secret_error
            && self.findings.iter().any(|finding| finding.kind() == kind)
        {
            let message =
                format!("the operator cannot create the Secret of the signing key: {error}");
            self.findings.push(Finding::new(kind, message));
        }
    }

    /// Updates the leader, the startup tasks, these schedules, and the list of changes.
    fn update_tasks(&mut self, wanted: Option<&[Schedule]>) {
        let (status, observed) = (&mut self.status, self.observed);
        agents::add_leader_and_startups(observed, status, &self.identity.place());
        let findings = schedules::update(status, wanted, observed, self.now);
        self.findings.extend(findings);
        status.changes = changes::update(self.before, &status.roles, observed, self.now);
    }

    /// Stores the diagnosis. Returns the summary, the conditions of these types, and each other one that has a finding.
    fn evaluate(&mut self, types: &[ConditionType], only_grows: bool) -> Vec<Draft> {
        let place = &self.identity.place();
        // A pod that has crashed recently but serves now may have recovered. So show its fault, but let it fail no
        // condition that a pipeline may wait for.
        let recent_fault = workloads::recent_fault(&self.findings, self.observed);
        // An incident fails no condition either, because it is in the past and the user can do nothing to clear it.
        let incidents = self
            .observed
            .incidents()
            .map(|incident| &incident.problem)
            .map(|problem| Finding::new(problem.reason, &problem.message));
        let past: Vec<_> = recent_fault.into_iter().chain(incidents).collect();
        let shown = self.findings.iter().chain(&past).cloned().collect();
        self.status.problems = stored_problems(shown, &self.status, self.observed, place);
        add_log_commands(&mut self.findings);

        let mut drafts = summarize(&self.findings, only_grows, place);
        // Show a past fault or incident in the message of `Ready`, unless no pod runs. That message must then say why.
        let has_no_pod = |finding: &Finding| finding.kind() == ProblemKind::NoPod;
        if let Some(finding) = past.into_iter().next()
            && !self.findings.iter().any(has_no_pod)
            && let [ready] = &mut drafts[..]
        {
            ready.message = written(&finding.message, place).to_string();
        }
        for type_ in ConditionType::ALL {
            let mut kinds = self.findings.iter().map(Finding::kind);
            if types.contains(type_) || kinds.any(|kind| kind.condition() == *type_) {
                drafts.push(condition(*type_, &self.findings, self.observed, place));
            }
        }
        drafts
    }

    fn finish(mut self, drafts: Vec<Draft>) -> Computed {
        let changes = drafts
            .iter()
            .filter_map(|draft| change(draft, self.before))
            .collect();
        replace_conditions(
            &mut self.status,
            drafts,
            self.before,
            self.identity,
            self.now,
        );
        let incidents = self
            .observed
            .incidents()
            .map(|incident| incident.problem.reason);
        Computed {
            status: self.status,
            changes,
            problems: self
                .findings
                .iter()
                .map(Finding::kind)
                .chain(incidents)
                .collect(),
        }
    }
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
    for warning in validated.warnings.iter().chain(&applied.warnings) {
        findings.push(Finding::new(ProblemKind::AcceptedWithWarnings, warning));
    }
    for (_, reason) in &applied.unwritten {
        let message = format!("a role has no ConfigMap, which the app does not need: {reason}");
        findings.push(Finding::new(ProblemKind::AcceptedWithWarnings, message));
    }
    let advice = cabloy_plan::adoption_advice(validated, observed);
    findings.extend(advice.map(|advice| Finding::new(ProblemKind::OtherDatabase, advice)));
    findings.extend(redis_edit::test_finding(validated, now));
    findings.extend(workloads::findings(applied, observed));

    if validated.agent.is_none() {
        // Without agents there are no schedules, startup tasks or leader.
        *status = CabloyClusterStatus::default();
    }
    status.conditions.clear();
    if validated.agent.is_some() {
        status.agent_token = observed.agent_token(&validated.identity.uid).cloned();
    }

    let running_move = redlock_move::redlock_move(observed)
        .or_else(|| redlock_move::just_started(validated, observed));
    findings.extend(running_move.as_ref().map(role_moves::redlock_finding));
    status.redlock_move =
        running_move.or_else(|| redlock_move::held(&validated.redis_edit, observed));
    if let Some(open) = &mut status.redlock_move {
        open.message = open
            .message
            .clone()
            .written_for(&validated.identity.place());
    }

    let open = &applied.moves.open;
    let (moves, move_findings) = role_moves::role_moves(validated, open, observed);
    status.moves = moves;
    status.redis_edit = cabloy_plan::edit_step(validated, &applied.moves, observed);
    let state = &applied.moves.switchovers.state;
    findings.extend(switchovers::update(status, validated, state, observed));
    findings.extend(move_findings);

    status.accepted_requests = validated.requests.accepted.iter().cloned().collect();
    status.roles = roles(validated);
    let is_written = |role: &RoleStatus| {
        applied
            .unwritten
            .iter()
            .all(|(name, _)| *name != role.config_map)
    };
    status.roles.retain(is_written);
    status.workloads = workloads::statuses(applied, observed);
    findings
}

/// Returns whether agents run, but the operator still waits for first answers: no agent has been polled yet, or the
/// agents name a leader that has not been polled yet.
#[must_use]
pub fn awaits_agents(observed: &ObservedState) -> bool {
    let has_agents = agents::expected(observed).next().is_some();
    let is_early = observed.reports.is_empty() || agents::awaits_leader(observed);
    has_agents && is_early && observed.leader.is_none()
}

/// Returns the types of the conditions that a valid resource has.
fn conditions_of_applied(validated: &ValidatedCluster) -> Vec<ConditionType> {
    let has_agents = validated.agent.is_some();
    let has = |type_: &ConditionType| match type_ {
        ConditionType::Accepted | ConditionType::WorkloadsApplied | ConditionType::RolledOut => {
            true
        }
        ConditionType::DataMoved
        | ConditionType::AgentsHealthy
        | ConditionType::SchedulesHealthy => has_agents,
        ConditionType::RedisHealthy | ConditionType::LeaderElected => {
            has_agents && (validated.needs_leader || validated.role(REDLOCK_ROLE).is_some())
        }
        ConditionType::StartupsDone => has_agents && !validated.startups.is_empty(),
    };
    ConditionType::ALL.iter().copied().filter(has).collect()
}

/// Returns the types of the conditions that are updated while a resource is invalid.
fn conditions_of_refused(before: &CabloyClusterStatus) -> Vec<ConditionType> {
    let is_updated = |type_: &ConditionType| {
        let had_condition = before
            .conditions
            .iter()
            .any(|old| old.type_ == type_.as_str());
        *type_ == ConditionType::Accepted || (type_.is_reported_by_agents() && had_condition)
    };
    ConditionType::ALL
        .iter()
        .copied()
        .filter(is_updated)
        .collect()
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
    let mut findings = schedules::update(&mut status, None, observed, now);
    let needs_leader = true;
    findings.extend(agents::findings(observed, needs_leader));
    let is_current =
        |finding: &Finding| finding.kind().condition() == ConditionType::SchedulesHealthy;
    let place = &identity.place();
    let mut problems = before.problems.clone();
    problems.retain(|finding| !is_current(finding));
    problems.extend(
        findings
            .iter()
            .filter(|finding| is_current(finding))
            .cloned(),
    );
    status.problems = stored_problems(problems, &status, observed, place);
    add_log_commands(&mut findings);
    let current = condition(ConditionType::SchedulesHealthy, &findings, observed, place);
    if let Some(old) = status
        .conditions
        .iter_mut()
        .find(|old| old.type_ == current.type_)
    {
        if old.status != current.status {
            old.last_transition_time = whole_seconds(now);
        }
        current.status.as_str().clone_into(&mut old.status);
        old.reason = current.reason;
        old.message = current.message;
    }
    status
}

/// Computes the status of a resource that is not reconciled. Its other conditions stay.
#[must_use]
pub fn not_reconciled(
    identity: &ClusterRef,
    why: NotReconciled,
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
            .any(|old| old.type_ == type_ && old.status == ConditionStatus::True)
    };
    let is_edited = status.observed_generation != Some(identity.generation);
    let (ready, summary) = match why {
        // A pause does not change `Ready`, but an edit that is not applied does.
        NotReconciled::Paused if !is_edited && is_true("Ready") => (ConditionStatus::True, None),
        NotReconciled::Paused | NotReconciled::Malformed => {
            (ConditionStatus::False, Some("Stalled"))
        }
        NotReconciled::Failed => (ConditionStatus::False, Some("Reconciling")),
    };
    let mut drafts = vec![draft("Ready", ready, reason, message)];
    drafts.extend(summary.map(|type_| draft(type_, ConditionStatus::True, reason, message)));
    if why == NotReconciled::Malformed {
        drafts.push(draft(
            ConditionType::Accepted.as_str(),
            ConditionStatus::False,
            reason,
            message,
        ));
    }
    let old = status.conditions.iter().find(|old| old.type_ == "Ready");
    let change = old
        .is_none_or(|old| old.reason != reason)
        .then(|| ConditionChange {
            type_: "Ready",
            reason: reason.to_owned(),
            message: message.to_owned(),
            is_warning: matches!(why, NotReconciled::Malformed | NotReconciled::Failed),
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
    validated.all_roles().map(status).collect()
}

#[cfg(test)]
mod tests;
