//! Executes the actions of schedules. An [`ActiveSchedule`](crate::schedule::ActiveSchedule) decides what is due, but
//! knows nothing about the other schedules. Here its claims, saves and timers join theirs, within the limit of
//! concurrent calls.

use std::sync::Arc;

use cabloy_model::finished_run::FinishedRun;
use jiff::Timestamp;

use super::concurrency_limit::CallKind;
use super::ledger_polling::PollUrgency;
use super::{Action, Core, EngineUpdate, WakeKey};
use crate::any_pod;
use crate::safeguards::Rule;
use crate::schedule::{self, RunKey};

impl Core {
    pub(super) fn step_schedule(&mut self, name: &Arc<str>, now: Timestamp) {
        let Some(active) = self.schedules.get_mut(name) else {
            self.late_ticks.set(name, None);
            self.step_removed(name, now);
            self.count_own_calls(name);
            return self.count_open_attempts(name, now);
        };
        for run in active.runs_mut() {
            run.apply_terminated_pods(&self.file.ended);
        }
        let actions = active.step(now);
        self.rows.extend(
            active
                .take_rows()
                .into_iter()
                .map(|row| (Arc::clone(name), row)),
        );
        let needs_another_step = self.execute(name, actions, now);
        if needs_another_step {
            return self.step_schedule(name, now);
        }
        // The capacity on delegates is free only now. Otherwise this schedule would overtake those that wait.
        self.count_open_attempts(name, now);
        self.count_own_calls(name);
        self.after_step(name, now);
    }

    /// Records whether a shard runs, and frees the capacity of calls from earlier terms that have ended.
    fn count_own_calls(&mut self, name: &Arc<str>) {
        let runs = || {
            self.schedules
                .get(name)
                .into_iter()
                .flat_map(|active| active.runs())
        };
        let running = || runs().filter_map(|(_, run)| run.live_attempt());
        if running().next().is_some() {
            self.concurrency.add_running_shard(name);
        } else {
            self.concurrency.remove_running_shard(name);
        }
        if let Some(nonces) = self.concurrency.inherited.get_mut(name) {
            let has_ended = |nonce: &mut String| running().all(|attempt| attempt.nonce != *nonce);
            for nonce in nonces.extract_if(.., has_ended).collect::<Vec<_>>() {
                self.concurrency.release(&nonce);
            }
        }
    }

    /// Executes the actions of a schedule. Returns whether an attempt has ended at once, so that another step is due.
    fn execute(&mut self, name: &Arc<str>, actions: Vec<schedule::Action>, now: Timestamp) -> bool {
        let mut has_ended = false;
        let schedule = || Arc::clone(name);
        for action in actions {
            match action {
                schedule::Action::Claim { run_key, attempt } => {
                    if self.start_attempt(name, &run_key, attempt, now) {
                        has_ended = true;
                    }
                }
                schedule::Action::Cancel(id) => self.cancel(name, id, now),
                schedule::Action::DeleteRecord(id)
                    if self.config.rules.enforce(Rule::SaveStateFirst) =>
                {
                    self.saves.add(name, Some(id));
                }
                schedule::Action::DeleteRecord(id) => self.saves.delete(id),
                schedule::Action::Finished(result) => self.notify_finished(schedule(), result),
                schedule::Action::Skipped(ticks) => self.notify(EngineUpdate::Skipped {
                    schedule: schedule(),
                    ticks,
                }),
                schedule::Action::Missed(ticks) => self.notify(EngineUpdate::Missed {
                    schedule: schedule(),
                    ticks,
                }),
            }
        }
        has_ended
    }

    /// Claims an attempt for the leader or another pod, or lets it wait. Returns whether the attempt has ended at once.
    fn start_attempt(
        &mut self,
        name: &Arc<str>,
        run_key: &RunKey,
        attempt: u32,
        now: Timestamp,
    ) -> bool {
        let may_lack_route = attempt > 1 || self.missing_routes.of(name).is_some();
        if may_lack_route && self.fail_if_no_workload_has_route(name, &run_key.record_id(name)) {
            return true;
        }

        let needs_placement = self
            .schedules
            .get(name)
            .is_some_and(|active| self.needs_placement(active.schedule()));
        if needs_placement {
            return self.claim_on_any_pod(name, run_key.record_id(name), attempt, now);
        }
        self.claim_or_throttle(name, run_key, attempt, now);
        false
    }

    /// Claims an attempt if its call can start at once. Otherwise the schedule waits for its turn.
    fn claim_or_throttle(
        &mut self,
        name: &Arc<str>,
        run_key: &RunKey,
        attempt: u32,
        now: Timestamp,
    ) {
        let Some(active) = self.schedules.get(name) else {
            return;
        };
        let timeout = active.timeout();
        let kind = CallKind::of(&active.schedule().target);
        if attempt > 1 && self.defers_to_newer_pod(name, run_key, now) {
            return;
        }
        let limit = self
            .concurrency
            .limit_of(name, self.file.app.max_concurrent_calls);
        if !self.concurrency.has_capacity(kind, limit, now) {
            return self.concurrency.lane(kind).wait(name);
        }
        if self.is_command(name) && !self.has_command_slot() {
            return self.concurrency.commands.wait(name);
        }
        let key = WakeKey::Schedule(Arc::clone(name));
        let id = run_key.record_id(name);
        if let Some(nonce) = self.claim(key, id, attempt, timeout, None, now) {
            self.occupy(name, kind, nonce, now);
            self.concurrency.add_running_shard(name);
        }
    }

    pub(super) fn notify_finished(&mut self, schedule: Arc<str>, result: Box<FinishedRun>) {
        let run_key = RunKey::of(&result);
        let since = match (&run_key, self.schedules.get(&schedule)) {
            (RunKey::Tick(tick), Some(active)) => active.due(*tick),
            (RunKey::Backfill { .. }, _) => result.at,
            _ => result.tick,
        };
        self.notify(EngineUpdate::RunFinished {
            id: run_key.record_id(&schedule),
            since,
            schedule,
            result,
        });
    }

    /// Cancels the current attempt of the run `id`.
    pub(super) fn cancel(&mut self, name: &Arc<str>, id: String, now: Timestamp) {
        let run = self
            .schedules
            .get_mut(name)
            .and_then(|active| active.run_mut(&id));
        let Some(run) = run else { return };
        let Some(attempt) = run.running().cloned() else {
            return;
        };
        let claimed = run.origin().map_or(Timestamp::MIN, |(at, _)| at);

        let is_on_delegate = any_pod::ticket(&attempt.nonce).is_some();
        let leader_may_cancel = if is_on_delegate {
            self.cancel_on_delegate(&id, &attempt, claimed, now)
        } else {
            true
        };
        if leader_may_cancel {
            self.actions.push(Action::Cancel { id, attempt });
        }
    }

    fn after_step(&mut self, name: &Arc<str>, now: Timestamp) {
        let Some(active) = self.schedules.get(name) else {
            return;
        };
        self.late_ticks.set(name, active.late_tick(now));
        let wake = active.wake_after(now);
        let urgency = active
            .runs()
            .filter_map(|(_, run)| PollUrgency::of_run(run, now))
            .max();
        if active.is_unsaved() {
            self.saves.add(name, None);
        }
        self.timers.set(WakeKey::Schedule(Arc::clone(name)), wake);
        self.schedule_poll(urgency, now);
    }
}
