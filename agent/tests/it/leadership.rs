//! Tests of the leader: one of several agents calls each tick once, and the next one takes over.

use std::collections::BTreeSet;

use cabloy_model::finished_run::Verdict;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_testkit::wait;
use serde_json::json;

use crate::harness::{Answer, Call, SOON, Stage, TTL_MS, schedule, skipped, ticks};
use crate::startup_tasks::revisions;

/// Interval of the schedules whose ticks are counted.
pub const PERIOD_MS: i64 = 200;

/// Asserts that each attempt was called once, and that each tick was called or counted as skipped.
pub fn assert_none_lost_or_doubled(calls: &[Call], skipped: u64) {
    let attempts: BTreeSet<_> = calls
        .iter()
        .map(|call| (call.key.clone(), call.attempt))
        .collect();
    assert_eq!(
        attempts.len(),
        calls.len(),
        "a call was made twice: {calls:#?}"
    );
    let ticks = ticks(calls);
    let first = ticks.first().unwrap();
    let last = ticks.last().unwrap();
    let span = (last - first) / PERIOD_MS + 1;
    let absent = u64::try_from(span).unwrap() - ticks.len() as u64;
    assert!(
        absent <= skipped,
        "{absent} of {span} ticks were not called, and {skipped} skipped: {ticks:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn each_tick_is_called_once_by_one_of_three() {
    let stage = Stage::new(3);
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("a", PERIOD_MS)]));
    let agents = [
        stage.agent("a").start(),
        stage.agent("b").start(),
        stage.agent("c").start(),
    ];
    let calls = stage
        .calls_until("20 ticks", |calls| ticks(calls).len() >= 20)
        .await;
    let leader = crate::harness::leader(&agents).await;
    let status = leader.status().await;
    assert_none_lost_or_doubled(&calls, status.schedules[0].skipped);
    assert!(
        calls.iter().all(|call| call.agent == leader.name()),
        "one agent makes all calls"
    );
    let host = format!("127.0.0.1:{}", leader.app_port());
    for call in &calls {
        assert_eq!(call.headers["host"], host);
        assert_eq!(call.headers["ce-specversion"], "1.0");
        assert_eq!(call.key, format!("\"prod/shop/a@{}\"", call.tick()));
        assert_eq!(call.attempt, 1);
    }
    // The leader starts a new term if a rival has left a higher promise on one master.
    let mut tokens: Vec<_> = calls
        .iter()
        .map(|call| (call.tick(), call.token.unwrap()))
        .collect();
    tokens.sort_unstable();
    assert!(tokens.is_sorted_by_key(|(_, token)| *token), "{tokens:?}");
    // That can also happen after the last of these calls.
    wait::until("a call with the token of the status", SOON, async || {
        let shown = leader.status().await.election.unwrap().token;
        let sent = stage.calls().last().unwrap().token;
        (sent == shown)
            .then_some(())
            .ok_or(format!("{sent:?} and {shown:?}"))
    })
    .await;
    assert_eq!(leader.metric("cabloy_agent_leader").await, "1");
    assert!(
        leader
            .metric(r#"cabloy_agent_ticks_total{schedule="a",result="Done"}"#)
            .await
            .parse::<u32>()
            .unwrap()
            >= 19
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn after_a_crash_the_next_leads_and_no_tick_is_lost_or_doubled() {
    let stage = Stage::new(3);
    stage.files.edit(|file| {
        let mut counted = schedule("a", PERIOD_MS);
        // The crash interrupts a run, which is then retried.
        counted["onTimeout"] = json!("Retry");
        counted["retry"]["limit"] = json!(1);
        counted["timeoutMs"] = json!(5_000);
        file["schedules"] = json!([counted]);
        file["election"]["ttlMs"] = json!(TTL_MS);
    });
    let mut agents = vec![
        stage.agent("a").start(),
        stage.agent("b").start(),
        stage.agent("c").start(),
    ];
    stage
        .calls_until("10 ticks", |calls| ticks(calls).len() >= 10)
        .await;
    let name = crate::harness::leader(&agents).await.name().to_owned();
    let index = agents
        .iter()
        .position(|agent| agent.name() == name)
        .unwrap();
    agents.remove(index).kill();
    let next = |call: &&Call| call.agent != name;
    let calls = stage
        .calls_until("20 ticks of the next", |calls| {
            calls.iter().filter(next).count() >= 20
        })
        .await;
    assert_none_lost_or_doubled(&calls, skipped(&agents).await);
    assert!(
        calls.len() <= ticks(&calls).len() + 1,
        "only the tick that the crash cut short is tried again: {calls:#?}"
    );
    let tokens: Vec<_> = calls.iter().map(|call| call.token).collect();
    assert!(tokens.is_sorted(), "{tokens:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_drained_leader_hands_over_and_finishes_its_calls() {
    let stage = Stage::new(3);
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("long", 1_000)]));
    stage.answer("/long", Answer::Hang);
    let mut agents = vec![stage.agent("a").start()];
    crate::harness::leader(&agents).await;
    agents.push(stage.agent("b").start());
    agents.push(stage.agent("c").start());
    for agent in &agents {
        agent.until_standing().await;
    }
    let first = stage
        .calls_until("the first tick", |calls| !calls.is_empty())
        .await
        .remove(0);
    agents[0].drain();
    let next = crate::harness::leader(&agents).await;
    assert_ne!(next.name(), "a");
    let old = agents[0].status().await;
    assert!(old.draining && old.ready && !old.election.unwrap().is_candidate);
    // The next leader waits for the run, which is still in progress. The agent that made the call records its result.
    let waits = |status: &AgentStatus| {
        let schedule = status.schedules.first();
        schedule.is_some_and(|schedule| schedule.running == Some(first.tick()))
    };
    next.until("it waits for the run of the other", waits).await;
    stage.answer("/long", Answer::Status(200));
    let done = |status: &AgentStatus| {
        status
            .schedules
            .iter()
            .flat_map(|schedule| &schedule.results)
            .any(|result| result.tick == first.tick() && result.verdict == Verdict::Done)
    };
    next.until("the result of the other", done).await;
    let calls = stage.calls();
    assert_eq!(calls.iter().filter(|call| call.key == first.key).count(), 1);
    agents[0].drain();
}

