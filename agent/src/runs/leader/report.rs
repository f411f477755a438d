//! Reports what the engine has done: in status, metrics, traces and the log.
//!
//! The engine is a pure state machine, so it cannot log or count. It returns an [`EngineUpdate`] for each event that
//! people or the gate need to know, and this module passes it on.

use std::sync::Arc;
use std::time::Duration;

use cabloy_engine::core::EngineUpdate;
use cabloy_model::finished_run::{FinishedRun, Verdict};
use jiff::Timestamp;

use super::log_limit::{LogLimit, Omitted};
use crate::clock::{Clock as _, SystemClock};
use crate::runs::Runs;

/// Reporter of one term.
#[derive(Debug)]
pub(super) struct Reporter {
    runs: Arc<Runs>,
    token: u64,
    limit: LogLimit,
}

impl Reporter {
    pub(super) fn new(runs: Arc<Runs>, token: u64) -> Self {
        Self {
            runs,
            token,
            limit: LogLimit::default(),
        }
    }

    pub(super) fn report(&mut self, update: EngineUpdate) {
        let now = SystemClock.now();
        match update {
            EngineUpdate::ScheduleInvalid { schedule, error } => {
                tracing::error!(%schedule, error, "invalid schedule");
            }
            EngineUpdate::StartupChanged(changed) => {
                let changed = changed.into_iter().map(|run| (run.id.clone(), run));
                let runs = &self.runs.startups.runs;
                runs.send_modify(|runs| runs.extend(changed));
            }
            EngineUpdate::StartupDone(id) => self.runs.record_finished_startup([id]),
            EngineUpdate::StartupStarted { task, attempt } => {
                tracing::info!(%task, attempt, "startup task started");
            }
            EngineUpdate::Assigned { id, lateness } => {
                self.report_start(&id, lateness, self.runs.pod.time());
            }
            EngineUpdate::RunFinished {
                schedule,
                id,
                since,
                result,
            } => self.report_run(&schedule, &id, since, &result),
            EngineUpdate::SuccessSaved(success) => {
                let saved_at = self.runs.pod.time();
                self.runs.traces.record_saved_success(&success, saved_at);
            }
            EngineUpdate::Skipped { schedule, ticks } => {
                if self.limit.allows(now, |omitted| omitted.skipped += ticks) {
                    tracing::info!(
                        %schedule,
                        ticks,
                        "ticks skipped, because an earlier run is open"
                    );
                }
                let metrics = &self.runs.pod.metrics;
                metrics.count_ticks(&schedule, "Skipped", ticks);
            }
            EngineUpdate::Missed { schedule, ticks } => {
                if self.limit.allows(now, |omitted| omitted.missed += ticks) {
                    tracing::warn!(%schedule, ticks, "ticks missed");
                }
                let metrics = &self.runs.pod.metrics;
                metrics.count_ticks(&schedule, Verdict::Missed.as_str(), ticks);
            }
            EngineUpdate::NewerPodWanted => {
                tracing::info!("a retry is due, so a pod of the newest revision may lead");
                self.runs.step_down_for_other_revision(self.runs.pod.time());
            }
            EngineUpdate::RouteMissing { schedule, workload } => {
                tracing::info!(%schedule, workload, "the workload lacks the route");
            }
            EngineUpdate::ClaimDropped(id) => {
                tracing::warn!(
                    id,
                    "the schedule or task was removed, so this run does not start"
                );
            }
        }
    }

    /// Reports that an attempt starts, here or on a delegate.
    pub(super) fn report_start(&self, id: &str, lateness: Option<Duration>, now: Timestamp) {
        if let Some(lateness) = lateness {
            self.runs
                .pod
                .metrics
                .lateness
                .observe(lateness.as_secs_f64());
        }
        self.runs.traces.record_start(id, lateness, now);
    }

    fn report_run(&mut self, schedule: &str, id: &str, since: Timestamp, result: &FinishedRun) {
        let FinishedRun {
            tick,
            trigger,
            backfill,
            verdict,
            reason,
            message,
            attempts,
            at: _,
            pod,
            terminated: _,
        } = result;
        self.runs
            .traces
            .record_run(id, Some(self.token), since, result);
        self.runs
            .pod
            .metrics
            .count_ticks(schedule, verdict.as_str(), 1);

        let has_line = self.limit.allows(SystemClock.now(), |omitted| {
            if *verdict == Verdict::Done {
                omitted.done += 1;
            } else if result.has_failed() {
                omitted.failed += 1;
            }
        });
        if !has_line {
            return;
        }
        if *verdict == Verdict::Done {
            tracing::info!(
                schedule, %tick, trigger, backfill, pod, ?verdict, attempts,
                "run done"
            );
        } else if result.has_failed() {
            // `tracing` uses the field `message` for the text of the line.
            tracing::warn!(
                schedule, %tick, trigger, backfill, pod, ?verdict, attempts, reason,
                error = message.as_str(),
                "run finished"
            );
        } else {
            tracing::info!(
                schedule, %tick, trigger, backfill, pod, ?verdict, attempts, reason,
                "run finished"
            );
        }
    }

    /// Writes the summary of a second that had too many lines.
    pub(super) fn summarize(&mut self) {
        log_summary(self.limit.advance(SystemClock.now()));
    }
}

impl Drop for Reporter {
    fn drop(&mut self) {
        log_summary(self.limit.finish());
    }
}

fn log_summary(omitted: Option<Omitted>) {
    if let Some(Omitted {
        done,
        failed,
        skipped,
        missed,
    }) = omitted
    {
        tracing::info!(
            done,
            failed,
            skipped,
            missed,
            "more runs in the last second"
        );
    }
}
