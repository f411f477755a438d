//! Tests of deploys that delete and create a workload or the resource.

use std::assert_matches;

use cabloy_testkit::wait::until;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use crate::harness::{Operator, SOON, Stage, boot, deployment, make_ready, shop, text, workload};

fn migrating(kind: &str) -> Value {
    shop(&json!({
        "workloads": [{ "kind": kind, "name": "web" }],
        "nativeSchedules": "Guard",
        "startups": [{ "name": "migrate", "target": { "http": { "path": "/migrate" } } }],
        "notifications": { "secretRef": { "name": "notify" }, "receivers": [{ "name": "ops", "type": "Webhook" }] },
    }))
}

async fn without_agent(stage: &Stage, kind: &str) -> Vec<Value> {
    let mut objects = stage.list(kind).await;
    objects.retain(|object| object["metadata"]["labels"]["cabloy.io/cluster"].is_null());
    objects
}

async fn first_pod(stage: &Stage) -> String {
    let pod = until("a pod without the agent", SOON, async || {
        without_agent(stage, "pod").await.pop()
    })
    .await;
    text(&pod["metadata"]["name"])
}

/// Reports the pod without the agent as ready, and returns its name.
async fn serve(stage: &Stage) -> String {
    let pod = first_pod(stage).await;
    // Kubernetes stores whole seconds, and no app is ready in the second in which its resource was created.
    let booted = Timestamp::now() + SignedDuration::from_secs(1);
    let ready = json!({ "type": "Ready", "status": "True", "lastTransitionTime": booted });
    let patch = json!({ "status": { "phase": "Running", "conditions": [ready] } }).to_string();
    stage
        .kubectl(&[
            "patch",
            "pod",
            &pod,
            "--subresource=status",
            "--patch",
            &patch,
        ])
        .await;
    pod
}

/// Only a pod on a node has a grace period.
fn on_node() -> Value {
    let mut web = deployment("web");
    web["spec"]["template"]["spec"]["nodeName"] = json!("absent");
    web
}

async fn grace_periods(stage: &Stage) -> Vec<Option<i64>> {
    without_agent(stage, "pod")
        .await
        .into_iter()
        .map(|pod| pod["metadata"]["deletionGracePeriodSeconds"].as_i64())
        .collect()
}

async fn operator_state(stage: &Stage) -> Value {
    let map = stage.get("configmap", "shop-agent").await;
    let file: Value = serde_json::from_str(&text(&map["data"]["leader.json"])).unwrap_or_default();
    file["floor"].clone()
}

