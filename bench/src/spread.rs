//! Measures schedules with `runOn: AnyPod`: what eight pods gain, and what another pod costs a run.

use std::fs;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::Router;
use axum::http::HeaderMap;
use cabloy_crds::names::{AGENT_FILE, role_file};
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::try_until;
use jiff::Timestamp;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::Settings;
use crate::load::schedules;
use crate::report::{OURS, Section};

const PODS: usize = 8;

/// Maximum number of calls in each pod.
const LIMIT: u32 = 10;

/// Time for which each job waits.
const JOB: Duration = Duration::from_millis(200);

/// Time between the first runs and the measurement.
const WARM_UP: Duration = Duration::from_secs(3);

/// Duration of a measurement. It lasts several leases, so that it would show followers that poll.
const SPAN: Duration = Duration::from_secs(12);

const RUNS: &str = "runs per second, with jobs of 200 ms and 10 calls in each pod";
const LATE: &str = "start of a run after its tick, p50, ms";
const ACTIVE: &str = "connections to a master that send commands, without AnyPod";
const ONE_POD: &str = "the same with one pod";
const ON_LEADER: &str = "the same on the leader";

const METHOD: &str = "Agents and three masters run as processes on loopback. 500 schedules with `runOn: AnyPod` offer \
    more runs than the pods can finish. The connections are counted with one schedule that only the leader runs. The \
    delay is that of one schedule, whose ticks two pods get in turn.";

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let mut section = Section::new("Runs on eight pods").with_method(METHOD);
    let target = json!({"http": {"path": "/run", "method": "POST"}});
    let every = |count, ms: u32, run_on: &str| {
        let mut list = schedules(count, "everyMs", &json!(ms), &target);
        for schedule in list.as_array_mut().into_iter().flatten() {
            schedule["runOn"] = json!(run_on);
        }
        list
    };
    for _ in 0..settings.rounds {
        for (pods, name) in [(PODS, OURS), (1, ONE_POD)] {
            let app = App::start(settings, pods, every(500, 500, "AnyPod"), pods).await?;
            let runs = u32::try_from(app.measure().await.len())?;
            section.record(RUNS, name, f64::from(runs) / SPAN.as_secs_f64());
            drop(app);

            let app = App::start(settings, pods, every(1, 1_000, "Leader"), 1).await?;
            app.measure().await;
            section.record(ACTIVE, name, app.active_connections());
        }
        // The two pods get the ticks of one schedule in turn.
        let app = App::start(settings, 2, every(1, 250, "AnyPod"), 2).await?;
        let runs = app.measure().await;
        for (pod, name) in [(1, OURS), (0, ON_LEADER)] {
            let mut late: Vec<_> = runs
                .iter()
                .filter(|run| run.pod == pod)
                .map(|run| run.late_ms)
                .collect();
            late.sort_by(f64::total_cmp);
            section.record(
                LATE,
                name,
                late.get(late.len() / 2).copied().unwrap_or(f64::NAN),
            );
        }
    }
    let more = |what, other| section.median(what, OURS) - section.median(what, other);
    let later = more(LATE, ON_LEADER);
    let followers = more(ACTIVE, ONE_POD);
    let ratio = section.ratio(RUNS, ONE_POD);
    section.at_least(
        "eight pods finish 7 × the runs of one",
        ratio,
        7.0,
        String::new(),
    );
    section.below(
        "a run starts less than 10 ms later on another pod",
        later,
        10.0,
        String::new(),
    );
    section.below(
        "no idle follower sends a command",
        followers,
        1.0,
        String::new(),
    );
    Ok(section)
}

/// A run that an app has finished.
#[derive(Debug)]
struct Run {
    pod: usize,
    late_ms: f64,
}

/// Agents with their apps and three masters. The first agent leads.
#[derive(Debug)]
struct App {
    agents: Vec<Process>,
    servers: JoinSet<std::io::Result<()>>,
    runs: Arc<Mutex<Vec<Run>>>,
    masters: [Redis; 3],
    dir: TempDir,
}

