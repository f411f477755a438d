//! Tests of the operator, `cabloy` and the team's dashboard behind a proxy with faults.

use std::process::Stdio;
use std::time::Duration;

use cabloy_testkit::http::get_with_headers;
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::program;
use cabloy_testkit::wait::until;
use cabloy_tests::api_proxy::{ApiProxy, Fault, Scope};
use cabloy_tests::cluster::{Cluster, Shape};
use futures::future::join_all;
use serde_json::{Value, json};

use crate::cli::cabloy;
use crate::harness::{Operator, SOON, Stage, crd, deployment, install, resource, shop, text};

const FAULTS: [Fault; 3] = [Fault::Throttled, Fault::Silence, Fault::HalfAnswer];

/// Time for the deadline of each request that hangs, and for the backoff after it.
const AFTER_DEADLINES: Duration = Duration::from_mins(2);

/// More resources than one page of a list has, and than the operator reconciles at a time.
const MANY: usize = 12;

/// Returns a namespace whose operator reaches the API server through the proxy.
async fn behind_proxy(name: &str, options: &[&str]) -> (Stage, ApiProxy) {
    let mut stage = Stage::set(name).await;
    let proxy = ApiProxy::start(stage.cluster).await.unwrap();
    stage.operator.process.kill();
    stage.operator =
        Operator::start_as(proxy.kubeconfig(), &stage.namespace, "1.0.0", options).await;
    (stage, proxy)
}

/// Creates apps whose workloads have no pods.
async fn create_apps(stage: &Stage, count: usize) {
    let items = (0..count).flat_map(|index| {
        let name = format!("app-{index}");
        let mut workload = deployment(&name);
        workload["spec"]["replicas"] = json!(0);
        let app = resource(&name, &json!([{ "name": name }]), &json!({}));
        [workload, app]
    });
    let items: Vec<_> = items.collect();
    let list = json!({ "apiVersion": "v1", "kind": "List", "items": items });
    stage.apply(&list).await;
}

async fn await_applied(stage: &Stage, count: usize, timeout: Duration) {
    let is_applied = |resource: &&Value| {
        cabloy_plan::items_of(&resource["status"]["conditions"]).any(|condition| {
            condition["type"] == "WorkloadsApplied" && condition["status"] == "True"
        })
    };
    until("all resources to be applied", timeout, async || {
        let resources = stage.list("cabloycluster").await;
        let applied = resources.iter().filter(is_applied).count();
        (applied == count).then_some(()).ok_or(applied)
    })
    .await;
}

async fn await_hits(proxy: &ApiProxy, count: usize) {
    until("requests with the fault", SOON, async || {
        proxy.hits() >= count
    })
    .await;
}

