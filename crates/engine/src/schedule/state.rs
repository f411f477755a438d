//! The persistent state of a schedule. From it, the next leader learns which ticks and requests are finished, so that
//! it neither repeats nor loses one. Each run writes the whole state again, so the stored form is kept small.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use cabloy_model::failed_ticks::FailedTicks;
use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::reports::agent_status::{BackfillCounts, MAX_RESULTS, MissedTicks};
use cabloy_model::syntax::is_default;
use cabloy_redlock::record::Data;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::{LongestRun, RunKey};

/// Maximum number of saved triggers and backfills that the file no longer contains.
const MAX_HANDLED_IDS: usize = 50;

/// State of a schedule: the data of its record `m/<schedule>`.
///
/// Leaders of the last release read it too, and discard a state that they cannot read. So add only optional fields.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ScheduleState {
    /// Time at which a leader first saw the schedule. Earlier ticks never run.
    pub created: Timestamp,
    /// Latest tick that was handled. All ticks up to this one are finished, waiting or open.
    pub low_water: Timestamp,
    /// Waiting ticks up to `low_water`, in order.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    pub waiting: VecDeque<Timestamp>,
    /// Ticks up to `low_water` whose runs are open.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub open: BTreeSet<Timestamp>,
    /// Open ticks that were throttled or found no pod. They were accepted in time, so no catch-up window limits them.
    /// Format 1 has used the key `owed` for something else.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub accepted: BTreeSet<Timestamp>,
    /// Ticks that failed or were missed. Absent until there is one, and in a state that was stored before 0.2.0.
    #[serde(rename = "undone")]
    pub failed_ticks: Option<Box<FailedTicks>>,
    /// Time up to which a person has dismissed all of them.
    pub dismissed: Option<Timestamp>,
    /// End of the last term, if this state stands in for a lost one.
    pub lost_since: Option<Timestamp>,
    /// Timetable as text. Ticks of an earlier timetable are not caught up.
    pub rule: String,
    /// Whether the schedule is suspended. Ticks during a suspension are not caught up.
    #[serde(default)]
    pub suspended: bool,
    /// Hash of the settings with which a leader up to 0.7.0 got status 410, and stopped the schedule.
    pub disabled: Option<String>,
    /// Hash of the settings with which a failure paused the schedule.
    pub paused: Option<String>,
    /// Hash of the job of a paused or disabled schedule. A state from before 0.2.0 has only the two hashes above.
    pub stopped_job: Option<String>,
    /// Results of the last backfills, the newest first.
    #[serde(default, skip_serializing_if = "is_default")]
    pub backfill_counts: Vec<BackfillCounts>,
    /// Finished triggers (`t/<id>`), backfills (`b/<id>`) and rewinds (`r/<id>`), the oldest first.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    pub handled: VecDeque<String>,
    /// Progress of unfinished backfills: the last finished tick, by id.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub backfilled: BTreeMap<String, Timestamp>,
    /// Latest results, the newest first. [`ScheduleState::latest_results`] adds those in `earlier`.
    #[serde(default, with = "stored_results")]
    results: VecDeque<FinishedRun>,
    /// Plain successes before `results`, the newest first. Each has the milliseconds from its tick to the next tick in
    /// the list, and to its end.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    earlier: VecDeque<(i64, i64)>,
    /// End of the last successful run, once `results` has none any more.
    pub earlier_success: Option<Timestamp>,
    /// Longest recent attempt. Absent while all are short.
    pub longest_run: Option<LongestRun>,
    /// Number of successful runs.
    #[serde(default)]
    pub done: u64,
    /// Number of runs that failed or have no known result.
    #[serde(default)]
    pub failed: u64,
    /// Number of cancelled runs.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cancelled: u64,
    /// Number of ticks that were skipped because an earlier run was still open.
    #[serde(default)]
    pub skipped: u64,
    /// Number of ticks that no agent could run in time.
    #[serde(default)]
    pub missed: u64,
    /// Missed ticks between the saved results, the newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missed_ticks: Vec<MissedTicks>,
}

/// Reasons why a schedule has no ticks until a person acts.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct StopReasons {
    pub paused: bool,
    pub disabled: bool,
}

impl StopReasons {
    pub(crate) fn any(self) -> bool {
        self.paused || self.disabled
    }

    pub(crate) fn or(self, other: Self) -> Self {
        Self {
            paused: self.paused || other.paused,
            disabled: self.disabled || other.disabled,
        }
    }
}

