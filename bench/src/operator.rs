//! Measures the operator with many resources. The API server counts the writes, including Events and refused ones.

mod status;

use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use cabloy_crds::resource::CabloyCluster;
use cabloy_model::names::AGENT_CONTAINER;
use cabloy_testkit::cache::checkout;
use cabloy_testkit::http::get;
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::wait::try_until;
use cabloy_tests::cluster::Cluster;
use cabloy_tests::images::MALLOC;
use cabloy_tests::writes::Writes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use kube::api::{ListParams, Patch, PatchParams, PostParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::json;
use tempfile::TempDir;
use tokio::time::sleep;

use crate::program::{cpu, memory};
use crate::report::{OURS, Section, number};
use crate::{Settings, machine};

/// Number of requests that create resources at the same time.
pub const CREATE_CONCURRENCY: usize = 16;

/// Number of edits of a resource, one after another.
const EDITS: i32 = 30;

/// Time without a write after which the operator has finished.
const QUIET: Duration = Duration::from_secs(3);

const TIMEOUT: Duration = Duration::from_mins(5);

const NEW: &str = "writes for a new resource whose workload has no pods";
const CPU: &str = "CPU time per new resource, ms";
const CPU_OTHERS: &str = "the same of all other processes, with the creation of the resource, ms";
const MEMORY_NEW: &str = "after all resources were created: memory, MB";
const RESTART: &str = "after a restart beside all resources: writes";
const MEMORY: &str = "after a restart beside all resources: memory, MB";
const EDIT: &str = "an edit reaches its ConfigMap beside them, ms";
const STATUS: &str = "500 schedules run and succeed: writes of the status in 30 s";

const METHOD: &str = "The operator gets 1,000 resources on a real API server, an equal part \
                      in each round. Writes are counted by `apiserver_request_total`, so \
                      Events and refused requests count too.";

/// Runs all rounds. Each adds a namespace with resources.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let mut section = Section::new("Operator").with_method(METHOD);
    let cluster = control_plane().await?;
    let client = cluster.client().await;

    let each = settings.resources.div_ceil(settings.rounds);
    let mut operator = Operator::start(settings, cluster, None)?;
    let mut namespace = String::new();
    let mut new = Writes::default();
    for _ in 0..settings.rounds {
        namespace = cluster.namespace("bench").await.to_string();
        create_workloads(&client, &namespace, each).await?;
        let before = Writes::read(&client).await?;
        let busy = cpu(operator.pid())?;
        let machine_before = machine::cpu()?;
        create_resources(&client, &namespace, each).await?;
        settled(&client).await?;
        applied(&client, &namespace)
            .await
            .with_context(|| operator.describe())?;
        new = Writes::read(&client).await?.since(&before);
        // These are the benchmark's own.
        new.0.remove("POST cabloyclusters 201");
        eprintln!("{:?}", new.0);
        section.record(NEW, OURS, f64::from(new.total()) / f64::from(each));
        let busy = cpu(operator.pid())? - busy;
        section.record(CPU, OURS, busy * 1e3 / f64::from(each));
        let others = machine::cpu()? - machine_before - busy;
        section.record(CPU_OTHERS, OURS, others * 1e3 / f64::from(each));
    }
    section.record(MEMORY_NEW, OURS, memory(operator.pid())?);
    drop(operator);

    let before = Writes::read(&client).await?;
    let operator = Operator::start(settings, cluster, None)?;
    let all = f64::from(each * settings.rounds);
    let done = try_until("all resources to be read", TIMEOUT, async || {
        operator.reconciles().await.is_ok_and(|count| count >= all)
    });
    done.await?;
    let restart = settled(&client).await?.since(&before);
    section.record(RESTART, OURS, restart.total().into());
    section.record(MEMORY, OURS, memory(operator.pid())?);
    for port in 0..EDITS {
        section.record(EDIT, OURS, edit(&client, &namespace, 8_000 + port).await?);
    }
    drop(operator);
    section.record(STATUS, OURS, status::measure(settings, cluster).await?);

    let [writes, restarted, created, edit, status] =
        [NEW, MEMORY, MEMORY_NEW, EDIT, STATUS].map(|what| section.median(what, OURS));
    let goal = "at most 11 writes for a new resource";
    section.below(goal, writes, 11_f64.next_up(), format!("{:?}", new.0));
    let goal = "no write after a restart";
    let reason = format!("{:?}", restart.0);
    section.below(goal, restart.total().into(), 1.0, reason);
    let goal = "500 schedules: at most one write of the status in 30 s";
    section.below(goal, status, 1_f64.next_up(), String::new());
    // Fewer resources would meet this goal too easily.
    if settings.resources >= 1_000 {
        let memory = restarted.max(created);
        let reason = format!("{} KB for each resource", number(memory * 1e3 / all));
        section.below("below 80 MB with 1,000 resources", memory, 80.0, reason);
    }
    let goal = "an edit reaches its ConfigMap within 100 ms";
    section.below(goal, edit, 100.0, String::new());
    Ok(section)
}

