//! A namespace on the node for tests of the whole product: Redis servers, an app without any Cabloy code, and a record
//! of each call that the app received.

use std::{
    collections::BTreeMap,
    fs::File,
    net::{IpAddr, SocketAddr},
    panic::{AssertUnwindSafe, resume_unwind},
    time::{Duration, Instant},
};

use cabloy_crds::resource::CabloyCluster;
use cabloy_model::reports::agent_status::{AgentStatus, ScheduleStatus};
use futures::FutureExt as _;
use k8s_openapi::api::core::v1::{Pod, Service};
use kube::{Api, Client, ResourceExt, api::ListParams};
use redis::AsyncConnectionConfig;
use serde::Deserialize;
use serde_json::Value;
use tempfile::TempDir;
use tokio::sync::Mutex;

use crate::{
    cluster::{Cluster, Namespace},
    forward::Forward,
    images,
    locks::{lock, once},
};
use cabloy_testkit::{http::get, wait::until};

/// Source code of the test app.
const SERVER: &str = include_str!("../apps/fixtures/server.js");

/// Timeout for pods to start and stop on a busy machine.
pub const POD: Duration = Duration::from_mins(2);

/// Timeout for the operator to react and update the status.
pub const OPERATOR: Duration = Duration::from_secs(40);

/// Namespace of the operator.
pub const OPERATOR_NAMESPACE: &str = "cabloy-system";

/// Versions of the app. Each has an image on the node, `shop:<version>`.
const VERSIONS: [&str; 4] = ["1", "2", "3", "4"];

/// Lock that tests share while they need the operator. A test that deletes the operator waits for all of them.
const OPERATOR_NEEDED: &str = "operator-needed";

/// Imports all images into the node and installs the chart, once for each run of the tests.
///
/// # Panics
/// Panics if an image cannot be imported or the chart cannot be installed.
pub async fn install(cluster: &Cluster) {
    once(cluster, "installed", async {
        import_images(cluster).await;
        for version in VERSIONS {
            cluster
                .tag_image(
                    "docker.io/library/node:26-slim",
                    &format!("docker.io/library/shop:{version}"),
                )
                .await;
        }
        install_chart(cluster).await;
    })
    .await;
}

/// Imports the images of the agent, the operator, Redis and Node.js into the node.
///
/// # Panics
/// Panics if an image cannot be built or imported.
pub async fn import_images(cluster: &Cluster) {
    let own = TempDir::with_prefix("cabloy-images-").unwrap_or_else(|error| panic!("{error}"));
    let folder = own.path().to_owned();
    let tars = tokio::task::spawn_blocking(move || {
        let ours = images::development(&folder)?;
        anyhow::Ok([
            ours.agent_tar,
            ours.operator_tar,
            images::redis()?,
            images::node()?,
        ])
    });
    for tar in tars
        .await
        .unwrap_or_else(|error| panic!("{error}"))
        .unwrap_or_else(|error| panic!("{error:#}"))
    {
        cluster.import_image(&tar).await;
    }
}

/// Folder of the chart.
pub const CHART: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../charts/cabloy-operator");

async fn install_chart(cluster: &Cluster) {
    let args = [
        "upgrade",
        "--install",
        "cabloy",
        CHART,
        "--create-namespace",
        "--reset-values",
    ];
    helm(cluster, &args).await;
}

/// Runs Helm in the namespace of the operator, and waits until the operator is ready.
///
/// # Panics
/// Panics if Helm fails.
pub async fn helm(cluster: &Cluster, args: &[&str]) {
    let common = ["--namespace", OPERATOR_NAMESPACE, "--wait", "--timeout=2m"];
    let _ = cluster.helm(&[args, &common].concat()).await.success();
}

