//! The table of all problems. Each view asks it what a problem means, and keeps no list of its own.

use serde::{Deserialize, Serialize};

use crate::condition::ConditionType;

/// Effect of a problem on the resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Severity {
    /// Information only. The condition stays True.
    Hint,
    /// Somebody should act. The resource stays ready.
    Warning,
    /// The resource is not ready. The problem is temporary.
    Transient,
    /// The resource is not ready until somebody acts.
    Error,
}

/// Part of the system that has a problem. A fault in one layer often causes problems in the later ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Layer {
    /// The operator, and what it refuses to apply.
    Operator,
    /// Redis servers, and moves between them.
    Redis,
    /// Pods and their agents.
    Pods,
    /// The app in the pods, with its startup tasks and queues.
    App,
    /// Schedules, and the reports about them.
    Schedules,
}

/// Who finds a problem, and so has the newest knowledge of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// The operator.
    Operator,
    /// The agent of each pod, about that pod.
    Agent,
    /// The leader, about the whole app.
    Leader,
    /// Each reader, when it evaluates a schedule.
    Schedule,
}

/// Alert of the chart that fires if a problem lasts. Its name is `Cabloy` and the name of the variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Alert {
    /// The problem is a hint, or a person has asked for this state.
    None,
    /// No pod of the operator answers.
    OperatorDown,
    /// The resource is not ready.
    ClusterNotReady,
    /// No pod can use a master.
    RedisDown,
    /// The leader cannot use the server of a role.
    RoleUnreachable,
    /// The app has no pod.
    PodsGone,
    /// No pod leads.
    NoLeader,
    /// A schedule needs attention.
    ScheduleNeedsAttention,
    /// A receiver gets no messages.
    NotificationsFailing,
    /// Any other warning.
    WorkAtRisk,
}

/// Where a person finds out more about a problem. Views add the command for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Advice {
    /// The message says all that is known.
    None,
    /// In the app's log of the failed run.
    RunLog,
    /// In the last lines of the app's log.
    AppLog,
    /// By a test of the Redis servers from inside a pod.
    Probe,
    /// In the load of the Redis servers.
    Load,
}

/// How a problem relates to others, or to time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trait {
    /// A pod with this problem cannot lead.
    Blocks,
    /// It follows from a problem that keeps all pods from leading, which then stands for it.
    Symptom,
    /// It is a step of a deploy or an edit, and needs no action.
    Progress,
    /// It may explain a [`Self::LikelyEffect`]. For example, an unchecked edit may name the wrong server.
    LikelyCause,
    /// It often has another cause. For example, a rollout waits for an unhealthy app.
    LikelyEffect,
    /// It is a result and does not pass by itself, so receivers get a message at once.
    Urgent,
    /// It is a hint that can cost data or delay work, so the status shows it too.
    Caution,
    /// It makes pods crash, so it comes before their faults.
    EndsPods,
}

/// Row of the table.
struct Row {
    name: &'static str,
    condition: ConditionType,
    severity: Severity,
    layer: Layer,
    source: Source,
    alert: Alert,
    advice: Advice,
    traits: &'static [Trait],
}

macro_rules! row {
    (
        $kind:ident, $condition:ident, $severity:ident, $layer:ident, $source:ident,
        $alert:ident, $advice:ident $(, [$($trait:ident),+])?
    ) => {
        &Row {
            name: stringify!($kind),
            condition: ConditionType::$condition,
            severity: Severity::$severity,
            layer: Layer::$layer,
            source: Source::$source,
            alert: Alert::$alert,
            advice: Advice::$advice,
            traits: &[$($(Trait::$trait),+)?],
        }
    };
}

