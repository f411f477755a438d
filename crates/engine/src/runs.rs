//! One run of a schedule or startup task: its attempts, and the next step.
//!
//! The caller passes the time and executes the result of [`Run::next`]. The whole state of a run is in its ledger
//! record. So a new leader continues exactly where the former one stopped.
//!
//! * this file: the progress of the latest attempt
//! * `retry`: the next step, by `retry`, `onTimeout` and `onInterrupt`
//! * `outcome`: the result of an attempt
//! * [`missing_route`]: runs whose route only some workloads have
//! * `rounds`: further attempts at a startup task that has failed
//! * `stops`: attempts whose work may continue after their end

pub mod missing_route;
mod outcome;
mod retry;
mod rounds;
mod stops;

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;

use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::lost_pod::LostPod;
use cabloy_model::message::Message;
use cabloy_model::reports::agent_status::AwaitedPod;
use cabloy_model::syntax::is_default;
use cabloy_redlock::record::{Record, RunResult};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::member::Member;
use crate::record_id::RecordId;
use crate::safeguards::{Rule, Rules};
use crate::silent_runs::{self, HeartbeatMonitor};

pub use crate::time::{elapsed, saturating_add, truncate_to_ms};
use missing_route::Routing;
pub use outcome::{LogTail, Outcome, OutcomeKind, Output};
pub use retry::{NextStep, Policy};
pub use rounds::Round;
pub(crate) use stops::Stop;

/// Reason of an attempt whose app has provably ended. Without `onInterrupt: Retry`, only a shutdown has this reason.
pub const INTERRUPTED: &str = "Interrupted";
/// Reason of an attempt whose answer does not say whether the work is done. Its run ends as unknown.
pub const UNCLEAR_ANSWER: &str = "UnclearAnswer";

/// Reason of an attempt that has reached the app, and has ended without an answer.
pub const CONNECTION_BROKE: &str = "ConnectionBroke";

/// Reason of an attempt whose command was stopped at its timeout.
pub const COMMAND_TIMED_OUT: &str = "CommandTimedOut";

/// Reason of an attempt whose command was killed because its container neared the memory limit.
pub const COMMAND_OUT_OF_MEMORY: &str = "CommandOutOfMemory";

/// Reason of an attempt without a result at its deadline.
pub(crate) const DEADLINE_EXCEEDED: &str = "DeadlineExceeded";

/// Reason of an attempt whose stored result cannot be read.
pub const UNREADABLE_RESULT: &str = "UnreadableResult";

/// Data of a claim, beyond attempt and nonce. The ledger stores it in the record.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClaimData {
    /// Time of the claim.
    pub at: Timestamp,
    /// Deadline of the attempt. The next attempt starts only after it, or after a result.
    pub deadline: Timestamp,
    /// Name of the pod that runs the attempt.
    pub pod: String,
    /// UID of the pod. A stored claim may lack it.
    #[serde(default)]
    pub uid: String,
    /// Kubernetes node of the pod. A stored claim may lack it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub node: String,
    /// Number of earlier attempts that were not started. They use up no retry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unstarted: Option<NonZeroU32>,
    /// Number of earlier attempts whose pod or app has ended.
    #[serde(default, skip_serializing_if = "is_default")]
    pub interrupts: u32,
    /// Whether the agent of the attempt sends heartbeats for it. Only a stored claim may lack it.
    #[serde(rename = "signs", default, skip_serializing_if = "is_default")]
    pub sends_heartbeats: bool,
    /// Name of the run that this one repairs. The app gets its key.
    #[serde(default, skip_serializing_if = "is_default")]
    pub repairs: Option<String>,
    /// Workload that gets the attempt, and those that lack the route.
    #[serde(default, skip_serializing_if = "is_default")]
    pub routing: Option<Box<Routing>>,
    /// Round of a startup task. The first round has none.
    #[serde(default, skip_serializing_if = "is_default")]
    pub round: Option<Box<Round>>,
    /// For a startup task: the number of its revision in each workload that has it, by the UID of the workload.
    #[serde(default, skip_serializing_if = "is_default")]
    pub revision_numbers: BTreeMap<String, u64>,
    /// For a startup task: its key in the agent's file, which decides whether a stop of this attempt still blocks it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub block_key: Option<String>,
}

