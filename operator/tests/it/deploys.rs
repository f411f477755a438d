//! Tests of what the operator's writes mean for the user's deploys and rollbacks.

use cabloy_testkit::wait::until;
use serde_json::{Value, json};

use crate::harness::{
    Operator, SOON, Stage, agent, deployment, make_ready, resource, shop, text, workload,
};

fn release(kind: &str, image: &str) -> Value {
    let mut web = workload(kind, "web");
    web["spec"]["template"]["spec"]["containers"][0]["image"] = json!(image);
    web
}

fn image(workload: &Value) -> String {
    text(&workload["spec"]["template"]["spec"]["containers"][0]["image"])
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_deploy_after_an_upgrade_can_be_rolled_back() {
    let mut stage = Stage::set("undo").await;
    stage.apply(&release("Deployment", "shop:1")).await;
    stage.apply(&shop(&json!({}))).await;
    let old = agent(&stage.await_agent("deployment", "web").await).cloned();
    make_ready(stage.cluster, &stage.namespace).await;
    stage.operator.process.kill();
    stage.operator = Operator::start(stage.cluster, &stage.namespace, "2.0.0").await;
    stage.apply(&release("Deployment", "shop:2")).await;
    stage.settle("shop").await;
    stage.kubectl(&["rollout", "undo", "deployment/web"]).await;
    stage.settle("shop").await;
    let web = stage.get("deployment", "web").await;
    assert_eq!((&*image(&web), agent(&web)), ("shop:1", old.as_ref()));

    stage
        .kubectl(&["rollout", "restart", "deployment/web"])
        .await;
    until("the new agent", SOON, async || {
        agent(&stage.get("deployment", "web").await).unwrap()["image"]
            == "localhost/cabloy-agent:2.0.0"
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_warning_names_the_revision_that_an_undo_would_miss() {
    for kind in ["Deployment", "StatefulSet"] {
        let stage = Stage::set("to-revision").await;
        let lower = kind.to_lowercase();
        let workloads = json!([{ "kind": kind, "name": "web" }]);
        stage.apply(&release(kind, "shop:1")).await;
        until("the first revision", SOON, async || {
            !stage.list("pod").await.is_empty()
        })
        .await;
        stage.apply(&resource("shop", &workloads, &json!({}))).await;
        stage.await_agent(&lower, "web").await;
        stage.settle("shop").await;
        stage.apply(&release(kind, "shop:2")).await;
        stage.settle("shop").await;
        let events = stage.list("event").await;
        assert!(
            events
                .iter()
                .all(|event| event["reason"] != "RevisionAdded")
        );
        stage
            .edit(&json!({ "redis": { "connections": { "default": { "host": "other" } } } }))
            .await;
        let undo = format!("rollout undo {lower}/web --to-revision=2");
        stage.await_event("RevisionAdded", &undo).await;
        stage.kubectl(&undo.split(' ').collect::<Vec<_>>()).await;
        stage.settle("shop").await;
        assert_eq!(image(&stage.get(&lower, "web").await), "shop:1");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn empty_keys_that_remove_injected_fields_are_named_and_counted() {
    let stage = Stage::set("empty-key").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    // kubectl and Helm 3 send these for a manifest that has the key without a value.
    for (pod, status, reason, part) in [
        (
            json!({ "initContainers": null }),
            "True",
            "RemovedByDeploy",
            "empty key initContainers",
        ),
        (
            json!({ "containers": [{ "name": "app", "env": null }] }),
            "True",
            "RemovedByDeploy",
            "empty key env",
        ),
        (
            json!({ "containers": [{ "name": "app", "volumeMounts": null }] }),
            "False",
            "RepeatedlyRemoved",
            "empty keys",
        ),
    ] {
        stage.settle("shop").await;
        let patch = json!({ "spec": { "template": { "spec": pod } } }).to_string();
        stage
            .kubectl(&["patch", "deployment", "web", "--patch", &patch])
            .await;
        until(part, SOON, async || {
            stage
                .await_condition("shop", "WorkloadsApplied", status, reason)
                .await
                .contains(part)
        })
        .await;
    }
}

/// Creates a running app with a CPU limit, whose only pod stops before a new one starts, and a quota for that limit.
async fn recreated_app(prefix: &str, quota: &str) -> Stage {
    let stage = Stage::set(prefix).await;
    let mut web = deployment("web");
    web["spec"]["strategy"] = json!({ "type": "Recreate" });
    web["spec"]["template"]["spec"]["containers"][0]["resources"] =
        json!({ "limits": { "cpu": "500m" } });
    stage.apply(&web).await;
    make_ready(stage.cluster, &stage.namespace).await;
    stage
        .kubectl(&[
            "create",
            "quota",
            "cpu",
            &format!("--hard=limits.cpu={quota}"),
        ])
        .await;
    until("the quota to be counted", SOON, async || {
        stage.get("resourcequota", "cpu").await["status"]["used"]["limits.cpu"] == "500m"
    })
    .await;
    stage
}

#[tokio::test(flavor = "multi_thread")]
async fn running_pods_stay_while_their_successors_would_be_refused() {
    // The second quota has no capacity for another pod, which must not hide the refusal.
    for quota in ["4", "700m"] {
        let stage = recreated_app("dry-run", quota).await;
        let before = stage.get("deployment", "web").await;
        stage.apply(&shop(&json!({}))).await;
        let message = stage
            .await_condition("shop", "WorkloadsApplied", "False", "WorkloadRefused")
            .await;
        assert!(
            message.contains("limits.cpu") && message.contains("agent.resources"),
            "{message}"
        );
        assert_eq!(stage.get("deployment", "web").await, before);
        assert_eq!(
            stage.condition("shop", "RolledOut").await["status"],
            "Unknown"
        );

        stage
            .edit(&json!({ "agent": { "resources": { "limits": { "cpu": "100m" } } } }))
            .await;
        stage.await_pod().await;
        let reason = if quota == "4" {
            "Applied"
        } else {
            "PodsNotChecked"
        };
        stage
            .await_condition("shop", "WorkloadsApplied", "True", reason)
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_pod_stays_if_its_successor_alone_exceeds_the_quota() {
    let stage = recreated_app("small-quota", "550m").await;
    stage
        .apply(&shop(
            &json!({ "agent": { "resources": { "limits": { "cpu": "100m" } } } }),
        ))
        .await;
    let message = stage
        .await_condition("shop", "WorkloadsApplied", "False", "WorkloadRefused")
        .await;
    assert!(message.contains("requested: limits.cpu=600m"), "{message}");
    assert!(agent(&stage.get("deployment", "web").await).is_none());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn missing_rights_for_a_dry_run_and_for_another_namespace_stop_nothing() {
    let mut stage = Stage::set("few-rights").await;
    stage.operator.process.kill();
    let rules = json!([
        { "apiGroups": ["apps", "cabloy.io", "events.k8s.io"], "resources": ["*"], "verbs": ["*"] },
        { "apiGroups": [""], "resources": ["configmaps", "secrets"], "verbs": ["*"] },
        { "apiGroups": [""], "resources": ["pods"], "verbs": ["get", "list", "watch", "patch"] },
    ]);
    let kubeconfig = stage.kubeconfig_with(&rules).await;
    // It becomes ready, although it can never list this namespace.
    let deleted = ["--watch-namespace=deleted"];
    stage.operator =
        Operator::start_as(kubeconfig.path(), &stage.namespace, "1.0.0", &deleted).await;

    stage.apply(&deployment("web")).await;
    make_ready(stage.cluster, &stage.namespace).await;
    stage.apply(&shop(&json!({}))).await;
    let message = stage
        .await_condition("shop", "WorkloadsApplied", "True", "PodsNotChecked")
        .await;
    assert!(
        message.contains(r#"cannot create resource "pods""#),
        "{message}"
    );
    stage.await_agent("deployment", "web").await;
    stage.operator.stop().await;
}
