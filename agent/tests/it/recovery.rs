//! Kills agents while their apps keep running, and restarts them in the same pod. The new agent asks the app for the
//! results of earlier calls, and does not wait for their deadlines.

use crate::harness::{Agent, Answer, Call, Stage, schedule, startup};
use crate::startup_releases::task_is;
use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::reports::agent_status::{AgentStatus, StartupState};
use jiff::Timestamp;
use serde_json::{Value, json};

/// Duration of a lease, in tests that wait until it expires.
const TTL_MS: u64 = 1_500;

/// A timeout so long that no test can wait for it.
const TIMEOUT_MS: u64 = 600_000;

const UID: &str = "0b5e";

fn long(name: &str, remembers: bool) -> Value {
    let mut schedule = schedule(name, 1_000);
    schedule["timeoutMs"] = json!(TIMEOUT_MS);
    schedule["target"]["http"]["idempotent"] = json!(remembers);
    schedule
}

fn result_of(status: &AgentStatus, name: &str, tick: Timestamp) -> Option<FinishedRun> {
    let schedule = status
        .schedules
        .iter()
        .find(|schedule| schedule.name == name)?;
    schedule
        .results
        .iter()
        .find(|result| result.tick == tick)
        .cloned()
}

/// Returns the calls of the same run as `first`: those that start an attempt, and those that only ask for the result.
fn of_run<'a>(calls: &'a [Call], first: &Call) -> (Vec<&'a Call>, Vec<&'a Call>) {
    let is_question = |call: &&Call| call.headers.contains_key("only-if-known");
    let (asks, calls): (Vec<_>, Vec<_>) = calls
        .iter()
        .filter(|call| call.key == first.key)
        .partition(is_question);
    (calls, asks)
}

/// Waits for a call of a path, and returns the first one.
async fn first_of(stage: &Stage, path: &str) -> Call {
    let calls = stage
        .calls_until(path, |calls| calls.iter().any(|call| call.path == path))
        .await;
    calls.into_iter().find(|call| call.path == path).unwrap()
}

