//! One schedule: when its ticks are due, and what happens to each of them.
//!
//! The caller passes the time and executes the actions of [`ActiveSchedule::step`].
//!
//! * `timetable`: calculates ticks
//! * `state`: the persistent state of a schedule
//! * `catch_up`: ticks that no agent ran in time
//! * `late_tick`: the tick that runs after its window, and waits for older ones
//! * `edits_and_suspensions`: a new timetable, and the start or end of a suspension
//! * `pause`: `pauseOnFailure`, and schedules that are stored as disabled
//! * `overlap`: ticks that are due while another run is open
//! * `manual`: runs that a person asked for
//! * `cancellation`: runs that a person cancels
//! * `failed_ticks`: ticks that failed or were missed, and their repair
//! * `lost_state`: ticks around the loss of a state
//! * `longest_run`: how long runs take
//! * `rewind`: a state that is ahead of the clock
//! * `status`: the status that users see

mod cancellation;
mod catch_up;
mod edits_and_suspensions;
mod late_tick;
mod longest_run;
mod manual;
mod overlap;
mod pause;
mod rewind;

mod failed_ticks;
mod lost_state;
mod settings;
mod state;
mod status;
mod timetable;

use std::collections::BTreeMap;
use std::time::Duration;

use cabloy_model::enums::Overlap;
use cabloy_model::files::agent_config::Schedule;
use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::message::Message;
use cabloy_model::reports::history::Row;
use cabloy_model::syntax::digest;
use cabloy_redlock::record::Record;
use jiff::Timestamp;
use litemap::LiteMap;

use self::failed_ticks::IfCancelled;
use crate::history;
use crate::runs::{ClaimData, NextStep, Policy, Run, saturating_add, truncate_to_ms};
use crate::safeguards::{Rule, Rules};

pub use crate::record_id::RunKey;
pub use longest_run::LongestRun;
pub(crate) use lost_state::lost_state;
pub(crate) use settings::Settings;
pub use state::ScheduleState;
pub(crate) use state::StopReasons;
pub(crate) use timetable::Timetables;
pub use timetable::{InvalidTimetable, Timetable};

/// Maximum time for which a throttled schedule does not save its skipped and waiting ticks.
const THROTTLED_SAVE_DELAY: Duration = Duration::from_secs(1);

/// Action that the engine must execute for a schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Claims an attempt of an open run, and calls the app when the claim is stored. Each step repeats this action
    /// until the attempt is claimed.
    Claim {
        /// The run.
        run_key: RunKey,
        /// Number of the attempt, from 1.
        attempt: u32,
    },
    /// Cancels the running attempt of the run with this id.
    Cancel(String),
    /// The run with this id is finished. Its record can be deleted after the schedule's state is saved.
    DeleteRecord(String),
    /// A run has finished. This is for metrics and logs.
    Finished(Box<FinishedRun>),
    /// Ticks were skipped because an earlier run was still open.
    Skipped(u64),
    /// Ticks were missed because no agent could run them in time.
    Missed(u64),
}

/// A schedule on the leader.
#[derive(Debug)]
pub struct ActiveSchedule {
    schedule: Settings,
    timetable: Timetable,
    policy: Policy,
    state: ScheduleState,
    /// Whether the state has changed since it was last saved.
    unsaved: bool,
    /// Time by which changes that can wait must be saved.
    save_by: Option<Timestamp>,
    /// Open runs, in the order of their keys. Most schedules have at most one.
    open: LiteMap<RunKey, Box<OpenRun>>,
    /// Next tick. There is none while the schedule is suspended, paused or disabled.
    next: Option<Timestamp>,
    /// End of the wait of the first waiting tick: for its jitter after a suspension, or for older late ticks.
    held_until: Option<Timestamp>,
    /// Late tick that no longer waits for those of other schedules.
    admitted_tick: Option<Timestamp>,
    /// Start of this leader's work. Ticks that were due earlier are never skipped because of an open run.
    leading_since: Timestamp,
    /// Time since which the ledger has each run of this resource. `None` if the masters may hide a loss.
    complete_since: Option<Timestamp>,
    /// Number of missed ticks that no step has reported yet.
    unreported_misses: u64,
    /// Latest tick that waits for the open run instead of being skipped, because that run had started late.
    deferred_tick: Option<Timestamp>,
    /// Rows for the history that the caller has not taken yet.
    rows: Vec<Row>,
    rules: Rules,
}

