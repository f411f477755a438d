//! Measures schedules with `runOn: AnyPod`: what eight pods gain, and what another pod costs a run.

use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::Router;
use axum::http::HeaderMap;
use cabloy_testkit::process::Group;
use cabloy_testkit::redis::Redis;
use cabloy_tests::shop::{App, Container, Shop, connection};
use jiff::Timestamp;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::Settings;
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
    let every = |count: u32, interval: &str, run_on: &str| {
        let schedule = |index| json!({"name": format!("schedule-{index}"), "every": interval, "runOn": run_on, "target": target});
        (0..count).map(schedule).collect::<Value>()
    };
    for _ in 0..settings.rounds {
        for (pods, name) in [(PODS, OURS), (1, ONE_POD)] {
            let shop = start(settings, pods, &every(500, "1s", "AnyPod"), pods).await?;
            let runs = u32::try_from(shop.app.measure().await.len())?;
            section.record(RUNS, name, f64::from(runs) / SPAN.as_secs_f64());
            drop(shop);

            let shop = start(settings, pods, &every(1, "1s", "Leader"), 1).await?;
            shop.app.measure().await;
            section.record(ACTIVE, name, shop.app.active_connections());
        }
        // The two pods get the ticks of one schedule in turn.
        let shop = start(settings, 2, &every(1, "1s", "AnyPod"), 2).await?;
        let runs = shop.app.measure().await;
        for (pod, name) in [("web-2", OURS), ("web-1", ON_LEADER)] {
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
    pod: String,
    late_ms: f64,
}

/// Starts `pods` pods, and waits until `working` of them have finished a run. The first one leads.
async fn start(
    settings: &Settings,
    pods: usize,
    schedules: &Value,
    working: usize,
) -> anyhow::Result<Shop<WaitingApp>> {
    let app = WaitingApp {
        servers: Mutex::default(),
        runs: Arc::default(),
        masters: [(); 3].map(|()| Redis::start()),
    };
    let mut shop = settings.shop(app, &json!({"schedules": schedules}))?;
    for (pods, working) in [(1, 1), (pods, working)] {
        shop.scale("web", pods)?;
        shop.roll_out().await?;
        shop.until("runs", |shop| {
            let runs = lock(&shop.app.runs);
            shop.pods[..working]
                .iter()
                .all(|pod| runs.iter().any(|run| run.pod == pod.name))
        })
        .await?;
    }
    Ok(shop)
}

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// An app whose jobs only wait, with three masters.
#[derive(Debug)]
struct WaitingApp {
    servers: Mutex<JoinSet<std::io::Result<()>>>,
    runs: Arc<Mutex<Vec<Run>>>,
    masters: [Redis; 3],
}

impl App for WaitingApp {
    fn spec(&self) -> Value {
        let [a, b, c] = self.masters.each_ref().map(connection);
        json!({
            "app": {"framework": "generic", "port": 3000},
            "redis": {"connections": {"a": a, "b": b, "c": c}, "roles": {"redlock": {"connections": ["a", "b", "c"]}}},
            "agent": {"maxConcurrentCalls": LIMIT, "election": {"ttl": "3s"}, "watchRedis": false},
        })
    }

    fn start(&self, container: &Container<'_>) -> anyhow::Result<Option<Group>> {
        let (pod, runs) = (container.pod.to_owned(), Arc::clone(&self.runs));
        let work = async move |headers: HeaderMap| {
            let tick = headers
                .get("ce-time")
                .and_then(|value| value.to_str().ok()?.parse().ok());
            let late = tick.map(|tick| Timestamp::now().duration_since(tick).as_secs_f64());
            sleep(JOB).await;
            let late_ms = late.unwrap_or(f64::NAN) * 1e3;
            lock(&runs).push(Run { pod, late_ms });
        };
        let listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, container.port))?;
        listener.set_nonblocking(true)?;
        let server = axum::serve(
            TcpListener::from_std(listener)?,
            Router::new().fallback(work),
        );
        lock(&self.servers).spawn(server.into_future());
        Ok(None)
    }
}

impl WaitingApp {
    /// Returns the runs that finish during a measurement.
    async fn measure(&self) -> Vec<Run> {
        sleep(WARM_UP).await;
        lock(&self.runs).clear();
        sleep(SPAN).await;
        std::mem::take(&mut *lock(&self.runs))
    }

    /// Returns the number of connections that have sent a command to the first master during the last measurement.
    fn active_connections(&self) -> f64 {
        // Subscribers are left out: for Redis, they are also active when they receive a message.
        let list: String = self.masters[0].run(&["CLIENT", "LIST", "TYPE", "normal"]);
        list.split_whitespace()
            .filter_map(|field| field.strip_prefix("idle=")?.parse().ok())
            .filter(|seconds: &u64| *seconds < SPAN.as_secs())
            .map(|_| 1.0)
            .sum()
    }
}
