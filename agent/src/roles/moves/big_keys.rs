//! Copies and compares keys that are too big for one command. That takes long, so the mover renews its lease meanwhile.

use sha2::{Digest as _, Sha256};

use super::Mover;
use super::queues::Fields;
use crate::roles::transfer::big_keys::{COPY_TTL_MS, Kind, Reader};
use crate::roles::transfer::server::{Error, OpenServer, command, script};

impl Mover {
    /// Copies a key to `copy` on the server `to`, where it expires unless the caller renames it. Returns whether the
    /// copy has as many elements as the key has now.
    pub(super) async fn copy_in_pieces(
        &mut self,
        (from, key): (&OpenServer, &[u8]),
        (to, copy): (&OpenServer, &[u8]),
    ) -> Result<bool, Error> {
        to.query::<()>(&command("UNLINK", copy)).await?;
        let Some(mut reader) = Reader::open(from, key).await? else {
            return Ok(true);
        };
        while reader.copy_piece(to, copy).await? {
            self.renew_lease().await?;
        }
        Ok(from.query::<u64>(&reader.size(key)).await?
            == to.query::<u64>(&reader.size(copy)).await?)
    }

    /// Copies the hash of a job with much data to `copy`. Its data is one field, so pieces cannot split it. Plain
    /// commands block Redis for a much shorter time than a script.
    ///
    /// The new server may have begun as a copy of the old one. So this also tells `put.lua` whether the job at
    /// `job_key` there has the same data.
    pub(super) async fn copy_big_job(
        &mut self,
        (from, key): (&OpenServer, &[u8]),
        (to, copy): (&OpenServer, &[u8]),
        job_key: &[u8],
    ) -> Result<(), Error> {
        let other = data_digest(to, job_key).await?;
        let is_same = other.is_some() && other == data_digest(from, key).await?;

        let fields: Fields = from.query(&command("HGETALL", key)).await?;
        let mut write = redis::pipe();
        write.cmd("UNLINK").arg(copy);
        // Another agent may have delivered the job meanwhile.
        if !fields.is_empty() {
            write.cmd("HSET").arg(copy).arg(fields);
            write.cmd("PEXPIRE").arg(copy).arg(COPY_TTL_MS);
            write.cmd("SET").arg(comparison_key(copy)).arg(is_same);
            write.arg("PX").arg(COPY_TTL_MS);
        }
        to.query_all::<()>(&write).await?;
        self.renew_lease().await
    }

    /// Returns a digest of a key of any size that is the same on all servers, or `None` if there is no such key.
    pub(super) async fn digest(
        &mut self,
        server: &OpenServer,
        key: &[u8],
    ) -> Result<Option<String>, Error> {
        let code = "local value = read(KEYS[1]) return value and value[2] and digest(value)";
        if let Some(digest) = server.query(&script(code, &[key])).await? {
            return Ok(Some(digest));
        }
        let Some(mut reader) = Reader::open(server, key).await? else {
            return Ok(None);
        };
        // A sum does not depend on the order in which a server scans a set or a hash.
        let mut sum = 0_u128;
        let mut position = 0_u64;
        while let Some(piece) = reader.next().await? {
            self.renew_lease().await?;
            let has_pairs = matches!(reader.kind, Kind::Hash | Kind::SortedSet);
            for entry in piece.chunks(if has_pairs { 2 } else { 1 }) {
                sum = sum.wrapping_add(entry_digest(reader.kind, position, entry));
                position += 1;
            }
        }
        Ok(Some(format!("{sum:032x}")))
    }
}

/// Returns the key with the result of the comparison in [`Mover::copy_big_job`].
pub(super) fn comparison_key(copy: &[u8]) -> Vec<u8> {
    [copy, b":same"].concat()
}

/// Returns a digest of a job's data, so that the agent never holds the data of two jobs.
async fn data_digest(server: &OpenServer, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
    if server.query::<String>(&command("TYPE", key)).await? != "hash" {
        return Ok(None);
    }
    let data: Option<Vec<u8>> = server.query(command("HGET", key).arg("data")).await?;
    Ok(Some(Sha256::digest(data.unwrap_or_default()).to_vec()))
}

/// Returns the digest of an element, or of a field with its value. Only strings, lists and streams have an order.
fn entry_digest(kind: Kind, position: u64, entry: &[Vec<u8>]) -> u128 {
    let mut hash = Sha256::new_with_prefix([kind as u8]);
    match (kind, entry) {
        (Kind::String | Kind::List | Kind::Stream, _) => hash.update(position.to_le_bytes()),
        (Kind::SortedSet, [_, score]) => {
            // Servers differ in the digits of scores.
            let score: f64 = String::from_utf8_lossy(score).parse().unwrap_or(f64::NAN);
            hash.update(score.to_le_bytes());
        }
        (_, [_, value]) => hash.update(Sha256::digest(value)),
        _ => {}
    }
    hash.update(entry.first().map_or(&[][..], Vec::as_slice));
    hash.finalize()
        .into_iter()
        .take(16)
        .fold(0, |number, byte| number << 8 | u128::from(byte))
}