/// A call that the test app received, as the app recorded it.
#[derive(Clone, Debug, Deserialize)]
pub struct Call {
    /// `start` when the call arrived, `end` when the app finished it.
    pub event: String,
    /// Time of the event, in milliseconds since the Unix epoch.
    pub at: i64,
    /// Pod that received the call.
    pub pod: String,
    /// `VERSION` in the pod's environment.
    pub version: String,
    /// Path of the request.
    pub path: String,
    /// The `Host` header.
    pub host: Option<String>,
    /// Tick of the run, in RFC 3339.
    pub tick: Option<String>,
    /// The `Idempotency-Key` header.
    pub key: Option<String>,
    /// Number of the attempt.
    pub attempt: Option<u32>,
    /// Fencing token of the leader.
    pub token: Option<u64>,
    /// Whether the call has a valid signature, made with the operator's key.
    pub signed: bool,
}

/// A namespace with Redis servers and an app. Its pods end with the test, so that they do not slow down the next one.
pub struct Testbed {
    /// Cluster that contains the namespace.
    pub cluster: &'static Cluster,
    /// Client with administrator rights.
    pub client: Client,
    /// Namespace of the test.
    pub namespace: Namespace,
    /// Whether the namespace outlives this value.
    is_kept: bool,
    forwards: Mutex<BTreeMap<SocketAddr, Forward>>,
    operator_needed: Option<File>,
}

impl Drop for Testbed {
    fn drop(&mut self) {
        if !self.is_kept {
            self.cluster.delete_namespace(&self.namespace);
        }
    }
}

impl Testbed {
    /// Creates a namespace with the named Redis servers, and one more server that records the app's calls.
    ///
    /// # Panics
    /// Panics if a server does not start.
    pub async fn new(cluster: &'static Cluster, prefix: &str, redis: &[&str]) -> Self {
        let operator_needed = Some(lock(cluster, OPERATOR_NEEDED, File::lock_shared).await);
        install(cluster).await;
        let stage = Self {
            cluster,
            client: cluster.client().await,
            namespace: cluster.namespace(prefix).await,
            is_kept: false,
            forwards: Mutex::default(),
            operator_needed,
        };
        let manifests: Vec<_> = redis
            .iter()
            .chain(&["audit"])
            .map(|name| redis_manifest(name, "[]"))
            .collect();
        stage.apply(&manifests.join("---\n")).await;
        for name in redis.iter().chain(&["audit"]) {
            stage.rolled_out(&format!("deployment/{name}")).await;
        }
        stage
    }

    /// Keeps the namespace as long as the cluster.
    pub fn keep(&mut self) {
        self.is_kept = true;
    }

    /// Deletes the operator, runs `test`, and installs the operator again.
    ///
    /// # Panics
    /// Panics if the test panics, or if the operator cannot be deleted or installed.
    pub async fn without_operator(&mut self, test: impl AsyncFnOnce(&Self)) {
        let test = async |stage: &Self, ()| test(stage).await;
        self.without_operator_after(async |_| {}, test).await;
    }

    /// Works like [`Testbed::without_operator`], but runs `prepare` in the last moment of the operator. Other tests
    /// may delay that moment by minutes.
    ///
    /// # Panics
    /// Panics if the test panics, or if the operator cannot be deleted or installed.
    pub async fn without_operator_after<T>(
        &mut self,
        prepare: impl AsyncFnOnce(&Self) -> T,
        test: impl AsyncFnOnce(&Self, T),
    ) {
        self.operator_needed = None;
        let alone = lock(self.cluster, OPERATOR_NEEDED, File::lock).await;
        let prepared = prepare(self).await;
        let delete = ["delete", "deployment", "--all", "--cascade=foreground"];
        let args = [&delete[..], &["--namespace", OPERATOR_NAMESPACE]].concat();
        let _ = self.cluster.kubectl(&args).await.success();
        let result = AssertUnwindSafe(test(self, prepared)).catch_unwind().await;
        install_chart(self.cluster).await;
        if let Err(panic) = result {
            resume_unwind(panic);
        }
        self.operator_needed = Some(alone);
    }

    /// Returns the name of the namespace.
    #[must_use]
    pub fn namespace(&self) -> &str {
        &self.namespace
    }

    /// Runs kubectl in the namespace and returns its output.
    ///
    /// # Panics
    /// Panics if kubectl fails.
    pub async fn kubectl(&self, args: &[&str]) -> String {
        self.cluster
            .kubectl(&[&["--namespace", &self.namespace], args].concat())
            .await
            .success()
    }

