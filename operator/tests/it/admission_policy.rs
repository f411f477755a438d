//! The chart's policy that keeps a listed Deployment from starting pods without the injected fields. No operator runs.

use std::time::Duration;

use cabloy_testkit::wait::until;
use cabloy_tests::cluster::{Cluster, Shape};
use cabloy_tests::testbed::CHART;
use serde_json::{Value, json};

const CRD: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../crds/cabloyclusters.yaml");

/// The API server looks for a new CRD every 30 s.
pub const DISCOVERY: Duration = Duration::from_secs(90);

async fn apply(cluster: &Cluster, namespace: &str, manifest: &str) {
    let apply = [
        "apply",
        "--server-side",
        "--namespace",
        namespace,
        "--filename=-",
    ];
    let _ = cluster.kubectl_with(&apply, manifest).await.success();
}

async fn install_crd(cluster: &Cluster) {
    apply(cluster, "default", &std::fs::read_to_string(CRD).unwrap()).await;
    cluster.await_crd().await;
}

fn resource(framework: &str, task: Option<Value>) -> Value {
    let startups = Vec::from_iter(task.map(|mut task| {
        task["name"] = json!("migrate");
        task
    }));
    json!({
        "apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": {"name": "shop"},
        "spec": {
            "app": {"name": "shop", "framework": framework}, "redis": {"host": "redis"},
            "workloads": [{"name": "web"}], "startups": startups,
        },
    })
}

/// Returns the second `ReplicaSet` of a rolling Deployment without injected fields.
fn replica_set() -> Value {
    let labels = json!({"app": "web"});
    json!({
        "apiVersion": "apps/v1", "kind": "ReplicaSet",
        "metadata": {
            "name": "web-1",
            "ownerReferences": [{"apiVersion": "apps/v1", "kind": "Deployment", "name": "web", "uid": "1"}],
            "annotations": {
                "deployment.kubernetes.io/revision": "2",
                "deployment.kubernetes.io/desired-replicas": "1",
                "deployment.kubernetes.io/max-replicas": "2",
            },
        },
        "spec": {
            "replicas": 1, "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "app", "image": "shop"}]}},
        },
    })
}

pub fn first_replica_set() -> Value {
    let mut first = replica_set();
    first["metadata"]["annotations"]["deployment.kubernetes.io/revision"] = json!("1");
    first
}

/// Installs the policies on deploys for one namespace.
pub async fn install_policies(cluster: &Cluster, namespace: &str) {
    let watched = format!("--set=watchNamespaces={{{namespace}}}");
    let template = [
        "template",
        CHART,
        "--kube-version=1.30.0",
        "--namespace",
        namespace,
        watched.as_str(),
        "--show-only=templates/injectedfirst.yaml",
        "--show-only=templates/nodeoptions.yaml",
    ];
    apply(cluster, namespace, &cluster.helm(&template).await.success()).await;
}

/// Writes the status of a Deployment that the operator has injected.
async fn record_injection(cluster: &Cluster) {
    let web = json!({"kind": "Deployment", "name": "web", "state": "Applied", "boot": "boot"});
    let status = format!("--patch={}", json!({"status": {"workloads": [web]}}));
    let patch = [
        "patch",
        "cabloycluster/shop",
        "--namespace=default",
        "--subresource=status",
        "--type=merge",
        status.as_str(),
    ];
    let _ = cluster.kubectl(&patch).await.success();
}

pub async fn until_waits(cluster: &Cluster, namespace: &str, replica_set: &Value, expected: bool) {
    let create = [
        "create",
        "--dry-run=server",
        "--namespace",
        namespace,
        "--filename=-",
    ];
    let what = format!("a refusal to be {expected} for {replica_set}");
    until(&what, DISCOVERY, async || {
        let output = cluster
            .kubectl_with(&create, &replica_set.to_string())
            .await;
        let is_refused = output.stderr.contains("settings of CabloyCluster shop");
        (is_refused == expected && is_refused != output.status.success())
            .then_some(())
            .ok_or(output.stderr)
    })
    .await;
}

