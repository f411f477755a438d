//! Replaces or deletes the keys that the app has left on a server, when it returns there without a switchover.
//!
//! New pods use that server during the copy, so a key is outdated only while it has the value that the app left. A list
//! of digests says which value that was. If the [`LineageMarker`]s agree, the move takes the listed keys for its own
//! copies. They then follow their originals, like all copies.
//!
//! A generic app may ignore an edit, and keep working on the old server. So its keys are listed when it leaves. The
//! preload leads a framework away, often by a switchover, so those keys are listed when it returns.
//!
//! Roles without a prefix can share a database. Its copy has the keys of all of them, so both servers keep outdated keys
//! of the other one. The list also serves when those roles meet again. But a key may then be gone because a person has
//! tidied up, so its deletion counts only if it would expire anyway.

use cabloy_model::enums::Framework;
use cabloy_model::files::agent_config::AgentFile;

use super::Mover;
use crate::roles::transfer::keys::{Keys, has_prefix};
use crate::roles::transfer::lineage_marker::{LineageMarker, OF_MOVE, Presence};
use crate::roles::transfer::server::{Error, OpenServer, command, read_owners, script};
use crate::roles::transfer::{AGENT_INFIX, RETENTION, millis};

/// Maximum number of keys in one command.
const BATCH: usize = 100;

/// Adds keys to the list in the first one, in the form of `copy.lua`. An argument is the digest of a big key. Returns
/// how many keys it has handled, and those that are too big.
const LIST: &str = "local big, spent, count = {}, 0, 0
while count < #KEYS - 1 and spent < BUDGET do
  count = count + 1
  local key = KEYS[count + 1]
  local value, ttl = read(key), redis.call('PTTL', key)
  if value and (ARGV[1] or value[2]) then
    spent = spent + cost(value)
    local expiry = string.format('%.0f', ttl > 0 and clock() + ttl or 0)
    redis.call('HSET', KEYS[1], key, (ARGV[1] or digest(value)) .. ' ' .. expiry)
  elseif value then
    table.insert(big, key)
  end
end
return {count, big}";

/// Records listed keys as copies. One that is gone would count as deleted by the app, and never be copied. The second
/// argument says whether the database is shared. `delete.lua` keeps a copy whose original seems to have expired.
const RECORD_AS_COPIES: &str = "local is_shared, now = ARGV[2] == '1', clock()
for i = 3, #ARGV, 2 do
  local digest, expiry = string.match(ARGV[i + 1], '^(%S+) (%d+)$')
  local counts = redis.call('EXISTS', ARGV[i]) == 1 or is_shared and tonumber(expiry) > now
  if counts and redis.call('HEXISTS', KEYS[1], ARGV[i]) == 0 then
    local listed_expiry = is_shared and expiry == '0' and '1' or expiry
    redis.call('HSET', KEYS[1], ARGV[i], digest .. ' ' .. listed_expiry)
  end
end
redis.call('PEXPIRE', KEYS[1], ARGV[1])";

fn list_key(prefix: &str) -> String {
    format!("{prefix}{AGENT_INFIX}left")
}

impl Mover {
    /// Ends the time in which the new server counts as left. It must not wait for the old server, because each key that
    /// a new pod writes before the list is made counts as outdated.
    pub(super) async fn note_return(&mut self, to: &OpenServer) -> Result<(), Error> {
        let loaded = self.loaded()?;
        for prefix in self.spec.copied_prefixes() {
            let left = LineageMarker::id_if(to, &prefix, Presence::Left).await?;
            if left.is_none() {
                continue;
            }
            let owners = read_owners(to, &prefix, &loaded.file).await?;
            if owners.other_owner().is_some() {
                tracing::debug!(
                    prefix,
                    "keeps the keys, because another installation uses them"
                );
                to.query::<()>(&command("UNLINK", list_key(&prefix)))
                    .await?;
            } else if !may_ignore_edit(&loaded.file) {
                self.list_keys(to, &prefix).await?;
            }
            LineageMarker::mark_as_returned(to, &prefix).await?;
        }
        Ok(())
    }