/// A run that has not finished.
#[derive(Debug)]
struct OpenRun {
    run: Run,
    /// Time at which the run was opened, by this or a former leader.
    opened_at: Timestamp,
    /// Time at which this leader asked for the claim of the first attempt that may have reached the app. `None` if a
    /// former leader claimed it.
    claim_requested_at: Option<Timestamp>,
    /// Whether a person or a newer tick has cancelled this run. Then no further attempt starts.
    is_cancelled: bool,
    /// Nonce of the last attempt that was cancelled.
    cancelled_nonce: Option<String>,
}

/// Length of the hash of the working days in a [`timetable_text`].
const DAYS_HASH: usize = 16;

fn timetable_text(schedule: &Schedule) -> String {
    match (&schedule.cron, schedule.every_ms) {
        (Some(cron), _) => {
            let workdays = schedule.workdays.as_ref().map(|workdays| {
                let text = serde_json::json!(workdays).to_string();
                digest::hex(&[text.as_bytes()], DAYS_HASH)
            });
            format!(
                "{cron} {}{}",
                schedule.time_zone,
                workdays.unwrap_or_default()
            )
        }
        (None, every) => format!("every {} ms", every.unwrap_or_default()),
    }
}

/// Queues the ticks that the former leader had opened, but whose claims the ledger does not have.
fn requeue_unclaimed_ticks(
    state: &mut ScheduleState,
    open: &LiteMap<RunKey, Box<OpenRun>>,
    schedule: &Schedule,
    timetable: &Timetable,
) {
    let has_record = |tick: &Timestamp| open.contains_key(&RunKey::Tick(*tick));
    state.waiting.extend(std::mem::take(&mut state.open));
    state.waiting.retain(|tick| !has_record(tick));

    // A record can be newer than the saved state.
    if let Some(last) = open.keys().filter_map(RunKey::tick).max()
        && last > state.low_water
    {
        // Concurrent claims were in flight. Perhaps no majority stored the claims of some earlier ticks, so these must
        // still run. Without concurrent runs, all earlier ticks were already handled.
        if schedule.overlap == Overlap::AllowAll && state.rule == timetable_text(schedule) {
            // If the end of a suspension or a pause was not saved, only the first new record shows when it was over.
            let running_since = if state.suspended || state.stops().any() {
                let new_ticks = open
                    .keys()
                    .filter_map(RunKey::tick)
                    .filter(|tick| *tick > state.low_water);
                new_ticks.min().unwrap_or(last)
            } else {
                state.low_water
            };
            let first = timetable.next_after(running_since);
            let earlier = std::iter::successors(first, |tick| timetable.next_after(*tick))
                .take_while(|tick| *tick < last)
                .take(overlap::MAX_WAITING);
            state
                .waiting
                .extend(earlier.filter(|tick| !has_record(tick)));
        }
        state.low_water = last;
    }

    state.waiting.make_contiguous().sort_unstable();
}

fn policy(schedule: &Schedule) -> Policy {
    Policy {
        timeout: schedule.timeout(),
        retry: schedule.retry.clone(),
        on_timeout: schedule.on_timeout,
        on_interrupt: schedule.on_interrupt,
    }
}

impl ActiveSchedule {
    /// Restores a schedule from its state and the records of its runs. Without a state, the schedule is new.
    ///
    /// # Errors
    /// Fails if the timetable is invalid.
    pub fn new(
        schedule: Schedule,
        state: Option<ScheduleState>,
        records: BTreeMap<RunKey, Record>,
        now: Timestamp,
    ) -> Result<(Self, Vec<Action>), InvalidTimetable> {
        let rules = Rules::default();
        let timetable = Timetable::new(&schedule)?;
        let schedule = Settings::Own(Box::new(schedule));
        Ok(Self::with_rules(
            rules, schedule, timetable, state, records, now,
        ))
    }

