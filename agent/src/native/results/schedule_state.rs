//! Combines the results of all tenants into those of one schedule. No I/O.
//!
//! Each tenant runs a native schedule in its own queue, but the status shows one state. So the jobs are grouped into
//! runs. A run usually has one job of each tenant. While it waits for a slow tenant, it also takes further jobs of the
//! fast ones. A run has failed if the last job of any tenant has failed. Its result is unknown if it lacks the job of a
//! tenant that was due.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::reports::agent_status::{
    DelayedTick, MAX_RESULTS, NativeTimetable, RequestReport, RunStatus, ScheduleStatus,
};
use cabloy_model::reports::history::Row;
use cabloy_model::syntax::foreign_text::ForeignText;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use super::tenant_ticks::TenantTicks;
use crate::native::pod_reports::list_tenants;

/// Time without an event after which a run is complete, or a tick has no result.
const GRACE_PERIOD: SignedDuration = SignedDuration::from_mins(1);

/// Time for which a schedule that Redis lacks keeps its record. The preload adds a lost one again before that.
const MISSING_FOR: SignedDuration = SignedDuration::from_mins(3);

/// Number of started manual runs that a record remembers beyond their request.
const MAX_STARTED_TRIGGERS: usize = 8;

const NO_RESULT: &str = "NoResult";

/// Reason of a tick whose job has not called the app.
const SKIPPED: &str = "Skipped";

/// How a job has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum JobOutcome {
    Done,
    Failed(ForeignText),
    /// The pod had other code, so the tick is lost.
    Skipped,
    /// The schedule is suspended, the newest code no longer has this timetable, or the tick has run on the other server
    /// of a move.
    NotWanted,
}

impl JobOutcome {
    /// Returns the name for the log, without the app's error.
    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Failed(_) => "failed",
            Self::Skipped => "skipped",
            Self::NotWanted => "suspended, retired or duplicate",
        }
    }
}

/// Progress of a request to suspend a schedule.
#[derive(Clone, Copy, Debug)]
pub(super) enum Suspension {
    NotRequested,
    /// Some pod has not acknowledged the request.
    Requested,
    /// The preload in each pod skips the ticks.
    Acknowledged,
}

/// Job of a native schedule.
#[derive(Clone, Debug, Default)]
pub(super) struct NativeJob {
    pub schedule: String,
    pub tenant: String,
    pub tick: Option<Timestamp>,
    pub trigger: Option<String>,
    pub start: Option<Timestamp>,
    pub pod: Option<String>,
    pub attempts: u32,
}

/// What Redis shows of a schedule at one time.
#[derive(Clone, Debug, Default)]
pub(super) struct Observed {
    pub timetable: Option<NativeTimetable>,
    /// Whether the tenants have different timetables, because a pod is writing a new one.
    pub has_mixed_timetables: bool,
    /// Ticks of each tenant. Absent if the schedule has ended for it.
    pub tenants: BTreeMap<String, Option<TenantTicks>>,
    /// Whether a move of the queues is open, or has just ended.
    pub is_moving: bool,
    /// Earliest tick that no worker has taken. Absent if the schedule has ended for all its tenants.
    pub next: Option<Timestamp>,
    /// Jobs that workers have taken.
    pub active: Vec<NativeJob>,
    pub delayed: Option<DelayedTick>,
}

impl Observed {
    /// Returns whether no job is active, and the grace period after `since` is over.
    fn is_idle_since(&self, since: Timestamp, now: Timestamp) -> bool {
        self.active.is_empty() && now.duration_since(since) > GRACE_PERIOD
    }

    /// Returns whether a tenant may have the schedule. During a move any tenant may, because the app adds its tenants
    /// to the new server one by one.
    fn may_have(&self, tenant: &str) -> bool {
        self.is_moving || self.tenants.contains_key(tenant)
    }

    fn ticks_of(&self, tenant: &str) -> Option<TenantTicks> {
        *self.tenants.get(tenant)?
    }

    /// Returns the tenants that must have a result in the run of `tick`.
    fn tenants_due_in(&self, tick: Timestamp, closed: Option<Timestamp>) -> BTreeSet<String> {
        if self.has_mixed_timetables {
            return BTreeSet::new();
        }
        let due = self.tenants.iter().filter(|(_, ticks)| {
            ticks.is_some_and(|ticks| ticks.is_due_in(tick, self.timetable.as_ref(), closed))
        });
        due.map(|(tenant, _)| tenant.clone()).collect()
    }

