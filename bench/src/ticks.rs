//! Measures the agent with many schedules, beside job schedulers of BullMQ.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use anyhow::Context as _;
use cabloy_crds::agent_status::AgentStatus;
use cabloy_testkit::http::get;
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::try_until;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::sleep;

use crate::Settings;
use crate::program::{cpu, memory, node, versioned};
use crate::report::{OURS, Section, number};

/// Number of schedules for throughput.
const MANY: u32 = 5_000;

/// Number of schedules that are due at the same second.
const TOGETHER: u32 = 500;

/// Number of schedules of a small app.
const FEW: u32 = 10;

/// Default lease of the operator, in milliseconds.
const DEFAULT_LEASE: u32 = 10_000;

/// Lease of agents whose start is not measured.
const SHORT_LEASE: u32 = 3_000;

/// Time between the start of a program and its measurement.
const WARM_UP: Duration = Duration::from_secs(2);

const START: Duration = Duration::from_mins(2);

/// The figure that the chart shows.
pub const THROUGHPUT: &str = "ticks per second, 5,000 schedules";
const COST: &str = "CPU time per tick, all processes, µs";
const LATE_P50: &str = "500 schedules at the same second: late p50, ms";
const LATE_P99: &str = "500 schedules at the same second: late p99, ms";
const MEMORY_MANY: &str = "memory with 5,000 schedules, MB";
const MEMORY_FEW: &str = "memory with 10 schedules, MB";
const FIRST_LEADER: &str = "first leader on fresh masters, ms";
const BROADCASTS: &str = "the same with broadcasts, the cheapest target";

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let bullmq = versioned("BullMQ", "bullmq")?;
    let mut section = Section::new("Schedules");
    let [mut used, mut used_by_broadcasts, mut used_by_500] = [const { String::new() }; 3];
    let http = json!({"http": {"path": "/run", "method": "POST"}});
    let broadcast = json!({"broadcast": {
        "role": "broadcast", "channel": "bench", "module": "bench", "broadcastName": "run", "subdomain": ""
    }});
    for _ in 0..settings.rounds {
        let masters = [(); 3].map(|()| Redis::start());
        let start = |lease, schedules| Agent::start(settings, &masters, lease, schedules);
        let few = schedules(FEW, "everyMs", &json!(1_000), &http);
        let agent = start(DEFAULT_LEASE, few).await?;
        section.record(FIRST_LEADER, OURS, agent.first_leader);
        sleep(WARM_UP).await;
        section.record(MEMORY_FEW, OURS, memory(agent.process.pid())?);
        drop(agent);

        let with_target = async |interval: u32, target: &Value| {
            let many = schedules(MANY, "everyMs", &json!(interval), target);
            let agent = start(SHORT_LEASE, many).await?;
            let runs = agent.measure(settings.span).await?;
            Ok((runs, memory(agent.process.pid())?))
        };
        let (runs, resident) =
            throughput(async |interval| with_target(interval, &http).await).await?;
        section.record(THROUGHPUT, OURS, runs.per_second);
        section.record(COST, OURS, runs.cost());
        section.record(MEMORY_MANY, OURS, resident);
        used = runs.describe_tick();

        let measure = async |interval: u32| {
            let peer = BullMq::start(MANY, &interval.to_string()).await?;
            let runs = peer.measure(settings.span).await?;
            Ok((runs, memory(peer.process.pid())?))
        };
        let (runs, resident) = throughput(measure).await?;
        section.record(THROUGHPUT, &bullmq, runs.per_second);
        section.record(COST, &bullmq, runs.cost());
        section.record(MEMORY_MANY, &bullmq, resident);

        let (runs, _) =
            throughput(async |interval| with_target(interval, &broadcast).await).await?;
        section.record(BROADCASTS, OURS, runs.per_second);
        used_by_broadcasts = runs.describe_tick();

        let cron = "* * * * * *";
        let together = schedules(TOGETHER, "cron", &json!(cron), &http);
        let agent = start(SHORT_LEASE, together).await?;
        let runs = agent.measure(settings.span).await?;
        section.record(LATE_P50, OURS, runs.p50);
        section.record(LATE_P99, OURS, runs.p99);
        used_by_500 = runs.describe_burst();
        drop(agent);

        let peer = BullMq::start(TOGETHER, cron).await?;
        let runs = peer.measure(settings.span).await?;
        section.record(LATE_P50, &bullmq, runs.p50);
        section.record(LATE_P99, &bullmq, runs.p99);
    }
    let ratio = section.ratio(THROUGHPUT, &bullmq);
    let budget = section.median(COST, &bullmq) / 3.0;
    let used = format!("{used}. The goal allows {budget:.0} µs in all");
    section.at_least("3 × the ticks per second of BullMQ", ratio, 3.0, used);
    let broadcasts = section.median(BROADCASTS, OURS);
    section.at_least(
        "10,000 ticks per second with the cheapest target",
        broadcasts,
        1e4,
        used_by_broadcasts,
    );
    let [p50, p99] = [LATE_P50, LATE_P99].map(|what| section.median(what, OURS));
    section.below(
        "500 ticks at the same second: p50 below 10 ms late",
        p50,
        10.0,
        used_by_500.clone(),
    );
    section.below(
        "500 ticks at the same second: p99 below 30 ms late",
        p99,
        30.0,
        used_by_500,
    );
    let [few, many] = [MEMORY_FEW, MEMORY_MANY].map(|what| section.median(what, OURS));
    section.below("below 10 MB with 10 schedules", few, 10.0, String::new());
    let each = (many - few) * 1e3 / f64::from(MANY);
    section.below(
        "below 40 MB with 5,000 schedules",
        many,
        40.0,
        format!(
            "{} KB for each schedule, with its latest results and open run",
            number(each)
        ),
    );
    let first = section.median(FIRST_LEADER, OURS);
    section.below(
        "a first leader on fresh masters within 1 s",
        first,
        1e3,
        format!("the lease is {} ms", number(f64::from(DEFAULT_LEASE))),
    );
    Ok(section)
}

