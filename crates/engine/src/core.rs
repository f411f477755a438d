//! The work of one term as a pure state machine: `step(context, event) -> actions`.
//!
//! The driver reports events and executes the returned actions. A simulator does the same with a simulated ledger and
//! app. So every decision about what runs must be in this crate.
//!
//! * this file and `events`: what the driver reports and executes
//! * `timers`: what is due when
//! * `claims`: claims of attempts, and the calls that follow
//! * `saves`: states of schedules, which also record successes
//! * `schedule_loading`: loads schedules from the agent's file and the ledger
//! * `shard_count_edits`: an edit of the number of shards
//! * `schedules` and `startup_claims`: run schedules and startup tasks
//! * `concurrency_limit` and `commands`: the limit of concurrent calls, and the room for commands
//! * `late_ticks`: the order of the ticks that run after an outage
//! * `any_pod_assignment` and `delegate_selection`: attempts on other pods, and the choice of a pod
//! * `missing_routes`: schedules whose route only some workloads have
//! * `retry_during_rollout`: retries that wait for a pod of the newest revision
//! * `removed_schedules`: open runs of schedules that the file no longer contains
//! * `ledger_polling`: results of other agents' attempts
//! * `garbage_collection`: records that nothing needs any more
//!
//! An attempt is called only when a majority has stored its claim. Calls outlive the term: the agent waits for the
//! result until the deadline and records it by nonce, even if another agent leads by then ([`crate::result_write`]).

mod any_pod_assignment;
mod claims;
mod commands;
mod concurrency_limit;
mod delegate_selection;
mod events;
mod garbage_collection;
mod late_ticks;
mod ledger_polling;
mod missing_routes;
mod removed_schedules;
mod retry_during_rollout;
mod saves;
mod schedule_loading;
mod schedules;
mod shard_count_edits;
mod startup_claims;
#[cfg(test)]
mod tests;
mod timers;

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::Arc;

use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::reports::agent_status::{AwaitedPod, RemovedRun, ScheduleStatus};
use cabloy_model::reports::history::Row;
use cabloy_redlock::record::{Record, Records};
use jiff::Timestamp;
use rustc_hash::FxHashMap;

use self::claims::Claims;
use self::concurrency_limit::{ConcurrencyLimit, Lane};
use self::delegate_selection::DelegatePool;
pub use self::events::{Action, EngineUpdate, Event, Success};
use self::late_ticks::LateTicks;
use self::ledger_polling::Reading;
use self::missing_routes::MissingRoutes;
use self::removed_schedules::RemovedRuns;
use self::saves::PendingSaves;
use self::timers::{Timers, WakeKey};
use crate::any_pod::{self, Member};
pub use crate::call::{CallRequest, Kind};
use crate::record_id::RecordId;
use crate::runs::{Outcome, Run, saturating_add};
use crate::safeguards::{Rule, Rules};
use crate::schedule::ActiveSchedule;
use crate::silent_runs::HeartbeatMonitor;
use crate::startup::{Capabilities, RuntimeEnvironment, StartupPlan, StartupRuns};

/// Id of a write to the ledger. The core chooses it.
pub type OpId = u64;

/// Configuration of a [`Core`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// The agent itself. Claims contain its pod.
    pub member: Member,
    /// Fencing token of the term.
    pub token: u64,
    /// Where the agent runs.
    pub environment: RuntimeEnvironment,
    /// Creation of the agent's pod, by the clock of the masters. The gate must have the same value.
    pub pod_created: Timestamp,
    /// Time since which most masters have kept their data, if they tell.
    pub intact_since: Option<Timestamp>,
    /// Targets of startup tasks that the pod can run. [`Event::Capabilities`] reports changes.
    pub capabilities: Capabilities,
    /// Prefix of all nonces. No other core may ever use the same.
    pub nonces: String,
    /// The safety rules. Only simulators remove some.
    pub rules: Rules,
}

