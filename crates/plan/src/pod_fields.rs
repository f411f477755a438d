//! Reads the fields of a pod that need a search.

use cabloy_model::object_names::{BOOT_VOLUME, ROLLOUT_HASH};
use jiff::SignedDuration;
use k8s_openapi::api::core::v1::{Container, Pod, PodStatus};
use kube_core::ResourceExt as _;

/// Labels in which controllers name the revision of a pod.
const REVISION_LABELS: [&str; 3] = [
    ROLLOUT_HASH,
    "pod-template-hash",
    "controller-revision-hash",
];

/// Returns the hash of the pod's revision. It is empty for the pod of a Job.
#[must_use]
pub fn revision(pod: &Pod) -> &str {
    let hash = REVISION_LABELS
        .iter()
        .find_map(|label| pod.labels().get(*label));
    hash.map_or_default(String::as_str)
}

/// Returns the container of the app: the first one that has the boot files.
#[must_use]
pub fn app_container(pod: &Pod) -> Option<&Container> {
    pod.spec.as_ref()?.containers.iter().find(|container| {
        container
            .volume_mounts
            .iter()
            .flatten()
            .any(|mount| mount.name == BOOT_VOLUME)
    })
}

/// Maximum time in which kubelet writes the first status of a pod. No container becomes ready so soon.
const FIRST_STATUS_DELAY: SignedDuration = SignedDuration::from_secs(1);

/// Returns whether a pod is or was ready.
///
/// Kubelet sets the condition to False when the pod starts. Any later change means that it was True.
pub(crate) fn was_ready(status: &PodStatus) -> bool {
    let mut conditions = status.conditions.iter().flatten();
    let started = status.start_time.as_ref();
    conditions.any(|condition| {
        let changed = condition.last_transition_time.as_ref();
        let has_changed_since_start = started.zip(changed).is_some_and(|(started, changed)| {
            changed.0.duration_since(started.0) > FIRST_STATUS_DELAY
        });
        condition.type_ == "Ready" && (condition.status == "True" || has_changed_since_start)
    })
}
