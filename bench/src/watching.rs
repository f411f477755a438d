//! Measures what it costs a Redis server with a million keys that the leader watches its queues and its load.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use cabloy_crds::agent_status::AgentStatus;
use cabloy_crds::names::{AGENT_FILE, role_file};
use cabloy_testkit::http::get;
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::try_until;
use serde_json::{Value, json};
use tempfile::TempDir;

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

const TIMEOUT: Duration = Duration::from_mins(5);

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

    let dir = TempDir::with_prefix("cabloy-bench-")?;
    let port = free_port()?;
    let config = dir.path().join("config");
    let client = json!({"host": "127.0.0.1", "port": server.addr().port(), "db": 0});
    for role in ["cache", "queue", "redlock"] {
        write(&config.join(role_file(role)), &client)?;
    }
    let mut file = json!({
        "cluster": "bench/shop",
        "app": {"name": "shop", "framework": "cabloy4", "port": port, "health": {"tcp": {}}},
        "election": {"ttlMs": 10_000},
        "queues": {"role": "queue", "prefix": "bull_shop:queue"},
    });
    write(&config.join(AGENT_FILE), &file)?;
    let before = cpu(&server)?;
    let _agent = start_agent(settings, &config, port)?;
    let is_counting = |status: &AgentStatus| status.counted_queues.is_some();
    await_status(port, is_counting).await?;
    section.record(SEARCH, OURS, (cpu(&server)? - before) * 1e3);

    for _ in 0..settings.rounds {
        // A watch that starts takes a sample at once.
        let before = cpu(&server)?;
        file["redisLoad"] =
            json!({"prefixes": {"cache": ["cache_shop:"], "queue": ["bull_shop:"]}});
        write(&config.join(AGENT_FILE), &file)?;
        let is_watching = |status: &AgentStatus| {
            let mut servers = status.redis_servers.iter();
            is_counting(status)
                && servers.any(|server| server.role_memory_bytes.contains_key("queue"))
        };
        await_status(port, is_watching).await?;
        // Without this pause, rounds of the watches would fall on both ends of the measurement.
        tokio::time::sleep(Duration::from_secs(1)).await;
        let sample = cpu(&server)? - before;
        let total = share(&server, ROUND).await? + sample / SAMPLE_INTERVAL.as_secs_f64();
        await_status(port, is_watching).await?;
        section.record(SAMPLE, OURS, sample * 1e3);
        section.record(TOTAL, OURS, total * 100.0);
        file["redisLoad"] = Value::Null;
        write(&config.join(AGENT_FILE), &file)?;
        await_status(port, |status| status.redis_servers.is_empty()).await?;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    let goal = "watching queues and load costs Redis less than 1 % of a core";
    let reason = "the search for queues reads 1,000 keys a second".to_owned();
    section.below(goal, section.median(TOTAL, OURS), 1.0, reason);
    Ok(section)
}

/// Starts an agent with the files in `config`. It writes its log beside that folder.
pub fn start_agent(settings: &Settings, config: &Path, port: u16) -> anyhow::Result<Process> {
    let mut command = child_command(settings.programs.join("cabloy-agent"));
    command
        .args(["run", "--name=bench"])
        .arg(format!("--config-dir={}", config.display()))
        .arg(format!("--listen=127.0.0.1:{port}"));
    let log = config.with_file_name("agent.log");
    Ok(Process::spawn("agent", command, &log)?)
}

/// Replaces a file in one step, so that the agent never reads a part of it.
pub fn write(path: &Path, json: &Value) -> anyhow::Result<()> {
    fs::create_dir_all(path.parent().context("no folder")?)?;
    let new = path.with_extension("new");
    fs::write(&new, json.to_string())?;
    Ok(fs::rename(new, path)?)
}

pub async fn await_status(port: u16, enough: impl Fn(&AgentStatus) -> bool) -> anyhow::Result<()> {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let status = try_until("the report of the leader", TIMEOUT, async || {
        let text = get(address, "/status").await?;
        enough(&serde_json::from_str(&text)?)
            .then_some(())
            .context(text)
    });
    Ok(status.await?)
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
