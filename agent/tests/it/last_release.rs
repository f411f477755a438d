//! Tests of agents of the last release beside new ones. Pods keep their agent until they are restarted.

use std::collections::BTreeSet;

use cabloy_engine::runs::{ClaimData, Outcome};
use cabloy_model::reports::agent_status::ScheduleStatus;
use cabloy_model::role_move::RoleMoveProgress;
use cabloy_testkit::release::{Release, assert_bad_days_open};
use cabloy_testkit::require;
use serde_json::json;

use crate::harness::{Agent, Answer, Call, Stage, schedule, skipped, startup};
use crate::leadership::{PERIOD_MS, assert_none_lost_or_doubled};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn old_and_new_agents_take_over_from_each_other() {
    let old = require!(Release::last()).agent();
    let stage = Stage::new(3);
    stage.files.edit(|file| {
        file["schedules"] = json!([schedule("a", PERIOD_MS)]);
        file["startups"] = json!([startup("migrate")]);
        file["revisions"] = json!({"a": {"startups": {"migrate": "1"}}});
    });
    let mut agents = Vec::new();
    for (name, is_old) in [("a", true), ("b", false), ("c", true), ("d", false)] {
        let agent = stage.agent(name).revision("a");
        let agent = if is_old { agent.program(&old) } else { agent };
        let next = agent.start();
        next.until_ready().await;
        agents.push(next);
        let [.., before, _] = &agents[..] else {
            continue;
        };
        before.drain();
        let is_next = |call: &&Call| call.agent == name && call.path == "/a";
        stage
            .calls_until(&format!("ticks of {name}"), |calls| {
                calls.iter().filter(is_next).count() >= 10
            })
            .await;
    }
    let skipped = skipped(&agents).await;
    let (migrations, ticks): (Vec<_>, Vec<_>) = stage
        .calls()
        .into_iter()
        .partition(|call| call.path == "/migrate");
    assert_eq!(migrations.len(), 1, "{migrations:#?}");
    assert_none_lost_or_doubled(&ticks, skipped);
}

/// A leader records many successes at once, in the states of the schedules. The next one must find each of them.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn old_and_new_leaders_that_stop_in_the_middle_of_many_ticks_lose_no_success() {
    const SCHEDULES: usize = 120;
    let old = require!(Release::last()).agent();
    let stage = Stage::new(3);
    let schedules = (0..SCHEDULES).map(|index| schedule(&format!("s{index}"), 1_000));
    stage
        .files
        .edit(|file| file["schedules"] = schedules.collect());
    let mut agents: Vec<Agent> = Vec::new();
    for (name, is_old) in [
        ("a", false),
        ("b", true),
        ("c", false),
        ("d", true),
        ("e", false),
    ] {
        let agent = stage.agent(name);
        let next = if is_old { agent.program(&old) } else { agent }.start();
        next.until_standing().await;
        if let Some(before) = agents.last() {
            let known = stage.calls().len();
            stage
                .calls_until("the next ticks", |calls| calls.len() > known)
                .await;
            before.drain();
        }
        let is_enough =
            |calls: &[Call]| calls.iter().filter(|call| call.agent == name).count() > SCHEDULES;
        stage
            .calls_until(&format!("ticks of {name}"), is_enough)
            .await;
        agents.push(next);
    }
    stage.files.edit(|file| {
        let schedules = file["schedules"].as_array_mut().unwrap();
        for schedule in schedules {
            schedule["suspend"] = json!(true);
        }
    });
    let is_idle = |schedule: &ScheduleStatus| {
        schedule.next.is_none() && schedule.runs.is_empty() && schedule.delayed.is_none()
    };
    let status = agents[4]
        .until("no open run", |status| status.schedules.iter().all(is_idle))
        .await;
    let calls = stage.calls();
    assert_eq!(status.schedules.len(), SCHEDULES);
    for schedule in status.schedules {
        let path = format!("/{}", schedule.name);
        let called = calls.iter().filter(|call| call.path == path).count() as u64;
        assert_eq!(
            (schedule.done, schedule.failed),
            (called, 0),
            "{schedule:?}"
        );
    }
    let keys: BTreeSet<_> = calls.iter().map(|call| &call.key).collect();
    assert_eq!(keys.len(), calls.len(), "no run is repeated");
}

#[test]
fn what_an_agent_of_a_release_has_stored_on_a_bad_day_opens_whole() {
    assert_bad_days_open::<ClaimData>("stoppedClaim");
    assert_bad_days_open::<Outcome>("stoppedResult");
    assert_bad_days_open::<RoleMoveProgress>("moveProgress");
}

/// Writes an `agent.json` of format 1, as a backup can have it, with a schedule and a migration for revisions `a` and `b`.
fn write_format_1(stage: &Stage) {
    let mut task = startup("migrate");
    task.as_object_mut().unwrap().remove("run");
    task["scope"] = json!("Cluster");
    let mut tick = schedule("a", PERIOD_MS);
    tick.as_object_mut().unwrap().remove("onTimeout");
    tick["onUnknown"] = json!("Skip");
    stage.files.edit(|file| {
        file["app"] =
            json!({"name": "shop", "generation": "generic", "port": 1, "health": {"tcp": {}}});
        (file["schedules"], file["startups"]) = (json!([tick]), json!([task]));
        file["revisions"] = json!({
            "a": {"number": 1, "startups": {"migrate": "1"}},
            "b": {"number": 2, "startups": {"migrate": "2"}},
        });
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn with_a_file_of_format_1_status_409_means_that_the_run_is_in_progress() {
    let stage = Stage::new(1);
    write_format_1(&stage);
    stage.answer(
        "/migrate",
        Answer::Script(vec![Answer::Status(409), Answer::Status(200)]),
    );
    let agent = stage.agent("a").revision("b").start();
    agent.until_ready().await;
    let calls = stage
        .calls()
        .into_iter()
        .filter(|call| call.path == "/migrate");
    assert_eq!(calls.map(|call| call.attempt).collect::<Vec<_>>(), [1, 1]);
}
