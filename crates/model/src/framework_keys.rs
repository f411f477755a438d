//! Names that `CabloyJS` 4 and Vona give to their keys in Redis. No other Rust file spells them.
//!
//! The operator writes these names into the agent's files, and the agent finds queues and locks by them. Each framework
//! has one table. The functions below the tables give the names that both frameworks share.

use crate::enums::Framework;
use crate::names::{CACHE_ROLE, DEFAULT_CONNECTION, REDLOCK_ROLE, WORKER_ROLE};
use crate::role_contents::SUMMER_ROLE;

/// Names in which the frameworks differ.
#[derive(Debug)]
pub struct FrameworkKeys {
    /// Redis clients whose keys all begin with [`client_prefix`].
    pub prefixed_clients: &'static [&'static str],
    /// Text between the module and the queue in a name of `BullMQ`.
    pub module_separator: &'static str,
    /// Name of a tenant's queue of native schedules, without the tenant at its start.
    pub schedule_queue: &'static str,
    /// Text in the name of each native schedule. It tells them from other repeated jobs.
    pub schedule_infix: &'static str,
    /// Client that writes the flags of startups that have run.
    pub startup_flags_client: &'static str,
    /// Pattern of these flags, after the client's prefix.
    pub startup_flags: &'static str,
}

/// The names of `CabloyJS` 4.
pub const CABLOY4: FrameworkKeys = FrameworkKeys {
    prefixed_clients: &["auth", CACHE_ROLE, "io", REDLOCK_ROLE, SUMMER_ROLE],
    module_separator: "||",
    schedule_queue: "||a-base||schedule",
    // That queue has only native schedules.
    schedule_infix: "",
    startup_flags_client: CACHE_ROLE,
    startup_flags: "*:a-base:startupDebounce:*",
};

/// The names of Vona.
pub const VONA: FrameworkKeys = FrameworkKeys {
    prefixed_clients: &[
        CACHE_ROLE,
        DEFAULT_CONNECTION,
        "io",
        "model",
        REDLOCK_ROLE,
        SUMMER_ROLE,
        WORKER_ROLE,
    ],
    module_separator: ".queue.",
    schedule_queue: "||a-schedule.queue.schedule",
    schedule_infix: ".schedule.",
    startup_flags_client: WORKER_ROLE,
    startup_flags: "0!a-startup.cacheRedis.startupDebounce!startupDebounce:*",
};

/// Queue in which Vona clears a cache for the second time, after a write without a tenant.
pub const VONA_DOUBLE_DELETE: &str = "~||a-orm.queue.doubleDelete";

/// Starts of the keys of limiters, in `CabloyJS` 4 and in Vona.
pub const LIMITER_PREFIXES: [&str; 2] = ["b_", "rate-limit:"];

/// The default tenant in the name of a queue.
pub const DEFAULT_TENANT: &str = "-";

/// What stands for the tenant in the name of a queue that has none.
pub const NO_TENANT: &str = "~";

/// Text after the tenant in the name of a queue.
const TENANT_SEPARATOR: &str = "||";

impl FrameworkKeys {
    /// Returns the table of a framework. A `generic` app chooses its own names.
    #[must_use]
    pub fn of(framework: Framework) -> Option<&'static Self> {
        match framework {
            Framework::Cabloy4 => Some(&CABLOY4),
            Framework::Vona => Some(&VONA),
            Framework::Generic => None,
        }
    }

    /// Returns the name of a queue in `BullMQ`, such as `acme||shop||mail`.
    #[must_use]
    pub fn queue_name(&self, tenant: &str, module: &str, queue: &str) -> String {
        with_tenant(tenant, &[module, self.module_separator, queue].concat())
    }
}

/// Returns the name of a tenant's queue. [`split_tenant`] does the opposite.
#[must_use]
pub fn with_tenant(tenant: &str, rest: &str) -> String {
    [tenant, TENANT_SEPARATOR, rest].concat()
}

/// Returns the tenant in the name of a queue, and the rest.
#[must_use]
pub fn split_tenant(queue: &str) -> Option<(&str, &str)> {
    queue.split_once(TENANT_SEPARATOR)
}

/// Returns whether a tenant in the name of a queue is one that the app has named.
#[must_use]
pub fn is_named_tenant(tenant: &str) -> bool {
    tenant != DEFAULT_TENANT && tenant != NO_TENANT
}

/// Returns the prefix that the frameworks form from the name of a Redis client.
#[must_use]
pub fn client_prefix(app: &str, client: &str) -> String {
    format!("{client}_{app}:")
}

/// Returns the prefix that a framework gives to all keys of one of its Redis clients, if it has one.
#[must_use]
pub fn usual_prefix(framework: Framework, app: &str, client: &str) -> Option<String> {
    let is_prefixed = FrameworkKeys::of(framework)?
        .prefixed_clients
        .contains(&client);
    is_prefixed.then(|| client_prefix(app, client))
}

/// Returns the start of all keys of `BullMQ`.
#[must_use]
pub fn bull_prefix(app: &str) -> String {
    format!("bull_{app}:")
}

/// Returns the option `prefix` of the app's queues.
#[must_use]
pub fn queue_prefix(app: &str) -> String {
    bull_prefix(app) + "queue"
}

/// Returns the channel of the app's broadcasts.
#[must_use]
pub fn broadcast_channel(app: &str) -> String {
    format!("broadcast_{app}:")
}

/// Returns the lock that the app holds while it runs a job of a serial queue.
#[must_use]
pub fn queue_lock(app: &str, queue: &str) -> String {
    format!(
        "{}{NO_TENANT}:queue:{queue}",
        client_prefix(app, REDLOCK_ROLE)
    )
}

/// Returns a prefix or a channel as a Vona app names it in development.
#[must_use]
pub fn in_development(name: &str, app: &str) -> String {
    name.replacen(&format!("_{app}:"), &format!("_{app}_local:"), 1)
}
