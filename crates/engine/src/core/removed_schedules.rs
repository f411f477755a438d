//! Follows the open runs of schedules that were renamed or removed. The app may still be working on such a run, and its
//! failure must not go unnoticed. The run gets no retry, but reports its result.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::enums::OnTimeout;
use cabloy_model::reports::agent_status::{MAX_RESULTS, RemovedRun};
use cabloy_model::retry::Retry;
use jiff::Timestamp;

use super::ledger_polling::PollUrgency;
use super::{Core, WakeKey};
use crate::history;
use crate::record_id::RecordId;
use crate::runs::{NextStep, Policy, Run, elapsed};

/// Time for which `/status` shows the result of such a run.
const SHOWN_FOR: Duration = Duration::from_hours(1);

/// Policy without further attempts, so its timeout has no effect.
const LAST_ATTEMPT: Policy = Policy {
    timeout: Duration::ZERO,
    retry: Retry::SCHEDULE,
    on_timeout: OnTimeout::Fail,
    on_interrupt: cabloy_model::enums::OnInterrupt::Fail,
};

/// Open runs and last results of schedules that the files no longer contain.
#[derive(Debug, Default)]
pub(super) struct RemovedRuns {
    /// Open runs by schedule, each with the time at which it was opened.
    open: BTreeMap<Arc<str>, Vec<(Run, Timestamp)>>,
    /// Results, the newest first.
    results: VecDeque<RemovedRun>,
}

impl RemovedRuns {
    pub(super) fn add(&mut self, schedule: Arc<str>, runs: impl Iterator<Item = (Run, Timestamp)>) {
        self.open.insert(schedule, runs.collect());
    }

    /// Drops the runs of a schedule that has returned. The schedule restores them from their records.
    pub(super) fn returned(&mut self, schedule: &str) {
        self.open.remove(schedule);
    }

    pub(super) fn runs(&self) -> impl Iterator<Item = &Run> {
        self.open.values().flatten().map(|(run, _)| run)
    }

    pub(super) fn runs_of(&self, schedule: &str) -> impl Iterator<Item = &Run> {
        self.open
            .get(schedule)
            .into_iter()
            .flatten()
            .map(|(run, _)| run)
    }

    pub(super) fn run_mut(&mut self, schedule: &str, id: &str) -> Option<&mut Run> {
        self.open
            .get_mut(schedule)?
            .iter_mut()
            .map(|(run, _)| run)
            .find(|run| run.id == id)
    }

    /// Returns whether a schedule has an open run, whose result needs the record.
    pub(super) fn is_open(&self, schedule: &str) -> bool {
        self.open.contains_key(schedule)
    }

    pub(super) fn results(&self) -> impl Iterator<Item = &RemovedRun> {
        self.results.iter()
    }

    pub(super) fn forget_old_results(&mut self, now: Timestamp) {
        self.results
            .retain(|removed| elapsed(removed.result.at, now) < SHOWN_FOR);
    }
}

impl Core {
    /// Reports the finished runs of a removed schedule, and waits for the others.
    pub(super) fn step_removed(&mut self, name: &Arc<str>, now: Timestamp) {
        let mut open = Vec::new();
        let mut wakes = Vec::new();
        for (mut run, opened_at) in self.removed.open.remove(name).unwrap_or_default() {
            run.apply_terminated_pods(&self.file.ended);
            if run.is_not_started() {
                continue;
            }
            let Some((_, run_key)) = RecordId::parse_run(&run.id) else {
                continue;
            };
            match run.next(&LAST_ATTEMPT, now) {
                NextStep::Finished(summary) => {
                    let result = run_key.result(summary, opened_at);
                    let row = history::with_attempt((&result).into(), &run);
                    self.rows.push((Arc::clone(name), row));
                    self.removed.results.truncate(MAX_RESULTS - 1);
                    self.removed.results.push_front(RemovedRun {
                        schedule: name.to_string(),
                        result: result.clone(),
                    });
                    self.notify_finished(Arc::clone(name), Box::new(result));
                    continue;
                }
                NextStep::Wait(deadline) => wakes.push(deadline),
                NextStep::Claim(_) | NextStep::ReadLedger | NextStep::InFlight => {}
            }
            self.schedule_poll(PollUrgency::of_run(&run, now), now);
            open.push((run, opened_at));
        }
        self.timers
            .set(WakeKey::Schedule(Arc::clone(name)), wakes.into_iter().min());
        if !open.is_empty() {
            self.removed.open.insert(Arc::clone(name), open);
        }
    }
}
