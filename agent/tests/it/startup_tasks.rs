//! Tests of startup tasks, and of pods that wait for them.

use std::collections::BTreeSet;

use cabloy_model::finished_run::Verdict;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::{AgentStatus, StartupState};
use cabloy_testkit::redis::clock;
use cabloy_testkit::require;
use serde_json::{Value, json};

use crate::harness::{Agent, Answer, Call, RARELY_MS, Stage, TTL_MS, schedule, startup};

pub fn revisions(new: &str) -> Value {
    json!({"old": {"outdated": true}, "new": {"startups": {"migrate": new}}})
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_task_is_done_once_and_gates_all() {
    let stage = Stage::new(3);
    stage.files.edit(|file| {
        file["schedules"] = json!([schedule("a", 200)]);
        let mut warm = startup("warm");
        warm["run"] = json!("OncePerPod");
        warm["after"] = json!(["migrate"]);
        file["startups"] = json!([startup("migrate"), warm]);
        file["revisions"] = revisions("r1");
    });
    stage.answer("/migrate", Answer::Hang);
    let agents = ["a", "b", "c"].map(|name| stage.agent(name).revision("new").start());
    stage
        .calls_until("the task", |calls| !calls.is_empty())
        .await;
    for agent in &agents {
        let (code, said) = agent.get("/readyz").await;
        assert_eq!(code, 503, "{said}");
        agent
            .until("it knows of the attempt", |status| {
                let task = status.startups.first();
                task.is_some_and(|task| task.state == StartupState::Running)
            })
            .await;
    }
    assert!(
        stage.calls().iter().all(|call| call.path == "/migrate"),
        "no schedule and no task after it runs"
    );
    stage.answer("/migrate", Answer::Status(200));
    for agent in &agents {
        agent.until_ready().await;
    }
    let calls = stage
        .calls_until("a tick", |calls| calls.iter().any(|call| call.path == "/a"))
        .await;
    let of = |path: &str| {
        calls
            .iter()
            .filter(|call| call.path == path)
            .collect::<Vec<_>>()
    };
    assert_eq!(of("/migrate").len(), 1);
    assert_eq!(of("/migrate")[0].key, "\"prod/shop/migrate@r1\"");
    let warmed: BTreeSet<_> = of("/warm")
        .into_iter()
        .map(|call| call.agent.clone())
        .collect();
    assert_eq!(
        (of("/warm").len(), warmed.len()),
        (3, 3),
        "in each pod once"
    );
    // A later pod does not run the task again.
    let late = stage.agent("d").revision("new").start();
    late.until_ready().await;
    assert_eq!(
        stage
            .calls()
            .iter()
            .filter(|call| call.path == "/migrate")
            .count(),
        1
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_that_a_crash_cut_short_is_handed_over() {
    let stage = Stage::new(3);
    stage.files.edit(|file| {
        let mut task = startup("migrate");
        task["timeoutMs"] = json!(3_000);
        task["retry"]["limit"] = json!(3);
        file["startups"] = json!([task]);
        file["revisions"] = revisions("r1");
        file["election"]["ttlMs"] = json!(TTL_MS);
    });
    stage.answer("/migrate", Answer::Hang);
    let mut agents: Vec<Agent> = ["a", "b"]
        .map(|name| stage.agent(name).revision("new").start())
        .into();
    let first = stage
        .calls_until("the task", |calls| !calls.is_empty())
        .await
        .remove(0);
    let index = agents
        .iter()
        .position(|agent| agent.name() == first.agent)
        .unwrap();
    agents.remove(index).kill();
    stage.answer("/migrate", Answer::Status(200));
    agents[0].until_ready().await;
    let calls = stage.calls();
    assert_eq!(calls.len(), 2);
    // If the lease changes hands during a claim, the claim uses up a number without a call.
    assert!(calls[0].attempt < calls[1].attempt, "{calls:#?}");
    assert_eq!(calls[0].key, calls[1].key);
    assert_ne!(calls[0].agent, calls[1].agent);
    assert!(
        calls[1].at >= first.deadline(),
        "not before the deadline of the attempt that was cut short"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_that_fails_keeps_the_gate_shut_and_one_that_the_file_says_is_done_does_not() {
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        file["startups"] = json!([startup("migrate")]);
        file["revisions"] = revisions("r1");
    });
    stage.answer("/migrate", Answer::Status(404));
    let agent = stage.agent("a").revision("new").start();
    let failed = |status: &AgentStatus| {
        status
            .problems
            .iter()
            .any(|problem| problem.reason == ProblemKind::StartupFailed)
    };
    agent.until("the task has failed", failed).await;
    let (code, said) = agent.get("/readyz").await;
    assert_eq!(code, 503);
    assert!(said.contains("NotInThisVersion"), "{said}");
    stage
        .files
        .edit(|file| file["floor"] = json!({"token": 1_000, "startups": {"migrate": ["r1"]}}));
    agent.until_ready().await;
    let above = |status: &AgentStatus| {
        status
            .election
            .as_ref()
            .is_some_and(|election| election.leading && election.token > Some(1_000))
    };
    agent.until("its token is above the floor", above).await;
    // This works without Redis too.
    stage.redis[0].kill();
    stage.agent("b").revision("new").start().until_ready().await;
    assert_eq!(stage.calls().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_revision_never_runs_the_task_of_the_new_one() {
    let stage = Stage::new(3);
    stage.files.edit(|file| {
        file["startups"] = json!([startup("migrate")]);
        file["revisions"] = json!({"old": {}});
        file["schedules"] = json!([schedule("a", 200)]);
    });
    let old = ["a", "b"].map(|name| stage.agent(name).revision("old").start());
    for agent in &old {
        agent.until_ready().await;
    }
    let unknown = stage.agent("c").revision("new").start();
    let said = |status: &AgentStatus| {
        status
            .problems
            .iter()
            .any(|problem| problem.reason == ProblemKind::UnknownRevision)
    };
    unknown
        .until("it says that its revision is not known", said)
        .await;
    assert_eq!(unknown.get("/readyz").await.0, 503);
    assert!(!unknown.status().await.election.unwrap().is_candidate);
    stage.files.edit(|file| file["revisions"] = revisions("r2"));
    unknown.until_ready().await;
    let migrated: Vec<_> = stage
        .calls()
        .into_iter()
        .filter(|call| call.path == "/migrate")
        .map(|call| call.agent)
        .collect();
    assert_eq!(migrated, ["c"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_of_two_workloads_runs_its_own_tasks() {
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        file["startups"] = json!([startup("migrate")]);
        file["revisions"] = json!({
            "blue": {"startups": {"migrate": "b"}}, "green": {"startups": {"migrate": "g"}},
        });
    });
    let mut agents = Vec::new();
    for name in ["green", "blue"] {
        let agent = stage.agent(name).revision(name).start();
        agent.until_ready().await;
        agents.push(agent);
    }
    let calls: Vec<_> = stage
        .calls()
        .into_iter()
        .map(|call| (call.agent, call.key))
        .collect();
    let key = |revision: &str| format!("\"prod/shop/migrate@{revision}\"");
    assert_eq!(
        calls,
        [("green".into(), key("g")), ("blue".into(), key("b"))]
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_run_waits_for_the_revision_whose_app_has_its_route() {
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        file["revisions"] = revisions("r1");
        file["schedules"] = json!([schedule("a", RARELY_MS), schedule("b", 1_000)]);
        file["schedules"][0]["pauseOnFailure"] = json!(true);
        file["schedules"][0]["triggers"] = json!([{"id": "x"}]);
        file["schedules"][1]["overlap"] = json!("BufferAll");
    });
    stage.answer_of("a", "/a", Answer::Status(404));
    let old = stage.agent("a").revision("old").start();
    let by = |calls: &[Call], path: &str, agent: &str| {
        calls
            .iter()
            .filter(|call| call.path == path)
            .filter(|call| call.agent == agent)
            .count()
    };
    let tried = |calls: &[Call]| by(calls, "/a", "a") >= 2;
    stage.calls_until("two attempts in vain", tried).await;
    let status = old.status().await;
    let line = status
        .schedules
        .iter()
        .find(|schedule| schedule.name == "a")
        .unwrap();
    assert!(line.results.is_empty(), "{line:?}");

    let new = stage.agent("b").revision("new").start();
    let done = |status: &AgentStatus| {
        status
            .schedules
            .iter()
            .flat_map(|schedule| &schedule.results)
            .any(|result| result.trigger.as_deref() == Some("x") && result.verdict == Verdict::Done)
    };
    new.until("the run is done", done).await;
    let calls = stage.calls();
    assert_eq!(by(&calls, "/a", "b"), 1);
    let ticks: BTreeSet<_> = calls
        .iter()
        .filter(|call| call.path == "/b")
        .map(|call| call.tick().as_second())
        .collect();
    let span = ticks.last().unwrap() - ticks.first().unwrap();
    assert_eq!(ticks.len(), usize::try_from(span).unwrap() + 1, "{ticks:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_clock_that_is_set_back_delays_no_startup_task() {
    let library = require!(clock::library());
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        let mut warm = startup("warm");
        warm["run"] = json!("OncePerPod");
        warm["retry"] =
            json!({"limit": 1, "initialDelayMs": 5_000, "factor": 1.0, "maxDelayMs": 5_000});
        file["startups"] = json!([warm]);
    });
    let answers = [500, 200].map(Answer::Status);
    stage.answer("/warm", Answer::Script(answers.into()));
    let agent = stage.agent("a").movable_clock(&library).start();
    let waits = |status: &AgentStatus| {
        let task = status.startups.first();
        task.is_some_and(|task| task.attempt == 1 && task.state == StartupState::Pending)
    };
    agent.until("it waits for the retry", waits).await;
    agent.shift_clock(-3_600_000);
    agent.until_ready().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn schedules_run_on_while_a_new_revision_cannot_migrate() {
    let stage = Stage::new(3);
    stage.files.edit(|file| {
        let mut migrate = startup("migrate");
        migrate["retry"]["limit"] = json!(1_000);
        file["startups"] = json!([migrate]);
        file["revisions"] = revisions("r1");
        file["schedules"] = json!([schedule("a", 1_000)]);
        file["schedules"][0]["overlap"] = json!("BufferAll");
    });
    let count = |calls: &[Call], path: &str| calls.iter().filter(|call| call.path == path).count();
    let old = ["a", "b"].map(|name| stage.agent(name).revision("old").start());
    let ticks = |calls: &[Call]| count(calls, "/a") >= 2;
    stage.calls_until("ticks", ticks).await;

    stage.answer("/migrate", Answer::Hang);
    let new = stage.agent("c").revision("new").start();
    let begun = |calls: &[Call]| count(calls, "/migrate") == 1;
    let before = count(&stage.calls_until("the migration", begun).await, "/a");
    let more = |calls: &[Call]| count(calls, "/a") >= before + 5;
    let calls = stage.calls_until("ticks while it hangs", more).await;
    assert_eq!(count(&calls, "/migrate"), 1);

    stage.answer("/migrate", Answer::Status(500));
    let tried = |calls: &[Call]| count(calls, "/migrate") >= 3;
    let before = count(&stage.calls_until("more attempts", tried).await, "/a");
    let more = |calls: &[Call]| count(calls, "/a") >= before + 5;
    let calls = stage.calls_until("ticks while it fails", more).await;
    assert_eq!(new.get("/readyz").await.0, 503);
    let by = |path: &str| -> BTreeSet<_> {
        let of_path = calls.iter().filter(|call| call.path == path);
        of_path.map(|call| call.agent.clone()).collect()
    };
    assert_eq!(by("/migrate"), BTreeSet::from(["c".to_owned()]));
    assert!(!by("/a").contains("c"), "its gate is shut");
    let times: BTreeSet<_> = calls
        .iter()
        .filter(|call| call.path == "/a")
        .map(|call| call.tick().as_second())
        .collect();
    let span = times.last().unwrap() - times.first().unwrap();
    assert_eq!(times.len(), usize::try_from(span).unwrap() + 1, "{times:?}");

    stage.answer("/migrate", Answer::Status(200));
    new.until_ready().await;
    drop(old);
}
