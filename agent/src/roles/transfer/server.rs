//! Sends commands to one of the two servers of a move.
//!
//! A person who reads why a move is stuck must know which server to fix. So each error gets the server's address.

use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::role_move::Doubt;
use cabloy_redlock::ErrorKind;
use redis::{Cmd, FromRedisValue, Pipeline, RedisError, RedisResult, ToRedisArgs};

use super::wait_reason::WaitReason;
use crate::bullmq::scan::Scan;
use crate::limits;
use crate::redis::Server;
use crate::redis::dial::{Connection, FAILOVER, MasterStatus};
use crate::redis::error::{Detail, NodeError, classify, classify_io};
use crate::redis::keyspace_owners::Owners;
use crate::redis::role_connections::{RoleConnections, connect_to_read};

/// Reason why a move makes no progress.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    /// This agent cannot work on the move, for example because its pod drains, has an older revision, or lacks a
    /// password.
    #[error("this agent cannot carry it out")]
    Unable(WaitReason),
    #[error("another agent carries it out")]
    LeaseTaken,
    #[error("no connection to {0} ({1})")]
    NoConnection(String, NodeError),
    #[error("{0} refused a command ({1})")]
    Refused(String, String),
    /// The error names the permission that the user lacks.
    #[error("{0} refused a command ({1})")]
    CommandDenied(String, NodeError),
    #[error("{0} may no longer be the master, because {1}")]
    Unconfirmed(String, &'static str),
    #[error("a job or key on {0} cannot move, because {1}")]
    TooLarge(String, String),
    /// Some keys cannot be copied, but others can. The text says why.
    #[error("{0}")]
    Uncopyable(String),
    /// A check has failed. The text says what to change.
    #[error("{0}")]
    CheckFailed(String),
    /// The data may belong to another app. A person must decide.
    #[error("{1}")]
    OwnershipUnclear(Doubt, String),
}

impl Error {
    pub(crate) fn wait_reason(&self) -> WaitReason {
        match self {
            Self::Unable(reason) => reason.clone(),
            Self::LeaseTaken => WaitReason::LeaseTaken,
            Self::CheckFailed(_) | Self::OwnershipUnclear(..) => WaitReason::CheckFailed,
            Self::NoConnection(..)
            | Self::Refused(..)
            | Self::CommandDenied(..)
            | Self::Unconfirmed(..)
            | Self::TooLarge(..)
            | Self::Uncopyable(_) => WaitReason::ServerFailed,
        }
    }

    /// Returns whether a server has not answered at all.
    pub(crate) fn is_silence(&self) -> bool {
        matches!(
            self,
            Self::NoConnection(_, error)
                if matches!(error.kind, ErrorKind::Unreachable | ErrorKind::Timeout)
        )
    }

    /// Returns whether the server fails as one does during a restart.
    pub(crate) fn may_be_restart(&self) -> bool {
        self.is_silence()
            || matches!(self, Self::NoConnection(_, error) if error.kind == ErrorKind::Loading)
    }

    /// Returns the error for a key whose copy needs these permissions, such as `+dump`.
    pub(super) fn lacks_permission(server: &OpenServer, permissions: &str) -> Self {
        Self::Uncopyable(format!("allow {permissions} on {}", server.address()))
    }

    /// Returns the cause if it lies in the key that was being copied, so that the copy of other keys can continue.
    pub(crate) fn why_uncopyable(&self) -> Option<&str> {
        match self {
            Self::TooLarge(_, reason) | Self::Uncopyable(reason) => Some(reason),
            _ => None,
        }
    }
}

/// Server of a move, with a connection.
#[derive(Clone)]
pub(crate) struct OpenServer {
    pub(crate) master: Server,
    pub(crate) connection: Connection,
}

impl OpenServer {
    pub(crate) async fn connect(
        master: Server,
        connections: &RoleConnections,
    ) -> Result<Self, Error> {
        let address = master.address();
        let connection = connections
            .connection(&address, &master)
            .await
            .map_err(|error| Error::NoConnection(address, error))?;
        Ok(Self { master, connection })
    }

    /// Connects to a server that may be a replica.
    pub(crate) async fn connect_to_read(master: Server) -> Result<Self, Error> {
        let connection = connect_to_read(&master).await;
        let connection =
            connection.map_err(|error| Error::NoConnection(master.address(), error))?;
        Ok(Self { master, connection })
    }

    pub(crate) fn address(&self) -> String {
        self.master.address()
    }

    pub(crate) async fn query<T: FromRedisValue>(&self, command: &Cmd) -> Result<T, Error> {
        let answer = command.query_async(&mut self.connection.clone()).await;
        self.with_address(answer)
    }

