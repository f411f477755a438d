//! Workloads that run the app.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Workload that runs the app.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Workload {
    /// Kind of the workload. Default `Deployment`.
    pub kind: Option<WorkloadKind>,
    /// Name of the workload, in the namespace of this resource.
    #[schemars(length(max = 253))]
    #[x_kube(
        validation = Rule::new("self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')")
            .message(
                "must be the name of a workload of this namespace: lower-case letters, digits, '-' \
                 and '.'"
            )
    )]
    pub name: String,
    #[doc = "Container that runs the app. Default: the one that has the configuration already, or \
             that declares `app.port`, or\nthat the annotation \
             `kubectl.kubernetes.io/default-container` names, or else the first."]
    #[schemars(length(max = 63))]
    #[x_kube(
        validation = Rule::new("self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')")
            .message("must be the name of a container: lower-case letters, digits and '-'"),
        validation = Rule::new("self != 'cabloy-agent'")
            .message("must be the app's container: cabloy-agent is the agent's own")
    )]
    pub container: Option<String>,
    /// Whether an agent of this workload may become the leader, which runs schedules. Default `true`.
    pub elect: Option<bool>,
    /// Flags for NODE_OPTIONS of the app, such as --max-old-space-size=512. Write them here, because the operator sets
    /// NODE_OPTIONS. The flags of a ConfigMap in `envFrom` follow them. Default: none.
    #[schemars(length(max = 1024))]
    #[x_kube(
        validation = Rule::new("self.matches('^[ -~]*$')")
            .message("must be one line of printable ASCII, such as --max-old-space-size=512")
    )]
    pub node_options: Option<String>,
}

impl Workload {
    /// Returns the kind of the workload.
    #[must_use]
    pub fn kind(&self) -> WorkloadKind {
        self.kind.unwrap_or_default()
    }

    /// Returns whether its pods may lead.
    #[must_use]
    pub fn elect(&self) -> bool {
        self.elect.unwrap_or(true)
    }
}

/// Kind of the workload: `Deployment`, `StatefulSet` or `DaemonSet`. Default `Deployment`.
#[derive(
    JsonSchema,
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    strum::IntoStaticStr,
)]
pub enum WorkloadKind {
    /// `apps/v1` Deployment
    #[default]
    Deployment,
    /// `apps/v1` StatefulSet
    StatefulSet,
    /// `apps/v1` DaemonSet
    DaemonSet,
}

impl WorkloadKind {
    /// Returns the name of the kind in the API.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_workload_is_a_deployment_that_may_lead_by_default() {
        let other = json!({"name": "a", "kind": "DaemonSet", "elect": false});
        for (fields, kind, elect) in [
            (json!({"name": "a"}), "Deployment", true),
            (other, "DaemonSet", false),
        ] {
            let workload = Workload::deserialize(fields).unwrap();
            assert_eq!((workload.kind().as_str(), workload.elect()), (kind, elect));
        }
    }
}
