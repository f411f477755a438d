//! An app with a failing schedule, for the tests of all commands.

use std::{collections::BTreeMap, convert::Infallible, path::Path};

use cabloy_crds::resource::CabloyCluster;
use cabloy_model::reports::agent_status::AgentStatus;
use http_body_util::Full;
use jiff::{Timestamp, tz::TimeZone};
use k8s_openapi::api::core::v1::Pod;
use kube::{Client, client::Body};
use serde_json::{Value, json};

use crate::model::app::{App, build::app};

/// 10:15 in Shanghai.
pub fn now() -> Timestamp {
    "2026-12-17T02:15:00Z".parse().unwrap()
}

pub fn zone() -> TimeZone {
    TimeZone::get("Asia/Shanghai").unwrap()
}

/// Returns the resource with `annotations`.
pub fn shop(annotations: &Value) -> CabloyCluster {
    let http = |path: &str| json!({ "http": { "path": path } });
    let condition = |type_: &str, status: &str, reason: &str, message: &str| {
        json!({ "type": type_, "status": status, "reason": reason, "message": message,
            "lastTransitionTime": "2026-12-14T00:00:00Z" })
    };
    serde_json::from_value(json!({
        "apiVersion": "cabloy.io/v1alpha1",
        "kind": "CabloyCluster",
        "metadata": { "name": "shop", "namespace": "shop", "uid": "u", "annotations": annotations },
        "spec": {
            "app": { "framework": "cabloy4" },
            "workloads": [{ "name": "shop-web" }],
            "redis": { "host": "redis-main" },
            "schedules": [
                { "name": "nightly-report", "cron": "0 3 * * *", "timeZone": "Asia/Shanghai",
                  "retry": { "limit": 2 }, "target": http("/api/shop/report/nightly") },
                { "name": "restock", "every": "30s", "target": http("/restock") },
                { "name": "cleanup", "cron": "@hourly", "target": http("/cleanup") },
            ],
            "startups": [{ "name": "migrate", "target": http("/migrate") }],
        },
        "status": {
            "conditions": [
                condition("Ready", "True", "Ready", "nightly-report at 2026-12-16T19:00:00Z: ServerError"),
                condition("Accepted", "True", "Accepted", "the resource is valid"),
                condition("RedisHealthy", "False", "RedisConfiguration",
                    "redis-main:6379: maxmemory-policy is allkeys-lru: write noeviction"),
                condition("SchedulesHealthy", "False", "TickFailed", "nightly-report at 2026-12-16T19:00:00Z: ServerError"),
            ],
            "leader": { "pod": "shop-web-7d9c6-k2xq4", "token": 7, "since": "2026-12-14T00:00:00Z" },
            "startups": [{ "name": "migrate", "revision": "7d9c6", "state": "Done" }],
            "schedules": [
                { "name": "nightly-report", "state": "Failed",
                  "problem": { "reason": "TickFailed", "tick": "2026-12-16T19:00:00Z",
                    "message": "nightly-report at 2026-12-16T19:00:00Z: ServerError: connect ECONNREFUSED 10.0.0.9:3306",
                    "markup": { "suggestions": [{ "purpose": "run it again",
                      "remedy": { "action": "RunTick", "task": "nightly-report", "tick": "2026-12-16T19:00:00Z" } }] } },
                  "lastTick": "2026-12-16T19:00:00Z", "lastResult": "Failed",
                  "message": "ServerError: connect ECONNREFUSED 10.0.0.9:3306", "failed": 1,
                  "nextTick": "2026-12-17T19:00:00Z", "missed": 2 },
                { "name": "restock", "state": "Ok", "lastTick": "2026-12-17T02:14:30Z", "lastResult": "Done",
                  "nextTick": "2026-12-17T02:15:00Z", "missed": 2 },
            ],
        },
    }))
    .unwrap()
}

