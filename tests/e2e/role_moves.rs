//! Moves all roles of a real `CabloyJS` 4 app on a real Kubernetes node to Redis with TLS, and back, while the app
//! handles requests and jobs of signed-in users.

use std::collections::BTreeMap;
use std::path::Path;

use cabloy_testkit::cabloy;
use cabloy_testkit::certs::Authority;
use cabloy_testkit::require;
use cabloy_testkit::wait::until;
use cabloy_tests::images::cabloy_v4;
use cabloy_tests::load::{self, seen};
use cabloy_tests::require_node;
use cabloy_tests::testbed::Testbed;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::cabloy_v4::{
    ROLLOUT, app_manifest, await_injection, await_rollout, events, shop_manifest, start_database,
};

/// Redis server with TLS on port 6380. The test itself uses port 6379.
const TLS_SERVER: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: redis-tls}
spec:
  selector: {matchLabels: {app: redis-tls}}
  template:
    metadata: {labels: {app: redis-tls}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: redis
          image: redis:7
          args:
            [--tls-port, '6380', --tls-auth-clients, 'no', --tls-cert-file, /tls/tls.crt, --tls-key-file, /tls/tls.key,
             --tls-ca-cert-file, /tls/ca.crt]
          readinessProbe: {tcpSocket: {port: 6380}, periodSeconds: 1}
          volumeMounts: [{name: tls, mountPath: /tls}]
      volumes: [{name: tls, secret: {secretName: redis-tls}}]
---
apiVersion: v1
kind: Service
metadata: {name: redis-tls}
spec: {selector: {app: redis-tls}, ports: [{name: redis, port: 6379}, {name: tls, port: 6380}]}
";

/// Starts the Redis server with TLS. Its certificates are in a Secret, as cert-manager writes it.
async fn start_tls_server(stage: &Testbed) {
    let authority = Authority::new().unwrap();
    let server = authority.server(&["redis-tls"]).unwrap();
    let secret = json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": {"name": "redis-tls"},
        "stringData": {"ca.crt": authority.pem, "tls.crt": server.cert, "tls.key": server.key},
    });
    stage.apply(&format!("{secret}\n---{TLS_SERVER}")).await;
    stage.rolled_out("deployment/redis-tls").await;
}

/// Returns how many times each job was started and finished, by its number.
fn jobs(folder: &Path) -> BTreeMap<u64, (usize, usize)> {
    let mut jobs = BTreeMap::<_, (usize, usize)>::new();
    for event in events(folder) {
        let number = event.more.get("data").and_then(|data| data["n"].as_u64());
        let job = jobs.entry(number.unwrap_or_default()).or_default();
        match event.kind.as_str() {
            "queue.start" => job.0 += 1,
            "queue.done" => job.1 += 1,
            _ => {}
        }
    }
    jobs.remove(&0);
    jobs
}

/// Waits as the guide says, until the pods use the new server and all data has moved.
async fn await_move(stage: &Testbed) {
    for condition in ["RolledOut", "DataMoved"] {
        let condition = format!("--for=condition={condition}");
        let timeout = format!("--timeout={}s", ROLLOUT.as_secs());
        let wait = ["wait", "cabloycluster/shop", &condition, &timeout];
        stage.kubectl(&wait).await;
    }
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_all_roles_move_to_redis_with_tls_and_back_without_a_loss() {
    let cluster = require_node!();
    require!(cabloy::available());
    let stage = Testbed::new(cluster, "tls", &["redis"]).await;
    let folder = TempDir::with_prefix("cabloy-tls-").unwrap();
    let folder = folder.path();
    start_tls_server(&stage).await;
    start_database(&stage).await;
    stage
        .apply(&app_manifest(&cabloy_v4::config(), folder))
        .await;
    let connection = |default: Value| json!({"redis": {"connections": {"default": default}}});
    let plain = connection(json!({"host": "redis", "port": 6379, "tls": null}));
    let ca = json!({"caSecretRef": {"name": "redis-tls", "key": "ca.crt"}});
    let tls = connection(json!({"host": "redis-tls", "port": 6380, "tls": ca}));
    stage.apply(&shop_manifest(&json!({}))).await;
    stage.edit(&plain).await;
    await_injection(&stage, "cabloy-boot").await;
    let scale = ["scale", "deployment/shop-web", "--replicas=2"];
    stage.kubectl(&scale).await;
    await_rollout(&stage).await;
    stage.condition("Ready", "True", "", ROLLOUT).await;
    load::start(&stage).await;
    until("users and jobs", ROLLOUT, async || {
        seen(&stage).await.sessions == 3 && !jobs(folder).is_empty()
    })
    .await;

    for edit in [tls, plain] {
        stage.edit(&edit).await;
        await_move(&stage).await;
    }

    let seen = seen(&stage).await;
    let jobs = until("all jobs to be done", ROLLOUT, async || {
        let jobs = jobs(folder);
        let is_done = |number| jobs.get(&number).is_some_and(|(_, ends)| *ends > 0);
        let lost: Vec<_> = (1..seen.pushed)
            .filter(|number| !is_done(*number))
            .collect();
        if lost.is_empty() {
            Ok(jobs)
        } else {
            Err(format!("{lost:?}"))
        }
    })
    .await;
    let doubled: Vec<_> = jobs.iter().filter(|(_, runs)| **runs > (1, 1)).collect();
    let moves = stage
        .kubectl(&[
            "get",
            "events",
            "--output=custom-columns=:.reason,:.message",
        ])
        .await;
    println!("{} requests, {} jobs\n{moves}", seen.requests, seen.pushed);
    assert!(seen.failures.is_empty(), "failed requests: {seen:?}");
    assert!(doubled.is_empty(), "doubled jobs: {doubled:?}");
    assert_eq!(
        (seen.sessions, &seen.logouts[..]),
        (3, &[][..]),
        "lost sessions"
    );
}
