//! Tests whether a role can use a server. Edits, `cabloy-agent probe` and moves all use this test. It writes nothing.
//!
//! A login proves little. A proxy in front of a Redis Cluster answers everything except scripts with several keys, and
//! a Service over a master and its replicas works on some connections.

use cabloy_model::enums::Framework;
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::names::{
    BROADCAST_ROLE, CACHE_ROLE, DEFAULT_CONNECTION, QUEUE_ROLE, REDLOCK_ROLE,
};
use cabloy_model::role_contents::RoleContents;
use cabloy_redlock::ErrorKind;
use redis::Cmd;

use super::Server;
use super::dial::Connection;
use super::error::{Detail, NodeError};
use super::info::{Info, OLDEST_VERSION, Version};
use super::role_connections::connect;

/// Number of further connections to a master that has no replicas. They find a Service over unrelated servers.
const FEW_CONNECTIONS: usize = 3;

/// Number of further connections otherwise. Agents repeat a failed test for days, and one lucky pass applies the edit.
/// With one replica beside the master, the chance of that is one in a billion.
const MANY_CONNECTIONS: usize = 29;

/// Roles of Vona that have caches.
const VONA_CACHES: [&str; 4] = [DEFAULT_CONNECTION, CACHE_ROLE, "model", "summer"];

/// Vona reads its caches with `GETEX`.
const OLDEST_FOR_VONA_CACHE: Version = (6, 2);

impl Info {
    /// Returns the policy if it lets the server delete keys that do not expire.
    pub(crate) fn evicting_policy(&self) -> Option<&str> {
        self.policy
            .as_deref()
            .filter(|policy| policy.starts_with("allkeys"))
    }
}

/// What a role needs of its server.
#[derive(Clone, Debug, Default)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each need is independent of the others"
)]
pub(crate) struct Requirements {
    /// Start of its keys. If it is unknown, an access control list may refuse the keys of the test.
    pub prefix: Option<String>,
    /// Whether it has only channels, and no keys.
    pub only_publishes: bool,
    pub runs_scripts: bool,
    pub has_vona_cache: bool,
    /// Whether the server must not evict its keys.
    pub keeps_keys: bool,
}

impl Requirements {
    /// Returns the needs of a role. Without the agent's file, they follow from the role's name alone.
    pub(crate) fn of_role(role: &str, file: Option<&AgentFile>) -> Self {
        let queues = file.and_then(|file| file.queues.as_ref());
        let has_jobs = role == QUEUE_ROLE || queues.is_some_and(|queues| queues.role == role);
        let framework = file.map(|file| file.app.framework);
        let is_generic = framework == Some(Framework::Generic);
        let is_vona = framework == Some(Framework::Vona);
        let contents = RoleContents::of(framework.unwrap_or(Framework::Generic), role);
        Self {
            prefix: None,
            only_publishes: role == BROADCAST_ROLE,
            runs_scripts: has_jobs || role == REDLOCK_ROLE || role == "limiter" && !is_generic,
            has_vona_cache: is_vona && VONA_CACHES.contains(&role),
            keeps_keys: has_jobs || !contents.may_be_lost(),
        }
    }

    /// Returns two keys that do not exist. A cluster has them in different slots.
    fn keys(&self) -> [String; 2] {
        let prefix = self.prefix.as_deref().unwrap_or_default();
        ["1", "2"].map(|number| format!("{prefix}cabloy-agent:test:{number}"))
    }

    /// Returns a write that changes nothing, because its key does not exist. A replica and a full server refuse it.
    pub(crate) fn noop_write(&self) -> Cmd {
        let [key, _] = self.keys();
        redis::cmd("SET").arg(key).arg("").arg("XX").take()
    }

    /// Fails if the server may evict keys that the role needs.
    pub(crate) fn check_policy(&self, info: &Info) -> Result<(), NodeError> {
        match info.evicting_policy() {
            Some(policy) if self.keeps_keys => Err(NodeError::new(
                ErrorKind::Protocol,
                format!(
                    "it may evict the role's data, because its maxmemory-policy is {policy}: \
                     set it to noeviction"
                ),
            )),
            _ => Ok(()),
        }
    }
}

/// Tests a server. Returns a connection to it, and its `INFO`.
pub(crate) async fn check_server(
    server: &Server,
    needs: &Requirements,
) -> Result<(Connection, Info), NodeError> {
    let mut connection = connect_to_master(server, needs).await?;
    let info = Info::read(&connection).await?;
    if needs.has_vona_cache {
        info.check_version(OLDEST_FOR_VONA_CACHE)?;
    } else if needs.runs_scripts {
        info.check_version(OLDEST_VERSION)?;
    }
    check_two_keys(&mut connection, needs).await?;
    needs.check_policy(&info)?;
    // Sentinels name one server.
    if !server.has_sentinels() {
        check_further_connections(server, needs, &info).await?;
    }
    Ok((connection, info))
}

async fn connect_to_master(server: &Server, needs: &Requirements) -> Result<Connection, NodeError> {
    let mut connection = connect(server).await?;
    let written = needs.noop_write().exec_async(&mut connection).await;
    match written.map_err(NodeError::from) {
        Err(error) if error.kind == ErrorKind::NoPermission && needs.only_publishes => {}
        Err(error) if error.detail == Detail::DeniedKeys && needs.prefix.is_none() => {}
        written => written?,
    }
    Ok(connection)
}

async fn check_two_keys(
    connection: &mut Connection,
    needs: &Requirements,
) -> Result<(), NodeError> {
    let command = if needs.runs_scripts {
        let script = "return {redis.call('GET', KEYS[1]), redis.call('GET', KEYS[2])}";
        redis::cmd("EVAL")
            .arg(script)
            .arg(2)
            .arg(&needs.keys())
            .take()
    } else {
        Cmd::exists(&needs.keys())
    };
    match command
        .exec_async(connection)
        .await
        .map_err(NodeError::from)
    {
        // The write has tested the keys.
        Err(error) if error.detail == Detail::DeniedKeys => Ok(()),
        Err(error) if error.kind == ErrorKind::NoPermission && !needs.runs_scripts => Ok(()),
        result => result,
    }
}

/// Fails if the address leads to more than one server. Connections follow each other, so that they need few slots.
async fn check_further_connections(
    server: &Server,
    needs: &Requirements,
    first: &Info,
) -> Result<(), NodeError> {
    let count = match first.connected_replicas {
        Some(0) => FEW_CONNECTIONS,
        Some(_) | None => MANY_CONNECTIONS,
    };
    for _ in 0..count {
        let connection = match connect_to_master(server, needs).await {
            Err(error) if error.kind == ErrorKind::ReadOnly => {
                let message =
                    "some connections reach a replica: name the master alone, or its sentinels";
                return Err(NodeError::new(error.kind, message));
            }
            connected => connected?,
        };
        if first.run_id.is_some() && Info::read(&connection).await?.run_id != first.run_id {
            return Err(NodeError::new(
                ErrorKind::Protocol,
                "several servers answer at this address: name one of them",
            ));
        }
    }
    Ok(())
}
