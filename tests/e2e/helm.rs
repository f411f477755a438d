//! Uses the chart of the operator, and the example chart of an app, with both major versions of Helm.

use cabloy_testkit::cache::checkout;
use cabloy_testkit::process::program;
use cabloy_testkit::require;
use cabloy_testkit::wait::until;
use cabloy_tests::cluster::{Cluster, Shape};
use cabloy_tests::require_node;
use cabloy_tests::supervisor::check_node;
use cabloy_tests::testbed::{CHART, POD, Testbed, import_images};
use cabloy_tests::tools::{Tools, helm_4};
use serde_json::Value;

use crate::cli::User;

/// Chart of a user. The workload of its resource does not exist.
const BROKEN_CHART: &str = r#"
chart=$(mktemp -d)
mkdir "$chart/templates"
printf 'apiVersion: v2\nname: shop\nversion: 1.0.0\n' > "$chart/Chart.yaml"
"#;

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_helm_3_and_4_install_test_upgrade_and_remove_the_chart() {
    require!(check_node());
    let cluster = Cluster::start(Shape::Node).unwrap();
    import_images(&cluster).await;
    for (major, program) in [(3, Tools::get().helm.clone()), (4, helm_4().unwrap())] {
        let helm = async |args: &str| {
            cluster
                .shell(&format!(
                    "{} --namespace cabloy-system {args}",
                    program.display()
                ))
                .await
        };
        assert!(
            helm("version --short")
                .await
                .success()
                .starts_with(&format!("v{major}."))
        );
        let _ = helm(&format!("install cabloy {CHART} --create-namespace --wait"))
            .await
            .success();
        let _ = helm("test cabloy --logs").await.success();
        if major == 4 {
            let install = format!(
                r#"{BROKEN_CHART} cp {CHART}/../../examples/minimal.yaml "$chart/templates"
                {} install shop "$chart" --wait --timeout 15s"#,
                program.display()
            );
            let broken = cluster.shell(&install).await;
            assert!(
                !broken.status.success() && broken.stderr.contains("CabloyCluster"),
                "{broken:?}"
            );
        }
        let _ = helm(&format!(
            "upgrade cabloy {CHART} --set replicas=1,log.level=debug --wait"
        ))
        .await
        .success();
        let _ = cluster.shell("kubectl --namespace cabloy-system scale deployment --all --replicas 0
            kubectl --namespace cabloy-system wait pod --selector app.kubernetes.io/name=cabloy-operator --for delete --timeout 1m").await.success();
        let failed = helm("test cabloy --logs").await;
        assert!(
            !failed.status.success() && failed.stdout.contains("no operator works"),
            "{failed:?}"
        );
        let _ = helm("uninstall cabloy --wait").await.success();
        let left = "kubectl get deployments,clusterroles,validatingadmissionpolicies \
                    --all-namespaces --output name";
        assert!(!cluster.shell(left).await.success().contains("cabloy"));
    }
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_helm_3_and_4_install_upgrade_fail_and_roll_back_the_example_chart() {
    let cluster = require_node!();
    let cabloy = program("cabloy").unwrap();
    let chart = checkout().join("examples/chart");
    for helm in [Tools::get().helm.clone(), helm_4().unwrap()] {
        let stage = Testbed::new(cluster, "chart", &["redis"]).await;
        let namespace = stage.namespace();
        let user = User {
            kubeconfig: cluster.kubeconfig(),
            namespace,
        };
        let helm = format!("{} --namespace {namespace}", helm.display());
        // Retries would only make the failure take longer.
        let release = |values: &str| {
            let chart = chart.display();
            format!("shop {chart} --set replicas=1,migration.retry.limit=0,{values}")
        };
        let plan = async |values: &str| {
            let release = release(values);
            let plan = format!("{} plan - --namespace {namespace}", cabloy.display());
            let script = format!("{helm} template {release} | {plan}");
            cluster.shell(&script).await.success()
        };
        let deploy = async |values: &str| {
            let script = format!("{helm} upgrade --install {}", release(values));
            let _ = cluster.shell(&script).await.success();
        };
        let wait = ["status", "--wait", "--timeout=3m"];

        // The testbed's Redis has this image.
        let without_node = plan("image=redis:7").await;
        assert!(without_node.contains("without Node.js"), "{without_node}");
        let first = plan("image=shop:1").await;
        assert!(first.contains("the file creates it"), "{first}");
        deploy("image=shop:1").await;
        user.expect(&wait, 0, "").await;
        // The route answers only requests with the `Host` of the probe.
        user.expect(&["run", "report"], 0, "").await;
        let same = plan("image=shop:1").await;
        assert!(same.contains("no restart"), "{same}");

        let with_plugin = "image=shop:1,env.PLUGIN=reviews";
        let upgrade = plan(with_plugin).await;
        assert!(
            upgrade.contains("runs again") && upgrade.contains("1 pod restarts"),
            "{upgrade}"
        );
        deploy(with_plugin).await;
        user.expect(&wait, 0, "").await;

        deploy("image=shop:2,env.FAIL=yes").await;
        user.expect(&wait, 1, "duplicate rows").await;
        let rollback = format!("{helm} rollback shop");
        let _ = cluster.shell(&rollback).await.success();
        user.expect(&wait, 0, "").await;
        until("the log without its pod", POD, async || {
            let (code, said) = user.cabloy(&["logs", "startup/migrate", "--failed"]).await;
            let is_kept = code == 0 && said.contains("is gone") && said.contains("column coupon");
            is_kept.then_some(()).ok_or(said)
        })
        .await;

        let history = ["history", "startup/migrate", "--output=json"];
        let history: Value = serde_json::from_str(&user.expect(&history, 0, "").await).unwrap();
        let rows = history["rows"].as_array().unwrap();
        let done = rows.iter().filter(|row| row["result"] == "Done");
        assert_eq!(done.count(), 2, "{history}");
    }
}
