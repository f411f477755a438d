//! Restarts a real `CabloyJS` 4 app on a real Kubernetes node while it handles requests and jobs, with the
//! operator and without it.

use std::time::Duration;

use cabloy_testkit::{
    cabloy::{self, APP},
    require,
    wait::{self, until},
};
use cabloy_tests::{
    images::cabloy_v4,
    load::{self, Seen, seen},
    require_node,
    testbed::{POD, Testbed},
};
use serde_json::json;

use crate::cabloy_v4::{ROLLOUT, await_injection, shop_manifest, start_database};

/// Duration after which BullMQ treats a job as stalled if its worker stops renewing the lock. Default 30 seconds.
const JOB_LOCK: Duration = Duration::from_secs(10);

/// Counts the jobs of a queue since a time: finished, started more than once, and stalled. Also returns the highest age
/// of a job when it finished, and the number of open jobs that are older than a second time.
const COUNT: &str = r"
local done, again, stalled, oldest, left, begun = 0, 0, 0, 0, 0, {}
for _, entry in ipairs(redis.call('XRANGE', KEYS[1] .. ':events', ARGV[1], '+')) do
  local event = {}
  for i = 1, #entry[2], 2 do event[entry[2][i]] = entry[2][i + 1] end
  if event.event == 'active' then
    if begun[event.jobId] then again = again + 1 end
    begun[event.jobId] = true
  elseif event.event == 'stalled' then
    stalled = stalled + 1
  elseif event.event == 'completed' then
    done = done + 1
    local job = redis.call('HMGET', KEYS[1] .. ':' .. event.jobId, 'timestamp', 'finishedOn')
    oldest = math.max(oldest, job[2] - job[1])
  end
end
for _, list in ipairs({':wait', ':active'}) do
  for _, id in ipairs(redis.call('LRANGE', KEYS[1] .. list, 0, -1)) do
    local at = redis.call('HGET', KEYS[1] .. ':' .. id, 'timestamp')
    if at and at + 0 < ARGV[2] + 0 then left = left + 1 end
  end
end
return {done, again, stalled, oldest, left}
";

/// Jobs of a queue during a period.
#[derive(Debug)]
struct Jobs {
    done: u64,
    again: u64,
    stalled: u64,
    /// Highest age of a job when it finished.
    oldest: Duration,
    /// Number of open jobs.
    left: u64,
}

