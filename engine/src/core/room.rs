//! Limits the calls of schedules that are claimed or running.
//!
//! If the leader dies, it is unknown whether its claimed attempts have reached the app. So an attempt is claimed only
//! when its call can start at once. The next leader runs all ticks that were still waiting.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use cabloy_crds::agent_config::Target;

/// Way of a call. Calls through Redis take no time of the app, so they count apart.
#[derive(Clone, Copy, Debug)]
pub(super) enum CallKind {
    App,
    Redis,
}

impl CallKind {
    pub(super) fn of(target: &Target) -> Self {
        target.role().map_or(Self::App, |_| Self::Redis)
    }
}

/// Room for calls, with one lane for each [`CallKind`].
#[derive(Debug, Default)]
pub(super) struct Room {
    lanes: [Lane; 2],
}

#[derive(Debug, Default)]
pub(super) struct Lane {
    /// Nonces of the attempts that are claimed or running.
    attempts: HashSet<String>,
    /// Schedules that wait for room, in order.
    queue: VecDeque<Arc<str>>,
    /// The same schedules, for lookups.
    queued: HashSet<Arc<str>>,
}

impl Room {
    pub(super) fn lane(&mut self, kind: CallKind) -> &mut Lane {
        &mut self.lanes[kind as usize]
    }

    /// Frees the room of an attempt that has ended or is never called.
    pub(super) fn release(&mut self, nonce: &str) {
        for lane in &mut self.lanes {
            lane.attempts.remove(nonce);
        }
    }

    /// Returns the schedule that has waited longest, if there is room for it.
    pub(super) fn next_turn(&mut self, limit: u32) -> Option<Arc<str>> {
        let mut with_room = self.lanes.iter_mut().filter(|lane| lane.has_room(limit));
        with_room.find_map(|lane| {
            let schedule = lane.queue.pop_front()?;
            lane.queued.remove(&schedule);
            Some(schedule)
        })
    }
}

impl Lane {
    pub(super) fn has_room(&self, limit: u32) -> bool {
        self.attempts.len() < limit as usize
    }

    pub(super) fn occupy(&mut self, nonce: String) {
        self.attempts.insert(nonce);
    }

    /// Lets a schedule wait for its turn.
    pub(super) fn wait(&mut self, schedule: &Arc<str>) {
        if self.queued.insert(Arc::clone(schedule)) {
            self.queue.push_back(Arc::clone(schedule));
        }
    }
}
