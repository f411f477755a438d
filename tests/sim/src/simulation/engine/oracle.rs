//! Records what really ran in every app, and checks the invariants of the engine.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_engine::any_pod;
use cabloy_engine::core::{CallRequest, Kind};
use cabloy_engine::record_id::RecordId;
use cabloy_engine::runs::{Outcome, OutcomeKind};
use cabloy_engine::schedule::RunKey;
use cabloy_model::enums::{CatchUpPolicy, Gate, Overlap, StartupRun};
use cabloy_model::files::agent_config::{AgentFile, Schedule};
use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::reports::agent_status::ScheduleStatus;
use cabloy_redlock::ledger::Put;
use cabloy_redlock::record::RunResult;
use jiff::Timestamp;

use super::workload::task_revision;
use crate::clock::{MS, Time};
use crate::invariants::{Invariant, Violation, broken};
use crate::profile::Clocks;
use crate::simulation::{NodeId, PodId, Simulation, nanos};

/// Ticks up to this late run under every catch-up policy (`schedule/catch_up.rs`).
const ON_TIME_TOLERANCE: Time = 10_000 * MS;

/// A jump of a node's clock into the past, which an agent may not have noticed yet.
#[derive(Debug)]
struct SetBack {
    node: NodeId,
    by: Time,
    noticed_at: Time,
}

#[derive(Debug, Default)]
pub(crate) struct RunOracle {
    /// Runs of schedules with `runs_latest` that have begun, also before a loss of data.
    begun_ticks: BTreeSet<String>,
    /// Runs whose ticks fall into an outage, each with the run of an older tick in the same outage.
    pub(super) older_late_runs: BTreeMap<String, String>,
    runs: BTreeMap<String, Run>,
    /// Latest time that the median of the nodes' clocks has shown.
    high: i128,
    /// Clocks that have been set back lately.
    set_backs: Vec<SetBack>,
    /// The process that has claimed the calls with a token.
    callers: BTreeMap<u64, (PodId, u32)>,
    /// Nonces of claims, and the number of losses when they were sent.
    sent: BTreeMap<String, u64>,
    /// Nonces of claims, with the agent that sent them and the time.
    senders: BTreeMap<String, (PodId, u32, Time)>,
    /// Nonce of the last attempt that was claimed for a delegate, by run.
    assigned: BTreeMap<String, String>,
    /// Time of day minus each pod's own clock, by the last discovery that it has answered.
    pub(super) roll_offsets: BTreeMap<PodId, i128>,
    losses: u64,
    /// True if a pod's gate is open.
    open: BTreeMap<PodId, bool>,
    /// Time at which each schedule was first seen, as the last leader reports it.
    created: BTreeMap<String, Timestamp>,
    /// Startup tasks with a recorded result.
    done: BTreeSet<String>,
    /// Start of the time without faults.
    calm_since: Option<Timestamp>,
    /// State of the `OncePerPod` tasks in the present process, by pod and run.
    own: BTreeMap<(PodId, String), InstanceTaskState>,
    /// All timetables that each schedule has had.
    timetables: BTreeMap<String, Vec<Timetable>>,
}

/// State of a startup task with `OncePerPod`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum InstanceTaskState {
    /// The agent waits for an answer.
    Runs,
    Failed,
    Done,
}

/// Interval of a schedule, since an edit.
#[derive(Debug)]
struct Timetable {
    /// Time of the edit, by the masters' clocks.
    since: i128,
    /// Interval in milliseconds. `None` while the schedule is suspended.
    every: Option<u64>,
    /// There were no faults, so all agents got the edit at once.
    calm: bool,
    /// Time by which the masters' clocks have jumped ahead while the edit could still be on its way.
    jumped: i128,
}

impl Timetable {
    /// Returns the time by the masters' clocks at which each leader has the edit. Files arrive within one ttl, and no
    /// agent is paused for more than three.
    fn arrival(&self, ttl: i128) -> i128 {
        if self.calm {
            self.since
        } else {
            self.since + self.jumped + 4 * ttl
        }
    }
}

/// The true history of a run.
#[derive(Debug, Default)]
struct Run {
    attempts: Vec<Attempt>,
    /// A final result is recorded.
    is_final: bool,
    /// The verdict that a leader reported.
    over: Option<Verdict>,
    edited: Edits,
    /// An app has answered with 404.
    has_missed_route: bool,
}

/// Edits of the schedule during a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Edits {
    /// No relevant edit.
    #[default]
    None,
    /// An attempt was claimed while there were no faults. No edit yet.
    Claimed,
    /// The schedule was edited after the claim.
    Kept,
    /// The schedule was removed.
    TakenOut,
}

