//! Schedules and startup tasks.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::schema::tenants_schema;
use super::target::{StartupTarget, Target};
use crate::resource::retry::RetrySpec;
use crate::resource::schema::between;
use cabloy_model::enums::{
    CatchUpPolicy, Gate, OnInterrupt, OnTimeout, Overlap, RunOn, StartupRun,
};
use cabloy_model::syntax::duration::Duration;
use cabloy_model::task_id::{Shard, TaskId};

/// A call to the app at fixed times. Write exactly one of `cron` and `every`.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new("has(self.cron) != has(self.every)")
        .message("exactly one of cron and every must be written"),
    validation = Rule::new("!has(self.timeZone) || has(self.cron)")
        .message("timeZone goes with cron: remove it, because every counts from the Unix epoch"),
    validation = Rule::new("!has(self.calendar) || has(self.cron)")
        .message("calendar goes with cron: remove it, or write a cron expression"),
    validation = Rule::new(
        "!has(self.shards) || (!has(self.takesOver) && !has(self.target.broadcast))"
    )
    .message(
        "shards goes with neither takesOver nor target.broadcast, because each shard would do all \
         the work: remove shards"
    ),
    validation = Rule::new(
        "!has(self.runOn) || self.runOn == 'Leader' || has(self.target.http) || \
         has(self.target.bean) || has(self.target.command)"
    )
    .message(
        "runOn: AnyPod goes with target.http, target.command or target.bean: remove it, because \
         all pods share jobs and broadcasts anyway"
    ),
    validation = Rule::new("!has(self.workloads) || (has(self.runOn) && self.runOn == 'AnyPod')")
        .message("workloads goes with runOn: AnyPod: add it, or remove workloads")
)]
pub struct Schedule {
    /// Name of the schedule, unique in this resource.
    #[schemars(length(max = 63))]
    #[x_kube(
        validation = Rule::new("self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')")
            .message("must be lower-case letters, digits and '-', such as nightly-report")
    )]
    pub name: String,
    /// Purpose of the schedule in one line, for the dashboard and for messages. Default: none.
    #[schemars(length(max = 200))]
    pub description: Option<String>,
    /// Cron expression with 5 fields, or 6 with seconds first. Names, L, W, # and macros such as @daily are supported.
    /// Write either this or `every`.
    #[schemars(length(max = 128))]
    #[x_kube(
        validation = Rule::new("!self.startsWith('@every')")
            .message("has no @every: remove cron, and write an interval such as every: 5m"),
        validation = Rule::new("!self.matches('^ *[0-9*][^ ]*( +[^ ]+){6} *$')")
            .message("has 7 fields: remove the last one, the year"),
        validation = Rule::new("!self.contains('TZ=')")
            .message("has no time zone: write the zone in timeZone"),
        validation = Rule::new("self.matches('^ *(@[A-Za-z]+|[^ ]+( +[^ ]+){4,5}) *$')")
            .message(
                "must be a cron expression of 5 or 6 fields with plain spaces between them, such \
                 as 0 3 * * *, or a macro such as @daily"
            )
    )]
    pub cron: Option<String>,
    /// Interval between ticks, such as 30s. Ticks fall on multiples of it since the Unix epoch. Write either this or
    /// `cron`.
    #[x_kube(validation = between("1s", "8760h"))]
    pub every: Option<Duration>,
    /// Time zone of the cron expression, such as Asia/Shanghai. Default `UTC`.
    #[schemars(length(max = 64))]
    pub time_zone: Option<String>,
    /// Calendar whose working days the schedule keeps: it has no ticks on other days. Default: it ticks on all days.
    #[schemars(length(max = 63))]
    pub calendar: Option<String>,
    /// What happens to a tick that is due while a run is open. Default `Skip`.
    pub overlap: Option<Overlap>,
    /// Which missed ticks run later. Default: all ticks of the last minute, and the latest one at any age.
    pub catch_up: Option<CatchUp>,
    /// Maximum delay of a tick, to spread load. The same tick always has the same delay. Default 0s.
    #[x_kube(validation = between("0s", "24h"))]
    pub jitter: Option<Duration>,
    /// Deadline of each attempt. Until then, a retry waits for the result of the attempt. Default: shortly before the
    /// next tick, from 5m to 24h. With `onTimeout: Retry`, 5m.
    #[x_kube(validation = between("1s", "24h"))]
    pub timeout: Option<Duration>,
    /// What happens to a run that passes its deadline without a result. Default `Fail`.
    pub on_timeout: Option<OnTimeout>,
    /// What happens to a run that a deploy or a crash interrupts. Default `Fail`.
    pub on_interrupt: Option<OnInterrupt>,
    /// Retries after a failure. Default: no retry.
    pub retry: Option<RetrySpec>,
    /// Stops the schedule while it is true. Manual runs still work. Default `false`.
    pub suspend: Option<bool>,
    /// Whether a failed run pauses the schedule until you edit or trigger it. A run that passed its deadline without a
    /// result counts as failed. Default `false`.
    pub pause_on_failure: Option<bool>,
    /// Tenants for which a bean runs: Default, All, or a list of subdomains such as [north, south]. Default: the
    /// default tenant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "tenants_schema")]
    pub tenants: Option<Value>,
    /// Native schedule that this one replaces, as `<module>.<schedule>`. The native one then runs for no tenant.
    /// Default: none.
    #[schemars(length(max = 128))]
    #[x_kube(
        validation = Rule::new("self.matches('^[A-Za-z0-9_-]+[.][A-Za-z0-9_-]+$')")
            .message(
                "must be a schedule of the app's own as <module>.<schedule>, such as \
                 shop-report.nightly"
            )
    )]
    pub takes_over: Option<String>,
    /// Number of runs for each tick, from 2 to 64. Each run gets its index and the total, and has its own retries.
    /// Default: one run.
    #[schemars(range(min = 2, max = 64))]
    pub shards: Option<i32>,
    /// Which pod runs an `http`, `command` or `bean` target. Default `Leader`.
    pub run_on: Option<RunOn>,
    /// Names of the workloads whose pods run the schedule, also of those with `elect: false`. Only with
    /// `runOn: AnyPod`. Default: all workloads that may lead.
    #[schemars(length(min = 1, max = 16), inner(length(max = 253)))]
    pub workloads: Option<Vec<String>>,
    /// Target of the schedule: exactly one of `http`, `command`, `bean`, `queue` and `broadcast`.
    pub target: Target,
}

