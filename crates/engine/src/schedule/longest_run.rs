//! Remembers how long the runs of a schedule take. The operator compares that with the grace period of the pods, and so
//! can advise a longer one before a deploy ends a run.

use std::time::Duration;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::ActiveSchedule;
use crate::runs::{INTERRUPTED, OutcomeKind, Run, elapsed};

/// A shorter attempt is not recorded, which keeps the state of a frequent schedule small.
const SHORTEST_SECONDS: u64 = 5;

/// Time after which a shorter attempt replaces the longest one. The work may have become faster.
const KEPT_FOR: Duration = Duration::from_hours(7 * 24);

/// The longest recent attempt of a schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LongestRun {
    /// Its duration.
    pub seconds: u64,
    /// Its end.
    pub at: Timestamp,
}

impl ActiveSchedule {
    /// Records the duration of the last attempt of a finished run.
    pub(super) fn record_duration(&mut self, run: &Run) {
        let (Some((start, _)), Some(outcome)) = (run.origin(), run.outcome()) else {
            return;
        };
        // An attempt that has failed may have hung, which says nothing about the work.
        if outcome.kind != OutcomeKind::Done && outcome.reason != INTERRUPTED {
            return;
        }
        let at = outcome.at;
        let seconds = elapsed(start, at).as_secs();
        let is_outlasted = self
            .state
            .longest_run
            .is_some_and(|longest| longest.seconds > seconds && elapsed(longest.at, at) < KEPT_FOR);
        if !is_outlasted {
            self.state.longest_run =
                (seconds >= SHORTEST_SECONDS).then_some(LongestRun { seconds, at });
        }
    }
}
