//! Connects to a Redis server, and checks that it can serve as a master.
//!
//! A replica, an old version or a missing permission would otherwise fail in the middle of an election. The check also
//! finds out whether the server can lose acknowledged writes, which the protocol needs to know.

use std::sync::Arc;

use cabloy_redlock::ErrorKind;
use futures::TryFutureExt as _;
use redis::{RedisError, RedisResult};

use super::script::{self, Keys};
use crate::redis::Server;
use crate::redis::dial::{self, Connection};
use crate::redis::error::{Detail, NodeError, classify};
use crate::redis::info::{Info, OLDEST_VERSION};
use cabloy_model::names::KEY_PREFIX;

/// Properties of a server at the time of connecting.
#[derive(Clone, Debug)]
pub(super) struct ServerInfo {
    /// Run ID. It changes with each start of the server. Some managed services hide it from scripts.
    pub run_id: Option<Arc<str>>,
    /// Wall clock of the server, in microseconds since 1970.
    pub time: u64,
    /// Whether the server writes to disk before it acknowledges.
    pub durable: bool,
    /// Eviction policy (`maxmemory-policy`), if the user may read it.
    pub eviction_policy: Option<String>,
    /// Whether the server has no memory left.
    pub is_full: bool,
}

/// Connects, loads the scripts, and checks that the user may run them.
///
/// After the login, all commands are sent at once. So the connection to a distant master is ready in time.
pub(super) async fn connect(
    master: &Server,
    keys: &Keys,
) -> Result<(Connection, ServerInfo), NodeError> {
    let connected = async {
        let connection = dial::connect(master, None).await?;
        let (info, WriteCheck { run_id, is_full }, ()) = tokio::try_join!(
            inspect_server(&connection),
            check_writes(&connection, keys),
            script::load(&connection).err_into(),
        )?;
        let info = ServerInfo {
            run_id: run_id.map(Into::into),
            is_full,
            ..info
        };
        Ok((connection, info))
    };
    dial::with_connect_timeout(master, Box::pin(connected)).await
}

/// What a script has found out about a server on which the user may run all commands of the election.
pub(super) struct WriteCheck {
    run_id: Option<String>,
    pub is_full: bool,
}

/// Tries each command of the scripts on a key of its own. Fails with the permission that is missing.
pub(super) async fn check_writes(
    connection: &Connection,
    keys: &Keys,
) -> Result<WriteCheck, NodeError> {
    let (denied_command, run_id, is_full) = script::check_permissions(connection, keys)
        .await
        .map_err(|error| explain_permission_error(&error))?;
    match denied_command {
        None => Ok(WriteCheck { run_id, is_full }),
        Some(command) => Err(NodeError::new(
            ErrorKind::NoPermission,
            format!("+{command} {}", acl_patterns()),
        )
        .with_detail(Detail::DeniedCommand)),
    }
}

/// Returns the keys and channels that the user must be able to access.
fn acl_patterns() -> String {
    format!("~{KEY_PREFIX}* &{KEY_PREFIX}*")
}

/// Names the missing permission if the user may run scripts but not access the keys.
fn explain_permission_error(error: &RedisError) -> NodeError {
    let mut error = classify(error);
    if error.detail == Detail::DeniedKeys {
        error.message = acl_patterns();
    }
    error
}

/// Reads what needs no script. The user may be allowed to read only the time.
async fn inspect_server(connection: &Connection) -> Result<ServerInfo, NodeError> {
    let time = async || {
        redis::cmd("TIME")
            .query_async(&mut connection.clone())
            .await
    };
    let (info, time, on_disk) = tokio::join!(
        Info::read(connection),
        time(),
        writes_are_on_disk(connection)
    );
    let (seconds, micros): (u64, u64) = time?;
    let info = info?;
    info.check_role()?;
    info.check_version(OLDEST_VERSION)?;

    let keeps_keys = info.policy.is_some() && info.evicting_policy().is_none();
    Ok(ServerInfo {
        run_id: None,
        time: seconds * 1_000_000 + micros,
        // If the server hides its configuration, assume that it can lose acknowledged writes.
        durable: on_disk.unwrap_or(false) && keeps_keys,
        eviction_policy: info.policy,
        is_full: false,
    })
}

/// Returns whether the server writes to disk before it acknowledges. Managed services often refuse `CONFIG GET`. The
/// agents then assume that the server may lose its last writes.
async fn writes_are_on_disk(connection: &Connection) -> RedisResult<bool> {
    let setting_is = async |name: &str, wanted: &str| {
        let mut command = redis::cmd("CONFIG");
        command.arg("GET").arg(name);
        let answer: RedisResult<(String, String)> =
            command.query_async(&mut connection.clone()).await;
        answer.map(|(_, value)| value == wanted)
    };
    let (has_log, syncs_always) = tokio::try_join!(
        setting_is("appendonly", "yes"),
        setting_is("appendfsync", "always")
    )?;
    Ok(has_log && syncs_always)
}
