//! Past runs of all schedules and startup tasks, as agents serve them under `/history`.
//!
//! The whole history of 500 schedules is too large for one answer. So an agent adds row after row to an [`Activity`],
//! which keeps the newest rows, and a summary of each schedule for a timeline.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::finished_run::Verdict;
use crate::reports::history::Row;

/// Number of equal parts into which a timeline divides its period.
pub const SLOTS: u8 = 48;

/// Maximum number of rows in an answer.
pub const MAX_ROWS: usize = 1_000;

/// Runs that a reader wants to see.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Query {
    /// Earliest end of a run.
    pub since: Timestamp,
    /// End of the timeline. A later run counts for its last slot, because clocks differ.
    pub until: Timestamp,
    /// Whether only failed runs and missed ticks get rows. The timeline still has all runs.
    pub only_failed: bool,
    /// Text that the name must contain, in any case.
    pub name: String,
}

impl Query {
    /// Returns whether the runs of this schedule or startup task are wanted.
    #[must_use]
    pub fn matches(&self, name: &str) -> bool {
        let wanted = self.name.trim().to_lowercase();
        name.to_lowercase().contains(&wanted)
    }

    /// Returns the slot of a time.
    #[must_use]
    pub fn slot(&self, time: Timestamp) -> u8 {
        // Whole milliseconds give the same slots as the agent's script in Redis.
        let offset = |time: Timestamp| time.as_millisecond() - self.since.as_millisecond();
        let slot = offset(time) * i64::from(SLOTS) / offset(self.until).max(1);
        u8::try_from(slot.max(0)).unwrap_or(u8::MAX).min(SLOTS - 1)
    }
}

/// Response of `/history`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Activity {
    /// Rows, the newest first.
    pub rows: Vec<NamedRow>,
    /// Number of older rows that are left out.
    pub omitted: usize,
    /// Timeline of each schedule and startup task that has a run.
    pub lanes: BTreeMap<String, Lane>,
    /// Reason why rows may be missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// Row with its schedule or startup task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamedRow {
    /// Name of the schedule, shard or startup task.
    pub name: String,
    /// The run.
    #[serde(flatten)]
    pub row: Row,
}

/// Results of one schedule over time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Lane {
    /// One bit for each slot in which a run has succeeded. The lowest is the first slot.
    pub succeeded: u64,
    /// Result and end of another run, by slot. A failure replaces a cancelled run, and a newer one an older one.
    pub others: BTreeMap<u8, (Verdict, Timestamp)>,
    /// Time before which the history may have dropped runs of the period. Absent if it has all of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub complete_since: Option<Timestamp>,
}

impl Activity {
    /// Adds the rows of one schedule or startup task.
    pub fn add(&mut self, query: &Query, name: &str, rows: Vec<Row>) {
        for row in rows.into_iter().filter(|row| row.end >= query.since) {
            let lane = self.lanes.entry(name.to_owned()).or_default();
            let start = row.first_missed().unwrap_or(row.end);
            for slot in query.slot(start)..=query.slot(row.end) {
                lane.add(slot, row.result, row.end);
            }
            if row.result.is_failure() || !query.only_failed {
                self.rows.push(NamedRow {
                    name: name.to_owned(),
                    // Outputs and logs would make up most of the answer. The history of the schedule has them.
                    row: Row {
                        output: None,
                        log: None,
                        ..row
                    },
                });
            }
        }
        self.rows.sort_by_key(|named| Reverse(named.row.end));
        self.truncate(MAX_ROWS);
    }

    /// Adds a timeline whose rows may be left out. A run that is added twice shows once.
    pub fn add_lane(&mut self, name: &str, other: Lane) {
        let lane = self.lanes.entry(name.to_owned()).or_default();
        lane.succeeded |= other.succeeded;
        lane.complete_since = lane.complete_since.max(other.complete_since);
        for (slot, (result, end)) in other.others {
            lane.add(slot, result, end);
        }
    }

    /// Keeps the newest rows, and counts the others.
    pub fn truncate(&mut self, limit: usize) {
        self.omitted += self.rows.len().saturating_sub(limit);
        self.rows.truncate(limit);
    }
}

