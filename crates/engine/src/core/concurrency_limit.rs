//! Limits the calls of schedules that are claimed or running.
//!
//! If the leader dies, it is unknown whether its claimed attempts have reached the app. So an attempt is claimed only
//! when its call can start at once. The next leader runs all ticks that were still waiting.
//!
//! Calls to the app and calls through Redis have separate capacity, so that slow ones of one kind do not stop the other
//! kind. A new attempt takes capacity of both kinds, because it may not have reached its target yet.

use std::collections::VecDeque;
use std::sync::Arc;

use cabloy_model::files::agent_config::target::Target;
use cabloy_model::task_id::TaskId;
use jiff::{SignedDuration, Timestamp};
use rustc_hash::{FxHashMap, FxHashSet};

/// Time after its claim for which an attempt counts as new.
const NEW: SignedDuration = SignedDuration::from_secs(1);

/// The shards of a schedule leave the limit divided by this, rounded up, to other schedules.
const RESERVE_DIVISOR: u32 = 10;

/// How a call reaches the app: through Redis, or directly.
#[derive(Clone, Copy, Debug)]
pub(super) enum CallKind {
    Redis,
    App,
}

impl CallKind {
    /// All kinds. Calls through Redis are short, so they get free capacity first.
    const ALL: [Self; 2] = [Self::Redis, Self::App];

    pub(super) fn of(target: &Target) -> Self {
        target.role().map_or(Self::App, |_| Self::Redis)
    }
}

/// Limit of concurrent calls, with one lane for each [`CallKind`].
#[derive(Debug, Default)]
pub(super) struct ConcurrencyLimit {
    lanes: [Lane; 2],
    /// Commands also need a slot in the memory of the container.
    pub(super) commands: Lane,
    /// Shards with a running attempt, by their schedule.
    running_shards: FxHashMap<String, FxHashSet<u32>>,
    /// Whether the file has several schedules, so that the shards of one must not take all capacity.
    pub(super) is_shared: bool,
    /// Nonces of this agent's calls from earlier terms, by schedule.
    pub(super) inherited: FxHashMap<Arc<str>, Vec<String>>,
}

#[derive(Debug, Default)]
pub(super) struct Lane {
    /// Nonces of the attempts that are claimed or running, with the times of their claims.
    attempts: FxHashMap<String, Timestamp>,
    /// Throttled schedules, in the order in which they get capacity.
    queue: VecDeque<Arc<str>>,
    /// The same schedules, for lookups.
    queued: FxHashSet<Arc<str>>,
}

impl ConcurrencyLimit {
    pub(super) fn lane(&mut self, kind: CallKind) -> &mut Lane {
        &mut self.lanes[kind as usize]
    }

    /// Records that a shard has a running attempt. Other names are ignored.
    pub(super) fn add_running_shard(&mut self, name: &str) {
        if let TaskId::Shard(whole, shard) = TaskId::parse(name) {
            let running = self.running_shards.entry(whole.to_owned()).or_default();
            running.insert(shard.index);
        }
    }

    /// Records that a shard has no running attempt. Other names are ignored.
    pub(super) fn remove_running_shard(&mut self, name: &str) {
        if let TaskId::Shard(whole, shard) = TaskId::parse(name)
            && let Some(running) = self.running_shards.get_mut(whole)
        {
            running.remove(&shard.index);
            if running.is_empty() {
                self.running_shards.remove(whole);
            }
        }
    }

    /// Returns whether this is a shard, and shards of its schedule run.
    pub(super) fn has_running_shards(&self, name: &str) -> bool {
        !self.running_shards.is_empty()
            && self.running_shards.contains_key(TaskId::parse(name).name())
    }

    /// Returns the number of calls in a pod below which a schedule may start another.
    pub(super) fn limit_of(&self, name: &str, limit: u32) -> u32 {
        if self.is_shared && self.has_running_shards(name) {
            (limit - limit.div_ceil(RESERVE_DIVISOR)).max(1)
        } else {
            limit
        }
    }

    pub(super) fn has_capacity(&self, kind: CallKind, limit: u32, now: Timestamp) -> bool {
        let occupied = self.lanes[kind as usize].attempts.len();
        occupied + self.new_of_other(kind, now).count() < limit as usize
    }

    /// Returns the number of attempts that are claimed or running.
    pub(super) fn calls(&self, kind: CallKind) -> usize {
        self.lanes[kind as usize].attempts.len()
    }

    /// Frees the capacity of an attempt that has ended or is never called.
    pub(super) fn release(&mut self, nonce: &str) {
        for lane in self.lanes.iter_mut().chain([&mut self.commands]) {
            lane.attempts.remove(nonce);
        }
    }

    /// Returns the schedule that has waited longest, if there is capacity for it.
    pub(super) fn next_turn(&mut self, limit: u32, now: Timestamp) -> Option<Arc<str>> {
        // A shard has a lower limit, so a schedule behind it may fit although the shard does not.
        let first = |kind: CallKind| {
            let fits = |name: &Arc<str>| self.has_capacity(kind, self.limit_of(name, limit), now);
            Some((kind, self.lanes[kind as usize].queue.iter().position(fits)?))
        };
        let (kind, index) = self
            .waiting()
            .filter(|kind| self.has_capacity(*kind, limit, now))
            .find_map(first)?;
        let lane = self.lane(kind);
        let schedule = lane.queue.remove(index)?;
        lane.queued.remove(&schedule);
        Some(schedule)
    }

    /// Returns the next time at which a waiting schedule gets capacity although no call has ended.
    pub(super) fn wake(&self, now: Timestamp) -> Option<Timestamp> {
        self.waiting()
            .flat_map(|kind| self.new_of_other(kind, now))
            .min()?
            .checked_add(NEW)
            .ok()
    }

    /// Returns the kinds for which schedules wait.
    pub(super) fn waiting(&self) -> impl Iterator<Item = CallKind> {
        let waits = |kind: &CallKind| !self.lanes[*kind as usize].queue.is_empty();
        CallKind::ALL.into_iter().filter(waits)
    }

    /// Returns the times at which new attempts of the other kind were claimed.
    fn new_of_other(&self, kind: CallKind, now: Timestamp) -> impl Iterator<Item = Timestamp> {
        self.lanes[1 - kind as usize]
            .attempts
            .values()
            .copied()
            .filter(move |at| now.duration_since(*at).abs() < NEW)
    }
}

impl Lane {
    pub(super) fn occupy(&mut self, nonce: String, now: Timestamp) {
        self.attempts.insert(nonce, now);
    }

    /// Returns the number of attempts that are claimed or running.
    pub(super) fn occupied(&self) -> usize {
        self.attempts.len()
    }

    pub(super) fn is_waiting(&self, schedule: &str) -> bool {
        self.queued.contains(schedule)
    }

    /// Returns the schedules that wait, in order.
    pub(super) fn waiting(&self) -> impl Iterator<Item = &Arc<str>> {
        self.queue.iter()
    }

    /// Ends the wait of a schedule.
    pub(super) fn remove(&mut self, schedule: &Arc<str>) {
        self.queued.remove(schedule);
        if let Some(index) = self.queue.iter().position(|queued| queued == schedule) {
            self.queue.remove(index);
        }
    }

    /// Lets a schedule wait for its turn.
    pub(super) fn wait(&mut self, schedule: &Arc<str>) {
        if self.queued.insert(Arc::clone(schedule)) {
            self.queue.push_back(Arc::clone(schedule));
        }
    }
}
