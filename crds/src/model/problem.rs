//! The table of all problems. Each view asks it what a problem means, and keeps no list of its own.

use serde::{Deserialize, Serialize};

pub use crate::model::condition::ConditionType;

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

// To add a problem, add one line here. Agents report new kinds in `moreProblems`, or by `former::reported_kind`.
// The columns under each condition are: severity, layer, source, alert, advice, traits.
problems! {
    Accepted {
        /// A field is invalid.
        Invalid: Error, Operator, Operator, ClusterNotReady, None;
        /// The resource is valid, but has unusual settings.
        AcceptedWithWarnings: Hint, Operator, Operator, None, None;
    }
    WorkloadsApplied {
        /// A workload does not exist.
        WorkloadNotFound: Error, Operator, Operator, ClusterNotReady, None;
        /// A workload belongs to another resource.
        AlreadyClaimed: Error, Operator, Operator, ClusterNotReady, None;
        /// A workload does not have the container of the app.
        ContainerNotFound: Error, Operator, Operator, ClusterNotReady, None;
        /// The manifest of a workload sets `NODE_OPTIONS` itself.
        NodeOptionsConflict: Error, Operator, Operator, ClusterNotReady, None;
        /// The manifest of a workload uses names that the agent needs.
        NameConflict: Error, Operator, Operator, ClusterNotReady, None;
        /// The pods need a `ConfigMap`, but somebody else has created one with this name.
        ConfigMapConflict: Error, Operator, Operator, ClusterNotReady, None;
        /// Something keeps removing the agent from a workload.
        RepeatedlyRemoved: Error, Operator, Operator, ClusterNotReady, None;
        /// An admission webhook, a policy, a quota or a missing permission rejects the workload with its agent.
        WorkloadRefused: Error, Operator, Operator, ClusterNotReady, None;
        /// `envFrom` of a workload may also set `NODE_OPTIONS`.
        AppliedOverEnvFrom: Hint, Operator, Operator, None, None;
        /// A workload has several containers, and does not show which one runs the app.
        ContainerUnclear: Hint, Operator, Operator, None, None, [LikelyCause];
        /// The app's container has several ports, and does not show on which one the app listens.
        PortUnclear: Hint, Operator, Operator, None, None, [LikelyCause];
        /// The manifest names another Redis database than 0, and the resource names none.
        OtherDatabase: Warning, Operator, Operator, WorkAtRisk, None;
        /// The last deploy removed injected fields, and the operator has added them again.
        RemovedByDeploy: Hint, Operator, Operator, None, None;
        /// The agent changes the quality of service of the pods from Guaranteed to Burstable.
        NotGuaranteed: Hint, Operator, Operator, None, None;
        /// A dry run could not show that the new pods are admitted.
        PodsNotChecked: Hint, Operator, Operator, None, None;
        /// The termination grace period is too short for the requested pause.
        GracePeriodTooShort: Hint, Operator, Operator, None, None;
        /// A newer agent is available.
        UpdateAvailable: Hint, Operator, Operator, None, None;
    }
    RolledOut {
        /// Agents test an edit of Redis. Pods keep the old settings.
        TestingRedis: Transient, Redis, Operator, ClusterNotReady, None, [Progress];
        /// A server that an edit has just named does not answer. It may still be starting.
        AwaitingRedis: Transient, Redis, Operator, ClusterNotReady, None;
        /// An edit names a Redis connection that does not work.
        RedisTestFailed: Error, Redis, Operator, ClusterNotReady, None;
        /// An edit of Redis was applied, and no pod has tried its connections.
        RedisNotChecked: Hint, Redis, Operator, None, None, [LikelyCause];
        /// Pods are being replaced.
        RollingOut: Transient, Pods, Operator, ClusterNotReady, None, [Progress, LikelyEffect];
        /// Pods cannot be created, or do not become ready in time.
        RolloutFailed: Error, App, Operator, ClusterNotReady, None, [LikelyEffect];
        /// Pods run an older configuration, because `rollout.onRedisChange` is Manual.
        RolloutPending: Error, Pods, Operator, ClusterNotReady, None;
    }
    DataMoved {
        /// Data moves from the old server of a role to the new one.
        MovingData: Warning, Redis, Operator, None, None, [Progress, LikelyCause];
        /// Data cannot leave the old server of a role.
        DataNotMoved: Warning, Redis, Operator, WorkAtRisk, None, [LikelyCause];
    }
    StartupsDone {
        /// A startup task waits.
        StartupPending: Transient, App, Operator, ClusterNotReady, None, [Progress];
        /// A startup task runs.
        StartupRunning: Transient, App, Operator, ClusterNotReady, None, [Progress];
        /// All attempts of a startup task failed.
        StartupFailed: Error, App, Agent, ClusterNotReady, RunLog, [Blocks];
        /// The agent that runs a startup task has stopped sending heartbeats.
        StartupSilent: Warning, App, Agent, WorkAtRisk, None;
        /// A pod runs a new build under an old image tag, so a startup task has not run for it.
        ImageChanged: Warning, App, Operator, WorkAtRisk, None;
        /// A startup that the app itself declares has failed.
        NativeStartupFailed: Warning, App, Leader, WorkAtRisk, None, [Urgent];
    }
    RedisHealthy {
        /// The agent cannot connect to a master.
        Unreachable: Transient, Redis, Agent, RedisDown, Probe, [Blocks, LikelyEffect];
        /// A master does not answer in time.
        Timeout: Transient, Redis, Agent, RedisDown, Probe, [Blocks, LikelyEffect];
        /// A master is loading its data.
        Loading: Transient, Redis, Agent, RedisDown, None, [Blocks];
        /// TLS to a master fails, for example because of a certificate.
        TlsFailed: Error, Redis, Agent, RedisDown, Probe, [Blocks];
        /// A master rejects the password.
        WrongPassword: Error, Redis, Agent, RedisDown, Probe, [Blocks];
        /// The Redis user lacks a permission.
        NoPermission: Error, Redis, Agent, RedisDown, None, [Blocks];
        /// A master is a read-only replica.
        ReadOnlyMaster: Error, Redis, Agent, RedisDown, None, [Blocks];
        /// A master is out of memory.
        OutOfMemory: Error, Redis, Agent, RedisDown, None, [Blocks];
        /// A master sends an unexpected answer.
        UnexpectedAnswer: Error, Redis, Agent, RedisDown, Probe, [Blocks];
        /// A Secret has changed, and Redis does not accept its new contents. Pods keep the former ones.
        SecretRejected: Warning, Redis, Agent, WorkAtRisk, Probe, [LikelyCause, Urgent];
        /// The configuration of a master is unsafe: it may lose the lock.
        RedisConfiguration: Warning, Redis, Agent, WorkAtRisk, None;
        /// A master was restarted or emptied, and its data is not restored yet.
        LostMemory: Warning, Redis, Agent, WorkAtRisk, None;
        /// Too many masters lost their data at once. Some runs around that time may have run twice.
        StateLost: Warning, Redis, Agent, WorkAtRisk, None;
        /// Most masters have lost their data, and some are unreachable.
        MastersMissing: Warning, Redis, Agent, WorkAtRisk, None, [Blocks];
        /// The leader has not been able to use the server of a role for a minute.
        RoleUnreachable: Warning, Redis, Leader, RoleUnreachable, Load;
        /// A server may evict jobs, sessions or subscriptions.
        RedisEvicts: Warning, Redis, Leader, WorkAtRisk, Load;
        /// The memory of a server is nearly full.
        RedisFull: Warning, Redis, Leader, WorkAtRisk, Load;
        /// A server has used most of its CPU time for ten minutes.
        RedisBusy: Warning, Redis, Leader, WorkAtRisk, Load;
        /// A server has nearly as many clients as it accepts.
        RedisCrowded: Warning, Redis, Leader, WorkAtRisk, Load;
        /// Another installation uses the same keys.
        KeyspaceShared: Warning, Redis, Leader, WorkAtRisk, None;
        /// The query of a URL in a Secret names another database than the one that is used.
        DatabaseIgnored: Hint, Redis, Agent, None, None;
    }
    LeaderElected {
        /// No agent leads.
        NoLeader: Transient, Schedules, Operator, NoLeader, None, [Symptom, LikelyEffect];
    }
    AgentsHealthy {
        /// A file of an agent is missing.
        MissingFile: Transient, Pods, Agent, ClusterNotReady, None, [Blocks];
        /// An agent cannot read one of its files.
        UnreadableFile: Error, Pods, Agent, ClusterNotReady, None, [Blocks];
        /// A file of an agent is invalid.
        InvalidFile: Error, Pods, Agent, ClusterNotReady, None, [Blocks];
        /// A Secret that an agent needs is missing.
        MissingSecret: Error, Pods, Agent, ClusterNotReady, None, [Blocks];
        /// An agent does not know the revision of its pod yet.
        UnknownRevision: Transient, Pods, Agent, ClusterNotReady, None, [Blocks];
        /// The app does not answer its health check.
        AppUnhealthy: Transient, App, Agent, ClusterNotReady, AppLog, [Blocks, LikelyCause];
        /// The app has not been warmed up.
        NotWarm: Transient, App, Agent, ClusterNotReady, AppLog, [Blocks];
        /// An agent has crashed during an optional task, and leaves that task out for a while.
        AgentTaskPaused: Warning, Pods, Agent, WorkAtRisk, None;
        /// A pod still leads or has an open run, although it should have ended. Its node is probably lost.
        PodLost: Error, Pods, Operator, ClusterNotReady, None;
        /// A worker process of the app has died, and no other one has replaced it.
        WorkerDied: Warning, App, Leader, WorkAtRisk, None;
        /// This version of the framework lacks a private interface, so a guarantee does not hold.
        FrameworkUnsupported: Warning, App, Leader, WorkAtRisk, None;
        /// Agents do not answer the operator.
        NoAnswer: Warning, Pods, Operator, WorkAtRisk, None, [LikelyCause];
        /// Calls to the app are not signed, because the key is missing.
        MissingSigningKey: Warning, Pods, Agent, WorkAtRisk, None;
        /// A signing key is invalid, so calls to the app are not signed with it.
        InvalidSigningKey: Warning, Pods, Agent, WorkAtRisk, None;
        /// Traces cannot be exported.
        SpansNotExported: Warning, Schedules, Agent, WorkAtRisk, None;
        /// A receiver does not get its messages.
        NotDelivered: Warning, Schedules, Leader, NotificationsFailing, None;
        /// A master does not store the history of runs.
        HistoryNotSaved: Hint, Redis, Agent, None, None;
        /// The leader is of an earlier release, and ignores fields of the resource.
        OutdatedLeader: Warning, Pods, Operator, WorkAtRisk, None;
        /// Jobs wait, and no worker has taken one for five minutes.
        QueueStuck: Warning, App, Leader, WorkAtRisk, None;
        /// Jobs of a queue fail, and none has succeeded for five minutes.
        JobsFailing: Warning, App, Leader, WorkAtRisk, None, [Urgent];
        /// The leader cannot count the queues, or cannot remove their old jobs.
        QueuesUnknown: Warning, Redis, Leader, WorkAtRisk, None;
        /// Redis does not allow counting the queues, and the resource does not ask for it.
        QueuesNotCounted: Hint, Redis, Leader, None, None;
    }
    SchedulesHealthy {
        /// An annotation has an invalid request, such as for a manual run.
        BadTrigger: Warning, Schedules, Operator, WorkAtRisk, None;
        /// A request for a run may have run before, or an edit has changed what it names. It does not run.
        RequestAbandoned: Hint, Schedules, Operator, None, None;
        /// The last run of a schedule failed.
        TickFailed: Warning, Schedules, Schedule, ScheduleNeedsAttention, RunLog;
        /// The last run of a schedule has no known result.
        TickUnknown: Warning, Schedules, Schedule, ScheduleNeedsAttention, RunLog;
        /// The agent of an open run has stopped sending heartbeats.
        RunSilent: Warning, Schedules, Schedule, ScheduleNeedsAttention, None;
        /// A tick did not run, and no run has succeeded since.
        TicksMissed: Warning, Schedules, Schedule, ScheduleNeedsAttention, None;
        /// A tick is due, and nothing shows that it has started.
        TickOverdue: Warning, Schedules, Schedule, ScheduleNeedsAttention, None, [Symptom];
        /// The state of a schedule is ahead of the clock.
        ClockAhead: Warning, Schedules, Schedule, ScheduleNeedsAttention, None;
        /// The workloads have no pod that could run schedules.
        NoPod: Warning, Pods, Schedule, PodsGone, None;
        /// No leader reports on a schedule.
        NotReported: Warning, Schedules, Schedule, ScheduleNeedsAttention, None, [Symptom];
        /// All schedules are suspended.
        AllSuspended: Warning, Schedules, Schedule, None, None;
        /// Some schedules are suspended.
        Suspended: Hint, Schedules, Schedule, None, None;
        /// A schedule is disabled until it is edited.
        ScheduleDisabled: Warning, Schedules, Schedule, ScheduleNeedsAttention, RunLog;
        /// A schedule is paused after a failure.
        SchedulePaused: Warning, Schedules, Schedule, ScheduleNeedsAttention, RunLog;
        /// A tenant is disabled or missing in the configuration of the app, so its jobs wait.
        InstanceLocked: Warning, App, Leader, WorkAtRisk, None;
        /// The native schedules are not guarded.
        NotGuarded: Warning, Schedules, Leader, WorkAtRisk, None;
        /// A part of the native schedules or startups is not watched.
        NotWatched: Hint, Schedules, Leader, None, None;
        /// Redis has lost native schedules, and the app has added them again.
        SchedulesRestored: Warning, Schedules, Leader, WorkAtRisk, None, [Urgent];
        /// Redis lacks a native schedule, and the app cannot add it.
        ScheduleMissing: Warning, Schedules, Leader, WorkAtRisk, None;
        /// A native schedule was taken over but cannot be removed, so both run.
        NotTakenOver: Warning, Schedules, Leader, WorkAtRisk, None;
    }
    // Only `cabloy` finds these, so no condition shows them.
    ;
    /// No pod of the operator is available.
    OperatorDown in Accepted: Error, Operator, Operator, OperatorDown, None;
    /// Earlier ticks of a schedule failed or were missed, and have not been repeated or dismissed.
    TicksNotRepeated in SchedulesHealthy: Hint, Schedules, Schedule, None, None;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_problem_is_documented_with_its_condition() {
        let docs = include_str!("../../../docs/reference/conditions.md");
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
        let at_risk = ProblemKind::ALL.iter().chain([&ProblemKind::Other]);
        let at_risk = at_risk.filter(|kind| kind.alert() == Alert::WorkAtRisk);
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
}
