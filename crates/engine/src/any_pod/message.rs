//! Messages between the leader and the delegates. During a rollout, agents of different releases exchange them. So a
//! release only adds optional fields, kinds and values of enums, and never changes a serialized name.

use jiff::Timestamp;
use serde::{Deserialize, Serialize, Serializer};

use super::Member;
use crate::command_slots::CommandSlots;
use crate::runs::{Attempt, Outcome};

/// A message with its receiver.
#[derive(Clone, Debug, PartialEq)]
pub struct Envelope {
    /// Process that receives the message. `None`: all agents.
    pub to: Option<String>,
    /// The message.
    pub message: Message,
}

/// A message. The leader sends the first four kinds, and delegates send the others.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Message {
    /// Asks all agents whether they take runs.
    #[serde(rename = "roll")]
    Discovery {
        /// Process of the leader. Delegates send their messages there.
        leader: String,
        /// Time of the discovery.
        at: Timestamp,
    },
    /// Asks a delegate to call its app. A majority has stored the claim.
    Start(Start),
    /// Asks a delegate to refuse an attempt if it has not received its start.
    Check {
        /// Id of the run.
        id: String,
        /// The attempt.
        attempt: Attempt,
    },
    /// Asks a delegate to close the call of an attempt, or never to start it.
    Cancel {
        /// Id of the run.
        id: String,
        /// The attempt.
        attempt: Attempt,
    },
    /// Answers a discovery.
    #[serde(rename = "here")]
    Available(Answer),
    /// Withdraws the last answer of a pod.
    #[serde(rename = "away")]
    Unavailable {
        /// UID of the pod.
        uid: String,
    },
    /// Reports a result that a majority has stored, so that the leader need not wait for its next read.
    Ended {
        /// Id of the run.
        id: String,
        /// Nonce of the attempt.
        nonce: String,
        /// The result.
        outcome: Outcome,
        /// Start of the app's answer, for the history.
        output: Option<Box<crate::runs::Output>>,
        /// Last lines of a command that has failed, for the history.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        log: Option<Box<crate::runs::LogTail>>,
        /// Higher fencing token that the app has seen.
        stale: Option<u64>,
    },
}

impl Message {
    /// Returns whether a delegate has sent the message.
    #[must_use]
    pub fn is_for_leader(&self) -> bool {
        matches!(
            self,
            Self::Available(_) | Self::Unavailable { .. } | Self::Ended { .. }
        )
    }
}

/// Answer of a delegate to a discovery.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Answer {
    /// The delegate.
    #[serde(serialize_with = "announce_heartbeats")]
    pub member: Member,
    /// Time of the discovery.
    #[serde(rename = "roll")]
    pub discovery_at: Timestamp,
    /// Number of a new ticket.
    pub ticket: u64,
    /// Whether the last runs in its app have failed.
    pub is_failing: bool,
    /// Whether its app works without a port.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_no_port: bool,
    /// Room for commands, if its container has a memory limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command_slots: Option<CommandSlots>,
}

/// Until 0.9: without `shows_signs`, a leader of 0.7.0 expects no heartbeats, and misses silent runs.
fn announce_heartbeats<S: Serializer>(member: &Member, serializer: S) -> Result<S::Ok, S::Error> {
    #[derive(Serialize)]
    struct Announced<'a> {
        #[serde(flatten)]
        member: &'a Member,
        shows_signs: bool,
    }

    let announced = Announced {
        member,
        shows_signs: true,
    };
    announced.serialize(serializer)
}

/// Request to call the app. The delegate takes the target from its own file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Start {
    /// Id of the run.
    pub id: String,
    /// The attempt. Its nonce contains a ticket of the delegate.
    pub attempt: Attempt,
    /// Time of the claim.
    pub claimed: Timestamp,
    /// Fencing token of the leader that claimed.
    pub token: u64,
    /// Maximum age of the ticket at the start, in milliseconds. So it does not depend on the delegate's time of day.
    pub within_ms: u64,
    /// Name of the run that this one repairs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repairs: Option<String>,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::runs::ClaimData;

    #[test]
    fn an_answer_has_the_form_of_0_7_0_and_its_claim_expects_heartbeats() {
        let member = json!({
            "process": "p", "pod": "web-1", "uid": "u", "workload": "web", "elect": true, "revision": "h",
            "shows_signs": true,
        });
        let released = json!({"member": member, "roll": "2027-01-01T00:00:00Z", "ticket": 1, "isFailing": false});

        let answer = Answer::deserialize(&released).unwrap();
        assert_eq!(json!(answer), released);
        let claim = ClaimData::new(&answer.member, answer.discovery_at, answer.discovery_at);
        assert_eq!(json!(claim)["signs"], true);
    }
}