impl ClaimData {
    /// Creates the claim of a first attempt.
    pub(crate) fn new(member: &Member, at: Timestamp, deadline: Timestamp) -> Self {
        Self {
            at,
            deadline,
            pod: member.pod.clone(),
            uid: member.uid.clone(),
            node: member.node.clone(),
            sends_heartbeats: true,
            ..Self::default()
        }
    }
}

/// An attempt that has been claimed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// Number of the attempt, from 1.
    pub number: u32,
    /// Name of the attempt. Its result is recorded under this name.
    pub nonce: String,
    /// Deadline of the attempt. The next attempt starts only after it, or after a result.
    pub deadline: Timestamp,
}

/// A run and its latest attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Run {
    /// Id of the ledger record.
    pub id: String,
    last: Option<(Attempt, AttemptStage)>,
    /// Pod that made the latest attempt, according to the ledger.
    claimed_by: Option<AwaitedPod>,
    /// Start and pod of the latest attempt.
    origin: Option<(Timestamp, String)>,
    /// Whether the ledger was read after the deadline and had no result.
    ledger_was_read: bool,
    /// Number of earlier attempts that use up no retry: those that never reached the app, and those of the run that
    /// this one repairs.
    uncounted_attempts: u32,
    /// Number of attempts before the latest one whose pod or app has ended.
    interrupts: u32,
    heartbeat: Heartbeat,
    /// Name of the run that this one repairs.
    repairs: Option<String>,
    routing: Option<Box<Routing>>,
    round: Option<Box<Round>>,
    revision_numbers: BTreeMap<String, u64>,
    block_key: Option<String>,
    /// Whether the record has a final failure, so that the ledger refuses further attempts. For startup tasks, only
    /// a ledger up to 0.2.0 has one.
    is_sealed: bool,
    /// Whether an earlier attempt at a startup task has reported its success late, and the latest one may still run.
    has_unanswered_retry: bool,
    rules: Rules,
}

/// What is known about the heartbeat of the latest attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Heartbeat {
    /// Its agent sends no heartbeats, so their absence means nothing.
    NotSent,
    Expected,
    Missing,
}

impl Heartbeat {
    fn of(claim: &ClaimData) -> Self {
        if claim.sends_heartbeats {
            Self::Expected
        } else {
            Self::NotSent
        }
    }
}

/// Progress of an attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
enum AttemptStage {
    /// The claim is in flight. The app must not be called yet, and nothing else can be decided.
    Claiming,
    /// The attempt has started. If `here`, this engine waits for its own call. Otherwise it reads the ledger.
    Started { here: bool },
    /// The attempt has started, but its pod has ended. There will be no result.
    Abandoned,
    /// The attempt has this result.
    Finished(Outcome),
}

impl AttemptStage {
    fn is_done(&self) -> bool {
        matches!(self, Self::Finished(outcome) if outcome.kind == OutcomeKind::Done)
    }
}

impl Run {
    /// Creates a run without attempts.
    #[must_use]
    pub fn new(id: String) -> Self {
        Self {
            id,
            last: None,
            claimed_by: None,
            origin: None,
            ledger_was_read: false,
            uncounted_attempts: 0,
            interrupts: 0,
            heartbeat: Heartbeat::NotSent,
            repairs: None,
            routing: None,
            round: None,
            revision_numbers: BTreeMap::new(),
            block_key: None,
            is_sealed: false,
            has_unanswered_retry: false,
            rules: Rules::default(),
        }
    }

    /// Returns the same run, but it follows `rules`.
    #[must_use]
    pub fn with_rules(self, rules: Rules) -> Self {
        Self { rules, ..self }
    }

    /// Makes this new run continue the run `name`. Its attempts count on from `attempts`, and all retries are left.
    pub(crate) fn repair(&mut self, name: String, attempts: u32) {
        self.repairs = Some(name);
        self.uncounted_attempts = attempts;
    }