impl ScheduleState {
    pub(crate) fn stops(&self) -> StopReasons {
        StopReasons {
            paused: self.paused.is_some(),
            disabled: self.disabled.is_some(),
        }
    }

    /// Returns whether this state already existed when a request was accepted. If not, the request may have run under
    /// a lost state, and must not run again.
    pub(super) fn covers(&self, accepted_at: Option<Timestamp>) -> bool {
        accepted_at.is_none_or(|at| self.created <= at)
    }

    /// Reads the state that a leader of any release has stored.
    ///
    /// # Errors
    /// The data is no state.
    pub fn read(data: &Data) -> serde_json::Result<Self> {
        let Some(former) = crate::former::state::<Self>(data) else {
            return data.parse();
        };
        let mut state = former.state;
        state.results = former.results.into();
        for tick in former.missed {
            if let Some(index) = state.waiting.iter().position(|waiting| *waiting == tick) {
                state.waiting.remove(index);
                state.miss(1, tick);
            }
        }
        Ok(state)
    }

    /// Creates the state of a new schedule.
    #[must_use]
    pub fn new(created: Timestamp, now: Timestamp, rule: String, suspended: bool) -> Self {
        Self {
            created,
            low_water: now,
            rule,
            suspended,
            ..Self::default()
        }
    }

    /// Returns whether a run is finished. If so, a record that says otherwise is old, such as one of a master that was
    /// offline.
    #[must_use]
    pub fn is_finished(&self, run_key: &RunKey) -> bool {
        match run_key {
            RunKey::Tick(tick) => {
                let is_left = self.open.contains(tick) || self.waiting.contains(tick);
                *tick <= self.low_water && !is_left
            }
            RunKey::Trigger(id) => self.is_handled(&trigger_name(id)),
            RunKey::Backfill { tick, id } => {
                self.is_handled(&backfill_name(id))
                    || self.backfilled.get(id).is_some_and(|last| tick <= last)
            }
        }
    }

    /// Returns whether a trigger or backfill is finished. `name` is its entry in `handled`.
    #[must_use]
    pub fn is_handled(&self, name: &str) -> bool {
        self.handled.iter().any(|handled| handled == name)
    }

    /// Records that a trigger or backfill is finished. Only the latest of those that are no longer `wanted` are kept.
    pub fn handle(&mut self, name: String, wanted: impl Fn(&str) -> bool) {
        if let Some(id) = name.strip_prefix("b/") {
            self.backfilled.remove(id);
        }
        self.handled.push_back(name);
        let mut surplus = self
            .handled
            .iter()
            .filter(|name| !wanted(name))
            .count()
            .saturating_sub(MAX_HANDLED_IDS);
        self.handled.retain(|name| {
            if surplus == 0 || wanted(name) {
                return true;
            }
            surplus -= 1;
            false
        });
    }

    /// Records the progress of a backfill. Only some of those that are no longer `wanted` are kept.
    pub fn backfill(&mut self, id: &str, tick: Timestamp, wanted: impl Fn(&str) -> bool) {
        self.backfilled.insert(id.to_owned(), tick);
        let mut surplus = self
            .backfilled
            .keys()
            .filter(|id| !wanted(id))
            .count()
            .saturating_sub(MAX_HANDLED_IDS);
        self.backfilled.retain(|known, _| {
            if surplus == 0 || known == id || wanted(known) {
                return true;
            }
            surplus -= 1;
            false
        });
    }

    /// Counts a finished run, and adds it to the latest results.
    pub fn add(&mut self, result: FinishedRun) {
        match result.verdict {
            Verdict::Done => self.done += 1,
            Verdict::Cancelled => self.cancelled += 1,
            Verdict::Failed | Verdict::Missed | Verdict::Unknown => self.failed += 1,
        }
        let previous_success = self.last_success();
        self.results.truncate(MAX_RESULTS - 1);
        self.results.reserve_exact(1);
        self.results.push_front(result);
        self.earlier.truncate(MAX_RESULTS - self.results.len());
        self.compact_plain_successes();

        let has_success = self
            .results
            .iter()
            .any(|result| result.verdict == Verdict::Done);
        self.earlier_success = if has_success { None } else { previous_success };

        // Forget the missed ticks that lie before the oldest result.
        let runs = self.done + self.failed + self.cancelled;
        self.missed_ticks
            .retain(|missed| runs.saturating_sub(missed.runs_before()) < MAX_RESULTS as u64);
    }

