//! Decides when one receiver gets a message, so that people are neither flooded nor notified twice.
//!
//! A receiver gets alerts at most once a minute, and less often while it fails. Its state is a record in the ledger,
//! so the next leader knows which alerts it already has.

mod heartbeat_receiver;

use std::path::Path;

use cabloy_engine::alerts::{Problems, SeenProblems};
use cabloy_engine::record_id::RecordId;
use cabloy_model::enums::ReceiverType;
use cabloy_model::files::agent_config::notifications::{Notifications, Receiver};
use cabloy_model::message::Message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::ReceiverStatus;
use cabloy_redlock::record::Data;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use tracing::debug;

use super::await_ledger;
use super::formats::{self, Cause};
use super::post::{Destination, PostError};
use super::text::Style;
use crate::election::Term;
use crate::election::ledger::{Ledger, Put};
use crate::log::OrLog as _;
use crate::telemetry::metrics::SentMessages;
use cabloy_engine::alerts::{AlertEntry, Kind, State, Subject};
use cabloy_engine::alerts::{NotificationLog, pending_alerts};

/// Minimum interval between two messages to a receiver, and delay after its first error.
const INTERVAL: SignedDuration = SignedDuration::from_mins(1);

/// Maximum number of times that errors double the delay.
const MAX_DOUBLINGS: u32 = 3;

/// Maximum age of a request for a test message. It stays in the file, and must not be sent again after a loss of state.
const MAX_TEST_AGE: SignedDuration = SignedDuration::from_mins(15);

/// What all receivers share in one round.
pub(super) struct Dispatch<'a> {
    pub cluster: &'a str,
    pub has_commands: bool,
    /// Whether the leader runs the schedules. A heartbeat would tell people that it does.
    pub runs_schedules: bool,
    /// Returns whether the masters refuse the writes of all but the election, according to their last replies.
    pub is_redis_full: &'a (dyn Fn() -> bool + Sync),
    pub notifications: &'a Notifications,
    pub dir: &'a Path,
    pub sent: &'a SentMessages,
    pub subjects: &'a [Subject],
    pub problems: &'a Problems,
    pub now: Timestamp,
}

/// Data of a receiver's record. Leaders of other releases read it, so add only optional fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ReceiverState {
    /// Number of changes. The higher of two states is the newer one.
    version: u64,
    /// Hash of the URL to which the notification log applies. Another URL starts with an empty log.
    #[serde(rename = "url")]
    url_digest: String,
    #[serde(rename = "heard")]
    notification_log: NotificationLog,
    problems: Option<SeenProblems>,
    /// Time of the last request that counts for the rate.
    tried_at: Option<Timestamp>,
    delivered_at: Option<Timestamp>,
    failure: Option<Failure>,
    /// Last request for a test message that was handled.
    tested: Option<Timestamp>,
}

/// Errors since the last delivery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Failure {
    since: Timestamp,
    /// Number of requests that have failed.
    count: u32,
    error: String,
}

impl ReceiverState {
    /// Returns whether the next message may be sent. The delay doubles with each error after the first.
    fn is_message_due(&self, now: Timestamp) -> bool {
        let errors = self.failure.as_ref().map_or(0, |failure| failure.count);
        let doublings = errors.saturating_sub(1).min(MAX_DOUBLINGS);
        self.has_waited(INTERVAL * (1 << doublings), now)
    }

    fn has_waited(&self, delay: SignedDuration, now: Timestamp) -> bool {
        // A clock that went back must not silence the receiver.
        self.tried_at
            .is_none_or(|at| now.duration_since(at).abs() >= delay)
    }

    /// Records an error. `requests` is the number of requests that it cost.
    fn record_failure(&mut self, error: String, requests: u32, now: Timestamp) {
        let failure = self.failure.get_or_insert_with(|| Failure {
            since: now,
            count: 0,
            error: String::new(),
        });
        if failure.error != error {
            debug!(error, "the receiver has a new error");
        }
        failure.count = failure.count.saturating_add(requests);
        failure.error = error;
    }
}

