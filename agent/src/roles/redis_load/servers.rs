//! Finds out which roles share a server, and reads its `INFO`.
//!
//! Roles may reach one server by different names, users or databases. So this module reads each distinct client, and
//! then merges the readings that have the same name or run ID.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::names::{DEFAULT_CONNECTION, REDLOCK_ROLE};
use cabloy_model::redis_client::RedisClient;
use cabloy_model::reports::redis_load::{RedisLoad, ServerLoad};
use cabloy_redlock::ErrorKind;
use futures::future::join_all;
use redis::InfoDict;

use super::trend::Counters;
use crate::config::files::LoadedConfig;
use crate::log::OrLog as _;
use crate::redis::Server;
use crate::redis::dial::Connection;
use crate::redis::error::NodeError;
use crate::redis::role_connections::RoleConnections;

/// Answers of one server in one round.
#[derive(Debug, Default)]
pub(super) struct Reading {
    pub name: String,
    pub roles: BTreeSet<String>,
    /// A connection to each database that a role uses. Empty if the server has not answered.
    pub databases: BTreeMap<u32, Connection>,
    info: Option<InfoDict>,
    commands: Option<InfoDict>,
    /// Roles that cannot use the server, with the error.
    failures: Vec<(BTreeSet<String>, NodeError)>,
    /// Other reasons why numbers are unknown.
    errors: BTreeSet<String>,
}

/// Reads all servers at the same time.
pub(super) async fn read(
    loaded: &LoadedConfig,
    settings: &RedisLoad,
    connections: &RoleConnections,
) -> Vec<Reading> {
    let clients = distinct_clients(loaded, settings);
    let app_redis = Arc::clone(&loaded.app_redis);
    let with_secrets = move || {
        clients
            .into_iter()
            .map(|(client, roles)| {
                let field = roles.first().map_or("", String::as_str);
                let server = app_redis
                    .server(&client, field)
                    .map_err(|problem| problem.message.to_string());
                (client, roles, server)
            })
            .collect::<Vec<_>>()
    };
    let clients = tokio::task::spawn_blocking(with_secrets)
        .await
        .or_log("read the credentials of the measured servers")
        .unwrap_or_default();
    let servers = clients
        .iter()
        .filter_map(|(_, _, server)| server.as_ref().ok());
    let wanted: BTreeSet<_> = servers.map(slot).collect();
    connections.retain(|slot| wanted.contains(slot));
    let readings = clients.into_iter().map(async |(client, roles, server)| {
        let mut reading = Reading {
            name: client.endpoint.to_string(),
            roles,
            ..Reading::default()
        };
        match server {
            Ok(server) => {
                reading.name.clone_from(&server.name);
                if let Err(error) = reading.query(&server, connections).await {
                    reading.failures.push((reading.roles.clone(), error));
                }
            }
            // This is no warning: during a rollout, only new pods have the Secret of a new server.
            Err(error) => _ = reading.errors.insert(error),
        }
        reading
    });
    let mut servers = Vec::<Reading>::new();
    for reading in join_all(readings).await {
        match servers
            .iter_mut()
            .find(|server| server.is_same_server(&reading))
        {
            Some(server) => server.merge(reading),
            None => servers.push(reading),
        }
    }
    servers
}

/// Returns the name of the connection to a server. Two roles may log in as different users.
fn slot(server: &Server) -> String {
    server.credentials_digest().to_string()
}

/// Returns each client once, with the roles that use it.
fn distinct_clients(
    loaded: &LoadedConfig,
    settings: &RedisLoad,
) -> Vec<(RedisClient, BTreeSet<String>)> {
    let mut distinct = Vec::<(RedisClient, BTreeSet<String>)>::new();
    for role in settings.prefixes.keys().chain(loaded.clients.keys()) {
        let configured = loaded.clients.get(role);
        let clients = configured.or(loaded.clients.get(DEFAULT_CONNECTION));
        for mut client in clients.cloned().unwrap_or_default() {
            client.key_prefix = None;
            match distinct.iter_mut().find(|(known, _)| *known == client) {
                Some((_, roles)) => _ = roles.insert(role.clone()),
                None => distinct.push((client, [role.clone()].into())),
            }
        }
    }
    // A merged server keeps the name and the `INFO` of its first client. Put the election's clients last, because their
    // Redis user may be allowed to read only the election's keys.
    distinct.sort_by_key(|(_, roles)| roles.iter().all(|role| role == REDLOCK_ROLE));
    distinct
}

