//! The socket on which `cabloy-agent drain` requests a drain: its server and its client. `shutdown` does the drain.
//!
//! The agent must release its lease before the app ends. Both processes use a Unix socket in the state folder, because
//! requests that are forged through the app cannot reach it. A connection requests the drain, and the response comes
//! when the drain is done.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{UnixListener, UnixStream};

use crate::log::OrLog as _;
use crate::pod::shutdown::Drainer;

/// Name of the socket in the state folder.
const SOCKET: &str = "agent.sock";

/// Response after a drain.
const DRAINED: &[u8] = b"drained\n";

/// Timeout of the client. It is longer than the agent's own limit for a drain.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Reason why the agent was not drained.
#[derive(Debug, thiserror::Error)]
pub enum DrainError {
    /// No agent listens on the socket.
    #[error("no agent answers on {}", socket.display())]
    NoAgent {
        /// Path of the socket.
        socket: PathBuf,
        /// Error of the operating system.
        source: io::Error,
    },
    /// The agent ended during the drain, or took too long.
    #[error("the agent on {} did not say that it is drained", socket.display())]
    NoAnswer {
        /// Path of the socket.
        socket: PathBuf,
    },
}

/// Server side of the socket.
#[derive(Debug)]
pub struct DrainSocket {
    listener: UnixListener,
    /// Whether another agent process has run in the pod before.
    pub found_predecessor: bool,
}

impl DrainSocket {
    /// Listens in the state folder.
    ///
    /// # Errors
    /// Returns an error if the socket cannot be created.
    pub fn bind(state_dir: &Path) -> io::Result<Self> {
        let path = state_dir.join(SOCKET);
        let found_predecessor = match std::fs::remove_file(&path) {
            Ok(()) => true,
            Err(error) if error.kind() == io::ErrorKind::NotFound => false,
            Err(error) => return Err(error),
        };
        Ok(Self {
            listener: UnixListener::bind(path)?,
            found_predecessor,
        })
    }

    /// Drains the agent on each connection.
    pub async fn serve(self, drain: Drainer) {
        while let Some((mut stream, _)) = self
            .listener
            .accept()
            .await
            .or_log("accept a drain request")
        {
            drain.drain().await;
            // The client may have stopped waiting.
            _ = stream.write_all(DRAINED).await;
        }
    }
}

/// Drains the agent with this state folder. Returns when it neither leads nor is a candidate.
///
/// # Errors
/// See [`DrainError`].
pub async fn drain(state_dir: &Path) -> Result<(), DrainError> {
    let socket = state_dir.join(SOCKET);
    let mut stream = match UnixStream::connect(&socket).await {
        Ok(stream) => stream,
        Err(source) => return Err(DrainError::NoAgent { socket, source }),
    };
    let mut answer = Vec::new();
    let read = tokio::time::timeout(TIMEOUT, stream.read_to_end(&mut answer)).await;
    if matches!(read, Ok(Ok(_))) && answer == DRAINED {
        Ok(())
    } else {
        Err(DrainError::NoAnswer { socket })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_a_restarted_agent_recovers_calls() {
        let dir = tempfile::tempdir().unwrap();
        let first = DrainSocket::bind(dir.path()).unwrap();
        assert!(!first.found_predecessor);
        drop(first);
        assert!(DrainSocket::bind(dir.path()).unwrap().found_predecessor);
    }
}
