//! A real agent watches the load of real Redis servers.

use std::time::Duration;

use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_model::reports::redis_load::ServerLoad;
use cabloy_testkit::redis::Redis;
use cabloy_testkit::{npm, require, wait};
use serde_json::{Value, json};

use crate::harness::{Agent, SOON, Stage};
use crate::targets::App;

fn client(server: &Redis) -> Value {
    json!({"host": "127.0.0.1", "port": server.addr().port(), "db": 0})
}

/// Returns a stage whose agents watch the roles `cache` and `queue` on `server`.
fn watching(server: &Redis) -> Stage {
    let stage = Stage::new(1);
    for role in ["cache", "queue"] {
        stage.files.role(role, &client(server));
    }
    stage.files.edit(|file| {
        file["app"]["framework"] = json!("cabloy4");
        let prefixes =
            json!({"cache": ["cache_shop:"], "queue": ["bull_shop:"], "redlock": ["cabloy:"]});
        file["redisLoad"] = json!({"prefixes": prefixes});
    });
    stage
}

/// Writes keys of about one kilobyte.
fn fill(server: &Redis, db: u32, prefix: &str, keys: u32) {
    let fill = "redis.call('SELECT', ARGV[1]) for n = 1, ARGV[3] do redis.call('SET', ARGV[2] \
                .. 's3cret' .. n, string.rep('x', 1000)) end";
    let () = server.run(&[
        "EVAL",
        fill,
        "0",
        &db.to_string(),
        prefix,
        &keys.to_string(),
    ]);
}

fn server_of<'a>(status: &'a AgentStatus, role: &str) -> Option<&'a ServerLoad> {
    status
        .redis_servers
        .iter()
        .find(|server| server.roles.iter().any(|name| name == role))
}

/// Waits until `enough` accepts the server of role `queue`.
async fn queue_server(agent: &Agent, enough: impl Fn(&ServerLoad) -> bool) -> ServerLoad {
    let is_there = |status: &AgentStatus| server_of(status, "queue").is_some_and(&enough);
    let status = agent.until("the load", is_there).await;
    server_of(&status, "queue").unwrap().clone()
}

