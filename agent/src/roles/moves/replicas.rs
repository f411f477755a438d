//! Waits until the replicas of the new server confirm the writes of a move.
//!
//! Redis replicates asynchronously, so a failover can lose jobs that the master has already accepted. The move
//! therefore sends `WAIT` after it has written them.

use crate::redis::error::classify;
use crate::roles::transfer::checks::Capacity;
use crate::roles::transfer::server::{Error, OpenServer, command};

/// Timeout for replicas to confirm a batch, in milliseconds.
const REPLICA_TIMEOUT_MS: u64 = 2_000;

impl Capacity {
    /// Waits until no failover can lose the writes of this connection. Returns a warning if the server does not allow
    /// it.
    pub(super) async fn await_replicas(
        &self,
        server: &OpenServer,
    ) -> Result<Option<String>, Error> {
        // A master no longer counts a replica that a failover has just promoted, but the sentinels still do. Take the
        // larger number, so that `WAIT` fails on a former master.
        let replicas = server
            .confirm_master()
            .await?
            .max(self.info.online_replicas);
        if replicas == 0 {
            return Ok(None);
        }
        let address = &self.address;
        let mut wait = command("WAIT", replicas);
        wait.arg(REPLICA_TIMEOUT_MS);
        match wait.query_async(&mut server.connection.clone()).await {
            Ok(confirmed) if replicas <= confirmed => Ok(None),
            Ok(confirmed) => Err(Error::CheckFailed(format!(
                "only {confirmed} of the {replicas} replicas of {address} confirm new jobs: \
                 repair or remove the others"
            ))),
            Err(error) if error.is_io_error() || classify(&error).is_temporary_refusal() => {
                server.with_address(Err(error))
            }
            Err(_) => Ok(Some(format!(
                "{address} refuses WAIT, so a failover during the move can lose jobs"
            ))),
        }
    }
}
