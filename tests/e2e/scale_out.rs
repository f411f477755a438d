//! Follows the guide "Scale out" with a real `CabloyJS` 4 app on a real Kubernetes node.

use std::net::SocketAddr;

use cabloy_model::reports::queue_report::{QueueCounts, QueueReport};
use cabloy_testkit::cabloy::{self, APP};
use cabloy_testkit::require;
use cabloy_testkit::wait::until;
use cabloy_tests::images::cabloy_v4::{self, PORT};
use cabloy_tests::require_node;
use cabloy_tests::testbed::{OPERATOR, POD, Testbed};
use serde_json::{Value, json};

use crate::cabloy_v4::{ROLLOUT, await_injection, shop_manifest, start_database};
use crate::cli::User;

const GUIDE: &str = include_str!("../../docs/guides/queues.md");
const AUTOSCALING: &str = include_str!("../../examples/autoscaling.yaml");

const QUEUE: &str = "fx-probe.busy";

/// Number of jobs of five seconds. They keep three processes busy for longer than the test takes.
const SLOW_JOBS: u64 = 400;

/// Number of jobs with much data. They wait behind the slow ones, and fill Redis.
const BIG_JOBS: u64 = 500;

/// Maximum number of workers for which the node has room.
const MAX_WORKERS: u64 = 2;

/// Returns the number in the data of each completed job, and how often jobs were started.
const COMPLETED: &str = r"
local numbers, starts = {}, 0
for _, id in ipairs(redis.call('ZRANGE', KEYS[1] .. ':completed', 0, -1)) do
  local job = redis.call('HMGET', KEYS[1] .. ':' .. id, 'data', 'attemptsMade')
  numbers[#numbers + 1] = cjson.decode(job[1]).data.n
  starts = starts + job[2]
end
return {numbers, starts}
";

/// Returns a Deployment of the app, still without pods. Each pod has one process.
fn deployment(name: &str) -> String {
    format!(
        "
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}}}
spec:
  replicas: 0
  progressDeadlineSeconds: 900
  selector: {{matchLabels: {{app: {name}}}}}
  template:
    metadata: {{labels: {{app: {name}}}}}
    spec:
      containers:
        - name: app
          image: {APP}:1
          env:
            - {{name: EGG_WORKERS, value: \"1\"}}
            - {{name: EGG_APP_CONFIG, valueFrom: {{configMapKeyRef: {{name: app-config, key: json}}}}}}
          ports: [{{containerPort: {PORT}}}]
          readinessProbe:
            httpGet: {{path: /api/fx/probe/probe/ping, port: {PORT}, httpHeaders: [{{name: Host, value: 127.0.0.1}}]}}
            periodSeconds: 1
            timeoutSeconds: 5
"
    )
}

/// Sets how many jobs each process runs at once. It applies to pods that start later.
async fn set_concurrency(stage: &Testbed, concurrency: u32) {
    let mut config = cabloy_v4::config();
    config["queue"]["worker"] = json!({"concurrency": concurrency});
    let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "app-config"}, "data": {"json": config.to_string()}});
    stage.apply(&map.to_string()).await;
}

async fn scale(stage: &Testbed, name: &str, replicas: u64) {
    let replicas = format!("--replicas={replicas}");
    stage
        .kubectl(&["scale", "deployment", name, &replicas])
        .await;
}

/// Lets the app add jobs with these numbers.
async fn push(stage: &Testbed, numbers: std::ops::Range<u64>, data: &Value) {
    let pod = stage.pods().await.remove(0).status.unwrap().pod_ip.unwrap();
    let app = stage
        .reach(SocketAddr::new(pod.parse().unwrap(), PORT))
        .await;
    let headers = [("content-type", "application/json")];
    for n in numbers {
        let mut body = json!({"queue": "busy", "data": data});
        body["data"]["n"] = json!(n);
        let path = "/api/fx/probe/probe/push";
        let body = body.to_string();
        let answer = cabloy::post(app.port(), path, &headers, &body)
            .await
            .unwrap();
        assert_eq!(answer.status, 200, "{answer:?}");
    }
}

/// Waits until `enough` accepts what `cabloy queues` shows for the queue.
async fn await_queue(user: &User<'_>, what: &str, enough: impl Fn(&QueueCounts) -> bool) {
    until(what, POD, async || {
        let (_, said) = user.cabloy(&["queues", "--output=json"]).await;
        let report = serde_json::from_str::<QueueReport>(&said).unwrap_or_default();
        let is_there = report
            .queues
            .iter()
            .any(|queue| queue.name == QUEUE && enough(queue));
        is_there.then_some(()).ok_or(said)
    })
    .await;
}

/// Does what KEDA does with the example, until that gives `wanted` workers. The request comes from inside a pod.
async fn autoscale(stage: &Testbed, wanted: u64) {
    let scaled: Value = serde_yaml::from_str(AUTOSCALING.split_once("---").unwrap().1).unwrap();
    let setting = |name: &str| {
        scaled["spec"]["triggers"][0]["metadata"][name]
            .as_str()
            .unwrap()
    };
    let url = setting("url")
        .replace("shop-prod", stage.namespace())
        .replace("shop-report.render", QUEUE);
    let get = "http.get(process.argv[1], it => it.pipe(process.stdout)).on('error', console.log)";
    let exec = [
        "exec",
        "deployment/shop-web",
        "--container=app",
        "--",
        "env",
        "-u",
        "NODE_OPTIONS",
        "node",
        "-e",
        get,
        &url,
    ];
    let workers = until(&format!("{wanted} workers"), OPERATOR, async || {
        let text = stage.kubectl(&exec).await;
        let answer: Value = serde_json::from_str(&text).unwrap_or_default();
        let value = answer[setting("valueLocation")].as_u64();
        let workers = value
            .map(|value| value.div_ceil(setting("targetValue").parse().unwrap()))
            .map(|workers| workers.min(MAX_WORKERS));
        workers.filter(|workers| *workers == wanted).ok_or(text)
    })
    .await;
    let target = scaled["spec"]["scaleTargetRef"]["name"].as_str().unwrap();
    scale(stage, target, workers).await;
}

