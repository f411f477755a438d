//! The first incident, on a real node: be told, look back, act.

use std::time::Duration;

use cabloy_testkit::wait::until;
use cabloy_tests::{
    require_node,
    testbed::{OPERATOR, POD, SERVERS, Testbed, app_manifest, shop_manifest},
};
use jiff::{Timestamp, ToSpan as _, tz::TimeZone};
use serde_json::{Value, json};

use crate::cli::User;

const CODE: &str = include_str!("../apps/fixtures/on-call.js");

const TOKEN: &str = "s3cret-of-the-shop";

/// Returns the messages that the receiver has got, each with the time `at` of its arrival.
async fn messages(stage: &Testbed) -> Vec<Value> {
    let log = stage.kubectl(&["logs", "deployment/robot"]).await;
    log.lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

/// Waits for a message with this text.
async fn message(stage: &Testbed, text: &str) -> Value {
    until(text, POD, async || {
        let messages = messages(stage).await;
        let found = messages
            .iter()
            .find(|message| message["text"].as_str().unwrap().contains(text));
        found.cloned().ok_or(format!("{messages:#?}"))
    })
    .await
}

/// Starts the receiver, and an app whose routes need a token.
async fn start(stage: &Testbed) {
    let with_code = |name, replicas| {
        let manifest = app_manifest(name, replicas, "1");
        let deployment = manifest.split_once("---").unwrap().1;
        deployment.replace("shop-code", "on-call")
    };
    let code = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "on-call"}, "data": {"server.js": CODE}});
    stage.apply(&code.to_string()).await;
    stage.apply(&with_code("robot", 1)).await;
    stage.apply(&with_code("shop-web", 2)).await;
    stage.kubectl(&["expose", "deployment/robot"]).await;
    for (name, key) in [
        ("shop-notify", "ops.url=http://robot:7002/robot".to_owned()),
        ("shop-jobs", format!("authorization=Bearer {TOKEN}")),
    ] {
        stage
            .kubectl(&["create", "secret", "generic", name, "--from-literal", &key])
            .await;
    }
    stage.rolled_out("deployment/robot").await;
    let token = json!({"secretKeyRef": {"name": "shop-jobs", "key": "authorization"}});
    let spec = json!({
        "app": {"framework": "generic", "headers": [{"name": "Authorization", "valueFrom": token}]},
        "schedules": schedules("0 3 1 1 *"),
        "notifications": {"secretRef": {"name": "shop-notify"}, "receivers": [{"name": "ops", "type": "Webhook"}]},
    });
    stage.apply(&shop_manifest(&spec)).await;
    stage.condition("Ready", "True", "", POD).await;
    message(stage, "CONNECTED ops").await;
}

fn schedules(night: &str) -> Value {
    json!([
        {"name": "report", "description": "Sales of yesterday", "cron": night, "target": {"http": {"path": "/report"}}},
        {"name": "export", "cron": "0 3 1 1 *", "timeout": "1h", "target": {"http": {"path": "/export"}}},
        {"name": "archive", "cron": "0 3 1 1 *", "timeout": "1h", "shards": 2, "target": {"http": {"path": "/export"}}},
    ])
}

/// Cancels an export that hangs.
async fn cancel_export(stage: &Testbed, mei: &User<'_>) {
    mei.expect(&["run", "export", "--no-wait"], 0, "asked for")
        .await;
    let (leader, _) = stage.leader(OPERATOR).await;
    mei.await_answer(
        &["status", "export"],
        0,
        &["OPEN RUN", "DEADLINE", "cabloy cancel"],
    )
    .await;
    mei.expect(&["cancel", "export"], 0, "cancelled by ").await;
    let log = async || stage.kubectl(&["logs", &leader, "--container=app"]).await;
    until("the app to notice", OPERATOR, async || {
        log().await.contains("the export has stopped")
    })
    .await;
    mei.expect(&["cancel", "export"], 0, "No run of export is open")
        .await;
}

/// Cancels all shards of an archive that hangs, and finds each of them in its history.
async fn cancel_shards(mei: &User<'_>) {
    let shards = ["archive.0of2", "archive.1of2"];
    mei.expect(&["run", "archive", "--no-wait"], 0, "asked for")
        .await;
    for shard in shards {
        mei.await_answer(&["status", shard], 0, &["OPEN RUN"]).await;
    }
    let said = mei.expect(&["cancel", "archive"], 0, "cancelled by ").await;
    assert!(shards.iter().all(|shard| said.contains(shard)), "{said}");
    let parts = ["SHARD", shards[0], shards[1], "cancelled by "];
    mei.await_answer(&["history", "archive"], 0, &parts).await;
}

/// Lets the report be due in half a minute, and returns that tick when all agents know it.
async fn evening(stage: &Testbed) -> Timestamp {
    let tick = Timestamp::from_second(Timestamp::now().as_second()).unwrap() + 30.seconds();
    let cron = tick
        .to_zoned(TimeZone::UTC)
        .strftime("%S %M %H * * *")
        .to_string();
    stage.edit(&json!({"schedules": schedules(&cron)})).await;
    until("the tick in all agents", OPERATOR, async || {
        let agents = stage.agents().await;
        let knows = agents
            .iter()
            .flat_map(|agent| &agent.schedules)
            .any(|schedule| schedule.next == Some(tick));
        knows
            && agents
                .iter()
                .all(|agent| agent.config.hash == agents[0].config.hash)
    })
    .await;
    tick
}

