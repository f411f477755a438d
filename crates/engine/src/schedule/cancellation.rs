//! Cancels open runs, as `cabloy cancel` asks. A request stays in the agent's file for a while, so it applies only to
//! the runs that were opened up to its time. This module also stops the attempts of runs that a newer tick or a rewind
//! has cancelled.

use cabloy_model::files::agent_config::Schedule;
use cabloy_model::request::Cancel;

use super::{Action, ActiveSchedule, OpenRun};
use crate::runs::truncate_to_ms;

impl ActiveSchedule {
    /// Cancels the open runs that a person has asked to end.
    pub(super) fn cancel_on_request(&mut self) {
        for (_, open) in self.open.iter_mut() {
            if open.cancel_request(&self.schedule).is_some() {
                open.is_cancelled = true;
            }
        }
    }

    /// Cancels the running attempts of cancelled runs, each once.
    pub(super) fn stop_attempts(&mut self, actions: &mut Vec<Action>) {
        for (_, open) in self.open.iter_mut().filter(|(_, open)| open.is_cancelled) {
            // The reply to a claim in flight comes first. A later step then cancels the attempt.
            if open.run.claim_in_flight().is_some() {
                continue;
            }
            let Some(attempt) = open.run.running() else {
                continue;
            };
            if open.cancelled_nonce.as_ref() != Some(&attempt.nonce) {
                open.cancelled_nonce = Some(attempt.nonce.clone());
                actions.push(Action::Cancel(open.run.id.clone()));
            }
        }
    }

    /// Returns whether the run with this id is cancelled, so that the app must not be called.
    #[must_use]
    pub fn is_cancelled(&self, id: &str) -> bool {
        let mut open = self.open.values();
        open.any(|open| open.is_cancelled && open.run.id == id)
    }
}

impl OpenRun {
    /// Returns the request of a person that cancels this run.
    pub(super) fn cancel_request<'a>(&self, schedule: &'a Schedule) -> Option<&'a Cancel> {
        let request = schedule.cancel.as_ref();
        request.filter(|request| truncate_to_ms(self.opened_at) <= request.at)
    }
}
