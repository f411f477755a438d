//! Finds the address at which the agent of a pod is polled.

use std::net::SocketAddr;

use cabloy_model::{
    names::{AGENT_CONTAINER, AGENT_PORT},
    object_names::CLUSTER_LABEL,
};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;

/// Namespace and name of a resource.
pub type ClusterKey = (String, String);

/// Pod whose agent can be polled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    pub uid: String,
    pub name: String,
    pub cluster: ClusterKey,
    /// Revision and readiness of the pod. The sample contains pods of each group.
    pub group: (String, bool),
    pub address: SocketAddr,
}

/// Returns the target for a pod, if its agent can be polled.
pub fn target(pod: &Pod) -> Option<Target> {
    let status = pod.status.as_ref()?;
    let agent = status
        .init_container_statuses
        .iter()
        .flatten()
        .find(|container| container.name == AGENT_CONTAINER)?;
    agent.state.as_ref()?.running.as_ref()?;
    let labels = pod.labels();
    let revision = labels
        .get("pod-template-hash")
        .or_else(|| labels.get("controller-revision-hash"));
    let is_ready = agent.ready
        && status
            .container_statuses
            .iter()
            .flatten()
            .all(|container| container.ready);
    Some(Target {
        uid: pod.metadata.uid.clone()?,
        name: pod.metadata.name.clone()?,
        cluster: (
            pod.metadata.namespace.clone()?,
            labels.get(CLUSTER_LABEL)?.clone(),
        ),
        group: (revision.cloned().unwrap_or_default(), is_ready),
        // The API server accepts only valid IP addresses.
        address: SocketAddr::new(status.pod_ip.as_ref()?.parse().ok()?, AGENT_PORT),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn agents_that_run_and_have_an_address_are_polled() {
        let pod = |state: &str| -> Pod {
            serde_json::from_value(json!({
                "metadata": {
                    "name": "web-0", "uid": "u", "namespace": "prod",
                    "labels": { "cabloy.io/cluster": "shop", "pod-template-hash": "a" },
                },
                "status": { "podIP": "10.0.0.1", "initContainerStatuses": [{
                    "name": "cabloy-agent", "image": "", "imageID": "", "ready": true, "restartCount": 0,
                    "state": { state: {} },
                }] },
            }))
            .unwrap()
        };
        let target = target(&pod("running")).unwrap();
        assert_eq!(
            target.address,
            SocketAddr::from(([10, 0, 0, 1], AGENT_PORT))
        );
        assert_eq!(target.group, ("a".to_owned(), true));
        assert_eq!(super::target(&pod("waiting")), None);
    }
}