    /// Returns whether the job of a tenant that `run` awaits is active, or waits for a worker.
    fn has_pending_job(&self, run: &OpenRun) -> bool {
        let is_active = self
            .active
            .iter()
            .any(|job| run.awaited.contains(&job.tenant));
        let mut ticks = run
            .awaited
            .iter()
            .filter_map(|tenant| self.ticks_of(tenant));
        is_active || ticks.any(|ticks| ticks.waits_in(run.tick, self.timetable.as_ref()))
    }
}

/// Run for which some tenants have no result yet.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct OpenRun {
    tick: Timestamp,
    start: Option<Timestamp>,
    /// End of the first job.
    #[serde(skip_serializing_if = "Option::is_none")]
    first_end: Option<Timestamp>,
    end: Timestamp,
    attempts: u32,
    /// Pod of the last failed job, or else of the first job.
    #[serde(skip_serializing_if = "Option::is_none")]
    pod: Option<String>,
    /// Tenants that are done.
    tenants: BTreeSet<String>,
    /// Tenants that were due, and have no result yet.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    awaited: BTreeSet<String>,
}

/// Saved state of a schedule.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct ScheduleRecord {
    status: ScheduleStatus,
    /// Run of the current tick.
    run: Option<OpenRun>,
    /// Manual runs by id, each with the tenants that got a job.
    #[serde(rename = "manual")]
    manual_runs: BTreeMap<String, (OpenRun, BTreeSet<String>)>,
    finished_triggers: BTreeSet<String>,
    /// The last manual runs that were started, each as its time of acceptance and its id.
    ///
    /// This keeps a run from starting twice. The next leader's files may still request a run that has finished, and
    /// after a move, the queue on the new server does not know the job's ID.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    started_triggers: BTreeSet<(Timestamp, String)>,
    /// Tenants whose last job failed.
    failing: BTreeSet<String>,
    /// Tenants whose last job ended as [`JobOutcome::NotWanted`]. No run waits for them.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    excused: BTreeSet<String>,
    /// Reason and message of the last failure.
    error: (String, String),
    /// Number of tenants that have the schedule.
    tenants: usize,
    /// Tick for which a result is expected. If the schedule moves past it without one, its result is unknown.
    #[serde(rename = "awaited")]
    awaited_tick: Option<Timestamp>,
    /// Latest tick that has a result for any tenant.
    #[serde(skip_serializing_if = "Option::is_none")]
    latest_tick: Option<Timestamp>,
    suspended_at: Option<Timestamp>,
    missing_since: Option<Timestamp>,
    /// Rows that the history does not have yet.
    #[serde(skip)]
    pub rows: Vec<Row>,
}

impl ScheduleRecord {
    pub(super) fn new(name: &str, tenants: usize, now: Timestamp) -> Self {
        let status = ScheduleStatus {
            name: name.to_owned(),
            created: now,
            ..ScheduleStatus::default()
        };
        Self {
            status,
            tenants,
            ..Self::default()
        }
    }

    /// Returns whether a manual run has yet to start. If the record was created after the request, it cannot show
    /// whether the run has happened, so the run is not started.
    pub(super) fn is_pending_trigger(&self, id: &str, accepted_at: Timestamp) -> bool {
        self.status.created <= accepted_at
            && !self.manual_runs.contains_key(id)
            && !self.finished_triggers.contains(id)
            && !self
                .started_triggers
                .contains(&(accepted_at, id.to_owned()))
    }

    pub(super) fn start_manual(
        &mut self,
        id: &str,
        accepted_at: Timestamp,
        tenants: BTreeSet<String>,
        now: Timestamp,
    ) {
        self.remember_started([(accepted_at, id.to_owned())]);
        let run = OpenRun {
            tick: now,
            end: now,
            ..OpenRun::default()
        };
        self.manual_runs.insert(id.to_owned(), (run, tenants));
    }

    fn remember_started(&mut self, triggers: impl IntoIterator<Item = (Timestamp, String)>) {
        self.started_triggers.extend(triggers);
        while self.started_triggers.len() > MAX_STARTED_TRIGGERS {
            self.started_triggers.pop_first();
        }
    }

