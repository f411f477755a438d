//! The `CabloyCluster` resource with its rules.
//!
//! The API server checks the rules in CEL, so it refuses an invalid resource at once. Each message names the field and
//! the fix. Lists, maps and strings have a maximum length, because the API server refuses rules that may be too costly.
//!
//! Optional fields have no default in the schema. Otherwise the API server would store it, and existing objects would
//! never get a better default of a later version. The accessors in these modules return the defaults.

#![allow(
    dead_code,
    reason = "KubeSchema derives functions for a copy of the spec, and calls none"
)]

pub mod agent;
pub mod app;
pub mod calendar;
pub mod history;
pub mod notifications;
pub mod queues;
pub mod redis;
pub mod retry;
pub mod schedule;
mod schema;
pub mod status;
pub mod target;
pub mod workload;

use self::agent::Agent;
use self::app::App;
use self::calendar::Calendar;
use self::history::History;
use self::notifications::Notifications;
use self::queues::Queues;
use self::redis::Redis;
use self::schedule::{Schedule, StartupTask};
use self::status::CabloyClusterStatus;
use self::workload::Workload;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use serde_json::Value;

use self::schema::{secret_key_schema, secret_name_schema};
use crate::former::{self, Former};

/// Specification of the `CabloyCluster`.
#[derive(CustomResource, KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[kube(
    group = "cabloy.io",
    version = "v1alpha1",
    kind = "CabloyCluster",
    namespaced,
    status = "CabloyClusterStatus",
    shortname = "cbc",
    category = "cabloy",
    doc = "A CabloyJS app on Kubernetes: its Redis for each role, its schedules and its \
           startup tasks.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status"
    ),
    printcolumn(name = "Schedules", type_ = "string", json_path = ".status.scheduleSummary"),
    printcolumn(name = "Leader", type_ = "string", json_path = ".status.leader.pod"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp"),
    printcolumn(
        name = "Message",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        priority = 1
    ),
    printcolumn(
        name = "Reason",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].reason",
        priority = 1
    ),
    printcolumn(
        name = "Token",
        type_ = "integer",
        json_path = ".status.leader.token",
        priority = 1
    ),
    validation = Rule::new("self.metadata.name.size() <= 40")
        .message(
            "metadata.name must be at most 40 characters: the names of ConfigMaps are made from it"
        ),
    validation = Rule::new(
        "(has(self.spec.app.name) ? self.spec.app.name : \
         self.metadata.name) == (has(oldSelf.spec.app.name) ? oldSelf.spec.app.name : \
         oldSelf.metadata.name)"
    )
    .message(
        "spec.app.name is immutable, because all Redis keys of the app start with it: delete the \
         CabloyCluster, and apply it again with the right name"
    )
)]
// The traits of serde translate former names, and then call the derived functions.
#[serde(rename_all = "camelCase", remote = "Self")]
#[x_kube(
    validation = Rule::new(
        "!has(self.agent) || !has(self.agent.enabled) || self.agent.enabled || \
         ((!has(self.schedules) || size(self.schedules) == 0) && \
         (!has(self.startups) || size(self.startups) == 0))"
    )
    .message(
        "schedules and startups are run by the agent: set agent.enabled to true, or remove them"
    ),
    validation = Rule::new(
        "((!has(self.schedules) || size(self.schedules) == 0) && \
         (!has(self.startups) || size(self.startups) == 0)) || has(self.redis.host) || \
         has(self.redis.secretRef) || \
         (has(self.redis.connections) && 'default' in self.redis.connections) || \
         (has(self.redis.roles) && 'redlock' in self.redis.roles)"
    )
    .message(
        "schedules and startups need a leader, and the leader is elected on role redlock: add \
         redis.roles.redlock, or a connection named default"
    ),
    validation = Rule::new(
        "!has(self.nativeSchedules) || self.nativeSchedules != 'Guard' || \
         self.app.framework != 'generic'"
    )
    .message(
        "nativeSchedules: Guard is for the schedules of CabloyJS, and framework generic has none: \
         remove it, or write Ignore"
    ),
    validation = Rule::new(
        "!has(self.nativeSchedules) || self.nativeSchedules != 'Guard' || !has(self.agent) || \
         !has(self.agent.enabled) || self.agent.enabled"
    )
    .message(
        "nativeSchedules: Guard is the agents' work: set agent.enabled to true, or write Ignore"
    ),
    validation = Rule::new(
        "!has(self.nativeSchedules) || self.nativeSchedules != 'Guard' || \
         self.app.framework != 'cabloy4' || has(self.redis.host) || has(self.redis.secretRef) || \
         (has(self.redis.connections) && 'default' in self.redis.connections) || \
         (has(self.redis.roles) && ['cache', 'queue', 'redlock'].all(r, r in self.redis.roles))"
    )
    .message(
        "nativeSchedules: Guard needs the roles cache, queue and redlock: add them to redis.roles, \
         or a connection named default"
    ),
    validation = Rule::new(
        "!has(self.nativeScheduleHistory) || !has(self.nativeSchedules) || \
         self.nativeSchedules == 'Guard'"
    )
    .message(
        "nativeScheduleHistory is the guard's work: set nativeSchedules to Guard, or remove it"
    ),
    validation = Rule::new(
        "self.app.framework != 'generic' || !has(self.schedules) || \
         self.schedules.all(s, has(s.target.http) || has(s.target.command))"
    )
    .message(
        "the targets bean, queue and broadcast are those of CabloyJS, and framework generic has \
         none: write target.http, target.command, or another framework"
    ),
    validation = Rule::new(
        "self.app.framework != 'generic' || !has(self.startups) || \
         self.startups.all(s, !has(s.target.bean))"
    )
    .message(
        "the target bean is one of CabloyJS, and framework generic has none: write target.http, \
         target.command, or another framework"
    ),
    validation = Rule::new(
        "!has(self.startups) || self.app.framework != 'cabloy4' || \
         (has(self.app.warmUp) && !self.app.warmUp) || self.startups.all(s, s.name != 'warm-up')"
    )
    .message(
        "warm-up is the name of the startup task that warms up an app of framework cabloy4: write \
         another name, or set app.warmUp to false"
    ),
    validation = Rule::new(
        "!has(self.schedules) || self.schedules.all(s, !has(s.calendar) || \
         (has(self.calendars) && self.calendars.exists(c, c.name == s.calendar)))"
    )
    .message(
        "schedules[].calendar must name one of calendars: correct the name, or add the calendar"
    ),
    validation = Rule::new(
        "!has(self.startups) || self.startups.all(s, !has(s.after) || \
         s.after.all(a, self.startups.exists(t, t.name == a)))"
    )
    .message(
        "startups[].after must name other tasks of startups: correct the name, or add the task"
    )
)]
pub struct CabloyClusterSpec {
    /// The app that the workloads run.
    pub app: App,
    /// Deployments, StatefulSets and DaemonSets that run the app. Each gets the Redis configuration and the agent.
    #[schemars(length(min = 1, max = 16))]
    #[x_kube(
        validation = Rule::new(
            "self.all(a, self.exists_one(b, a.name == b.name && \
             (has(a.kind) ? a.kind : 'Deployment') == (has(b.kind) ? b.kind : 'Deployment')))"
        )
        .message("each workload must be listed once: remove the repeated one")
    )]
    pub workloads: Vec<Workload>,
    /// Redis servers of the app. The shortest form is `redis: {host: redis}`: one server for everything.
    pub redis: Redis,
    /// Protection of the schedules that the app itself declares. Default `Guard`, where the framework has schedules.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub native_schedules: Option<NativeSchedules>,
    /// Upper limit of the finished jobs of native schedules. It cannot keep a job that the app removes. Default: no
    /// limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub native_schedule_history: Option<NativeScheduleHistory>,
    /// Settings of the agent, which runs beside the app in each pod. Default: each pod gets an agent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agent: Option<Agent>,
    /// Calls to the app at fixed times. Each tick runs in one pod. Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 500))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub schedules: Vec<Schedule>,
    /// Calendars with public holidays, for schedules that run on working days only. Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub calendars: Vec<Calendar>,
    /// Tasks that run for a new build or in each new pod, such as migrations. Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub startups: Vec<StartupTask>,
    /// Counting of the app's queues. Default: on for cabloy4 and vona, if roles queue and redlock have a server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queues: Option<Queues>,
    /// Past runs that agents keep. Default: 200 runs and 200 failures of each schedule and startup task, for 30 days.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history: Option<History>,
    /// Messages about failures, to chat groups and other services. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notifications: Option<Notifications>,
    /// How changes of this resource reach running pods. Default: by a rolling update.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<Rollout>,
    /// What happens to the injected fields of the workloads when this resource is deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deletion_policy: Option<DeletionPolicy>,
    /// What remains of former names after they were translated.
    #[serde(skip)]
    pub former: Former,
}

