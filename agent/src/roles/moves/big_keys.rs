//! Copies keys that are too big for one command. That takes long, so the mover renews its lease meanwhile.

use cabloy_model::role_move::MovedData;
use sha2::{Digest as _, Sha256};

use super::Mover;
use super::queues::Fields;
use super::records::script_with_records;
use crate::roles::transfer::big_keys::{COPY_TTL_MS, Reader};
use crate::roles::transfer::keys::printable;
use crate::roles::transfer::reserve::Reserve;
use crate::roles::transfer::server::{Error, OpenServer, command};
use crate::roles::transfer::{RETENTION, millis};

/// Calls `needs_value` of `records.lua` for `KEYS[2]`, which says whether the key must be copied. The arguments are the
/// time to keep the records, the original's time to live, the original's digest, and the copy's digest if there is a
/// copy.
const NEEDS_VALUE: &str = "local key = KEYS[2]
local is_needed = needs_value(KEYS[3], key, tonumber(ARGV[2]), ARGV[3], ARGV[4], read_record(key))
redis.call('PEXPIRE', records, ARGV[1])
return is_needed and 1 or 0";

/// Replaces `KEYS[2]` by the finished copy in `KEYS[3]`, and writes its record. The first three arguments are the same
/// as for [`NEEDS_VALUE`]. The fourth is added to the count of moved keys if the key had no record yet.
const REPLACE: &str = "local key, new, state, ttl = KEYS[2], KEYS[3], KEYS[4], tonumber(ARGV[2])
local count = read_record(key) and 0 or ARGV[4]
write_record(key, ARGV[3], ttl)
redis.call('PEXPIRE', records, ARGV[1])
redis.call('UNLINK', key) redis.call('RENAME', new, key) set_ttl(key, ttl)
return redis.call('HINCRBY', state, 'moved', count)";

/// Result for one key that is too big for a script.
pub(super) enum BigCopy {
    UpToDate,
    /// The new server has reached its reserve, and has no copy yet.
    LacksMemory,
    /// The text names the key and the cause.
    Impossible(String),
}

impl Mover {
    /// Does the work of `copy.lua` for a key that is too big for a script on one of the servers.
    pub(super) async fn copy_big(
        &mut self,
        (from, to): (&OpenServer, &OpenServer),
        key: &[u8],
        reserve: Reserve,
    ) -> Result<BigCopy, Error> {
        let read = command("HGET", (self.key("copied"), key));
        let record: Option<String> = to.query(&read).await?;
        if record.is_none() && reserve.is_reached(to).await? {
            return Ok(BigCopy::LacksMemory);
        }
        let recorded = record.as_deref().and_then(|text| text.split(' ').next());
        let new = self.key(&format!("piece:{}", self.pod.process));
        let result = self.update_big((from, to), key, recorded, &new).await;
        let removed = to.query::<()>(&command("UNLINK", new)).await;
        let outcome = match result {
            Ok(()) => BigCopy::UpToDate,
            Err(error) => match error.why_uncopyable() {
                Some(reason) => BigCopy::Impossible(format!(
                    "{} has a key that cannot be copied: {} ({reason}); remove the cause, or copy \
                     the key yourself if you need it, and delete it there",
                    from.address(),
                    printable(key)
                )),
                None => return Err(error),
            },
        };
        removed?;
        Ok(outcome)
    }

    /// `recorded` is the digest in the key's record, and `new` takes the unfinished copy.
    async fn update_big(
        &mut self,
        (from, to): (&OpenServer, &OpenServer),
        key: &[u8],
        recorded: Option<&str>,
        new: &str,
    ) -> Result<(), Error> {
        let Some(original) = self.digest(from, key).await? else {
            return Ok(());
        };
        let copy = self.digest(to, key).await?;
        let has_changed_on_both = recorded != Some(original.as_str())
            && copy
                .as_deref()
                .is_some_and(|copy| copy != original && Some(copy) != recorded);
        if has_changed_on_both && from.query::<String>(&command("TYPE", key)).await? == "stream" {
            // For other types, the newer value replaces the older one. But each server has entries of this stream that
            // the other may lack, so keeping either version could lose entries.
            let reason = "this stream has changed on both servers".to_owned();
            return Err(Error::Uncopyable(reason));
        }

        let (records, state) = (self.key("copied"), self.key("state"));
        let ttl: i64 = from.query(&command("PTTL", key)).await?;
        let keys = [records.as_bytes(), key, state.as_bytes()];
        let mut compare = script_with_records(NEEDS_VALUE, &keys);
        compare.arg((millis(RETENTION), ttl, &original)).arg(&copy);
        if !to.query::<bool>(&compare).await? {
            return Ok(());
        }

        self.copy_in_pieces((from, key), (to, new.as_bytes()))
            .await?;
        // The app may have changed the original or the copy in the meantime.
        let digest = self.digest(to, new.as_bytes()).await?;
        if digest.is_some() && self.digest(to, key).await? == copy {
            let ttl: i64 = from.query(&command("PTTL", key)).await?;
            let keys = [records.as_bytes(), key, new.as_bytes(), state.as_bytes()];
            let mut replace = script_with_records(REPLACE, &keys);
            // A move of jobs counts only jobs.
            let count = u8::from(matches!(self.spec.data, MovedData::Keys { .. }));
            replace.arg((millis(RETENTION), ttl, digest, count));
            let moved = to.query(&replace).await?;
            self.record_moved(moved);
        }
        Ok(())
    }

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
            if reader.has_lost_ttl {
                return Err(Error::Uncopyable(format!(
                    "its fields expire, which needs Redis 7.4 and +hpexpire on {}",
                    to.address()
                )));
            }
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
        // Compare the sizes first, because the job on the new server may be too large for the agent to read.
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
