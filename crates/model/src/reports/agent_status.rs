//! Status of an agent, which the operator reads from `/status`.
//!
//! Agent and operator may differ by one release. So readers ignore unknown fields, and each enum reads an unknown value
//! as one that does not count as success. Redis stores some of these types too.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::agent_problem::Problem;
use crate::adoption::ClientsReport;
use crate::agent_version;
use crate::failed_ticks::FailedTicks;
use crate::finished_run::FinishedRun;
use crate::lost_pod::LostPod;
use crate::message::{Message, json};
use crate::role_move::RoleMoveProgress;
use crate::switchover::SwitchoverProgress;
use crate::syntax::is_default;

/// Response of `/status`.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AgentStatus {
    /// Version of the agent.
    pub version: String,
    /// `<namespace>/<cluster>`. Absent until the agent has read its files.
    pub cluster: Option<String>,
    /// Name of the pod. Outside Kubernetes, a flag sets it.
    pub pod: String,
    /// Whether `/readyz` reports success.
    pub ready: bool,
    /// Time since which each status has said so.
    pub ready_since: Option<Timestamp>,
    /// Whether the pod is draining. Its agent is not a candidate.
    pub draining: bool,
    /// Revision of the app in the pod.
    pub revision: RevisionStatus,
    /// Configuration that the agent uses.
    pub config: ConfigStatus,
    /// Health of the app.
    pub app: AppStatus,
    /// Signing of calls to the app.
    #[serde(default)]
    pub signing: SigningStatus,
    /// Problems that need attention.
    #[serde(flatten, with = "super::last_release")]
    pub problems: Vec<Problem>,
    /// Receivers of messages. Only the leader reports them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub receivers: Vec<ReceiverStatus>,
    /// Election from the view of this agent. Absent without files or without masters.
    pub election: Option<ElectionStatus>,
    /// Schedules. Only the leader reports them.
    #[serde(default)]
    pub schedules: Vec<ScheduleStatus>,
    /// Schedules that the app itself declares. Absent unless this agent leads and has read them.
    pub native_schedules: Option<Vec<ScheduleStatus>>,
    /// Runs that finished after their schedule was renamed or removed, newest first. Only the leader reports them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removed_runs: Vec<RemovedRun>,
    /// Startup tasks of the pod's revision.
    #[serde(default)]
    pub startups: Vec<StartupStatus>,
    /// Start of the migration by `fileVersion` that the app runs in this pod.
    pub migrating_since: Option<Timestamp>,
    /// Progress of the app's own start.
    pub boot: Option<BootState>,
    /// Redis clients of the app. Absent until a process has reported.
    pub redis_clients: Option<ClientsReport>,
    /// Pods for whose attempts the leader waits, because they may still run.
    #[serde(default)]
    pub awaits: BTreeSet<AwaitedPod>,
    /// Number of queues that the leader has counted in its last round.
    pub counted_queues: Option<usize>,
    /// Queues in which jobs have failed in the last hour, the newest failure first. Only the leader reports them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub queues_with_failures: Vec<crate::reports::queue_report::QueueCounts>,
    /// Job that each problem `JobStalling` names, by the path of that problem.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub stalling_jobs: BTreeMap<String, crate::reports::queue_report::StallingJob>,
    /// Requests for failed jobs that the leader has carried out.
    #[serde(
        rename = "finishedRetries",
        default,
        deserialize_with = "super::lists::each_request",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub job_receipts: Vec<crate::job_request::JobReceipt>,
    /// Load of the Redis servers of all roles. Only the leader reports it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub redis_servers: Vec<crate::reports::redis_load::ServerLoad>,
    /// Guard of the native schedules. Only the leader reports it.
    pub guard: Option<GuardStatus>,
    /// Moves of data to other Redis servers. Only agents of the newest revision report them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub moves: Vec<RoleMoveProgress>,
    /// Switchovers to other Redis servers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub switchovers: Vec<SwitchoverProgress>,
    /// Results for the unverified connections in `agent.json`, by their ids.
    #[serde(default, skip_serializing_if = "is_default")]
    pub connection_tests: BTreeMap<String, ConnectionTest>,
}

impl AgentStatus {
    /// Returns whether the agent is older than [`OLDEST_AGENT`](agent_version::OLDEST_AGENT).
    #[must_use]
    pub fn is_unsupported(&self) -> bool {
        agent_version::is_unsupported(&self.version)
    }

