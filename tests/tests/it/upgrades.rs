//! Upgrades a running app from an earlier release by the guide, while a schedule counts each second.

mod guide;

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, resume_unwind};

use cabloy_crds::object_names::REMOVE;
use cabloy_testkit::release::Release;
use cabloy_testkit::require;
use cabloy_testkit::wait::until;
use cabloy_tests::testbed::{OPERATOR, POD, SERVERS, Testbed, shop_manifest};
use cabloy_tests::{images::VERSION, require_node};
use futures::FutureExt as _;
use jiff::Timestamp;
use kube::ResourceExt as _;
use serde_json::json;

use self::guide::{REGISTRY, User};
use crate::deploys::{migration, migrations};
use crate::ticks::{assert_each_second_once, more_ticks, ticking};

const BUILD: &str = "2. Build and push the images";
const UPDATE_AGENTS: &str = "4. Update the agents";

/// Installs the old chart, with a value that an upgrade must keep, and one that it must reset.
async fn install_with_helm(user: &User<'_>, release: &Release) {
    user.shell(&format!(
        "helm upgrade cabloy ./old --namespace cabloy-system --wait --timeout=2m --reset-values \
         --set podLabels.team=shop,agent.image.tag={}",
        release.tag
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
}

/// Asks for what no earlier agent can do, and follows the advice of the warning.
async fn update_agents_that_ignore_a_request(stage: &Testbed, user: &User<'_>) {
    stage.edit(&json!({"queues": {"prefix": "bull"}})).await;
    let request = format!("{REMOVE}=mail/match=ink/{}", Timestamp::now());
    stage
        .kubectl(&["annotate", "cabloycluster/shop", &request])
        .await;
    let warning = stage
        .condition("AgentsHealthy", "False", "OutdatedLeader", POD)
        .await;
    assert!(warning.contains("kubectl rollout restart"), "{warning}");

    user.follow(VERSION, &[UPDATE_AGENTS]).await;
    runs_with(stage, VERSION).await;
    stage.condition("AgentsHealthy", "True", "", POD).await;
    stage.edit(&json!({"queues": null})).await;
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
            assert_eq!(pods(stage).await, before);
        };
        let user = User::of(stage, &release).await;
        install_with_helm(&user, &release).await;
        stage.app(2, "1").await;
        let spec = json!({"schedules": ticking(), "startups": migration("/migrate")});
        stage.apply(&shop_manifest(&spec)).await;
        stage.condition("Ready", "True", "", POD).await;
        runs_with(stage, &release.tag).await;

        let before = pods(stage).await;
        user.follow(&release.version, &[BUILD, "With Helm"]).await;
        restarts_no_pod(before).await;
        let values = user
            .shell("helm get values cabloy --namespace cabloy-system")
            .await;
        assert!(values.contains("team: shop"), "{values}");
        stage.app(2, "2").await;
        runs_with(stage, &release.tag).await;
        update_agents_that_ignore_a_request(stage, &user).await;
        stage
            .condition("WorkloadsApplied", "True", "Applied", OPERATOR)
            .await;

        let before = pods(stage).await;
        user.follow(VERSION, &["Go back"]).await;
        restarts_no_pod(before).await;
        stage.app(2, "1").await;
        user.follow(&release.version, &[UPDATE_AGENTS]).await;
        runs_with(stage, &release.tag).await;

        let before = pods(stage).await;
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

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_an_upgrade_from_format_1_rolls_once_and_repeats_nothing() {
    let cluster = require_node!();
    let release = require!(Release::of("0.1.0-alpha.1"));
    let mut stage = Testbed::new(cluster, "format-1", &SERVERS).await;
    let test = async |stage: &Testbed| {
        let user = User::of(stage, &release).await;
        install_with_helm(&user, &release).await;
        stage.app(2, "1").await;
        let mut startups = migration("/migrate");
        startups[0]["scope"] = json!("Cluster");
        let app = json!({"name": "shop", "generation": "generic", "healthPath": "/healthz"});
        stage
            .apply(&shop_manifest(
                &json!({"app": app, "schedules": ticking(), "startups": startups}),
            ))
            .await;
        stage.condition("Ready", "True", "", POD).await;
        runs_with(stage, &release.tag).await;

        let revisions = async || {
            let list = [
                "get",
                "replicasets",
                "--selector=app=shop-web",
                "--output=name",
            ];
            stage.kubectl(&list).await.lines().count()
        };
        let before = revisions().await;
        user.follow(&release.version, &[BUILD, "With Helm"]).await;
        runs_with(stage, VERSION).await;
        for condition in [
            "Ready",
            "AgentsReachable",
            "RedisReachable",
            "StateKept",
            "CallsSigned",
        ] {
            stage.condition(condition, "True", "", OPERATOR).await;
        }
        assert_eq!(revisions().await, before + 1);
        assert_eq!(migrated_versions(stage).await, ["1"]);
        assert_each_second_once(stage, "/tick").await;
        stage
            .kubectl(&["delete", "cabloycluster", "shop", "--timeout=30s"])
            .await;
    };
    stage.without_operator(test).await;
}
