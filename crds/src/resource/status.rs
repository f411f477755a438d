//! Observed state of the resource.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use cabloy_diagnosis::finding::Finding;
use cabloy_diagnosis::schedule_state::{Health, ScheduleHealth, Stored};
use cabloy_model::agent_token::AgentToken;
use cabloy_model::finished_run::{FinishedRun, ReportedVerdict};
use cabloy_model::message::Message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::redis_edit::EditStep;
use cabloy_model::reports::agent_status::{AgentStatus, StartupState};
use cabloy_model::request::{Receipt, RequestState};
use cabloy_model::task_id::is_native;

/// Observed state of the `CabloyCluster`.
#[serde_with::skip_serializing_none]
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CabloyClusterStatus {
    /// Generation of the resource that this status describes.
    pub observed_generation: Option<i64>,
    /// Conditions. `Ready` summarizes the others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Open problems and hints, the cause first. It has at most five of each reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub problems: Vec<Finding>,
    /// Last deploys and edits of Redis, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<ChangeStatus>,
    /// Redis servers of each role.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<RoleStatus>,
    /// State of the workloads.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub workloads: Vec<WorkloadStatus>,
    /// Current leader, which runs schedules.
    pub leader: Option<LeaderStatus>,
    /// Number of schedules in each state, such as "10/12 ok, 1 missed, 1 suspended".
    pub schedule_summary: Option<String>,
    /// Step of an edit of Redis: Test, Switch, Move or Verify. Absent unless one is under way.
    pub redis_edit: Option<EditStep>,
    /// Move of the election to other lock servers. Absent unless one is under way.
    pub redlock_move: Option<RedlockMoveStatus>,
    /// Moves of data to the new servers of other roles. Absent unless one is under way.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub moves: Vec<RoleMoveStatus>,
    /// Switchovers with which roles have come to their present Redis servers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub switchovers: Vec<SwitchoverStatus>,
    /// State of the schedules.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub schedules: Vec<ScheduleStatus>,
    /// Runs that finished in the last hour, after their schedule was renamed or removed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removed_runs: Vec<ScheduleStatus>,
    /// Requests in annotations that were valid once. They are ignored if an edit makes them invalid.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accepted_requests: Vec<String>,
    /// State of the manual runs, backfills and reruns in annotations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub requests: Vec<RequestStatus>,
    /// State of the startup tasks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub startups: Vec<StartupStatus>,
    /// State of the guard of native schedules.
    pub native_schedules: Option<NativeSchedulesStatus>,
    /// Value of the header `Cabloy-Token`, without which port 7070 of the agents leaves out the app's errors.
    pub agent_token: Option<AgentToken>,
}

/// `observedGeneration` that the API server shows until an operator writes the status.
pub(super) const NO_GENERATION: i64 = -1;

impl CabloyClusterStatus {
    /// Returns the names of the native schedules. Until a leader has read them, the names in this status count.
    #[must_use]
    pub fn native_names(&self, leader: Option<&AgentStatus>) -> Vec<String> {
        if let Some(reports) = leader.and_then(|leader| leader.native_schedules.as_ref()) {
            return reports.iter().map(|report| report.name.clone()).collect();
        }

        let stored = self
            .schedules
            .iter()
            .filter(|stored| is_native(&stored.name));
        stored.map(|stored| stored.name.clone()).collect()
    }

    /// Returns whether an operator has written this status. Otherwise it is the default of the schema.
    #[must_use]
    pub fn is_written(&self) -> bool {
        self.observed_generation != Some(NO_GENERATION)
    }
}

/// Deploy of a workload, or edit of Redis.
#[serde_with::skip_serializing_none]
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ChangeStatus {
    /// Time at which it began, in RFC 3339.
    pub time: String,
    /// Workload that was deployed. Absent for an edit of Redis.
    pub workload: Option<String>,
    /// Hash in the labels of its new pods.
    pub revision: Option<String>,
    /// Images of the new pods, or the edited roles with their new servers.
    pub to: String,
}

/// State of the guard of native schedules.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NativeSchedulesStatus {
    /// Whether pods of an older revision run, or did so until a moment ago.
    pub rolling: bool,
    /// Number of queues with native schedules, one per tenant.
    pub queues: i64,
    /// Number of native schedules.
    pub schedules: i64,
    /// Number of times that the app added a schedule again that Redis had lost. It starts at 0 if Redis loses all data.
    #[serde(rename = "putBack")]
    pub restored: i64,
    /// Schedule that was restored last.
    #[serde(
        rename = "lastPutBack",
        default,
        skip_serializing_if = "Option::is_none"
    )]
    pub last_restored: Option<RestoredScheduleStatus>,
}