    /// Returns the name of the run that this one repairs.
    pub(crate) fn repairs(&self) -> Option<&String> {
        self.repairs.as_ref()
    }

    /// Restores a run from its record. If the data cannot be read, the attempt counts as started, and its deadline as
    /// passed.
    #[must_use]
    pub fn from_record(record: &Record) -> Self {
        let mut run = Self::new(record.id.clone());
        run.read(record);
        run
    }

    /// Updates the run from its record, unless this agent already knows more.
    pub fn read(&mut self, record: &Record) {
        let claimed = record.data.parse::<ClaimData>().ok();
        let deadline = claimed
            .as_ref()
            .map_or(Timestamp::UNIX_EPOCH, |claim| claim.deadline);
        let attempt = Attempt {
            number: record.attempt,
            nonce: record.nonce.clone(),
            deadline,
        };
        let stage = match deciding_result(record) {
            Some(result) => AttemptStage::Finished(outcome(result)),
            None => AttemptStage::Started { here: false },
        };

        if self.is_stale_read(&attempt, &stage) && self.rules.enforce(Rule::IgnoreStaleReads) {
            return;
        }

        // Only another attempt resets these. A repeated read must not clear a missing heartbeat.
        if let Some(claim) = &claimed
            && self.attempt() != Some(&attempt)
        {
            self.interrupts = claim.interrupts;
            self.heartbeat = Heartbeat::of(claim);
            self.repairs.clone_from(&claim.repairs);
            self.routing.clone_from(&claim.routing);
            self.round.clone_from(&claim.round);
            self.revision_numbers.clone_from(&claim.revision_numbers);
            self.block_key.clone_from(&claim.block_key);
        }
        self.is_sealed = record.results.iter().any(is_final_failure);
        self.has_unanswered_retry = RecordId::is_startup(&record.id)
            && stage.is_done()
            && record.result(&record.nonce).is_none();

        self.last = Some((attempt, stage));
        self.ledger_was_read = false;
        let unstarted = claimed.as_ref().and_then(|claim| claim.unstarted);
        self.uncounted_attempts = unstarted.map_or(0, NonZeroU32::get);
        self.origin = claimed.as_ref().map(|claim| (claim.at, claim.pod.clone()));
        self.claimed_by = match claimed {
            Some(claim) if !claim.uid.is_empty() => Some(AwaitedPod {
                pod: claim.pod,
                uid: claim.uid,
                since: claim.at,
                node: claim.node,
            }),
            _ => None,
        };
    }

    /// Returns whether an attempt that was read from the ledger adds nothing to what this agent knows.
    fn is_stale_read(&self, read: &Attempt, read_stage: &AttemptStage) -> bool {
        match &self.last {
            None => false,
            // While this agent claims or calls, it knows more than the ledger.
            Some((_, AttemptStage::Claiming | AttemptStage::Started { here: true })) => true,
            Some((known, _)) => match read.number.cmp(&known.number) {
                // After a loss of data, attempts count from 1 again. A success is true under any number.
                Ordering::Less => !read_stage.is_done(),
                Ordering::Equal => matches!(read_stage, AttemptStage::Started { .. }),
                Ordering::Greater => false,
            },
        }
    }

    /// Returns the summary of this run if it is cancelled now.
    #[must_use]
    pub fn cancelled(&self, now: Timestamp) -> FinishedRun {
        let Outcome {
            reason, message, ..
        } = Outcome::cancelled(now);
        let attempts = self.attempt().map_or(0, |attempt| attempt.number);
        FinishedRun {
            verdict: Verdict::Cancelled,
            reason,
            message,
            attempts,
            ..FinishedRun::done(now)
        }
    }

    /// Returns the run as another agent sees it, which neither claims nor calls.
    #[must_use]
    pub fn observed(mut self) -> Self {
        if let Some((_, stage)) = &mut self.last
            && matches!(
                stage,
                AttemptStage::Claiming | AttemptStage::Started { here: true }
            )
        {
            *stage = AttemptStage::Started { here: false };
        }
        self
    }

