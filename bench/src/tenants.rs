//! Measures what grows with the number of tenants and with the distance of Redis: pages, the guard, and memory.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use cabloy_model::reports::job_report::Jobs;
use cabloy_model::reports::queue_report::{FailedJobs, QueueReport};
use cabloy_testkit::http::get;
use cabloy_testkit::pod::Agent;
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{Process, succeed};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::try_until;
use cabloy_tests::shop::{StandInApp, connection};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::json;
use tempfile::TempDir;
use tokio::net::TcpStream;

use crate::Settings;
use crate::program::{node, peak_memory};
use crate::report::{Section, number};
use crate::watching::until_leader;

const METHOD: &str = "Each tenant has three queues of BullMQ 5: one with two failed jobs and a completed one, one with \
    three open jobs, and one with a native schedule. No worker runs. The distance is the round trip that a proxy adds. \
    The pages are the agent's answers to the dashboard. The page of all queues has a row for each tenant and queue, and \
    never comes from the agent's cache of counts. It is quicker for queues that have had no event since the last count. \
    Beside it stands `/api/queues` of bull-board, with the same rows from the same \
    server, after three requests that warm it up. Its queues share one connection. Neither figure includes the \
    rendering. The commands for a backlog include those of scripts, and are counted while no leader runs.";

/// Names that `tenant-queues.js` knows, each with its name in BullMQ.
const QUEUES: [(&str, &str); 3] = [
    ("mail", "shop.queue.mail"),
    ("render", "shop.queue.render"),
    ("schedule", "a-schedule.queue.schedule"),
];

const MOST_TENANTS: u32 = 2_000;
const FAR: Duration = Duration::from_millis(30);

/// The agent answers from its cache for five seconds.
const CACHE_EXPIRY: Duration = Duration::from_millis(5_100);

const ADD_EVENTS: &str = "for _, events in ipairs(redis.call('KEYS', '*:events')) do
    redis.call('XADD', events, '*', 'event', 'drained') end";

const TIMEOUT: Duration = Duration::from_mins(1);

/// The agent's default limit of 64 MiB, in megabytes.
const MEMORY_LIMIT: f64 = 67.1;

const FAILED: &str = "a page of failed jobs, ms";
const OPEN: &str = "a page of open jobs, ms";
const POLL: &str = "one poll of the guard, ms";
const ALL: &str = "the page of all queues, ms";
const ALL_BUSY: &str = "the same after a new event in each queue, ms";
const BOARD: &str = "the same page of bull-board, ms";
const MEMORY: &str = "peak memory of the leader, MB";
const BACKLOG: &str = "commands for the backlog of one queue";
const BACKLOG_ALONE: &str = "the same without the other queues";

/// Size of the app, and the round trip to its Redis.
#[derive(Clone, Copy)]
struct Case {
    tenants: u32,
    distance: Option<Duration>,
}

impl Case {
    fn label(self) -> String {
        let tenants = tenants_label(self.tenants);
        match self.distance {
            Some(distance) => format!("{tenants}, {} ms away", distance.as_millis()),
            None => format!("{tenants}, loopback"),
        }
    }
}

fn tenants_label(tenants: u32) -> String {
    match tenants {
        1 => "1 tenant".to_owned(),
        _ => format!("{} tenants", number(tenants.into())),
    }
}

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let mut section = Section::new("Many tenants and a distant Redis").with_method(METHOD);
    for tenants in [1, 200, MOST_TENANTS] {
        for distance in [None, Some(FAR)] {
            Box::pin(measure(settings, &mut section, Case { tenants, distance })).await?;
        }
        for (what, queues) in [(BACKLOG, &QUEUES[..]), (BACKLOG_ALONE, &QUEUES[..1])] {
            let commands = backlog_commands(settings, tenants, queues).await?;
            section.record(what, &tenants_label(tenants), commands);
        }
    }
    add_goals(&mut section);
    Ok(section)
}

