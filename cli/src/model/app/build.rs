//! Builds the model of an app from its resource, its pods and the answers of its agents.

use std::collections::BTreeMap;

use cabloy_crds::resource::CabloyCluster;
use cabloy_crds::resource::status::CabloyClusterStatus;
use cabloy_diagnosis::{
    finding::{Finding, has_quorum},
    schedule_state::Health,
};
use cabloy_model::{
    condition::ConditionStatus,
    enums::Framework,
    problem::{ProblemKind, Source},
    reports::agent_status::{AgentStatus, ElectionStatus, MasterStatus},
    suspension::Suspensions,
};
use cabloy_plan::{ClusterRef, Requests, ValidatedCluster, ValidationError, validate};
use jiff::Timestamp;
use k8s_openapi::api::{core::v1 as core, events::v1::Event};
use kube::ResourceExt as _;

use crate::invocation::command_name;
use crate::model::pod::{message, pod};
use crate::model::problems::{Observations, Operator};
use crate::model::schedule::{Schedule, Sources};
use crate::model::startup_reports::StartupReport;

use super::{App, AppState, Leader};

/// Calls [`app_with`] for an app without Events whose operator runs.
#[cfg(test)]
pub fn app(
    cluster: &CabloyCluster,
    pods: Option<&[core::Pod]>,
    agents: &BTreeMap<String, AgentStatus>,
    now: Timestamp,
) -> App {
    app_with(cluster, pods, &[], agents, &Operator::Present, now)
}

/// Combines the resource, its pods, their Events, the answers of their agents and what is known
/// about the operator. `pods` is `None` if they were not read. `agents` has the names of the pods
/// as keys.
pub fn app_with(
    cluster: &CabloyCluster,
    pods: Option<&[core::Pod]>,
    events: &[Event],
    agents: &BTreeMap<String, AgentStatus>,
    operator: &Operator,
    now: Timestamp,
) -> App {
    let default = CabloyClusterStatus::default();
    let status = cluster.status.as_ref().unwrap_or(&default);
    let leading = leading(agents);
    let is_read = pods.is_some();
    let pods = pods.unwrap_or_default();
    let newest = newest_revisions(status);
    let pods: Vec<_> = pods
        .iter()
        .filter_map(|resource| pod(resource, events, agents, &newest, now))
        .collect();
    let has_pod = if is_read {
        pods.iter().any(|pod| !pod.draining)
    } else {
        status
            .schedules
            .iter()
            .all(|schedule| schedule.state.as_deref() != Some(Health::NoPod.as_str()))
    };
    let validated = validated(cluster, now).ok();
    let plans = validated
        .as_ref()
        .map_or(&[][..], |validated| &validated.schedules);
    let schedules = schedules(
        cluster,
        plans,
        status,
        leading.map(|leader| leader.0),
        has_pod,
        has_leader(status, agents, operator),
        now,
    );
    let not_watched = not_watched(cluster, leading.map(|(agent, _)| agent));
    let diagnosis = Observations {
        operator,
        status,
        agents: &agents.values().collect::<Vec<_>>(),
        leader: leading.map(|(agent, _)| agent),
        schedules: &schedules,
        pods: &pods,
        not_watched: &not_watched,
    }
    .diagnosis();
    let ready = status
        .conditions
        .iter()
        .find(|condition| condition.type_ == "Ready");
    let mut app = App {
        name: cluster.name_any(),
        namespace: cluster.namespace().unwrap_or_default(),
        context: None,
        is_local: matches!(operator, Operator::Absent),
        agent_token: status.agent_token.clone(),
        state: AppState::NotReady,
        reason: ready.map_or_default(|ready| ready.reason.clone()),
        message: ready.map_or_else(not_reported, |ready| ready.message.clone()),
        leader: leader(status, leading),
        read_at: now,
        summary_only: None,
        has_queues: validated
            .as_ref()
            .is_some_and(|validated| validated.queues.is_some()),
        watches_redis: validated
            .as_ref()
            .is_some_and(|validated| validated.redis_load.is_some()),
        queues_with_failures: leading
            .map_or_else(Vec::new, |(agent, _)| agent.queues_with_failures.clone()),
        job_receipts: leading.map_or_else(Vec::new, |(agent, _)| agent.job_receipts.clone()),
        redis_servers: leading.map_or_else(Vec::new, |(agent, _)| agent.redis_servers.clone()),
        schedules,
        startups: status.startups.clone(),
        startup_reports: StartupReport::all(agents),
        framework: cluster.spec.app.framework,
        requests: status.requests.clone(),
        removed_runs: leading.map_or_else(Vec::new, |(agent, _)| agent.removed_runs.clone()),
        pods,
        pods_without_agent: pods_without_agent(status, operator),
        roles: status.roles.clone(),
        redis_edit: status.redis_edit,
        moves: status.moves.clone(),
        switchovers: status.switchovers.clone(),
        masters: masters(agents),
        native_schedules: status.native_schedules.clone(),
        not_watched,
        receivers: leading.map_or_else(Vec::new, |(agent, _)| agent.receivers.clone()),
        problems: beside_schedules(&diagnosis),
        diagnosis,
        changes: status.changes.clone(),
    };
    if ready.is_some_and(|ready| ready.status == ConditionStatus::True) {
        app.state = if app.needs_attention() {
            AppState::Attention
        } else {
            AppState::Ok
        };
    }
    app
}

