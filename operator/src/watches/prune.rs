//! Removes the fields of watched objects that reconciliations do not need.

mod pod;

use super::parse::{Watched, or_empty};
use cabloy_model::object_names::{
    BOOT_CONFIG_MAP, CLAIMED_BY, CLUSTER_LABEL, CONTAINER_INPUTS, REDIS_INPUTS, RELOADER_IGNORE,
    WORKLOAD_INPUTS, boot_prefix, prefix,
};
use cabloy_plan::{StoredCluster, code_fields, emptied_list};
use k8s_openapi::{
    api::{
        apps::v1::{ControllerRevision, ReplicaSet},
        core::v1::ConfigMap,
    },
    apimachinery::pkg::runtime::RawExtension,
};
use kube::{Resource, ResourceExt as _, core::PartialObjectMeta};
use serde_json::json;

/// Annotation with the revision number that a Deployment gives its `ReplicaSets`.
pub const DEPLOYMENT_REVISION: &str = "deployment.kubernetes.io/revision";

/// The same annotation of Argo Rollouts.
pub const ROLLOUT_REVISION: &str = "rollout.argoproj.io/revision";

/// Annotation that exists only in the store. It names the list of a revision's template from which a deploy has removed
/// the injected items, because the pruned template no longer shows that.
pub const EMPTIED_LIST: &str = "emptied-list";

/// Annotation in which `kubectl apply` keeps a copy of the object.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

impl Watched for StoredCluster {
    /// A `StoredCluster` keeps its spec as text, and checks the limits itself.
    fn parse(json: &str) -> Self {
        or_empty(serde_json::from_str(json))
    }

    fn prune(&mut self) {
        self.annotations_mut().remove(LAST_APPLIED);
    }
}

impl<K: Resource + Default> Watched for PartialObjectMeta<K> {
    fn prune(&mut self) {
        let prefix = prefix();
        crate::former::label_claim(&mut self.metadata);
        if let Some(labels) = &mut self.metadata.labels {
            labels.retain(|name, _| name == CLAIMED_BY);
        }
        if let Some(annotations) = &mut self.metadata.annotations {
            annotations.retain(|name, _| name.starts_with(&prefix));
        }
    }
}

impl Watched for ReplicaSet {
    fn prune(&mut self) {
        self.status = None;
        self.annotations_mut()
            .retain(|name, _| name == DEPLOYMENT_REVISION || name == ROLLOUT_REVISION);
        let pod = self
            .spec
            .as_ref()
            .and_then(|spec| spec.template.as_ref()?.spec.as_ref());
        let pod = json!(pod);
        if let Some(list) = emptied_list(&pod) {
            self.annotations_mut()
                .insert(EMPTIED_LIST.into(), list.into());
        }
        if let Some(template) = self.spec.as_mut().and_then(|spec| spec.template.as_mut()) {
            if let Some(annotations) = template
                .metadata
                .as_mut()
                .and_then(|metadata| metadata.annotations.as_mut())
            {
                annotations.retain(|name, _| name == BOOT_CONFIG_MAP);
            }
            // The fields come from a `PodSpec`, so they fit one.
            if let Ok(spec) = serde_json::from_value(code_fields(&pod)) {
                template.spec = Some(spec);
            }
        }
    }
}

/// The data is a patch with the whole pod template.
impl Watched for ControllerRevision {
    fn prune(&mut self) {
        self.annotations_mut().clear();
        let Some(RawExtension(data)) = &self.data else {
            return;
        };
        let template = &data["spec"]["template"];
        if let Some(list) = emptied_list(&template["spec"]) {
            self.metadata.annotations = Some([(EMPTIED_LIST.into(), list.into())].into());
        }
        let boot = &template["metadata"]["annotations"][BOOT_CONFIG_MAP];
        let template = json!({
            "metadata": { "annotations": { BOOT_CONFIG_MAP: boot } },
            "spec": code_fields(&template["spec"]),
        });
        self.data = Some(RawExtension(json!({ "spec": { "template": template } })));
    }
}

impl Watched for ConfigMap {
    fn prune(&mut self) {
        let cluster = self
            .labels()
            .get(CLUSTER_LABEL)
            .cloned()
            .unwrap_or_default();
        if self.name_any().starts_with(&boot_prefix(&cluster))
            && let Some(data) = &mut self.data
        {
            for (script, _) in cabloy_plan::PRELOAD.into_iter().chain(cabloy_plan::RUNNER) {
                if script != cabloy_plan::SCRIPT_SINCE_0_5 {
                    data.remove(script);
                } else if let Some(text) = data.get_mut(script) {
                    // Keep this script's key without its text, because the key shows that release 0.5 or later has
                    // written the `ConfigMap`.
                    *text = String::new();
                }
            }
        }
        self.annotations_mut().retain(|name, _| {
            [
                CONTAINER_INPUTS,
                REDIS_INPUTS,
                RELOADER_IGNORE,
                WORKLOAD_INPUTS,
            ]
            .contains(&name.as_str())
        });
    }
}

#[cfg(test)]
mod tests {
    use cabloy_plan::ObservedRevision;

    use super::*;

    #[test]
    fn a_stored_revision_still_names_the_images_of_its_code() {
        let mount = |name: &str| json!({ "name": name, "mountPath": name });
        let pod = json!({
            "containers": [{
                "name": "app", "image": "node:26", "imagePullPolicy": "Always",
                "env": [{ "name": "TZ" }], "volumeMounts": [mount("work"), mount("bundle")],
            }],
            "initContainers": [
                { "name": "copy", "image": "code:1", "volumeMounts": [mount("work")] },
            ],
            "volumes": [
                { "name": "work", "emptyDir": {} },
                { "name": "bundle", "image": { "reference": "bundle:1" } },
            ],
        });
        let expected = ObservedRevision::of_pod(&pod);
        assert_eq!(expected.code_images["app"].len(), 2);

        let workload = json!({ "spec": { "selector": {}, "template": { "spec": pod } } });
        let mut set: ReplicaSet = serde_json::from_value(workload.clone()).unwrap();
        set.prune();
        let mut revision = ControllerRevision {
            data: Some(RawExtension(workload)),
            ..ControllerRevision::default()
        };
        revision.prune();
        for stored in [json!(set), json!(revision.data)] {
            let pod = &stored["spec"]["template"]["spec"];
            assert_eq!(ObservedRevision::of_pod(pod), expected);
            assert!(pod["containers"][0]["env"].is_null());
        }
    }
}
