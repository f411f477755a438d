//! Finds the queues of an app's schedules by their keys. Each tenant has its own queue.

use std::collections::BTreeSet;

use redis::RedisResult;

use super::scan::Scan;
use crate::redis::dial::Connection;

/// Maximum number of commands in one poll during the first search through all keys.
const FIRST_COMMANDS: usize = 200;

/// Maximum number of commands in one poll after that.
const COMMANDS: usize = 20;

/// Known queues, and the search for further ones.
#[derive(Debug)]
pub struct Queues {
    prefix: String,
    /// Pattern of the keys that identify a queue.
    pattern: String,
    /// Suffix of these keys after the name of the queue.
    key_suffix: &'static str,
    names: BTreeSet<String>,
    scan: Scan,
    is_complete: bool,
}

impl Queues {
    /// Starts with the queue of the default tenant, and searches for others. `prefix` is the prefix of all keys.
    /// `queue` is the name of a schedule queue without its tenant.
    #[must_use]
    pub fn new(prefix: &str, queue: &str) -> Self {
        Self::found_by(prefix, queue, &format!("{queue}:meta"), ":meta")
    }

    /// Searches for all queues that contain schedules, whatever their names.
    #[must_use]
    pub fn of_any_name(prefix: &str, queue: &str) -> Self {
        Self::found_by(prefix, queue, ":repeat", ":repeat")
    }

    fn found_by(prefix: &str, queue: &str, key: &str, key_suffix: &'static str) -> Self {
        Self {
            prefix: format!("{prefix}:"),
            key_suffix,
            names: BTreeSet::from([format!("-{queue}")]),
            pattern: format!("{prefix}:*{key}"),
            scan: Scan::default(),
            is_complete: false,
        }
    }

    /// Returns the names of the known queues.
    #[must_use]
    pub fn names(&self) -> &BTreeSet<String> {
        &self.names
    }

    /// Adds queues.
    pub fn extend(&mut self, names: impl IntoIterator<Item = String>) {
        self.names.extend(names);
    }

    /// Returns whether the first search through all keys is complete.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// Continues the search.
    ///
    /// # Errors
    /// Returns an error if the Redis server does not answer, or answers with an error.
    pub async fn search(&mut self, connection: &mut Connection) -> RedisResult<()> {
        let commands = if self.is_complete {
            COMMANDS
        } else {
            FIRST_COMMANDS
        };
        for _ in 0..commands {
            let (keys, is_last) = self.scan.next(connection, &self.pattern).await?;
            let name = |key: &String| {
                let name = key.strip_prefix(&self.prefix)?;
                name.strip_suffix(self.key_suffix).map(str::to_owned)
            };
            self.names.extend(keys.iter().filter_map(name));
            self.is_complete |= is_last;
            if is_last {
                break;
            }
        }
        Ok(())
    }
}
