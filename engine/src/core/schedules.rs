//! Loads schedules from the agent's file and the ledger, and executes their actions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cabloy_crds::agent_status::TickResult;
use cabloy_redlock::record::Record;
use jiff::Timestamp;

use super::polling::PollUrgency;
use super::{Action, Core, EngineUpdate, StepContext, WakeKey};
use crate::safeguards::Rule;
use crate::schedule::{self, ActiveSchedule, RunKey, ScheduleState, parse_id, run_id};

impl Core {
    pub(super) fn step_schedule(&mut self, name: &Arc<str>, now: Timestamp) {
        let Some(active) = self.schedules.get_mut(name) else {
            return;
        };
        active
            .runs_mut()
            .for_each(|run| run.apply_terminated_pods(&self.file.ended));
        let actions = active.step(now);
        self.execute(name, actions, now);
        self.after_step(name, now);
    }

    /// Executes the actions of a schedule.
    fn execute(&mut self, name: &Arc<str>, actions: Vec<schedule::Action>, now: Timestamp) {
        let Some(timeout) = self.schedules.get(name).map(|active| active.timeout()) else {
            return;
        };
        let schedule = || Arc::clone(name);
        for action in actions {
            match action {
                schedule::Action::Claim { run_key, attempt } => {
                    let id = run_id(name, &run_key);
                    self.claim(WakeKey::Schedule(schedule()), id, attempt, timeout, now);
                }
                schedule::Action::Cancel(id) => self.cancel(name, id),
                schedule::Action::DeleteRecord(id)
                    if self.config.rules.hold(Rule::SaveStateFirst) =>
                {
                    self.saves.add_finished(name, [id]);
                }
                schedule::Action::DeleteRecord(id) => self.saves.delete_records([id]),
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
    }

    fn notify_finished(&mut self, schedule: Arc<str>, result: Box<TickResult>) {
        let TickResult {
            tick,
            trigger,
            backfill,
            at,
            ..
        } = &*result;
        let due = self
            .schedules
            .get(&schedule)
            .map_or(*tick, |active| active.due(*tick));
        let (run_key, since) = match (trigger, backfill) {
            (Some(id), _) => (RunKey::Trigger(id.clone()), *tick),
            (None, Some(id)) => (
                RunKey::Backfill {
                    tick: *tick,
                    id: id.clone(),
                },
                *at,
            ),
            (None, None) => (RunKey::Tick(*tick), due),
        };
        self.notify(EngineUpdate::RunFinished {
            id: run_id(&schedule, &run_key),
            since,
            schedule,
            result,
        });
    }

    /// Cancels the present attempt of the run `id`.
    fn cancel(&mut self, name: &Arc<str>, id: String) {
        let run = self
            .schedules
            .get_mut(name)
            .and_then(|active| active.run_mut(&id));
        if let Some(attempt) = run.and_then(|run| run.running().cloned()) {
            self.actions.push(Action::Cancel { id, attempt });
        }
    }

    fn after_step(&mut self, name: &Arc<str>, now: Timestamp) {
        let Some(active) = self.schedules.get(name) else {
            return;
        };
        let wake = active.wake();
        let urgency = active
            .runs()
            .filter_map(|(_, run)| PollUrgency::of_run(run, now))
            .max();
        self.saves.set_unsaved(name, active.is_unsaved());
        // If the deadline has passed, the next step depends on the ledger, not on a time.
        self.wake_at(
            WakeKey::Schedule(Arc::clone(name)),
            wake.filter(|at| *at > now),
        );
        self.schedule_poll(urgency, now);
    }

    /// Applies the schedules in the agent's file, with their state in the ledger.
    pub(super) fn load_schedules(&mut self, context: StepContext<'_>) {
        let file = Arc::clone(&self.file);
        let (mut states, mut runs) = self.remembered(context);
        let wanted: BTreeSet<&str> = file.schedules.iter().map(|it| it.name.as_str()).collect();
        let gone: Vec<_> = self
            .schedules
            .keys()
            .filter(|name| !wanted.contains(&***name))
            .cloned()
            .collect();
        for name in gone {
            self.schedules.remove(&name);
            self.saves.remove_schedule(&name);
            self.wake_at(WakeKey::Schedule(name), None);
        }
        let rules = self.config.rules;
        for schedule in &file.schedules {
            let name: Arc<str> = schedule.name.as_str().into();
            let taken = match self.schedules.get_mut(&name) {
                Some(active) if active.schedule() == schedule || !rules.hold(Rule::EditAtOnce) => {
                    Ok(())
                }
                Some(active) if rules.hold(Rule::EditInPlace) => {
                    active.update(schedule.clone(), context.now)
                }
                _ => {
                    let state = states.remove(&schedule.name);
                    let records = runs.remove(&schedule.name).unwrap_or_default();
                    ActiveSchedule::with_rules(rules, schedule.clone(), state, records, context.now)
                        .map(|(active, actions)| {
                            let finished = actions.into_iter().filter_map(|it| match it {
                                schedule::Action::DeleteRecord(id) => Some(id),
                                _ => None,
                            });
                            self.saves.add_finished(&name, finished);
                            self.schedules.insert(Arc::clone(&name), Box::new(active));
                        })
                }
            };
            if let Err(error) = taken {
                self.notify(EngineUpdate::ScheduleInvalid {
                    schedule: Arc::clone(&name),
                    error: error.to_string(),
                });
            }
            self.step_schedule(&name, context.now);
        }
    }

    /// Returns the states of all schedules and the records of their runs, by schedule name.
    fn remembered(
        &mut self,
        context: StepContext<'_>,
    ) -> (
        BTreeMap<String, ScheduleState>,
        BTreeMap<String, BTreeMap<RunKey, Record>>,
    ) {
        let mut states = BTreeMap::new();
        let mut runs: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
        for record in context.records.values() {
            match parse_id(&record.id) {
                Some((name, Some(run_key))) => {
                    runs.entry(name.to_owned())
                        .or_default()
                        .insert(run_key, Record::clone(record));
                }
                Some((name, None)) => match record.data.parse() {
                    Ok(state) => _ = states.insert(name.to_owned(), state),
                    Err(error) => {
                        let error =
                            format!("its saved state cannot be read, so it starts again: {error}");
                        self.notify(EngineUpdate::ScheduleInvalid {
                            schedule: name.into(),
                            error,
                        });
                    }
                },
                None => {}
            }
        }
        (states, runs)
    }
}