impl Serialize for CabloyClusterSpec {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for CabloyClusterSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut json = Value::deserialize(deserializer)?;
        let former = former::upgrade(&mut json)
            .map_err(|error| D::Error::custom(format!("spec.{error}")))?;
        let mut track = serde_path_to_error::Track::new();
        match Self::deserialize(serde_path_to_error::Deserializer::new(json, &mut track)) {
            Ok(spec) => Ok(Self { former, ..spec }),
            Err(error) => {
                let path = format!("spec.{}", track.path());
                let path = path.trim_end_matches('.');
                Err(D::Error::custom(format!("{path}: {error}")))
            }
        }
    }
}

/// Secret in this namespace.
#[derive(KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SecretRef {
    /// Name of the Secret.
    #[schemars(schema_with = "secret_name_schema")]
    pub name: String,
}

/// Key of a Secret in this namespace.
#[derive(KubeSchema, Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SecretKeyRef {
    /// Name of the Secret.
    #[schemars(schema_with = "secret_name_schema")]
    pub name: String,
    /// Key in the Secret.
    #[schemars(schema_with = "secret_key_schema")]
    pub key: String,
}

/// Protection of the schedules that the app itself declares. A rolling update of CabloyJS can delete them. `Guard`:
/// the preload keeps them in Redis, and agents watch them. `Ignore`: the framework writes them, and nothing watches
/// them. Default `Guard` for cabloy4 and vona, if pods have agents and the roles that hold the schedules have a server.
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NativeSchedules {
    /// No rolling update deletes a schedule, and agents report the results.
    Guard,
    /// The framework writes them, as without the operator.
    Ignore,
}

