//! Measures the operator with many resources, beside a plain client of the same API server.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use cabloy_crds::resource::CabloyCluster;
use cabloy_testkit::cache::checkout;
use cabloy_testkit::http::get;
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::wait::try_until;
use cabloy_tests::cluster::Cluster;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{ListParams, Patch, PatchParams, PostParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::json;
use tempfile::TempDir;
use tokio::time::sleep;

use crate::program::{cpu, go, memory, output};
use crate::report::{OURS, Section, number};
use crate::{Settings, machine};

/// Number of requests that create resources at the same time.
pub const CREATE_CONCURRENCY: usize = 16;

/// Number of edits of a resource, one after another.
const EDITS: i32 = 30;

/// Time without a write after which the operator has finished.
const QUIET: Duration = Duration::from_secs(3);

const TIMEOUT: Duration = Duration::from_mins(5);

const PLAIN: &str = "plain client";

const WRITES: &str = "writes per second";
const CPU: &str = "CPU time per new resource, ms";
const RESTART: &str = "after a restart beside all resources: writes";
const MEMORY: &str = "after a restart beside all resources: memory, MB";
const EDIT: &str = "an edit reaches its ConfigMap beside them, ms";

/// Runs all rounds. Each has its own namespace and a new operator.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let mut section = Section::new("Operator");
    let cluster = control_plane().await?;
    let client = cluster.client().await;

    let each = settings.resources / settings.rounds;
    let (mut last, mut used) = (None, String::new());
    for _ in 0..settings.rounds {
        let namespace = cluster.namespace("bench").await;
        create(&client, &namespace, each).await?;
        let (begun, machine_before) = (Instant::now(), machine::cpu()?);
        let operator = Operator::start(settings, cluster, Some(&namespace))?;
        // Lists of all resources would take much of the API server's time.
        let has_reported = async || {
            let writes = operator.status_writes().await;
            writes.is_ok_and(|writes| writes >= f64::from(each))
        };
        try_until("a status for each resource", TIMEOUT, has_reported).await?;
        applied(&client, &namespace)
            .await
            .with_context(|| operator.process.log_tail(5))?;
        let writes = operator.metric("writes_total").await?;
        let (seconds, busy) = (begun.elapsed().as_secs_f64(), cpu(operator.pid())?);
        section.record(WRITES, OURS, writes / seconds);
        section.record(CPU, OURS, busy * 1e3 / f64::from(each));
        let control_plane = machine::cpu()? - machine_before - busy;
        used = format!(
            "CPU time of a resource: operator {:.0} ms, control plane {:.0} ms. The plain client writes only ConfigMaps",
            busy * 1e3 / f64::from(each),
            control_plane * 1e3 / f64::from(each)
        );
        operator.settled().await?;
        drop(operator);
        let plain = plain_writes(cluster, &namespace, settings.span)?;
        section.record(WRITES, PLAIN, plain);
        last = Some(namespace);
    }
    let namespace = last.context("no round")?;

    let operator = Operator::start(settings, cluster, None)?;
    let all = f64::from(each * settings.rounds);
    let done = try_until("all resources to be read", TIMEOUT, async || {
        operator
            .metric("reconcile_duration_seconds_count")
            .await
            .is_ok_and(|count| count >= all)
    });
    done.await?;
    section.record(RESTART, OURS, operator.metric("writes_total").await?);
    section.record(MEMORY, OURS, memory(operator.pid())?);
    for port in 0..EDITS {
        section.record(EDIT, OURS, edit(&client, &namespace, 8_000 + port).await?);
    }
    let part = section.ratio(WRITES, PLAIN) * 100.0;
    section.at_least(
        "60 % of a plain client's writes per second",
        part,
        60.0,
        used,
    );
    // The plain client has eight writers.
    let plain = format!(
        "a plain write takes {} ms",
        number(8e3 / section.median(WRITES, PLAIN))
    );
    let [writes, memory, edit] = [RESTART, MEMORY, EDIT].map(|what| section.median(what, OURS));
    section.below("0 writes when nothing changed", writes, 1.0, String::new());
    // Fewer resources would meet this goal too easily.
    if settings.resources >= 1_000 {
        section.below(
            "below 50 MB with 1,000 resources",
            memory,
            50.0,
            format!("{} KB for each resource", number(memory * 1e3 / all)),
        );
    }
    section.below(
        "an edit reaches its ConfigMap within 100 ms",
        edit,
        100.0,
        plain,
    );
    Ok(section)
}

