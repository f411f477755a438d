//! State of an app in one model. The terminal and JSON show the same. This module does no I/O.

use std::collections::BTreeMap;

use cabloy_crds::agent_token::AgentToken;
use cabloy_crds::message::Message;
use cabloy_crds::remedy::Place;
use cabloy_crds::{
    CabloyCluster, CabloyClusterStatus,
    agent_status::{
        AgentStatus, ElectionStatus, MasterStatus, ReceiverStatus, RemovedRun, RunStatus,
    },
    agent_version::{OLDEST_AGENT, is_unsupported},
    diagnosis::{Finding, has_quorum},
    enums::Framework,
    native_requests::{JobAction, JobReceipt},
    problem::{ConditionStatus, ProblemKind, Source},
    queue_report::QueueCounts,
    redis_edit::EditStep,
    resource::{
        ChangeStatus, NativeSchedulesStatus, RequestStatus, RoleMoveStatus, RoleStatus,
        StartupStatus, SwitchoverStatus,
    },
    schedule_state::Health,
    suspension::Suspensions,
    task_id::TaskId,
    texts::{Texts, fill},
};
use cabloy_plan::pod_fault::PodFault;
use cabloy_plan::{ClusterRef, Requests, ValidatedCluster, ValidationError, validate};
use jiff::{SignedDuration, Timestamp, tz::TimeZone};
use k8s_openapi::api::{core::v1 as core, events::v1::Event};
use kube::ResourceExt as _;
use serde::Serialize;

use crate::exit_code::Failure;
use crate::format::in_zone;
use crate::invocation::command_name;
use crate::lookup::{find, select};
use crate::model::pod::{Pod, message, pod};
use crate::model::problems::{Observations, Operator};
use crate::model::schedule::{Schedule, Sources};
use crate::model::startup_reports::StartupReport;

/// Time for which the views mention a finished switchover.
const SWITCHOVER_SHOWN_FOR: SignedDuration = SignedDuration::from_hours(24);

/// State of an app.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct App {
    pub name: String,
    pub namespace: String,
    /// Context of the kubeconfig.
    pub context: Option<String>,
    /// Whether it runs under `cabloy dev`.
    #[serde(skip)]
    pub is_local: bool,
    #[serde(skip)]
    pub agent_token: Option<AgentToken>,
    pub state: AppState,
    /// Reason of the condition `Ready`, whose message follows.
    #[serde(skip)]
    pub reason: String,
    pub message: String,
    pub leader: Option<Leader>,
    pub read_at: Timestamp,
    /// Reason why only the operator's summary could be read. Then each schedule has one result.
    pub summary_only: Option<String>,
    pub schedules: Vec<Schedule>,
    /// Runs that finished after their schedule was renamed or removed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub removed_runs: Vec<RemovedRun>,
    /// Manual runs, backfills and reruns in the annotations.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub requests: Vec<RequestStatus>,
    pub startups: Vec<StartupStatus>,
    /// Startup tasks as each queried agent sees them.
    #[serde(skip)]
    pub startup_reports: Vec<StartupReport>,
    #[serde(skip)]
    pub framework: Framework,
    pub pods: Vec<Pod>,
    /// Number of ready pods that have no agent, as during the first rollout. `pods` lacks them.
    #[serde(skip_serializing_if = "cabloy_crds::is_default")]
    pub pods_without_agent: usize,
    pub roles: Vec<RoleStatus>,
    /// Step of an edit of Redis that is under way.
    pub redis_edit: Option<EditStep>,
    /// Open moves of data to other Redis servers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub moves: Vec<RoleMoveStatus>,
    /// Switchovers with which roles have come to their present Redis servers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub switchovers: Vec<SwitchoverStatus>,
    pub masters: Vec<MasterStatus>,
    pub native_schedules: Option<NativeSchedulesStatus>,
    /// What the list of schedules leaves out.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub not_watched: Vec<String>,
    /// Whether the agents count the queues of the app.
    #[serde(skip)]
    pub has_queues: bool,
    /// Queues in which jobs have failed in the last hour. That alone is no problem.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub queues_with_failures: Vec<QueueCounts>,
    /// Requests for failed jobs that the leader has carried out.
    #[serde(skip)]
    pub job_receipts: Vec<JobReceipt>,
    /// Whether the leader watches the load of the Redis servers.
    #[serde(skip)]
    pub watches_redis: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub redis_servers: Vec<cabloy_crds::redis_load::ServerLoad>,
    /// Receivers of messages, as the leader reports them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub receivers: Vec<ReceiverStatus>,
    /// Problems that need attention, other than those that the state of a schedule shows.
    pub problems: Vec<Finding>,
    /// All problems and hints, the cause first.
    pub diagnosis: Vec<Finding>,
    /// Last deploys and edits of Redis, the oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<ChangeStatus>,
}