/// Number of finished jobs of native schedules that the guard keeps, for each tenant.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NativeScheduleHistory {
    /// Maximum number of completed jobs. Default: no limit.
    #[schemars(range(min = 0, max = 100_000))]
    pub completed: Option<i32>,
    /// Maximum number of failed jobs. Default: no limit.
    #[schemars(range(min = 0, max = 100_000))]
    pub failed: Option<i32>,
}

/// How changes of this resource reach running pods.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Rollout {
    /// What happens to running pods when the Redis configuration of the app changes. Default `Restart`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on_redis_change: Option<OnRedisChange>,
}

/// What happens to running pods when the Redis configuration of the app changes. `Restart`: a rolling update restarts
/// them. `Manual`: they keep the old configuration, also after restarts, until you set this to Restart. Default
/// `Restart`.
#[derive(JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum OnRedisChange {
    /// A rolling update restarts them at once.
    #[default]
    Restart,
    /// They keep the old configuration until this is set to `Restart`.
    Manual,
}

/// What happens to the injected fields of the workloads when this resource is deleted. `Withdraw`: the operator
/// removes them all. `Orphan`: they stay, and agents keep running schedules. Default: the agent is removed, and the
/// Redis settings and `configFrom` stay if the app needs them.
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DeletionPolicy {
    /// The operator removes the fields, which restarts the pods.
    Withdraw,
    /// The fields stay, and the pods continue.
    Orphan,
}