impl Reading {
    async fn query(&mut self, server: &Server, all: &RoleConnections) -> Result<(), NodeError> {
        let mut connection = all.connection(&slot(server), server).await?;
        // Redis 6 takes only one section at a time.
        for (section, answer) in [
            ("default", &mut self.info),
            ("commandstats", &mut self.commands),
        ] {
            let info = redis::cmd("INFO").arg(section).take();
            match info
                .query_async(&mut connection)
                .await
                .map_err(NodeError::from)
            {
                Ok(info) => *answer = Some(info),
                Err(error)
                    if matches!(error.kind, ErrorKind::NoPermission | ErrorKind::Protocol) =>
                {
                    self.errors.insert(format!("the load needs +info: {error}"));
                }
                Err(error) => return Err(error),
            }
        }
        self.databases.insert(server.db, connection);
        Ok(())
    }

    fn is_same_server(&self, other: &Self) -> bool {
        // Some managed services report the same made-up ID for all servers.
        let is_real = |id: &String| id.len() == 40 && id.bytes().any(|digit| digit != b'0');
        let id = self.get("run_id").filter(is_real);
        self.name == other.name || id.is_some() && id == other.get("run_id")
    }

    fn merge(&mut self, other: Self) {
        self.roles.extend(other.roles);
        for (db, connection) in other.databases {
            self.databases.entry(db).or_insert(connection);
        }
        self.info = self.info.take().or(other.info);
        self.commands = self.commands.take().or(other.commands);
        self.failures.extend(other.failures);
        self.errors.extend(other.errors);
    }

    fn get<T: redis::FromRedisValue>(&self, field: &str) -> Option<T> {
        self.info.as_ref()?.get(field)
    }

    /// Returns the number of keys in a database.
    pub(super) fn keys(&self, db: u32) -> u64 {
        let keys = part(self.info.as_ref(), &format!("db{db}"), "keys=");
        keys.unwrap_or(0)
    }

    /// Returns the numbers that need no earlier reading.
    pub(super) fn load(&self) -> ServerLoad {
        let failures = self.failures.iter().map(describe);
        ServerLoad {
            server: self.name.clone(),
            roles: self.roles.iter().cloned().collect(),
            up: !self.databases.is_empty(),
            memory_bytes: self.get("used_memory"),
            max_memory_bytes: self.get("maxmemory"),
            policy: self.get("maxmemory_policy"),
            evicted_keys: self.get("evicted_keys"),
            clients: self.get("connected_clients"),
            max_clients: self.get("maxclients"),
            errors: failures.chain(self.errors.iter().cloned()).collect(),
            ..ServerLoad::default()
        }
    }

    pub(super) fn counters(&self) -> Option<Counters> {
        let cpu = |thread: &str| {
            let seconds = |mode| self.get::<f64>(&format!("used_cpu_{mode}{thread}"));
            Duration::try_from_secs_f64(seconds("sys")? + seconds("user")?).ok()
        };
        let commands = self
            .commands
            .as_ref()
            .filter(|commands| !commands.is_empty());
        let micros = |command| part(commands, command, "usec=").unwrap_or(0);
        let scripts = micros("cmdstat_eval").saturating_add(micros("cmdstat_evalsha"));
        Some(Counters {
            run_id: self.get("run_id"),
            cpu: cpu("_main_thread").or_else(|| cpu(""))?,
            scripts: commands.map(|_| Duration::from_micros(scripts)),
        })
    }

    /// Returns why a role cannot use the server. Returns `None` if role `redlock` fails too, because the election then
    /// reports the server.
    pub(super) fn failure(&self) -> Option<String> {
        let mut failures = self.failures.iter();
        let is_reported = failures.any(|(roles, _)| roles.contains(REDLOCK_ROLE));
        let failures: Vec<_> = self.failures.iter().map(describe).collect();
        (!failures.is_empty() && !is_reported).then(|| failures.join("; "))
    }
}

fn describe((roles, error): &(BTreeSet<String>, NodeError)) -> String {
    let roles = roles.iter().cloned().collect::<Vec<_>>().join(", ");
    format!("role {roles} cannot use it: {error}")
}

/// Returns a number from a field such as `db0:keys=1,expires=0`.
fn part(info: Option<&InfoDict>, field: &str, name: &str) -> Option<u64> {
    let text: String = info?.get(field)?;
    text.split(',')
        .find_map(|part| part.strip_prefix(name))?
        .parse()
        .ok()
}
