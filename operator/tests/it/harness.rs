//! A real operator on a real API server. Each test has its own namespace and operator.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use cabloy_crds::resource::{CabloyCluster, workload::WorkloadKind};
use cabloy_plan::LiveWorkload;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::wait::until;
use cabloy_tests::cluster::{Cluster, Namespace};
use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, ReplicaSet, StatefulSet};
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::{ConfigMap, Pod, ResourceQuota, Secret};
use k8s_openapi::api::events::v1::Event;
use kube::Client;
use kube::api::{Api, ApiResource, DynamicObject, ListParams, Patch, PatchParams};
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

const WORKLOADS: [&str; 3] = ["deployment", "statefulset", "daemonset"];

pub const SOON: Duration = Duration::from_secs(30);

/// Timeout for garbage collection. The garbage collector discovers a new kind of resource within 30 seconds.
pub const COLLECTED: Duration = Duration::from_secs(90);

pub fn crd() -> String {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../crds/cabloyclusters.yaml");
    std::fs::read_to_string(file).expect("the CRD is in the repository")
}

pub async fn install(cluster: &Cluster, crd: &str) {
    let _ = cluster
        .kubectl_with(
            &["apply", "--server-side", "--force-conflicts", "-f", "-"],
            crd,
        )
        .await
        .success();
    cluster.await_crd().await;
}

/// A running operator.
pub struct Operator {
    pub process: Process,
    pub listen: String,
    pub _dir: TempDir,
}

impl Operator {
    pub async fn start(cluster: &Cluster, namespace: &str, version: &str) -> Self {
        Self::start_with(cluster, namespace, version, &[]).await
    }

    pub async fn start_with(
        cluster: &Cluster,
        namespace: &str,
        version: &str,
        options: &[&str],
    ) -> Self {
        Self::start_as(cluster.kubeconfig(), namespace, version, options).await
    }

    /// Starts an operator with the rights of this kubeconfig.
    pub async fn start_as(
        kubeconfig: &Path,
        namespace: &str,
        version: &str,
        options: &[&str],
    ) -> Self {
        let program = Path::new(env!("CARGO_BIN_EXE_cabloy-operator"));
        Self::start_program(program, kubeconfig, namespace, version, options).await
    }

    async fn start_program(
        program: &Path,
        kubeconfig: &Path,
        namespace: &str,
        version: &str,
        options: &[&str],
    ) -> Self {
        let dir = TempDir::with_prefix("cabloy-operator-").expect("a folder for the log");
        let log = dir.path().join("log");
        let mut command = child_command(program);
        command
            .args([
                "run",
                "--listen=127.0.0.1:0",
                "--watch-namespace",
                namespace,
                "--agent-version",
                version,
            ])
            .args(options)
            .env("KUBECONFIG", kubeconfig)
            .env("CABLOY_LOG", "info,cabloy_operator=debug");
        let process = Process::spawn("operator", command, &log).expect("the operator starts");
        let listen = until("the operator to listen", SOON, async || {
            let text = std::fs::read_to_string(&log).unwrap_or_default();
            text.lines()
                .filter_map(|line| serde_json::from_str::<Value>(line).ok())
                .find_map(|line| line["listen"].as_str().map(str::to_owned))
        })
        .await;
        let operator = Self {
            process,
            listen,
            _dir: dir,
        };
        until("the operator to be ready", SOON, async || {
            operator.get("/readyz").await.starts_with("ready")
        })
        .await;
        operator
    }

    pub async fn get(&self, path: &str) -> String {
        let address = self.listen.parse().expect("an address");
        let body = cabloy_testkit::http::get(address, path).await;
        body.unwrap_or_default()
    }

    pub async fn metric(&self, name: &str) -> u64 {
        let text = self.get("/metrics").await;
        let value = text
            .lines()
            .find_map(|line| line.strip_prefix(name)?.trim().parse().ok());
        value.unwrap_or_default()
    }

    /// Stops the operator as Kubernetes does, and waits until it has ended.
    pub async fn stop(mut self) {
        self.process.signal(Signal::TERM).expect("it runs");
        let status = until("the operator to end", SOON, async || self.process.exited()).await;
        assert!(status.success(), "{status}\n{}", self.process.log_tail(20));
    }
}