#[derive(Debug)]
struct Attempt {
    number: u32,
    nonce: String,
    deadline: Timestamp,
    /// The app runs it.
    runs: bool,
    ended: Option<OutcomeKind>,
    /// It started while there were no faults.
    calm: bool,
}

/// Converts nanoseconds since 1970.
pub(crate) fn time(nanos: i128) -> Timestamp {
    Timestamp::from_nanosecond(nanos).unwrap_or(Timestamp::UNIX_EPOCH)
}

impl RunOracle {
    pub(crate) fn new(file: &AgentFile) -> Self {
        let first = |schedule: &Schedule| {
            (
                schedule.name.clone(),
                vec![Timetable {
                    since: 0,
                    every: schedule.every_ms,
                    calm: false,
                    jumped: 0,
                }],
            )
        };
        Self {
            timetables: file.schedules.iter().map(first).collect(),
            ..Self::default()
        }
    }

    pub(super) fn losses(&self) -> u64 {
        self.losses
    }

    pub(super) fn high(&self) -> Timestamp {
        time(self.high)
    }

    /// Forgets all runs, because no majority is intact. The invariants do not apply to them any more.
    pub(crate) fn lose(&mut self) {
        self.losses += 1;
        self.runs.clear();
    }

    /// Forgets all runs except those that a running agent still calls.
    pub(super) fn keep_only(&mut self, nonces: &BTreeSet<String>) {
        self.runs.retain(|_, run| {
            run.attempts
                .iter()
                .any(|attempt| nonces.contains(&attempt.nonce))
        });
    }

    /// Resets the pod's state for a new process of the agent: its gate is shut.
    pub(super) fn process_ends(&mut self, pod: PodId) {
        self.open.remove(&pod);
        self.own.retain(|(of, _), _| *of != pod);
    }

    /// Marks attempts whose results need no report.
    pub(super) fn are_unreported(&mut self, nonces: &BTreeSet<String>) {
        self.runs
            .values_mut()
            .flat_map(|run| &mut run.attempts)
            .filter(|attempt| nonces.contains(&attempt.nonce))
            .for_each(|attempt| attempt.calm = false);
    }

    /// Records the end of a call for a task with `OncePerPod`.
    pub(super) fn own_ends(&mut self, pod: PodId, run: String, done: bool) {
        self.own.insert(
            (pod, run),
            if done {
                InstanceTaskState::Done
            } else {
                InstanceTaskState::Failed
            },
        );
    }

    /// Returns the runs of a schedule's ticks.
    fn ticks_of(&mut self, name: &str) -> impl Iterator<Item = &mut Run> {
        let of = move |id: &str| matches!(RecordId::parse_run(id), Some((of, RunKey::Tick(_))) if of == name);
        self.runs
            .iter_mut()
            .filter(move |(id, _)| of(id))
            .map(|(_, run)| run)
    }

    /// Records that a schedule was removed. Its runs get no report.
    pub(super) fn taken_out(&mut self, name: &str) {
        self.ticks_of(name)
            .for_each(|run| run.edited = Edits::TakenOut);
    }

    /// Records a new interval of a schedule, or `None`.
    pub(super) fn edited(&mut self, name: &str, since: i128, every: Option<u64>) {
        let calm = self.calm_since.is_some();
        self.timetables
            .entry(name.to_owned())
            .or_default()
            .push(Timetable {
                since,
                every,
                calm,
                jumped: 0,
            });
        if calm {
            let goes_on = |run: &&mut Run| run.edited == Edits::Claimed && run.over.is_none();
            self.ticks_of(name)
                .filter(goes_on)
                .for_each(|run| run.edited = Edits::Kept);
        }
    }

    pub(super) fn ends(&mut self, run: &str, nonce: &str, kind: OutcomeKind) {
        let attempts = self
            .runs
            .get_mut(run)
            .into_iter()
            .flat_map(|run| &mut run.attempts);
        for attempt in attempts.filter(|attempt| attempt.nonce == nonce) {
            (attempt.runs, attempt.ended) = (false, Some(kind));
        }
    }

    pub(super) fn misses_route(&mut self, run: &str) {
        self.runs
            .entry(run.to_owned())
            .or_default()
            .has_missed_route = true;
    }

    pub(super) fn shows(&mut self, status: &ScheduleStatus) {
        self.created.insert(status.name.clone(), status.created);
    }

    /// Returns the tasks and revisions that are recorded as done.
    pub(super) fn startups_done(&self) -> Vec<(String, String)> {
        self.done
            .iter()
            .filter_map(|id| id.strip_prefix("u/")?.split_once('/'))
            .map(|(task, revision)| (task.to_owned(), revision.to_owned()))
            .collect()
    }

