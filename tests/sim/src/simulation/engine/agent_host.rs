//! Runs the engine and the gate of an agent, as the real driver does (`agent/src/runs/leader/engine.rs`,
//! `agent/src/runs/gate.rs`).

use std::collections::BTreeMap;
use std::sync::Arc;

use cabloy_engine::any_pod::{self, Delegate, Member};
use cabloy_engine::config_version::VersionMonitor;
use cabloy_engine::core::{
    Action, CallRequest, Config, Core, EngineUpdate, Event, OpId, StepContext, Success,
};
use cabloy_engine::gate::StartupGate;
use cabloy_engine::result_write::{ResultWrite, WriteDecision};
use cabloy_engine::runs::missing_route::{NOT_IN_THIS_VERSION, leave_to_other_workloads};
use cabloy_engine::runs::{Attempt, Outcome, OutcomeKind, deciding_result};
use cabloy_engine::safeguards::{Rule, Rules};
use cabloy_engine::startup::{Capabilities, RuntimeEnvironment};
use cabloy_engine::{ledger_copy::LedgerCopy, silent_runs::HeartbeatMonitor};
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::reports::agent_status::ScheduleStatus;
use cabloy_redlock::Candidacy;
use cabloy_redlock::clock::Instant;
use cabloy_redlock::core::Event as Step;
use cabloy_redlock::ledger::{FinishError, PutError, ReadError};
use cabloy_redlock::record::Record;
use jiff::Timestamp;

use super::app::{self, App};
use super::releases::Program;
use super::{ScheduledEvent, oracle};
use crate::clock::MS;
use crate::invariants::Violation;
use crate::simulation::open_requests::{EngineRequest, GateRead, OpenRequest};
use crate::simulation::{PodId, Simulation};

/// Timeout for claims in flight when an engine stops.
const CLAIM_DRAIN_TIMEOUT: u64 = 500 * MS;

/// Interval at which a gate reads the ledger.
const LEDGER_POLL_INTERVAL: u64 = 1000 * MS;

/// Maximum sleep of an engine.
const MAX_SLEEP: u64 = 5000 * MS;

/// A pod, without its part in the election.
#[expect(clippy::struct_excessive_bools, reason = "each is a state of its own")]
#[derive(Debug)]
pub(crate) struct AgentHost {
    term: Option<Term>,
    pub(super) gate: StartupGate,
    pub(super) delegate: Delegate,
    pub(super) copy: LedgerCopy,
    pub(super) signs: HeartbeatMonitor,
    pub(super) knows_leader: bool,
    pub(super) file: Arc<AgentFile>,
    pub(super) version: u64,
    pub(super) versions: VersionMonitor,
    /// Time of the next round of `versions`.
    pub(super) next_comparison: u64,
    /// The agent is paused, and has not applied the file yet.
    pub(super) unread: bool,
    pub(super) uid: String,
    life: u32,
    pub(super) revision: u64,
    pub(super) program: Program,
    /// Creation of the pod, by the clocks of the masters.
    created: Timestamp,
    /// Difference between the time of day and the clock since boot, in nanoseconds, as of the last term.
    offset: i128,
    /// Calls that run, or whose results are being recorded, with the token of their term. Calls for tasks with
    /// `OncePerPod` have no token.
    calls: BTreeMap<String, (CallRequest, Option<u64>)>,
    /// Attempts about which the agent queries the app, by nonce.
    pub(super) questions: BTreeMap<String, CallRequest>,
    set: u64,
    gate_set: u64,
    asking: bool,
    /// Number of updates from the engine to the gate.
    updates: u64,
    /// The agent is resigning. It first waits for the claims in flight.
    leaves: bool,
    /// True if the agent's process has started.
    pub(crate) started: bool,
    pub(crate) app: App,
    pub(super) rules: Rules,
}

/// Returns the prefix of all nonces of a process.
pub(super) fn nonces(pod: PodId, process: u32) -> String {
    format!("a{pod}.{process}.")
}

fn member(pod: PodId, process: u32, uid: &str, program: Program, revision: u64) -> Member {
    Member {
        process: nonces(pod, process),
        pod: format!("a{pod}"),
        uid: uid.to_owned(),
        node: String::new(),
        workload: program.workload().to_owned(),
        elect: true,
        revision: program.hash(revision),
    }
}

/// The engine of a term.
#[derive(Debug)]
struct Term {
    core: Core,
    token: u64,
    held: bool,
}