/// Changes the token in the Secret. The pods send the new one without a restart, and the app refuses it.
async fn change_token(stage: &Testbed, mei: &User<'_>) {
    let pods = async || {
        stage
            .kubectl(&["get", "pods", "--selector=app=shop-web", "--output=name"])
            .await
    };
    let before = pods().await;
    let patch = json!({"stringData": {"authorization": "Bearer another"}}).to_string();
    stage
        .kubectl(&["patch", "secret", "shop-jobs", "--patch", &patch])
        .await;
    mei.await_answer(&["run", "report"], 1, &["FAILED Forbidden"])
        .await;
    assert_eq!(pods().await, before);
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_run_that_fails_at_night_is_reported_found_and_repeated() {
    let cluster = require_node!();
    let mut stage = Testbed::new(cluster, "on-call", &SERVERS).await;
    start(&stage).await;
    let namespace = stage.namespace().to_owned();
    let mei = User {
        kubeconfig: cluster.kubeconfig(),
        namespace: &namespace,
    };
    cancel_export(&stage, &mei).await;
    cancel_shards(&mei).await;

    let mut command = String::new();
    let night = async |stage: &Testbed, tick: Timestamp| {
        assert!(
            Timestamp::now() < tick,
            "the operator must be gone before the tick"
        );
        let told = message(stage, "FAILED report (Sales of yesterday)").await;
        let at: Timestamp = told["at"].as_str().unwrap().parse().unwrap();
        assert!(at < tick + Duration::from_mins(1), "{told} for {tick}");
        let (leader, token) = stage.leader(OPERATOR).await;
        // A leader that dies before it has saved the delivery may repeat the message.
        until("the delivery to be saved", OPERATOR, async || {
            let agents = stage.agents().await;
            agents
                .iter()
                .flat_map(|agent| &agent.receivers)
                .any(|receiver| receiver.delivered_at >= Some(tick))
        })
        .await;
        stage.kill(&leader).await;
        stage.kubectl(&["delete", "pod", &leader, "--force"]).await;
        until("another leader", POD, async || {
            stage.leader(POD).await.1 > token
        })
        .await;
        let reason = "ServerError: 500 Internal Server Error: no database";
        mei.await_answer(
            &["history", "report", "--failed", "--since=1h"],
            0,
            &[&leader, "FAILED", reason],
        )
        .await;
        mei.await_answer(&["status"], 0, &["RECEIVER", "Webhook"])
            .await;
        let (text, log) = told["text"]
            .as_str()
            .unwrap()
            .rsplit_once("\n  its log: ")
            .unwrap();
        assert_eq!(
            log,
            format!("cabloy logs report --failed --namespace {namespace} --app shop")
        );
        text.split_once("repeat what failed: cabloy ")
            .unwrap()
            .1
            .clone_into(&mut command);
    };
    stage.without_operator_after(evening, night).await;

    let (command, rest) = command.split_once(" --namespace ").unwrap();
    assert_eq!(rest, format!("{namespace} --app shop"));
    mei.expect(&command.split(' ').collect::<Vec<_>>(), 0, "ok")
        .await;
    message(&stage, "OK report").await;
    assert_eq!(
        messages(&stage).await.len(),
        3,
        "{:#?}",
        messages(&stage).await
    );
    let json = mei
        .expect(&["history", "report", "--output=json"], 0, "")
        .await;
    let rows = serde_json::from_str::<Value>(&json).unwrap()["rows"].take();
    assert_eq!(
        [&rows[0]["result"], &rows[1]["result"], &rows[2]],
        [&json!("Done"), &json!("Failed"), &Value::Null]
    );
    let objects = stage
        .kubectl(&[
            "get",
            "configmaps,cabloyclusters,pods,events",
            "--output=name",
        ])
        .await;
    let ours = objects
        .lines()
        .filter(|object| *object != "configmap/on-call");
    let objects = stage
        .kubectl(
            &[
                &["get", "--output=yaml", "--ignore-not-found"],
                &ours.collect::<Vec<_>>()[..],
            ]
            .concat(),
        )
        .await;
    assert!(objects.contains("header-secrets/shop-jobs/authorization") && !objects.contains(TOKEN));
    test_message(&stage).await;
    change_token(&stage, &mei).await;
}

/// Sends a test message, and reads its result by port forwarding.
async fn test_message(stage: &Testbed) {
    // Until this test had the node for itself, that of upgrades could install an earlier CRD, which drops the field.
    let receiver = json!({"name": "ops", "type": "Webhook", "mentions": ["mei"]});
    stage
        .edit(&json!({"notifications": {"receivers": [receiver]}}))
        .await;
    let script = format!(
        "node {}/tools/office/without-pod-proxy.mjs {} notify test --namespace {}",
        env!("CARGO_MANIFEST_DIR"),
        cabloy_testkit::process::program("cabloy")
            .unwrap()
            .display(),
        stage.namespace()
    );
    assert_eq!(
        stage.cluster.shell(&script).await.success().trim(),
        "ops (Webhook): delivered"
    );
    assert_eq!(message(stage, "TEST ops").await["mentions"], json!(["mei"]));
}
