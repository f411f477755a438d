//! Measures deploys, crashes and memory: on a real node, with the operator and default settings.

use std::collections::BTreeSet;
use std::fs;
use std::net::SocketAddr;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use cabloy_testkit::cache::checkout;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::wait::try_until;
use cabloy_tests::cluster::Cluster;
use cabloy_tests::images;
use cabloy_tests::testbed::{POD, SERVERS, Testbed, app_manifest, processes_of, shop_manifest};
use futures::StreamExt as _;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, ResourceExt as _, api::ListParams};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::{sleep, timeout};

use crate::Settings;
use crate::election::Gaps;
use crate::load::counted;
use crate::program::memory;
use crate::report::{OURS, Section};

/// Port of the apps.
pub const PORT: u16 = 7002;

/// Number of new pods of each kind in a round. Kubelet works in steps of a second, so one pod says little.
const NEW_PODS: u32 = 4;

/// Duration of a measurement of schedules. Then each has all its latest results.
const SPAN: Duration = Duration::from_secs(12);

/// Duration of the hand-overs. They are several hundred, so that a few outliers do not decide p99.
const HAND_OVER_SECONDS: u64 = 15;

const HAND_OVER_P50: &str = "hand-over with 500 schedules in the ledger, p50, ms";
const HAND_OVER_P99: &str = "the same, p99, ms";
pub const CRASH: &str = "from a killed leader pod to the next run, s";
const CHANGES: &str = "changes of the leader under stress";
pub const READY: &str = "from a new revision to its ready pod, s";
pub const MEMORY_FEW: &str = "memory with 10 schedules, MB";
const MEMORY_MANY: &str = "memory with 500 cron schedules, MB";
const LATE: &str = "500 ticks at once: late p50, ms";
pub const WITHOUT_AGENT: &str = "without the agent";
const EMPTY_SIDECAR: &str = "with an empty sidecar";
const BARE: &str = "bare client";

const METHOD: &str = "The app runs on a real node, with the operator, three masters and default settings. The empty \
    sidecar only sleeps, and its readiness probe asks the app each second. A kill ends all processes of the leader's \
    pod at once. All schedules run each second. The bare client sends prepared requests to the same app, 50 at a \
    time. A hand-over among three candidates in one pod lasts from the resignation until the next leader has read all \
    records and written them back. Under stress, the masters are 50 ms away in each direction, and two busy loops \
    with 40 times the agent's CPU request run on the node. Most of an agent's memory is its program, which all \
    agents on a node share. A burst of ticks waits for its claims, which the bare client does not make: an earlier \
    claim would lose more runs in a crash.";

/// Returns a namespace whose pods get the optimised agent.
pub async fn optimised_stage(settings: &Settings) -> anyhow::Result<Testbed> {
    let cluster = Cluster::node().map_err(|why| anyhow::anyhow!("{why}"))?;
    let stage = Testbed::new(cluster, "bench", &SERVERS).await;
    let dir = TempDir::new()?;
    let name = format!("localhost/cabloy-agent:{}", images::VERSION);
    let optimised = images::of_program(&settings.programs.join("cabloy-agent"), &name, dir.path())?;
    cluster.import_image(&optimised).await;

    Ok(stage)
}

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let stage = optimised_stage(settings).await?;
    let cluster = stage.cluster;
    let mut section = Section::new("Deploys, crashes and memory").with_method(METHOD);
    stage.app(1, "1").await;
    stage.apply(&app_manifest("plain", 1, "1")).await;
    start_app_with_empty_sidecar(&stage, "sidecar").await;
    stage.apply(&shop(1)?.to_string()).await;
    stage.condition("Ready", "True", "", POD).await;
    for _ in 0..settings.rounds {
        let mut sums = [
            ("shop-web", OURS, 0.0),
            ("sidecar", EMPTY_SIDECAR, 0.0),
            ("plain", WITHOUT_AGENT, 0.0),
        ];
        for _ in 0..NEW_PODS {
            for (app, _, sum) in &mut sums {
                *sum += time_to_ready(&stage, app).await?;
            }
        }
        for (_, name, sum) in sums {
            section.record(READY, name, sum / f64::from(NEW_PODS));
        }
    }
    stage.app(3, "1").await;
    for _ in 0..settings.rounds {
        section.record(CRASH, OURS, time_after_kill(&stage).await?);
    }
    start_counting_app(&stage).await?;
    for _ in 0..settings.rounds {
        many_schedules(&stage, settings, &mut section).await?;
        let gaps = hand_overs(&stage, settings).await?;
        section.record(HAND_OVER_P50, OURS, gaps.percentile(50));
        section.record(HAND_OVER_P99, OURS, gaps.percentile(99));
    }
    drop(stage);
    section.record(
        CHANGES,
        OURS,
        changes_under_stress(cluster, settings.stress).await?,
    );

    add_goals(&mut section);
    Ok(section)
}

