//! Runs on other pods than the leader's: the messages on their way, and each agent's delegate
//! (`agent/src/runs/delegate.rs`).

use cabloy_engine::any_pod::{
    self, DelegateAction, DelegateContext, Envelope, Message, TICKET_LIFETIME,
};
use cabloy_engine::core::Event;
use cabloy_engine::result_write::ResultWrite;
use cabloy_engine::runs::Outcome;

use super::ScheduledEvent;
use super::agent_host::nonces;
use super::workload::Event as Fault;
use crate::clock::MS;
use crate::invariants::Violation;
use crate::simulation::{PodId, Simulation, nanos};

/// Copies in a thousand that arrive when the delegate has forgotten their ticket.
const VERY_LATE: u64 = 30;

/// Messages about attempts in a thousand that are late on all nodes. Later messages overtake them.
const OVERTAKEN: u64 = 400;

/// Maximum delays of such a message.
const MAX_OVERTAKEN: [u64; 3] = [1_000 * MS, 3_000 * MS, 10_000 * MS];

/// Late starts in a thousand whose app crashes meanwhile, and late checks whose agent does.
const CRASHES: u64 = 300;

/// Starts in a thousand that are lost after the last fault. Checks must make up for them.
const LOST_STARTS: u64 = 100;

/// Minimum timeout in seconds of a run that survives a lost start. A check follows within 2 s, and a new leader needs
/// longer.
const MIN_TIMEOUT_SECS: i64 = 5;

impl Simulation {
    /// Sends a message over each node. Each copy may be lost, late or repeated.
    pub(super) fn publish_message(&mut self, from: PodId, Envelope { to, message }: Envelope) {
        if let Message::Start(start) = &message
            && self.calm
            && start
                .attempt
                .deadline
                .duration_since(start.claimed)
                .as_secs()
                >= MIN_TIMEOUT_SECS
            && self.rng.chance(LOST_STARTS)
        {
            self.outcome.stats.lost_starts += 1;
            return;
        }
        let is_of_roll = matches!(message, Message::Discovery { .. } | Message::Available(_));
        let is_overtaken = !self.calm
            && self.rng.chance(if is_of_roll {
                self.plan.slow
            } else {
                OVERTAKEN
            });
        let limit = self.rng.one_of(&MAX_OVERTAKEN);
        let late = if is_overtaken {
            self.rng.below(limit)
        } else {
            0
        };
        for pod in 0..self.pods.len() {
            // A later process of the pod gets the message too. Redis would not deliver it, but no rule relies on that.
            if to
                .as_ref()
                .is_some_and(|to| !to.starts_with(&format!("a{pod}.")))
            {
                continue;
            }
            let crash = match message {
                Message::Start(_) => Some(Fault::AppCrash),
                Message::Check { .. } => Some(Fault::AgentCrash),
                _ => None,
            };
            if let Some(crash) = crash.filter(|_| is_overtaken && self.rng.chance(CRASHES)) {
                self.engine_in(MS, ScheduledEvent::Crash(crash, pod));
            }
            for node in self.ledger_set().collect::<Vec<_>>() {
                if !(self.links[from][node].up && self.links[pod][node].up) {
                    continue;
                }
                let Some(after) = self
                    .latency()
                    .zip(self.latency())
                    .map(|(up, down)| up + down)
                else {
                    continue;
                };
                let mut delays = vec![after];
                if !self.calm && self.rng.chance(self.plan.duplicates) {
                    delays.push(after + self.random_delay(500));
                }
                if !self.calm && self.rng.chance(VERY_LATE) {
                    delays.push(after + self.rng.below(2 * nanos(TICKET_LIFETIME)));
                }
                for after in delays {
                    let message = Box::new(message.clone());
                    self.engine_in(late + after, ScheduledEvent::Arrives { pod, message });
                }
            }
        }
    }

