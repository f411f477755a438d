//! Files that the operator writes for agents and apps.
//!
//! The files need no interpretation: defaults are filled in, durations are in milliseconds, and secrets are replaced by
//! the paths of their files.
//!
//! Agents of the last release read these files too. They ignore unknown fields.

pub mod commands;
pub mod history;
pub mod incidents;
pub mod installation;
pub mod notifications;
pub mod target;
pub mod tracing;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use self::history::RunHistory;
use self::incidents::Incidents;
use self::installation::Installation;
use self::notifications::Notifications;
use self::target::{Header, Target};
use self::tracing::Tracing;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::adoption::{Adoption, ClientStates};
use crate::agent_token::AgentToken;
use crate::enums::{
    CatchUpPolicy, Framework, Gate, Method, OnInterrupt, OnTimeout, Overlap, RunOn, StartupRun,
};
use crate::files::format::Format;
use crate::job_request::{JobAction, JobReceipt, JobRequest};
use crate::native_requests::NativeRequests;
use crate::redis_client::RedisClient;
use crate::redis_edit::{ConnectionCheck, RedisState};
use crate::reports::agent_problem::Problem;
use crate::reports::lists::{each_problem, each_request};
use crate::reports::termination::Termination;
use crate::request::{Backfill, Cancel, Receipt, Trigger};
use crate::retry::Retry;
use crate::role_move::{FormerServer, RoleMove};
use crate::switchover::{Borrowing, SwitchoverState};
use crate::syntax::is_default;
use crate::syntax::workdays::Workdays;

/// `agent.json`: configuration of the agents. It changes only if somebody edits the resource or a workload.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AgentFile {
    /// Format of the file.
    #[serde(default)]
    pub format: Format,
    /// `<namespace>/<cluster>`: name of the election, and part of its keys in Redis.
    pub cluster: String,
    /// Identity of the installation. Without it, agents do not notice others on the same Redis.
    pub installation: Option<Installation>,
    /// Resource that the operator has built the file from.
    pub resource: Option<Resource>,
    /// Token for which the port shows the app's texts. Without one, as under `cabloy dev`, it shows them to all.
    pub agent_token: Option<AgentToken>,
    /// Connections that agents test.
    #[serde(rename = "unproved", default, skip_serializing_if = "is_default")]
    pub unverified: Vec<ConnectionCheck>,
    /// App beside the agent.
    pub app: App,
    /// Settings of the election.
    pub election: Election,
    /// Destination of traces. Without it, nothing is traced.
    pub tracing: Option<Tracing>,
    /// Limits of the history.
    #[serde(default, skip_serializing_if = "is_default")]
    pub history: RunHistory,
    /// Messages to people. Without it, none are sent.
    pub notifications: Option<Notifications>,
    /// State that must survive even if Redis loses all data.
    #[serde(rename = "floor", default, skip_serializing_if = "is_default")]
    pub operator_state: OperatorState,
    /// Schedules that the leader runs.
    #[serde(default)]
    pub schedules: Vec<Schedule>,
    /// Tasks that run when a revision or a pod starts.
    #[serde(default)]
    pub startups: Vec<Startup>,
    /// Whether a startup task is unfinished, and no pod serves meanwhile. Only the operator sees pods without an agent.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_no_ready_pod: bool,
    /// Terminated pods for whose attempts leaders wait, by UID. Attempts claimed up to this time have ended.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub ended: BTreeMap<String, Timestamp>,
    /// Moves of data to other Redis servers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub moves: Vec<RoleMove>,
    /// Active server of each Redis client of the app, and changes of these servers.
    #[serde(default, skip_serializing_if = "is_default")]
    pub switchovers: SwitchoverState,
    /// Location of the native schedules. Without it, agents do not watch them, and the framework writes them.
    pub guard: Option<Guard>,
    /// Location of the app's queues. Without it, they are not watched.
    pub queues: Option<Queues>,
    /// Keys of each role. Without it, the load of the Redis servers is not watched.
    pub redis_load: Option<crate::reports::redis_load::RedisLoad>,
    /// Location of the native schedules that schedules take over. Absent if there are none.
    /// Until 0.9: a leader of 0.7.0 removes them there, and refuses `takesOver` without this field.
    pub takeover: Option<Takeover>,
    /// Existing revisions of the app, by the hash in the labels of their pods.
    ///
    /// The label is `pod-template-hash`, or `controller-revision-hash` for `StatefulSets` and `DaemonSets`.
    #[serde(default)]
    pub revisions: BTreeMap<String, Revision>,
    /// Workloads that should have pods, by name. It is empty unless there are several.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub workloads: BTreeMap<String, Workload>,
    /// Workloads whose manifests have no probe of the app's port, by name. Their apps may never open it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub unprobed_ports: BTreeMap<String, UnprobedPort>,
    /// Names of schedules that the file contains, but the agent cannot use. Their state must stay in the ledger.
    #[serde(skip)]
    pub unusable_schedules: BTreeSet<String>,
}

