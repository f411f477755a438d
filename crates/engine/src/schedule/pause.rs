//! Stops a schedule after a failure with `pauseOnFailure`. Further ticks would only get the same answer. An edit of the
//! job starts the schedule again, and a trigger or repair ends a pause too. Other edits do not, because they fix no
//! failure.
//!
//! A stored state can also be *disabled*: leaders up to 0.7.0 did that after status 410. Only an edit ends it.

use cabloy_model::enums::RunOn;
use cabloy_model::files::agent_config::Schedule;
use cabloy_model::files::agent_config::target::Target;
use cabloy_model::finished_run::FinishedRun;
use cabloy_model::syntax::digest;
use jiff::Timestamp;

use super::ActiveSchedule;
use super::state::StopReasons;
use crate::former;

/// Returns the settings of a schedule. Requests of people do not change them.
///
/// The ledger stores their [`digest`] for a paused schedule. So a new field stays at its default here, or an upgrade
/// would resume that schedule.
fn settings(schedule: &Schedule) -> Schedule {
    let mut settings = Schedule {
        default_timeout_ms: None,
        runs_latest: false,
        requested_at: None,
        edited_at: None,
        triggers: Vec::new(),
        backfills: Vec::new(),
        repairs: Vec::new(),
        on_interrupt: cabloy_model::enums::OnInterrupt::Fail,
        rewind: None,
        cancel: None,
        dismiss: None,
        suspended_by_request: false,
        description: None,
        run_on: RunOn::Leader,
        workloads: Vec::new(),
        ..schedule.clone()
    };
    if let Target::Http(http) = &mut settings.target {
        http.headers.clear();
    }
    settings
}

/// Returns a hash of a schedule's settings.
pub(super) fn digest(schedule: &Schedule) -> String {
    let text = serde_json::json!(settings(schedule)).to_string();
    digest::hex(&[text.as_bytes()], 16)
}

/// Returns a hash of the settings whose edit ends a pause. A suspension or a holiday fixes no failure, so neither
/// counts.
fn job_digest(schedule: &Schedule) -> String {
    digest(&Schedule {
        suspend: false,
        workdays: None,
        ..schedule.clone()
    })
}

impl ActiveSchedule {
    /// Pauses the schedule if the result of a finished run calls for that.
    pub(super) fn pause_after(&mut self, result: &FinishedRun) {
        if self.schedule.pause_on_failure && result.has_failed() {
            self.set_stops(StopReasons {
                paused: true,
                ..self.stops()
            });
        }
    }

    /// Returns why the schedule has stopped.
    pub(crate) fn stops(&self) -> StopReasons {
        self.state.stops()
    }

    /// Stops the schedule with its current settings, or starts it.
    pub(super) fn set_stops(&mut self, stops: StopReasons) {
        let paused = stops.paused.then(|| digest(&self.schedule));
        let disabled = stops.disabled.then(|| digest(&self.schedule));
        let stopped_job = stops.any().then(|| job_digest(&self.schedule));

        let state = &mut self.state;
        if state.paused != paused || state.disabled != disabled || state.stopped_job != stopped_job
        {
            self.unsaved = true;
        }
        state.paused = paused;
        state.disabled = disabled;
        state.stopped_job = stopped_job;
        self.update_next_tick();
    }

    /// Returns whether the job was edited since the schedule was paused or disabled.
    pub(super) fn is_job_edited(&self) -> bool {
        let state = &self.state;
        let schedule = &self.schedule;
        if state.stopped_job == Some(job_digest(schedule)) {
            return false;
        }

        // Leaders before 0.2.0 store only the hash of all settings, and format 1 computes it in another way.
        let current = [digest(schedule), former::digest(&settings(schedule))];
        !state
            .paused
            .iter()
            .chain(&state.disabled)
            .any(|hash| current.contains(hash))
    }

    /// Resumes a paused schedule for a trigger or repair, because the person has presumably fixed the failure.
    pub(super) fn end_pause(&mut self, now: Timestamp) {
        if self.state.paused.take().is_some() {
            self.state.low_water = self.state.low_water.max(now);
            self.unsaved = true;
            self.set_stops(self.stops());
        }
    }
}