/// Measures runs and memory with 5,000 ticks due in a second. While the program keeps up, measures runs again with twice
/// as many.
async fn throughput(
    measure: impl AsyncFn(u32) -> anyhow::Result<(Runs, f64)>,
) -> anyhow::Result<(Runs, f64)> {
    let (mut best, resident) = measure(1_000).await?;
    for interval in [500, 250] {
        let due = f64::from(MANY) * 500.0 / f64::from(interval);
        if best.per_second < due * 0.9 {
            break;
        }
        let (more, _) = measure(interval).await?;
        if more.per_second > best.per_second {
            best = more;
        }
    }
    Ok((best, resident))
}

/// Returns `count` schedules whose field `rule` has this value.
pub fn schedules(count: u32, rule: &str, value: &Value, target: &Value) -> Value {
    let schedule = |index| {
        json!({
            "name": format!("schedule-{index}"), rule: value, "timeZone": "UTC", "overlap": "Skip", "jitterMs": 0,
            "timeoutMs": 60_000, "onTimeout": "Fail", "suspend": false, "target": target,
            "retry": {"limit": 0, "initialDelayMs": 1_000, "factor": 2.0, "maxDelayMs": 60_000},
        })
    };
    (0..count).map(schedule).collect()
}

/// An agent with an app in Node.js.
#[derive(Debug)]
struct Agent {
    process: Process,
    app: Process,
    app_port: u16,
    masters: Vec<u32>,
    /// Time until it led, in milliseconds.
    first_leader: f64,
    _dir: TempDir,
}

impl Agent {
    /// Starts an agent, and waits until it runs all schedules.
    async fn start(
        settings: &Settings,
        masters: &[Redis],
        lease: u32,
        schedules: Value,
    ) -> anyhow::Result<Self> {
        let dir = TempDir::with_prefix("cabloy-bench-")?;
        let (app_port, port) = (free_port()?, free_port()?);
        let client =
            |redis: &Redis| json!({"host": "127.0.0.1", "port": redis.addr().port(), "db": 0});
        let file = json!({
            // Each agent has its own election, so that it does not wait for the lease of the one before.
            "cluster": format!("bench/{port}"),
            "app": {"name": "bench", "framework": "vona", "port": app_port, "health": {"tcp": {}}},
            "election": {"ttlMs": lease},
            "schedules": schedules,
        });
        let config = dir.path().join("config");
        let roles = [
            ("redlock", masters.iter().map(client).collect()),
            ("broadcast", client(&masters[0])),
        ];
        for (role, client) in roles {
            let role = config.join("redis").join(role);
            fs::create_dir_all(&role)?;
            fs::write(role.join("client.json"), client.to_string())?;
        }
        fs::write(config.join("agent.json"), file.to_string())?;

        let mut app = node("app.js")?;
        app.args([app_port, masters[0].addr().port()].map(|port| port.to_string()));
        let app = Process::spawn("app", app, &dir.path().join("app.log"))?;
        try_until("the app", START, async || counted(app_port).await).await?;
        let mut command = child_command(settings.programs.join("cabloy-agent"));
        command
            .args(["run", "--name=bench"])
            .arg(format!("--config-dir={}", config.display()))
            .arg(format!("--listen=127.0.0.1:{port}"));
        let started = Timestamp::now();
        let process = Process::spawn("agent", command, &dir.path().join("agent.log"))?;
        let ran = try_until("the first tick", START, async || {
            counted(app_port)
                .await
                .is_ok_and(|runs| runs.per_second > 0.0)
        });
        ran.await.with_context(|| process.log_tail(5))?;
        let status = get(SocketAddr::from((Ipv4Addr::LOCALHOST, port)), "/status").await?;
        let status: AgentStatus = serde_json::from_str(&status)?;
        let since = status.election.and_then(|election| election.since);
        let since = since.context("the agent leads no more")?;
        Ok(Self {
            process,
            app,
            app_port,
            masters: masters.iter().map(Redis::pid).collect(),
            first_leader: since.duration_since(started).as_secs_f64() * 1e3,
            _dir: dir,
        })
    }

