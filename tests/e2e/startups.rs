//! Tests of startup tasks on a real Kubernetes node.

use cabloy_model::reports::agent_status::StartupState;
use cabloy_testkit::wait::until;
use cabloy_tests::require_node;
use cabloy_tests::testbed::{OPERATOR, POD, SERVERS, Testbed, shop_manifest};
use serde_json::json;

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_startup_task_runs_once_a_revision_and_only_on_its_own_code() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "startup", &SERVERS).await;
    stage.app(3, "1").await;
    let startups = json!([{"name": "migrate", "target": {"http": {"path": "/migrate"}}}]);
    stage
        .apply(&shop_manifest(&json!({"startups": startups})))
        .await;
    stage.condition("Ready", "True", "", POD).await;
    stage.app(3, "2").await;
    stage.rolled_out("deployment/shop-web").await;
    // The task does not run again for a restart with the same code, nor for a rollback to the first version.
    stage
        .kubectl(&["rollout", "restart", "deployment/shop-web"])
        .await;
    stage.rolled_out("deployment/shop-web").await;
    stage.app(3, "1").await;
    stage.rolled_out("deployment/shop-web").await;

    let calls = stage.calls().await;
    let done: Vec<_> = calls
        .iter()
        .filter(|c| c.path == "/migrate")
        .map(|c| (c.event.as_str(), c.version.as_str()))
        .collect();
    assert_eq!(
        done,
        [("start", "1"), ("end", "1"), ("start", "2"), ("end", "2")],
        "once for each, each on its own code"
    );
    let states = stage.shop().await.status.unwrap().startups;
    assert!(
        states
            .iter()
            .any(|s| s.name == "migrate" && s.state == StartupState::Done),
        "{states:?}"
    );

    // It runs once more if somebody requests it.
    let migrations = async |count: usize| {
        until(&format!("{count} migrations"), OPERATOR, async || {
            let calls = stage.calls().await;
            let ends = calls
                .iter()
                .filter(|call| call.path == "/migrate" && call.event == "end")
                .count();
            (ends == count)
                .then_some(())
                .ok_or_else(|| format!("{calls:?}"))
        })
        .await;
    };
    stage
        .kubectl(&[
            "annotate",
            "cabloycluster",
            "shop",
            "cabloy.io/rerun=migrate/once-more",
        ])
        .await;
    migrations(3).await;
    stage
        .kubectl(&["annotate", "cabloycluster", "shop", "cabloy.io/rerun-"])
        .await;
    stage
        .kubectl(&["rollout", "restart", "deployment/shop-web"])
        .await;
    stage.rolled_out("deployment/shop-web").await;
    migrations(3).await;
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_startup_task_that_dies_halfway_is_handed_over_and_pods_wait_for_it() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "halfway", &SERVERS).await;
    stage.app(3, "1").await;
    // The first attempt crashes the app.
    let startups = json!([{"name": "migrate", "timeout": "3s", "retry": {"limit": 3, "initialDelay": "1s"},
        "target": {"http": {"path": "/migrate?die=1"}}}]);
    stage
        .apply(&shop_manifest(&json!({"startups": startups})))
        .await;
    stage.condition("Ready", "True", "", POD).await;
    let calls = stage.calls().await;
    let starts: Vec<_> = calls
        .iter()
        .filter(|c| c.event == "start")
        .map(|c| c.attempt.unwrap())
        .collect();
    // If the app is still down, an attempt starts no call, but it counts.
    assert!(matches!(starts[..], [1, second] if second > 1), "{calls:?}");
    assert_eq!(calls.iter().filter(|c| c.event == "end").count(), 1);
    assert_eq!(calls[0].key, calls[1].key, "one run, one key");
}
