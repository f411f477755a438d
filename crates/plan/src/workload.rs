//! Reads a user's workload as raw JSON, so that unknown fields are not lost.

use std::fmt;

use cabloy_crds::resource::workload::{Workload, WorkloadKind};
use cabloy_model::{
    names::AGENT_CONTAINER,
    object_names::{
        BOOT_CONFIG_MAP, BOOT_VOLUME, CLAIMED_BY, CONFIG_VOLUME, FIELD_MANAGER, INJECT,
        RESTARTED_AT, SECRETS_CHANGED_AT, boot_prefix,
    },
};
use jiff::Timestamp;
use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use kube_core::ApiResource;
use serde_json::{Value, json};

use crate::former;
use crate::json::items_of;

/// Default of `terminationGracePeriodSeconds` in Kubernetes.
pub const DEFAULT_GRACE_PERIOD: i64 = 30;

/// Default of `progressDeadlineSeconds`.
const DEFAULT_PROGRESS_DEADLINE: i64 = 600;

/// Kind and name of a workload.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WorkloadRef {
    /// Kind of the workload.
    pub kind: WorkloadKind,
    /// Name of the workload.
    pub name: String,
}

impl WorkloadRef {
    /// Returns its name for `kubectl`, such as `deployment/web`.
    #[must_use]
    pub fn in_kubectl(&self) -> String {
        format!("{}/{}", self.kind.as_str().to_lowercase(), self.name)
    }

    /// Returns the API group, version and plural for requests about this kind of workload.
    #[must_use]
    pub fn api_resource(&self) -> ApiResource {
        match self.kind {
            WorkloadKind::Deployment => ApiResource::erase::<Deployment>(&()),
            WorkloadKind::StatefulSet => ApiResource::erase::<StatefulSet>(&()),
            WorkloadKind::DaemonSet => ApiResource::erase::<DaemonSet>(&()),
        }
    }
}

impl From<&Workload> for WorkloadRef {
    fn from(workload: &Workload) -> Self {
        Self {
            kind: workload.kind(),
            name: workload.name.clone(),
        }
    }
}

impl fmt::Display for WorkloadRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind.as_str(), self.name)
    }
}

/// Workload as the API server returned it.
#[derive(Clone, Debug, PartialEq)]
pub struct LiveWorkload(pub Value);

impl LiveWorkload {
    fn text(&self, pointer: &str) -> Option<&str> {
        self.0.pointer(pointer).and_then(Value::as_str)
    }

    fn number(&self, pointer: &str) -> Option<i64> {
        self.0.pointer(pointer).and_then(Value::as_i64)
    }

    fn list(&self, pointer: &str) -> &[Value] {
        self.0
            .pointer(pointer)
            .and_then(Value::as_array)
            .map_or(&[], Vec::as_slice)
    }

    /// Returns `metadata.uid`, or an empty string if it is missing.
    #[must_use]
    pub fn uid(&self) -> &str {
        self.text("/metadata/uid").unwrap_or_default()
    }

    /// Returns `metadata.resourceVersion`, or an empty string if it is missing.
    #[must_use]
    pub fn resource_version(&self) -> &str {
        self.text("/metadata/resourceVersion").unwrap_or_default()
    }

    pub(crate) fn created(&self) -> Option<Timestamp> {
        self.text("/metadata/creationTimestamp")?.parse().ok()
    }

    /// Returns whether the workload was created with its injected fields, and the operator has never written to it.
    pub(crate) fn is_copy(&self) -> bool {
        let is_our_write = |entry: &Value| {
            let time = entry["time"].as_str().and_then(|time| time.parse().ok());
            entry["manager"] == FIELD_MANAGER && time >= self.created()
        };
        !self
            .list("/metadata/managedFields")
            .iter()
            .any(is_our_write)
    }

    /// Returns the generation of the spec.
    #[must_use]
    pub fn generation(&self) -> i64 {
        self.number("/metadata/generation").unwrap_or_default()
    }

    /// Returns the generation that the workload's controller has seen.
    #[must_use]
    pub fn observed_generation(&self) -> i64 {
        self.number("/status/observedGeneration")
            .unwrap_or_default()
    }

    /// Returns whether the workload is being deleted.
    #[must_use]
    pub fn is_being_deleted(&self) -> bool {
        self.text("/metadata/deletionTimestamp").is_some()
    }

    /// Returns the UID of the resource that has claimed the workload.
    #[must_use]
    pub fn claimed_by(&self) -> Option<&str> {
        let label = self.0["metadata"]["labels"][CLAIMED_BY].as_str();
        label.or_else(|| former::claim(&self.0))
    }

    /// Returns whether the owner of the workload forbids the injected fields.
    #[must_use]
    pub fn refuses_injection(&self) -> bool {
        self.0["metadata"]["annotations"][INJECT] == "false"
    }