/// Returns an API server with the CRD.
pub async fn control_plane() -> anyhow::Result<&'static Cluster> {
    let cluster = Cluster::control_plane();
    let crd = std::fs::read_to_string(checkout().join("crds/cabloyclusters.yaml"))?;
    let install = ["apply", "--server-side", "--filename=-"];
    let _ = cluster.kubectl_with(&install, &crd).await.success();
    let wait = [
        "wait",
        "--for=condition=Established",
        "crd/cabloyclusters.cabloy.io",
    ];
    let _ = cluster.kubectl(&wait).await.success();
    Ok(cluster)
}

/// Creates resources like `examples/shop.yaml`, each with a Deployment without pods.
pub async fn create(client: &Client, namespace: &str, count: u32) -> anyhow::Result<()> {
    let example = std::fs::read_to_string(checkout().join("examples/shop.yaml"))?;
    let example: CabloyCluster = serde_yaml::from_str(&example)?;
    let deployments = Api::<Deployment>::namespaced(client.clone(), namespace);
    let resources = Api::<CabloyCluster>::namespaced(client.clone(), namespace);
    let create = |index| {
        let (deployments, resources, mut resource) = (&deployments, &resources, example.clone());
        async move {
            let name = format!("shop-{index}");
            let deployment = json!({
                "metadata": {"name": name},
                "spec": {
                    "replicas": 0,
                    "selector": {"matchLabels": {"app": name}},
                    "template": {
                        "metadata": {"labels": {"app": name}},
                        "spec": {"containers": [{"name": "app", "image": "shop"}]},
                    },
                },
            });
            let options = PostParams::default();
            deployments
                .create(&options, &serde_json::from_value(deployment)?)
                .await?;
            resource.metadata.name = Some(name.clone());
            resource.spec.workloads[0].name = name;
            resources.create(&options, &resource).await?;
            anyhow::Ok(())
        }
    };
    stream::iter((0..count).map(create))
        .buffer_unordered(CREATE_CONCURRENCY)
        .try_collect()
        .await
}

/// Waits until the operator has applied all resources of a namespace.
pub async fn applied(client: &Client, namespace: &str) -> anyhow::Result<()> {
    let resources = Api::<CabloyCluster>::namespaced(client.clone(), namespace);
    let begun = Instant::now();
    loop {
        let all = resources.list(&ListParams::default()).await?.items;
        let is_applied = |resource: &&CabloyCluster| {
            let mut conditions = resource.status.iter().flat_map(|it| &it.conditions);
            conditions.any(|it| it.type_ == "WorkloadsApplied" && it.status == "True")
        };
        let done = all.iter().filter(is_applied).count();
        if done == all.len() {
            return Ok(());
        }
        ensure!(
            begun.elapsed() < TIMEOUT,
            "{done} of {} resources are applied",
            all.len()
        );
        // A list costs the API server time, too.
        sleep(Duration::from_secs(1)).await;
    }
}

/// Returns how many ConfigMaps a plain client applies in a second.
fn plain_writes(cluster: &Cluster, namespace: &str, span: Duration) -> anyhow::Result<f64> {
    let mut command = go("apply")?;
    command
        .args([namespace, &span.as_secs().to_string()])
        .env("KUBECONFIG", cluster.kubeconfig());
    output(command)
}

/// Changes the app's port in a resource. Returns the time until its ConfigMap changes, in milliseconds.
async fn edit(client: &Client, namespace: &str, port: i32) -> anyhow::Result<f64> {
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
            // As in the Dockerfile.
            .envs([
                ("MALLOC_ARENA_MAX", "1"),
                ("MALLOC_TRIM_THRESHOLD_", "131072"),
            ]);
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

    /// Returns how often the operator has written the status of a resource.
    pub async fn status_writes(&self) -> anyhow::Result<f64> {
        self.metric(r#"writes_total{kind="status"}"#).await
    }

    /// Waits until the operator writes no more.
    async fn settled(&self) -> anyhow::Result<()> {
        let mut before = -1.0;
        loop {
            let writes = self.metric("writes_total").await?;
            if writes <= before {
                return Ok(());
            }
            before = writes;
            sleep(QUIET).await;
        }
    }

    /// Returns the sum of a metric over all its labels.
    async fn metric(&self, name: &str) -> anyhow::Result<f64> {
        let text = get(self.address, "/metrics").await?;
        let of_name = text
            .lines()
            .filter_map(|line| line.strip_prefix("cabloy_operator_")?.strip_prefix(name));
        let values = of_name.filter_map(|rest| rest.rsplit(' ').next()?.parse::<f64>().ok());
        Ok(values.sum())
    }
}
