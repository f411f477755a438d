//! Past runs of a schedule or startup task, as agents store them and serve them under `/history`.
//!
//! Agents of other releases read the stored rows. So add only optional fields.

use std::cmp::Reverse;
use std::time::Duration;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::finished_run::{FinishedRun, Verdict};
use crate::message::Message;
use crate::reports::agent_status::MissedTicks;

/// Maximum size of the output of a run, in bytes.
pub const MAX_OUTPUT: usize = 1024;

/// Maximum size of the last lines of a failed command, in bytes. An agent reads up to 1,000 rows at once.
pub const MAX_LOG: usize = 4096;

/// Response of `/history/<name>`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct History {
    /// Rows, the newest first.
    pub rows: Vec<Row>,
    /// Reason why rows may be missing, such as a master that does not answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// Finished run, or missed tick.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Row {
    /// Name of the shard, in a list of the runs of several shards.
    pub shard: Option<String>,
    /// Tick of the run. For a manual run, the time at which the leader accepted it. A startup task has none.
    pub tick: Option<Timestamp>,
    /// Number of missed ticks up to `tick`, if this row stands for several.
    pub ticks: Option<u64>,
    /// Time from the first of these ticks to the last one, if it is known.
    pub period_ms: Option<u64>,
    /// Id of the trigger that requested the run.
    pub trigger: Option<String>,
    /// Id of the backfill that requested the run.
    pub backfill: Option<String>,
    /// Revision of a startup task.
    pub revision: Option<String>,
    /// Start of the last attempt.
    pub start: Option<Timestamp>,
    /// Duration of the last attempt. Absent if its end is unknown.
    pub duration_ms: Option<u64>,
    /// Time at which the run finished, or the tick was missed.
    pub end: Timestamp,
    /// Number of attempts.
    pub attempts: u32,
    /// Pod that made the last attempt.
    pub pod: Option<String>,
    /// Result of the run.
    pub result: Verdict,
    /// Kind of the failure in `CamelCase`. Empty if the run succeeded.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// How it has failed, with the start of the app's error.
    #[serde(flatten, skip_serializing_if = "str::is_empty")]
    pub message: Message,
    /// Start of the app's answer, if `history.output` is set.
    pub output: Option<String>,
    /// Last lines of a command that has failed. A rollback deletes its pod, and so its log.
    pub log: Option<String>,
}

impl Row {
    /// Creates a row without any details.
    #[must_use]
    pub fn new(result: Verdict, end: Timestamp) -> Self {
        Self {
            shard: None,
            tick: None,
            ticks: None,
            period_ms: None,
            trigger: None,
            backfill: None,
            revision: None,
            start: None,
            duration_ms: None,
            end,
            attempts: 0,
            pod: None,
            result,
            reason: String::new(),
            message: Message::default(),
            output: None,
            log: None,
        }
    }

    /// Creates the row of `ticks` missed ticks up to `last`.
    #[must_use]
    pub fn missed(last: Timestamp, ticks: u64) -> Self {
        Self {
            tick: Some(last),
            ticks: (ticks > 1).then_some(ticks),
            reason: "TicksMissed".to_owned(),
            message: "no agent could start it in time".into(),
            ..Self::new(Verdict::Missed, last)
        }
    }

    /// Returns the first missed tick, if this row stands for a period of them.
    #[must_use]
    pub fn first_missed(&self) -> Option<Timestamp> {
        let period = Duration::from_millis(self.period_ms?);
        self.end.checked_sub(period).ok()
    }

    /// Returns what identifies the run. Two leaders may each write a row for it, with other details.
    #[must_use]
    pub fn run(&self) -> (Option<Timestamp>, Option<&str>) {
        let id = self
            .trigger
            .as_ref()
            .or(self.backfill.as_ref())
            .or(self.revision.as_ref())
            .map(String::as_str);
        if self.trigger.is_some() {
            // The tick of a manual run is only the time at which a leader accepted it.
            (None, id)
        } else {
            (self.tick, id)
        }
    }
}