    /// Records a leader's report that a startup task is done. After a loss, such a report may be about lost data.
    pub(super) fn reports_done(&mut self, id: String) {
        if self.losses == 0 {
            self.runs.entry(id).or_default().over = Some(Verdict::Done);
        }
    }

    /// Returns whether a leader has reported the result of a run.
    pub(crate) fn is_reported(&self, id: &str) -> bool {
        self.runs.get(id).is_some_and(|run| run.over.is_some())
    }

    pub(super) fn all_is_well(&mut self) {
        self.calm_since = Some(self.high());
    }

    /// Returns the time from which no tick of a schedule may be missing.
    fn settled_since(&self, name: &str, slack: i128) -> Timestamp {
        match self.timetables.get(name).map(Vec::as_slice) {
            Some([.., _, last]) if last.calm => time(last.since + slack),
            // There may have been no leader at the edit, and for some time after it.
            Some([.., _, _]) => self.calm_since.unwrap_or(Timestamp::MAX),
            // The caller uses the time at which the schedule was first seen instead.
            _ => Timestamp::MIN,
        }
    }

    /// Returns whether an app has ever done the task.
    fn was_done(&self, id: &str) -> bool {
        let done = |attempt: &Attempt| attempt.ended == Some(OutcomeKind::Done);
        self.done.contains(id)
            || self
                .runs
                .get(id)
                .is_some_and(|run| run.attempts.iter().any(done))
    }
}

impl Simulation {
    /// Returns the true median of the nodes' clocks.
    pub(crate) fn now_by_median(&mut self) -> i128 {
        let now = self.median_without(&[]);
        self.run_oracle.high = self.run_oracle.high.max(now);
        now
    }

    /// Returns the median that the nodes' clocks would have without these jumps.
    fn median_without(&self, set_backs: &[SetBack]) -> i128 {
        self.median_with_offsets(|node| {
            set_backs
                .iter()
                .filter(|set_back| set_back.node == node)
                .map(|set_back| i128::from(set_back.by))
                .sum()
        })
    }

    fn median_with_offsets(&self, offset: impl Fn(NodeId) -> i128) -> i128 {
        let clock = |node| i128::from(self.shows(node).as_nanos()) + offset(node);
        let mut clocks: Vec<_> = self.ledger_set().map(clock).collect();
        clocks.sort_unstable();
        clocks[clocks.len() / 2]
    }

    /// Records a jump ahead. It makes ticks of the former timetable due, and brings no edit sooner.
    fn delay_edits(&mut self, node: NodeId, by: i64) {
        let before =
            self.median_with_offsets(|other| if other == node { -i128::from(by) } else { 0 });
        let jump = self.median_without(&[]) - before;
        let ttl = i128::from(nanos(self.plan.ttl));
        for table in self.run_oracle.timetables.values_mut().flatten() {
            if before <= table.arrival(ttl) {
                table.jumped += jump;
            }
        }
    }

    /// Returns how far an agent's time of day may be ahead of the median: the drift between two replies.
    pub(super) fn slack(&self) -> i128 {
        let ttl = i128::from(nanos(self.longest_ttl));
        let part = match self.plan.clocks {
            Clocks::Kept => ttl / 50,
            Clocks::Loose => ttl / 5,
            // An agent notices a jump with the next reply.
            Clocks::Jump => ttl * 3 / 2,
        };
        part + i128::from(5 * MS)
    }

    /// Records the jump of a clock. If it is set back, the leader uses its old time until the next reply, for one lease
    /// at most. Meanwhile that time forms a majority with each other clock that is ahead, or jumps ahead.
    pub(crate) fn clock_has_jumped(&mut self, node: NodeId, by: i64) {
        if by > 0 {
            self.delay_edits(node, by);
        }
        let now = self.now;
        let set_backs = &mut self.run_oracle.set_backs;
        set_backs.retain(|set_back| set_back.noticed_at > now);
        if by < 0 {
            set_backs.push(SetBack {
                node,
                by: by.unsigned_abs(),
                noticed_at: now + nanos(self.longest_ttl) * 3 / 2,
            });
        }
        if let Some(latest) = self.run_oracle.set_backs.last() {
            let believed = self.median_without(&self.run_oracle.set_backs);
            let last_believed = believed + i128::from(latest.noticed_at - now);
            self.run_oracle.high = self.run_oracle.high.max(last_believed);
        }
    }

    pub(super) fn is_past(&mut self, time: Timestamp) -> bool {
        self.now_by_median();
        self.run_oracle.high + self.slack() >= time.as_nanosecond()
    }

