//! Connections to the Redis servers of the app's roles. Each role has one connection, which is opened at first use.
//!
//! A cached connection may be dead, or lead to a master that has become a replica. So each use checks it first. If a
//! caller gets an error, it knows that none of its commands was sent.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use cabloy_redlock::ErrorKind;
use parking_lot::Mutex;
use redis::RedisResult;
use tokio::time::timeout;

use crate::redis::Server;
use crate::redis::dial::{self, Connection};
use crate::redis::error::{NodeError, classify};
use crate::redis::info::Info;

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Timeout for the check of an open connection.
const CHECK_TIMEOUT: Duration = Duration::from_secs(1);

/// Connections by role.
#[derive(Debug, Default)]
pub struct RoleConnections {
    slots: Mutex<BTreeMap<String, Arc<ConnectionSlot>>>,
}

/// Connection of one role. The first user locks it and connects. Others wait and share the result.
type ConnectionSlot = tokio::sync::Mutex<Option<CachedConnection>>;

/// Result of the last attempt to connect.
#[derive(Debug)]
struct CachedConnection {
    server: Server,
    /// Time of that attempt.
    at: Instant,
    connection: Result<Connection, NodeError>,
}

impl RoleConnections {
    /// Returns a checked connection to the server of a role.
    ///
    /// # Errors
    /// Returns an error if the connection fails. In this case, no command was sent except for the login and the check.
    pub async fn connection(&self, role: &str, server: &Server) -> Result<Connection, NodeError> {
        let started = Instant::now();
        let slot = Arc::clone(self.slots.lock().entry(role.to_owned()).or_default());
        let mut slot = slot.lock().await;
        let before = slot.take().filter(|known| {
            known.server.same_address(server) && known.server.same_credentials(server)
        });
        let connection = match before {
            // Another caller has connected, or failed to, while this one waited for the lock.
            Some(known) if known.at >= started => known.connection,
            Some(CachedConnection {
                connection: Ok(connection),
                ..
            }) if is_alive(connection.clone()).await => Ok(connection),
            _ => connect(server).await,
        };
        *slot = Some(CachedConnection {
            server: server.clone(),
            at: Instant::now(),
            connection: connection.clone(),
        });
        connection
    }

    /// Closes the connections of all roles that are not `wanted`, as soon as nothing uses them.
    pub fn retain(&self, wanted: impl Fn(&str) -> bool) {
        let mut slots = self.slots.lock();
        slots.retain(|role, _| wanted(role));
    }
}

async fn is_alive(mut connection: Connection) -> bool {
    match timeout(CHECK_TIMEOUT, check(&mut connection)).await {
        Ok(Ok(())) => true,
        Ok(Err(error)) => {
            tracing::debug!(error = %classify(&error), "replaces a connection that has failed");
            false
        }
        Err(_elapsed) => {
            tracing::debug!("replaces a connection that does not answer");
            false
        }
    }
}

/// Checks that the server answers and is a master. A server that does not report its role counts as a master.
async fn check(connection: &mut Connection) -> RedisResult<()> {
    let mut info = redis::cmd("INFO");
    match info
        .arg("replication")
        .query_async::<String>(connection)
        .await
    {
        Ok(replication) => Info::parse(&replication).check_role(),
        Err(error) => match classify(&error).kind {
            ErrorKind::NoPermission | ErrorKind::Protocol => Ok(()),
            _ => Err(error),
        },
    }
}

/// Opens a connection for reading, which may lead to a replica.
pub(crate) async fn connect_to_read(server: &Server) -> Result<Connection, NodeError> {
    let connected = dial::connect(server, Some(RESPONSE_TIMEOUT));
    dial::with_connect_timeout(server, Box::pin(connected)).await
}

/// Opens a connection, and checks it.
pub(crate) async fn connect(server: &Server) -> Result<Connection, NodeError> {
    let connected = async {
        let mut connection = dial::connect(server, Some(RESPONSE_TIMEOUT)).await?;
        check(&mut connection).await?;
        Ok(connection)
    };
    dial::with_connect_timeout(server, Box::pin(connected)).await
}
