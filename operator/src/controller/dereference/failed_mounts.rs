//! Names the missing Secret or ConfigMap of a volume.
//!
//! The status of a pod does not have it, and the operator may not read Secrets. But kubelet names
//! it in an Event. Without the right to list Events, the fault keeps its list of candidates.

use std::sync::Arc;

use cabloy_plan::AgentPod;
use cabloy_plan::pod_fault::{describe_failed_mount, may_lack_volume};
use jiff::Timestamp;
use k8s_openapi::api::{core::v1::Pod, events::v1::Event};
use kube::{Api, Client, ResourceExt as _, api::ListParams};

const MAX_EVENTS: u32 = 500;

/// Replaces the faults of the `pods` that lack a volume. Makes a request only if one of them may.
pub(super) async fn explain(
    client: &Client,
    namespace: &str,
    stored: &[Arc<Pod>],
    pods: &mut [AgentPod],
) {
    let now = Timestamp::now();
    let mut waiting = stored.to_vec();
    waiting.retain(|pod| may_lack_volume(pod, now));
    if waiting.is_empty() {
        return;
    }
    let api = Api::<Event>::namespaced(client.clone(), namespace);
    let selector = ListParams::default()
        .fields("reason=FailedMount")
        .limit(MAX_EVENTS);
    let events = match api.list(&selector).await {
        Ok(events) => events.items,
        Err(error) => {
            tracing::debug!(%error, "the Events about volumes cannot be listed");
            return;
        }
    };
    for resource in &waiting {
        let uid = resource.uid().unwrap_or_default();
        if let Some(message) = missing_source(&events, &uid)
            && let Some(pod) = pods.iter_mut().find(|pod| pod.uid == uid)
        {
            pod.fault = Some(describe_failed_mount(resource, message));
        }
    }
}

/// Returns the newest message about a missing object or key. Other failures often pass at once.
fn missing_source<'a>(events: &'a [Event], uid: &str) -> Option<&'a str> {
    let dated = events.iter().filter_map(|event| {
        let is_of_pod = event.regarding.as_ref()?.uid.as_deref() == Some(uid);
        let note = event.note.as_deref()?;
        let is_missing = note.contains("not found") || note.contains("non-existent");
        let time = event.deprecated_last_timestamp.as_ref().map(|time| time.0);
        (is_of_pod && is_missing).then_some((time, note))
    });
    dated.max().map(|(_, note)| note)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fake_api;

    async fn fault(answer: (u16, Value)) -> String {
        let sandbox = json!({"type": "PodReadyToStartContainers", "status": "False",
            "lastTransitionTime": "2020-01-01T00:00:00Z"});
        let pod = json!({
            "metadata": {"name": "web-0", "uid": "u"},
            "spec": {"containers": [], "volumes": [{"name": "v", "secret": {"secretName": "tls"}}]},
            "status": {"phase": "Pending", "conditions": [sandbox]},
        });
        let pod: Pod = serde_json::from_value(pod).unwrap();
        let mut pods = [AgentPod::of(&pod, Timestamp::now()).unwrap()];
        let client = fake_api::client(move |_, _, _| answer.clone());
        explain(&client, "prod", &[Arc::new(pod)], &mut pods).await;
        pods[0].fault.take().unwrap()
    }

    #[tokio::test]
    async fn the_event_of_a_pod_names_its_missing_secret() {
        let events = [
            ("u", "secret tls not found"),
            ("u", "timed out"),
            ("other", "secret web not found"),
        ];
        let items = events.map(|(uid, note)| json!({"regarding": {"uid": uid}, "note": note}));
        let text = fault((200, json!({"metadata": {}, "items": items}))).await;
        let expected = "pod web-0: FailedMount: secret tls not found; more: kubectl describe";
        assert!(text.starts_with(expected), "{text}");
    }

    #[tokio::test]
    async fn without_the_right_to_list_events_the_candidates_stay() {
        let text = fault(fake_api::failure(403, "forbidden")).await;
        assert!(text.contains("waits for a volume (Secret tls)"), "{text}");
    }
}
