//! Reads and writes the capped lists of rows on one master.
//!
//! Each history has two lists, one for failures and one for all other runs. So the many successes of a frequent
//! schedule do not push out its last failure.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, LazyLock};

use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::files::agent_config::history::RunHistory;
use cabloy_model::files::agent_config::installation::Installation;
use cabloy_model::names::KEY_PREFIX;
use cabloy_model::reports::history::Row;
use cabloy_model::task_id::TaskId;
use cabloy_redlock::ErrorKind;
use cabloy_redlock::node_sets::Epoch;
use jiff::Timestamp;
use redis::aio::ConnectionLike as _;
use redis::{AsyncCommands as _, InfoDict, Script};

use super::retention::{ABANDONED_MS, Memory, Retention};
use crate::log::OrLog as _;
use crate::redis::dial::Connection;
use crate::redis::error::NodeError;

static WRITE: LazyLock<Script> = LazyLock::new(|| Script::new(include_str!("write.lua")));

static OWNER: LazyLock<Script> = LazyLock::new(|| Script::new(include_str!("owner.lua")));

/// Timeout after which a new installation with the same name continues the history, in milliseconds.
const OWNER_TIMEOUT_MS: u64 = 60_000;

/// Maximum number of lists in one call. A long script blocks all other clients.
const MAX_LISTS_PER_CALL: usize = 100;

/// Name of a history, and whether the list has its failures.
pub(super) type ListId = (Arc<str>, bool);

/// Encoded rows by list, the oldest first.
pub(super) type Batch = BTreeMap<ListId, VecDeque<String>>;

/// How a write adds its rows to a list.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum WriteMode {
    /// The rows are new.
    Append,
    /// The rows may be old, or may be in the list already.
    Merge,
}

/// Returns a row as a list stores it: `<end in ms> <JSON>`. So the script can read the time without parsing JSON.
pub(super) fn encode(row: &Row) -> Option<String> {
    let json = serde_json::to_string(row).ok()?;
    Some(format!("{} {json}", row.end.as_millisecond()))
}

/// Returns whether an encoded row has ended before this time.
pub(super) fn ends_before(text: &str, time: Timestamp) -> bool {
    let end = text.split_once(' ').map(|(end, _)| end.parse::<i64>());
    matches!(end, Some(Ok(end)) if end < time.as_millisecond())
}

pub(super) fn decode(text: &str) -> Option<Row> {
    serde_json::from_str(text.split_once(' ')?.1)
        // The text of the error could quote the output of a run.
        .map_err(|error| format!("{:?} error at column {}", error.classify(), error.column()))
        .or_log("read a row of the history")
}

/// Returns the IDs of a history's list of other runs, and of its list of failures.
pub(super) fn both_lists(name: &Arc<str>) -> [ListId; 2] {
    [false, true].map(|of_failures| (Arc::clone(name), of_failures))
}

/// Adds `rows` to a list in memory, and drops its oldest rows beyond `limit`.
pub(super) fn push(
    list: &mut VecDeque<String>,
    rows: impl IntoIterator<Item = String>,
    limit: u32,
) {
    list.extend(rows);
    list.drain(..list.len().saturating_sub(limit as usize));
}

/// Returns the start of the keys of this installation's history on a server.
pub(super) async fn root(
    connection: &mut Connection,
    file: &AgentFile,
) -> Result<String, NodeError> {
    let key = |name: &str| format!("{KEY_PREFIX}{{{}}}:{name}", file.cluster);
    let Some(Installation { id, .. }) = &file.installation else {
        return Ok(key("history"));
    };
    let mut call = OWNER.key(key("owner"));
    call.key(key(&format!("guest:{id}")))
        .arg(id)
        .arg(OWNER_TIMEOUT_MS)
        .arg(ABANDONED_MS);
    let is_owner: bool = call.invoke_async(connection).await?;
    Ok(if is_owner {
        key("history")
    } else {
        key(&format!("guest:{id}:history"))
    })
}