/// A namespace with an operator.
pub struct Stage {
    pub cluster: &'static Cluster,
    client: Client,
    pub namespace: Namespace,
    pub operator: Operator,
}

impl Stage {
    pub async fn set(prefix: &str) -> Self {
        let cluster = Cluster::control_plane();
        cabloy_tests::locks::once(cluster, "crd", async { install(cluster, &crd()).await }).await;
        let namespace = cluster.namespace(prefix).await;
        let operator = Operator::start(cluster, &namespace, "1.0.0").await;
        Self::new(cluster, namespace, operator).await
    }

    pub async fn new(cluster: &'static Cluster, namespace: Namespace, operator: Operator) -> Self {
        Self {
            cluster,
            client: cluster.client().await,
            namespace,
            operator,
        }
    }

    /// Stops the operator, and starts this program in its place.
    pub async fn with_operator(self, program: &Path, version: &str) -> Self {
        self.operator.stop().await;
        let kubeconfig = self.cluster.kubeconfig();
        let operator =
            Operator::start_program(program, kubeconfig, &self.namespace, version, &[]).await;
        Self { operator, ..self }
    }

    pub async fn kubectl(&self, args: &[&str]) -> String {
        let args: Vec<_> = ["--namespace", &self.namespace]
            .into_iter()
            .chain(args.iter().copied())
            .collect();
        self.cluster.kubectl(&args).await.success()
    }

    pub async fn write(&self, verb: &[&str], object: &Value) {
        let args: Vec<_> = ["--namespace", &self.namespace]
            .iter()
            .chain(verb)
            .copied()
            .chain(["-f", "-"])
            .collect();
        let _ = self
            .cluster
            .kubectl_with(&args, &object.to_string())
            .await
            .success();
    }

    pub async fn apply(&self, object: &Value) {
        self.write(&["apply"], object).await;
    }

    /// Returns a kubeconfig whose user has only these rules of a Role.
    pub async fn kubeconfig_with(&self, rules: &Value) -> tempfile::NamedTempFile {
        let role = json!({ "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role", "metadata": { "name": "few" }, "rules": rules });
        self.apply(&role).await;
        let account = format!("--serviceaccount={}:default", self.namespace);
        self.kubectl(&["create", "rolebinding", "few", "--role=few", &account])
            .await;
        let kubeconfig = tempfile::NamedTempFile::new().unwrap();
        let rights = self.cluster.kubeconfig_of(&self.namespace, "default").await;
        std::fs::write(&kubeconfig, json!(rights).to_string()).unwrap();
        kubeconfig
    }

    /// Changes fields of the resource `shop`.
    pub async fn edit(&self, spec: &Value) {
        let patch = json!({ "spec": spec }).to_string();
        let args = ["patch", "cabloycluster", "shop", "--type=merge", "--patch"];
        self.kubectl(&[&args[..], &[&patch]].concat()).await;
    }

    /// Waits for a pod with an agent.
    pub async fn await_pod(&self) -> Value {
        until("a pod with the agent", SOON, async || {
            self.list("pod")
                .await
                .into_iter()
                .find(|pod| pod["metadata"]["labels"]["cabloy.io/cluster"] == "shop")
        })
        .await
    }

    /// Replaces the whole object. Retries if another client changes it at the same time.
    pub async fn replace(&self, object: &Value) {
        let args = ["--namespace", &*self.namespace, "replace", "-f", "-"];
        until("kubectl replace", SOON, async || {
            let output = self.cluster.kubectl_with(&args, &object.to_string()).await;
            if output.status.success() {
                Ok(())
            } else {
                Err(output.stderr)
            }
        })
        .await;
    }

    /// Returns an object, or `Null` if it does not exist.
    pub async fn get(&self, kind: &str, name: &str) -> Value {
        let object = self.api(kind).get_opt(name).await;
        object
            .expect("the API server answers")
            .map_or(Value::Null, to_json)
    }

    /// Returns all objects of a kind.
    pub async fn list(&self, kind: &str) -> Vec<Value> {
        let objects = self
            .api(kind)
            .list(&ListParams::default())
            .await
            .expect("the API server answers")
            .items;
        objects.into_iter().map(to_json).collect()
    }

