//! Upgrades a running app from an earlier release, while a schedule counts each second.

use std::collections::BTreeSet;

use cabloy_testkit::release::Release;
use cabloy_testkit::require;
use cabloy_testkit::wait::until;
use cabloy_tests::testbed::{CHART, OPERATOR, POD, SERVERS, Testbed, helm, shop_manifest};
use cabloy_tests::{images, require_node};
use kube::ResourceExt as _;
use serde_json::json;

use crate::deploys::{migration, migrations};
use crate::ticks::{assert_each_second_once, more_ticks, ticking};

/// Installs the chart of a release. Its commit is the tag of its images.
async fn install(stage: &Testbed, release: &Release) {
    let folder = tempfile::tempdir().unwrap();
    let mut args = vec![
        release
            .source
            .join("charts/cabloy-operator")
            .display()
            .to_string(),
    ];
    for (program, value) in [
        ("cabloy-operator", "image"),
        ("cabloy-agent", "agent.image"),
    ] {
        let (repository, tag) = (format!("localhost/{program}"), &release.commit);
        let (program, name) = (
            release.programs().join(program),
            format!("{repository}:{tag}"),
        );
        stage
            .cluster
            .import_image(&images::of_program(&program, &name, folder.path()).unwrap())
            .await;
        args.push(format!(
            "--set-string={value}.repository={repository},{value}.tag={tag}"
        ));
    }
    let args = ["upgrade", "cabloy"]
        .into_iter()
        .chain(args.iter().map(String::as_str));
    helm(stage.cluster, &args.collect::<Vec<_>>()).await;
}

/// Upgrades to this version with all values of the installed one, except for the tags of the images.
async fn upgrade(stage: &Testbed) {
    let tags = "--set-string=image.tag=,agent.image.tag=";
    helm(
        stage.cluster,
        &["upgrade", "cabloy", CHART, "--reuse-values", tags],
    )
    .await;
}

/// Returns the names of the pods, each with the tag of its agent.
async fn pods(stage: &Testbed) -> BTreeSet<(String, String)> {
    let pods = stage.pods().await.into_iter().map(|pod| {
        let agent = pod.spec.as_ref().unwrap().init_containers.as_ref().unwrap()[0]
            .image
            .clone();
        (
            pod.name_any(),
            agent.unwrap().rsplit(':').next().unwrap().to_owned(),
        )
    });
    pods.collect()
}

/// Waits until all pods are ready with the agent of this version, and have run some ticks.
async fn runs_with(stage: &Testbed, version: &str) {
    until(&format!("agents of {version}"), POD, async || {
        stage.rolled_out("deployment/shop-web").await;
        let pods = pods(stage).await;
        pods.iter()
            .all(|(_, tag)| tag == version)
            .then_some(())
            .ok_or(format!("{pods:?}"))
    })
    .await;
    more_ticks(stage, "/tick", 3).await;
}

async fn migrated_versions(stage: &Testbed) -> Vec<String> {
    let starts = migrations(stage)
        .await
        .into_iter()
        .filter(|(_, event)| event == "start");
    starts.map(|(version, _)| version).collect()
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
        install(stage, &release).await;
        stage.app(2, "1").await;
        let spec = json!({"schedules": ticking(), "startups": migration("/migrate")});
        stage.apply(&shop_manifest(&spec)).await;
        stage.condition("Ready", "True", "", POD).await;
        runs_with(stage, &release.commit).await;

        let before = pods(stage).await;
        upgrade(stage).await;
        restarts_no_pod(before).await;
        let restart = ["rollout", "restart", "deployment/shop-web"];
        stage.app(2, "2").await;
        runs_with(stage, &release.commit).await;
        stage.kubectl(&restart).await;
        runs_with(stage, images::VERSION).await;
        stage
            .condition("WorkloadsApplied", "True", "Applied", OPERATOR)
            .await;

        let before = pods(stage).await;
        helm(cluster, &["rollback", "cabloy"]).await;
        restarts_no_pod(before).await;
        stage.app(2, "1").await;
        runs_with(stage, &release.commit).await;
        assert_eq!(migrated_versions(stage).await, ["1", "2"]);
        assert_each_second_once(stage, "/tick").await;
    };
    stage.without_operator(test).await;
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_an_upgrade_from_format_1_rolls_once_and_repeats_nothing() {
    let cluster = require_node!();
    let release = require!(Release::of("21eef43"));
    let mut stage = Testbed::new(cluster, "format-1", &SERVERS).await;
    let test = async |stage: &Testbed| {
        install(stage, &release).await;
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
        runs_with(stage, &release.commit).await;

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
        upgrade(stage).await;
        runs_with(stage, images::VERSION).await;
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
