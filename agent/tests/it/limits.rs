//! Whatever the app writes, the agent stays within its memory, and shows no password of it.

use std::io::Write as _;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use cabloy_agent::redis::error::NodeError;
use cabloy_agent::redis::role_connections::RoleConnections;
use cabloy_model::problem::ProblemKind;
use cabloy_testkit::redis::{Redis, Version};
use cabloy_testkit::{require, wait};
use serde_json::json;

use crate::election_harness::masters;
use crate::harness::{Agent, Answer, SOON, Stage, schedule};
use crate::native_data::{self, TASK, add_schedules, fail_tick, failures, problem};

/// Memory limit of the agent in the chart, in MiB.
const LIMIT: u64 = 64;

/// Timeout for an agent without optimizations to read tens of megabytes.
const LONG: Duration = Duration::from_mins(4);

/// Returns the highest memory of an agent in MiB, without the pages of its program.
fn peak(agent: &Agent) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", agent.pid())).unwrap();
    let kib = |field: &str| -> u64 {
        let line = status.lines().find_map(|line| line.strip_prefix(field));
        line.unwrap().trim_end_matches("kB").trim().parse().unwrap()
    };
    (kib("VmHWM:") - kib("RssFile:")) >> 10
}

async fn until_text(agent: &Agent, path: &str, wanted: &str) -> String {
    wait::until(&format!("{wanted} in {path}"), SOON, async || {
        let (_, text) = agent.get(path).await;
        if text.contains(wanted) {
            Ok(text)
        } else {
            Err(text)
        }
    })
    .await
}