/// Waits until the writes have stopped, and returns all writes so far.
pub async fn settled(client: &Client) -> anyhow::Result<Writes> {
    let begun = Instant::now();
    let mut before = Writes::read(client).await?;
    loop {
        sleep(QUIET).await;
        let writes = Writes::read(client).await?;
        if writes == before {
            return Ok(writes);
        }
        ensure!(begun.elapsed() < TIMEOUT, "the writes do not end");
        before = writes;
    }
}

/// Returns how often the status of any resource was written.
pub async fn status_writes(client: &Client) -> anyhow::Result<f64> {
    let mut writes = Writes::read(client).await?;
    writes.0.retain(|name, _| name.contains("/status"));
    Ok(writes.total().into())
}

/// Returns an API server with the CRD.
pub async fn control_plane() -> anyhow::Result<&'static Cluster> {
    let cluster = Cluster::control_plane();
    let crd = std::fs::read_to_string(checkout().join("crds/cabloyclusters.yaml"))?;
    let install = ["apply", "--server-side", "--filename=-"];
    let _ = cluster.kubectl_with(&install, &crd).await.success();
    cluster.await_crd().await;
    Ok(cluster)
}

fn deployment(name: &str, replicas: u32) -> serde_json::Result<Deployment> {
    serde_json::from_value(json!({
        "metadata": {"name": name},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": {"app": name}},
            "template": {
                "metadata": {"labels": {"app": name}},
                "spec": {"containers": [{"name": "app", "image": "shop"}]},
            },
        },
    }))
}

/// Creates Deployments without pods, and waits until Kubernetes has finished them.
pub async fn create_workloads(client: &Client, namespace: &str, count: u32) -> anyhow::Result<()> {
    let api = Api::<Deployment>::namespaced(client.clone(), namespace);
    let create = async |index| {
        let new = deployment(&format!("shop-{index}"), 0)?;
        api.create(&PostParams::default(), &new).await?;
        anyhow::Ok(())
    };
    stream::iter((0..count).map(create))
        .buffer_unordered(CREATE_CONCURRENCY)
        .try_collect::<()>()
        .await?;
    let finished = try_until("the Deployments", TIMEOUT, async || {
        sleep(Duration::from_secs(1)).await;
        let is_finished = |deployment: &Deployment| {
            let status = json!(deployment.status).to_string();
            status.contains("NewReplicaSetAvailable")
        };
        let all = api.list(&ListParams::default()).await;
        all.is_ok_and(|all| all.iter().all(is_finished))
    });
    Ok(finished.await?)
}

/// Creates a resource like `examples/three-masters.yaml` for each Deployment.
pub async fn create_resources(client: &Client, namespace: &str, count: u32) -> anyhow::Result<()> {
    let example = std::fs::read_to_string(checkout().join("examples/three-masters.yaml"))?;
    let example: CabloyCluster = serde_yaml::from_str(&example)?;
    let api = Api::<CabloyCluster>::namespaced(client.clone(), namespace);
    let create = async |index| {
        let name = format!("shop-{index}");
        let mut resource = example.clone();
        resource.metadata.name = Some(name.clone());
        resource.spec.workloads[0].name = name;
        api.create(&PostParams::default(), &resource).await?;
        anyhow::Ok(())
    };
    stream::iter((0..count).map(create))
        .buffer_unordered(CREATE_CONCURRENCY)
        .try_collect()
        .await
}

