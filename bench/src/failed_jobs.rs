//! Measures the list of failed jobs and the page of a queue with few and with many jobs, and how long a search or a
//! removal blocks Redis.

use std::net::SocketAddr;
use std::time::Instant;

use anyhow::{Context as _, ensure};
use cabloy_model::object_names::REMOVE;
use cabloy_model::reports::job_report::Jobs;
use cabloy_model::reports::queue_report::FailedJobs;
use cabloy_testkit::http::get;
use cabloy_testkit::redis::Redis;
use cabloy_tests::shop::{Shop, StandInApp, connection};
use jiff::Timestamp;
use serde_json::json;

use crate::Settings;
use crate::report::Section;
use crate::watching::until_leader;

const QUEUE: &str = "shop-report.render";
const ROOT: &str = "bull_shop:queue:-||shop-report||render:";

/// Adds failed jobs, each with a kilobyte of data and a stack of ten frames.
const FILL: &str = r"
local root, count = ARGV[1], tonumber(ARGV[2])
local stack = cjson.encode({'TypeError: no customer' .. string.rep('\n    at render (/app/src/render.js:41:7)', 10)})
local data = cjson.encode({data = string.rep('x', 1000)})
redis.call('SET', root .. 'id', count)
for n = 1, count do
  redis.call('HSET', root .. n, 'name', 'job', 'data', data, 'timestamp', n, 'finishedOn', n, 'attemptsMade', 1,
    'failedReason', 'no customer ' .. n % 3, 'stacktrace', stack)
  redis.call('ZADD', root .. 'failed', n, n)
end
";

/// Adds waiting jobs. Only the next ones have a hash, because no view may read the others.
const FILL_WAITING: &str = r"
local root, count = ARGV[1], tonumber(ARGV[2])
for n = 1, count do
  if n <= 100 then redis.call('HSET', root .. 'w' .. n, 'name', 'job', 'data', '{}', 'timestamp', n) end
  redis.call('LPUSH', root .. 'wait', 'w' .. n)
end
";

/// Number of requests whose mean is one sample.
const REQUESTS: u32 = 50;

const FEW: &str = "100 jobs";
const MANY: &str = "100,000 jobs";
const FEW_WAITING: &str = "100 waiting jobs";
const MANY_WAITING: &str = "a million waiting jobs";
const LIST: &str = "the agent's answer with the list, ms";
const PAGE: &str = "the agent's answer with the open jobs, ms";
const SEARCH: &str = "`--match`: the agent's answer, s";
const SEARCH_BLOCK: &str = "`--match`: longest command in Redis, ms";
const BLOCK: &str = "`remove --all`: longest command in Redis, ms";
const REMOVAL: &str = "`remove --all`: from the request to the receipt, s";

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let mut section = Section::new("Failed jobs").with_method(
        "Each job has a kilobyte of data and a stack of ten frames. The longest command is that of `SLOWLOG`.",
    );
    for _ in 0..settings.rounds {
        measure(settings, &mut section, (FEW, 100), (FEW_WAITING, 100)).await?;
        measure(
            settings,
            &mut section,
            (MANY, 100_000),
            (MANY_WAITING, 1_000_000),
        )
        .await?;
    }

    section.below(
        "the list of 100,000 failed jobs takes less than twice as long as that of 100",
        section.median(LIST, MANY) / section.median(LIST, FEW),
        2.0,
        String::new(),
    );
    section.below(
        "the page of a queue with a million waiting jobs takes less than 1.25 times as long as with 100",
        section.median(PAGE, MANY_WAITING) / section.median(PAGE, FEW_WAITING),
        1.25,
        String::new(),
    );
    section.below(
        "`--match` searches 100,000 failed jobs in less than 5 s",
        section.maximum(SEARCH, MANY),
        5.0,
        String::new(),
    );
    section.below(
        "`--match` blocks Redis for less than 10 ms at a time",
        section.maximum(SEARCH_BLOCK, MANY),
        10.0,
        String::new(),
    );
    section.below(
        "`remove --all` blocks Redis for less than 10 ms at a time",
        section.maximum(BLOCK, MANY),
        10.0,
        String::new(),
    );
    Ok(section)
}

