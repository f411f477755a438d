//! Follows the guide for Vona on a real node: a real app, `examples/vona/Dockerfile` and the overlay beside it.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use cabloy_testkit::cache::checkout;
use cabloy_testkit::wait::until;
use cabloy_testkit::{cabloy, mariadb, npm, require};
use cabloy_tests::testbed::{POD, Testbed};
use cabloy_tests::{images, require_node};
use serde_json::json;
use tempfile::TempDir;

use crate::cabloy_v4::{ROLLOUT, events, start_database};

/// Applies the overlay with what a user changes in it. Each pod writes its events into a file in `folder`.
async fn deploy(stage: &Testbed, folder: &TempDir, tag: &str) {
    let overlay = tempfile::tempdir().unwrap();
    npm::copy(
        &checkout().join("examples/vona"),
        &overlay.path().join("vona"),
    )
    .unwrap();
    let env = json!([
        {"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
        {"name": "FX_EVENTS", "value": "/events/$(POD)"},
        {"name": "DATABASE_CLIENT_MYSQL_HOST", "value": "db"},
        {"name": "DATABASE_CLIENT_MYSQL_USER", "value": mariadb::USER},
    ]);
    let web = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "shop-web"}, "spec": {"template": {"spec": {
        "containers": [{"name": "app", "env": env, "volumeMounts": [{"name": "events", "mountPath": "/events"}]}],
        "volumes": [{"name": "events", "hostPath": {"path": folder.path()}}],
    }}}});
    let bean = |name: &str| json!({"bean": {"module": "fx-probe", "name": name}});
    let shop = json!({"apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": {"name": "shop"}, "spec": {
        "schedules": [{"name": "report", "every": "2s", "target": bean("schedule.report")}],
        "startups": [{"name": "migrate", "target": bean("startup.once")}],
    }});
    let kustomization = json!({
        "resources": ["vona"], "namespace": stage.namespace(),
        "images": [{"name": "shop", "newTag": tag}],
        "patches": [{"patch": web.to_string()}, {"patch": shop.to_string()}],
    });
    fs::write(
        overlay.path().join("kustomization.yaml"),
        kustomization.to_string(),
    )
    .unwrap();
    stage
        .kubectl(&["apply", "--kustomize", overlay.path().to_str().unwrap()])
        .await;
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_vona_app_is_deployed_migrated_scheduled_and_moved() {
    let cluster = require_node!();
    require!(cabloy::available());
    cluster.import_image(&images::vona::app().unwrap()).await;
    cluster
        .tag_image(images::vona::NAME, "docker.io/library/shop:vona-2")
        .await;
    let stage = Testbed::new(cluster, "vona", &["redis", "redis-new"]).await;
    start_database(&stage).await;
    let create = format!(
        "mariadb --host=127.0.0.1 --user={0} --password={0} --execute='create database shop'",
        mariadb::USER
    );
    stage
        .kubectl(&["exec", "deployment/db", "--", "sh", "-c", &create])
        .await;
    let password = format!("--from-literal=database-password={}", mariadb::USER);
    stage
        .kubectl(&[
            "create",
            "secret",
            "generic",
            "shop",
            "--from-literal=keys=test",
            &password,
        ])
        .await;
    let folder = TempDir::with_prefix("cabloy-vona-").unwrap();
    fs::set_permissions(&folder, fs::Permissions::from_mode(0o777)).unwrap();
    // Vona runs its own startups too. Only those of the agent have a run.
    let count = |kind: &str| {
        events(folder.path())
            .into_iter()
            .filter(|event| {
                event.kind == kind && (kind == "tally" || event.more.contains_key("run"))
            })
            .count()
    };
    let schedules_run = async || {
        for kind in ["report", "tally"] {
            let before = count(kind);
            until(kind, POD, async || count(kind) > before + 2).await;
        }
    };
    let wait = async |condition: &str| {
        let condition = format!("--for=condition={condition}");
        stage
            .kubectl(&["wait", "cabloycluster/shop", &condition, "--timeout=6m"])
            .await;
    };

    deploy(&stage, &folder, "vona").await;
    wait("Ready").await;
    assert_eq!(count("startup.once"), 1);
    schedules_run().await;

    deploy(&stage, &folder, "vona-2").await;
    until("the second migration", ROLLOUT, async || {
        count("startup.once") == 2
    })
    .await;
    stage.rolled_out("deployment/shop-web").await;
    schedules_run().await;

    stage.edit(&json!({"redis": {"host": "redis-new"}})).await;
    wait("RolledOut").await;
    wait("DataMoved").await;
    stage
        .kubectl(&["delete", "deployment/redis", "--cascade=foreground"])
        .await;
    schedules_run().await;
    stage.condition("SchedulesHealthy", "True", "", POD).await;
    assert_eq!(count("startup.once"), 2);
    let moved = stage
        .kubectl(&["get", "events", "--output=jsonpath={.items[*].reason}"])
        .await;
    assert!(
        moved.contains("JobsMoved") && moved.contains("RedlockMoved"),
        "{moved}"
    );
}
