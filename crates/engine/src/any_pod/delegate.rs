//! Decisions of an agent that calls its app for the leader.
//!
//! A delegate acts only on a ticket that it remembers, and it remembers the attempts of each ticket as long as the
//! ticket itself. So no clock can make it start an attempt twice.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cabloy_model::files::agent_config::AgentFile;
use cabloy_redlock::clock::Instant;
use jiff::Timestamp;

use super::{Answer, Envelope, Member, Message, Start, TICKET_LIFETIME, ticket};
use crate::call::CallRequest;
use crate::record_id::RecordId;
use crate::runs::{Attempt, Outcome, saturating_add};
use crate::safeguards::{Rule, Rules};
use crate::startup::Capabilities;

/// Delay after the first refused attempt of a run. It doubles, because all pods may refuse for a while.
const FIRST_PAUSE: Duration = Duration::from_millis(20);

/// Maximum delay after a refused attempt.
const MAX_PAUSE: Duration = Duration::from_secs(5);

/// State of the agent at one step.
#[derive(Clone, Copy, Debug)]
pub struct DelegateContext<'a> {
    /// Time since boot.
    pub clock: Instant,
    /// Time of day, for attempts without a known ticket.
    pub now: Timestamp,
    /// The agent's file.
    pub file: &'a AgentFile,
    /// Whether the gate is open, the app is healthy, and the pod does not drain.
    pub is_ready: bool,
    /// Whether the last runs in the app have failed.
    pub is_failing: bool,
    /// Targets that the pod can run.
    pub capabilities: Capabilities,
}

/// Action that the driver must execute.
#[derive(Clone, Debug, PartialEq)]
pub enum DelegateAction {
    /// Sends a message.
    Send(Envelope),
    /// Calls the app, and records the result.
    Call {
        /// The call.
        request: Box<CallRequest>,
        /// Fencing token of the leader that claimed.
        token: u64,
        /// Time of day by that leader's clock.
        now: Timestamp,
    },
    /// Closes the call with this nonce, if it is still open.
    Cancel(String),
    /// Records the result of an attempt that never starts.
    Refuse {
        /// Id of the run.
        id: String,
        /// The attempt.
        attempt: Attempt,
        /// Its result. Its time is that of the leader's clock.
        outcome: Outcome,
    },
}

/// A delegate's promise to take attempts for a short time. It issues one with each answer to a discovery.
#[derive(Debug)]
struct Ticket {
    issued: Instant,
    /// Time of its discovery.
    discovery_at: Timestamp,
    /// Whether the pod has stopped being ready since.
    is_void: bool,
    /// Attempts that are started or refused.
    decided: BTreeSet<String>,
}

impl Ticket {
    /// Returns the leader's time of day: that of the discovery, plus the age of the ticket.
    fn leader_time(&self, clock: Instant) -> Timestamp {
        saturating_add(self.discovery_at, clock.since(self.issued))
    }
}

/// State machine of a delegate. It lives as long as the agent's process.
#[derive(Debug)]
pub struct Delegate {
    member: Member,
    rules: Rules,
    tickets: BTreeMap<u64, Ticket>,
    last_ticket: u64,
    /// Leader and time of the last discovery.
    last_discovery: Option<(String, Timestamp)>,
}

impl Delegate {
    /// Creates a delegate without tickets.
    #[must_use]
    pub fn new(member: Member, rules: Rules) -> Self {
        Self {
            member,
            rules,
            tickets: BTreeMap::new(),
            last_ticket: 0,
            last_discovery: None,
        }
    }

    /// Handles a message of a leader.
    pub fn handle(
        &mut self,
        context: DelegateContext<'_>,
        message: Message,
    ) -> Option<DelegateAction> {
        self.forget_expired_tickets(context.clock);
        match message {
            Message::Discovery { leader, at } => {
                self.answer(context, leader, at).map(DelegateAction::Send)
            }
            Message::Start(start) => self.start(context, start),
            Message::Check { id, attempt } => {
                // With an unknown ticket, the delegate cannot know whether it has started the attempt (R3).
                let must_refuse = match self.ticket(&attempt.nonce) {
                    None => !self.rules.enforce(Rule::CheckNeedsTicket),
                    Some(_) if self.rules.enforce(Rule::RefusalIsFinal) => {
                        self.decide(&attempt.nonce)
                    }
                    Some(ticket) => !ticket.decided.contains(&attempt.nonce),
                };
                must_refuse.then(|| self.refuse(context, id, attempt, "did not receive the run"))
            }
            Message::Cancel { id, attempt } => {
                let was_undecided = self.decide(&attempt.nonce);
                if was_undecided {
                    let outcome = Outcome::cancelled(self.time(context, &attempt));
                    Some(DelegateAction::Refuse {
                        id,
                        attempt,
                        outcome,
                    })
                } else {
                    Some(DelegateAction::Cancel(attempt.nonce))
                }
            }
            Message::Available(_) | Message::Unavailable { .. } | Message::Ended { .. } => None,
        }
    }

    fn forget_expired_tickets(&mut self, clock: Instant) {
        while let Some(oldest) = self.tickets.first_entry()
            && clock.since(oldest.get().issued) >= TICKET_LIFETIME
        {
            oldest.remove();
        }
    }

    /// Voids all tickets, because the pod is no longer ready. Returns the message that notifies the leader.
    pub fn withdraw(&mut self) -> Option<Envelope> {
        let was_ready = self.tickets.values().any(|ticket| !ticket.is_void);
        if !was_ready {
            return None;
        }

        for ticket in self.tickets.values_mut() {
            ticket.is_void = true;
        }
        let uid = self.member.uid.clone();
        self.to_leader(Message::Unavailable { uid })
    }