    async fn measure(&self, span: Duration) -> anyhow::Result<Runs> {
        let processes = [
            ("agent", vec![self.process.pid()]),
            ("masters", self.masters.clone()),
            ("app", vec![self.app.pid()]),
        ];
        measure(self.app_port, &processes, span).await
    }
}

/// Job schedulers of BullMQ with their worker and their Redis server.
#[derive(Debug)]
struct BullMq {
    process: Process,
    port: u16,
    redis: Redis,
    _dir: TempDir,
}

impl BullMq {
    /// Starts the worker, and waits until it has all schedulers. `rule` is an interval in milliseconds, or a cron
    /// expression.
    async fn start(schedulers: u32, rule: &str) -> anyhow::Result<Self> {
        let dir = TempDir::with_prefix("cabloy-bench-")?;
        let (redis, port) = (Redis::start(), free_port()?);
        let mut command = node("bullmq.js")?;
        command
            .args([port, redis.addr().port()].map(|port| port.to_string()))
            .args([&schedulers.to_string(), rule]);
        let process = Process::spawn("BullMQ", command, &dir.path().join("log"))?;
        let ready = try_until("BullMQ", START, async || counted(port).await).await;
        ready.with_context(|| process.log_tail(5))?;
        Ok(Self {
            process,
            port,
            redis,
            _dir: dir,
        })
    }

    async fn measure(&self, span: Duration) -> anyhow::Result<Runs> {
        let processes = [
            ("Node.js", vec![self.process.pid()]),
            ("Redis", vec![self.redis.pid()]),
        ];
        measure(self.port, &processes, span).await
    }
}

/// Runs of a program during a measurement.
#[derive(Debug)]
struct Runs {
    per_second: f64,
    p50: f64,
    p99: f64,
    /// Part of a core that each process used.
    cores: Vec<(&'static str, f64)>,
}

impl Runs {
    /// Returns the CPU time of a tick in microseconds.
    fn cost(&self) -> f64 {
        let cores: f64 = self.cores.iter().map(|(_, cores)| cores).sum();
        cores / self.per_second * 1e6
    }

    /// Describes the CPU time of one tick.
    fn describe_tick(&self) -> String {
        format!("CPU time of a tick: {}", self.by_process(1e6, "µs"))
    }

    /// Describes the CPU time of all ticks that are due at the same second.
    fn describe_burst(&self) -> String {
        let times = self.by_process(f64::from(TOGETHER) * 1e3, "ms");
        format!("CPU time of {TOGETHER} ticks: {times}")
    }

    /// Lists each process with its CPU seconds per tick, multiplied by `factor`.
    fn by_process(&self, factor: f64, unit: &str) -> String {
        let shares = self.cores.iter();
        let times: Vec<_> = shares
            .map(|(name, cores)| format!("{name} {:.0} {unit}", cores / self.per_second * factor))
            .collect();
        times.join(", ")
    }
}

/// Figures that `bench/node/runs.js` returns.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Counted {
    per_second: f64,
    p50: Option<f64>,
    p99: Option<f64>,
}

async fn counted(port: u16) -> anyhow::Result<Counted> {
    let text = get(SocketAddr::from((Ipv4Addr::LOCALHOST, port)), "/runs").await?;
    Ok(serde_json::from_str(&text)?)
}

/// Counts runs for some time, and the CPU time of the processes.
async fn measure(
    port: u16,
    processes: &[(&'static str, Vec<u32>)],
    span: Duration,
) -> anyhow::Result<Runs> {
    let used = || -> anyhow::Result<Vec<f64>> {
        let used = processes.iter().map(|(_, pids)| {
            let each: anyhow::Result<Vec<f64>> = pids.iter().copied().map(cpu).collect();
            Ok(each?.iter().sum())
        });
        used.collect()
    };
    sleep(WARM_UP).await;
    counted(port).await?;
    let before = used()?;
    sleep(span).await;
    let after = used()?;
    let Counted {
        per_second,
        p50,
        p99,
    } = counted(port).await?;
    let spent = after
        .iter()
        .zip(before)
        .map(|(after, before)| after - before);
    let names = processes.iter().map(|(name, _)| *name);
    Ok(Runs {
        per_second,
        p50: p50.context("no tick ran")?,
        p99: p99.context("no tick ran")?,
        cores: names.zip(spent.map(|it| it / span.as_secs_f64())).collect(),
    })
}
