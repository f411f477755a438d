//! Finds the queues of an app. `BullMQ` has no list of them, so the finder reads the [`registry`] that the pods fill.
//! It also scans all keys, a part in each poll, at the `pace` that the registry allows.
//!
//! The number of queues is limited only by the agent's memory.

mod pace;

use std::collections::BTreeSet;
use std::time::Instant;

use redis::{AsyncCommands as _, RedisResult};

use self::pace::Pace;
use super::registry::{self, Filter, Registered};
use super::scan::{Scan, escape};
use crate::limits;
use crate::log::OrLog as _;
use crate::redis::dial::Connection;
use crate::redis::error::classify;

/// Memory that the finder needs for a usual name, in bytes.
const NAME_BYTES: usize = 256;

/// Maximum length of a queue's name, in bytes. A longer one is a part of another key.
pub(crate) const MAX_NAME: usize = 1_024;

/// A queue has at least one of these keys after its first job.
const PARTS: [&str; 5] = ["events", "wait", "paused", "delayed", "repeat"];

/// Known queues, and the search for further ones.
#[derive(Debug, Default)]
pub struct QueueFinder {
    filter: Filter,
    pattern: String,
    /// Whether each complete search drops the queues that are gone.
    drops_gone: bool,
    names: BTreeSet<String>,
    /// Queues that the current search through all keys has found.
    found: BTreeSet<String>,
    scan: Scan,
    pace: Pace,
}

impl QueueFinder {
    /// Searches for all queues with this prefix.
    #[must_use]
    pub fn of_all(prefix: &str) -> Self {
        // Each added job raises `id`. `BullMQ` 2 writes `meta` only for a `Queue` object. A Redis pattern has no
        // alternatives, so `[im][de]*` matches both, and `suffixes` sorts out the rest.
        Self {
            filter: Filter {
                root: format!("{prefix}:"),
                name_end: String::new(),
                suffixes: &[":id", ":meta"],
            },
            pattern: escape(prefix) + ":*:[im][de]*",
            ..Self::default()
        }
    }

    /// Lets each complete search drop the queues that are gone.
    #[must_use]
    pub fn dropping_gone(self) -> Self {
        Self {
            drops_gone: true,
            ..self
        }
    }

    /// Searches for one queue of each tenant, and starts with the default tenant's. `queue` is its name without a
    /// tenant.
    #[must_use]
    pub fn of_tenants(prefix: &str, queue: &str) -> Self {
        Self {
            filter: Filter {
                root: format!("{prefix}:"),
                name_end: queue.to_owned(),
                suffixes: &[":meta"],
            },
            pattern: format!("{prefix}:*{queue}:meta"),
            names: [format!("-{queue}")].into(),
            ..Self::of_all(prefix)
        }
    }

    /// Searches for all queues that contain schedules, and starts with the default tenant's `queue`.
    #[must_use]
    pub fn with_schedules(prefix: &str, queue: &str) -> Self {
        Self {
            filter: Filter {
                root: format!("{prefix}:"),
                name_end: String::new(),
                suffixes: &[":repeat"],
            },
            pattern: format!("{prefix}:*:repeat"),
            ..Self::of_tenants(prefix, queue)
        }
    }

    /// Returns the names of the known queues.
    #[must_use]
    pub fn names(&self) -> &BTreeSet<String> {
        &self.names
    }

    /// Adds queues that are known without a search, such as those that an earlier leader has saved.
    pub fn extend(&mut self, names: impl IntoIterator<Item = String>) {
        self.names.extend(names);
    }