    /// Works like [`ActiveSchedule::new`], but follows `rules`.
    pub(crate) fn with_rules(
        rules: Rules,
        schedule: Settings,
        timetable: Timetable,
        state: Option<ScheduleState>,
        records: BTreeMap<RunKey, Record>,
        now: Timestamp,
    ) -> (Self, Vec<Action>) {
        let is_new = state.is_none();
        let mut unsaved = is_new;
        let mut state = state.unwrap_or_else(|| {
            ScheduleState::new(
                truncate_to_ms(now),
                now,
                timetable_text(&schedule),
                schedule.suspend,
            )
        });
        let mut actions = Vec::new();
        let mut open = LiteMap::with_capacity(1);
        // A placeholder for a lost state knows no open ticks, so it would treat their records as finished.
        if state.lost_since.is_some() {
            state.open.extend(records.keys().filter_map(RunKey::tick));
        }
        for (run_key, record) in records {
            let claim = record.data.parse::<ClaimData>().ok();
            let claimed = claim.as_ref().map_or(now, |claim| claim.at);
            // The first claim of a new schedule can be stored although its first state was lost. That attempt may
            // still run, so its record must stay.
            let may_run =
                record.results.is_empty() && claim.is_some_and(|claim| claim.deadline > now);
            let is_first_run = is_new && may_run;
            if is_first_run {
                state.open.extend(run_key.tick());
            }
            // A late write can bring a deleted record back, and a state that was created after the claim does not know
            // that its run has finished.
            let is_forgotten = !is_first_run
                && claimed < state.created
                && manual::is_not_requested(&run_key, &schedule, &state);
            // This leader's file may be older than the request, which must not run again when it arrives. A claim
            // without a result may have reached the app too.
            if is_forgotten
                && let Some(id) = run_key.trigger()
                && !state.is_finished(&run_key)
            {
                state.handle(state::trigger_name(id), |_| true);
                unsaved = true;
            }
            if (state.is_finished(&run_key) || is_forgotten)
                && rules.enforce(Rule::FinishedStaysFinished)
            {
                actions.push(Action::DeleteRecord(record.id));
                continue;
            }
            let run = Run::from_record(&record).with_rules(rules);
            open.insert(run_key, Box::new(OpenRun::new(run, claimed)));
        }
        requeue_unclaimed_ticks(&mut state, &open, &schedule, &timetable);
        if !rules.enforce(Rule::LowWater) {
            state.low_water = state.low_water.max(now);
        }
        let mut active = Self {
            policy: policy(&schedule),
            next: None,
            held_until: None,
            admitted_tick: None,
            leading_since: now,
            complete_since: None,
            unreported_misses: 0,
            deferred_tick: None,
            rows: Vec::new(),
            schedule,
            timetable,
            state,
            unsaved,
            save_by: None,
            open,
            rules,
        };
        active.restore_failed_ticks();
        active.report_lost_ticks(now);
        active.apply_schedule_change(now);
        (active, actions)
    }

    /// Applies an edit of the schedule. Open runs continue, and ticks that are already due are kept.
    ///
    /// # Errors
    /// Fails if the timetable is invalid. Then nothing changes.
    pub fn update(&mut self, schedule: Schedule, now: Timestamp) -> Result<(), InvalidTimetable> {
        let schedule = Settings::Own(Box::new(schedule));
        Timetable::new(&schedule).map(|timetable| self.update_with(schedule, timetable, now))
    }

    /// Works like [`ActiveSchedule::update`], with the timetable of the schedule.
    pub(crate) fn update_with(&mut self, schedule: Settings, timetable: Timetable, now: Timestamp) {
        self.timetable = timetable;
        self.policy = policy(&schedule);
        self.schedule = schedule;
        self.apply_schedule_change(now);
    }

    /// Takes equal settings from a newer file, so that the older one can be freed.
    pub(crate) fn keep(&mut self, schedule: Settings) {
        self.schedule = schedule;
    }

