//! A test causes a common problem, does what its message says, and sees the problem end.

use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_testkit::redis::Redis;
use serde_json::json;
use tokio::net::TcpSocket;

use crate::harness::{Agent, Answer, RARELY_MS, Stage, schedule};

fn problems(status: &AgentStatus) -> impl Iterator<Item = &Problem> {
    status.problems.iter()
}

async fn until_advised(agent: &Agent, kind: ProblemKind, advice: &str) {
    let is_advised = |status: &AgentStatus| {
        problems(status).any(|problem| problem.reason == kind && problem.message.contains(advice))
    };
    agent.until(advice, is_advised).await;
}

async fn until_healthy(agent: &Agent) {
    let is_healthy = |status: &AgentStatus| status.app.healthy && problems(status).next().is_none();
    agent.until("no problem", is_healthy).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_app_on_another_port_is_healthy_once_the_resource_has_that_port() {
    let stage = Stage::new(1);
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("report", 200)]));
    let closed = TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let port = stage.app("a", 0);
    let agent = stage
        .agent_beside("a", closed.local_addr().unwrap().port())
        .start();
    // `AppUnhealthy` has this message too, but only after the app has had time to start.
    let is_advised = |status: &AgentStatus| {
        let message = status.app.message.as_deref().unwrap_or_default();
        !status.app.healthy && message.ends_with("write it in app.port")
    };
    agent.until("the advice", is_advised).await;

    stage.files.app_port(port);
    until_healthy(&agent).await;
    stage.calls_until("a tick", |calls| !calls.is_empty()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_master_that_evicts_is_safe_with_the_policy_in_the_message() {
    let evicting = Redis::builder()
        .setting("maxmemory", "1gb")
        .setting("maxmemory-policy", "allkeys-lru");
    let stage = Stage::with(vec![evicting.start()]);
    let agent = stage.agent("a").start();
    until_advised(&agent, ProblemKind::RedisConfiguration, "noeviction").await;

    let () = stage.redis[0].run(&["CONFIG", "SET", "maxmemory-policy", "noeviction"]);
    until_healthy(&agent).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_run_ends_as_a_problem_when_it_is_repeated_after_the_fix() {
    let stage = Stage::new(1);
    let request = |ids: &[&str]| {
        let triggers: Vec<_> = ids.iter().map(|id| json!({"id": id})).collect();
        stage.files.edit(|file| {
            file["schedules"] = json!([schedule("report", RARELY_MS)]);
            file["schedules"][0]["triggers"] = json!(triggers);
        });
    };
    stage.answer("/report", Answer::Status(500));
    request(&["first"]);
    let agent = stage.agent("a").start();
    until_advised(&agent, ProblemKind::TickFailed, "500").await;

    stage.answer("/report", Answer::Status(200));
    request(&["first", "again"]);
    until_healthy(&agent).await;
    assert_eq!(stage.calls().len(), 2);
}
