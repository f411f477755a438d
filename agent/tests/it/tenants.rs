//! Real agents serve an app with many tenants completely, and with few round trips to its Redis.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use cabloy_model::reports::job_report::Jobs;
use cabloy_model::reports::queue_report::{FailedJobs, QueueCounts, QueueReport};
use cabloy_testkit::proxy::Proxy;
use cabloy_testkit::redis::Redis;
use cabloy_testkit::{http, wait};
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::harness::{Agent, SOON, Stage};
use crate::queues::{add_job, watching};

/// Runs Lua for the queue `shop.<name>` of each tenant. It knows `root`, the start of the keys, and `tenant`.
fn fill(server: &Redis, name: &str, tenants: u32, each: &str) {
    let script = format!(
        "for number = 1, {tenants} do
           local tenant = 't' .. number
           local root = 'bull_shop:queue:' .. tenant .. '||{name}:'
           redis.call('SET', root .. 'id', 9) {each}
         end"
    );
    let () = server.run(&["EVAL", &script, "0"]);
}

const MAIL: &str = "shop.queue.mail";

const TWO_FAILED: &str = "for id = 1, 2 do
    redis.call('ZADD', root .. 'failed', id, id)
    redis.call('HSET', root .. id, 'timestamp', 1, 'failedReason', 'no ink') end";

/// Returns a stage whose agents reach the queues through a proxy.
async fn behind_proxy(server: &Redis) -> (Stage, Proxy) {
    let proxy = Proxy::start(server.addr(), Duration::from_millis(30)).await;
    let stage = watching("vona", server);
    let client = json!({"host": "127.0.0.1", "port": proxy.addr().port(), "db": 0});
    stage.files.role("queue", &client);
    (stage, proxy)
}

async fn leader(stage: &Stage) -> Agent {
    let agent = stage.agent("a").start();
    agent
        .until("the queues", |status| status.counted_queues.is_some())
        .await;
    agent
}

async fn read<T: DeserializeOwned>(agent: &Agent, path: &str) -> T {
    let (_, text) = agent.get(path).await;
    serde_json::from_str(&text).expect(&text)
}

fn retry_all(stage: &Stage) {
    stage.files.edit(|file| {
        file["queues"]["moreRequests"] =
            json!([{"jobs": {"queue": "shop.mail"}, "until": "1970-01-01T00:00:01Z"}]);
    });
}

async fn retried(agent: &Agent) -> u64 {
    let status = agent
        .until("the receipt", |status| !status.job_receipts.is_empty())
        .await;
    status.job_receipts[0].count
}

