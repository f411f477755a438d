//! Accounts for each tick of the worlds in `nights`: it is done, or skipped by the user's rule, or named to a person.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_engine::alerts::{NotificationLog, of_schedules, pending_alerts};
use cabloy_engine::core::CallRequest;
use cabloy_engine::record_id::{RecordId, RunKey};
use cabloy_engine::schedule::ScheduleState;
use cabloy_model::enums::{OnInterrupt, Overlap, ReceiverType};
use cabloy_model::files::agent_config::Schedule;
use cabloy_model::files::agent_config::notifications::Receiver;
use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::reports::agent_status::{AgentStatus, ScheduleStatus};
use cabloy_model::task_id::TaskId;
use jiff::{SignedDuration, Timestamp};

use super::nights::ROOM;
use super::oracle::time;
use crate::clock::Time;
use crate::invariants::{Invariant, Violation, broken};
use crate::simulation::{PodId, Simulation};

/// Maximum number of lines in a message. It is small, so that lines often do not fit.
const MAX_LINES: usize = 2;
/// Maximum number of rounds in one term until a silent attempt needs attention.
const NOTICED_WITHIN: u32 = 8;

type Ticks = BTreeSet<(String, Timestamp)>;

#[derive(Debug, Default)]
pub(crate) struct Books {
    pub(crate) are_kept: bool,
    /// Whether an operator reports the next pod that ends.
    pub(super) has_operator: bool,
    pub(super) opened: Timestamp,
    pub(super) closed: Timestamp,
    /// Last heartbeat of each attempt, as Redis has it.
    pub(super) marks: BTreeMap<String, Time>,
    /// Last time at which Redis and the leader were lost together.
    lost: Timestamp,
    notification_log: NotificationLog,
    /// Ticks that an app has done, that a rule has skipped, or that a message has named.
    settled: Ticks,
    /// Ticks whose last reported result is a success.
    reported_done: Ticks,
    /// Ticks that have waited for room, and have no result yet.
    accepted: Ticks,
    /// Number of rounds in which an attempt was watched by its agent, or was not. The key has the leader's token.
    rounds: BTreeMap<(String, Option<u64>, bool), u32>,
    begun_repairs: BTreeSet<String>,
}

impl Books {
    pub(super) fn lose(&mut self, now: Timestamp) {
        self.lost = now;
        self.accepted.clear();
        self.reported_done.clear();
    }

    /// Records that an app has done the work of a run.
    pub(super) fn done(&mut self, id: &str) {
        if self.are_kept
            && let Some((name, key)) = RecordId::parse_run(id)
        {
            self.settled
                .insert((name.to_owned(), key.time(Timestamp::UNIX_EPOCH)));
        }
    }
}

/// Returns the ticks from `from` to `to`, the latest first.
fn ticks(
    schedule: &Schedule,
    from: Timestamp,
    to: Timestamp,
) -> impl Iterator<Item = (String, Timestamp)> {
    let every = i128::from(schedule.every_ms.unwrap_or(1)) * 1_000_000;
    (0..=to.as_nanosecond() / every)
        .rev()
        .map(move |index| time(index * every))
        .take_while(move |tick| *tick >= from)
        .map(|tick| (schedule.name.clone(), tick))
}

impl Simulation {
    /// Returns the leader's reports, if it runs the schedules.
    pub(super) fn reports(&self) -> Option<Vec<ScheduleStatus>> {
        self.hosts[self.leader()?].reports()
    }

    pub(super) fn stored_state(&self, pod: PodId, name: &str) -> Option<ScheduleState> {
        self.pods[pod]
            .records
            .get(&RecordId::State(name).to_string())?
            .data
            .parse()
            .ok()
    }

    pub(super) fn book_skip(&mut self, name: &str, now: Timestamp) {
        let schedule = self
            .file
            .schedules
            .iter()
            .find(|schedule| schedule.name == name && schedule.overlap == Overlap::Skip);
        self.books
            .settled
            .extend(schedule.and_then(|schedule| ticks(schedule, Timestamp::MIN, now).next()));
    }

    pub(super) fn book_start(&mut self, pod: PodId, start: &CallRequest) -> Result<(), Violation> {
        let host = &self.hosts[pod];
        let file = self.file.clone();
        let Some(schedule) = file
            .schedules
            .iter()
            .find(|schedule| self.books.are_kept && *schedule.name == *start.name)
        else {
            return Ok(());
        };
        let shards = host
            .calls()
            .filter(|call| TaskId::parse(&call.name).shard().is_some())
            .filter(|call| *call == start || host.app.running.contains_key(&call.attempt.nonce));
        if TaskId::parse(&start.name).shard().is_some()
            && !schedule.is_spread()
            && shards.count() >= ROOM as usize
        {
            return broken(
                Invariant::RoomForOthers,
                format!("{} takes the last room of a{pod}", start.id),
            );
        }
        if let Some((name, RunKey::Backfill { tick, id })) = RecordId::parse_run(&start.id)
            && schedule.repairs.iter().any(|repair| repair.id == id)
            && self.books.begun_repairs.insert(start.id.clone())
            && self.books.reported_done.contains(&(name.to_owned(), tick))
        {
            return broken(
                Invariant::RepairRepeatsNothing,
                format!("{} repeats a tick that is done", start.id),
            );
        }
        Ok(())
    }