    /// Applies manifests, as a user does.
    ///
    /// # Panics
    /// Panics if the API server refuses them.
    pub async fn apply(&self, manifests: &str) {
        let args = ["apply", "--namespace", &self.namespace, "--filename=-"];
        let _ = self.cluster.kubectl_with(&args, manifests).await.success();
    }

    /// Changes fields of the resource `shop`.
    ///
    /// # Panics
    /// Panics if the API server refuses the edit.
    pub async fn edit(&self, spec: &Value) {
        let patch = serde_json::json!({ "spec": spec }).to_string();
        let args = ["patch", "cabloycluster", "shop", "--type=merge", "--patch"];
        self.kubectl(&[&args[..], &[&patch]].concat()).await;
    }

    /// Adds a Redis server. `args` is a JSON list of its arguments.
    ///
    /// # Panics
    /// Panics if the server does not start.
    pub async fn redis(&self, name: &str, args: &str) {
        self.apply(&redis_manifest(name, args)).await;
        self.rolled_out(&format!("deployment/{name}")).await;
    }

    /// Applies the test app as Deployment `shop-web`. `version` is the tag of its image.
    ///
    /// # Panics
    /// Panics if the API server refuses it.
    pub async fn app(&self, replicas: u32, version: &str) {
        self.apply(&app_manifest("shop-web", replicas, version))
            .await;
    }

    /// Waits until all pods of a workload are new and ready.
    ///
    /// # Panics
    /// Panics after the timeout [`POD`].
    pub async fn rolled_out(&self, workload: &str) {
        self.kubectl(&[
            "rollout",
            "status",
            workload,
            &format!("--timeout={}s", POD.as_secs()),
        ])
        .await;
    }

    /// Returns the resource `shop`.
    ///
    /// # Panics
    /// Panics if it does not exist.
    pub async fn shop(&self) -> CabloyCluster {
        Api::namespaced(self.client.clone(), &self.namespace)
            .get("shop")
            .await
            .unwrap_or_else(|e| panic!("{e}"))
    }

    /// Waits until a condition of the resource `shop` has a status and a reason, and returns its message. An empty
    /// `reason` matches any.
    ///
    /// # Panics
    /// Panics after the timeout.
    pub async fn condition(
        &self,
        kind: &str,
        status: &str,
        reason: &str,
        timeout: Duration,
    ) -> String {
        until(
            &format!("condition {kind}={status} {reason}"),
            timeout,
            async || {
                let conditions = self.shop().await.status.unwrap_or_default().conditions;
                let found = conditions.iter().find(|c| {
                    c.type_ == kind
                        && c.status == status
                        && (reason.is_empty() || c.reason == reason)
                });
                found.map(|c| c.message.clone()).ok_or_else(|| {
                    let all: Vec<_> = conditions
                        .iter()
                        .map(|c| format!("{}={} {}: {}", c.type_, c.status, c.reason, c.message))
                        .collect();
                    all.join("\n")
                })
            },
        )
        .await
    }

    /// Returns the pods of Deployment `shop-web` that are not terminating.
    ///
    /// # Panics
    /// Panics if the API server does not list them.
    pub async fn pods(&self) -> Vec<Pod> {
        let pods = Api::<Pod>::namespaced(self.client.clone(), &self.namespace)
            .list(&ListParams::default().labels("app=shop-web"))
            .await
            .unwrap_or_else(|error| panic!("{error}"));
        pods.items
            .into_iter()
            .filter(|pod| pod.metadata.deletion_timestamp.is_none())
            .collect()
    }

    /// Returns the status of each agent of Deployment `shop-web`. Agents that do not answer are left out.
    pub async fn agents(&self) -> Vec<AgentStatus> {
        let mut agents = Vec::new();
        for pod in self.pods().await {
            agents.extend(self.agent(&pod).await);
        }
        agents
    }

