//! Tests of how many write requests the operator sends, as the API server counts them.

use cabloy_testkit::wait::until;
use cabloy_tests::cluster::{Cluster, Shape};
use cabloy_tests::writes::Writes;
use serde_json::{Value, json};

use crate::harness::{Operator, SOON, Stage, agent, crd, deployment, install, resource};

/// Returns the writes of the operator once it has nothing left to do for these resources.
async fn writes_since(stage: &Stage, before: &Writes, names: &[&str]) -> Writes {
    for name in names {
        stage.settle(name).await;
    }
    let client = stage.cluster.client().await;
    let mut writes = Writes::read(&client).await.unwrap().since(before);
    // `settle` annotates the resource. The operator writes only its status.
    writes.0.remove("PATCH cabloyclusters 200");
    writes
}

async fn statuses(stage: &Stage) -> Vec<String> {
    let all = stage.list("cabloycluster").await;
    all.iter().map(|one| one["status"].to_string()).collect()
}

async fn add_workload(stage: &Stage, name: &str) {
    let mut workload = deployment(name);
    workload["spec"]["replicas"] = json!(0);
    stage.apply(&workload).await;
    until("Kubernetes to finish the Deployment", SOON, async || {
        let status = stage.get("deployment", name).await["status"].to_string();
        status.contains("NewReplicaSetAvailable")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_new_resource_costs_11_writes_and_a_restart_none() {
    // The API server counts the requests of all tests together.
    let cluster = Box::leak(Box::new(Cluster::start(Shape::ControlPlane).unwrap()));
    install(cluster, &crd()).await;
    let client = cluster.client().await;
    let namespace = cluster.namespace("writes").await;
    let operator = Operator::start(cluster, &namespace, "1.0.0").await;
    let mut stage = Stage::new(cluster, namespace, operator).await;
    add_workload(&stage, "shop-web").await;
    add_workload(&stage, "blog").await;
    until("the namespace's own ConfigMap", SOON, async || {
        !stage.get("configmap", "kube-root-ca.crt").await.is_null()
    })
    .await;

    let before = Writes::read(&client).await.unwrap();
    let shop: Value =
        serde_yaml::from_str(include_str!("../../../examples/three-masters.yaml")).unwrap();
    stage.apply(&shop).await;
    stage.await_agent("deployment", "shop-web").await;
    let mut writes = writes_since(&stage, &before, &["shop"]).await;
    assert_eq!(writes.0.remove("POST cabloyclusters 201"), Some(1));
    assert!(writes.total() <= 11, "{writes:?}");

    // CabloyJS gets other fields, and the API server rewrites the quantity.
    let spec = json!({ "agent": { "resources": { "limits": { "cpu": "0.5" } } } });
    let blog = resource("blog", &json!([{ "name": "blog" }]), &spec);
    stage.apply(&blog).await;
    stage.await_agent("deployment", "blog").await;
    stage.settle("blog").await;
    stage.operator.process.kill();
    let written = statuses(&stage).await;
    let before = Writes::read(&client).await.unwrap();
    stage.operator = Operator::start(cluster, &stage.namespace, "1.0.0").await;
    let writes = writes_since(&stage, &before, &["shop", "blog"]).await;
    assert_eq!(statuses(&stage).await, written);
    assert_eq!(writes, Writes::default());

    // The operator still finds an edit that it has not seen happen.
    stage.operator.process.kill();
    let edit = ["set", "image", "deployment/blog", "cabloy-agent=other:1"];
    stage.kubectl(&edit).await;
    stage.operator = Operator::start(cluster, &stage.namespace, "1.0.0").await;
    until("the agent's image to be restored", SOON, async || {
        let blog = stage.get("deployment", "blog").await;
        agent(&blog).is_some_and(|container| container["image"] == "localhost/cabloy-agent:1.0.0")
    })
    .await;
    cluster.stop().unwrap();
}
