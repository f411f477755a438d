//! Invariants of the election and the ledger, checked against the real history.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use cabloy_redlock::core::NodeId;
use cabloy_redlock::model::ModelNode;
use cabloy_redlock::record::{Record, Records, RunResult};

/// Rules that must hold in every simulated history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Invariant {
    /// A token leads only once.
    TokenOnce,
    /// Tokens rise with each election. Without clocks, the order of the reads counts.
    TokenOrder,
    /// Only one agent or other Redlock client believes in a lease at a time (I1).
    OneLeader,
    /// A lease ends before the locks on which it rests. `OneLeader` follows from this.
    LeaseWithinLocks,
    /// Every later leader knows a claim that started.
    ClaimsKnown,
    /// Every later leader knows an acknowledged result.
    ResultsKnown,
    /// Every later leader knows the records that a leader has read.
    ReadingsKnown,
    /// No attempt starts if another one of the run is known to be done.
    DoneIsDone,
    /// An amnesiac node has no vote.
    AmnesiacsSilent,
    /// A claim starts only when a majority has stored it.
    ClaimMajority,
    /// If results or claims are lost, an agent reports `StateLost` before the next term.
    LossReported,
    /// If a majority is connected, an agent leads within a time limit.
    Liveness,
    /// After a leader hands over, the next one leads soon (I6).
    HandOver,
    /// After an edit of the masters, the newest set gets the ledger within a time limit. A mistyped one does not.
    Moved,
    /// A waiting agent sends each node at most one command per `ttl` (I8).
    IdleCost,
    /// Each request to the ledger gets an answer.
    Answered,

    // Invariants of the engine.
    /// All calls with one token come from one process (I3).
    OneCaller,
    /// No attempt starts twice (I4).
    AttemptOnce,
    /// Only one attempt of a run is active at a time, until its deadline.
    OneAttempt,
    /// No run continues after it is done, rejected, disabled or cancelled.
    FinishedStaysFinished,
    /// No tick is claimed before its time, by the median clock of the masters.
    NotAhead,
    /// No tick older than its window starts (I5).
    InWindow,
    /// A tick that runs after its window does not start while an older such tick runs.
    LateInOrder,
    /// No tick within its window is lost (I5).
    NoneLost,
    /// Ticks that must not overlap do not overlap before their deadlines.
    NoOverlap,
    /// If the app did a run while there were no faults, the run is reported as done.
    TrueVerdict,
    /// No schedule runs on a pod whose gate is shut.
    GateFirst,
    /// A gate opens only when the tasks for which it waits are done.
    GateWaits,
    /// After the last fault, each gate opens.
    GateOpens,
    /// An open gate never closes.
    GateStays,
    /// If a healthy pod has an open gate, such a pod leads, even while a new revision fails.
    SchedulesRun,
    /// An agent with old files leads for little more than a minute if another candidate has newer ones, and not again.
    CurrentLeader,
    /// A leader keeps its term if its files are less than a minute late, or if no pod gets newer ones.
    LeaderStays,
    /// A startup task runs on the code of its own revision.
    OwnRevision,
    /// A startup task that the files list as done does not run again (I7).
    StartupOnce,
    /// Attempts of a startup task do not overlap before their deadlines, whatever their revisions.
    OneMigration,
    /// No release starts a task after a newer one has done it, unless the user has rolled back since.
    ReleaseOrder,
    /// A startup task has at most one further round of attempts for each created pod.
    RoundPerPod,
    /// No run fails for a missing route if a workload has it.
    RouteFound,
    /// Without faults, a revision that lacks the route of a startup task is called once.
    AskedOnce,
    /// A startup task waits for the tasks in its `after`.
    TaskOrder,
    /// Tasks with `OncePerPod` are done in the pod before its gate opens. They run in order, one attempt at a time, and
    /// only once.
    OwnTasks,
    /// A tick runs only if it belongs to the current timetable, or to one that was replaced a short time ago.
    Edited,
    /// A run that is active when its schedule is edited gets a reported result.
    EditKeeps,
    /// A tick that was due is done, or skipped by the user's rule, or named to a person.
    Accounted,
    /// A tick that has waited for room runs.
    StaysAccepted,
    /// An open run needs attention exactly if no agent watches it.
    SilenceAlarms,
    /// A run with `onInterrupt: Retry` outlives its pod.
    InterruptRetried,
    /// A repair starts no tick that is done.
    RepairRepeatsNothing,
    /// Shards never take all room of the leader.
    RoomForOthers,
}