impl AgentHost {
    pub(crate) fn new(pod: PodId, program: Program, file: Arc<AgentFile>, rules: Rules) -> Self {
        let uid = format!("u{pod}.0");
        let member = member(pod, 0, &uid, program, 1);
        Self {
            term: None,
            copy: LedgerCopy::default(),
            signs: HeartbeatMonitor::default(),
            knows_leader: false,
            delegate: Delegate::new(member.clone(), rules),
            gate: StartupGate::with_rules(member, RuntimeEnvironment::Pod(program.hash(1)), rules),
            file,
            version: 0,
            versions: VersionMonitor::with_rules(rules),
            next_comparison: 0,
            unread: false,
            uid,
            life: 0,
            revision: 1,
            program,
            created: Timestamp::MIN,
            offset: 0,
            calls: BTreeMap::new(),
            questions: BTreeMap::new(),
            set: 0,
            gate_set: 0,
            asking: false,
            updates: 0,
            leaves: false,
            started: false,
            app: App::default(),
            rules,
        }
    }

    pub(super) fn environment(&self) -> RuntimeEnvironment {
        RuntimeEnvironment::Pod(self.program.hash(self.revision))
    }

    pub(super) fn member(&self, pod: PodId, process: u32) -> Member {
        member(pod, process, &self.uid, self.program, self.revision)
    }

    /// Returns the version that the operator has written into the files. It is never 0.
    pub(super) fn config_version(&self) -> u64 {
        self.version + 1
    }

    pub(super) fn task_revision(&self) -> String {
        self.program.task_revision(self.revision)
    }

    /// Replaces the pod. The counter of the app's starts continues.
    pub(super) fn replace(&mut self, pod: PodId, revision: u64, created: Timestamp) {
        self.life += 1;
        self.created = created;
        (self.uid, self.revision) = (format!("u{pod}.{}", self.life), revision);
    }

    /// Resets the state for a new process of the agent, which has only the files.
    fn reset(&mut self, member: Member) {
        self.gate = StartupGate::with_rules(member.clone(), self.environment(), self.rules);
        self.gate.set_pod_created(self.created);
        self.delegate = Delegate::new(member, self.rules);
        (
            self.term,
            self.offset,
            self.asking,
            self.leaves,
            self.started,
            self.unread,
        ) = (None, 0, false, false, false, false);
        (self.copy, self.signs, self.knows_leader) = Default::default();
        self.calls.clear();
        self.questions.clear();
    }

    /// Takes the leader's time of day for the calls of a delegate. An engine keeps that of its term.
    pub(super) fn follow_time(&mut self, offset: i128) {
        if self.term.is_none() {
            self.offset = offset;
        }
    }

    /// Returns whether no claim is in flight.
    pub(crate) fn is_settled(&self) -> bool {
        self.term.as_ref().is_none_or(|term| term.core.is_settled())
    }

    /// Returns the calls that run, or whose results are being recorded.
    pub(super) fn calls(&self) -> impl Iterator<Item = &CallRequest> {
        self.calls.values().map(|(start, _)| start)
    }

    fn end_call(&mut self, nonce: &str) -> Option<(CallRequest, Option<u64>)> {
        self.copy.close(nonce);
        self.calls.remove(nonce)
    }

    pub(super) fn watch_runs(&mut self, now: Timestamp) {
        if let Some(term) = &mut self.term {
            term.core.watch(&mut self.signs, now);
        }
    }

    /// Returns the status of each schedule, if the agent runs them.
    pub(super) fn reports(&self) -> Option<Vec<ScheduleStatus>> {
        let core = &self.term.as_ref()?.core;
        core.runs_schedules().then(|| core.schedules().collect())
    }

    /// Returns whether the agent has calls.
    pub(super) fn is_calling(&self) -> bool {
        !self.calls.is_empty()
    }
}

