//! Leads the programs of a release through all that makes them store something, and collects the result.

use std::fs;
use std::path::Path;

use anyhow::Result;
use cabloy_testkit::pod::Answer;
use cabloy_testkit::release::Release;
use cabloy_testkit::wait::try_until;
use k8s_openapi::jiff::Timestamp;
use serde_json::{Value, json};

use super::kubelet::LocalKubelet;
use super::operator::LocalOperator;
use super::{NAMESPACE, Sample, SamplePod, TIMEOUT, items};
use crate::cluster::Cluster;

/// File of a sample with the resource and its workload.
pub(super) const INPUT: &str = "input.yaml";

/// File of a sample with a merge patch of the resource. It moves role `cache` to another database.
pub(super) const EDIT: &str = "edit.yaml";

/// Runs operator and agents until each schedule and task has a result, and a switchover has ended. Returns what they
/// have stored, by file.
pub(super) async fn run(
    release: &Release,
    sample: &Sample,
    cluster: &Cluster,
) -> Result<[(&'static str, Value); 5]> {
    let pod = SamplePod::new()?;
    let input = read_with_port(sample, INPUT, &pod)?;
    let operator = LocalOperator::start(cluster, &release.programs(), NAMESPACE, &input).await?;
    operator.await_pod().await?;
    let mut kubelet = LocalKubelet::new(&operator, &pod, release.agent());

    migrate_in_second_round(&operator, &mut kubelet, &pod).await?;
    kubelet
        .until("a result of each schedule", |resource| {
            let schedules = items(&resource["status"]["schedules"]);
            // All but `sync` run.
            let with_result = schedules.filter(|schedule| schedule["lastResult"].is_string());
            with_result.count() == 4
        })
        .await?;
    let dismiss = format!("cabloy.io/dismiss=fails/{:.3}", Timestamp::now());
    operator
        .kubectl(&["annotate", "cabloycluster/shop", &dismiss])
        .await?;
    let switchover = switch_over(&operator, &mut kubelet, &pod, sample).await?;

    let mut resource = operator.get(&["cabloycluster", "shop"]).await;
    let agent = kubelet.agent()?;
    let status = try_until("the dismissal", TIMEOUT, async || {
        let status = agent.status_json().await;
        let is_dismissed = items(&status["schedules"]).any(|one| one["dismissed"].is_string());
        is_dismissed.then_some(status)
    })
    .await?;
    // Right after a result, no run is open.
    let ticks = pod.calls("/tick");
    try_until("a further tick", TIMEOUT, async || {
        pod.calls("/tick") > ticks
    })
    .await?;
    agent.terminate();
    agent.exit().await;

    let mut workload = operator.get(&["deployment", "shop-web"]).await;
    remove(&mut workload, &["uid"]);
    workload["status"].take();
    remove(&mut resource, &["managedFields"]);
    let maps = config_maps(&operator).await;
    let objects = json!({"resource": resource, "workload": workload, "configMaps": maps});
    Ok([
        ("objects.json", objects),
        ("ledger.json", pod.ledger()),
        ("history.json", pod.history()),
        ("status.json", status),
        ("switchover.json", switchover),
    ])
}

/// Reads an input. It names the real address of role `cache` before and after the edit, because agents test both
/// connections, and the operator knows a tested one by its hash.
fn read_with_port(sample: &Sample, file: &str, pod: &SamplePod) -> Result<String> {
    let port = pod.redis.addr().port().to_string();
    Ok(fs::read_to_string(sample.path(file))?.replace("REDIS_PORT", &port))
}

/// Lets each attempt of the first pod fail. Its replacement starts a second round, which succeeds.
async fn migrate_in_second_round(
    operator: &LocalOperator<'_>,
    kubelet: &mut LocalKubelet<'_>,
    pod: &SamplePod,
) -> Result<()> {
    let migration_is = |state: &'static str| {
        move |resource: &Value| {
            items(&resource["status"]["startups"])
                .any(|task| task["name"] == "migrate" && task["state"] == state)
        }
    };
    pod.app.answer("/migrate", Answer::Status(500));
    kubelet.until("the failure", migration_is("Failed")).await?;
    pod.app.answer("/migrate", Answer::Body(json!({"code": 0})));
    operator.kubectl(&["delete", "pods", "--all"]).await?;
    kubelet.until("the success", migration_is("Done")).await?;
    Ok(())
}

/// Edits Redis. Returns the files that permit the switchover, and the keys before the copy and after the commit.
async fn switch_over(
    operator: &LocalOperator<'_>,
    kubelet: &mut LocalKubelet<'_>,
    pod: &SamplePod,
    sample: &Sample,
) -> Result<Value> {
    // Only a server that a ready pod has used is the start of a switchover.
    kubelet.until("the rollout", is_rolled_out).await?;
    let () = pod.redis.run(&["SET", "cache_shop:signed-in", "ann"]);
    let edit = read_with_port(sample, EDIT, pod)?;
    let patch = format!("--patch={edit}");
    operator
        .kubectl(&["patch", "cabloycluster/shop", "--type=merge", &patch])
        .await?;

    // The mover waits 10 s before it copies.
    let has_mover = |_: &Value| pod.cache_keys().to_string().contains("moverSeen");
    kubelet.until("a mover", has_mover).await?;
    let permitted = pod.cache_keys();
    let maps = config_maps(operator).await;
    kubelet
        .until("the commit", |resource| {
            resource["status"]["switchovers"][0]["time"].is_string() && is_rolled_out(resource)
        })
        .await?;
    Ok(json!({"configMaps": maps, "permitted": permitted, "committed": pod.cache_keys()}))
}

fn is_rolled_out(resource: &Value) -> bool {
    ["RolledOut", "DataMoved"].into_iter().all(|name| {
        items(&resource["status"]["conditions"])
            .any(|condition| condition["type"] == name && condition["status"] == "True")
    })
}

async fn config_maps(operator: &LocalOperator<'_>) -> Value {
    let mut maps = operator.of_shop("configmaps").await;
    for map in maps.as_array_mut().into_iter().flatten() {
        remove(map, &["uid", "managedFields"]);
    }
    maps
}

/// Removes fields of the metadata, all that the API server sets, and the scripts of the preload, which are long.
fn remove(object: &mut Value, fields: &[&str]) {
    for field in fields
        .iter()
        .chain(&["resourceVersion", "creationTimestamp"])
    {
        object["metadata"]
            .as_object_mut()
            .map(|metadata| metadata.remove(*field));
    }
    let files = object.get_mut("data").and_then(Value::as_object_mut);
    for (name, text) in files.into_iter().flatten() {
        if Path::new(name).extension() == Some("cjs".as_ref()) {
            *text = json!("");
        }
    }
}