/// Lists of one app on one Redis server.
pub(super) struct Lists {
    pub connection: Connection,
    /// Prefix of all keys. It has no epoch, so a master that stays in the next set keeps its lists.
    ///
    /// It is also the name of the marker key, whose value is the epoch for which this server has the whole history.
    pub root: String,
    pub limits: RunHistory,
    pub memory: Memory,
}

impl Lists {
    pub(super) fn retention(&self) -> Retention {
        Retention::new(self.limits, self.memory)
    }

    /// Reads how much memory the server has left.
    pub(super) async fn measure(&mut self) -> Result<Memory, NodeError> {
        let info = redis::cmd("INFO")
            .arg("memory")
            .query_async::<InfoDict>(&mut self.connection)
            .await;
        match info.map_err(NodeError::from) {
            Ok(info) => {
                if let Some((used, limit)) = info.get("used_memory").zip(info.get("maxmemory")) {
                    return Ok(Memory::from_usage(used, limit));
                }
            }
            // A transient error must not count as unknown memory, because that would shorten the lists.
            Err(error)
                if error.is_temporary_refusal()
                    || !matches!(error.kind, ErrorKind::NoPermission | ErrorKind::Protocol) =>
            {
                return Err(error);
            }
            // The server does not offer `INFO` to this user.
            Err(_) => {}
        }

        // This writes nothing, because the key does not exist. A full server still refuses it.
        let mut probe = redis::cmd("SET");
        probe.arg(self.probe_key()).arg("").arg("XX");
        match probe
            .exec_async(&mut self.connection)
            .await
            .map_err(NodeError::from)
        {
            Err(error) if error.kind == ErrorKind::OutOfMemory => Ok(Memory::Full),
            answer => answer.map(|()| Memory::Unknown),
        }
    }

    /// Returns a key that never exists, because no history has an empty name.
    fn probe_key(&self) -> String {
        format!("{}::runs", self.root)
    }

    pub(super) fn key(&self, name: &str, of_failures: bool) -> String {
        let list = if of_failures { "failures" } else { "runs" };
        [&self.root, ":", name, ":", list].concat()
    }

    /// Returns whether the server has received the history for this set of masters, and has not lost its data since.
    pub(super) async fn is_complete(&mut self, epoch: Epoch) -> Result<bool, NodeError> {
        let marker: Option<String> = self.connection.get(&self.root).await?;
        Ok(marker == Some(epoch.to_string()))
    }

    /// Returns whether the history on this server was never marked or trimmed.
    pub(super) async fn is_new(&mut self) -> Result<bool, NodeError> {
        let marker: Option<String> = self.connection.get(&self.root).await?;
        Ok(marker.is_none() && self.former_names(&[]).await?.is_empty())
    }

    pub(super) async fn mark_complete(&mut self, epoch: Epoch) -> Result<(), NodeError> {
        let mut set = redis::cmd("SET");
        set.arg(&self.root)
            .arg(epoch)
            .arg("PX")
            .arg(self.retention().max_age_ms);
        Ok(set.query_async(&mut self.connection).await?)
    }

    /// Returns both lists of each history.
    pub(super) async fn read(&mut self, names: &[Arc<str>]) -> Result<Batch, NodeError> {
        let ids: Vec<_> = names.iter().flat_map(both_lists).collect();
        let mut reads = redis::pipe();
        let last = isize::try_from(self.limits.runs).unwrap_or_default() - 1;
        for (name, of_failures) in &ids {
            reads.lrange(self.key(name, *of_failures), 0, last);
        }
        // The error of a whole pipeline would hide the code of the server.
        let answers = self
            .connection
            .req_packed_commands(&reads, 0, ids.len())
            .await?;
        let mut batch = Batch::new();
        for (id, answer) in ids.into_iter().zip(answers) {
            let rows: Vec<String> = redis::from_redis_value(answer.extract_error()?)
                .map_err(redis::RedisError::from)?;
            batch.insert(id, rows.into_iter().rev().collect());
        }
        Ok(batch)
    }