impl Simulation {
    pub(crate) fn process_engine_event(&mut self, due: ScheduledEvent) -> Result<(), Violation> {
        if let Some((pod, process)) = due.process()
            && !(self.pods[pod].alive && self.pods[pod].process == process)
        {
            return Ok(());
        }
        match due {
            ScheduledEvent::Begin {
                pod,
                process,
                token,
            } => self.begin_term(pod, process, token),
            ScheduledEvent::EngineEvent {
                pod, token, event, ..
            } => {
                if self.hosts[pod]
                    .term
                    .as_ref()
                    .is_some_and(|term| term.token == token)
                {
                    self.engine_step(pod, event)
                } else {
                    Ok(())
                }
            }
            ScheduledEvent::Wake { pod, set, .. } if self.hosts[pod].set == set => {
                self.engine_step(pod, Event::Wake)
            }
            ScheduledEvent::Answer {
                pod, nonce, kind, ..
            } => self.answered(pod, &nonce, kind),
            ScheduledEvent::Late { pod, nonce, .. } => self.unanswered(pod, &nonce),
            ScheduledEvent::Record {
                pod,
                recording,
                outcome,
                ..
            } => self.record(pod, *recording, outcome),
            ScheduledEvent::Ask { pod, .. } => self.gate_asks(pod),
            ScheduledEvent::Gate { pod, set, .. } if self.hosts[pod].gate_set == set => {
                self.gate_step(pod)
            }
            ScheduledEvent::Wake { .. } | ScheduledEvent::Gate { .. } => Ok(()),
            ScheduledEvent::Candidacy { pod, .. } => self.follow_gate(pod),
            ScheduledEvent::LookBack { pod, .. } => self.look_back(pod),
            ScheduledEvent::AskApp { pod, nonce, .. } => self.ask_app(pod, nonce),
            ScheduledEvent::QueryAnswer {
                pod, nonce, answer, ..
            } => self.query_answered(pod, &nonce, answer),
            ScheduledEvent::Arrives { pod, message } => {
                self.message_arrives(pod, message);
                Ok(())
            }
            ScheduledEvent::Message { pod, message, .. } => self.handle_message(pod, message),
            ScheduledEvent::Worked { pod, life, nonce } => {
                self.worked(pod, life, nonce);
                Ok(())
            }
            ScheduledEvent::Files { pod, version, file } => self.files_arrive(pod, version, file),
            ScheduledEvent::AppUp { pod, life } => {
                self.app_is_up(pod, life);
                Ok(())
            }
            ScheduledEvent::Crash(..) if self.calm => Ok(()),
            ScheduledEvent::Crash(event, pod) => self.inject_event(event, pod).map(drop),
            ScheduledEvent::Fault => self.inject_random_event(),
            ScheduledEvent::PodTerminated { uid, until } => {
                self.deliver_pod_terminated(uid, until);
                Ok(())
            }
            ScheduledEvent::Mirror => {
                self.mirror_done();
                Ok(())
            }
        }
    }

    /// Replaces the agent's process.
    pub(crate) fn restart_agent_process(&mut self, pod: PodId) {
        let host = &mut self.hosts[pod];
        host.reset(host.member(pod, self.pods[pod].process));
        self.run_oracle.process_ends(pod);
    }

    /// Returns the agent's time of day.
    pub(super) fn time_of(&self, pod: PodId) -> Timestamp {
        let clock = self.pods[pod].clock.read(self.now);
        oracle::time(i128::from(clock.as_nanos()) + self.hosts[pod].offset)
    }

    /// Returns the time of day by the masters' clocks, even if the agent does not lead.
    pub(super) fn time_by_masters(&self, pod: PodId) -> Timestamp {
        let clock = self.pods[pod].clock.read(self.now);
        let offset = self.pods[pod]
            .election
            .core()
            .time_offset()
            .unwrap_or(self.hosts[pod].offset);
        oracle::time(i128::from(clock.as_nanos()) + offset)
    }

    /// Sets the agent's time of day from the masters, while it leads.
    pub(crate) fn set_time(&mut self, pod: PodId) {
        if self.pods[pod].token.is_some()
            && let Some(offset) = self.pods[pod].election.core().time_offset()
        {
            self.hosts[pod].offset = offset;
        }
    }

    /// Returns a random delay between two tasks of an agent.
    pub(super) fn task_delay(&mut self) -> u64 {
        if !self.calm && self.rng.chance(20) {
            self.rng.between(MS, 50 * MS)
        } else {
            self.rng.between(1, MS / 10)
        }
    }

    fn notify_engine(&mut self, pod: PodId, token: u64, event: Event) {
        let process = self.pods[pod].process;
        let after = self.task_delay();
        let is_reading = matches!(event, Event::Read(_));
        let due = ScheduledEvent::EngineEvent {
            pod,
            process,
            token,
            event,
        };
        match &mut self.readings {
            Some(held) if is_reading => held.push(due),
            _ => self.engine_in(after, due),
        }
    }

    /// Updates the agent's copy of the ledger when the leader changes.
    pub(crate) fn copy_term(&mut self, pod: PodId, has_led: bool, has_leader: bool) {
        let now = self.time_by_masters(pod);
        let host = &mut self.hosts[pod];
        if std::mem::replace(&mut host.knows_leader, has_leader) && self.books.are_kept {
            let records = (has_led && !has_leader).then(|| self.pods[pod].records.clone());
            host.copy.saw_term(records.unwrap_or_default(), now);
        }
    }

    pub(crate) fn engine_leads(&mut self, pod: PodId, token: u64) {
        self.hosts[pod].knows_leader = true;
        let process = self.pods[pod].process;
        let after = self.task_delay();
        self.engine_in(
            after,
            ScheduledEvent::Begin {
                pod,
                process,
                token,
            },
        );
    }

    pub(crate) fn engine_follows(&mut self, pod: PodId) {
        if let Some(token) = self.hosts[pod].term.as_ref().map(|term| term.token) {
            self.notify_engine(pod, token, Event::StopClaiming);
        }
    }

