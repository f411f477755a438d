//! Reads the Events that may explain the faults of pods, for the operator and for `cabloy`.
//!
//! Without the right to list Events, a fault has only what the status of its pod shows.

use cabloy_plan::revision;
use k8s_openapi::api::{core::v1::Pod, events::v1::Event};
use kube::{Api, Client, ResourceExt as _, api::ListParams};

/// Maximum number of pods whose Events are read. Views name only the first faults, and pods usually share theirs.
const MAX_PODS: usize = 5;

/// Returns the Events of the pods that the views would quote: those of the newest revision, in the order of their names.
pub async fn read_pod_events(client: &Client, mut pods: Vec<&Pod>) -> Vec<Event> {
    let newest = pods
        .iter()
        .copied()
        .max_by_key(|pod| pod.creation_timestamp())
        .map(revision);
    pods.sort_by_key(|pod| (Some(revision(pod)) != newest, pod.name_any()));
    let mut events = Vec::new();
    for pod in pods.into_iter().take(MAX_PODS) {
        let api = Api::<Event>::namespaced(client.clone(), &pod.namespace().unwrap_or_default());
        let selector = format!("regarding.uid={}", pod.uid().unwrap_or_default());
        match api.list(&ListParams::default().fields(&selector)).await {
            Ok(list) => events.extend(list.items),
            Err(error) => {
                tracing::debug!(%error, "the Events of pods cannot be listed");
                break;
            }
        }
    }
    events
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fake_api;

    #[tokio::test]
    async fn only_some_pods_cost_a_request_and_a_missing_right_is_no_error() {
        let pod: Pod =
            serde_json::from_value(json!({"metadata": {"namespace": "prod", "uid": "u"}})).unwrap();
        let one_event = (200, json!({"metadata": {}, "items": [{"note": "failed"}]}));
        for (answer, expected) in [
            (one_event, MAX_PODS),
            (fake_api::failure(403, "forbidden"), 0),
        ] {
            let client = fake_api::client(move |_, _, _| answer.clone());
            assert_eq!(
                read_pod_events(&client, vec![&pod; 9]).await.len(),
                expected
            );
        }
    }
}
