//! Notices that an unreachable Redis host is a Service without a ready pod. An agent sees only a refused connection or
//! a timeout then.

use std::collections::BTreeSet;

use cabloy_model::message;
use cabloy_model::problem::{Advice, Layer};
use k8s_openapi::api::discovery::v1::{Endpoint, EndpointSlice};
use kube::Api;
use kube::api::ListParams;

use super::Cluster;
use crate::model::app::App;

impl Cluster {
    /// Puts that cause before the message of each problem about such a host.
    pub(super) async fn explain_redis_problems(&self, app: &mut App) {
        let hosts: BTreeSet<_> = app
            .roles
            .iter()
            .flat_map(|role| &role.endpoints)
            .filter_map(|endpoint| Some(endpoint.split_once(':')?.0))
            .collect();
        for finding in &mut app.diagnosis {
            let kind = finding.kind();
            if kind.layer() != Layer::Redis || kind.advice() == Advice::None {
                continue;
            }
            if let Some((name, namespace)) = finding
                .path
                .as_deref()
                .and_then(|address| hosts.get(address.split_once(':')?.0))
                .and_then(|host| service_of(host))
                && self.lacks_pods(name, namespace).await
            {
                finding.message = message!["Service {name} has no ready pod: ", &finding.message];
            }
        }
    }

    async fn lacks_pods(&self, name: &str, namespace: Option<&str>) -> bool {
        let slices = Api::<EndpointSlice>::namespaced(
            self.client.clone(),
            namespace.unwrap_or(&self.namespace),
        );
        let selector = ListParams::default().labels(&format!("kubernetes.io/service-name={name}"));
        // Without this right, the user still gets the agent's message.
        let Ok(slices) = slices.list(&selector).await else {
            return false;
        };
        let mut endpoints = slices.iter().flat_map(|slice| slice.endpoints.iter());
        // A host without slices is no Service with pods.
        !slices.items.is_empty() && endpoints.all(is_unready)
    }
}

fn is_unready(endpoint: &Endpoint) -> bool {
    let conditions = endpoint.conditions.as_ref();
    conditions.is_some_and(|conditions| conditions.ready == Some(false))
}

/// Returns the name of the Service that a host may name, and its namespace if that is another one.
fn service_of(host: &str) -> Option<(&str, Option<&str>)> {
    match host.split('.').collect::<Vec<_>>()[..] {
        [name] => Some((name, None)),
        [name, namespace] | [name, namespace, "svc", ..] => Some((name, Some(namespace))),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fixtures::{client, loaded};

    #[tokio::test]
    async fn only_a_service_whose_pods_are_all_unready_is_named() {
        let endpoint = |ready| json!({ "addresses": [], "conditions": { "ready": ready } });
        let slice = |endpoints| json!([{ "addressType": "IPv4", "endpoints": endpoints }]);
        for (slices, is_named) in [
            (json!([]), false),
            (slice(json!(null)), true),
            (slice(json!([endpoint(false)])), true),
            (slice(json!([endpoint(false), endpoint(true)])), false),
        ] {
            let cluster = Cluster {
                args: std::sync::Arc::default(),
                client: client(move |_| (200, json!({ "metadata": {}, "items": slices }))),
                context: None,
                namespace: "shop".into(),
                app: None,
                forwarding: None,
                direct: None,
            };
            let mut app = loaded();
            let role = json!([{ "name": "io", "configMap": "", "endpoints": ["redis-io:6379/0"] }]);
            app.roles = serde_json::from_value(role).unwrap();
            cluster.explain_redis_problems(&mut app).await;
            assert_eq!(
                app.diagnosis
                    .iter()
                    .map(|finding| &finding.message)
                    .any(|text| text.starts_with("Service redis-io has no")),
                is_named
            );
        }
    }
}
