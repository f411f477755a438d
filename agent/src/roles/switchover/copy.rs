//! Copies the keys of the switching clients to the new server.
//!
//! A key that only the new server has may be the only copy, for example after a restore from a backup. So it is deleted
//! only if it is a cache of the database, if an attempt has copied it, if the app has deleted it, or if [`Lineage`]
//! shows that it is outdated. A key that the old server evicts after its copy therefore stays on the new one.

use std::collections::BTreeSet;
use std::time::Duration;

use cabloy_model::switchover::{Commit, Switchover};
use tokio::time::Instant;

use super::lineage::{Lineage, Origin};
use super::register::Register;
use crate::log::OrLog as _;
use crate::pod::Pod;
use crate::roles::transfer::big_keys::Reader;
use crate::roles::transfer::keys::{Keys, is_agents, printable};
use crate::roles::transfer::reserve::{Reserve, nearly_full};
use crate::roles::transfer::server::{Error, OpenServer, command, script};

/// Maximum number of keys that the result names as incomplete.
const MAX_NAMED: usize = 5;

/// Maximum number of keys in one command.
const BATCH: usize = 250;

/// Removes the caches of the database from the new server. They may be from the last time that the app used it.
pub(super) async fn empty_caches(register: &Register, prefixes: &[String]) -> Result<(), Error> {
    for prefix in prefixes {
        let mut found = Keys::new(&register.server, prefix);
        while let Some(keys) = found.next().await? {
            register.delete_caches(&keys).await?;
        }
    }
    Ok(())
}

/// Copy of one attempt.
pub(super) struct KeyCopy<'a> {
    pod: &'a Pod,
    from: &'a OpenServer,
    register: &'a Register,
    /// Absent if no client has keys to copy.
    lineage: Option<&'a Lineage>,
    /// Free memory that the new server must keep. With less, it would evict keys, or refuse the app's writes.
    reserve: Reserve,
    /// Result so far. The register counts the deleted keys, and measures the pause.
    pub result: Commit,
    /// Changed big key whose copy took longest, with that time. It is the likely cause if no hold succeeds.
    pub biggest_key: Option<(Duration, Vec<u8>)>,
    /// Whether a person has allowed a commit without the keys that cannot be copied.
    pub skips_keys: bool,
    /// Keys whose changes are no longer copied, because that takes longer than a hold.
    skipped: BTreeSet<Vec<u8>>,
}

impl<'a> KeyCopy<'a> {
    pub(super) fn new(
        pod: &'a Pod,
        from: &'a OpenServer,
        register: &'a Register,
        lineage: Option<&'a Lineage>,
        spec: &Switchover,
    ) -> Self {
        Self {
            pod,
            from,
            register,
            lineage,
            reserve: Reserve::default(),
            result: Commit::default(),
            biggest_key: None,
            skips_keys: spec.skips_keys,
            skipped: BTreeSet::new(),
        }
    }

    /// Returns the keys and values of the markers that the commit writes to the new server.
    pub(super) fn markers(&self) -> Vec<(&'a str, &'a str)> {
        self.lineage
            .into_iter()
            .flat_map(Lineage::markers)
            .map(|marker| (marker.key.as_str(), marker.id.as_str()))
            .collect()
    }

    /// Copies all keys with these prefixes.
    pub(super) async fn copy_prefixes(&mut self, prefixes: &[String]) -> Result<(), Error> {
        let Some(lineage) = self.lineage else {
            return Ok(());
        };
        self.register.resume_copies(&lineage.main.id).await?;
        for prefix in prefixes {
            self.sweep(prefix, lineage).await?;
        }

        self.reserve = Reserve::of(&self.register.server).await?;
        for prefix in prefixes {
            self.copy_prefix(prefix, prefixes).await?;
        }
        self.check_complete()
    }