    fn begin_term(&mut self, pod: PodId, process: u32, token: u64) -> Result<(), Violation> {
        if self.pods[pod].token != Some(token) || !self.pods[pod].candidacy.is_candidate() {
            return Ok(());
        }
        if self.hosts[pod].term.is_some() {
            self.engine_in(
                10 * MS,
                ScheduledEvent::Begin {
                    pod,
                    process,
                    token,
                },
            );
            return Ok(());
        }
        self.set_time(pod);
        let now = self.time_of(pod);
        let may_claim = self.pods[pod].may_claim(self.now);
        let intact_since = self.pods[pod].election.core().intact_since(token);
        let host = &mut self.hosts[pod];
        let config = Config {
            intact_since: intact_since.map(oracle::time),
            capabilities: Capabilities::ALL,
            member: host.member(pod, process),
            pod_created: host.created,
            token,
            environment: host.environment(),
            nonces: nonces(pod, process) + &token.to_string(),
            rules: host.rules,
        };
        let context = StepContext {
            now,
            may_claim,
            records: &self.pods[pod].records,
        };
        let (core, actions) = Core::start(
            config,
            Arc::clone(&host.file),
            host.gate.done().clone(),
            context,
        );
        host.term = Some(Term {
            core,
            token,
            held: false,
        });
        let is_open = host.gate.is_open();
        self.log_event(|| format!("a{pod} starts to work under {token}"));
        self.carry_out_engine(pod, actions)?;
        if is_open {
            self.engine_step(pod, Event::GateOpen)
        } else {
            Ok(())
        }
    }

    pub(super) fn engine_step(&mut self, pod: PodId, event: Event) -> Result<(), Violation> {
        let now = self.time_of(pod);
        let may_claim = self.pods[pod].may_claim(self.now);
        let Some(term) = &mut self.hosts[pod].term else {
            return Ok(());
        };
        self.outcome.stats.engine_steps += 1;
        let gives_up = event == Event::AbandonClaims;
        let takes_schedules = matches!(event, Event::GateOpen | Event::Files(_));
        term.held |= event == Event::StopClaiming;
        let held = event == Event::StopClaiming;
        let token = term.token;
        let actions = term.core.step(
            StepContext {
                now,
                may_claim,
                records: &self.pods[pod].records,
            },
            [event],
        );
        // No rule depends on the history.
        term.core.take_rows();
        if takes_schedules {
            for status in term.core.schedules() {
                self.run_oracle.shows(&status);
            }
        }
        let is_over = gives_up || (term.held && term.core.is_settled());
        self.carry_out_engine(pod, actions)?;
        if is_over {
            self.hosts[pod].term = None;
        } else if held {
            let process = self.pods[pod].process;
            self.engine_in(
                CLAIM_DRAIN_TIMEOUT,
                ScheduledEvent::EngineEvent {
                    pod,
                    process,
                    token,
                    event: Event::AbandonClaims,
                },
            );
        }
        Ok(())
    }

    fn carry_out_engine(&mut self, pod: PodId, actions: Vec<Action>) -> Result<(), Violation> {
        let Some(token) = self.hosts[pod].term.as_ref().map(|term| term.token) else {
            return Ok(());
        };
        for action in actions {
            match action {
                Action::Put { op, puts } => {
                    self.claims(pod, &puts)?;
                    let id = self.send_request(pod, EngineRequest::Put { token, op });
                    self.step(
                        pod,
                        Step::Put {
                            op: id,
                            token,
                            puts,
                        },
                    )?;
                }
                Action::DeleteRecords(ids) => {
                    let op = self.send_request(pod, EngineRequest::Delete);
                    self.step(pod, Step::DeleteRecords { op, token, ids })?;
                }
                Action::Read(ids) => {
                    let op = self.send_request(pod, EngineRequest::Read { token });
                    self.step(pod, Step::ReadRecords { op, ids: Some(ids) })?;
                }
                Action::Confirm { id, result } => {
                    let op = self.send_request(
                        pod,
                        EngineRequest::Confirm {
                            token,
                            id: id.clone(),
                            result: result.clone(),
                        },
                    );
                    self.step(pod, Step::Finish { op, id, result })?;
                }
                Action::Call(start) => self.call(pod, &start, Some(token))?,
                Action::Cancel { id, attempt } => self.cancel(pod, id, &attempt)?,
                Action::RecordNotStarted { id, attempt } => {
                    self.log_event(|| {
                        format!(
                            "a{pod} records that {} #{} has not started",
                            id, attempt.number
                        )
                    });
                    let recording = ResultWrite::for_not_started(id, &attempt, self.time_of(pod));
                    self.record(pod, recording, None)?;
                }
                Action::RecordSuccess(success) => {
                    let recording =
                        ResultWrite::for_call(success.id, &success.attempt, &success.outcome);
                    self.record(pod, recording, Some(success.outcome))?;
                }
                Action::Send(envelope) => self.publish_message(pod, envelope),
                Action::Notify(update) => self.handle_update(pod, update)?,
            }
        }
        self.set_wake(pod);
        Ok(())
    }