fn add_goals(section: &mut Section) {
    let added = section.median(READY, OURS) - section.median(READY, EMPTY_SIDECAR);
    let later = section.ratio(LATE, BARE);
    let [crash, changes] = [CRASH, CHANGES].map(|what| section.maximum(what, OURS));
    let [few, many, hand_over] =
        [MEMORY_FEW, MEMORY_MANY, HAND_OVER_P99].map(|what| section.median(what, OURS));
    for (goal, measured, bound) in [
        ("the next run within 3 s of a killed leader pod", crash, 3.0),
        (
            "no change of the leader in 10 minutes of stress",
            changes,
            1.0,
        ),
        (
            "a pod is ready within 0.2 s of one with an empty sidecar",
            added,
            0.2,
        ),
        (
            "hand-over with 500 schedules: p99 below 25 ms",
            hand_over,
            25.0,
        ),
        ("below 14 MB with 10 schedules", few, 14.0),
        ("below 16 MB with 500 cron schedules", many, 16.0),
        (
            "500 ticks at once: p50 at most 1.25 × that of the bare client",
            later,
            1.25,
        ),
    ] {
        section.below(goal, measured, bound, String::new());
    }
}

/// Starts an app that pays kubelet's price for any sidecar with a readiness probe.
async fn start_app_with_empty_sidecar(stage: &Testbed, name: &str) {
    stage.apply(&app_manifest(name, 1, "1")).await;
    let sidecar = json!({
        "name": "empty",
        "image": "shop:1",
        "restartPolicy": "Always",
        "command": ["sh", "-c", "trap exit TERM; while sleep 1; do :; done"],
        "readinessProbe": {"httpGet": {"path": "/healthz", "port": PORT}, "periodSeconds": 1},
    });
    let patch = json!({"spec": {"template": {"spec": {"initContainers": [sidecar]}}}});
    let deployment = format!("deployment/{name}");
    stage
        .kubectl(&["patch", &deployment, "--patch", &patch.to_string()])
        .await;
}

/// Returns the resource with `count` schedules that run each second.
pub fn shop(count: u32) -> serde_json::Result<Value> {
    let target = json!({"http": {"path": "/run"}});
    let schedule = |index| json!({"name": format!("schedule-{index}"), "cron": "* * * * * *", "target": target});
    let schedules: Value = (0..count).map(schedule).collect();
    let app = json!({"name": "shop", "framework": "generic"});
    serde_json::from_str(&shop_manifest(
        &json!({"app": app, "agent": {}, "schedules": schedules}),
    ))
}

async fn pods_of(stage: &Testbed, app: &str) -> anyhow::Result<Vec<Pod>> {
    let pods = Api::namespaced(stage.client.clone(), stage.namespace());
    Ok(pods
        .list(&ListParams::default().labels(&format!("app={app}")))
        .await?
        .items)
}

/// Waits until a Deployment has only new and ready pods, and returns the first.
pub async fn settled(stage: &Testbed, app: &str) -> anyhow::Result<Pod> {
    stage.rolled_out(&format!("deployment/{app}")).await;
    let only_new = async || {
        let pods = pods_of(stage, app).await?;
        ensure!(
            pods.iter()
                .all(|pod| pod.metadata.deletion_timestamp.is_none()),
            "old pods are left"
        );
        pods.into_iter().next().context("there is no pod")
    };
    Ok(try_until("the end of old pods", POD, only_new).await?)
}