/// A broken invariant.
#[derive(Clone, Debug)]
pub struct Violation {
    /// The invariant.
    pub invariant: Invariant,
    /// Description of the failure.
    pub what: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}", self.invariant, self.what)
    }
}

/// Order of a claim: the token of the leader, and the number of the request in the simulation.
pub(crate) type Ballot = (u64, u64);

/// The true history of a run.
#[derive(Debug, Default)]
struct Run {
    /// The newest claim that started.
    started: Option<(Ballot, String)>,
    /// A leader asked to delete the record, so the invariants no longer apply.
    is_deleted: bool,
}

#[derive(Debug)]
struct Recorded {
    run: String,
    nonce: String,
    done: bool,
    lost: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Oracle {
    /// Records that each leader has read, by token.
    terms: BTreeMap<u64, Records>,
    elections: u64,
    newest_token: u64,
    runs: BTreeMap<String, Run>,
    recorded: Vec<Recorded>,
    /// Number of times that a majority has lost its data.
    pub(crate) losses: u64,
    /// No agent has reported the last loss yet.
    loss_unreported: bool,
}

/// Returns the claim of a record, as its leader wrote it there.
pub(crate) fn ballot(record: &Record) -> Ballot {
    record.data.parse().unwrap_or_default()
}

impl Oracle {
    pub(crate) fn led(&self) -> bool {
        self.elections > 0
    }

    /// Returns the number of terms.
    pub(crate) fn elections(&self) -> u64 {
        self.elections
    }

    /// Returns the number of recorded results. An agent that starts to read now must find them all.
    pub(crate) fn recorded(&self) -> usize {
        self.recorded.len()
    }

    pub(crate) fn newest_token(&self) -> u64 {
        self.newest_token
    }

    /// Starts a term. `must_know`, `losses` and `newest` are the number of results, the number of losses and the newest
    /// token at the time when the leader began to read.
    pub(crate) fn leads(
        &mut self,
        token: u64,
        in_order: bool,
        (must_know, losses, newest): (usize, u64, u64),
        records: &Records,
    ) -> Result<(), Violation> {
        if self.terms.contains_key(&token) {
            return broken(
                Invariant::TokenOnce,
                format!("token {token} leads for the second time"),
            );
        }
        // Without clocks, the order of the reads counts: a read that starts after a higher token leads finds no
        // majority.
        let newest = if in_order { self.newest_token } else { newest };
        // After a loss, a lower token is allowed. An app or the operator may have raised a token above the time of day,
        // and no node remembers it.
        if token < newest && self.losses == 0 {
            return broken(
                Invariant::TokenOrder,
                format!("token {token} leads after {newest}"),
            );
        }
        if self.loss_unreported && losses == self.losses {
            return broken(
                Invariant::LossReported,
                format!("token {token} leads, and nobody reported lost state"),
            );
        }
        self.newest_token = self.newest_token.max(token);
        self.terms.insert(token, records.clone());
        self.elections += 1;
        let runs = self.runs.keys().cloned().collect::<Vec<_>>();
        runs.iter().try_for_each(|run| self.claims_are_known(run))?;
        let known = |run: &str, nonce: &str| {
            records
                .get(run)
                .and_then(|run| run.result(nonce))
                .map(|result| result.done)
        };
        self.results_are_known(
            must_know,
            |_| true,
            known,
            &format!("the leader with token {token}"),
        )
    }