/// Returns the manifest of an app as its user deploys it: two pods, without any settings for their shutdown.
fn app_manifest() -> String {
    let mut config = cabloy_v4::config();
    let redis = json!({"host": "redis", "port": 6379, "password": "", "db": 0});
    let roles = [
        "redlock",
        "limiter",
        "queue",
        "broadcast",
        "cache",
        "io",
        "auth",
    ];
    config["redis"]["clients"] = roles
        .iter()
        .map(|role| ((*role).to_owned(), redis.clone()))
        .collect();
    config["queue"]["worker"] =
        json!({"lockDuration": JOB_LOCK.as_millis(), "stalledInterval": 2_000});
    let config = serde_json::to_string(&config.to_string()).unwrap_or_default();
    format!(
        "
apiVersion: apps/v1
kind: Deployment
metadata: {{name: shop-web}}
spec:
  replicas: 2
  progressDeadlineSeconds: 900
  selector: {{matchLabels: {{app: shop-web}}}}
  template:
    metadata: {{labels: {{app: shop-web}}}}
    spec:
      containers:
        - name: app
          image: {APP}:1
          env: [{{name: EGG_WORKERS, value: \"2\"}}, {{name: EGG_APP_CONFIG, value: {config}}}]
          ports: [{{containerPort: {port}}}]
          readinessProbe:
            httpGet: {{path: /api/fx/probe/probe/ping, port: {port}, httpHeaders: [{{name: Host, value: 127.0.0.1}}]}}
            periodSeconds: 1
            timeoutSeconds: 5
---
apiVersion: v1
kind: Service
metadata: {{name: shop-web}}
spec: {{selector: {{app: shop-web}}, ports: [{{port: {port}}}]}}
",
        port = cabloy_v4::PORT
    )
}

/// Waits until all pods are new and ready, and the old ones are deleted.
async fn rolled_out(stage: &Testbed) {
    let timeout = format!("--timeout={}s", ROLLOUT.as_secs());
    stage
        .kubectl(&["rollout", "status", "deployment/shop-web", &timeout])
        .await;
    until("the old pods to be gone", ROLLOUT, async || {
        let pods = stage
            .kubectl(&["get", "pods", "--selector=app=shop-web", "--output=name"])
            .await;
        if pods.lines().count() == 2 {
            Ok(())
        } else {
            Err(pods)
        }
    })
    .await;
}

/// Returns the jobs of a period. Both times are in milliseconds since the Unix epoch.
async fn jobs(stage: &Testbed, since: u64, until: u64) -> Jobs {
    let queue = format!("bull_{APP}:queue:-||fx-probe||busy");
    let counts: Vec<u64> = stage
        .ask(
            "redis",
            &[
                "EVAL",
                COUNT,
                "1",
                &queue,
                &since.to_string(),
                &until.to_string(),
            ],
        )
        .await;
    let [done, again, stalled, oldest, left] = counts[..] else {
        panic!("{counts:?}")
    };
    Jobs {
        done,
        again,
        stalled,
        oldest: Duration::from_millis(oldest),
        left,
    }
}

/// Waits until all jobs that were added before `until` have finished. Returns the jobs since `since`.
async fn all_done(stage: &Testbed, since: u64, until: u64) -> Jobs {
    wait::until("all jobs to be done", POD, async || {
        let jobs = jobs(stage, since, until).await;
        if jobs.left == 0 {
            Ok(jobs)
        } else {
            Err(format!("{jobs:?}"))
        }
    })
    .await
}

/// Returns the time of the queue's Redis server, in milliseconds since the Unix epoch.
async fn now(stage: &Testbed) -> u64 {
    let (seconds, micros): (u64, u64) = stage.ask("redis", &["TIME"]).await;
    seconds * 1_000 + micros / 1_000
}

/// Restarts all pods while visitors send requests. Returns what the visitors and the queue recorded meanwhile. If a pod
/// dies during a job, the job stalls, and another pod finishes it later.
async fn restart(stage: &Testbed) -> (Seen, Jobs) {
    all_done(stage, 0, now(stage).await).await;
    let since = now(stage).await;
    let before = seen(stage).await;
    stage
        .kubectl(&["rollout", "restart", "deployment/shop-web"])
        .await;
    rolled_out(stage).await;
    let end = now(stage).await;
    // A request that a pod never answered may fail long after the pod is gone.
    let after = until("what was asked meanwhile to be answered", POD, async || {
        let seen = seen(stage).await;
        if seen.oldest > end {
            Ok(seen)
        } else {
            Err(format!("{seen:?}"))
        }
    })
    .await;
    let jobs = all_done(stage, since, end).await;
    let asked = since..=end;
    let failures = after
        .failures
        .into_iter()
        .filter(|failure| asked.contains(&failure.begun))
        .collect();
    let requests = after.requests - before.requests;
    let pushed = after.pushed - before.pushed;
    let seen = Seen {
        requests,
        pushed,
        failures,
        ..before
    };
    println!(
        "{} requests, {} failed; {jobs:?}",
        seen.requests,
        seen.failures.len()
    );
    (seen, jobs)
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_rolling_update_without_us_fails_a_request_and_stalls_a_job() {
    let cluster = require_node!();
    require!(cabloy::available());
    let stage = Testbed::new(cluster, "plain", &["redis"]).await;
    start_database(&stage).await;
    stage.apply(&app_manifest()).await;
    rolled_out(&stage).await;
    load::start(&stage).await;

    // A restart interrupts requests and jobs only by chance, so the test may need several.
    let mut harm = (false, false);
    for _ in 0..10 {
        let (plain, jobs) = restart(&stage).await;
        harm = (
            harm.0 || !plain.failures.is_empty(),
            harm.1 || jobs.stalled > 0,
        );
        if harm == (true, true) {
            break;
        }
    }
    assert_eq!(
        harm,
        (true, true),
        "ten restarts failed no request or stalled no job"
    );
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_rolling_update_fails_no_request_and_stalls_no_job() {
    let cluster = require_node!();
    require!(cabloy::available());
    let stage = Testbed::new(cluster, "rolling", &["redis"]).await;
    start_database(&stage).await;
    stage.apply(&app_manifest()).await;
    stage.apply(&shop_manifest(&json!({}))).await;
    await_injection(&stage, "\"sleep\"").await;
    rolled_out(&stage).await;
    stage.condition("Ready", "True", "", ROLLOUT).await;
    load::start(&stage).await;

    let (seen, jobs) = restart(&stage).await;
    assert!(seen.failures.is_empty(), "{seen:?}");
    assert!(
        jobs.stalled == 0 && jobs.again == 0 && jobs.oldest < JOB_LOCK,
        "{jobs:?}"
    );
    assert!(
        seen.requests > 0 && jobs.done + 1 >= seen.pushed && seen.pushed > 0,
        "{seen:?} {jobs:?}"
    );

    // The new agents have found the queue of the real app.
    let user = crate::cli::User {
        kubeconfig: cluster.kubeconfig(),
        namespace: stage.namespace(),
    };
    user.await_answer(&["queues"], 0, &["fx-probe.busy"]).await;
    let said = user.expect(&["queues", "--output=json"], 0, "").await;
    let report: cabloy_model::reports::queue_report::QueueReport =
        serde_json::from_str(&said).unwrap();
    let busy = report
        .queues
        .iter()
        .find(|queue| queue.name == "fx-probe.busy")
        .unwrap();
    assert!(busy.completed >= jobs.done, "{said} {jobs:?}");
}
