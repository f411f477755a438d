//! Memory that agents leave free on a server.
//!
//! The app's queues or other roles may be there too, and must not find the server full because of a copy or its records.

use super::checks::Capacity;
use super::server::{Error, OpenServer};

/// Number of bytes that stay free. `None` if the server never refuses a write for lack of memory.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Reserve(pub(crate) Option<u64>);

impl Reserve {
    /// Returns a fifth of the memory that is free now.
    pub(crate) async fn of(server: &OpenServer) -> Result<Self, Error> {
        let Capacity { info, .. } = Capacity::read(server).await?;
        // A server that evicts any key is always full, and the test of an edit allows it only for caches.
        if info.evicting_policy().is_some() {
            return Ok(Self(None));
        }
        Ok(Self(info.free_memory.map(|free| free / 5)))
    }

    pub(crate) async fn is_reached(self, server: &OpenServer) -> Result<bool, Error> {
        let Self(Some(reserve)) = self else {
            return Ok(false);
        };
        let Capacity { info, .. } = Capacity::read(server).await?;
        Ok(info.free_memory.is_some_and(|free| free <= reserve))
    }
}

/// Returns the error of a copy that has reached the reserve.
pub(crate) fn nearly_full(server: &OpenServer, copied: u64) -> Error {
    Error::CheckFailed(format!(
        "{} is nearly full after {copied} keys: raise its maxmemory",
        server.address()
    ))
}
