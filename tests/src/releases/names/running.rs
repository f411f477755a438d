//! Names that a real operator and a real agent show while they run `running.yaml`.

use std::net::SocketAddr;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use cabloy_testkit::http::get;
use cabloy_testkit::wait::try_until;
use regex::Regex;

use super::{Names, json, routes};
use crate::cluster::Cluster;
use crate::releases::operator::LocalOperator;
use crate::releases::{SamplePod, TIMEOUT, items, text};

const SIGNING_KEY: &str = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";

const ROUTES: &[&str] = &[
    "/healthz",
    "/history/{*name}",
    "/leader",
    "/metrics",
    "/queues",
    "/readyz",
    "/status",
];

/// Names that show that the runs and startup tasks have their results, and that the receiver lacks its address.
const RESULTS: &[&str] = &[
    "answer /history .rows.backfill",
    "answer /history .rows.revision",
    "answer /history .rows.trigger",
    "answer /status .receivers.error",
    "answer /status .schedules.runs",
    "answer /status .startups.state = Failed",
    "metric cabloy_agent_problems",
];

/// Names that show that each periodic duty of the leader has reported. A metric without a sample is invisible.
const DUTIES: &[&str] = &[
    "answer /status .guard",
    "answer /status .receivers.deliveredAt",
    "metric cabloy_agent_queue_jobs",
    "metric cabloy_agent_redis_cpu_ratio",
    "metric cabloy_agent_redis_role_memory_bytes",
    "metric cabloy_agent_runners",
    "metric cabloy_agent_spans",
];

pub(super) async fn names(cluster: &Cluster, programs: &Path) -> Result<Names> {
    let pod = SamplePod::new()?;
    let app = format!("http://127.0.0.1:{}", pod.app_port);
    let input = super::input("running.yaml")?.replace("APP_URL", &app);
    let namespace = cluster.namespace("names").await;
    let operator = LocalOperator::start(cluster, programs, &namespace, &input).await?;
    let (name, hash) = operator.await_pod().await?;
    pod.mount(&operator.of_shop("configmaps").await)?;
    pod.write_secret("signing-key", SIGNING_KEY)?;
    let settings = pod.agent(&programs.join("cabloy-agent"), &name, &hash);
    let agent = settings.try_start()?;
    let address = agent.address();

    let mut names = await_names(RESULTS, async || of_agent(address).await).await?;
    // A receiver gets one message a minute. So it gets its address when there are failures to report.
    pod.write_secret("hook.secret", SIGNING_KEY)?;
    pod.write_secret("hook.url", &format!("{app}/hook"))?;
    names.extend(await_names(DUTIES, async || of_agent(address).await).await?);
    for (program, address) in [
        ("cabloy-agent", address),
        ("cabloy-operator", operator.address),
    ] {
        names.extend(routes::names(program, address, "", ROUTES).await?);
    }

    let failures = [
        "webhook .items.kind = schedule",
        "webhook .items.kind = startup",
    ];
    await_names(&failures, async || of_requests(&pod)).await?;

    // The next process queries the open run, with one more header.
    agent.kill();
    let _agent = settings.try_start()?;
    names.extend(await_names(&["header only-if-known"], async || of_requests(&pod)).await?);

    names.extend(
        await_names(
            &["condition Reconciling", "condition Stalled"],
            async || Ok(of_objects(&operator).await),
        )
        .await?,
    );
    let unreadable = r#"--patch={"data": {"agent.json": "?"}}"#;
    let patch = [
        "patch",
        "configmap/shop-agent",
        "--namespace",
        &namespace,
        unreadable,
    ];
    let _ = cluster.kubectl(&patch).await.success();
    let failure = [
        "metric cabloy_operator_failures",
        "metric cabloy_operator_problems",
        "metric cabloy_operator_schedule_state",
    ];
    names.extend(await_names(&failure, async || metrics(operator.address).await).await?);
    Ok(names)
}

/// Returns the first result of `read` that has all `awaited` names.
async fn await_names(awaited: &[&str], read: impl AsyncFn() -> Result<Names>) -> Result<Names> {
    // A failure that misses the first webhook comes a minute later.
    let names = try_until("public names", 2 * TIMEOUT, async || {
        let names = read().await?;
        let missing: Vec<_> = awaited
            .iter()
            .filter(|name| !names.contains(**name))
            .collect();
        ensure!(missing.is_empty(), "no program shows {missing:?}");
        Ok(names)
    });
    Ok(names.await?)
}

async fn of_agent(address: SocketAddr) -> Result<Names> {
    let mut names = metrics(address).await?;
    for (route, rest) in [
        ("/status", ""),
        ("/queues", "?tenants=true"),
        ("/history", "/done"),
        ("/history", "/fails"),
        ("/history", "/startup/migrate"),
    ] {
        let answer = get(address, &format!("{route}{rest}")).await?;
        let answer = serde_json::from_str(&answer).with_context(|| format!("{route}: {answer}"))?;
        names.extend(json::names(&format!("answer {route}"), &answer));
    }
    Ok(names)
}

/// Returns the headers of calls and webhooks, and the fields of webhooks.
fn of_requests(pod: &SamplePod) -> Result<Names> {
    let mut names = Names::new();
    for (kind, path) in [("header", "/hangs"), ("webhook-header", "/hook")] {
        for call in pod.app.calls_of(path) {
            let own = call
                .headers
                .keys()
                .filter(|name| !["connection", "content-length"].contains(&name.as_str()));
            names.extend(own.map(|name| format!("{kind} {name}")));
        }
    }
    for call in pod.app.calls_of("/hook") {
        names.extend(json::names("webhook", &serde_json::from_slice(&call.body)?));
    }
    Ok(names)
}

/// Returns the conditions of the resources, and the injected variables.
async fn of_objects(operator: &LocalOperator<'_>) -> Names {
    let resources = operator.get(&["cabloyclusters"]).await;
    let conditions = items(&resources["items"])
        .flat_map(|resource| items(&resource["status"]["conditions"]))
        .flat_map(|condition| [&condition["type"], &condition["reason"]])
        .map(|name| format!("condition {}", text(name)));
    let pod = &operator.of_shop("pods").await[0]["spec"];
    let variables = items(&pod["containers"])
        .chain(items(&pod["initContainers"]))
        .flat_map(|container| items(&container["env"]))
        .map(|variable| format!("variable {}", text(&variable["name"])));
    conditions.chain(variables).collect()
}

/// Returns the metrics of a program, with their types and labels.
async fn metrics(address: SocketAddr) -> Result<Names> {
    let label = Regex::new(r#"[{,]([a-zA-Z_]+)=""#)?;
    let mut names = Names::new();
    let mut metric = String::new();
    for line in get(address, "/metrics").await?.lines() {
        names.extend(
            line.strip_prefix("# HELP ")
                .map(|help| format!("{}{help}", super::metrics_page::HELP)),
        );
        if let Some((name, kind)) = line
            .strip_prefix("# TYPE ")
            .and_then(|rest| rest.split_once(' '))
        {
            metric = format!("metric {name}");
            names.extend([metric.clone(), format!("{metric} = {kind}")]);
        }
        names.extend(
            label
                .captures_iter(line)
                .map(|label| format!("{metric} .{}", &label[1])),
        );
    }
    Ok(names)
}