/// Native schedule that Redis had lost, and that the app added again.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RestoredScheduleStatus {
    /// BullMQ queue of the schedule.
    pub queue: String,
    /// Key of the repeatable job.
    pub key: String,
    /// Time at which it was restored.
    pub at: String,
    /// Its next tick.
    pub next: String,
}

/// Redis servers of a role.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RoleStatus {
    /// Name of the role.
    pub name: String,
    /// ConfigMap with host, port and database.
    pub config_map: String,
    /// Servers, as host:port/db.
    pub endpoints: Vec<String>,
}

/// State of a workload.
#[serde_with::skip_serializing_none]
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct WorkloadStatus {
    /// Kind of the workload.
    pub kind: String,
    /// Name of the workload.
    pub name: String,
    /// Applied, or the reason why the workload has no injected fields.
    pub state: String,
    /// Explains the state.
    pub message: Option<String>,
    /// Generation of the workload that the status describes. Absent for a moment after a deploy or an edit.
    pub observed_generation: Option<i64>,
    /// Desired number of pods.
    pub replicas: Option<i32>,
    /// Number of pods of the newest revision that are ready.
    pub updated: Option<i32>,
    /// Number of ready pods that have no agent, as during the first rollout. Absent if none.
    pub ready_without_agent: Option<i32>,
    /// ConfigMap with the configuration that new pods read at startup. If the workload has lost
    /// its injected fields, that of the pods which still have them.
    pub boot: Option<String>,
    /// Version of the agents.
    pub agent_version: Option<String>,
}

/// Current leader.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LeaderStatus {
    /// Pod of the leader.
    pub pod: String,
    /// Fencing token of the leader.
    pub token: i64,
    /// Start of its term, in RFC 3339.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
}

/// Move of the election to other masters.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RedlockMoveStatus {
    /// Former masters, as `host:port/db`.
    #[serde(default)]
    pub from: Vec<String>,
    /// New masters, as `host:port/db`.
    pub to: Vec<String>,
    /// Step that the move waits for.
    #[serde(flatten)]
    pub message: Message,
}

/// Move of a role's data to another server.
#[serde_with::skip_serializing_none]
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RoleMoveStatus {
    /// Name of the role.
    pub role: String,
    /// Data that moves: jobs, keys or messages.
    pub data: String,
    /// Old server, as `host:port/db`. Keep it until the move has finished.
    pub from: String,
    /// New server, as `host:port/db`.
    pub to: String,
    /// Number of moved jobs, keys or messages.
    pub moved: Option<i64>,
    /// Number of jobs or keys that are still on the old server.
    pub left: Option<i64>,
    /// Estimate of the time until all jobs have moved.
    pub seconds_left: Option<i64>,
    /// Current step of the move, or the reason why it waits.
    pub message: String,
}

/// Finished change of roles to another Redis server.
#[serde_with::skip_serializing_none]
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SwitchoverStatus {
    /// Roles that have switched together.
    pub roles: Vec<String>,
    /// Old server, as `host:port/db`.
    pub from: String,
    /// New server, as `host:port/db`.
    pub to: String,
    /// Time of the switchover, in RFC 3339.
    pub time: String,
    /// Number of copied keys.
    pub copied: i64,
    /// Time for which the app's commands waited. Absent if the app has switched without the data of the old server.
    pub pause_milliseconds: Option<i64>,
}

/// State of a schedule.
#[serde_with::skip_serializing_none]
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ScheduleStatus {
    /// Name of the schedule.
    pub name: String,
    /// `Ok`, `NotRunYet`, `Running`, `Failed`, `Unknown`, `Missed`, `Overdue`, `Suspended`, `Paused`, `Disabled`,
    /// `Cancelled`, `Ended` or `NoPod`.
    pub state: Option<String>,
    /// Reason why the schedule needs attention. Absent if it needs none.
    pub problem: Option<ScheduleProblem>,
    /// Last tick that ran, in RFC 3339.
    pub last_tick: Option<String>,
    /// Result of that run.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::former::deserialize_last_result"
    )]
    pub last_result: Option<ReportedVerdict>,
    /// Error of that run.
    pub message: Option<String>,
    /// Next tick, in RFC 3339.
    pub next_tick: Option<String>,
    /// Number of ticks that did not run.
    pub missed: Option<i64>,
    /// Number of runs that failed.
    pub failed: Option<i64>,
    /// Whether the schedule is paused after a failure (`pauseOnFailure`).
    pub paused: Option<bool>,
}

