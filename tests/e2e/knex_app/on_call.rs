//! A person on call follows failed jobs and a failed run: in the terminal, in their own dashboard, and in the team's.

use std::net::SocketAddr;

use cabloy_testkit::npm;
use cabloy_testkit::process::program;
use cabloy_testkit::wait::until;
use cabloy_tests::testbed::{CHART, OPERATOR, OPERATOR_NAMESPACE, POD, Testbed, helm};
use cabloy_tests::{images, require_node};
use serde_json::{Value, json};

use super::{admin, deployment, log, prepare, until_ready};
use crate::cli::{Dashboard, User};

const KEY: &str = "key+of/the=team";

async fn add_jobs(stage: &Testbed, name: &str, count: u32) {
    let script = format!(
        "for (let i = 0; i < {count}; i++) fetch('http://127.0.0.1:7002/add/{name}').catch(() => {{}})"
    );
    let exec = [
        "--namespace",
        stage.namespace(),
        "exec",
        "deployment/shop-web",
        "--container=app",
        "--",
        "node",
        "-e",
        &script,
    ];
    // A poison job can end the container before this script has ended.
    _ = stage.cluster.kubectl(&exec).await;
}

/// Waits until Redis has this number of failed jobs. Returns the newest one's id.
async fn until_failed(stage: &Testbed, count: usize) -> String {
    until("failed jobs", POD, async || {
        let ids: Vec<String> = stage
            .ask("redis-main", &["ZRANGE", "bull:mails:failed", "0", "-1"])
            .await;
        (ids.len() == count)
            .then(|| ids.last().cloned().unwrap_or_default())
            .ok_or(format!("{ids:?}"))
    })
    .await
}

async fn in_browser(arguments: &[&str]) {
    let mut node = tokio::process::Command::new("node");
    node.arg(npm::fixture("dashboard").join("on-call.js"))
        .args(arguments);
    let output = node
        .env("NODE_PATH", npm::modules("dashboard"))
        .kill_on_drop(true)
        .output()
        .await
        .unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

/// Starts two pods, which are also the receiver of messages.
async fn start_app(stage: &Testbed) {
    stage
        .kubectl(&[
            "create",
            "secret",
            "generic",
            "notify",
            "--from-literal=ops.url=http://shop-web:7002/robot",
        ])
        .await;
    let notifications =
        json!({"secretRef": {"name": "notify"}, "receivers": [{"name": "ops", "type": "Webhook"}]});
    prepare(stage, &json!({"notifications": notifications})).await;
    stage
        .apply(&deployment("shop-web", 2, "1", &["node", "server.js"]).to_string())
        .await;
    until_ready(stage).await;
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_poison_job_is_removed_and_a_message_leads_to_its_error() {
    let stage = &Testbed::new(require_node!(), "jobs", &["redis-main"]).await;
    start_app(stage).await;
    add_jobs(stage, "invoice", 12).await;
    until_failed(stage, 12).await;
    in_the_terminal(stage).await;

    add_jobs(stage, "poison", 1).await;
    until_failed(stage, 13).await;
    until_ready(stage).await;
    let folder = tempfile::tempdir().unwrap();
    let dashboard = Dashboard::start(stage, folder.path()).await;
    in_browser(&["job", &dashboard.url()]).await;
    until_failed(stage, 12).await;

    with_the_team(stage).await;
    let mei = admin(stage);
    let removed = mei
        .expect(&["remove", "mails", "--all"], 0, "Jobs removed: 12.")
        .await;
    assert!(
        removed.contains("to remove, with their data: 12"),
        "{removed}"
    );
    until_failed(stage, 0).await;
}

async fn in_the_terminal(stage: &Testbed) {
    let mei = admin(stage);
    add_jobs(stage, "poison", 1).await;
    let id = &until_failed(stage, 13).await;
    let facts = [
        "the app exited with code 1",
        "may have ended its process",
        "queues mails --failed",
    ];
    mei.await_answer(&["status"], 0, &facts).await;
    mei.expect(&["queues", "mails", "--failed"], 0, "Errors of all 13 jobs")
        .await;
    let job = mei
        .expect(
            &["queues", "mails", "--failed", id],
            0,
            "<script>mei@example.com\\u001b",
        )
        .await;
    assert!(
        job.contains("poison") && job.contains("can end a pod again"),
        "{job}"
    );

    stage.kubectl(&["create", "serviceaccount", "li"]).await;
    stage
        .kubectl(&[
            "create",
            "role",
            "li",
            "--verb=get,list",
            "--resource=cabloyclusters,pods,pods/proxy",
        ])
        .await;
    let account = format!("--serviceaccount={}:li", stage.namespace());
    stage
        .kubectl(&["create", "rolebinding", "li", "--role=li", &account])
        .await;
    let kubeconfig = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(
        &kubeconfig,
        json!(stage.cluster.kubeconfig_of(stage.namespace(), "li").await).to_string(),
    )
    .unwrap();
    let li = User {
        kubeconfig: kubeconfig.path(),
        namespace: stage.namespace(),
    };
    let seen = li
        .expect(
            &["queues", "mails", "--failed", "1"],
            0,
            "lack the right to create pods/exec",
        )
        .await;
    assert!(
        seen.contains("server.js:") && !seen.contains("example.com"),
        "{seen}"
    );
    li.expect(&["remove", "mails", id], 3, "you lack a right")
        .await;

    mei.expect(&["remove", "mails", id], 0, "Jobs removed: 1.")
        .await;
    mei.expect(&["remove", "mails", id], 1, "no such failed job")
        .await;
    until("the Event", OPERATOR, async || {
        let events = stage.kubectl(&["events", "--for=cabloycluster/shop"]).await;
        events
            .contains("admin has removed failed jobs: 1 (queue mails, failed until")
            .then_some(())
            .ok_or(events)
    })
    .await;
    until_ready(stage).await;
}

/// Lets the chart run the dashboard under a path prefix, and follows the link in a message.
async fn with_the_team(stage: &Testbed) {
    let cluster = stage.cluster;
    let folder = tempfile::tempdir().unwrap();
    let name = format!("localhost/cabloy-cli:{}", images::VERSION);
    cluster
        .import_image(
            &images::of_program(&program("cabloy").unwrap(), &name, folder.path()).unwrap(),
        )
        .await;
    let kubectl = async |arguments: &[&str]| {
        cluster
            .kubectl(&[&["--namespace", OPERATOR_NAMESPACE], arguments].concat())
            .await
            .success()
    };
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "team"}, "stringData": {"key": KEY}});
    let apply = ["--namespace", OPERATOR_NAMESPACE, "apply", "--filename=-"];
    let _ = cluster
        .kubectl_with(&apply, &secret.to_string())
        .await
        .success();
    let values = "--set=dashboard.enabled=true,dashboard.keySecretRef.name=team,dashboard.url=http://ops.example/cabloy";
    helm(
        cluster,
        &["upgrade", "cabloy", CHART, "--reuse-values", values],
    )
    .await;

    let address = "--output=jsonpath={.items[0].status.podIP}";
    let address = kubectl(&[
        "get",
        "pods",
        "--selector=app.kubernetes.io/name=cabloy-dashboard",
        address,
    ])
    .await;
    let address = stage
        .reach(SocketAddr::new(address.parse().unwrap(), 7099))
        .await;
    // Only the new operator hands this request on, so the agents then know the address too.
    let mei = admin(stage);
    mei.expect(&["run", "fails"], 1, "no ink").await;
    let link = until("a message", POD, async || {
        let log = log(stage).await;
        let message: Option<Value> = log
            .lines()
            .find(|line| line.contains("io.cabloy.notification") && line.contains("run fails"))
            .inspect(|line| assert!(!line.contains("no ink"), "the error is in {line}"))
            .map(|line| serde_json::from_str(line).unwrap());
        // The message can have other lines too.
        let link = message.and_then(|message| {
            let item = message["items"]
                .as_array()?
                .iter()
                .find(|item| item["name"] == "fails")?;
            Some(item["link"].as_str()?.to_owned())
        });
        link.ok_or(log)
    })
    .await;
    assert!(link.contains("/runs/fails"), "{link}");
    in_browser(&[
        "team",
        &link.replace("ops.example", &address.to_string()),
        KEY,
    ])
    .await;

    let account =
        format!("--as=system:serviceaccount:{OPERATOR_NAMESPACE}:cabloy-cabloy-operator-dashboard");
    let rights = stage.kubectl(&["auth", "can-i", "--list", &account]).await;
    assert!(rights.contains("cabloyclusters"), "{rights}");
    for forbidden in ["secrets", "pods/", "patch"] {
        assert!(!rights.contains(forbidden), "{rights}");
    }
    helm(cluster, &["upgrade", "cabloy", CHART, "--reset-values"]).await;
}