impl Lane {
    fn add(&mut self, slot: u8, result: Verdict, end: Timestamp) {
        if result == Verdict::Done {
            self.succeeded |= 1 << slot;
            return;
        }
        let (shown_result, shown_end) = self.others.entry(slot).or_insert((result, end));
        if (result.is_failure(), end) > (shown_result.is_failure(), *shown_end) {
            *shown_result = result;
            *shown_end = end;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    fn query(only_failed: bool) -> Query {
        Query {
            since: at(1_000),
            until: at(5_800),
            only_failed,
            name: String::new(),
        }
    }

    #[test]
    fn a_lane_shows_each_failure_although_successes_push_its_row_out() {
        let mut activity = Activity::default();
        let old = [
            (Verdict::Failed, 999),
            (Verdict::Failed, 1_110),
            (Verdict::Cancelled, 1_120),
        ]
        .map(|(result, end)| Row::new(result, at(end)));
        activity.add(&query(false), "report", old.into());
        let often = (4_700..5_900).map(|end| Row::new(Verdict::Done, at(end)));
        activity.add(&query(false), "restock", often.collect());

        assert_eq!((activity.rows.len(), activity.omitted), (MAX_ROWS, 202));
        assert_eq!(activity.rows[0].row.end, at(5_899));
        assert_eq!(
            activity.lanes["report"].others,
            BTreeMap::from([(1, (Verdict::Failed, at(1_110)))])
        );
        assert_eq!(activity.lanes["restock"].succeeded, 0x7ff << 37);
    }

    #[test]
    fn the_timelines_of_two_masters_complete_each_other() {
        let lane = |succeeded, result, end| Lane {
            succeeded,
            others: BTreeMap::from([(1, (result, at(end)))]),
            complete_since: None,
        };
        let mut activity = Activity::default();
        activity.add_lane("report", lane(0b011, Verdict::Failed, 1_110));
        activity.add_lane("report", lane(0b110, Verdict::Cancelled, 1_120));
        assert_eq!(
            activity.lanes["report"],
            lane(0b111, Verdict::Failed, 1_110)
        );
    }

    #[test]
    fn the_filter_for_failures_leaves_the_timeline_whole() {
        let mut activity = Activity::default();
        let rows = [Verdict::Done, Verdict::Missed].map(|result| Row::new(result, at(1_000)));
        activity.add(&query(true), "report", rows.into());
        assert_eq!(activity.rows.len(), 1);
        assert_eq!(activity.lanes["report"].succeeded, 1);

        let json = serde_json::to_string(&activity).unwrap();
        assert_eq!(serde_json::from_str::<Activity>(&json).unwrap(), activity);
    }

    #[test]
    fn a_slot_shows_a_failure_before_a_cancelled_run_and_then_the_newer_one() {
        let failed = (Verdict::Failed, at(1_110));
        for (other, is_shown) in [
            ((Verdict::Cancelled, at(1_120)), false),
            ((Verdict::Missed, at(1_105)), false),
            ((Verdict::Missed, at(1_120)), true),
        ] {
            for runs in [[failed, other], [other, failed]] {
                let mut activity = Activity::default();
                let rows = runs.map(|(result, end)| Row::new(result, end));
                activity.add(&query(false), "report", rows.into());
                let expected = if is_shown { other } else { failed };
                assert_eq!(activity.lanes["report"].others[&1], expected, "{runs:?}");
            }
        }
    }

    #[test]
    fn the_filter_finds_a_part_of_a_name_in_any_case() {
        let query = Query {
            name: " STOCK ".into(),
            ..query(false)
        };
        assert!(query.matches("app/shop.reStock"));
        assert!(!query.matches("report"));
    }

    #[test]
    fn missed_ticks_that_share_a_row_cover_their_period() {
        for (period_ms, slots) in [
            (None, 5..=5),
            (Some(300_000), 2..=5),
            (Some(900_000), 0..=5),
        ] {
            let missed = Row {
                period_ms,
                ..Row::missed(at(1_550), 134)
            };
            let mut activity = Activity::default();
            activity.add(&query(false), "report", vec![missed]);
            assert!(activity.lanes["report"].others.keys().copied().eq(slots));
        }
    }
}
