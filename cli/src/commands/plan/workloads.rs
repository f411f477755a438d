//! Says what happens to each workload: which container it gets, and whether its pods restart.

use cabloy_model::{names::AGENT_CONTAINER, object_names::FIELD_MANAGER};
use cabloy_plan::{
    Deploy, LiveWorkload, ObservedState, Prepared, UndeclaredPort, ValidatedCluster,
    WorkloadNotice, WorkloadPlan, WorkloadRef, undeclared_ports,
};
use kube::Api;
use kube::api::{DynamicObject, Patch, PatchParams};
use serde_json::Value;

use super::file_workloads::FileWorkloads;
use super::report::{Obstacle, Report, Row, Section};
use crate::cluster::Cluster;

const NOT_CHECKED: &str = "cannot be checked";

/// Returns the containers that workloads without an agent would get.
pub(super) fn first_containers(planned: &ValidatedCluster) -> Vec<Row> {
    planned
        .workloads
        .iter()
        .filter_map(|workload| container(planned, &workload.reference, None))
        .collect()
}

fn container(
    planned: &ValidatedCluster,
    reference: &WorkloadRef,
    live: Option<&LiveWorkload>,
) -> Option<Row> {
    let has_agent = live.and_then(LiveWorkload::agent).is_some();
    let verb = match (has_agent, planned.agent.is_some()) {
        (false, true) => "gets",
        (true, false) => "loses",
        (false, false) | (true, true) => return None,
    };
    let change = format!("{verb} container {AGENT_CONTAINER}");
    Some(Section::Containers.row(reference.to_string(), change))
}

/// Warns of a port that is probably wrong. No pod restarts for it, so nothing else would show it.
pub(super) fn port_warnings(planned: &ValidatedCluster, observed: &ObservedState) -> Vec<Row> {
    let warning = |undeclared| {
        let UndeclaredPort {
            workload,
            port,
            declared,
        } = undeclared;
        let declared: Vec<_> = declared.iter().map(u16::to_string).collect();
        let text = format!(
            "app.port is {port}, but its container declares {}. If the app does not listen on \
             {port}, no call reaches it: correct app.port, or remove it",
            declared.join(", ")
        );
        Section::Warnings.row(workload.to_string(), text)
    };
    undeclared_ports(planned, observed)
        .into_iter()
        .map(warning)
        .collect()
}

/// Sends the operator's writes to the workloads as dry runs, and compares the pod templates.
pub(super) async fn check(
    cluster: &Cluster,
    planned: &ValidatedCluster,
    observed: &ObservedState,
    prepared: &Prepared,
    mut in_file: FileWorkloads,
    report: &mut Report,
) {
    report.obstacles.append(&mut in_file.obstacles);
    for (reference, plan) in &prepared.workloads {
        let name = reference.to_string();
        let deploy = match in_file.deploys.remove(reference) {
            None => Deploy::KeepsPods,
            Some(Ok(deploy)) => deploy,
            Some(Err(error)) => {
                report.failed_check = Some(error);
                report.rows.push(Section::Pods.row(name, NOT_CHECKED));
                continue;
            }
        };
        let (patch, notes) = match plan {
            WorkloadPlan::Apply { patch, notes, .. } => (patch, notes),
            WorkloadPlan::Skip(blocked) => {
                let obstacle = Obstacle::Workload(reference.clone(), blocked.clone());
                report.obstacles.push(obstacle);
                continue;
            }
        };
        let live = observed.live(reference);
        report.rows.extend(container(planned, reference, live));
        let warnings = notes
            .iter()
            .filter_map(WorkloadNotice::migration_message)
            .map(|text| Section::Warnings.row(&name, text.as_str()));
        report.rows.extend(warnings);

        let awaits_migration = notes
            .iter()
            .any(|notice| matches!(notice, WorkloadNotice::AwaitsMigration(_)));
        let has_template =
            |template| live.is_some_and(|live| live.0["spec"]["template"] == template);
        let change = if deploy == Deploy::Creates {
            "the file creates it".to_owned()
        } else if deploy == Deploy::Restarts {
            restarts(reference, live)
        } else if awaits_migration {
            format!("{} after the migration", restarts(reference, live))
        } else {
            match template_after(cluster, reference, patch)
                .await
                .map(has_template)
            {
                Ok(true) => "no restart".to_owned(),
                Ok(false) => restarts(reference, live),
                Err(error) => {
                    report.failed_check = Some(error);
                    NOT_CHECKED.to_owned()
                }
            }
        };
        report.rows.push(Section::Pods.row(name, change));
    }

    for reference in &prepared.released_workloads {
        let restarts = restarts(reference, observed.live(reference));
        let change = format!("{restarts} without the agent");
        let row = Section::Pods.row(reference.to_string(), change);
        report.rows.push(row);
    }
}

fn restarts(reference: &WorkloadRef, live: Option<&LiveWorkload>) -> String {
    match live.map_or(0, |live| live.replicas(reference.kind)) {
        1 => "1 pod restarts".to_owned(),
        pods => format!("{pods} pods restart"),
    }
}

/// Returns the pod template that a workload would have with the patch.
async fn template_after(
    cluster: &Cluster,
    reference: &WorkloadRef,
    patch: &Value,
) -> kube::Result<Value> {
    let api = Api::<DynamicObject>::namespaced_with(
        cluster.client.clone(),
        &cluster.namespace,
        &reference.api_resource(),
    );
    let parameters = PatchParams::apply(FIELD_MANAGER).force().dry_run();
    let patch = Patch::Apply(for_any_version(patch));
    let workload = api.patch(&reference.name, &parameters, &patch).await?;
    Ok(workload.data["spec"]["template"].clone())
}

/// The version keeps two resources from claiming one workload. A dry run claims nothing, and would
/// fail whenever Kubernetes has written the workload's status since the read.
fn for_any_version(patch: &Value) -> Value {
    let mut patch = patch.clone();
    if let Some(metadata) = patch["metadata"].as_object_mut() {
        metadata.remove("resourceVersion");
    }
    patch
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_dry_run_does_not_depend_on_the_version_of_the_workload() {
        let patch = json!({ "metadata": { "uid": "w", "resourceVersion": "7" } });
        let expected = json!({ "metadata": { "uid": "w" } });
        assert_eq!(for_any_version(&patch), expected);
    }
}
