//! Visitors that send requests to Service `shop-web` without a break, and record failures.

use std::net::{IpAddr, SocketAddr};

use cabloy_testkit::{http::get, wait::until};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Value, json};

use crate::testbed::{POD, Testbed};

/// Source code of the visitors.
const LOAD: &str = include_str!("../apps/fixtures/load.js");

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
    let env =
        json!([{"name": "TARGET", "value": "shop-web"}, {"name": "ONLY_PATH", "value": path}]);
    start_pod(stage, "load", &json!({"main.js": LOAD}), &env).await;
}

/// Starts a pod that runs `main.js` of these files, and waits until it listens on port 8080.
///
/// # Panics
/// Panics if it does not start.
pub async fn start_pod(stage: &Testbed, name: &str, files: &Value, env: &Value) {
    stage.apply(&manifest(name, files, env)).await;
    let pod = format!("pod/{name}");
    let args = ["wait", "--for=condition=Ready", &pod, "--timeout=120s"];
    stage.kubectl(&args).await;
}

/// Returns what the visitors have seen.
///
/// # Panics
/// Panics if they do not answer.
pub async fn seen(stage: &Testbed) -> Seen {
    report_of(stage, "load").await
}

/// Returns the answer of a pod of [`start_pod`].
///
/// # Panics
/// Panics if it does not answer.
pub async fn report_of<T: DeserializeOwned>(stage: &Testbed, name: &str) -> T {
    let ip = stage
        .kubectl(&["get", "pod", name, "--output=jsonpath={.status.podIP}"])
        .await;
    let ip: IpAddr = ip.parse().unwrap_or_else(|error| panic!("{ip:?}: {error}"));
    let address = stage.reach(SocketAddr::new(ip, 8080)).await;
    until(&format!("pod {name}"), POD, async || {
        let text = get(address, "/").await.map_err(|error| error.to_string())?;
        serde_json::from_str(&text).map_err(|error| format!("{text:?}: {error}"))
    })
    .await
}

fn manifest(name: &str, files: &Value, env: &Value) -> String {
    format!(
        "
apiVersion: v1
kind: ConfigMap
metadata: {{name: {name}}}
data: {files}
---
apiVersion: v1
kind: Pod
metadata: {{name: {name}, labels: {{app: {name}}}}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: {name}
      image: shop:1
      command: [node, /code/main.js]
      env: {env}
      resources: {{requests: {{cpu: 50m, memory: 64Mi}}, limits: {{memory: 512Mi}}}}
      readinessProbe: {{tcpSocket: {{port: 8080}}, periodSeconds: 1}}
      volumeMounts: [{{name: code, mountPath: /code}}]
  volumes: [{{name: code, configMap: {{name: {name}}}}}]
"
    )
}