/// State of the term at one step.
#[derive(Clone, Copy, Debug)]
pub struct StepContext<'a> {
    /// Median time of the masters. So all leaders agree on ticks and deadlines.
    pub now: Timestamp,
    /// Whether the agent may make claims now. The driver checks the clock, too, because the end of the term may not be
    /// reported yet.
    pub may_claim: bool,
    /// All records that the election has read or this term has written.
    pub records: &'a Records,
}

/// State machine of one term: it runs all schedules and startup tasks.
#[derive(Debug)]
pub struct Core {
    config: Config,
    file: Arc<AgentFile>,
    plan: StartupPlan,
    /// Schedules by name. They are boxed, because the map has many empty places.
    schedules: FxHashMap<Arc<str>, Box<ActiveSchedule>>,
    removed: RemovedRuns,
    /// Runs of the pod's startup tasks, in its own revision and in all others.
    startup_runs: StartupRuns,
    /// Ids of the startup tasks that are done.
    done: BTreeSet<String>,
    /// Whether schedules run. This starts when the gate opens.
    running: bool,
    /// Time at which schedules began to run. Until then, the start of the term.
    running_since: Timestamp,
    claims_stopped: bool,
    started: Timestamp,
    /// Time at which the core asked to step down for a newer pod.
    stepped_down: Option<Timestamp>,
    timers: Timers,
    concurrency: ConcurrencyLimit,
    late_ticks: LateTicks,
    /// Whether a running schedule has `runOn: AnyPod`.
    has_any_pod_schedules: bool,
    delegate_pool: DelegatePool,
    /// Schedules with `runOn: AnyPod` that wait for a pod with free capacity.
    waiting_for_pods: Lane,
    missing_routes: MissingRoutes,
    claims: Claims,
    saves: PendingSaves,
    /// Records that the last sweep found without a schedule or task. The next sweep may delete them.
    orphaned_records: BTreeSet<String>,
    reading: Option<Reading>,
    /// Records whose results are being stored again, and the time at which each was read.
    confirming: BTreeMap<String, (Timestamp, Record)>,
    /// Rows for the history, each with its name.
    rows: Vec<(Arc<str>, Row)>,
    last_op: OpId,
    last_nonce: u64,
    actions: Vec<Action>,
}

impl Core {
    /// Starts a term with the current files and the startup tasks that are known to be done.
    #[must_use]
    pub fn start(
        config: Config,
        file: Arc<AgentFile>,
        done: BTreeSet<String>,
        context: StepContext<'_>,
    ) -> (Self, Vec<Action>) {
        let mut core = Self {
            config,
            file,
            plan: StartupPlan::default(),
            schedules: FxHashMap::default(),
            removed: RemovedRuns::default(),
            startup_runs: StartupRuns::new(),
            done,
            running: false,
            running_since: context.now,
            claims_stopped: false,
            started: context.now,
            stepped_down: None,
            timers: Timers::default(),
            concurrency: ConcurrencyLimit::default(),
            late_ticks: LateTicks::default(),
            has_any_pod_schedules: false,
            delegate_pool: DelegatePool::default(),
            waiting_for_pods: Lane::default(),
            missing_routes: MissingRoutes::default(),
            claims: Claims::default(),
            saves: PendingSaves::default(),
            orphaned_records: BTreeSet::new(),
            reading: None,
            confirming: BTreeMap::new(),
            rows: Vec::new(),
            last_op: 0,
            last_nonce: 0,
            actions: Vec::new(),
        };
        core.load_startups(context);
        if !core.config.rules.enforce(Rule::GateFirst) {
            core.start_schedules(context);
        }
        core.timers.set(
            WakeKey::Sweep,
            Some(saturating_add(
                context.now,
                garbage_collection::SWEEP_INTERVAL,
            )),
        );
        core.handle_due(context);
        core.send_writes(context);
        let actions = mem::take(&mut core.actions);
        (core, actions)
    }

    /// Handles events and everything that is due. Returns the actions that follow. The events share their writes.
    #[must_use]
    pub fn step(
        &mut self,
        context: StepContext<'_>,
        events: impl IntoIterator<Item = Event>,
    ) -> Vec<Action> {
        for event in events {
            self.handle(context, event);
            self.handle_due(context);
        }
        self.send_writes(context);
        mem::take(&mut self.actions)
    }

