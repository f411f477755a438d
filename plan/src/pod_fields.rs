//! Reads the fields of a pod that need a search.

use cabloy_crds::object_names::{BOOT_VOLUME, ROLLOUT_HASH};
use k8s_openapi::api::core::v1::{Container, Pod};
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
    hash.map(String::as_str).unwrap_or_default()
}

/// Returns the container of the app: the first one that has the boot files.
#[must_use]
pub fn app_container(pod: &Pod) -> Option<&Container> {
    pod.spec.as_ref()?.containers.iter().find(|container| {
        let mut mounts = container.volume_mounts.iter().flatten();
        mounts.any(|mount| mount.name == BOOT_VOLUME)
    })
}