#[tokio::test]
#[ignore = "e2e"]
async fn only_a_replica_set_that_needs_the_fields_waits_whenever_the_crd_is_installed() {
    let cluster = &Cluster::start(Shape::ControlPlane).unwrap();
    let other = cluster.namespace("other").await;
    install_policies(cluster, "default").await;
    let plain = replica_set();
    let waits = async |replica_set: &Value, expected| {
        until_waits(cluster, "default", replica_set, expected).await;
    };
    let edit = async |resource: &Value| apply(cluster, "default", &resource.to_string()).await;
    let framework = resource("vona", None);

    for _ in 0..2 {
        let delete = ["delete", "--ignore-not-found", "--filename", CRD];
        let _ = cluster.kubectl(&delete).await.success();
        waits(&plain, false).await;
        install_crd(cluster).await;
        edit(&framework).await;
        waits(&first_replica_set(), true).await;
        waits(&plain, false).await;
        record_injection(cluster).await;
        waits(&plain, true).await;
    }
    apply(cluster, &other, &framework.to_string()).await;
    until_waits(cluster, &other, &first_replica_set(), false).await;

    let with_annotation = |name: &str, value: &str| {
        let mut replica_set = replica_set();
        replica_set["metadata"]["annotations"][name] = json!(value);
        replica_set
    };
    let mut recreate = with_annotation("deployment.kubernetes.io/max-replicas", "1");
    waits(&recreate, false).await;
    recreate["metadata"]["annotations"]["deployment.kubernetes.io/revision"] = json!("1");
    waits(&recreate, true).await;
    waits(&with_annotation("cabloy.io/inject", "false"), false).await;
    waits(&with_annotation("cabloy.io/cluster", "another"), false).await;
    let mut unlisted = replica_set();
    unlisted["metadata"]["ownerReferences"][0]["name"] = json!("db");
    waits(&unlisted, false).await;

    let mut with_agent = replica_set();
    let pod = &mut with_agent["spec"]["template"]["spec"];
    pod["initContainers"] = json!([{"name": "cabloy-agent", "image": "agent"}]);
    let mut with_script = with_agent.clone();
    with_script["spec"]["template"]["spec"]["containers"][0]["env"] =
        json!([{"name": "NODE_OPTIONS", "value": "--require /etc/cabloy/boot/hold.cjs"}]);
    let command = json!({"command": ["knex"]});
    let mut paused = framework.clone();
    paused["metadata"]["annotations"] = json!({"cabloy.io/paused": "true"});
    // Each resource differs from the one before in an answer, so that a stale one cannot pass.
    for (resource, expected) in [
        (paused, [false, false]),
        (
            resource("generic", Some(json!({"target": command}))),
            [true, true],
        ),
        (resource("generic", None), [false, false]),
        (
            resource("generic", Some(json!({"target": {"http": {"path": "/"}}}))),
            [true, false],
        ),
        (
            resource(
                "generic",
                Some(json!({"target": command, "run": "OncePerPod"})),
            ),
            [false, false],
        ),
        (framework, [true, true]),
    ] {
        edit(&resource).await;
        waits(&plain, expected[0]).await;
        waits(&with_agent, expected[1]).await;
        waits(&with_script, false).await;
    }

    let with_worker = |worker: Value, volume: &str| {
        let mut replica_set = with_script.clone();
        let pod = &mut replica_set["spec"]["template"]["spec"];
        pod["containers"].as_array_mut().unwrap().push(worker);
        pod["volumes"] = json!([{"name": volume, "emptyDir": {}}]);
        replica_set
    };
    let worker = json!({"name": "worker", "image": "shop"});
    let mut with_flags = worker.clone();
    with_flags["env"] = json!([{"name": "NODE_OPTIONS", "value": "--x"}]);
    let proxy = json!({"name": "proxy", "image": "nginx"});
    waits(&with_worker(worker.clone(), "cabloy-wait"), true).await;
    waits(&with_worker(worker, "cabloy-boot"), false).await;
    waits(&with_worker(with_flags, "cabloy-wait"), false).await;
    waits(&with_worker(proxy, "cabloy-wait"), false).await;
}