    /// Adds rows, unless the server is short of memory.
    pub(super) async fn write(
        &mut self,
        batch: &Batch,
        mode: WriteMode,
        now: Timestamp,
    ) -> Result<(), NodeError> {
        let lists: Vec<_> = batch.iter().filter(|(_, rows)| !rows.is_empty()).collect();
        for (index, lists) in lists.chunks(MAX_LISTS_PER_CALL).enumerate() {
            // A large batch or a copy may use up the memory that was free at its start.
            if (mode == WriteMode::Merge || index > 0) && self.memory == Memory::Ample {
                self.memory = self.measure().await?;
            }
            if self.memory.is_short() {
                return Err(NodeError::new(
                    ErrorKind::OutOfMemory,
                    "more than 90 % of maxmemory is used",
                ));
            }
            if index == 0 {
                // A user who may push but not trim would let the lists grow without end.
                let () = self.connection.ltrim(self.probe_key(), 0, 0).await?;
            }
            self.apply(lists, self.retention(), mode, now).await?;
        }
        Ok(())
    }

    /// Trims the lists of `names`, and those of names that were removed. A hash has all names, because the user may
    /// lack the permission to search for keys.
    pub(super) async fn trim(
        &mut self,
        names: &[Arc<str>],
        now: Timestamp,
    ) -> Result<(), NodeError> {
        let index = format!("{}:names", self.root);
        let retention = self.retention();
        self.trim_to(names, retention, now).await?;
        for name in self.former_names(names).await? {
            let schedule = TaskId::parse(&name).whole();
            let has_other_shards = names.iter().any(|current| schedule.includes(current));
            // A new leader may not know the native schedules yet.
            let kept = if has_other_shards || matches!(schedule, TaskId::Native(_)) {
                retention
            } else {
                retention.for_removed()
            };
            if self.trim_to(&[Arc::clone(&name)], kept, now).await? == 0 {
                let () = self.connection.hdel(&index, &*name).await?;
            }
        }

        let mut update = redis::pipe();
        if retention.max_rows == 0 {
            update.del(&[index, self.root.clone()]);
        } else {
            for name in names {
                update.hset(&index, &**name, "");
            }
            update.cmd("PEXPIRE").arg(&index).arg(ABANDONED_MS);
        }
        Ok(update.exec_async(&mut self.connection).await?)
    }

    /// Returns the names that may have lists, other than `current`.
    pub(super) async fn former_names(
        &mut self,
        current: &[Arc<str>],
    ) -> Result<Vec<Arc<str>>, NodeError> {
        let index = format!("{}:names", self.root);
        let known: BTreeMap<String, String> = self.connection.hgetall(index).await?;
        Ok(known
            .into_keys()
            .map(Arc::from)
            .filter(|name| !current.contains(name))
            .collect())
    }

    async fn trim_to(
        &mut self,
        names: &[Arc<str>],
        retention: Retention,
        now: Timestamp,
    ) -> Result<usize, NodeError> {
        let empty: Batch = names
            .iter()
            .flat_map(both_lists)
            .map(|id| (id, VecDeque::new()))
            .collect();
        self.apply(&Vec::from_iter(&empty), retention, WriteMode::Append, now)
            .await
    }

    /// Runs the script. Returns the number of lists that exist afterwards.
    async fn apply(
        &mut self,
        lists: &[(&ListId, &VecDeque<String>)],
        retention: Retention,
        mode: WriteMode,
        now: Timestamp,
    ) -> Result<usize, NodeError> {
        let mut existing = 0;
        for lists in lists.chunks(MAX_LISTS_PER_CALL) {
            let mut call = WRITE.prepare_invoke();
            call.arg(retention.max_rows).arg(retention.oldest_ms(now));
            call.arg(retention.min_rows).arg(ABANDONED_MS);
            call.arg(match mode {
                WriteMode::Append => "append",
                WriteMode::Merge => "merge",
            });
            call.arg(retention.max_growth);
            for ((name, of_failures), rows) in lists {
                let newest = rows
                    .iter()
                    .skip(rows.len().saturating_sub(retention.max_rows as usize));
                call.key(self.key(name, *of_failures)).arg(newest.len());
                for row in newest {
                    call.arg(row);
                }
            }
            existing += call.invoke_async::<usize>(&mut self.connection).await?;
        }
        Ok(existing)
    }
}
