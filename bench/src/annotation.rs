//! Measures what one changed annotation costs Kubernetes. Each request of `cabloy` is such a change.

use cabloy_crds::resource::CabloyCluster;
use kube::api::{Patch, PatchParams, PostParams};
use kube::{Api, Client};
use serde_json::json;

use crate::operator::{Operator, applied, control_plane, create_workloads};
use crate::report::{OURS, Section};
use crate::{Settings, machine};

/// Number of changes in a round, times the number of schedules. So each size causes as many garbage collections.
const WORK: u32 = 10_000;

const TENTH: &str = "the same with 50 schedules";

const CPU: &str = "CPU time of one change with 500 schedules, ms";

const METHOD: &str = "The resource has its status, and no operator runs. The figure covers all processes of the \
                      machine. The API server checks each schedule against all rules of the CRD in each write, also \
                      if only an annotation changes.";

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let mut section = Section::new("A changed annotation").with_method(METHOD);
    let cluster = control_plane().await?;
    let client = cluster.client().await;
    let mut sizes = Vec::new();
    for (program, schedules) in [(OURS, 500), (TENTH, 50)] {
        let namespace = cluster.namespace("annotation").await;
        let resources = create(&client, &namespace, schedules).await?;
        let _operator = Operator::start(settings, cluster, Some(&namespace))?;
        applied(&client, &namespace).await?;
        sizes.push((program, resources, WORK / schedules));
    }

    for round in 0..settings.rounds {
        for (program, resources, changes) in &sizes {
            let before = machine::cpu()?;
            for change in 0..*changes {
                let annotations = json!({"bench/change": format!("{round}-{change}")});
                let patch = Patch::Merge(json!({"metadata": {"annotations": annotations}}));
                resources
                    .patch_metadata("shop-0", &PatchParams::default(), &patch)
                    .await?;
            }
            let each = (machine::cpu()? - before) / f64::from(*changes);
            section.record(CPU, program, each * 1e3);
        }
    }
    let ratio = section.ratio(CPU, TENTH);
    let goal = "ten times the schedules cost at most ten times as much";
    section.below(goal, ratio, 10_f64.next_up(), String::new());
    Ok(section)
}

async fn create(
    client: &Client,
    namespace: &str,
    schedules: u32,
) -> anyhow::Result<Api<CabloyCluster>> {
    let schedules = (0..schedules).map(|index| {
        json!({"name": format!("job-{index}"), "every": "1h", "target": {"http": {"path": "/job"}}})
    });
    let resource = json!({"metadata": {"name": "shop-0"}, "spec": {
        "app": {"framework": "generic", "port": 3000},
        "workloads": [{"name": "shop-0"}],
        "redis": {"host": "redis"},
        "schedules": schedules.collect::<Vec<_>>(),
    }});
    create_workloads(client, namespace, 1).await?;
    let resources = Api::namespaced(client.clone(), namespace);
    resources
        .create(&PostParams::default(), &serde_json::from_value(resource)?)
        .await?;
    Ok(resources)
}