    fn send_writes(&mut self, context: StepContext<'_>) {
        if context.may_claim && !self.claims_stopped {
            self.send_claims(context.now);
            self.send_saves(context.now);
        }
    }

    fn handle(&mut self, context: StepContext<'_>, event: Event) {
        match event {
            Event::Files(file) => self.on_files(file, context),
            Event::GateOpen if !self.running && !self.claims_stopped => {
                self.start_schedules(context);
            }
            Event::GateOpen | Event::Wake => {}
            Event::StartupsDone(done) => {
                self.done.extend(done);
                self.step_startups(context.now);
            }
            Event::Capabilities(capabilities) => {
                self.config.capabilities = capabilities;
                self.step_startups(context.now);
            }
            Event::Put { op, results } => self.on_put_results(op, results, context),
            Event::Read(result) => self.on_read(result, context.now),
            Event::Confirmed { id, answer } => self.on_confirmed(&id, &answer, context.now),
            Event::CallFinished { id, nonce, outcome } => {
                self.on_call_finished(&id, &nonce, outcome, context.now);
                // The capacity is free only now. Otherwise this schedule would overtake those that wait.
                self.concurrency.release(&nonce);
            }
            Event::CallSucceeded(success) => self.on_success(success, context),
            Event::Message(message) => self.on_message(*message, context.now),
            Event::StopClaiming => self.stop_claiming(),
            Event::AbandonClaims => self.abandon_claims(),
        }
    }

    /// Records whether the last runs in the leader's own app have failed. Then other pods get runs first.
    pub fn set_failing(&mut self, is_failing: bool) {
        self.delegate_pool.is_leader_failing = is_failing;
    }

    /// Returns the next time at which something is due.
    #[must_use]
    pub fn wake(&self) -> Option<Timestamp> {
        self.timers.next()
    }

    /// Returns the rows for the history since the last call, each with the name of its history.
    pub fn take_rows(&mut self) -> Vec<(Arc<str>, Row)> {
        mem::take(&mut self.rows)
    }

    /// Returns the status of each schedule in the order of their names.
    pub fn schedules(&self) -> impl Iterator<Item = ScheduleStatus> {
        let sorted: BTreeMap<_, _> = self.schedules.iter().collect();
        let commands = self.running_commands();
        sorted.into_iter().map(move |(name, active)| {
            if self.concurrency.has_running_shards(name) {
                active.status_beside_running_shards()
            } else if self.waits_for_memory(name) {
                active.status_without_memory(&self.awaited_commands(name, &commands))
            } else if let Some(older) = self.late_ticks.older_than(name) {
                active.status_behind(older)
            } else {
                active.status()
            }
        })
    }

    /// Registers the attempts of other agents with the monitor, and records whose heartbeats are missing.
    pub fn watch(&mut self, heartbeats: &mut HeartbeatMonitor, now: Timestamp) {
        let of_schedules = self
            .schedules
            .values_mut()
            .flat_map(|active| active.runs_mut());
        let of_tasks = self.startup_runs.values_mut();
        for run in of_schedules.chain(of_tasks.filter(|run| run.is_open(now))) {
            run.watch(heartbeats, now);
        }
    }

    /// Returns the runs that finished after their schedule was renamed or removed, the newest first.
    pub fn removed_runs(&self) -> impl Iterator<Item = &RemovedRun> {
        self.removed.results()
    }

    /// Returns the pods for whose attempts schedules wait.
    pub fn awaited_pods(&self) -> impl Iterator<Item = &AwaitedPod> {
        // A delegate that answers discoveries records its result itself, so the operator need not watch its pod.
        let answering = self.delegate_pool.processes();
        let is_answering = move |run: &&Run| {
            run.attempt()
                .and_then(|attempt| any_pod::ticket(&attempt.nonce))
                .is_some_and(|(process, _)| answering.contains(process))
        };
        self.schedule_runs()
            .filter(move |run| !is_answering(run))
            .filter_map(Run::awaited_pod)
    }