/// Returns `/status` of the agent that leads.
pub fn leader() -> AgentStatus {
    let result = |tick: &str, verdict: &str, attempts: u32| json!({ "tick": tick, "verdict": verdict, "attempts": attempts, "at": tick });
    let schedule = |name: &str, results: Vec<Value>| {
        json!({ "name": name, "created": "2026-12-01T00:00:00Z", "results": results,
            "next": "2026-12-17T19:00:00Z", "done": 40, "failed": 1, "skipped": 0, "missed": 2 })
    };
    let mut failed = result("2026-12-16T19:00:00Z", "Failed", 3);
    failed["reason"] = "ServerError".into();
    failed["message"] = "connect ECONNREFUSED 10.0.0.9:3306".into();
    let nights = (10..16)
        .rev()
        .map(|day| result(&format!("2026-12-{day}T19:00:00Z"), "Done", 1));
    let mut restock = schedule(
        "restock",
        vec![
            result("2026-12-17T02:14:30Z", "Done", 1),
            result("2026-12-17T02:14:00Z", "Unknown", 1),
        ],
    );
    restock["runs"] = json!([{ "tick": "2026-12-17T02:15:00Z", "attempt": 1,
        "deadline": "2026-12-17T02:20:00Z", "trigger": "zhen.20261217T021500Z" }]);

    serde_json::from_value(json!({
        "version": "0.7.0",
        "pod": "shop-web-7d9c6-k2xq4",
        "ready": true,
        "draining": false,
        "revision": { "hash": "7d9c6" },
        "config": {},
        "app": { "healthy": true },
        "election": { "standing": true, "leading": true, "token": 7, "since": "2026-12-14T00:00:00Z",
            "masters": [] },
        "problems": [{ "reason": "TickFailed", "message": "nightly-report failed",
            "path": "schedules.nightly-report" }],
        "nativeSchedules": [],
        "schedules": [
            schedule("nightly-report", std::iter::once(failed).chain(nights).collect()),
            restock,
            schedule("cleanup", vec![result("2026-12-15T00:00:00Z", "Done", 1)]),
        ],
    }))
    .unwrap()
}

/// Returns the history of `nightly-report`, without some of the leader's last results.
pub fn history() -> cabloy_model::reports::history::History {
    let run = |day: u8, result: &str, ms: u64| {
        json!({ "tick": format!("2026-12-{day:02}T19:00:00Z"), "start": format!("2026-12-{day:02}T19:00:01Z"),
            "end": format!("2026-12-{day:02}T19:30:00Z"), "durationMs": ms, "attempts": 1, "result": result,
            "pod": "shop-web-7d9c6-k2xq4" })
    };
    let with = |mut row: Value, more: Value| {
        row.as_object_mut()
            .unwrap()
            .extend(more.as_object().cloned().unwrap());
        row
    };
    let page = "502 Bad Gateway: <html>\n<h1>upstream down</h1>";
    serde_json::from_value(json!({ "rows": [
        with(run(16, "Failed", 850), json!({ "attempts": 3, "reason": "ServerError", "message": page })),
        with(run(15, "Done", 12_400), json!({ "output": "{\"sent\":42}\n" })),
        with(run(14, "Cancelled", 185_000), json!({ "reason": "Cancelled", "message": "cancelled by mei" })),
        with(run(9, "Done", 3_720_000), json!({ "backfill": "mei.20261210T010000Z" })),
        { "tick": "2026-12-09T19:00:00Z", "end": "2026-12-09T19:00:00Z", "attempts": 0, "result": "Missed",
          "message": "no agent could start it in time" },
        { "tick": "2026-12-08T19:00:00Z", "end": "2026-12-08T19:00:00Z", "attempts": 0, "result": "Missed", "ticks": 12 },
    ] }))
    .unwrap()
}

/// Returns a serial queue with a failure, and one that is stuck for a tenant.
pub fn queues() -> cabloy_model::reports::queue_report::QueueReport {
    let counts = json!([
        { "name": "shop-report.render", "tenant": "-", "waiting": 1_200, "oldestSeconds": 360, "active": 4, "serial": true,
          "completed": 812_397, "failed": 3, "failedLastHour": 3,
          "lastFailure": { "at": "2026-12-17T02:13:00Z", "message": "connect ETIMEDOUT 10.0.0.9:443" } },
        { "name": "shop-report.render", "tenant": "acme", "waiting": 4, "oldestSeconds": 2, "delayed": 7 },
        { "name": "a-socketio.push", "tenant": "acme", "waiting": 12, "oldestSeconds": 2_460, "stuck": ["acme"] },
    ]);
    cabloy_model::reports::queue_report::QueueReport::new(
        serde_json::from_value::<Vec<_>>(counts).unwrap(),
        false,
    )
}