/// Starts one pod with one Redis, and the workload of the workers as the guide adds it.
async fn start(stage: &Testbed) {
    start_database(stage).await;
    set_concurrency(stage, 1).await;
    let service = AUTOSCALING.split_once("---").unwrap().0;
    for manifest in [&deployment("shop-web"), &deployment("shop-worker"), service] {
        stage.apply(manifest).await;
    }
    let workloads = GUIDE
        .split("```yaml")
        .filter_map(|rest| rest.split("```").next())
        .find(|block| block.contains("elect: false}"))
        .unwrap();
    let workloads: Value = serde_yaml::from_str(workloads).unwrap();
    stage.apply(&shop_manifest(&workloads["spec"])).await;
    await_injection(stage, "cabloy-boot").await;
    scale(stage, "shop-web", 1).await;
    stage.rolled_out("deployment/shop-web").await;
    stage.condition("Ready", "True", "", ROLLOUT).await;
}

/// Sets the memory limit of the first server, so that it is nearly full. Returns the edit that `cabloy redis` prints.
async fn await_advice(stage: &Testbed, user: &User<'_>) -> String {
    let info: redis::InfoDict = stage.ask("redis", &["INFO", "memory"]).await;
    let limit = (info.get::<u64>("used_memory").unwrap() * 100 / 83).to_string();
    let () = stage
        .ask("redis", &["CONFIG", "SET", "maxmemory", &limit])
        .await;
    let message = stage
        .condition("RedisHealthy", "False", "RedisFull", POD)
        .await;
    let said = user.expect(&["redis"], 0, "RedisFull").await;
    assert!(message.contains("role queue uses the most"), "{said}");
    stage.condition("Ready", "True", "", OPERATOR).await;
    user.expect(&["doctor"], 1, "RedisFull: redis:6379").await;
    let said = user.expect(&["redis"], 0, "memory, about:  queue ").await;
    println!("{said}");
    let edit = said.lines().last().unwrap();
    assert!(GUIDE.contains(edit), "{said}");
    edit.trim().to_owned()
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_workers_scale_by_the_backlog_and_the_printed_edit_moves_the_queue_without_a_loss()
{
    let cluster = require_node!();
    require!(cabloy::available());
    let stage = Testbed::new(cluster, "scale", &["redis", "redis-queue"]).await;
    let user = User {
        kubeconfig: cluster.kubeconfig(),
        namespace: stage.namespace(),
    };
    start(&stage).await;

    let all = SLOW_JOBS + BIG_JOBS;
    push(&stage, 0..SLOW_JOBS, &json!({"ms": 5_000})).await;
    push(&stage, SLOW_JOBS..all, &json!({"text": "x".repeat(80_000)})).await;
    await_queue(&user, "a backlog", |queue| {
        queue.waiting > BIG_JOBS && queue.active == 1
    })
    .await;
    autoscale(&stage, MAX_WORKERS).await;
    await_queue(&user, "busy workers", |queue| {
        queue.active == 1 + MAX_WORKERS
    })
    .await;

    let edit = await_advice(&stage, &user).await;
    // So the backlog lasts until it moves, and is then done within seconds.
    set_concurrency(&stage, 50).await;
    let patch = format!("spec: {{{}}}", edit.replace("NEW-SERVER", "redis-queue"));
    assert!(
        GUIDE.contains(&format!("--type=merge --patch '{patch}'")),
        "{patch}"
    );
    let patch = [
        "patch",
        "cabloycluster",
        "shop",
        "--type=merge",
        "--patch",
        &patch,
    ];
    stage.kubectl(&patch).await;
    let timeout = format!("--timeout={}s", 2 * ROLLOUT.as_secs());
    user.expect(&["status", "--wait", &timeout], 0, "").await;
    await_queue(&user, "no backlog", |queue| queue.backlog == 0).await;
    autoscale(&stage, 0).await;

    // A leader that has not reported yet would have no warning either.
    until("two servers without a warning", POD, async || {
        let (_, said) = user.cabloy(&["redis", "--output=json"]).await;
        let report: Value = serde_json::from_str(&said).unwrap_or_default();
        let old = &report["servers"][0];
        let new = &report["servers"][1];
        let is_split = old["maxMemoryBytes"].as_u64() > Some(0) && new["roles"] == json!(["queue"]);
        (is_split && new["up"] == true && report["advice"] == json!([]))
            .then_some(())
            .ok_or(said)
    })
    .await;
    stage.condition("RedisHealthy", "True", "", OPERATOR).await;
    println!("{}", user.expect(&["redis"], 0, "redis-queue:6379").await);

    let completed = [
        "EVAL",
        COMPLETED,
        "1",
        &format!("bull_{APP}:queue:-||fx-probe||busy"),
    ];
    let (before, old_starts): (Vec<u64>, u64) = stage.ask("redis", &completed).await;
    let (after, new_starts): (Vec<u64>, u64) = stage.ask("redis-queue", &completed).await;
    assert!(
        !before.is_empty() && after.len() as u64 > BIG_JOBS,
        "{before:?}"
    );
    let mut numbers = [before, after].concat();
    numbers.sort_unstable();
    assert_eq!(numbers, (0..all).collect::<Vec<_>>());
    assert_eq!(old_starts + new_starts, all);
}