    /// Moves the plain successes at the old end of `results` to `earlier`, where each takes only two numbers.
    fn compact_plain_successes(&mut self) {
        let is_plain = |result: &mut FinishedRun| *result == plain_success(result.tick, result.at);
        while self.results.len() > 1
            && let Some(oldest) = self.results.pop_back_if(is_plain)
            && let Some(next) = self.results.back()
        {
            let after_tick = |time: Timestamp| time.as_millisecond() - oldest.tick.as_millisecond();
            self.earlier.reserve_exact(1);
            self.earlier
                .push_front((after_tick(next.tick), after_tick(oldest.at)));
        }
    }

    /// Returns the latest results, the newest first.
    #[must_use]
    pub fn latest_results(&self) -> Vec<FinishedRun> {
        let time = |ms| Timestamp::from_millisecond(ms).ok();
        let oldest = self
            .results
            .back()
            .map_or(0, |result| result.tick.as_millisecond());
        let earlier = self.earlier.iter().scan(oldest, |tick, (gap, took)| {
            *tick = tick.checked_sub(*gap)?;
            Some(plain_success(time(*tick)?, time(tick.checked_add(*took)?)?))
        });
        self.results.iter().cloned().chain(earlier).collect()
    }

    /// Returns the end of the last successful run.
    #[must_use]
    pub fn last_success(&self) -> Option<Timestamp> {
        let last = self
            .results
            .iter()
            .find(|result| result.verdict == Verdict::Done);
        last.map(|result| result.at).or(self.earlier_success)
    }

    /// Records missed ticks. `last` is the latest of them.
    pub fn miss(&mut self, ticks: u64, last: Timestamp) {
        self.missed += ticks;
        let done = self.done;
        let failed = self.failed;
        let cancelled = self.cancelled;
        match self.missed_ticks.first_mut() {
            // No run has finished since the last missed ticks, so these join them.
            Some(known) if known.runs_before() == done + failed + cancelled => {
                known.ticks += ticks;
                known.last = last;
            }
            _ => {
                let missed = MissedTicks {
                    last,
                    ticks,
                    done,
                    failed,
                    cancelled,
                };
                self.missed_ticks.insert(0, missed);
            }
        }
    }
}

/// Returns the result of a normal tick that has succeeded at its first attempt, on the leader.
fn plain_success(tick: Timestamp, at: Timestamp) -> FinishedRun {
    FinishedRun {
        tick,
        ..FinishedRun::done(at)
    }
}

/// Stores results without the fields that have their usual value. Each run writes all of them again.
mod stored_results {
    use std::collections::VecDeque;

    use cabloy_model::finished_run::{FinishedRun, ReportedVerdict, Verdict};
    use jiff::Timestamp;
    use serde::de::Error as _;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[serde_with::skip_serializing_none]
    #[derive(Serialize, Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct StoredResult {
        /// Milliseconds since 1970.
        tick: i64,
        /// Milliseconds from the tick to the end of the run.
        took: i64,
        /// Verdict other than `Done`.
        verdict: Option<ReportedVerdict>,
        /// Number of attempts other than 1.
        attempts: Option<u32>,
        #[serde(default, skip_serializing_if = "String::is_empty")]
        reason: String,
        #[serde(flatten, skip_serializing_if = "str::is_empty")]
        message: cabloy_model::message::Message,
        trigger: Option<String>,
        backfill: Option<String>,
        pod: Option<String>,
    }

    pub(super) fn serialize<S: Serializer>(
        results: &VecDeque<FinishedRun>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(results.iter().cloned().map(|result| {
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
            } = result;
            StoredResult {
                tick: tick.as_millisecond(),
                took: at.as_millisecond() - tick.as_millisecond(),
                verdict: (verdict != Verdict::Done).then_some(verdict.reported()),
                attempts: (attempts != 1).then_some(attempts),
                reason,
                message,
                trigger,
                backfill,
                pod,
            }
        }))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<VecDeque<FinishedRun>, D::Error> {
        let time = |ms| Timestamp::from_millisecond(ms).map_err(D::Error::custom);
        let restore = |stored: StoredResult| {
            let verdict = stored.verdict.unwrap_or(ReportedVerdict::Done);
            Ok(FinishedRun {
                tick: time(stored.tick)?,
                trigger: stored.trigger,
                backfill: stored.backfill,
                verdict: verdict.with_reason(&stored.reason),
                reason: stored.reason,
                message: stored.message,
                attempts: stored.attempts.unwrap_or(1),
                at: time(stored.tick.saturating_add(stored.took))?,
                pod: stored.pod,
                terminated: false,
            })
        };
        let stored = Vec::deserialize(deserializer)?;
        stored.into_iter().map(restore).collect()
    }
}

