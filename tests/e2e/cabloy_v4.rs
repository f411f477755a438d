//! Helpers of the tests that run a real `CabloyJS` 4 app on a real Kubernetes node.

use std::path::Path;
use std::time::Duration;

use cabloy_testkit::cabloy::APP;
use cabloy_testkit::events::{self, Event};
use cabloy_testkit::wait::until;
use cabloy_tests::images::cabloy_v4::{PORT, app, database, database_manifest};
use cabloy_tests::testbed::{POD, Testbed};
use serde_json::{Value, json};

/// Timeout for a rollout. Each pod takes half a minute on an idle machine.
pub(crate) const ROLLOUT: Duration = Duration::from_mins(6);

/// Imports the images of the app and its database, and starts the database.
pub(crate) async fn start_database(stage: &Testbed) {
    let images =
        tokio::task::spawn_blocking(|| Ok::<_, anyhow::Error>([app()?, database()?])).await;
    for tar in images.unwrap().unwrap() {
        stage.cluster.import_image(&tar).await;
    }
    stage.apply(&database_manifest()).await;
    stage.rolled_out("deployment/db").await;
}

/// Returns the manifest of the app as its user deploys it, still without pods. Each pod writes its events into a file in
/// `folder` on the node.
pub(crate) fn app_manifest(config: &Value, folder: &Path) -> String {
    let config = serde_json::to_string(&config.to_string()).unwrap_or_default();
    format!(
        "
apiVersion: apps/v1
kind: Deployment
metadata: {{name: shop-web}}
spec:
  replicas: 0
  progressDeadlineSeconds: 900
  selector: {{matchLabels: {{app: shop-web}}}}
  template:
    metadata: {{labels: {{app: shop-web}}}}
    spec:
      containers:
        - name: app
          image: {APP}:1
          env:
            - {{name: EGG_WORKERS, value: \"1\"}}
            - {{name: EGG_APP_CONFIG, value: {config}}}
            - {{name: POD, valueFrom: {{fieldRef: {{fieldPath: metadata.name}}}}}}
            - {{name: FX_EVENTS, value: /events/$(POD)}}
          ports: [{{containerPort: {PORT}}}]
          readinessProbe:
            httpGet: {{path: /api/fx/probe/probe/ping, port: {PORT}, httpHeaders: [{{name: Host, value: 127.0.0.1}}]}}
            periodSeconds: 1
            timeoutSeconds: 5
          volumeMounts: [{{name: events, mountPath: /events}}]
      volumes: [{{name: events, hostPath: {{path: {folder}, type: Directory}}}}]
---
apiVersion: v1
kind: Service
metadata: {{name: shop-web}}
spec: {{selector: {{app: shop-web}}, ports: [{{port: {PORT}}}]}}
",
        folder = folder.display(),
    )
}

/// Returns the events of all pods, including deleted ones.
pub(crate) fn events(folder: &Path) -> Vec<Event> {
    let files =
        std::fs::read_dir(folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
    files
        .flatten()
        .flat_map(|file| events::read(&file.path()))
        .collect()
}

/// Returns the resource `shop` for an app that uses one Redis server. `more` holds more fields of its spec.
pub(crate) fn shop_manifest(more: &Value) -> String {
    let mut shop = json!({
        "apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": {"name": "shop"},
        "spec": {
            "app": {"name": APP, "framework": "cabloy4", "port": PORT},
            "workloads": [{"name": "shop-web"}],
            "redis": {"connections": {"default": {"host": "redis"}}},
        }
    });
    if let (Some(spec), Some(more)) = (shop["spec"].as_object_mut(), more.as_object()) {
        spec.extend(more.clone());
    }
    shop.to_string()
}

/// Waits until all pods of the app are new and ready. [`Testbed::rolled_out`] is for pods that start in seconds.
pub(crate) async fn await_rollout(stage: &Testbed) {
    let timeout = format!("--timeout={}s", ROLLOUT.as_secs());
    let status = ["rollout", "status", "deployment/shop-web", &timeout];
    stage.kubectl(&status).await;
}

/// Waits until the pod template of the app contains a text that the operator injects.
pub(crate) async fn await_injection(stage: &Testbed, text: &str) {
    until("the operator to change the workload", POD, async || {
        let template = "--output=jsonpath={.spec.template}";
        let get = ["get", "deployment", "shop-web", template];
        stage.kubectl(&get).await.contains(text)
    })
    .await;
}
