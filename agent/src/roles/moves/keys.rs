//! Copies keys with their remaining time to live, such as the sessions of users.
//!
//! Copies follow their originals while pods use both servers, until the app changes or deletes a copy. One more pass
//! follows when no pod uses the old server any more. New pods are not ready before the end of the first pass.

use super::audit::Subject;
use super::big_keys::BigCopy;
use super::ownership::OwnershipCheck;
use super::records::{BATCH, RecordScan, script_with_records};
use super::{Mover, Round};
use crate::bullmq::scan::Scan;
use crate::roles::transfer::checks::write_marker;
use crate::roles::transfer::keys::{Keys, has_prefix, is_agents};
use crate::roles::transfer::lineage_marker::LineageMarker;
use crate::roles::transfer::queue_keys::without_queues;
use crate::roles::transfer::reserve::{Reserve, nearly_full};
use crate::roles::transfer::server::{Error, OpenServer, command, script};
use crate::roles::transfer::{RETENTION, millis};

/// Writes a marker key to the old server. `DEL` comes first so that this works on a full server: once a script has made
/// a write that needs no memory, Redis also allows its other writes.
const WRITE_ORIGINALS_MARKER: &str =
    "redis.call('DEL', KEYS[1]) redis.call('SET', KEYS[1], 1, 'PX', ARGV[1])";

/// Deletes the record of `KEYS[2]`, and the key itself if the argument is 1. Both are one step: a record without its key
/// would mean that the app has deleted the copy, so the same value would never be copied again.
const DELETE_BIG_COPY: &str = "if ARGV[1] == '1' then redis.call('UNLINK', KEYS[2]) end
redis.call('HDEL', KEYS[1], KEYS[2])";

/// Keys that a pass has left without a copy. The other keys do not wait for them.
#[derive(Default)]
struct LeftOut {
    /// Whether the new server had no room for a key.
    lacks_memory: bool,
    /// Message about the first key that cannot be copied.
    uncopyable: Option<String>,
    /// Number of further keys that cannot be copied.
    more_uncopyable: u64,
}

impl LeftOut {
    fn add_uncopyable(&mut self, text: String) {
        if self.uncopyable.is_some() {
            self.more_uncopyable += 1;
        } else {
            self.uncopyable = Some(text);
        }
    }

    fn describe_uncopyable(self) -> Option<String> {
        let first = self.uncopyable?;
        Some(match self.more_uncopyable {
            0 => first,
            more => format!("{first}; {more} further keys cannot be copied either"),
        })
    }
}

