//! Loads the schedules when the gate opens, and again when the agent's file changes. The file says what should run, and
//! the ledger says what has run. Each schedule must continue from there, whether it is new, edited, split into other
//! shards or removed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cabloy_model::files::agent_config::Schedule;
use cabloy_model::task_id::TaskId;
use cabloy_redlock::record::Record;
use jiff::Timestamp;

use super::concurrency_limit::CallKind;
use super::shard_count_edits::States;
use super::{Core, EngineUpdate, StepContext};
use crate::record_id::RecordId;
use crate::runs::{ClaimData, Run, deciding_result};
use crate::safeguards::Rule;
use crate::schedule::{
    self, ActiveSchedule, RunKey, ScheduleState, Settings, StopReasons, Timetable, Timetables,
};

impl Core {
    /// Starts to run schedules. Also follows the open runs of those that were removed before this term.
    pub(super) fn start_schedules(&mut self, context: StepContext<'_>) {
        self.running = true;
        self.running_since = context.now;
        self.inherit_calls(context);
        let StoredSchedules { states, runs } = self.load_schedules(context);
        for (name, records) in runs {
            let state = states.get(&name).and_then(|state| state.as_ref().ok());
            let open = records
                .into_iter()
                .filter(|(run_key, _)| state.is_none_or(|state| !state.is_finished(run_key)))
                .map(|(_, record)| {
                    let claimed = record.data.parse::<ClaimData>();
                    let opened_at = claimed.map_or(context.now, |claimed| claimed.at);
                    (Run::from_record(&record), opened_at)
                });
            let name: Arc<str> = name.into();
            self.removed.add(Arc::clone(&name), open);
            self.step_schedule(&name, context.now);
        }
    }

    /// Counts the calls that this agent has started in earlier terms against its limit. Otherwise a new attempt would
    /// wait for them inside the agent, and use up its timeout.
    fn inherit_calls(&mut self, context: StepContext<'_>) {
        for record in context.records.values() {
            let is_own_call = record.nonce.starts_with(&self.config.member.process);
            if !is_own_call || deciding_result(record).is_some() {
                continue;
            }
            let name = RecordId::schedule_of_run(&record.id);
            let Some(schedule) = self
                .file
                .schedules
                .iter()
                .find(|schedule| Some(&*schedule.name) == name)
            else {
                continue;
            };

            // With this old time, the attempt does not count as new, so it takes no capacity of the other kind.
            self.concurrency
                .lane(CallKind::of(&schedule.target))
                .occupy(record.nonce.clone(), Timestamp::UNIX_EPOCH);
            self.concurrency.add_running_shard(&schedule.name);
            self.concurrency
                .inherited
                .entry(schedule.name.as_str().into())
                .or_default()
                .push(record.nonce.clone());
        }
    }

    /// Applies the schedules in the agent's file, with their state in the ledger. Returns the stored data that no newly
    /// activated schedule has taken.
    pub(super) fn load_schedules(&mut self, context: StepContext<'_>) -> StoredSchedules {
        let file = Arc::clone(&self.file);
        let rules = self.config.rules;
        self.has_any_pod_schedules = file.schedules.iter().any(Schedule::is_spread);
        self.concurrency.is_shared =
            has_several(&file.schedules) && rules.enforce(Rule::ReserveCapacity);

        let mut stored = StoredSchedules::read(context);
        let wanted: BTreeSet<&str> = file
            .schedules
            .iter()
            .map(|schedule| schedule.name.as_str())
            .collect();
        let replaced = self.replaced_shards(&wanted, &stored.states);
        self.remove_schedules_except(&wanted, context.now);

        let resource = file.resource.as_ref();
        let complete_since =
            resource.and_then(|resource| Some(self.config.intact_since?.max(resource.since)));
        let mut timetables = Timetables::default();
        for (index, schedule) in file.schedules.iter().enumerate() {
            let settings = Settings::InFile(Arc::clone(&file), index);
            let name: Arc<str> = schedule.name.as_str().into();
            let applied = match self.schedules.get_mut(&name) {
                Some(active) if active.schedule() == schedule => {
                    active.keep(settings);
                    Ok(())
                }
                Some(_) if !rules.enforce(Rule::EditAtOnce) => Ok(()),
                Some(active) if rules.enforce(Rule::EditInPlace) => timetables
                    .of(schedule)
                    .map(|timetable| active.update_with(settings, timetable, context.now)),
                _ => {
                    self.removed.returned(&name);
                    let past = SchedulePast {
                        state: stored.states.remove(&schedule.name),
                        runs: stored.runs.remove(&schedule.name).unwrap_or_default(),
                        replaced_shards: replaced.get(TaskId::parse(&name).name()).copied(),
                    };
                    timetables.of(schedule).map(|timetable| {
                        self.activate(&name, settings, timetable, past, context.now);
                    })
                }
            };

            if let Err(error) = applied {
                self.notify(EngineUpdate::ScheduleInvalid {
                    schedule: Arc::clone(&name),
                    error: error.to_string(),
                });
            }
            if let Some(active) = self.schedules.get_mut(&name) {
                active.set_complete_since(complete_since);
            }
            self.step_schedule(&name, context.now);
        }
        stored
    }