/// Identity of a resource. One that is deleted and created again may take over the files of its predecessor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Resource {
    /// UID of the resource.
    pub uid: String,
    /// Time of the first file with this UID. An earlier tick runs only within its `catchUp.window`.
    pub since: Timestamp,
    /// Whether it has taken over the files, and with them the ledger, which has the tasks of the predecessor.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_predecessor: bool,
}

/// `leader.json`: fields of [`AgentFile`] that only the leader needs. They change while the app runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LeaderFile {
    /// Format of the file.
    #[serde(default)]
    pub format: Format,
    /// See [`AgentFile::operator_state`].
    #[serde(rename = "floor", default, skip_serializing_if = "is_default")]
    pub operator_state: OperatorState,
    /// See [`AgentFile::ended`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub ended: BTreeMap<String, Timestamp>,
    /// See [`AgentFile::moves`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub moves: Vec<RoleMove>,
    /// See [`AgentFile::switchovers`]. The preload reads this field and `moves`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub switchovers: SwitchoverState,
}

impl AgentFile {
    /// Returns whether the preload reports the app's startups. The operator turns that on together with the guard.
    #[must_use]
    pub fn preload_reports(&self) -> bool {
        self.guard.is_some()
    }

    /// Returns the headers of the app and of all targets.
    pub fn headers(&self) -> impl Iterator<Item = &Header> {
        headers(&self.app, &self.schedules, &self.startups)
    }

    /// Returns whether another workload may have a route that a pod of `workload` lacks.
    #[must_use]
    pub fn has_other_workloads(&self, workload: &str) -> bool {
        // An agent outside Kubernetes belongs to no workload.
        !workload.is_empty() && self.workloads.keys().any(|other| other != workload)
    }

    /// Returns whether the manifest of a workload shows no sign of the app's port.
    #[must_use]
    pub fn lacks_port(&self, workload: &str) -> bool {
        self.unprobed_ports
            .get(workload)
            .is_some_and(|port| !port.is_declared)
    }

    /// Returns whether the leader may ask another pod to run the schedule: because of `runOn: AnyPod`, or because its
    /// own workload lacks the route.
    #[must_use]
    pub fn may_assign(&self, schedule: &Schedule) -> bool {
        schedule.is_spread() || (!self.workloads.is_empty() && schedule.target.role().is_none())
    }

    /// Splits the configuration into the two files.
    #[must_use]
    pub fn split(mut self) -> (Self, LeaderFile) {
        let leader = LeaderFile {
            format: Format,
            operator_state: std::mem::take(&mut self.operator_state),
            ended: std::mem::take(&mut self.ended),
            moves: std::mem::take(&mut self.moves),
            switchovers: std::mem::take(&mut self.switchovers),
        };
        (self, leader)
    }

    /// Returns the configuration with the fields of `leader.json`.
    #[must_use]
    pub fn join(
        self,
        LeaderFile {
            format: _,
            operator_state,
            ended,
            moves,
            switchovers,
        }: LeaderFile,
    ) -> Self {
        Self {
            operator_state,
            ended,
            moves,
            switchovers,
            ..self
        }
    }
}

/// Returns the headers of an app and of all its targets.
pub fn headers<'a>(
    app: &'a App,
    schedules: &'a [Schedule],
    startups: &'a [Startup],
) -> impl Iterator<Item = &'a Header> {
    let targets = schedules
        .iter()
        .map(|schedule| &schedule.target)
        .chain(startups.iter().map(|startup| &startup.target));
    app.headers.iter().chain(targets.flat_map(Target::headers))
}

