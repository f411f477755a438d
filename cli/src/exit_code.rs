//! Why a command does not end with exit code 0.

use std::process::ExitCode;

/// Reason for an exit code other than 0. Scripts rely on the codes.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// The answer is no: a run failed, a check found a fault, or a file is refused.
    #[error("{0:#}")]
    No(anyhow::Error),
    /// The answer is no, and the output has already said why.
    #[error("")]
    Shown,
    /// Wrong usage, or no such app or schedule.
    #[error("{0}")]
    Usage(String),
    /// The cluster does not answer, or the user lacks a right.
    #[error("{0}")]
    Cluster(String),
    /// A run or a deploy has no result yet. A script must not request the run again.
    #[error("{0}")]
    Pending(String),
}

impl Failure {
    pub fn code(&self) -> ExitCode {
        ExitCode::from(match self {
            Self::No(_) | Self::Shown => 1,
            Self::Usage(_) => 2,
            Self::Cluster(_) => 3,
            Self::Pending(_) => 4,
        })
    }
}

impl From<anyhow::Error> for Failure {
    fn from(error: anyhow::Error) -> Self {
        Self::No(error)
    }
}

/// Returns the error for a request that only schedules of the resource support.
pub fn needs_takeover(action: &str) -> Failure {
    Failure::Usage(format!(
        "a native schedule cannot {action}: a schedule of the resource can, and replaces it \
         with takesOver"
    ))
}
