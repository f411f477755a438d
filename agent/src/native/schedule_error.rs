//! Reasons why the leader cannot watch the native schedules.
//!
//! The steps of a poll have only a connection, and return a [`QueueError`]. A person must also learn which server is meant, so
//! the duty turns it into a [`ScheduleError`] for the log and for `/status`.

use cabloy_model::problem::ProblemKind;
use redis::RedisError;

use super::role_client::{RoleClient, RoleError};
use crate::limits;
use crate::redis::error::{classify, reason};

/// Reason why a round failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum ScheduleError {
    #[error(transparent)]
    Role(#[from] RoleError),
    #[error("{0} uses the same queues")]
    Shared(String),
    /// The schedules do not fit into the agent's memory.
    #[error("{0}")]
    TooLarge(String),
}

impl ScheduleError {
    /// Returns the value of the field `reason` in the log.
    pub(super) fn reason(&self) -> &'static str {
        match self {
            Self::Role(RoleError::NoServer(_)) => "MissingFile",
            Self::Role(RoleError::Redis { error, .. }) => reason(error.kind),
            Self::Shared(_) => ProblemKind::KeyspaceShared.as_str(),
            Self::TooLarge(_) => "TooLarge",
        }
    }
}

/// Reason why a step failed, without the role and the address of the server.
pub(super) enum QueueError {
    Redis(RedisError),
    /// This other installation uses the same queues.
    Shared(String),
}

impl QueueError {
    pub(super) fn with_server(self, client: &RoleClient<'_>) -> ScheduleError {
        match self {
            Self::Redis(error) if limits::is_exceeded(&error) => {
                ScheduleError::TooLarge(classify(&error).message)
            }
            Self::Redis(error) => client.error(&error).into(),
            Self::Shared(other) => ScheduleError::Shared(other),
        }
    }
}

impl From<RedisError> for QueueError {
    fn from(error: RedisError) -> Self {
        Self::Redis(error)
    }
}
