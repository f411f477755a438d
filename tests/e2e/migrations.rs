//! Migrations under reused image tags, and beside a worker without routes, with a real kubelet.

use cabloy_testkit::wait::until;
use cabloy_tests::require_node;
use cabloy_tests::testbed::{OPERATOR, POD, SERVERS, Testbed, app_manifest, shop_manifest};
use serde_json::json;

use crate::cli::User;

/// Waits until the app has finished this number of migrations, and the resource is ready.
async fn assert_migrations(stage: &Testbed, count: usize) {
    let ended = async || {
        stage
            .calls()
            .await
            .into_iter()
            .filter(|call| call.path == "/migrate" && call.event == "end")
            .count()
    };
    until("the migration", POD, async || ended().await >= count).await;
    stage.rolled_out("deployment/shop-web").await;
    stage.condition("Ready", "True", "", POD).await;
    assert_eq!(ended().await, count);
}

fn migration() -> serde_json::Value {
    json!([{"name": "migrate", "target": {"http": {"path": "/migrate"}}}])
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_rollout_migrates_a_new_build_of_a_tag_and_a_replaced_pod_warns() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "tags", &SERVERS).await;
    let tag = async |image: &str, name: &str| {
        let [image, name] = [image, name].map(|tag| format!("docker.io/library/{tag}"));
        cluster.tag_image(&image, &name).await;
    };
    let deploy = async |version: &str| {
        let manifest = app_manifest("shop-web", 1, version);
        // Kubelet would pull `latest` from a registry.
        let local = "imagePullPolicy: IfNotPresent\n          command:";
        stage.apply(&manifest.replace("command:", local)).await;
    };
    let rollout = async |verb| {
        stage
            .kubectl(&["rollout", verb, "deployment/shop-web"])
            .await
    };
    tag("shop:1", "shop:latest").await;
    deploy("latest").await;
    stage
        .apply(&shop_manifest(&json!({"startups": migration()})))
        .await;
    assert_migrations(&stage, 1).await;
    rollout("restart").await;
    assert_migrations(&stage, 1).await;

    tag("shop:1", "shop:staging").await;
    deploy("staging").await;
    assert_migrations(&stage, 2).await;
    // The app's image is only Node.js, so any other image with it is a new build.
    let (tar, name) = tokio::task::spawn_blocking(cabloy_tests::images::cabloy_v4::app)
        .await
        .map(|tar| (tar.unwrap(), format!("{}:1", cabloy_testkit::cabloy::APP)))
        .unwrap();
    cluster.import_image(&tar).await;
    tag(&name, "shop:staging").await;
    rollout("restart").await;
    assert_migrations(&stage, 3).await;

    tag("shop:1", "shop:staging").await;
    stage
        .kubectl(&["delete", "pods", "--selector=app=shop-web"])
        .await;
    let warning = stage
        .condition("StartupsDone", "False", "ImageChanged", POD)
        .await;
    assert!(warning.contains("kubectl rollout restart"), "{warning}");

    rollout("restart").await;
    assert_migrations(&stage, 3).await;
    stage.condition("StartupsDone", "True", "", OPERATOR).await;
}

#[tokio::test]
#[ignore = "e2e"]
async fn nightly_a_worker_without_routes_blocks_neither_migration_nor_schedule() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "worker", &SERVERS).await;
    let serve = "require(\"http\").createServer((request, response) => \
                 response.writeHead(request.url == \"/healthz\" ? 200 : 404).end()).listen(7002)";
    let worker = app_manifest("shop-worker", 1, "1")
        .replace("[node, /code/server.js]", &format!("[node, -e, '{serve}']"));
    stage.apply(&worker).await;
    stage.app(1, "1").await;
    let spec = json!({
        "workloads": [{"name": "shop-web"}, {"name": "shop-worker"}],
        "startups": migration(),
        "schedules": [{"name": "tick", "every": "1s", "target": {"http": {"path": "/tick"}}}],
    });
    stage.apply(&shop_manifest(&spec)).await;
    assert_migrations(&stage, 1).await;

    // The worker gets the next release first.
    let image = |workload| ["set", "image", workload, "app=shop:2"];
    stage.kubectl(&image("deployment/shop-worker")).await;
    let user = User {
        kubeconfig: cluster.kubeconfig(),
        namespace: stage.namespace(),
    };
    user.await_answer(
        &["status"],
        0,
        &["until workload shop-web has run the task"],
    )
    .await;
    stage.kubectl(&image("deployment/shop-web")).await;
    assert_migrations(&stage, 2).await;
    stage.rolled_out("deployment/shop-worker").await;
    stage
        .kubectl(&["rollout", "restart", "deployment/shop-web"])
        .await;
    stage.rolled_out("deployment/shop-web").await;

    // Either pod can win an election. So the worker becomes the only candidate, while no tick needs web.
    let scale_web = |replicas| ["scale", "deployment/shop-web", "--replicas", replicas];
    user.expect(&["suspend", "tick"], 0, "").await;
    stage.kubectl(&scale_web("0")).await;
    user.await_answer(&["status"], 0, &["leader shop-worker"])
        .await;
    stage.kubectl(&scale_web("1")).await;
    stage.rolled_out("deployment/shop-web").await;
    user.expect(&["resume", "tick"], 0, "").await;

    let before = stage.calls().await.len();
    until("ticks in web", POD, async || {
        stage.calls().await.len() > before + 10
    })
    .await;
    let failed = user.expect(&["history", "tick", "--failed"], 0, "").await;
    assert!(!failed.contains("NotInThisVersion"), "{failed}");
}
