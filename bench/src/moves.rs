//! Measures a move of many jobs beside a script with BullMQ, and how long big keys hold a server.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_testkit::http::get;
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::try_until;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::Settings;
use crate::program::{node, output, peak_memory, versioned};
use crate::report::{OURS, Section};

const JOBS: u32 = 200_000;

/// Number of fields of a big hash.
const FIELDS: u32 = 1_000_000;

/// Default memory limit of the agent, in megabytes.
pub const MEMORY_LIMIT: f64 = 64.0 * 1.048_576;

const TIMEOUT: Duration = Duration::from_mins(5);

const SPEED: &str = "jobs per second, 200,000 jobs";
const MEMORY: &str = "most memory of the agent, MB";
const SLOWEST: &str = "slowest command in SLOWLOG for these jobs, ms";
const BIG_JOB: &str = "the same for a job with a million results of children, ms";
const BIG_COPY: &str = "the same for the copy of a hash with a million fields, ms";

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let script = versioned("script with BullMQ", "bullmq")?;
    let mut section = Section::new("Moves to another server").with_method(
        "An agent moves plain, delayed and prioritized jobs between two servers on loopback. \
         The script only reads and adds them, 1,000 at a time.",
    );
    let jobs = json!({"jobs": {"prefix": "bull_bench:queue"}});
    for _ in 0..settings.rounds {
        let servers = [(); 2].map(|()| {
            Redis::builder()
                .setting("slowlog-log-slower-than", "1000")
                .start()
        });
        let [old, new] = &servers;
        let bullmq = |command: &str, count: u32, servers: &[Redis]| {
            let mut node = node("move.js")?;
            node.arg(command).arg(count.to_string());
            node.args(
                servers
                    .iter()
                    .map(|server| server.addr().port().to_string()),
            );
            output::<f64>(node)
        };
        bullmq("fill", JOBS, &servers[..1])?;
        section.record(
            SPEED,
            &script,
            f64::from(JOBS) / bullmq("copy", JOBS, &servers)?,
        );
        new.flush();
        let moved = Move::measure(settings, &servers, &jobs, JOBS).await?;
        section.record(SPEED, OURS, f64::from(JOBS) / moved.seconds);
        section.record(SLOWEST, OURS, moved.slowest);
        let mut memory = moved.memory;

        let copy = json!({"keys": {"patterns": ["auth_bench:*"]}});
        let big = [
            (BIG_JOB, "bull_bench:queue:bench:3:processed", &jobs, 1_000),
            (BIG_COPY, "auth_bench:big", &copy, 1),
        ];
        for (what, key, data, count) in big {
            servers.iter().for_each(Redis::flush);
            bullmq("fill", 1_000, &servers[..1])?;
            let fill = "for i = ARGV[1], ARGV[1] + 99999 do redis.call('HSET', KEYS[1], \
                        'field' .. i, 'value' .. i) end";
            for first in (0..FIELDS).step_by(100_000) {
                let () = old.run(&["EVAL", fill, "1", key, &first.to_string()]);
            }
            let moved = Move::measure(settings, &servers, data, count).await?;
            ensure!(
                new.run::<u32>(&["HLEN", key]) == FIELDS,
                "{key} has lost fields"
            );
            section.record(what, OURS, moved.slowest);
            memory = memory.max(moved.memory);
        }
        section.record(MEMORY, OURS, memory);
    }
    let ratio = section.ratio(SPEED, &script);
    section.at_least("as fast as the script", ratio, 1.0, String::new());
    let memory = section.median(MEMORY, OURS);
    section.below(
        "within the default limit of 64 MiB",
        memory,
        MEMORY_LIMIT,
        String::new(),
    );
    let slowest = [SLOWEST, BIG_JOB, BIG_COPY]
        .map(|what| section.median(what, OURS))
        .into_iter()
        .fold(0.0, f64::max);
    section.below(
        "no command holds a server for 50 ms",
        slowest,
        50.0,
        String::new(),
    );
    Ok(section)
}

/// Figures of one move.
struct Move {
    /// Time from the start of the agent to `done`.
    seconds: f64,
    /// Most memory of the agent, in megabytes.
    memory: f64,
    /// Longest entry in `SLOWLOG` of both servers, in milliseconds. Shorter ones than 1 ms are not logged.
    slowest: f64,
}

impl Move {
    /// Lets an agent move `count` jobs or keys from the first server to the second one.
    async fn measure(
        settings: &Settings,
        servers: &[Redis; 2],
        data: &Value,
        count: u32,
    ) -> anyhow::Result<Self> {
        for server in servers {
            let () = server.run(&["CONFIG", "SET", "slowlog-max-len", "100000"]);
            let () = server.run(&["SLOWLOG", "RESET"]);
        }
        let [from, to] = servers
            .each_ref()
            .map(|server| json!({"host": "127.0.0.1", "port": server.addr().port(), "db": 0}));
        let dir = TempDir::with_prefix("cabloy-bench-")?;
        let port = free_port()?;
        let config = dir.path().join("config");
        let file = json!({
            "cluster": "bench/move",
            "app": {"name": "bench", "framework": "vona", "port": port, "health": {"tcp": {}}},
            "election": {"ttlMs": 10_000},
            "moves": [{"id": 1, "role": "queue", "data": data, "from": from, "to": to}],
        });
        fs::create_dir(&config)?;
        fs::write(config.join("agent.json"), file.to_string())?;
        let mut command = child_command(settings.programs.join("cabloy-agent"));
        command
            .args(["run", "--name=bench"])
            .arg(format!("--config-dir={}", config.display()))
            .arg(format!("--listen=127.0.0.1:{port}"));
        let started = Instant::now();
        let agent = Process::spawn("agent", command, &dir.path().join("agent.log"))?;
        let done = try_until("the end of the move", TIMEOUT, async || {
            let status = get(SocketAddr::from((Ipv4Addr::LOCALHOST, port)), "/status").await?;
            let status: AgentStatus = serde_json::from_str(&status)?;
            status
                .moves
                .into_iter()
                .find(|progress| progress.done)
                .context("it is open")
        });
        let progress = done.await.with_context(|| agent.log_tail(5))?;
        let seconds = started.elapsed().as_secs_f64();
        ensure!(progress.moved == u64::from(count), "{progress:?}");
        let slowest = servers.each_ref().map(|server| {
            let log: Vec<(u64, u64, u32, redis::Value, String, String)> =
                server.run(&["SLOWLOG", "GET", "-1"]);
            log.iter().map(|entry| entry.2).max().unwrap_or_default()
        });
        Ok(Self {
            seconds,
            memory: peak_memory(agent.pid())?,
            slowest: f64::from(slowest[0].max(slowest[1])) / 1e3,
        })
    }
}