    pub(crate) async fn query_all<T: FromRedisValue>(&self, pipe: &Pipeline) -> Result<T, Error> {
        let answer = pipe.query_async(&mut self.connection.clone()).await;
        self.with_address(answer)
    }

    /// Returns the answer of a command that reads one type, or `None` if the key has another type.
    pub(crate) async fn read<T: FromRedisValue>(&self, command: &Cmd) -> Result<Option<T>, Error> {
        match command.query_async(&mut self.connection.clone()).await {
            Err(error) if error.code() == Some("WRONGTYPE") => Ok(None),
            answer => self.with_address(answer).map(Some),
        }
    }

    /// Returns the answer, or `None` if the server does not offer the command or its keys to this user.
    pub(crate) async fn query_if_allowed<T: FromRedisValue>(
        &self,
        command: &Cmd,
    ) -> Result<Option<T>, Error> {
        self.unless_denied(command.query_async(&mut self.connection.clone()).await)
    }

    pub(crate) fn unless_denied<T>(&self, answer: RedisResult<T>) -> Result<Option<T>, Error> {
        match answer {
            Err(error) if matches!(error.code(), Some("NOPERM" | "ERR" | "WRONGTYPE")) => Ok(None),
            answer => self.with_address(answer).map(Some),
        }
    }

    /// Returns the next keys of a search, and whether they are the last ones.
    pub(crate) async fn scan(
        &self,
        scan: &mut Scan,
        pattern: &str,
    ) -> Result<(Vec<Vec<u8>>, bool), Error> {
        self.with_address(scan.next_bytes(&mut self.connection.clone(), pattern).await)
    }

    /// Adds the address to the error of a command.
    pub(crate) fn with_address<T>(&self, answer: RedisResult<T>) -> Result<T, Error> {
        answer.map_err(|error| self.command_error(&error))
    }

    /// Adds the address to the error of a new connection.
    pub(crate) fn connection_with_address<T>(
        &self,
        opened: Result<T, NodeError>,
    ) -> Result<T, Error> {
        opened.map_err(|error| Error::NoConnection(self.address(), error))
    }

    pub(crate) fn closed(&self) -> Error {
        let closed = std::io::Error::from(std::io::ErrorKind::ConnectionReset);
        Error::NoConnection(self.address(), classify_io(&closed))
    }

    /// Fails unless the sentinels confirm that the server is the master. Returns the number of replicas that they could
    /// promote, which is 0 without sentinels.
    pub(crate) async fn confirm_master(&self) -> Result<usize, Error> {
        let reason = match self.connection.master_status().await {
            None => return Ok(0),
            Some(MasterStatus::Confirmed { replicas }) => return Ok(replicas),
            Some(MasterStatus::FailingOver | MasterStatus::Replaced) => FAILOVER,
            Some(MasterStatus::Unknown) => "most of its sentinels do not answer",
        };
        Err(Error::Unconfirmed(self.address(), reason))
    }

    /// Adds the address to the refusal of a command.
    pub(crate) fn refusal(&self, error: NodeError) -> Error {
        let address = self.address();
        match error.kind {
            ErrorKind::Unreachable | ErrorKind::Timeout => Error::NoConnection(address, error),
            ErrorKind::OutOfMemory => {
                Error::Refused(address, "it is full: raise its maxmemory".to_owned())
            }
            _ if error.detail == Detail::DeniedCommand => Error::CommandDenied(address, error),
            _ => Error::Refused(address, error.to_string()),
        }
    }

    fn command_error(&self, error: &RedisError) -> Error {
        let address = self.address();
        match (error.code(), error.detail()) {
            _ if limits::is_exceeded(error) => Error::TooLarge(address, classify(error).message),
            _ if error.is_io_error() => Error::NoConnection(address, classify(error)),
            (Some("NOQUEUE"), Some(detail)) => Error::Refused(address, detail.to_owned()),
            _ => self.refusal(classify(error)),
        }
    }
}

/// Returns the installations that use the keys with this prefix.
pub(crate) async fn read_owners(
    server: &OpenServer,
    prefix: &str,
    file: &AgentFile,
) -> Result<Owners, Error> {
    server.with_address(Owners::read(&mut server.connection.clone(), prefix, file).await)
}

/// Returns the call of a script, to which the caller adds arguments. It can use the functions of `value.lua`.
pub(crate) fn script<K: ToRedisArgs>(code: &str, keys: &[K]) -> Cmd {
    let mut call = redis::cmd("EVAL");
    call.arg([include_str!("lines.lua"), include_str!("value.lua"), code].concat());
    call.arg(keys.len()).arg(keys);
    call
}

/// Returns a command with its first argument.
pub(crate) fn command(name: &str, first: impl ToRedisArgs) -> Cmd {
    let mut command = redis::cmd(name);
    command.arg(first);
    command
}