impl From<&FinishedRun> for Row {
    fn from(result: &FinishedRun) -> Self {
        let FinishedRun {
            tick,
            trigger,
            backfill,
            verdict,
            reason,
            message,
            attempts,
            at,
            pod,
            terminated: _,
        } = result.clone();
        Self {
            tick: Some(tick),
            trigger,
            backfill,
            attempts,
            pod,
            reason,
            message,
            ..Self::new(verdict, at)
        }
    }
}

impl History {
    /// Adds the history of a shard.
    pub fn add_shard(&mut self, name: &str, mut other: Self) {
        for row in &mut other.rows {
            row.shard = Some(name.to_owned());
        }
        self.rows.append(&mut other.rows);
        self.rows.sort_by_key(|row| Reverse(row.end));
        self.problem = self.problem.take().or(other.problem);
    }

    /// Adds the last results in the leader's report that have no row. A leader may have died before it wrote them, or
    /// may be of a release without a history.
    pub fn add_reported(&mut self, results: &[FinishedRun], missed: &[MissedTicks]) {
        let missed = missed
            .iter()
            .map(|range| Row::missed(range.last, range.ticks));
        for row in results.iter().map(Row::from).chain(missed) {
            if self.rows.iter().all(|known| known.run() != row.run()) {
                self.rows.push(row);
            }
        }
        self.rows.sort_by_key(|row| Reverse(row.end));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    fn run(tick: i64, trigger: Option<&str>, backfill: Option<&str>) -> FinishedRun {
        FinishedRun {
            trigger: trigger.map(str::to_owned),
            backfill: backfill.map(str::to_owned),
            ..FinishedRun::done(at(tick))
        }
    }

    fn history(ticks: &[i64]) -> History {
        let rows = ticks.iter().map(|tick| Row::from(&run(*tick, None, None)));
        History {
            rows: rows.collect(),
            problem: None,
        }
    }

    #[test]
    fn a_reported_result_gets_a_row_unless_its_run_has_one() {
        let id = Some("a");
        for (stored, reported, rows) in [
            (run(1, None, None), run(1, None, None), 1),
            (run(1, None, None), run(2, None, None), 2),
            (run(1, None, None), run(1, None, id), 2),
            (run(1, None, id), run(2, None, id), 2),
            // Two leaders have accepted the same trigger at different times.
            (run(1, id, None), run(2, id, None), 1),
            (run(1, id, None), run(1, Some("b"), None), 2),
        ] {
            let mut history = history(&[]);
            history.rows.push(Row::from(&stored));
            history.add_reported(std::slice::from_ref(&reported), &[]);
            assert_eq!(history.rows.len(), rows, "{stored:?} {reported:?}");
        }
    }

    #[test]
    fn reported_missed_ticks_stand_between_the_runs_and_several_have_their_number() {
        let missed = [(4, 2), (2, 1)].map(|(last, ticks)| MissedTicks {
            last: at(last),
            ticks,
            done: 1,
            failed: 0,
            cancelled: 0,
        });
        let mut history = history(&[5, 1]);
        history.add_reported(&[], &missed);
        let rows = history
            .rows
            .iter()
            .map(|row| (row.result, row.tick, row.ticks));
        assert_eq!(
            rows.collect::<Vec<_>>(),
            [
                (Verdict::Done, Some(at(5)), None),
                (Verdict::Missed, Some(at(4)), Some(2)),
                (Verdict::Missed, Some(at(2)), None),
                (Verdict::Done, Some(at(1)), None),
            ]
        );
    }

    #[test]
    fn the_runs_of_shards_form_one_list_with_the_first_problem() {
        let mut all = History::default();
        for (name, ticks) in [("a", &[3, 1][..]), ("b", &[2])] {
            let mut shard = history(ticks);
            shard.problem = Some(format!("{name} is incomplete"));
            all.add_shard(name, shard);
        }
        let shards = all.rows.iter().filter_map(|row| row.shard.as_deref());
        assert_eq!(shards.collect::<Vec<_>>(), ["a", "b", "a"]);
        assert_eq!(all.problem.unwrap(), "a is incomplete");
    }
}
