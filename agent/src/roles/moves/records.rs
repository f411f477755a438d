//! Records of a copy: for each key, the original as the last pass has seen it. `records.lua` has their rules.
//!
//! A record is the last state that both servers had in common, so it shows on which of them the app has changed a key.
//! That stays true if the user reverts the edit before the copy has ended, or makes the edit again. So the next move
//! between the two servers takes the records over, in either direction.

use redis::{Cmd, ToRedisArgs};

use super::Mover;
use crate::log::OrLog as _;
use crate::roles::transfer::keys::{has_prefix, is_agents};
use crate::roles::transfer::server::{Error, OpenServer, command, script};
use crate::roles::transfer::{AGENT_INFIX, RETENTION, millis};

/// Maximum number of keys in one command.
pub(super) const BATCH: usize = 100;

/// Adds records to the hash, unless it has newer ones.
const ADD: &str = "for i = 2, #ARGV, 2 do redis.call('HSETNX', KEYS[1], ARGV[i], ARGV[i + 1]) end
redis.call('PEXPIRE', KEYS[1], ARGV[1])";

/// Keys, each with its digest and expiry.
pub(super) type Records = Vec<(Vec<u8>, String)>;

/// Returns the call of a script that can use the functions of `records.lua`. Its first key has the records.
pub(super) fn script_with_records<K: ToRedisArgs>(code: &str, keys: &[K]) -> Cmd {
    script(&[include_str!("records.lua"), code].concat(), keys)
}

/// Adds records to a hash that expires.
pub(super) async fn add(server: &OpenServer, hash: &str, records: Records) -> Result<(), Error> {
    let mut add = script(ADD, &[hash]);
    server.query(add.arg(millis(RETENTION)).arg(records)).await
}

/// Position in a hash of records.
pub(super) struct RecordScan<'a> {
    server: &'a OpenServer,
    hash: String,
    /// `None` after the last batch.
    cursor: Option<u64>,
}

impl<'a> RecordScan<'a> {
    pub(super) fn new(server: &'a OpenServer, hash: String) -> Self {
        Self {
            server,
            hash,
            cursor: Some(0),
        }
    }

    /// Returns the next records, which may be none, or `None` after the last.
    pub(super) async fn next(&mut self) -> Result<Option<Records>, Error> {
        let Some(cursor) = self.cursor else {
            return Ok(None);
        };
        let scan = command("HSCAN", (&self.hash, cursor, "COUNT", BATCH));
        let (next, mut records): (u64, Records) = self.server.query(&scan).await?;
        self.cursor = (next != 0).then_some(next);
        records.retain(|(key, _)| !is_agents(key));
        Ok(Some(records))
    }
}

impl Mover {
    /// Returns the key on the new server that has the ID of the move which copies from `source`, until that move ends.
    pub(super) fn unfinished_key(&self, source: &OpenServer) -> String {
        let start = self.key_start();
        format!("{start}{AGENT_INFIX}unfinished:{}", source.address())
    }

    /// Takes over the records of the last copy between the two servers, if that copy has not ended.
    pub(super) async fn resume_unfinished_copy(
        &mut self,
        from: &OpenServer,
        to: &OpenServer,
    ) -> Result<(), Error> {
        let mut unfinished = Vec::new();
        for (source, target, client) in [(from, to, &self.spec.to), (to, from, &self.spec.from)] {
            let read = command("GET", self.unfinished_key(source));
            let id: Option<u64> = target.query(&read).await?;
            unfinished.extend(id.map(|id| (id, source, target, client.server())));
        }
        // An open move still needs its records, such as that of another role with the same prefix. But a move that an
        // edit has given a new target keeps its ID, and no longer uses its records on the earlier target.
        let loaded = self.loaded()?;
        let is_open = |id: u64, target: &str| {
            loaded
                .file
                .moves
                .iter()
                .any(|open| open.id == id && open.to.server() == target)
        };
        let last = unfinished.into_iter().max_by_key(|(id, ..)| *id);
        if let Some((id, source, target, server)) = last
            && !is_open(id, &server)
        {
            self.stop_move(id, target).await?;
            let records = self.key_of_move(id, "copied");
            // Use the records only if the source still has its marker. If the source has lost its data since, each
            // recorded key would look deleted by the app, and the move would delete its copy.
            let marker = command("EXISTS", self.key_of_move(id, "originals"));
            if source.query(&marker).await? {
                tracing::info!(id, "takes over the records of an unfinished copy");
                self.take_over(RecordScan::new(target, records.clone()), to)
                    .await?;
            }
            let forget = command("UNLINK", (records, self.unfinished_key(source)));
            let forgotten = target.query::<()>(&forget).await;
            forgotten.or_log("delete the records of an unfinished copy");
        }
        let own = (self.unfinished_key(from), self.spec.id);
        to.query(command("SET", own).arg("PX").arg(millis(RETENTION)))
            .await
    }

    async fn take_over(&mut self, mut scan: RecordScan<'_>, to: &OpenServer) -> Result<(), Error> {
        let (copied, skipped) = (self.spec.copied_prefixes(), self.skipped_prefixes());
        while let Some(mut records) = scan.next().await? {
            self.renew_lease().await?;
            records.retain(|(key, _)| has_prefix(key, &copied) && !has_prefix(key, &skipped));
            add(to, &self.key("copied"), records).await?;
        }
        Ok(())
    }
}