#[tokio::test(flavor = "multi_thread")]
async fn apps_can_ask_whether_their_pod_leads() {
    let stage = Stage::new(1);
    let agents = [stage.agent("a").start(), stage.agent("b").start()];
    let first = crate::harness::leader(&agents).await;
    let second = agents
        .iter()
        .find(|agent| agent.name() != first.name())
        .unwrap();
    let token = first.status().await.election.unwrap().token.unwrap();
    assert_eq!(first.get("/leader").await, (200, format!("{token}\n")));
    assert_eq!(second.get("/leader").await.0, 503);
    first.drain();
    assert_eq!(first.get("/leader").await.0, 503);
    wait::until("the other one to lead", SOON, async || {
        second.get("/leader").await.0 == 200
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sigterm_ends_an_agent_in_order() {
    let stage = Stage::new(1);
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("a", 1_000)]));
    let agents = [stage.agent("a").start(), stage.agent("b").start()];
    let name = crate::harness::leader(&agents).await.name().to_owned();
    let [a, b] = agents;
    let (mut first, second) = if name == "a" { (a, b) } else { (b, a) };
    first.terminate();
    assert!(first.exit().await.success());
    second
        .until("it leads", |status| {
            status
                .election
                .as_ref()
                .is_some_and(|election| election.leading)
        })
        .await;
    assert!(!first.try_drain(), "nobody is there to be drained");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pod_stays_ready_while_redis_is_away() {
    let stage = Stage::new(3);
    stage.files.edit(|file| {
        file["schedules"] = json!([schedule("a", 200)]);
        file["election"]["ttlMs"] = json!(TTL_MS);
    });
    let agent = stage.agent("a").start();
    stage.calls_until("a tick", |calls| !calls.is_empty()).await;
    stage.redis[0].kill();
    stage.redis[1].kill();
    agent
        .until("it does not lead", |status| {
            status
                .election
                .as_ref()
                .is_some_and(|election| !election.leading)
        })
        .await;
    assert!(agent.is_ready().await);
    assert_eq!(agent.get("/healthz").await.0, 200);
    agent
        .until("both are named", |status| {
            status
                .problems
                .iter()
                .filter(|problem| problem.reason == ProblemKind::Unreachable)
                .count()
                == 2
        })
        .await;

    stage.redis[0].restart();
    stage.redis[1].restart();
    agent
        .until("it leads again", |status| {
            let is_leading = status.election.iter().any(|election| election.leading);
            let is_unreachable = status
                .problems
                .iter()
                .any(|problem| problem.reason == ProblemKind::Unreachable);
            is_leading && !is_unreachable
        })
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_leader_whose_app_is_down_hands_over() {
    let stage = Stage::new(1);
    stage
        .files
        .edit(|file| file["app"]["health"] = json!({"http": {"method": "GET", "path": "/health"}}));
    stage.answer("/health", Answer::Status(200));
    let agents = [stage.agent("a").start(), stage.agent("b").start()];
    let name = crate::harness::leader(&agents).await.name().to_owned();
    stage.answer_of(&name, "/health", Answer::Status(500));
    wait::until("the other leads", SOON, async || {
        crate::harness::leader(&agents).await.name() != name
    })
    .await;
    let old = agents
        .iter()
        .find(|agent| agent.name() == name)
        .unwrap()
        .status()
        .await;
    assert!(
        old.problems
            .iter()
            .any(|problem| problem.reason == ProblemKind::AppUnhealthy),
        "{:?}",
        old.problems
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_whose_app_fails_run_after_run_makes_room() {
    let stage = Stage::new(1);
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("a", PERIOD_MS)]));
    let first = stage.agent("a").start();
    first
        .until("it leads", |status| {
            status
                .election
                .as_ref()
                .is_some_and(|election| election.leading)
        })
        .await;
    stage.answer_of("a", "/a", Answer::Status(500));
    let failures = |calls: &[Call]| ticks(calls).len() >= 10;
    let calls = stage.calls_until("some failures", failures).await;
    assert!(
        calls.iter().all(|call| call.agent == "a"),
        "alone it goes on"
    );

    // The agent stepped down, but no other agent could lead. It does not try again for a while.
    let second = stage.agent("b").start();
    second.until_standing().await;
    first.drain();
    stage
        .calls_until("the other calls", |calls| {
            calls.iter().any(|call| call.agent == "b")
        })
        .await;
    let third = stage.agent("c").start();
    third.until_standing().await;
    stage.answer_of("b", "/a", Answer::Status(500));
    let calls = stage
        .calls_until("a third calls", |calls| {
            calls.iter().any(|call| call.agent == "c")
        })
        .await;
    let status = third
        .until("it knows the schedule", |status| {
            !status.schedules.is_empty()
        })
        .await;
    assert_none_lost_or_doubled(&calls, status.schedules[0].skipped);
    assert!(second.log().contains("another agent may lead"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_operator_reports_terminated_pods_so_that_nobody_awaits_their_runs() {
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        file["election"]["ttlMs"] = json!(TTL_MS);
        file["schedules"] = json!([schedule("a", PERIOD_MS)]);
        file["schedules"][0]["timeoutMs"] = json!(600_000);
    });
    stage.answer("/a", Answer::Hang);
    let first = stage.agent("a").start();
    let calls = stage.calls_until("a call", |calls| !calls.is_empty()).await;
    let second = stage.agent("b").start();
    second.until_standing().await;
    first.kill();
    stage.answer("/a", Answer::Status(200));
    let waits = second
        .until("it waits for the run of the first", |status| {
            !status.awaits.is_empty()
        })
        .await;
    let awaited: Vec<_> = waits.awaits.iter().collect();
    assert_eq!((awaited.len(), &*awaited[0].pod), (1, "a"));
    assert!(
        waits.schedules[0].results.is_empty(),
        "{:?}",
        waits.schedules
    );

    let until = awaited[0].since;
    stage
        .files
        .edit(|file| file["ended"] = json!({awaited[0].uid.as_str(): until}));
    let status = second
        .until("it goes on", |status| {
            status
                .schedules
                .first()
                .is_some_and(|schedule| schedule.done > 0)
        })
        .await;
    let last = status.schedules[0]
        .results
        .iter()
        .find(|result| result.verdict == Verdict::Unknown)
        .unwrap();
    assert_eq!((last.tick, &*last.reason), (calls[0].tick(), "PodEnded"));
    assert!(status.awaits.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn agents_that_may_not_lead_do_not() {
    let stage = Stage::new(1);
    stage.files.edit(|file| file["revisions"] = revisions("r1"));
    let job = stage.agent("job").revision("").start();
    let web = stage.agent("web").revision("old").elect(false).start();
    for agent in [&job, &web] {
        agent.until_ready().await;
        agent
            .until("its app is well", |status| status.app.healthy)
            .await;
        assert!(
            !agent.status().await.election.unwrap().is_candidate,
            "{}",
            agent.name()
        );
    }
    let leader = stage.agent("a").revision("old").start();
    leader
        .until("it leads", |status| {
            status
                .election
                .as_ref()
                .is_some_and(|election| election.leading)
        })
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn records_of_finished_runs_are_deleted() {
    let stage = Stage::new(3);
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("a", 200)]));
    let agent = stage.agent("a").start();
    agent
        .until("20 ticks", |status| {
            status
                .schedules
                .first()
                .is_some_and(|schedule| schedule.done >= 20)
        })
        .await;
    stage
        .files
        .edit(|file| file["schedules"][0]["suspend"] = json!(true));
    agent
        .until("it is suspended", |status| {
            let schedule = status.schedules.first();
            schedule.is_some_and(|schedule| schedule.next.is_none() && schedule.running.is_none())
        })
        .await;
    for redis in &stage.redis {
        wait::until("only the schedule's memory is left", SOON, async || {
            let left: Vec<String> = redis.run(&["HKEYS", "cabloy:{prod/shop}:records"]);
            if left == ["m/a", "seed"] || left == ["seed", "m/a"] {
                Ok(())
            } else {
                Err(format!("{left:?}"))
            }
        })
        .await;
    }
}
