//! The leader's part of [`crate::any_pod`]. It discovers the delegates, asks one of them to start each attempt, and
//! checks or cancels that attempt later. Any message may be lost, so the leader repeats its checks and cancellations.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::files::agent_config::Schedule;
use cabloy_model::reports::agent_status::AwaitedPod;
use jiff::Timestamp;

use super::claims::CLOCK_DRIFT_DIVISOR;
use super::concurrency_limit::CallKind;
use super::delegate_selection::{Offer, Placement, Requirements};
use super::{Action, Core, EngineUpdate, WakeKey};
use crate::any_pod::{self, DISCOVERY_INTERVAL, Envelope, Message, Start, TICKET_LIFETIME};
use crate::record_id::RecordId;
use crate::runs::{Attempt, Outcome, Run, elapsed, saturating_add};
use crate::safeguards::Rule;

/// Maximum time from a claim to its start on a delegate.
const START_WITHIN: Duration = Duration::from_secs(5);

/// Delay before the next attempt if no pod may run a schedule.
const NO_POD_PAUSE: Duration = Duration::from_secs(5);

impl Core {
    /// Returns the number of ready pods by workload, while a schedule has `runOn: AnyPod`.
    #[must_use]
    pub fn delegates(&self, now: Timestamp) -> BTreeMap<String, usize> {
        let mut counts = BTreeMap::new();
        if !self.has_any_pod_schedules {
            return counts;
        }

        let others = self
            .delegate_pool
            .offers(now)
            .map(|offer| &offer.answer.member);
        for member in others.chain([&self.config.member]) {
            *counts.entry(member.workload.clone()).or_default() += 1;
        }
        counts
    }

    /// Records the address of a master that is out of memory, while no other one works. Newer versions of Redis then
    /// refuse `SUBSCRIBE`, so the leader finds no delegate, however healthy that is.
    pub fn set_full_master(&mut self, address: Option<String>) {
        self.delegate_pool.full_master = address;
    }

    pub(super) fn on_message(&mut self, message: Message, now: Timestamp) {
        match message {
            Message::Available(answer) => self.delegate_pool.add(answer, now),
            Message::Unavailable { uid } => self.delegate_pool.withdraw(&uid),
            Message::Ended {
                id,
                nonce,
                outcome,
                output,
                log,
                stale: _,
            } => {
                let run = self.key_of(&id).and_then(|key| self.run_mut(&key, &id));
                if run.is_some_and(|run| run.runs_elsewhere()) {
                    let outcome = Outcome {
                        output,
                        log,
                        ..outcome
                    };
                    self.on_call_finished(&id, &nonce, Some(outcome), now);
                }
            }
            Message::Discovery { .. }
            | Message::Start(_)
            | Message::Check { .. }
            | Message::Cancel { .. } => {}
        }
    }

    /// Starts a discovery if it is due, and then gives free capacity to the schedules that wait for it.
    pub(super) fn step_delegates(&mut self, now: Timestamp) {
        if !self.has_any_pod_schedules
            && !self.delegate_pool.has_open()
            && self.waiting_for_pods.waiting().next().is_none()
        {
            return;
        }
        let before = self.delegate_pool.last_discovery();
        if self.delegate_pool.start_discovery_if_due(now) {
            let leader = self.config.member.process.clone();
            let message = Message::Discovery { leader, at: now };
            self.actions
                .push(Action::Send(Envelope { to: None, message }));
            self.check_open_attempts(before, now);
        }
        self.timers
            .set(WakeKey::Discovery, self.delegate_pool.wake(now));
        while let Some(name) = self.next_any_pod_turn(now) {
            self.waiting_for_pods.remove(&name);
            self.step_schedule(&name, now);
        }
    }

    /// Returns the schedule that has waited longest among those that need not wait any more.
    fn next_any_pod_turn(&self, now: Timestamp) -> Option<Arc<str>> {
        // Most schedules can use the same pods. Remember the sets of pods that are full, to test each set only once.
        let mut full = Vec::new();
        for name in self.waiting_for_pods.waiting() {
            let schedule = match self.schedules.get(name) {
                Some(active) if self.needs_placement(active.schedule()) => active.schedule(),
                // An edit has removed the schedule, or its `runOn: AnyPod`.
                _ => return Some(Arc::clone(name)),
            };

            let pods = (
                &schedule.workloads,
                schedule.target.is_command(),
                self.missing_routes.of(name),
                self.concurrency.has_running_shards(name),
            );
            if full.contains(&pods) {
                continue;
            }
            if !matches!(self.place(schedule, None, now), Placement::Later) {
                return Some(Arc::clone(name));
            }
            full.push(pods);
        }
        None
    }