    /// Returns a client for objects of a kind. Tests poll with it, because each `kubectl` costs much CPU time.
    fn api(&self, kind: &str) -> Api<DynamicObject> {
        let resource = match kind {
            "cabloycluster" => ApiResource::erase::<CabloyCluster>(&()),
            "configmap" => ApiResource::erase::<ConfigMap>(&()),
            "daemonset" => ApiResource::erase::<DaemonSet>(&()),
            "deployment" => ApiResource::erase::<Deployment>(&()),
            "event" => ApiResource::erase::<Event>(&()),
            "lease" => ApiResource::erase::<Lease>(&()),
            "pod" => ApiResource::erase::<Pod>(&()),
            "replicaset" => ApiResource::erase::<ReplicaSet>(&()),
            "resourcequota" => ApiResource::erase::<ResourceQuota>(&()),
            "secret" => ApiResource::erase::<Secret>(&()),
            "statefulset" => ApiResource::erase::<StatefulSet>(&()),
            _ => panic!("add {kind} here"),
        };
        Api::namespaced_with(self.client.clone(), &self.namespace, &resource)
    }

    /// Returns the data of the operator's ConfigMaps by name.
    pub async fn config_maps(&self) -> BTreeMap<String, Value> {
        let maps = self.list("configmap").await;
        maps.into_iter()
            .filter(|map| map["metadata"]["labels"]["cabloy.io/cluster"].is_string())
            .map(|map| (text(&map["metadata"]["name"]), map["data"].clone()))
            .collect()
    }

    /// Follows the advice for a workload that has kept its settings, and removes the advised annotation afterwards.
    pub async fn remove_kept_settings(&self, kind: &str, name: &str) {
        let advice = async || {
            self.get(kind, name).await["metadata"]["annotations"]["cabloy.io/kept-settings"].take()
        };
        let advised = text(&advice().await);
        let (_, command) = advised.split_once("run kubectl ").expect("advice");
        self.kubectl(&command.split(' ').collect::<Vec<_>>()).await;
        until("the settings to go", SOON, async || {
            advice().await.is_null()
        })
        .await;
        self.kubectl(&["annotate", kind, name, "cabloy.io/inject-"])
            .await;
    }

    /// Deletes a resource, and waits until its workloads are released.
    pub async fn delete(&self, name: &str) {
        self.kubectl(&["delete", "cabloycluster", name, "--timeout=30s"])
            .await;
        until("the workloads to be released", SOON, async || {
            let mut workloads = Vec::new();
            for kind in WORKLOADS {
                workloads.extend(self.list(kind).await);
            }
            let mut claims = workloads.iter().filter(|workload| {
                let metadata = &workload["metadata"];
                metadata["labels"]["cabloy.io/claimed-by"].is_string()
                    && metadata["annotations"]["cabloy.io/cluster"] == name
            });
            claims.next().map_or(Ok(()), |claim| Err(claim.to_string()))
        })
        .await;
    }

    pub async fn condition(&self, name: &str, type_: &str) -> Value {
        let resource = self.get("cabloycluster", name).await;
        let conditions = resource["status"]["conditions"]
            .as_array()
            .cloned()
            .unwrap_or_default();
        conditions
            .into_iter()
            .find(|condition| condition["type"] == type_)
            .unwrap_or_default()
    }

    /// Waits for a condition and returns its message.
    pub async fn await_condition(
        &self,
        name: &str,
        type_: &str,
        status: &str,
        reason: &str,
    ) -> String {
        let what = format!("{type_} of {name} to be {status} for {reason}");
        until(&what, SOON, async || {
            let condition = self.condition(name, type_).await;
            let there = (status.is_empty() || condition["status"] == status)
                && condition["reason"] == reason;
            there
                .then(|| text(&condition["message"]))
                .ok_or_else(|| condition.to_string())
        })
        .await
    }

    pub async fn await_agent(&self, kind: &str, name: &str) -> Value {
        until(&format!("the agent in {kind} {name}"), SOON, async || {
            let workload = self.get(kind, name).await;
            agent(&workload)
                .is_some()
                .then_some(workload)
                .ok_or_else(|| self.operator.process.log_tail(3))
        })
        .await
    }

