//! Finds the operator's Deployments, and notices when none of them has an available pod.

use std::time::Duration;

use k8s_openapi::api::apps::v1::Deployment;
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};

use super::{Cluster, failure};
use crate::exit_code::Failure;
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::remedy::Remedy;

/// Timeout of the check. A command works without its result.
const CHECK_TIMEOUT: Duration = Duration::from_secs(3);

/// An operator without an available pod.
#[derive(Debug, PartialEq, Eq)]
pub struct Outage {
    pub message: Message,
}

impl Cluster {
    /// Lists the Deployments of the operator in all namespaces.
    pub async fn operators(&self) -> Result<Vec<Deployment>, Failure> {
        let parameters = ListParams::default().labels("app.kubernetes.io/name=cabloy-operator");
        let deployments = Api::<Deployment>::all(self.client.clone());
        Ok(deployments.list(&parameters).await.map_err(failure)?.items)
    }

    /// Returns the outage of the operator. Without the right to see the operator, a user learns of none.
    pub async fn operator_outage(&self) -> Option<Outage> {
        // The account of a team's dashboard may not list Deployments.
        if self.direct.is_some() {
            return None;
        }
        match tokio::time::timeout(CHECK_TIMEOUT, self.operators()).await {
            Ok(Ok(operators)) => outage(&operators),
            // `cabloy doctor` shows this error.
            Ok(Err(_)) | Err(_) => None,
        }
    }
}

/// Returns the number of available pods.
pub fn available(operator: &Deployment) -> i32 {
    let status = operator.status.as_ref();
    status
        .and_then(|status| status.available_replicas)
        .unwrap_or_default()
}

/// An operator without a Deployment may run elsewhere, and one of several may serve other namespaces. So only
/// Deployments that all lack a pod are evidence of an outage.
fn outage(operators: &[Deployment]) -> Option<Outage> {
    if operators.iter().any(|operator| available(operator) > 0) {
        return None;
    }
    let operator = operators.first()?;
    let namespace = operator.namespace().unwrap_or_default();
    let name = operator.name_any();
    let wants_pods = operator.spec.as_ref().and_then(|spec| spec.replicas) != Some(0);
    let effect = "Schedules do not need it, but edits, requests and new Deployments wait for it";
    let subject = format!("the operator is down: Deployment {namespace}/{name}");
    let message = if wants_pods {
        message!["{subject} has no available pod. {effect}"]
            .suggesting("its pods", Remedy::OperatorPods { namespace })
    } else {
        message!["{subject} is scaled to 0. {effect}"]
            .suggesting("start it", Remedy::StartOperator { namespace, name })
    };
    Some(Outage { message })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn operator(replicas: i32, available: i32) -> Deployment {
        serde_json::from_value(json!({
            "metadata": { "name": "op", "namespace": "system" },
            "spec": { "replicas": replicas, "selector": {}, "template": {} },
            "status": { "availableReplicas": available },
        }))
        .unwrap()
    }

    #[test]
    fn the_operator_is_down_only_if_all_its_deployments_lack_a_pod() {
        assert_eq!(outage(&[]), None);
        assert_eq!(outage(&[operator(1, 0), operator(1, 1)]), None);
        for (replicas, state) in [(1, "has no available pod"), (0, "is scaled to 0")] {
            let message = outage(&[operator(replicas, 0)]).unwrap().message;
            assert!(message.contains(state), "{message:?}");
        }
    }
}