    /// Fails if a commit would lose a key or a part of one, unless a person has allowed that.
    fn check_complete(&self) -> Result<(), Error> {
        if self.result.incomplete.is_empty() || self.skips_keys {
            return Ok(());
        }
        let keys = self.result.incomplete.join(", ");
        Err(Error::Uncopyable(format!(
            "some keys cannot be copied as they are: {keys}"
        )))
    }

    /// Deletes the copies and outdated keys on the new server whose originals no longer exist. This must scan the new
    /// server, because a scan of the old one cannot find a deleted key.
    async fn sweep(&mut self, prefix: &str, lineage: &Lineage) -> Result<(), Error> {
        let origin = lineage.origin_of(prefix.as_bytes());
        let mut existing = 0;
        let mut found = Keys::new(&self.register.server, prefix);
        while let Some(keys) = found.next().await? {
            for keys in keys.chunks(BATCH) {
                let mut read = redis::pipe();
                for key in keys {
                    read.cmd("EXISTS").arg(key);
                }
                let originals: Vec<bool> = self.from.query_all(&read).await?;
                let get_id = command("GET", &lineage.main.key);
                let id: Option<String> = self.from.query(&get_id).await?;
                lineage.check(id.as_deref(), self.from)?;

                let keys: Vec<_> = keys.iter().map(Vec::as_slice).zip(originals).collect();
                let is_outdated = origin == Origin::Outdated;
                existing += self.register.sweep(is_outdated, &keys).await?;
            }
        }
        if origin == Origin::Unknown && existing > 0 {
            tracing::warn!(prefix, existing, "keeps keys that the new server has");
            self.result.kept.push(prefix.to_owned());
            self.result.existing += existing;
        }
        Ok(())
    }

    /// Deletes the keys that the copy has added.
    async fn discard(&self, prefixes: &[String]) -> Result<(), Error> {
        for prefix in prefixes {
            let mut found = Keys::new(&self.register.server, prefix);
            while let Some(keys) = found.next().await? {
                self.register.discard(&keys).await?;
            }
        }
        Ok(())
    }

    /// Returns an error if the copy has reached the reserve.
    async fn lack_of_memory(&self) -> Result<Option<Error>, Error> {
        let server = &self.register.server;
        let is_full = self.reserve.is_reached(server).await?;
        Ok(is_full.then(|| nearly_full(server, self.result.copied)))
    }

    /// Copies the keys of `prefix`. If the new server's free memory falls to the reserve, deletes the copies of `all`
    /// prefixes and fails.
    async fn copy_prefix(&mut self, prefix: &str, all: &[String]) -> Result<(), Error> {
        let mut found = Keys::new(self.from, prefix);
        while let Some(keys) = found.next().await? {
            for keys in keys.chunks(BATCH) {
                self.result.copied += keys.len() as u64;
                self.copy(keys).await?;
                self.pod.metrics.moved.inc_by(keys.len() as u64);

                if let Some(error) = self.lack_of_memory().await? {
                    self.discard(all).await?;
                    return Err(error);
                }
            }
        }
        Ok(())
    }

    /// Copies some of the keys that processes have changed, and returns their number.
    pub(super) async fn copy_changed(&mut self) -> Result<usize, Error> {
        let mut keys = self.register.take_changed_keys().await?;
        let count = keys.len();
        keys.retain(|key| !is_agents(key) && !self.skipped.contains(key));
        self.copy(&keys).await?;
        self.check_complete()?;
        Ok(count)
    }

