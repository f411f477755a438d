//! Limits on what the agent holds in memory.
//!
//! The app decides how much there is to read: it may have 100,000 schedules, or an error of 40 MB. An agent that runs
//! out of memory makes its pod unready. So each limit is a share of the container's memory, and a user raises all of
//! them with that. `docs/reference/limits.md` lists them.

use std::error::Error as _;
use std::sync::{Arc, LazyLock};
use std::{env, fs, io};

use redis::RedisError;

/// Memory limit of the agent in the chart.
const DEFAULT_MEMORY: usize = 64 << 20;

/// Files with the memory limit of a container, for cgroup v2 and v1.
const CGROUP_FILES: [&str; 2] = [
    "/sys/fs/cgroup/memory.max",
    "/sys/fs/cgroup/memory/memory.limit_in_bytes",
];

/// Cgroup v1 shows a number above this one if there is no limit.
const UNLIMITED: usize = 1 << 40;

static MEMORY: LazyLock<usize> = LazyLock::new(|| {
    let container = container_memory();
    let bytes = container.unwrap_or(DEFAULT_MEMORY);
    tracing::debug!(
        bytes,
        is_default = container.is_none(),
        "memory limit chosen"
    );
    bytes
});

/// Returns the limit of the agent's container. Outside a pod, these files describe a group with other programs.
fn container_memory() -> Option<usize> {
    env::var_os("KUBERNETES_SERVICE_HOST")?;
    env::var_os("CABLOY_POD_NAME")?;
    // A machine has only the file of its cgroup version. Version 2 writes "max" if there is no limit.
    let text = CGROUP_FILES
        .into_iter()
        .find_map(|file| fs::read_to_string(file).ok())?;
    text.trim().parse().ok().filter(|limit| *limit < UNLIMITED)
}

/// Returns the maximum size of a reply of Redis. The client holds it up to three times.
pub(crate) fn reply_bytes() -> usize {
    *MEMORY / 4
}

/// Returns the size up to which a stream of events is read with its whole texts. The 10,000 ordinary events that
/// `BullMQ` keeps have about 1 MB.
pub(crate) fn stream_bytes() -> usize {
    *MEMORY / 32
}

/// Returns the maximum number of queues in a count. One needs up to 2 KiB.
pub(crate) fn counted_queues() -> usize {
    reply_bytes() / 2_048
}

/// Returns the memory that the leader may use for native schedules.
pub(crate) fn guard_bytes() -> usize {
    *MEMORY / 8 * 5
}

/// Returns the error for data beyond a limit. `what` starts the message, as in "a reply of Redis is".
pub(crate) fn exceeded(what: &str) -> io::Error {
    let message = format!(
        "{what} too large for an agent with {} MiB: raise agent.resources.limits.memory",
        *MEMORY >> 20
    );
    io::Error::new(io::ErrorKind::FileTooLarge, message)
}

/// Returns whether an error comes from [`exceeded`].
pub(crate) fn is_exceeded(error: &RedisError) -> bool {
    let source = error.source().and_then(|source| {
        let shared: &Arc<dyn std::error::Error + Send + Sync> = source.downcast_ref()?;
        shared.downcast_ref::<io::Error>()
    });
    source.is_some_and(|error| error.kind() == io::ErrorKind::FileTooLarge)
}