    pub(super) fn send_request(&mut self, pod: PodId, asked: EngineRequest) -> u64 {
        let op = self.next_op();
        self.pods[pod]
            .open_requests
            .insert(op, OpenRequest::Engine(asked));
        op
    }

    /// Schedules the next wake-up of the engine.
    fn set_wake(&mut self, pod: PodId) {
        let now = self.pods[pod].clock.read(self.now);
        let Some(term) = &self.hosts[pod].term else {
            return;
        };
        let time = self.time_of(pod);
        let process = self.pods[pod].process;
        let sleep = term.core.wake().map_or(MAX_SLEEP, |at| {
            let span = at.as_nanosecond() - time.as_nanosecond();
            u64::try_from(span).unwrap_or_default().clamp(MS, MAX_SLEEP)
        });
        let when = self.pods[pod]
            .clock
            .when(Instant::from_nanos(now.as_nanos() + sleep));
        self.hosts[pod].set += 1;
        let set = self.hosts[pod].set;
        self.plan_at(
            when,
            crate::simulation::Due::Engine(ScheduledEvent::Wake { pod, process, set }),
        );
    }

    fn handle_update(&mut self, pod: PodId, update: EngineUpdate) -> Result<(), Violation> {
        match update {
            EngineUpdate::StartupDone(id) => {
                self.run_oracle.reports_done(id.clone());
                self.hosts[pod].gate.mark_done([id]);
                self.gate_step(pod)
            }
            EngineUpdate::RunFinished {
                schedule, result, ..
            } => {
                self.log_event(|| {
                    format!(
                        "a{pod}: {schedule} at {} is over: {:?} {}",
                        result.tick, result.verdict, result.reason
                    )
                });
                self.book_result(&schedule, &result)?;
                Self::route_is_found(&schedule, &result)?;
                self.over(&schedule, &result)
            }
            EngineUpdate::SuccessSaved(success) => {
                self.log_event(|| format!("a{pod} has saved the success of {}", success.id));
                self.hosts[pod].end_call(&success.attempt.nonce);
                let write = ResultWrite::for_call(success.id, &success.attempt, &success.outcome);
                self.recorded(&write.id, &write.result);
                Ok(())
            }
            EngineUpdate::Skipped { schedule, ticks } => {
                self.log_event(|| format!("a{pod}: {ticks} ticks of {schedule} are skipped"));
                self.book_skip(&schedule, self.time_of(pod));
                Ok(())
            }
            EngineUpdate::Missed { schedule, ticks } => {
                self.log_event(|| format!("a{pod}: {ticks} ticks of {schedule} are missed"));
                Ok(())
            }
            EngineUpdate::StartupChanged(runs) => {
                let host = &mut self.hosts[pod];
                host.updates += 1;
                host.gate.copy_runs(&runs);
                self.candidacy_changes(pod);
                Ok(())
            }
            EngineUpdate::ClaimDropped(id) => {
                self.log_event(|| format!("a{pod} drops {id}"));
                Ok(())
            }
            EngineUpdate::NewerPodWanted => self.step(pod, Step::StepDown),
            EngineUpdate::Assigned { .. }
            | EngineUpdate::RouteMissing { .. }
            | EngineUpdate::ScheduleInvalid { .. }
            | EngineUpdate::StartupStarted { .. } => Ok(()),
        }
    }

    // --- replies of the ledger

    pub(crate) fn engine_put(
        &mut self,
        pod: PodId,
        token: u64,
        op: OpId,
        results: Vec<Result<(), PutError>>,
    ) {
        self.notify_engine(pod, token, Event::Put { op, results });
    }

    pub(crate) fn engine_read(
        &mut self,
        pod: PodId,
        asked: &EngineRequest,
        found: Result<Vec<Record>, ReadError>,
    ) -> Result<(), Violation> {
        match asked {
            EngineRequest::Read { token } => {
                self.notify_engine(pod, *token, Event::Read(found));
                return Ok(());
            }
            EngineRequest::Back => return self.query_app(pod, found),
            _ => {}
        }
        self.hosts[pod].asking = false;
        let (EngineRequest::Gate(read), Ok(found)) = (asked, found) else {
            return self.gate_step(pod);
        };
        let confirms = self.hosts[pod].rules.enforce(Rule::ConfirmReads);
        let is_known = |record: &Record| deciding_result(record).is_none() || !confirms;
        let (known, others): (Vec<_>, Vec<_>) = found.into_iter().partition(is_known);
        let is_missing = |id: &String| others.iter().all(|record| record.id != *id);
        let ids = read
            .ids
            .iter()
            .filter(|id| is_missing(id))
            .cloned()
            .collect();
        self.gate_reads(
            pod,
            &GateRead {
                ids,
                ..read.clone()
            },
            &known,
        )?;
        for record in others {
            let (id, Some(result)) = (record.id.clone(), deciding_result(&record).cloned()) else {
                continue;
            };
            let op = self.send_request(
                pod,
                EngineRequest::ConfirmForGate(
                    Box::new(record),
                    GateRead {
                        ids: vec![id.clone()],
                        ..read.clone()
                    },
                ),
            );
            self.step(pod, Step::Finish { op, id, result })?;
        }
        Ok(())
    }