impl App {
    /// Returns the schedule called `name`.
    ///
    /// # Errors
    /// The app has no such schedule.
    pub fn schedule(&self, name: &str) -> Result<&Schedule, Failure> {
        find(
            "schedule",
            self.schedules
                .iter()
                .map(|schedule| (schedule.name.as_str(), schedule)),
            name,
        )
    }

    /// Returns the schedule called `name`, or all its shards. The list is never empty.
    ///
    /// # Errors
    /// The app has no such schedule.
    pub fn shards(&self, name: &str) -> Result<Vec<&Schedule>, Failure> {
        select(
            self.schedules
                .iter()
                .map(|schedule| (schedule.name.as_str(), schedule)),
            name,
        )
    }

    /// Returns the number of pods that serve, with or without the agent, and that of all pods. Like a Deployment, it
    /// leaves out terminating pods.
    pub fn ready_pods(&self) -> (usize, usize) {
        let staying = self.pods.iter().filter(|pod| !pod.draining);
        let ready = staying.clone().filter(|pod| pod.ready).count();
        let others = self.pods_without_agent;
        (ready + others, staying.count() + others)
    }

    /// Returns whether the leader itself has answered.
    pub fn leader_has_answered(&self) -> bool {
        self.leader
            .as_ref()
            .is_some_and(|leader| leader.version.is_some())
    }

    /// Returns the problem that explains why no pod leads. Without a leader, no schedule of the resource can run.
    pub fn cause_of_outage(&self) -> Option<&Finding> {
        if self.leader_has_answered() {
            return None;
        }
        let named = |reason: &str| self.diagnosis.iter().find(|found| found.reason == reason);
        let outage =
            named(ProblemKind::NoPod.as_str()).or_else(|| named(ProblemKind::NoLeader.as_str()))?;
        outage.caused_by.as_deref().and_then(named).or(Some(outage))
    }

    /// Returns the pod that makes the attempt of an open run.
    pub fn pod_of<'a>(&'a self, run: &'a RunStatus) -> &'a str {
        let leader = self.leader.as_ref().map(|leader| leader.pod.as_str());
        match run.deadline {
            Some(_) => run.pod.as_deref().or(leader).unwrap_or_default(),
            // A native run has no deadline. Its pod is unknown if that has no working preload.
            None => run.pod.as_deref().unwrap_or("-"),
        }
    }

    /// Returns why no request is safe, if the leader's agent is older than the last release.
    pub fn unsupported_leader(&self) -> Option<String> {
        let Leader { pod, version, .. } = self.leader.as_ref()?;
        let version = version.as_ref().filter(|version| is_unsupported(version))?;
        Some(format!(
            "leader {pod} has agent {version}, which is older than {OLDEST_AGENT} and may ignore \
             or misread requests"
        ))
    }

    /// Returns the present fault of the pod that a problem quotes. Views show it in place of the longer message.
    pub fn fault_of(&self, finding: &Finding) -> Option<&PodFault> {
        let name = finding.pod.as_ref()?;
        self.pods
            .iter()
            .find(|pod| pod.name == *name)?
            .fault
            .as_ref()
    }

