//! Measures what it costs a Redis server with a million keys that the leader watches its queues and its load.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_testkit::redis::Redis;
use cabloy_tests::shop::{Shop, StandInApp, connection};
use serde_json::json;

use crate::Settings;
use crate::report::{OURS, Section};

const QUEUES: usize = 100;

/// Writes 10,000 keys: a queue with 7,500 jobs, and 2,500 cache entries.
const FILL: &str = "
local root, text = 'bull_shop:queue:t' .. ARGV[1] .. '||shop-report||render:', string.rep('x', 100)
redis.call('SET', root .. 'id', 7500)
for n = 1, 7500 do
  redis.call('HSET', root .. n, 'name', 'job', 'data', text, 'timestamp', 1)
  if n > 7000 then redis.call('LPUSH', root .. 'wait', n) else redis.call('ZADD', root .. 'completed', n, n) end
end
for n = 1, 2500 do redis.call('SET', 'cache_shop:' .. ARGV[1] .. ':' .. n, text) end
";

/// Duration of a round. It is a multiple of the intervals of both watches.
const ROUND: Duration = Duration::from_secs(30);

/// Interval between two samples of the memory.
const SAMPLE_INTERVAL: Duration = Duration::from_mins(5);

const IDLE: &str = "Redis without an agent: % of a core";
const SEARCH: &str = "first search for queues, once for each server: ms of CPU";
const SAMPLE: &str = "one sample of the memory, with one round of both watches: ms of CPU";
const TOTAL: &str = "Redis with a leader that watches, and a sample every 5 minutes: % of a core";

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let mut section =
        Section::new("Watching a Redis with a million keys in 100 queues and a cache").with_method(
            "The figures are the whole CPU time of the server. They include its own timers \
             and the election.",
        );
    let server = Redis::start();
    for queue in 0..QUEUES {
        let () = server.run(&["EVAL", FILL, "0", &queue.to_string()]);
    }
    section.record(IDLE, OURS, share(&server, ROUND / 3).await? * 100.0);

    let spec = json!({
        "app": {"framework": "cabloy4", "healthPath": "/", "warmUp": false}, "redis": connection(&server),
        "nativeSchedules": "Ignore", "queues": {"watch": true}, "agent": {"watchRedis": false},
    });
    let shop = &mut settings.shop(StandInApp::default(), &spec)?;
    let before = cpu(&server)?;
    shop.start_pod("web").await?;
    let is_counting = |status: &AgentStatus| status.counted_queues.is_some();
    until_leader(shop, is_counting).await?;
    section.record(SEARCH, OURS, (cpu(&server)? - before) * 1e3);

    for _ in 0..settings.rounds {
        // A watch that starts takes a sample at once.
        let before = cpu(&server)?;
        shop.spec["agent"]["watchRedis"] = json!(true);
        let is_watching = |status: &AgentStatus| {
            let mut servers = status.redis_servers.iter();
            is_counting(status)
                && servers.any(|server| server.role_memory_bytes.contains_key("queue"))
        };
        until_leader(shop, is_watching).await?;
        // Without this pause, rounds of the watches would fall on both ends of the measurement.
        tokio::time::sleep(Duration::from_secs(1)).await;
        let sample = cpu(&server)? - before;
        let total = share(&server, ROUND).await? + sample / SAMPLE_INTERVAL.as_secs_f64();
        until_leader(shop, is_watching).await?;
        section.record(SAMPLE, OURS, sample * 1e3);
        section.record(TOTAL, OURS, total * 100.0);
        shop.spec["agent"]["watchRedis"] = json!(false);
        until_leader(shop, |status| status.redis_servers.is_empty()).await?;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    let goal = "watching queues and load costs Redis less than 1 % of a core";
    let reason = "the search for queues reads 1,000 keys a second".to_owned();
    section.below(goal, section.median(TOTAL, OURS), 1.0, reason);
    Ok(section)
}

pub async fn until_leader(
    shop: &mut Shop<StandInApp>,
    enough: impl Fn(&AgentStatus) -> bool,
) -> anyhow::Result<()> {
    let has_reported = |shop: &Shop<_>| shop.leader().is_some_and(&enough);
    shop.until("the report of the leader", has_reported).await
}

/// Returns the CPU time of a server in seconds. Redis reports it more exactly than the kernel's `stat`.
pub fn cpu(server: &Redis) -> anyhow::Result<f64> {
    let info: redis::InfoDict = server.run(&["INFO", "cpu"]);
    let seconds = |field| info.get::<f64>(field).context("INFO has no CPU time");
    Ok(seconds("used_cpu_sys")? + seconds("used_cpu_user")?)
}

/// Returns the share of a core that a server uses in the next `span`.
pub async fn share(server: &Redis, span: Duration) -> anyhow::Result<f64> {
    let before = cpu(server)?;
    let started = Instant::now();
    tokio::time::sleep(span).await;
    Ok((cpu(server)? - before) / started.elapsed().as_secs_f64())
}
