//! Puts the agent, BullMQ and a bare client under load, and counts the calls that arrive.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use anyhow::Context as _;
use cabloy_model::names::{AGENT_FILE, role_file};
use cabloy_testkit::http::get;
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::try_until;
use cabloy_tests::images::MALLOC;
use serde::Deserialize;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::sleep;

use crate::Settings;
use crate::program::{cpu, memory, node};

/// Number of schedules.
pub const SCHEDULES: u32 = 5_000;

/// Time between the first call and the measurement.
const WARM_UP: Duration = Duration::from_secs(2);

const START: Duration = Duration::from_mins(2);

/// A program that makes calls.
#[derive(Clone, Copy, Debug)]
pub enum Caller {
    /// The agent with an app in Node.js.
    Agent { masters: usize },
    /// Job schedulers with their worker and one Redis server.
    BullMq,
    /// A client that only calls the agent's app.
    Bare,
}

/// Runs of a program during a measurement.
#[derive(Debug)]
pub struct Runs {
    pub per_second: f64,
    /// Memory of the caller at the end, in megabytes.
    pub memory: f64,
    /// CPU time of a tick in microseconds: of the caller, of Redis, and of the app if it is another process.
    pub costs: [f64; 3],
}

/// Figures that `bench/node/runs.js` returns.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Counted {
    pub per_second: f64,
    pub p50: Option<f64>,
}

/// Returns the figures of an app since the last such call.
pub async fn counted(app: SocketAddr) -> anyhow::Result<Counted> {
    Ok(serde_json::from_str(&get(app, "/runs").await?)?)
}

impl Caller {
    /// Offers [`SCHEDULES`] ticks in each `interval` of milliseconds, and counts the runs for at least `span`.
    pub async fn measure(
        self,
        settings: &Settings,
        interval: u32,
        span: Duration,
    ) -> anyhow::Result<Runs> {
        let dir = TempDir::with_prefix("cabloy-bench-")?;
        let port = free_port()?;
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let start =
            |name: &'static str, command| Process::spawn(name, command, &dir.path().join(name));
        let servers = match self {
            Self::Agent { masters, .. } => masters,
            Self::BullMq => 1,
            Self::Bare => 0,
        };
        let servers: Vec<_> = (0..servers).map(|_| Redis::start()).collect();
        let ports = servers.iter().map(|server| server.addr().port());
        let mut app = None;
        if !matches!(self, Self::BullMq) {
            let mut command = node("app.js")?;
            command.arg(port.to_string());
            app = Some(start("app", command)?);
            try_until("the app", START, async || counted(address).await).await?;
        }
        let mut command = match self {
            Self::Agent { .. } => child_command(settings.programs.join("cabloy-agent")),
            Self::BullMq => node("bullmq.js")?,
            Self::Bare => child_command(settings.programs.join("cabloy-bench-client")),
        };
        if let Self::Agent { .. } = self {
            let masters = ports.map(|port| json!({"host": "127.0.0.1", "port": port, "db": 0}));
            fs::create_dir_all(dir.path().join("config/redis/redlock"))?;
            let write = |file: &str, json: Value| {
                fs::write(dir.path().join("config").join(file), json.to_string())
            };
            write(&role_file("redlock"), masters.collect())?;
            write(AGENT_FILE, agent_file(port, interval))?;
            command.args([
                "run",
                "--name=bench",
                "--listen=127.0.0.1:0",
                "--config-dir",
            ]);
            command.arg(dir.path().join("config")).envs(MALLOC);
        } else {
            let ports = [port].into_iter().chain(ports).map(u32::from);
            command.args(
                ports
                    .chain([SCHEDULES, interval])
                    .map(|number| number.to_string()),
            );
        }
        let caller = start("caller", command)?;
        let has_run = async || {
            counted(address)
                .await
                .is_ok_and(|counts| counts.per_second > 0.0)
        };
        let ran = try_until("the first call", START, has_run).await;
        ran.with_context(|| caller.log_tail(5))?;

        let groups = [
            vec![caller.pid()],
            servers.iter().map(Redis::pid).collect(),
            app.iter().map(Process::pid).collect(),
        ];
        let used = || -> anyhow::Result<Vec<f64>> {
            groups
                .iter()
                .map(|pids| pids.iter().copied().map(cpu).sum())
                .collect()
        };
        // Only whole intervals have their share of the ticks.
        let intervals = u32::try_from(span.as_millis())?.div_ceil(interval);
        let span = Duration::from_millis((intervals * interval).into());
        sleep(WARM_UP).await;
        counted(address).await?;
        let before = used()?;
        sleep(span).await;
        let after = used()?;
        let per_second = counted(address).await?.per_second;
        let cost = |at: usize| (after[at] - before[at]) / span.as_secs_f64() / per_second * 1e6;
        Ok(Runs {
            per_second,
            memory: memory(caller.pid())?,
            costs: [0, 1, 2].map(cost),
        })
    }
}

/// Returns a manually written file, because a resource may have only a tenth of these schedules.
fn agent_file(port: u16, interval: u32) -> Value {
    let schedule = |index| {
        json!({
            "name": format!("schedule-{index}"), "everyMs": interval, "timeZone": "UTC", "overlap": "Skip", "jitterMs": 0,
            "timeoutMs": 60_000, "onTimeout": "Fail", "suspend": false, "target": {"http": {"path": "/run", "method": "POST"}},
            "retry": {"limit": 0, "initialDelayMs": 1_000, "factor": 2.0, "maxDelayMs": 60_000},
        })
    };
    json!({
        "cluster": "bench/agent",
        "app": {"name": "bench", "framework": "vona", "port": port, "health": {"tcp": {}}},
        "election": {"ttlMs": 10_000},
        "schedules": (0..SCHEDULES).map(schedule).collect::<Value>(),
    })
}