    /// Handles everything that is due at `now`.
    pub fn step(&mut self, now: Timestamp) -> Vec<Action> {
        let mut actions = Vec::new();
        let waiting_before = self.state.waiting.len();
        let skipped_before = self.state.skipped;
        let newest_before = self.state.waiting.back().copied();
        let were_all_throttled =
            !self.open.is_empty() && self.open.values().all(|open| open.is_throttled());
        self.cancel_on_request();
        self.dismiss_on_request();
        // Finished runs are closed first, so that no tick is skipped because of them.
        self.close_finished_runs(now, &mut actions);
        // One tick may wait for a late run. If that run did not reach the app, a later tick may wait too.
        if self.ticks().any(|(_, open)| open.was_not_delivered()) {
            self.deferred_tick = None;
        }
        self.enqueue_due_ticks(now, &mut actions);
        // A run can finish at once, for example if it is cancelled. That may let the next one open.
        loop {
            self.rewind(now);
            self.open_manual_runs(now);
            self.cancel_others();
            self.open_waiting_ticks(now, &mut actions);
            let has_closed_any = self.close_finished_runs(now, &mut actions);
            if !has_closed_any {
                break;
            }
        }
        self.stop_attempts(&mut actions);
        self.claim(now, &mut actions);
        // Record the ticks that stay throttled, so that the next leader runs them although they are late by then.
        while let Some((tick, accept_at)) = self.next_tick_to_accept()
            && accept_at <= now
        {
            self.state.accepted.insert(tick);
            self.unsaved = true;
        }
        // If ticks are waiting, the state must be saved. Otherwise the next leader could lose them.
        let waiting = &self.state.waiting;
        let has_queued = waiting.len() > waiting_before || waiting.back().copied() > newest_before;
        if has_queued || self.state.skipped > skipped_before {
            self.save_soon(now, were_all_throttled);
        }
        if self.save_by.is_some_and(|time| time <= now) {
            self.save_by = None;
            self.unsaved = true;
        }
        actions
    }

    /// Returns the first open tick that the ledger does not know, with the time at which the state must record it.
    fn next_tick_to_accept(&self) -> Option<(Timestamp, Timestamp)> {
        let (tick, open) = self
            .ticks()
            .find(|(tick, open)| open.is_unclaimed() && !self.state.accepted.contains(tick))?;
        Some((tick, saturating_add(open.opened_at, THROTTLED_SAVE_DELAY)))
    }

    /// Asks for a save. While all runs are throttled, it can wait: the next leader would handle all these ticks as late
    /// ones. So a leader that has more ticks than it can serve does not spend its time on those that it skips.
    fn save_soon(&mut self, now: Timestamp, were_all_throttled: bool) {
        if were_all_throttled {
            let latest = saturating_add(now, THROTTLED_SAVE_DELAY);
            self.save_by = Some(self.save_by.map_or(latest, |time| time.min(latest)));
        } else {
            self.unsaved = true;
        }
    }

    fn open_run(&mut self, run_key: RunKey, now: Timestamp) {
        let run = Run::new(run_key.record_id(&self.schedule.name)).with_rules(self.rules);
        self.open.insert(run_key, Box::new(OpenRun::new(run, now)));
    }

    /// Claims the attempts of open runs that are due.
    fn claim(&mut self, now: Timestamp, actions: &mut Vec<Action>) {
        let due: Vec<_> = self
            .open
            .iter()
            .filter(|(run_key, open)| !open.is_cancelled && self.is_next_in_order(run_key))
            .filter_map(|(run_key, open)| match open.run.next(&self.policy, now) {
                NextStep::Claim(attempt) => Some((run_key.clone(), attempt)),
                _ => None,
            })
            .collect();
        for (run_key, attempt) in due {
            if let Some(open) = self
                .open
                .get_mut(&run_key)
                .filter(|open| !open.counts_for_overlap())
            {
                open.claim_requested_at = Some(now);
            }
            actions.push(Action::Claim { run_key, attempt });
        }
    }