/// App that the agent calls.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct App {
    /// Name of the app, which is part of its Redis keys.
    pub name: String,
    /// Framework of the app. It determines how the agent reads responses: in `CabloyJS` 4, status 200 can mean a
    /// failure.
    pub framework: Framework,
    /// Host of the app. Default: 127.0.0.1, because the app is in the agent's pod. In docker-compose, the app
    /// has a host of its own.
    pub host: Option<String>,
    /// Port of the app.
    pub port: u16,
    /// Port on which the app may listen instead, if the resource names none and `port` is a guess.
    pub fallback_port: Option<u16>,
    /// Health check of the app.
    pub health: Health,
    /// Maximum number of calls that run at the same time. The default is omitted.
    #[serde(
        default = "default_max_concurrent_calls",
        skip_serializing_if = "is_default_max_concurrent_calls"
    )]
    pub max_concurrent_calls: u32,
    /// Whether status 409 means that the run is in progress, also for routes that are not idempotent.
    #[serde(default, skip_serializing_if = "is_default")]
    pub conflict_means_running: bool,
    /// Headers of all requests to the app.
    #[serde(default, skip_serializing_if = "is_default")]
    pub headers: Vec<Header>,
    /// Startups of the app whose failure does not keep a pod unready.
    #[serde(default, skip_serializing_if = "is_default")]
    pub optional_startups: Vec<String>,
}

/// Maximum number of calls that run at the same time, if the resource does not set it.
pub const MAX_CONCURRENT_CALLS: u32 = 50;

fn default_max_concurrent_calls() -> u32 {
    MAX_CONCURRENT_CALLS
}

#[expect(
    clippy::trivially_copy_pass_by_ref,
    reason = "serde passes a reference"
)]
fn is_default_max_concurrent_calls(limit: &u32) -> bool {
    *limit == MAX_CONCURRENT_CALLS
}

/// Health check of the app.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Health {
    /// The app is healthy if it accepts a connection.
    Tcp {},
    /// The app is healthy if it answers this request with status 2xx.
    Http {
        /// Method of the request.
        method: Method,
        /// Path of the request.
        path: String,
    },
}

/// Settings of the election.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Election {
    /// Duration of a lease in milliseconds. The leader renews it after each third of this time.
    pub ttl_ms: u64,
    /// Sets of masters, oldest first. The ledger moves to the newest set. Default: the servers of role `redlock`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sets: Vec<MasterSet>,
    /// Whether masters without data must not start yet, because some agents may still use the former masters.
    #[serde(default, skip_serializing_if = "is_default")]
    pub awaits_agents: bool,
}

/// Masters that elect the leader and hold the ledger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MasterSet {
    /// Number of the set, which is part of its keys. Newer sets have higher numbers.
    pub epoch: u64,
    /// Redis servers of the set.
    pub masters: Vec<RedisClient>,
}

