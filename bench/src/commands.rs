//! Measures a schedule with a command beside a `CronJob` with the same script.

use std::net::SocketAddr;

use anyhow::Context as _;
use cabloy_tests::testbed::POD;
use serde_json::json;

use crate::Settings;
use crate::everyday::{processes, until_second};
use crate::load::counted;
use crate::pods::{PORT, optimised_stage, settled, shop, start_counting_app};
use crate::program::memory;
use crate::report::{OURS, Section};

const CRON_JOB: &str = "CronJob";
const LATE: &str = "from the tick to the script's request, ms";
const MEMORY: &str = "memory of the runner, MB";

const METHOD: &str = "Both run the same script of Node.js once a minute, half a minute apart, on a real node that has \
    the image. The script sends one request to the app, which notes the time. The memory is resident memory, so it \
    includes the program of Node.js, which the runner shares with the app.";

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let stage = optimised_stage(settings).await?;
    let mut section = Section::new("A command beside a CronJob").with_method(METHOD);
    stage.app(1, "1").await;
    start_counting_app(&stage).await?;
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
        let mut all = processes(&stage, "").await.into_iter();
        let runner = all.find(|pid| is_runner(*pid)).context("no runner runs")?;
        section.record(MEMORY, OURS, memory(runner)?);
    }

    section.below(
        "a command starts in a tenth of the time of a CronJob",
        section.ratio(LATE, CRON_JOB),
        0.1,
        "both wait for the start of Node.js".to_owned(),
    );
    Ok(section)
}

fn is_runner(pid: u32) -> bool {
    let command = std::fs::read_to_string(format!("/proc/{pid}/cmdline"));
    command.is_ok_and(|command| command.contains("runner.cjs"))
}
