//! Limits the number of queues that an agent counts.
//!
//! Each tenant has its own copy of each queue, so the app decides how many there are. Beyond the limit, the busy queues
//! come first, and `/queues` and `/status` say that some are left out. Lists and requests have no such limit.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use redis::{RedisResult, Script};

use crate::limits;
use crate::redis::concurrently;
use crate::redis::dial::Connection;

/// Maximum number of queues in one call. A long script blocks all other clients.
const QUEUES_PER_CALL: usize = 500;

/// What `urgency.lua` returns for a queue that may have a backlog.
const BUSY: u8 = 0;

static URGENCY: LazyLock<Script> = LazyLock::new(|| Script::new(include_str!("urgency.lua")));

/// Which queues a count has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Coverage {
    All,
    /// The count has all busy queues. Those that it leaves out have no backlog.
    Busy,
    Part,
}

/// Keeps the queues that matter most, if there are too many. The keys of `queues` are their names.
pub(super) async fn apply(
    connection: &Connection,
    prefix: &str,
    queues: &mut BTreeMap<String, String>,
) -> RedisResult<Coverage> {
    if queues.len() <= limits::counted_queues() {
        return Ok(Coverage::All);
    }
    let names: Vec<_> = queues.keys().cloned().collect();
    let parts = names.chunks(QUEUES_PER_CALL);
    let urgencies = concurrently::all(connection, parts, |mut connection, names| async move {
        let call = URGENCY.arg((prefix, names));
        call.invoke_async::<Vec<u8>>(&mut connection).await
    });
    let mut ranked: Vec<_> = urgencies.await?.into_iter().flatten().zip(names).collect();
    ranked.sort();

    let mut coverage = Coverage::Busy;
    for (urgency, name) in ranked.into_iter().skip(limits::counted_queues()) {
        queues.remove(&name);
        if urgency == BUSY {
            coverage = Coverage::Part;
        }
    }
    Ok(coverage)
}
