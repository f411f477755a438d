//! Tests of what agents report after the only master has lost its data.

use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::AgentStatus;
use serde_json::json;

use crate::harness::{Agent, Stage, leader, schedule};

/// Starts two agents that both know the leader. Returns the leader first, and its token.
async fn start(stage: &Stage) -> ([Agent; 2], u64) {
    stage.files.edit(|file| {
        file["schedules"] = json!([schedule("a", 200)]);
        file["election"]["ttlMs"] = json!(4_000);
    });
    let first = stage.agent("first").start();
    stage.calls_until("a tick", |calls| !calls.is_empty()).await;
    let second = stage.agent("second").start();
    let follows = |status: &AgentStatus| {
        let election = status.election.as_ref();
        election.is_some_and(|election| election.leader.is_some())
    };
    second.until("it follows", follows).await;
    let agents = [first, second];
    let token = leader(&agents).await.status().await.election.unwrap().token;
    (agents, token.unwrap())
}

/// Waits until the schedule runs in a later term, and returns whether any agent warns of the loss.
async fn warns_after(stage: &Stage, agents: &[Agent], token: u64) -> bool {
    stage
        .calls_until("a tick of the next term", |calls| {
            calls.iter().any(|call| call.token > Some(token))
        })
        .await;
    let mut problems = Vec::new();
    for agent in agents {
        problems.extend(agent.status().await.problems);
    }
    problems
        .iter()
        .any(|problem| problem.reason == ProblemKind::StateLost)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_restores_its_records_raises_no_warning() {
    let stage = Stage::new(1);
    let (agents, token) = start(&stage).await;
    stage.redis[0].restart_empty();
    assert!(!warns_after(&stage, &agents, token).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_loss_of_master_and_leader_raises_a_warning() {
    let stage = Stage::new(1);
    let ([first, second], token) = start(&stage).await;
    first.kill();
    stage.redis[0].restart_empty();
    assert!(warns_after(&stage, &[second], token).await);
}