/// Reason why a schedule needs attention.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ScheduleProblem {
    /// Kind of the problem, such as `TicksMissed`.
    pub reason: String,
    /// Description of the problem.
    #[serde(flatten)]
    pub message: Message,
    /// Tick that was missed or has failed, in RFC 3339.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tick: Option<String>,
}

impl ScheduleStatus {
    /// Returns the same status with a new evaluation.
    #[must_use]
    pub fn with(self, evaluation: &ScheduleHealth) -> Self {
        Self {
            state: Some(evaluation.health.as_str().to_owned()),
            problem: evaluation.problem.map(|kind| ScheduleProblem {
                reason: kind.to_string(),
                message: evaluation.message.clone(),
                tick: evaluation.tick.map(|tick| tick.to_string()),
            }),
            ..self
        }
    }

    /// Returns the last result, as far as the status contains it.
    #[must_use]
    pub fn result(&self) -> Option<FinishedRun> {
        let tick = self.last_tick.as_ref()?.parse().ok()?;
        let text = self.message.as_deref().unwrap_or_default();
        let (reason, message) = text.split_once(": ").unwrap_or((text, ""));
        Some(FinishedRun {
            verdict: self.last_result?.with_reason(reason),
            reason: reason.to_owned(),
            message: Message::quote(message),
            attempts: 0,
            ..FinishedRun::done(tick)
        })
    }

    /// Returns the status as evidence for [`cabloy_diagnosis::schedule_state::evaluate`]. `None` if it has no state
    /// that this version knows.
    #[must_use]
    pub fn stored(&self) -> Option<Stored> {
        let health = Health::named(self.state.as_ref()?)?;
        let evaluation = match &self.problem {
            None => ScheduleHealth::plain(health),
            Some(problem) => ScheduleHealth {
                health,
                problem: Some(ProblemKind::named(&problem.reason).unwrap_or(ProblemKind::Other)),
                message: problem.message.clone(),
                tick: problem.tick.as_ref().and_then(|tick| tick.parse().ok()),
                lost_pod: None,
            },
        };
        Some(Stored {
            evaluation,
            next: self.next_tick.as_ref().and_then(|next| next.parse().ok()),
        })
    }
}

/// A startup task. Of several revisions and pods, this is the one that needs attention most.
#[serde_with::skip_serializing_none]
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StartupStatus {
    /// Name of the task.
    pub name: String,
    /// Revision that the state describes.
    pub revision: Option<String>,
    /// `Pending`: the task waits for a leader, for another task, or for its next attempt. `Running`: an attempt runs.
    /// `Done`: it succeeded. `Failed`: all attempts failed.
    pub state: StartupState,
    /// Number of the attempt.
    pub attempt: Option<i32>,
    /// Reason why the task waits or has failed.
    #[serde(flatten, skip_serializing_if = "str::is_empty")]
    pub message: Message,
    /// Deadline of the attempt for which the task waits, or time of its next one, in RFC 3339.
    pub until: Option<String>,
}

/// State of a request for runs.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RequestStatus {
    /// Annotation, name and id, such as `cabloy.io/trigger=nightly/again`.
    pub request: String,
    /// `Open`: agents have it. `Finished`: its runs have ended, with any result. `Abandoned`: it may not have run, and
    /// never will.
    pub state: RequestState,
    /// Reason why it was abandoned, or has finished without a run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

impl RequestStatus {
    /// Returns the states of the requests that are still in their annotations.
    #[must_use]
    pub fn of(receipts: &[Receipt]) -> Vec<Self> {
        let listed = receipts.iter().filter(|receipt| !receipt.withdrawn);
        let status = |receipt: &Receipt| Self {
            request: receipt.request.clone(),
            state: receipt.state,
            message: receipt.message.clone(),
        };
        listed.map(status).collect()
    }

    /// Explains an abandoned request.
    #[must_use]
    pub fn hint(&self) -> Option<String> {
        let request = &self.request;
        let is_abandoned = self.state == RequestState::Abandoned;
        let why = self.message.as_ref().filter(|_| is_abandoned)?;
        Some(format!(
            "{request} starts no further run, because {why}: check the history, and remove it \
             from the annotation"
        ))
    }
}

#[cfg(test)]
mod tests;
