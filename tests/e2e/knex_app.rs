//! A generic app on a real node, as most teams have one: knex, npm scripts, and workers of `BullMQ`.

mod bad_days;
mod commands;
mod on_call;

use std::fs;

use cabloy_testkit::{cabloy::APP, npm};
use cabloy_tests::images::cabloy_v4::{database, database_manifest};
use cabloy_tests::testbed::{POD, Testbed};
use serde_json::{Value, json};

use crate::cli::User;

/// Returns a Deployment of the app. Its liveness probe would end a container that does not listen within 12 seconds.
fn deployment(name: &str, replicas: u32, release: &str, command: &[&str]) -> Value {
    let get = json!({"path": "/healthz", "port": 7002});
    let variables = [
        ("VERSION", release),
        ("DATABASE", APP),
        ("PATH", "/node_modules/.bin:/usr/local/bin:/usr/bin:/bin"),
        ("HOME", "/tmp"),
        ("npm_config_update_notifier", "false"),
    ];
    let container = json!({
        "name": "app", "image": format!("shop:{release}"), "command": command, "workingDir": "/app",
        "env": variables.map(|(name, value)| json!({"name": name, "value": value})),
        "ports": [{"containerPort": 7002}],
        "readinessProbe": {"httpGet": get, "periodSeconds": 1, "timeoutSeconds": 5},
        "livenessProbe": {"httpGet": get, "initialDelaySeconds": 8, "periodSeconds": 2, "timeoutSeconds": 5},
        "volumeMounts": [{"name": "code", "mountPath": "/app"}, {"name": "modules", "mountPath": "/node_modules"}],
    });
    let volumes = json!([
        {"name": "code", "configMap": {"name": "code"}},
        {"name": "modules", "hostPath": {"path": npm::modules("apps/knex-app")}},
    ]);
    json!({
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": {"app": name}},
            "template": {
                "metadata": {"labels": {"app": name}},
                "spec": {"terminationGracePeriodSeconds": 12, "containers": [container], "volumes": volumes},
            },
        },
    })
}

/// Starts the database, and stores the app's code and the resource. `more` has further fields of its spec.
async fn prepare(stage: &Testbed, more: &Value) {
    stage.cluster.import_image(&database().unwrap()).await;
    stage.apply(&database_manifest()).await;
    let files = fs::read_dir(npm::fixture("apps/knex-app").join("app"))
        .unwrap()
        .map(|file| {
            let file = file.unwrap();
            (
                file.file_name().into_string().unwrap(),
                fs::read_to_string(file.path()).unwrap(),
            )
        });
    let code = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "code"}, "data": files.collect::<Value>()});
    stage.apply(&code.to_string()).await;
    stage
        .kubectl(&["create", "service", "clusterip", "shop-web", "--tcp=7002"])
        .await;
    stage.rolled_out("deployment/db").await;

    let report = |name: &str| json!({"name": name, "cron": "0 3 1 1 *", "target": {"command": ["npm", "run", "report"]}});
    let typo =
        json!({"name": "typo", "cron": "0 3 1 1 *", "target": {"command": ["npmm", "test"]}});
    let mut spec = json!({
        "app": {"framework": "generic"},
        "workloads": [{"name": "shop-web"}],
        "redis": {"host": "redis-main"},
        "queues": {"prefix": "bull"},
        "startups": [{"name": "migrate", "retry": {"limit": 1}, "target": {"command": ["npx", "knex", "migrate:latest"]}}],
        "schedules": [report("report"), report("fails"), report("endless"), typo],
    });
    spec.as_object_mut()
        .unwrap()
        .extend(more.as_object().unwrap().clone());
    let shop = json!({"apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": {"name": "shop"}, "spec": spec});
    stage.apply(&shop.to_string()).await;
}

async fn until_ready(stage: &Testbed) {
    stage.rolled_out("deployment/shop-web").await;
    stage.condition("Ready", "True", "", POD).await;
}

fn admin(stage: &Testbed) -> User<'_> {
    User {
        kubeconfig: stage.cluster.kubeconfig(),
        namespace: stage.namespace(),
    }
}

/// Returns the log of the app in all present pods.
async fn log(stage: &Testbed) -> String {
    stage
        .kubectl(&[
            "logs",
            "--selector=cabloy.io/cluster=shop",
            "--container=app",
            "--tail=-1",
            // An old pod may go meanwhile.
            "--ignore-errors",
        ])
        .await
}