fn warnings(status: &AgentStatus) -> Vec<ProblemKind> {
    status
        .problems
        .iter()
        .map(|problem| problem.reason)
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_largest_role_of_a_full_server_is_named_until_it_has_moved() {
    let server = Redis::start();
    let other = Redis::start();
    let stage = watching(&server);
    // Another name and another database are still the same server.
    let cache = json!({"host": "localhost", "port": server.addr().port(), "db": 3});
    stage.files.role("cache", &cache);
    fill(&server, 0, "bull_shop:queue:a:", 30_000);
    fill(&server, 3, "cache_shop:", 10_000);
    let () = server.run(&["CONFIG", "SET", "maxmemory", "50mb"]);
    let agent = stage.agent("a").start();
    let load = queue_server(&agent, |_| true).await;
    assert_eq!(
        load.memory_shares(),
        [("queue", 75), ("cache", 25)],
        "{load:?}"
    );
    let status = agent.status().await;
    assert_eq!(warnings(&status), [ProblemKind::RedisFull]);
    let advice = &status.problems[0].message;
    assert!(
        advice.ends_with("redis: {roles: {queue: {host: NEW-SERVER}}}"),
        "{advice:?}"
    );
    let labels = format!("server=\"{}\"", load.server);
    let limit = format!("cabloy_agent_redis_max_memory_bytes{{{labels}}}");
    assert_eq!(agent.metric(&limit).await, "52428800");
    let memory = format!("cabloy_agent_redis_role_memory_bytes{{{labels},role=\"queue\"}}");
    let memory: u64 = agent.metric(&memory).await.parse().unwrap();
    assert!((30_000_000..40_000_000).contains(&memory), "{memory}");
    assert!(!(agent.get("/status").await.1 + &agent.log()).contains("s3cret"));

    let () = server.run(&["FLUSHDB"]);
    stage.files.role("queue", &client(&other));
    queue_server(&agent, |server| server.roles == ["queue"] && server.up).await;
    assert_eq!(warnings(&agent.status().await), []);
    stage.files.edit(|file| file["redisLoad"] = Value::Null);
    agent
        .until("no report", |status| status.redis_servers.is_empty())
        .await;
    assert!(!agent.get("/metrics").await.1.contains("redis_up{"));
}

#[tokio::test(flavor = "multi_thread")]
async fn memory_that_the_sample_does_not_explain_names_no_role() {
    let server = Redis::builder()
        .setting("maxmemory-policy", "volatile-lru")
        .start();
    let stage = watching(&server);
    fill(&server, 0, "bull_shop:queue:a:", 10_000);
    fill(&server, 5, "another-app:", 30_000);
    let () = server.run(&["CONFIG", "SET", "maxmemory", "50mb"]);
    let agent = stage.agent("a").start();
    let load = queue_server(&agent, |_| true).await;
    assert_eq!(load.memory_shares(), [("unknown", 75), ("queue", 25)]);
    let status = agent.status().await;
    assert_eq!(
        warnings(&status),
        [ProblemKind::RedisEvicts, ProblemKind::RedisFull]
    );
    assert!(
        status.problems[1]
            .message
            .ends_with("full: raise maxmemory")
    );

    let () = server.run(&["CONFIG", "SET", "maxmemory-policy", "noeviction"]);
    let () = server.run(&["CONFIG", "SET", "maxmemory", "100mb"]);
    let has_helped = |status: &AgentStatus| warnings(status).is_empty();
    agent.until("no warning", has_helped).await;
}

/// Returns the share of scripts on a server while `work` repeats.
async fn script_share(server: &Redis, mut work: impl AsyncFnMut()) -> u64 {
    let stage = watching(server);
    let agent = stage.agent("a").start();
    queue_server(&agent, |_| true).await;
    wait::until("a rate", SOON, async || {
        work().await;
        server_of(&agent.status().await, "queue")?.script_percent
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn jobs_count_as_scripts_and_caches_do_not() {
    require!(npm::available());
    let with_jobs = Redis::start();
    let with_cache = Redis::start();
    let mut app = App::start("cabloy4", &with_jobs).await;
    let mut cache = redis::Client::open(with_cache.url())
        .unwrap()
        .get_connection()
        .unwrap();
    let mut traffic = redis::pipe();
    for key in 0..1_000 {
        traffic.set(key, "x").get(key);
    }
    let (jobs, caches) = tokio::join!(
        script_share(&with_jobs, async || _ =
            app.tell(json!({"fill": 200})).await),
        script_share(&with_cache, async || traffic.exec(&mut cache).unwrap()),
    );
    assert!(jobs > 50 && caches == 0, "{jobs} {caches}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_command_or_a_missing_password_is_named_and_is_no_warning() {
    for (command, named) in [
        ("MEMORY", "+memory|usage"),
        ("RANDOMKEY", "+randomkey"),
        ("INFO", "+info"),
    ] {
        let server = Redis::builder().without(&[command]).start();
        let stage = watching(&server);
        let io = json!({"host": "127.0.0.1", "port": 1, "db": 0, "password": {"$file": stage.dir().join("none")}});
        stage.files.role("io", &io);
        stage
            .files
            .edit(|file| file["schedules"] = json!([crate::harness::schedule("tick", 1_000)]));
        fill(&server, 0, "cache_shop:", 10);
        let agent = stage.agent("a").start();
        let load = queue_server(&agent, |_| true).await;
        assert!(load.up && load.role_memory_bytes.is_empty(), "{load:?}");
        assert!(
            matches!(&load.errors[..], [only] if only.contains(named)),
            "{load:?}"
        );
        assert_eq!(load.memory_bytes.is_none(), command == "INFO");
        let status = agent
            .until("a run", |status| {
                status.schedules.iter().any(|schedule| schedule.done > 0)
            })
            .await;
        assert_eq!((warnings(&status), status.schedules[0].failed), (vec![], 0));
        assert!(server_of(&status, "io").unwrap().errors[0].starts_with("io.password"));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_dead_server_of_any_role_is_a_warning_until_it_answers() {
    let server = Redis::start();
    let io = Redis::start();
    let stage = watching(&server);
    stage.files.role("io", &client(&io));
    io.kill();
    let agent = stage.agent("a").start();
    let problem = wait::until("a warning", SOON + Duration::from_mins(1), async || {
        agent.status().await.problems.pop()
    })
    .await;
    assert_eq!(problem.reason, ProblemKind::RoleUnreachable);
    assert!(
        problem.message.starts_with("role io cannot use it"),
        "{problem:?}"
    );
    let up = format!("cabloy_agent_redis_up{{server=\"{}\"}}", io.addr());
    assert_eq!(agent.metric(&up).await, "0");
    io.restart();
    agent
        .until("no warning", |status| status.problems.is_empty())
        .await;
    assert_eq!(agent.metric(&up).await, "1");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_data_of_a_job_counts_whichever_of_its_fields_it_is_in() {
    let server = Redis::start();
    let stage = watching(&server);
    let fill = "for n = 1, 200 do local job = 'bull_shop:queue:a:' .. n \
        redis.call('HSET', job, 'data', string.rep('x', 100000)) \
        for field = 1, 11 do redis.call('HSET', job, field, 1) end end";
    let () = server.run(&["EVAL", fill, "0"]);
    let agent = stage.agent("a").start();
    let load = queue_server(&agent, |_| true).await;
    let memory = load.role_memory_bytes["queue"];
    assert!((18_000_000..26_000_000).contains(&memory), "{load:?}");
}