fn not_reported() -> String {
    let doctor = format!("`{} doctor` with the same options says why", command_name());
    format!("no operator has reported on this app yet: {doctor}")
}

/// Only the operator sees these pods. While it is down, the rollout may have replaced them.
fn pods_without_agent(status: &CabloyClusterStatus, operator: &Operator) -> usize {
    if !matches!(operator, Operator::Present) {
        return 0;
    }
    status
        .workloads
        .iter()
        .filter_map(|workload| usize::try_from(workload.ready_without_agent?).ok())
        .sum()
}

fn leader(
    status: &CabloyClusterStatus,
    leading: Option<(&AgentStatus, &ElectionStatus)>,
) -> Option<Leader> {
    match leading {
        Some((agent, election)) => Some(Leader {
            pod: agent.pod.clone(),
            since: election.since,
            version: Some(agent.version.clone()),
        }),
        None => status.leader.as_ref().map(|leader| Leader {
            pod: leader.pod.clone(),
            since: leader.since.as_ref().and_then(|since| since.parse().ok()),
            version: None,
        }),
    }
}

/// Returns the field `problems`, in which scripts expect neither hints nor the states of schedules.
fn beside_schedules(diagnosis: &[Finding]) -> Vec<Finding> {
    let is_listed = |finding: &&Finding| {
        let kind = finding.kind();
        let is_state = kind.source() == Source::Schedule && kind != ProblemKind::AllSuspended;
        !finding.is_hint() && !is_state
    };
    diagnosis.iter().filter(is_listed).cloned().collect()
}

/// Returns whether the app may have native schedules, although the status lists none.
pub fn may_have_unlisted_native(cluster: &CabloyCluster) -> bool {
    let is_listed = |status: &CabloyClusterStatus| {
        !status.native_names(None).is_empty()
            || status
                .native_schedules
                .as_ref()
                .is_some_and(|guard| guard.schedules == 0)
    };
    cluster.spec.app.framework != Framework::Generic
        && !cluster.status.as_ref().is_some_and(is_listed)
}

fn not_watched(cluster: &CabloyCluster, leader: Option<&AgentStatus>) -> Vec<String> {
    let hints = leader
        .iter()
        .flat_map(|agent| &agent.problems)
        .filter(|hint| hint.reason == ProblemKind::NotWatched);
    let lacks_native_report = leader.is_some_and(|agent| agent.native_schedules.is_none())
        && may_have_unlisted_native(cluster);
    let mut messages: Vec<_> = hints.map(|hint| message(hint).to_string()).collect();
    if lacks_native_report {
        messages.push(cabloy_diagnosis::texts::EN.not_watched.to_owned());
    }
    messages
}

/// Validates the resource as the operator does, with the annotations.
///
/// # Errors
/// Returns what the operator would refuse.
pub fn validated(
    cluster: &CabloyCluster,
    now: Timestamp,
) -> Result<ValidatedCluster, Vec<ValidationError>> {
    let status = cluster.status.as_ref();
    let requests = Requests {
        annotations: cluster.annotations(),
        accepted: status.map_or(&[], |status| &status.accepted_requests),
    };
    validate(
        &ClusterRef::of(&cluster.metadata),
        &cluster.spec,
        requests,
        now,
    )
}

/// Returns the agent that leads. If two claim to, it is the one with the newer term.
fn leading(agents: &BTreeMap<String, AgentStatus>) -> Option<(&AgentStatus, &ElectionStatus)> {
    agents
        .values()
        .filter_map(|agent| Some((agent, agent.election.as_ref()?)))
        .filter(|(_, election)| election.leading)
        .max_by_key(|(_, election)| election.token)
}

/// Returns whether an agent leads, or is about to take over.
fn has_leader(
    status: &CabloyClusterStatus,
    agents: &BTreeMap<String, AgentStatus>,
    operator: &Operator,
) -> bool {
    let elections = || agents.values().filter_map(|agent| agent.election.as_ref());
    if elections().any(|election| election.leading || election.leader.is_some()) {
        return true;
    }
    // The operator watches over time, so it tells a handover from an outage.
    if matches!(operator, Operator::Present) || agents.is_empty() {
        return status.leader.is_some();
    }
    status.leader.is_some()
        && elections().any(|election| election.is_candidate && has_quorum(election))
}

