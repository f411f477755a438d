//! The times at which the core has something to do. The driver has one timer for the whole core, but there may be
//! very many schedules. This queue finds those that are due without visiting the others.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use rustc_hash::FxHashMap;

use crate::runs::saturating_add;

/// What a timer belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum WakeKey {
    Schedule(Arc<str>),
    Startup(Arc<str>),
    /// A retry of this schedule waits for another leader.
    Retry(Arc<str>),
    Poll,
    Sweep,
    ConcurrencyLimit,
    Discovery,
    Claims,
    Saves,
}

/// At most one timer for each key.
#[derive(Debug, Default)]
pub(super) struct Timers {
    /// The time to which each timer is set.
    times: FxHashMap<WakeKey, Timestamp>,
    /// Keys by time, because many schedules are due together. An entry is stale if `times` differs from it.
    queue: BTreeMap<Timestamp, VecDeque<WakeKey>>,
}

impl Timers {
    pub(super) fn set(&mut self, key: WakeKey, at: Option<Timestamp>) {
        match at {
            Some(at) if self.times.get(&key) == Some(&at) => {}
            Some(at) => {
                self.times.insert(key.clone(), at);
                self.queue.entry(at).or_default().push_back(key);
            }
            None => _ = self.times.remove(&key),
        }
    }

    pub(super) fn is_set(&self, key: &WakeKey) -> bool {
        self.times.contains_key(key)
    }

    /// Returns a time that is not later than the next timer.
    pub(super) fn next(&self) -> Option<Timestamp> {
        self.queue.keys().next().copied()
    }

    /// Removes a timer that is due, and returns its key.
    pub(super) fn take_due(&mut self, now: Timestamp) -> Option<WakeKey> {
        loop {
            let mut first = self
                .queue
                .first_entry()
                .filter(|entry| *entry.key() <= now)?;
            match first.get_mut().pop_front() {
                Some(key) if self.times.get(&key) == Some(first.key()) => {
                    self.times.remove(&key);
                    return Some(key);
                }
                // The timer was moved or removed since.
                Some(_) => {}
                None => _ = first.remove(),
            }
        }
    }
}

/// Returns the end of a pause that started at `since`, unless it has ended. A clock that is set back ends it.
pub(super) fn pause_after(
    since: Option<Timestamp>,
    pause: Duration,
    now: Timestamp,
) -> Option<Timestamp> {
    let start = since?;
    let end = saturating_add(start, pause);
    (start..end).contains(&now).then_some(end)
}
