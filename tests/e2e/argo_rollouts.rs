//! Lets the real controller of Argo Rollouts run the template of a Deployment.

use cabloy_testkit::wait::until;
use cabloy_tests::oci::Image;
use cabloy_tests::testbed::{OPERATOR, POD, SERVERS, Testbed, shop_manifest};
use cabloy_tests::{require_node, tools};
use serde_json::json;

use crate::deploys::{migration, migrations};
use crate::ticks::{assert_each_second_once, more_ticks, ticking};

const ROLLOUT: &str = "
apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata: {name: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: shop-web}}
  workloadRef: {apiVersion: apps/v1, kind: Deployment, name: shop-web}
  strategy: {canary: {}}
";

/// Installs Argo Rollouts from its own manifests.
async fn install(stage: &Testbed) {
    let (sources, controller) = tools::argo_rollouts().unwrap();
    let tar = tempfile::NamedTempFile::new().unwrap();
    let image = Image::new("localhost/argo-rollouts:1").program_at("/controller", &controller);
    image
        .unwrap()
        .user("999")
        .entrypoint(&["/controller"])
        .write(tar.path())
        .unwrap();
    stage.cluster.import_image(tar.path()).await;
    let script = format!(
        "kubectl create namespace argo-rollouts
        sed -e 's|image: .*/argo-rollouts:.*|image: localhost/argo-rollouts:1|' -e 's/Policy: Always/Policy: Never/' \
            {}/manifests/install.yaml | kubectl --namespace argo-rollouts apply --server-side --filename -",
        sources.display()
    );
    let _ = stage.cluster.shell(&script).await.success();
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_each_revision_of_a_rollout_runs_its_startup_tasks() {
    let stage = Testbed::new(require_node!(), "argo", &SERVERS).await;
    install(&stage).await;
    let deploy = async |version: &str, is_done: bool| {
        stage.app(0, version).await;
        let starts = async || {
            migrations(&stage)
                .await
                .into_iter()
                .filter(|(_, event)| event == "start")
                .map(|migration| migration.0)
                .collect::<Vec<_>>()
        };
        until("the migration", POD, async || {
            starts().await.contains(&version.to_owned())
        })
        .await;
        if is_done {
            until("pods of this version only", POD, async || {
                let images = stage
                    .kubectl(&[
                        "get",
                        "pods",
                        "--selector=app=shop-web",
                        "--output=jsonpath={..spec.containers[*].image}",
                    ])
                    .await;
                (images == format!("shop:{version} shop:{version}"))
                    .then_some(())
                    .ok_or(images)
            })
            .await;
            stage.condition("Ready", "True", "", POD).await;
        }
        more_ticks(&stage, "/tick", 3).await;
        starts().await
    };
    stage.app(0, "1").await;
    stage.apply(ROLLOUT).await;
    let healthy = [
        "wait",
        "rollout/shop",
        "--for=jsonpath={.status.phase}=Healthy",
        "--timeout=2m",
    ];
    stage.kubectl(&healthy).await;
    let spec = json!({"schedules": ticking(), "startups": migration("/migrate?ms3=3600000")});
    stage.apply(&shop_manifest(&spec)).await;
    assert_eq!(deploy("1", true).await, ["1"]);
    assert_eq!(deploy("2", true).await, ["1", "2"]);

    // This migration hangs. The old pods keep the schedule, and the resource is not ready.
    deploy("3", false).await;
    let message = stage
        .condition("RolledOut", "False", "RollingOut", OPERATOR)
        .await;
    assert!(
        message.contains("1 of 2 pods run the newest revision"),
        "{message}"
    );
    assert_eq!(deploy("2", true).await, ["1", "2", "3"]);
    let status = stage.shop().await.status.unwrap();
    assert_eq!(
        status.startups[0].revision.as_ref().unwrap().len(),
        12,
        "the operator has described it"
    );
    let calls = assert_each_second_once(&stage, "/tick").await;
    assert!(
        !calls
            .iter()
            .any(|call| call.path == "/tick" && call.version == "3")
    );
}
