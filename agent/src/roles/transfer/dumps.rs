//! Copies a key as a whole, with `DUMP` and `RESTORE`.
//!
//! The types of modules have no other way. Only a server of the same or a later version restores a dump.

use cabloy_redlock::ErrorKind;

use super::pieces::{Pieces, max_bytes};
use super::server::{Error, OpenServer, command};
use crate::log::OrLog as _;
use crate::redis::error::classify;

/// A dump is compressed, so a key that needs this many times the size of a piece may still fit into one.
const COMPRESSION: usize = 4;

/// Returns `None` if the key no longer exists.
pub(super) async fn read(pieces: &Pieces<'_>) -> Result<Option<Vec<u8>>, Error> {
    // Measure first, because `DUMP` of a huge key blocks the server, and its result would be too large anyway. The
    // Redis user may lack the permission for `MEMORY USAGE`, so ignore an error.
    let mut measure = command("MEMORY", "USAGE");
    let usage = pieces.server.query(measure.arg(pieces.key)).await;
    let usage: Option<usize> = usage.or_log("measure a key").flatten();
    if usage.is_some_and(|bytes| bytes > COMPRESSION * max_bytes()) {
        return Err(pieces.too_large());
    }
    let dump: Vec<u8> = pieces.read("DUMP", &[] as &[&str]).await?;
    Ok((!dump.is_empty()).then_some(dump))
}

/// Writes a dump to `copy`, which expires after `ttl_ms`.
pub(super) async fn restore(
    to: &OpenServer,
    copy: &[u8],
    ttl_ms: u64,
    dump: &[u8],
) -> Result<(), Error> {
    let mut restore = command("RESTORE", (copy, ttl_ms, dump));
    let restored = restore
        .arg("REPLACE")
        .exec_async(&mut to.connection.clone())
        .await;
    match restored.as_ref().map_err(classify) {
        Err(error) if error.kind == ErrorKind::NoPermission => {
            Err(Error::lacks_permission(to, "+restore"))
        }
        Err(error) if error.kind == ErrorKind::Protocol && !error.is_temporary_refusal() => {
            let address = to.address();
            Err(Error::Uncopyable(format!(
                "{address} refuses its type or version"
            )))
        }
        _ => to.with_address(restored),
    }
}