/// Removes the app's texts. Reason, status code, link and our own advice stay.
fn remove_details(items: &mut [AlertEntry]) {
    for item in items {
        item.message = item.message.redacted("");
    }
}

/// Message that a receiver would get now.
struct Draft {
    items: Vec<AlertEntry>,
    /// Whether the items contain more than a greeting.
    has_alerts: bool,
    /// Log that applies once the message is delivered.
    notification_log: NotificationLog,
}

/// Receiver with its state.
#[derive(Debug)]
pub(crate) struct Delivery {
    receiver: Receiver,
    state: ReceiverState,
    /// Last state that the ledger is known to have.
    saved: ReceiverState,
    /// Hash of the files with which the last request has failed. Other files are tried at once.
    failed_files: Option<u128>,
    /// Token of the term that sent the last heartbeat. A new term sends one at once, because the election took time.
    last_heartbeat_token: Option<u64>,
    /// Whether the last round has held back a message. Only the first such round is logged.
    is_throttled: bool,
}

impl Delivery {
    pub(super) fn new(receiver: &Receiver) -> Self {
        Self {
            receiver: receiver.clone(),
            state: ReceiverState::default(),
            saved: ReceiverState::default(),
            failed_files: None,
            last_heartbeat_token: None,
            is_throttled: false,
        }
    }

    /// Applies the settings in the file, and the state that another leader has saved.
    pub(super) fn update(&mut self, receiver: &Receiver, term: &Term) {
        let id = self.id();
        let stored = term.with_records(|records, _, _| {
            let state = records.get(&id)?.data.parse::<ReceiverState>();
            state.or_log("read the stored state of a receiver")
        });
        self.saved = stored.unwrap_or_default();
        // The state in memory is newer if its last save has failed.
        if self.saved.version >= self.state.version {
            self.state.clone_from(&self.saved);
        }
        if self.receiver.kind != receiver.kind {
            self.state.tried_at = None;
        }
        self.receiver.clone_from(receiver);
    }

    pub(super) fn seen_problems(&self) -> Option<SeenProblems> {
        self.state.problems.clone()
    }

    pub(super) fn kind(&self) -> ReceiverType {
        self.receiver.kind
    }

    pub(super) fn status(&self) -> ReceiverStatus {
        ReceiverStatus {
            name: self.receiver.name.clone(),
            kind: format!("{:?}", self.receiver.kind),
            delivered_at: self.state.delivered_at,
            tested: self.state.tested,
            error: self
                .state
                .failure
                .as_ref()
                .map(|failure| failure.error.clone()),
        }
    }

    /// Returns the problem of a receiver that gets no messages.
    pub(super) fn problem(&self) -> Option<Problem> {
        let error = &self.state.failure.as_ref()?.error;
        // A service may repeat the message that it refuses.
        let message = if self.receiver.details {
            Message::quote(error)
        } else {
            error.into()
        };
        Some(Problem {
            reason: ProblemKind::NotDelivered,
            message,
            path: Some(format!("receivers.{}", self.receiver.name)),
        })
    }

    /// Returns whether a person waits for a test message, and records the request.
    fn take_test_request(&mut self, dispatch: &Dispatch<'_>) -> bool {
        let Some(requested_at) = dispatch.notifications.test else {
            return false;
        };
        let is_expired = dispatch.now.duration_since(requested_at).abs() >= MAX_TEST_AGE;
        if is_expired || self.state.tested == Some(requested_at) {
            return false;
        }
        self.state.tested = Some(requested_at);
        true
    }

