//! Runs the files and commands of the getting-started guides as they stand.

use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::path::Path;

use cabloy_testkit::cache::checkout;
use cabloy_testkit::process::program;
use cabloy_tests::cluster::Cluster;
use cabloy_tests::require_node;
use cabloy_tests::testbed::{Testbed, redis_manifest};

use crate::cli::User;

/// An app that knows nothing of the operator, on a port of its own choice.
const APP: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop-web}
spec:
  selector: {matchLabels: {app: shop-web}}
  template:
    metadata: {labels: {app: shop-web}}
    spec:
      terminationGracePeriodSeconds: 10
      containers:
        - name: web
          image: node:26-slim
          ports: [{containerPort: 3000}]
          args:
            - -e
            - >-
              require('http').createServer((request, response) => response.end(console.log(request.method, request.url))).listen(3000);
              process.on('SIGTERM', () => process.exit())
";

/// Returns the code blocks before a heading of a guide without their comments, each with its language.
pub(crate) fn blocks(guide: &str, end_heading: &str) -> Vec<(String, String)> {
    let page = fs::read_to_string(checkout().join("docs").join(guide)).unwrap();
    let (text, _) = page.split_once(end_heading).expect(end_heading);
    let blocks = text
        .split("```")
        .skip(1)
        .step_by(2)
        .filter_map(|block| block.split_once('\n'));
    let code = |block: &str| {
        block
            .lines()
            .map(|line| line.split("  #").next().unwrap().trim_end())
            .flat_map(|line| [line, "\n"])
            .collect()
    };
    blocks
        .map(|(language, block)| (language.to_owned(), code(block)))
        .collect()
}

/// Deploys an app and Redis, and follows the guides up to a first run, with the `cabloy` in the folder `bin`.
pub(crate) async fn follow(cluster: &Cluster, namespace: &str, bin: &Path) {
    let folder = tempfile::tempdir().unwrap();
    let shell = async |script: &str| {
        let folder = folder.path().display();
        let bin = bin.display();
        let script = format!(
            "cd {folder}; [ -e config ] || cp $KUBECONFIG config; export \
             KUBECONFIG=$PWD/config PATH={bin}:$PATH\n{script}"
        );
        cluster.shell(&script).await.success()
    };
    let manifests = [
        APP,
        &redis_manifest("redis", "[--appendonly, 'yes', --appendfsync, always]"),
    ]
    .join("---\n");
    fs::write(folder.path().join("app.yaml"), manifests).unwrap();
    shell(&format!(
        "kubectl config set-context --current --namespace {namespace}
        kubectl apply --filename app.yaml
        kubectl wait deployment --all --for condition=Available --timeout 2m"
    ))
    .await;
    let first_app = blocks("start/first-app.md", "## Take the operator out again");
    let first_schedule = blocks("guides/schedules.md", "## Choose a target");
    for (language, code) in first_app.into_iter().chain(first_schedule) {
        match language.as_str() {
            "yaml" => {
                // The guide asks other HTTP apps for this edit.
                let code = code.replace("framework: cabloy4", "framework: generic");
                // A later snippet goes under the `spec` that the file has already.
                let code = code.strip_prefix("spec:\n").unwrap_or(&code);
                let file = OpenOptions::new()
                    .create(true)
                    .append(true)
                    .open(folder.path().join("shop.yaml"));
                file.unwrap().write_all(code.as_bytes()).unwrap();
            }
            "sh" => drop(shell(&code).await),
            _ => {}
        }
    }
    let log = shell("kubectl logs --selector app=shop-web --container web --tail 100").await;
    assert_eq!(log.trim(), "POST /api/shop/report/nightly");
}

#[tokio::test]
#[ignore = "e2e"]
async fn the_guide_leads_to_a_first_run() {
    let stage = Testbed::new(require_node!(), "guide", &[]).await;
    let cabloy = program("cabloy").unwrap();
    follow(stage.cluster, stage.namespace(), cabloy.parent().unwrap()).await;
}

#[tokio::test]
#[ignore = "e2e"]
async fn the_sample_of_the_readme_ends_with_ok() {
    let stage = Testbed::new(require_node!(), "sample", &[]).await;
    let blocks = blocks("../README.md", "**3. Give one role its own server.**");
    let [.., (_, resource), (_, steps)] = &blocks[..] else {
        panic!("{blocks:?}")
    };
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("shop.yaml"), resource).unwrap();
    let script = format!(
        "cd {}; ln -s {}/examples .; cp $KUBECONFIG config; export KUBECONFIG=$PWD/config
        kubectl config set-context --current --namespace {}
        {steps}",
        folder.path().display(),
        checkout().display(),
        stage.namespace(),
    );
    _ = stage.cluster.shell(&script).await.success();

    let user = User {
        kubeconfig: stage.cluster.kubeconfig(),
        namespace: stage.namespace(),
    };
    let status = user.expect(&["status"], 0, "").await;
    let first_line = status.lines().next().unwrap();
    let is_ok = first_line.split([' ', ',']).any(|word| word == "ok");
    assert!(is_ok, "{status}");
    user.expect(&["doctor"], 0, "no fault").await;
}
