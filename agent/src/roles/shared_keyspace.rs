//! Registers this installation as an owner of the app's keyspaces, and warns of other owners.
//!
//! All environments of an app have the same keys, because its code names them. So if staging points at the Redis of
//! production, each would remove the jobs of the other. [`crate::redis::keyspace_owners`] stores the entries.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cabloy_model::files::agent_config::installation::Keyspace;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;

use futures::future::join_all;

use super::foreign_keys::Arrival;
use super::transfer::server::OpenServer;
use crate::circuit_breaker::OptionalTask;
use crate::config::files::LoadedConfig;
use crate::log::OrLog as _;
use crate::pod::Pod;
use crate::pod::duty::{Duty, Next, Report, Round};
use crate::redis::Server;
use crate::redis::error::classify;
use crate::redis::keyspace_owners::{Owners, server_time};
use crate::redis::role_connections::RoleConnections;

/// Duty that renews the entries of this installation, and warns of other owners.
pub(crate) struct OwnerWatch {
    pod: String,
    connections: RoleConnections,
}

impl Duty for OwnerWatch {
    const TASK: OptionalTask = OptionalTask::Keyspaces;
    /// An entry counts as active for 45 s, so one renewal may fail.
    const INTERVAL: Duration = Duration::from_secs(20);
    const NEEDS_READY_POD: bool = false;
    type Output = ();
    type TermState = ();

    async fn round(&mut self, (): &mut (), Round { loaded, .. }: Round<'_>) -> Report {
        let Some(installation) = &loaded.file.installation else {
            return Next::AfterEdit.into();
        };
        // Most roles share a server, which then needs only one check of its connection and one reading of its clock.
        let mut logins = BTreeMap::<_, (Server, Vec<&Keyspace>)>::new();
        for keyspace in &installation.keyspaces {
            for client in loaded.clients.get(&keyspace.role).into_iter().flatten() {
                let server = loaded
                    .app_redis
                    .server(client, "")
                    .map_err(|problem| problem.message.to_string());
                if let Some(server) = server.or_log("read the credentials for a keyspace") {
                    let login = logins.entry(server.credentials_digest().to_string());
                    login.or_insert((server, Vec::new())).1.push(keyspace);
                }
            }
        }

        let mut renewals = Vec::new();
        for (login, (server, keyspaces)) in &logins {
            renewals.push(self.renew_entries(login, server, keyspaces, loaded));
        }
        let renewals = join_all(renewals).await;

        // One problem for each server and other owner names all roles that they share.
        let mut shared = BTreeMap::<_, BTreeSet<_>>::new();
        for ((server, keyspaces), renewed) in logins.values().zip(renewals) {
            for (keyspace, owners) in keyspaces.iter().zip(renewed.into_iter().flatten()) {
                for other in owners.iter().flat_map(Owners::active) {
                    shared
                        .entry((server.address(), other.to_string(), other.cluster.clone()))
                        .or_default()
                        .insert(keyspace.role.as_str());
                }
            }
        }
        self.connections.retain(|login| logins.contains_key(login));
        let problems = shared
            .into_iter()
            .map(|((server, other, cluster), roles)| Problem {
                reason: ProblemKind::KeyspaceShared,
                message: format!(
                    "{other} uses the same keys of role {}, so no old job is removed and no \
                 native schedule is taken over: give one of the two its own server or \
                 database, or write app.sharedWith: [{cluster}] if both are one app",
                    Vec::from_iter(roles).join(", ")
                )
                .into(),
                path: Some(server),
            });
        Report {
            problems: problems.collect(),
            ..Report::default()
        }
    }
}

impl OwnerWatch {
    pub(crate) fn new(pod: &Pod) -> Self {
        Self {
            pod: pod.identity.pod.clone(),
            connections: RoleConnections::default(),
        }
    }

    /// Renews the entries of this installation on one server, and returns the owners of each keyspace. Other duties warn
    /// of a server that fails.
    async fn renew_entries(
        &self,
        login: &str,
        server: &Server,
        keyspaces: &[&Keyspace],
        loaded: &LoadedConfig,
    ) -> Option<Vec<Option<Owners>>> {
        let mut connection = self
            .connections
            .connection(login, server)
            .await
            .or_log("connect to the server of a keyspace")?;
        let now = server_time(&mut connection)
            .await
            .map_err(|error| classify(&error))
            .or_log("read the clock of a keyspace")??;
        // Record which keys a new server has before adding our owner entry. Otherwise the entry would make foreign keys
        // look like ours.
        for arrival in Arrival::all_at(&server.address(), loaded) {
            let to = OpenServer {
                master: server.clone(),
                connection: connection.clone(),
            };
            arrival.record(&to).await.or_log("examine a new server")?;
        }

        let file = &loaded.file;
        let mut all = Vec::new();
        for keyspace in keyspaces {
            all.push(Owners::renew(&mut connection, &keyspace.prefix, file, &self.pod, now).await);
        }
        Some(all)
    }
}
