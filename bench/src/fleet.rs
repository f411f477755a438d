//! Measures the operator beside one app with 10,000 pods.
//!
//! The pods exist only in the API server. This program writes their status in place of kubelet, and one agent answers
//! for all of them.

use std::fs;
use std::time::{Duration, Instant};

use cabloy_model::names::{AGENT_CONTAINER, AGENT_FILE, AGENT_PORT};
use cabloy_testkit::process::{Process, child_command};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use kube::api::PostParams;
use serde_json::json;
use tempfile::TempDir;

use crate::Settings;
use crate::operator::{
    CREATE_CONCURRENCY, Operator, applied, control_plane, create_resources, create_workloads,
    set_running, status_writes,
};
use crate::program::{cpu, memory};
use crate::report::{OURS, Section};

const PODS: u32 = 10_000;

/// Address of the agent. Its port is fixed, so it needs an address of its own.
const POD_IP: &str = "127.88.32.1";

/// Duration of a round.
const ROUND: Duration = Duration::from_secs(10);

/// Interval between two changes of pods. A rollout at this rate takes 17 minutes.
const CHANGE_INTERVAL: Duration = Duration::from_millis(100);

const CPU: &str = "while 10 pods change each second: % of a core";
const WRITES: &str = "writes of the status in 10 s";
const MEMORY: &str = "memory, MB";

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let mut section = Section::new("One app with 10,000 pods").with_method(
        "The pods exist only in the API server, and one agent answers for all of them.",
    );
    let cluster = control_plane().await?;
    let client = cluster.client().await;
    let namespace = cluster.namespace("fleet").await;
    create_workloads(&client, &namespace, 1).await?;
    create_resources(&client, &namespace, 1).await?;
    let pods = Api::namespaced(client.clone(), &namespace);
    stream::iter((0..PODS).map(|index| create_pod(&pods, index)))
        .buffer_unordered(CREATE_CONCURRENCY)
        .try_collect::<()>()
        .await?;
    let dir = TempDir::with_prefix("cabloy-bench-")?;
    let _agent = start_agent(settings, &dir)?;
    let operator = Operator::start(settings, cluster, Some(&namespace))?;
    applied(&client, &namespace).await?;

    let mut changed = 0;
    let mut pace = tokio::time::interval(CHANGE_INTERVAL);
    for _ in 0..settings.rounds {
        let busy = cpu(operator.pid())?;
        let writes = status_writes(&client).await?;
        let started = Instant::now();
        while started.elapsed() < ROUND {
            pace.tick().await;
            set_status(&pods, changed % PODS, false).await?;
            changed += 1;
        }
        let busy = (cpu(operator.pid())? - busy) / started.elapsed().as_secs_f64();
        section.record(CPU, OURS, busy * 100.0);
        section.record(WRITES, OURS, status_writes(&client).await? - writes);
        section.record(MEMORY, OURS, memory(operator.pid())?);
    }
    let [busy, writes] = [CPU, WRITES].map(|what| section.median(what, OURS));
    let reason = "the figure includes watches and reconciliations".to_owned();
    section.below("polling below 5 % of a core", busy, 5.0, reason);
    section.below(
        "at most one write of the status in 10 s",
        writes,
        2.0,
        String::new(),
    );
    Ok(section)
}

fn start_agent(settings: &Settings, dir: &TempDir) -> anyhow::Result<Process> {
    let file = json!({
        "cluster": "bench/shop-0",
        "app": {"name": "shop", "framework": "generic", "host": POD_IP, "port": AGENT_PORT, "health": {"tcp": {}}},
        "election": {"ttlMs": 10_000},
    });
    let config = dir.path().join("config");
    fs::create_dir(&config)?;
    fs::write(config.join(AGENT_FILE), file.to_string())?;
    let mut command = child_command(settings.programs.join("cabloy-agent"));
    command
        .arg("run")
        .arg(format!("--config-dir={}", config.display()))
        .arg(format!("--listen={POD_IP}:{AGENT_PORT}"));
    Ok(Process::spawn("agent", command, &dir.path().join("log"))?)
}

async fn create_pod(pods: &Api<Pod>, index: u32) -> anyhow::Result<()> {
    let pod = json!({
        "metadata": {
            "name": format!("shop-{index}"),
            "labels": {"cabloy.io/cluster": "shop-0", "pod-template-hash": "1"},
        },
        "spec": {
            "schedulerName": "none",
            "automountServiceAccountToken": false,
            "initContainers": [{"name": AGENT_CONTAINER, "image": "agent", "restartPolicy": "Always"}],
            "containers": [{"name": "app", "image": "shop"}],
        },
    });
    pods.create(&PostParams::default(), &serde_json::from_value(pod)?)
        .await?;
    set_status(pods, index, true).await
}

async fn set_status(pods: &Api<Pod>, index: u32, is_ready: bool) -> anyhow::Result<()> {
    set_running(pods, &format!("shop-{index}"), POD_IP, is_ready).await
}
