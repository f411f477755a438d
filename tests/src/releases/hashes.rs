//! Reads the hashes that decide whether pods roll, and whether a startup task runs again.
//!
//! The operator hashes the JSON of its types. So a new default or another order of fields can change a hash.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};
use cabloy_model::object_names::{CONTAINER_INPUTS, REDIS_INPUTS, WORKLOAD_INPUTS};
use cabloy_testkit::wait::try_until;
use serde_json::Value;

use super::operator::LocalOperator;
use super::{Sample, TIMEOUT, items, text};
use crate::cluster::Cluster;

/// File of a sample with resources and their Deployments.
pub const INPUT: &str = "hashes.yaml";

/// File of a sample with the hashes of [`INPUT`].
pub const OUTPUT: &str = "hashes.json";

/// Hashes by Deployment and purpose, such as `plain startup migrate`.
pub type Hashes = BTreeMap<String, String>;

/// Returns the hashes that the operator in the folder `programs` writes for the input of a sample.
///
/// # Errors
/// The operator does not inject each Deployment.
pub async fn of(cluster: &Cluster, programs: &Path, sample: &Sample) -> Result<Hashes> {
    let input = fs::read_to_string(sample.path(INPUT))?;
    let namespace = cluster.namespace("hashes").await;
    let operator = LocalOperator::start(cluster, programs, &namespace, &input).await?;
    let hashes = try_until("the hashes of each Deployment", TIMEOUT, async || {
        let objects = operator.get(&["deployments,replicasets,configmaps"]).await;
        read(&objects["items"]).with_context(|| operator.log_tail())
    });
    Ok(hashes.await?)
}

fn read(objects: &Value) -> Result<Hashes> {
    let of_kind = |kind: &'static str| items(objects).filter(move |object| object["kind"] == kind);
    let config_map = |name: &str| of_kind("ConfigMap").find(|map| map["metadata"]["name"] == name);
    let mut hashes = Hashes::new();
    for workload in of_kind("Deployment") {
        let name = text(&workload["metadata"]["name"]);
        let pod = &workload["spec"]["template"]["metadata"];
        let boot = config_map(text(&pod["annotations"]["cabloy.io/boot"]))
            .with_context(|| format!("{name} is not injected"))?;
        for inputs in [CONTAINER_INPUTS, REDIS_INPUTS, WORKLOAD_INPUTS] {
            let hash = boot["metadata"]["annotations"][inputs]
                .as_str()
                .context(inputs)?;
            hashes.insert(format!("{name} {inputs}"), hash.to_owned());
        }
        if workload["spec"]["template"]["spec"]["initContainers"].is_null() {
            continue;
        }
        let files = config_map(&format!(
            "{}-agent",
            text(&pod["labels"]["cabloy.io/cluster"])
        ));
        let file = &files.context("no agent.json")?["data"]["agent.json"];
        let file: Value = serde_json::from_str(text(file))?;
        let revision = of_kind("ReplicaSet")
            .map(|set| &set["spec"]["template"]["metadata"])
            .find(|template| template["annotations"] == pod["annotations"])
            .and_then(|template| {
                file["revisions"].get(text(&template["labels"]["pod-template-hash"]))
            })
            .with_context(|| format!("agent.json lacks the revision of {name}"))?;
        for (task, hash) in revision["startups"].as_object().into_iter().flatten() {
            hashes.insert(format!("{name} startup {task}"), text(hash).to_owned());
        }
    }
    Ok(hashes)
}