    /// Hands a message to the present process of a pod. A paused one gets it later.
    pub(super) fn message_arrives(&mut self, pod: PodId, message: Box<Message>) {
        if self.hosts[pod].started {
            let process = self.pods[pod].process;
            self.engine_in(
                0,
                ScheduledEvent::Message {
                    pod,
                    process,
                    message,
                },
            );
        }
    }

    pub(super) fn handle_message(
        &mut self,
        pod: PodId,
        message: Box<Message>,
    ) -> Result<(), Violation> {
        if message.is_for_leader() {
            return self.engine_step(pod, Event::Message(message));
        }
        if !matches!(*message, Message::Discovery { .. }) {
            self.log_event(|| format!("a{pod} gets {message:?}"));
        }
        let file = self.hosts[pod].file.clone();
        let context = DelegateContext {
            clock: self.pods[pod].clock.read(self.now),
            now: self.time_by_masters(pod),
            file: &file,
            is_ready: self.takes_runs(pod),
            is_failing: false,
            capabilities: cabloy_engine::startup::Capabilities::ALL,
        };
        match self.hosts[pod].delegate.handle(context, *message) {
            Some(DelegateAction::Send(envelope)) => {
                if let Message::Available(answer) = &envelope.message {
                    let offset =
                        answer.discovery_at.as_nanosecond() - i128::from(context.clock.as_nanos());
                    self.run_oracle.roll_offsets.insert(pod, offset);
                }
                self.publish_message(pod, envelope);
            }
            Some(DelegateAction::Call {
                request,
                token,
                now,
            }) => {
                self.outcome.stats.calls_of_delegates += 1;
                self.hosts[pod]
                    .follow_time(now.as_nanosecond() - i128::from(context.clock.as_nanos()));
                self.call(pod, &request, Some(token))?;
            }
            Some(DelegateAction::Cancel(nonce)) => {
                let call = self.hosts[pod]
                    .calls()
                    .find(|call| call.attempt.nonce == nonce)
                    .cloned();
                if let Some(call) = call {
                    self.cancel(pod, call.id, &call.attempt)?;
                }
            }
            Some(DelegateAction::Refuse {
                id,
                attempt,
                outcome,
            }) => {
                self.log_event(|| {
                    format!(
                        "a{pod} refuses {id} #{}: {}",
                        attempt.number,
                        outcome.message.as_str()
                    )
                });
                self.record(
                    pod,
                    ResultWrite::for_refused(id, &attempt, &outcome),
                    Some(outcome),
                )?;
            }
            None => {}
        }
        Ok(())
    }

    fn takes_runs(&self, pod: PodId) -> bool {
        let host = &self.hosts[pod];
        host.gate.is_open() && !host.app.down && !self.pods[pod].drains
    }

    /// Withdraws the delegate of a pod that is not ready.
    pub(super) fn readiness_changes(&mut self, pod: PodId) {
        if !self.takes_runs(pod)
            && let Some(envelope) = self.hosts[pod].delegate.withdraw()
        {
            self.publish_message(pod, envelope);
        }
    }

    /// Notifies the leader of a result that a delegate has recorded.
    pub(super) fn report_to_leader(
        &mut self,
        pod: PodId,
        id: String,
        nonce: String,
        outcome: Outcome,
    ) {
        let message = Message::Ended {
            id,
            nonce,
            outcome,
            output: None,
            log: None,
            stale: None,
        };
        if let Some(envelope) = self.hosts[pod].delegate.to_leader(message) {
            self.publish_message(pod, envelope);
        }
    }

    /// Returns whether the nonce has the ticket of a process that has ended.
    pub(super) fn has_dead_delegate(&self, nonce: &str) -> bool {
        let mut pods = self.pods.iter().enumerate();
        any_pod::ticket(nonce).is_some_and(|(process, _)| {
            !pods.any(|(id, pod)| pod.alive && nonces(id, pod.process) == process)
        })
    }
}
