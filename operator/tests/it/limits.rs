//! Tests of resources that the API server stores although they are past a limit.

use cabloy_plan::StoredCluster;
use cabloy_testkit::wait::until;
use kube::Api;
use serde_json::{Value, json};

use crate::harness::{Operator, SOON, Stage, deployment, resource, shop};

/// Memory limit of the operator in the Helm chart.
const MEMORY_KIB: u64 = 256 << 10;

fn with_body(name: &str, body: &str) -> String {
    let schedule = json!({ "name": "job", "every": "1h", "target": { "http": { "path": "/", "body": "BODY" } } });
    let resource = resource(
        name,
        &json!([{ "name": name }]),
        &json!({ "schedules": [schedule] }),
    );
    resource.to_string().replace(r#""BODY""#, body)
}

fn many(name: &str, fields: &Value) -> Value {
    let schedule = |index| {
        let mut schedule = fields.clone();
        schedule["name"] = json!(format!("job{index}"));
        schedule["target"] = json!({ "http": { "path": "/" } });
        schedule
    };
    resource(
        name,
        &json!([{ "name": name }]),
        &json!({ "schedules": (0..500).map(schedule).collect::<Value>() }),
    )
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn resources_past_a_limit_get_their_status_and_harm_no_other() {
    let mut stage = Stage::set("limits").await;
    let nested = |depth| format!("{}1{}", r#"{"a":"#.repeat(depth), "}".repeat(depth));
    let wide = |count| json!(vec![json!({ "a": 0 }); count]).to_string();
    let mut suspended = many("suspended", &json!({ "every": "1h" }));
    suspended["metadata"]["annotations"] = json!({ "cabloy.io/suspend": "x,".repeat(100_000) });
    let cases = [
        (
            "deep",
            with_body("deep", &nested(130)),
            "Invalid: schedules[job].target.http.body: has 130 levels",
        ),
        (
            "wide",
            with_body("wide", &wide(100_000)),
            "Invalid: schedules[job].target.http.body: has 300002 of",
        ),
        (
            "long",
            with_body("long", &json!("x".repeat(1_100_000)).to_string()),
            "Invalid: schedules[job].target.http.body: is the largest part",
        ),
        (
            "never",
            many("never", &json!({ "cron": "0 0 30 2 *" })).to_string(),
            "never comes to pass",
        ),
        (
            "suspended",
            suspended.to_string(),
            "BadTrigger: cabloy.io/suspend",
        ),
        // Stored resources may be this large.
        (
            "deepest",
            with_body("deepest", &nested(120)),
            "AcceptedWithWarnings: schedules[job].target.http.body: has 120 levels",
        ),
        (
            "widest",
            with_body("widest", &wide(20_000)),
            "AcceptedWithWarnings: schedules[job].target.http.body: has 157 KiB",
        ),
    ];
    let api = Api::<StoredCluster>::namespaced(stage.cluster.client().await, &stage.namespace);
    let arguments = [
        "--namespace",
        &*stage.namespace,
        "create",
        "--filename",
        "-",
    ];
    for (name, json, expected) in &cases {
        _ = stage.cluster.kubectl_with(&arguments, json).await.success();
        until(expected, SOON, async || {
            let conditions = api
                .get(name)
                .await
                .unwrap()
                .status
                .unwrap_or_default()
                .conditions;
            let texts: Vec<_> = conditions
                .iter()
                .map(|condition| format!("{}: {}", condition.reason, condition.message))
                .collect();
            texts
                .iter()
                .any(|text| text.contains(expected))
                .then_some(())
                .ok_or(texts.join("\n"))
        })
        .await;
    }

    // A new operator reads them all in one list.
    let next = Operator::start(stage.cluster, &stage.namespace, "1.0.0").await;
    std::mem::replace(&mut stage.operator, next).stop().await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    until("each resource to be reconciled", SOON, async || {
        stage
            .operator
            .metric("cabloy_operator_reconciles_total")
            .await
            > cases.len() as u64
    })
    .await;
    let status =
        std::fs::read_to_string(format!("/proc/{}/status", stage.operator.process.pid())).unwrap();
    let peak = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))
        .unwrap();
    assert!(
        peak.trim_end_matches("kB").trim().parse::<u64>().unwrap() < MEMORY_KIB,
        "{peak}"
    );

    let shown = stage.cabloy(&["status"]).await.text;
    assert!(
        shown.contains("has 130 levels") && shown.contains("\nshop "),
        "{shown}"
    );
}
