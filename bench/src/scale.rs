//! Measures the operator beside 1,000 resources with ten pods each, and beside a tenth of them.
//!
//! The pods exist only in the API server. [`agents`] answers for them.

mod agents;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use cabloy_crds::resource::CabloyCluster;
use cabloy_model::object_names::CONFIG_SYNCED;
use cabloy_testkit::wait::try_until;
use cabloy_tests::cluster::Cluster;
use cabloy_tests::supervisor::RESTART_API_SERVER;
use futures::{StreamExt as _, TryStreamExt as _, future::try_join_all, stream};
use k8s_openapi::api::admissionregistration::v1::ValidatingWebhookConfiguration;
use k8s_openapi::api::apps::v1::ReplicaSet;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{DeleteParams, ListParams, Patch, PatchParams, PostParams};
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, Client, ResourceExt as _};
use serde_json::json;
use tokio::net::TcpListener;
use tokio::time::sleep;

use self::agents::Agents;
use crate::Settings;
use crate::operator::{
    CREATE_CONCURRENCY, Operator, applied, control_plane, create_resources, create_workloads, edit,
    set_running, settled,
};
use crate::program::{cpu, peak_memory};
use crate::report::{OURS, Section};

const PODS_EACH: u32 = 10;

/// The resources are spread over this number of namespaces. The first is measured alone.
const NAMESPACES: u32 = 10;

/// Limit in the chart, in megabytes.
const MEMORY_LIMIT: f64 = 268.0;

const EDITS: i32 = 10;

const TIMEOUT: Duration = Duration::from_mins(10);

const TENTH: &str = "the same with a tenth of them";

const ALARMS: &str = "resources with a false alarm";
const CPU: &str = "meanwhile: % of a core";
const MEMORY: &str = "most memory since the start, MB";
const EDIT: &str = "an edit reaches its ConfigMap, ms";
const EDIT_BESIDE_HANG: &str = "the same while the requests of another namespace hang, ms";
const RECOVERY: &str = "after a restart of the API server, until all is reconciled, s";
const OWN_RESTART: &str = "after a restart of the operator";

const METHOD: &str = "The resources are spread over ten namespaces. Their pods exist only in the API server, and one \
                      program answers for all agents. False alarms are counted for five minutes. All is reconciled \
                      when there were 1,000 reconciliations, and the operator has handled an edit and a change of the \
                      last pod in each namespace, which are made in the first second.";

/// Runs the only round, because the set-up takes many minutes.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let mut section = Section::new("1,000 resources with ten pods each").with_method(METHOD);
    let cluster = control_plane().await?;
    let client = &cluster.client().await;
    let agents = Agents::listen().await?;
    let each = settings.resources.div_ceil(NAMESPACES);

    let first = &add_namespace(settings, cluster, &agents, each).await?;
    let operator = Operator::start(settings, cluster, None)?;
    observe(&mut section, TENTH, client, &operator, settings.watch / 5).await?;
    drop(operator);

    let mut namespaces = vec![first.clone()];
    for _ in 1..NAMESPACES {
        namespaces.push(add_namespace(settings, cluster, &agents, each).await?);
    }
    let last = namespaces.last().unwrap_or(first);
    let operator = Operator::start(settings, cluster, None)?;
    observe(&mut section, OURS, client, &operator, settings.watch).await?;

    for port in 0..EDITS {
        section.record(EDIT, OURS, edit(client, first, 8_000 + port).await?);
    }
    let webhook = SilentWebhook::hold_up(client, last, each).await?;
    for port in 0..EDITS {
        let delay = edit(client, first, 8_100 + port).await?;
        section.record(EDIT_BESIDE_HANG, OURS, delay);
    }
    webhook.remove().await?;
    settled(client).await?;

    let _ = cluster.shell(RESTART_API_SERVER).await.success();
    // The first client may still have connections to the former server.
    let client = &cluster.client().await;
    let changes = |port| Changes {
        namespaces: &namespaces,
        each,
        port,
    };
    let before = operator.reconciles().await?;
    let seconds = recover(client, &operator, before, &changes(8_200)).await?;
    section.record(RECOVERY, OURS, seconds);
    settled(client).await?;
    let peak = peak_memory(operator.pid())?;
    drop(operator);
    let operator = Operator::start(settings, cluster, None)?;
    let seconds = recover(client, &operator, 0.0, &changes(8_201)).await?;
    section.record(RECOVERY, OWN_RESTART, seconds);

    add_goals(&mut section, peak);
    Ok(section)
}