    /// Waits for an Event with this reason whose note contains a text.
    pub async fn await_event(&self, reason: &str, part: &str) {
        until(&format!("Event {reason} with {part}"), SOON, async || {
            let notes: Vec<_> = self
                .list("event")
                .await
                .into_iter()
                .filter(|event| event["reason"] == reason)
                .map(|event| text(&event["note"]))
                .collect();
            notes
                .iter()
                .any(|note| note.contains(part))
                .then_some(())
                .ok_or(notes.join("\n"))
        })
        .await;
    }

    /// Adds a policy that rejects all changes of a Deployment, with this message.
    pub async fn deny_changes(&self, deployment: &str, message: &str) {
        let name = self.namespace.to_string();
        let policy = json!({
            "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicy", "metadata": { "name": name },
            "spec": {
                "matchConstraints": {
                    "namespaceSelector": { "matchLabels": { "kubernetes.io/metadata.name": name } },
                    "resourceRules": [{ "apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["UPDATE"], "resources": ["deployments"] }],
                },
                "validations": [{ "expression": format!("object.metadata.name != '{deployment}'"), "message": message }],
            },
        });
        self.apply(&policy).await;
        let binding = json!({
            "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicyBinding", "metadata": { "name": name },
            "spec": { "policyName": name, "validationActions": ["Deny"] },
        });
        self.apply(&binding).await;
        until("the policy to be in force", SOON, async || {
            let label = ["label", "deployment", deployment, "a=b", "--dry-run=server"];
            let args = [&["--namespace", &*self.namespace][..], &label[..]].concat();
            !self.cluster.kubectl(&args).await.status.success()
        })
        .await;
    }

    /// Returns the resource versions of all objects that the operator writes in this namespace.
    pub async fn versions(&self) -> BTreeMap<String, String> {
        let mut versions = BTreeMap::new();
        for kind in [&WORKLOADS[..], &["configmap", "pod", "cabloycluster"]].concat() {
            for object in self.list(kind).await {
                let name = format!("{kind}/{}", text(&object["metadata"]["name"]));
                versions.insert(name, text(&object["metadata"]["resourceVersion"]));
            }
        }
        versions
    }

    /// Waits until the status shows the new pod of the only workload. The operator writes such progress late.
    pub async fn await_progress(&self) {
        until("the new pod in the status", SOON, async || {
            let condition = self.condition("shop", "RolledOut").await;
            let message = text(&condition["message"]);
            let is_there = message.contains(": 1 of 1 pods run");
            is_there.then_some(()).ok_or(message)
        })
        .await;
    }

    /// Triggers a reconciliation and waits until it has finished.
    pub async fn reconcile(&self, name: &str) {
        let before = self
            .operator
            .metric("cabloy_operator_reconciles_total")
            .await;
        let annotations = json!({ "test/look-again": before.to_string() });
        let patch = Patch::Merge(json!({ "metadata": { "annotations": annotations } }));
        let api = self.api("cabloycluster");
        let patched = api.patch(name, &PatchParams::default(), &patch).await;
        patched.expect("the API server takes the annotation");
        until("a reconciliation", SOON, async || {
            self.operator
                .metric("cabloy_operator_reconciles_total")
                .await
                > before
        })
        .await;
    }

    /// Checks that Kubernetes has created the pods of all workloads and has tried to schedule them.
    async fn controllers_are_done(&self) -> Result<(), String> {
        for kind in WORKLOADS {
            for workload in self.list(kind).await {
                let spec = &workload["spec"];
                let status = &workload["status"];
                let is_seen = status["observedGeneration"] == workload["metadata"]["generation"];
                // A StatefulSet replaces no pod before it is ready, and no pod gets ready here.
                let is_new = kind != "deployment"
                    || status["updatedReplicas"].as_i64().unwrap_or_default() == spec["replicas"];
                if !is_seen || !is_new {
                    return Err(format!("{kind}: {status}"));
                }
            }
        }
        let pods = self.list("pod").await;
        let new = pods
            .iter()
            .map(|pod| &pod["status"])
            .find(|status| !status["conditions"].is_array());
        new.map_or(Ok(()), |status| Err(format!("pod: {status}")))
    }

    /// Waits until a reconciliation changes nothing, and Kubernetes has no work left either.
    pub async fn settle(&self, name: &str) {
        until("nothing left to be written", SOON, async || {
            self.controllers_are_done().await?;
            let before = self.versions().await;
            // The first one may have started before.
            self.reconcile(name).await;
            self.reconcile(name).await;
            let after = self.versions().await;
            let key = format!("cabloycluster/{name}");
            // The trigger itself changes the resource.
            let differs = before
                .iter()
                .find(|(object, version)| **object != key && after.get(*object) != Some(version));
            let result = differs.is_none() && before.len() == after.len();
            result.then_some(()).ok_or_else(|| format!("{differs:?}"))
        })
        .await;
    }
}

/// Reports all pods of a namespace as ready, as kubelet does, until its Deployments are rolled out.
pub async fn make_ready(cluster: &Cluster, namespace: &str) {
    let pods = Api::<Pod>::namespaced(cluster.client().await, namespace);
    let deployments = Api::<Deployment>::namespaced(cluster.client().await, namespace);
    let ready = json!({ "status": { "phase": "Running", "conditions": [{ "type": "Ready", "status": "True" }] } });
    until("ready pods", SOON, async || {
        for pod in pods.list(&ListParams::default()).await.unwrap() {
            let name = pod.metadata.name.unwrap();
            // The pod may be gone by now.
            drop(
                pods.patch_status(&name, &PatchParams::default(), &Patch::Merge(&ready))
                    .await,
            );
        }
        let all = deployments.list(&ListParams::default()).await.unwrap();
        all.iter().all(|deployment| {
            LiveWorkload(json!(deployment)).is_rolled_out(WorkloadKind::Deployment)
        })
    })
    .await;
}

/// Returns an object as `kubectl get --output=json` shows it.
fn to_json(mut object: DynamicObject) -> Value {
    object.metadata.managed_fields = None;
    serde_json::to_value(object).expect("objects are JSON")
}

pub fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

pub fn agent(workload: &Value) -> Option<&Value> {
    let containers = workload["spec"]["template"]["spec"]["initContainers"].as_array()?;
    containers
        .iter()
        .find(|container| container["name"] == "cabloy-agent")
}

/// Returns an object without the fields that the API server and its controllers maintain.
pub fn manifest(object: &Value) -> Value {
    let mut object = object.clone();
    object["status"] = Value::Null;
    for field in ["resourceVersion", "generation", "managedFields"] {
        object["metadata"][field] = Value::Null;
    }
    object["metadata"]["annotations"]["deployment.kubernetes.io/revision"] = Value::Null;
    object
}

pub fn boot(workload: &Value) -> String {
    text(&workload["spec"]["template"]["metadata"]["annotations"]["cabloy.io/boot"])
}

pub fn env<'a>(workload: &'a Value, name: &str) -> &'a Value {
    let env = workload["spec"]["template"]["spec"]["containers"][0]["env"].as_array();
    env.into_iter()
        .flatten()
        .find(|env| env["name"] == name)
        .map_or(&Value::Null, |env| &env["value"])
}

