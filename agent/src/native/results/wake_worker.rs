//! Wakes an idle worker whose tick is overdue.
//!
//! A worker of BullMQ 2 starts its whole wait again after a lost connection. So it can sleep through the tick of a
//! native schedule.

use redis::{RedisResult, Script};

use super::next_ticks::TenantQueue;
use crate::bullmq::version::BullMqVersion;
use crate::native::schedules::store::Keys;
use crate::redis::dial::Connection;

/// Delay of a tick after which an idle worker is woken, in milliseconds.
pub(in crate::native) const WAKE_AFTER_MS: i64 = 2_000;

/// Checks a queue that has no active job, and wakes its worker if a tick is overdue at `now`.
pub(super) async fn wake_idle_worker(
    connection: &mut Connection,
    keys: &Keys,
    queue: &TenantQueue<'_>,
    now: i64,
) -> RedisResult<()> {
    let has_overdue_tick = queue.ticks.values().any(|tick| now - tick > WAKE_AFTER_MS);
    if queue.version != BullMqVersion::V2 || !has_overdue_tick {
        return Ok(());
    }
    tracing::trace!(queue = queue.name, "waking a worker: a tick is overdue");
    let parts = ["wait", "active", "delay", "meta"].map(|part| keys.queue_key(queue.name, part));
    Script::new(include_str!("wake.lua"))
        .key(&parts)
        .invoke_async(connection)
        .await
}