/// State that the operator keeps, so that it survives the loss of all Redis data.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OperatorState {
    /// Highest known fencing token. New tokens are higher.
    #[serde(default)]
    pub token: u64,
    /// Finished revisions of each startup task.
    #[serde(default)]
    pub startups: BTreeMap<String, Vec<String>>,
    /// For each startup task and revision of it, a digest of the image's name and the target. Agents do not use them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub startup_digests: BTreeMap<String, BTreeMap<String, String>>,
    /// The same, as releases up to 0.6.0 store it. Their digest of `latest` covers the rollout too. The operator moves
    /// these to `startup_digests`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub startup_inputs: BTreeMap<String, BTreeMap<String, String>>,
    /// For each startup task and revision of it, digests of the further images that bring the app's code. They are no
    /// part of `startup_digests`, because an operator of 0.7.0 would then repeat the task. Agents do not use them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub startup_code_images: BTreeMap<String, BTreeMap<String, BTreeSet<String>>>,
    /// For each startup task and revision of it, the `imageID` of each build that it stands for. Agents do not use them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub startup_builds: BTreeMap<String, BTreeMap<String, BTreeSet<String>>>,
    /// For each task with `OncePerPod`, the workloads in which it has succeeded. It is empty unless there are several.
    #[serde(default, skip_serializing_if = "is_default")]
    pub pod_startups: BTreeMap<String, BTreeSet<String>>,
    /// For each startup task and revision of it, the `imageID` of the build on which it has succeeded. Agents do not
    /// use them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub startup_images: BTreeMap<String, BTreeMap<String, String>>,
    /// For each startup task, the `imageID` of the builds that were replaced before it succeeded, while pods have them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub replaced_images: BTreeMap<String, BTreeSet<String>>,
    /// Ports of the app on which it has answered in some pod.
    #[serde(default, skip_serializing_if = "is_default")]
    pub answered_ports: BTreeSet<u16>,
    /// Requests for runs. Agents do not use them.
    #[serde(
        default,
        deserialize_with = "each_request",
        skip_serializing_if = "is_default"
    )]
    pub requests: Vec<Receipt>,
    /// Requests for failed jobs that are carried out, and still in their annotation.
    #[serde(
        rename = "finishedRetries",
        default,
        deserialize_with = "each_request",
        skip_serializing_if = "is_default"
    )]
    pub job_receipts: Vec<JobReceipt>,
    /// Redis settings of the workloads.
    #[serde(default, skip_serializing_if = "is_default")]
    pub redis: RedisState,
    /// States of the clients that the resource takes over. Only the preload reads them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub adoption: ClientStates,
    /// Servers that roles have left in their last edits. Agents do not use them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub former_servers: Vec<FormerServer>,
    /// Version of `agent.json`. Each change gets a higher one. A file without one has 0.
    #[serde(default, skip_serializing_if = "is_default")]
    pub config_version: u64,
    /// Last ends of apps that Kubernetes knows the cause of, oldest first.
    #[serde(default, skip_serializing_if = "is_default")]
    pub terminations: Vec<Termination>,
    /// Workloads whose pods do not work, and recent incidents, for the leader's messages.
    #[serde(
        default,
        deserialize_with = "each_problem",
        skip_serializing_if = "is_default"
    )]
    pub workload_problems: Vec<Problem>,
    /// Problems that outlast their evidence. Agents do not use them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub incidents: Incidents,
}

/// Guard of the native schedules, which `BullMQ` repeats.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Guard {
    /// Role of the Redis server with the app's queues.
    pub role: String,
    /// Prefix of the queues' keys.
    pub prefix: String,
    /// Name of the schedules' queues, without the tenant at its start.
    pub queue: String,
    /// Location of the app's startup flags. Until 0.9: an agent of 0.7.0 refuses the guard without this field.
    pub startups: StartupFlags,
    /// Suspensions and manual runs from the annotations.
    #[serde(default, skip_serializing_if = "is_default")]
    pub requests: NativeRequests,
    /// Number of retained jobs in each queue. Without it, the guard removes none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history: Option<History>,
}

/// Queues of the app, which agents count.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Queues {
    /// Role of the Redis server with the queues.
    pub role: String,
    /// Prefix of the queues' keys.
    pub prefix: String,
    /// Number of retained jobs in each queue. Without it, the leader removes none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history: Option<History>,
    /// Whether the resource does not ask for the counts. Then it is no fault if Redis does not allow them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub optional: bool,
    /// Open requests for jobs. A field that narrows a request needs a new action: an agent that ignores the field would
    /// act on all jobs, but it skips an unknown action.
    #[serde(
        rename = "moreRequests",
        default,
        deserialize_with = "each_request",
        skip_serializing_if = "is_default"
    )]
    pub job_requests: Vec<JobRequest>,
}

impl Queues {
    /// Returns the open requests for jobs. Removals come last, because the others lose nothing.
    pub fn requests(&self) -> impl Iterator<Item = &JobRequest> {
        let (removals, others): (Vec<_>, Vec<_>) = self
            .job_requests
            .iter()
            .partition(|request| request.action == JobAction::Remove);
        others.into_iter().chain(removals)
    }
}

/// Location of native schedules that can be taken over.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Takeover {
    /// Role of the Redis server with the app's queues.
    pub role: String,
    /// Prefix of the queues' keys.
    pub prefix: String,
    /// Name of the schedules' queues, without the tenant at its start.
    pub queue: String,
}

