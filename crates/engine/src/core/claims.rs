//! Claims attempts in the ledger, and calls the app when a majority has stored the claim. Without the claim, the next
//! leader could start the same attempt again. Each write costs a round trip to the masters, so claims that are due
//! together share one.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::enums::Overlap;
use cabloy_redlock::ledger::{Put, PutError};
use cabloy_redlock::record::Data;
use jiff::Timestamp;

use super::delegate_selection::Offer;
use super::timers::pause_after;
use super::{Action, CallRequest, Core, EngineUpdate, Kind, OpId, StepContext, WakeKey};
use crate::any_pod;
use crate::record_id::RecordId;
use crate::runs::missing_route::{Callee, Routing};
use crate::runs::{Attempt, ClaimData, elapsed, saturating_add, truncate_to_ms};
use crate::safeguards::Rule;

/// Two agents' clocks drift apart by at most this part of a time span. Leases use the same limit.
pub(super) const CLOCK_DRIFT_DIVISOR: u32 = 100;

/// Maximum number of claims in one round. Their calls start together, and need not wait for further claims.
const MAX_CLAIMS: usize = 100;

/// While schedules are throttled, a round waits until it has `maxConcurrentCalls` divided by this many claims. A round
/// trip costs more than the claims in it.
const ROUND_DIVISOR: u32 = 2;

/// Maximum time after a round in which further claims wait for others. So a distant ledger does not double delays.
const COLLECT_FOR: Duration = Duration::from_millis(5);

/// A claim that waits to be sent, or is in flight.
#[derive(Debug)]
struct Claim {
    key: WakeKey,
    id: String,
    attempt: Attempt,
    /// Latest time at which the attempt may be called. Later, its deadline may have passed by another agent's clock.
    call_until: Timestamp,
    /// Delegate that is to make the call. `None`: the leader makes it.
    delegate: Option<Box<Offer>>,
}

/// Claims that are not stored yet.
#[derive(Debug, Default)]
pub(super) struct Claims {
    next: Vec<(Claim, Put)>,
    sent: BTreeMap<OpId, Vec<Claim>>,
    /// Time at which the last round was sent.
    last_round: Option<Timestamp>,
}

impl Claims {
    pub(super) fn is_settled(&self) -> bool {
        self.sent.is_empty()
    }
}

impl Core {
    /// Adds a claim for an attempt to the next round. Returns its nonce.
    pub(super) fn claim(
        &mut self,
        key: WakeKey,
        id: String,
        number: u32,
        timeout: Duration,
        delegate: Option<Offer>,
        now: Timestamp,
    ) -> Option<String> {
        self.last_nonce += 1;
        let unique = format!("{}-{}", self.config.nonces, self.last_nonce);
        let (member, nonce) = match delegate.as_ref().map(|offer| &offer.answer) {
            Some(answer) => (
                &answer.member,
                any_pod::nonce(&answer.member.process, answer.ticket, &unique),
            ),
            None => (&self.config.member, unique),
        };
        let deadline = truncate_to_ms(saturating_add(now, timeout));

        let attempt = Attempt {
            number,
            nonce: nonce.clone(),
            deadline,
        };
        // If the clock has jumped back, a known report of this pod's earlier end must not cover the new attempt.
        let ended = self.file.ended.get(&member.uid);
        let earliest = ended.map_or(now, |until| {
            saturating_add(*until, Duration::from_millis(1))
        });
        let routing = self.file.has_other_workloads(&member.workload).then(|| {
            Box::new(Routing {
                callee: Callee::of(member),
                lacking: BTreeSet::new(),
            })
        });
        let mut claimed = ClaimData {
            routing,
            ..ClaimData::new(member, truncate_to_ms(now.max(earliest)), deadline)
        };
        self.describe_task(&key, &mut claimed);
        let claimed = self.run_mut(&key, &id)?.claim(attempt.clone(), claimed);
        let put = Put {
            id: id.clone(),
            attempt: number,
            nonce: nonce.clone(),
            data: Data::new(&claimed),
        };
        let call_until = saturating_add(now, timeout.saturating_sub(timeout / CLOCK_DRIFT_DIVISOR));
        let claim = Claim {
            key,
            id,
            attempt,
            call_until,
            delegate: delegate.map(Box::new),
        };
        self.claims.next.push((claim, put));
        Some(nonce)
    }

