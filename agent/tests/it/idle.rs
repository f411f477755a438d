//! While nothing happens, agents neither scan nor poll Redis, and they still notice what does happen.

use std::io::Write as _;
use std::os::unix::net::UnixStream;

use cabloy_model::names::APP_SOCKET;
use cabloy_model::problem::ProblemKind;
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::until;
use serde_json::json;

use crate::harness::{Agent, SOON, Stage};
use crate::native_data::{self, QUEUE, add_schedules, fail_tick, failures, problem};

const REGISTRY: &str = "bull_shop:queue:cabloy-agent:registry";
const FILL: &str = "for n = 1, 100000 do redis.call('SET', 'cache_shop:' .. n, '') end";

/// Number of `SCAN` commands that read the keys of [`FILL`] once.
const ONE_PASS: u64 = 100;

fn queue(tenant: usize) -> String {
    format!("t{tenant}||a-schedule.queue.schedule")
}

/// Connects to an agent as the preload does, and reports the queues of the first tenants.
async fn report_queues(stage: &Stage, agent: &Agent, tenants: usize) -> UnixStream {
    let folder = stage.dir().join(format!("state-{}", agent.name()));
    let connect = async || UnixStream::connect(folder.join(APP_SOCKET));
    let mut process = until("the socket", SOON, connect).await;
    let queues: Vec<_> = (0..tenants).map(queue).collect();
    writeln!(process, "{}", json!({"started": true, "queues": queues})).unwrap();
    process
}

fn calls(redis: &Redis, command: &str) -> u64 {
    let all: redis::InfoDict = redis.run(&["INFO", "commandstats"]);
    let stats: String = all.get(&format!("cmdstat_{command}")).unwrap_or_default();
    let count = stats.split(['=', ',']).nth(1);
    count.map_or(0, |count| count.parse().unwrap())
}

/// Waits until the agent guards the schedules of these tenants, and has listed their queues.
async fn until_found(redis: &Redis, agent: &Agent, tenants: usize) {
    let list = "bull_shop:queue:cabloy-agent:queues";
    agent
        .until("the queues", |status| {
            let guarded = status.guard.as_ref().map(|guard| guard.schedules);
            let is_listed = |tenant| redis.run(&["HEXISTS", list, &queue(tenant)]);
            guarded == Some(tenants)
                && status.counted_queues.is_some()
                && (0..tenants).all(is_listed)
        })
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn neither_a_reported_queue_nor_a_new_leader_needs_a_scan() {
    let stage = Stage::new(1);
    let redis = native_data::guard(&stage);
    let () = redis.run(&["EVAL", FILL, "0"]);
    add_schedules(redis, 2, 1, 0);
    let agents = ["a", "b"].map(|name| stage.agent(name).hasten("queues").start());
    // No process reports the second tenant, so only the first scan finds it.
    let _first = report_queues(&stage, &agents[0], 1).await;
    let _second = report_queues(&stage, &agents[1], 1).await;
    let leader = crate::harness::leader(&agents).await;
    let follower = agents
        .iter()
        .find(|agent| agent.pid() != leader.pid())
        .unwrap();
    until_found(redis, leader, 2).await;
    until("the marks of two scans", SOON, async || {
        let fields: Vec<String> = redis.run(&["HKEYS", REGISTRY]);
        let marks = fields.iter().filter(|field| field.starts_with(':'));
        (marks.count() == 2).then_some(()).ok_or(fields.join(", "))
    })
    .await;

    let before = calls(redis, "scan");
    add_schedules(redis, 3, 1, 0);
    let _third = report_queues(&stage, follower, 3).await;
    until_found(redis, leader, 3).await;
    leader.drain();
    until_found(redis, follower, 3).await;
    let scans = calls(redis, "scan") - before;
    assert!(scans < ONE_PASS / 10, "{scans} scans");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guard_waits_for_events_and_polls_if_it_may_not() {
    let stage = Stage::new(1);
    let redis = native_data::guard(&stage);
    add_schedules(redis, 1, 1, 0);
    let agent = stage.agent("a").start();
    let is_waiting = || {
        let clients: String = redis.run(&["CLIENT", "LIST"]);
        clients
            .lines()
            .any(|client| client.contains(" flags=b ") && client.contains(" cmd=xread "))
    };
    until("the wait", SOON, async || is_waiting()).await;

    let waits = calls(redis, "xread");
    fail_tick(redis, 1, "no paper", 1);
    assert!(!is_waiting() || calls(redis, "xread") > waits);
    agent
        .until("the failure", |status| failures(status) == 1)
        .await;

    let () = redis.run(&["ACL", "SETUSER", "default", "-xread"]);
    for tick in 2..=4 {
        fail_tick(redis, tick, "no paper", 1);
        let status = agent
            .until("the failure", |status| failures(status) == tick as u64)
            .await;
        assert_eq!(problem(&status, ProblemKind::NotGuarded), None);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_steady_pod_dates_its_heartbeat_ahead_until_it_ends() {
    let stage = Stage::new(1);
    let redis = native_data::guard(&stage);
    let mut agent = stage.agent("a").start();
    let _process = report_queues(&stage, &agent, 1).await;
    let ms_ahead = || {
        let pods = "bull_shop:queue:cabloy-agent:pods";
        let pods: Vec<(String, i64)> = redis.run(&["ZRANGE", pods, "0", "-1", "WITHSCORES"]);
        let (seconds, micros): (i64, i64) = redis.run(&["TIME"]);
        let date = pods.first().map_or(0, |(_, date)| *date);
        date - seconds * 1_000 - micros / 1_000
    };
    let is_registered = async || redis.run::<bool>(&["HEXISTS", REGISTRY, &queue(0)]);
    until("the queue in the registry", SOON, is_registered).await;
    // A leader's marks of its scans can make the new registry as long as the lost one.
    let replace = "redis.call('DEL', KEYS[1])
        for i = 1, 9 do redis.call('HSET', KEYS[1], ':mark ' .. i, '') end";
    let () = redis.run(&["EVAL", replace, "1", REGISTRY]);
    until("the queue in a new registry", SOON, is_registered).await;
    assert!(redis.run::<i64>(&["PTTL", REGISTRY]) > 0);

    until("a date in the future", SOON, async || ms_ahead() > 2_000).await;
    agent.terminate();
    agent.exit().await;
    assert!(ms_ahead() <= 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_leader_reads_the_events_of_schedules_once_and_needs_no_script_for_them() {
    let stage = Stage::new(1);
    let redis = native_data::guard(&stage);
    add_schedules(redis, 1, 1, 0);
    // More events than one read returns.
    let ticks = 300;
    for tick in 1..=ticks {
        fail_tick(redis, tick, "no paper", 1);
    }
    // As with `removeOnFail`.
    let () = redis.run(&["DEL", &format!("{QUEUE}failed")]);
    let agent = stage.agent("a").hasten("queues").start();
    until_found(redis, &agent, 1).await;
    agent
        .until("the failures", |status| failures(status) == ticks as u64)
        .await;
    // The script sends one command for each event.
    assert!(calls(redis, "xrange") < ticks as u64);
    assert_eq!(calls(redis, "xrevrange"), 0);

    let (_, queues) = agent.get("/queues").await;
    assert!(queues.contains("no paper"), "{queues}");
}