    /// Takes the listed keys for copies, if the old server has had all their data since. Returns whether there are any.
    pub(super) async fn record_outdated_keys(
        &mut self,
        from: &OpenServer,
        to: &OpenServer,
    ) -> Result<bool, Error> {
        let mut has_outdated_keys = false;
        for prefix in self.spec.copied_prefixes() {
            let is_shared = self.spec.other_prefixes.iter().any(String::is_empty);
            let mut servers = vec![(to, from, is_shared)];
            if self.spec.copies_database() {
                // Another role may have taken a copy of this database to the new server before.
                servers.push((from, to, true));
            }
            let list = list_key(&prefix);
            for (listed, other, is_shared) in servers {
                if !listed.query::<bool>(&command("EXISTS", &list)).await? {
                    continue;
                }
                let left = LineageMarker::id_if(listed, &prefix, Presence::Returned).await?;
                let present = LineageMarker::id_if(other, &prefix, Presence::InUse).await?;
                if left.is_some() && left == present {
                    tracing::info!(prefix, "replaces the keys that the app has left");
                    self.record_as_copies((listed, &list), to, is_shared)
                        .await?;
                    has_outdated_keys = true;
                }
                listed.query::<()>(&command("UNLINK", &list)).await?;
            }
        }
        Ok(has_outdated_keys)
    }

    async fn record_as_copies(
        &mut self,
        (server, list): (&OpenServer, &str),
        to: &OpenServer,
        is_shared: bool,
    ) -> Result<(), Error> {
        // The empty prefix of another role would keep each key. A key that this role has changed since stays anyway.
        let mut others = self.spec.other_prefixes.clone();
        others.retain(|prefix| !prefix.is_empty());
        let mut cursor = 0_u64;
        loop {
            self.renew_lease().await?;
            let mut scan = command("HSCAN", list);
            let mut listed: Vec<(Vec<u8>, Vec<u8>)>;
            (cursor, listed) = server
                .query(scan.arg(cursor).arg("COUNT").arg(BATCH))
                .await?;
            listed.retain(|(key, _)| !has_prefix(key, &others));
            let mut record = script(RECORD_AS_COPIES, &[self.key("copied")]);
            to.query::<()>(record.arg(millis(RETENTION)).arg(is_shared).arg(listed))
                .await?;
            if cursor == 0 {
                return Ok(());
            }
        }
    }

    /// Passes the lineage on to the new server, and marks the old one as left. Call it only after a complete copy.
    pub(super) async fn leave(&mut self, from: &OpenServer, to: &OpenServer) -> Result<(), Error> {
        let loaded = self.loaded()?;
        for prefix in self.spec.copied_prefixes() {
            let id = LineageMarker::read_or_create(from, &prefix, OF_MOVE).await?;
            LineageMarker::mark_as_in_use(to, &prefix, &id).await?;
            if self.spec.copies_database() {
                self.list_copies(from, to).await?;
            } else if may_ignore_edit(&loaded.file) {
                self.list_keys(from, &prefix).await?;
            }
            LineageMarker::mark_as_left(from, &prefix, &id).await?;
        }
        Ok(())
    }

    /// Lists the keys of a database as they were copied. Another role may stay there, and change them at any moment.
    async fn list_copies(&mut self, from: &OpenServer, to: &OpenServer) -> Result<(), Error> {
        let list = list_key("");
        from.query::<()>(&command("UNLINK", &list)).await?;
        let mut cursor = 0_u64;
        loop {
            self.renew_lease().await?;
            let mut scan = command("HSCAN", self.key("copied"));
            let copied: Vec<(Vec<u8>, Vec<u8>)>;
            (cursor, copied) = to.query(scan.arg(cursor).arg("COUNT").arg(BATCH)).await?;
            if !copied.is_empty() {
                from.query::<()>(command("HSET", &list).arg(copied)).await?;
            }
            if cursor == 0 {
                return Ok(());
            }
        }
    }

    async fn list_keys(&mut self, server: &OpenServer, prefix: &str) -> Result<(), Error> {
        let list = list_key(prefix).into_bytes();
        server.query::<()>(&command("UNLINK", &list)).await?;
        let mut found = Keys::new(server, prefix);
        while let Some(mut keys) = found.next().await? {
            while !keys.is_empty() {
                self.renew_lease().await?;
                let batch = std::iter::once(&list).chain(keys.iter().take(BATCH));
                let call = script(LIST, &batch.collect::<Vec<_>>());
                let (count, big): (usize, Vec<Vec<u8>>) = server.query(&call).await?;
                keys.drain(..count.clamp(1, keys.len()));
                for key in big {
                    self.list_big_key(server, &list, &key).await?;
                }
            }
        }
        Ok(())
    }

    async fn list_big_key(
        &mut self,
        server: &OpenServer,
        list: &[u8],
        key: &[u8],
    ) -> Result<(), Error> {
        let digest = match self.digest(server, key).await {
            // No move has copied such a key, so it is not provably outdated.
            Err(error) if error.why_uncopyable().is_some() => None,
            digest => digest?,
        };
        if let Some(digest) = digest {
            let mut call = script(LIST, &[list, key]);
            server.query::<redis::Value>(call.arg(digest)).await?;
        }
        Ok(())
    }
}

fn may_ignore_edit(file: &AgentFile) -> bool {
    file.app.framework == Framework::Generic
}
