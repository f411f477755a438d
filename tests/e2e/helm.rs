//! Installs, tests, upgrades and removes the chart with both major versions of Helm.

use cabloy_testkit::require;
use cabloy_tests::cluster::{Cluster, Shape};
use cabloy_tests::supervisor::check_node;
use cabloy_tests::testbed::{CHART, import_images};
use cabloy_tests::tools::{Tools, helm_4};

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
