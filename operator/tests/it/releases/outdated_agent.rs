//! `kubectl rollout undo` can bring back a `ReplicaSet` whose agent is older than the last release. The operator must
//! say how to update it, and must not do that itself: a further rollout would disturb an emergency rollback.

use cabloy_testkit::port::PodAddress;
use cabloy_testkit::release;
use cabloy_testkit::wait::until;
use cabloy_tests::releases::Sample;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use super::{items, restored_stage};
use crate::harness::{SOON, Stage, agent, boot, make_ready, text};

const WORKLOAD: &str = "shop-web";

/// Stands in for the agent of the only pod, and gives a recorded answer to `/status`.
struct RecordedAgent {
    _server: JoinSet<()>,
    // Dropped after the server, which listens there.
    _address: PodAddress,
}

impl RecordedAgent {
    async fn start(stage: &Stage, mut answer: Value) -> Self {
        let pod = until("one pod", SOON, async || {
            <[Value; 1]>::try_from(stage.list("pod").await).ok()
        })
        .await;
        let metadata = &pod[0]["metadata"];
        answer["pod"] = metadata["name"].clone();
        answer["election"]["leader"] = metadata["name"].clone();
        answer["revision"]["hash"] = metadata["labels"]["pod-template-hash"].clone();
        // The recorded problems are those of the schedules, which this test has removed.
        answer["schedules"] = json!([]);
        answer["problems"] = json!([]);

        let address = PodAddress::reserve().unwrap();
        let listener = TcpListener::bind(address.agent).await.unwrap();
        let status = axum::routing::get(async move || answer.to_string());
        let router = axum::Router::new().route("/status", status);
        let mut server = JoinSet::new();
        server.spawn(async { axum::serve(listener, router).await.unwrap() });

        let name = text(&metadata["name"]);
        let patch = format!("--patch={}", json!({"status": address.running_status()}));
        let subresource = "--subresource=status";
        stage
            .kubectl(&["patch", "pod", &name, subresource, "--type=merge", &patch])
            .await;
        until("its answer in the status", SOON, async || {
            let status = stage.get("cabloycluster", "shop").await["status"].take();
            (status["leader"]["pod"] == name)
                .then_some(())
                .ok_or(status)
        })
        .await;
        Self {
            _server: server,
            _address: address,
        }
    }
}

/// Waits until the pods have an agent with this version, and are ready.
async fn roll_out(stage: &Stage, version: &str) {
    until(&format!("agents of {version}"), SOON, async || {
        let workload = stage.get("deployment", WORKLOAD).await;
        let image = text(&agent(&workload).unwrap()["image"]);
        image.ends_with(version).then_some(()).ok_or(image)
    })
    .await;
    make_ready(stage.cluster, &stage.namespace).await;
}

/// Waits until the resource has problems with exactly these reasons, and returns them.
async fn await_problems(stage: &Stage, reasons: &[&str]) -> Value {
    until(&format!("the problems {reasons:?}"), SOON, async || {
        let problems = stage.get("cabloycluster", "shop").await["status"]["problems"].take();
        let found = items(&problems).map(|problem| text(&problem["reason"]));
        if found.eq(reasons.iter().copied()) {
            Ok(problems)
        } else {
            Err(problems.to_string())
        }
    })
    .await
}

async fn replica_sets(stage: &Stage) -> Vec<String> {
    let all = stage.list("replicaset").await;
    all.iter()
        .map(|set| text(&set["metadata"]["name"]))
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_undo_to_an_outdated_agent_causes_one_problem_and_no_new_revision() {
    let sample = Sample::of("0.5.0");
    let stage = restored_stage(&sample, "objects.json").await;
    let stored = sample.json("objects.json", &stage.namespace).unwrap();
    for (secret, key) in [("redis", "password"), ("database", "config.json")] {
        let value = format!("--from-literal={key}={{}}");
        stage
            .kubectl(&["create", "secret", "generic", secret, &value])
            .await;
    }
    // Two schedules of the sample fail on purpose, and the next ticks of the others would become overdue.
    let without_schedules = json!({"metadata": {"annotations": null}, "spec": {"schedules": null}});
    let patch = format!("--patch={without_schedules}");
    stage
        .kubectl(&["patch", "cabloycluster/shop", "--type=merge", &patch])
        .await;
    stage.settle("shop").await;
    let workload = format!("deployment/{WORKLOAD}");
    stage.kubectl(&["rollout", "restart", &workload]).await;
    roll_out(&stage, "1.0.0").await;
    stage.settle("shop").await;
    let before = replica_sets(&stage).await;

    stage.kubectl(&["rollout", "undo", &workload]).await;
    roll_out(&stage, "0.5.0").await;
    let answer = sample.json("outdated-agent.json", &stage.namespace);
    let _outdated = RecordedAgent::start(&stage, answer.unwrap()).await;
    stage.settle("shop").await;
    let problems = await_problems(&stage, &["OutdatedLeader"]).await;
    assert_eq!(replica_sets(&stage).await, before);
    let current = stage.get("deployment", WORKLOAD).await;
    assert_eq!(boot(&current), boot(&stored["workload"]));
    assert_eq!(agent(&current), agent(&stored["workload"]));

    let message = text(&problems[0]["message"]);
    let (_, command) = message.split_once("run: kubectl ").expect(&message);
    let arguments: Vec<_> = command.split(' ').collect();
    let _ = stage.cluster.kubectl(&arguments).await.success();
    roll_out(&stage, "1.0.0").await;
    // The agent of the last release is the oldest one that causes no problem.
    let answer = Sample::of(release::last()).json("status.json", &stage.namespace);
    let _updated = RecordedAgent::start(&stage, answer.unwrap()).await;
    await_problems(&stage, &[]).await;
}
