//! Reads a server's version, role, memory and replicas from `INFO`.
//!
//! Managed services and access control lists may hide any part of it. So each value is optional, and a check passes if
//! its value is hidden.

use cabloy_redlock::ErrorKind;
use redis::{InfoDict, RedisResult, ServerErrorKind};

use super::dial::Connection;
use super::error::{NodeError, classify};

/// Major and minor version of Redis.
pub(crate) type Version = (u32, u32);

/// Oldest version that `BullMQ` and the election support.
pub(crate) const OLDEST_VERSION: Version = (5, 0);

/// Length of a run ID. Some managed services make up a shorter one.
const RUN_ID_LENGTH: usize = 40;

/// Properties of a server.
#[derive(Debug, Default)]
pub(crate) struct Info {
    version: Option<String>,
    is_replica: bool,
    /// ID of the server's process.
    pub run_id: Option<String>,
    /// Its `maxmemory-policy`.
    pub policy: Option<String>,
    /// Memory that is free below `maxmemory`, in bytes. `None` without a limit.
    pub free_memory: Option<u64>,
    /// Number of replicas, including those that still synchronize.
    pub connected_replicas: Option<usize>,
    /// Number of replicas that are known to be online. Only these confirm writes.
    pub online_replicas: usize,
}

impl Info {
    pub(crate) async fn read(connection: &Connection) -> RedisResult<Self> {
        let mut commands = redis::pipe();
        // Before version 7, the command takes only one section.
        for section in ["server", "memory", "replication"] {
            commands.cmd("INFO").arg(section);
        }
        let sections: Vec<RedisResult<String>> = commands
            .ignore_errors()
            .query_async(&mut connection.clone())
            .await?;
        let mut text = String::new();
        for section in sections {
            match section {
                Ok(section) => text += &section,
                // A server that is busy or loading will answer later, so its refusal does not mean "hidden".
                Err(error) if classify(&error).is_temporary_refusal() => return Err(error),
                // The server hides this section.
                Err(_) => {}
            }
        }
        Ok(Self::parse(&text))
    }

    pub(crate) fn parse(text: &str) -> Self {
        let fields = InfoDict::new(text);
        let limit = fields.get::<u64>("maxmemory").filter(|limit| *limit > 0);
        let used = fields.get("used_memory").unwrap_or_default();
        Self {
            is_replica: fields
                .get::<String>("role")
                .is_some_and(|role| role == "slave"),
            version: fields.get("redis_version"),
            run_id: fields
                .get("run_id")
                .filter(|id: &String| id.len() == RUN_ID_LENGTH),
            policy: fields.get("maxmemory_policy"),
            free_memory: limit.map(|limit| limit.saturating_sub(used)),
            connected_replicas: fields.get("connected_slaves"),
            online_replicas: text.matches("state=online").count(),
        }
    }

    /// Fails for a replica. If the host is a stable DNS name, the next connection may reach the master.
    pub(crate) fn check_role(&self) -> RedisResult<()> {
        if self.is_replica {
            let kind = redis::ErrorKind::Server(ServerErrorKind::ReadOnly);
            return Err((kind, "the server is a replica").into());
        }
        Ok(())
    }

    /// Fails for a server that is older than `oldest`.
    pub(crate) fn check_version(&self, oldest: Version) -> Result<(), NodeError> {
        let version = self.version.as_deref().unwrap_or_default();
        let mut numbers = version.split('.').map(str::parse::<u32>);
        match (numbers.next(), numbers.next()) {
            (Some(Ok(major)), Some(Ok(minor))) if (major, minor) < oldest => Err(NodeError::new(
                ErrorKind::Protocol,
                format!(
                    "it is Redis {major}.{minor}, which is too old: use version {}.{} or later",
                    oldest.0, oldest.1
                ),
            )),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_before_5_is_named_and_a_hidden_one_passes() {
        let check = |text| Info::parse(text).check_version(OLDEST_VERSION);
        let refusal = check("redis_version:4.0.14\r\n").unwrap_err();
        assert!(refusal.message.starts_with("it is Redis 4.0,"), "{refusal}");
        for text in ["redis_version:5.0.0\r\n", "redis_version:10.2.1\r\n", ""] {
            assert_eq!(check(text), Ok(()));
        }
    }
}