impl Mover {
    /// Empties the caches of the database on the new server, which may be left from the last time that the app used it.
    ///
    /// The mover restarts at the end of the rollout, and empties them again. That removes the entries which have become
    /// outdated, because old pods have invalidated only the caches on the old server.
    pub(super) async fn empty_caches(&mut self, to: &OpenServer) -> Result<(), Error> {
        if !self.caches.is_empty() && to.query(&command("EXISTS", self.key("copied"))).await? {
            // Do not empty a cache that is copied (`move: Copy`). The copy applies the old pods' changes to it.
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
        self.resume_unfinished_copy(from, to).await?;
        if self.record_outdated_keys(from, to).await? {
            // Delete outdated keys before the long copy. Otherwise the session of a user who has signed out would be
            // valid again until the copy ends.
            self.delete_copies(from, to).await?;
        }
        let reserve = self.reserve(to).await?;
        let mut left_out = LeftOut::default();
        for pattern in patterns {
            self.copy_all((from, to), pattern, reserve, &mut left_out)
                .await?;
        }
        self.delete_copies(from, to).await?;
        self.details.is_first_pass = false;
        self.publish();
        if left_out.lacks_memory {
            return Err(nearly_full(to, self.progress.moved));
        }
        if self.spec.rolling {
            return Ok(Round::Idle);
        }
        self.require_followed_copy(from, to).await?;
        // The audit would accept an outdated key, so fail here. Report all reasons together, because the user must know
        // each of them before abandoning the move.
        let reasons = [self.why_outdated(to).await?, left_out.describe_uncopyable()];
        let reasons: Vec<_> = reasons.into_iter().flatten().collect();
        if !reasons.is_empty() {
            return Err(Error::CheckFailed(reasons.join("; and ")));
        }
        let mut audit = self.audit((from, to), patterns, Subject::Copies).await?;
        if self.spec.copies_database() {
            // A role that stays in this database may add keys all the time. So only a key that a whole pass has missed
            // keeps the move open.
            if let Some(before) = &self.uncopied_keys {
                audit.unknown.names.retain(|key| before.contains(key));
            }
            self.uncopied_keys = Some(audit.unknown.names.iter().cloned().collect());
        }
        let round = self.conclude(&audit, from)?;
        if round == Round::Done {
            let count = command("HGET", (self.key("state"), "overtaken"));
            let count: Option<u64> = to.query(&count).await?;
            self.details.overtaken = count.unwrap_or_default();
            match self.leave(from, to).await {
                // The copy is complete, so only warn. Without the marker, a later return to the old server keeps its
                // outdated keys.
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

    /// Writes a marker key to the old server before the first copy, and keeps it from expiring. If that server loses its
    /// data later, the marker is gone too, and [`Self::delete_copies`] does not mistake the loss for deletions by the app.
    async fn write_originals_marker(
        &self,
        from: &OpenServer,
        to: &OpenServer,
    ) -> Result<(), Error> {
        let marker = self.key("originals");
        let has_begun: bool = to.query(&command("EXISTS", self.key("copied"))).await?;
        let written = async {
            let mut write = if has_begun {
                command("PEXPIRE", &marker)
            } else {
                self.note_use(from, to).await?;
                script(WRITE_ORIGINALS_MARKER, &[&marker])
            };
            from.query::<()>(write.arg(millis(RETENTION))).await
        };
        match written.await {
            // The marker only serves to recognize deleted keys. The app cannot delete keys on a server that refuses
            // writes, so an optional move continues without the marker.
            Err(error @ (Error::Refused(..) | Error::CommandDenied(..)))
                if self.spec.is_optional =>
            {
                tracing::debug!(%error, "copies keys without a marker");
                Ok(())
            }
            written => written,
        }
    }

    /// Returns the memory that the copy leaves free on the new server. The first pass stores the value for all later
    /// passes. If each pass reserved a share of the memory that is still free, the reserve would shrink with each pass.
    async fn reserve(&self, to: &OpenServer) -> Result<Reserve, Error> {
        let Reserve(Some(bytes)) = Reserve::of(to).await? else {
            return Ok(Reserve(None));
        };
        let state = self.key("state");
        to.query::<()>(&command("HSETNX", (&state, "reserve", bytes)))
            .await?;
        let first = to.query(&command("HGET", (&state, "reserve"))).await?;
        Ok(Reserve(first))
    }

    async fn copy_all(
        &mut self,
        (from, to): (&OpenServer, &OpenServer),
        pattern: &str,
        reserve: Reserve,
        left_out: &mut LeftOut,
    ) -> Result<(), Error> {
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
                let mut write = script_with_records(
                    include_str!("copy.lua"),
                    &[self.key("copied"), self.key("state")],
                );
                let has_room = !reserve.is_reached(to).await?;
                write.arg(millis(RETENTION)).arg(has_room);
                for (key, copy) in keys.drain(..copies.len()).zip(copies) {
                    if let Some(copy) = copy {
                        write.arg(key).arg(copy);
                    }
                }
                let (moved, big, lacks_memory): (u64, Vec<Vec<u8>>, bool) =
                    to.query(&write).await?;
                self.record_moved(moved);
                left_out.lacks_memory |= lacks_memory;
                for key in big {
                    match self.copy_big((from, to), &key, reserve).await? {
                        BigCopy::UpToDate => {}
                        BigCopy::LacksMemory => left_out.lacks_memory = true,
                        BigCopy::Impossible(text) => left_out.add_uncopyable(text),
                    }
                }
            }
        }
        Ok(())
    }

    /// Deletes copies whose originals the app has deleted, such as the session of a user who logged out.
    async fn delete_copies(&mut self, from: &OpenServer, to: &OpenServer) -> Result<(), Error> {
        // The marker shows that the old server has not lost its data. The agent cannot write its own marker to a
        // replica, so there it uses the lineage marker, which would be lost with the data too.
        let marker = match self.spec.copied_prefixes().first() {
            Some(prefix) if self.is_old_server_read_only => LineageMarker::key(prefix),
            Some(_) | None => self.key("originals"),
        };
        let records = self.key("copied");
        let mut scan = RecordScan::new(to, records.clone());
        while let Some(copied) = scan.next().await? {
            self.renew_lease().await?;
            let mut keys = vec![marker.clone().into_bytes()];
            keys.extend(copied.into_iter().map(|(key, _)| key));
            let gone: Vec<Vec<u8>> = from.query(&script(include_str!("gone.lua"), &keys)).await?;
            if gone.is_empty() {
                continue;
            }
            let mut delete = script_with_records(include_str!("delete.lua"), &[&records]);
            let big: Vec<(Vec<u8>, String)> = to.query(delete.arg(gone)).await?;
            for (key, recorded) in big {
                // Delete the copy only if the app has not changed it. The copy was readable when it was made, so a copy
                // that is unreadable now has changed.
                let is_unchanged = self.digest_if_readable(to, &key).await? == Some(recorded);
                let mut delete = script(DELETE_BIG_COPY, &[records.as_bytes(), &key]);
                to.query::<()>(delete.arg(is_unchanged)).await?;
            }
        }
        Ok(())
    }
}
