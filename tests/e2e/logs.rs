//! The way from a failure to the app's log, on a real node.

use cabloy_testkit::wait::until;
use cabloy_tests::{
    require_node,
    testbed::{OPERATOR, POD, Testbed, shop_manifest},
};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::cli::{Dashboard, User};

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_the_log_of_a_run_is_found_until_its_pod_is_gone() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "logs", &["redis-main"]).await;
    stage.app(1, "1").await;
    let schedule = |name: &str, options: &str| {
        let path = format!("/{name}?log&{options}");
        json!({"name": name, "cron": "0 3 1 1 *", "target": {"http": {"path": path}}})
    };
    let spec = json!({
        "redis": {"host": "redis-main"},
        "schedules": [
            schedule("refuse", "status=400"),
            schedule("slow", "ms=15000"),
            schedule("crash", "die=1"),
        ],
        "startups": [{"name": "migrate", "target": {"http": {"path": "/migrate?log"}}}],
    });
    stage.apply(&shop_manifest(&spec)).await;
    stage.condition("Ready", "True", "", POD).await;
    let mei = User {
        kubeconfig: cluster.kubeconfig(),
        namespace: stage.namespace(),
    };
    mei.await_answer(&["logs", "startup/migrate"], 0, &["end of /migrate"])
        .await;
    mei.expect(&["logs", "refuse"], 1, "no such run").await;
    mei.expect(&["logs", "refus"], 2, "did you mean refuse")
        .await;

    mei.expect(
        &["run", "refuse"],
        1,
        "its log: cabloy logs refuse --failed",
    )
    .await;
    // Lines of the second after a run count as its own.
    let failed_at = Timestamp::now();
    until("the margin to pass", OPERATOR, async || {
        Timestamp::now().duration_since(failed_at).as_secs() >= 2
    })
    .await;
    mei.expect(&["run", "slow", "--no-wait"], 0, "asked for")
        .await;
    mei.await_answer(&["status", "slow"], 0, &["OPEN RUN"])
        .await;
    let followed = mei
        .expect(&["logs", "slow", "--follow"], 0, "end of /slow")
        .await;
    assert_eq!(followed.matches("start of /slow").count(), 1, "{followed}");
    let failed = ["logs", "refuse", "--failed"];
    let log = mei.expect(&failed, 0, "start of /refuse").await;
    assert!(!log.contains("/slow"), "{log}");

    let tail = mei
        .expect(&["logs", "slow", "--tail=0"], 0, "slow at ")
        .await;
    assert!(!tail.contains("of /slow"), "{tail}");
    assert!(!tail.contains("wrote no line"), "{tail}");

    assert_all_views_lead_to_the_run(&stage, &mei).await;

    mei.expect(&["run", "crash", "--no-wait"], 0, "asked for")
        .await;
    let previous = ["previous container", "start of /crash"];
    until("the log of the crash", POD, async || {
        let (_, said) = mei.cabloy(&["logs", "crash", "--failed"]).await;
        let is_found = previous.iter().all(|part| said.contains(part));
        is_found.then_some(()).ok_or(said)
    })
    .await;

    stage
        .kubectl(&["rollout", "restart", "deployment/shop-web"])
        .await;
    stage.rolled_out("deployment/shop-web").await;
    until("the end of the pod", POD, async || {
        let (code, said) = mei.cabloy(&failed).await;
        (code == 1 && said.contains("is gone"))
            .then_some(())
            .ok_or(said)
    })
    .await;
}

async fn assert_all_views_lead_to_the_run(stage: &Testbed, mei: &User<'_>) {
    let command = "its log: cabloy logs refuse --failed --namespace";
    mei.await_answer(&["status"], 0, &[command]).await;
    let message = stage
        .condition("SchedulesHealthy", "False", "TickFailed", POD)
        .await;
    assert!(message.contains(command), "{message}");

    let all = ["history", "--since=1h", "--failed", "--output=yaml"];
    let all: Value = serde_yaml::from_str(&mei.expect(&all, 0, "").await).unwrap();
    assert_eq!(
        (&all["rows"][0]["name"], &all["rows"][1]),
        (&json!("refuse"), &Value::Null)
    );
    let end: Timestamp = all["rows"][0]["end"].as_str().unwrap().parse().unwrap();

    let folder = tempfile::tempdir().unwrap();
    let dashboard = Dashboard::start(stage, folder.path()).await;
    let link = format!("/shop/runs/refuse?end={}", end.as_millisecond());
    dashboard
        .await_page("/shop/activity", &[&link, "Deploy: Deployment shop-web"])
        .await;
    dashboard
        .await_page(&link, &["start of /refuse", "Release", "Run again"])
        .await;
}
