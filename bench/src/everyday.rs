//! Measures a few schedules beside `CronJobs`, and what the agents of an ordinary app cost.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use cabloy_testkit::process::program;
use cabloy_testkit::wait::try_until;
use cabloy_tests::testbed::{POD, Testbed, processes_of};
use cabloy_tests::writes::Writes;
use jiff::Timestamp;
use serde_json::json;
use tokio::time::sleep;

use crate::pods::{PORT, optimised_stage, settled, shop, start_counting_app};
use crate::program::{cpu, memory};
use crate::report::{OURS, Section};
use crate::{Settings, load::counted, machine};

/// Number of schedules that are due together.
const TOGETHER: u32 = 20;
/// Duration of a measurement of the ordinary app.
const SPAN: Duration = Duration::from_secs(10);

const CRON_JOBS: &str = "CronJobs";
const LATE: &str = "20 schedules due together: start after the tick, p50, ms";
const COST: &str = "CPU time of a run, ms";
const WRITES: &str = "writes to the API server for a run";
const RUN: &str = "from the end of a run to the end of `cabloy run`, ms";
const CANCEL: &str = "the same for `cabloy cancel`, ms";
const SUSPEND: &str = "from the suspension in the leader to the end of `cabloy suspend`, ms";

const METHOD: &str = "The ordinary app has three pods and ten schedules, which run nightly when it is idle, and each \
    second when it is busy. In the comparison, schedules and CronJobs call the same app once a minute. A CronJob does \
    more: it starts a pod, in which Node.js sends the request. Twenty pods start at once, so each is later than the \
    single one in the next section. The CPU time of a CronJob is that of the machine, less its idle \
    time. The CPU time of a schedule is that of agent, app and Redis in 15 s, idle time included. All of this runs on \
    a real node, with default settings and three masters. The operator and `cabloy` are debug builds.";

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let stage = optimised_stage(settings).await?;
    let mut section = Section::new("Beside CronJobs, and an ordinary app").with_method(METHOD);
    stage.app(3, "1").await;
    for (cron, what) in [
        ("* * * * * *", "busy app: its three agents, % of a core"),
        ("0 3 * * *", "idle app: its three agents, % of a core"),
    ] {
        apply(&stage, 10, cron).await?;
        let agents = processes(&stage, "cabloy-agent").await;
        for _ in 0..settings.rounds {
            let before = sum(&agents, cpu)?;
            sleep(SPAN).await;
            section.record(
                what,
                OURS,
                (sum(&agents, cpu)? - before) / SPAN.as_secs_f64() * 100.0,
            );
            section.record(
                "memory of the three agents, MB",
                OURS,
                sum(&agents, memory)?,
            );
        }
    }
    commands(&stage, settings.rounds, &mut section).await?;
    beside_cron_jobs(&stage, settings.rounds, &mut section).await?;
    let sooner = 1.0 / section.ratio(LATE, CRON_JOBS);
    let command = [RUN, CANCEL, SUSPEND]
        .map(|what| section.median(what, OURS))
        .into_iter()
        .fold(0.0, f64::max);
    section.at_least("300 × sooner than CronJobs", sooner, 300.0, String::new());
    section.below(
        "each command ends within 0.2 s of its effect",
        command,
        200.0,
        String::new(),
    );
    Ok(section)
}

async fn apply(stage: &Testbed, count: u32, cron: &str) -> anyhow::Result<()> {
    stage
        .apply(&shop(count)?.to_string().replace("* * * * * *", cron))
        .await;
    stage.condition("Ready", "True", "", POD).await;
    settled(stage, "shop-web").await?;
    // The work of an edit is no part of the figures.
    sleep(SPAN / 2).await;
    Ok(())
}

/// Returns the processes in the namespace whose name begins with `name`.
pub async fn processes(stage: &Testbed, name: &str) -> Vec<u32> {
    let uids = stage
        .kubectl(&["get", "pods", "--output=jsonpath={.items[*].metadata.uid}"])
        .await;
    uids.split_whitespace()
        .flat_map(processes_of)
        .map(|pid| pid.as_raw_nonzero().get().unsigned_abs())
        .filter(|pid| {
            std::fs::read_to_string(format!("/proc/{pid}/comm"))
                .is_ok_and(|own| own.starts_with(name))
        })
        .collect()
}

fn sum(processes: &[u32], read: fn(u32) -> anyhow::Result<f64>) -> anyhow::Result<f64> {
    processes.iter().copied().map(read).sum()
}