/// Location of the startup flags.
///
/// `CabloyJS` sets a flag for each startup that has just run, so that it does not run again for a while (`debounce`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StartupFlags {
    /// Role of the Redis server with the flags.
    pub role: String,
    /// Pattern of the keys, for `SCAN`.
    pub keys: String,
}

/// Number of retained jobs of a queue.
#[serde_with::skip_serializing_none]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct History {
    /// Number of retained completed jobs. Without it, all are retained.
    pub completed: Option<u32>,
    /// Number of retained failed jobs. Without it, all are retained.
    pub failed: Option<u32>,
}

/// Revision of the app: the pods of one `ReplicaSet` or `ControllerRevision`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Revision {
    /// Whether the workload has a newer revision.
    #[serde(default, skip_serializing_if = "is_default")]
    pub outdated: bool,
    /// Port of the app in these pods, if their manifest decides that. Default: that of [`App`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// Header `Host` of the readiness probe in these pods. Requests have it, unless the resource writes another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host_header: Option<String>,
    /// Startup tasks of the revision, with the revision of each task.
    #[serde(default)]
    pub startups: BTreeMap<String, String>,
    /// Whether `startups` may still change, because kubelet has not reported which build the pods run.
    #[serde(default, skip_serializing_if = "is_default")]
    pub awaits_image: bool,
    /// Place of the revision in the history of its workload. Only revisions with startup tasks need it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<RevisionPosition>,
    /// Age of its code, which compares across workloads. Only apps with native schedules need it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_seen: Option<FirstSeen>,
}

/// When the code of a revision first appeared, in seconds since the Unix epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstSeen {
    /// Creation of the first revision with the same image, in any workload.
    pub image: i64,
    /// Creation of this revision.
    pub revision: i64,
}

/// Place of a revision in the history of its workload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevisionPosition {
    /// Name of the workload.
    pub workload: String,
    /// UID of the object that numbers the revisions. A workload that is created again has another one.
    pub owner: String,
    /// Number of the revision. A rollback gives an old revision the highest number.
    pub number: u64,
}

/// One of several workloads of the app.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Workload {
    /// Whether its pods may lead, and so run schedules that name no workloads.
    pub elect: bool,
}

/// What a manifest says about an app's port that Kubernetes does not probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnprobedPort {
    /// Whether the container declares it. A worker may have that declaration only as a copy.
    #[serde(rename = "declared")]
    pub is_declared: bool,
}

