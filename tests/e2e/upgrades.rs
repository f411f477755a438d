//! Upgrades a running app from the last release by the guide, and goes back, while a schedule counts each second.

mod guide;

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, resume_unwind};

use cabloy_testkit::release::Release;
use cabloy_testkit::require;
use cabloy_testkit::wait::until;
use cabloy_tests::testbed::{OPERATOR, POD, SERVERS, Testbed, shop_manifest};
use cabloy_tests::{images::VERSION, require_node};
use futures::FutureExt as _;
use kube::ResourceExt as _;
use serde_json::json;

use self::guide::{REGISTRY, User};
use crate::deploys::{migration, migrations};
use crate::ticks::{assert_each_second_once, more_ticks, ticking};

const BUILD: &str = "2. Build and push the images";
const UPDATE_AGENTS: &str = "4. Update the agents";

/// Body with which the app refuses a call.
const ERROR: &str = r#"{"code":0}"#;

/// The operator writes a failure that only repeats at most this late.
const STATUS_AGE: jiff::SignedDuration = jiff::SignedDuration::from_secs(15);

/// Installs the old chart, with a value that an upgrade must keep, and one that it must reset.
async fn install_with_helm(user: &User<'_>, release: &Release) {
    user.shell(&format!(
        "helm upgrade cabloy ./old --namespace cabloy-system --wait --timeout=2m --reset-values \
         --set podLabels.team=shop,agent.image.tag={}",
        release.version
    ))
    .await;
}

/// Replaces the operator with that of the old `install.yaml` while `test` runs.
async fn with_install_yaml(user: &User<'_>, test: impl AsyncFnOnce()) {
    let install_and_test = async {
        user.shell(
            "helm template cabloy-operator ./old --namespace cabloy-system --kube-version 1.33.0 --skip-tests > old.yaml
            kubectl delete deployments --all --cascade=foreground --namespace cabloy-system
            kubectl apply --filename old.yaml
            kubectl rollout status deployment/cabloy-operator --namespace cabloy-system --timeout=2m",
        )
        .await;
        test().await;
    };
    let result = AssertUnwindSafe(install_and_test).catch_unwind().await;
    // The selector spares the namespace and the CRD, which other tests need.
    user.shell(
        "kubectl delete --filename old.yaml --filename target/dist/install.yaml --ignore-not-found \
         --selector app.kubernetes.io/instance=cabloy-operator
         kubectl delete pods --namespace cabloy-system --selector app.kubernetes.io/instance=cabloy-operator",
    )
    .await;
    result.unwrap_or_else(|panic| resume_unwind(panic));
}

/// Returns the names of the pods, each with the image of its agent.
async fn pods(stage: &Testbed) -> BTreeSet<(String, String)> {
    stage
        .pods()
        .await
        .into_iter()
        .map(|pod| {
            let agent = pod.spec.as_ref().unwrap().init_containers.as_ref().unwrap()[0]
                .image
                .clone();
            (pod.name_any(), agent.unwrap())
        })
        .collect()
}

/// Waits until all pods are ready with the agent of this version, and have run some ticks.
async fn runs_with(stage: &Testbed, version: &str) {
    let image = format!("{REGISTRY}/cabloy-agent:{version}");
    until(&format!("agents of {version}"), POD, async || {
        stage.rolled_out("deployment/shop-web").await;
        let pods = pods(stage).await;
        let running: Vec<_> = stage
            .agents()
            .await
            .into_iter()
            .map(|agent| agent.version)
            .collect();
        (pods.iter().all(|(_, agent)| *agent == image) && running == [version; 2])
            .then_some(())
            .ok_or(format!("{pods:?} run {running:?}"))
    })
    .await;
    more_ticks(stage, "/tick", 3).await;
    shows_the_failure(stage).await;
}

/// Waits until the status quotes the app's error for a recent tick. No pair of versions may lose that text.
async fn shows_the_failure(stage: &Testbed) {
    let since = jiff::Timestamp::now();
    until("the error in the status", POD, async || {
        let schedules = stage.shop().await.status.unwrap_or_default().schedules;
        let failing = schedules.iter().find(|schedule| schedule.name == "refuse");
        let problem = failing.and_then(|schedule| schedule.problem.as_ref());
        let is_shown = problem.is_some_and(|problem| {
            let tick = problem
                .tick
                .as_ref()
                .and_then(|tick| tick.parse::<jiff::Timestamp>().ok());
            problem.message.contains(ERROR) && tick > Some(since - STATUS_AGE)
        });
        is_shown.then_some(()).ok_or(format!("{schedules:?}"))
    })
    .await;
}

