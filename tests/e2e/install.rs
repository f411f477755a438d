//! Installs the operator with the commands that `cabloy doctor` advises.

use cabloy_testkit::cache::checkout;
use cabloy_tests::cluster::{Cluster, Shape};

use crate::cli::User;

#[tokio::test]
async fn the_command_that_doctor_advises_installs_the_chart_after_kubectl_has_applied_the_crd() {
    let cluster = Cluster::start(Shape::ControlPlane).unwrap();
    let in_checkout = async |script: &str| {
        let script = format!("cd {}\n{script}", checkout().display());
        cluster.shell(&script).await.success()
    };
    in_checkout("kubectl apply --filename crds/cabloyclusters.yaml").await;
    cluster.await_crd().await;

    let admin = User {
        kubeconfig: cluster.kubeconfig(),
        namespace: "default",
    };
    let answer = admin.expect(&["doctor"], 1, "no operator runs").await;
    let command: Vec<_> = answer
        .lines()
        .skip_while(|line| !line.trim_start().starts_with("helm install"))
        .take_while(|line| line.starts_with(' '))
        .collect();
    in_checkout(&command.join("\n").replace("REGISTRY", "localhost")).await;

    // This cluster has no node that could run the pod.
    let installed = "Deployment cabloy-system/cabloy-operator has no available pod";
    admin.expect(&["doctor"], 1, installed).await;
}