    /// Returns the boot `ConfigMap` that the pod template names.
    ///
    /// A manifest with an empty `annotations:` deletes all annotations. The volume names the `ConfigMap` too.
    #[must_use]
    pub fn boot(&self) -> Option<&str> {
        self.template_annotation(BOOT_CONFIG_MAP).or_else(|| {
            let name = self
                .list("/spec/template/spec/volumes")
                .iter()
                .find(|volume| has_name(volume, BOOT_VOLUME))?["configMap"]["name"]
                .as_str();
            name.filter(|name| name.contains(&boot_prefix("")))
        })
    }

    /// Returns whether the API server knows the operator as an owner of a container's `preStop` hook.
    pub(crate) fn has_our_hook(&self, container: &str) -> bool {
        let key = format!("k:{}", json!({ "name": container }));
        self.list("/metadata/managedFields").iter().any(|entry| {
            let containers = &entry["fieldsV1"]["f:spec"]["f:template"]["f:spec"]["f:containers"];
            entry["manager"] == FIELD_MANAGER
                && containers[&key]["f:lifecycle"]["f:preStop"].is_object()
        })
    }

    /// Returns whether another manager owns injected fields too, as after `kubectl rollout undo` or the apply of an
    /// export. A server-side apply does not remove such fields.
    #[must_use]
    pub fn shares_injected_fields(&self) -> bool {
        self.list("/metadata/managedFields").iter().any(|entry| {
            let is_ours = entry["manager"] == FIELD_MANAGER && entry["operation"] == "Apply";
            let pod = &entry["fieldsV1"]["f:spec"]["f:template"]["f:spec"];
            let has = |list: &str| {
                pod[list]
                    .as_object()
                    .is_some_and(|fields| fields.keys().any(|key| key.contains("\"cabloy-")))
            };
            !is_ours && (has("f:volumes") || has("f:initContainers"))
        })
    }

    /// Returns the time of the last `kubectl rollout restart`.
    pub(crate) fn restarted_at(&self) -> Option<Timestamp> {
        self.template_annotation(RESTARTED_AT)?.parse().ok()
    }

    /// Returns the time of the password change for which the pods were last rolled out.
    #[must_use]
    pub fn secrets_changed_at(&self) -> Option<&str> {
        self.template_annotation(SECRETS_CHANGED_AT)
    }

    fn template_annotation(&self, name: &str) -> Option<&str> {
        self.0
            .pointer("/spec/template/metadata/annotations")?
            .get(name)?
            .as_str()
    }

    /// Returns the containers in the pod template, without init containers.
    #[must_use]
    pub fn containers(&self) -> &[Value] {
        self.list("/spec/template/spec/containers")
    }

    /// Returns the agent's container.
    #[must_use]
    pub fn agent(&self) -> Option<&Value> {
        self.list("/spec/template/spec/initContainers")
            .iter()
            .find(|container| has_name(container, AGENT_CONTAINER))
    }

    /// Returns the image of the agent's container.
    #[must_use]
    pub fn agent_image(&self) -> Option<&str> {
        self.agent()?.get("image")?.as_str()
    }

    /// Returns whether the pod template has the injected fields.
    #[must_use]
    pub fn is_injected(&self) -> bool {
        self.boot().is_some() || self.agent().is_some()
    }

    /// Returns the user ID of the pods.
    #[must_use]
    pub fn run_as_user(&self) -> Option<i64> {
        self.number("/spec/template/spec/securityContext/runAsUser")
    }

    /// Returns the termination grace period in seconds. It includes `preStop` hooks.
    #[must_use]
    pub fn grace_period(&self) -> i64 {
        self.number("/spec/template/spec/terminationGracePeriodSeconds")
            .unwrap_or(DEFAULT_GRACE_PERIOD)
    }

    /// Returns the desired number of pods.
    #[must_use]
    pub fn replicas(&self, kind: WorkloadKind) -> i64 {
        match kind {
            WorkloadKind::Deployment | WorkloadKind::StatefulSet => {
                self.number("/spec/replicas").unwrap_or(1)
            }
            WorkloadKind::DaemonSet => self
                .number("/status/desiredNumberScheduled")
                .unwrap_or_default(),
        }
    }

    /// Returns the progress of the rollout.
    #[must_use]
    pub fn progress(&self, kind: WorkloadKind) -> Progress {
        let count = |field: &str| self.number(&format!("/status/{field}")).unwrap_or_default();
        match kind {
            WorkloadKind::Deployment => Progress {
                updated: count("updatedReplicas"),
                available: count("availableReplicas"),
                total: count("replicas"),
            },
            WorkloadKind::StatefulSet => Progress {
                updated: count("updatedReplicas"),
                available: count("readyReplicas"),
                total: count("replicas"),
            },
            WorkloadKind::DaemonSet => Progress {
                updated: count("updatedNumberScheduled"),
                available: count("numberAvailable"),
                total: count("currentNumberScheduled"),
            },
        }
    }

    /// Returns whether the controller has seen the newest pod template.
    #[must_use]
    pub fn is_observed(&self) -> bool {
        self.observed_generation() >= self.generation()
    }

