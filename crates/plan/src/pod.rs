//! Reduces a pod with the injected fields to the facts that planning and the status need.

use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
};

use cabloy_model::{
    lost_pod::LostPod,
    message::Message,
    names::{AGENT_CONTAINER, AGENT_PORT},
    object_names::{
        BOOT_CONFIG_MAP, CLUSTER_LABEL, CONFIG_SYNCED, RESTARTED_AT, SECRETS_CHANGED_AT,
    },
};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{ContainerStatus, Pod};
use kube_core::ResourceExt as _;

use crate::pod_fault::{self, dated_eviction, has_ended, last_end};
use crate::pod_fields::{revision, was_ready};

/// Delay after which a pod that has not terminated in time counts as lost.
const LOST_AFTER: SignedDuration = SignedDuration::from_mins(5);

/// Maximum time in which kubelet removes a pod after its grace period.
const KILL_DELAY: SignedDuration = SignedDuration::from_secs(10);

/// Time in which a new pod normally takes the place of an evicted one.
pub const REPLACEMENT_TIME: SignedDuration = SignedDuration::from_mins(2);

/// Pod with the injected fields.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub struct AgentPod {
    /// Name of the pod.
    pub name: String,
    /// UID of the pod.
    pub uid: String,
    /// Name of its resource.
    pub cluster: String,
    /// Namespace of the pod.
    pub namespace: String,
    /// IP address, if the pod already has one.
    pub ip: Option<IpAddr>,
    /// Whether the pod is assigned to a Kubernetes node.
    pub scheduled: bool,
    /// Name of that Kubernetes node.
    pub node: String,
    /// Whether the termination grace period of the pod is over.
    pub is_overdue: bool,
    /// Whether the pod is terminating.
    pub terminating: bool,
    /// Whether the pod should have terminated long ago. Its Kubernetes node is probably lost.
    pub is_lost: bool,
    /// Whether the pod is or was ready.
    pub was_ready: bool,
    /// Image of the agent, if the pod has one.
    pub agent_image: Option<String>,
    /// Why the pod does not work, if Kubernetes knows that.
    pub fault: Option<Message>,
    /// Whether the agent's container runs.
    pub agent_runs: bool,
    /// Whether the agent's container has ended and restarts. It then uses the pod's files, which may be old.
    pub agent_restarts: bool,
    /// Hash of the files in the annotation that made kubelet update them.
    pub synced_config_hash: Option<String>,
    /// Time of the password change for which the pod template was last rolled out.
    pub secrets_changed_at: Option<String>,
    /// Time of the last `kubectl rollout restart` before the pod was created.
    pub restarted_at: Option<Timestamp>,
    /// Start times of the running containers, in whole seconds, without init containers.
    pub container_starts: BTreeMap<String, Timestamp>,
    /// Time of the pod's creation.
    pub created: Timestamp,
    /// Hash of its revision. It is empty for the pod of a Job.
    pub revision: String,
    /// Digests of the images that kubelet has started, by the name of the container.
    pub image_digests: BTreeMap<String, String>,
    /// Boot `ConfigMap` of the app.
    pub boot_config_map: Option<String>,
}

