//! Keeps a hash in Redis up to date, and writes only its changes.
//!
//! The leader saves its state after each poll, but little of it changes, and a second copy would double its memory. So a
//! digest of each value shows what must be written. The field `token` has the fencing token of the last writer.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, RandomState};

use redis::{AsyncCommands as _, RedisResult, Script};

use crate::limits;
use crate::redis::dial::Connection;

/// Number of fields in one reply. A field has the state of a whole queue.
const FIELDS_PER_READ: usize = 20;

/// Hash in Redis. Only digests of its values stay in memory.
#[derive(Debug, Default)]
pub(in crate::native) struct SavedHash {
    key: String,
    hasher: RandomState,
    digests: BTreeMap<String, u64>,
}

impl SavedHash {
    pub(in crate::native) fn new(key: String) -> Self {
        Self {
            key,
            ..Self::default()
        }
    }

    /// Passes each field with its value to `parse`, as far as they fit into memory. The next save deletes the others.
    ///
    /// The values are larger than what is parsed from them, so only a page of them is in memory at a time.
    pub(in crate::native) async fn load(
        &mut self,
        connection: &mut Connection,
        mut parse: impl FnMut(String, &str),
    ) -> RedisResult<()> {
        let mut bytes = 0;
        let mut cursor = 0;
        self.digests.clear();
        loop {
            let (next_cursor, page) = self.read_page(connection, cursor).await?;
            cursor = next_cursor;
            for (field, text) in page.into_iter().filter(|(field, _)| field != "token") {
                self.digests
                    .insert(field.clone(), self.hasher.hash_one(&text));
                bytes += text.len();
                if bytes <= limits::guard_bytes() / 2 {
                    parse(field, &text);
                }
            }
            if cursor == 0 {
                return Ok(());
            }
        }
    }

    /// Leaves a loaded field to another writer, so that no save deletes it.
    pub(in crate::native) fn disown(&mut self, field: &str) {
        self.digests.remove(field);
    }

    /// Returns the fencing token of the last writer.
    pub(in crate::native) async fn token(
        &self,
        connection: &mut Connection,
    ) -> RedisResult<Option<u64>> {
        connection.hget(&self.key, "token").await
    }

    /// Writes only the token, unless a higher one is there.
    pub(in crate::native) async fn write_token(
        &mut self,
        connection: &mut Connection,
        token: u64,
    ) -> RedisResult<()> {
        let written = self.write(connection, token, Vec::new(), BTreeSet::new());
        written.await.map(drop)
    }

    async fn read_page(
        &self,
        connection: &mut Connection,
        cursor: u64,
    ) -> RedisResult<(u64, Vec<(String, String)>)> {
        let mut scan = redis::cmd("HSCAN");
        scan.arg(&self.key)
            .arg(cursor)
            .arg("COUNT")
            .arg(FIELDS_PER_READ);
        match scan.query_async(connection).await {
            // Fall back to `HGETALL`, because users' existing access control lists may not allow `HSCAN`.
            Err(error) if error.code() == Some("NOPERM") => {
                Ok((0, connection.hgetall(&self.key).await?))
            }
            page => page,
        }
    }

    /// Replaces the content by `fields`. Writes the changes in their order, in batches of about `batch_bytes`. If
    /// another leader has written with a higher token, stops and returns that token.
    pub(in crate::native) async fn save(
        &mut self,
        connection: &mut Connection,
        token: u64,
        fields: &mut (dyn Iterator<Item = (String, String)> + Send),
        batch_bytes: usize,
    ) -> RedisResult<Option<u64>> {
        let mut gone: BTreeSet<_> = self.digests.keys().cloned().collect();
        let mut changed = Vec::new();
        let mut bytes = 0;
        for (field, text) in fields {
            gone.remove(&field);
            if self.digests.get(&field) == Some(&self.hasher.hash_one(&text)) {
                continue;
            }
            if bytes > batch_bytes {
                if let Some(higher) = self
                    .write(connection, token, changed, BTreeSet::new())
                    .await?
                {
                    return Ok(Some(higher));
                }
                changed = Vec::new();
                bytes = 0;
            }
            bytes += text.len();
            changed.push((field, text));
        }
        if changed.is_empty() && gone.is_empty() {
            return Ok(None);
        }
        self.write(connection, token, changed, gone).await
    }

    async fn write(
        &mut self,
        connection: &mut Connection,
        token: u64,
        changed: Vec<(String, String)>,
        gone: BTreeSet<String>,
    ) -> RedisResult<Option<u64>> {
        let script = Script::new(include_str!("save.lua"));
        let mut call = script.key(&self.key);
        call.arg(token).arg(changed.len()).arg(&changed).arg(&gone);
        let higher_token: u64 = call.invoke_async(connection).await?;
        if higher_token > 0 {
            return Ok(Some(higher_token));
        }

        self.digests.retain(|field, _| !gone.contains(field));
        for (field, text) in changed {
            self.digests.insert(field, self.hasher.hash_one(text));
        }
        Ok(None)
    }
}
