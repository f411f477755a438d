//! Finds an image without Node.js. Only a Node.js process starts the runner of commands, so the pods of such an image
//! would wait for their migration for ever. Only a running pod shows what an image has.

use cabloy_plan::{ObservedState, Prepared, ValidatedCluster, WorkloadPlan};
use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};

use super::report::{Row, Section};
use crate::cluster::{Cluster, ClusterArgs};

/// Warns of each workload that could run no command. It needs the right to run a command in a pod.
pub(super) async fn warnings(
    args: &ClusterArgs,
    cluster: &Cluster,
    planned: &ValidatedCluster,
    observed: &ObservedState,
    prepared: &Prepared,
) -> Vec<Row> {
    let schedules = &planned.schedules;
    let has_commands = schedules.iter().any(|task| task.target.is_command())
        || planned.startups.iter().any(|task| task.target.is_command());
    if !has_commands {
        return Vec::new();
    }
    let running = ListParams::default().fields("status.phase=Running");
    let api = Api::<Pod>::namespaced(cluster.client.clone(), &cluster.namespace);
    let pods = match api.list(&running).await {
        Ok(pods) => pods.items,
        Err(error) => {
            tracing::debug!(%error, "no image was searched for Node.js");
            return Vec::new();
        }
    };

    let mut rows = Vec::new();
    for (reference, plan) in &prepared.workloads {
        if let WorkloadPlan::Apply { patch, .. } = plan
            && let Some(live) = observed.live(reference)
            && let Some(app) = live.containers().iter().find(|container| {
                container["name"] == patch["spec"]["template"]["spec"]["containers"][0]["name"]
            })
            && let Some(image) = app["image"].as_str()
            && let Some((pod, container)) = container_with(image, &pods)
            && let Err(error) = args
                .exec(&cluster.namespace, &pod, container, &["node", "--version"])
                .await
            && is_missing_program(&error.to_string())
        {
            // An image may start Node.js by its whole path, so this is no error.
            let text = format!(
                "its image {image} has no node in its PATH, and an image without Node.js can run \
                 no commands: use http targets, or keep a CronJob or a Helm hook for that work"
            );
            rows.push(Section::Warnings.row(reference.to_string(), text));
        }
    }
    rows
}

/// Returns a pod as kubectl names it, and its container with this image.
fn container_with<'a>(image: &str, pods: &'a [Pod]) -> Option<(String, &'a str)> {
    pods.iter().find_map(|pod| {
        let containers = &pod.spec.as_ref()?.containers;
        let container = containers
            .iter()
            .find(|container| container.image.as_deref() == Some(image))?;
        Some((format!("pod/{}", pod.name_any()), container.name.as_str()))
    })
}

/// Kubernetes passes on only the text of the container runtime's error.
fn is_missing_program(error: &str) -> bool {
    error.contains("executable file") && error.contains("not found")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_error_of_the_runtime_shows_that_node_is_missing() {
        for (error, expected) in [
            (r#"exec: "node": executable file not found in $PATH"#, true),
            ("executable file `node` not found in $PATH", true),
            (r#"pods "web-0" not found"#, false),
            (r#"cannot create resource "pods/exec""#, false),
        ] {
            assert_eq!(is_missing_program(error), expected, "{error}");
        }
    }
}