fn add_goals(section: &mut Section) {
    let worst = Case {
        tenants: MOST_TENANTS,
        distance: Some(FAR),
    }
    .label();
    for (what, goal) in [
        (FAILED, "a page of failed jobs takes less than 2,000 ms"),
        (OPEN, "a page of open jobs takes less than 2,000 ms"),
        (POLL, "a poll of the guard takes less than 2,000 ms"),
    ] {
        let reason = "each step takes a round trip for 500 tenants".to_owned();
        section.below(goal, section.median(what, &worst), 2_000.0, reason);
    }
    section.at_least(
        "the page of all queues is twice as fast as that of bull-board",
        section.median(BOARD, &worst) / section.median(ALL, &worst),
        2.0,
        "it also reads the oldest job and the last events of each queue".to_owned(),
    );
    let most = tenants_label(MOST_TENANTS);
    section.below(
        "the other queues add no command to the backlog of one",
        section.median(BACKLOG, &most) - section.median(BACKLOG_ALONE, &most),
        1.0,
        String::new(),
    );
    section.below(
        "the leader stays within its default limit of 64 MiB",
        section.maximum(MEMORY, &worst),
        MEMORY_LIMIT,
        "it holds the counts and the schedules of all tenants".to_owned(),
    );
}

async fn measure(settings: &Settings, section: &mut Section, case: Case) -> anyhow::Result<()> {
    let label = &case.label();
    let dir = TempDir::with_prefix("cabloy-bench-")?;
    let server = filled_server(case.tenants, &QUEUES)?;
    let (_proxy, port) = match case.distance {
        Some(distance) => {
            let (proxy, port) = start_proxy(&server, distance, dir.path()).await?;
            (Some(proxy), port)
        }
        None => (None, server.addr().port()),
    };
    let (_board, board) = start_board(case.tenants, port, dir.path()).await?;

    let spec = json!({
        "app": {"framework": "vona"}, "redis": {"host": "127.0.0.1", "port": port}, "queues": {"watch": true},
    });
    let shop = &mut settings.shop(StandInApp::default(), &spec)?;
    shop.agent_log = Some("info,cabloy_agent::pod::duty=debug");
    let pod = shop.start_pod("web").await?;
    until_leader(shop, |status| {
        let guard = status.guard.as_ref();
        status.counted_queues.is_some()
            && guard.is_some_and(|guard| !guard.rolling && guard.schedules == case.tenants as usize)
    })
    .await?;
    let agent = shop.pod(&pod)?.agent()?;

    let address = agent.address();
    let rows = QUEUES.len() * case.tenants as usize;
    let mut cache_expiry = tokio::time::Instant::now();
    for _ in 0..settings.rounds {
        let (failed, ms) = timed::<FailedJobs>(address, "/queues/failed?name=shop.mail").await?;
        let total = failed.total;
        ensure!(
            total == 2 * u64::from(case.tenants),
            "{total} jobs have failed"
        );
        section.record(FAILED, label, ms);

        let (open, ms) = timed::<Jobs>(address, "/queues/jobs?name=shop.render").await?;
        ensure!(open.jobs.len() >= 3, "{} jobs are open", open.jobs.len());
        section.record(OPEN, label, ms);

        section.record(POLL, label, next_poll(agent, &server).await?);

        for what in [ALL_BUSY, ALL] {
            tokio::time::sleep_until(cache_expiry).await;
            if what == ALL_BUSY {
                let () = server.run(&["EVAL", ADD_EVENTS, "0"]);
            }
            let (all, ms) = timed::<QueueReport>(address, "/queues?tenants=true").await?;
            cache_expiry = tokio::time::Instant::now() + CACHE_EXPIRY;
            ensure!(all.queues.len() == rows, "{} rows", all.queues.len());
            section.record(what, label, ms);
        }

        let (all, ms) = timed::<BoardPage>(board, "/api/queues").await?;
        ensure!(all.queues.len() == rows, "{} rows", all.queues.len());
        section.record(BOARD, label, ms);
    }
    section.record(MEMORY, label, peak_memory(agent.pid())?);
    Ok(())
}