/// Returns the state with a full server, one for caches, and one that does not answer.
pub fn loaded() -> App {
    let mut leader = leader();
    let refused = "role io cannot use it: unreachable: connection refused";
    let servers = json!([
        { "server": "redis-main:6379", "roles": ["auth", "broadcast", "queue", "redlock"], "up": true, "cpuPercent": 62,
          "scriptPercent": 66, "memoryBytes": 1_825_000_000, "maxMemoryBytes": 2_147_483_648_u64, "policy": "noeviction",
          "clients": 412, "maxClients": 10_000, "finishedJobs": 2_400,
          "edits": [{ "reason": "RedisFull", "edit": "redis: {roles: {queue: {host: NEW-SERVER}}}",
            "advice": "the memory is nearly full, and role queue uses the most: raise maxmemory, or give role queue its own server. Its jobs follow" }],
          "roleMemoryBytes": { "queue": 760, "auth": 190, "other": 45, "redlock": 5 } },
        { "server": "redis-cache:6379", "roles": ["cache"], "up": true, "cpuPercent": 9, "scriptPercent": 0,
          "memoryBytes": 5_000_000, "maxMemoryBytes": 0, "policy": "allkeys-lru", "evictedKeys": 1_200, "clients": 9 },
        { "server": "redis-io:6379", "roles": ["io"], "errors": [refused] },
    ]);
    let problems = json!([
        { "reason": "RedisFull", "path": "redis-main:6379", "message": "the memory is nearly full, and role queue uses the most: raise maxmemory, or \
             give role queue its own server. Its jobs follow. Write redis: {roles: {queue: \
             {host: NEW-SERVER}}}" },
        { "reason": "RoleUnreachable", "path": "redis-io:6379", "message": refused },
    ]);
    leader.redis_servers = serde_json::from_value(servers).unwrap();
    leader.problems = serde_json::from_value(problems).unwrap();
    let mut shop = shop(&json!({}));
    shop.status.as_mut().unwrap().conditions[2].reason = "RedisFull".into();
    let agents = BTreeMap::from([(leader.pod.clone(), leader)]);
    app(&shop, Some(&pods()), &agents, now())
}

/// Returns the state while a quarter of the jobs has moved to another server.
pub fn moving() -> App {
    let moves = json!([{ "role": "queue", "data": "jobs", "from": "a", "to": "b", "moved": 50_000, "left": 150_000,
        "secondsLeft": 12, "message": "in progress" }]);
    let switched = |role: &str, time: &str| json!({ "roles": [role], "from": "a", "to": "b", "time": time, "copied": 12, "pauseMilliseconds": 93 });
    let switchovers = json!([
        switched("io", "2026-12-16T02:14:00Z"),
        switched("auth", "2026-12-17T02:14:00Z"),
    ]);
    App {
        switchovers: serde_json::from_value(switchovers).unwrap(),
        redis_edit: Some(cabloy_model::redis_edit::EditStep::Move),
        moves: serde_json::from_value(moves).unwrap(),
        ..state(&json!({}))
    }
}

pub fn pods() -> Vec<Pod> {
    let pod = |name: &str, ready: &str| {
        serde_json::from_value(json!({
            "metadata": { "name": name, "labels": { "pod-template-hash": "7d9c6" } },
            "status": { "phase": "Running", "podIP": "10.0.0.1",
                "conditions": [{ "type": "Ready", "status": ready }] },
        }))
        .unwrap()
    };
    vec![
        pod("shop-web-7d9c6-k2xq4", "True"),
        pod("shop-web-7d9c6-m8r1t", "False"),
    ]
}

/// Returns the state of the app as its leader reports it.
pub fn state(annotations: &Value) -> App {
    let mut leader = leader();
    for schedule in &mut leader.schedules {
        if annotations["cabloy.io/suspend"] == schedule.name {
            schedule.next = None;
            schedule.requests.get_or_insert_default().suspended = true;
        }
    }
    let agents = BTreeMap::from([("shop-web-7d9c6-k2xq4".to_owned(), leader)]);
    app(&shop(annotations), Some(&pods()), &agents, now())
}

/// Compares `text` with a file in `golden`. Writes the file if `UPDATE_GOLDEN` is set.
pub fn golden(name: &str, text: &str) {
    assert!(text.is_ascii(), "{text}");
    let file = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("src/golden")
        .join(name);
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(&file, text).unwrap();
    }
    let wanted = std::fs::read_to_string(&file).unwrap_or_default();
    assert!(
        text == wanted,
        "{name} differs; run the tests with UPDATE_GOLDEN=1 and look at the change:\n{text}"
    );
}