    /// Handles the reply of a majority about a result.
    pub(crate) fn engine_recorded(
        &mut self,
        pod: PodId,
        asked: EngineRequest,
        answer: Result<(), FinishError>,
    ) -> Result<(), Violation> {
        match asked {
            EngineRequest::Finish { recording, outcome } => {
                return self.engine_finished(pod, recording, outcome, answer);
            }
            EngineRequest::Confirm { token, id, result } => {
                if answer.is_ok() {
                    self.recorded(&id, &result);
                }
                self.notify_engine(pod, token, Event::Confirmed { id, answer });
            }
            EngineRequest::ConfirmForGate(mut record, read) => {
                match deciding_result(&record) {
                    Some(result) if answer.is_ok() => self.recorded(&record.id, result),
                    _ => record.results.clear(),
                }
                return self.gate_reads(pod, &read, &[*record]);
            }
            _ => {}
        }
        Ok(())
    }

    /// Hands records to the gate, unless the engine has sent a newer update.
    fn gate_reads(
        &mut self,
        pod: PodId,
        read: &GateRead,
        records: &[Record],
    ) -> Result<(), Violation> {
        let host = &mut self.hosts[pod];
        if read.updates == host.updates {
            host.gate.read(&read.ids, records, read.started);
        }
        self.gate_step(pod)
    }

    /// Handles the reply about the result of an attempt.
    fn engine_finished(
        &mut self,
        pod: PodId,
        recording: Box<ResultWrite>,
        outcome: Option<Outcome>,
        result: Result<(), FinishError>,
    ) -> Result<(), Violation> {
        let id = recording.id.clone();
        let nonce = recording.result.nonce.clone();
        match recording.after(result, self.time_by_masters(pod)) {
            WriteDecision::Retry(pause) => {
                let pause = crate::simulation::nanos(pause).max(MS);
                let process = self.pods[pod].process;
                self.engine_in(
                    pause,
                    ScheduledEvent::Record {
                        pod,
                        process,
                        recording,
                        outcome,
                    },
                );
                return Ok(());
            }
            WriteDecision::Recorded => {
                self.log_event(|| format!("a{pod} has recorded how {id} ended, {nonce}"));
                self.recorded(&recording.id, &recording.result);
                self.hosts[pod].copy.recorded(&id, &recording.result);
                if let Some(outcome) = outcome
                    .clone()
                    .filter(|_| any_pod::ticket(&nonce).is_some())
                {
                    self.report_to_leader(pod, id.clone(), nonce.clone(), outcome);
                }
                let done = |outcome: &Outcome| outcome.kind == OutcomeKind::Done;
                if id.starts_with("u/") && outcome.as_ref().is_some_and(done) {
                    self.run_oracle.reports_done(id.clone());
                    self.hosts[pod].gate.mark_done([id.clone()]);
                    self.gate_step(pod)?;
                }
            }
            WriteDecision::GivenUp(error) => {
                self.log_event(|| format!("a{pod} does not record how {id} ended: {error}"));
            }
        }
        // Without a call there is no outcome. The engine reads the result from the ledger.
        let Some(outcome) = outcome else {
            return Ok(());
        };
        self.hosts[pod].end_call(&nonce);
        self.engine_ended(pod, id, nonce, Some(outcome))
    }

    fn engine_ended(
        &mut self,
        pod: PodId,
        id: String,
        nonce: String,
        outcome: Option<Outcome>,
    ) -> Result<(), Violation> {
        // The calls of a delegate are not those of this agent's engine.
        if any_pod::ticket(&nonce).is_some() {
            return Ok(());
        }
        self.engine_step(pod, Event::CallFinished { id, nonce, outcome })
    }

    pub(super) fn record(
        &mut self,
        pod: PodId,
        recording: ResultWrite,
        outcome: Option<Outcome>,
    ) -> Result<(), Violation> {
        let id = recording.id.clone();
        let result = recording.result.clone();
        let op = self.send_request(
            pod,
            EngineRequest::Finish {
                recording: Box::new(recording),
                outcome,
            },
        );
        self.step(pod, Step::Finish { op, id, result })
    }

    // --- calls

    pub(super) fn call(
        &mut self,
        pod: PodId,
        start: &CallRequest,
        token: Option<u64>,
    ) -> Result<(), Violation> {
        let nonce = app::key(start, self.pods[pod].process);
        self.set_deadline(pod, start, nonce.clone(), self.time_of(pod));
        self.hosts[pod].calls.insert(nonce, (start.clone(), token));
        self.outcome.stats.calls += 1;
        if let Some(token) = token {
            self.hosts[pod].copy.open(start, token);
        }
        self.book_start(pod, start)?;
        self.app_is_called(pod, start, token)
    }

