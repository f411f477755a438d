//! The team's dashboard as the guide sets it up: behind an Ingress with TLS, and with the app's logs. The node has no
//! Ingress controller, so the browser's script has a proxy that follows the Ingress of the chart.

use std::net::SocketAddr;
use std::path::Path;

use cabloy_testkit::certs::Authority;
use cabloy_testkit::npm;
use cabloy_testkit::process::program;
use cabloy_testkit::wait::until;
use cabloy_tests::cluster::Cluster;
use cabloy_tests::testbed::{CHART, POD, Testbed, shop_manifest};
use cabloy_tests::{images, require_node};
use serde_json::{Value, json};

use crate::cli::User;

const HOST: &str = "ops.example.test";
const KEY: &str = "key+of/the=team";

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_team_signs_in_behind_an_ingress_and_sees_logs_and_outages() {
    let cluster = require_node!();
    let folder = tempfile::tempdir().unwrap();
    let name = format!("localhost/cabloy-cli:{}", images::VERSION);
    let image = images::of_program(&program("cabloy").unwrap(), &name, folder.path()).unwrap();
    behind_an_ingress(cluster, &image).await;
}

/// Runs the dashboard from this tar file of the image `cabloy-cli`, and uses it.
pub async fn behind_an_ingress(cluster: &'static Cluster, image: &Path) {
    let stage = &Testbed::new(cluster, "team", &["redis-main"]).await;
    cluster.import_image(image).await;
    stage.app(1, "1").await;
    let schedules = json!([
        {"name": "restock", "every": "15s", "target": {"http": {"path": "/restock"}}},
        {"name": "refuse", "cron": "0 3 1 1 *", "target": {"http": {"path": "/refuse?log&status=400"}}},
    ]);
    let spec = json!({"redis": {"host": "redis-main"}, "schedules": schedules});
    stage.apply(&shop_manifest(&spec)).await;
    let settings = install(stage).await;
    stage.condition("Ready", "True", "", POD).await;
    let mei = User {
        kubeconfig: cluster.kubeconfig(),
        namespace: stage.namespace(),
    };
    mei.expect(&["run", "refuse"], 1, "failed").await;
    in_browser("signIn", &settings).await;

    until_summary(stage, "1/2 ok, 1 failed").await;
    let scale = async |name: &str| {
        let workload = format!("deployment/{name}");
        stage.kubectl(&["scale", &workload, "--replicas=0"]).await;
    };
    scale("redis-main").await;
    until_summary(stage, "0/2 ok, 1 failed, 1 unknown").await;
    mei.await_answer(&["status"], 0, &["UNKNOWN", "cannot run"])
        .await;
    in_browser("withoutRedis", &settings).await;

    scale("shop-web").await;
    in_browser("withoutPods", &settings).await;
}

async fn until_summary(stage: &Testbed, expected: &str) {
    let field = "--output=jsonpath={.status.scheduleSummary}";
    until(expected, POD, async || {
        let summary = stage.kubectl(&["get", "cabloycluster/shop", field]).await;
        (summary == expected).then_some(()).ok_or(summary)
    })
    .await;
}

/// Applies the chart's dashboard in the namespace of the test, so that other tests keep their operator. Returns the
/// settings of the browser's script.
async fn install(stage: &Testbed) -> Value {
    let identity = Authority::new().unwrap().server(&[HOST]).unwrap();
    for (name, data) in [
        ("team", json!({"key": KEY})),
        (
            "ops-tls",
            json!({"tls.crt": identity.cert, "tls.key": identity.key}),
        ),
    ] {
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": data});
        stage.apply(&secret.to_string()).await;
    }
    let dashboard = json!({
        "enabled": true,
        "logs": true,
        "timeZone": "Asia/Shanghai",
        "keySecretRef": {"name": "team"},
        "ingress": {
            "enabled": true,
            "hosts": [{"host": HOST, "paths": [{"path": "/cabloy"}]}],
            "tls": [{"hosts": [HOST], "secretName": "ops-tls"}],
        },
    });
    let namespace = stage.namespace();
    let arguments = [
        "template",
        "team",
        CHART,
        &format!("--namespace={namespace}"),
        &format!("--set=watchNamespaces={{{namespace}}}"),
        &format!("--set-json=dashboard={dashboard}"),
        "--show-only=templates/team-dashboard/*",
    ];
    let manifests = stage.cluster.helm(&arguments).await.success();
    stage.apply(&manifests).await;

    let get = async |object: &str| -> Value {
        serde_json::from_str(&stage.kubectl(&["get", object, "--output=json"]).await).unwrap()
    };
    let name = |value: &Value| value.as_str().unwrap().to_owned();
    let ingress = get("ingresses").await["items"][0].take();
    let backend = &ingress["spec"]["rules"][0]["http"]["paths"][0]["backend"]["service"];
    stage
        .rolled_out(&format!("deployment/{}", name(&backend["name"])))
        .await;
    let service = get(&format!("service/{}", name(&backend["name"]))).await;
    let port = &service["spec"]["ports"][0];
    assert_eq!(port["name"], backend["port"]["name"]);
    let address = SocketAddr::new(
        name(&service["spec"]["clusterIP"]).parse().unwrap(),
        port["port"].as_u64().unwrap().try_into().unwrap(),
    );
    let secret = name(&ingress["spec"]["tls"][0]["secretName"]);
    json!({
        "secret": get(&format!("secret/{secret}")).await,
        "backend": stage.reach(address).await,
        "ingress": ingress,
        "key": KEY,
    })
}

async fn in_browser(story: &str, settings: &Value) {
    let output = tokio::process::Command::new("node")
        .arg(npm::fixture("dashboard").join("ingress.js"))
        .args([story, &settings.to_string()])
        .env("NODE_PATH", npm::modules("dashboard"))
        .kill_on_drop(true)
        .output()
        .await
        .unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{story}: {error}");
}
