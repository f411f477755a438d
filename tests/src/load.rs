//! Visitors that send requests to Service `shop-web` without a break, and record failures.

use std::net::{IpAddr, SocketAddr};

use cabloy_testkit::{http::get, wait::until};
use serde::Deserialize;

use crate::testbed::{POD, Testbed};

/// Source code of the visitors.
const LOAD: &str = include_str!("../fixtures/load.js");

/// Report of the visitors.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct Seen {
    /// Number of requests.
    pub requests: u64,
    /// Number of jobs that visitors added to a queue.
    pub pushed: u64,
    /// Failed requests.
    pub failures: Vec<Failure>,
    /// Number of logins.
    pub sessions: u64,
    /// Times at which a user was no longer signed in, in milliseconds since the Unix epoch.
    pub logouts: Vec<u64>,
    /// Start time of the oldest request without a response, in milliseconds since the Unix epoch.
    pub oldest: u64,
}

/// A request that failed.
#[derive(Clone, Debug, Deserialize)]
pub struct Failure {
    /// Start time, in milliseconds since the Unix epoch.
    pub begun: u64,
    /// Time of the failure.
    pub ended: u64,
    /// Name of the visitor.
    pub name: String,
    /// Error message.
    pub error: String,
}

/// Starts the visitors in pod `load`.
///
/// # Panics
/// Panics if they do not start.
pub async fn start(stage: &Testbed) {
    start_on(stage, "").await;
}

/// Starts visitors that ask only for this path. If it is empty, they also sign in and add jobs.
///
/// # Panics
/// Panics if they do not start.
pub async fn start_on(stage: &Testbed, path: &str) {
    stage.apply(&manifest(path)).await;
    let args = [
        "wait",
        "--for=condition=Ready",
        "pod/load",
        "--timeout=120s",
    ];
    stage.kubectl(&args).await;
}

/// Returns what the visitors have seen.
///
/// # Panics
/// Panics if they do not answer.
pub async fn seen(stage: &Testbed) -> Seen {
    let ip = stage
        .kubectl(&["get", "pod", "load", "--output=jsonpath={.status.podIP}"])
        .await;
    let ip: IpAddr = ip.parse().unwrap_or_else(|error| panic!("{ip:?}: {error}"));
    let address = stage.reach(SocketAddr::new(ip, 8080)).await;
    until("the visitors", POD, async || {
        let text = get(address, "/").await.map_err(|error| error.to_string())?;
        serde_json::from_str(&text).map_err(|error| format!("{text:?}: {error}"))
    })
    .await
}

fn manifest(path: &str) -> String {
    let code = serde_json::to_string(LOAD).unwrap_or_default();
    format!(
        "
apiVersion: v1
kind: ConfigMap
metadata: {{name: load}}
data: {{load.js: {code}}}
---
apiVersion: v1
kind: Pod
metadata: {{name: load, labels: {{app: load}}}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: load
      image: shop:1
      command: [node, /code/load.js]
      env: [{{name: TARGET, value: shop-web}}, {{name: ONLY_PATH, value: '{path}'}}]
      resources: {{requests: {{cpu: 50m}}}}
      readinessProbe: {{tcpSocket: {{port: 8080}}, periodSeconds: 1}}
      volumeMounts: [{{name: code, mountPath: /code}}]
  volumes: [{{name: code, configMap: {{name: load}}}}]
"
    )
}