/// Returns the lock servers as the leader sees them. Without a leader, they may be the cause, so any agent counts.
fn masters(agents: &BTreeMap<String, AgentStatus>) -> Vec<MasterStatus> {
    let election = match leading(agents) {
        Some((_, election)) => Some(election),
        None => agents.values().find_map(|agent| agent.election.as_ref()),
    };
    election.map_or_default(|election| election.masters.clone())
}

/// Returns the newest revision of each workload.
fn newest_revisions(status: &CabloyClusterStatus) -> Vec<&str> {
    let mut newest = BTreeMap::new();
    for change in &status.changes {
        newest.extend(change.workload.as_deref().zip(change.revision.as_deref()));
    }
    newest.into_values().collect()
}

fn schedules(
    cluster: &CabloyCluster,
    plans: &[cabloy_model::files::agent_config::Schedule],
    status: &CabloyClusterStatus,
    leader: Option<&AgentStatus>,
    has_pod: bool,
    has_leader: bool,
    now: Timestamp,
) -> Vec<Schedule> {
    let reports = leader.map_or_default(AgentStatus::schedules_by_name);
    let schedules = cluster
        .spec
        .schedules
        .iter()
        .flat_map(|spec| spec.names().into_iter().map(move |name| (name, spec)))
        .map(|(name, spec)| {
            let sources = Sources {
                plan: plans.iter().find(|plan| plan.name == name),
                report: reports.get(name.as_str()).copied(),
                stored: status.schedules.iter().find(|stored| stored.name == name),
                has_pod,
                has_leader,
            };
            Schedule::new(&name, spec, &sources, now)
        });
    let native = status.native_names(leader).into_iter().map(|name| {
        let stored = status.schedules.iter().find(|stored| stored.name == name);
        Schedule::reported(
            &name,
            &Sources {
                plan: None,
                report: reports.get(name.as_str()).copied(),
                stored,
                has_pod,
                has_leader,
            },
            now,
        )
    });
    let mut schedules: Vec<_> = schedules.chain(native).collect();
    let suspensions = Suspensions::of(cluster.annotations());
    for schedule in &mut schedules {
        if schedule.evaluation.health == Health::Suspended {
            schedule.suspension = suspensions.find(&schedule.name).cloned();
        }
    }
    schedules
}

#[cfg(test)]
mod tests {
    use cabloy_model::message::Message;
    use serde_json::json;

    use super::*;
    use crate::fixtures::{leader, now, pods, shop};

    #[test]
    fn a_pod_reports_what_it_waits_for() {
        let mut agent = leader();
        let tasks = json!([
            { "name": "migrate", "state": "Running", "attempt": 2 },
            { "name": "seed", "state": "Pending", "attempt": 0, "message": "migrate is first" },
        ]);
        agent.startups = serde_json::from_value(tasks).unwrap();
        let agents = BTreeMap::from([("shop-web-7d9c6-m8r1t".to_owned(), agent)]);
        let app = app(&shop(&json!({})), Some(&pods()), &agents, now());
        assert_eq!(
            json!(app.pods[1].problems),
            json!([
                "startup task migrate runs, attempt 2",
                "startup task seed waits: migrate is first"
            ])
        );
    }

    #[test]
    fn each_workload_has_a_newest_revision() {
        let mut status = CabloyClusterStatus::default();
        let deploys = [("web", "new"), ("worker", "only"), ("web", "old")].map(|(workload, revision)| json!({ "time": "", "to": "", "workload": workload, "revision": revision }));
        status.changes = serde_json::from_value(json!(deploys)).unwrap();
        assert_eq!(
            newest_revisions(&status),
            ["old", "only"],
            "after a rollback"
        );
    }

    #[test]
    fn no_schedule_is_ok_or_has_a_next_run_while_no_agent_leads_or_can_take_over() {
        let down = || Operator::Down(Message::default());
        for (operator, is_stored, known, reachable, expected) in [
            (Operator::Present, false, None, false, Health::Unknown),
            (Operator::Present, false, Some("b"), true, Health::Ok),
            (Operator::Present, true, None, true, Health::Ok),
            (down(), true, None, true, Health::Ok),
            (down(), true, None, false, Health::Unknown),
        ] {
            let mut resource = shop(&json!({}));
            if !is_stored {
                resource.status.as_mut().unwrap().leader = None;
            }
            let mut agent = leader();
            agent.election = Some(ElectionStatus {
                is_candidate: true,
                leader: known.map(str::to_owned),
                masters: vec![MasterStatus {
                    reachable,
                    ..MasterStatus::default()
                }],
                ..ElectionStatus::default()
            });
            let agents = BTreeMap::from([(agent.pod.clone(), agent)]);
            let app = app_with(&resource, Some(&pods()), &[], &agents, &operator, now());
            let restock = app.schedule("restock").unwrap();
            assert_eq!(
                restock.evaluation.health, expected,
                "{operator:?} {known:?}"
            );
            assert_eq!(restock.next.is_empty(), expected != Health::Ok);
        }
    }
}