/// Restarts a Deployment of one pod, and returns the seconds until its new pod is ready.
async fn time_to_ready(stage: &Testbed, app: &str) -> anyhow::Result<f64> {
    let old = settled(stage, app).await?.uid();
    let pods = Api::<Pod>::namespaced(stage.client.clone(), stage.namespace());
    let changes = watcher(
        pods,
        watcher::Config::default().labels(&format!("app={app}")),
    );
    let is_ready = |pod: &Pod| {
        let mut conditions = pod
            .status
            .iter()
            .flat_map(|status| status.conditions.iter().flatten());
        pod.uid() != old
            && conditions.any(|condition| condition.type_ == "Ready" && condition.status == "True")
    };
    let mut ready = Box::pin(
        changes
            .applied_objects()
            .filter(|change| std::future::ready(change.as_ref().is_ok_and(is_ready))),
    );
    stage
        .kubectl(&["rollout", "restart", &format!("deployment/{app}")])
        .await;
    let start = Instant::now();
    timeout(POD, ready.next()).await?;
    let took = start.elapsed().as_secs_f64();
    settled(stage, app).await?;
    Ok(took)
}

/// Kills the leader's pod, and returns the seconds until a call of the next leader arrives.
async fn time_after_kill(stage: &Testbed) -> anyhow::Result<f64> {
    settled(stage, "shop-web").await?;
    let (pod, token) = stage.leader(POD).await;
    let killed = stage.kill(&pod).await;
    let killed = Timestamp::now() - killed.elapsed();
    let next = async || {
        stage
            .calls()
            .await
            .into_iter()
            .find(|call| call.token > Some(token))
    };
    let next = try_until("the next run", POD, next).await?;
    stage.kubectl(&["delete", "pod", &pod]).await;
    Ok(Timestamp::from_millisecond(next.at)?
        .duration_since(killed)
        .as_secs_f64())
}

/// Returns a command that runs a program in the network of a pod.
fn inside(pod: &Pod) -> anyhow::Result<Command> {
    let processes = processes_of(&pod.uid().unwrap_or_default());
    let pid = processes.first().context("the pod has no process")?;
    let mut command = child_command("nsenter");
    command.arg(format!("--net=/proc/{}/ns/net", pid.as_raw_nonzero()));
    Ok(command)
}

/// Lets candidates in the network of the app's pod lead in turn, on the masters of the app.
async fn hand_overs(stage: &Testbed, settings: &Settings) -> anyhow::Result<Gaps> {
    let mut hosts = Vec::new();
    for master in &SERVERS[..3] {
        let get = [
            "get",
            "service",
            master,
            "--output=jsonpath={.spec.clusterIP}",
        ];
        hosts.push(stage.kubectl(&get).await);
    }
    let mut elector = inside(&settled(stage, "shop-web").await?)?;
    elector
        .arg(settings.programs.join("cabloy-bench-elector"))
        .envs([("SCHEDULES", "500"), ("HOSTS", &hosts.join(","))]);
    Gaps::measure(elector, 3, HAND_OVER_SECONDS, &[6379; 3])
}

/// Returns how often the leader changes in `span`, beside busy loops and with distant masters.
async fn changes_under_stress(cluster: &'static Cluster, span: Duration) -> anyhow::Result<f64> {
    let stage = Testbed::new(cluster, "stress", &SERVERS).await;
    let start = async |name: &str, command: Value| {
        let container = json!({"name": name, "image": "shop:1", "command": command, "resources": {"requests": {"cpu": "400m"}}});
        let spec = json!({"containers": [container], "terminationGracePeriodSeconds": 0, "activeDeadlineSeconds": (span + POD * 2).as_secs()});
        stage.apply(&json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}).to_string()).await;
        stage
            .kubectl(&["wait", "--for=condition=Ready", "pod", name])
            .await;
    };
    let code = fs::read_to_string(checkout().join("bench/node/delay.js"))?;
    let mut command = ["node", "-e", &code, "delay.js", "50"]
        .map(str::to_owned)
        .to_vec();
    for (master, port) in SERVERS.iter().zip(7001..=7003) {
        command.push(format!("0.0.0.0:{port}:{master}:6379"));
    }
    start("far", json!(command)).await;
    let host = stage
        .kubectl(&["get", "pod/far", "--output=jsonpath={.status.podIP}"])
        .await;
    let mut shop = shop(1)?;
    for (master, port) in SERVERS.iter().zip(7001..=7003) {
        shop["spec"]["redis"]["connections"][master] = json!({"host": host, "port": port});
    }
    stage.app(3, "1").await;
    stage.apply(&shop.to_string()).await;
    stage.condition("Ready", "True", "", POD).await;
    settled(&stage, "shop-web").await?;
    let (_, first) = stage.leader(POD).await;
    for name in ["busy-1", "busy-2"] {
        start(name, json!(["sh", "-c", "while :; do :; done"])).await;
    }
    sleep(span).await;
    let (_, last) = stage.leader(POD).await;
    let later: BTreeSet<_> = stage
        .calls()
        .await
        .into_iter()
        .filter_map(|call| call.token)
        .chain([last])
        .filter(|token| *token > first)
        .collect();
    Ok(u32::try_from(later.len())?.into())
}

