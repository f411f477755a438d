//! Tests of when the operator reconciles: invalid, paused and malformed resources, and two operators.

use cabloy_testkit::wait::until;
use cabloy_tests::cluster::{Cluster, Shape};
use serde_json::{Value, json};

use crate::harness::{Operator, SOON, Stage, crd, deployment, install, resource, shop};

#[tokio::test(flavor = "multi_thread")]
async fn an_invalid_edit_is_rejected_and_the_last_valid_state_stays() {
    let stage = Stage::set("refused").await;
    stage.apply(&deployment("web")).await;
    stage
        .apply(&shop(&json!({ "nativeSchedules": "Guard" })))
        .await;
    stage.await_agent("deployment", "web").await;
    stage
        .await_condition("shop", "SchedulesHealthy", "Unknown", "NoAgents")
        .await;
    stage
        .await_condition("shop", "Accepted", "True", "Accepted")
        .await;
    stage.settle("shop").await;
    let before = stage.config_maps().await;
    stage
        .apply(&shop(&json!({
            "redis": { "connections": { "default": { "host": "redis-new" } }, "roles": { "queu": {} } },
            "schedules": [{ "name": "tick", "cron": "0 0 30 2 *", "target": { "http": { "path": "/x" } } }],
        })))
        .await;
    let message = stage
        .await_condition("shop", "Accepted", "False", "Invalid")
        .await;
    assert!(
        message.contains("redis.roles.queu") && message.contains("schedules[tick].cron"),
        "{message}"
    );
    assert_eq!(stage.condition("shop", "Stalled").await["status"], "True");
    assert_eq!(stage.config_maps().await, before);

    assert!(message.contains("did you mean queue?"), "{message}");
    let target = json!({ "http": { "path": "/x" } });
    let corrected = json!({
        "redis": { "roles": { "queu": null, "queue": {} } },
        "schedules": [{ "name": "tick", "cron": "0 0 28 2 *", "target": target }],
    });
    stage.edit(&corrected).await;
    stage
        .await_condition("shop", "Accepted", "True", "Accepted")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paused_resource_is_left_alone() {
    let stage = Stage::set("paused").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;
    stage
        .kubectl(&["annotate", "cabloycluster", "shop", "cabloy.io/paused=true"])
        .await;
    stage.await_condition("shop", "Ready", "", "Paused").await;
    let before = stage.config_maps().await;
    stage
        .apply(&shop(
            &json!({ "redis": { "connections": { "default": { "host": "redis-new" } } } }),
        ))
        .await;
    stage.reconcile("shop").await;
    assert_eq!(stage.config_maps().await, before);
    stage
        .kubectl(&["annotate", "cabloycluster", "shop", "cabloy.io/paused-"])
        .await;
    until("the new endpoint", SOON, async || {
        stage.get("configmap", "shop-redis-cache").await["data"]["host"] == "redis-new"
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_malformed_object_stops_nothing_but_itself() {
    // The API server refuses such an object because of the CRD. It can only exist if it was stored earlier or with
    // another version of the CRD.
    let cluster = Box::leak(Box::new(
        Cluster::start(Shape::ControlPlane).expect("a cluster of its own"),
    ));
    let mut loose: Value = serde_yaml::from_str(&crd()).expect("the CRD is YAML");
    loose["spec"]["versions"][0]["schema"]["openAPIV3Schema"] =
        json!({ "type": "object", "x-kubernetes-preserve-unknown-fields": true });
    install(cluster, &loose.to_string()).await;
    let namespace = cluster.namespace("malformed").await;
    let operator = Operator::start(cluster, &namespace, "1.0.0").await;
    let stage = Stage::new(cluster, namespace, operator).await;
    stage
        .apply(&resource("broken", &json!("not a list"), &json!({})))
        .await;
    let message = stage
        .await_condition("broken", "Accepted", "False", "Malformed")
        .await;
    assert!(message.contains("not a valid CabloyCluster"), "{message}");
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    stage.delete("broken").await;
    cluster.stop().expect("it can be taken down");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn one_of_two_operators_works_and_the_other_takes_over_when_it_is_killed() {
    const RECONCILES: &str = "cabloy_operator_reconciles_total";
    let mut stage = Stage::set("replicas").await;
    let cluster = stage.cluster;
    let namespace = stage.namespace.clone();
    let lease = format!("--lease={namespace}/operator");
    let start = async || Operator::start_with(cluster, &namespace, "1.0.0", &[&lease]).await;
    // Replace the operator that the harness started, because it uses no Lease.
    std::mem::replace(&mut stage.operator, start().await)
        .stop()
        .await;
    until("the Lease to be held", SOON, async || {
        let lease = stage.get("lease", "operator").await;
        lease["spec"]["holderIdentity"].is_string()
    })
    .await;
    let other = start().await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    assert_eq!(other.metric(RECONCILES).await, 0);

    stage.operator.process.kill();
    stage
        .apply(&shop(
            &json!({ "redis": { "connections": { "default": { "host": "redis-new" } } } }),
        ))
        .await;
    // The Lease expires after 15 seconds.
    until("the other operator to work", 2 * SOON, async || {
        let map = stage.get("configmap", "shop-redis-cache").await;
        map["data"]["host"] == "redis-new"
    })
    .await;
    other.stop().await;
    let released = stage.get("lease", "operator").await;
    assert!(
        released["spec"]["holderIdentity"].is_null(),
        "the next one need not wait"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_status_that_somebody_has_emptied_is_written_again() {
    let stage = Stage::set("emptied-status").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    stage.await_progress().await;
    stage.settle("shop").await;
    let patch = r#"--patch={"status":{"conditions":null}}"#;
    let resource = ["patch", "cabloycluster", "shop", "--subresource=status"];
    stage
        .kubectl(&[&resource[..], &["--type=merge", patch]].concat())
        .await;
    stage.reconcile("shop").await;
    stage
        .await_condition("shop", "WorkloadsApplied", "True", "Applied")
        .await;
}