    /// Returns the reports of [`Self::all_schedules`] by the name of their schedule.
    #[must_use]
    pub fn schedules_by_name(&self) -> BTreeMap<&str, &ScheduleStatus> {
        self.all_schedules()
            .map(|report| (report.name.as_str(), report))
            .collect()
    }

    /// Returns the schedules of the resource, and then the native ones.
    pub fn all_schedules(&self) -> impl Iterator<Item = &ScheduleStatus> {
        self.schedules
            .iter()
            .chain(self.native_schedules.iter().flatten())
    }

    /// Returns the schedules of [`Self::all_schedules`] as mutable references.
    pub fn all_schedules_mut(&mut self) -> impl Iterator<Item = &mut ScheduleStatus> {
        self.schedules
            .iter_mut()
            .chain(self.native_schedules.iter_mut().flatten())
    }
}

/// Last attempt of an agent to use a connection.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ConnectionTest {
    /// Whether the pod lacks a Secret of the connection, so that the agent has not logged in.
    pub partial: bool,
    /// Reason why the connection does not work.
    pub error: Option<Problem>,
    /// Whether a search has read all keys, and has found none of the role.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_empty: bool,
}

impl ConnectionTest {
    /// Returns whether the connection works.
    #[must_use]
    pub fn is_verified(&self) -> bool {
        !self.partial && self.error.is_none()
    }
}

/// Last delivery to a receiver of messages.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReceiverStatus {
    /// Name of the receiver.
    pub name: String,
    /// Service that receives the messages.
    #[serde(rename = "type")]
    pub kind: String,
    /// Time of the last message that the receiver accepted.
    pub delivered_at: Option<Timestamp>,
    /// Time in the last request for a test message that was handled.
    pub tested: Option<Timestamp>,
    /// Reason why the last message was not delivered, or why the heartbeat pauses.
    pub error: Option<String>,
}

/// State of the guard of native schedules.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GuardStatus {
    /// Whether pods of an older revision run, or ran a moment ago.
    pub rolling: bool,
    /// Number of schedule queues. Each tenant has one.
    pub queues: usize,
    /// Number of schedules in these queues.
    pub schedules: usize,
    /// Number of times that the app has added a lost schedule again, as recorded in Redis.
    #[serde(rename = "putBack")]
    pub restored: u64,
    /// Number of old jobs that this leader has removed.
    #[serde(default)]
    pub trimmed: u64,
    /// Last restored schedules, newest first. At most 10.
    #[serde(default)]
    pub last: Vec<RestoredScheduleStatus>,
}

/// Native schedule that was deleted and restored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RestoredScheduleStatus {
    /// Queue of the schedule.
    pub queue: String,
    /// Key of the repeatable job.
    pub key: String,
    /// Time of the restoration.
    pub at: Timestamp,
    /// Next tick of the schedule.
    pub next: Timestamp,
}

/// Pod that has started an attempt without a result yet.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct AwaitedPod {
    /// Name of the pod.
    pub pod: String,
    /// UID of the pod.
    pub uid: String,
    /// Time at which the pod claimed the attempt, by the masters' clocks.
    pub since: Timestamp,
    /// Kubernetes node of the pod.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub node: String,
}

/// Revision of the app in a pod.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RevisionStatus {
    /// Hash in the labels of the pod. Empty outside Kubernetes.
    pub hash: String,
}

/// Configuration that an agent uses.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ConfigStatus {
    /// Hash of the loaded files. Absent until files are loaded.
    ///
    /// It is the first 16 hexadecimal digits of a SHA-256 over `agent.json`, followed by these parts for each role,
    /// sorted by name: a zero byte, the name, a zero byte, and its `client.json`.
    pub hash: Option<String>,
    /// Time at which the files were loaded.
    pub loaded_at: Option<Timestamp>,
    /// Reason why the current files, or parts of them, are not loaded. The agent continues to use the previous ones.
    pub error: Option<String>,
    /// Redis servers of each role, as `host:port/db`.
    #[serde(default)]
    pub roles: BTreeMap<String, Vec<String>>,
    /// Time at which kubelet last updated the passwords in the pod, once they have passed their test. Absent without
    /// passwords.
    ///
    /// Processes that started earlier may still use older passwords.
    pub secrets_at: Option<Timestamp>,
    /// Whether a Secret names another server than it did when the agent started.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_new_address: bool,
}