    /// Checks that each leader with a higher token, or a later claim, knows the newest started attempt.
    fn claims_are_known(&self, id: &str) -> Result<(), Violation> {
        let Some(Run {
            started: Some((claim, nonce)),
            is_deleted: false,
        }) = self.runs.get(id)
        else {
            return Ok(());
        };
        for (token, known) in self.terms.range(claim.0 + 1..) {
            if known.get(id).is_none_or(|known| ballot(known) < *claim) {
                return broken(
                    Invariant::ClaimsKnown,
                    format!("the leader with token {token} does not know of {nonce}"),
                );
            }
        }
        Ok(())
    }

    /// Checks that a leader knows the records that the leader before it has read, and that the next one knows this
    /// leader's records. Deleted records do not count, and neither do records from before a loss.
    pub(crate) fn readings_are_known(&self, token: u64) -> Result<(), Violation> {
        let here = self
            .terms
            .get_key_value(&token)
            .filter(|_| self.losses == 0);
        let before = self.terms.range(..token).next_back().zip(here);
        let after = here.zip(self.terms.range(token + 1..).next());
        for ((earlier, read), (later, known)) in before.into_iter().chain(after) {
            for (id, record) in read
                .iter()
                .filter(|(id, _)| !self.runs.get(*id).is_some_and(|run| run.is_deleted))
            {
                let has = |known: &Arc<Record>| {
                    let result = |result: &RunResult| {
                        known
                            .result(&result.nonce)
                            .is_some_and(|known| known.done || !result.done)
                    };
                    ballot(known) >= ballot(record) && record.results.iter().all(result)
                };
                if !known.get(id).is_some_and(has) {
                    let what = format!(
                        "the leader with token {later} does not know of {id} what {earlier} \
                         has read"
                    );
                    return broken(Invariant::ReadingsKnown, what);
                }
            }
        }
        Ok(())
    }

    /// Checks that the first `count` results of the relevant runs are `known`.
    fn results_are_known(
        &self,
        count: usize,
        of_interest: impl Fn(&str) -> bool,
        known: impl Fn(&str, &str) -> Option<bool>,
        to: &str,
    ) -> Result<(), Violation> {
        for Recorded {
            run,
            nonce,
            done,
            lost,
        } in &self.recorded[..count]
        {
            let is_deleted = self.runs.get(run).is_some_and(|run| run.is_deleted);
            if *lost || is_deleted || !of_interest(run) {
                continue;
            }
            if known(run, nonce).is_none_or(|known| *done && !known) {
                return broken(
                    Invariant::ResultsKnown,
                    format!("{to} does not know the result of {nonce}"),
                );
            }
        }
        Ok(())
    }

    /// Records an acknowledged claim. `before` is the number of results when the claim was sent.
    pub(crate) fn started(
        &mut self,
        id: &str,
        claim: Ballot,
        nonce: &str,
        before: usize,
    ) -> Result<(), Violation> {
        let done = |recorded: &&Recorded| {
            recorded.run == id && recorded.done && !recorded.lost && recorded.nonce != nonce
        };
        let done = self.recorded[..before].iter().find(done);
        let run = self.runs.entry(id.to_owned()).or_default();
        if let Some(done) = done.filter(|_| !run.is_deleted) {
            return broken(
                Invariant::DoneIsDone,
                format!("{nonce} started, though {} was done before", done.nonce),
            );
        }
        if run
            .started
            .as_ref()
            .is_none_or(|(newest, _)| *newest < claim)
        {
            run.started = Some((claim, nonce.to_owned()));
        }
        self.claims_are_known(id)
    }

    /// Returns the newest claim that started.
    pub(crate) fn newest(&self, id: &str) -> Option<Ballot> {
        self.runs
            .get(id)
            .filter(|run| !run.is_deleted)?
            .started
            .as_ref()
            .map(|(claim, _)| *claim)
    }

    pub(crate) fn finished(&mut self, run: &str, nonce: &str, done: bool) {
        self.recorded.push(Recorded {
            run: run.to_owned(),
            nonce: nonce.to_owned(),
            done,
            lost: false,
        });
    }