/// Writes the status of a running pod in place of kubelet.
pub async fn set_running(
    pods: &Api<Pod>,
    name: &str,
    ip: &str,
    is_ready: bool,
) -> anyhow::Result<()> {
    let running = |name| json!([{"name": name, "ready": is_ready, "state": {"running": {}}}]);
    let patch = Patch::Merge(json!({"status": {
        "phase": "Running",
        "podIP": ip,
        "initContainerStatuses": running(AGENT_CONTAINER),
        "containerStatuses": running("app"),
    }}));
    pods.patch_status(name, &PatchParams::default(), &patch)
        .await?;
    Ok(())
}

/// Waits until the operator has applied all resources of a namespace.
pub async fn applied(client: &Client, namespace: &str) -> anyhow::Result<()> {
    let resources = Api::<CabloyCluster>::namespaced(client.clone(), namespace);
    let begun = Instant::now();
    loop {
        let all = resources.list(&ListParams::default()).await?.items;
        let is_applied = |resource: &&CabloyCluster| {
            resource
                .status
                .iter()
                .flat_map(|status| &status.conditions)
                .any(|condition| {
                    condition.type_ == "WorkloadsApplied" && condition.status == "True"
                })
        };
        let Some(waiting) = all.iter().find(|resource| !is_applied(resource)) else {
            return Ok(());
        };
        ensure!(
            begun.elapsed() < TIMEOUT,
            "{} of {} resources are applied, and {} has the status {}",
            all.iter().filter(is_applied).count(),
            all.len(),
            waiting.name_any(),
            json!(waiting.status)
        );
        // A list costs the API server time, too.
        sleep(Duration::from_secs(1)).await;
    }
}

/// Changes the app's port in a resource. Returns the time until its ConfigMap changes, in milliseconds.
pub async fn edit(client: &Client, namespace: &str, port: i32) -> anyhow::Result<f64> {
    let resources = Api::<CabloyCluster>::namespaced(client.clone(), namespace);
    let maps = Api::<ConfigMap>::namespaced(client.clone(), namespace);
    let version = async || anyhow::Ok(maps.get("shop-0-agent").await?.resource_version());
    let before = version().await?;
    let patch = Patch::Merge(json!({"spec": {"app": {"port": port}}}));
    let begun = Instant::now();
    resources
        .patch("shop-0", &PatchParams::default(), &patch)
        .await?;
    while version().await? == before {
        ensure!(
            begun.elapsed() < TIMEOUT,
            "the edit does not reach the ConfigMap"
        );
        // Without a pause, these reads would take a core from a slow edit.
        sleep(begun.elapsed() / 50).await;
    }
    Ok(begun.elapsed().as_secs_f64() * 1e3)
}

/// A running operator.
#[derive(Debug)]
pub struct Operator {
    process: Process,
    address: SocketAddr,
    _dir: TempDir,
}

impl Operator {
    /// Starts an operator for one namespace, or for all of them.
    pub fn start(
        settings: &Settings,
        cluster: &Cluster,
        namespace: Option<&str>,
    ) -> anyhow::Result<Self> {
        let dir = TempDir::with_prefix("cabloy-bench-")?;
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, free_port()?));
        let mut command = child_command(settings.programs.join("cabloy-operator"));
        command
            .arg("run")
            .arg(format!("--listen={address}"))
            .args(namespace.map(|name| format!("--watch-namespace={name}")))
            .env("KUBECONFIG", cluster.kubeconfig())
            .envs(MALLOC);
        Ok(Self {
            process: Process::spawn("operator", command, &dir.path().join("log"))?,
            address,
            _dir: dir,
        })
    }

    /// Returns the ID of the process.
    pub fn pid(&self) -> u32 {
        self.process.pid()
    }

    /// Returns whether the process still runs, and the end of its log.
    fn describe(&mut self) -> String {
        let log = self.process.log_tail(20);
        match self.process.exited() {
            Some(status) => format!("the operator has ended with {status}:\n{log}"),
            None => format!("the operator runs:\n{log}"),
        }
    }

    /// Returns the number of finished reconciliations.
    pub async fn reconciles(&self) -> anyhow::Result<f64> {
        let text = get(self.address, "/metrics").await?;
        let count = text
            .lines()
            .find_map(|line| line.strip_prefix("cabloy_operator_reconciles_total "));
        Ok(count.context("no such metric")?.parse()?)
    }
}
