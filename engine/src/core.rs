//! The work of one term as a pure state machine: `step(context, event) -> actions`.
//!
//! The driver reports events and executes the returned actions. A simulator does the same with a simulated ledger and
//! app. So every decision about what runs must be in this crate.
//!
//! * this file: events, actions and timers
//! * `claims`: writes to the ledger, and the calls that follow
//! * `schedules` and `startups`: load schedules and startup tasks from the agent's file and the ledger
//! * `room`: the limit of concurrent calls
//! * `assignment` and `roster`: attempts on other pods, and the choice of a pod
//! * `removed`: open runs of schedules that the file no longer contains
//! * `polling`: runs of other agents, and records that nothing needs any more
//!
//! An attempt is called only when a majority has stored its claim. Calls outlive the term: the agent waits for the
//! result until the deadline and records it by nonce, even if another agent leads by then ([`crate::result_write`]).

mod assignment;
mod claims;
mod polling;
mod removed;
mod room;
mod roster;
mod schedules;
mod startups;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use cabloy_crds::agent_config::{AgentFile, Schedule, Target};
use cabloy_crds::agent_status::{AwaitedPod, RemovedRun, ScheduleStatus, TickResult};
use cabloy_crds::history::Row;
use cabloy_redlock::ledger::{FinishError, Put, PutError, ReadError};
use cabloy_redlock::record::{Record, Records, RunResult};
use jiff::Timestamp;

use self::claims::{Claims, PendingSaves};
use self::removed::RemovedRuns;
use self::room::{Lane, Room};
use self::roster::Roster;
use self::startups::Startup;
use crate::runs::{Attempt, Outcome, Run, saturating_add};
use crate::safeguards::{Rule, Rules};
use crate::schedule::{ActiveSchedule, parse_id};
use crate::spread::{self, Envelope, Member, Message};
use crate::startup::{RuntimeEnvironment, StartupPlan};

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

/// Event that the driver reports.
#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    /// The time of [`Core::wake`] may have come.
    Wake,
    /// The agent's files have changed.
    Files(Arc<AgentFile>),
    /// The pod's gate has opened. Schedules run from now on.
    GateOpen,
    /// These startup tasks are done. The set never shrinks.
    StartupsDone(BTreeSet<String>),
    /// The ledger has decided a write. The results are in the order of its records.
    Put {
        /// Id of the write.
        op: OpId,
        /// One result for each record.
        results: Vec<Result<(), PutError>>,
    },
    /// The ledger returned the records that [`Action::Read`] requested.
    Read(Result<Vec<Record>, ReadError>),
    /// The ledger has stored a result again, as [`Action::Confirm`] requested, or has failed to.
    Confirmed {
        /// Id of the run.
        id: String,
        /// Whether a majority has the result.
        answer: Result<(), FinishError>,
    },
    /// A call has ended, and its result is recorded.
    CallFinished {
        /// Id of the run.
        id: String,
        /// Nonce of the attempt.
        nonce: String,
        /// Outcome of the call, or `None` if there was no response before the deadline.
        outcome: Option<Outcome>,
    },
    /// A runner has sent a message.
    Message(Box<Message>),
    /// The term has ended or is about to end. The core makes no more claims. Attempts whose claims are already stored
    /// are still called, because no other agent will do it.
    StopClaiming,
    /// The core must stop waiting for its claims in flight.
    AbandonClaims,
}