    fn place(&self, schedule: &Schedule, run: Option<&Run>, now: Timestamp) -> Placement<'_> {
        let limit = self
            .concurrency
            .limit_of(&schedule.name, self.file.app.max_concurrent_calls);
        let is_command = schedule.target.is_command();
        let has_capacity = self.concurrency.has_capacity(CallKind::App, limit, now)
            && (!is_command || self.has_command_slot());
        let commands =
            is_command.then(|| self.delegate_pool.count_open(|name| self.is_command(name)));
        let requirements = Requirements {
            needs_port: schedule.target.needs_port(),
            commands: commands.as_ref(),
            workloads: &schedule.workloads,
            lacking_route: self.missing_routes.of(&schedule.name),
            avoid: run.and_then(Run::origin).map(|(_, pod)| pod),
            revisions: run
                .is_some_and(Run::was_tried)
                .then_some(&self.file.revisions),
            limit: limit as usize,
            leader: &self.config.member,
            leader_calls: has_capacity.then(|| self.concurrency.calls(CallKind::App)),
        };
        self.delegate_pool.place(requirements, now)
    }

    /// Claims an attempt for the best pod, or lets its schedule wait. Returns whether the attempt has ended at once.
    pub(super) fn claim_on_any_pod(
        &mut self,
        name: &Arc<str>,
        id: String,
        number: u32,
        now: Timestamp,
    ) -> bool {
        let Some(active) = self.schedules.get(name) else {
            return false;
        };
        let key = WakeKey::Schedule(Arc::clone(name));
        let timeout = active.timeout();
        let run = active.runs().map(|(_, run)| run).find(|run| run.id == id);

        let offer = match self.place(active.schedule(), run, now) {
            Placement::Delegate(offer) => Some(offer.clone()),
            Placement::Leader => None,
            Placement::Later => {
                self.waiting_for_pods.wait(name);
                return false;
            }
            Placement::Nowhere => {
                let message = self.describe_no_pod(active.schedule());
                // Nothing can start, so the attempt needs no claim in the ledger, and has no nonce.
                if let Some(run) = self.run_mut(&key, &id) {
                    let nonce = String::new();
                    let deadline = now;
                    run.mark_claiming(Attempt {
                        number,
                        nonce,
                        deadline,
                    });
                    run.finish_attempt("", Outcome::refused("NoPod", message, NO_POD_PAUSE, now));
                }
                return true;
            }
        };
        let process = offer.as_ref().map(|offer| &*offer.answer.member.process);
        self.delegate_pool.choose(name, process);
        let is_local = offer.is_none();
        let nonce = self.claim(key, id, number, timeout, offer, now);
        if is_local && let Some(nonce) = nonce {
            self.occupy(name, CallKind::App, nonce, now);
        }
        false
    }

    fn describe_no_pod(&self, schedule: &Schedule) -> String {
        let advice = "scale it above 0";
        if let Some(address) = &self.delegate_pool.full_master {
            format!(
                "Redis at {address} is out of memory, so the leader may not reach other pods: \
                 raise maxmemory, or free some memory"
            )
        } else if self.missing_routes.of(&schedule.name).is_some() {
            let others = self.workloads_to_ask(schedule).join(", ");
            format!("the ready pods lack the route, and no pod of {others} is ready: {advice}")
        } else if schedule
            .workloads
            .iter()
            .any(|name| self.delegate_pool.has_no_port(name))
        {
            format!(
                "no pod of {} listens: let the app open its port, or name another workload",
                schedule.workloads.join(", ")
            )
        } else {
            format!(
                "no pod of {} is ready: {advice}",
                schedule.workloads.join(", ")
            )
        }
    }

    /// Counts the open attempts of a schedule on delegates again.
    pub(super) fn count_open_attempts(&mut self, name: &Arc<str>, now: Timestamp) {
        let runs = self
            .schedules
            .get(name)
            .into_iter()
            .flat_map(|active| active.runs());
        // The start of an attempt may be lost, also if its schedule has been removed since.
        let tickets = runs
            .map(|(_, run)| run)
            .chain(self.removed.runs_of(name))
            .filter(|run| run.runs_elsewhere() || run.claim_in_flight().is_some())
            .filter_map(Run::attempt)
            .filter(|attempt| now < attempt.deadline)
            .filter_map(|attempt| any_pod::ticket(&attempt.nonce));
        self.delegate_pool
            .set_open(name, tickets.map(|(process, _)| process));
    }

    /// Asks a delegate to start the attempt of the run `id`, whose claim is stored (R1).
    pub(super) fn assign(
        &mut self,
        key: &WakeKey,
        id: String,
        offer: Offer,
        call_until: Timestamp,
        now: Timestamp,
    ) {
        let Some(run) = self.run_mut(key, &id) else {
            return;
        };
        let Some(attempt) = run.attempt().cloned() else {
            return;
        };
        let Some((claimed, _)) = run.origin() else {
            return;
        };
        let any_pod::Member { pod, uid, node, .. } = offer.answer.member;
        run.start_elsewhere(AwaitedPod {
            pod,
            uid,
            since: claimed,
            node,
        });
        let repairs = run.repairs().cloned();
        // The delegate's time of day may be out of date. So it gets the limit as a maximum age of its ticket.
        let until = call_until.min(saturating_add(claimed, START_WITHIN));
        let within = elapsed(offer.received, until);
        let within = within.saturating_sub(within / CLOCK_DRIFT_DIVISOR);
        let lateness = self.lateness(&id, &attempt, now);
        self.notify(EngineUpdate::Assigned {
            id: id.clone(),
            lateness,
        });
        let nonce = attempt.nonce.clone();
        let start = Start {
            id,
            attempt,
            claimed,
            token: self.config.token,
            repairs,
            within_ms: within.as_millis().try_into().unwrap_or_default(),
        };
        self.send_to_delegate(&nonce, Message::Start(start));
    }

    /// Cancels the attempt of a delegate. Returns whether the leader may record that itself: no start is possible any
    /// more (R4). Until then, only the delegate records it.
    pub(super) fn cancel_on_delegate(
        &mut self,
        id: &str,
        attempt: &Attempt,
        claimed: Timestamp,
        now: Timestamp,
    ) -> bool {
        let message = Message::Cancel {
            id: id.to_owned(),
            attempt: attempt.clone(),
        };
        self.send_to_delegate(&attempt.nonce, message);
        elapsed(claimed, now) >= START_WITHIN + DISCOVERY_INTERVAL
            || !self.config.rules.enforce(Rule::CancelByDelegate)
    }

    /// Repeats cancellations, and asks for attempts that are 1, 2, 4 … seconds old whether they have started.
    fn check_open_attempts(&mut self, before: Option<Timestamp>, now: Timestamp) {
        let on_delegates: Vec<_> = self
            .schedule_runs()
            .filter(|run| run.runs_elsewhere())
            .filter_map(|run| {
                let (claimed, _) = run.origin()?;
                Some((run.id.clone(), run.attempt()?.clone(), claimed))
            })
            .filter(|(_, attempt, _)| any_pod::ticket(&attempt.nonce).is_some())
            .collect();
        for (id, attempt, claimed) in on_delegates {
            let Some((name, _)) = RecordId::parse_run(&id) else {
                continue;
            };
            let name: Arc<str> = name.into();
            if self
                .schedules
                .get(&name)
                .is_some_and(|active| active.is_cancelled(&id))
            {
                self.cancel(&name, id, now);
                continue;
            }
            // A check is due if the age has passed a power of two since the discovery `before`.
            let log_of_age = |at| elapsed(claimed, at).as_secs().checked_ilog2();
            let is_due = log_of_age(now) != before.and_then(log_of_age)
                && elapsed(claimed, now) < TICKET_LIFETIME;
            if is_due && self.config.rules.enforce(Rule::CheckAttempts) {
                self.check_attempt(id, attempt, claimed);
            }
        }
    }

    /// Asks a delegate to refuse an attempt whose start it has not received (R3).
    fn check_attempt(&mut self, id: String, attempt: Attempt, claimed: Timestamp) {
        let nonce = attempt.nonce.clone();
        // The first two branches break a rule on purpose. Only a simulator takes them.
        if !self.config.rules.enforce(Rule::DelegateRefuses) {
            self.actions.push(Action::RecordNotStarted { id, attempt });
        } else if !self.config.rules.enforce(Rule::ClaimerStarts) {
            let start = Start {
                id,
                attempt,
                claimed,
                token: self.config.token,
                within_ms: u64::MAX,
                repairs: None,
            };
            self.send_to_delegate(&nonce, Message::Start(start));
        } else {
            self.send_to_delegate(&nonce, Message::Check { id, attempt });
        }
    }

    fn send_to_delegate(&mut self, nonce: &str, message: Message) {
        if let Some((process, _)) = any_pod::ticket(nonce) {
            let to = Some(process.to_owned());
            self.actions.push(Action::Send(Envelope { to, message }));
        }
    }
}