    /// Sends the waiting claims. While a round is on its way, further claims wait a moment for its reply, so that they
    /// share the next one. They also wait for throttled schedules that get capacity soon.
    pub(super) fn send_claims(&mut self, now: Timestamp) {
        let Claims {
            next,
            sent,
            last_round,
        } = &mut self.claims;
        let is_small = next.len() < (self.file.app.max_concurrent_calls / ROUND_DIVISOR) as usize;
        let expects_more =
            !sent.is_empty() || (is_small && self.concurrency.waiting().next().is_some());
        let is_collecting = expects_more && (1..MAX_CLAIMS).contains(&next.len());
        let until = if is_collecting {
            pause_after(*last_round, COLLECT_FOR, now)
        } else {
            None
        };
        self.timers.set(WakeKey::Claims, until);
        if until.is_some() {
            return;
        }
        let mut waiting = mem::take(next).into_iter().peekable();
        while waiting.peek().is_some() {
            let (claims, puts): (Vec<_>, Vec<_>) = waiting.by_ref().take(MAX_CLAIMS).unzip();
            let op = self.next_op();
            self.claims.sent.insert(op, claims);
            self.claims.last_round = Some(now);
            self.actions.push(Action::Put { op, puts });
        }
    }

    pub(super) fn on_put_results(
        &mut self,
        op: OpId,
        results: Vec<Result<(), PutError>>,
        context: StepContext<'_>,
    ) {
        let Some(claims) = self.claims.sent.remove(&op) else {
            self.on_saved(op, &results);
            return;
        };

        for (claim, result) in claims.into_iter().zip(results) {
            let key = claim.key.clone();
            let nonce = claim.attempt.nonce.clone();
            let earlier_actions = self.actions.len();
            self.on_claim_result(claim, result, context);
            let is_called = matches!(self.actions[earlier_actions..], [Action::Call(_)]);

            self.step_key(&key, context.now);
            // Only a call of this agent keeps the capacity that its claim has taken.
            if !is_called {
                self.concurrency.release(&nonce);
            }
        }
    }

    /// Calls the app if the claim is stored.
    fn on_claim_result(
        &mut self,
        claim: Claim,
        result: Result<(), PutError>,
        context: StepContext<'_>,
    ) {
        let now = context.now;
        let Claim {
            key,
            id,
            attempt,
            call_until,
            delegate,
        } = claim;
        let is_cancelled = self.is_cancelled(&key, &id);
        let rules = self.config.rules;
        // This process was paused for too long. Another attempt may have started, or has even finished the task.
        // Or the next leader has cancelled the run for a later tick, which needs no deadline to pass.
        let is_late = (call_until <= now && rules.enforce(Rule::CallBeforeDeadline))
            || (!context.may_claim && self.is_cancelled_by_later_ticks(&key))
            || matches!(&key, WakeKey::Startup(name) if self.is_obsolete(name, &id));
        let Some(run) = self
            .run_mut(&key, &id)
            .filter(|run| run.attempt() == Some(&attempt))
        else {
            self.notify(EngineUpdate::ClaimDropped(id.clone()));
            return self.record_not_started(id, attempt);
        };
        match result {
            // The attempt is not called. It ends like any other cancelled attempt.
            Ok(()) if is_cancelled => run.mark_uncertain(),
            Ok(()) if is_late => {
                run.mark_uncertain();
                self.record_not_started(id, attempt);
            }
            Ok(()) => match delegate {
                Some(delegate) => self.assign(&key, id, *delegate, call_until, now),
                None => self.call(&key, &id, now),
            },
            Err(PutError::AlreadyDone(result)) => run.mark_refused(&result),
            Err(_) if !rules.enforce(Rule::ClaimFirst) => self.call(&key, &id, now),
            Err(_) => {
                run.mark_uncertain();
                self.record_not_started(id, attempt);
            }
        }
    }