/// Waits until an Event, the status and the leader's file have a warning.
async fn await_warning(stage: &Stage, reason: &str, part: &str) {
    stage.await_event(reason, part).await;
    let has = |problems: &Value| {
        cabloy_plan::items_of(problems)
            .any(|problem| problem["reason"] == reason && text(&problem["message"]).contains(part))
    };
    until("the warning in the status", SOON, async || {
        has(&stage.get("cabloycluster", "shop").await["status"]["problems"])
    })
    .await;
    assert!(has(&operator_state(stage).await["workloadProblems"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_deployment_keeps_no_pod_without_the_agent_even_if_it_is_scaled() {
    let stage = Stage::set("new-pods").await;
    stage.apply(&migrating("Deployment")).await;
    let mut web = deployment("web");
    for replicas in [3, 5] {
        web["spec"]["replicas"] = json!(replicas);
        stage.apply(&web).await;
        until("only pods with the agent", SOON, async || {
            stage.list("pod").await.len() == replicas
                && without_agent(&stage, "pod").await.is_empty()
        })
        .await;
    }
    assert!(operator_state(&stage).await["workloadProblems"].is_null());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_starting_pod_without_the_agent_gets_no_time_to_finish_its_boot() {
    let stage = Stage::set("no-grace").await;
    let mut web = on_node();
    // Kubernetes replaces the first evicted pods while the operator evicts the others.
    web["spec"]["replicas"] = json!(20);
    stage.apply(&web).await;
    until("all pods", SOON, async || {
        stage.list("pod").await.len() == 20
    })
    .await;
    stage.apply(&migrating("Deployment")).await;
    until("each pod to end within a second", SOON, async || {
        let periods = grace_periods(&stage).await;
        let are_short = periods.len() >= 20 && periods.iter().all(|period| *period == Some(1));
        are_short.then_some(()).ok_or(format!("{periods:?}"))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pod_that_serves_during_its_grace_period_is_named() {
    let stage = Stage::set("ending").await;
    let mut web = on_node();
    web["spec"]["replicas"] = json!(1);
    web["spec"]["strategy"] = json!({ "type": "Recreate" });
    stage.apply(&web).await;
    first_pod(&stage).await;
    stage.apply(&migrating("Deployment")).await;
    until("the pod to terminate", SOON, async || {
        matches!(grace_periods(&stage).await[..], [Some(_)])
    })
    .await;
    stage.reconcile("shop").await;
    let pod = serve(&stage).await;
    await_warning(&stage, "StartupBypassed", &pod).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_app_that_served_before_its_resource_keeps_its_pod_without_a_warning() {
    let stage = Stage::set("served").await;
    stage.apply(&deployment("web")).await;
    make_ready(stage.cluster, &stage.namespace).await;
    stage.apply(&migrating("Deployment")).await;
    stage.await_pod().await;
    stage.settle("shop").await;
    assert_eq!(without_agent(&stage, "pod").await.len(), 1);
    assert!(operator_state(&stage).await["workloadProblems"].is_null());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pod_that_served_while_the_operator_was_stopped_is_named_after_its_end() {
    let mut stage = Stage::set("bypassed").await;
    stage.operator.process.kill();
    stage.apply(&migrating("StatefulSet")).await;
    stage.apply(&workload("StatefulSet", "web")).await;
    let pod = serve(&stage).await;
    stage.operator = Operator::start(stage.cluster, &stage.namespace, "1.0.0").await;
    stage.await_pod().await;
    stage.settle("shop").await;
    assert_matches!(without_agent(&stage, "pod").await[..], []);
    await_warning(&stage, "StartupBypassed", &pod).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn without_the_right_to_scale_the_pod_stays_and_is_named() {
    let mut stage = Stage::set("no-scale").await;
    stage.operator.process.kill();
    let rules = json!([
        { "apiGroups": ["", "cabloy.io", "events.k8s.io"], "resources": ["*"], "verbs": ["*"] },
        { "apiGroups": ["apps"], "resources": ["*"], "verbs": ["get", "list", "watch"] },
        { "apiGroups": ["apps"], "resources": ["deployments"], "verbs": ["patch"] },
    ]);
    let kubeconfig = stage.kubeconfig_with(&rules).await;
    stage.operator = Operator::start_as(kubeconfig.path(), &stage.namespace, "1.0.0", &[]).await;
    stage.apply(&deployment("web")).await;
    let pod = first_pod(&stage).await;
    stage.apply(&migrating("Deployment")).await;
    stage.await_pod().await;
    stage.settle("shop").await;
    assert_eq!(serve(&stage).await, pod);
    await_warning(&stage, "StartupBypassed", &pod).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_suspension_that_ends_with_a_replaced_resource_is_reported() {
    let stage = Stage::set("replaced").await;
    let mut suspended = migrating("Deployment");
    suspended["metadata"]["annotations"] = json!({ "cabloy.io/suspend": "app/shop.pay" });
    stage.apply(&suspended).await;
    stage.apply(&deployment("web")).await;
    stage.await_pod().await;
    stage
        .write(&["replace", "--force"], &migrating("Deployment"))
        .await;
    await_warning(&stage, "SuspensionLost", "app/shop.pay").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_resource_that_is_created_again_gets_a_new_token() {
    let mut stage = Stage::set("new-token").await;
    let token = async |stage: &Stage| {
        until("the same token in status and file", SOON, async || {
            let token = stage.get("cabloycluster", "shop").await["status"]["agentToken"].take();
            let map = stage.get("configmap", "shop-agent").await;
            let file: Value = serde_json::from_str(&text(&map["data"]["agent.json"])).ok()?;
            (token.is_string() && file["agentToken"] == token).then_some(token)
        })
        .await
    };
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    let first = token(&stage).await;

    // The successor finds the file, which belongs to the workload too.
    stage.await_pod().await;
    stage.operator.process.kill();
    let replace = ["replace", "--force", "--cascade=orphan", "--timeout=90s"];
    stage.write(&replace, &shop(&json!({}))).await;
    stage.operator = Operator::start(stage.cluster, &stage.namespace, "1.0.0").await;
    let second = token(&stage).await;
    assert_ne!(second, first);

    stage.settle("shop").await;
    assert_eq!(token(&stage).await, second);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_name_of_the_app_is_corrected_as_the_refusal_of_its_edit_says() {
    let stage = Stage::set("wrong-name").await;
    let named = |name: &str| shop(&json!({ "app": { "name": name, "framework": "cabloy4" } }));
    let name_for_pods = async || {
        let web = stage.await_agent("deployment", "web").await;
        let files = stage.get("configmap", &boot(&web)).await;
        let file: Value = serde_json::from_str(&text(&files["data"]["boot.json"])).unwrap();
        text(&file["app"])
    };
    stage.apply(&deployment("web")).await;
    stage.apply(&named("typo")).await;
    assert_eq!(name_for_pods().await, "typo");

    let apply = ["--namespace", &*stage.namespace, "apply", "--filename=-"];
    let corrected = named("mall");
    let edit = stage
        .cluster
        .kubectl_with(&apply, &corrected.to_string())
        .await;
    let advice = "delete the CabloyCluster, and apply it again with the right name";
    assert!(edit.stderr.contains(advice), "{edit:?}");

    // A person does not wait for the operator between the two commands.
    stage.kubectl(&["delete", "cabloycluster", "shop"]).await;
    stage.apply(&corrected).await;
    stage
        .await_condition("shop", "WorkloadsApplied", "True", "Applied")
        .await;
    stage.settle("shop").await;
    assert_eq!(name_for_pods().await, "mall");
}
