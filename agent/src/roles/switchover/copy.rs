//! Makes the keys of the switching clients equal on both servers.
//!
//! A search finds no deleted key, so each prefix is first emptied on the new server. That must never remove the only
//! copy: if the old server has lost its data, the keys on the new one stay.

use std::collections::BTreeSet;

use cabloy_crds::switchover::Switchover;

use super::register::Register;
use crate::bullmq::scan::{Scan, escape};
use crate::pod::Pod;
use crate::roles::transfer::WRITE_ORIGINALS_MARKER;
use crate::roles::transfer::big_keys::Reader;
use crate::roles::transfer::checks::Capacity;
use crate::roles::transfer::server::{Error, OpenServer, command, script};
use crate::roles::transfer::{AGENT_INFIX, RETENTION, millis};

/// Maximum number of keys in one command.
const BATCH: usize = 250;

/// Keys of one prefix on a server, without those of the agents.
struct Keys<'a> {
    server: &'a OpenServer,
    pattern: String,
    scan: Scan,
    is_finished: bool,
}

impl<'a> Keys<'a> {
    fn new(server: &'a OpenServer, prefix: &str) -> Self {
        Self {
            server,
            pattern: escape(prefix) + "*",
            scan: Scan::default(),
            is_finished: false,
        }
    }

    /// Returns at least one key, or `None` after the last.
    async fn next(&mut self) -> Result<Option<Vec<Vec<u8>>>, Error> {
        while !self.is_finished {
            let mut keys;
            (keys, self.is_finished) = self.server.scan(&mut self.scan, &self.pattern).await?;
            keys.retain(|key| !is_agents(key));
            if !keys.is_empty() {
                return Ok(Some(keys));
            }
        }
        Ok(None)
    }
}

fn is_agents(key: &[u8]) -> bool {
    String::from_utf8_lossy(key).contains(AGENT_INFIX)
}

/// Removes the caches of the database from the new server. They may be from the last time that the app used it.
pub(super) async fn empty_caches(register: &Register, spec: &Switchover) -> Result<(), Error> {
    let clients = spec.clients.iter();
    for prefix in clients.filter_map(|client| client.emptied.as_ref()) {
        empty(register, prefix).await?;
    }
    Ok(())
}

async fn empty(register: &Register, prefix: &str) -> Result<(), Error> {
    let mut found = Keys::new(&register.server, prefix);
    while let Some(keys) = found.next().await? {
        register.delete(&keys).await?;
    }
    Ok(())
}

/// Copy of one attempt.
pub(super) struct KeyCopy<'a> {
    pod: &'a Pod,
    from: &'a OpenServer,
    register: &'a Register,
    /// Number of keys that the search has found.
    pub copied: u64,
    /// Prefixes that were not emptied, because only the new server has keys.
    pub kept: Vec<String>,
    /// Last changed key that needed several commands. It is the likely cause if a hold expires.
    pub last_big_key: Option<Vec<u8>>,
}

impl<'a> KeyCopy<'a> {
    pub(super) fn new(pod: &'a Pod, from: &'a OpenServer, register: &'a Register) -> Self {
        Self {
            pod,
            from,
            register,
            copied: 0,
            kept: Vec::new(),
            last_big_key: None,
        }
    }

    /// Replaces the keys of all copied prefixes on the new server by those of the old one.
    pub(super) async fn copy_prefixes(&mut self, spec: &Switchover) -> Result<(), Error> {
        let clients = spec.clients.iter();
        let prefixes: BTreeSet<_> = clients
            .filter_map(|client| client.copied.as_ref())
            .collect();
        let mut replaced = Vec::new();
        for prefix in prefixes.iter().copied() {
            if self.has_lost(prefix).await? {
                tracing::warn!(prefix, "keeps keys that only the new server has");
                self.kept.push(prefix.clone());
            } else {
                empty(self.register, prefix).await?;
                replaced.push(prefix);
            }
        }

        // The app's queues may be on the new server already, and must not find it full. A server that evicts any key is
        // always full, and the test of an edit allows it only for caches.
        let Capacity { info, .. } = Capacity::read(&self.register.server).await?;
        let reserve = if info.evicting_policy().is_some() {
            None
        } else {
            info.free_memory.map(|free| free / 5)
        };
        for prefix in prefixes {
            if let Err(error) = self.copy_prefix(prefix, reserve).await {
                if matches!(error, Error::CheckFailed(_)) {
                    for prefix in &replaced {
                        empty(self.register, prefix).await?;
                    }
                }
                return Err(error);
            }
        }
        Ok(())
    }