    /// Checks the claims that an agent sends: each tick must be due by the masters' clocks.
    pub(super) fn claims(&mut self, pod: PodId, puts: &[Put]) -> Result<(), Violation> {
        for put in puts {
            let Some((_, run_key)) = RecordId::parse_run(&put.id) else {
                if put.attempt > 0 {
                    self.note_sent(pod, put);
                    self.startup_is_claimed(pod, put);
                }
                continue;
            };
            if let Some(tick) = run_key.tick()
                && !self.is_past(tick)
            {
                let now = self.run_oracle.high();
                return broken(
                    Invariant::NotAhead,
                    format!("a{pod} claims {tick} when it is {now} by the masters"),
                );
            }
            if self.run_oracle.calm_since.is_some() {
                let run = self.run_oracle.runs.entry(put.id.clone()).or_default();
                if run.edited == Edits::None {
                    run.edited = Edits::Claimed;
                }
            }
            self.note_sent(pod, put);
        }
        Ok(())
    }

    fn note_sent(&mut self, pod: PodId, put: &Put) {
        self.log_event(|| format!("a{pod} claims {} #{} as {}", put.id, put.attempt, put.nonce));
        let losses = self.run_oracle.losses;
        self.run_oracle.sent.insert(put.nonce.clone(), losses);
        self.run_oracle
            .senders
            .insert(put.nonce.clone(), (pod, self.pods[pod].process, self.now));
        if put.id.starts_with("s/") && any_pod::ticket(&put.nonce).is_some() {
            self.run_oracle
                .assigned
                .insert(put.id.clone(), put.nonce.clone());
        }
    }

    /// Checks a call under a token, and records its attempt.
    pub(super) fn begins(
        &mut self,
        pod: PodId,
        start: &CallRequest,
        token: u64,
    ) -> Result<(), Violation> {
        let CallRequest { kind, name, .. } = start;
        let nonce = &start.attempt.nonce;
        let caller = self
            .run_oracle
            .senders
            .get(nonce)
            .filter(|_| any_pod::ticket(nonce).is_some())
            .map_or((pod, self.pods[pod].process), |(pod, process, _)| {
                (*pod, *process)
            });
        if *self.run_oracle.callers.entry(token).or_insert(caller) != caller {
            return broken(
                Invariant::OneCaller,
                format!("a{pod} calls under {token}, as another process has before"),
            );
        }
        match kind {
            Kind::Schedule => self.schedule_begins(pod, start)?,
            Kind::Startup => {
                self.startup_begins(pod, name, &start.run)?;
                self.no_other_revision_runs(pod, start)?;
                self.count_startup_call(start)?;
            }
        }
        self.attempt_begins(pod, start)
    }

    /// Returns whether the caller's clock has kept pace with the masters since the claim. Otherwise it may call when the
    /// deadline has passed for everyone else. Only the caller's clock counts: a delegate must refuse the late start of a
    /// leader that has slept.
    fn keeps_time(&mut self, pod: PodId, start: &CallRequest) -> bool {
        let sender = self.run_oracle.senders.get(&start.attempt.nonce);
        let has_slept = sender.is_some_and(|(_, _, sent)| self.pods[pod].resumed > *sent);
        self.plan.clocks != Clocks::Jump && !has_slept && !self.misses_jump(pod, start)
    }

    /// Returns whether the masters' time has jumped past the deadline since the claim, and nothing has shown that to the
    /// caller yet. It cannot distinguish this from a world without the jump. A leader learns the time from each reply,
    /// and a delegate only from a discovery.
    fn misses_jump(&mut self, pod: PodId, start: &CallRequest) -> bool {
        let nonce = &start.attempt.nonce;
        let deadline = start.attempt.deadline;
        let Some(&(_, _, sent)) = self.run_oracle.senders.get(nonce) else {
            return false;
        };
        let mut jumped = (0..self.nodes.len()).filter(|node| self.nodes[*node].jumped > sent);
        let is_unaware = if any_pod::ticket(nonce).is_some() {
            let clock = i128::from(self.pods[pod].clock.read(self.now).as_nanos());
            let offset = self.run_oracle.roll_offsets.get(&pod);
            let is_told = offset.is_none_or(|offset| clock + offset >= deadline.as_nanosecond());
            jumped.next().is_some() && !is_told
        } else {
            jumped.any(|node| self.pods[pod].tainted[node])
        };
        is_unaware && self.is_past(deadline)
    }

    /// Returns whether a call may start beside an attempt with this deadline: the earlier of both has reached its own.
    fn may_meet(&mut self, start: &CallRequest, deadline: Timestamp) -> bool {
        self.is_past(deadline) || start.attempt.deadline < deadline && self.races_deadline(start)
    }

