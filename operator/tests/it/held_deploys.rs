//! Which deploys the chart's policies hold or refuse, with a real operator.

use cabloy_testkit::wait::until;
use serde_json::{Value, json};

use crate::admission_policy::{DISCOVERY, first_replica_set, install_policies, until_waits};
use crate::harness::{SOON, Stage, deployment, env, make_ready, shop, text};

const HEAP: &str = "--max-old-space-size=300";

async fn with_policies(prefix: &str) -> Stage {
    let stage = Stage::set(prefix).await;
    install_policies(stage.cluster, &stage.namespace).await;
    stage
}

/// The API server needs a while to load a policy and its resource.
async fn until_policy_works(stage: &Stage) {
    until_waits(stage.cluster, &stage.namespace, &first_replica_set(), true).await;
}

fn app(workload: &mut Value) -> &mut Value {
    &mut workload["spec"]["template"]["spec"]["containers"][0]
}

fn release(number: u8) -> Value {
    let mut web = deployment("web");
    app(&mut web)["image"] = json!(format!("shop:{number}"));
    web
}

fn with_flags(mut web: Value) -> Value {
    app(&mut web)["env"] = json!([{ "name": "NODE_OPTIONS", "value": HEAP }]);
    web
}

fn with_short_probe(mut web: Value) -> Value {
    app(&mut web)["startupProbe"] =
        json!({ "tcpSocket": { "port": 7002 }, "periodSeconds": 3, "failureThreshold": 100 });
    web
}

fn typo() -> Value {
    let target = json!({ "http": { "path": "/report" } });
    json!({ "schedules": [{ "name": "report", "cron": "0 0 30 2 *", "target": target }] })
}

fn migration() -> Value {
    json!({ "startups": [{ "name": "migrate", "target": { "command": ["knex"] } }] })
}

async fn until_starts(stage: &Stage, image: &str) {
    let images = "--output=jsonpath={.items[*].spec.template.spec.containers[0].image}";
    until(&format!("a ReplicaSet of {image}"), DISCOVERY, async || {
        let found = stage.kubectl(&["get", "replicasets", images]).await;
        found.contains(image).then_some(()).ok_or(found)
    })
    .await;
}

async fn until_refused(stage: &Stage, verb: &str, web: &Value) {
    let args = [
        verb,
        "--dry-run=server",
        "--namespace",
        &*stage.namespace,
        "--filename=-",
    ];
    until(&format!("a refusal of {verb}"), DISCOVERY, async || {
        let output = stage.cluster.kubectl_with(&args, &web.to_string()).await;
        let advice = "workloads[].nodeOptions of CabloyCluster shop";
        let is_refused = !output.status.success() && output.stderr.contains(advice);
        is_refused.then_some(()).ok_or(output.stderr)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_resource_that_cannot_be_applied_stops_no_deploy_of_an_app_that_serves_without_it() {
    for (spec, condition, reason) in [
        (typo(), "Accepted", "Invalid"),
        (migration(), "WorkloadsApplied", "StartupProbeTooShort"),
    ] {
        let stage = with_policies("not-adopted").await;
        stage.apply(&with_short_probe(release(1))).await;
        make_ready(stage.cluster, &stage.namespace).await;
        stage.apply(&shop(&spec)).await;
        stage
            .await_condition("shop", condition, "False", reason)
            .await;
        until_policy_works(&stage).await;

        stage.apply(&with_short_probe(release(2))).await;
        until_starts(&stage, "shop:2").await;

        stage
            .edit(&json!({ "schedules": null, "startups": null }))
            .await;
        stage.await_agent("deployment", "web").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_first_command_that_cannot_be_applied_stops_no_deploy() {
    let stage = with_policies("first-command").await;
    stage.apply(&with_short_probe(release(1))).await;
    make_ready(stage.cluster, &stage.namespace).await;
    let generic = json!({ "app": { "framework": "generic" }, "nativeSchedules": null });
    stage.apply(&shop(&generic)).await;
    stage.await_agent("deployment", "web").await;
    make_ready(stage.cluster, &stage.namespace).await;
    stage.edit(&migration()).await;
    stage
        .await_condition("shop", "WorkloadsApplied", "False", "StartupProbeTooShort")
        .await;
    until_policy_works(&stage).await;

    stage.apply(&with_short_probe(release(2))).await;
    until_starts(&stage, "shop:2").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn an_edit_that_replaces_node_options_is_refused_and_an_undo_is_not() {
    for strategy in ["RollingUpdate", "Recreate"] {
        let release = |number: u8| {
            let mut web = release(number);
            web["spec"]["strategy"] = json!({ "type": strategy });
            web
        };
        let stage = with_policies("own-flags").await;
        for web in [with_flags(release(0)), release(1)] {
            stage.apply(&web).await;
            make_ready(stage.cluster, &stage.namespace).await;
        }
        stage.apply(&shop(&json!({}))).await;
        stage.await_agent("deployment", "web").await;
        make_ready(stage.cluster, &stage.namespace).await;

        for verb in ["apply", "replace"] {
            until_refused(&stage, verb, &with_flags(release(2))).await;
        }

        let workloads = json!([{ "name": "web", "nodeOptions": HEAP }]);
        stage.edit(&json!({ "workloads": workloads })).await;
        stage.apply(&release(2)).await;
        until_starts(&stage, "shop:2").await;
        until("the flags", SOON, async || {
            let web = stage.get("deployment", "web").await;
            text(env(&web, "NODE_OPTIONS")).ends_with(&format!("preload.cjs {HEAP}"))
        })
        .await;

        // The first revision is older than the resource, and has its own variable.
        stage
            .kubectl(&["rollout", "undo", "deployment/web", "--to-revision=1"])
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_deployment_that_has_lost_its_fields_waits_and_the_advised_undo_keeps_its_release() {
    let stage = with_policies("replaced").await;
    stage.apply(&release(1)).await;
    make_ready(stage.cluster, &stage.namespace).await;
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    make_ready(stage.cluster, &stage.namespace).await;
    stage.settle("shop").await;
    stage.edit(&typo()).await;
    stage
        .await_condition("shop", "Accepted", "False", "Invalid")
        .await;
    until_policy_works(&stage).await;

    stage.replace(&release(2)).await;
    let message = stage
        .await_condition("shop", "RolledOut", "False", "DeployWaiting")
        .await;
    let option = message
        .split([' ', ','])
        .find(|word| word.starts_with("--to-revision="))
        .unwrap();
    stage
        .kubectl(&["rollout", "undo", "deployment/web", option])
        .await;
    let mut web = stage.await_agent("deployment", "web").await;
    assert_eq!(app(&mut web)["image"], "shop:1");
}
