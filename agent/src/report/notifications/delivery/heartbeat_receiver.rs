//! The receiver of type `Heartbeat`, which is a dead man's switch.
//!
//! Agents cannot report that all of them are gone, or that their messages do not arrive. So the leader calls an outside
//! service each minute, and that service alerts people when the calls stop. The leader stops them on purpose after
//! another receiver has failed for 10 minutes, and while Redis takes no write.

use cabloy_model::enums::ReceiverType;
use jiff::{SignedDuration, Timestamp};

use super::{Delivery, Dispatch, INTERVAL, ReceiverState};
use crate::election::Term;
use crate::election::ledger::Ledger;

/// Time for which a receiver may fail before the heartbeat pauses.
const LONG_FAILURE: SignedDuration = SignedDuration::from_mins(10);

impl ReceiverState {
    /// Returns whether the next heartbeat may be sent. It keeps its pace after errors.
    pub(super) fn is_heartbeat_due(&self, now: Timestamp) -> bool {
        self.has_waited(INTERVAL, now)
    }
}

impl Delivery {
    /// Returns the name of the receiver if people have not got its messages for a long time.
    pub(in crate::report::notifications) fn name_if_failing_long(
        &self,
        now: Timestamp,
    ) -> Option<String> {
        let since = self.state.failure.as_ref()?.since;
        let is_long =
            self.kind() != ReceiverType::Heartbeat && now.duration_since(since) >= LONG_FAILURE;
        is_long.then(|| self.receiver.name.clone())
    }

    /// Sends the heartbeat, if it is due. It pauses while another receiver fails, or while Redis takes no write, so
    /// that the service behind it alerts people instead.
    pub(in crate::report::notifications) async fn send_heartbeat(
        &mut self,
        dispatch: &Dispatch<'_>,
        failing_receiver: Option<&str>,
        ledger: &Ledger,
        term: &Term,
    ) {
        let is_test = self.take_test_request(dispatch);
        if let Some(name) = failing_receiver {
            let error =
                format!("the heartbeat pauses, because receiver {name} has failed for 10 minutes");
            self.state.record_failure(error, 0, dispatch.now);
        } else if let Some(destination) = self.read_destination(dispatch)
            && (is_test
                || self.last_heartbeat_token != Some(term.token())
                || self.state.is_heartbeat_due(dispatch.now))
        {
            self.last_heartbeat_token = Some(term.token());
            self.state.tried_at = Some(dispatch.now);
            // This save also tests whether Redis takes writes. A full server takes it, and says so in its reply.
            if self.save(ledger, term).await && !(dispatch.is_redis_full)() {
                self.send(dispatch, &destination, Vec::new()).await;
            } else {
                self.state.tried_at = None;
                self.state.record_failure(
                    "the heartbeat pauses, because Redis takes no write".to_owned(),
                    0,
                    dispatch.now,
                );
            }
        }
        self.save(ledger, term).await;
    }
}

#[cfg(test)]
mod tests {
    use cabloy_model::files::agent_config::notifications::Receiver;

    use super::super::tests::minute;
    use super::*;

    #[test]
    fn only_a_receiver_for_people_that_fails_for_ten_minutes_stops_the_heartbeat() {
        for (kind, now, stops) in [
            (ReceiverType::Slack, 9, false),
            (ReceiverType::Slack, 10, true),
            (ReceiverType::Heartbeat, 10, false),
        ] {
            let receiver = Receiver {
                mentions: Vec::new(),
                name: "ops".to_owned(),
                kind,
                schedules: Vec::new(),
                details: false,
            };
            let mut delivery = Delivery::new(&receiver);
            delivery.state.record_failure(String::new(), 1, minute(0));
            delivery.state.record_failure(String::new(), 1, minute(7));
            assert_eq!(delivery.name_if_failing_long(minute(now)).is_some(), stops);
        }
    }
}