    /// If clocks drift beyond the bound, a delegate may still start in the moment in which the leader sees the deadline.
    /// The leader's next attempt may then run, or have ended already.
    fn races_deadline(&mut self, start: &CallRequest) -> bool {
        let distance = self.now_by_median() - start.attempt.deadline.as_nanosecond();
        self.plan.clocks == Clocks::Loose && distance.abs() <= self.slack()
    }

    /// Records that an app starts an attempt, by a call or a query.
    pub(super) fn attempt_begins(
        &mut self,
        pod: PodId,
        start: &CallRequest,
    ) -> Result<(), Violation> {
        let CallRequest {
            id, attempt, kind, ..
        } = start;
        let what = format!("{id} #{}", attempt.number);
        // The invariants do not apply to claims from before a loss.
        if self.run_oracle.sent.get(&attempt.nonce) != Some(&self.run_oracle.losses) {
            return Ok(());
        }
        let timely = self.keeps_time(pod, start);
        let is_race = any_pod::ticket(&attempt.nonce).is_some() && self.races_deadline(start);
        let run = self.run_oracle.runs.entry(id.clone()).or_default();
        if run.is_final && timely && !is_race {
            return broken(
                Invariant::FinishedStaysFinished,
                format!("{what} starts after a final result"),
            );
        }
        if let Some(verdict) = run.over.filter(|_| *kind == Kind::Startup && timely) {
            return broken(
                Invariant::FinishedStaysFinished,
                format!("{what} starts, but was reported as {verdict:?}"),
            );
        }
        if run
            .attempts
            .iter()
            .any(|earlier| earlier.number == attempt.number)
        {
            return broken(
                Invariant::AttemptOnce,
                format!("{what} starts for the second time"),
            );
        }
        let other = run
            .attempts
            .iter()
            .find(|earlier| earlier.runs && timely)
            .map(|earlier| (earlier.number, earlier.deadline));
        if let Some((other, deadline)) = other
            && !self.may_meet(start, deadline)
        {
            return broken(
                Invariant::OneAttempt,
                format!("{what} starts beside attempt {other}, which has until {deadline}"),
            );
        }
        let calm = self.run_oracle.calm_since.is_some();
        if let Some(run) = self.run_oracle.runs.get_mut(id) {
            let number = attempt.number;
            let nonce = attempt.nonce.clone();
            run.attempts.push(Attempt {
                number,
                nonce,
                deadline: attempt.deadline,
                runs: true,
                ended: None,
                calm,
            });
        }
        Ok(())
    }

    fn schedule_begins(&mut self, pod: PodId, start: &CallRequest) -> Result<(), Violation> {
        if !self.run_oracle.open.get(&pod).is_some_and(|open| *open) {
            return broken(
                Invariant::GateFirst,
                format!("app {pod} runs {} before its gate is open", start.id),
            );
        }
        let Some((name, RunKey::Tick(tick))) = RecordId::parse_run(&start.id) else {
            return Ok(());
        };
        let Some(schedule) = self.schedule(name).cloned() else {
            return Ok(());
        };
        self.begins_in_time(&schedule, tick, start)?;
        self.begins_in_order(start)?;
        self.is_in_force(name, tick, start)?;
        if matches!(schedule.overlap, Overlap::AllowAll | Overlap::CancelOther)
            || self.plan.clocks == Clocks::Jump
            || !self.keeps_time(pod, start) && self.is_past(start.attempt.deadline)
        {
            return Ok(());
        }
        let busy: Vec<_> = self
            .run_oracle
            .runs
            .iter()
            .filter(|(id, run)| **id != start.id && run.edited != Edits::TakenOut).filter(
            |(id, _)| matches!(RecordId::parse_run(id), Some((of, RunKey::Tick(_))) if of == name),
        )
            .flat_map(|(id, run)| run.attempts.iter().map(move |attempt| (id, attempt)))
            .filter(|(_, attempt)| attempt.runs)
            .map(|(id, attempt)| (id.clone(), attempt.deadline))
            .collect();
        for (other, deadline) in busy {
            if !self.may_meet(start, deadline) {
                return broken(
                    Invariant::NoOverlap,
                    format!(
                        "{} starts beside {other}, which has until {deadline}",
                        start.id
                    ),
                );
            }
        }
        Ok(())
    }

    /// Checks that a tick from an outage does not start beside an older one.
    fn begins_in_order(&self, start: &CallRequest) -> Result<(), Violation> {
        if let Some(older) = self.run_oracle.older_late_runs.get(&start.id)
            && let Some(run) = self.run_oracle.runs.get(older)
            && run.attempts.iter().any(|attempt| attempt.runs)
        {
            return broken(
                Invariant::LateInOrder,
                format!("{} starts while {older} runs", start.id),
            );
        }
        Ok(())
    }