impl AgentPod {
    /// Reads a pod. Returns `None` if it has terminated.
    #[must_use]
    pub fn of(pod: &Pod, now: Timestamp) -> Option<Self> {
        let spec = pod.spec.as_ref();
        let status = pod.status.as_ref();
        if has_ended(pod) {
            return None;
        }
        let agent = spec
            .and_then(|spec| spec.init_containers.as_ref())
            .and_then(|containers| {
                containers
                    .iter()
                    .find(|container| container.name == AGENT_CONTAINER)
            });
        let agent_state = status
            .and_then(|status| status.init_container_statuses.as_ref())
            .and_then(|statuses| {
                statuses
                    .iter()
                    .find(|container| container.name == AGENT_CONTAINER)
            });
        let agent_runs = agent_state
            .and_then(|agent| agent.state.as_ref())
            .is_some_and(|state| state.running.is_some());
        let containers = status
            .and_then(|status| status.container_statuses.as_ref())
            .into_iter()
            .flatten();
        let fault = pod_fault::find(pod, &[], None, now);
        Some(Self {
            name: pod.name_any(),
            uid: pod.uid().unwrap_or_default(),
            cluster: pod.labels().get(CLUSTER_LABEL).cloned().unwrap_or_default(),
            namespace: pod.namespace().unwrap_or_default(),
            ip: status
                .and_then(|status| status.pod_ip.as_ref())
                .and_then(|ip| ip.parse().ok()),
            scheduled: spec.is_some_and(|spec| spec.node_name.is_some()),
            node: spec
                .and_then(|spec| spec.node_name.clone())
                .unwrap_or_default(),
            is_overdue: is_overdue(pod, now),
            terminating: pod.metadata.deletion_timestamp.is_some(),
            is_lost: pod.metadata.deletion_timestamp.as_ref().is_some_and(|at| {
                // The time includes the termination grace period.
                now.duration_since(at.0) > LOST_AFTER
            }),
            was_ready: status.is_some_and(was_ready),
            agent_image: agent.and_then(|agent| agent.image.clone()),
            fault: fault.as_ref().map(pod_fault::PodFault::message),
            agent_runs,
            agent_restarts: !agent_runs && agent_state.and_then(last_end).is_some(),
            synced_config_hash: pod.annotations().get(CONFIG_SYNCED).cloned(),
            secrets_changed_at: pod.annotations().get(SECRETS_CHANGED_AT).cloned(),
            restarted_at: pod
                .annotations()
                .get(RESTARTED_AT)
                .and_then(|time| time.parse().ok()),
            created: pod.creation_timestamp().map_or_default(|at| at.0),
            revision: revision(pod).to_owned(),
            image_digests: containers
                .clone()
                .filter_map(|container| Some((container.name.clone(), image_digest(container)?)))
                .collect(),
            container_starts: containers
                .filter_map(|container| Some((container.name.clone(), started_at(container)?)))
                .collect(),
            boot_config_map: pod.annotations().get(BOOT_CONFIG_MAP).cloned(),
        })
    }

    /// Reads name, revision and fault of a pod whose eviction explains why its workload lacks one.
    #[must_use]
    pub fn recently_evicted(pod: &Pod, now: Timestamp) -> Option<Self> {
        let (at, _) = dated_eviction(pod)?;
        let fault = pod_fault::find(pod, &[], None, now);
        (now.duration_since(at) < REPLACEMENT_TIME).then(|| Self {
            name: pod.name_any(),
            revision: revision(pod).to_owned(),
            fault: fault.as_ref().map(pod_fault::PodFault::message),
            ..Self::default()
        })
    }

    /// Returns whether the agent may still use former masters. A terminating pod may never answer again, for example if
    /// its Kubernetes node is gone.
    #[must_use]
    pub fn may_use_former_masters(&self) -> bool {
        (self.agent_runs || self.agent_restarts) && !self.terminating
    }

    /// Returns the names for a message about a pod that neither answers nor ends.
    #[must_use]
    pub fn as_lost(&self) -> LostPod {
        LostPod {
            pod: self.name.clone(),
            node: self.node.clone(),
        }
    }

    /// Returns the address of the agent, if it runs.
    #[must_use]
    pub fn address(&self) -> Option<SocketAddr> {
        if !self.agent_runs {
            return None;
        }
        Some(SocketAddr::new(self.ip?, AGENT_PORT))
    }
}

/// Returns whether kubelet should have removed the pod by now.
pub(crate) fn is_overdue(pod: &Pod, now: Timestamp) -> bool {
    let end = pod.metadata.deletion_timestamp.as_ref();
    end.is_some_and(|end| now.duration_since(end.0) > KILL_DELAY)
}

/// Returns the digest in the `imageID` of a container. What precedes it depends on runtime and mirror of the node.
fn image_digest(container: &ContainerStatus) -> Option<String> {
    let digest = container.image_id.rsplit(['@', '/']).next()?;
    (!digest.is_empty()).then(|| digest.to_owned())
}

