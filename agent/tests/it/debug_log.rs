//! Tests that the log alone explains what the agent does, and what it does not do.

use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait;
use serde_json::{Value, json};

use crate::harness::{Agent, Answer, Pod, SOON, Stage, schedule, startup};

fn with_debug_log(pod: Pod) -> Agent {
    pod.env("RUST_LOG", "debug").start()
}

/// Returns the lines of the log with this message.
fn lines(agent: &Agent, message: &str) -> Vec<Value> {
    let log = agent.log();
    log.lines()
        .filter_map(|line| serde_json::from_str::<Value>(line).ok())
        .filter(|line| line["message"] == message)
        .collect()
}

/// Waits for a line with this message whose `field` contains `text`.
async fn line_with(agent: &Agent, message: &str, field: &str, text: &str) -> Value {
    wait::until(&format!("{message:?} with {text:?}"), SOON, async || {
        let has_text = |line: &Value| {
            line[field]
                .as_str()
                .is_some_and(|value| value.contains(text))
        };
        let found = lines(agent, message).into_iter().find(has_text);
        found.ok_or_else(|| agent.process.log_tail(40))
    })
    .await
}

/// Returns the span with this name around a line.
fn span<'a>(line: &'a Value, name: &str) -> &'a Value {
    let found = line["spans"]
        .as_array()
        .unwrap()
        .iter()
        .find(|span| span["name"] == name);
    found.unwrap_or_else(|| panic!("no span {name}: {line}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_explains_why_a_tick_was_skipped() {
    let stage = Stage::new(1);
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("report", 200)]));
    stage.answer("/report", Answer::Hang);
    let agent = with_debug_log(stage.agent("a"));

    let message = "the overlap policy lets no further tick start or wait";
    let line = line_with(&agent, message, "schedule", "report").await;
    let open_call = stage
        .calls_until("the open run", |calls| !calls.is_empty())
        .await;
    assert_eq!(line["overlap"], "Skip");
    assert_eq!(line["open_tick"], open_call[0].tick().to_string());
    assert!(span(&line, "term")["token"].is_u64(), "{line}");

    let started = &lines(&agent, "call started")[0];
    let run = span(started, "run");
    assert!(run["id"].as_str().unwrap().contains("report"), "{run}");
    assert_eq!(run["attempt"], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_explains_why_a_pod_is_not_ready() {
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        file["startups"] = json!([startup("migrate")]);
        file["revisions"] = json!({"other": {}});
    });
    stage.answer("/migrate", Answer::Hang);
    let agent = with_debug_log(stage.agent("a").revision("new"));
    line_with(&agent, "the gate is closed", "reason", "revision").await;

    stage
        .files
        .edit(|file| file["revisions"] = json!({"new": {"startups": {"migrate": "r1"}}}));
    let line = line_with(&agent, "the gate is closed", "reason", "migrate").await;
    assert_eq!(span(&line, "task")["task"], "gate");

    assert!(!agent.is_ready().await);
    line_with(&agent, "the pod is not ready", "reason", "gate is closed").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_explains_why_a_move_waits() {
    let stage = Stage::new(1);
    let [old, new] = [Redis::start(), Redis::start()];
    stage.files.edit(|file| {
        file["moves"] = json!([{
            "id": 7, "role": "auth", "data": {"keys": {"patterns": ["auth_shop:*"]}},
            "from": old.client(), "to": new.client(), "rolling": true,
        }]);
    });

    let mover = with_debug_log(stage.agent("a").uid("a"));
    let line = line_with(&mover, "the move waits", "reason", "pods").await;
    assert_eq!(
        span(&line, "move"),
        &json!({"name": "move", "role": "auth", "id": 7})
    );

    let other = with_debug_log(stage.agent("b").uid("b"));
    line_with(&other, "the move waits", "reason", "lease").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_ignored_error_is_logged_once_and_without_the_password() {
    let stage = Stage::new(1);
    let server = Redis::start();
    let () = server.run(&["ACL", "SETUSER", "shop", "on", ">right", "~*", "+@all"]);
    let password = stage.dir().join("password");
    std::fs::write(&password, "mistyped-secret").unwrap();
    let mut client = server.client();
    client["username"] = json!("shop");
    client["password"] = json!({"$file": password});
    stage.files.role("cache", &client);
    stage.files.edit(|file| {
        file["installation"] =
            json!({"id": "i", "keyspaces": [{"role": "cache", "prefix": "shop:"}]});
    });
    let agent = with_debug_log(stage.agent("a").hasten("keyspaces"));

    wait::until("five rounds", SOON, async || {
        let rounds = lines(&agent, "round finished");
        let is_own = |line: &&Value| span(line, "task")["task"] == "keyspaces";
        rounds.iter().filter(is_own).count() >= 5
    })
    .await;
    let errors = lines(&agent, "cannot connect to the server of a keyspace");
    assert_eq!(errors.len(), 1, "{}", agent.log());
    assert_eq!(errors[0]["level"], "INFO");
    assert!(
        errors[0]["error"].as_str().unwrap().contains("password"),
        "{}",
        errors[0]
    );
    assert!(!agent.log().contains("mistyped-secret"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_filter_for_another_program_does_not_silence_the_agent() {
    let stage = Stage::new(1);
    let agent = stage.agent("a").env("RUST_LOG", "shop=debug").start();
    line_with(&agent, "became leader", "level", "INFO").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_run_is_a_warning_with_its_message() {
    let stage = Stage::new(1);
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("report", 200)]));
    stage.answer("/report", Answer::Status(500));
    let agent = stage.agent("a").env("CABLOY_LOG", "info");
    let agent = with_debug_log(agent);

    let line = line_with(&agent, "run finished", "error", "500").await;
    assert_eq!(line["level"], "WARN");
    assert_eq!(line["schedule"], "report");
    assert!(
        !agent.log().contains("DEBUG"),
        "CABLOY_LOG goes before RUST_LOG"
    );
}