    /// Returns whether an attempt is recorded as done.
    pub(crate) fn is_done(&self, run: &str) -> bool {
        self.recorded
            .iter()
            .any(|recorded| recorded.run == run && recorded.done && !recorded.lost)
    }

    /// Excludes a run from the invariants.
    pub(crate) fn delete(&mut self, id: &str) {
        self.runs.entry(id.to_owned()).or_default().is_deleted = true;
    }

    /// Checks a reading of the ledger. `before` is the number of results when the read was sent, and `claims` are the
    /// newest claims that had started by then.
    pub(crate) fn check_read(
        &self,
        ids: &[String],
        records: &[Record],
        before: usize,
        claims: &[Option<Ballot>],
    ) -> Result<(), Violation> {
        let find = |id: &str| records.iter().find(|record| record.id == id);
        for (id, claim) in ids.iter().zip(claims) {
            let is_deleted = self.runs.get(id).is_some_and(|run| run.is_deleted);
            if let Some(claim) = claim
                && !is_deleted
                && find(id).is_none_or(|record| ballot(record) < *claim)
            {
                return broken(
                    Invariant::ClaimsKnown,
                    format!("a read of {id} does not find the claim {claim:?}"),
                );
            }
        }
        let known = |run: &str, nonce: &str| {
            find(run)
                .and_then(|run| run.result(nonce))
                .map(|result| result.done)
        };
        self.results_are_known(
            before,
            |run| ids.iter().any(|id| id == run),
            known,
            "a read",
        )
    }

    /// Records that no majority of the nodes is intact any more. Claims and results that no node holds are lost. If
    /// `lost` is set, an agent must report that. During the recovery from an earlier loss, no second report is needed.
    pub(crate) fn lose(&mut self, lost: bool, nodes: &[&ModelNode]) {
        self.losses += 1;
        let mut any = false;
        let holds = |test: &dyn Fn(&Record) -> bool, id: &str| {
            nodes
                .iter()
                .any(|node| node.state().record(id).is_some_and(test))
        };
        for (id, run) in &mut self.runs {
            any |= run
                .started
                .take_if(|(claim, _)| !holds(&|record| ballot(record) >= *claim, id))
                .is_some();
        }
        for recorded in &mut self.recorded {
            let Recorded {
                run, nonce, done, ..
            } = &*recorded;
            let gone = !holds(
                &|record| {
                    record
                        .result(nonce)
                        .is_some_and(|known| known.done || !done)
                },
                run,
            );
            any |= gone && !recorded.lost;
            recorded.lost |= gone;
        }
        self.loss_unreported |= any && lost;
    }

    /// Records that all former masters are given up. Tokens continue at `clock_ms`, the time of day on the new ones. So
    /// nobody can know the terms above it.
    pub(crate) fn give_up_masters(&mut self, clock_ms: u64) {
        self.terms.retain(|token, _| *token <= clock_ms);
    }

    /// Records that an agent has reported the loss.
    pub(crate) fn loss_reported(&mut self) {
        self.loss_unreported = false;
    }
}

pub(crate) fn broken<T>(invariant: Invariant, what: String) -> Result<T, Violation> {
    Err(Violation { invariant, what })
}

/// Times until which locks really last, by token and node.
#[derive(Debug, Default)]
pub(crate) struct Locks(BTreeMap<u64, BTreeMap<NodeId, u64>>);

impl Locks {
    pub(crate) fn set(&mut self, token: u64, node: NodeId, until: u64) {
        self.0.entry(token).or_default().insert(node, until);
        while self.0.len() > 8 {
            self.0.pop_first();
        }
    }

    /// Returns the time until which a majority of a set keeps the lock. `None` if the token is too old.
    pub(crate) fn majority_until(&self, token: u64, set: Range<NodeId>) -> Option<u64> {
        let locks = self.0.get(&token)?;
        let mut until: Vec<_> = set.map(|node| locks.get(&node).copied()).collect();
        until.sort_unstable_by(|a, b| b.cmp(a));
        Some(until[until.len() / 2].unwrap_or_default())
    }
}