/// Returns the entry of a trigger in `handled`.
pub(super) fn trigger_name(id: &str) -> String {
    format!("t/{id}")
}

/// Returns the entry of a backfill in `handled`.
pub(super) fn backfill_name(id: &str) -> String {
    format!("b/{id}")
}

/// Returns the entry of a rewind in `handled`.
pub(super) fn rewind_name(id: &str) -> String {
    format!("r/{id}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    fn state() -> ScheduleState {
        ScheduleState::new(at(0), at(0), "every 1000 ms".into(), false)
    }

    #[test]
    fn concurrent_ticks_are_tracked_separately() {
        let state = ScheduleState {
            low_water: at(9),
            open: [at(4)].into(),
            waiting: [at(8)].into(),
            ..state()
        };
        let is_finished = |second| state.is_finished(&RunKey::Tick(at(second)));
        assert_eq!(
            [1, 3, 4, 7, 8, 9, 10].map(is_finished),
            [true, true, false, true, false, true, false]
        );
    }

    #[test]
    fn stored_results_are_short_and_complete() {
        let result = |verdict, attempts, text: &str| FinishedRun {
            tick: at(5),
            trigger: (!text.is_empty()).then(|| text.to_owned()),
            backfill: None,
            verdict,
            reason: text.to_owned(),
            message: text.into(),
            attempts,
            at: at(6),
            pod: (!text.is_empty()).then(|| text.to_owned()),
            terminated: false,
        };
        let mut state = state();
        state.add(result(Verdict::Failed, 3, "Refused"));
        state.add(result(Verdict::Done, 1, ""));
        let text = serde_json::to_string(&state).unwrap();
        assert!(text.contains(r#"[{"tick":5000,"took":1000},{"#), "{text}");
        let restored: ScheduleState = serde_json::from_str(&text).unwrap();
        assert_eq!(restored, state);
    }

    #[test]
    fn manual_run_ids_outlive_their_request() {
        let mut state = state();
        for number in 0..200 {
            state.handle(trigger_name(&number.to_string()), |name| name == "t/3");
        }
        let is_finished = |id: u32| state.is_finished(&RunKey::Trigger(id.to_string()));
        assert!(
            is_finished(3)
                && !is_finished(4)
                && !is_finished(149)
                && is_finished(150)
                && is_finished(199)
                && !is_finished(200)
        );
        state.backfill("b", at(5), |_| true);
        let is_finished = |state: &ScheduleState, second| {
            state.is_finished(&RunKey::Backfill {
                tick: at(second),
                id: "b".into(),
            })
        };
        assert!(is_finished(&state, 5) && !is_finished(&state, 6));
        state.handle(backfill_name("b"), |_| true);
        assert!(is_finished(&state, 6) && state.backfilled.is_empty());
        for number in 0..200 {
            state.backfill(&number.to_string(), at(1), |id| id == "0");
        }
        assert!(state.backfilled.len() == 51 && state.backfilled.contains_key("0"));
    }

    #[test]
    fn the_last_ten_results_survive_in_any_order_of_successes_and_failures() {
        for failures in 0..1 << 12 {
            let mut state = state();
            let mut expected = Vec::new();
            for run in 0..12 {
                // Runs that overlap may end in another order than that of their ticks.
                let mut result = plain_success(at(run * 7 % 12 * 3_000_000), at(40_000_000 + run));
                if failures >> run & 1 == 1 {
                    result.verdict = Verdict::Failed;
                }
                expected.insert(0, result.clone());
                state.add(result);
            }
            let state = ScheduleState::read(&Data::new(&state)).unwrap();
            assert_eq!(state.latest_results(), expected[..MAX_RESULTS]);
            let success = expected
                .iter()
                .find(|result| result.verdict == Verdict::Done);
            assert_eq!(state.last_success(), success.map(|result| result.at));
        }
    }

    #[test]
    fn earlier_successes_are_stored_as_two_numbers() {
        let mut state = state();
        (1..4).for_each(|run| state.add(plain_success(at(run * 60), at(run * 61))));
        let text = serde_json::to_string(&state).unwrap();
        let stored =
            r#""results":[{"tick":180000,"took":3000}],"earlier":[[60000,2000],[60000,1000]]"#;
        assert!(text.contains(stored), "{text}");
    }
}