/// Action that the driver must execute.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// Writes records in one round. [`Event::Put`] returns the outcome.
    Put {
        /// Id of the write.
        op: OpId,
        /// Records to write.
        puts: Vec<Put>,
    },
    /// Deletes records that nothing needs any more. A failure has no effect, because the state already says that their
    /// runs are finished.
    DeleteRecords(Vec<String>),
    /// Reads the records of these runs from a majority. [`Event::Read`] returns them. At most one such read is in
    /// flight.
    Read(Vec<String>),
    /// Records a result again. The core has read it, but perhaps only a minority has it. [`Event::Confirmed`] returns
    /// the outcome.
    Confirm {
        /// Id of the run.
        id: String,
        /// Result to record.
        result: RunResult,
    },
    /// Calls the app, records the result, and then reports [`Event::CallFinished`]. The driver does this even if the
    /// term has ended.
    Call(Box<CallRequest>),
    /// Cancels an attempt. If this agent has made the call, it closes the connection. Otherwise it records that the
    /// attempt was cancelled. The attempt may already have ended in another way, so the result in the ledger decides.
    Cancel {
        /// Id of the run.
        id: String,
        /// The attempt to cancel.
        attempt: Attempt,
    },
    /// Records that an attempt was not started, because its claim may be stored on some masters.
    RecordNotStarted {
        /// Id of the run.
        id: String,
        /// The attempt that was not started.
        attempt: Attempt,
    },
    /// Sends a message to runners. It may be lost.
    Send(Envelope),
    /// Notifies the agent of a change.
    Notify(EngineUpdate),
}

/// A call of the app. Its claim is stored.
#[derive(Clone, Debug, PartialEq)]
pub struct CallRequest {
    /// Id of the run.
    pub id: String,
    /// Whether the run belongs to a schedule or a startup task.
    pub kind: Kind,
    /// Name of the schedule or task.
    pub name: Arc<str>,
    /// Distinguishes runs of the same name: the tick in RFC 3339, the id of a manual run, or the revision.
    pub run: String,
    /// The tick, or the start of the attempt if there is no tick.
    pub time: Timestamp,
    /// The attempt, with its deadline.
    pub attempt: Attempt,
    /// Time of the attempt's claim.
    pub claimed: Timestamp,
    /// Delay of the first attempt after its tick was due.
    pub lateness: Option<Duration>,
    /// Whether a former process of the agent has already made this call. Then the app returns what it knows about the
    /// run, but starts nothing.
    pub is_query: bool,
    /// Where the call goes.
    pub target: Target,
}

impl CallRequest {
    /// Returns the call for an attempt at the run `id` of `schedule`.
    pub(crate) fn of_schedule(
        id: &str,
        schedule: &Schedule,
        attempt: Attempt,
        claimed: Timestamp,
    ) -> Option<Self> {
        let run_key = parse_id(id)?.1?;
        Some(Self {
            id: id.to_owned(),
            kind: Kind::Schedule,
            name: schedule.name.as_str().into(),
            run: run_key.name(),
            time: run_key.time(claimed),
            attempt,
            claimed,
            lateness: None,
            is_query: false,
            target: schedule.target.clone(),
        })
    }
}

/// What a run belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A schedule.
    Schedule,
    /// A startup task.
    Startup,
}

/// Notification for the agent, for its status, metrics and logs.
#[derive(Clone, Debug, PartialEq)]
pub enum EngineUpdate {
    /// A schedule is invalid, or its state cannot be read.
    ScheduleInvalid {
        /// Name of the schedule.
        schedule: Arc<str>,
        /// Reason.
        error: String,
    },
    /// The run of a startup task has changed.
    StartupChanged(Box<Run>),
    /// The startup task with this id is done.
    StartupDone(String),
    /// An attempt of a startup task is being claimed.
    StartupStarted {
        /// Name of the task.
        task: Arc<str>,
        /// Number of the attempt.
        attempt: u32,
    },
    /// A runner is asked to start an attempt.
    Assigned {
        /// Id of the run.
        id: String,
        /// Delay of the first attempt after its tick was due.
        lateness: Option<Duration>,
    },
    /// A run of a schedule has finished.
    RunFinished {
        /// Name of the schedule.
        schedule: Arc<str>,
        /// Id of the run.
        id: String,
        /// Time at which the run was due. For a triggered run it is the start, and for a run of a backfill the end.
        since: Timestamp,
        /// Result of the run.
        result: Box<TickResult>,
    },
    /// Ticks were skipped because an earlier run was still open.
    Skipped {
        /// Name of the schedule.
        schedule: Arc<str>,
        /// Number of ticks.
        ticks: u64,
    },
    /// Ticks were missed because no agent could run them in time.
    Missed {
        /// Name of the schedule.
        schedule: Arc<str>,
        /// Number of ticks.
        ticks: u64,
    },
    /// The files no longer contain the schedule or task of this run. It was claimed, but is not called.
    ClaimDropped(String),
}