    /// Closes finished runs and adds their results to the state. Returns whether there were any.
    fn close_finished_runs(&mut self, now: Timestamp, actions: &mut Vec<Action>) -> bool {
        let finished: Vec<_> = self
            .open
            .iter()
            .filter_map(|(run_key, open)| Some((run_key.clone(), open.summary(&self.policy, now)?)))
            .collect();
        for (run_key, summary) in &finished {
            let Some(open) = self.open.remove(run_key) else {
                continue;
            };
            let mut summary = summary.clone();
            if summary.is_cancelled()
                && let Some(request) = open.cancel_request(&self.schedule)
            {
                summary.message = request.message().into();
            }
            let result = self.record_result(run_key, summary, &open);
            self.rows
                .push(history::with_attempt(Row::from(&result), &open.run));
            actions.push(Action::Finished(Box::new(result)));
            actions.push(Action::DeleteRecord(open.run.id));
        }
        !finished.is_empty()
    }

    /// Adds the result of a finished run to the state.
    fn record_result(
        &mut self,
        run_key: &RunKey,
        summary: FinishedRun,
        open: &OpenRun,
    ) -> FinishedRun {
        let ran_on_delegate = open
            .run
            .attempt()
            .is_some_and(|attempt| crate::any_pod::ticket(&attempt.nonce).is_some());
        let may_have_ended = cabloy_model::reports::termination::may_cause(&summary.reason);
        let origin = if self.schedule.is_spread() || ran_on_delegate || may_have_ended {
            open.run.origin()
        } else {
            None
        };
        let result = FinishedRun {
            pod: origin.map(|(_, pod)| pod.to_owned()),
            ..run_key.result(summary, open.opened_at)
        };
        self.state.add(result.clone());
        self.record_duration(&open.run);
        // A person cancels a silent run only to free its schedule. The work of its tick may still be missing.
        let if_cancelled = if open.run.fell_silent() {
            IfCancelled::List
        } else {
            IfCancelled::Ignore
        };
        self.update_failed_ticks(&result, if_cancelled);
        self.finish_manual_run(run_key, result.verdict);
        self.unsaved = true;
        self.pause_after(&result);
        result
    }

    /// Returns the rows of the runs and missed ticks since the last call.
    pub fn take_rows(&mut self) -> Vec<Row> {
        std::mem::take(&mut self.rows)
    }

    /// Records that the saved state could not be read. Ticks may be lost, so the schedule needs attention.
    pub fn state_was_unreadable(&mut self, error: &str, now: Timestamp) {
        let now = truncate_to_ms(now);
        self.state.add(FinishedRun {
            verdict: Verdict::Unknown,
            reason: "UnreadableState".to_owned(),
            message: Message::from("its saved state cannot be read, so it starts again")
                .quoting(error),
            attempts: 0,
            ..FinishedRun::done(now)
        });
    }

    /// Returns the runs whose attempts may have reached the app, each with the time at which it was opened.
    pub fn into_started_runs(self) -> impl Iterator<Item = (Run, Timestamp)> {
        let open = self.open.into_iter().map(|(_, open)| open);
        open.filter(|open| !open.run.is_not_started() && open.run.claim_in_flight().is_none())
            .map(|open| (open.run, open.opened_at))
    }

    /// Returns the next time at which [`ActiveSchedule::step`] has something to do.
    #[must_use]
    pub fn wake(&self) -> Option<Timestamp> {
        self.wake_after(Timestamp::MIN)
    }

    /// Works like [`ActiveSchedule::wake`], but ignores times up to `now`. A run whose time has passed is throttled, or
    /// waits for the ledger.
    pub(crate) fn wake_after(&self, now: Timestamp) -> Option<Timestamp> {
        let tick = self.next.map(|tick| self.timetable.due(tick));
        // A run that is not the next in order waits for another run, not for a time.
        let runs = self
            .open
            .iter()
            .filter(|(run_key, open)| open.is_cancelled || self.is_next_in_order(run_key))
            // At the earliest time, every wait still lies ahead.
            .map(|(_, open)| open.run.next(&self.policy, Timestamp::MIN))
            .filter_map(|step| match step {
                NextStep::Wait(until) => Some(until),
                _ => None,
            });
        let times = [
            tick,
            self.save_by,
            self.held_until,
            self.next_tick_to_accept().map(|(_, from)| from),
        ];
        times
            .into_iter()
            .flatten()
            .chain(runs)
            .filter(|time| *time > now)
            .min()
    }