    /// Returns whether a search through all keys is complete. It may be that of an earlier leader.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.pace.is_complete
    }

    /// Reads all keys again soon, because queues may appear that no pod registers.
    pub(crate) fn hurry(&mut self) {
        self.pace.hurry();
    }

    /// Continues the search for one poll.
    pub(crate) async fn search(&mut self, connection: &mut Connection) -> RedisResult<()> {
        let registered = registry::read(connection, &self.filter).await?;
        self.pace.has_registry = registered.is_some();
        if let Some(registered) = &registered {
            self.insert_registered(registered)?;
        }

        let known = self.names.len();
        for _ in 0..self.pace.due_steps(Instant::now()) {
            let is_last = self.step(connection).await?;
            if is_last {
                break;
            }
        }

        if let Some(registered) = registered {
            let has_found_queues = self.names.len() != known;
            let lacks_mark = self.pace.is_up_to_date() && !registered.is_scanned;
            if has_found_queues || lacks_mark {
                self.register_found(connection, registered).await;
            }
        }
        Ok(())
    }

    /// Returns those of `names` that a scan would find now.
    pub(crate) async fn existing(
        &self,
        connection: &mut Connection,
        names: Vec<String>,
    ) -> RedisResult<Vec<String>> {
        let keys = |name: &String| -> Vec<_> {
            let suffixes = self.filter.suffixes.iter();
            suffixes
                .map(|suffix| format!("{}{name}{suffix}", self.filter.root))
                .collect()
        };
        // Usually none exists, and one command shows that for all tenants.
        let all_keys: Vec<_> = names.iter().flat_map(keys).collect();
        if all_keys.is_empty() || connection.exists::<_, usize>(all_keys).await? == 0 {
            return Ok(Vec::new());
        }
        let mut checks = redis::pipe();
        for name in &names {
            checks.exists(keys(name));
        }
        let key_counts: Vec<usize> = checks.query_async(connection).await?;

        let mut existing = Vec::new();
        for (name, keys) in names.into_iter().zip(key_counts) {
            if keys > 0 && (!name.contains(':') || self.is_queue(connection, &name).await?) {
                existing.push(name);
            }
        }
        Ok(existing)
    }

    /// Adds the queues that the registry lacks. A full server takes no names, and then the next leader scans again.
    async fn register_found(&self, connection: &mut Connection, registered: Registered) {
        let registered = BTreeSet::from_iter(registered.names);
        let new = self.names.difference(&registered);
        registry::add(connection, &self.filter, new, self.pace.is_up_to_date())
            .await
            .map_err(|error| classify(&error))
            .or_log("register the queues that a scan has found");
    }

    fn insert_registered(&mut self, registered: &Registered) -> RedisResult<()> {
        if registered.is_scanned {
            self.pace.is_complete = true;
            // The registry shows which queues are gone much sooner than its slow scan.
            if self.drops_gone {
                self.names.clear();
                self.found.clear();
            }
        }
        for name in &registered.names {
            self.insert(name)?;
        }
        Ok(())
    }

    /// Reads the next keys, and returns whether they were the last. After an error, the same step is next.
    pub(crate) async fn step(&mut self, connection: &mut Connection) -> RedisResult<bool> {
        let mut scan = self.scan;
        let (keys, is_last) = scan.next(connection, &self.pattern).await?;
        for key in keys {
            let Some(name) = self.queue_name(&key) else {
                continue;
            };
            if name.contains(':') && !self.is_queue(connection, name).await? {
                continue;
            }
            self.insert(name)?;
        }

        self.scan = scan;
        if is_last {
            if !self.is_complete() {
                tracing::debug!(self.pattern, queues = self.found.len(), "found all queues");
            }
            if self.drops_gone {
                self.names = std::mem::take(&mut self.found);
            }
        }
        self.pace.record_step(is_last, Instant::now());
        Ok(is_last)
    }

    /// Returns the name in a key of the form `<prefix>:<name><suffix>`.
    fn queue_name<'a>(&self, key: &'a str) -> Option<&'a str> {
        let rest = key.strip_prefix(&self.filter.root)?;
        let name = self
            .filter
            .suffixes
            .iter()
            .find_map(|suffix| rest.strip_suffix(suffix))?;
        (name.len() <= MAX_NAME).then_some(name)
    }

    fn insert(&mut self, name: &str) -> RedisResult<()> {
        let is_full = self.names.len() >= limits::reply_bytes() / NAME_BYTES;
        if is_full && !self.names.contains(name) {
            return Err(limits::exceeded("the number of queues is").into());
        }
        self.names.insert(name.to_owned());
        self.found.insert(name.to_owned());
        Ok(())
    }

    /// Returns whether a name with a colon is a queue. It may instead be a part of another key, such as that of a
    /// deduplication ID `id`. Or the key has a longer prefix: a `BullMQ` that writes its version allows no colon in the
    /// name of a queue.
    async fn is_queue(&self, connection: &mut Connection, name: &str) -> RedisResult<bool> {
        let key = |part| format!("{}{name}:{part}", self.filter.root);
        let parts: usize = connection.exists(&PARTS.map(key)).await?;
        Ok(parts > 0 && !connection.hexists(key("meta"), "version").await?)
    }
}