    /// Records that a claim is in flight.
    pub fn mark_claiming(&mut self, attempt: Attempt) {
        if self.is_interrupted() {
            self.interrupts += 1;
        }
        if self.last.is_some() && self.is_not_started() {
            self.uncounted_attempts = self.uncounted_attempts.saturating_add(1);
        }
        self.last = Some((attempt, AttemptStage::Claiming));
        self.ledger_was_read = false;
        self.origin = None;
    }

    /// Returns the number of attempts before the latest one that were not started.
    #[must_use]
    pub fn unstarted(&self) -> Option<NonZeroU32> {
        NonZeroU32::new(self.uncounted_attempts)
    }

    /// Starts to claim an attempt. Returns the claim with what the next leader must know of earlier attempts.
    pub(crate) fn claim(&mut self, attempt: Attempt, mut claim: ClaimData) -> ClaimData {
        if let Some(routing) = &mut claim.routing {
            let lacking = self.lacking_route();
            let others = lacking.filter(|callee| callee.workload != routing.callee.workload);
            routing.lacking = others.cloned().collect::<BTreeSet<_>>();
        }
        self.routing.clone_from(&claim.routing);
        self.revision_numbers.clone_from(&claim.revision_numbers);
        self.block_key.clone_from(&claim.block_key);

        self.mark_claiming(attempt);
        self.set_origin(claim.at, &claim.pod);
        self.heartbeat = Heartbeat::of(&claim);
        ClaimData {
            unstarted: self.unstarted(),
            interrupts: self.interrupts,
            repairs: self.repairs.clone(),
            round: self.round.clone(),
            ..claim
        }
    }

    /// Returns the number that the revision of this startup task had in a workload at the latest claim.
    pub(crate) fn revision_number(&self, owner: &str) -> Option<u64> {
        self.revision_numbers.get(owner).copied()
    }