    /// Applies the requests. A schedule counts as suspended once all pods have acknowledged, and until one runs a tick.
    pub(super) fn apply_requests(
        &mut self,
        triggers: Option<&BTreeMap<String, Timestamp>>,
        suspension: Suspension,
        now: Timestamp,
    ) {
        self.finished_triggers
            .retain(|id| triggers.is_some_and(|requested| requested.contains_key(id)));

        let schedule = &self.status.name;
        match suspension {
            Suspension::NotRequested => self.suspended_at = None,
            Suspension::Requested => {
                tracing::trace!(schedule, "the suspension waits for a pod's acknowledgement");
            }
            Suspension::Acknowledged => {
                if self.suspended_at.is_none() {
                    tracing::debug!(schedule, "all pods have acknowledged the suspension");
                    self.suspended_at = Some(now);
                }
            }
        }
    }

    /// Returns the time of the last job that has ended, or of the last manual run that has started.
    fn last_activity(&self) -> Option<Timestamp> {
        let manual = self.manual_runs.values().map(|(run, _)| run);
        let open = self.run.iter().chain(manual).map(|run| run.end);
        let closed = self.status.results.iter().map(|result| result.at);
        open.chain(closed).max()
    }

    /// Continues with the newer of two records. It gets the results of both, because an alert may still need them.
    pub(super) fn merge(&mut self, mut other: Self) {
        if other.last_activity() > self.last_activity() {
            std::mem::swap(self, &mut other);
        }
        self.remember_started(other.started_triggers);
        let status = &mut self.status;
        status.last_success = status.last_success.max(other.status.last_success);
        for result in other.status.results {
            if !status.results.contains(&result) {
                status.results.push(result);
            }
        }
        // Take the maximum of the counts, not their sum, because an earlier merge may have added one record's results
        // to the other.
        let failed = status.results.iter().filter(|run| run.has_failed()).count();
        let done = status.results.len() - failed;
        status.done = status.done.max(other.status.done).max(done as u64);
        status.failed = status.failed.max(other.status.failed).max(failed as u64);
        self.sort_results();
    }

    /// Puts the newest result first. Those of two servers do not arrive in their order.
    fn sort_results(&mut self) {
        let status = &mut self.status;
        status.results.sort_by_key(|result| Reverse(result.at));
        let success = status.results.iter().find(|result| !result.has_failed());
        status.last_success = status.last_success.max(success.map(|result| result.at));
        status.results.truncate(MAX_RESULTS);
    }

    /// Stops expecting a result for a tick from before a move of the jobs. If the app returns to a server that it has
    /// used before, the record there still awaits the tick that was next when the app left. That tick has run on the
    /// other server.
    pub(super) fn forget_tick_before(&mut self, move_start: Timestamp) {
        if let Some(tick) = self.awaited_tick.take_if(|tick| *tick < move_start) {
            let schedule = &self.status.name;
            tracing::debug!(schedule, %tick, "no longer awaits a tick from before a move");
        }
        // The other tenants have their results on the other server.
        if let Some(run) = &mut self.run
            && run.tick < move_start
        {
            run.awaited.clear();
        }
    }

    /// Records the end of a job.
    pub(super) fn finish(
        &mut self,
        job: NativeJob,
        outcome: JobOutcome,
        at: Timestamp,
        observed: &Observed,
    ) {
        let run = if let Some(tick) = job.tick {
            self.awaited_tick
                .take_if(|awaited| *awaited <= at.max(tick));
            if outcome == JobOutcome::NotWanted {
                if let Some(run) = &mut self.run {
                    run.awaited.remove(&job.tenant);
                }
                self.excused.insert(job.tenant);
                return;
            }
            self.excused.remove(&job.tenant);
            // A pod has not skipped this tick, so the schedule is not suspended everywhere.
            self.suspended_at.take_if(|since| tick > *since);
            // A second job of the same tenant ends the open run and starts the next one, unless the open run has no
            // failure and still waits for a slower tenant.
            let is_over = |run: &mut OpenRun| {
                let waits = !run.awaited.is_empty() && run.tenants.is_disjoint(&self.failing);
                run.tenants.contains(&job.tenant) && !waits
            };
            if let Some(run) = self.run.take_if(is_over) {
                self.close(&run, None);
            }
            // Ignore a `latest_tick` that is later than the end of this job. It comes from a clock that was ahead.
            let closed = self.latest_tick.filter(|latest| *latest <= at);
            self.latest_tick = closed.max(Some(tick));
            self.run.get_or_insert_with(|| OpenRun {
                tick,
                first_end: Some(at),
                awaited: &observed.tenants_due_in(tick, closed) - &self.excused,
                ..OpenRun::default()
            })
        } else if let Some(trigger) = &job.trigger
            && let Some((run, _)) = self.manual_runs.get_mut(trigger)
        {
            run
        } else {
            return;
        };
        run.start = run.start.into_iter().chain(job.start).min();
        run.end = at;
        if outcome != JobOutcome::Done || run.tenants.is_empty() {
            run.pod = job.pod;
        }
        run.attempts = run.attempts.max(job.attempts);
        run.awaited.remove(&job.tenant);
        run.tenants.insert(job.tenant.clone());

        match outcome {
            JobOutcome::Done => {
                self.failing.remove(&job.tenant);
            }
            JobOutcome::Failed(message) => {
                self.record_failure(job.tenant, "AppFailed", message.into());
            }
            JobOutcome::Skipped | JobOutcome::NotWanted => {
                let message =
                    "the pod that took the job has another timetable, or lacks the schedule";
                self.record_failure(job.tenant, SKIPPED, message.to_owned());
            }
        }
    }

