//! Lays the workloads in the user's file over the live ones, so that the plan evaluates what the deploy will leave.

use std::collections::BTreeMap;

use cabloy_plan::{
    Deploy, LiveWorkload, ObservedState, Overlay, ValidatedCluster, WorkloadRef, assume_deploy,
};
use kube::Api;
use kube::api::{DynamicObject, Patch, PatchParams};
use serde_json::{Value, json};

use super::report::Obstacle;
use crate::cluster::Cluster;
use crate::manifest::FileObjects;

/// What the file does to the workloads of the resource that it has.
#[derive(Debug, Default)]
pub(super) struct FileWorkloads {
    /// The effect on each of them, or the error of its dry run.
    pub deploys: BTreeMap<WorkloadRef, kube::Result<Deploy>>,
    pub obstacles: Vec<Obstacle>,
}

/// Changes `observed` as the deploy of the file's workloads will.
pub(super) async fn lay_over(
    cluster: &Cluster,
    planned: &ValidatedCluster,
    in_file: &FileObjects,
    observed: &mut ObservedState,
) -> FileWorkloads {
    let mut found = FileWorkloads::default();
    for workload in &planned.workloads {
        let reference = &workload.reference;
        // A manifest without containers is only a patch.
        let Some(written) = in_file
            .json(reference.kind.as_str(), &reference.name)
            .filter(|written| written["spec"]["template"]["spec"]["containers"].is_array())
        else {
            continue;
        };
        let template = match observed.live(reference) {
            None => Ok(written["spec"]["template"].clone()),
            Some(live) => {
                let overlay = Overlay::new(&written, live, observed);
                if let Some(container) = overlay.colliding_hook {
                    let obstacle = Obstacle::Hook(reference.clone(), container);
                    found.obstacles.push(obstacle);
                }
                with_defaults(cluster, reference, live, overlay.template).await
            }
        };
        let deploy =
            template.map(|template| assume_deploy(observed, reference, &written, template));
        found.deploys.insert(reference.clone(), deploy);
    }
    found
}

/// Returns a pod template as the API server would store it. Only then does it compare with the live one.
async fn with_defaults(
    cluster: &Cluster,
    reference: &WorkloadRef,
    live: &LiveWorkload,
    mut template: Value,
) -> kube::Result<Value> {
    // A merge patch replaces each list, but keeps a field unless that is null.
    let live_fields = live.0["spec"]["template"]["spec"].as_object();
    if let Some(fields) = template["spec"].as_object_mut() {
        for name in live_fields.into_iter().flat_map(serde_json::Map::keys) {
            fields.entry(name).or_insert(Value::Null);
        }
    }
    let api = Api::<DynamicObject>::namespaced_with(
        cluster.client.clone(),
        &cluster.namespace,
        &reference.api_resource(),
    );
    let parameters = PatchParams::default().dry_run();
    let patch = Patch::Merge(json!({ "spec": { "template": template } }));
    let workload = api.patch(&reference.name, &parameters, &patch).await?;
    Ok(workload.data["spec"]["template"].clone())
}
