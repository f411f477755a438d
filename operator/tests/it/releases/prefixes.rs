//! A Vona app with sentinels must find its keys after an upgrade. Only its boot `ConfigMap` shows their prefixes.

use std::fs;
use std::path::Path;
use std::process::Command;

use cabloy_testkit::wait::until;
use cabloy_testkit::{release, require};
use cabloy_tests::releases::Sample;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::restored_stage;
use crate::harness::{SOON, Stage, boot, deployment, make_ready, shop, text};

/// Waits for pods with another boot `ConfigMap` than `before`, and returns its name.
async fn roll_out(stage: &Stage, before: &str) -> String {
    let name = until("another boot ConfigMap", SOON, async || {
        let name = boot(&stage.await_agent("deployment", "web").await);
        (name != before).then_some(name)
    })
    .await;
    make_ready(stage.cluster, &stage.namespace).await;
    name
}

/// Runs the preload of a boot `ConfigMap`, and returns the prefix that it sets for each client of Vona.
async fn given_prefixes(stage: &Stage, boot: &str) -> Value {
    let folder = TempDir::with_prefix("cabloy-boot-").unwrap();
    let config_map = stage.get("configmap", boot).await;
    for (name, content) in config_map["data"].as_object().unwrap() {
        fs::write(folder.path().join(name), text(content)).unwrap();
    }
    let output = Command::new("node")
        .arg("--require")
        .arg(folder.path().join("preload.cjs"))
        .args(["--print", "process.env.CABLOY_APP_CONFIG"])
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let config: Value = serde_json::from_slice(&output.stdout).unwrap();
    let clients = config["redis"]["clients"].as_object().unwrap();
    assert!(clients["default"]["sentinels"].is_array());
    clients
        .iter()
        .map(|(name, client)| (name.clone(), client["keyPrefix"].clone()))
        .collect()
}

/// The preload of 0.4.0 stored these keys under other prefixes than a new app gets.
#[tokio::test]
async fn a_vona_app_keeps_the_fixed_prefixes_of_its_stored_keys() {
    let sample = Sample::of("0.4.0");
    let stage = restored_stage(&sample, "sentinels.json").await;
    let stored = sample.json("sentinels.json", &stage.namespace).unwrap();
    let first = boot(&stored["workload"]);
    stage.settle("shop").await;
    stage
        .kubectl(&["rollout", "restart", "deployment/web"])
        .await;
    let updated = roll_out(&stage, &first).await;
    assert_eq!(given_prefixes(&stage, &updated).await, stored["prefixes"]);

    until("the stored boot ConfigMap to go", SOON, async || {
        stage.reconcile("shop").await;
        stage.get("configmap", &first).await.is_null()
    })
    .await;
    stage
        .kubectl(&["delete", "deployment/web", "--cascade=foreground"])
        .await;
    stage.reconcile("shop").await;
    stage.apply(&deployment("web")).await;
    let recreated = roll_out(&stage, "").await;
    assert_eq!(given_prefixes(&stage, &recreated).await, stored["prefixes"]);
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_vona_app_of_the_last_release_keeps_its_key_prefixes_also_across_a_rollback() {
    let release = require!(release::Release::last());
    let released = release.programs().join("cabloy-operator");
    let current = Path::new(env!("CARGO_BIN_EXE_cabloy-operator"));
    let stage = Stage::set("prefixes").await;
    let stage = stage.with_operator(&released, &release.version).await;
    let mut web = deployment("web");
    web["spec"]["revisionHistoryLimit"] = json!(0);
    stage.apply(&web).await;
    let sentinel = json!({"masterName": "main", "nodes": [{"host": "sentinel"}]});
    let spec = json!({
        "app": {"name": "shop", "framework": "vona", "configMerge": true},
        "redis": {"connections": {"default": {"sentinel": sentinel}}},
    });
    stage.apply(&shop(&spec)).await;
    let first = roll_out(&stage, "").await;
    let prefixes = given_prefixes(&stage, &first).await;

    let stage = stage.with_operator(current, "1.0.0").await;
    stage
        .kubectl(&["rollout", "restart", "deployment/web"])
        .await;
    let updated = roll_out(&stage, &first).await;
    assert_eq!(given_prefixes(&stage, &updated).await, prefixes);
    until("the release's boot ConfigMap to go", SOON, async || {
        stage.reconcile("shop").await;
        stage.get("configmap", &first).await.is_null()
    })
    .await;

    // The release rewrites the agents' files, without the fields that it does not know.
    let stage = stage.with_operator(&released, &release.version).await;
    stage.settle("shop").await;
    assert_eq!(boot(&stage.get("deployment", "web").await), updated);

    let stage = stage.with_operator(current, "1.0.1").await;
    stage
        .kubectl(&["delete", "deployment/web", "--cascade=foreground"])
        .await;
    stage.reconcile("shop").await;
    stage.apply(&web).await;
    let recreated = roll_out(&stage, &updated).await;
    assert_eq!(given_prefixes(&stage, &recreated).await, prefixes);
}