    fn record_failure(&mut self, tenant: String, reason: &str, message: String) {
        self.error = (reason.to_owned(), message);
        self.failing.insert(tenant);
    }

    /// Records that Redis lacks the schedule, and returns whether the status still shows it. The grace period is needed
    /// because a pod that writes a schedule removes it for a moment.
    pub(super) fn in_grace_period(&mut self, now: Timestamp) -> bool {
        now.duration_since(*self.missing_since.get_or_insert(now)) < MISSING_FOR
    }

    /// Closes the runs that are complete, and notices a tick without a result.
    pub(super) fn observe(&mut self, observed: &Observed, now: Timestamp) {
        self.missing_since = None;
        self.failing.retain(|tenant| observed.may_have(tenant));
        if observed.is_moving {
            self.tenants = self.tenants.max(observed.tenants.len());
        } else {
            self.tenants = observed.tenants.len();
        }
        self.excused
            .retain(|tenant| observed.tenants.contains_key(tenant));

        let timetable_changed = self.status.timetable != observed.timetable;
        if let Some(run) = &mut self.run {
            let is_changing = timetable_changed || observed.has_mixed_timetables;
            run.awaited
                .retain(|tenant| !is_changing && observed.ticks_of(tenant).is_some());
        }
        self.close_complete_runs(observed, now);
        if observed.is_moving {
            self.sort_results();
        }

        self.status.timetable.clone_from(&observed.timetable);
        // Stop awaiting a tick that belongs to an old timetable or to a suspended schedule, because it needs no result.
        // Also drop a tick that is still in the future: it may have changed, and is read again below.
        self.awaited_tick
            .take_if(|tick| *tick > now || timetable_changed || self.suspended_at.is_some());
        self.detect_lost_tick(observed, now);

        // Only a future tick is awaited, because the result of one that is due may have been read already.
        if self.awaited_tick.is_none() {
            self.awaited_tick = observed.next.filter(|next| *next > now);
        }
    }

    fn close_complete_runs(&mut self, observed: &Observed, now: Timestamp) {
        let is_complete = |run: &mut OpenRun| {
            if run.awaited.is_empty() {
                observed
                    .tenants
                    .keys()
                    .all(|tenant| run.tenants.contains(tenant))
                    || observed.is_idle_since(run.end, now)
            } else {
                let age = now.duration_since(run.first_end.unwrap_or(run.end));
                age > GRACE_PERIOD && !observed.has_pending_job(run)
            }
        };
        if let Some(run) = self.run.take_if(is_complete) {
            self.close(&run, None);
        }

        // A manual run waits for each tenant that got a job and still has the schedule.
        let complete = self.manual_runs.extract_if(.., |_, (run, expected)| {
            expected
                .iter()
                .filter(|tenant| observed.may_have(tenant))
                .all(|tenant| run.tenants.contains(tenant))
        });
        for (id, (run, _)) in complete.collect::<Vec<_>>() {
            self.finished_triggers.insert(id.clone());
            self.close(&run, Some(id));
        }
    }

