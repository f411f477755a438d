//! Migrations that meet a late database, their timeout, or an entrypoint. Each story follows the advice of the status.

use cabloy_testkit::wait::until;
use cabloy_tests::require_node;
use cabloy_tests::testbed::{POD, Testbed};
use serde_json::{Value, json};

use super::{admin, deployment, log, prepare, until_ready};

fn with_timeout(timeout: &str) -> Value {
    let command = json!(["knex", "migrate:latest"]);
    json!({"startups": [{"name": "migrate", "timeout": timeout, "target": {"command": command}}]})
}

async fn deploy(stage: &Testbed, release: &str, script: &str) {
    let script = format!("{script}\nexec node server.js");
    let web = deployment("shop-web", 1, release, &["sh", "-c", &script]);
    stage.apply(&web.to_string()).await;
}

/// Starts a receiver that prints its messages, and returns the field `notifications` for it.
async fn start_receiver(stage: &Testbed) -> Value {
    let script = "http.createServer((request, answer) => \
        request.on('data', part => console.log(String(part))).on('end', () => answer.end())).listen(80)";
    let container = json!({"name": "chat", "image": "shop:1", "command": ["node", "-e", script]});
    let metadata = json!({"name": "chat", "labels": {"app": "chat"}});
    let list = json!({"apiVersion": "v1", "kind": "List", "items": [
        {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"ops.url": "http://chat/"}},
        {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": {"selector": {"app": "chat"}, "ports": [{"port": 80}]}},
        {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"containers": [container], "terminationGracePeriodSeconds": 0}},
    ]});
    stage.apply(&list.to_string()).await;
    json!({"secretRef": {"name": "chat"}, "receivers": [{"name": "ops", "type": "Webhook"}]})
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_migration_outlasts_a_late_database_and_is_not_repeated_after_its_timeout() {
    let stage = &Testbed::new(require_node!(), "bad-days", &["redis-main"]).await;
    let mut spec = with_timeout("10m");
    spec["notifications"] = start_receiver(stage).await;
    spec["schedules"] = json!([]);
    prepare(stage, &spec).await;

    the_first_install_waits_for_its_database(stage).await;
    a_timeout_waits_for_a_person(stage).await;
    an_entrypoint_that_drops_the_hold_is_named(stage).await;
}

async fn the_first_install_waits_for_its_database(stage: &Testbed) {
    stage
        .kubectl(&["scale", "deployment/db", "--replicas=0"])
        .await;
    deploy(stage, "1", "").await;
    let message = stage
        .condition("StartupsDone", "False", "StartupFailed", POD)
        .await;
    assert!(message.contains("tries again"), "{message}");
    until("the message", POD, async || {
        let messages = stage.kubectl(&["logs", "chat"]).await;
        messages
            .contains("startup/migrate")
            .then_some(())
            .ok_or(messages)
    })
    .await;

    stage
        .kubectl(&["scale", "deployment/db", "--replicas=1"])
        .await;
    until_ready(stage).await;
}

async fn a_timeout_waits_for_a_person(stage: &Testbed) {
    stage.edit(&with_timeout("15s")).await;
    deploy(stage, "2", "").await;
    let message = stage
        .condition("StartupsDone", "False", "StartupFailed", POD)
        .await;
    assert!(message.contains("database may still work"), "{message}");
    assert_eq!(log(stage).await.matches("migrating to 2").count(), 1);

    stage.edit(&with_timeout("2m")).await;
    stage
        .kubectl(&["rollout", "restart", "deployment/shop-web"])
        .await;
    until("a new pod that waits too", POD, async || {
        let agents = stage.agents().await;
        let waits = agents
            .iter()
            .filter(|agent| !agent.ready)
            .flat_map(|agent| &agent.startups)
            .all(|task| task.is_blocked);
        let is_replaced = !log(stage).await.contains("migrating to 2");
        agents.len() == 2 && waits && is_replaced
    })
    .await;

    admin(stage)
        .expect(&["run", "startup/migrate"], 0, "")
        .await;
    until_ready(stage).await;
    assert_eq!(log(stage).await.matches("migrating to 2").count(), 1);
}

async fn an_entrypoint_that_drops_the_hold_is_named(stage: &Testbed) {
    deploy(stage, "2", "export NODE_OPTIONS=--max-old-space-size=512").await;
    stage
        .condition("AgentsHealthy", "False", "NoRunner", POD)
        .await;
    let (_, status) = admin(stage).cabloy(&["status"]).await;
    let first_problem = status.lines().nth(2).unwrap_or_default();
    assert!(
        first_problem.contains("without waiting for startup/migrate"),
        "{status}"
    );

    let advice = r#"NODE_OPTIONS="$NODE_OPTIONS --max-old-space-size=512""#;
    assert!(first_problem.contains(advice), "{status}");
    deploy(stage, "2", advice).await;
    until_ready(stage).await;
    stage.condition("AgentsHealthy", "True", "", POD).await;
}