/// Health of the app beside an agent.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AppStatus {
    /// Whether the app passes its health check.
    pub healthy: bool,
    /// Error of the last failed check.
    #[serde(flatten, with = "json::message")]
    pub message: Option<Message>,
    /// Kind of failure of the last check. Absent if it succeeded, or if there was none yet.
    pub failure: Option<AppFailure>,
    /// Port of the app, if the last check succeeded.
    pub port: Option<u16>,
    /// Whether the app has passed a check since the agent started.
    #[serde(skip)]
    pub was_healthy: bool,
}

/// Progress of the app's own start, which includes the startups of its framework.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BootState {
    /// The app answers, and its startups have finished.
    Done,
    /// A startup has failed, and keeps the pod unready.
    Failed,
    /// The app does not answer yet, or its startups have not finished. An unknown state counts as this.
    #[serde(other)]
    Starting,
}

/// Kind of a failed health check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AppFailure {
    /// Nothing listens on the app's port.
    Down,
    /// The app did not answer in time, or its answer could not be read.
    NoAnswer,
    /// The status code was not 2xx. An unknown kind counts as this.
    #[serde(other)]
    BadAnswer,
}

/// Signing of calls to the app.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SigningStatus {
    /// Number of signing keys. With 0 keys, calls are not signed.
    #[serde(default)]
    pub keys: usize,
}

/// Election from the view of one agent.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ElectionStatus {
    /// Whether this agent is a candidate: its app is healthy, its pod is not draining, and its workload may lead.
    #[serde(rename = "standing")]
    pub is_candidate: bool,
    /// Whether this agent leads.
    pub leading: bool,
    /// Fencing token of the agent's own term, or of the last known leader.
    pub token: Option<u64>,
    /// Start of the agent's term. Absent if it does not lead.
    pub since: Option<Timestamp>,
    /// Pod that leads, if known.
    pub leader: Option<String>,
    /// Masters that vote.
    pub masters: Vec<MasterStatus>,
    /// Epoch of the set of these masters in `agent.json`.
    #[serde(default)]
    pub epoch: u64,
    /// Newest set of masters, if the ledger has not moved there yet.
    pub next: Option<NextMasters>,
    /// Whether masters without data must not start yet. See
    /// [`Election::awaits_agents`](crate::files::agent_config::Election::awaits_agents).
    #[serde(default)]
    pub awaits_agents: bool,
}

/// Masters to which the ledger is to move.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NextMasters {
    /// Epoch of their set in `agent.json`.
    pub epoch: u64,
    /// State of the masters. The ledger moves when all of them are available.
    pub masters: Vec<MasterStatus>,
    /// Whether the ledger cannot move by itself, because the former masters have elected no leader for some leases.
    pub stuck: bool,
}

/// State of a master.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MasterStatus {
    /// Address as `host:port`.
    pub address: String,
    /// Whether the master is available.
    pub reachable: bool,
    /// Problem of the master.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<Problem>,
}

