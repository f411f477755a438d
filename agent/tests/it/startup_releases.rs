//! Tests of startup tasks whose releases overlap, fail and are deployed again.

use cabloy_model::reports::agent_status::{AgentStatus, StartupState, StartupStatus};
use cabloy_model::task_id::TaskRevision;
use cabloy_testkit::release::Release;
use cabloy_testkit::require;
use serde_json::{Value, json};

use crate::harness::{Agent, Answer, Stage, schedule, startup};

/// Waits until the first startup task of an agent is in `state` with this text in its message.
pub async fn task_is(agent: &Agent, state: StartupState, text: &str) -> StartupStatus {
    let is_so = |status: &AgentStatus| {
        let task = status.startups.first();
        task.is_some_and(|task| task.state == state && task.message.contains(text))
    };
    let what = format!("the task to be {state:?} with {text:?}");
    agent.until(&what, is_so).await.startups.remove(0)
}

/// Describes the releases as the operator does. The last one is the newest, and its task revision is its name.
fn deploy(stage: &Stage, releases: &[&str]) {
    let revisions: Value = (1..)
        .zip(releases)
        .map(|(number, release)| {
            let revision = json!({
                "outdated": number < releases.len(), "startups": {"migrate": release},
                "position": {"workload": "web", "owner": "uid", "number": number},
            });
            ((*release).to_owned(), revision)
        })
        .collect();
    stage.files.edit(|file| file["revisions"] = revisions);
}

fn stage_with_retries(limit: u32) -> Stage {
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        file["startups"] = json!([startup("migrate")]);
        file["startups"][0]["retry"]["limit"] = json!(limit);
    });
    stage
}

fn callers(stage: &Stage) -> Vec<String> {
    stage
        .calls_of("/migrate")
        .into_iter()
        .map(|call| call.agent)
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_release_waits_for_the_migration_of_the_first_and_schedules_continue() {
    let stage = stage_with_retries(0);
    deploy(&stage, &["v1", "v2", "v3"]);
    stage.files.edit(|file| {
        file["schedules"] = json!([schedule("a", 200)]);
        file["floor"] = json!({"startups": {"migrate": ["v1"]}});
    });
    let old = stage.agent("old").revision("v1").start();
    old.until_ready().await;
    stage.answer_of("first", "/migrate", Answer::Hang);
    let first = stage.agent("first").revision("v2").start();
    task_is(&first, StartupState::Running, "").await;

    let second = stage.agent("second").revision("v3").start();
    let message = "it waits for pod first, which runs revision v2";
    task_is(&second, StartupState::Pending, message).await;
    let awaits_first = |status: &AgentStatus| status.awaits.iter().any(|pod| pod.pod == "first");
    second.until("the operator is asked", awaits_first).await;
    let before = stage.calls().len();
    stage
        .calls_until("ticks meanwhile", |calls| calls.len() > before + 5)
        .await;
    assert_eq!(callers(&stage), ["first"]);

    stage.answer_of("first", "/migrate", Answer::Status(200));
    second.until_ready().await;
    assert_eq!(callers(&stage), ["first", "second"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_older_release_does_not_migrate_after_a_newer_one_until_a_rollback() {
    let stage = stage_with_retries(0);
    deploy(&stage, &["v2", "v3"]);
    let newer = stage.agent("newer").revision("v3").start();
    newer.until_ready().await;
    let older = stage.agent("older").revision("v2").start();
    task_is(
        &older,
        StartupState::Pending,
        "a newer release has run the task",
    )
    .await;
    assert!(!older.is_ready().await);

    deploy(&stage, &["v3", "v2"]);
    older.until_ready().await;
    assert_eq!(callers(&stage), ["newer", "older"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_pod_gets_all_retries_again_and_a_restarted_one_gets_none() {
    let stage = stage_with_retries(1);
    deploy(&stage, &["v2"]);
    stage.answer("/migrate", Answer::Status(500));
    let first = stage.agent("first").revision("v2").start();
    task_is(&first, StartupState::Failed, "ServerError").await;

    let app_port = first.app_port();
    first.kill();
    let restarted = stage.agent_again("first", app_port).revision("v2").start();
    task_is(&restarted, StartupState::Failed, "ServerError").await;
    assert_eq!(callers(&stage), ["first", "first"]);

    stage.answer(
        "/migrate",
        Answer::Script([500, 200].map(Answer::Status).into()),
    );
    let second = stage.agent("second").revision("v2").start();
    second.until_ready().await;
    restarted.until_ready().await;
    let calls = stage.calls_of("/migrate");
    assert_eq!(calls.len(), 4);
    assert!(calls.is_sorted_by(|one, next| one.attempt < next.attempt && one.key == next.key));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_without_retries_runs_again_only_on_request() {
    let stage = stage_with_retries(0);
    deploy(&stage, &["v2"]);
    stage.answer_of("first", "/migrate", Answer::Status(500));
    let first = stage.agent("first").revision("v2").start();
    task_is(&first, StartupState::Failed, "ServerError").await;
    first.kill();
    let second = stage.agent("second").revision("v2").start();
    task_is(&second, StartupState::Failed, "cabloy run startup/migrate").await;
    assert_eq!(callers(&stage), ["first"]);

    let rerun = TaskRevision {
        code: "v2",
        rerun: Some("again"),
    }
    .to_string();
    stage
        .files
        .edit(|file| file["revisions"]["v2"]["startups"]["migrate"] = json!(rerun));
    let done = task_is(&second, StartupState::Done, "").await;
    assert_eq!(done.pod.as_deref(), Some("second"));
}

/// `first` refuses the task, and a new pod with this release's agent runs it again.
async fn assert_refusal_is_not_final(stage: &Stage, first: crate::harness::Pod) {
    deploy(stage, &["v2"]);
    stage.answer_of("first", "/migrate", Answer::Status(400));
    let first = first.revision("v2").start();
    task_is(&first, StartupState::Failed, "400").await;
    let second = stage.agent("second").revision("v2").start();
    second.until_ready().await;
    first.until_ready().await;
    assert_eq!(callers(stage), ["first", "second"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refusal_is_not_final_for_a_new_pod() {
    let stage = stage_with_retries(1);
    assert_refusal_is_not_final(&stage, stage.agent("first")).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_refusal_that_the_last_release_has_recorded_is_not_final() {
    let old = require!(Release::last()).agent();
    let stage = stage_with_retries(1);
    assert_refusal_is_not_final(&stage, stage.agent("first").program(&old)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_new_agent_waits_for_a_migration_of_the_last_release() {
    let old = require!(Release::last()).agent();
    let stage = stage_with_retries(0);
    deploy(&stage, &["v2", "v3"]);
    stage.answer_of("first", "/migrate", Answer::Hang);
    let _first = stage.agent("first").program(&old).revision("v2").start();
    stage
        .calls_until("its call", |calls| !calls.is_empty())
        .await;
    let second = stage.agent("second").revision("v3").start();
    task_is(&second, StartupState::Pending, "it waits for pod first").await;
    stage.answer_of("first", "/migrate", Answer::Status(200));
    second.until_ready().await;
    assert_eq!(callers(&stage), ["first", "second"]);
}
