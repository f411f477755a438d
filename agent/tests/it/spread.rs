//! Real agents share the runs of schedules with `runOn: AnyPod`.

use std::collections::BTreeMap;

use cabloy_testkit::redis::{Redis, Version};
use cabloy_testkit::release::Release;
use cabloy_testkit::{require, wait};
use serde_json::{Value, json};

use crate::harness::{Agent, Answer, Call, RARELY_MS, SOON, Stage, leader, schedule, skipped};
use crate::leadership::{PERIOD_MS, assert_none_lost_or_doubled};

fn any_pod(name: &str, every_ms: i64) -> Value {
    let mut schedule = schedule(name, every_ms);
    schedule["runOn"] = json!("AnyPod");
    schedule
}

/// Returns a stage with eight shards that run only on request, and whose calls hang.
fn shards(workloads: &[&str]) -> Stage {
    let stage = Stage::new(3);
    stage
        .files
        .edit(|file| file["election"]["ttlMs"] = json!(3_000));
    let shard = |index| {
        let mut shard = any_pod(&format!("settle.{index}of8"), RARELY_MS);
        shard["target"]["http"]["path"] = json!("/settle");
        (shard["timeoutMs"], shard["onTimeout"]) = (json!(600_000), json!("Retry"));
        (shard["retry"]["limit"], shard["workloads"]) = (json!(1), json!(workloads));
        shard
    };
    stage
        .files
        .edit(|file| file["schedules"] = (0..8).map(shard).collect());
    stage.answer("/settle", Answer::Hang);
    stage
}

fn edit_shards(stage: &Stage, field: &str, value: &Value) {
    stage.files.edit(|file| {
        for shard in file["schedules"].as_array_mut().unwrap() {
            shard[field] = value.clone();
        }
    });
}

/// Waits until the leader knows `count` pods of a workload.
async fn until_delegates(leader: &Agent, workload: &str, count: usize) {
    let line = format!("cabloy_agent_runners{{workload=\"{workload}\"}} {count}\n");
    wait::until(&line, SOON, async || {
        leader.get("/metrics").await.1.contains(&line).then_some(())
    })
    .await;
}

/// Starts four agents, and a run of all shards. The first agent leads.
async fn running(stage: &Stage) -> Vec<Agent> {
    let start = |name| stage.agent(name).uid(name).workload("web").start();
    let mut agents = vec![start("a")];
    leader(&agents).await;
    agents.extend(["b", "c", "d"].map(start));
    until_delegates(&agents[0], "web", 4).await;
    edit_shards(stage, "triggers", &json!([{"id": "now"}]));
    stage
        .calls_until("all shards", |calls| calls.len() >= 8)
        .await;
    agents
}