    /// Checks I5: no tick older than its window starts, unless it has waited for room since, or it is the latest and
    /// has never begun.
    fn begins_in_time(
        &mut self,
        schedule: &Schedule,
        tick: Timestamp,
        start: &CallRequest,
    ) -> Result<(), Violation> {
        let waits = matches!(schedule.overlap, Overlap::BufferOne | Overlap::BufferAll);
        if schedule.runs_latest && self.run_oracle.begun_ticks.insert(start.id.clone()) {
            return Ok(());
        }
        if waits || start.attempt.number > 1 || self.plan.clocks != Clocks::Kept {
            return Ok(());
        }
        let window = match schedule.catch_up.policy {
            CatchUpPolicy::None => 0,
            CatchUpPolicy::Latest | CatchUpPolicy::All => schedule.catch_up.window_ms * MS,
        };
        // A claim can take until the end of the lease. Clocks drift, and ticks have jitter.
        let late =
            window.max(ON_TIME_TOLERANCE) + 2 * nanos(self.longest_ttl) + schedule.jitter_ms * MS;
        let age = self.now_by_median() - tick.as_nanosecond();
        let is_accepted = |pod| {
            self.stored_state(pod, &schedule.name)
                .is_some_and(|state| state.accepted.contains(&tick))
        };
        if age > i128::from(late) && !(0..self.pods.len()).any(is_accepted) {
            return broken(
                Invariant::InWindow,
                format!("{} starts {} ms late", start.id, age / i128::from(MS)),
            );
        }
        Ok(())
    }

    /// Checks that a tick belongs to the current timetable, or to one that the leader still had to use. After a pause
    /// of the whole machine, the leader's clock is behind by that pause until the next reply.
    fn is_in_force(
        &self,
        name: &str,
        tick: Timestamp,
        start: &CallRequest,
    ) -> Result<(), Violation> {
        let Some(tables) = self.run_oracle.timetables.get(name) else {
            return Ok(());
        };
        if start.attempt.number > 1 || self.plan.clocks == Clocks::Jump {
            return Ok(());
        }
        let slack = self.slack();
        let way = i128::from(nanos(self.plan.ttl));
        let until = |next: &Timetable| next.arrival(way) + slack;
        // Only the pause of a machine, which lasts up to three leases, lets a leader's clock fall behind.
        let behind = if self.plan.clocks == Clocks::Kept {
            way
        } else {
            3 * way
        };
        let is_of = |(at, table): (usize, &Timetable)| {
            let fits = |every: u64| tick.as_nanosecond() % i128::from(every * MS) == 0;
            table.every.is_some_and(fits)
                && tick.as_nanosecond() >= table.since - slack - behind
                && tables
                    .get(at + 1)
                    .is_none_or(|next| tick.as_nanosecond() <= until(next))
        };
        if tables.iter().enumerate().any(is_of) {
            return Ok(());
        }
        broken(
            Invariant::Edited,
            format!(
                "{} starts, of a timetable that is not in force: {tables:?}",
                start.id
            ),
        )
    }

    /// Checks the start of a task with `OncePerPod`.
    pub(super) fn own_begins(&mut self, pod: PodId, start: &CallRequest) -> Result<(), Violation> {
        let id = start.id.clone();
        let what = format!("{} #{} of pod {pod}", start.id, start.attempt.number);
        if let Some(before) = self.not_done_before(pod, &start.name) {
            return broken(
                Invariant::OwnTasks,
                format!("{what} starts before {before} is done"),
            );
        }
        match self
            .run_oracle
            .own
            .insert((pod, id), InstanceTaskState::Runs)
        {
            Some(other @ (InstanceTaskState::Runs | InstanceTaskState::Done)) => broken(
                Invariant::OwnTasks,
                format!("{what} starts beside or after another attempt: {other:?}"),
            ),
            _ => Ok(()),
        }
    }

    /// Returns a task in the `after` of `task` that is not done.
    fn not_done_before(&self, pod: PodId, task: &str) -> Option<String> {
        let task = self.hosts[pod]
            .file
            .startups
            .iter()
            .find(|startup| startup.name == task)?;
        let mut before = task.after.iter();
        before.find_map(|before| self.missing_run(pod, before))
    }

