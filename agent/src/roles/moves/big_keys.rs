//! Copies keys that are too big for one command. That takes long, so the mover renews its lease meanwhile.

use sha2::{Digest as _, Sha256};

use super::Mover;
use super::queues::Fields;
use crate::roles::transfer::big_keys::{COPY_TTL_MS, Reader};
use crate::roles::transfer::server::{Error, OpenServer, command};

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
        // The size comes first, because the other job may be too large for the agent.
        let size = data_size(to, job_key).await?;
        let is_same = size.is_some()
            && size == data_size(from, key).await?
            && data_digest(to, job_key).await? == data_digest(from, key).await?;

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
}

/// Returns the key with the result of the comparison in [`Mover::copy_big_job`].
pub(super) fn comparison_key(copy: &[u8]) -> Vec<u8> {
    [copy, b":same"].concat()
}

/// Returns `None` if the key is no job.
async fn data_size(server: &OpenServer, key: &[u8]) -> Result<Option<u64>, Error> {
    if server.query::<String>(&command("TYPE", key)).await? != "hash" {
        return Ok(None);
    }
    server.query(command("HSTRLEN", key).arg("data")).await
}

/// Returns a digest of a job's data, so that the agent never holds the data of two jobs.
async fn data_digest(server: &OpenServer, key: &[u8]) -> Result<Vec<u8>, Error> {
    let data: Option<Vec<u8>> = server.query(command("HGET", key).arg("data")).await?;
    Ok(Sha256::digest(data.unwrap_or_default()).to_vec())
}
