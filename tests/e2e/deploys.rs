//! Deploys new versions while the resource is paused or invalid, the operator is missing, or a migration fails.

use std::collections::BTreeSet;

use cabloy_model::reports::agent_status::StartupState;
use cabloy_testkit::wait::until;
use cabloy_tests::{
    require_node,
    testbed::{OPERATOR, POD, SERVERS, Testbed, shop_manifest},
};
use serde_json::{Value, json};

use crate::ticks::{assert_each_second_once, more_ticks, ticking};

pub(crate) fn migration(path: &str) -> Value {
    json!([{"name": "migrate", "retry": {"limit": 1}, "target": {"http": {"path": path}}}])
}

/// Returns the start and end events of all migrations, each with the version of the app.
pub(crate) async fn migrations(stage: &Testbed) -> Vec<(String, String)> {
    stage
        .calls()
        .await
        .into_iter()
        .filter(|call| call.path == "/migrate")
        .map(|call| (call.version, call.event))
        .collect()
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_new_version_is_deployed_while_the_resource_is_paused_or_invalid() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "paused", &SERVERS).await;
    stage.app(1, "1").await;
    let schedules = json!({"schedules": ticking()});
    stage.apply(&shop_manifest(&schedules)).await;
    stage.condition("Ready", "True", "", POD).await;
    more_ticks(&stage, "/tick", 2).await;
    let pause = async |annotation: &str| {
        stage
            .kubectl(&["annotate", "cabloycluster", "shop", annotation])
            .await;
    };
    pause("cabloy.io/paused=true").await;
    stage.condition("Ready", "True", "Paused", OPERATOR).await;
    stage.app(1, "2").await;
    stage.rolled_out("deployment/shop-web").await;
    more_ticks(&stage, "/tick", 2).await;

    pause("cabloy.io/paused-").await;
    let misspelt = json!({"redis": {"roles": {"redlok": {"db": 1}}}});
    stage.edit(&misspelt).await;
    stage.condition("Accepted", "False", "", OPERATOR).await;
    stage.app(1, "3").await;
    stage.rolled_out("deployment/shop-web").await;
    more_ticks(&stage, "/tick", 2).await;
    let calls = assert_each_second_once(&stage, "/tick").await;
    let tokens: Vec<_> = calls
        .iter()
        .filter(|call| call.event == "start")
        .map(|call| call.token)
        .collect();
    assert!(tokens.is_sorted(), "tokens never fall: {tokens:?}");
    let versions: BTreeSet<_> = calls.iter().map(|call| call.version.as_str()).collect();
    assert_eq!(versions, ["1", "2", "3"].into(), "each version has led");
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_deploy_a_rollback_and_a_scale_up_need_no_operator() {
    let cluster = require_node!();
    let mut stage = Testbed::new(cluster, "alone", &SERVERS).await;
    stage.app(2, "1").await;
    let spec = json!({"schedules": ticking(), "startups": migration("/migrate")});
    stage.apply(&shop_manifest(&spec)).await;
    stage.condition("Ready", "True", "", POD).await;
    let done = |versions: &[&str]| -> Vec<_> {
        let events = |version: &&str| {
            ["start", "end"].map(|event| ((*version).to_owned(), event.to_owned()))
        };
        versions.iter().flat_map(events).collect()
    };
    stage
        .without_operator(async |stage| {
            stage.app(2, "2").await;
            stage.rolled_out("deployment/shop-web").await;
            assert_eq!(
                migrations(stage).await,
                done(&["1", "2"]),
                "pods are ready after their migration"
            );
            let undo = ["rollout", "undo", "deployment/shop-web"];
            stage.kubectl(&undo).await;
            stage.rolled_out("deployment/shop-web").await;
            let scale = ["scale", "deployment/shop-web", "--replicas=3"];
            stage.kubectl(&scale).await;
            stage.rolled_out("deployment/shop-web").await;
            more_ticks(stage, "/tick", 3).await;
        })
        .await;
    stage.condition("Ready", "True", "", POD).await;
    assert_eq!(migrations(&stage).await, done(&["1", "2"]));
    assert_each_second_once(&stage, "/tick").await;
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_schedules_run_on_old_pods_while_a_migration_hangs_fails_or_is_slow() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "migrate", &SERVERS).await;
    stage.app(2, "1").await;
    let startups = migration("/migrate?ms2=3600000&status3=500&ms4=5000");
    let spec = json!({"schedules": ticking(), "startups": startups});
    stage.apply(&shop_manifest(&spec)).await;
    stage.condition("Ready", "True", "", POD).await;

    for (version, state) in [("2", StartupState::Running), ("3", StartupState::Failed)] {
        stage.app(2, version).await;
        until(&format!("migration {state:?}"), POD, async || {
            let startups = stage.shop().await.status.unwrap_or_default().startups;
            let seen = startups.iter().any(|task| task.state == state);
            seen.then_some(()).ok_or_else(|| format!("{startups:?}"))
        })
        .await;
        more_ticks(&stage, "/tick", 8).await;
        stage
            .condition("SchedulesHealthy", "True", "", OPERATOR)
            .await;
    }
    stage.app(2, "4").await;
    stage.rolled_out("deployment/shop-web").await;
    stage.condition("Ready", "True", "", POD).await;
    more_ticks(&stage, "/tick", 3).await;

    let calls = assert_each_second_once(&stage, "/tick").await;
    let early = |version: &str| {
        calls
            .iter()
            .filter(|call| call.path == "/tick")
            .any(|call| call.version == version)
    };
    assert!(
        !early("2") && !early("3"),
        "no pod ran before its migration"
    );
}
