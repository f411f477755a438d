//! Reads which suspensions the operator has handed to the agents. An annotation alone stops no schedule.

use cabloy_crds::resource::CabloyCluster;
use cabloy_model::condition::ConditionStatus;
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::names::AGENT_FILE;
use cabloy_model::object_names::{SUSPEND, agent_config_map};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, ResourceExt as _};

use super::Cluster;

impl Cluster {
    /// Returns the suspended names and wildcards that the next leader gets. `None` if they are unknown.
    pub async fn applied_suspensions(&self, resource: &CabloyCluster) -> Option<Vec<String>> {
        let Some(file) = self.agent_file(&resource.name_any()).await else {
            // The user may lack the right to read ConfigMaps.
            return accepted_suspensions(resource);
        };
        let suspended = file.schedules.iter().filter(|schedule| schedule.suspend);
        let native = file
            .guard
            .iter()
            .flat_map(|guard| &guard.requests.suspended);
        Some(
            suspended
                .map(|schedule| &schedule.name)
                .chain(native)
                .cloned()
                .collect(),
        )
    }

    async fn agent_file(&self, app: &str) -> Option<AgentFile> {
        let maps = Api::<ConfigMap>::namespaced(self.client.clone(), &self.namespace);
        let files = maps.get(&agent_config_map(app)).await.ok()?.data?;
        serde_json::from_str(files.get(AGENT_FILE)?).ok()
    }
}

/// The operator lists a request after it has written the agents' file, but only while the resource is valid.
fn accepted_suspensions(resource: &CabloyCluster) -> Option<Vec<String>> {
    let status = resource.status.as_ref()?;
    if status.conditions.iter().any(|condition| {
        condition.type_ == "Accepted" && condition.status == ConditionStatus::False
    }) {
        return None;
    }
    Some(
        status
            .accepted_requests
            .iter()
            .filter_map(|request| request.strip_prefix(SUSPEND)?.strip_prefix('='))
            .map(str::to_owned)
            .collect(),
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fixtures::shop;

    #[test]
    fn only_the_status_of_a_valid_resource_confirms_a_suspension() {
        let mut resource = shop(&json!({ SUSPEND: "cleanup,restock" }));
        resource.status.as_mut().unwrap().accepted_requests = vec![format!("{SUSPEND}=restock")];
        assert_eq!(accepted_suspensions(&resource).unwrap(), ["restock"]);
        resource.status.as_mut().unwrap().conditions[1].status = "False".into();
        assert_eq!(accepted_suspensions(&resource), None);
    }
}