    pub(super) fn book_result(
        &mut self,
        name: &str,
        result: &FinishedRun,
    ) -> Result<(), Violation> {
        let Some(schedule) = self.schedule(name).filter(|_| self.books.are_kept) else {
            return Ok(());
        };
        if schedule.on_interrupt == OnInterrupt::Retry
            && result.reason == "PodEnded"
            && result.attempts <= 3
        {
            return broken(
                Invariant::InterruptRetried,
                format!("{name} at {} ends with its pod", result.tick),
            );
        }
        let tick = (name.to_owned(), result.tick);
        self.books.accepted.remove(&tick);
        if result.verdict == Verdict::Done {
            self.books.reported_done.insert(tick);
        } else {
            self.books.reported_done.remove(&tick);
        }
        Ok(())
    }

    /// Checks the leader's reports, and sends its next message.
    pub(super) fn keep_books(&mut self) -> Result<(), Violation> {
        let (Some(leader), Some(reports)) = (self.leader(), self.reports()) else {
            return Ok(());
        };
        if self
            .nodes
            .iter()
            .any(|node| node.down || node.stalled > self.now)
        {
            return Ok(());
        }
        let watched = self.watched_attempts();
        for report in &reports {
            let is_waiting =
                report.runs.is_empty() && (report.delayed.is_some() || report.retry.is_some());
            for tick in is_waiting
                .then(|| self.stored_state(leader, &report.name))
                .flatten()
                .into_iter()
                .flat_map(|state| state.accepted)
            {
                let has_ended = self
                    .run_oracle
                    .is_reported(&RunKey::Tick(tick).record_id(&report.name));
                self.books
                    .accepted
                    .extend((!has_ended).then(|| (report.name.clone(), tick)));
            }
            for run in report
                .runs
                .iter()
                .filter(|run| run.trigger.is_none() && run.backfill.is_none())
            {
                let Some(record) = self.pods[leader]
                    .records
                    .get(&RunKey::Tick(run.tick).record_id(&report.name))
                    // While a claim is in flight, the record has the attempt before it.
                    .filter(|record| record.attempt == run.attempt)
                else {
                    continue;
                };
                let is_watched = watched.contains(&record.nonce);
                let rounds = self
                    .books
                    .rounds
                    .entry((record.nonce.clone(), self.pods[leader].token, is_watched))
                    .or_default();
                *rounds += 1;
                if run.silent == is_watched && *rounds > if is_watched { 1 } else { NOTICED_WITHIN }
                {
                    return broken(
                        Invariant::SilenceAlarms,
                        format!("{} is watched: {is_watched}, and silent too", record.id),
                    );
                }
            }
        }
        self.tell(reports, self.time_of(leader));
        Ok(())
    }

    fn tell(&mut self, schedules: Vec<ScheduleStatus>, now: Timestamp) {
        let subjects = of_schedules(
            &self.file,
            &AgentStatus {
                schedules,
                ..AgentStatus::default()
            },
            now,
        );
        let receiver = Receiver {
            name: String::new(),
            kind: ReceiverType::Slack,
            details: false,
            mentions: Vec::new(),
            schedules: Vec::new(),
        };
        let (lines, mut notification_log) =
            pending_alerts(&receiver, &self.books.notification_log, &subjects, now, now);
        notification_log.requeue(lines.iter().skip(MAX_LINES), &self.books.notification_log);
        self.books.notification_log = notification_log;
        for line in lines.iter().take(MAX_LINES) {
            self.log_event(|| format!("people hear {line:?}"));
            let ranges = line
                .failed_ticks
                .ranges
                .iter()
                .map(|range| (range.first, range.last));
            for (first, last) in ranges.chain(line.tick.zip(line.tick)) {
                let schedule = self
                    .file
                    .schedules
                    .iter()
                    .filter(|schedule| schedule.name == line.name);
                self.books
                    .settled
                    .extend(schedule.flat_map(|schedule| ticks(schedule, first, last)));
            }
        }
    }

    /// Checks all ticks, after the reminders of the next day.
    pub(super) fn audit(&mut self) -> Result<(), Violation> {
        self.until(100 * crate::clock::MS, |_| false)?;
        self.until(60_000 * crate::clock::MS, |world| world.reports().is_some())?;
        let (Some(leader), Some(reports)) = (self.leader(), self.reports()) else {
            return broken(
                Invariant::SchedulesRun,
                "no leader runs the schedules".to_owned(),
            );
        };
        for _ in &reports {
            self.tell(
                reports.clone(),
                self.time_of(leader) + SignedDuration::from_hours(25),
            );
        }
        for schedule in &self.file.schedules {
            // After the loss of all copies, only the last tick can still be named.
            let known = schedule
                .timeout_ms
                .min(schedule.every_ms.unwrap_or_default());
            let since = self
                .books
                .opened
                .max(self.books.lost - SignedDuration::from_millis(known.cast_signed()));
            // The suspension at the end holds ticks that have not begun.
            let state = self
                .stored_state(leader, &schedule.name)
                .unwrap_or_default();
            let held: Vec<_> = state.waiting.into_iter().chain(state.open).collect();
            let shown = reports
                .iter()
                .find(|report| report.name == schedule.name)
                .map(|report| report.waiting);
            let held = if shown == Some(held.len() as u64) {
                held
            } else {
                Vec::new()
            };
            for tick in
                ticks(schedule, since, self.books.closed).filter(|(_, tick)| !held.contains(tick))
            {
                if self.books.accepted.contains(&tick) {
                    return broken(
                        Invariant::StaysAccepted,
                        format!("{tick:?} has waited for room, and never ran"),
                    );
                }
                if !self.books.settled.contains(&tick) {
                    return broken(
                        Invariant::Accounted,
                        format!("{tick:?} is neither done, nor skipped, nor named"),
                    );
                }
            }
        }
        Ok(())
    }
}