    /// Returns the status of the agent in a pod.
    pub async fn agent(&self, pod: &Pod) -> Option<AgentStatus> {
        let ip: IpAddr = pod.status.as_ref()?.pod_ip.as_ref()?.parse().ok()?;
        let address = self
            .reach(SocketAddr::new(ip, cabloy_model::names::AGENT_PORT))
            .await;
        let text = tokio::time::timeout(Duration::from_secs(2), get(address, "/status"))
            .await
            .ok()?
            .ok()?;
        serde_json::from_str(&text).ok()
    }

    /// Waits until exactly one agent leads. Returns its pod and its fencing token.
    ///
    /// # Panics
    /// Panics after the timeout.
    pub async fn leader(&self, timeout: Duration) -> (String, u64) {
        until("one leader", timeout, async || {
            let agents = self.agents().await;
            let leading: Vec<_> = agents
                .iter()
                .filter_map(|a| a.election.as_ref().filter(|e| e.leading).map(|e| (a, e)))
                .collect();
            match leading[..] {
                [(agent, election)] => Ok((agent.pod.clone(), election.token.unwrap_or_default())),
                _ => Err(format!("{} of {} agents lead", leading.len(), agents.len())),
            }
        })
        .await
    }

    /// Returns the schedules that the leader reports. The list is empty if there is no leader.
    pub async fn schedules(&self) -> Vec<ScheduleStatus> {
        self.agents()
            .await
            .into_iter()
            .flat_map(|agent| agent.schedules)
            .collect()
    }

    /// Returns all calls that the app has received, oldest first.
    ///
    /// # Panics
    /// Panics if the record cannot be read.
    pub async fn calls(&self) -> Vec<Call> {
        let texts: Vec<String> = self.ask("audit", &["LRANGE", "calls", "0", "-1"]).await;
        texts
            .iter()
            .map(|text| serde_json::from_str(text).unwrap_or_else(|e| panic!("{text}: {e}")))
            .collect()
    }

    /// Sends a command to a Redis server of this namespace.
    ///
    /// # Panics
    /// Panics if the server does not answer.
    pub async fn ask<T: redis::FromRedisValue>(&self, server: &str, command: &[&str]) -> T {
        let services = Api::<Service>::namespaced(self.client.clone(), &self.namespace);
        // An operation may be restarting the API server.
        let service = until(server, POD, async || services.get(server).await).await;
        let ip = service
            .spec
            .and_then(|spec| spec.cluster_ip)
            .unwrap_or_default();
        let ip: IpAddr = ip
            .parse()
            .unwrap_or_else(|error| panic!("{server} has address {ip:?}: {error}"));
        let address = self.reach(SocketAddr::new(ip, 6379)).await;
        let mut line = redis::cmd(command[0]);
        let command = &command[1..];
        line.arg(command);
        // Some commands, such as FAILOVER, fail if they are sent again because an answer was late.
        let config = AsyncConnectionConfig::new()
            .set_connection_timeout(Some(Duration::from_secs(5)))
            .set_response_timeout(Some(Duration::from_secs(10)));
        until(
            &format!("an answer of {server}"),
            Duration::from_secs(20),
            async || {
                let client = redis::Client::open(format!("redis://{address}"))?;
                let mut connection = client
                    .get_multiplexed_async_connection_with_config(&config)
                    .await?;
                line.query_async::<T>(&mut connection).await
            },
        )
        .await
    }

    /// Forwards a local port to an address in the cluster's network. Returns the local address.
    pub async fn reach(&self, to: SocketAddr) -> SocketAddr {
        let mut forwards = self.forwards.lock().await;
        forwards
            .entry(to)
            .or_insert_with(|| self.cluster.forward(to))
            .addr()
    }

    /// Kills all processes of a pod's containers at once, as if its node lost power. Returns the time of the kill.
    ///
    /// # Panics
    /// Panics if the pod has no processes.
    pub async fn kill(&self, pod: &str) -> Instant {
        let pods = Api::<Pod>::namespaced(self.client.clone(), &self.namespace);
        let uid = pods
            .get(pod)
            .await
            .ok()
            .and_then(|pod| pod.uid())
            .unwrap_or_else(|| panic!("there is no pod {pod}"));
        let killed = processes_of(&uid);
        assert!(!killed.is_empty(), "no process of pod {pod} was found");
        let at = Instant::now();
        for pid in killed {
            // The process may have ended in the meantime, which is fine.
            let _ = rustix::process::kill_process(pid, rustix::process::Signal::KILL);
        }
        at
    }
}