    /// Schedules the deadline of an attempt. Later answers do not count.
    pub(super) fn set_deadline(
        &mut self,
        pod: PodId,
        start: &CallRequest,
        nonce: String,
        now: Timestamp,
    ) {
        let clock = self.pods[pod].clock.read(self.now);
        let process = self.pods[pod].process;
        let left = u64::try_from(start.attempt.deadline.as_nanosecond() - now.as_nanosecond())
            .unwrap_or_default();
        let when = self.pods[pod]
            .clock
            .when(Instant::from_nanos(clock.as_nanos() + left));
        self.plan_at(
            when,
            crate::simulation::Due::Engine(ScheduledEvent::Late {
                pod,
                process,
                nonce,
            }),
        );
    }

    /// Records the result of a call, even if another agent leads by now.
    fn answered(&mut self, pod: PodId, nonce: &str, kind: OutcomeKind) -> Result<(), Violation> {
        let Some((start, token)) = self.hosts[pod].calls.get(nonce).cloned() else {
            return Ok(());
        };
        let mut outcome = app::outcome(kind, self.time_of(pod));
        let host = &self.hosts[pod];
        if kind == OutcomeKind::Rejected && host.program.lacks_routes() {
            NOT_IN_THIS_VERSION.clone_into(&mut outcome.reason);
        }
        leave_to_other_workloads(
            &mut outcome,
            &host.file,
            host.program.workload(),
            host.rules,
        );
        let Some(token) = token else {
            return self.own_ended(pod, nonce, &start, Some(outcome));
        };
        let leads = self.hosts[pod]
            .term
            .as_ref()
            .is_some_and(|term| term.token == token);
        if !leads && !self.hosts[pod].rules.enforce(Rule::RecordAlways) {
            self.hosts[pod].end_call(nonce);
            return Ok(());
        }
        if leads && start.is_saved_with_state(kind) {
            let CallRequest { id, attempt, .. } = start;
            let success = Box::new(Success {
                id,
                attempt,
                outcome,
            });
            return self.engine_step(pod, Event::CallSucceeded(success));
        }
        let recording = ResultWrite::for_call(start.id.clone(), &start.attempt, &outcome);
        self.record(pod, recording, Some(outcome))
    }

    fn unanswered(&mut self, pod: PodId, nonce: &str) -> Result<(), Violation> {
        if self.hosts[pod].questions.remove(nonce).is_some() {
            self.hosts[pod].copy.close(nonce);
        }
        // The answer has arrived, and is being recorded.
        let is_recorded = self.pods[pod].open_requests.values().any(|asked| {
            matches!(asked, OpenRequest::Engine(EngineRequest::Finish { recording, .. }) if recording.result.nonce == *nonce)
        });
        if is_recorded || !self.hosts[pod].app.running.contains_key(nonce) {
            return Ok(());
        }
        let Some((start, token)) = self.hosts[pod].end_call(nonce) else {
            return Ok(());
        };
        self.log_event(|| format!("a{pod} has no answer for {} before the deadline", start.id));
        if token.is_none() {
            return self.own_ended(pod, nonce, &start, None);
        }
        self.engine_ended(pod, start.id, nonce.to_owned(), None)
    }

    pub(super) fn cancel(
        &mut self,
        pod: PodId,
        id: String,
        attempt: &Attempt,
    ) -> Result<(), Violation> {
        self.log_event(|| format!("a{pod} cancels {id} #{}", attempt.number));
        let outcome = Outcome::cancelled(self.time_of(pod));
        if self.hosts[pod].questions.remove(&attempt.nonce).is_some() {
            // The app gets no notice, because the process that called it is gone.
            return self.record(pod, ResultWrite::for_call(id, attempt, &outcome), None);
        }
        if self.hosts[pod].calls.contains_key(&attempt.nonce) {
            if !self.hosts[pod].app.running.contains_key(&attempt.nonce) {
                return Ok(());
            }
            self.hung_up(pod, &attempt.nonce);
            return self.record(
                pod,
                ResultWrite::for_call(id, attempt, &outcome),
                Some(outcome),
            );
        }
        self.record(pod, ResultWrite::for_cancelled(id, attempt, &outcome), None)
    }

    // --- the gate