/// Measures the delay between the leader's action and the end of the command.
async fn commands(stage: &Testbed, rounds: u32, section: &mut Section) -> anyhow::Result<()> {
    let mut resource = shop(10)?;
    resource["spec"]["schedules"][1]["target"]["http"]["path"] = json!("/run?ms=20000");
    stage
        .apply(&resource.to_string().replace("* * * * * *", "0 3 * * *"))
        .await;
    stage.condition("Ready", "True", "", POD).await;
    let program = program("cabloy")?;
    // Returns the end of the command.
    let cabloy = async |arguments: &str| {
        let command = format!(
            "{} {arguments} --namespace {}",
            program.display(),
            stage.namespace()
        );
        let _ = stage.cluster.shell(&command).await.success();
        Timestamp::now()
    };
    let leader = async || {
        stage
            .agents()
            .await
            .into_iter()
            .find(|agent| !agent.schedules.is_empty())
            .context("no agent leads")
    };
    let last_end = async |index: usize| {
        leader().await?.schedules[index]
            .results
            .first()
            .map(|run| run.at)
            .context("no run has ended")
    };
    let mut record = |what, ended: Timestamp, effect| {
        section.record(what, OURS, ended.duration_since(effect).as_millis_f64());
    };
    for _ in 0..rounds {
        record(RUN, cabloy("run schedule-0").await, last_end(0).await?);
        cabloy("run schedule-1 --no-wait").await;
        try_until("the long run", POD, async || {
            leader().await.ok()?.schedules[1].runs.first()?.start
        })
        .await?;
        record(
            CANCEL,
            cabloy("cancel schedule-1").await,
            last_end(1).await?,
        );
        // The operator removes finished requests. That edit must not count as the suspension.
        sleep(SPAN).await;
        let ended = cabloy("suspend schedule-2").await;
        record(
            SUSPEND,
            ended,
            leader()
                .await?
                .config
                .loaded_at
                .context("no file is loaded")?,
        );
        cabloy("resume schedule-2").await;
    }
    Ok(())
}

/// Sleeps until this second of a minute.
pub async fn until_second(second: i64) {
    let wait = (second * 1_000 - Timestamp::now().as_millisecond()).rem_euclid(60_000);
    sleep(Duration::from_millis(wait.unsigned_abs())).await;
}

/// Each minute has 30 s for the `CronJobs`, 15 s of rest, and 15 s for our schedules.
async fn beside_cron_jobs(
    stage: &Testbed,
    rounds: u32,
    section: &mut Section,
) -> anyhow::Result<()> {
    start_counting_app(stage).await?;
    apply(stage, TOGETHER, "45 * * * * *").await?;
    let ip = settled(stage, "shop-web")
        .await?
        .status
        .and_then(|status| status.pod_ip)
        .context("the pod has no address")?;
    let app = stage.reach(SocketAddr::new(ip.parse()?, PORT)).await;
    let ours = processes(stage, "").await;
    let tick = "new Date(new Date().setSeconds(0, 0)).toISOString()";
    let call = format!(
        "http.get('http://{ip}:{PORT}/run', {{agent: false, headers: {{'ce-time': {tick}}}}})"
    );
    let pod = json!({"restartPolicy": "Never", "containers": [{"name": "call", "image": "shop:1", "command": ["node", "-e", call]}]});
    let spec =
        json!({"schedule": "* * * * *", "jobTemplate": {"spec": {"template": {"spec": pod}}}});
    let jobs: Vec<_> = (0..TOGETHER).map(|index| json!({"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": format!("job-{index}")}, "spec": spec})).collect();
    until_second(53).await;
    stage
        .apply(&json!({"apiVersion": "v1", "kind": "List", "items": jobs}).to_string())
        .await;
    until_second(58).await;

    let runs = f64::from(TOGETHER);
    // Returns delay, CPU time and writes of the runs until `end`.
    let measure = async |end, used: &dyn Fn() -> anyhow::Result<f64>| {
        let writes = Writes::read_all(&stage.client).await?;
        counted(app).await?;
        let start = Instant::now();
        let before = used()?;
        until_second(end).await;
        let time = used()? - before;
        let calls = counted(app).await?;
        let arrived = calls.per_second * start.elapsed().as_secs_f64();
        ensure!((arrived - runs).abs() < 0.5, "{arrived} calls have arrived");
        let writes = Writes::read_all(&stage.client).await?.since(&writes);

        anyhow::Ok([
            calls.p50.unwrap_or(f64::NAN),
            time * 1e3 / runs,
            f64::from(writes.total()) / runs,
        ])
    };
    for _ in 0..rounds {
        let mut theirs = measure(28, &machine::cpu).await?;
        let before = machine::cpu()?;
        until_second(43).await;
        theirs[1] -= 2.0 * (machine::cpu()? - before) * 1e3 / runs;
        for (name, figures) in [
            (OURS, measure(58, &|| sum(&ours, cpu)).await?),
            (CRON_JOBS, theirs),
        ] {
            for (what, value) in [LATE, COST, WRITES].into_iter().zip(figures) {
                section.record(what, name, value);
            }
        }
    }
    Ok(())
}