    /// Sends the new alerts, if there are any and the receiver is due.
    pub(super) async fn notify(&mut self, dispatch: &Dispatch<'_>, ledger: &Ledger, term: &Term) {
        let was_throttled = std::mem::take(&mut self.is_throttled);
        self.state.problems = Some(dispatch.problems.seen.clone());
        let is_test = self.take_test_request(dispatch);
        if let Some(destination) = self.read_destination(dispatch) {
            let draft = self.draft(dispatch, &destination, is_test);
            if draft.items.is_empty() {
                // A log in which only the time has changed is not worth a write to the ledger.
                if draft
                    .notification_log
                    .differs_from(&self.state.notification_log)
                {
                    self.state.notification_log = draft.notification_log;
                }
            } else if is_test || self.state.is_message_due(dispatch.now) {
                self.send_draft(dispatch, &destination, draft).await;
            } else {
                self.is_throttled = true;
                if !was_throttled {
                    debug!(
                        items = draft.items.len(),
                        tried_at = ?self.state.tried_at,
                        "a message waits, because the last request is too recent"
                    );
                }
            }
        }
        self.save(ledger, term).await;
    }

    /// Collects the alerts that the receiver does not have yet, after a greeting if it needs one.
    fn draft(&self, dispatch: &Dispatch<'_>, destination: &Destination, is_test: bool) -> Draft {
        let is_new_url = self.state.url_digest != destination.url_digest();
        let empty_log = NotificationLog::default();
        let previous_log = if is_new_url {
            &empty_log
        } else {
            &self.state.notification_log
        };
        let (mut items, mut notification_log) = pending_alerts(
            &self.receiver,
            previous_log,
            dispatch.subjects,
            dispatch.problems.watched_since(),
            dispatch.now,
        );
        let has_alerts = !items.is_empty();

        // Only a delivery shows that a failed receiver works again. Without alerts, a greeting serves for that.
        let needs_probe = self.state.failure.is_some() && !has_alerts;
        if is_test {
            items.insert(0, self.greeting(State::Test));
        } else if is_new_url || needs_probe {
            items.insert(0, self.greeting(State::Connected));
        }
        if !self.receiver.details {
            remove_details(&mut items);
        }

        // Alerts that do not fit into this message go into the next one.
        let (_, overflow) = self.style(dispatch).fit(&items);
        notification_log.requeue(overflow, previous_log);
        Draft {
            items,
            has_alerts,
            notification_log,
        }
    }

    fn greeting(&self, state: State) -> AlertEntry {
        AlertEntry {
            kind: Kind::Receiver,
            name: self.receiver.name.clone(),
            state,
            ..AlertEntry::default()
        }
    }

    /// Sends a message, and records its alerts as notified if it is delivered.
    async fn send_draft(
        &mut self,
        dispatch: &Dispatch<'_>,
        destination: &Destination,
        draft: Draft,
    ) {
        let is_delivered = self.send(dispatch, destination, draft.items).await;
        if !is_delivered {
            return;
        }
        self.state.url_digest = destination.url_digest();
        self.state.notification_log = draft.notification_log;
        if !draft.has_alerts {
            // A greeting must not delay the first failure.
            self.state.tried_at = None;
        }
    }

    /// Reads the files of the receiver. If that fails, it records the error for the status.
    fn read_destination(&mut self, dispatch: &Dispatch<'_>) -> Option<Destination> {
        let secret = dispatch.notifications.secret.as_deref();
        let destination = match Destination::read(dispatch.dir, secret, &self.receiver.name) {
            Ok(destination) => destination,
            Err(error) => {
                self.state
                    .record_failure(error.to_string(), 0, dispatch.now);
                return None;
            }
        };

        // Somebody has changed the files since the last failure, so the next request need not wait.
        if self
            .failed_files
            .is_some_and(|digest| digest != destination.digest())
        {
            self.failed_files = None;
            self.state.tried_at = None;
        }
        Some(destination)
    }