    /// Addresses a message to the last known leader.
    #[must_use]
    pub fn to_leader(&self, message: Message) -> Option<Envelope> {
        let (leader, _) = self.last_discovery.as_ref()?;
        let to = Some(leader.clone());
        Some(Envelope { to, message })
    }

    /// Returns the time of the last answer to a discovery.
    #[must_use]
    pub fn last_answer(&self) -> Option<Instant> {
        self.tickets
            .values()
            .next_back()
            .map(|ticket| ticket.issued)
    }

    fn answer(
        &mut self,
        context: DelegateContext<'_>,
        leader: String,
        at: Timestamp,
    ) -> Option<Envelope> {
        let is_from_self = leader == self.member.process;
        let discovery = Some((leader, at));
        // Each master delivers a copy.
        let is_copy = discovery == self.last_discovery;
        self.last_discovery = discovery;
        if is_from_self || is_copy || !context.is_ready {
            return None;
        }
        self.last_ticket += 1;
        let ticket = Ticket {
            issued: context.clock,
            discovery_at: at,
            is_void: false,
            decided: BTreeSet::new(),
        };
        self.tickets.insert(self.last_ticket, ticket);
        self.to_leader(Message::Available(Answer {
            member: self.member.clone(),
            discovery_at: at,
            ticket: self.last_ticket,
            is_failing: context.is_failing,
            has_no_port: !context.capabilities.takes_calls,
            command_slots: context.capabilities.command_slots,
        }))
    }

    fn start(&mut self, context: DelegateContext<'_>, start: Start) -> Option<DelegateAction> {
        let Start {
            id,
            attempt,
            claimed,
            token,
            within_ms,
            repairs,
        } = start;
        let (age, is_void) = match self.ticket(&attempt.nonce) {
            Some(ticket) => (context.clock.since(ticket.issued), ticket.is_void),
            None if self.rules.enforce(Rule::StartNeedsTicket) => return None,
            None => (Duration::ZERO, false),
        };
        if self.ticket(&attempt.nonce).is_some() {
            let was_undecided = self.decide(&attempt.nonce);
            if !was_undecided && self.rules.enforce(Rule::StartOnce) {
                return None;
            }
        }
        let name = RecordId::parse_run(&id).map(|(name, _)| name);
        let schedule =
            context.file.schedules.iter().find(|schedule| {
                Some(&*schedule.name) == name && context.file.may_assign(schedule)
            });
        let call = schedule.and_then(|schedule| {
            CallRequest::of_schedule(&id, schedule, attempt.clone(), claimed, repairs)
        });
        // A later discovery shows whether the clock of the masters has jumped past the deadline.
        let latest = self.tickets.values().next_back();
        let is_past_deadline =
            latest.is_some_and(|ticket| ticket.leader_time(context.clock) >= attempt.deadline);
        let is_late = age >= Duration::from_millis(within_ms) || is_past_deadline;

        if !context.is_ready || (is_void && self.rules.enforce(Rule::TicketsEndWithApp)) {
            return Some(self.refuse(context, id, attempt, "is not ready"));
        }
        if is_late && self.rules.enforce(Rule::StartInTime) {
            return Some(self.refuse(context, id, attempt, "received the run too late"));
        }
        let Some(call) = call else {
            return Some(self.refuse(context, id, attempt, "does not know the schedule yet"));
        };

        Some(DelegateAction::Call {
            request: Box::new(call),
            token,
            now: self.time(context, &attempt),
        })
    }

    /// Returns the ticket in a nonce, if this process has issued it and still remembers it.
    fn ticket(&self, nonce: &str) -> Option<&Ticket> {
        self.tickets.get(&self.ticket_number(nonce)?)
    }

    /// Returns the number of the ticket in a nonce, if this process has issued it.
    fn ticket_number(&self, nonce: &str) -> Option<u64> {
        let (process, number) = ticket(nonce)?;
        (process == self.member.process).then_some(number)
    }

    /// Remembers that an attempt is started or refused. Returns whether it has a known ticket, and was neither before.
    fn decide(&mut self, nonce: &str) -> bool {
        let number = self.ticket_number(nonce);
        number
            .and_then(|number| self.tickets.get_mut(&number))
            .is_some_and(|ticket| ticket.decided.insert(nonce.to_owned()))
    }

    /// Returns the leader's time of day. An idle follower polls no master, so its own time may be out of date.
    fn time(&self, context: DelegateContext<'_>, attempt: &Attempt) -> Timestamp {
        match self.ticket(&attempt.nonce) {
            Some(ticket) => ticket.leader_time(context.clock),
            None => context.now,
        }
    }

    fn refuse(
        &self,
        context: DelegateContext<'_>,
        id: String,
        attempt: Attempt,
        why: &str,
    ) -> DelegateAction {
        let now = self.time(context, &attempt);
        let factor = 2_u32.saturating_pow(attempt.number.saturating_sub(1));
        let pause = FIRST_PAUSE.saturating_mul(factor).min(MAX_PAUSE);
        let message = format!("pod {} {why}", self.member.pod);
        let outcome = Outcome::refused("NotStarted", message, pause, now);
        DelegateAction::Refuse {
            id,
            attempt,
            outcome,
        }
    }
}

#[cfg(test)]
mod tests;
