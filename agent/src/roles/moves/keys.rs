//! Copies keys with their remaining time to live, such as the sessions of users.
//!
//! Copies follow their originals while pods use both servers, until the app changes or deletes a copy. One more pass
//! follows when no pod uses the old server any more.

use super::audit::Subject;
use super::ownership::OwnershipCheck;
use super::{Mover, Round};
use crate::bullmq::scan::Scan;
use crate::roles::transfer::checks::write_marker;
use crate::roles::transfer::keys::{Keys, has_prefix, is_agents, printable};
use crate::roles::transfer::lineage_marker::LineageMarker;
use crate::roles::transfer::queue_keys::without_queues;
use crate::roles::transfer::server::{Error, OpenServer, command, script};
use crate::roles::transfer::{RETENTION, millis};

/// Maximum number of keys in one command.
const BATCH: usize = 100;

/// Writes a marker key to the old server. A full server lets a script continue after a write that needs no memory.
const WRITE_ORIGINALS_MARKER: &str =
    "redis.call('DEL', KEYS[1]) redis.call('SET', KEYS[1], 1, 'PX', ARGV[1])";

/// Records the copy of a big key, as `copy.lua` does. The last key is a newer copy, if it exists.
const RECORD: &str = "local copied, state, key, new = unpack(KEYS)
local ttl, is_first = tonumber(ARGV[2]), redis.call('HEXISTS', copied, key) == 0
redis.call('HSET', copied, key, ARGV[1] .. ' ' .. \
    string.format('%.0f', ttl > 0 and clock() + ttl or 0))
redis.call('PEXPIRE', copied, ARGV[3])
if new then redis.call('UNLINK', key) redis.call('RENAME', new, key) redis.call('PERSIST', key) end
if ttl > redis.call('PTTL', key) then redis.call('PEXPIRE', key, ttl) end
return redis.call('HINCRBY', state, 'moved', new and is_first and 1 or 0)";

impl Mover {
    /// Removes the caches of the database from the new server. They may be from the last time that the app used it.
    /// The end of the rollout starts the mover again, so it also removes what has missed the changes of old pods.
    pub(super) async fn empty_caches(&mut self, to: &OpenServer) -> Result<(), Error> {
        if !self.caches.is_empty() && to.query(&command("EXISTS", self.key("copied"))).await? {
            // With `move: Copy`, the copies follow those changes.
            let copied = self.spec.copied_prefixes();
            self.caches.retain(|cache| !copied.contains(cache));
        }
        while let Some(prefix) = self.caches.last().cloned() {
            let mut found = Keys::new(to, &prefix);
            while let Some(keys) = found.next().await? {
                self.renew_lease().await?;
                to.query::<()>(&command("UNLINK", keys)).await?;
            }
            tracing::info!(prefix, "emptied a cache on the new server");
            self.caches.pop();
        }
        Ok(())
    }

    /// Makes one pass through all keys. After the rollout, also audits the old server for keys without a copy.
    pub(super) async fn copy_keys(
        &mut self,
        from: &OpenServer,
        to: &OpenServer,
        patterns: &[String],
    ) -> Result<Round, Error> {
        if write_marker(from, to, &self.key("mark")).await?.is_none() {
            // Both addresses lead to one server.
            return Ok(Round::Done);
        }
        if let OwnershipCheck::NothingToMove(round) = self.check_ownership(from, to, None).await? {
            return self.end_round(from, to, round).await;
        }
        self.empty_caches(to).await?;
        self.write_originals_marker(from, to).await?;
        if self.record_outdated_keys(from, to).await? {
            // A user who has signed out must not wait for the copy.
            self.delete_copies(from, to).await?;
        }
        let mut uncopied = None;
        for pattern in patterns {
            uncopied = uncopied.or(self.copy_all(from, to, pattern).await?);
        }
        self.delete_copies(from, to).await?;
        if self.spec.rolling {
            return Ok(Round::Idle);
        }
        self.require_followed_copy(to).await?;
        // The audit would accept an outdated copy of such a key.
        if let Some(key) = uncopied {
            return Err(Error::CheckFailed(format!(
                "{} has a key that cannot be copied: {key}; remove the cause, or copy the key \
                 yourself if you need it, and delete it there",
                from.address()
            )));
        }
        let copied = self.key("copied");
        let audit = self
            .audit(from, patterns, Subject::Copies(to, &copied))
            .await?;
        let round = self.conclude(&audit, from)?;
        if round == Round::Done {
            match self.leave(from, to).await {
                // Without the marker, a return keeps the outdated keys.
                Err(error @ (Error::Refused(..) | Error::CommandDenied(..))) => {
                    tracing::warn!(%error, "cannot mark the old server as left");
                }
                left => left?,
            }
        }
        self.end_round(from, to, round).await
    }