    /// Returns whether an attempt has succeeded.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.last.as_ref().is_some_and(|(_, stage)| stage.is_done())
    }

    /// Returns whether an app may still work on the latest attempt, or its result may still be unread.
    pub(crate) fn is_open(&self, now: Timestamp) -> bool {
        match &self.last {
            Some((_, AttemptStage::Claiming | AttemptStage::Started { here: true })) => true,
            Some((attempt, _)) if self.runs_elsewhere() => {
                now < attempt.deadline || self.needs_ledger_read(now)
            }
            Some(_) | None => false,
        }
    }

    fn is_interrupted(&self) -> bool {
        matches!(self.last, Some((_, AttemptStage::Abandoned)))
            || self
                .outcome()
                .is_some_and(|outcome| outcome.reason == INTERRUPTED)
    }

    /// Returns whether any attempt may have reached the app.
    pub(crate) fn was_tried(&self) -> bool {
        !self.is_not_started()
            || self
                .attempt()
                .is_some_and(|last| last.number.saturating_sub(self.uncounted_attempts) > 1)
    }

    /// Registers another agent's attempt with the monitor, and records whether its heartbeat is missing.
    pub fn watch(&mut self, heartbeats: &mut HeartbeatMonitor, now: Timestamp) {
        let is_long = self
            .origin()
            .is_some_and(|(at, _)| elapsed(at, now) >= silent_runs::LIFETIME);
        if let Some(attempt) = self.attempt()
            && is_long
            && self.runs_elsewhere()
            && self.heartbeat != Heartbeat::NotSent
            && self.rules.enforce(Rule::SilenceAlarms)
        {
            self.heartbeat = if heartbeats.watch(&attempt.nonce, now) {
                Heartbeat::Missing
            } else {
                Heartbeat::Expected
            };
        }
    }

    /// Returns whether the agent of the latest attempt had stopped sending heartbeats.
    pub(crate) fn fell_silent(&self) -> bool {
        self.heartbeat == Heartbeat::Missing
    }

    /// Returns whether the run waits for an attempt whose heartbeat is missing.
    #[must_use]
    pub fn is_silent(&self) -> bool {
        self.fell_silent() && self.runs_elsewhere()
    }

    /// Returns the pod of an attempt whose agent had stopped sending heartbeats.
    #[must_use]
    pub fn lost_pod(&self) -> Option<LostPod> {
        if !self.fell_silent() {
            return None;
        }
        // A claim without a UID names only its pod.
        let (pod, node) = match self.claimed_by.clone() {
            Some(AwaitedPod { pod, node, .. }) => (pod, node),
            None => (self.origin()?.1.to_owned(), String::new()),
        };
        Some(LostPod { pod, node })
    }

    /// Records when and in which pod the latest attempt was claimed.
    pub fn set_origin(&mut self, at: Timestamp, pod: &str) {
        self.origin = Some((at, pod.to_owned()));
    }

    /// Returns when and in which pod the latest attempt was claimed.
    #[must_use]
    pub fn origin(&self) -> Option<(Timestamp, &str)> {
        self.origin.as_ref().map(|(at, pod)| (*at, pod.as_str()))
    }

    /// Records that the claim is stored and this agent calls the app. Returns the attempt.
    pub fn start_local(&mut self) -> Option<&Attempt> {
        let (attempt, stage) = self
            .last
            .as_mut()
            .filter(|(_, stage)| *stage == AttemptStage::Claiming)?;
        *stage = AttemptStage::Started { here: true };
        Some(attempt)
    }

    /// Records that the claim is stored and the agent of `pod` is asked to call its app.
    pub fn start_elsewhere(&mut self, pod: AwaitedPod) {
        self.mark_uncertain();
        self.claimed_by = Some(pod);
    }

    /// Records that the call for the attempt `nonce` ended without a response. The ledger may still have a result.
    pub fn mark_unanswered(&mut self, nonce: &str) {
        if let Some((attempt, stage)) = &mut self.last
            && attempt.nonce == nonce
            && *stage == (AttemptStage::Started { here: true })
        {
            *stage = AttemptStage::Started { here: false };
            // This agent made the call, so no other one will record a result.
            self.claimed_by = None;
            self.ledger_was_read = true;
        }
    }

    /// Records that the ledger was read. The read started at `read_started`.
    pub fn ledger_read(&mut self, read_started: Timestamp) {
        // A read that started before the deadline may have missed a result that was recorded in time.
        if self.is_past_deadline(read_started) && self.runs_elsewhere() {
            self.ledger_was_read = true;
            self.has_unanswered_retry = false;
        }
    }

    fn is_past_deadline(&self, time: Timestamp) -> bool {
        self.attempt()
            .is_some_and(|attempt| attempt.deadline <= time)
    }

    /// Returns whether the deadline of another agent's attempt has passed, and the ledger was not read since.
    #[must_use]
    pub fn needs_ledger_read(&self, now: Timestamp) -> bool {
        self.is_past_deadline(now)
            && self.runs_elsewhere()
            && !self.ledger_was_read
            && self.rules.enforce(Rule::ReadBeforeGivingUp)
    }

    /// Returns the pod whose attempt this run waits for.
    #[must_use]
    pub fn awaited_pod(&self) -> Option<&AwaitedPod> {
        if self.runs_elsewhere() {
            self.claimed_by.as_ref()
        } else {
            None
        }
    }

    /// Abandons the attempt if its pod has ended. `ended` maps the UID of a pod to a time: the attempts that it claimed
    /// until then have ended.
    pub fn apply_terminated_pods(&mut self, ended: &BTreeMap<String, Timestamp>) {
        let Some(pod) = self.awaited_pod() else {
            return;
        };
        let Some(ended_at) = ended.get(&pod.uid) else {
            return;
        };

        let was_claimed_before =
            pod.since <= *ended_at || !self.rules.enforce(Rule::MatchClaimTime);
        if !was_claimed_before {
            return;
        }
        if self.has_unanswered_retry {
            // The success of the earlier attempt stays.
            self.has_unanswered_retry = false;
        } else if let Some((_, stage)) = &mut self.last {
            *stage = AttemptStage::Abandoned;
        }
    }

    /// Records that the claim may be stored on some masters. The attempt counts as started, but no agent calls the app.
    pub fn mark_uncertain(&mut self) {
        self.claimed_by = None;
        self.ledger_was_read = false;
        if let Some((_, stage)) = self.last.as_mut() {
            *stage = AttemptStage::Started { here: false };
        }
    }

    /// Records the result of the attempt `nonce`. Results of earlier attempts are ignored.
    pub fn finish_attempt(&mut self, nonce: &str, outcome: Outcome) {
        if let Some((attempt, stage)) = &mut self.last
            && (attempt.nonce == nonce || !self.rules.enforce(Rule::MatchNonce))
        {
            *stage = AttemptStage::Finished(outcome);
        }
    }

    /// Records that the ledger refused the claim, because another attempt is already done.
    pub fn mark_refused(&mut self, result: &RunResult) {
        if let Some((_, stage)) = self.last.as_mut() {
            *stage = AttemptStage::Finished(outcome(result));
        }
        self.is_sealed = is_final_failure(result);
    }

    /// Returns whether the result must be read from the ledger, because this agent does not make the call.
    #[must_use]
    pub fn runs_elsewhere(&self) -> bool {
        self.has_unanswered_retry
            || matches!(self.last, Some((_, AttemptStage::Started { here: false })))
    }

    /// Returns the latest attempt, even if it has not started.
    #[must_use]
    pub fn attempt(&self) -> Option<&Attempt> {
        self.last.as_ref().map(|(attempt, _)| attempt)
    }

    /// Returns the attempt that is claimed or running, on any agent.
    #[must_use]
    pub fn running(&self) -> Option<&Attempt> {
        self.last
            .as_ref()
            .filter(|(_, stage)| !matches!(stage, AttemptStage::Finished(_)))
            .map(|(attempt, _)| attempt)
    }

    /// Returns the attempt that is claimed or running, unless its pod is known to have ended.
    pub(crate) fn live_attempt(&self) -> Option<&Attempt> {
        match self.last {
            Some((_, AttemptStage::Abandoned)) => None,
            _ => self.running(),
        }
    }

    /// Returns the attempt whose claim is in flight.
    #[must_use]
    pub fn claim_in_flight(&self) -> Option<&Attempt> {
        self.last
            .as_ref()
            .filter(|(_, stage)| *stage == AttemptStage::Claiming)
            .map(|(attempt, _)| attempt)
    }

    /// Returns whether the run has no attempt, or the app did not receive the latest one.
    #[must_use]
    pub fn is_not_started(&self) -> bool {
        match &self.last {
            None => true,
            Some((_, AttemptStage::Finished(outcome))) => outcome.kind == OutcomeKind::NotStarted,
            Some(_) => false,
        }
    }

    /// Returns the result of the latest attempt, if it has one.
    #[must_use]
    pub fn outcome(&self) -> Option<&Outcome> {
        match &self.last {
            Some((_, AttemptStage::Finished(outcome))) => Some(outcome),
            _ => None,
        }
    }
}

/// Returns the result that decides the next step of a run: a final result of any attempt, or else the result of the
/// latest attempt.
#[must_use]
pub fn deciding_result(record: &Record) -> Option<&RunResult> {
    // A startup task continues after a final failure. A master that has missed its deletion can bring it back.
    let is_superseded =
        |result: &RunResult| RecordId::is_startup(&record.id) && is_final_failure(result);
    record
        .results
        .iter()
        .find(|result| result.done && !is_superseded(result))
        .or_else(|| record.result(&record.nonce))
}

fn is_final_failure(result: &RunResult) -> bool {
    result.done && outcome(result).kind != OutcomeKind::Done
}

/// Parses a result. If its data cannot be read, only `done` counts.
fn outcome(result: &RunResult) -> Outcome {
    result.data.parse().unwrap_or_else(|error| Outcome {
        kind: if result.done {
            OutcomeKind::Rejected
        } else {
            OutcomeKind::Failed
        },
        reason: UNREADABLE_RESULT.to_owned(),
        // The parser quotes what it cannot read.
        message: Message::quote(error.to_string()).filtered(200),
        retry_after_ms: None,
        at: Timestamp::UNIX_EPOCH,
        output: None,
        log: None,
    })
}

#[cfg(test)]
mod tests;
