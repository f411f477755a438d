//! Polls the ledger for the results of attempts that other agents make. A former leader or a delegate records its
//! result there, and this leader may get no message about it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::files::agent_config::AgentFile;
use cabloy_redlock::ledger::{FinishError, ReadError};
use cabloy_redlock::record::{Record, RunResult};
use jiff::Timestamp;

use super::{Action, Core, WakeKey};
use crate::runs::{Run, deciding_result, saturating_add};
use crate::safeguards::Rule;

/// Interval between two reads of the results of other agents' runs.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The read in flight.
#[derive(Debug)]
pub(super) struct Reading {
    started: Timestamp,
    ids: Vec<String>,
    /// The agent's file at the start.
    file: Arc<AgentFile>,
}

/// How soon the ledger must be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PollUrgency {
    /// At the next interval. There may be a result by then.
    Soon,
    /// At once, because a deadline has passed.
    Now,
}

impl PollUrgency {
    /// Returns how soon the record of a run must be read, or `None` if no other agent runs it.
    pub(super) fn of_run(run: &Run, now: Timestamp) -> Option<Self> {
        if !run.runs_elsewhere() {
            None
        } else if run.needs_ledger_read(now) {
            Some(Self::Now)
        } else {
            Some(Self::Soon)
        }
    }
}

impl Core {
    pub(super) fn on_read(&mut self, result: Result<Vec<Record>, ReadError>, now: Timestamp) {
        let Some(reading) = self.reading.take() else {
            return;
        };
        if self.claims_stopped {
            return;
        }

        if let Ok(records) = result {
            let records: BTreeMap<_, _> = records
                .into_iter()
                .map(|record| (record.id.clone(), record))
                .collect();
            for id in &reading.ids {
                self.apply_read(id, records.get(id), &reading, now);
            }
        }

        if !self.runs_elsewhere(now).is_empty() {
            self.schedule_poll(Some(PollUrgency::Soon), now);
        }
    }

    /// Applies what the ledger has returned for the run `id`. A result counts only after it is confirmed.
    fn apply_read(&mut self, id: &str, record: Option<&Record>, reading: &Reading, now: Timestamp) {
        let Some(key) = self.key_of(id) else { return };
        // A startup task that is done is read only for the end of its retry.
        let is_confirmed = self.startup_runs.get(id).is_some_and(Run::is_done);
        if let Some(record) = record
            && !is_confirmed
            && let Some(result) = deciding_result(record)
            && self.config.rules.enforce(Rule::ConfirmReads)
        {
            self.confirm(record, result, reading.started);
            return;
        }

        let Some(run) = self.run_mut(&key, id) else {
            return;
        };
        if let Some(record) = record {
            run.read(record);
        }
        // A newer revision may have succeeded just before its pod ended, and then no older one may start. So the end
        // of the pod counts only after a later read.
        if matches!(key, WakeKey::Startup(_)) {
            run.apply_terminated_pods(&reading.file.ended);
        }
        run.ledger_read(reading.started);
        self.step_key(&key, now);
    }

    /// Records a result again after it was read. Perhaps only a minority has it. If it were lost, the next leader would
    /// repeat a run that this leader treats as finished.
    fn confirm(&mut self, record: &Record, result: &RunResult, read_started: Timestamp) {
        if !self.confirming.contains_key(&record.id) {
            self.confirming
                .insert(record.id.clone(), (read_started, record.clone()));
            self.actions.push(Action::Confirm {
                id: record.id.clone(),
                result: result.clone(),
            });
        }
    }

    pub(super) fn on_confirmed(
        &mut self,
        id: &str,
        answer: &Result<(), FinishError>,
        now: Timestamp,
    ) {
        let Some((read_started, record)) = self.confirming.remove(id) else {
            return;
        };
        if self.claims_stopped {
            return;
        }
        let Some(key) = self.key_of(id) else { return };
        let Some(run) = self.run_mut(&key, id) else {
            return;
        };
        match answer {
            Ok(()) => run.read(&record),
            // No majority has the claim of this attempt, so it was never called.
            Err(FinishError::NotCurrent) => {}
            // The next read repeats this.
            Err(FinishError::Unreachable | FinishError::Ended) => return,
        }
        run.ledger_read(read_started);
        self.step_key(&key, now);
    }

    /// Returns the runs whose result another agent records.
    fn runs_elsewhere(&self, now: Timestamp) -> Vec<String> {
        self.schedule_runs()
            .chain(self.awaited_startup_runs(now))
            .filter(|run| run.runs_elsewhere())
            .map(|run| run.id.clone())
            .collect()
    }

    pub(super) fn schedule_poll(&mut self, urgency: Option<PollUrgency>, now: Timestamp) {
        let Some(urgency) = urgency else {
            return;
        };
        // The reply to the read in flight schedules the next one.
        if self.reading.is_some() {
            return;
        }
        match urgency {
            PollUrgency::Now => self.timers.set(WakeKey::Poll, Some(now)),
            PollUrgency::Soon if self.timers.is_set(&WakeKey::Poll) => {}
            PollUrgency::Soon => {
                self.timers
                    .set(WakeKey::Poll, Some(saturating_add(now, POLL_INTERVAL)));
            }
        }
    }

    pub(super) fn poll(&mut self, now: Timestamp) {
        let ids = self.runs_elsewhere(now);
        if !ids.is_empty() && self.reading.is_none() {
            self.reading = Some(Reading {
                started: now,
                ids: ids.clone(),
                file: Arc::clone(&self.file),
            });
            self.actions.push(Action::Read(ids));
        }
    }
}