    /// Returns those of these keys of the old server that belong to the role.
    pub(super) async fn keys_to_copy(
        &self,
        from: &OpenServer,
        mut keys: Vec<Vec<u8>>,
    ) -> Result<Vec<Vec<u8>>, Error> {
        let skipped = self.skipped_prefixes();
        keys.retain(|key| !is_agents(key) && !has_prefix(key, &skipped));
        if self.spec.copies_database() {
            keys = without_queues(from, keys).await?;
        }
        Ok(keys)
    }

    /// Returns the prefixes of other data within the copied ones, such as the jobs under the app's `keyPrefix`.
    pub(super) fn skipped_prefixes(&self) -> Vec<String> {
        let copied = self.spec.copied_prefixes();
        let mut others = self.spec.other_prefixes.clone();
        others.retain(|other| !copied.iter().any(|own| own.starts_with(other)));
        others
    }

    /// Writes a marker key to the old server before the first copy. If that server loses its data later, the marker is
    /// gone too, and [`Self::delete_copies`] does not mistake the loss for deletions by the app.
    async fn write_originals_marker(
        &self,
        from: &OpenServer,
        to: &OpenServer,
    ) -> Result<(), Error> {
        if to.query(&command("EXISTS", self.key("copied"))).await? {
            return Ok(());
        }
        let mut write = script(WRITE_ORIGINALS_MARKER, &[self.key("originals")]);
        let written = async {
            // The app may have come back here with `move: None`. A revert must not take its keys for outdated.
            for prefix in self.spec.copied_prefixes() {
                LineageMarker::mark_as_returned(from, &prefix).await?;
            }
            from.query(write.arg(millis(RETENTION))).await
        };
        match written.await {
            // Nobody deletes keys on a server that takes no writes.
            Err(error @ (Error::Refused(..) | Error::CommandDenied(..)))
                if self.spec.is_optional =>
            {
                tracing::debug!(%error, "copies keys without a marker");
                Ok(())
            }
            written => written,
        }
    }

    /// Returns the first key that cannot be copied, with the reason. The other keys do not wait for it.
    async fn copy_all(
        &mut self,
        from: &OpenServer,
        to: &OpenServer,
        pattern: &str,
    ) -> Result<Option<String>, Error> {
        let mut uncopied = None;
        let mut scan = Scan::default();
        let mut is_last = false;
        while !is_last {
            self.renew_lease().await?;
            let mut keys;
            (keys, is_last) = from.scan(&mut scan, pattern).await?;
            keys = self.keys_to_copy(from, keys).await?;
            while !keys.is_empty() {
                self.renew_lease().await?;
                let read = script(include_str!("read.lua"), &keys[..keys.len().min(BATCH)]);
                let copies: Vec<Option<Vec<u8>>> = from.query(&read).await?;
                self.details.old_server_lost_at = None;
                let mut write = script(
                    include_str!("copy.lua"),
                    &[self.key("copied"), self.key("state")],
                );
                write.arg(millis(RETENTION));
                for (key, copy) in keys.drain(..copies.len()).zip(copies) {
                    if let Some(copy) = copy {
                        write.arg(key).arg(copy);
                    }
                }
                let (moved, big): (u64, Vec<Vec<u8>>) = to.query(&write).await?;
                self.record_moved(moved);
                for key in big {
                    let new = self.key(&format!("piece:{}", self.pod.process));
                    let result = self.copy_big(from, to, &key, &new).await;
                    let removed = to.query::<()>(&command("UNLINK", new)).await;
                    if let Err(error) = result {
                        let Some(reason) = error.why_uncopyable() else {
                            return Err(error);
                        };
                        uncopied.get_or_insert(format!("{} ({reason})", printable(&key)));
                    }
                    removed?;
                }
            }
        }
        Ok(uncopied)
    }