/// Returns the number of commands that Redis runs for an autoscaler's request.
async fn backlog_commands(
    settings: &Settings,
    tenants: u32,
    queues: &[(&str, &str)],
) -> anyhow::Result<f64> {
    let server = filled_server(tenants, queues)?;
    // Without a leader, heartbeats and the election, this server gets only the commands of the request.
    let others = Redis::start();
    let spec = json!({
        "app": {"framework": "vona"}, "nativeSchedules": "Ignore", "queues": {"watch": true},
        "redis": {"connections": {"default": connection(&others)}, "roles": {"queue": connection(&server)}},
        "workloads": [{"name": "web"}, {"name": "worker", "elect": false}],
    });
    let shop = &mut settings.shop(StandInApp::default(), &spec)?;
    let worker = shop.start_pod("worker").await?;
    let leader = shop.start_pod("web").await?;
    until_leader(shop, |status| status.counted_queues.is_some()).await?;
    shop.kill(&leader)?;

    let address = shop.pod(&worker)?.agent()?.address();
    // The first request connects.
    get(address, "/queues/jobs?name=shop.mail").await?;
    let () = server.run(&["CONFIG", "RESETSTAT"]);
    let (report, _) = timed::<QueueReport>(address, "/queues?name=shop.mail").await?;
    let stats: redis::InfoDict = server.run(&["INFO", "stats"]);
    let failed: u64 = report.queues.iter().map(|queue| queue.failed).sum();
    ensure!(
        failed == 2 * u64::from(tenants),
        "{failed} jobs have failed"
    );
    let with_reset: f64 = stats
        .get("total_commands_processed")
        .context("INFO has no statistics")?;
    Ok(with_reset - 1.0)
}

fn filled_server(tenants: u32, queues: &[(&str, &str)]) -> anyhow::Result<Redis> {
    let server = Redis::start();
    let mut command = node("tenant-queues.js")?;
    command
        .args([server.addr().port().to_string(), tenants.to_string()])
        .args(queues.iter().map(|(name, _)| name));
    succeed(&mut command)?;
    Ok(server)
}

/// Returns a proxy to the server, and its port.
async fn start_proxy(
    server: &Redis,
    round_trip: Duration,
    dir: &Path,
) -> anyhow::Result<(Process, u16)> {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, free_port()?));
    let mut command = node("delay.js")?;
    command
        .arg((round_trip / 2).as_millis().to_string())
        .arg(format!("{address}:{}", server.addr()));
    let proxy = Process::spawn("proxy", command, &dir.join("proxy.log"))?;
    try_until("the proxy", TIMEOUT, async || {
        TcpStream::connect(address).await
    })
    .await?;
    Ok((proxy, address.port()))
}

#[derive(Deserialize)]
struct BoardPage {
    queues: Vec<IgnoredAny>,
}

/// Returns bull-board with all queues, and its address.
async fn start_board(
    tenants: u32,
    redis_port: u16,
    dir: &Path,
) -> anyhow::Result<(Process, SocketAddr)> {
    let names: Vec<_> = (0..tenants)
        .flat_map(|tenant| QUEUES.map(|(_, queue)| format!("tenant-{tenant}||{queue}")))
        .collect();
    let file = dir.join("queues.json");
    fs::write(&file, json!(names).to_string())?;

    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, free_port()?));
    let mut command = node("bull-board.js")?;
    command
        .args([address.port(), redis_port].map(|port| port.to_string()))
        .arg(file);
    let board = Process::spawn("bull-board", command, &dir.join("board.log"))?;
    for _ in 0..3 {
        try_until("bull-board", TIMEOUT, async || {
            get(address, "/api/queues").await
        })
        .await?;
    }
    Ok((board, address))
}

/// Returns an answer, and the milliseconds until its last byte.
async fn timed<T: DeserializeOwned>(address: SocketAddr, path: &str) -> anyhow::Result<(T, f64)> {
    let start = Instant::now();
    let text = get(address, path).await?;
    let ms = start.elapsed().as_secs_f64() * 1e3;
    let answer = serde_json::from_str(&text).with_context(|| format!("{path}: {text:.200}"))?;
    Ok((answer, ms))
}

/// Wakes the guard as a pod does, and returns the milliseconds of its next poll.
async fn next_poll(agent: &Agent, server: &Redis) -> anyhow::Result<f64> {
    let known = polls(agent).len();
    let changes = "bull_shop:queue:cabloy-agent:changes";
    let _: String = server.run(&["XADD", changes, "*", "pod", "bench"]);
    Ok(try_until("a poll", TIMEOUT, async || polls(agent).get(known).copied()).await?)
}

/// Returns the milliseconds of each poll of the guard so far, from the agent's log.
fn polls(agent: &Agent) -> Vec<f64> {
    agent
        .log()
        .lines()
        .filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok())
        .filter(|line| line["span"]["duty"] == "guard" && line["message"] == "round finished")
        .filter_map(|line| Some(line["seconds"].as_f64()? * 1e3))
        .collect()
}