impl Schedule {
    /// Returns the names under which agents run the schedule: its own, or those of its shards.
    #[must_use]
    pub fn names(&self) -> Vec<String> {
        match self.shards.map(i32::unsigned_abs) {
            None => vec![self.name.clone()],
            Some(total) => (0..total)
                .map(|index| TaskId::Shard(&self.name, Shard { index, total }).to_string())
                .collect(),
        }
    }
}

/// Which missed ticks run later. A tick is missed if no agent could run it in time.
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CatchUp {
    /// Maximum age of a missed tick that still runs. Default: 1m, and any age for the latest tick.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(validation = between("0s", "8760h"))]
    pub window: Option<Duration>,
    /// Which of them run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<CatchUpPolicy>,
}

/// A task that runs for a new build or in each new pod.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new("!has(self.after) || !(self.name in self.after)")
        .message("after must not name the task itself: remove it"),
    validation = Rule::new("!has(self.revision) || !has(self.run) || self.run == 'OncePerRevision'")
        .message(
            "revision goes with run: OncePerRevision. Remove it, because OncePerPod runs at each \
             start of a pod"
        )
)]
pub struct StartupTask {
    /// Name of the task, unique in this resource.
    #[schemars(length(max = 63))]
    #[x_kube(
        validation = Rule::new("self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')")
            .message("must be lower-case letters, digits and '-', such as migrate")
    )]
    pub name: String,
    /// How often the task runs. Default `OncePerRevision`.
    pub run: Option<StartupRun>,
    /// The task runs again when this value changes. Only with `run: OncePerRevision`. Default: the build of the app's
    /// image, the further images that bring its code, and the target of this task.
    #[schemars(length(min = 1, max = 63))]
    #[x_kube(
        validation = Rule::new("self.matches('^[A-Za-z0-9._-]+$')")
            .message("must be letters, digits, '.', '_' and '-', such as v42")
    )]
    pub revision: Option<String>,
    /// Names of tasks that must be done first. Default: none.
    #[schemars(length(max = 8), inner(length(max = 63)))]
    pub after: Option<Vec<String>>,
    /// Whether a command runs after the app has started, and so after its migrations by `fileVersion`. The pod stays
    /// unready meanwhile. Default false: the app starts after the command.
    pub after_boot: Option<bool>,
    /// Which pods wait for the task. Default `Ready`.
    pub gate: Option<Gate>,
    /// Deadline of an attempt. Default: 24h or what the startup probe allows, and 10m with `run: OncePerPod`.
    #[x_kube(validation = between("1s", "24h"))]
    pub timeout: Option<Duration>,
    /// Retries after a failure. Default: 5 retries, and further ones while the app has no ready pod; but none after an
    /// attempt with `run: OncePerRevision` was stopped or given up.
    pub retry: Option<RetrySpec>,
    /// Target of the task: exactly one of `command`, `http` and `bean`.
    pub target: StartupTarget,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agents_run_a_schedule_with_shards_under_the_names_of_these() {
        let names = |shards: Option<i32>| {
            let json = serde_json::json!({"name": "pay", "shards": shards, "target": {}});
            Schedule::deserialize(json).unwrap().names()
        };
        assert_eq!(names(None), ["pay"]);
        assert_eq!(names(Some(2)), ["pay.0of2", "pay.1of2"]);
    }
}