    /// Sends one message, and returns whether it was delivered.
    async fn send(
        &mut self,
        dispatch: &Dispatch<'_>,
        destination: &Destination,
        mut items: Vec<AlertEntry>,
    ) -> bool {
        let name = &self.receiver.name;
        let mut sent = self.post(dispatch, destination, &items).await;
        if matches!(sent, Err(PostError::Refused(_, Cause::Content))) {
            // The service may have refused a word of the app or of Redis.
            debug!("sending again without messages, because the service has refused the text");
            for item in &mut items {
                item.message = Message::default();
            }
            sent = self.post(dispatch, destination, &items).await;
        }

        let result = if sent.is_ok() { "Delivered" } else { "Failed" };
        let labels = [("receiver", name.clone()), ("result", result.to_owned())];
        dispatch.sent.get_or_create(&labels).inc();
        self.state.tried_at = Some(dispatch.now);
        self.failed_files = sent.is_err().then(|| destination.digest());
        match &sent {
            Ok(()) => {
                debug!(items = items.len(), "a message was delivered");
                self.state.delivered_at = Some(dispatch.now);
                self.state.failure = None;
            }
            Err(error) => {
                tracing::warn!(receiver = name, %error, "a message was not delivered");
                self.state
                    .record_failure(error.to_string(), 1, dispatch.now);
            }
        }
        sent.is_ok()
    }

    fn style<'a>(&'a self, dispatch: &Dispatch<'a>) -> Style<'a> {
        Style {
            cluster: dispatch.cluster,
            environment: dispatch.notifications.environment.as_deref(),
            mentions: &self.receiver.mentions,
            language: dispatch.notifications.language,
            dashboard: dispatch.notifications.dashboard.as_deref(),
            has_commands: dispatch.has_commands,
            escape: formats::escape(self.receiver.kind),
        }
    }

    async fn post(
        &self,
        dispatch: &Dispatch<'_>,
        destination: &Destination,
        items: &[AlertEntry],
    ) -> Result<(), PostError> {
        let Receiver { name, kind, .. } = &self.receiver;
        let style = self.style(dispatch);
        // Services compare the time of a signature with their own clock, and that of Redis may be wrong.
        let message = formats::message(
            *kind,
            &style,
            items,
            destination.key.as_ref(),
            self.state.delivered_at,
            Timestamp::now(),
        )
        .map_err(|error| PostError::Files(format!("{name}.secret is invalid: {error}")))?;
        destination.post(&self.receiver, message).await
    }

    /// Saves the state if it has changed. Returns whether the ledger has it.
    async fn save(&mut self, ledger: &Ledger, term: &Term) -> bool {
        if self.state == self.saved {
            return true;
        }
        self.state.version = self.state.version.max(self.saved.version) + 1;
        let put = Put {
            id: self.id(),
            attempt: 0,
            nonce: "n".to_owned(),
            data: Data::new(&self.state),
        };
        let write = async {
            let results = ledger.put(term, vec![put]).await;
            results.into_iter().collect::<Result<(), _>>()
        };
        let is_saved = await_ledger("save the state of a receiver", write)
            .await
            .is_some();
        if is_saved {
            self.saved.clone_from(&self.state);
        }
        is_saved
    }

    fn id(&self) -> String {
        RecordId::Receiver(&self.receiver.name).to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    pub(super) fn minute(number: i64) -> Timestamp {
        Timestamp::from_second(number * 60).unwrap()
    }

    #[test]
    fn after_errors_the_delay_doubles_up_to_eight_minutes() {
        let mut state = ReceiverState::default();
        let mut tries = Vec::new();
        for now in 0..32 {
            if state.is_message_due(minute(now)) {
                tries.push(now);
                state.tried_at = Some(minute(now));
                state.record_failure(String::new(), 1, minute(now));
            }
        }
        assert_eq!(tries, [0, 1, 3, 7, 15, 23, 31]);
        assert!(
            state.is_heartbeat_due(minute(32)),
            "a heartbeat keeps its pace"
        );
        assert!(state.is_message_due(minute(0)), "the clock went back");
    }
}
