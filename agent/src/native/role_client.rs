//! Connects to the Redis server of a role, such as `queue`.
//!
//! Each task of `native` knows only the name of a role. The configuration may lack a server for it, and the server may
//! fail. This module gives both failures one type, which names the role and contains no secret.

use redis::RedisError;

use crate::config::files::LoadedConfig;
use crate::redis::Server;
use crate::redis::dial::Connection;
use crate::redis::error::{NodeError, classify};
use crate::redis::role_connections::RoleConnections;

/// Reason why the Redis server of a role is not usable.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum RoleError {
    /// The configuration has no usable server for the role.
    #[error("there is no Redis for role {0}")]
    NoServer(String),
    /// The server does not answer, or refuses a command.
    #[error("role {role} at {address}: {error}")]
    Redis {
        role: String,
        address: String,
        error: NodeError,
    },
}

impl RoleError {
    fn redis(role: &str, server: &Server, error: NodeError) -> Self {
        Self::Redis {
            role: role.to_owned(),
            address: server.name.clone(),
            error,
        }
    }
}

/// Checked connection to the server of a role.
pub(crate) struct RoleClient<'a> {
    pub role: &'a str,
    pub server: &'a Server,
    pub connection: Connection,
}

impl<'a> RoleClient<'a> {
    /// Takes the role's shared connection, and replaces it if it has failed.
    pub(crate) async fn open(
        connections: &RoleConnections,
        loaded: &'a LoadedConfig,
        role: &'a str,
    ) -> Result<Self, RoleError> {
        Self::open_at(connections, role, server_of(loaded, role)?).await
    }

    /// Continues with a connection that was opened for the same files, without a check.
    pub(crate) fn with_connection(
        loaded: &'a LoadedConfig,
        role: &'a str,
        connection: Connection,
    ) -> Result<Self, RoleError> {
        Ok(Self {
            role,
            server: server_of(loaded, role)?,
            connection,
        })
    }

    /// Connects to the server that has the data of a role or client now.
    pub(crate) async fn open_at(
        connections: &RoleConnections,
        role: &'a str,
        server: &'a Server,
    ) -> Result<Self, RoleError> {
        match connections.connection(role, server).await {
            Ok(connection) => Ok(Self {
                role,
                server,
                connection,
            }),
            Err(error) => Err(RoleError::redis(role, server, error)),
        }
    }

    /// Classifies the error of a command, and adds the role and its server.
    pub(crate) fn error(&self, error: &RedisError) -> RoleError {
        RoleError::redis(self.role, self.server, classify(error))
    }
}

fn server_of<'a>(loaded: &'a LoadedConfig, role: &str) -> Result<&'a Server, RoleError> {
    let server = loaded.servers.get(role);
    server.ok_or_else(|| RoleError::NoServer(role.to_owned()))
}
