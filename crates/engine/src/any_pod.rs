//! Runs of schedules with `runOn: AnyPod`. The leader decides, and another agent calls its own app.
//!
//! Such an agent is a *delegate*. Leader and delegates exchange [`Message`]s, which may be lost, late or repeated. Only
//! the ledger says what has happened. `docs/internals/protocol.md` has the rules, R1 to R4.
//!
//! * `message`: the messages
//! * `delegate`: the decisions of a delegate. Those of the leader are in [`crate::core`]

mod delegate;
mod message;

use std::time::Duration;

pub use crate::member::Member;
pub use delegate::{Delegate, DelegateAction, DelegateContext};
pub use message::{Answer, Envelope, Message, Start};

/// Interval between two discoveries, in which the leader asks all agents whether they take runs.
pub(crate) const DISCOVERY_INTERVAL: Duration = Duration::from_secs(1);

/// Time after a discovery in which the leader uses its answers.
pub const ANSWER_LIFETIME: Duration = Duration::from_secs(2);

/// Time for which a delegate remembers a ticket.
pub const TICKET_LIFETIME: Duration = Duration::from_mins(1);

/// Separates the ticket from the rest of a nonce.
const TICKET_END: char = '+';

/// Returns the nonce of an attempt for a delegate. It starts with the process, as the nonces of a leader do. So the
/// next process of that pod recovers the call.
pub(crate) fn nonce(process: &str, ticket: u64, unique: &str) -> String {
    format!("{process}-{ticket}{TICKET_END}{unique}")
}

/// Returns the process and the number of the ticket in a nonce. An attempt of a leader has none.
#[must_use]
pub fn ticket(nonce: &str) -> Option<(&str, u64)> {
    let (process, number) = nonce.split_once(TICKET_END)?.0.rsplit_once('-')?;
    Some((process, number.parse().ok()?))
}