    /// Does the work of `copy.lua` for a key that is too big for a script on one of the servers. `new` takes the
    /// unfinished copy.
    async fn copy_big(
        &mut self,
        from: &OpenServer,
        to: &OpenServer,
        key: &[u8],
        new: &str,
    ) -> Result<(), Error> {
        let copied = self.key("copied");
        let state = self.key("state");
        let recorded: Option<String> = to.query(command("HGET", &copied).arg(key)).await?;
        let recorded = recorded.and_then(|entry| entry.split(' ').next().map(str::to_owned));
        let original = self.digest(from, key).await?;
        let current_copy = self.digest(to, key).await?;
        let has_new_original = original.is_some() && original != recorded;
        // A copy that the app has changed on the new server is newer than its original.
        let may_overwrite = current_copy.is_none() || current_copy == recorded;
        let mut keys = vec![copied.as_bytes(), state.as_bytes(), key];
        let digest = if current_copy == original {
            original
        } else if has_new_original && may_overwrite {
            self.copy_in_pieces((from, key), (to, new.as_bytes()))
                .await?;
            keys.push(new.as_bytes());
            // The app may have changed the original or the copy in the meantime.
            let digest = self.digest(to, new.as_bytes()).await?;
            let is_unchanged = self.digest(to, key).await? == current_copy;
            if is_unchanged { digest } else { None }
        } else {
            None
        };
        if let Some(digest) = digest {
            let ttl: i64 = from.query(&command("PTTL", key)).await?;
            let mut record = script(RECORD, &keys);
            // -2 means that the key has just expired. Its copy must not live for ever.
            record.arg(digest).arg(if ttl == -2 { 1 } else { ttl });
            let moved = to.query(record.arg(millis(RETENTION))).await?;
            self.record_moved(moved);
        } else if has_new_original && from.query::<String>(&command("TYPE", key)).await? == "stream"
        {
            // A newer value replaces an older one, but newer entries do not replace those on the old server.
            let reason = "this stream has changed on both servers".to_owned();
            return Err(Error::Uncopyable(reason));
        }
        Ok(())
    }

    /// Deletes copies whose originals the app has deleted, such as the session of a user who logged out.
    async fn delete_copies(&mut self, from: &OpenServer, to: &OpenServer) -> Result<(), Error> {
        // A replica takes no marker. But it loses the lineage with its data too.
        let marker = match self.spec.copied_prefixes().first() {
            Some(prefix) if self.is_old_server_read_only => LineageMarker::key(prefix),
            Some(_) | None => self.key("originals"),
        };
        let mut cursor = 0_u64;
        loop {
            self.renew_lease().await?;
            let mut scan = command("HSCAN", self.key("copied"));
            let copied: Vec<(Vec<u8>, Vec<u8>)>;
            (cursor, copied) = to.query(scan.arg(cursor).arg("COUNT").arg(BATCH)).await?;
            let mut keys = vec![marker.clone().into_bytes()];
            keys.extend(copied.into_iter().map(|(key, _)| key));
            let gone: Vec<Vec<u8>> = from.query(&script(include_str!("gone.lua"), &keys)).await?;
            if !gone.is_empty() {
                let mut delete = script(include_str!("delete.lua"), &[self.key("copied")]);
                let big: Vec<(Vec<u8>, String)> = to.query(delete.arg(gone)).await?;
                for (key, recorded) in big {
                    let digest = match self.digest(to, &key).await {
                        // The copy was readable when it was made, so the app has changed it.
                        Err(error) if error.why_uncopyable().is_some() => None,
                        digest => digest?,
                    };
                    if digest == Some(recorded) {
                        to.query::<()>(&command("UNLINK", key)).await?;
                    }
                }
            }
            if cursor == 0 {
                return Ok(());
            }
        }
    }
}
