//! Versions of the operator and the agents, and the commands that bring new agents.

use std::collections::BTreeMap;

use cabloy_crds::resource::CabloyCluster;
use cabloy_model::remedy::Place;
use cabloy_plan::{WorkloadRef, agent_update_advice};
use k8s_openapi::api::apps::v1::Deployment;
use kube::ResourceExt as _;

use crate::model::app::App;

pub fn chart_version(operator: &Deployment) -> Option<&str> {
    operator
        .labels()
        .get("app.kubernetes.io/version")
        .map(String::as_str)
}

/// Describes an operator. It names the image too, because a value of the chart can keep an old one.
pub fn describe_operator(operator: &Deployment) -> String {
    let pod = operator
        .spec
        .as_ref()
        .and_then(|spec| spec.template.spec.as_ref());
    let image = pod.and_then(|pod| pod.containers.first()?.image.as_deref());
    let [version, image] = [chart_version(operator), image].map(|text| text.unwrap_or("unknown"));
    format!("operator {version}, image {image}")
}

pub fn describe_agents(app: &App) -> String {
    let mut counts = BTreeMap::new();
    for pod in &app.pods {
        *counts
            .entry(pod.agent_version.as_deref().unwrap_or("unknown"))
            .or_insert(0) += 1;
    }
    let all = app.pods.len();
    let counts: Vec<_> = counts
        .iter()
        .map(|(release, count)| format!("{release} in {count} of {all} pods"))
        .collect();
    format!("agents of {}: {}", app.name, counts.join(", "))
}

/// Returns the commands that bring the operator's version, if an agent has another one.
pub fn update_commands(
    resource: &CabloyCluster,
    app: &App,
    operator: &str,
    place: &Place,
) -> Option<String> {
    let staying = app.pods.iter().filter(|pod| !pod.draining);
    if staying
        .filter_map(|pod| pod.agent_version.as_deref())
        .all(|version| version == operator)
    {
        return None;
    }
    let advice = update_advice(resource, place);
    Some(format!("A deploy keeps them. To get {operator}, {advice}"))
}

/// Returns what gives all workloads the operator's agent. It ends with a command for the user's context.
pub fn update_advice(resource: &CabloyCluster, place: &Place) -> String {
    let workloads: Vec<_> = resource
        .spec
        .workloads
        .iter()
        .map(|workload| WorkloadRef {
            kind: workload.kind(),
            name: workload.name.clone(),
        })
        .collect();
    let advice = agent_update_advice(&resource.spec, &workloads);
    advice.line(place).unwrap_or(advice.purpose)
}
