//! An agent, as other agents know it. The leader must choose a pod for each attempt, and name that pod in the claim. A
//! delegate sends this description of itself with each answer to a discovery.

/// An agent, as far as the choice of a pod depends on it.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Member {
    /// Unique id of the agent's process.
    pub process: String,
    /// Name of the pod.
    pub pod: String,
    /// UID of the pod.
    pub uid: String,
    /// Kubernetes node of the pod. It is empty outside Kubernetes.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub node: String,
    /// Name of the pod's workload. It may be empty outside Kubernetes.
    pub workload: String,
    /// Whether the agent may lead.
    pub elect: bool,
    /// Hash of the pod's revision.
    #[serde(default)]
    pub revision: String,
}

impl Member {
    /// Returns whether the agent may run a schedule with these `workloads`.
    pub(crate) fn serves(&self, workloads: &[String]) -> bool {
        workloads.contains(&self.workload) || (workloads.is_empty() && self.elect)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pod_serves_schedules_that_name_its_workload_and_if_it_may_lead_those_that_name_none() {
        let member = |elect| Member {
            workload: "web".to_owned(),
            elect,
            ..Member::default()
        };
        assert!(member(false).serves(&["web".to_owned()]));
        assert!(!member(true).serves(&["worker".to_owned()]));
        assert!(member(true).serves(&[]));
        assert!(!member(false).serves(&[]));
    }
}