    pub(crate) fn gate_step(&mut self, pod: PodId) -> Result<(), Violation> {
        let now = self.time_of(pod);
        let host = &mut self.hosts[pod];
        let was_open = host.gate.is_open();
        let done = host.gate.done().len();
        let file = Arc::clone(&host.file);
        let capabilities = if host.app.down {
            Capabilities::default()
        } else {
            Capabilities::ALL
        };
        let calls = host.gate.step(&file, capabilities, now);
        let is_open = host.gate.is_open();
        let more = host.gate.done().len() > done;
        let known = host.gate.done().clone();
        let questions = !self.gate_questions(pod).is_empty();
        let host = &self.hosts[pod];
        let asking = host.asking;
        let process = self.pods[pod].process;
        self.gate_shows(pod, was_open, is_open)?;
        let token = self.hosts[pod].term.as_ref().map(|term| term.token);
        if let Some(token) = token.filter(|_| more) {
            self.notify_engine(pod, token, Event::StartupsDone(known));
        }
        if let Some(token) = token.filter(|_| is_open && !was_open) {
            self.notify_engine(pod, token, Event::GateOpen);
        }
        if questions && !asking {
            self.hosts[pod].asking = true;
            self.engine_in(LEDGER_POLL_INTERVAL, ScheduledEvent::Ask { pod, process });
        }
        self.candidacy_changes(pod);
        calls
            .iter()
            .try_for_each(|start| self.call(pod, start, None))?;
        if let Some(at) = self.hosts[pod].gate.wake(now) {
            let span = u64::try_from(at.as_nanosecond() - now.as_nanosecond()).unwrap_or_default();
            self.gate_in(pod, span.clamp(MS, MAX_SLEEP));
        }
        Ok(())
    }

    fn gate_questions(&self, pod: PodId) -> Vec<String> {
        self.hosts[pod].gate.runs_to_read(self.time_by_masters(pod))
    }

    /// Returns the candidacy that the gate asks for, if the app is healthy.
    fn wanted(&self, pod: PodId) -> Candidacy {
        let host = &self.hosts[pod];
        let is_outdated = host.versions.is_outdated(host.config_version());
        if host.app.down || self.pods[pod].drains || is_outdated {
            Candidacy::Withdrawn
        } else {
            host.gate.candidacy(true, self.time_by_masters(pod))
        }
    }

    /// Schedules a change of the agent's candidacy, if it is out of date.
    pub(super) fn candidacy_changes(&mut self, pod: PodId) {
        self.readiness_changes(pod);
        if self.hosts[pod].started && self.wanted(pod) != self.pods[pod].candidacy {
            let process = self.pods[pod].process;
            let after = self.task_delay();
            self.engine_in(after, ScheduledEvent::Candidacy { pod, process });
        }
    }

    /// Applies the candidacy that the gate asks for. A leader first waits for its claims in flight.
    pub(crate) fn follow_gate(&mut self, pod: PodId) -> Result<(), Violation> {
        let wanted = self.wanted(pod);
        if !self.hosts[pod].started
            || (wanted == self.pods[pod].candidacy && !self.hosts[pod].leaves)
        {
            return Ok(());
        }
        if !self.hosts[pod].leaves && !wanted.is_candidate() {
            self.hosts[pod].leaves = true;
            self.engine_step(pod, Event::StopClaiming)?;
        }
        if self.hosts[pod].leaves {
            let leaves = self.hosts[pod].term.is_some();
            if !leaves {
                self.hosts[pod].leaves = false;
                self.set_candidacy(pod, Candidacy::Withdrawn)?;
            }
            let process = self.pods[pod].process;
            self.engine_in(MS, ScheduledEvent::Candidacy { pod, process });
            return Ok(());
        }
        self.set_candidacy(pod, wanted)
    }

    /// Schedules the next step of the gate.
    pub(super) fn gate_in(&mut self, pod: PodId, after: u64) {
        self.hosts[pod].gate_set += 1;
        let process = self.pods[pod].process;
        let set = self.hosts[pod].gate_set;
        self.engine_in(after, ScheduledEvent::Gate { pod, process, set });
    }

    /// Handles the end of a call for a task with `OncePerPod`.
    fn own_ended(
        &mut self,
        pod: PodId,
        key: &str,
        start: &CallRequest,
        outcome: Option<Outcome>,
    ) -> Result<(), Violation> {
        let now = self.time_of(pod);
        self.hosts[pod].end_call(key);
        let done = outcome
            .as_ref()
            .is_some_and(|outcome| outcome.kind == OutcomeKind::Done);
        self.run_oracle.own_ends(pod, start.id.clone(), done);
        _ = self.hosts[pod]
            .gate
            .on_call_finished(&start.id, &start.attempt.nonce, outcome, now);
        self.gate_step(pod)
    }

    fn gate_asks(&mut self, pod: PodId) -> Result<(), Violation> {
        let ids = self.gate_questions(pod);
        if ids.is_empty() {
            self.hosts[pod].asking = false;
            return Ok(());
        }
        let read = GateRead {
            ids: ids.clone(),
            started: self.time_by_masters(pod),
            updates: self.hosts[pod].updates,
        };
        let op = self.send_request(pod, EngineRequest::Gate(read));
        self.step(pod, Step::ReadRecords { op, ids: Some(ids) })
    }
}
