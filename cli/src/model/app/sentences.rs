//! Sentences about an app that the terminal and the dashboard share.

use cabloy_crds::resource::status::SwitchoverStatus;
use cabloy_diagnosis::finding::Finding;
use cabloy_diagnosis::texts::{Texts, fill};
use cabloy_model::message::Message;
use cabloy_model::redis_edit::EditStep;
use jiff::{SignedDuration, tz::TimeZone};

use super::App;
use crate::format::in_zone;

/// Time for which the views mention a finished switchover.
const SWITCHOVER_SHOWN_FOR: SignedDuration = SignedDuration::from_hours(24);

impl App {
    /// Returns the word and the text with which a view shows a problem.
    pub fn problem_line<'a>(&'a self, finding: &'a Finding, texts: &Texts) -> (&'a str, Message) {
        let Some(fault) = self.fault_of(finding) else {
            return (&finding.reason, finding.text(texts));
        };
        let short = Finding {
            message: fault.line().into(),
            ..finding.clone()
        };
        (&fault.reason, short.text(texts))
    }

    /// Returns the sentence of a message about a problem, in the zone of its schedule.
    pub fn sentence(&self, finding: &Finding, message: &Message, local: &TimeZone) -> String {
        match &finding.task {
            Some(task) => in_zone(message, &self.zone_of(task, local)),
            None => in_zone(message, local),
        }
    }

    /// Returns all steps of an edit of Redis, with the current one marked.
    pub fn edit_steps(&self, texts: &Texts) -> Option<&'static str> {
        self.redis_edit.map(|step| match step {
            EditStep::Test => texts.edit_test,
            EditStep::Switch => texts.edit_switch,
            EditStep::Move => texts.edit_move,
            EditStep::Verify => texts.edit_verify,
        })
    }

    /// Returns a line for each switchover of the last hours.
    pub fn recent_switchovers(&self, texts: &Texts) -> Vec<String> {
        let is_recent = |switchover: &&SwitchoverStatus| {
            let time = switchover.time.parse();
            time.is_ok_and(|time| self.read_at.duration_since(time) < SWITCHOVER_SHOWN_FOR)
        };
        let line = |switchover: &SwitchoverStatus| {
            let roles = switchover.roles.join(", ");
            let SwitchoverStatus {
                from, to, copied, ..
            } = switchover;
            match switchover.pause_milliseconds {
                Some(pause) => fill(texts.switched_over, &[&roles, from, to, &pause, copied]),
                None => fill(texts.switched_without_data, &[&roles, to, from]),
            }
        };
        self.switchovers
            .iter()
            .filter(is_recent)
            .map(line)
            .collect()
    }
}