    /// Returns the open runs of all schedules, including removed ones.
    fn schedule_runs(&self) -> impl Iterator<Item = &Run> {
        self.schedules
            .values()
            .flat_map(|active| active.runs())
            .map(|(_, run)| run)
            .chain(self.removed.runs())
    }

    /// Returns whether schedules run: the gate has opened, and the term still makes claims.
    #[must_use]
    pub fn runs_schedules(&self) -> bool {
        self.running && !self.claims_stopped
    }

    /// Returns whether no claim is in flight.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        self.claims.is_settled()
    }

    /// Handles everything that is due.
    fn handle_due(&mut self, context: StepContext<'_>) {
        if self.claims_stopped {
            return;
        }
        let limit = self.file.app.max_concurrent_calls;
        while let Some(name) = self.concurrency.next_turn(limit, context.now) {
            self.step_schedule(&name, context.now);
        }
        self.step_waiting_commands(context.now);
        self.step_delegates(context.now);
        while let Some(key) = self.timers.take_due(context.now) {
            match key {
                WakeKey::Schedule(_) => self.step_key(&key, context.now),
                WakeKey::Startup(name) => {
                    self.follow_deletion(&name, context);
                    self.step_startup(&name, context.now);
                }
                WakeKey::Retry(name) => self.step_schedule(&name, context.now),
                WakeKey::Poll => self.poll(context.now),
                WakeKey::Sweep => self.sweep(context),
                // These only wake the core. Each step does their work anyway.
                WakeKey::ConcurrencyLimit
                | WakeKey::Discovery
                | WakeKey::Claims
                | WakeKey::Saves => {}
            }
        }
        // A deadline may have freed the capacity of a delegate.
        self.step_delegates(context.now);
        while self.admit_late_ticks(context.now) {
            self.step_delegates(context.now);
        }
        self.timers.set(
            WakeKey::ConcurrencyLimit,
            self.concurrency.wake(context.now),
        );
    }

    fn on_files(&mut self, file: Arc<AgentFile>, context: StepContext<'_>) {
        // If the tick of 03:00 is due when an edit moves the schedule to 04:00, that tick must still run. So handle
        // it with the old files.
        self.handle_due(context);
        self.file = file;
        self.missing_routes.retain_valid(&self.file);
        if self.claims_stopped {
            return;
        }
        self.load_startups(context);
        if self.running {
            self.load_schedules(context);
        }
    }

    fn on_call_finished(
        &mut self,
        id: &str,
        nonce: &str,
        outcome: Option<Outcome>,
        now: Timestamp,
    ) {
        let Some(key) = self.key_of(id) else { return };
        if let Some(run) = self.run_mut(&key, id) {
            match outcome {
                Some(outcome) => run.finish_attempt(nonce, outcome),
                None => run.mark_unanswered(nonce),
            }
            self.step_key(&key, now);
        }
    }

    /// Returns the schedule or task of the run `id`, if the files contain it.
    fn key_of(&self, id: &str) -> Option<WakeKey> {
        if let Some(name) = RecordId::schedule_of_run(id) {
            return Some(WakeKey::Schedule(name.into()));
        }
        let run = self.startup_runs.get(id)?;
        Some(WakeKey::Startup(RecordId::parse(&run.id)?.name().into()))
    }

    fn run_mut(&mut self, key: &WakeKey, id: &str) -> Option<&mut Run> {
        match key {
            WakeKey::Schedule(name) => match self.schedules.get_mut(name) {
                Some(active) => active.run_mut(id),
                None => self.removed.run_mut(name, id),
            },
            WakeKey::Startup(_) => self.startup_runs.get_mut(id),
            _ => None,
        }
    }

    fn step_key(&mut self, key: &WakeKey, now: Timestamp) {
        if self.claims_stopped {
            return;
        }
        match key {
            WakeKey::Schedule(name) => self.step_schedule(name, now),
            WakeKey::Startup(name) => self.step_startup(name, now),
            _ => {}
        }
    }

    fn notify(&mut self, update: EngineUpdate) {
        self.actions.push(Action::Notify(update));
    }

    fn next_op(&mut self) -> OpId {
        self.last_op += 1;
        self.last_op
    }
}