/// Starts the app, and adds a job that ends its process each time that it starts.
async fn start_with_a_poison_image(stage: &Testbed) {
    start_app(stage).await;
    add_jobs(stage, "poison-image", 1).await;
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_job_that_keeps_ending_the_pods_is_the_first_problem_and_its_command_ends_it() {
    let stage = &Testbed::new(require_node!(), "stalls", &["redis-main"]).await;
    start_with_a_poison_image(stage).await;
    let mei = admin(stage);
    let status = until("the problem", POD, async || {
        let (_, status) = mei.cabloy(&["status"]).await;
        let mut lines = status.lines();
        let first = lines.find(|line| line.contains("JobStalling") || line.contains("CrashLoop"));
        let is_first = first.is_some_and(|line| line.contains("JobStalling"))
            && lines
                .next()
                .is_some_and(|line| line.contains("cabloy cancel images 1 --namespace"));
        is_first.then(|| status.clone()).ok_or(status)
    })
    .await;
    assert!(status.contains("the app exited with code 1"), "{status}");

    mei.expect(&["remove", "images", "1"], 1, "not among the failed ones")
        .await;
    mei.expect(&["cancel", "images", "1"], 0, "The job has failed")
        .await;
    until_ready(stage).await;
    mei.expect(&["queues", "images", "1"], 0, "mei@example.com")
        .await;
    mei.expect(
        &["remove", "images", "--all", "--match", "stalled"],
        0,
        "Jobs removed: 1.",
    )
    .await;
    until("the Event", OPERATOR, async || {
        let events = stage.kubectl(&["events", "--for=cabloycluster/shop"]).await;
        events.contains("admin has cancelled a job that stalls (queue images)")
    })
    .await;
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_job_that_keeps_ending_the_pods_is_cancelled_in_the_browser() {
    let stage = &Testbed::new(require_node!(), "stalls-page", &["redis-main"]).await;
    start_with_a_poison_image(stage).await;
    let mei = admin(stage);
    mei.await_answer(&["queues"], 0, &["images: job 1 has stalled"])
        .await;
    let folder = tempfile::tempdir().unwrap();
    let dashboard = Dashboard::start(stage, folder.path()).await;
    in_browser(&["stalls", &dashboard.url()]).await;
    until_ready(stage).await;
}