pub fn workload(kind: &str, name: &str) -> Value {
    let mut spec = json!({
        "selector": { "matchLabels": { "app": name } },
        "template": {
            "metadata": { "labels": { "app": name } },
            "spec": { "containers": [{
                "name": "app", "image": "shop:1",
                "env": [{ "name": "TZ", "value": "UTC" }],
            }] },
        },
    });
    if kind == "StatefulSet" {
        spec["serviceName"] = json!(name);
    }
    json!({ "apiVersion": "apps/v1", "kind": kind, "metadata": { "name": name }, "spec": spec })
}

pub fn deployment(name: &str) -> Value {
    workload("Deployment", name)
}

pub fn resource(name: &str, workloads: &Value, spec: &Value) -> Value {
    let mut whole = json!({
        "app": { "name": "shop", "framework": "cabloy4" },
        "workloads": workloads,
        "redis": { "connections": { "default": { "host": "redis-main" } } },
        "nativeSchedules": "Ignore",
    });
    for (key, value) in spec.as_object().into_iter().flatten() {
        whole[key] = value.clone();
    }
    json!({ "apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": { "name": name }, "spec": whole })
}

pub fn shop(spec: &Value) -> Value {
    resource("shop", &json!([{ "name": "web" }]), spec)
}

/// Returns the kinds of an object's owners.
pub fn owners(object: &Value) -> Vec<String> {
    let owners = object["metadata"]["ownerReferences"]
        .as_array()
        .cloned()
        .unwrap_or_default();
    owners.iter().map(|owner| text(&owner["kind"])).collect()
}
