//! Migrations and schedules that are commands.

use cabloy_testkit::wait::until;
use cabloy_tests::testbed::{OPERATOR, POD, Testbed};
use cabloy_tests::{load, require_node};
use serde_json::json;

use super::{admin, deployment, log, prepare, until_ready};

/// Web starts through npm, and the worker through a shell script.
async fn deploy(stage: &Testbed, release: &str) {
    stage
        .apply(&deployment("shop-web", 2, release, &["npm", "start"]).to_string())
        .await;
    stage
        .apply(&deployment("shop-worker", 1, release, &["sh", "start.sh"]).to_string())
        .await;
}

async fn assert_nothing_has_failed(stage: &Testbed) {
    let seen = load::seen(stage).await;
    assert!(seen.requests > 50 && seen.failures.is_empty(), "{seen:?}");
    assert_eq!(
        stage
            .ask::<u64>("redis-main", &["ZCARD", "bull:mails:failed"])
            .await,
        0
    );
    let restarts = "--output=jsonpath={.items[*].status.containerStatuses[0].restartCount}";
    let restarts = stage
        .kubectl(&["get", "pods", "--selector=cabloy.io/cluster=shop", restarts])
        .await;
    assert!(restarts.split(' ').all(|count| count == "0"), "{restarts}");
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_release_that_needs_its_table_to_boot_deploys_under_load() {
    let stage = &Testbed::new(require_node!(), "commands", &["redis-main"]).await;
    let workloads = json!([{"name": "shop-web"}, {"name": "shop-worker", "elect": false}]);
    prepare(stage, &json!({"workloads": workloads})).await;
    deploy(stage, "1").await;
    until_ready(stage).await;
    stage.rolled_out("deployment/shop-worker").await;
    load::start_on(stage, "/order").await;

    deploy(stage, "2").await;
    until_ready(stage).await;
    stage.rolled_out("deployment/shop-worker").await;
    assert_eq!(log(stage).await.matches("migrating to 2").count(), 1);
    assert_nothing_has_failed(stage).await;
    let mei = admin(stage);
    mei.expect(&["logs", "startup/migrate"], 0, "migrating to 2")
        .await;

    schedules_run_in_the_container(stage).await;

    deploy(stage, "3").await;
    let failure = ["startup/migrate", "FAILED", "exit code 1", "nowhere"];
    until("the failure", POD, async || {
        let (_, status) = mei.cabloy(&["status"]).await;
        assert!(!status.contains("AppUnhealthy"), "{status}");
        failure
            .iter()
            .all(|part| status.contains(part))
            .then_some(())
            .ok_or(status)
    })
    .await;
    assert!(
        log(stage)
            .await
            .contains("cabloy: the app waits for startup/migrate")
    );
    assert_nothing_has_failed(stage).await;
}

async fn schedules_run_in_the_container(stage: &Testbed) {
    let mei = admin(stage);
    mei.expect(&["run", "report"], 0, "").await;
    let output = mei
        .expect(&["logs", "report"], 0, "report of release 2 at 20")
        .await;
    assert!(
        output.contains("/shop/report@") && !output.contains("undefined"),
        "{output}"
    );
    mei.expect(&["run", "fails"], 1, "| Error: the printer has no ink")
        .await;
    mei.expect(
        &["run", "typo"],
        1,
        "npmm ENOENT: the image has no such program",
    )
    .await;

    mei.expect(&["run", "endless", "--no-wait"], 0, "").await;
    let until_logged =
        async |text: &str| until(text, OPERATOR, async || log(stage).await.contains(text)).await;
    until_logged("/shop/endless@").await;
    mei.expect(&["cancel", "endless"], 0, "").await;
    until_logged("the report has stopped").await;
}