/// Kills an agent and starts another one in the same pod.
fn start_again(stage: &Stage, agent: Agent) -> Agent {
    let name = agent.name().to_owned();
    let app_port = agent.app_port();
    agent.kill();
    stage.agent_again(&name, app_port).uid(UID).start()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_agent_recovers_the_calls_of_the_killed_one() {
    let stage = Stage::new(3);
    stage
        .files
        .edit(|file| file["schedules"] = json!([long("knows", true), long("plain", false)]));
    for path in ["/knows", "/plain"] {
        stage.answer(path, Answer::Hang);
    }
    stage.answer(
        "?/knows",
        Answer::Script(vec![
            Answer::Status(503),
            Answer::Status(409),
            Answer::Status(200),
        ]),
    );
    let agent = stage.agent("a").uid(UID).start();
    let first = first_of(&stage, "/knows").await;
    let plain = first_of(&stage, "/plain").await;
    let agent = start_again(&stage, agent);

    let done = |status: &AgentStatus| result_of(status, "knows", first.tick()).is_some();
    let status = agent.until("the result of the run", done).await;
    let result = result_of(&status, "knows", first.tick()).unwrap();
    assert_eq!((result.verdict, result.attempts), (Verdict::Done, 1));
    assert!(result.at < first.deadline());
    let calls = stage.calls();
    let (begun, asked) = of_run(&calls, &first);
    assert_eq!(begun.len(), 1, "the app has begun it once");
    assert_eq!(
        asked.len(),
        3,
        "asked again while it says that it goes on, or cannot say"
    );
    for call in asked {
        assert_eq!(call.headers["only-if-known"], "?1");
        let essence = |call: &Call| {
            (
                call.attempt,
                call.deadline(),
                call.tick(),
                call.headers["fencing-scope"].clone(),
            )
        };
        assert_eq!(essence(call), essence(&first), "the very same attempt");
        assert!(
            call.token >= first.token,
            "the app would refuse a lower one"
        );
    }
    // The new agent leads with a new term.
    assert!(status.election.as_ref().unwrap().token > first.token);

    // An app that does not remember runs is neither asked nor called again. The run ends at its deadline.
    let (begun, asked) = of_run(&calls, &plain);
    assert_eq!((begun.len(), asked.len()), (1, 0));
    assert!(
        status.awaits.iter().any(|pod| pod.uid == UID),
        "{:?}",
        status.awaits
    );
    assert_eq!(result_of(&status, "plain", plain.tick()), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_recovers_its_calls_without_leading() {
    let stage = Stage::new(3);
    stage.files.edit(|file| {
        file["schedules"] = json!([long("knows", true)]);
        file["election"]["ttlMs"] = json!(TTL_MS);
    });
    stage.answer("/knows", Answer::Hang);
    let agent = stage.agent("a").uid(UID).start();
    let first = first_of(&stage, "/knows").await;
    let name = agent.name().to_owned();
    let app_port = agent.app_port();
    agent.kill();
    let other = stage.agent("b").start();
    other
        .until("it leads and waits", |status| {
            status.awaits.iter().any(|pod| pod.uid == UID)
        })
        .await;
    let agent = stage
        .agent_again(&name, app_port)
        .uid(UID)
        .elect(false)
        .start();
    let done = |status: &AgentStatus| result_of(status, "knows", first.tick()).is_some();
    let status = other.until("the result of the run", done).await;
    assert_eq!(
        result_of(&status, "knows", first.tick()).unwrap().verdict,
        Verdict::Done
    );
    assert!(!agent.status().await.election.unwrap().leading);
    let calls = stage.calls();
    let (begun, asked) = of_run(&calls, &first);
    assert_eq!((begun.len(), asked.len()), (1, 1));
    assert!(
        asked.iter().all(|call| call.agent == "a"),
        "an app is asked by the agent beside it"
    );
}

/// Kills the agent of pod `a`, and starts it again beside the same app.
fn kill_and_restart(stage: &Stage, agent: Agent) -> Agent {
    let app_port = agent.app_port();
    agent.kill();
    stage
        .agent_again("a", app_port)
        .revision("new")
        .uid(UID)
        .start()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gate_opens_after_a_task_that_the_former_process_started() {
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        let mut task = startup("migrate");
        task["timeoutMs"] = json!(TIMEOUT_MS);
        task["target"]["http"]["idempotent"] = json!(true);
        file["startups"] = json!([task]);
        file["revisions"] = json!({"new": {"startups": {"migrate": "r1"}}});
    });
    stage.answer("/migrate", Answer::Hang);
    let agent = stage.agent("a").revision("new").uid(UID).start();
    let first = first_of(&stage, "/migrate").await;
    let agent = kill_and_restart(&stage, agent);
    agent.until_ready().await;
    let calls = stage.calls();
    let (begun, asked) = of_run(&calls, &first);
    assert_eq!((begun.len(), asked.len()), (1, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_migration_whose_agent_was_killed_is_blocked_at_once_until_a_person_runs_it() {
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        let mut task = startup("migrate");
        task["timeoutMs"] = json!(TIMEOUT_MS);
        task["retry"]["limit"] = json!(5);
        task["blockKey"] = json!("first");
        file["startups"] = json!([task]);
        file["revisions"] = json!({"new": {"startups": {"migrate": "r1"}}});
    });
    stage.answer("/migrate", Answer::Hang);
    let agent = stage.agent("a").revision("new").uid(UID).start();
    first_of(&stage, "/migrate").await;
    let agent = kill_and_restart(&stage, agent);
    let task = task_is(&agent, StartupState::Failed, "may still migrate").await;
    assert!(task.is_blocked, "{task:?}");
    assert!(
        task.message.contains("cabloy run startup/migrate"),
        "{task:?}"
    );
    let migrations = || {
        let calls = stage.calls();
        calls.iter().filter(|call| call.path == "/migrate").count()
    };
    assert_eq!(migrations(), 1);

    // The operator writes this after `cabloy run startup/migrate`.
    stage.answer("/migrate", Answer::Status(200));
    stage.files.edit(|file| {
        file["startups"][0]["blockKey"] = json!("second");
        file["revisions"]["new"]["startups"]["migrate"] = json!("r1~again");
    });
    agent.until_ready().await;
    assert_eq!(migrations(), 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn calls_unknown_to_the_app_end_at_their_deadline() {
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        file["schedules"] = json!([long("knows", true)]);
        file["schedules"][0]["timeoutMs"] = json!(6_000);
    });
    stage.answer("/knows", Answer::Hang);
    // A status of 404 may also mean that the route is missing.
    stage.answer("?/knows", Answer::Status(404));
    let agent = stage.agent("a").uid(UID).start();
    let first = first_of(&stage, "/knows").await;
    let agent = start_again(&stage, agent);
    let over = |status: &AgentStatus| result_of(status, "knows", first.tick()).is_some();
    let status = agent.until("the run is over", over).await;
    let result = result_of(&status, "knows", first.tick()).unwrap();
    assert_eq!(
        (result.verdict, &*result.reason),
        (Verdict::Unknown, "DeadlineExceeded")
    );
    assert!(result.at >= first.deadline());
}