/// `peak` is the most memory that the operator has had, also while it read all lists again.
fn add_goals(section: &mut Section, peak: f64) {
    section.record("most memory, also after that restart, MB", OURS, peak);
    let figures = [
        ("no false alarm", section.median(ALARMS, OURS), 0.0),
        ("an edit within 1 s", section.maximum(EDIT, OURS), 1e3),
        (
            "the same beside a namespace that hangs",
            section.maximum(EDIT_BESIDE_HANG, OURS),
            1e3,
        ),
        (
            "a restart of the API server costs no more than one of the operator",
            section.ratio(RECOVERY, OWN_RESTART),
            1.0,
        ),
        ("within the chart's memory limit", peak, MEMORY_LIMIT),
        (
            "at most ten times the memory of a tenth",
            section.ratio(MEMORY, TENTH),
            10.0,
        ),
        (
            "at most ten times the CPU of a tenth",
            section.ratio(CPU, TENTH),
            10.0,
        ),
    ];
    for (goal, measured, most) in figures {
        section.below(goal, measured, f64::next_up(most), String::new());
    }
}

/// Creates a namespace with applied resources and their pods, and returns its name.
async fn add_namespace(
    settings: &Settings,
    cluster: &Cluster,
    agents: &Agents,
    count: u32,
) -> anyhow::Result<String> {
    let client = &cluster.client().await;
    let namespace = cluster.namespace("scale").await.to_string();
    create_workloads(client, &namespace, count).await?;
    create_resources(client, &namespace, count).await?;
    let operator = Operator::start(settings, cluster, Some(&namespace))?;
    applied(client, &namespace).await?;
    let sets = Api::<ReplicaSet>::namespaced(client.clone(), &namespace);
    let injected = try_until("the injected ReplicaSets", TIMEOUT, async || {
        let sets = sets
            .list(&ListParams::default().labels("cabloy.io/cluster"))
            .await?;
        ensure!(sets.items.len() == count as usize);
        Ok(sets.items)
    });
    let injected = injected.await?;
    drop(operator);

    let resources = Api::<CabloyCluster>::namespaced(client.clone(), &namespace);
    for resource in resources.list(&ListParams::default()).await? {
        agents.add(&resource, &format!("{}-0", resource.name_any()))?;
    }
    let pods = &Api::namespaced(client.clone(), &namespace);
    let all = injected
        .iter()
        .flat_map(|set| (0..PODS_EACH).map(move |index| create_pod(pods, set, index)));
    stream::iter(all)
        .buffer_unordered(CREATE_CONCURRENCY)
        .try_collect::<()>()
        .await?;
    eprintln!("namespace {namespace} has its pods");
    Ok(namespace)
}

async fn create_pod(pods: &Api<Pod>, set: &ReplicaSet, index: u32) -> anyhow::Result<()> {
    let mut pod = json!(set)["spec"]["template"].take();
    let app = set.labels().get("app").context("no label")?;
    let name = format!("{app}-{index}");
    pod["metadata"]["name"] = json!(name);
    // The ReplicaSet would adopt the pod, and delete it.
    pod["metadata"]["labels"]["app"] = json!("none");
    pod["spec"]["schedulerName"] = json!("none");
    pods.create(&PostParams::default(), &serde_json::from_value(pod)?)
        .await?;
    let ip = if index == 0 {
        agents::LEADER_IP
    } else {
        agents::FOLLOWER_IP
    };
    set_running(pods, &name, ip, true).await
}

/// Returns whether the status says that the agents work, as they all do.
fn is_healthy(resource: &CabloyCluster) -> bool {
    ["LeaderElected", "AgentsHealthy"].iter().all(|type_| {
        resource
            .status
            .iter()
            .flat_map(|status| &status.conditions)
            .any(|condition| condition.type_ == *type_ && condition.status == "True")
    })
}

/// Waits until all resources are healthy, and records what happens in the `span` after that.
async fn observe(
    section: &mut Section,
    program: &str,
    client: &Client,
    operator: &Operator,
    span: Duration,
) -> anyhow::Result<()> {
    let resources = Api::<CabloyCluster>::all(client.clone());
    try_until("all resources to be healthy", TIMEOUT, async || {
        sleep(Duration::from_secs(3)).await;
        let all = resources.list(&ListParams::default()).await?;
        let other = all.iter().find(|resource| !is_healthy(resource));
        ensure!(other.is_none(), "{}", json!(other)["status"]);
        Ok(())
    })
    .await?;
    settled(client).await?;

    let busy = cpu(operator.pid())?;
    let alarmed: BTreeSet<_> = watcher(resources, watcher::Config::default())
        .applied_objects()
        .take_until(sleep(span))
        .try_filter_map(async |resource| Ok(resource.uid().filter(|_| !is_healthy(&resource))))
        .try_collect()
        .await?;
    let busy = (cpu(operator.pid())? - busy) / span.as_secs_f64();
    section.record(ALARMS, program, u32::try_from(alarmed.len())?.into());
    section.record(CPU, program, busy * 100.0);
    section.record(MEMORY, program, peak_memory(operator.pid())?);
    Ok(())
}