/// Returns the processes of a pod, found by its control group. The `pause` process, which only holds the namespaces, is
/// left out.
#[must_use]
pub fn processes_of(uid: &str) -> Vec<rustix::process::Pid> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir("/proc").into_iter().flatten().flatten() {
        let Ok(pid) = entry.file_name().to_string_lossy().parse::<i32>() else {
            continue;
        };
        let group = std::fs::read_to_string(entry.path().join("cgroup")).unwrap_or_default();
        let command = std::fs::read_to_string(entry.path().join("comm")).unwrap_or_default();
        if group.contains(uid) && command.trim() != "pause" {
            found.extend(rustix::process::Pid::from_raw(pid));
        }
    }
    found
}

/// Returns the manifest of a Redis server as a user deploys it. `args` is a JSON list of its arguments. They can refer
/// to keys of Secret `acl`.
#[must_use]
pub fn redis_manifest(name: &str, args: &str) -> String {
    format!(
        "
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}}}
spec:
  selector: {{matchLabels: {{app: {name}}}}}
  strategy: {{type: Recreate}}
  template:
    metadata: {{labels: {{app: {name}}}}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: redis
          image: redis:7
          args: {args}
          envFrom: [{{secretRef: {{name: acl, optional: true}}}}]
          resources: {{requests: {{cpu: 10m}}}}
          readinessProbe: {{tcpSocket: {{port: 6379}}, periodSeconds: 1}}
---
apiVersion: v1
kind: Service
metadata: {{name: {name}}}
spec: {{selector: {{app: {name}}}, ports: [{{port: 6379}}]}}
"
    )
}

/// Returns the manifest of the test app as a user deploys it.
#[must_use]
pub fn app_manifest(name: &str, replicas: u32, version: &str) -> String {
    let code = serde_json::to_string(SERVER).unwrap_or_default();
    format!(
        r#"
apiVersion: v1
kind: ConfigMap
metadata: {{name: shop-code}}
data: {{server.js: {code}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}}}
spec:
  replicas: {replicas}
  selector: {{matchLabels: {{app: {name}}}}}
  template:
    metadata: {{labels: {{app: {name}}}}}
    spec:
      terminationGracePeriodSeconds: 10
      containers:
        - name: app
          image: shop:{version}
          command: [node, /code/server.js]
          env: [{{name: VERSION, value: "{version}"}}]
          ports: [{{containerPort: 7002}}]
          readinessProbe: {{httpGet: {{path: /healthz, port: 7002}}, periodSeconds: 1}}
          volumeMounts: [{{name: code, mountPath: /code}}]
      volumes: [{{name: code, configMap: {{name: shop-code}}}}]
"#
    )
}

/// Returns the resource `shop` for the test app: role redlock on three servers, and all other roles on `redis-main`.
/// `more` holds more fields of its spec.
#[must_use]
pub fn shop_manifest(more: &Value) -> String {
    let mut shop = serde_json::json!({
        "apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": {"name": "shop"},
        "spec": {
            "app": {"name": "shop", "framework": "generic", "healthPath": "/healthz"},
            "workloads": [{"name": "shop-web"}],
            "redis": {
                "connections": {
                    "default": {"host": "redis-main"},
                    "lock-a": {"host": "lock-a"}, "lock-b": {"host": "lock-b"}, "lock-c": {"host": "lock-c"}
                },
                "roles": {"redlock": {"connections": ["lock-a", "lock-b", "lock-c"]}, "cache": {}, "queue": {}}
            },
            "agent": {"election": {"ttl": "3s"}}
        }
    });
    if let (Some(spec), Some(more)) = (shop["spec"].as_object_mut(), more.as_object()) {
        spec.extend(more.clone());
    }
    shop.to_string()
}

/// Redis servers that [`shop_manifest`] names.
pub const SERVERS: [&str; 4] = ["lock-a", "lock-b", "lock-c", "redis-main"];
