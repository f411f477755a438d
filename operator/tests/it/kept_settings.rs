//! Tests of the settings that stay in a workload without its resource.

use cabloy_testkit::wait::until;
use serde_json::{Value, json};

use crate::harness::{
    SOON, Stage, agent, boot, deployment, env, manifest, owners, resource, shop, text,
};

/// Waits until the workload has lost its agent, and returns it with the role `cache` of its pods.
async fn await_kept(stage: &Stage) -> (Value, Value) {
    let web = until("the agent to go", SOON, async || {
        let web = stage.get("deployment", "web").await;
        agent(&web).is_none().then_some(web)
    })
    .await;
    let files = stage.get("configmap", &boot(&web)).await;
    assert_eq!(owners(&files), ["Deployment"]);
    let cache = serde_json::from_str(files["data"]["cache.json"].as_str().unwrap()).unwrap();
    (web, cache)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deleted_resource_leaves_the_way_to_the_data_until_the_advised_command() {
    let stage = Stage::set("kept").await;
    stage.apply(&deployment("web")).await;
    let before = manifest(&stage.get("deployment", "web").await);
    stage
        .apply(&shop(&json!({ "redis": { "host": "redis-new", "db": 3 } })))
        .await;
    stage.await_agent("deployment", "web").await;
    stage.delete("shop").await;

    let (web, cache) = await_kept(&stage).await;
    assert_eq!(
        (&cache["host"], &cache["db"]),
        (&json!("redis-new"), &json!(3))
    );
    assert_eq!(
        env(&web, "NODE_OPTIONS"),
        "--require /etc/cabloy/boot/preload.cjs"
    );
    stage.await_event("SettingsKept", "redis-new:6379/3").await;

    stage.remove_kept_settings("deployment", "web").await;
    assert_eq!(manifest(&stage.get("deployment", "web").await), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_workload_that_is_no_longer_listed_keeps_its_settings_and_can_return() {
    let stage = Stage::set("unlisted").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&deployment("worker")).await;
    let listing = |names: Value| resource("shop", &names, &json!({}));
    stage.apply(&listing(json!([{ "name": "web" }]))).await;
    stage.await_agent("deployment", "web").await;

    stage.apply(&listing(json!([{ "name": "worker" }]))).await;
    assert_eq!(await_kept(&stage).await.1["host"], "redis-main");
    stage.await_event("SettingsKept", "Deployment web").await;

    stage
        .apply(&listing(json!([{ "name": "web" }, { "name": "worker" }])))
        .await;
    let web = stage.await_agent("deployment", "web").await;
    assert_eq!(
        web["metadata"]["annotations"].get("cabloy.io/kept-settings"),
        None
    );
    let files = stage.get("configmap", &boot(&web)).await;
    let settings: Value = serde_json::from_str(&text(&files["data"]["boot.json"])).unwrap();
    assert_eq!(
        settings["adoption"]["clients"]["cache"]["connection"]["host"],
        "redis-main"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn each_role_of_vona_has_a_config_map_and_a_foreign_one_blocks_nothing() {
    let stage = Stage::set("vona-roles").await;
    stage
        .kubectl(&[
            "create",
            "configmap",
            "shop-redis-worker",
            "--from-literal=own=yes",
        ])
        .await;
    stage.apply(&deployment("web")).await;
    stage
        .apply(&shop(
            &json!({ "app": { "name": "shop", "framework": "vona" } }),
        ))
        .await;
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;

    let queue = stage.get("configmap", "shop-redis-queue").await;
    assert_eq!(queue["data"]["host"], "redis-main");
    assert_eq!(
        stage.get("configmap", "shop-redis-worker").await["data"],
        json!({ "own": "yes" })
    );
    let status = stage.get("cabloycluster", "shop").await["status"].take();
    let roles: Vec<_> = status["roles"]
        .as_array()
        .unwrap()
        .iter()
        .map(|role| &role["name"])
        .collect();
    assert_eq!(
        roles,
        [
            "broadcast",
            "cache",
            "default",
            "io",
            "limiter",
            "model",
            "queue",
            "redlock",
            "summer"
        ]
    );
    assert!(
        status["problems"]
            .to_string()
            .contains("ConfigMap shop-redis-worker"),
        "{status:#}"
    );
}