    /// Adds an unknown result if the schedule has moved past the awaited tick, and no job has finished for it.
    fn detect_lost_tick(&mut self, observed: &Observed, now: Timestamp) {
        let is_lost = |tick: &mut Timestamp| {
            observed.is_idle_since(*tick, now) && observed.next.is_some_and(|next| next > *tick)
        };
        if let Some(tick) = self.awaited_tick.take_if(is_lost) {
            let result = FinishedRun {
                tick,
                verdict: Verdict::Unknown,
                reason: NO_RESULT.to_owned(),
                message: "the tick has left the queue without a result".into(),
                attempts: 0,
                ..FinishedRun::done(now)
            };
            self.add(result, None);
        }
    }

    fn result(&self, run: &OpenRun, trigger: Option<String>) -> FinishedRun {
        let done = FinishedRun {
            tick: run.tick,
            trigger,
            attempts: run.attempts.max(1),
            ..FinishedRun::done(run.end)
        };
        let (reason, error) = self.error.clone();
        let error = if reason == SKIPPED {
            Message::from(error)
        } else {
            Message::quote(error)
        };
        let message = match (self.failing.len(), self.tenants) {
            (0, _) if run.awaited.is_empty() => return done,
            (0, all) => {
                let (count, names) = (run.awaited.len(), list_tenants(&run.awaited));
                let message = message!["{count} of {all} tenants have no result (", names, ")"];
                return FinishedRun {
                    verdict: Verdict::Unknown,
                    reason: NO_RESULT.to_owned(),
                    message,
                    ..done
                };
            }
            // The app has only the default tenant.
            (1, 1) if self.failing.contains("") => error,
            (failed, all) => message![
                "{failed} of {all} tenants failed (",
                list_tenants(&self.failing),
                "): ",
                error
            ],
        };
        FinishedRun {
            verdict: Verdict::Failed,
            reason,
            message,
            ..done
        }
    }

    fn close(&mut self, run: &OpenRun, trigger: Option<String>) {
        self.add(self.result(run, trigger), Some(run));
    }

    fn add(&mut self, result: FinishedRun, run: Option<&OpenRun>) {
        let start = run.and_then(|run| run.start);
        let duration_ms =
            start.and_then(|start| result.at.duration_since(start).as_millis().try_into().ok());
        self.rows.push(Row {
            start,
            duration_ms,
            pod: run.and_then(|run| run.pod.clone()),
            ..Row::from(&result)
        });
        count_result(&mut self.status, result);
    }

    pub(super) fn status(&self, observed: &Observed, now: Timestamp) -> ScheduleStatus {
        let mut status = self.status.clone();
        // Show a failure at once, even if the run is still open because it waits for slow tenants.
        if let Some(run) = &self.run
            && !run.tenants.is_disjoint(&self.failing)
        {
            count_result(&mut status, self.result(run, None));
        }

        // The active jobs of all tenants show as one run for the tick, and one for each trigger.
        let mut runs = BTreeMap::new();
        for job in &observed.active {
            runs.entry(&job.trigger).or_insert_with(|| RunStatus {
                silent: false,
                node: String::new(),
                tick: job.tick.or(job.start).unwrap_or(now),
                trigger: job.trigger.clone(),
                backfill: None,
                attempt: job.attempts.max(1),
                start: job.start,
                deadline: None,
                pod: job.pod.clone(),
            });
        }

        let suspended = self.suspended_at.is_some();
        let ended = !observed.tenants.is_empty() && observed.next.is_none();
        let next = if suspended || ended {
            None
        } else {
            // The next tick is never in the past: `delayed` says when a tick has waited too long.
            Some(observed.next.map_or(now, |next| next.max(now)))
        };
        let finished_triggers = self.finished_triggers.iter().cloned().collect();
        ScheduleStatus {
            next,
            ended,
            running: runs.get(&None).map(|run| run.tick),
            runs: runs.into_values().collect(),
            delayed: observed.delayed.clone(),
            requests: Some(RequestReport {
                suspended,
                finished_triggers,
                ..RequestReport::default()
            }),
            ..status
        }
    }
}

fn count_result(status: &mut ScheduleStatus, result: FinishedRun) {
    if result.has_failed() {
        status.failed += 1;
    } else {
        status.done += 1;
        status.last_success = Some(result.at);
    }
    status.results.insert(0, result);
    status.results.truncate(MAX_RESULTS);
}

#[cfg(test)]
mod tests;
