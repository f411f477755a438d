//! Finds terminated pods whose attempts a leader still waits for.
//!
//! If the app in the pod has stopped, there will be no result. With this information, the leader starts the next
//! attempt without waiting for the deadline.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::reports::agent_status::AwaitedPod;
use cabloy_plan::app_container;
use cabloy_plan::pod_fault::has_ended;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{ContainerState, Pod};
use kube::{Api, Client, ResourceExt as _};

/// Minimum time between a claim and the end of the container.
///
/// The masters' clocks measure the claim. Kubelet's clock measures the end, in whole seconds.
const CLOCK_TOLERANCE: SignedDuration = SignedDuration::from_secs(5);

/// Maximum number of pods that one reconciliation checks.
const MAX_PODS: usize = 50;

/// Returns the `awaited` pods that have terminated, by UID.
///
/// Attempts that were claimed up to the returned time have ended. The result omits pods whose state cannot be read.
pub async fn terminated_pods(
    client: &Client,
    namespace: &str,
    awaited: BTreeSet<AwaitedPod>,
) -> BTreeMap<String, Timestamp> {
    let pods = Api::<Pod>::namespaced(client.clone(), namespace);
    let mut ended = BTreeMap::new();
    for AwaitedPod {
        pod, uid, since, ..
    } in awaited.into_iter().take(MAX_PODS)
    {
        // Reads from the API server, because the store may not contain a new pod yet. Otherwise a running pod could
        // count as terminated.
        match pods.get_opt(&pod).await {
            Ok(current) if has_terminated(current.as_ref(), &uid, since) => {
                let until = ended.entry(uid).or_insert(since);
                *until = since.max(*until);
            }
            Ok(_) => {}
            Err(error) => tracing::warn!(pod, %error, "whether it has ended cannot be read"),
        }
    }
    ended
}

/// Returns whether the app that started an attempt at `since` in the pod `uid` has stopped.
///
/// `pod` is the current pod with the same name, if there is one.
fn has_terminated(pod: Option<&Pod>, uid: &str, since: Timestamp) -> bool {
    let Some(pod) = pod.filter(|pod| pod.uid().as_deref() == Some(uid)) else {
        return true;
    };
    if has_ended(pod) {
        return true;
    }
    let status = pod.status.as_ref();
    let app = app_container(pod).map(|container| container.name.as_str());
    let container_states = status
        .and_then(|status| status.container_statuses.as_ref())
        .into_iter()
        .flatten()
        .filter(|container| Some(&*container.name) == app)
        .flat_map(|container| [&container.state, &container.last_state]);
    container_states
        .flatten()
        .filter_map(finished)
        .any(|finished| finished >= since + CLOCK_TOLERANCE)
}

fn finished(state: &ContainerState) -> Option<Timestamp> {
    Some(state.terminated.as_ref()?.finished_at.as_ref()?.0)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn pod(phase: &str, app: &serde_json::Value) -> Pod {
        serde_json::from_value(json!({
            "metadata": {"name": "web-0", "uid": "u"},
            "spec": {"containers": [
                {"name": "log", "volumeMounts": [{"name": "cabloy-logs", "mountPath": "/logs"}]},
                {"name": "app", "volumeMounts": [{"name": "cabloy-boot", "mountPath": "/etc/cabloy/boot"}]},
            ]},
            "status": {"phase": phase, "containerStatuses": [
                {"name": "log", "image": "", "imageID": "", "ready": true, "restartCount": 1,
                    "lastState": {"terminated": {"exitCode": 1, "finishedAt": "2026-11-23T10:09:00Z"}}},
                app,
            ]},
        }))
        .unwrap()
    }

    fn app(state: &str, finished: &str) -> serde_json::Value {
        let terminated = json!({"terminated": {"exitCode": 137, "finishedAt": finished}});
        json!({"name": "app", "image": "", "imageID": "", "ready": true, "restartCount": 1, state: terminated})
    }

    #[test]
    fn an_app_has_ended_with_its_pod_or_its_container() {
        let since: Timestamp = "2026-11-23T10:00:00.5Z".parse().unwrap();
        let late = "2026-11-23T10:00:30Z";
        let fresh =
            json!({"name": "app", "image": "", "imageID": "", "ready": true, "restartCount": 0});
        for (what, ended, phase, app) in [
            (
                "it runs, though another container has ended",
                false,
                "Running",
                fresh,
            ),
            (
                "a Job's, which is done",
                true,
                "Succeeded",
                app("state", "2026-11-23T09:00:00Z"),
            ),
            (
                "evicted",
                true,
                "Failed",
                app("state", "2026-11-23T09:00:00Z"),
            ),
            (
                "its container has ended",
                true,
                "Running",
                app("state", late),
            ),
            (
                "its container was started again",
                true,
                "Running",
                app("lastState", late),
            ),
            (
                "it had been before",
                false,
                "Running",
                app("lastState", "2026-11-23T09:59:00Z"),
            ),
            (
                "who knows by these clocks",
                false,
                "Running",
                app("lastState", "2026-11-23T10:00:05Z"),
            ),
        ] {
            assert_eq!(
                has_terminated(Some(&pod(phase, &app)), "u", since),
                ended,
                "{what}"
            );
        }
        assert!(has_terminated(None, "u", since), "no pod of that name");
        let namesake = pod("Running", &app("lastState", "2026-11-23T09:59:00Z"));
        assert!(
            has_terminated(Some(&namesake), "v", since),
            "another pod of the same name"
        );
    }
}
