//! The status of a schedule, as users see it. The saved state has the counts and results, but only the open runs show
//! what is running, and why a tick is delayed. This module combines the two.

use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::reports::agent_status::{DelayedTick, RunStatus, ScheduleStatus};
use jiff::Timestamp;

use super::state::ScheduleState;
use super::{ActiveSchedule, OpenRun};
use crate::runs::NextStep;

/// Explains the delay of a throttled tick.
const THROTTLED_CAUSE: &str =
    "it waits for other calls; a higher agent.maxConcurrentCalls lets more run at the same time";

/// Maximum number of commands that the cause of a delay names.
const MAX_NAMED_COMMANDS: usize = 3;

impl ActiveSchedule {
    /// Returns the status of a command that waits for the slot of one of the `running` commands. That also concerns
    /// manual runs and retries.
    pub(crate) fn status_without_memory(&self, running: &[&str]) -> ScheduleStatus {
        let names = match running.split_at_checked(MAX_NAMED_COMMANDS) {
            // A startup task has the slot, or a run of a schedule that was removed.
            _ if running.is_empty() => String::new(),
            Some((named, [_, ..])) => format!(" ({}, …)", named.join(", ")),
            _ => format!(" ({})", running.join(", ")),
        };
        let cause = Message::from(format!(
            "it waits for another command{names}, because the container's memory limit has no \
             room for it; 128 MiB more let one more run at the same time"
        ));
        let mut status = self.status();
        if let Some(delayed) = &mut status.delayed {
            delayed.cause.clone_from(&cause);
        }
        status.retry = Some(cause);
        status
    }

    /// Returns the status of a schedule whose late tick waits for that of the schedule `older`.
    pub(crate) fn status_behind(&self, older: &str) -> ScheduleStatus {
        let mut status = self.status();
        if self.held_until.is_some() {
            status.retry = Some(message![
                "its late tick waits up to five minutes for the older one of {older}"
            ]);
        }
        status
    }

    /// Returns the status of a shard while other shards of its schedule run. Waiting for those is no delay.
    pub(crate) fn status_beside_running_shards(&self) -> ScheduleStatus {
        let mut status = self.status();
        if self.ticks().any(|(_, open)| open.is_throttled()) {
            status.delayed = None;
            status
                .retry
                .get_or_insert_with(|| "it waits for other shards".into());
        }
        status
    }

    /// Returns the status for `/status`.
    #[must_use]
    pub fn status(&self) -> ScheduleStatus {
        let ScheduleState {
            created,
            low_water,
            done,
            failed,
            cancelled,
            skipped,
            missed,
            missed_ticks,
            waiting,
            ..
        } = &self.state;
        let runs = self.open.iter().filter_map(|(run_key, open)| {
            let attempt = open.run.live_attempt()?;
            Some(RunStatus {
                tick: run_key.time(open.opened_at),
                trigger: run_key.trigger().map(str::to_owned),
                backfill: run_key.backfill().map(str::to_owned),
                attempt: attempt.number,
                silent: open.run.is_silent(),
                node: open.run.lost_pod().unwrap_or_default().node,
                start: open.run.origin().map(|(at, _)| at),
                deadline: Some(attempt.deadline),
                pod: open.run.awaited_pod().map(|awaited| awaited.pod.clone()),
            })
        });
        ScheduleStatus {
            timetable: None,
            ended: false,
            name: self.schedule.name.clone(),
            created: *created,
            next: self.next.map(|tick| self.timetable.due(tick)),
            running: self
                .ticks()
                .find(|(_, open)| open.run.live_attempt().is_some())
                .map(|(tick, _)| tick),
            runs: runs.collect(),
            waiting: waiting.len() as u64,
            paused: self.stops().paused,
            results: self.state.latest_results(),
            last_success: self.state.last_success(),
            longest_run_seconds: self.state.longest_run.map(|longest| longest.seconds),
            done: *done,
            failed: *failed,
            cancelled: *cancelled,
            skipped: *skipped,
            missed: *missed,
            missed_ticks: missed_ticks.clone(),
            disabled: self.stops().disabled,
            handled_until: Some(*low_water),
            dismissed: self.state.dismissed,
            failed_ticks: self
                .state
                .failed_ticks
                .as_deref()
                .cloned()
                .unwrap_or_default(),
            delayed: self.delayed(),
            requests: Some(self.request_report()),
            retry: self.open.values().find_map(|open| self.retry(open)),
        }
    }

    /// Returns the first tick that has not reached its target.
    fn delayed(&self) -> Option<DelayedTick> {
        self.ticks().find_map(|(tick, open)| {
            let due = self.timetable.due(tick);
            let (due, cause) = match open.run.outcome() {
                Some(outcome) if open.was_not_delivered() => (due, outcome.message.clone()),
                // The delay before the run was opened has another cause, such as an outage of Redis.
                _ if open.is_throttled() => (due.max(open.opened_at), THROTTLED_CAUSE.into()),
                _ => return None,
            };
            Some(DelayedTick { due, cause })
        })
    }

    /// Describes a run whose first attempt did not succeed, with the time of its next one.
    fn retry(&self, open: &OpenRun) -> Option<Message> {
        let number = open.run.attempt()?.number;
        match (
            open.run.outcome(),
            open.run.next(&self.policy, Timestamp::MIN),
        ) {
            (Some(outcome), NextStep::Wait(until)) => Some(message![
                "attempt {number}: ",
                outcome.describe(),
                "; the next one is at ",
                until
            ]),
            _ if open.run.live_attempt().is_none() => {
                Some(format!("attempt {} waits for its turn", number + 1).into())
            }
            _ => (number > 1).then(|| message!["attempt {number} runs"]),
        }
    }
}