    /// Returns whether the state must be saved.
    #[must_use]
    pub fn is_unsaved(&self) -> bool {
        self.unsaved
    }

    /// Returns the state if it must be saved, and marks it as saved.
    pub fn take_unsaved(&mut self) -> Option<&ScheduleState> {
        self.state.open = self.ticks().map(|(tick, _)| tick).collect();
        let ScheduleState {
            accepted,
            open,
            waiting,
            ..
        } = &mut self.state;
        accepted.retain(|tick| open.contains(tick) || waiting.contains(tick));
        if !self.unsaved {
            return None;
        }
        self.unsaved = false;
        self.save_by = None;
        Some(&self.state)
    }

    /// Records that the state could not be saved.
    pub fn not_saved(&mut self) {
        self.unsaved = true;
    }

    /// Returns the open runs of ticks, in the order of the ticks.
    fn ticks(&self) -> impl DoubleEndedIterator<Item = (Timestamp, &OpenRun)> {
        self.open
            .iter()
            .filter_map(|(run_key, open)| Some((run_key.tick()?, &**open)))
    }

    /// Returns all open runs.
    pub fn runs(&self) -> impl Iterator<Item = (&RunKey, &Run)> {
        self.open.iter().map(|(run_key, open)| (run_key, &open.run))
    }

    /// Returns all open runs for changes.
    pub fn runs_mut(&mut self) -> impl Iterator<Item = &mut Run> {
        self.open.iter_mut().map(|(_, open)| &mut open.run)
    }

    /// Returns the open run with this id.
    pub fn run_mut(&mut self, id: &str) -> Option<&mut Run> {
        self.runs_mut().find(|run| run.id == id)
    }

    /// Returns the settings in the agent's file.
    #[must_use]
    pub fn schedule(&self) -> &Schedule {
        &self.schedule
    }

    /// Returns the time at which `tick` is due, including its jitter.
    #[must_use]
    pub fn due(&self, tick: Timestamp) -> Timestamp {
        self.timetable.due(tick)
    }

    /// Returns the timeout of an attempt.
    #[must_use]
    pub fn timeout(&self) -> Duration {
        self.policy.timeout
    }
}

impl OpenRun {
    fn new(run: Run, opened_at: Timestamp) -> Self {
        Self {
            run,
            opened_at,
            claim_requested_at: None,
            is_cancelled: false,
            cancelled_nonce: None,
        }
    }

    /// Returns whether the run counts for `overlap`: it may have reached the app, or it is throttled.
    fn counts_for_overlap(&self) -> bool {
        !self.run.is_not_started() || self.is_throttled()
    }

    /// Returns whether the first attempt is due, but not claimed, because no pod has capacity for its call.
    fn is_throttled(&self) -> bool {
        self.run.attempt().is_none() && self.claim_requested_at.is_some()
    }

    /// Returns whether the ledger has no attempt of the run. An attempt that found no pod has no nonce and no claim.
    fn is_unclaimed(&self) -> bool {
        self.run
            .attempt()
            .is_none_or(|attempt| attempt.nonce.is_empty())
    }

    /// Returns whether the last attempt did not reach the app.
    fn was_not_delivered(&self) -> bool {
        self.run.attempt().is_some() && self.run.is_not_started()
    }

    /// Returns the summary if the run is finished at `now`. A cancelled run is finished when no attempt is running.
    fn summary(&self, policy: &Policy, now: Timestamp) -> Option<FinishedRun> {
        match self.run.next(policy, now) {
            NextStep::Finished(summary)
                if self.is_cancelled && summary.verdict == Verdict::Unknown =>
            {
                Some(self.run.cancelled(now))
            }
            NextStep::Finished(summary) => Some(summary),
            NextStep::Claim(_) if self.is_cancelled => Some(self.run.cancelled(now)),
            NextStep::Wait(_) if self.is_cancelled && self.run.running().is_none() => {
                Some(self.run.cancelled(now))
            }
            NextStep::Claim(_) | NextStep::Wait(_) | NextStep::ReadLedger | NextStep::InFlight => {
                None
            }
        }
    }
}

#[cfg(test)]
mod proptests;
#[cfg(test)]
mod tests;