macro_rules! problems {
    (
        $($condition:ident { $($(#[$doc:meta])+ $kind:ident: $($column:tt),+;)+ })+ ;
        $($(#[$local_doc:meta])+ $local:ident in $nearest:ident: $($local_column:tt),+;)+
    ) => {
        /// Kind of a problem. Its name is the reason of the condition and of the Event.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub enum ProblemKind {
            $($($(#[$doc])+ $kind,)+)+
            $($(#[$local_doc])+ $local,)+
            /// A kind that only newer versions know.
            #[serde(other)]
            Other,
        }

        impl ProblemKind {
            /// All kinds that a condition can show.
            pub const ALL: &[Self] = &[$($(Self::$kind,)+)+];

            /// Returns the kind with this name, if this version knows it.
            #[must_use]
            pub fn named(name: &str) -> Option<Self> {
                match name {
                    $($(stringify!($kind) => Some(Self::$kind),)+)+
                    $(stringify!($local) => Some(Self::$local),)+
                    _ => None,
                }
            }

            fn row(self) -> &'static Row {
                match self {
                    $($(Self::$kind => row!($kind, $condition, $($column),+),)+)+
                    $(Self::$local => row!($local, $nearest, $($local_column),+),)+
                    Self::Other => {
                        row!(Other, AgentsHealthy, Warning, Pods, Agent, WorkAtRisk, None)
                    }
                }
            }
        }
    };
}

impl ProblemKind {
    /// Returns the name.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.row().name
    }

    /// Returns the condition that shows the problem.
    #[must_use]
    pub fn condition(self) -> ConditionType {
        self.row().condition
    }

    /// Returns the severity of the problem.
    #[must_use]
    pub fn severity(self) -> Severity {
        self.row().severity
    }

    /// Returns the part of the system that has the problem.
    #[must_use]
    pub fn layer(self) -> Layer {
        self.row().layer
    }

    /// Returns who finds the problem.
    #[must_use]
    pub fn source(self) -> Source {
        self.row().source
    }

    /// Returns the alert that covers the problem.
    #[must_use]
    pub fn alert(self) -> Alert {
        self.row().alert
    }

    /// Returns where a person finds out more.
    #[must_use]
    pub fn advice(self) -> Advice {
        self.row().advice
    }

    /// Returns whether the problem has this trait.
    #[must_use]
    pub fn has(self, wanted: Trait) -> bool {
        self.row().traits.contains(&wanted)
    }
}

impl std::fmt::Display for ProblemKind {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(self.as_str())
    }
}

// To add a problem, add one line here.
// The columns under each condition are: severity, layer, source, alert, advice, traits.
problems! {
    Accepted {
        /// A field is invalid. The last valid version of the resource stays applied.
        ///
        /// Correct the field. The message names it, and says what to write.
        Invalid: Error, Operator, Operator, ClusterNotReady, None;
        /// The resource is valid, but has unusual settings.
        ///
        /// Check that you want the settings that the message names.
        AcceptedWithWarnings: Hint, Operator, Operator, None, None;
    }
    WorkloadsApplied {
        /// A workload does not exist.
        ///
        /// Correct `workloads[].name`, or create the workload in the namespace of the resource.
        WorkloadNotFound: Error, Operator, Operator, ClusterNotReady, None;
        /// A workload belongs to another resource.
        ///
        /// Remove it from the `workloads` of one of the two resources.
        AlreadyClaimed: Error, Operator, Operator, ClusterNotReady, None;
        /// A workload does not have the container of the app.
        ///
        /// Correct `workloads[].container`. The message lists the containers of the workload.
        ContainerNotFound: Error, Operator, Operator, ClusterNotReady, None;
        /// The manifest of a workload sets `NODE_OPTIONS` itself, so the operator cannot add its
        /// scripts. The first deploy of a new Deployment waits. Other pods wait for no migration,
        /// run no command, and use the Redis of the image.
        ///
        /// Move its flags to `workloads[].nodeOptions`, and remove the variable from the manifest.
        NodeOptionsConflict: Error, Operator, Operator, ClusterNotReady, None;
        /// The startup probe of a workload could restart the container while a command migrates. The operator leaves
        /// the workload as it is.
        ///
        /// Write the `failureThreshold` that the message names, or a shorter `timeout` for the startup task.
        StartupProbeTooShort: Error, Operator, Operator, ClusterNotReady, None;
        /// The manifest of a workload uses names that the agent needs. Or one of its containers declares the agent's
        /// port.
        ///
        /// Rename what the message names. If it names a port, give the container another one, or remove the declaration
        /// if the container does not listen there.
        NameConflict: Error, Operator, Operator, ClusterNotReady, None;
        /// The pods need a `ConfigMap`, but one with this name exists that the operator has not created.
        ///
        /// Rename that `ConfigMap`, or the `CabloyCluster`.
        ConfigMapConflict: Error, Operator, Operator, ClusterNotReady, None;
        /// Something keeps removing the agent from a workload. After three times in ten minutes, the operator stops
        /// adding it.
        ///
        /// Deploy without `kubectl replace`, `helm --force`, `Replace=true` of Argo CD and empty keys such as
        /// `initContainers:`. Then edit the resource.
        RepeatedlyRemoved: Error, Operator, Operator, ClusterNotReady, None;
        /// An admission webhook, a policy, a quota or a missing permission rejects the workload with its agent. Or it
        /// would reject the new pods.
        ///
        /// Allow the agent's container, or write `agent.resources`. The message names the cause, which can also be an
        /// annotation of the workload that forbids the agent. The operator tries again every minute.
        WorkloadRefused: Error, Operator, Operator, ClusterNotReady, None;
        /// A further container of the pod has the app's image, and starts before a migration. It cannot wait if the
        /// migration is no command before the app's start, if it sets `NODE_OPTIONS` in `env`, or if it is an init
        /// container.
        ///
        /// If it takes jobs or uses the database, move it to a Deployment of its own, and add that to `workloads`.
        ContainerNotGated: Hint, Operator, Operator, None, None, [Caution];
        /// A Secret in `envFrom` may also set `NODE_OPTIONS`. The operator overrides that value, and these pods
        /// cannot report whether there is one.
        ///
        /// If it does set the variable, move its flags to `workloads[].nodeOptions`.
        AppliedOverEnvFrom: Hint, Operator, Operator, None, None;
        /// A workload has several containers, and does not show which one runs the app.
        ///
        /// Name the app's container in `workloads[].container`. See `docs/operate/deploys.md#container-and-port`.
        ContainerUnclear: Hint, Operator, Operator, None, None, [LikelyCause];
        /// The app's container has several ports, and does not show on which one the app listens.
        ///
        /// Write the port in `app.port`. See `docs/operate/deploys.md#container-and-port`.
        PortUnclear: Hint, Operator, Operator, None, None, [LikelyCause];
        /// The app has its data in another Redis database than the resource names. Its clients stay there, and it keeps
        /// serving.
        ///
        /// Write the lines of the message into the resource. That moves nothing. If you want another server, edit the
        /// resource again afterwards. To leave the data behind, write `move: None` in the role instead.
        OtherDatabase: Error, Operator, Operator, ClusterNotReady, None;
        /// The last deploy removed injected fields, and the operator has added them again. Pods may have started
        /// without them.
        ///
        /// Remove the empty key that the message names from the manifest, or use server-side apply.
        RemovedByDeploy: Hint, Operator, Operator, None, None;
        /// The agent changes the quality of service of the pods from Guaranteed to Burstable.
        ///
        /// Write equal requests and limits for CPU and memory in `agent.resources`.
        NotGuaranteed: Hint, Operator, Operator, None, None;
        /// A dry run could not show that the new pods are admitted.
        ///
        /// Watch whether the new pods start. The message has the error of the dry run.
        PodsNotChecked: Hint, Operator, Operator, None, None;
        /// The termination grace period is too short for the requested pause, or for a recent run of a schedule.
        ///
        /// Raise `terminationGracePeriodSeconds` to the number in the message. For the pause, you can also write a
        /// shorter `app.drain.pause`. See `docs/operate/deploys.md#how-long-a-job-may-run` and
        /// `docs/guides/troubleshooting.md#requests-fail-during-a-rollout`.
        GracePeriodTooShort: Hint, Operator, Operator, None, None;
        /// A newer agent is available.
        ///
        /// Run `kubectl rollout restart` for the workload. That updates the agent, unless `agent.update` is `Manual`.
        /// See `docs/start/install.md#4-update-the-agents`.
        UpdateAvailable: Hint, Operator, Operator, None, None;
    }
    RolledOut {
        /// Agents test an edit of Redis. Pods keep the old settings.
        ///
        /// Wait for the result. See `docs/guides/redis.md#what-the-test-checks`.
        TestingRedis: Transient, Redis, Operator, ClusterNotReady, None, [Progress];
        /// A server that an edit has just named does not answer. It may still be starting. After two minutes, the
        /// reason becomes `RedisTestFailed`.
        ///
        /// Start the server, or correct its address. The edit continues by itself when the server answers.
        AwaitingRedis: Transient, Redis, Operator, ClusterNotReady, None;
        /// An edit names a Redis connection that does not work. The pods keep their old settings.
        ///
        /// Correct the server or the edit, or revert the edit. See `docs/guides/redis.md#what-the-test-checks` and
        /// `docs/guides/redis-moves.md#the-test`.
        RedisTestFailed: Error, Redis, Operator, ClusterNotReady, None;
        /// An edit gives a role of a `generic` app another server, and the role's keys would stay on the old one. Pods
        /// keep the old settings.
        ///
        /// Write `move: Copy` for that role to take the keys along, or `move: None` to leave them. For role `queue`,
        /// write `queues.prefix` instead of `Copy`. See `docs/start/generic-app.md#move-to-another-server`.
        MoveUndecided: Error, Redis, Operator, ClusterNotReady, None;
        /// An edit of Redis was applied, and no pod has tried its connections.
        ///
        /// Watch whether the new pods become ready. If the message names the annotation `cabloy.io/skip-redis-test`,
        /// you can remove it now. See `docs/guides/redis-moves.md#the-test`.
        RedisNotChecked: Hint, Redis, Operator, None, None, [LikelyCause];
        /// An edit will restart the pods, and waits because one of them migrates. It waits for a startup task until the
        /// `timeout` of its attempt, and for a step of `fileVersion` at most `progressDeadlineSeconds` of the workload.
        /// The first pod of a new image gets two minutes to begin.
        ///
        /// Wait. If the migration hangs, and the edit would repair that, delete the pod that the message names.
        AwaitingMigration: Transient, Pods, Operator, ClusterNotReady, None, [Progress];
        /// Pods are being replaced.
        ///
        /// Wait, because this usually ends by itself. If it lasts, run `cabloy doctor`.
        RollingOut: Transient, Pods, Operator, ClusterNotReady, None, [Progress, LikelyEffect];
        /// A Deployment starts no new pod, because the operator cannot add its fields. Its old pods continue to serve.
        ///
        /// Fix the other problem in the status. See `docs/operate/deploys.md#new-workloads`.
        DeployWaiting: Error, Pods, Operator, ClusterNotReady, None, [LikelyEffect];
        /// Pods cannot be created, or do not become ready in time.
        ///
        /// Find the cause with `kubectl describe pod`, and deploy a fix. Undo the rollout only if the release has
        /// raised no `fileVersion`. See `docs/guides/troubleshooting.md#pods-do-not-become-ready`.
        RolloutFailed: Error, App, Operator, ClusterNotReady, None, [LikelyEffect];
        /// Pods run an older configuration, because `rollout.onRedisChange` is Manual.
        ///
        /// Write `rollout.onRedisChange: Restart` when the pods may restart.
        RolloutPending: Error, Pods, Operator, ClusterNotReady, None;
    }
    DataMoved {
        /// Data moves from the old server of a role to the new one.
        ///
        /// Keep the old server and its Secret until `DataMoved` is True. See `docs/guides/redis-moves.md`.
        MovingData: Warning, Redis, Operator, None, None, [Progress, LikelyCause];
        /// Data cannot leave the old server of a role.
        ///
        /// Keep the old server, and fix the cause in the message. The move then continues by itself. Confirm or
        /// abandon it only if the message offers that command. See `docs/guides/redis-moves.md#when-a-move-waits`.
        DataNotMoved: Warning, Redis, Operator, WorkAtRisk, None, [LikelyCause];
    }
    StartupsDone {
        /// A startup task waits.
        ///
        /// Wait, because this usually ends by itself. If it lasts, run `cabloy doctor`. See
        /// `docs/guides/migrations.md`.
        StartupPending: Transient, App, Operator, ClusterNotReady, None, [Progress];
        /// A startup task runs.
        ///
        /// Wait, because this usually ends by itself. If it lasts, run `cabloy doctor`. See
        /// `docs/guides/migrations.md`.
        StartupRunning: Transient, App, Operator, ClusterNotReady, None, [Progress];
        /// A startup task has used up its retries, or an attempt of any release was stopped: by its timeout, its memory
        /// limit or the end of its pod. The message says if it keeps trying.
        ///
        /// After such a stop, first wait until the database has ended the statement. In your migration tool, release
        /// its lock, and mark the migration as applied if it has committed. Then run `cabloy run startup/NAME`. After
        /// another failure, do the same or deploy a fixed image. See `docs/guides/migrations.md#if-the-migration-fails`.
        StartupFailed: Error, App, Agent, ClusterNotReady, RunLog, [Blocks];
        /// The pods that serve have done their startup task, but an attempt of another release was stopped. The next
        /// deploy would wait for you.
        ///
        /// Wait until the database has ended the statement. In your migration tool, release its lock, and mark the
        /// migration as applied if it has committed. Then run `cabloy run startup/NAME`, which lifts the block and
        /// repeats nothing. See `docs/guides/migrations.md#stopped-migrations`.
        StartupBlocked: Warning, App, Agent, WorkAtRisk, None;
        /// A startup task has been running for more than ten minutes.
        ///
        /// Read its log, and look for locks in the database. If it hangs, delete the pod that the message names. See
        /// `docs/guides/migrations.md#stopped-migrations`.
        StartupSlow: Warning, App, Agent, WorkAtRisk, None;
        /// The agent that runs a startup task has stopped sending heartbeats. Its pod hangs, or its node is lost.
        ///
        /// Make sure that the pod has stopped, and then run the command in the message, which deletes it. See
        /// `docs/guides/troubleshooting.md#a-node-is-lost`.
        StartupSilent: Warning, App, Agent, WorkAtRisk, None;
        /// A pod has pulled a new build under an old image tag outside a rollout, so a startup task has not run for it.
        ///
        /// Run `kubectl rollout restart`, which runs the task. See `docs/guides/migrations.md#when-it-runs-again`.
        ImageChanged: Warning, App, Operator, WorkAtRisk, None;
        /// A pod without the agent was ready before a startup task of its release was done. The warning stays for an
        /// hour, and makes no condition False.
        ///
        /// Read the app's log for requests that failed, and retry the failed jobs. See
        /// `docs/operate/deploys.md#new-workloads`.
        StartupBypassed: Warning, App, Operator, WorkAtRisk, None, [Urgent];
        /// A pod runs an app startup, such as a migration by `fileVersion`. Or it waits for the lock of that app
        /// startup.
        ///
        /// Wait, and do not restart the pod that runs it. See `docs/guides/migrations.md#migrate-with-fileversion`.
        NativeStartupRunning: Transient, App, Agent, ClusterNotReady, None,
            [Blocks, Progress, LikelyCause];
        /// A ready pod runs the app startups of another tenant, or waits for their lock. That tenant's requests may
        /// wait.
        ///
        /// Wait, and do not restart the pod that runs them. See `docs/guides/migrations.md#migrate-with-fileversion`.
        TenantStarting: Hint, App, Agent, None, None, [Progress];
        /// An app startup has failed. The message says whether the pod is unready, takes no jobs of a tenant, or works
        /// without it because of `app.optionalStartups`.
        ///
        /// Deploy a release in which it succeeds. If it is one of your own, and the app can work without it,
        /// list it in `app.optionalStartups`. If the image is older than the database, deploy the newer image again, or
        /// restore the database. See `docs/guides/native-schedules.md#app-startups-and-tenants` and
        /// `docs/guides/native-schedules.md#let-an-app-startup-fail`.
        NativeStartupFailed: Warning, App, Leader, WorkAtRisk, None, [Urgent];
    }
    RedisHealthy {
        /// The agent cannot connect to a lock server.
        ///
        /// If the message says "has no ready pod", start Redis. Otherwise check host, port and network policies. See
        /// `docs/guides/redis.md#test-a-server-from-a-pod`.
        Unreachable: Transient, Redis, Agent, RedisDown, Probe, [Blocks, LikelyEffect];
        /// A lock server does not answer in time. It has stalled, or is too distant.
        ///
        /// If the message names a round trip, write `agent.election.ttl: 10s`, or use a nearer server. Otherwise check
        /// the load of Redis, and DNS. See `docs/guides/redis.md#test-a-server-from-a-pod`.
        Timeout: Transient, Redis, Agent, RedisDown, Probe, [Blocks, LikelyEffect];
        /// A lock server is loading its data.
        ///
        /// Wait, because this usually ends by itself. If it lasts, run `cabloy doctor`.
        Loading: Transient, Redis, Agent, RedisDown, None, [Blocks];
        /// TLS to a lock server fails, for example because of a certificate.
        ///
        /// Correct the certificate, name or port that the message names. See
        /// `docs/guides/redis.md#tls-and-managed-services`.
        TlsFailed: Error, Redis, Agent, RedisDown, Probe, [Blocks];
        /// A lock server rejects the password.
        ///
        /// Correct the user name, or the password in the Secret. See `docs/guides/redis.md#change-a-password`.
        WrongPassword: Error, Redis, Agent, RedisDown, Probe, [Blocks];
        /// The Redis user lacks a permission.
        ///
        /// Give the user the permission that the message names. See `docs/guides/redis.md#permissions`.
        NoPermission: Error, Redis, Agent, RedisDown, None, [Blocks];
        /// A lock server is a read-only replica.
        ///
        /// Name a server that accepts writes.
        ReadOnlyMaster: Error, Redis, Agent, RedisDown, None, [Blocks];
        /// A lock server is out of memory. It refuses the app's writes, but agents still elect a leader, which starts
        /// runs in its own pod. Versions of Redis since May 2026 also refuse `SUBSCRIBE`, so runs in other pods may wait.
        ///
        /// Raise `maxmemory`, or free some memory, such as that of failed jobs with `cabloy remove`. That command needs
        /// a pod whose app still runs, and an app of Vona does not start on a full server.
        OutOfMemory: Error, Redis, Agent, RedisDown, None, [Blocks];
        /// A lock server sends an unexpected answer. It may be too old, or belong to a Redis Cluster.
        ///
        /// Read the cause in the message, and use a server that meets the requirements. See
        /// `docs/guides/redis.md#requirements`.
        UnexpectedAnswer: Error, Redis, Agent, RedisDown, Probe, [Blocks];
        /// A Secret has changed, and Redis does not accept its new contents. Pods keep the former ones.
        ///
        /// Correct the Secret before a new pod starts, or let Redis accept it. See
        /// `docs/guides/redis.md#change-a-password`.
        SecretRejected: Warning, Redis, Agent, WorkAtRisk, Probe, [LikelyCause, Urgent];
        /// The configuration of a lock server is unsafe: it may lose the lock.
        ///
        /// Change the setting of Redis that the message names. See `docs/guides/redis.md#requirements`.
        RedisConfiguration: Warning, Redis, Agent, WorkAtRisk, None;
        /// A lock server was restarted or emptied, and its data is not restored yet. It does not vote until then.
        ///
        /// Wait for the leader to restore it. A lock server with `appendonly yes` keeps its data over a restart. See
        /// `docs/guides/redis.md#when-lock-servers-lose-data`.
        LostMemory: Warning, Redis, Agent, WorkAtRisk, None;
        /// Too many lock servers lost their data at once. Some runs around that time may have run twice.
        ///
        /// Check the work of the runs around that time. A lock server needs `appendonly yes` and `appendfsync always`
        /// to keep its data over a restart. See `docs/guides/redis.md#when-lock-servers-lose-data`.
        StateLost: Warning, Redis, Agent, WorkAtRisk, None;
        /// Most lock servers have lost their data, and some are unreachable. The election waits until all lock servers
        /// can be reached.
        ///
        /// Bring back the lock servers that the message names, or replace them in the resource. See
        /// `docs/guides/redis.md#when-lock-servers-lose-data`.
        MastersMissing: Warning, Redis, Agent, WorkAtRisk, None, [Blocks];
        /// The leader has not been able to use the server of a role for a minute.
        ///
        /// If the message says "has no ready pod", start Redis. Otherwise check host, password and network policies.
        /// See `docs/guides/redis.md#test-a-server-from-a-pod`.
        RoleUnreachable: Warning, Redis, Leader, RoleUnreachable, Load;
        /// A server may evict jobs, sessions or subscriptions. Its policy is not `noeviction`, and it has a role that
        /// holds more than caches, rate limits or broadcasts.
        ///
        /// Set `maxmemory-policy noeviction`, and move a role that holds only caches to another server. `cabloy redis`
        /// prints the edit. See `docs/guides/queues.md#give-a-role-its-own-redis`.
        RedisEvicts: Warning, Redis, Leader, WorkAtRisk, Load;
        /// The memory of a server is nearly full. It is above 80 % of `maxmemory`. The warning ends 10 percentage
        /// points below that. A server that evicts only caches and rate limits may be full.
        ///
        /// Delete failed jobs with `cabloy remove`, keep fewer finished jobs, or move the largest
        /// role. `cabloy redis` prints the edit. See
        /// `docs/guides/queues.md#give-a-role-its-own-redis`.
        RedisFull: Warning, Redis, Leader, WorkAtRisk, Load;
        /// A server has used most of its CPU time for ten minutes. The average is above 70 % of one core. The warning
        /// ends 10 percentage points below that.
        ///
        /// Move role `queue` if scripts take most of that time, and otherwise a role that holds only caches.
        /// `cabloy redis` prints the edit. See `docs/guides/queues.md#give-a-role-its-own-redis`.
        RedisBusy: Warning, Redis, Leader, WorkAtRisk, Load;
        /// A server has nearly as many clients as it accepts. Their number is above 80 % of `maxclients`. The warning
        /// ends 10 percentage points below that.
        ///
        /// Raise `maxclients`, or move role `queue`. `cabloy redis` prints the edit. See
        /// `docs/guides/queues.md#give-a-role-its-own-redis`.
        RedisCrowded: Warning, Redis, Leader, WorkAtRisk, Load;
        /// Another resource uses the same keys. The field `app.sharedWith` does not name it. The agents remove no
        /// old job, and take over no native schedule.
        ///
        /// Give each resource its own server or database, or write `app.sharedWith` if both are one app. See
        /// `docs/guides/redis.md#if-both-use-the-same-keys` and
        /// `docs/guides/redis.md#share-the-keys-on-purpose`.
        KeyspaceShared: Warning, Redis, Leader, WorkAtRisk, None;
        /// The query of a URL in a Secret names another database than the one that is used.
        ///
        /// Remove `?db=` from the URL, or write that database as `db` in the resource.
        DatabaseIgnored: Hint, Redis, Agent, None, None;
    }
    LeaderElected {
        /// No agent leads. So no schedule of the resource runs.
        ///
        /// Check Redis, the startup tasks and the health of the app. `cabloy status` shows the cause above its tables.
        /// See `docs/guides/troubleshooting.md#cabloynoleader`.
        NoLeader: Transient, Schedules, Operator, NoLeader, None, [Symptom, LikelyEffect];
    }
    AgentsHealthy {
        /// A file of an agent is missing.
        ///
        /// Wait, because this usually ends by itself. If it lasts, run `cabloy doctor`.
        MissingFile: Transient, Pods, Agent, ClusterNotReady, None, [Blocks];
        /// An agent cannot read one of its files. Or the operator cannot read a file in one of its own ConfigMaps, and
        /// stops reconciling the resource.
        ///
        /// Restore the file that the message names, or use the version of the operator that wrote it. Deleting the
        /// ConfigMap loses data. See `docs/guides/redis.md#after-a-loss`.
        UnreadableFile: Error, Pods, Agent, ClusterNotReady, None, [Blocks];
        /// An agent cannot use one of its files. The file comes from a Secret, or the operator has written it.
        ///
        /// If the message names an address or a certificate, correct that in your Secret. Do not edit the operator's
        /// files. Instead, revert your last edit of the resource, or update the agents if they are too old for that
        /// edit. See `docs/start/install.md#4-update-the-agents`.
        InvalidFile: Error, Pods, Agent, ClusterNotReady, None, [Blocks];
        /// A Secret that an agent needs is missing. Or it lacks a key.
        ///
        /// Create the Secret or the key that the message names. Kubelet may need a minute or two to mount it.
        MissingSecret: Error, Pods, Agent, ClusterNotReady, None, [Blocks];
        /// An agent does not know the revision of its pod yet.
        ///
        /// Wait, because this usually ends by itself. If it lasts, run `cabloy doctor`.
        UnknownRevision: Transient, Pods, Agent, ClusterNotReady, None, [Blocks];
        /// The app does not answer its health check.
        ///
        /// If the message says `OOMKilled`, raise the app's memory limit. Otherwise read the app's log, and check
        /// `app.port` and `app.healthPath`. An app without CabloyJS needs `framework: generic`. See
        /// `docs/guides/troubleshooting.md#a-run-ends-with-its-app`.
        AppUnhealthy: Transient, App, Agent, ClusterNotReady, AppLog, [Blocks, LikelyCause];
        /// The app has started without the preload, so it has the Redis settings of its image
        /// instead of the resource's. A new pod does not become ready, but its workers can take
        /// jobs. A pod that already serves stays ready.
        ///
        /// If an entrypoint or an npm script sets `NODE_OPTIONS`, let it keep the present value.
        /// Move the flags of `node-options` in `.npmrc` to `workloads[].nodeOptions`. An app
        /// without CabloyJS or Vona needs `framework: generic`. See
        /// `docs/operate/deploys.md#flags-of-nodejs`.
        PreloadMissing: Error, Pods, Agent, ClusterNotReady, None, [Blocks, LikelyCause];
        /// A pod has no command runner, which starts commands in the app's container. So the pod cannot run a
        /// startup task, and its app may start before a migration.
        ///
        /// An image without Node.js can run no commands, so give its tasks an `http` target. If an entrypoint sets
        /// `NODE_OPTIONS`, let it keep the present value. Otherwise fix the error in the message.
        /// See `docs/reference/calls.md#user-and-variables`.
        NoRunner: Warning, Pods, Agent, WorkAtRisk, None, [Blocks, LikelyCause];
        /// A Secret in `envFrom` sets flags in `NODE_OPTIONS`, and the app runs without them. The operator needs that
        /// variable, and keeps only the flags of a ConfigMap.
        ///
        /// Write the flags that the message names in `workloads[].nodeOptions`.
        NodeOptionsOverridden: Warning, Pods, Agent, WorkAtRisk, None;
        /// Commands run as another user than the app, or without some of its variables. They inherit both from the
        /// container's first Node.js process, which is a helper or a wrapper.
        ///
        /// Write `NODE_OPTIONS=` before a helper such as `wait-on`. Set the variables of a wrapper in the manifest
        /// too. Move its change of the user there, as `runAsUser`. See
        /// `docs/reference/calls.md#user-and-variables`.
        EnvironmentMismatch: Hint, Pods, Agent, None, None, [Caution];
        /// The app has not been warmed up.
        ///
        /// Wait, because this usually ends by itself. If it lasts, read the error in the message, and the app's log.
        NotWarm: Transient, App, Agent, ClusterNotReady, AppLog, [Blocks];
        /// An agent has crashed during an optional task, and leaves that task out for a while. The message says until
        /// when.
        ///
        /// If the agent was `OOMKilled`, raise `agent.resources.limits.memory`. See
        /// `docs/reference/limits.md#if-an-agent-crashes` and `docs/reference/limits.md#raise-the-memory`.
        AgentTaskPaused: Warning, Pods, Agent, WorkAtRisk, None;
        /// A pod still leads or has an open run, although it should have ended. Its node is probably lost.
        ///
        /// Make sure that the pod has stopped, and then run the command in the message, which deletes it. See
        /// `docs/guides/troubleshooting.md#a-node-is-lost`.
        PodLost: Error, Pods, Operator, ClusterNotReady, None;
        /// A worker process of the app has died, and no other one has replaced it.
        ///
        /// Delete the pod, and set `SERVER_WORKERS` to 1.
        WorkerDied: Warning, App, Leader, WorkAtRisk, None;
        /// This version of the framework lacks a private interface, so a guarantee does not hold.
        ///
        /// Use a tested version of the framework, or upgrade the operator. See
        /// `docs/reference/limits.md#versions`.
        FrameworkUnsupported: Warning, App, Leader, WorkAtRisk, None;
        /// Agents do not answer the operator. The app and its schedules run anyway.
        ///
        /// Allow the operator to reach port 7070 of the pods. If the message says "other agents answer", one pod hangs,
        /// or its node is lost. See `docs/guides/troubleshooting.md#the-operator-gets-no-answer-from-agents`.
        NoAnswer: Warning, Pods, Operator, WorkAtRisk, None, [LikelyCause];
        /// Calls to the app are not signed, because the key is missing.
        ///
        /// Create the key in the Secret. See `docs/operate/security.md#calls-to-your-app`.
        MissingSigningKey: Warning, Pods, Agent, WorkAtRisk, None;
        /// A signing key is invalid, so calls to the app are not signed with it.
        ///
        /// Correct the key in the Secret. The message says what is wrong with it. See
        /// `docs/operate/security.md#calls-to-your-app`.
        InvalidSigningKey: Warning, Pods, Agent, WorkAtRisk, None;
        /// Traces cannot be exported. The spans are dropped, and runs do not wait.
        ///
        /// Check the collector and its address. See `docs/operate/alerts.md#traces`.
        SpansNotExported: Warning, Schedules, Agent, WorkAtRisk, None;
        /// A receiver does not get its messages.
        ///
        /// Check the address, the secret and the network policy for that receiver. Then run `cabloy notify test`. See
        /// `docs/guides/troubleshooting.md#no-message-arrives`.
        NotDelivered: Warning, Schedules, Leader, NotificationsFailing, None;
        /// A lock server does not store the history of runs. It is short of memory, or refuses the commands of the
        /// history. Or its free memory is unknown, so the history does not grow.
        ///
        /// Read the cause in the message, and check the lock server's memory and the permissions of the Redis user. See
        /// `docs/guides/troubleshooting.md#look-back` and `docs/guides/redis.md#permissions`.
        HistoryNotSaved: Hint, Redis, Agent, None, None;
        /// A pod has an agent that is older than the last release, for example after `kubectl rollout undo`. It keeps
        /// running, but may ignore parts of the resource, and `cabloy` refuses requests while it leads.
        ///
        /// Run the command in the message, which updates the agents. See `docs/start/install.md#4-update-the-agents`.
        OutdatedLeader: Warning, Pods, Operator, WorkAtRisk, None;
        /// Jobs wait, and no worker has taken one for five minutes.
        ///
        /// Start the workload that has the workers, or fix the app startup of the queue's tenant. `cabloy queues` shows
        /// the numbers.
        QueueStuck: Warning, App, Leader, WorkAtRisk, None;
        /// Jobs of a queue or their attempts fail, and none has succeeded for five minutes.
        ///
        /// Fix the cause, and retry the jobs that have failed. See `docs/guides/queues.md#failed-jobs`.
        JobsFailing: Warning, App, Leader, WorkAtRisk, None, [Urgent];
        /// A job has lost its worker at least twice. It may end the app's process, for example for lack of memory.
        ///
        /// Let it fail with `cabloy cancel QUEUE JOB`. Then fix the cause and retry the job, or remove it. See
        /// `docs/guides/queues.md#jobs-that-stall-or-hang`.
        JobStalling: Warning, App, Leader, WorkAtRisk, None, [Urgent, EndsPods];
        /// A job runs for over five minutes, and other jobs have waited that long behind it.
        ///
        /// A long job may be normal. If it hangs, restart its pod. See
        /// `docs/guides/queues.md#jobs-that-stall-or-hang`.
        LongJob: Hint, App, Leader, None, None, [Caution];
        /// The leader cannot count the queues, or cannot remove their old jobs.
        ///
        /// Fix the error of Redis in the message, or allow the command that it names. See
        /// `docs/guides/redis.md#permissions`. If it says that only some queues are counted, raise
        /// `agent.resources.limits.memory`.
        QueuesUnknown: Warning, Redis, Leader, WorkAtRisk, None;
        /// Redis does not allow counting the queues, and the resource does not ask for it.
        ///
        /// If you want the numbers, allow the command that the message names. See `docs/guides/redis.md#permissions`.
        QueuesNotCounted: Hint, Redis, Leader, None, None;
    }
    SchedulesHealthy {
        /// An annotation has an invalid request, such as for a manual run.
        ///
        /// Correct or remove the annotation that the message names. See `docs/reference/commands.md#annotations`.
        BadTrigger: Warning, Schedules, Operator, WorkAtRisk, None;
        /// A request for a run may have run before, or an edit has changed what it names. It does not run.
        ///
        /// Check the history and the app's data. If you still need the run, request it again with a new id. See
        /// `docs/reference/commands.md#manual-runs`.
        RequestAbandoned: Hint, Schedules, Operator, None, None;
        /// The last run of a schedule failed.
        ///
        /// Read the log with `cabloy logs NAME --failed`, and fix the cause. Then repeat the work with
        /// `cabloy run NAME --failed`. See `docs/reference/problems.md#reasons-of-a-run`.
        TickFailed: Warning, Schedules, Schedule, ScheduleNeedsAttention, RunLog;
        /// The last run of a schedule has no known result. Usually no result came before `timeout`.
        ///
        /// Read the app's log to see whether the work is done. After a timeout, raise `timeout`, or make the work
        /// shorter. See `docs/guides/troubleshooting.md#read-the-log` and
        /// `docs/reference/problems.md#reasons-of-a-run`.
        TickUnknown: Warning, Schedules, Schedule, ScheduleNeedsAttention, RunLog;
        /// The agent of an open run has stopped sending heartbeats. Its pod hangs, or its node is lost. The schedule
        /// shows `UNKNOWN`, with "the run stays open".
        ///
        /// Make sure that the pod has stopped, and then run the command in the message, which deletes it. See
        /// `docs/guides/troubleshooting.md#a-node-is-lost`.
        RunSilent: Warning, Schedules, Schedule, ScheduleNeedsAttention, None;
        /// A run has taken three times as long as the last success, and at least five minutes. Without a recent success,
        /// the limit is one hour. The schedule shows `OVERDUE`, with "has been running since".
        ///
        /// Read its log. If it hangs, end it with `cabloy cancel NAME`. See `docs/reference/commands.md#cancel-a-run`.
        RunSlow: Warning, Schedules, Schedule, ScheduleNeedsAttention, None;
        /// A tick did not run, and no run has succeeded since. No pod could start the tick in time.
        ///
        /// Run it with the command that `cabloy status` prints. See `docs/guides/schedules.md#missed-ticks`.
        TicksMissed: Warning, Schedules, Schedule, ScheduleNeedsAttention, None;
        /// A tick is due, and nothing shows that it has started.
        ///
        /// Fix the cause that the message names, such as no leader, an unreachable app, or too many calls at once.
        TickOverdue: Warning, Schedules, Schedule, ScheduleNeedsAttention, None, [Symptom];
        /// The state of a schedule is ahead of the clock. The schedule shows `OVERDUE`, with "clock of Redis is or was
        /// ahead".
        ///
        /// Correct the clock, and then run `cabloy rewind`. See `docs/guides/schedules.md#clocks`.
        ClockAhead: Warning, Schedules, Schedule, ScheduleNeedsAttention, None;
        /// The workloads have no pod that could run schedules.
        ///
        /// Scale a workload up.
        NoPod: Warning, Pods, Schedule, PodsGone, None;
        /// No leader reports on a schedule. No pod leads, or the leader cannot use the schedule.
        ///
        /// Fix the first problem that `cabloy status` shows above its tables.
        NotReported: Warning, Schedules, Schedule, ScheduleNeedsAttention, None, [Symptom];
        /// All schedules are suspended.
        ///
        /// Run `cabloy resume --all` when they should run again, or remove `suspend: true`.
        AllSuspended: Warning, Schedules, Schedule, None, None;
        /// Some schedules are suspended.
        ///
        /// Run `cabloy resume NAME` when one should run again, or remove `suspend: true`.
        Suspended: Hint, Schedules, Schedule, None, None;
        /// The resource was deleted and created again, so its suspensions have ended. The warning stays for an hour,
        /// and makes no condition False.
        ///
        /// Run `cabloy suspend NAME` again if a schedule must not run. Deploy without `kubectl replace --force`.
        SuspensionLost: Warning, Schedules, Operator, WorkAtRisk, None, [Urgent];
        /// A schedule is disabled until it is edited. The app has answered status 410 to an agent of 0.7.0 or older.
        ///
        /// Edit the schedule, or remove it.
        ScheduleDisabled: Warning, Schedules, Schedule, ScheduleNeedsAttention, RunLog;
        /// A schedule is paused after a failure. It has `pauseOnFailure`.
        ///
        /// Fix the cause. Then start a run manually, or edit the schedule. See `docs/guides/troubleshooting.md#act`.
        SchedulePaused: Warning, Schedules, Schedule, ScheduleNeedsAttention, RunLog;
        /// A tenant is disabled or missing in the configuration of the app, so its jobs wait. The pods stay ready.
        ///
        /// Enable or configure that tenant in the app.
        InstanceLocked: Warning, App, Leader, WorkAtRisk, None;
        /// The leader cannot watch the native schedules. It cannot use the queues in Redis, an older resource uses
        /// them too, or the native schedules exceed the agent's memory.
        ///
        /// If `app.name` is wrong, delete the resource, and apply it again with the right one.
        /// If the message says "too large", raise the agent's memory. Otherwise correct the
        /// permissions of the Redis user. See `docs/guides/redis.md#permissions` and
        /// `docs/reference/limits.md#raise-the-memory`.
        NotGuarded: Warning, Schedules, Leader, WorkAtRisk, None;
        /// Some native schedules or app startups are not watched. The status lacks them, because a limit is
        /// reached, a pod runs without the preload, or another resource guards them. During a move of the queues, it
        /// also names a manual run that waits for a server that the leader cannot read.
        ///
        /// If another resource guards them, use that one to see and suspend them. Otherwise compare their number with
        /// the limits. See `docs/reference/limits.md#sizes` and
        /// `docs/guides/redis.md#share-the-keys-on-purpose`.
        NotWatched: Hint, Schedules, Leader, None, None;
        /// Redis has lost native schedules, or a pod with other code has deleted them. The app has added them again.
        /// The ticks in between are lost, and so are waiting jobs if a queue was emptied. The warning disappears after
        /// one minute.
        ///
        /// If a lost tick matters, start a run with `cabloy run`. The message names the schedules. See
        /// `docs/guides/native-schedules.md#if-redis-loses-a-schedule`.
        SchedulesRestored: Warning, Schedules, Leader, WorkAtRisk, None, [Urgent];
        /// A release adds a native schedule, which the old pods cannot run. It starts when the last of them has ended,
        /// or beside them after 45 s.
        ///
        /// Wait for the end of the rollout. See `docs/guides/native-schedules.md#during-a-deploy`.
        ScheduleWaiting: Hint, Schedules, Leader, None, None;
        /// Redis lacks a native schedule, and the app cannot add it. Or the app cannot compare its schedules with those
        /// in Redis. It tries again each minute. A schedule that it cannot add holds back no other one.
        ///
        /// Fix the error in the message, such as invalid repeat options or a missing permission in Redis. See
        /// `docs/guides/native-schedules.md#if-redis-loses-a-schedule` and `docs/guides/redis.md#permissions`.
        ScheduleMissing: Warning, Schedules, Leader, WorkAtRisk, None;
        /// A native schedule was taken over, but nothing stops it, so both schedules run. Only the preload can stop a
        /// native schedule.
        ///
        /// Make sure that the app gets our `NODE_OPTIONS`, or disable the native schedule in the app. See
        /// `docs/guides/native-schedules.md#take-one-over`.
        NotTakenOver: Warning, Schedules, Leader, WorkAtRisk, None;
        /// A takeover stops a native schedule for all tenants, but the new schedule does not run for some of them.
        ///
        /// Give the schedule a `bean` target and `tenants: All`. If your route or command serves all tenants itself,
        /// or if these tenants need no runs, do nothing. See `docs/guides/native-schedules.md#take-one-over`.
        TakeoverPartial: Hint, Schedules, Leader, None, None, [Caution];
    }
    // Only `cabloy` finds these, so no condition shows them.
    ;
    /// No pod of the operator is available. Apps and schedules keep running, but edits and manual runs wait, and the
    /// status of the resource may be old.
    ///
    /// Check the operator's pods and its log. See `docs/guides/troubleshooting.md#the-operator-is-down`.
    OperatorDown in Accepted: Error, Operator, Operator, OperatorDown, None;
    /// Earlier ticks of a schedule failed or were missed, and have not been repeated or dismissed. The schedule itself
    /// works again.
    ///
    /// Repeat them with `cabloy run NAME --failed`, or dismiss them. See
    /// `docs/guides/schedules.md#failed-or-missed-ticks`.
    TicksNotRepeated in SchedulesHealthy: Hint, Schedules, Schedule, None, None;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_problem_is_documented_with_its_condition() {
        let docs = include_str!("../../../docs/reference/problems.md");
        for kind in ProblemKind::ALL {
            let row = format!("| `{}`", kind.condition().as_str());
            let row = docs.lines().find(|line| line.starts_with(&row));
            assert!(
                row.is_some_and(|row| row.contains(&format!("`{kind}`"))),
                "{kind}"
            );
        }
    }

    #[test]
    fn the_rules_for_prometheus_select_the_problems_that_the_table_gives_them() {
        let rules = include_str!("../../../charts/cabloy-operator/files/rules.yaml");
        let at_risk = ProblemKind::ALL
            .iter()
            .chain([&ProblemKind::Other])
            .filter(|kind| kind.alert() == Alert::WorkAtRisk);
        let names: Vec<_> = at_risk.map(|kind| kind.as_str()).collect();
        let selector = format!("reason=~\"{}\"", names.join("|"));
        assert_eq!(rules.matches(&selector).count(), 2, "write {selector}");

        for alert in ProblemKind::ALL.iter().map(|kind| kind.alert()) {
            let rule = format!("- alert: Cabloy{alert:?}\n");
            assert!(alert == Alert::None || rules.contains(&rule), "{rule}");
        }
    }

    #[test]
    fn a_kind_of_a_newer_version_is_understood_as_other() {
        let kind: ProblemKind = serde_json::from_str("\"FromTheFuture\"").unwrap();
        assert_eq!(kind, ProblemKind::Other);
        assert_eq!(
            serde_json::to_string(&ProblemKind::TickFailed).unwrap(),
            "\"TickFailed\""
        );
    }

    #[test]
    fn each_kind_is_found_by_its_name_also_one_that_no_condition_shows() {
        for kind in ProblemKind::ALL.iter().chain([&ProblemKind::OperatorDown]) {
            assert_eq!(ProblemKind::named(kind.as_str()), Some(*kind));
        }
        assert_eq!(ProblemKind::named("FromTheFuture"), None);
    }
}