impl App {
    /// Starts `pods` pods, and waits until `working` of them have finished a run.
    async fn start(
        settings: &Settings,
        pods: usize,
        schedules: Value,
        working: usize,
    ) -> anyhow::Result<Self> {
        let mut app = Self {
            agents: Vec::new(),
            servers: JoinSet::new(),
            runs: Arc::default(),
            masters: [(); 3].map(|()| Redis::start()),
            dir: TempDir::with_prefix("cabloy-bench-")?,
        };
        app.add_pod(settings, &schedules).await?;
        app.until_working(1).await?;
        for _ in 1..pods {
            app.add_pod(settings, &schedules).await?;
        }
        app.until_working(working).await?;
        Ok(app)
    }

    async fn add_pod(&mut self, settings: &Settings, schedules: &Value) -> anyhow::Result<()> {
        let pod = self.agents.len();
        let runs = Arc::clone(&self.runs);
        let work = async move |headers: HeaderMap| {
            let tick = headers
                .get("ce-time")
                .and_then(|value| value.to_str().ok()?.parse().ok());
            let late = tick.map(|tick| Timestamp::now().duration_since(tick).as_secs_f64());
            sleep(JOB).await;
            let late_ms = late.unwrap_or(f64::NAN) * 1e3;
            runs.lock()
                .unwrap_or_else(PoisonError::into_inner)
                .push(Run { pod, late_ms });
        };
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let file = json!({
            "cluster": "bench/spread",
            "app": {
                "name": "bench", "framework": "generic", "port": listener.local_addr()?.port(),
                "health": {"tcp": {}}, "maxConcurrentCalls": LIMIT,
            },
            "election": {"ttlMs": 3_000},
            "schedules": schedules,
        });
        self.servers
            .spawn(axum::serve(listener, Router::new().fallback(work)).into_future());

        let config = self.dir.path().join(pod.to_string());
        let client =
            |redis: &Redis| json!({"host": "127.0.0.1", "port": redis.addr().port(), "db": 0});
        fs::create_dir_all(config.join("redis/redlock"))?;
        fs::write(
            config.join(role_file("redlock")),
            json!(self.masters.each_ref().map(client)).to_string(),
        )?;
        fs::write(config.join(AGENT_FILE), file.to_string())?;
        let mut command = child_command(settings.programs.join("cabloy-agent"));
        command
            .args(["run", &format!("--name=pod-{pod}"), "--listen=127.0.0.1:0"])
            .arg(format!("--config-dir={}", config.display()));
        self.agents.push(Process::spawn(
            "agent",
            command,
            &config.with_extension("log"),
        )?);
        Ok(())
    }

    async fn until_working(&self, pods: usize) -> anyhow::Result<()> {
        try_until("runs", Duration::from_mins(1), async || {
            let runs = self.runs.lock().unwrap_or_else(PoisonError::into_inner);
            (0..pods).all(|pod| runs.iter().any(|run| run.pod == pod))
        })
        .await?;
        Ok(())
    }

    /// Returns the runs that finish during a measurement.
    async fn measure(&self) -> Vec<Run> {
        let take =
            || std::mem::take(&mut *self.runs.lock().unwrap_or_else(PoisonError::into_inner));
        sleep(WARM_UP).await;
        take();
        sleep(SPAN).await;
        take()
    }

    /// Returns the number of connections that have sent a command to the first master during the last measurement.
    fn active_connections(&self) -> f64 {
        // Subscribers are left out: for Redis, they are also active when they receive a message.
        let list: String = self.masters[0].run(&["CLIENT", "LIST", "TYPE", "normal"]);
        let idle = list
            .split_whitespace()
            .filter_map(|field| field.strip_prefix("idle=")?.parse().ok());
        idle.filter(|seconds: &u64| *seconds < SPAN.as_secs())
            .map(|_| 1.0)
            .sum()
    }
}