/// State of a schedule on the leader.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ScheduleStatus {
    /// Name of the schedule.
    pub name: String,
    /// Time at which a leader first saw the schedule.
    pub created: Timestamp,
    /// Next tick. Absent while the schedule is suspended, disabled or paused, and after its end.
    pub next: Option<Timestamp>,
    /// Tick that runs now. If several run, it is the first.
    pub running: Option<Timestamp>,
    /// All open runs, including manual ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub runs: Vec<RunStatus>,
    /// Number of ticks that wait for a run to finish.
    #[serde(default)]
    pub waiting: u64,
    /// Whether the schedule is paused after a failure. An edit or a manual run resumes it.
    #[serde(default)]
    pub paused: bool,
    /// Results of the last runs, newest first. At most [`MAX_RESULTS`].
    pub results: Vec<FinishedRun>,
    /// Time at which the last successful run finished.
    pub last_success: Option<Timestamp>,
    /// Duration of the longest recent attempt that has succeeded or was interrupted. Absent while all are short.
    pub longest_run_seconds: Option<u64>,
    /// Number of successful runs, including manual ones.
    pub done: u64,
    /// Number of runs that failed after all attempts, or had no result before their deadline.
    pub failed: u64,
    /// Number of runs that a person or a later tick has cancelled.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cancelled: u64,
    /// Number of ticks that were skipped because an earlier one still ran.
    pub skipped: u64,
    /// Number of ticks that no leader could run in time.
    pub missed: u64,
    /// Missed ticks between the last runs, newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missed_ticks: Vec<MissedTicks>,
    /// Ticks that failed or were missed, and that no run has made up for.
    #[serde(
        rename = "undone",
        default,
        skip_serializing_if = "FailedTicks::is_empty"
    )]
    pub failed_ticks: FailedTicks,
    /// Time up to which a person has dismissed all failed and missed ticks.
    #[serde(default, skip_serializing_if = "is_default")]
    pub dismissed: Option<Timestamp>,
    /// Whether a leader up to 0.7.0 has stopped the schedule after status 410.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub disabled: bool,
    /// Whether a native schedule has reached its `limit` or its `endDate`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ended: bool,
    /// Time up to which all ticks are handled. No earlier tick runs any more.
    pub handled_until: Option<Timestamp>,
    /// Tick that is due, but has not reached its target.
    pub delayed: Option<DelayedTick>,
    /// Progress of an open run whose first attempt did not succeed.
    #[serde(flatten, with = "json::retry")]
    pub retry: Option<Message>,
    /// What the leader has done about requests.
    pub requests: Option<RequestReport>,
    /// Timetable of a native schedule. The resource has those of the others.
    pub timetable: Option<NativeTimetable>,
}

/// Timetable that the app has stored for a native schedule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum NativeTimetable {
    /// Interval in milliseconds.
    Every(u64),
    /// Cron expression.
    Cron {
        /// The expression.
        pattern: String,
        /// Its time zone. Without it, the app uses its own.
        time_zone: Option<String>,
    },
    /// A timetable that only newer versions know.
    #[serde(untagged)]
    Unknown(serde_json::Value),
}

/// What a leader has done about the requests for a schedule.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct RequestReport {
    /// Whether it has suspended the schedule.
    #[serde(skip_serializing_if = "is_default")]
    pub suspended: bool,
    /// Ids of the triggers in its file that have ended.
    #[serde(skip_serializing_if = "is_default")]
    pub finished_triggers: Vec<String>,
    /// Ids of the backfills in its file that have ended.
    #[serde(skip_serializing_if = "is_default")]
    pub finished_backfills: Vec<String>,
    /// Results of the last backfills, the newest first.
    #[serde(skip_serializing_if = "is_default")]
    pub backfills: Vec<BackfillCounts>,
}

/// Finished runs of a backfill.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackfillCounts {
    /// Id of the backfill.
    pub id: String,
    /// Number of all its finished runs.
    pub finished: usize,
    /// Number of those that have succeeded.
    pub done: usize,
}

impl ScheduleStatus {
    /// Returns whether the leader has stopped the schedule for a suspension.
    #[must_use]
    pub fn is_suspended(&self) -> bool {
        self.requests
            .as_ref()
            .is_some_and(|requests| requests.suspended)
    }

    /// Returns the newest run that was not cancelled. A cancelled run does not show whether the app works.
    #[must_use]
    pub fn last_result(&self) -> Option<&FinishedRun> {
        self.results.iter().find(|run| !run.is_cancelled())
    }
}

/// Maximum number of results that the leader keeps for a schedule.
pub const MAX_RESULTS: usize = 10;

/// Ticks that were missed with no result between them.
///
/// The counts place them among the results. Times cannot do that, because a clock may have been wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MissedTicks {
    /// Latest of these ticks.
    pub last: Timestamp,
    /// Number of these ticks.
    pub ticks: u64,
    /// [`ScheduleStatus::done`] when they were missed.
    pub done: u64,
    /// [`ScheduleStatus::failed`] when they were missed.
    pub failed: u64,
    /// [`ScheduleStatus::cancelled`] when they were missed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cancelled: u64,
}

impl MissedTicks {
    /// Returns the number of runs that had finished before.
    #[must_use]
    pub fn runs_before(&self) -> u64 {
        self.done + self.failed + self.cancelled
    }
}

/// Tick that is due, but has not reached its target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DelayedTick {
    /// Time at which the tick was due.
    pub due: Timestamp,
    /// Reason why it waits.
    #[serde(flatten, with = "json::cause")]
    pub cause: Message,
}