/// What a timer belongs to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum WakeKey {
    Schedule(Arc<str>),
    Startup(Arc<str>),
    Poll,
    Sweep,
    Room,
    Roll,
}

/// State machine of one term: it runs all schedules and startup tasks.
#[derive(Debug)]
pub struct Core {
    config: Config,
    file: Arc<AgentFile>,
    plan: StartupPlan,
    /// Schedules by name. They are boxed, because the nodes of the map are only half full.
    schedules: BTreeMap<Arc<str>, Box<ActiveSchedule>>,
    removed: RemovedRuns,
    startups: BTreeMap<Arc<str>, Startup>,
    done: BTreeSet<String>,
    /// Whether schedules run. This starts when the gate opens.
    running: bool,
    claims_stopped: bool,
    heap: BinaryHeap<Reverse<(Timestamp, WakeKey)>>,
    /// Present time of each timer. Other entries in `heap` are out of date.
    wakes: BTreeMap<WakeKey, Timestamp>,
    room: Room,
    /// Whether a running schedule has `runOn: AnyPod`.
    is_spreading: bool,
    roster: Roster,
    /// Such schedules that wait for a pod with room.
    waiting_for_pods: Lane,
    claims: Claims,
    saves: PendingSaves,
    orphaned_records: BTreeSet<String>,
    /// Runs whose records are being read, and the time at which the read started.
    reading: Option<(Timestamp, Vec<String>)>,
    /// Records whose results are being stored again, and the time at which each was read.
    confirming: BTreeMap<String, (Timestamp, Record)>,
    /// Rows for the history, each with its name.
    rows: Vec<(Arc<str>, Row)>,
    last_op: OpId,
    last_nonce: u64,
    actions: Vec<Action>,
}