    /// Returns the run of a task that the pod needs, if no app has done it.
    fn missing_run(&self, pod: PodId, task: &str) -> Option<String> {
        let host = &self.hosts[pod];
        let id = |revision: &str| RecordId::Startup(task, revision).to_string();
        let own = id(&host.task_revision());
        // A worker with its own image relies on the release of web that its file has shown.
        let is_done_by_web = || {
            let mut releases = 1..=self.revision;
            releases.any(|release| self.run_oracle.was_done(&id(&task_revision(release))))
        };
        let shares_image = host.task_revision() == task_revision(host.revision);
        let is_done = self.run_oracle.was_done(&own)
            || (host.program.lacks_routes() && !shares_image && is_done_by_web());
        (self.run_oracle.losses == 0 && !is_done).then_some(own)
    }

    /// Checks that no other revision of the task runs before its deadline.
    fn no_other_revision_runs(&mut self, pod: PodId, start: &CallRequest) -> Result<(), Violation> {
        let is_before_loss =
            self.run_oracle.sent.get(&start.attempt.nonce) != Some(&self.run_oracle.losses);
        if is_before_loss || !self.keeps_time(pod, start) {
            return Ok(());
        }
        let is_other = |id: &str| {
            id != start.id
                && matches!(RecordId::parse(id), Some(RecordId::Startup(task, _)) if *task == *start.name)
        };
        let others = self.run_oracle.runs.iter().filter(|(id, _)| is_other(id));
        let attempts =
            others.flat_map(|(id, run)| run.attempts.iter().map(move |attempt| (id, attempt)));
        let running: Vec<_> = attempts
            .filter(|(_, attempt)| attempt.runs)
            .map(|(id, attempt)| (id.clone(), attempt.deadline))
            .collect();
        for (other, deadline) in running {
            if !self.may_meet(start, deadline) {
                let what = format!(
                    "{} starts beside {other}, which has until {deadline}",
                    start.id
                );
                return broken(Invariant::OneMigration, what);
            }
        }
        Ok(())
    }

    fn startup_begins(&mut self, pod: PodId, task: &str, revision: &str) -> Result<(), Violation> {
        let own = self.hosts[pod].task_revision();
        if revision != own {
            return broken(
                Invariant::OwnRevision,
                format!("app {pod} of {own} runs {task} of {revision}"),
            );
        }
        let file = &self.hosts[pod].file;
        if file
            .operator_state
            .startups
            .get(task)
            .is_some_and(|done| done.iter().any(|done_revision| done_revision == revision))
        {
            return broken(
                Invariant::StartupOnce,
                format!("app {pod} runs {task}, which its files say is done"),
            );
        }
        match self.not_done_before(pod, task) {
            Some(id) => broken(
                Invariant::TaskOrder,
                format!("app {pod} runs {task} before {id} is done"),
            ),
            None => Ok(()),
        }
    }

    /// Checks a change of a gate.
    pub(super) fn gate_shows(
        &mut self,
        pod: PodId,
        was_open: bool,
        is_open: bool,
    ) -> Result<(), Violation> {
        let known = self
            .run_oracle
            .open
            .insert(pod, is_open)
            .unwrap_or_default();
        if (was_open || known) && !is_open {
            return broken(
                Invariant::GateStays,
                format!("the gate of pod {pod} closes"),
            );
        }
        if is_open && !known {
            self.log_event(|| format!("the gate of pod {pod} opens"));
            let tasks = || {
                self.hosts[pod]
                    .file
                    .startups
                    .iter()
                    .filter(|task| task.gate == Gate::Ready)
            };
            let own = tasks()
                .filter(|task| task.run == StartupRun::OncePerPod)
                .map(|task| format!("i/{}", task.name));
            let is_done = |id: &String| {
                self.run_oracle.own.get(&(pod, id.clone())) == Some(&InstanceTaskState::Done)
            };
            if let Some(id) = own.into_iter().find(|id| !is_done(id)) {
                return broken(
                    Invariant::OwnTasks,
                    format!("the gate of pod {pod} opens before {id} is done there"),
                );
            }
            if let Some(id) = tasks()
                .filter(|task| task.run == StartupRun::OncePerRevision)
                .find_map(|task| self.missing_run(pod, &task.name))
            {
                return broken(
                    Invariant::GateWaits,
                    format!("the gate of pod {pod} opens before {id} is done"),
                );
            }
        }
        Ok(())
    }

