//! Changes the Secret of Redis, and moves to a server with another one, on a real node.

use std::collections::BTreeSet;

use cabloy_testkit::wait::until;
use cabloy_tests::require_node;
use cabloy_tests::testbed::{POD, Testbed, shop_manifest};
use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::cli::User;

async fn write_secret(stage: &Testbed, name: &str, password: &str) {
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": {"password": password}});
    stage.apply(&secret.to_string()).await;
}

/// Each server has a Secret of the same name.
fn login(name: &str) -> Value {
    json!({"host": name, "passwordSecretRef": {"name": name, "key": "password"}})
}

async fn pod_names(stage: &Testbed) -> BTreeSet<String> {
    let pods = stage.pods().await;
    pods.into_iter().map(|pod| pod.name_any()).collect()
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_the_history_follows_a_new_secret_and_a_wrong_password_replaces_no_pod() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "passwords", &[]).await;
    for name in ["old", "new"] {
        write_secret(&stage, name, name).await;
        let args = json!(["--appendonly", "yes", "--requirepass", name]);
        stage.redis(name, &args.to_string()).await;
    }
    stage.app(2, "1").await;
    let report =
        json!({"name": "report", "cron": "0 3 1 1 *", "target": {"http": {"path": "/job"}}});
    stage
        .apply(&shop_manifest(
            &json!({"redis": login("old"), "schedules": [report]}),
        ))
        .await;
    stage.condition("Ready", "True", "", POD).await;
    let user = User {
        kubeconfig: cluster.kubeconfig(),
        namespace: stage.namespace(),
    };
    user.expect(&["run", "report"], 0, "ok").await;

    let old_pods = pod_names(&stage).await;
    stage.edit(&json!({"redis": login("new")})).await;
    until("the end of the edit", 2 * POD, async || {
        let status = stage.shop().await.status.unwrap();
        let is = |type_: &str, value: &str| {
            status
                .conditions
                .iter()
                .any(|condition| condition.type_ == type_ && condition.status == value)
        };
        assert!(
            !is("Stalled", "True") && !is("RedisHealthy", "False"),
            "{:?}",
            status.problems
        );
        is("Ready", "True")
            && is("DataMoved", "True")
            && pod_names(&stage).await.is_disjoint(&old_pods)
    })
    .await;
    stage
        .kubectl(&["delete", "deployment/old", "secret/old"])
        .await;
    user.await_answer(&["history", "report", "--output=json"], 0, &["\"Done\""])
        .await;

    let pods = pod_names(&stage).await;
    write_secret(&stage, "new", "mistyped").await;
    let message = stage
        .condition("RedisHealthy", "False", "SecretRejected", 2 * POD)
        .await;
    assert!(message.contains("Secret new"), "{message}");
    user.expect(&["run", "report"], 0, "ok").await;
    assert_eq!(pod_names(&stage).await, pods);
}