/// Returns whether the port of an agent shows that error without the token.
async fn is_error_public(stage: &Testbed) -> bool {
    let agents = stage.agents().await;
    agents
        .iter()
        .flat_map(|agent| &agent.schedules)
        .flat_map(|schedule| &schedule.results)
        .any(|run| run.message.contains(ERROR))
}

/// Returns all that a restart of the app would change. The template changes first, before any pod ends.
async fn app_state(stage: &Testbed) -> (String, BTreeSet<(String, String, i32)>) {
    let get = [
        "get",
        "deployment/shop-web",
        "--output=jsonpath={.spec.template}",
    ];
    let mut restart_counts = BTreeSet::new();
    for pod in stage.pods().await {
        let status = pod.status.as_ref().unwrap();
        let containers = [&status.init_container_statuses, &status.container_statuses];
        for container in containers.into_iter().flatten().flatten() {
            let name = container.name.clone();
            restart_counts.insert((pod.name_any(), name, container.restart_count));
        }
    }
    assert!(!restart_counts.is_empty());
    (stage.kubectl(&get).await, restart_counts)
}

async fn migrated_versions(stage: &Testbed) -> Vec<String> {
    migrations(stage)
        .await
        .into_iter()
        .filter(|(_, event)| event == "start")
        .map(|(version, _)| version)
        .collect()
}

#[tokio::test]
#[ignore = "e2e"]
async fn an_upgrade_a_deploy_and_a_rollback_miss_and_double_no_tick() {
    let cluster = require_node!();
    let release = require!(Release::last());
    let mut stage = Testbed::new(cluster, "upgrade", &SERVERS).await;
    let test = async |stage: &Testbed| {
        // Each operator offers its agent to pods that have another one.
        let restarts_no_pod = async |before| {
            stage
                .condition("WorkloadsApplied", "True", "UpdateAvailable", OPERATOR)
                .await;
            stage.condition("Ready", "True", "", OPERATOR).await;
            more_ticks(stage, "/tick", 3).await;
            stage.condition("AgentsHealthy", "True", "", OPERATOR).await;
            shows_the_failure(stage).await;
            assert_eq!(app_state(stage).await, before);
        };
        let user = User::of(stage, &release).await;
        install_with_helm(&user, &release).await;
        stage.app(2, "1").await;
        let refuse = json!({"name": "refuse", "every": "2s", "target": {"http": {"path": "/refuse?status=400"}}});
        let spec = json!({"schedules": [ticking()[0], refuse], "startups": migration("/migrate")});
        stage.apply(&shop_manifest(&spec)).await;
        stage.condition("Ready", "True", "", POD).await;
        runs_with(stage, &release.version).await;

        let before = app_state(stage).await;
        user.follow(&release.version, &[BUILD, "With Helm"]).await;
        restarts_no_pod(before).await;
        let values = user
            .shell("helm get values cabloy --namespace cabloy-system")
            .await;
        assert!(values.contains("team: shop"), "{values}");
        stage.app(2, "2").await;
        runs_with(stage, &release.version).await;
        user.follow(VERSION, &[UPDATE_AGENTS]).await;
        runs_with(stage, VERSION).await;
        assert!(!is_error_public(stage).await);
        stage
            .condition("WorkloadsApplied", "True", "Applied", OPERATOR)
            .await;

        let before = app_state(stage).await;
        user.follow(VERSION, &["Go back"]).await;
        restarts_no_pod(before).await;
        stage.app(2, "1").await;
        user.follow(&release.version, &[UPDATE_AGENTS]).await;
        runs_with(stage, &release.version).await;

        let before = app_state(stage).await;
        with_install_yaml(&user, async || {
            stage
                .condition("WorkloadsApplied", "True", "Applied", OPERATOR)
                .await;
            user.follow(&release.version, &[BUILD, "With install.yaml"])
                .await;
            restarts_no_pod(before).await;
            user.follow(VERSION, &[UPDATE_AGENTS]).await;
            runs_with(stage, VERSION).await;
        })
        .await;
        assert_eq!(migrated_versions(stage).await, ["1", "2"]);
        assert_each_second_once(stage, "/tick").await;
    };
    stage.without_operator(test).await;
}