/// Schedule. It has either `cron` or `every_ms`.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub struct Schedule {
    /// Unique name of the schedule in the cluster.
    pub name: String,
    /// Cron expression in the syntax of [`crate::syntax::cron::parse`].
    pub cron: Option<String>,
    /// Interval in milliseconds, counted from the Unix epoch.
    pub every_ms: Option<u64>,
    /// Time zone of the cron expression.
    pub time_zone: String,
    /// Working days of the cron expression. Without them, it ticks on all days.
    pub workdays: Option<Workdays>,
    /// What happens to a tick if the previous run has not finished.
    pub overlap: Overlap,
    /// Maximum delay of a tick in milliseconds. The delay of a tick is always the same.
    pub jitter_ms: u64,
    /// Timeout of an attempt in milliseconds. No other attempt starts earlier, unless there is a result.
    pub timeout_ms: u64,
    /// Longer timeout that replaces `timeout_ms`, which the stored hash of a paused schedule covers.
    pub default_timeout_ms: Option<u64>,
    /// What happens to a run without a result before its deadline.
    pub on_timeout: OnTimeout,
    /// Retry policy for failed runs.
    pub retry: Retry,
    /// Whether ticks are suspended.
    pub suspend: bool,
    /// Missed ticks that run later.
    ///
    /// The stored hash of a paused schedule covers this text, so this field and the following ones omit their defaults.
    #[serde(default, skip_serializing_if = "is_default")]
    pub catch_up: CatchUp,
    /// Whether the latest tick also runs after the window of `catch_up`, if it provably has not run.
    #[serde(default, skip_serializing_if = "is_default")]
    pub runs_latest: bool,
    /// Last time at which a person has suspended, resumed or run the schedule. No leader may have seen that.
    pub requested_at: Option<Timestamp>,
    /// Time at which the schedule was added, resumed or edited without a leader. Absent once a leader has it.
    pub edited_at: Option<Timestamp>,
    /// Whether only a request suspends the schedule, and not the spec.
    #[serde(default, skip_serializing_if = "is_default")]
    pub suspended_by_request: bool,
    /// Whether a failed run pauses the schedule. An edit or a manual run resumes it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub pause_on_failure: bool,
    /// Requested manual runs. Each of them runs once.
    #[serde(
        default,
        deserialize_with = "each_request",
        skip_serializing_if = "is_default"
    )]
    pub triggers: Vec<Trigger>,
    /// Requested backfills. Each of them runs once.
    #[serde(
        default,
        deserialize_with = "each_request",
        skip_serializing_if = "is_default"
    )]
    pub backfills: Vec<Backfill>,
    /// Periods whose failed or missed ticks run again.
    #[serde(
        default,
        deserialize_with = "each_request",
        skip_serializing_if = "is_default"
    )]
    pub repairs: Vec<Backfill>,
    /// What happens to a run whose pod or app has ended.
    #[serde(default, skip_serializing_if = "is_default")]
    pub on_interrupt: OnInterrupt,
    /// Id of a request to set the state back to the present if it is ahead of the clock. Each id counts once.
    pub rewind: Option<String>,
    /// Request to cancel open runs.
    pub cancel: Option<Cancel>,
    /// Request to dismiss the ticks that failed or were missed up to this time.
    pub dismiss: Option<Timestamp>,
    /// Purpose of the schedule, for people.
    pub description: Option<String>,
    /// Native schedule that this schedule replaces, as `<module>.<schedule>`.
    pub takes_over: Option<String>,
    /// Pod that calls its app.
    #[serde(default, skip_serializing_if = "is_default")]
    pub run_on: RunOn,
    /// Workloads whose pods may do that with `AnyPod`. Empty: all that may lead.
    #[serde(default, skip_serializing_if = "is_default")]
    pub workloads: Vec<String>,
    /// Target that each run calls.
    pub target: Target,
}

impl Schedule {
    /// Returns the timeout of an attempt.
    #[must_use]
    pub fn timeout(&self) -> Duration {
        Duration::from_millis(self.default_timeout_ms.unwrap_or(self.timeout_ms))
    }

    /// Removes all requests that came from annotations. A suspension in the spec stays.
    pub fn clear_requests(&mut self) {
        self.triggers.clear();
        self.backfills.clear();
        self.repairs.clear();
        self.rewind = None;
        self.cancel = None;
        self.dismiss = None;
        if self.suspended_by_request {
            self.suspend = false;
            self.suspended_by_request = false;
        }
    }

    /// Returns the backfills, and then the repairs. They share their ids.
    pub fn periods(&self) -> impl Iterator<Item = &Backfill> {
        self.backfills.iter().chain(&self.repairs)
    }

    /// Returns whether the schedule ticks at most once an hour.
    #[must_use]
    pub fn is_rare(&self) -> bool {
        let Some(cron) = &self.cron else {
            return self.every_ms >= Some(3_600_000);
        };
        if ["@minutely", "@secondly"].contains(&cron.trim()) {
            return false;
        }

        // The last four fields are hour, day, month and weekday. Second and minute must each be a single number.
        cron.split_whitespace()
            .rev()
            .skip(4)
            .all(|field| field.parse::<u8>().is_ok())
    }

    /// Returns whether a deploy may interrupt a run, and a further attempt would follow.
    #[must_use]
    pub fn repeats_after_deploy(&self) -> bool {
        let outlasts_pod = self.timeout_ms >= 60_000 && self.retry.limit > 0;
        self.target.role().is_none() && (outlasts_pod || self.on_interrupt == OnInterrupt::Retry)
    }

    /// Returns whether other pods than the leader's may run the schedule.
    #[must_use]
    pub fn is_spread(&self) -> bool {
        self.run_on == RunOn::AnyPod && self.target.role().is_none()
    }
}

/// Missed ticks that run later.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CatchUp {
    /// Maximum age of a missed tick in milliseconds.
    pub window_ms: u64,
    /// Which of these ticks run.
    pub policy: CatchUpPolicy,
}