impl Core {
    /// Starts a term with the present files and the startup tasks that are known to be done.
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
            schedules: BTreeMap::new(),
            removed: RemovedRuns::default(),
            startups: BTreeMap::new(),
            done,
            running: false,
            claims_stopped: false,
            heap: BinaryHeap::new(),
            wakes: BTreeMap::new(),
            room: Room::default(),
            is_spreading: false,
            roster: Roster::default(),
            waiting_for_pods: Lane::default(),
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
        if !core.config.rules.hold(Rule::GateFirst) {
            core.start_schedules(context);
        }
        core.wake_at(
            WakeKey::Sweep,
            Some(saturating_add(context.now, polling::SWEEP_INTERVAL)),
        );
        core.handle_due(context);
        let actions = mem::take(&mut core.actions);
        (core, actions)
    }

    /// Handles an event and everything that is due. Returns the actions that follow.
    #[must_use]
    pub fn step(&mut self, context: StepContext<'_>, event: Event) -> Vec<Action> {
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
            Event::Put { op, results } => self.on_put_results(op, results, context.now),
            Event::Read(result) => self.on_read(result, context.now),
            Event::Confirmed { id, answer } => self.on_confirmed(&id, &answer, context.now),
            Event::CallFinished { id, nonce, outcome } => {
                self.on_call_finished(&id, &nonce, outcome, context.now);
                // The room is free only now. Otherwise this schedule would overtake those that wait.
                self.room.release(&nonce);
            }
            Event::Message(message) => self.on_message(*message, context.now),
            Event::StopClaiming => self.stop_claiming(),
            Event::AbandonClaims => self.abandon_claims(),
        }
        self.handle_due(context);
        mem::take(&mut self.actions)
    }

    /// Returns the next time at which something is due.
    #[must_use]
    pub fn wake(&self) -> Option<Timestamp> {
        self.heap.peek().map(|Reverse((at, _))| *at)
    }

    /// Returns the rows for the history since the last call, each with the name of its history.
    pub fn take_rows(&mut self) -> Vec<(Arc<str>, Row)> {
        mem::take(&mut self.rows)
    }

    /// Returns the status of each schedule, and whether it is suspended.
    pub fn schedules(&self) -> impl Iterator<Item = (ScheduleStatus, bool)> {
        self.schedules
            .values()
            .map(|active| (active.status(), active.schedule().suspend))
    }

    /// Returns the runs that finished after their schedule was renamed or removed, the newest first.
    pub fn removed_runs(&self) -> impl Iterator<Item = &RemovedRun> {
        self.removed.results()
    }

    /// Returns the pods for whose attempts schedules wait.
    pub fn awaited_pods(&self) -> impl Iterator<Item = &AwaitedPod> {
        // A runner that answers roll calls records its result itself, so the operator need not watch its pod.
        let present = self.roster.processes();
        let is_present = move |run: &&Run| {
            let ticket = run.attempt().and_then(|it| spread::ticket(&it.nonce));
            ticket.is_some_and(|(process, _)| present.contains(process))
        };
        self.schedule_runs()
            .filter(move |run| !is_present(run))
            .filter_map(Run::awaited_pod)
    }

    /// Returns the open runs of all schedules, including removed ones.
    fn schedule_runs(&self) -> impl Iterator<Item = &Run> {
        let runs = self.schedules.values().flat_map(|active| active.runs());
        runs.map(|(_, run)| run).chain(self.removed.runs())
    }

    /// Returns whether schedules run.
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
        while let Some(name) = self.room.next_turn(limit, context.now) {
            self.step_schedule(&name, context.now);
        }
        self.step_runners(context.now);
        while self
            .heap
            .peek()
            .is_some_and(|Reverse((at, _))| *at <= context.now)
        {
            let Some(Reverse((at, key))) = self.heap.pop() else {
                break;
            };
            if self.wakes.get(&key) != Some(&at) {
                continue;
            }
            self.wakes.remove(&key);
            match key {
                WakeKey::Schedule(_) | WakeKey::Startup(_) => self.step_key(&key, context.now),
                WakeKey::Poll => self.poll(context.now),
                WakeKey::Sweep => self.sweep(context),
                WakeKey::Room | WakeKey::Roll => {}
            }
        }
        // A deadline may have freed the room of a runner.
        self.step_runners(context.now);
        self.wake_at(WakeKey::Room, self.room.wake(context.now));
        if context.may_claim {
            self.send_writes();
        }
    }

    fn wake_at(&mut self, key: WakeKey, at: Option<Timestamp>) {
        match at {
            Some(at) if self.wakes.get(&key) == Some(&at) => {}
            Some(at) => {
                self.wakes.insert(key.clone(), at);
                self.heap.push(Reverse((at, key)));
            }
            None => _ = self.wakes.remove(&key),
        }
    }

    fn on_files(&mut self, file: Arc<AgentFile>, context: StepContext<'_>) {
        if self.claims_stopped {
            return;
        }
        // Ticks that were due before the edit follow the old files.
        self.handle_due(context);
        self.file = file;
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
        if let Some((name, Some(_))) = parse_id(id) {
            return Some(WakeKey::Schedule(name.into()));
        }
        let (name, _) = self.startups.iter().find(|(_, it)| it.run.id == id)?;
        Some(WakeKey::Startup(Arc::clone(name)))
    }

    fn run_mut(&mut self, key: &WakeKey, id: &str) -> Option<&mut Run> {
        match key {
            WakeKey::Schedule(name) => match self.schedules.get_mut(name) {
                Some(active) => active.run_mut(id),
                None => self.removed.run_mut(name, id),
            },
            WakeKey::Startup(name) => self
                .startups
                .get_mut(name)
                .map(|it| &mut it.run)
                .filter(|run| run.id == id),
            WakeKey::Poll | WakeKey::Sweep | WakeKey::Room | WakeKey::Roll => None,
        }
    }

    fn step_key(&mut self, key: &WakeKey, now: Timestamp) {
        if self.claims_stopped {
            return;
        }
        match key {
            WakeKey::Schedule(name) => self.step_schedule(name, now),
            WakeKey::Startup(name) => self.step_startup(name, now),
            WakeKey::Poll | WakeKey::Sweep | WakeKey::Room | WakeKey::Roll => {}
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