fn by_agent(calls: &[Call]) -> Vec<(&str, usize)> {
    let mut counts = BTreeMap::new();
    for call in calls {
        *counts.entry(call.agent.as_str()).or_default() += 1;
    }
    counts.into_iter().collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn four_pods_get_two_of_eight_shards_each_and_only_those_of_a_dead_pod_repeat() {
    let stage = shards(&[]);
    let mut agents = running(&stage).await;
    let first = stage.calls();
    assert_eq!(by_agent(&first), [("a", 2), ("b", 2), ("c", 2), ("d", 2)]);
    assert!(
        first
            .iter()
            .all(|call| call.token.is_some() && call.token == first[0].token)
    );

    // The leader dies. Its pod is gone, as the operator reports.
    agents.remove(0).kill();
    stage
        .files
        .edit(|file| file["ended"] = json!({"a": jiff::Timestamp::now()}));
    stage
        .calls_until("two retries", |calls| calls.len() >= 10)
        .await;
    stage.answer("/settle", Answer::Status(200));
    let done = |status: &cabloy_model::reports::agent_status::AgentStatus| {
        status
            .schedules
            .iter()
            .filter(|schedule| schedule.done == 1)
            .count()
    };
    let status = leader(&agents)
        .await
        .until("all results", |status| done(status) == 8)
        .await;
    let calls = stage.calls();
    let keys = |calls: &[Call], of: fn(&Call) -> bool| {
        let mut keys: Vec<_> = calls
            .iter()
            .filter(|call| of(call))
            .map(|call| call.key.clone())
            .collect();
        keys.sort();
        keys
    };
    assert_eq!(
        keys(&calls[8..], |_| true),
        keys(&first, |call| call.agent == "a")
    );
    let mut pods: Vec<_> = status
        .schedules
        .iter()
        .filter_map(|schedule| schedule.results.first()?.pod.clone())
        .collect();
    let mut callers: Vec<_> = calls
        .iter()
        .map(|call| call.agent.clone())
        .filter(|agent| agent != "a")
        .collect();
    pods.sort();
    callers.sort();
    assert_eq!(pods, callers);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_silent_delegate_is_reported_to_the_operator_and_its_shards_repeat_elsewhere() {
    let stage = shards(&[]);
    let mut agents = running(&stage).await;
    assert_eq!(agents[0].status().await.awaits.len(), 0);
    agents.remove(3).kill();
    let status = agents[0]
        .until("an awaited pod", |status| !status.awaits.is_empty())
        .await;
    assert!(status.awaits.iter().all(|pod| pod.uid == "d"), "{status:?}");
    stage
        .files
        .edit(|file| file["ended"] = json!({"d": jiff::Timestamp::now()}));
    let calls = stage
        .calls_until("two retries", |calls| calls.len() >= 10)
        .await;
    let was_of_d = |key: &String| {
        calls
            .iter()
            .any(|call| call.agent == "d" && call.key == *key)
    };
    assert!(
        calls[8..]
            .iter()
            .all(|call| call.attempt == 2 && was_of_d(&call.key)),
        "{calls:#?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_later_tick_closes_the_call_in_another_pod() {
    let stage = Stage::new(1);
    let mut tick = any_pod("a", 1_000);
    (tick["overlap"], tick["workloads"], tick["timeoutMs"]) =
        (json!("CancelOther"), json!(["worker"]), json!(600_000));
    stage.files.edit(|file| file["schedules"] = json!([tick]));
    stage.answer("/a", Answer::Hang);
    let _worker = stage
        .agent("worker")
        .workload("worker")
        .elect(false)
        .start();
    let _web = stage.agent("web").workload("web").start();
    let calls = stage
        .calls_until("two ticks", |calls| calls.len() >= 2)
        .await;
    assert!(
        calls.iter().all(|call| call.agent == "worker"),
        "{calls:#?}"
    );
    wait::until("the call to be closed", SOON, async || {
        stage.hung_up(&calls[0].key)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn runs_wait_for_a_pod_of_their_workload_and_for_room_in_it() {
    let stage = shards(&["worker"]);
    stage
        .files
        .edit(|file| file["app"]["maxConcurrentCalls"] = json!(3));
    edit_shards(&stage, "triggers", &json!([{"id": "now"}]));
    let web = stage.agent("web").workload("web").start();
    let says_why = |schedule: &cabloy_model::reports::agent_status::ScheduleStatus| {
        schedule
            .retry
            .as_ref()
            .is_some_and(|retry| retry.contains("NoPod: no pod of worker is ready"))
    };
    web.until("the cause", |status| status.schedules.iter().any(says_why))
        .await;

    let _one = stage.agent("one").workload("worker").elect(false).start();
    stage
        .calls_until("a full pod", |calls| calls.len() >= 3)
        .await;
    let _two = stage.agent("two").workload("worker").elect(false).start();
    let calls = stage
        .calls_until("two full pods", |calls| calls.len() >= 6)
        .await;
    assert_eq!(by_agent(&calls), [("one", 3), ("two", 3)]);
}

/// Such a server refuses `SUBSCRIBE`.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_full_server_is_named_in_place_of_the_worker_and_runs_resume_when_it_has_room() {
    let program = require!(Version::V8.program());
    let stage = Stage::with(vec![Redis::builder().binary(program).start()]);
    let mut purge = any_pod("purge", 1_000);
    purge["workloads"] = json!(["worker"]);
    stage.files.edit(|file| file["schedules"] = json!([purge]));
    let set_memory = |bytes| stage.redis[0].run::<()>(&["CONFIG", "SET", "maxmemory", bytes]);
    set_memory("1");
    let _worker = stage.agent("one").workload("worker").elect(false).start();
    let web = stage.agent("web").workload("web").start();
    let cause = format!("Redis at {}/0 is out of memory", stage.redis[0].addr());
    web.until("the cause", |status| {
        status
            .schedules
            .iter()
            .filter_map(|schedule| schedule.retry.as_ref())
            .any(|retry| retry.contains(&cause))
    })
    .await;

    set_memory("0");
    stage.calls_until("a run", |calls| !calls.is_empty()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn each_tick_runs_once_while_all_pods_are_replaced() {
    let stage = Stage::new(3);
    stage
        .files
        .edit(|file| file["schedules"] = json!([any_pod("a", PERIOD_MS)]));
    let mut agents = vec![stage.agent("a").start(), stage.agent("b").start()];
    for name in ["c", "d"] {
        agents.push(stage.agent(name).start());
        let has_run = |calls: &[Call]| calls.iter().filter(|call| call.agent == name).count() >= 3;
        stage
            .calls_until(&format!("ticks of {name}"), has_run)
            .await;
        let mut old = agents.remove(0);
        old.terminate();
        assert!(old.exit().await.success());
    }
    let count = stage.calls().len();
    let calls = stage
        .calls_until("further ticks", |calls| calls.len() >= count + 10)
        .await;
    assert_none_lost_or_doubled(&calls, skipped(&agents).await);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn agents_of_the_last_release_and_new_ones_take_runs_from_each_other() {
    let old = require!(Release::last()).agent();
    let stage = Stage::new(3);
    stage
        .files
        .edit(|file| file["schedules"] = json!([any_pod("a", PERIOD_MS)]));
    let ticks_of = async |name: &str| {
        let has_run = |calls: &[Call]| calls.iter().filter(|call| call.agent == name).count() >= 5;
        stage
            .calls_until(&format!("ticks of {name}"), has_run)
            .await
    };
    let mut agents = vec![stage.agent("new").start()];
    leader(&agents).await;
    agents.push(stage.agent("old").program(&old).start());
    agents[1].until_standing().await;
    ticks_of("old").await;

    agents[0].drain();
    leader(&agents[1..]).await;
    agents.push(stage.agent("next").start());
    let calls = ticks_of("next").await;
    assert_eq!(leader(&agents).await.name(), "old");
    assert_none_lost_or_doubled(&calls, skipped(&agents).await);
}

/// Until 0.9: that leader watches for silence only if the answer of the delegate has `shows_signs`.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_leader_of_the_last_release_expects_heartbeats_from_a_new_agent() {
    let old = require!(Release::last()).agent();
    let stage = Stage::new(1);
    stage.answer_of("new", "/a", Answer::Hang);
    stage
        .files
        .edit(|file| file["schedules"] = json!([any_pod("a", PERIOD_MS)]));
    let old = [stage.agent("old").program(&old).start()];
    leader(&old).await;
    let _new = stage.agent("new").start();

    let claim = wait::until("the claim for the new agent", SOON, async || {
        let records: Vec<String> = stage.redis[0].run(&["HVALS", "cabloy:{prod/shop}:records"]);
        records
            .into_iter()
            .map(|record| record.replace('\\', ""))
            .find(|record| record.contains(r#""pod":"new","uid""#))
    })
    .await;
    assert!(claim.contains(r#""signs":true"#), "{claim}");
}
