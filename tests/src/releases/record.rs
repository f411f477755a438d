//! Records what the real programs of a release store.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use cabloy_crds::names::AGENT_PORT;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::release::{self, Release};
use cabloy_testkit::wait::try_until;
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::{LocalPod, NAMESPACE, Sample, names};
use crate::cluster::{Cluster, Shape};

const TIMEOUT: Duration = Duration::from_mins(1);

/// Address of the pod. The operator polls its agent there.
const POD_IP: [u8; 4] = [127, 0, 0, 27];

/// Records the samples and names of a release, and adds it to the index. It starts with the input of the last release,
/// unless it has its own.
///
/// # Errors
/// The release is recorded already, or its programs do not reach the expected state.
///
/// # Panics
/// The API server refuses an object.
pub async fn record(name: &str) -> Result<()> {
    let release = Release::of(name)?;
    let sample = Sample::of(&release.commit);
    ensure!(
        !sample.path("names.txt").exists(),
        "{name} is recorded already, and samples never change"
    );
    if !sample.path("input.yaml").exists() {
        let last = Sample::of(release::all().last().context("the index is empty")?);
        fs::create_dir_all(&sample.folder)?;
        fs::copy(last.path("input.yaml"), sample.path("input.yaml"))?;
    }
    let cluster = Cluster::start(Shape::ControlPlane)?;
    let (crd, input) = (
        release.source.join("crds/cabloyclusters.yaml"),
        sample.path("input.yaml"),
    );
    let setup = format!(
        "kubectl apply --server-side --filename='{}'
        kubectl wait --for=condition=Established crd/cabloyclusters.cabloy.io
        kubectl create namespace {NAMESPACE}
        kubectl apply --namespace={NAMESPACE} --filename='{}'",
        crd.display(),
        input.display()
    );
    let _ = cluster.shell(&setup).await.success();
    let write = |file: &str, json: &Value| fs::write(sample.path(file), format!("{json}\n"));
    for (file, json) in run_programs(&release, &cluster).await? {
        write(file, &json)?;
    }
    write(
        "examples.json",
        &examples(&release.source.join("examples"))?,
    )?;
    let values = fs::read(release.source.join("charts/cabloy-operator/values.yaml"))?;
    write("values.json", &serde_yaml::from_slice(&values)?)?;
    let names = names::of(&release.source, &release.programs())?;
    fs::write(
        sample.path("names.txt"),
        names.iter().flat_map(|it| [it, "\n"]).collect::<String>(),
    )?;
    if release::all().all(|it| it != release.commit) {
        let index = release::all().flat_map(|it| [it, "\n"]);
        fs::write(
            sample.path("../index.txt"),
            index.collect::<String>() + &release.commit + "\n",
        )?;
    }
    Ok(())
}