    /// Records the result of an attempt.
    pub(super) fn recorded(&mut self, id: &str, result: &RunResult) {
        self.outcome.stats.results += 1;
        let outcome = result.data.parse::<Outcome>();
        let done = outcome.is_ok_and(|outcome| outcome.kind == OutcomeKind::Done);
        if done && id.starts_with("u/") {
            self.run_oracle.done.insert(id.to_owned());
            self.startup_has_succeeded(id, &result.nonce);
            let after = self.random_delay(2000);
            self.engine_in(after, super::ScheduledEvent::Mirror);
        }
        let losses = self.run_oracle.sent.get(&result.nonce) == Some(&self.run_oracle.losses);
        if result.done && losses {
            self.run_oracle
                .runs
                .entry(id.to_owned())
                .or_default()
                .is_final = true;
        }
    }

    /// Checks the result that a leader reports for a run.
    pub(super) fn over(&mut self, schedule: &str, result: &FinishedRun) -> Result<(), Violation> {
        let id = RunKey::of(result).record_id(schedule);
        // A leader may give runs to a process for two more seconds after it has died. And if a start is lost and its
        // leader dies, the next leader may come too late to check it.
        let has_dead_claimer = |nonce: &String| {
            let sender = self.run_oracle.senders.get(nonce);
            sender.is_some_and(|(pod, process, _)| self.pods[*pod].process != *process)
        };
        let assigned = self.run_oracle.assigned.get(&id);
        let may_be_lost =
            assigned.is_some_and(|nonce| self.has_dead_delegate(nonce) || has_dead_claimer(nonce));
        let run = self.run_oracle.runs.entry(id).or_default();
        run.over = Some(result.verdict);
        // If an agent is killed before it records a 404, no agent can know that the app has done nothing.
        let may_be_lost =
            may_be_lost || (run.has_missed_route && result.verdict == Verdict::Unknown);
        let calm = !run.attempts.is_empty() && run.attempts.iter().all(|attempt| attempt.calm);
        let done = run
            .attempts
            .iter()
            .any(|attempt| attempt.ended == Some(OutcomeKind::Done));
        // If a run is cancelled for a later tick, the call of another agent continues.
        if calm && done && result.has_failed() {
            let what = format!(
                "{schedule} at {} was done, and is said to be {:?}",
                result.tick, result.verdict
            );
            return broken(Invariant::TrueVerdict, what);
        }
        if self
            .run_oracle
            .calm_since
            .is_some_and(|since| result.tick > since)
            && run.attempts.is_empty()
            && !may_be_lost
            && !result.is_cancelled()
        {
            let what = format!(
                "{schedule} at {} is {:?} ({}), and never began",
                result.tick, result.verdict, result.reason
            );
            return broken(Invariant::NoneLost, what);
        }
        Ok(())
    }

    pub(super) fn schedule(&self, name: &str) -> Option<&Schedule> {
        self.file
            .schedules
            .iter()
            .find(|schedule| schedule.name == name)
    }

    /// Checks I5 for schedules that must not lose ticks. Each tick since the first one must have started, or a leader
    /// must have reported its result.
    pub(super) fn none_is_lost(&mut self, until: Timestamp) -> Result<(), Violation> {
        // After a loss, the oracle does not know the earlier ticks. Clocks that jump skip ticks.
        if self.run_oracle.losses > 0 || self.plan.clocks == Clocks::Jump {
            return Ok(());
        }
        if let Some((id, _)) = self
            .run_oracle
            .runs
            .iter()
            .find(|(_, run)| run.edited == Edits::Kept && run.over.is_none())
        {
            return broken(
                Invariant::EditKeeps,
                format!("{id} ran when its schedule was edited, and does not end"),
            );
        }
        for schedule in self
            .file
            .schedules
            .iter()
            .filter(|schedule| !schedule.suspend)
        {
            let kept = matches!(schedule.overlap, Overlap::BufferAll | Overlap::AllowAll)
                && schedule.catch_up.policy == CatchUpPolicy::All
                && schedule.catch_up.window_ms > 1_000_000;
            let (Some(created), Some(every)) = (
                self.run_oracle.created.get(&schedule.name),
                schedule.every_ms,
            ) else {
                continue;
            };
            if !kept {
                continue;
            }
            let every = i64::try_from(every).unwrap_or(i64::MAX);
            let since = self
                .run_oracle
                .settled_since(&schedule.name, self.slack())
                .max(*created);
            let mut tick = (since.as_millisecond() / every + 1) * every;
            while tick <= until.as_millisecond() {
                let at = Timestamp::from_millisecond(tick).unwrap_or(Timestamp::MAX);
                let id = RunKey::Tick(at).record_id(&schedule.name);
                let run = self.run_oracle.runs.get(&id);
                if run.is_none_or(|run| run.attempts.is_empty() && run.over.is_none()) {
                    return broken(
                        Invariant::NoneLost,
                        format!("{id} has not started, and nobody reported it"),
                    );
                }
                tick += every;
            }
        }
        Ok(())
    }
}