fn started_at(container: &ContainerStatus) -> Option<Timestamp> {
    let running = container.state.as_ref()?.running.as_ref()?;
    Some(running.started_at.as_ref()?.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pod_was_ready_if_its_condition_has_changed_since_its_start() {
        let pod = |status: &str, changed: &str| {
            let ready = serde_json::json!({ "type": "Ready", "status": status, "lastTransitionTime": changed });
            let pod = serde_json::json!({
                "metadata": { "name": "web-0" },
                "status": { "startTime": "2026-01-01T00:00:00Z", "conditions": [ready] },
            });
            AgentPod::of(&serde_json::from_value(pod).unwrap(), Timestamp::UNIX_EPOCH).unwrap()
        };
        assert!(!pod("False", "2026-01-01T00:00:01Z").was_ready);
        assert!(pod("True", "2026-01-01T00:00:09Z").was_ready);
        assert!(pod("False", "2026-01-01T00:01:00Z").was_ready);
    }

    #[test]
    fn an_agent_restarts_only_between_an_end_and_its_next_start() {
        for (state, last_state, expected) in [
            ("waiting", "terminated", true),
            ("running", "terminated", false),
            ("waiting", "waiting", false),
        ] {
            let agent = serde_json::json!({ "name": AGENT_CONTAINER, "state": { state: {} }, "lastState": { last_state: {} } });
            let pod = serde_json::json!({ "status": { "initContainerStatuses": [agent] } });
            let pod = AgentPod::of(&serde_json::from_value(pod).unwrap(), Timestamp::UNIX_EPOCH);
            assert_eq!(pod.unwrap().agent_restarts, expected, "{agent}");
        }
    }

    #[test]
    fn a_deleted_pod_is_overdue_soon_after_its_grace_period_and_lost_minutes_later() {
        let pod = serde_json::json!({ "metadata": { "name": "web-0", "deletionTimestamp": "1970-01-01T00:00:00Z" } });
        let pod = serde_json::from_value(pod).unwrap();
        for (second, expected) in [
            (5, (false, false)),
            (11, (true, false)),
            (301, (true, true)),
        ] {
            let pod = AgentPod::of(&pod, Timestamp::from_second(second).unwrap()).unwrap();
            assert_eq!((pod.is_overdue, pod.is_lost), expected, "after {second} s");
        }
    }

    fn read(pod: serde_json::Value) -> Option<AgentPod> {
        AgentPod::of(&serde_json::from_value(pod).unwrap(), Timestamp::UNIX_EPOCH)
    }

    #[test]
    fn a_pod_that_has_ended_does_not_count() {
        for (phase, counts) in [("Running", true), ("Succeeded", false), ("Failed", false)] {
            let pod = read(serde_json::json!({ "status": { "phase": phase } }));
            assert_eq!(pod.is_some(), counts, "{phase}");
        }
    }

    #[test]
    fn no_other_condition_shows_that_a_pod_was_ready() {
        let scheduled = serde_json::json!({ "type": "PodScheduled", "status": "True" });
        let pod = read(serde_json::json!({ "status": { "conditions": [scheduled] } }));
        assert!(!pod.unwrap().was_ready);
    }

    #[test]
    fn an_agent_has_an_address_only_while_it_runs() {
        for (state, address) in [("running", Some("10.0.0.7:7070")), ("waiting", None)] {
            let agent = serde_json::json!({ "name": AGENT_CONTAINER, "state": { state: {} } });
            let containers = serde_json::json!([{ "name": "seed" }, agent]);
            let status =
                serde_json::json!({ "podIP": "10.0.0.7", "initContainerStatuses": containers });
            let pod = read(serde_json::json!({ "status": status })).unwrap();
            assert_eq!(pod.address(), address.map(|text| text.parse().unwrap()));
        }
    }

    #[test]
    fn the_spec_of_a_pod_names_its_node_and_the_image_of_its_agent() {
        let pod = read(serde_json::json!({
            "metadata": { "name": "web-0" },
            "spec": { "nodeName": "n2", "initContainers": [
                { "name": "seed", "image": "seed:1" }, { "name": AGENT_CONTAINER, "image": "agent:1" },
            ] },
        }))
        .unwrap();
        assert!(pod.scheduled);
        assert_eq!(pod.agent_image.as_deref(), Some("agent:1"));
        let lost = pod.as_lost();
        assert_eq!([lost.pod, lost.node], ["web-0", "n2"]);
    }

    #[test]
    fn only_a_started_container_has_a_start_and_a_digest_which_no_mirror_changes() {
        let start: Timestamp = "2026-01-01T00:00:00Z".parse().unwrap();
        for image_id in [
            "mirror.example/shop@sha256:1a",
            "docker://sha256:1a",
            "sha256:1a",
        ] {
            let pod = read(serde_json::json!({ "status": { "containerStatuses": [
                { "name": "app", "imageID": image_id, "state": { "running": { "startedAt": start } } },
                { "name": "proxy", "imageID": "", "state": { "waiting": {} } },
            ] } }))
            .unwrap();
            assert_eq!(
                pod.image_digests,
                [("app".into(), "sha256:1a".into())].into()
            );
            assert_eq!(pod.container_starts, [("app".into(), start)].into());
        }
    }

    #[test]
    fn a_pod_has_10_seconds_to_end_and_5_minutes_until_it_is_lost() {
        for (deleted, expected) in [(-10, (false, false)), (-300, (true, false))] {
            let deleted = Timestamp::from_second(deleted).unwrap();
            let pod =
                read(serde_json::json!({ "metadata": { "deletionTimestamp": deleted } })).unwrap();
            assert_eq!((pod.is_overdue, pod.is_lost), expected, "{deleted}");
        }
    }
}
