//! Counts the writes of the status of a resource whose 500 schedules all run and succeed.
//!
//! The pod exists only in the API server. Its agent, its Redis and its app are real.

use std::fs;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use axum::Router;
use cabloy_crds::resource::CabloyCluster;
use cabloy_model::names::{AGENT_FILE, AGENT_PORT, CLIENT_FILE, role_file};
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::try_until;
use cabloy_tests::cluster::Cluster;
use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use kube::api::{ListParams, Patch, PatchParams, PostParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::json;
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::{Operator, TIMEOUT, deployment, set_running, status_writes};
use crate::Settings;

const SCHEDULES: u32 = 500;

/// Duration of the measurement. It is also the longest interval of a schedule, so first runs happen all the time.
const SECONDS: u32 = 60;

/// Address of the agent. Its port is fixed, so it needs an address of its own.
const POD_IP: &str = "127.88.32.2";

/// Returns the number of writes in 30 s.
pub async fn measure(settings: &Settings, cluster: &Cluster) -> anyhow::Result<f64> {
    let client = cluster.client().await;
    let namespace = cluster.namespace("status").await;
    let redis = Redis::start();
    let app = TcpListener::bind("127.0.0.1:0").await?;
    let schedules = (0..SCHEDULES).map(|index| {
        let every = format!("{}s", 1 + index % SECONDS);
        json!({"name": format!("job-{index}"), "every": every, "target": {"http": {"path": "/job"}}})
    });
    let resource = json!({"metadata": {"name": "shop"}, "spec": {
        "app": {"name": "shop", "framework": "generic", "port": app.local_addr()?.port()},
        "workloads": [{"name": "shop"}],
        "redis": {"connections": {"default": {"host": "127.0.0.1", "port": redis.addr().port()}}},
        "schedules": schedules.collect::<Vec<_>>(),
    }});
    let mut servers = JoinSet::new();
    servers.spawn(axum::serve(app, Router::new().fallback(async || "ok")).into_future());
    let resources = Api::<CabloyCluster>::namespaced(client.clone(), &namespace);
    let options = PostParams::default();
    resources
        .create(&options, &serde_json::from_value(resource)?)
        .await?;
    Api::namespaced(client.clone(), &namespace)
        .create(&options, &deployment("shop", 1)?)
        .await?;
    let _operator = Operator::start(settings, cluster, Some(&namespace))?;
    let dir = TempDir::with_prefix("cabloy-bench-")?;
    let _agent = start_pod(settings, &client, &namespace, &dir).await?;

    let well = async || {
        let status = resources.get("shop").await?.status.context("no status")?;
        let is_true = |type_: &str| {
            status
                .conditions
                .iter()
                .any(|condition| condition.type_ == type_ && condition.status == "True")
        };
        let is_well = is_true("Ready") && is_true("SchedulesHealthy");
        ensure!(is_well, "not all is well: {:?}", status.conditions);
        Ok(status)
    };
    let first = try_until("all to be well", TIMEOUT, async || {
        // A list or a read of this resource costs the API server much time.
        sleep(Duration::from_secs(1)).await;
        well().await
    });
    let first = first.await?;
    let before = status_writes(&client).await?;
    sleep(Duration::from_secs(SECONDS.into())).await;
    let writes = status_writes(&client).await? - before;
    let last = well().await?;
    let changed = first
        .schedules
        .iter()
        .zip(&last.schedules)
        .filter(|(first, last)| first.last_tick != last.last_tick)
        .count();
    ensure!(
        changed * 2 > last.schedules.len(),
        "the status shows new runs of only {changed} schedules"
    );
    Ok(writes * 30.0 / f64::from(SECONDS))
}

/// Does the work of kubelet for the pod that has the agent.
async fn start_pod(
    settings: &Settings,
    client: &Client,
    namespace: &str,
    dir: &TempDir,
) -> anyhow::Result<Process> {
    let pods = Api::<Pod>::namespaced(client.clone(), namespace);
    let maps = Api::<ConfigMap>::namespaced(client.clone(), namespace);
    let read = async |name: &str, file: &str| {
        maps.get(name)
            .await?
            .data
            .and_then(|mut data| data.remove(file))
            .context("no such file")
    };
    let described = try_until("a pod whose revision is described", TIMEOUT, async || {
        let ours = ListParams::default().labels("cabloy.io/cluster");
        let pod = pods.list(&ours).await?.items.pop().context("no pod")?;
        let hash = pod.labels().get("pod-template-hash").context("no hash")?;
        let file = read("shop-agent", AGENT_FILE).await?;
        ensure!(file.contains(hash), "no revision {hash}");
        Ok((pod.name_any(), hash.clone(), file))
    });
    let (name, hash, file) = described.await?;
    let config = dir.path().join("config");
    fs::create_dir_all(config.join("redis/redlock"))?;
    fs::write(config.join(AGENT_FILE), file)?;
    let masters = read("shop-redis-redlock", CLIENT_FILE).await?;
    fs::write(config.join(role_file("redlock")), masters)?;
    let mut command = child_command(settings.programs.join("cabloy-agent"));
    command
        .args(["run", "--pod-name", &name, "--pod-hash", &hash])
        .arg(format!("--config-dir={}", config.display()))
        .arg(format!("--listen={POD_IP}:{AGENT_PORT}"));
    let agent = Process::spawn("agent", command, &dir.path().join("log"))?;
    set_running(&pods, &name, POD_IP, true).await?;
    let ready = json!({"status": {"conditions": [{"type": "Ready", "status": "True"}]}});
    pods.patch_status(&name, &PatchParams::default(), &Patch::Merge(ready))
        .await?;
    Ok(agent)
}
