//! What a leader saves of the results for the next one.

use std::collections::BTreeMap;

use cabloy_model::task_id::is_native;
use jiff::Timestamp;
use redis::RedisResult;
use serde_json::json;

use super::jobs::Cursor;
use super::schedule_state::ScheduleRecord;
use crate::log::OrLog as _;
use crate::native::schedules::saved_hash::SavedHash;
use crate::native::schedules::store::Keys;
use crate::native::stored_json;
use crate::redis::dial::Connection;

/// Field of [`SavedResults::counted`].
const COUNTED_FIELD: &str = "counted";

/// Records and cursors. One write saves both, so each result counts once, also after a change of the leader.
#[derive(Default)]
pub(super) struct SavedResults {
    /// By the name of the schedule.
    pub records: BTreeMap<String, ScheduleRecord>,
    /// By the name of the queue.
    pub cursors: BTreeMap<String, Cursor>,
    /// For each server of a move, the end of the last job that a leader on another server has counted. It stays after
    /// the move, because the app may return there.
    pub counted: BTreeMap<String, Timestamp>,
    pub hash: SavedHash,
}

impl SavedResults {
    /// Loads what earlier leaders have saved. Unreadable parts are ignored.
    pub(super) async fn load(connection: &mut Connection, keys: &Keys) -> RedisResult<Self> {
        let mut saved = Self {
            hash: SavedHash::new(keys.agent_key("results")),
            ..Self::default()
        };
        let parse = |field: String, text: &str| {
            if field == COUNTED_FIELD {
                let counted = stored_json::parse(text).or_log("read the counted events of a move");
                saved.counted = counted.unwrap_or_default();
            } else if is_native(&field) {
                if let Some(record) = stored_json::parse(text).or_log("read a schedule's results") {
                    saved.records.insert(field, record);
                }
            } else if let Some(cursor) = stored_json::parse(text).or_log("read a queue's cursor") {
                saved.cursors.insert(field, cursor);
            }
        };
        saved.hash.load(connection, parse).await?;
        Ok(saved)
    }

    /// Saves the changes. Returns the token of another leader if it is higher.
    pub(super) async fn save(
        &mut self,
        connection: &mut Connection,
        token: u64,
    ) -> RedisResult<Option<u64>> {
        let records = self
            .records
            .iter()
            .map(|(name, record)| (name.clone(), json!(record).to_string()));
        let cursors = self
            .cursors
            .iter()
            .filter(|(_, cursor)| cursor.after.is_some())
            .map(|(queue, cursor)| (queue.clone(), json!(cursor).to_string()));
        let counted = (!self.counted.is_empty())
            .then(|| (COUNTED_FIELD.to_owned(), json!(self.counted).to_string()));
        let mut fields = records.chain(cursors).chain(counted);
        self.hash
            .save(connection, token, &mut fields, usize::MAX)
            .await
    }

    /// Merges the results of another server into these. Ignores its cursors, which are positions in that server's
    /// streams.
    pub(super) fn merge(&mut self, other: Self) {
        for (name, record) in other.records {
            match self.records.get_mut(&name) {
                Some(own) => own.merge(record),
                None => _ = self.records.insert(name, record),
            }
        }
        for (server, until) in other.counted {
            let own = self.counted.entry(server).or_insert(until);
            *own = until.max(*own);
        }
    }
}