/// Returns a client of an API server that answers each path with a status code and a body.
pub fn client(respond: impl Fn(&str) -> (u16, Value) + Clone + Send + 'static) -> Client {
    let service = tower::service_fn(move |request: http::Request<Body>| {
        let (code, body) = respond(request.uri().path());
        let response = http::Response::builder()
            .status(code)
            .body(Full::new(body.to_string().into_bytes().into()));
        std::future::ready(Ok::<http::Response<Full<_>>, Infallible>(response.unwrap()))
    });
    Client::new(service, "default")
}

/// Returns the app with one schedule of three shards. A manual run `m` has succeeded in the first shard, and has
/// failed in the second. The third has `third` as its verdict, or still runs.
pub fn sharded(third: Option<&str>) -> (CabloyCluster, crate::model::app::App) {
    let mut resource = shop(&json!({}));
    resource.spec.schedules.drain(..2);
    resource.spec.schedules[0].shards = Some(3);
    let shard = |(index, verdict): (usize, Option<&str>)| {
        let result = verdict.map(|verdict| {
            json!({ "tick": now(), "trigger": "m", "verdict": verdict, "attempts": 1, "at": now(),
                "reason": if verdict == "Done" { "" } else { "ServerError" }, "pod": format!("pod-{index}") })
        });
        let run = json!({ "tick": now(), "trigger": "m", "attempt": 1, "deadline": now(), "pod": "pod-2" });
        json!({ "name": format!("cleanup.{index}of3"), "created": now(), "results": Vec::from_iter(result),
            "next": "2026-12-17T03:00:00Z",
            "runs": Vec::from_iter(verdict.is_none().then_some(run)), "done": 0, "failed": 0, "skipped": 0, "missed": 0 })
    };
    let shards: Value = [Some("Done"), Some("Failed"), third]
        .into_iter()
        .enumerate()
        .map(shard)
        .collect();
    let leader = AgentStatus {
        schedules: serde_json::from_value(shards).unwrap(),
        ..leader()
    };
    let app = crate::model::app::build::app(
        &resource,
        None,
        &[(leader.pod.clone(), leader)].into(),
        now(),
    );
    (resource, app)
}

/// Returns a failed job for each error. The first has the id 41.
pub fn failed_jobs(
    errors: impl IntoIterator<Item = String>,
) -> cabloy_model::reports::queue_report::FailedJobs {
    let job = |(id, error): (u32, String)| {
        json!({
            "id": id.to_string(), "tenant": "-", "at": "2026-12-17T02:10:00Z", "message": error,
            "name": "send-invoice", "attempts": 3, "addedAt": "2026-12-17T02:00:00Z",
            "stack": "TypeError: <b>\u{1b}[2J\n    at render (/app/invoice.js:12:7)",
        })
    };
    let errors: Vec<_> = errors.into_iter().collect();
    let texts: Vec<_> = errors.iter().map(|error| error.as_str().into()).collect();
    let causes = cabloy_model::reports::job_causes::Causes::of(&texts, errors.len() as u64);
    let jobs: Vec<_> = (41..).zip(errors).map(job).collect();
    serde_json::from_value(json!({"total": jobs.len(), "jobs": jobs, "causes": causes})).unwrap()
}

/// Returns job 41 of the default tenant, with further fields as an agent reports them.
pub fn job(fields: &serde_json::Value) -> cabloy_model::reports::job_report::Job {
    let mut job = json!({
        "id": "41", "tenant": "-", "at": "2026-12-17T02:10:00Z", "name": "send-invoice",
        "addedAt": "2026-12-17T02:00:00Z", "startedAt": "2026-12-17T02:05:00Z",
    });
    for (name, value) in fields.as_object().unwrap() {
        job[name] = value.clone();
    }
    serde_json::from_value(job).unwrap()
}

/// Returns the objects for namespace `shop` of a file that has a resource and `object`.
pub fn file_with(object: &str) -> crate::manifest::FileObjects {
    use crate::manifest::Manifest;

    let text = format!("kind: CabloyCluster\nmetadata: {{name: shop}}\n---\n{object}\n");
    Manifest::find(std::path::Path::new("f"), &text, None)
        .unwrap()
        .objects_in("shop", "shop")
}
