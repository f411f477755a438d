//! Measures a schedule with a command beside a `CronJob` with the same script.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use cabloy_testkit::wait::try_until;
use cabloy_tests::testbed::{POD, Testbed};
use serde_json::json;

use crate::Settings;
use crate::everyday::{processes, until_second};
use crate::load::counted;
use crate::pods::{PORT, optimised_stage, settled, shop, start_counting_app};
use crate::program::{cpu, memory};
use crate::report::{OURS, Section};

pub const CRON_JOB: &str = "CronJob";
pub const LATE: &str = "from the tick to the script's request, ms";
const MEMORY: &str = "memory of the runner, MB";
const WATCHING: &str = "CPU time of the runner while it watches a command, % of a core";

/// Time in which that is measured. The kernel counts in hundredths of a second.
const WATCHED_FOR: Duration = Duration::from_secs(20);

const METHOD: &str = "Both run the same script of Node.js once a minute, half a minute apart, on a real node that has \
    the image. The script sends one request to the app, which notes the time. The memory is resident memory, so it \
    includes the program of Node.js, which the runner shares with the app. The container has a limit of \
    256 MiB. The last row has a command that sleeps, while half of that limit is free.";

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let stage = optimised_stage(settings).await?;
    let mut section = Section::new("A command beside a CronJob").with_method(METHOD);
    stage.app(1, "1").await;
    start_counting_app(&stage).await?;
    stage
        .kubectl(&[
            "set",
            "resources",
            "deployment/shop-web",
            "--limits=memory=256Mi",
        ])
        .await;
    let tick = "new Date(Date.now() - Date.now() % 30000).toISOString()";
    let script = |host: &str| {
        let options = format!("{{agent: false, headers: {{'ce-time': {tick}}}}}");
        let call = format!(
            "http.get('http://{host}:{PORT}/run', {options}).on('response', answer => answer.resume())"
        );
        json!(["node", "-e", call])
    };
    let mut resource = shop(0)?;
    resource["spec"]["schedules"] = json!([{"name": "report", "cron": "30 * * * * *", "target": {"command": script("127.0.0.1")}}]);
    stage.apply(&resource.to_string()).await;
    stage.condition("Ready", "True", "", POD).await;
    let status = settled(&stage, "shop-web").await?.status;
    let ip = status
        .and_then(|status| status.pod_ip)
        .context("the pod has no address")?;
    let app = stage.reach(SocketAddr::new(ip.parse()?, PORT)).await;

    let container = json!({"name": "report", "image": "shop:1", "command": script(&ip)});
    let template = json!({"spec": {"restartPolicy": "Never", "containers": [container]}});
    let spec = json!({"schedule": "* * * * *", "jobTemplate": {"spec": {"template": template}}});
    let cron_job = json!({"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "report"}, "spec": spec});
    until_second(55).await;
    stage.apply(&cron_job.to_string()).await;
    counted(app).await?;

    for _ in 0..settings.rounds {
        until_second(25).await;
        let theirs = counted(app).await?.p50.context("the CronJob has not run")?;
        until_second(55).await;
        let ours = counted(app).await?.p50.context("the command has not run")?;
        section.record(LATE, OURS, ours);
        section.record(LATE, CRON_JOB, theirs);
        section.record(MEMORY, OURS, memory(find(&stage, "runner.cjs").await?)?);
    }
    stage.kubectl(&["delete", "cronjob", "report"]).await;
    measure_watching(&stage, settings, &mut section).await?;

    section.below(
        "a command starts in a tenth of the time of a CronJob",
        section.ratio(LATE, CRON_JOB),
        0.1,
        "both wait for the start of Node.js".to_owned(),
    );
    Ok(section)
}

async fn measure_watching(
    stage: &Testbed,
    settings: &Settings,
    section: &mut Section,
) -> anyhow::Result<()> {
    // The app, the runner and this process have about 40 MiB without the buffer.
    let script = "globalThis.watched = Buffer.alloc(88 << 20, 1); setInterval(() => {}, 1e6)";
    let target = json!({"command": ["node", "-e", script]});
    let schedule = json!({"name": "sleep", "every": "1s", "timeout": "1h", "target": target});
    stage.edit(&json!({"schedules": [schedule]})).await;
    stage.condition("Ready", "True", "", POD).await;
    settled(stage, "shop-web").await?;
    try_until("the command", POD, async || find(stage, script).await).await?;

    let runner = find(stage, "runner.cjs").await?;
    for _ in 0..settings.rounds {
        let before = cpu(runner)?;
        let started = Instant::now();
        tokio::time::sleep(WATCHED_FOR).await;
        let share = (cpu(runner)? - before) / started.elapsed().as_secs_f64();
        section.record(WATCHING, OURS, 100.0 * share);
    }
    section.below(
        "the runner watches a command with 1 % of a core",
        section.median(WATCHING, OURS),
        1.0,
        "it reads the container's memory about 30 times a second".to_owned(),
    );
    Ok(())
}

/// Returns the process of a pod that has this text in its arguments.
async fn find(stage: &Testbed, argument: &str) -> anyhow::Result<u32> {
    let has_argument = |pid: &u32| {
        let command = std::fs::read_to_string(format!("/proc/{pid}/cmdline"));
        command.is_ok_and(|command| command.contains(argument))
    };
    processes(stage, "")
        .await
        .into_iter()
        .find(has_argument)
        .with_context(|| format!("no process has {argument}"))
}
