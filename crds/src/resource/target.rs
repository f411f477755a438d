//! Targets of schedules and startup tasks.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::SecretKeyRef;
use super::schema::{any_schema, name_schema, subdomain_schema};
use crate::resource::schema::between;
use cabloy_model::enums::{BackoffKind, Method};
use cabloy_model::syntax::duration::Duration;
use cabloy_model::syntax::json_text::JsonText;

/// Target of a schedule. Write exactly one field.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new(
        "(has(self.http) ? 1 : 0) + (has(self.bean) ? 1 : 0) + (has(self.queue) ? 1 : 0) + \
         (has(self.broadcast) ? 1 : 0) + (has(self.command) ? 1 : 0) == 1"
    )
    .message("exactly one of http, command, bean, queue and broadcast must be written")
)]
pub struct Target {
    /// HTTP request to the app in the pod that `runOn` selects.
    pub http: Option<HttpTarget>,
    /// Bean of the app. The app needs the integration module.
    pub bean: Option<BeanTarget>,
    /// Job for a queue of the app.
    pub queue: Option<QueueTarget>,
    /// Broadcast to all processes of the app.
    pub broadcast: Option<BroadcastTarget>,
    /// Program and arguments, such as [npm, run, report]. It runs in the app's container, without a shell.
    /// The image needs Node.js. An edit restarts the pods.
    #[schemars(length(min = 1, max = 32), inner(length(max = 1024)))]
    pub command: Option<Vec<String>>,
}

/// Target of a startup task. Write exactly one field.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new("(has(self.http) ? 1 : 0) + (has(self.bean) ? 1 : 0) + \
        (has(self.command) ? 1 : 0) == 1")
        .message(
            "exactly one of http, command and bean must be written: a queue or a broadcast does \
             not report when the work is done"
        )
)]
pub struct StartupTarget {
    /// HTTP request to the app.
    pub http: Option<HttpTarget>,
    /// Bean of the app. The app needs the integration module.
    pub bean: Option<BeanTarget>,
    /// Program and arguments, such as [npx, knex, "migrate:latest"]. It runs in the app's container, without a shell.
    /// With gate `Ready`, the app starts only after it.
    /// The image needs Node.js. An edit restarts the pods.
    #[schemars(length(min = 1, max = 32), inner(length(max = 1024)))]
    pub command: Option<Vec<String>>,
}

/// HTTP request to the app.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct HttpTarget {
    /// Path and query, such as /api/shop/report/nightly.
    #[schemars(length(max = 1024))]
    #[x_kube(
        validation = Rule::new("self.matches('^/[^\\\\s#]*$')")
            .message(
                "must be a path that begins with '/', such as /api/shop/report/nightly; host and \
                 port are those of the app beside the agent"
            )
    )]
    pub path: String,
    /// HTTP method. Default `POST`.
    pub method: Option<Method>,
    /// JSON body. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "any_schema")]
    pub body: Option<JsonText>,
    /// Set it to true if the route runs each `Idempotency-Key` once, and answers a request with `Only-If-Known`
    /// without starting a run. Routes that use the client library do both. Then a restarted agent asks the app for the
    /// result of a run, and does not wait for the deadline. Default `false`.
    pub idempotent: Option<bool>,
    /// Headers of the request, such as Authorization or Host. They replace those of `app.headers` with the same name.
    /// Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    pub headers: Vec<Header>,
}

/// Header of requests to the app. Write exactly one of `value` and `valueFrom`.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new("has(self.value) != has(self.valueFrom)")
        .message("exactly one of value and valueFrom must be written")
)]
pub struct Header {
    /// Name of the header, such as Authorization.
    #[schemars(length(min = 1, max = 128))]
    pub name: String,
    /// Value of the header. Write either this or `valueFrom`.
    #[schemars(length(max = 4096))]
    pub value: Option<String>,
    /// Secret with the value. Write either this or `value`.
    pub value_from: Option<HeaderSource>,
}

/// Secret with the value of a header.
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct HeaderSource {
    /// Key with the whole value, such as `Bearer 3f9a`. A new value needs no restart. Naming another Secret restarts
    /// the pods.
    pub secret_key_ref: SecretKeyRef,
}

/// Bean of the app. The integration module in the app runs it.
#[derive(JsonSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BeanTarget {
    /// CabloyJS module that has the bean, such as shop-report.
    #[schemars(schema_with = "name_schema")]
    pub module: String,
    /// Name of the bean with its scene, such as schedule.nightly or startup.migrate.
    #[schemars(schema_with = "name_schema")]
    pub name: String,
    /// Data for the bean, any JSON. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "any_schema")]
    pub data: Option<JsonText>,
}

/// Job for a queue of the app. The leader adds one job per tick, and a worker of the app takes it.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct QueueTarget {
    /// CabloyJS module that has the queue.
    #[schemars(schema_with = "name_schema")]
    pub module: String,
    /// Name of the queue in the module.
    #[schemars(schema_with = "name_schema")]
    pub queue_name: String,
    /// Sub-queue. Jobs of one sub-queue run one after another, unless the queue has a concurrency. Default: none.
    #[schemars(length(min = 1, max = 128))]
    pub queue_name_sub: Option<String>,
    /// Name of the job. Default: its id.
    #[schemars(length(min = 1, max = 128))]
    pub job_name: Option<String>,
    /// Tenant of the job. Default: the default tenant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "subdomain_schema")]
    pub subdomain: Option<String>,
    /// Data of the job, any JSON. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "any_schema")]
    pub data: Option<JsonText>,
    /// BullMQ options of the job. Options in the app's own configuration do not apply to it. Default: one attempt, and
    /// the job stays in Redis.
    pub job_options: Option<JobOptions>,
}

/// BullMQ options of a job.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new("!has(self.backoff) || has(self.attempts)")
        .message("backoff goes with attempts: add it, or remove backoff")
)]
pub struct JobOptions {
    /// Maximum number of attempts. Default 1.
    #[schemars(range(min = 1, max = 100))]
    pub attempts: Option<i32>,
    /// Delay between attempts. Default: no delay.
    pub backoff: Option<Backoff>,
    /// Whether the job is removed after it completed. Default: the app's worker decides.
    pub remove_on_complete: Option<bool>,
    /// Whether the job is removed after its last attempt failed. Default: the app's worker decides.
    pub remove_on_fail: Option<bool>,
}

/// Delay between attempts at a job.
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Backoff {
    /// How the delay grows. Default `fixed`.
    #[serde(default, rename = "type", skip_serializing_if = "Option::is_none")]
    pub kind: Option<BackoffKind>,
    /// Delay before the second attempt.
    #[x_kube(validation = between("1ms", "24h"))]
    pub delay: Duration,
}

/// Broadcast to all processes of the app.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BroadcastTarget {
    /// CabloyJS module that has the broadcast.
    #[schemars(schema_with = "name_schema")]
    pub module: String,
    /// Name of the broadcast in the module.
    #[schemars(schema_with = "name_schema")]
    pub broadcast_name: String,
    /// Tenant of the broadcast. Default: the default tenant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "subdomain_schema")]
    pub subdomain: Option<String>,
    /// Data of the broadcast, any JSON. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "any_schema")]
    pub data: Option<JsonText>,
}