/// Changes that the operator can handle only with complete lists of the resources and of the pods.
struct Changes<'a> {
    namespaces: &'a [String],
    /// Number of resources in each namespace.
    each: u32,
    /// New port of one app.
    port: i32,
}

/// Makes the changes, and returns the seconds until they are handled, and until as many reconciliations as there are
/// resources have followed those `before`.
async fn recover(
    client: &Client,
    operator: &Operator,
    before: f64,
    changes: &Changes<'_>,
) -> anyhow::Result<f64> {
    let begun = Instant::now();
    let first = changes.namespaces.first().context("no namespace")?;
    let pod = format!("shop-{}-{}", changes.each - 1, PODS_EACH - 1);
    let pods = changes.namespaces.iter();
    let pods = pods.map(|namespace| annotated_again(client, namespace, &pod));
    tokio::try_join!(edit(client, first, changes.port), try_join_all(pods))?;
    let all = before + f64::from(changes.each * NAMESPACES);
    try_until("all resources to be reconciled", TIMEOUT, async || {
        sleep(Duration::from_millis(250)).await;
        operator.reconciles().await.is_ok_and(|count| count >= all)
    })
    .await?;
    Ok(begun.elapsed().as_secs_f64())
}

/// Removes the operator's annotation from a pod, and waits until it is back.
async fn annotated_again(client: &Client, namespace: &str, name: &str) -> anyhow::Result<()> {
    let pods = Api::<Pod>::namespaced(client.clone(), namespace);
    let patch = Patch::Merge(json!({"metadata": {"annotations": {CONFIG_SYNCED: null}}}));
    pods.patch(name, &PatchParams::default(), &patch).await?;
    try_until("the annotation of a pod", TIMEOUT, async || {
        sleep(Duration::from_millis(500)).await;
        let pod = pods.get_metadata(name).await;
        pod.is_ok_and(|pod| pod.annotations().contains_key(CONFIG_SYNCED))
    })
    .await?;
    Ok(())
}

/// A webhook for the `ConfigMaps` of one namespace that never answers.
struct SilentWebhook {
    api: Api<ValidatingWebhookConfiguration>,
    name: String,
    listener: TcpListener,
}

impl SilentWebhook {
    /// Installs it, and edits the resources of the namespace, so that their reconciliations wait for it.
    async fn hold_up(client: &Client, namespace: &str, count: u32) -> anyhow::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let webhook = json!({
            "metadata": {"name": namespace},
            "webhooks": [{
                "name": "silent.cabloy.io",
                "admissionReviewVersions": ["v1"],
                "sideEffects": "None",
                "timeoutSeconds": 30,
                "failurePolicy": "Ignore",
                "clientConfig": {"url": format!("https://{}", listener.local_addr()?)},
                "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
                "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["*"], "resources": ["configmaps"]}],
            }],
        });
        let api = Api::all(client.clone());
        api.create(&PostParams::default(), &serde_json::from_value(webhook)?)
            .await?;
        // The API server reads a new webhook within a second.
        sleep(Duration::from_secs(2)).await;

        let resources = Api::<CabloyCluster>::namespaced(client.clone(), namespace);
        let patch = Patch::Merge(json!({"spec": {"app": {"port": 9_000}}}));
        for index in 0..count.min(16) {
            let name = format!("shop-{index}");
            resources
                .patch(&name, &PatchParams::default(), &patch)
                .await?;
        }
        Ok(Self {
            api,
            name: namespace.to_owned(),
            listener,
        })
    }

    /// Removes it. Fails if no request has waited for it.
    async fn remove(self) -> anyhow::Result<()> {
        tokio::time::timeout(Duration::from_secs(1), self.listener.accept())
            .await
            .context("no request has reached the webhook")??;
        self.api
            .delete(&self.name, &DeleteParams::default())
            .await?;
        Ok(())
    }
}
