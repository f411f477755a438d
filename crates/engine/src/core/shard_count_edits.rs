//! Handles an edit of `shards`. Each shard is a schedule of its own, so another number of shards gives new schedules
//! without a state. They must stay paused or disabled if one of the former shards was.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::task_id::TaskId;

use super::Core;
use crate::schedule::{ScheduleState, StopReasons};

/// States of schedules or the reasons why they cannot be read, by name.
pub(super) type States = BTreeMap<String, Result<ScheduleState, String>>;

impl Core {
    /// Finds the shards that leave the file, as after an edit of `shards`. Returns for each of their schedules why any
    /// of these shards has stopped. The new shards take that over, so that the edit does not end a pause.
    pub(super) fn replaced_shards(
        &self,
        wanted: &BTreeSet<&str>,
        states: &States,
    ) -> BTreeMap<String, StopReasons> {
        let started: BTreeSet<_> = wanted
            .iter()
            .filter(|name| states.contains_key(**name))
            .map(|name| TaskId::parse(name).name())
            .collect();
        let mut candidates: Vec<_> = self
            .schedules
            .iter()
            .map(|(name, active)| (&**name, active.stops()))
            .collect();

        // A new leader may be the first to see the edit. Then only the old shards have states in the ledger.
        if self.schedules.is_empty() {
            for (name, state) in states {
                if let Ok(state) = state
                    && !started.contains(TaskId::parse(name).name())
                {
                    candidates.push((name, state.stops()));
                }
            }
        }

        let mut replaced = BTreeMap::<_, StopReasons>::new();
        for (name, stops) in candidates {
            if !wanted.contains(name) {
                let whole = TaskId::parse(name).name();
                let known = replaced.entry(whole.to_owned()).or_default();
                *known = known.or(stops);
            }
        }
        replaced
    }
}
