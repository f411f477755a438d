//! Ticks that failed or were missed. Messages name them, and `cabloy run --failed` repeats them.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::syntax::is_default;

/// Failed or missed ticks of a schedule or shard. Redis stores them, so add only optional fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct FailedTicks {
    /// The ticks, oldest first.
    #[serde(skip_serializing_if = "is_default")]
    pub ranges: Vec<FailedTickRange>,
    /// Number of further ticks that are not in `ranges`. Only the history still names them.
    #[serde(skip_serializing_if = "is_default")]
    pub unlisted: u64,
    /// Time at which a tick was last added.
    #[serde(skip_serializing_if = "is_default")]
    pub updated: Option<Timestamp>,
}

/// Consecutive ticks that failed, were missed, or have no known result.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct FailedTickRange {
    /// First tick. A manual run has the time at which the leader accepted it.
    pub first: Timestamp,
    /// Last tick.
    pub last: Timestamp,
    /// Number of ticks.
    pub ticks: u64,
    /// Id of the trigger that requested the run.
    pub trigger: Option<String>,
    /// Id of the backfill that requested the runs.
    pub backfill: Option<String>,
    /// Highest number of an attempt.
    pub attempts: u32,
    /// Time at which the last of them was added.
    pub at: Timestamp,
    /// Whether a later tick has succeeded since. Then the schedule is ok again, but these ticks stay listed.
    #[serde(skip_serializing_if = "is_default")]
    pub superseded: bool,
}

impl FailedTicks {
    /// Returns the number of listed ticks.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.ranges.iter().map(|range| range.ticks).sum()
    }

    /// Returns whether no tick is left, listed or not.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.ranges.is_empty() && self.unlisted == 0
    }

    /// Returns the latest ticks that keep the schedule from being ok.
    #[must_use]
    pub fn latest_unsuperseded(&self) -> Option<&FailedTickRange> {
        self.ranges.iter().rfind(|range| !range.superseded)
    }
}

impl FailedTickRange {
    /// Returns the tick, or the first and the last with their number.
    pub fn text(&self, time: impl Fn(Timestamp) -> String) -> String {
        match self.ticks {
            0 | 1 => time(self.first),
            2 => format!("{}, {}", time(self.first), time(self.last)),
            ticks => format!("{} … {} ({ticks})", time(self.first), time(self.last)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn range(ticks: u64) -> FailedTickRange {
        FailedTickRange {
            first: Timestamp::from_second(10).unwrap(),
            last: Timestamp::from_second(20).unwrap(),
            ticks,
            ..FailedTickRange::default()
        }
    }

    #[test]
    fn a_range_names_up_to_two_ticks_and_counts_more() {
        let text = |ticks| range(ticks).text(|time| time.as_second().to_string());
        assert_eq!([1, 2, 3].map(text), ["10", "10, 20", "10 … 20 (3)"]);
    }

    #[test]
    fn unlisted_ticks_do_not_count_but_are_reported() {
        let mut failed = FailedTicks {
            unlisted: 7,
            ..FailedTicks::default()
        };
        assert_eq!((failed.count(), failed.is_empty()), (0, false));
        failed.ranges = vec![range(2), range(3)];
        assert_eq!((failed.count(), failed.is_empty()), (5, false));
    }
}