/// Runs operator and agent until each schedule and task has a result. Returns what they have stored, by file.
async fn run_programs(release: &Release, cluster: &Cluster) -> Result<[(&'static str, Value); 3]> {
    let get = async |what: &[&str]| {
        let args = [
            &[
                "get",
                "--namespace",
                NAMESPACE,
                "--output=json",
                "--show-managed-fields",
            ],
            what,
        ]
        .concat();
        serde_json::from_str::<Value>(&cluster.kubectl(&args).await.stdout).unwrap_or_default()
    };
    let ours = async |kind| get(&[kind, "--selector=cabloy.io/cluster=shop"]).await["items"].take();
    let log = tempfile::NamedTempFile::new()?;
    let mut command = child_command(release.programs().join("cabloy-operator"));
    command
        .args(["run", "--listen=127.0.0.1:0"])
        .env("KUBECONFIG", cluster.kubeconfig());
    let operator = Process::spawn("operator", command, log.path())?;
    let (name, hash) = try_until(
        "a pod whose revision is in agent.json",
        TIMEOUT,
        async || {
            let pod = ours("pods").await[0]["metadata"].clone();
            let [name, hash] = [&pod["name"], &pod["labels"]["pod-template-hash"]]
                .map(|it| it.as_str().map(str::to_owned));
            let maps = ours("configmaps").await.to_string();
            name.zip(hash)
                .filter(|(_, hash)| maps.contains(hash))
                .ok_or_else(|| operator.log_tail(5))
        },
    )
    .await?;

    let mut pod = LocalPod::new().await?;
    pod.address = (POD_IP, AGENT_PORT).into();
    pod.mount(&ours("configmaps").await)?;
    let agent = pod.start(&release.agent(), &name, &hash)?;
    let sidecar = json!({"name": "cabloy-agent", "image": "", "imageID": "", "ready": true, "restartCount": 0, "state": {"running": {}}});
    let running = json!({"status": {"phase": "Running", "podIP": pod.address.ip(), "initContainerStatuses": [sidecar]}});
    let patch = [
        "patch",
        "pod",
        &name,
        "--namespace",
        NAMESPACE,
        "--subresource=status",
        "--type=merge",
        "--patch",
    ];
    let _ = cluster
        .kubectl(&[&patch[..], &[&running.to_string()]].concat())
        .await
        .success();
    let resource = try_until(
        "a result of each schedule in the status",
        TIMEOUT,
        async || {
            let resource = get(&["cabloycluster", "shop"]).await;
            let schedules = resource["status"]["schedules"]
                .as_array()
                .into_iter()
                .flatten();
            // All but `sync` run.
            let has_results = schedules.filter(|it| it["lastResult"].is_string()).count() == 4;
            let status = resource["status"].to_string();
            has_results
                .then_some(resource)
                .ok_or_else(|| status + &agent.log_tail(10))
        },
    )
    .await?;
    let status = pod.status().await;
    // Right after a result, no run is open.
    let ticks = pod.calls("/tick");
    try_until("a further tick", TIMEOUT, async || {
        pod.calls("/tick") > ticks
    })
    .await?;
    agent.signal(rustix::process::Signal::TERM)?;
    try_until("the agent to end", TIMEOUT, async || {
        pod.status().await.is_null()
    })
    .await?;

    let mut workload = get(&["deployment", "shop-web"]).await;
    let mut maps = ours("configmaps").await;
    for map in maps.as_array_mut().into_iter().flatten() {
        remove(map, &["uid", "managedFields"]);
    }
    remove(&mut workload, &["uid"]);
    workload["status"].take();
    let mut resource = resource;
    remove(&mut resource, &["managedFields"]);
    let objects = json!({"resource": resource, "workload": workload, "configMaps": maps});
    Ok([
        ("objects.json", objects),
        ("ledger.json", pod.ledger()),
        ("status.json", status),
    ])
}

/// Removes fields of the metadata, all that the API server sets, and the preload script, which is long.
fn remove(object: &mut Value, fields: &[&str]) {
    for field in fields
        .iter()
        .chain(&["resourceVersion", "creationTimestamp"])
    {
        object["metadata"]
            .as_object_mut()
            .map(|it| it.remove(*field));
    }
    if let Some(script) = object.pointer_mut("/data/preload.cjs") {
        *script = json!("");
    }
}

/// Returns the resources in the YAML files of a folder.
fn examples(folder: &Path) -> Result<Value> {
    let mut files: Vec<_> = fs::read_dir(folder)?
        .flatten()
        .map(|it| it.path())
        .collect();
    files.retain(|it| it.extension().is_some_and(|it| it == "yaml"));
    files.sort();
    let mut resources = Vec::new();
    for file in files {
        for document in serde_yaml::Deserializer::from_str(&fs::read_to_string(file)?) {
            resources.extend(
                Some(Value::deserialize(document)?).filter(|it| it["kind"] == "CabloyCluster"),
            );
        }
    }
    Ok(resources.into())
}