    /// Returns whether the old server may have lost the keys of a prefix that the new one still has.
    ///
    /// An old server without keys proves little: the last user may have signed out. So both servers get a marker. As long
    /// as the old one has it, it has lost nothing since this copy, or since it became active.
    async fn has_lost(&self, prefix: &str) -> Result<bool, Error> {
        let to = &self.register.server;
        let marker = format!("{prefix}{AGENT_INFIX}intact");
        // The app writes new keys to the old server, so a later attempt could not tell any more.
        let decision = self.register.shared_key(&format!("kept:{prefix}"));
        if to.query(&command("EXISTS", &decision)).await? {
            return Ok(true);
        }
        let is_intact: bool = self.from.query(&command("EXISTS", &marker)).await?;
        if !is_intact
            && Keys::new(self.from, prefix).next().await?.is_none()
            && Keys::new(to, prefix).next().await?.is_some()
        {
            let mut write = script(WRITE_ORIGINALS_MARKER, &[decision]);
            to.query::<()>(write.arg(millis(RETENTION))).await?;
            return Ok(true);
        }

        let mut write = script(WRITE_ORIGINALS_MARKER, &[marker]);
        write.arg(millis(RETENTION));
        self.from.query::<()>(&write).await?;
        to.query::<()>(&write).await?;
        Ok(false)
    }

    /// Fails if the new server has less free memory than `reserve`. It would evict keys, or refuse the app's writes.
    async fn copy_prefix(&mut self, prefix: &str, reserve: Option<u64>) -> Result<(), Error> {
        let mut found = Keys::new(self.from, prefix);
        while let Some(keys) = found.next().await? {
            for keys in keys.chunks(BATCH) {
                self.copied += keys.len() as u64;
                self.copy(keys).await?;
                self.pod.metrics.moved.inc_by(keys.len() as u64);

                let Some(reserve) = reserve else { continue };
                let Capacity { address, info } = Capacity::read(&self.register.server).await?;
                if info.free_memory.is_some_and(|free| free <= reserve) {
                    return Err(Error::CheckFailed(format!(
                        "{address} is nearly full after {} keys: raise its maxmemory",
                        self.copied
                    )));
                }
            }
        }
        Ok(())
    }

    /// Copies some of the keys that processes have changed, and returns their number.
    pub(super) async fn copy_changed(&mut self) -> Result<usize, Error> {
        let mut keys = self.register.take_changed_keys().await?;
        let count = keys.len();
        keys.retain(|key| !is_agents(key));
        self.copy(&keys).await?;
        Ok(count)
    }

    /// Makes these keys equal, also if the old server no longer has them.
    async fn copy(&mut self, mut keys: &[Vec<u8>]) -> Result<(), Error> {
        while !keys.is_empty() {
            let read = script(include_str!("snapshot.lua"), keys);
            let snapshots: Vec<Vec<u8>> = self.from.query(&read).await?;
            let read_keys;
            (read_keys, keys) = keys.split_at(snapshots.len().clamp(1, keys.len()));

            let pairs = read_keys.iter().map(Vec::as_slice).zip(snapshots);
            let (big, small): (Vec<_>, Vec<_>) = pairs.partition(|(_, value)| value.is_empty());
            self.register.write(self.copied, &small).await?;
            for (key, _) in big {
                self.copy_big(key).await?;
            }
        }
        Ok(())
    }

    /// A process that changes the key meanwhile reports it, so a torn copy is replaced before the commit.
    async fn copy_big(&mut self, key: &[u8]) -> Result<(), Error> {
        let copy = self.register.own_key("piece");
        if let Some(mut reader) = Reader::open(self.from, key).await? {
            let to = &self.register.server;
            while reader.copy_piece(to, copy.as_bytes()).await? {}
        }
        let ttl = self.from.query(&command("PTTL", key)).await?;
        self.register.rename(key, &copy, ttl).await?;
        self.last_big_key = Some(key.to_vec());
        Ok(())
    }
}