    /// Returns the word and the text with which a view shows a problem.
    pub fn problem_line<'a>(&'a self, finding: &'a Finding, texts: &Texts) -> (&'a str, Message) {
        let Some(fault) = self.fault_of(finding) else {
            return (&finding.reason, finding.text(texts));
        };
        let short = Finding {
            message: fault.line().into(),
            ..finding.clone()
        };
        (&fault.reason, short.text(texts))
    }

    /// Writes the commands into the messages of its problems, for scripts.
    pub fn write_commands(&mut self, place: &Place) {
        for finding in self.problems.iter_mut().chain(&mut self.diagnosis) {
            *finding = std::mem::take(finding).written_for(place);
        }
        for task in &mut self.startups {
            task.message = std::mem::take(&mut task.message).written_for(place);
        }
    }

    /// Returns the sentence of a message about a problem, in the zone of its schedule.
    pub fn sentence(&self, finding: &Finding, message: &Message, local: &TimeZone) -> String {
        match &finding.task {
            Some(task) => in_zone(message, &self.zone_of(task, local)),
            None => in_zone(message, local),
        }
    }

    /// Returns why a request for these jobs would have no effect now.
    pub fn obstacle_to_request(&self, action: JobAction) -> Option<String> {
        let jobs_move = self.moves.iter().any(|role_move| role_move.data == "jobs");
        if action == JobAction::Remove && jobs_move {
            let wait = "jobs are moving to another Redis server, so none is removed: try again \
                when the move has ended";
            return Some(wait.to_owned());
        }
        None
    }

    /// Returns whether a schedule or something else has a problem.
    pub fn needs_attention(&self) -> bool {
        self.diagnosis.iter().any(|finding| !finding.is_hint())
    }

    /// Returns the zone in which views show the times of a schedule or startup task.
    pub fn zone_of(&self, name: &str, local: &TimeZone) -> TimeZone {
        let whole = TaskId::parse(name).whole();
        match self
            .schedules
            .iter()
            .find(|schedule| whole.includes(&schedule.name))
        {
            Some(schedule) => schedule.zone(local),
            None => local.clone(),
        }
    }

    /// Returns the deploy that has created a pod. A Deployment puts the hash of the revision into the pod's name.
    pub fn release_of(&self, pod: &str) -> Option<&ChangeStatus> {
        let running = self.pods.iter().find(|running| running.name == pod);
        self.changes.iter().rfind(|change| {
            change.revision.as_ref().is_some_and(|hash| {
                pod.contains(&format!("-{hash}-"))
                    || running.is_some_and(|pod| pod.revision == *hash)
            })
        })
    }

    /// Returns all steps of an edit of Redis, with the current one marked.
    pub fn edit_steps(&self, texts: &Texts) -> Option<&'static str> {
        self.redis_edit.map(|step| match step {
            EditStep::Test => texts.edit_test,
            EditStep::Switch => texts.edit_switch,
            EditStep::Move => texts.edit_move,
            EditStep::Verify => texts.edit_verify,
        })
    }

    /// Returns a line for each switchover of the last hours.
    pub fn recent_switchovers(&self, texts: &Texts) -> Vec<String> {
        let is_recent = |switchover: &&SwitchoverStatus| {
            let time = switchover.time.parse();
            time.is_ok_and(|time| self.read_at.duration_since(time) < SWITCHOVER_SHOWN_FOR)
        };
        let line = |switchover: &SwitchoverStatus| {
            let roles = switchover.roles.join(", ");
            let SwitchoverStatus {
                from, to, copied, ..
            } = switchover;
            match switchover.pause_milliseconds {
                Some(pause) => fill(texts.switched_over, &[&roles, from, to, &pause, copied]),
                None => fill(texts.switched_without_data, &[&roles, to, from]),
            }
        };
        self.switchovers
            .iter()
            .filter(is_recent)
            .map(line)
            .collect()
    }

    /// Returns the progress of the moves whose size is known.
    pub fn move_bars(&self) -> Vec<MoveBar> {
        let bar = |role_move: &RoleMoveStatus| {
            let moved = role_move.moved?;
            let left = role_move.left?;
            let all = moved.saturating_add(left);
            let end = role_move.seconds_left.map(SignedDuration::from_secs);
            (role_move.data == "jobs" && all > 0).then(|| MoveBar {
                role: role_move.role.clone(),
                moved,
                all,
                end: end.and_then(|rest| self.read_at.checked_add(rest).ok()),
            })
        };
        self.moves.iter().filter_map(bar).collect()
    }
}

/// Progress of a move of jobs.
#[derive(Debug)]
pub struct MoveBar {
    pub role: String,
    pub moved: i64,
    /// Number of all jobs, which is more than 0.
    pub all: i64,
    /// Expected end, while jobs move.
    pub end: Option<Timestamp>,
}

/// Summary of an app's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum AppState {
    Ok,
    /// The app is ready, but a schedule fails, or something else needs attention.
    Attention,
    NotReady,
}

/// Pod that runs the schedules.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Leader {
    pub pod: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<Timestamp>,
    /// Version of its agent. `None` if the agent has not answered.
    #[serde(skip)]
    pub version: Option<String>,
}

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
        messages.push(cabloy_crds::texts::EN.not_watched.to_owned());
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
    plans: &[cabloy_crds::agent_config::Schedule],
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
