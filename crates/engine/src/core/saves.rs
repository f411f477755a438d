//! Saves the states of schedules, and then deletes the records of their finished runs.
//!
//! The saved state also records a success of the leader's own call, so such a run needs no write for its result. If the
//! state will not be saved, the success is recorded by nonce (PROTOCOL 6).

use std::collections::VecDeque;
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use cabloy_redlock::ledger::{Put, PutError};
use cabloy_redlock::record::Data;
use jiff::Timestamp;
use rustc_hash::FxHashMap;

use super::timers::pause_after;
use super::{Action, Core, EngineUpdate, OpId, StepContext, Success, WakeKey};
use crate::record_id::RecordId;
use crate::safeguards::Rule;

/// Minimum time between two saves that are not full. A state that changes after a longer pause is saved at once.
const SAVE_INTERVAL: Duration = Duration::from_millis(25);

/// Number of unsaved states that do not wait for [`SAVE_INTERVAL`]. A crash would lose their successes.
const FULL_SAVE: usize = 100;

/// Maximum number of states in one save. Claims wait behind it, and each connection keeps the memory that it took.
const MAX_SAVE: usize = 128;

/// A finished run, whose record is needed until the state of its schedule is saved.
#[derive(Debug)]
struct Finished {
    id: String,
    /// Its result, if only that state records it.
    success: Option<Box<Success>>,
}

/// States to save, and records to delete.
#[derive(Debug, Default)]
pub(super) struct PendingSaves {
    /// Schedules whose state must be saved, with their finished runs.
    unsaved: FxHashMap<Arc<str>, Vec<Finished>>,
    /// The order in which they are saved. It may have other names too.
    queue: VecDeque<Arc<str>>,
    /// The schedules of the save in flight, in the order of its records.
    saving: Vec<(Arc<str>, Vec<Finished>)>,
    /// Id of the save in flight.
    op: Option<OpId>,
    /// Records that can be deleted now.
    deletable: Vec<String>,
    /// Time of the last save or deletion.
    last_write: Option<Timestamp>,
}

impl PendingSaves {
    /// Remembers that the state of a schedule must be saved. After that, the record `finished` can be deleted.
    pub(super) fn add(&mut self, schedule: &Arc<str>, finished: Option<String>) {
        let runs = self.runs_of(schedule);
        runs.reserve_exact(finished.iter().len());
        runs.extend(finished.map(|id| Finished { id, success: None }));
    }

    fn runs_of(&mut self, schedule: &Arc<str>) -> &mut Vec<Finished> {
        self.unsaved.entry(Arc::clone(schedule)).or_insert_with(|| {
            self.queue.push_back(Arc::clone(schedule));
            Vec::new()
        })
    }

    /// Deletes a record whose run a saved state has finished.
    pub(super) fn delete(&mut self, id: String) {
        self.deletable.push(id);
    }
}

impl Core {
    /// Finishes a run with the success of a call, which nothing has recorded yet.
    pub(super) fn on_success(&mut self, success: Box<Success>, context: StepContext<'_>) {
        let Success {
            id,
            attempt,
            outcome,
        } = &*success;
        self.on_call_finished(id, &attempt.nonce, Some(outcome.clone()), context.now);
        self.concurrency.release(&attempt.nonce);
        let runs = RecordId::schedule_of_run(id).and_then(|name| self.saves.unsaved.get_mut(name));
        let run = runs.and_then(|runs| runs.iter_mut().rfind(|run| run.id == *id));
        let will_save = context.may_claim && !self.claims_stopped;
        match run {
            Some(run) if will_save => run.success = Some(success),
            _ => self.record_success(success),
        }
    }

    /// Records the successes of one schedule or of all by nonce, because their states may never be saved.
    pub(super) fn record_unsaved(&mut self, schedule: Option<&str>) {
        let saving = self
            .saves
            .saving
            .iter_mut()
            .map(|(name, runs)| (&*name, runs));
        let mut successes = Vec::new();
        for (name, runs) in self.saves.unsaved.iter_mut().chain(saving) {
            if schedule.is_none_or(|wanted| wanted == name.as_ref()) {
                successes.extend(runs.iter_mut().filter_map(|run| run.success.take()));
            }
        }
        for success in successes {
            self.record_success(success);
        }
    }

    fn record_success(&mut self, success: Box<Success>) {
        if self.config.rules.enforce(Rule::RecordUnsaved) {
            self.actions.push(Action::RecordSuccess(success));
        }
    }

    /// Saves nothing more of a schedule that the files no longer contain.
    pub(super) fn stop_saving(&mut self, schedule: &str) {
        self.record_unsaved(Some(schedule));
        self.saves.unsaved.remove(schedule);
    }

    /// Sends the waiting states and deletions, unless the last ones were sent a moment ago.
    pub(super) fn send_saves(&mut self, now: Timestamp) {
        let saves = &mut self.saves;
        let has_work =
            saves.op.is_none() && !(saves.unsaved.is_empty() && saves.deletable.is_empty());
        let until = if has_work && saves.unsaved.len() < FULL_SAVE {
            pause_after(saves.last_write, SAVE_INTERVAL, now)
        } else {
            None
        };
        self.timers.set(WakeKey::Saves, until);
        if !has_work || until.is_some() {
            return;
        }
        saves.last_write = Some(now);
        let mut puts = Vec::new();
        while puts.len() < MAX_SAVE
            && let Some(name) = saves.queue.pop_front()
        {
            if let Some(finished) = saves.unsaved.remove(&name)
                && let Some(state) = self
                    .schedules
                    .get_mut(&name)
                    .and_then(|active| active.take_unsaved())
            {
                puts.push(Put {
                    id: RecordId::State(&name).to_string(),
                    attempt: 0,
                    nonce: "m".to_owned(),
                    data: Data::new(state),
                });
                saves.saving.push((name, finished));
            }
        }
        let deletable = mem::take(&mut saves.deletable);
        if !puts.is_empty() {
            let op = self.next_op();
            self.saves.op = Some(op);
            self.actions.push(Action::Put { op, puts });
        }
        if !deletable.is_empty() {
            self.actions.push(Action::DeleteRecords(deletable));
        }
    }

    /// Deletes finished records after the state of their schedule is saved. If a record stays, the next leader deletes
    /// it.
    pub(super) fn on_saved(&mut self, op: OpId, results: &[Result<(), PutError>]) {
        if self.saves.op != Some(op) {
            return;
        }
        self.saves.op = None;
        for ((name, finished), result) in mem::take(&mut self.saves.saving).into_iter().zip(results)
        {
            if result.is_ok() {
                for Finished { id, success } in finished {
                    self.saves.delete(id);
                    if let Some(success) = success {
                        self.notify(EngineUpdate::SuccessSaved(success));
                    }
                }
            } else if let Some(active) = self.schedules.get_mut(&name) {
                active.not_saved();
                self.saves.runs_of(&name).extend(finished);
                self.record_unsaved(Some(&name));
            }
        }
    }
}