/// Returns the number of calls of a command, also by scripts.
fn calls(server: &Redis, command: &str) -> u64 {
    let stats: String = server.run(&["INFO", "commandstats"]);
    let Some((_, rest)) = stats.split_once(&format!("cmdstat_{command}:calls=")) else {
        return 0;
    };
    rest.split(',').next().unwrap().parse().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn no_tenant_is_left_out_of_thousands_of_queues() {
    let server = Redis::start();
    fill(&server, "shop.queue.export", 700, "");
    fill(&server, "shop.queue.render", 700, "");
    fill(&server, MAIL, 700, TWO_FAILED);
    let stage = watching("vona", &server);
    let agent = leader(&stage).await;

    let failed: FailedJobs = read(&agent, "/queues/failed?name=shop.mail").await;
    assert_eq!(failed.total, 1_400);
    let mail: QueueReport = read(&agent, "/queues?name=shop.mail").await;
    assert_eq!((mail.queues[0].failed, mail.problem), (1_400, None));
    let all: QueueReport = read(&agent, "/queues?tenants=true").await;
    assert_eq!((all.queues.len(), all.problem), (2_100, None));

    let status = agent
        .until("a count", |status| status.counted_queues.is_some())
        .await;
    assert_eq!(status.problems, []);

    retry_all(&stage);
    assert_eq!(retried(&agent).await, 1_400);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_client_with_the_token_learns_the_names_of_tenants() {
    const TOKEN: &str = "0123456789abcdef0123456789abcdef";
    let server = Redis::start();
    let stalling = "redis.call('LPUSH', root .. 'active', 3)
        redis.call('HSET', root .. 3, 'timestamp', 1, 'processedOn', 1, 'stc', 3)";
    fill(&server, MAIL, 1, &format!("{TWO_FAILED} {stalling}"));
    let stage = watching("vona", &server);
    stage.files.edit(|file| file["agentToken"] = json!(TOKEN));
    let agent = leader(&stage).await;
    let address = ([127, 0, 0, 1], agent.port()).into();
    let header = format!("Cabloy-Token: {TOKEN}\r\n");
    for path in [
        "/status",
        "/queues?tenants=true",
        "/queues/failed?name=shop.mail",
        "/queues/jobs?name=shop.mail",
    ] {
        wait::until(path, SOON, async || {
            let answer = http::get_with_headers(address, path, &header).await;
            answer.unwrap().1.contains("t1")
        })
        .await;
        let (_, answer) = http::get_with_headers(address, path, "").await.unwrap();
        assert!(!answer.contains("t1"), "{path}: {answer}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_count_beyond_the_memory_of_the_agent_has_the_busy_queues_and_says_so() {
    let server = Redis::start();
    fill(&server, "shop.queue.export", 4_100, "");
    fill(&server, "shop.queue.render", 4_100, "");
    let stage = watching("vona", &server);
    let agent = leader(&stage).await;

    // The queues that are left out have no backlog, so this 0 is true.
    let all: QueueReport = read(&agent, "/queues").await;
    assert_eq!(all.backlog, 0);
    assert_eq!(all.problem.unwrap(), "only 8192 queues are counted");
    // This is the last name of all.
    add_job(&server, "t9||shop.queue.render");
    wait::until("the busy queues", SOON, async || {
        read::<QueueReport>(&agent, "/queues").await.backlog == 1
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_of_failed_jobs_reads_only_the_tenants_that_can_be_on_it() {
    let server = Redis::start();
    // Many jobs fail in the same millisecond, and those of one tenant are on different pages.
    let two_failed = "for id, at in ipairs({1 + number % 7, 1 + number % 11}) do
        redis.call('ZADD', root .. 'failed', at, id)
        redis.call('HSET', root .. id, 'timestamp', 1, 'failedReason', 'no ink') end";
    fill(&server, MAIL, 600, two_failed);
    let stage = watching("vona", &server);
    let agent = leader(&stage).await;

    let first_page = "/queues/failed?name=shop.mail";
    wait::until("a page without a round of the leader", SOON, async || {
        let () = server.run(&["CONFIG", "RESETSTAT"]);
        let _: FailedJobs = read(&agent, first_page).await;
        // Each tenant has its newest and its oldest time read.
        let reads = calls(&server, "zrange");
        (reads < 3 * 600)
            .then_some(())
            .ok_or(format!("{reads} ZRANGE"))
    })
    .await;

    let mut page: FailedJobs = read(&agent, first_page).await;
    let mut jobs = page.jobs;
    while let Some(cursor) = page.next {
        page = read(&agent, &format!("{first_page}&after={cursor}")).await;
        jobs.append(&mut page.jobs);
    }
    assert!(jobs.is_sorted_by_key(|job| Reverse(job.failure.at)));
    let distinct: BTreeSet<_> = jobs.iter().map(|job| (&job.tenant, &job.id)).collect();
    assert_eq!((jobs.len(), distinct.len()), (1_200, 1_200));
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_and_requests_take_fewer_round_trips_than_the_app_has_tenants() {
    let server = Redis::start();
    fill(&server, MAIL, 200, TWO_FAILED);
    let (stage, proxy) = behind_proxy(&server).await;
    let agent = leader(&stage).await;

    for (path, listed) in [
        ("/queues/failed?name=shop.mail", 100),
        ("/queues/failed?name=shop.mail&match=ink", 100),
        ("/queues/jobs?name=shop.mail&id=2", 200),
        ("/queues/jobs?name=shop.mail", 0),
    ] {
        let before = proxy.round_trips();
        let answer: serde_json::Value = read(&agent, path).await;
        assert_eq!(answer["jobs"].as_array().unwrap().len(), listed, "{path}");
        let round_trips = proxy.round_trips() - before;
        assert!(round_trips < 60, "{path}: {round_trips}");
    }

    let before = proxy.round_trips();
    retry_all(&stage);
    assert_eq!(retried(&agent).await, 400);
    let round_trips = proxy.round_trips() - before;
    assert!(round_trips < 100, "{round_trips}");
    let open: Jobs = read(&agent, "/queues/jobs?name=shop.mail").await;
    let ids: Vec<_> = open.jobs.iter().map(|job| job.id.as_str()).collect();
    assert_eq!(ids, ["1"; 10], "the tenants take turns");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_poll_of_the_guard_takes_fewer_round_trips_than_the_app_has_tenants() {
    let server = Redis::start();
    let schedule = "local name = tenant .. '.shop.schedule.sync'
        redis.call('HSET', root .. 'meta', 'version', 'bullmq:5')
        redis.call('ZADD', root .. 'repeat', 4000000000000, name)
        redis.call('HSET', root .. 'repeat:' .. name, 'name', name, 'every', 60000)";
    fill(&server, "a-schedule.queue.schedule", 200, schedule);
    let (stage, proxy) = behind_proxy(&server).await;
    stage.files.edit(|file| {
        file["queues"] = json!(null);
        file["guard"] = json!({
            "role": "queue", "prefix": "bull_shop:queue", "queue": "||a-schedule.queue.schedule",
            "startups": {"role": "queue", "keys": "worker_shop:startupDebounce:*"},
            "history": {"completed": 10, "failed": 10},
        });
    });
    let agent = stage.agent("a").start();
    let status = agent
        .until("the schedule", |status| {
            let schedules = status.native_schedules.as_ref();
            schedules.is_some_and(|schedules| !schedules.is_empty())
        })
        .await;
    assert_eq!(status.guard.unwrap().schedules, 200);
    assert!(proxy.round_trips() < 150, "{}", proxy.round_trips());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_count_reads_each_event_once() {
    // The agent reads a stream of over 4 MB one by one, inside a millisecond and between two.
    for (bytes, reads_per_queue) in [(10, 2), (4_000_000, 15)] {
        let server = Redis::start();
        let failures = format!(
            "redis.call('XADD', root .. 'events', '1-0', 'event', 'completed', 'returnvalue', string.rep('x', {bytes}))
            local start = redis.call('TIME')[1] - 60
            for id = 0, 13 do
              local position = string.format('%d00%d-%d', start, math.floor(id / 4), id % 4)
              redis.call('XADD', root .. 'events', position, 'event', 'failed', 'jobId', id)
            end"
        );
        fill(&server, MAIL, 3, &failures);
        let stage = watching("vona", &server);
        let agent = leader(&stage).await;

        let mail = count_with_reads(&agent, &server, 3 * reads_per_queue).await;
        assert_eq!(mail.failed_last_hour, 42);
    }
}

/// Returns the first count of `shop.mail` for which Redis reads events this often.
async fn count_with_reads(agent: &Agent, server: &Redis, expected: u64) -> QueueCounts {
    wait::until("a count without a round of the leader", SOON, async || {
        let () = server.run(&["CONFIG", "RESETSTAT"]);
        let mut report: QueueReport = read(agent, "/queues?name=shop.mail").await;
        let reads = calls(server, "xrevrange");
        (reads == expected)
            .then(|| report.queues.remove(0))
            .ok_or(format!("{reads} reads"))
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_count_reads_older_events_again_only_if_they_may_show_something_new() {
    let server = Redis::start();
    let failure = "redis.call('ZADD', root .. 'failed', redis.call('TIME')[1] .. '000', 1)
        redis.call('HSET', root .. 1, 'failedReason', 'no ink')
        redis.call('XADD', root .. 'events', '*', 'event', 'failed', 'jobId', 1, 'failedReason', 'no ink')";
    fill(&server, MAIL, 10, failure);
    let stage = watching("vona", &server);
    let agent = leader(&stage).await;

    let known = count_with_reads(&agent, &server, 10).await;
    assert_eq!((known.failed_last_hour, known.failing), (10, true));
    assert_eq!(known.last_failure.as_ref().unwrap().message, "no ink");

    // Only the events show these failures now.
    fill(
        &server,
        MAIL,
        10,
        "redis.call('DEL', root .. 'failed', root .. 1)",
    );
    let removed = count_with_reads(&agent, &server, 20).await;
    assert_eq!((removed.failed, removed.failed_last_hour), (0, 10));
    assert_eq!(removed.last_failure.unwrap().message, "no ink");

    let success = "redis.call('ZADD', root .. 'failed', redis.call('TIME')[1] .. '000', 1)
        redis.call('XADD', root .. 'events', '*', 'event', 'completed', 'jobId', 2)";
    fill(&server, MAIL, 10, success);
    assert!(!count_with_reads(&agent, &server, 10).await.failing);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_backlog_of_one_queue_reads_no_other_queue() {
    let server = Redis::start();
    fill(&server, "shop.queue.render", 300, "");
    add_job(&server, "t1||shop.queue.mail");
    let stage = watching("vona", &server);
    let agent = leader(&stage).await;

    // The leader's own count may fall into one request, but not into each.
    wait::until("a count of one queue", SOON, async || {
        let () = server.run(&["CONFIG", "RESETSTAT"]);
        let report: QueueReport = read(&agent, "/queues?name=shop.mail").await;
        assert_eq!(report.backlog, 1);
        let [lists, checks] = ["llen", "exists"].map(|command| calls(&server, command));
        ((1..10).contains(&lists) && checks < 10)
            .then_some(())
            .ok_or(format!("{lists} LLEN, {checks} EXISTS"))
    })
    .await;
}