#[tokio::test]
async fn a_reply_beyond_the_limit_is_refused_and_smaller_ones_do_not_add_up() {
    let redis = Redis::start();
    let server = masters([&redis]).remove(0);
    let roles = RoleConnections::default();
    let read = async |bytes: usize| {
        let mut connection = roles.connection("queue", &server).await?;
        let mut script = redis::cmd("EVAL");
        script
            .arg("return string.rep(string.rep('x', 1024), ARGV[1] / 1024)")
            .arg(0)
            .arg(bytes);
        Ok::<_, NodeError>(script.query_async::<String>(&mut connection).await?.len())
    };
    let refusal = read(17 << 20).await.unwrap_err();
    assert!(
        refusal
            .message
            .ends_with("too large for an agent with 64 MiB: raise agent.resources.limits.memory"),
        "{refusal}"
    );
    for _ in 0..3 {
        assert_eq!(read(6 << 20).await, Ok(6 << 20));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_report_of_a_process_beyond_the_limit_is_dropped_with_a_hint() {
    let stage = Stage::new(1);
    let agent = stage.agent("a").start();
    let socket = stage
        .dir()
        .join("state-a")
        .join(cabloy_model::names::APP_SOCKET);
    let mut process = wait::until("the socket", SOON, async || UnixStream::connect(&socket)).await;
    // The agent closes the socket before the end.
    _ = process.write_all(format!("{}\n", json!({"closed": ["x".repeat(1 << 20)]})).as_bytes());
    until_text(&agent, "/status", "its report has more than 1 MiB").await;
}

/// The oldest version lacks exclusive ranges, with which a reader of events could continue.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn redis_5_shows_each_failure_once() {
    let redis = Redis::builder().binary(require!(Version::V5_0.program()));
    shows_failures_without_passwords(Stage::with(vec![redis.start()])).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_password_in_an_error_reaches_no_status_history_or_log() {
    shows_failures_without_passwords(Stage::new(1)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_that_hides_the_size_of_events_shows_each_failure_once() {
    let redis = Redis::builder().without(&["MEMORY"]);
    shows_failures_without_passwords(Stage::with(vec![redis.start()])).await;
}

async fn shows_failures_without_passwords(stage: Stage) {
    let error = "no stock at mysql://shop:s3cret@db/shop";
    let shown = "no stock at mysql://***@db/shop";
    let redis = native_data::guard(&stage);
    stage.files.edit(|file| {
        file["history"] = json!({"runs": 5, "output": true});
        file["schedules"] = json!([schedule("report", 200)]);
    });
    stage.answer("/report", Answer::Text(500, error.to_owned()));
    add_schedules(redis, 1, 1, 0);
    let agent = stage.agent("a").hasten("guard").hasten("queues").start();
    for tick in 1..=3 {
        fail_tick(redis, tick, error, 1);
        let status = agent
            .until("the failure", |status| failures(status) == tick as u64)
            .await;
        assert_eq!(problem(&status, ProblemKind::NotGuarded), None);
    }
    let native = format!("/history/{TASK}");
    for path in [
        "/status",
        "/history/report",
        &native,
        "/queues",
        "/queues/failed?name=a-schedule.schedule",
    ] {
        let text = until_text(&agent, path, shown).await;
        assert!(!text.contains("s3cret"), "{path}: {text}");
    }
    assert!(!agent.log().contains("s3cret"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn errors_of_40_mb_are_cut_inside_redis() {
    let stage = Stage::new(1);
    let redis = native_data::guard(&stage);
    add_schedules(redis, 1, 1, 0);
    let query = "(1,'abc'),".repeat(1_000);
    for (tick, repetitions) in [4_000, 4_000, 100, 100, 100].into_iter().enumerate() {
        fail_tick(redis, tick + 1, &query, repetitions);
    }
    let agent = stage.agent("a").start();
    agent
        .until("all failures", |status| failures(status) == 5)
        .await;
    until_text(&agent, "/queues", "(1,'abc')").await;
    until_text(
        &agent,
        "/queues/failed?name=a-schedule.schedule",
        r#""total":5"#,
    )
    .await;
    assert!(peak(&agent) < LIMIT / 4, "{} MiB", peak(&agent));
}

/// Starts an agent beside schedules, and returns whether it guards them.
async fn guards_within_its_memory(tenants: usize, each: usize, data_bytes: usize) -> bool {
    let stage = Stage::new(1);
    stage
        .files
        .edit(|file| file["election"]["ttlMs"] = json!(60_000));
    add_schedules(native_data::guard(&stage), tenants, each, data_bytes);
    let mut is_guarded = false;
    // The second agent loads what the first one has saved.
    for name in ["a", "b"] {
        let agent = stage.agent(name).start();
        is_guarded = wait::until("a result of the guard", LONG, async || {
            let status = agent.status().await;
            if let Some(problem) = problem(&status, ProblemKind::NotGuarded) {
                assert!(
                    problem
                        .message
                        .contains("raise agent.resources.limits.memory"),
                    "{problem:?}"
                );
                return Some(false);
            }
            (status.guard?.schedules == tenants * each).then_some(true)
        })
        .await;
        println!(
            "{tenants} × {each}: guarded {is_guarded}, {} MiB",
            peak(&agent)
        );
        assert!(peak(&agent) < LIMIT, "{} MiB", peak(&agent));
        agent.until_ready().await;
        if !is_guarded {
            break;
        }
        agent.drain();
    }
    is_guarded
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_guard_refuses_100_000_schedules_and_says_how_to_raise_the_limit() {
    assert!(!guards_within_its_memory(2_000, 50, 0).await);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_the_guard_stays_within_its_memory_on_both_sides_of_the_limit() {
    for (tenants, each, data_bytes, fits) in [
        (400, 50, 0, true),
        (600, 50, 0, false),
        (1, 8_000, 0, true),
        (1, 100_000, 0, false),
        (6_000, 1, 0, true),
        (20_000, 1, 0, false),
        (1, 60, 100_000, true),
        (50, 2, 1_000_000, false),
    ] {
        assert_eq!(
            guards_within_its_memory(tenants, each, data_bytes).await,
            fits,
            "{tenants} × {each}"
        );
    }
}