impl Default for CatchUp {
    fn default() -> Self {
        Self {
            window_ms: 60_000,
            policy: CatchUpPolicy::default(),
        }
    }
}

/// Startup task.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Startup {
    /// Unique name of the task in the cluster.
    pub name: String,
    /// Whether the task runs once per revision or once per pod.
    pub run: StartupRun,
    /// Tasks that must be done first.
    #[serde(default)]
    pub after: Vec<String>,
    /// What waits for this task.
    pub gate: Gate,
    /// Time that an attempt gets in any case, in milliseconds.
    pub timeout_ms: u64,
    /// Longer timeout of a migration whose user has written none. A startup probe may leave less time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default_timeout_ms: Option<u64>,
    /// Each claim stores this key, and a stopped attempt blocks the task while the key is current. `cabloy run` changes
    /// it. Without an operator there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub block_key: Option<String>,
    /// Retry policy for failed attempts.
    pub retry: Retry,
    /// Whether the user has written no `retry`. The kind of failure and the state of the app then decide too.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_default_retry: bool,
    /// Target that the task calls.
    pub target: Target,
    /// Reason why this agent cannot run the task. Its pod waits until another agent has done it.
    #[serde(skip)]
    pub unusable: Option<String>,
}

impl Startup {
    /// Returns the timeout of an attempt.
    #[must_use]
    pub fn timeout(&self) -> Duration {
        Duration::from_millis(self.default_timeout_ms.unwrap_or(self.timeout_ms))
    }
}

/// `boot.json`: tells the preload script how to configure the app.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BootFile {
    /// Format of the file.
    #[serde(default)]
    pub format: Format,
    /// Name of the app. An app with another name does not start with this configuration.
    pub app: String,
    /// Framework of the app. It determines the format of the configuration.
    pub framework: Framework,
    /// Roles with a file `<role>.json`.
    pub roles: Vec<String>,
    /// Folders with additional configuration. The configuration of the roles takes precedence.
    #[serde(default)]
    pub config_from: Vec<String>,
    /// Whether the configuration is merged into a Vona app's own.
    #[serde(default, skip_serializing_if = "is_default")]
    pub config_merge: bool,
    /// Whether a `CabloyJS` 4 app repeats a startup with `debounce` after it failed or its process died.
    #[serde(default, rename = "guardsStartups", skip_serializing_if = "is_default")]
    pub repeats_failed_startups: bool,
    /// Clients that the resource takes over. Absent without a preload, and in the files of releases up to 0.6.0.
    #[serde(default, skip_serializing_if = "is_default")]
    pub adoption: Option<Adoption>,
    /// Role that has the connection `default`. `CabloyJS` 4 uses its server for clients without a role.
    #[serde(default, skip_serializing_if = "is_default")]
    pub default_role: Option<String>,
    /// Native schedules, as `<module>.<schedule>`, that the app must not run, because schedules of the resource replace
    /// them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub takes_over: BTreeSet<String>,
    /// Roles of Vona whose prefix does not follow the app's configuration, because a release up to 0.4.0 has stored
    /// their keys. Absent for other frameworks, and in the files of releases up to 0.5.0.
    #[serde(default, skip_serializing_if = "is_default")]
    pub fixed_prefixes: Option<BTreeSet<String>>,
    /// Absent if the pod's processes cannot take part in a switchover.
    #[serde(default, skip_serializing_if = "is_default")]
    pub borrowing: Option<Borrowing>,
}

/// Returns `value` as formatted JSON with a final newline.
///
/// # Errors
/// `value` cannot be converted to JSON. This does not happen for the types of this module.
pub fn to_text<T: Serialize + ?Sized>(value: &T) -> serde_json::Result<String> {
    serde_json::to_string_pretty(value).map(|text| text + "\n")
}

#[cfg(test)]
mod tests {
    mod schedules;

    use super::*;
    use crate::request::is_manual_id;

    #[test]
    fn ids_are_words() {
        for id in ["a", "2026-11-23", "A.b_c", &"x".repeat(63)] {
            assert!(is_manual_id(id), "{id}");
        }
        for id in ["", "a/b", "a b", "a~b", "ü", &"x".repeat(64)] {
            assert!(!is_manual_id(id), "{id}");
        }
    }
}