/// Replaces the app by one pod that only counts its calls.
pub async fn start_counting_app(stage: &Testbed) -> anyhow::Result<()> {
    let read = |file: &str| fs::read_to_string(checkout().join("bench/node").join(file));
    let data = json!({"server.js": read("app.js")?, "runs.js": read("runs.js")?});
    stage.apply(&json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "shop-code"}, "data": data}).to_string()).await;
    let app = json!({"name": "app", "args": [PORT.to_string()], "env": [{"name": "LISTEN", "value": "0.0.0.0"}],
        "readinessProbe": {"httpGet": null, "tcpSocket": {"port": PORT}}});
    let patch = json!({"spec": {"replicas": 1, "template": {"spec": {"containers": [app]}}}});
    stage
        .kubectl(&[
            "patch",
            "deployment/shop-web",
            "--patch",
            &patch.to_string(),
        ])
        .await;
    Ok(())
}

/// Removes all schedules, and waits until the leader has deleted their records. Otherwise the next pod would load them.
async fn remove_schedules(stage: &Testbed) -> anyhow::Result<()> {
    stage.apply(&shop(0)?.to_string()).await;
    let pattern = format!("cabloy:{{{}/shop}}*:records", stage.namespace());
    let are_deleted = async || {
        let keys: Vec<String> = stage.ask(SERVERS[0], &["KEYS", &pattern]).await;
        let ledger = keys.first().context("there is no ledger")?;
        let ids: Vec<String> = stage.ask(SERVERS[0], &["HKEYS", ledger]).await;
        let left = ids.iter().filter(|id| id.contains("schedule-")).count();
        ensure!(left == 0, "{left} records are left");
        Ok(())
    };
    Ok(try_until("the deletion of the records", POD, are_deleted).await?)
}

/// Measures a new pod with 10 and 500 schedules, and then with the bare client.
async fn many_schedules(
    stage: &Testbed,
    settings: &Settings,
    section: &mut Section,
) -> anyhow::Result<()> {
    stage.apply(&shop(10)?.to_string()).await;
    time_to_ready(stage, "shop-web").await?;
    let pod = settled(stage, "shop-web").await?;
    let ip = pod
        .status
        .as_ref()
        .and_then(|status| status.pod_ip.as_ref())
        .context("the pod has no address")?;
    let app = stage.reach(SocketAddr::new(ip.parse()?, PORT)).await;
    let processes = processes_of(&pod.uid().unwrap_or_default()).into_iter();
    let is_agent = |pid: &u32| {
        fs::read_to_string(format!("/proc/{pid}/comm")).is_ok_and(|name| name == "cabloy-agent\n")
    };
    let agent = processes
        .map(|pid| pid.as_raw_nonzero().get().unsigned_abs())
        .find(is_agent)
        .context("no agent runs")?;
    // Waits for this many calls a second, and returns how late they are.
    let late = async |calls: f64| {
        let arrive = async || {
            counted(app).await?;
            sleep(Duration::from_secs(2)).await;
            let arrived = counted(app).await?.per_second;
            ensure!(
                (arrived - calls).abs() <= calls / 10.0,
                "{arrived} calls a second"
            );
            Ok(())
        };
        try_until("the calls", POD, arrive).await?;
        sleep(SPAN).await;
        anyhow::Ok(counted(app).await?.p50.unwrap_or(f64::NAN))
    };
    late(10.0).await?;
    section.record(MEMORY_FEW, OURS, memory(agent)?);
    stage.apply(&shop(500)?.to_string()).await;
    late(500.0).await?;
    section.record(LATE, OURS, late(500.0).await?);
    section.record(MEMORY_MANY, OURS, memory(agent)?);

    remove_schedules(stage).await?;
    let mut client = inside(&pod)?;
    client
        .arg(settings.programs.join("cabloy-bench-client"))
        .args([&PORT.to_string(), "500", "1000"]);
    let dir = TempDir::new()?;
    let _client = Process::spawn("client", client, &dir.path().join("log"))?;
    section.record(LATE, BARE, late(500.0).await?);
    Ok(())
}
