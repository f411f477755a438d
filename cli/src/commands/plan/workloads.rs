//! Says what happens to each workload: which container it gets, and whether its pods restart.

use cabloy_model::{names::AGENT_CONTAINER, object_names::FIELD_MANAGER};
use cabloy_plan::{
    Blocked, LiveWorkload, ObservedState, Prepared, UndeclaredPort, ValidatedCluster,
    WorkloadNotice, WorkloadPlan, WorkloadRef, undeclared_ports,
};
use kube::Api;
use kube::api::{DynamicObject, Patch, PatchParams};
use serde_json::Value;

use super::report::{Obstacle, Report, Row, Section};
use crate::cluster::Cluster;
use crate::manifest::FileObjects;

const NOT_EVALUATED: &str = "the file has this object too, and the plan has not evaluated it: a \
                             new image restarts its pods, and runs the startup tasks";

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
    report: &mut Report,
) {
    for (reference, plan) in &prepared.workloads {
        let (patch, notes) = match plan {
            WorkloadPlan::Apply { patch, notes, .. } => (patch, notes),
            WorkloadPlan::Skip(blocked) => {
                let obstacle = Obstacle::Workload(reference.clone(), blocked.clone());
                report.obstacles.push(obstacle);
                continue;
            }
        };
        let name = reference.to_string();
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
        let change = if awaits_migration {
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
                    "cannot be checked".to_owned()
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

/// Corrects the result of [`check`], which knows only the cluster, for the workloads in the file.
pub(super) fn account_for_file(
    planned: &ValidatedCluster,
    in_file: &FileObjects,
    report: &mut Report,
) {
    let references = planned
        .workloads
        .iter()
        .map(|workload| &workload.reference)
        .filter(|reference| in_file.has(reference.kind.as_str(), &reference.name));
    for reference in references {
        let name = reference.to_string();
        let not_found = report.obstacles.iter().position(|obstacle| match obstacle {
            Obstacle::Workload(workload, Blocked::WorkloadNotFound) => workload == reference,
            Obstacle::Workload(..) | Obstacle::Secret(_) => false,
        });
        if let Some(index) = not_found {
            report.obstacles.remove(index);
            report.rows.extend(container(planned, reference, None));
            report
                .rows
                .push(Section::Pods.row(name, "the file creates it"));
        } else {
            report.rows.push(Section::Warnings.row(name, NOT_EVALUATED));
        }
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
    use crate::fixtures::{file_with, now, shop};
    use crate::model::app::build::validated;

    #[test]
    fn a_dry_run_does_not_depend_on_the_version_of_the_workload() {
        let patch = json!({ "metadata": { "uid": "w", "resourceVersion": "7" } });
        let expected = json!({ "metadata": { "uid": "w" } });
        assert_eq!(for_any_version(&patch), expected);
    }

    #[test]
    fn a_workload_in_the_file_is_no_error_if_it_is_new_and_gets_a_warning_if_it_exists() {
        let mut resource = shop(&json!({}));
        resource.spec.workloads = serde_json::from_value(json!([{ "name": "web" }])).unwrap();
        let planned = validated(&resource, now()).unwrap();
        let after = |kind: &str, mut report: Report| {
            let in_file = file_with(&format!("kind: {kind}\nmetadata: {{name: web}}"));
            account_for_file(&planned, &in_file, &mut report);
            report
        };
        let not_found = || {
            let web = planned.workloads[0].reference.clone();
            Report {
                obstacles: vec![Obstacle::Workload(web, Blocked::WorkloadNotFound)],
                ..Report::default()
            }
        };
        assert_eq!(
            after("Deployment", not_found()).render("kubectl apply"),
            "\
Containers   Deployment web   gets container cabloy-agent
Pods         Deployment web   the file creates it
Nothing was changed. To apply it: kubectl apply
"
        );
        assert_eq!(
            after("Service", not_found()).errors_json(),
            not_found().errors_json()
        );
        assert_eq!(
            after("Deployment", Report::default()).changes_json(),
            json!([{ "about": "Warnings", "name": "Deployment web", "change": NOT_EVALUATED }])
        );
        assert_eq!(
            after("Service", Report::default()).changes_json(),
            json!([])
        );
    }
}
