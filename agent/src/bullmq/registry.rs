//! Hash with the names of an app's queues, which spares the agents a scan of all keys.
//!
//! The preload knows the queues of its process, and the heartbeat of its pod registers them. A leader adds the queues
//! that a scan finds, and marks a complete scan for the next leader. The hash expires when no pod with the preload
//! runs, so its existence shows that new queues are registered.

use std::sync::LazyLock;

use redis::{RedisResult, Script};

use crate::redis::dial::Connection;

/// Time for which the registry outlives the last heartbeat of a pod with the preload, in milliseconds.
pub(crate) const RETENTION_MS: i64 = 600_000;

static READ: LazyLock<Script> = LazyLock::new(|| Script::new(include_str!("registry.lua")));

/// Kind of queues that a search wants.
#[derive(Debug, Default)]
pub(super) struct Filter {
    /// Start of the keys of all queues.
    pub root: String,
    /// End of their names.
    pub name_end: String,
    /// Ends of the keys that show such a queue, after its name.
    pub suffixes: &'static [&'static str],
}

/// What the registry has of one kind of queues.
#[derive(Debug)]
pub(super) struct Registered {
    /// Whether a scan of all keys has added its queues.
    pub is_scanned: bool,
    /// Queues that exist.
    pub names: Vec<String>,
}

/// Returns the key of the registry. `root` is the start of the keys of all queues.
pub(crate) fn key(root: &str) -> String {
    format!("{root}cabloy-agent:registry")
}

impl Filter {
    /// Returns the field that marks a complete scan. No name of a queue begins with a colon.
    fn mark(&self) -> String {
        format!(":scanned *{}{}", self.name_end, self.suffixes.concat())
    }
}

/// Returns `None` if no pod registers its queues.
pub(super) async fn read(
    connection: &mut Connection,
    filter: &Filter,
) -> RedisResult<Option<Registered>> {
    let Some((mut cursor, mut registered)) = read_page(connection, filter, 0).await? else {
        return Ok(None);
    };
    while cursor != 0 {
        let Some((next, page)) = read_page(connection, filter, cursor).await? else {
            return Ok(None);
        };
        // Only the mark of the first page counts. A later one may belong to names that earlier pages have missed.
        registered.names.extend(page.names);
        cursor = next;
    }
    Ok(Some(registered))
}

/// Also returns the cursor of the next page, which is 0 after the last.
async fn read_page(
    connection: &mut Connection,
    filter: &Filter,
    cursor: u64,
) -> RedisResult<Option<(u64, Registered)>> {
    let mut call = READ.key(key(&filter.root));
    call.arg(cursor)
        .arg(filter.mark())
        .arg(&filter.root)
        .arg(&filter.name_end)
        .arg(filter.suffixes);
    let reply: Option<(u64, bool, Vec<String>)> = call.invoke_async(connection).await?;
    Ok(reply.map(|(next, is_scanned, names)| (next, Registered { is_scanned, names })))
}

/// Adds queues that a scan has found. `is_scanned` says that no other queue of this kind exists.
pub(super) async fn add(
    connection: &mut Connection,
    filter: &Filter,
    names: impl Iterator<Item = &String>,
    is_scanned: bool,
) -> RedisResult<()> {
    let key = key(&filter.root);
    let mut writes = redis::pipe();
    for name in names {
        writes.hset(&key, name, "");
    }
    if is_scanned {
        writes.hset(&key, filter.mark(), "");
    }
    // The hash may have expired since it was read.
    writes.pexpire(&key, RETENTION_MS);
    writes.exec_async(connection).await
}