/// Returns the `CustomResourceDefinition` as JSON.
#[must_use]
pub fn crd() -> serde_json::Value {
    let mut crd = serde_json::json!(<CabloyCluster as kube::CustomResourceExt>::crd());
    let schema = &mut crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
    former::add_to_schema(&mut schema["properties"]["spec"]);
    allow_empty_choices(&mut schema["properties"]["spec"]);
    // Flux and Helm take a resource without this field for ready.
    schema["properties"]["status"]["default"] =
        serde_json::json!({ "observedGeneration": status::NO_GENERATION });
    crd
}

/// Lets a key without a value count as absent in a choice too. The API server refuses `null` in an `enum`, but removes
/// it first if the field is not nullable.
fn allow_empty_choices(schema: &mut Value) {
    let Some(schema) = schema.as_object_mut() else {
        return;
    };
    if schema.contains_key("enum") {
        schema.remove("nullable");
    }
    schema.values_mut().for_each(allow_empty_choices);
}

/// Returns the `CustomResourceDefinition` as YAML.
///
/// # Errors
/// Returns an error if the definition cannot be YAML. A test rules this out.
pub fn crd_yaml() -> Result<String, serde_yaml::Error> {
    // kubectl and Helm read YAML 1.1, in which this word is `false`.
    Ok(serde_yaml::to_string(&crd())?.replace("- Off\n", "- 'Off'\n"))
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    /// Calls `check` with path and schema of each field, and whether the field is required.
    fn each_field(schema: &Value, path: &str, check: &mut impl FnMut(&str, &Value, bool)) {
        let required = schema["required"].as_array();
        for (name, field) in schema["properties"].as_object().into_iter().flatten() {
            let path = format!("{path}.{name}");
            // Kubernetes has written these descriptions.
            if path == "spec.agent.resources" || path == "status.conditions" {
                continue;
            }
            let is_required = required.is_some_and(|names| names.iter().any(|other| other == name));
            check(&path, field, is_required);
            each_field(field, &path, check);
            each_field(&field["items"], &path, check);
            each_field(&field["additionalProperties"], &path, check);
        }
    }

    #[test]
    fn descriptions_name_the_default_and_explain_each_value() {
        let crd = serde_json::json!(<super::CabloyCluster as kube::CustomResourceExt>::crd());
        let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"];
        let mut faults = Vec::new();
        for part in ["spec", "status"] {
            each_field(&schema[part], part, &mut |path, field, is_required| {
                let text = field["description"].as_str().unwrap_or_default();
                let has_default = text.contains("Default") || text.contains("Write either");
                // A target has exactly one of these.
                let is_target = path.contains(".target.") && path.matches('.').count() == 3;
                if part == "spec" && !is_required && !is_target && !has_default {
                    faults.push(format!("{path} names no default: {text}"));
                }
                for value in field["enum"].as_array().into_iter().flatten() {
                    if !text.contains(&format!("`{}`", value.as_str().unwrap())) {
                        faults.push(format!("{path} does not explain {value}: {text}"));
                    }
                }
            });
        }
        assert!(faults.is_empty(), "{faults:#?}");
    }

    #[test]
    fn the_description_of_a_target_names_each_kind() {
        let crd = serde_json::json!(<super::CabloyCluster as kube::CustomResourceExt>::crd());
        let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"];
        for list in ["schedules", "startups"] {
            let target = &schema["spec"]["properties"][list]["items"]["properties"]["target"];
            let text = target["description"].as_str().unwrap();
            let mut named: Vec<_> = text.split('`').skip(1).step_by(2).collect();
            named.sort_unstable();
            let mut kinds: Vec<_> = target["properties"].as_object().unwrap().keys().collect();
            kinds.sort_unstable();
            assert_eq!(named, kinds, "{list}");
        }
    }

    #[test]
    fn the_yaml_in_the_repository_is_up_to_date() {
        let written = include_str!("../cabloyclusters.yaml");
        assert!(
            written == super::crd_yaml().unwrap(),
            "crds/cabloyclusters.yaml is outdated: run `make crds`"
        );
    }
}
