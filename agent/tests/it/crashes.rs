//! An optional task that exhausts the memory ends one agent, and not the next one of its pod.

use std::fs;

use cabloy_agent::circuit_breaker::OptionalTask;
use cabloy_model::problem::ProblemKind;
use cabloy_testkit::redis::Redis;
use clap::ValueEnum as _;
use futures::{StreamExt as _, stream};
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use crate::harness::{Stage, TTL_MS, schedule};
use crate::native_data;

/// Returns a stage on which each optional task has work, and the old server of its move.
fn stage() -> (Stage, Redis) {
    let stage = Stage::new(1);
    let old = Redis::start();
    let client = |redis: &Redis| json!({"host": "127.0.0.1", "port": redis.addr().port(), "db": 0});
    let new = client(native_data::guard(&stage));
    let collector = stage.app("collector", 0);
    stage.files.edit(|file| {
        file["election"]["ttlMs"] = json!(TTL_MS);
        file["schedules"] = json!([schedule("report", 100)]);
        file["tracing"] = json!({"endpoint": format!("http://127.0.0.1:{collector}"), "sampleRatio": 1.0});
        file["unproved"] = json!([{"connection": {"role": "cache", "client": new}, "blocks": "Edit"}]);
        let data = json!({"jobs": {"prefix": "bull_shop:queue"}});
        file["moves"] = json!([{"id": 7, "role": "queue", "data": data, "from": client(&old), "to": new, "rolling": true}]);
    });
    (stage, old)
}

async fn pauses_after_a_crash(task: OptionalTask) {
    let (stage, _old) = stage();
    let name = task.name();
    let pod = stage.agent(name).faulty_task(name);
    let crash = async || {
        let mut agent = pod.start();
        assert!(!agent.exit().await.success());
        assert!(
            agent.log().contains("memory allocation of"),
            "{}",
            agent.log()
        );
    };
    crash().await;

    let before = stage.calls_of("/report").len();
    let mut agent = pod.start();
    agent.until_ready().await;
    let has_run = |calls: &[crate::harness::Call]| {
        calls.iter().filter(|call| call.path == "/report").count() > before + 5
    };
    stage.calls_until("further runs", has_run).await;
    let problems = agent.status().await.problems;
    assert!(
        problems
            .iter()
            .filter(|problem| problem.reason == ProblemKind::AgentTaskPaused)
            .any(|problem| problem.path.as_deref() == Some(name)),
        "{problems:?}"
    );
    assert_ne!(
        agent
            .metric(r#"cabloy_agent_problems{reason="AgentTaskPaused"}"#)
            .await,
        "0"
    );
    if task == OptionalTask::Queues {
        assert_eq!(agent.get("/queues").await.0, 503);
    }
    agent.drain();
    agent.terminate();
    assert!(agent.exit().await.success(), "{}", agent.log());

    // The pause has passed, so the next agent tries the task again.
    let file = stage.dir().join(format!("state-{name}/{name}.crashes"));
    let long_ago = Timestamp::now() - SignedDuration::from_mins(1);
    fs::write(file, json!({"count": 1, "last": long_ago}).to_string()).unwrap();
    crash().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_that_the_guard_has_crashed_leads_and_drains_without_it() {
    pauses_after_a_crash(OptionalTask::Watch).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn no_optional_task_causes_a_crash_loop() {
    let tasks = stream::iter(OptionalTask::value_variants().iter().copied());
    tasks.for_each_concurrent(3, pauses_after_a_crash).await;
}