    /// Returns whether a person or a newer tick has cancelled the run `id`.
    fn is_cancelled(&self, key: &WakeKey, id: &str) -> bool {
        let WakeKey::Schedule(name) = key else {
            return false;
        };
        self.schedules
            .get(name)
            .is_some_and(|active| active.is_cancelled(id))
    }

    fn is_cancelled_by_later_ticks(&self, key: &WakeKey) -> bool {
        let WakeKey::Schedule(name) = key else {
            return false;
        };
        self.schedules
            .get(name)
            .is_some_and(|active| active.schedule().overlap == Overlap::CancelOther)
    }

    /// Calls the app for the run `id`, whose claim is stored.
    fn call(&mut self, key: &WakeKey, id: &str, now: Timestamp) {
        let Some(run) = self.run_mut(key, id) else {
            return;
        };
        let Some(attempt) = run.start_local().cloned() else {
            return;
        };
        let claimed = run.origin().map_or(now, |(at, _)| at);
        let repairs = run.repairs().cloned();
        let request = match key {
            WakeKey::Schedule(name) => {
                let Some(active) = self.schedules.get(name) else {
                    return;
                };
                let lateness = self.lateness(id, &attempt, now);
                let Some(call) =
                    CallRequest::of_schedule(id, active.schedule(), attempt, claimed, repairs)
                else {
                    return;
                };
                CallRequest { lateness, ..call }
            }
            WakeKey::Startup(name) => {
                let Some(task) = self.task(name) else {
                    return;
                };
                CallRequest {
                    id: id.to_owned(),
                    kind: Kind::Startup,
                    name: Arc::clone(name),
                    run: task.revision.clone(),
                    time: now,
                    attempt,
                    claimed,
                    lateness: None,
                    is_rare: false,
                    is_query: false,
                    startup_run: self.startup_runs.get(id).cloned().map(Box::new),
                    target: task.startup.target.clone(),
                }
            }
            _ => return,
        };
        self.actions.push(Action::Call(Box::new(request)));
    }

    /// Returns the delay of an attempt after its tick was due, if it is the first.
    pub(super) fn lateness(&self, id: &str, attempt: &Attempt, now: Timestamp) -> Option<Duration> {
        if attempt.number != 1 {
            return None;
        }
        let (name, run_key) = RecordId::parse_run(id)?;
        let due = self.schedules.get(name)?.due(run_key.tick()?);
        Some(elapsed(due, now))
    }

    /// Stops waiting for claims in flight, and records that their attempts were not started.
    pub(super) fn abandon_claims(&mut self) {
        for Claim {
            key, id, attempt, ..
        } in mem::take(&mut self.claims.sent).into_values().flatten()
        {
            let Some(run) = self
                .run_mut(&key, &id)
                .filter(|run| run.attempt() == Some(&attempt))
            else {
                continue;
            };
            run.mark_uncertain();
            self.record_not_started(id, attempt);
        }
    }

    /// Stops making claims. No state is saved from now on, so unsaved successes are recorded by nonce.
    pub(super) fn stop_claiming(&mut self) {
        self.claims_stopped = true;
        self.record_unsaved(None);
        if self.config.rules.enforce(Rule::RecordOnlyUncalled) {
            return;
        }
        // Only a simulator gets here. It breaks the rule on purpose, to show that the invariants need it.
        let runs = self.schedule_runs();
        let running: Vec<_> = runs
            .filter(|run| !run.runs_elsewhere() && run.claim_in_flight().is_none())
            .filter_map(|run| Some((run.id.clone(), run.running()?.clone())))
            .collect();
        for (id, attempt) in running {
            self.record_not_started(id, attempt);
        }
    }

    /// Records that an attempt was not started and never will be.
    fn record_not_started(&mut self, id: String, attempt: Attempt) {
        if self.config.rules.enforce(Rule::RecordUncalled) {
            self.actions.push(Action::RecordNotStarted { id, attempt });
        }
    }
}
