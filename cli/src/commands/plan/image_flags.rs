//! Finds the flags that an image sets in `NODE_OPTIONS`. The operator's variable replaces them, and Kubernetes cannot
//! append to a variable of an image. Only a pod without the operator's variable still shows them.

use cabloy_model::syntax::foreign_text::ForeignText;
use cabloy_plan::{ObservedState, Prepared, WorkloadNotice, WorkloadPlan, WorkloadRef};
use serde_json::Value;

use super::report::{Row, Section};
use crate::cluster::ClusterArgs;

/// Warns of each workload whose app would lose flags. It needs the right to run a command in a pod.
pub(super) async fn warnings(
    args: &ClusterArgs,
    namespace: &str,
    observed: &ObservedState,
    prepared: &Prepared,
) -> Vec<Row> {
    let mut rows = Vec::new();
    for (reference, plan) in &prepared.workloads {
        if let WorkloadPlan::Apply { patch, notes, .. } = plan
            && notes.contains(&WorkloadNotice::ImageNodeOptions)
            && let Some(live) = observed.live(reference)
            && live.replicas(reference.kind) > 0
            && let Some(container) =
                patch["spec"]["template"]["spec"]["containers"][0]["name"].as_str()
            && let Some(flags) = read(args, namespace, reference, container).await
        {
            let text = format!(
                "its pods have flags in NODE_OPTIONS, which the operator replaces: add this line \
                 to its entry in workloads: nodeOptions: {}",
                Value::from(&*flags)
            );
            rows.push(Section::Warnings.row(reference.to_string(), text));
        }
    }
    rows
}

async fn read(
    args: &ClusterArgs,
    namespace: &str,
    workload: &WorkloadRef,
    container: &str,
) -> Option<ForeignText<1_000>> {
    let workload = format!("{}/{}", workload.kind.as_str(), workload.name);
    let command = ["printenv", "NODE_OPTIONS"];
    // `printenv` fails if the variable is not set.
    let output = args.exec(namespace, &workload, container, &command).await;
    let output = output
        .inspect_err(|error| tracing::debug!(%error, workload, "no flags of the image were read"))
        .ok()?;
    let flags = output.trim();
    let is_ours = flags.contains(cabloy_model::names::BOOT_DIR);
    (!flags.is_empty() && !is_ours).then(|| ForeignText::line(flags))
}