async fn measure(
    settings: &Settings,
    section: &mut Section,
    (label, count): (&str, u64),
    (waiting_label, waiting): (&str, u64),
) -> anyhow::Result<()> {
    let server = Redis::start();
    let () = server.run(&["EVAL", FILL, "0", ROOT, &count.to_string()]);
    let () = server.run(&["EVAL", FILL_WAITING, "0", ROOT, &waiting.to_string()]);
    let spec = json!({
        "app": {"framework": "cabloy4", "healthPath": "/", "warmUp": false}, "redis": connection(&server),
        "nativeSchedules": "Ignore", "queues": {"watch": true}, "agent": {"watchRedis": false},
    });
    let shop = &mut settings.shop(StandInApp::default(), &spec)?;
    let pod = shop.start_pod("web").await?;
    until_leader(shop, |status| status.counted_queues == Some(1)).await?;

    let address = shop.pod(&pod)?.agent()?.address();
    let path = format!("/queues/failed?name={QUEUE}");
    // The first request loads the script.
    let listed: FailedJobs = serde_json::from_str(&get(address, &path).await?)?;
    ensure!(listed.total == count, "{} jobs are listed", listed.total);
    section.record(LIST, label, mean_ms(address, &path).await?);
    let page = format!("/queues/jobs?name={QUEUE}");
    let open: Jobs = serde_json::from_str(&get(address, &page).await?)?;
    ensure!(open.jobs.len() == 10, "{} jobs are open", open.jobs.len());
    section.record(PAGE, waiting_label, mean_ms(address, &page).await?);

    let () = server.run(&["CONFIG", "SET", "slowlog-log-slower-than", "100"]);
    let () = server.run(&["CONFIG", "SET", "slowlog-max-len", "100000"]);
    let () = server.run(&["SLOWLOG", "RESET"]);
    let start = Instant::now();
    let found = get(address, &format!("{path}&match=customer+1")).await?;
    section.record(SEARCH, label, start.elapsed().as_secs_f64());
    section.record(SEARCH_BLOCK, label, longest_command_ms(&server)?);
    let found: FailedJobs = serde_json::from_str(&found)?;
    ensure!(
        found.total == count.div_ceil(3),
        "{} jobs match",
        found.total
    );

    let () = server.run(&["SLOWLOG", "RESET"]);
    let start = Instant::now();
    let request = format!("{QUEUE}/{}", Timestamp::now());
    shop.annotations.insert(REMOVE.to_owned(), request);
    let has_removed_all = |shop: &Shop<_>| {
        shop.agents()
            .flat_map(|agent| &agent.job_receipts)
            .any(|receipt| receipt.count == count)
    };
    shop.until("the receipt", has_removed_all).await?;
    section.record(REMOVAL, label, start.elapsed().as_secs_f64());
    section.record(BLOCK, label, longest_command_ms(&server)?);
    let left: u64 = server.run(&["ZCARD", &format!("{ROOT}failed")]);
    ensure!(left == 0, "{left} jobs are left");
    Ok(())
}

async fn mean_ms(address: SocketAddr, path: &str) -> anyhow::Result<f64> {
    let start = Instant::now();
    for _ in 0..REQUESTS {
        get(address, path).await?;
    }
    Ok((start.elapsed() / REQUESTS).as_secs_f64() * 1e3)
}

fn longest_command_ms(server: &Redis) -> anyhow::Result<f64> {
    /// ID, time, duration in microseconds, command, address and name of the client.
    type Entry = (u64, u64, u32, redis::Value, redis::Value, redis::Value);
    let entries: Vec<Entry> = server.run(&["SLOWLOG", "GET", "-1"]);
    let longest = entries
        .iter()
        .map(|(_, _, duration, ..)| *duration)
        .max()
        .context("the slow log is empty")?;
    Ok(f64::from(longest) / 1e3)
}
