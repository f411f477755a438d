//! Makes a changed configuration reach running agents at once.
//!
//! Kubelet updates the files of a mounted `ConfigMap` only after about a minute, unless the pod itself changes. So the
//! operator writes the hash of the agents' files into an annotation of each pod that has an older one.

use cabloy_model::{
    object_names::CONFIG_SYNCED, role_move::RoleMove, switchover::SwitchoverState,
    syntax::digest::hex,
};
use cabloy_plan::AgentPod;
use futures::StreamExt as _;
use k8s_openapi::api::core::v1::Pod;
use kube::{
    Api, Client,
    api::{Patch, PatchParams},
};
use serde_json::json;

/// Maximum number of concurrent writes to the pods of one resource.
const WRITE_CONCURRENCY: usize = 8;

/// Maximum number of pods that one reconciliation annotates. With thousands of pods, all other changes would wait.
const MAX_SYNCED_PODS: usize = 500;

/// Adds the moves to the hash of the agents' files. They are in the leader's file, but any pod may carry them out.
pub(super) fn hash_with_moves(hash: &str, moves: &[RoleMove]) -> String {
    if moves.is_empty() {
        return hash.to_owned();
    }
    let moves = json!(moves).to_string();
    format!("{hash}.{}", hex(&[moves.as_bytes()], 16))
}

/// Adds the switchovers to the hash of the agents' files.
///
/// The hash covers the whole state, because processes that borrow a server may be waiting to read that a switchover has
/// ended. Before the first switchover the hash is unchanged, because no pod needs the list of active servers yet.
pub(super) fn hash_with_switchovers(hash: &str, state: &SwitchoverState) -> String {
    if state.last_id == 0 {
        return hash.to_owned();
    }
    let state = json!(state).to_string();
    format!("{hash}.{}", hex(&[state.as_bytes()], 8))
}

/// Returns the hash for the pod's annotation if the pod has an older one.
///
/// The leader's file changes often, so its hash is part of the leader's annotation only.
pub(super) fn hash_to_sync(
    pod: &AgentPod,
    leader: Option<&str>,
    hash: &str,
    leader_hash: &str,
) -> Option<String> {
    let synced = pod.synced_config_hash.as_deref().unwrap_or_default();
    if Some(&*pod.name) == leader {
        (synced != leader_hash).then(|| leader_hash.to_owned())
    } else {
        (!synced.starts_with(hash)).then(|| hash.to_owned())
    }
}

/// Annotates the pods for which `wanted` returns a value.
///
/// The annotation makes kubelet update the mounted files at once instead of after a minute.
pub(super) async fn sync_pods(
    client: &Client,
    pods: &[&AgentPod],
    wanted: impl Fn(&AgentPod) -> Option<String>,
) -> usize {
    let mut due = Vec::new();
    for pod in pods {
        // Apply the limit before creating the futures, because each one takes kilobytes even if its request is never
        // sent.
        if due.len() < MAX_SYNCED_PODS
            && pod.agent_image.is_some()
            && !pod.terminating
            && let Some(hash) = wanted(pod)
        {
            due.push(sync_pod(
                Api::namespaced(client.clone(), &pod.namespace),
                pod.name.clone(),
                hash,
            ));
        }
    }
    if !due.is_empty() {
        tracing::debug!(pods = due.len(), "annotates pods: their files have changed");
    }
    futures::stream::iter(due)
        .buffer_unordered(WRITE_CONCURRENCY)
        .filter(|touched| std::future::ready(*touched))
        .count()
        .await
}

/// Annotates a pod, and returns whether that succeeded.
///
/// A failure is not critical: kubelet updates the files a minute later.
async fn sync_pod(api: Api<Pod>, name: String, hash: String) -> bool {
    let patch = Patch::Merge(json!({ "metadata": { "annotations": { CONFIG_SYNCED: hash } } }));
    // Requests only the metadata in the response, because the rest of the pod is not needed.
    match api
        .patch_metadata(&name, &PatchParams::default(), &patch)
        .await
    {
        Ok(_) => true,
        Err(kube::Error::Api(status)) if status.is_not_found() => {
            tracing::debug!(pod = name, "the pod is already deleted");
            false
        }
        Err(error) => {
            tracing::warn!(pod = name, %error, "the pod cannot be annotated");
            false
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake_api;

    #[test]
    fn a_change_for_the_leader_touches_no_other_pod() {
        let pod = |name: &str, synced: &str| AgentPod {
            name: name.into(),
            synced_config_hash: Some(synced.into()),
            ..AgentPod::default()
        };
        let hash = |pod: &AgentPod| hash_to_sync(pod, Some("web-0"), "files", "files-2");
        assert_eq!(hash(&pod("web-0", "files-1")).as_deref(), Some("files-2"));
        assert_eq!(hash(&pod("web-0", "files-2")), None);
        assert_eq!(hash(&pod("web-1", "files")), None);
        assert_eq!(hash(&pod("web-2", "files-1")), None, "it has led before");
        assert_eq!(hash(&pod("web-1", "older")).as_deref(), Some("files"));
    }

    #[test]
    fn a_change_of_a_move_reaches_all_pods_at_once() {
        let role_move = |rolling: bool| -> RoleMove {
            let client = json!({ "host": "redis", "port": 6379, "db": 0 });
            serde_json::from_value(json!({
                "id": 1, "role": "queue", "data": { "jobs": { "prefix": "bull" } },
                "from": client, "to": client, "rolling": rolling,
            }))
            .unwrap()
        };
        let before = hash_with_moves("files", &[role_move(true)]);
        let pod = AgentPod {
            name: "web-1".into(),
            synced_config_hash: Some(before.clone()),
            ..AgentPod::default()
        };
        let sync = |hash: &str| hash_to_sync(&pod, Some("web-0"), hash, "");
        assert_eq!(sync(&before), None);
        let after = hash_with_moves("files", &[role_move(false)]);
        assert_eq!(sync(&after), Some(after.clone()));
        assert_eq!(sync("files"), None, "the end of a move needs no sync");
    }

    /// Returns how many of these pods are annotated. A policy denies the change of `web-0`.
    async fn synced(names: impl Iterator<Item = String>) -> usize {
        let client = fake_api::client(|_, path, _| match path {
            "/api/v1/namespaces/prod/pods/web-0" => fake_api::failure(403, "denied by policy"),
            _ => (200, json!({ "metadata": { "name": "web-1" } })),
        });
        let pods: Vec<_> = names
            .map(|name| AgentPod {
                name,
                namespace: "prod".into(),
                agent_image: Some("agent:1".into()),
                ..AgentPod::default()
            })
            .collect();
        let pods: Vec<_> = pods.iter().collect();
        sync_pods(&client, &pods, |_| Some("new".into())).await
    }

    #[tokio::test]
    async fn a_pod_that_cannot_be_annotated_stops_nothing() {
        assert_eq!(
            synced(["web-0".into(), "web-1".into()].into_iter()).await,
            1
        );
    }

    #[tokio::test]
    async fn thousands_of_pods_are_annotated_in_parts() {
        let names = (1..2_000).map(|number| format!("web-{number}"));
        assert_eq!(synced(names).await, MAX_SYNCED_PODS);
    }
}
