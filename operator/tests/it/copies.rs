//! Tests of exports, copies and restores of the objects that the operator has written.

use cabloy_testkit::wait::until;
use serde_json::{Value, json};

use crate::harness::{Operator, SOON, Stage, agent, boot, deployment, shop};

/// Returns an injected Deployment as `kubectl get` prints it, and its spec before the injection.
async fn exported(stage: &Stage) -> (Value, Value) {
    stage.apply(&deployment("web")).await;
    let own = stage.get("deployment", "web").await["spec"].take();
    stage.apply(&shop(&json!({ "app": { "name": "shop", "framework": "cabloy4", "drain": { "pause": "0s" } } }))).await;
    (
        without_identity(stage.await_agent("deployment", "web").await),
        own,
    )
}

fn without_identity(mut object: Value) -> Value {
    let metadata = object["metadata"].as_object_mut().unwrap();
    metadata.retain(|key, _| ["name", "labels", "annotations"].contains(&key.as_str()));
    object
}

/// Ends the wait of a copy for its resource. A new operator cannot tell an edited copy from a workload that it injected.
async fn end_wait(stage: &mut Stage, name: &str) {
    for replicas in ["--replicas=2", "--replicas=1"] {
        stage
            .kubectl(&["scale", "deployment", name, replicas])
            .await;
    }
    stage.operator.process.kill();
    stage.operator = Operator::start(stage.cluster, &stage.namespace, "1.0.0").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_workload_that_is_restored_before_its_resource_keeps_the_fields() {
    let stage = Stage::set("early").await;
    let (web, _) = exported(&stage).await;
    stage
        .kubectl(&["delete", "deployment/web", "cabloycluster/shop"])
        .await;
    stage.apply(&web).await;
    until("a round of the cleanup", SOON, async || {
        stage
            .operator
            .process
            .log_tail(50)
            .contains("waits for the resource")
    })
    .await;
    assert_eq!(stage.get("deployment", "web").await["spec"], web["spec"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_that_no_resource_lists_loses_the_fields_with_an_event() {
    let mut stage = Stage::set("copy").await;
    let (mut copy, own) = exported(&stage).await;
    let mut other = Stage::set("copy-elsewhere").await;
    for (stage, name) in [(&mut other, "web"), (&mut stage, "web-copy")] {
        copy["metadata"]["name"] = json!(name);
        stage.apply(&copy).await;
        end_wait(stage, name).await;
        stage
            .await_event("FieldsRemoved", &format!("Deployment {name}: "))
            .await;
        assert_eq!(stage.get("deployment", name).await["spec"], own);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn an_edit_removes_fields_that_kubectl_owns_too_in_one_rollout() {
    let (copy, _) = exported(&Stage::set("export").await).await;
    let stage = Stage::set("import").await;
    stage.apply(&shop(&json!({}))).await;
    stage.apply(&copy).await;
    stage
        .await_condition("shop", "WorkloadsApplied", "True", "Applied")
        .await;
    stage.settle("shop").await;
    let revisions = stage.list("replicaset").await.len();
    stage.edit(&json!({ "agent": { "enabled": false } })).await;
    until("the agent to go", SOON, async || {
        agent(&stage.get("deployment", "web").await).is_none()
    })
    .await;
    stage.settle("shop").await;
    let web = stage.get("deployment", "web").await;
    let volumes = web["spec"]["template"]["spec"]["volumes"]
        .as_array()
        .unwrap();
    assert_eq!(volumes.len(), 1, "{volumes:?}");
    assert_eq!(stage.list("replicaset").await.len(), revisions + 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_restore_that_starts_with_config_maps_loses_none() {
    let stage = Stage::set("backup").await;
    let (web, _) = exported(&stage).await;
    let resource = without_identity(stage.get("cabloycluster", "shop").await);
    let before = stage.config_maps().await;
    let mut target = Stage::set("restore").await;
    for name in before.keys() {
        let map = without_identity(stage.get("configmap", name).await);
        // Velero restores the managed fields too.
        target
            .write(&["create", "--field-manager=cabloy-operator"], &map)
            .await;
    }
    // Each of these shows a round of the cleanup.
    for name in ["first", "second"] {
        let mut orphan = deployment(name);
        orphan["metadata"]["labels"] = json!({ "cabloy.io/claimed-by": "gone" });
        orphan["metadata"]["annotations"] = json!({ "cabloy.io/cluster": "gone" });
        target.apply(&orphan).await;
        end_wait(&mut target, name).await;
        target.await_event("FieldsRemoved", name).await;
    }
    assert_eq!(
        target.config_maps().await.keys().collect::<Vec<_>>(),
        before.keys().collect::<Vec<_>>()
    );

    target.apply(&resource).await;
    target
        .await_condition("shop", "WorkloadsApplied", "False", "WorkloadNotFound")
        .await;
    assert!(target.config_maps().await.contains_key(&boot(&web)));
    target.apply(&web).await;
    target
        .await_condition("shop", "WorkloadsApplied", "True", "Applied")
        .await;
    assert_eq!(target.get("deployment", "web").await["spec"], web["spec"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn labels_that_a_tool_removes_return() {
    let stage = Stage::set("labels").await;
    let (web, _) = exported(&stage).await;
    stage.settle("shop").await;
    let patch = r#"--patch={"metadata":{"labels":null,"annotations":null}}"#;
    for object in [
        "deployment/web",
        "configmap/shop-agent",
        &format!("configmap/{}", boot(&web)),
    ] {
        stage.kubectl(&["patch", object, patch]).await;
    }
    stage.settle("shop").await;
    let after = stage.get("deployment", "web").await;
    assert_eq!(
        (&after["spec"], &after["metadata"]["labels"]),
        (&web["spec"], &web["metadata"]["labels"])
    );
    assert!(stage.config_maps().await.contains_key("shop-agent"));
    assert_eq!(
        stage.condition("shop", "WorkloadsApplied").await["status"],
        "True"
    );
}
