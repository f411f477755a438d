//! State of an app in one model. The terminal and JSON show the same. This module does no I/O.

pub mod build;
mod sentences;

use cabloy_crds::resource::status::{
    ChangeStatus, NativeSchedulesStatus, RequestStatus, RoleMoveStatus, RoleStatus, StartupStatus,
    SwitchoverStatus,
};
use cabloy_diagnosis::finding::Finding;
use cabloy_model::{
    agent_token::AgentToken,
    agent_version::{OLDEST_AGENT, is_unsupported},
    enums::Framework,
    job_request::{JobAction, JobReceipt},
    problem::ProblemKind,
    redis_edit::EditStep,
    remedy::Place,
    reports::{
        agent_status::{MasterStatus, ReceiverStatus, RemovedRun, RunStatus},
        queue_report::QueueCounts,
    },
    task_id::TaskId,
};
use cabloy_plan::pod_fault::PodFault;
use jiff::{SignedDuration, Timestamp, tz::TimeZone};
use serde::Serialize;

use crate::exit_code::Failure;
use crate::lookup::{find, select};
use crate::model::pod::Pod;
use crate::model::schedule::Schedule;
use crate::model::startup_reports::StartupReport;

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
    #[serde(skip_serializing_if = "cabloy_model::syntax::is_default")]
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
    pub redis_servers: Vec<cabloy_model::reports::redis_load::ServerLoad>,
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

    /// Writes the commands into the messages of its problems, for scripts.
    pub fn write_commands(&mut self, place: &Place) {
        for finding in self.problems.iter_mut().chain(&mut self.diagnosis) {
            *finding = std::mem::take(finding).written_for(place);
        }
        for task in &mut self.startups {
            task.message = std::mem::take(&mut task.message).written_for(place);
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