    /// Stops the schedules that the file no longer contains. Their started runs still report a result.
    fn remove_schedules_except(&mut self, wanted: &BTreeSet<&str>, now: Timestamp) {
        let gone: Vec<_> = self
            .schedules
            .keys()
            .filter(|name| !wanted.contains(&***name))
            .cloned()
            .collect();
        for name in gone {
            if let Some(active) = self.schedules.remove(&name) {
                let runs = active.into_started_runs();
                self.removed.add(Arc::clone(&name), runs);
            }
            self.stop_saving(&name);
            self.step_schedule(&name, now);
        }
    }

    /// Adds a schedule that this term does not run yet.
    fn activate(
        &mut self,
        name: &Arc<str>,
        settings: Settings,
        timetable: Timetable,
        past: SchedulePast,
        now: Timestamp,
    ) {
        // An edit during this leader's work is only on its way for a moment. Its ticks begin when it arrives.
        let unseen_since = settings
            .edited_at
            .filter(|edited_at| *edited_at <= self.running_since)
            .and_then(|edited_at| past.unhandled_since(edited_at));
        let (state, unreadable) = match past.state.transpose() {
            Ok(state) => (state, None),
            Err(error) => (None, Some(error)),
        };
        let rules = self.config.rules;
        let (mut active, actions) =
            ActiveSchedule::with_rules(rules, settings, timetable, state, past.runs, now);

        if let Some(stops) = past.replaced_shards {
            active.take_over_from_shards(stops, now);
        }
        if let Some(since) = unseen_since {
            active.miss_skipped_ticks(since, now);
        }
        if let Some(error) = unreadable {
            active.state_was_unreadable(&error, now);
            self.notify(EngineUpdate::ScheduleInvalid {
                schedule: Arc::clone(name),
                error,
            });
        }
        for action in actions {
            match action {
                // Until the state is saved, only the record shows that its run has happened.
                schedule::Action::DeleteRecord(id) if active.is_unsaved() => {
                    self.saves.add(name, Some(id));
                }
                schedule::Action::DeleteRecord(id) => self.saves.delete(id),
                _ => {}
            }
        }
        self.schedules.insert(Arc::clone(name), Box::new(active));
    }
}

/// Returns whether there is more than one schedule. All shards of a schedule count as one.
fn has_several(schedules: &[Schedule]) -> bool {
    let mut names = schedules
        .iter()
        .map(|schedule| TaskId::parse(&schedule.name).name());
    let Some(first) = names.next() else {
        return false;
    };
    names.any(|other| other != first)
}

/// What a schedule continues from when it is activated.
struct SchedulePast {
    /// Its saved state, or the reason why that cannot be read. A new schedule has none.
    state: Option<Result<ScheduleState, String>>,
    runs: BTreeMap<RunKey, Record>,
    /// Why the shards that it replaces had stopped, if it replaces any.
    replaced_shards: Option<StopReasons>,
}

impl SchedulePast {
    /// Returns the time from which no leader has handled a tick since an edit. `None` if the state does not tell.
    fn unhandled_since(&self, edited_at: Timestamp) -> Option<Timestamp> {
        let low_water = match &self.state {
            Some(Ok(state)) => state.low_water,
            Some(Err(_)) => return None,
            None => edited_at,
        };
        // A record can be newer than the saved state.
        let claimed = self.runs.keys().filter_map(RunKey::tick);
        claimed.chain([low_water, edited_at]).max()
    }
}

/// What the ledger has about schedules, by their names.
#[derive(Default)]
pub(super) struct StoredSchedules {
    states: States,
    runs: BTreeMap<String, BTreeMap<RunKey, Record>>,
}

impl StoredSchedules {
    fn read(context: StepContext<'_>) -> Self {
        let mut stored = Self::default();
        for record in context.records.values() {
            match RecordId::parse(&record.id) {
                Some(RecordId::Run(name, run_key)) => {
                    let runs = stored.runs.entry(name.to_owned()).or_default();
                    runs.insert(run_key, Record::clone(record));
                }
                Some(RecordId::State(name)) => {
                    let state =
                        ScheduleState::read(&record.data).map_err(|error| error.to_string());
                    stored.states.insert(name.to_owned(), state);
                }
                _ => {}
            }
        }
        stored
    }
}