    /// Copies these keys. If the old server no longer has one, deletes its copy.
    async fn copy(&mut self, mut keys: &[Vec<u8>]) -> Result<(), Error> {
        let Some(lineage) = self.lineage else {
            return Ok(());
        };
        while !keys.is_empty() {
            let mut read = redis::pipe();
            read.add_command(script(include_str!("snapshot.lua"), keys));
            read.cmd("GET").arg(&lineage.main.key);
            let (snapshots, id): (Vec<Vec<u8>>, Option<String>) =
                self.from.query_all(&read).await?;
            lineage.check(id.as_deref(), self.from)?;
            let read_keys;
            (read_keys, keys) = keys.split_at(snapshots.len().clamp(1, keys.len()));

            let entries = read_keys.iter().zip(snapshots).map(|(key, snapshot)| {
                let is_outdated = lineage.origin_of(key) == Origin::Outdated;
                (key.as_slice(), snapshot, is_outdated)
            });
            let (big, small): (Vec<_>, Vec<_>) =
                entries.partition(|(_, snapshot, _)| snapshot.is_empty());
            // An older server refuses a dump, but takes the same stream in pieces.
            let refused = self.register.write(self.result.copied, &small).await?;
            let big = big.into_iter().map(|(key, ..)| key.to_vec());
            for key in refused.into_iter().chain(big).collect::<Vec<_>>() {
                let copy = self.register.own_key("piece");
                let started = Instant::now();
                let copied = self.copy_big(&key, &copy, lineage).await;
                let timed = Some((started.elapsed(), key.clone()));
                self.biggest_key = self.biggest_key.take().max(timed);
                if let Err(error) = copied {
                    // The next key must not continue this copy, and the next attempt needs its memory.
                    let unlink = command("UNLINK", &copy);
                    let removed = self.register.server.query::<()>(&unlink).await;
                    let Some(reason) = error.why_uncopyable() else {
                        removed.or_log("delete the unfinished copy of a key");
                        return Err(error);
                    };
                    removed?;
                    self.leave_behind(&key, reason).await?;
                }
            }
        }
        Ok(())
    }

    /// Stops copying a big key that the app keeps changing, because its copy takes longer than a hold may last.
    pub(super) async fn skip(&mut self, key: Vec<u8>) -> Result<(), Error> {
        self.leave_behind(&key, "it is too big for the pause")
            .await?;
        self.skipped.insert(key);
        Ok(())
    }

    /// Records that a key is not copied. Also deletes an earlier copy of the key, because the app would take that copy
    /// for the present value.
    async fn leave_behind(&mut self, key: &[u8], reason: &str) -> Result<(), Error> {
        let origin = self.lineage.map(|lineage| lineage.origin_of(key));
        let is_outdated = origin == Some(Origin::Outdated);
        self.register.sweep(is_outdated, &[(key, false)]).await?;
        self.record_incomplete(key, &format!("not copied: {reason}"));
        Ok(())
    }

    /// Copies a big key in pieces. If a process changes the key meanwhile, the copy may be inconsistent. But the
    /// process reports the change, so the key is copied again before the commit.
    async fn copy_big(&mut self, key: &[u8], copy: &str, lineage: &Lineage) -> Result<(), Error> {
        if let Some(mut reader) = Reader::open(self.from, key).await? {
            let to = &self.register.server;
            while reader.copy_piece(to, copy.as_bytes()).await? {
                if let Some(error) = self.lack_of_memory().await? {
                    return Err(error);
                }
            }
            if reader.has_lost_ttl {
                self.record_incomplete(key, "its fields no longer expire");
            }
        }
        let mut read = redis::pipe();
        read.cmd("PTTL").arg(key).cmd("GET").arg(&lineage.main.key);
        let (ttl, id): (i64, Option<String>) = self.from.query_all(&read).await?;
        lineage.check(id.as_deref(), self.from)?;
        self.register.rename(key, copy, ttl).await
    }

    fn record_incomplete(&mut self, key: &[u8], reason: &str) {
        let entry = format!("{} ({reason})", printable(key));
        let named = &mut self.result.incomplete;
        if named.contains(&entry) {
            return;
        }
        if named.len() < MAX_NAMED {
            tracing::warn!(key = entry, "cannot copy a key as it is");
            named.push(entry);
        } else if named.len() == MAX_NAMED {
            named.push("further keys".to_owned());
        }
    }
}