async fn assert_alive(operator: &Operator) {
    let address = operator.listen.parse().unwrap();
    let (code, text) = get_with_headers(address, "/healthz", "").await.unwrap();
    assert_eq!(code, 200, "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn resources_that_appear_during_a_restart_of_the_api_server_are_applied() {
    let (stage, proxy) = behind_proxy("api-restart", &[]).await;
    proxy.inject(Fault::Unavailable, Scope::All);
    proxy.lose_watches();
    create_apps(&stage, MANY).await;
    await_hits(&proxy, 24).await;
    assert_alive(&stage.operator).await;

    proxy.heal();
    await_applied(&stage, MANY, SOON).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn events_that_get_no_answer_delay_no_status() {
    join_all(FAULTS.map(async |fault| {
        let (stage, proxy) = behind_proxy("no-events", &[]).await;
        proxy.inject(fault, Scope::Path("events.k8s.io".into()));
        create_apps(&stage, 2).await;
        await_hits(&proxy, 1).await;
        await_applied(&stage, 2, SOON).await;
    }))
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_namespace_whose_requests_fail_delays_no_other_and_is_applied_afterwards() {
    join_all(FAULTS.map(async |fault| {
        let mut slow = Stage::set("slow").await;
        slow.operator.process.kill();
        let (stage, proxy) = behind_proxy("quick", &["--watch-namespace", &slow.namespace]).await;
        // A fault of a new watch would hide the resources.
        create_apps(&slow, 1).await;
        await_applied(&slow, 1, SOON).await;

        proxy.inject(fault, Scope::Path(slow.namespace.to_string()));
        create_apps(&slow, MANY).await;
        await_hits(&proxy, 6).await;
        create_apps(&stage, 1).await;
        await_applied(&stage, 1, SOON).await;
        assert_alive(&stage.operator).await;

        proxy.heal();
        await_applied(&slow, MANY, AFTER_DEADLINES).await;
    }))
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn namespaces_whose_lists_cannot_be_read_hold_no_permit_and_the_metric_shows_them() {
    let mut unreadable = Stage::set("no-lists").await;
    let mut stage = Stage::set("lists").await;
    unreadable.operator.process.kill();
    stage.operator.process.kill();
    create_apps(&unreadable, MANY).await;
    let proxy = ApiProxy::start(stage.cluster).await.unwrap();
    let path = format!("{}/controllerrevisions", &*unreadable.namespace);
    proxy.inject(Fault::Throttled, Scope::Path(path));
    let options = [
        "--concurrency=1",
        "--watch-namespace",
        &unreadable.namespace,
    ];
    stage.operator =
        Operator::start_as(proxy.kubeconfig(), &stage.namespace, "1.0.0", &options).await;

    create_apps(&stage, 1).await;
    await_applied(&stage, 1, SOON).await;
    until("the wait in the metric", SOON, async || {
        let metrics = stage.operator.get("/metrics").await;
        let seconds = metrics
            .lines()
            .filter(|line| line.starts_with("cabloy_operator_longest_open_reconcile_seconds"))
            .filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok())
            .fold(0.0, f64::max);
        (seconds > 5.0).then_some(()).ok_or(metrics)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_cleanup_that_hangs_delays_that_of_no_other_namespace() {
    // Only an operator for all namespaces has one cleanup for both, and that would disturb the other tests.
    let cluster: &'static Cluster =
        Box::leak(Box::new(Cluster::start(Shape::ControlPlane).unwrap()));
    install(cluster, &crd()).await;
    let proxy = ApiProxy::start(cluster).await.unwrap();
    let set = async |name: &str, scope: &str| {
        let operator = Operator::start_as(proxy.kubeconfig(), scope, "1.0.0", &[]).await;
        let stage = Stage::new(cluster, cluster.namespace(name).await, operator).await;
        create_apps(&stage, 1).await;
        await_applied(&stage, 1, SOON).await;
        stage
    };
    let stage = set("cleanup", "").await;
    let slow = set("slow-cleanup", "default").await;

    proxy.inject(Fault::Silence, Scope::Path(slow.namespace.to_string()));
    slow.kubectl(&["delete", "cabloycluster", "app-0"]).await;
    await_hits(&proxy, 1).await;
    stage.delete("app-0").await;
    cluster.stop().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_holder_of_the_lease_outlasts_an_outage_and_keeps_its_name() {
    let mut stage = Stage::set("lease-outage").await;
    let proxy = ApiProxy::start(stage.cluster).await.unwrap();
    let lease = format!("--lease={}/operator", &*stage.namespace);
    stage.operator.process.kill();
    stage.operator =
        Operator::start_as(proxy.kubeconfig(), &stage.namespace, "1.0.0", &[&lease]).await;
    create_apps(&stage, 1).await;
    await_applied(&stage, 1, SOON).await;
    let holder = stage.get("lease", "operator").await["spec"]["holderIdentity"].take();

    proxy.inject(Fault::Unavailable, Scope::All);
    until("the operator to stand by", SOON, async || {
        stage
            .operator
            .process
            .log_tail(5)
            .contains("cannot be acquired")
    })
    .await;
    proxy.heal();
    create_apps(&stage, 2).await;
    await_applied(&stage, 2, SOON).await;
    assert_eq!(stage.operator.process.exited(), None);
    let lease = stage.get("lease", "operator").await;
    assert_eq!(lease["spec"]["holderIdentity"], holder);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_watch_that_fails_or_hangs_is_replaced() {
    join_all(FAULTS.map(async |fault| {
        let (stage, proxy) = behind_proxy("lost-watch", &[]).await;
        proxy.inject(fault, Scope::Path("cabloyclusters".into()));
        proxy.lose_watches();
        await_hits(&proxy, 1).await;
        create_apps(&stage, 1).await;
        proxy.heal();
        await_applied(&stage, 1, AFTER_DEADLINES).await;
    }))
    .await;
}

async fn with_schedule(name: &str) -> Stage {
    let stage = Stage::set(name).await;
    let often = json!({ "name": "often", "every": "30s", "target": { "http": { "path": "/x" } } });
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({ "schedules": [often] }))).await;
    await_applied(&stage, 1, SOON).await;
    stage
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_command_ends_with_the_cause_directly_and_through_kubectl() {
    let stage = &with_schedule("cli-faults").await;
    // Only kubectl knows the second flag.
    let ways: [&[&str]; 2] = [
        &["status"],
        &["status", "--as=admin", "--as-group=system:masters"],
    ];
    let cases = FAULTS
        .iter()
        .flat_map(|fault| ways.map(|way| (*fault, way)));
    join_all(cases.map(async |(fault, arguments)| {
        let proxy = ApiProxy::start(stage.cluster).await.unwrap();
        proxy.inject(fault, Scope::Path("cabloyclusters".into()));
        let command = cabloy(proxy.kubeconfig(), &stage.namespace, arguments, "");
        let answer = tokio::time::timeout(AFTER_DEADLINES, command)
            .await
            .unwrap();
        let cause = match fault {
            Fault::Throttled => "Too Many Requests",
            _ => "the cluster does not answer",
        };
        assert!(answer.error.contains(cause), "{fault:?}: {answer:?}");
        assert_ne!(answer.code, Some(0));
    }))
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_request_whose_answer_is_lost_may_be_stored_and_the_command_says_so() {
    let stage = with_schedule("lost-answer").await;
    let proxy = ApiProxy::start(stage.cluster).await.unwrap();
    proxy.inject(Fault::HalfAnswer, Scope::Patches);
    let suspend = ["suspend", "often"];
    let answer = cabloy(proxy.kubeconfig(), &stage.namespace, &suspend, "").await;
    assert!(answer.error.contains("may be stored"), "{answer:?}");
    let resource = stage.get("cabloycluster", "shop").await;
    let suspended = text(&resource["metadata"]["annotations"]["cabloy.io/suspend"]);
    assert!(suspended.contains("often"), "{suspended}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_dashboard_of_a_team_marks_its_last_state_as_old_and_recovers() {
    let stage = &with_schedule("team-faults").await;
    let key = &tempfile::NamedTempFile::new().unwrap();
    std::fs::write(key, "key").unwrap();
    join_all(
        [FAULTS.as_slice(), &[Fault::Unavailable]]
            .concat()
            .into_iter()
            .map(async |fault| {
                let proxy = ApiProxy::start(stage.cluster).await.unwrap();
                let address = format!("127.0.0.1:{}", free_port().unwrap());
                let _dashboard = tokio::process::Command::new(program("cabloy").unwrap())
                    .args(["dashboard", "--listen", &address, "--key-file"])
                    .arg(key.path())
                    .env("KUBECONFIG", proxy.kubeconfig())
                    .stdout(Stdio::null())
                    .kill_on_drop(true)
                    .spawn()
                    .unwrap();
                let path = format!("/{}_shop/", &*stage.namespace);
                let await_page = async |is_old: bool| {
                    let what = format!("{fault:?}: a page that is old: {is_old}");
                    until(&what, AFTER_DEADLINES, async || {
                        // The login is `:key`.
                        let login = "Authorization: Basic OmtleQ==\r\n";
                        let (_, page) = get_with_headers(address.parse().unwrap(), &path, login)
                            .await
                            .unwrap_or_default();
                        let has_error = !page.contains(r#"<span id="error"></span>"#);
                        let is_as_expected = page.contains("often") && has_error == is_old;
                        is_as_expected.then_some(()).ok_or(page)
                    })
                    .await;
                };
                await_page(false).await;
                proxy.inject(fault, Scope::All);
                await_page(true).await;
                proxy.heal();
                await_page(false).await;
            }),
    )
    .await;
}
