//! Lets agents ask for the lease, and others step down for them (M7, S3).
//!
//! A pod with a closed gate needs the lease only to claim its startup tasks. The pods that run the schedules normally
//! keep it. So the agent asks for the lease, and the others leave it to this agent for a short time.

use std::time::Duration;

use super::{Core, Purpose};
use crate::clock::Instant;
use crate::message::Request;
use crate::{Candidacy, Owner};

/// Minimum time between two requests for the lease, counted over all agents.
const REQUEST_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum time for which an agent leaves the lock to others.
const STEP_DOWN_TIME: Duration = Duration::from_secs(1);
/// Minimum time between two requests for which a leader steps down. Constant requests must not keep the schedules from
/// running.
const REQUEST_COOLDOWN: Duration = Duration::from_secs(5);

/// Delay of a reserve candidate, beyond the jitter of the others (S4).
const RESERVE_DELAY: Duration = Duration::from_millis(150);

/// Times that control when this agent asks for the lease, and when it leaves the lease to others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct HandOver {
    /// Earliest time of the next request.
    request_at: Instant,
    /// Earliest time at which this agent, as leader, steps down for a request again.
    cooldown_until: Instant,
    /// The agent does not campaign before this time, unless the successor has had the lock in the meantime.
    pub(super) stepped_down_until: Instant,
    /// Agent that has asked for the lease. `None` if any agent may succeed this one.
    successor: Option<String>,
}

impl HandOver {
    /// Ends the wait if the lock has reached the successor. Another agent may hold it for a moment, because it has not
    /// received the request yet. Its release must not start a new race.
    pub(super) fn on_lock_owner(&mut self, owner: &Owner) {
        let is_owner = |name: &String| match owner {
            Owner::Agent { agent, .. } => agent.to_string() == *name,
            Owner::Other(_) => false,
        };
        if self.successor.as_ref().is_none_or(is_owner) {
            (self.stepped_down_until, self.successor) = (Instant::default(), None);
        }
    }
}

impl Core {
    /// Asks for the lease, unless an agent did so less than a second ago. Returns the earliest time of the next
    /// request.
    pub(super) fn request_lease(&mut self) -> Instant {
        if self.now >= self.hand_over.request_at {
            self.hand_over.request_at = self.now + REQUEST_INTERVAL;
            // The backoff of earlier campaigns could outlast the time for which the others wait.
            self.failed_campaigns = 0;
            for node in 0..self.nodes.len() {
                let agent = self.agent.clone();
                self.send(node, Request::AskForLease { agent }, Purpose::Observe);
            }
        }
        self.hand_over.request_at
    }

    /// Steps down for the agent `by`, unless this agent needs the lease itself. Followers do the same. Otherwise one of
    /// them could take the lock before the agent that asked.
    pub(super) fn on_lease_wanted(&mut self, by: &str) {
        // One request is enough for all agents that need the lease.
        self.hand_over.request_at = self.hand_over.request_at.max(self.now + REQUEST_INTERVAL);
        let needs_lease = self.candidacy == Candidacy::NeedsLease || by == self.agent.to_string();
        if needs_lease {
            return;
        }
        if self.now >= self.hand_over.cooldown_until {
            self.hand_over.cooldown_until = self.now + REQUEST_COOLDOWN;
        } else if self.term_token().is_some() {
            // Only a leader ignores requests during the cooldown. A follower interrupts no work by stepping aside.
            return;
        }
        self.step_down();
        self.hand_over.successor = Some(by.to_owned());
    }

    /// Delays the next campaign until other candidates have had their turn.
    pub(super) fn let_others_go_first(&mut self) {
        let until = self.now + self.jitter() + self.timing.node_timeout().min(RESERVE_DELAY);
        self.hand_over.stepped_down_until = self.hand_over.stepped_down_until.max(until);
    }

    /// Resigns, and leaves the lease to others until one of them leads, or for [`STEP_DOWN_TIME`].
    pub(super) fn step_down(&mut self) {
        self.hand_over.stepped_down_until = self.now + STEP_DOWN_TIME;
        self.hand_over.successor = None;
        self.resign();
    }
}
