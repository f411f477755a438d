//! Shows what the operator would write for the file in a cluster. The operator's own `plan` decides that.

use cabloy_model::object_names::role_config_map;
use cabloy_model::redis_client::{RedisClient, RoleFile};
use cabloy_plan::{
    BuildError, LiveWorkload, ObservedState, ResolvedRole, Settings, ValidatedCluster,
    WorkloadPlan, WorkloadRef, build, plan_edit,
};
use serde_json::json;

use super::log::Line;
use crate::terminal::{sanitize, table};

/// `ConfigMaps` of the roles, and changes of the workloads.
#[derive(Clone, Debug, Default)]
pub struct Preview {
    roles: Vec<RoleConfigMap>,
    /// Each workload with what it gets.
    workloads: Vec<(WorkloadRef, String)>,
}

#[derive(Clone, Debug, PartialEq)]
struct RoleConfigMap {
    name: String,
    file: RoleFile,
}

impl RoleConfigMap {
    fn new(validated: &ValidatedCluster, role: &ResolvedRole) -> Self {
        Self {
            name: role_config_map(&validated.identity.name, &role.name),
            file: role.file.clone(),
        }
    }

    fn servers(&self) -> String {
        let servers: Vec<_> = self
            .file
            .clients()
            .iter()
            .map(RedisClient::server)
            .collect();
        servers.join(", ")
    }
}

impl Preview {
    /// Plans the objects for workloads that have only the app's container.
    ///
    /// # Errors
    /// The operator could not render them either.
    pub fn new(validated: &ValidatedCluster) -> Result<Self, BuildError> {
        let mut observed = ObservedState::default();
        for workload in &validated.workloads {
            let container = workload.container.as_deref().unwrap_or("app");
            let pod = json!({"containers": [{"name": container}]});
            let live = LiveWorkload(json!({"spec": {"template": {"spec": pod}}}));
            observed
                .workloads
                .insert(workload.reference.clone(), Some(live));
        }
        let edit = plan_edit(validated, &observed);
        let prepared = build(validated, edit, &observed, &Settings::default())?;
        Ok(Self {
            roles: validated
                .roles
                .iter()
                .map(|role| RoleConfigMap::new(validated, role))
                .collect(),
            workloads: prepared
                .workloads
                .into_iter()
                .filter_map(|(workload, plan)| Some((workload, added_container(plan)?)))
                .collect(),
        })
    }

    /// Returns a table of all objects.
    pub fn text(&self) -> String {
        let row = |object: String, text: &str| vec![sanitize(&object), sanitize(text)];
        let roles = self
            .roles
            .iter()
            .map(|role| row(format!("  ConfigMap {}", role.name), &role.servers()));
        let workloads = self
            .workloads
            .iter()
            .map(|(workload, text)| row(format!("  {workload}"), text));
        let rows: Vec<_> = roles.chain(workloads).collect();
        format!("In a cluster, the operator would write:\n{}", table(&rows))
    }

    /// Returns a line for each `ConfigMap` that an edit changes.
    pub fn changes_since(&self, before: &Self) -> Vec<Line> {
        let written = self
            .roles
            .iter()
            .filter(|role| !before.roles.contains(role))
            .map(|role| format!("would write ConfigMap {}: {}", role.name, role.servers()));
        let deleted = before
            .roles
            .iter()
            .filter(|former| self.roles.iter().all(|role| role.name != former.name))
            .map(|former| format!("would delete ConfigMap {}", former.name));
        written
            .chain(deleted)
            .map(|text| Line::good("operator", text))
            .collect()
    }
}

/// Describes the container that a plan adds, unless the resource turns the agent off.
fn added_container(plan: WorkloadPlan) -> Option<String> {
    let WorkloadPlan::Apply { template, .. } = plan else {
        return None;
    };
    let injected = LiveWorkload(json!({"spec": {"template": template?}}));
    let name = injected.agent()?["name"].as_str()?;
    Some(format!("gets the container {name} in each pod"))
}