    /// Returns whether pods of an older revision are being replaced.
    #[must_use]
    pub fn is_rolling(&self, kind: WorkloadKind) -> bool {
        let progress = self.progress(kind);
        progress.updated < progress.total
    }

    /// Returns whether the workload should have pods, and none is ready.
    #[must_use]
    pub fn is_down(&self, kind: WorkloadKind) -> bool {
        self.is_observed() && self.replicas(kind) > 0 && !self.has_ready_pod()
    }

    /// Returns whether a pod of any revision is ready.
    pub(crate) fn has_ready_pod(&self) -> bool {
        self.number("/status/readyReplicas")
            .or(self.number("/status/numberReady"))
            .is_some_and(|ready| ready > 0)
    }

    /// Returns the seconds after which a rollout without progress counts as failed. Only a Deployment can set them.
    pub(crate) fn progress_deadline(&self) -> i64 {
        self.number("/spec/progressDeadlineSeconds")
            .unwrap_or(DEFAULT_PROGRESS_DEADLINE)
    }

    /// Adds the pods and conditions of the Argo Rollouts that run the template of this workload.
    pub fn add_rollouts(&mut self, reference: &WorkloadRef, rollouts: &[(WorkloadRef, Value)]) {
        for (_, rollout) in rollouts.iter().filter(|(owner, _)| owner == reference) {
            self.add_rollout(rollout);
        }
    }

    fn add_rollout(&mut self, rollout: &Value) {
        let status = &rollout["status"];
        let wanted = rollout["spec"]["replicas"].as_i64().unwrap_or(1);
        self.0["spec"]["replicas"] = json!(self.replicas(WorkloadKind::Deployment) + wanted);

        // The template counts as observed only when the controllers of both have seen it.
        let observed = status["workloadObservedGeneration"]
            .as_str()
            .and_then(|generation| generation.parse().ok());
        let observed = self.observed_generation().min(observed.unwrap_or_default());
        let conditions: Value = items_of(&status["conditions"])
            .chain(self.list("/status/conditions"))
            .cloned()
            .collect();

        let merged = &mut self.0["status"];
        merged["observedGeneration"] = json!(observed);
        merged["conditions"] = conditions;
        for count in [
            "replicas",
            "updatedReplicas",
            "readyReplicas",
            "availableReplicas",
        ] {
            let deployment_pods = merged[count].as_i64().unwrap_or_default();
            let rollout_pods = status[count].as_i64().unwrap_or_default();
            merged[count] = json!(deployment_pods + rollout_pods);
        }
    }

    /// Returns whether all pods run the newest revision and are ready.
    #[must_use]
    pub fn is_rolled_out(&self, kind: WorkloadKind) -> bool {
        let wanted = self.replicas(kind);
        let progress = self.progress(kind);
        self.is_observed()
            && progress.updated >= wanted
            && progress.available >= wanted
            && progress.total <= progress.updated
    }

    /// Returns why the rollout of a Deployment is stuck: pods are rejected, or do not become ready in time.
    #[must_use]
    pub fn rollout_failure(&self) -> Option<&str> {
        let message = |type_: &str, status: &str| {
            let is =
                |condition: &&Value| condition["type"] == type_ && condition["status"] == status;
            self.list("/status/conditions").iter().find(is)?["message"].as_str()
        };
        message("ReplicaFailure", "True").or_else(|| message("Progressing", "False"))
    }

    /// Returns whether the chart's policy has refused the newest `ReplicaSet`, because it lacks the injected fields.
    #[must_use]
    pub fn awaits_injection(&self) -> bool {
        self.list("/status/conditions").iter().any(|condition| {
            let message = condition["message"].as_str().unwrap_or_default();
            condition["reason"] == "ReplicaSetCreateError" && message.contains(".injected-first")
        })
    }
}

/// Progress of a rollout.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// Number of pods of the newest revision.
    pub updated: i64,
    /// Number of ready pods.
    pub available: i64,
    /// Number of all pods.
    pub total: i64,
}

/// Returns the list from which the spec of a pod has lost its injected items, while it has the injected volumes.
///
/// `kubectl apply` and Helm 3 delete a whole list if the manifest has its key without a value.
#[must_use]
pub fn emptied_list(pod: &Value) -> Option<&'static str> {
    let has =
        |object: &Value, list: &str, name| items_of(&object[list]).any(|item| has_name(item, name));
    let any_has =
        |list, name| items_of(&pod["containers"]).any(|container| has(container, list, name));

    if !has(pod, "volumes", BOOT_VOLUME) {
        None
    } else if has(pod, "volumes", CONFIG_VOLUME) && !has(pod, "initContainers", AGENT_CONTAINER) {
        Some("initContainers")
    } else if !any_has("volumeMounts", BOOT_VOLUME) {
        Some("volumeMounts")
    } else if !any_has("env", "CABLOY_BOOT_DIR") {
        Some("env")
    } else {
        None
    }
}

pub(crate) fn has_name(item: &Value, name: &str) -> bool {
    item.get("name").and_then(Value::as_str) == Some(name)
}

#[cfg(test)]
mod tests;