/// Run that finished after its schedule was renamed or removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RemovedRun {
    /// Former name of the schedule.
    pub schedule: String,
    /// Result of the run.
    pub result: FinishedRun,
}

/// Run of a schedule that has not finished.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RunStatus {
    /// Tick of the run. For a manual run, the time at which the leader accepted it.
    pub tick: Timestamp,
    /// Id of the trigger that requested the run.
    pub trigger: Option<String>,
    /// Id of the backfill that requested the run.
    pub backfill: Option<String>,
    /// Number of the current attempt.
    pub attempt: u32,
    /// Start of the attempt.
    pub start: Option<Timestamp>,
    /// Deadline of the attempt. Without a result, no other attempt starts earlier. A native run has none.
    pub deadline: Option<Timestamp>,
    /// Pod that makes the attempt. Absent if it is the leader's.
    pub pod: Option<String>,
    /// Whether the agent of the attempt has stopped sending heartbeats.
    #[serde(default, skip_serializing_if = "is_default")]
    pub silent: bool,
    /// Kubernetes node of the pod, if the attempt is silent.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub node: String,
}

impl RunStatus {
    /// Returns the pod of a silent attempt.
    #[must_use]
    pub fn lost_pod(&self) -> Option<LostPod> {
        let pod = self.pod.clone().filter(|_| self.silent)?;
        let node = self.node.clone();
        Some(LostPod { pod, node })
    }
}

/// State of a startup task for the pod's revision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StartupStatus {
    /// Name of the task.
    pub name: String,
    /// Revision of the task that this pod waits for. Empty for tasks that run once per pod.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub revision: String,
    /// Progress of the task.
    pub state: StartupState,
    /// Number of the last attempt that this agent knows.
    pub attempt: u32,
    /// Pod of that attempt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod: Option<String>,
    /// Start of that attempt, while it runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start: Option<Timestamp>,
    /// Deadline of the running attempt. No other attempt starts earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deadline: Option<Timestamp>,
    /// Deadline for which the task waits, or time of its next attempt. A task that has failed for good has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Timestamp>,
    /// Reason of the last attempt of a failed task, such as `ConnectionBroke`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Whether the agent of that attempt has stopped sending heartbeats.
    #[serde(default, skip_serializing_if = "is_default")]
    pub silent: bool,
    /// Pod of that silent attempt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lost_pod: Option<LostPod>,
    /// Whether this pod's app lacks the route, and leaves the task to another workload. Then `Done` is no proof that
    /// `revision` has run.
    #[serde(default, skip_serializing_if = "is_default")]
    pub delegated: bool,
    /// Whether an attempt of any release was stopped, so that only a person starts the next one. With `Done`, this
    /// concerns the next release.
    #[serde(rename = "timedOut", default, skip_serializing_if = "is_default")]
    pub is_blocked: bool,
    /// What the task waits for, or the error of the last attempt.
    #[serde(flatten, skip_serializing_if = "str::is_empty")]
    pub message: Message,
}

/// State of a startup task. `Pending`: it waits for a leader, for another task or for its next attempt. `Running`: an
/// attempt runs. `Done`: it has succeeded. `Failed`: all attempts failed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum StartupState {
    /// An attempt runs.
    Running,
    /// The task is done.
    Done,
    /// All attempts failed.
    Failed,
    /// The task waits for a leader, for a task before it, or for its next attempt. An unknown state counts as this.
    #[default]
    #[serde(other)]
    Pending,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::problem::ProblemKind;

    #[test]
    fn only_a_login_without_an_error_verifies_a_connection() {
        let refused = Problem {
            reason: ProblemKind::WrongPassword,
            message: "".into(),
            path: None,
        };
        for (partial, error, expected) in [
            (false, None, true),
            (true, None, false),
            (false, Some(refused), false),
        ] {
            let test = ConnectionTest {
                partial,
                error,
                is_empty: false,
            };
            assert_eq!(test.is_verified(), expected);
        }
    }

    #[test]
    fn runs_with_any_result_place_missed_ticks_among_the_results() {
        let missed = MissedTicks {
            last: Timestamp::UNIX_EPOCH,
            ticks: 1,
            done: 2,
            failed: 3,
            cancelled: 4,
        };
        assert_eq!(missed.runs_before(), 9);
    }
}
