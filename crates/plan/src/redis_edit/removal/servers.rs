//! Finds the servers that have the data of a workload's clients.
//!
//! During an edit, they can differ from the servers in the pods' boot `ConfigMap`, because new pods borrow the old
//! server until the switchover commits.

use std::collections::BTreeMap;

use cabloy_model::{
    enums::Framework,
    files::agent_config::to_text,
    names::{DEFAULT_CONNECTION, QUEUE_ROLE, REDLOCK_ROLE},
    redis_client::{RedisClient, RoleFile},
    redis_edit::{named_paths, secret_name},
    role_move::MovedData,
};
use serde_json::{Value, json};

use crate::{
    boot::Boot, injected_fields::InjectedFields, observed::ObservedState,
    redis_edit::switchovers::SwitchoverReports,
};

/// Servers of the roles. Their passwords and certificates have the paths that name their Secrets, not the paths in the
/// pod.
pub(super) struct Servers {
    roles: BTreeMap<String, Vec<RedisClient>>,
    /// Whether any of them differs from the boot `ConfigMap`.
    is_redirected: bool,
    /// Other servers that may have jobs of an open move.
    with_jobs: Vec<String>,
    framework: Framework,
    /// Paths in the pod, by the paths that name the Secrets.
    mounted: BTreeMap<String, String>,
}

impl Servers {
    /// Returns `None` while a switchover can end either way.
    pub(super) fn in_use(
        boot: &Boot,
        fields: &InjectedFields,
        observed: &ObservedState,
    ) -> Option<Self> {
        let file = &boot.file;
        let paths = named_paths(&fields.0).into_iter();
        let mut servers = Self {
            roles: BTreeMap::new(),
            is_redirected: false,
            with_jobs: Vec::new(),
            framework: file.framework,
            mounted: paths.map(|(mounted, named)| (named, mounted)).collect(),
        };
        for connection in &boot.connections {
            servers
                .roles
                .entry(connection.role.clone())
                .or_default()
                .push(connection.client.clone());
        }
        let (Some(borrowing), Some(agents)) = (&file.borrowing, &observed.agent_file) else {
            return Some(servers);
        };

        let mut active: BTreeMap<_, _> = agents
            .switchovers
            .active
            .iter()
            .map(|(name, active)| (name.as_str(), &active.location))
            .collect();
        for open in &agents.switchovers.open {
            let reports = SwitchoverReports::of(observed, open);
            if reports.commit().is_some() {
                active.extend(
                    open.clients
                        .iter()
                        .map(|client| (client.name.as_str(), &open.to)),
                );
            } else if open.stage.permit().is_some() && !reports.has_voided(&open.stage) {
                return None;
            }
        }

        // Each client gets a role of its own, because one connection cannot say that only some have switched.
        let mut split = servers.roles.clone();
        if file.framework == Framework::Vona && !file.config_merge {
            for (name, client) in &borrowing.clients {
                split.insert(name.clone(), vec![client.location.client.clone()]);
            }
            let default = servers.roles.get(DEFAULT_CONNECTION);
            split.extend(default.map(|default| (QUEUE_ROLE.to_owned(), default.clone())));
        }
        let before = split.clone();
        for (role, clients) in &mut split {
            for (index, client) in clients.iter_mut().enumerate() {
                let name = if index == 0 {
                    role.clone()
                } else {
                    format!("{role}{}", index + 1)
                };
                if let (Some(own), Some(active)) =
                    (borrowing.clients.get(&name), active.get(&*name))
                    && own.location.server != active.server
                {
                    *client = RedisClient {
                        key_prefix: client.key_prefix.take(),
                        ..active.client.clone()
                    };
                }
            }
        }
        for open in &agents.moves {
            if !matches!(open.data, MovedData::Jobs { .. }) || open.unused {
                continue;
            }
            // No job moves before the last old pod has ended.
            let (used, other) = if open.rolling {
                (&open.from, &open.to)
            } else {
                (&open.to, &open.from)
            };
            if open.rolling {
                split.insert(QUEUE_ROLE.to_owned(), vec![used.clone()]);
            }
            servers.with_jobs.push(other.server());
        }
        if split != before {
            servers.roles = split;
            servers.is_redirected = true;
        }
        Some(servers)
    }

    /// Returns whether all data is on the servers of the boot `ConfigMap`.
    pub(super) fn are_settled(&self) -> bool {
        !self.is_redirected && self.with_jobs.is_empty()
    }

    /// Writes the servers into `boot.json` and into the files of the roles, if they differ from the boot `ConfigMap`.
    pub(super) fn write(
        &self,
        settings: &mut Value,
        files: &mut BTreeMap<String, String>,
    ) -> serde_json::Result<()> {
        if !self.is_redirected {
            return Ok(());
        }
        settings["roles"] = json!(self.roles.keys().collect::<Vec<_>>());
        if self.framework == Framework::Vona {
            settings["configMerge"] = json!(true);
        }
        for (role, clients) in &self.roles {
            let mut clients: Vec<_> = clients
                .iter()
                .map(|client| client.with_paths(&self.mounted))
                .collect();
            let file = if role == REDLOCK_ROLE {
                RoleFile::Masters(clients)
            } else {
                RoleFile::Client(clients.swap_remove(0))
            };
            files.insert(format!("{role}.json"), to_text(&file)?);
        }
        Ok(())
    }

    /// Describes each server with its roles. A client that has never followed its role is listed under the server that
    /// it really uses.
    pub(super) fn describe(&self, observed: &ObservedState) -> String {
        let mut used = self.roles.clone();
        for report in observed.client_reports(&observed.pods) {
            for (name, kept) in &report.kept {
                used.insert(name.clone(), vec![kept.client.clone()]);
            }
        }
        let mut roles = BTreeMap::<_, Vec<_>>::new();
        for (role, clients) in &used {
            for client in clients {
                roles
                    .entry(describe(client))
                    .or_default()
                    .push(role.as_str());
            }
        }
        let has_one = roles.len() == 1;
        let servers = roles.iter().map(|(server, roles)| {
            if has_one {
                format!("Redis {server}")
            } else {
                format!("Redis {server} for {}", roles.join(", "))
            }
        });
        let jobs = self
            .with_jobs
            .iter()
            .map(|server| format!("a move was open, so keep {server}, which may have jobs too"));
        servers.chain(jobs).collect::<Vec<_>>().join("; ")
    }
}

fn describe(client: &RedisClient) -> String {
    let mut details = Vec::new();
    if let Some(secret) = client
        .password
        .as_ref()
        .and_then(|password| secret_name(&password.file))
    {
        details.push(format!("the login in Secret {secret}"));
    }
    if client.tls.is_some() {
        details.push("TLS".to_owned());
    }
    details.extend(
        client
            .key_prefix
            .iter()
            .map(|prefix| format!("the prefix {prefix:?}")),
    );
    if details.is_empty() {
        client.server()
    } else {
        format!("{} with {}", client.server(), details.join(" and "))
    }
}
