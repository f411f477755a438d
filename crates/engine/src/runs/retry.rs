//! Decides whether a run gets another attempt: `retry`, `onTimeout` and `onInterrupt` take effect here. An attempt can
//! fail, never reach the app, lose its pod, or pass its deadline without a result. Each case has its own rule, because
//! a retry repeats the work if the app has done it after all.

use std::time::Duration;

use cabloy_model::enums::{OnInterrupt, OnTimeout};
use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::message::Message;
use cabloy_model::retry::Retry;
use jiff::Timestamp;

use super::{Attempt, AttemptStage, DEADLINE_EXCEEDED, Outcome, OutcomeKind, Run, saturating_add};
use crate::safeguards::Rule;

/// Maximum number of not-started attempts beyond the normal retries. It ends the run if the app is never reachable.
const MAX_NOT_STARTED: u32 = 60;

/// Maximum number of interrupted attempts that use up no retry. The run itself may be what ends its pods.
const MAX_INTERRUPTS: u32 = 3;

pub(super) const NO_RESULT: &str = "the deadline passed without a result";

pub(super) const POD_ENDED: &str = "PodEnded";

/// Settings for the attempts of a run.
#[derive(Clone, Debug, PartialEq)]
pub struct Policy {
    /// Timeout of an attempt.
    pub timeout: Duration,
    /// Number and delay of retries.
    pub retry: Retry,
    /// What happens if an attempt ends without a result.
    pub on_timeout: OnTimeout,
    /// What happens if the pod or app of an attempt ends.
    pub on_interrupt: OnInterrupt,
}

/// Next step of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NextStep {
    /// Claim the attempt with this number now.
    Claim(u32),
    /// Wait until this time, or for a result.
    Wait(Timestamp),
    /// Read the ledger. A result may have been recorded just before the deadline.
    ReadLedger,
    /// Wait for the claim in flight, or for this agent's own call.
    InFlight,
    /// The run is finished.
    Finished(FinishedRun),
}

impl Run {
    /// Decides what the run needs at `now`. It changes nothing, so callers may also use it to look ahead.
    ///
    /// `rules.hold` is always true in the product. Only the simulator removes a rule, to show that it is needed.
    #[must_use]
    pub fn next(&self, policy: &Policy, now: Timestamp) -> NextStep {
        let Some((attempt, stage)) = &self.last else {
            // A new run starts at attempt 1. A repair counts on from the attempts of the run that it repairs.
            return NextStep::Claim(self.uncounted_attempts.saturating_add(1));
        };

        // With `onInterrupt: Retry`, the next attempt follows at once, even if no retry is left. That holds
        // for the first `MAX_INTERRUPTS` interruptions, because the run itself may be what kills its pod.
        if self.interrupts < self.free_interrupts(policy) && self.is_interrupted() {
            return NextStep::Claim(attempt.number + 1);
        }

        match stage {
            // The call ends at its deadline by itself, even if the time of day changes.
            AttemptStage::Claiming | AttemptStage::Started { here: true } => NextStep::InFlight,
            // Another agent makes the call, and may be alive. A second attempt could overlap with it.
            AttemptStage::Started { here: false }
                if now < attempt.deadline && self.rules.enforce(Rule::Deadline) =>
            {
                NextStep::Wait(attempt.deadline)
            }
            // That agent may have recorded its result just before the deadline, so read once more.
            AttemptStage::Started { here: false } if self.needs_ledger_read(now) => {
                NextStep::ReadLedger
            }

            // No result will come, so `onTimeout` decides.
            AttemptStage::Started { .. } | AttemptStage::Abandoned
                if self.has_retry_left(attempt, policy)
                    && policy.on_timeout == OnTimeout::Retry =>
            {
                NextStep::Claim(attempt.number + 1)
            }
            AttemptStage::Abandoned => finished(
                attempt,
                Verdict::Unknown,
                POD_ENDED,
                self.describe_end(),
                now,
            ),
            AttemptStage::Started { .. } => {
                finished(attempt, Verdict::Unknown, DEADLINE_EXCEEDED, NO_RESULT, now)
            }

            AttemptStage::Finished(outcome) => self.after_result(attempt, outcome, policy, now),
        }
    }

    /// Describes an attempt whose pod has ended.
    pub(super) fn describe_end(&self) -> String {
        match self.lost_pod() {
            Some(pod) => format!("{pod} stopped answering, and ended without a result"),
            None => "its pod ended without a result".to_owned(),
        }
    }

    /// Decides what follows an attempt that has a result.
    fn after_result(
        &self,
        attempt: &Attempt,
        outcome: &Outcome,
        policy: &Policy,
        now: Timestamp,
    ) -> NextStep {
        let number_in_round = attempt
            .number
            .saturating_sub(self.attempts_of_earlier_rounds());
        let delay_ms = match outcome.kind {
            OutcomeKind::Done => return finished(attempt, Verdict::Done, "", "", now),
            // The app did not receive the attempt, so it does not count as a retry.
            OutcomeKind::NotStarted
                if number_in_round <= policy.retry.limit.saturating_add(MAX_NOT_STARTED) =>
            {
                outcome.retry_after_ms()
            }
            OutcomeKind::Failed if self.has_retry_left(attempt, policy) => {
                // The backoff grows only with the attempts that count.
                let next_attempt = self.counted_attempts(attempt, policy) + 1;
                let backoff_ms = backoff_ms(&policy.retry, next_attempt);
                backoff_ms.max(outcome.retry_after_ms())
            }
            _ => {
                let verdict = outcome.failure();
                return finished(attempt, verdict, &outcome.reason, &outcome.message, now);
            }
        };

        let retry_at = saturating_add(outcome.at, Duration::from_millis(delay_ms));
        if now < retry_at {
            NextStep::Wait(retry_at)
        } else {
            NextStep::Claim(attempt.number + 1)
        }
    }

    /// Returns how many interrupted attempts use up no retry.
    fn free_interrupts(&self, policy: &Policy) -> u32 {
        match policy.on_interrupt {
            OnInterrupt::Retry if self.rules.enforce(Rule::RetryInterrupted) => MAX_INTERRUPTS,
            OnInterrupt::Retry | OnInterrupt::Fail => 0,
        }
    }

    /// Returns the number of attempts up to `latest` that count against `retry.limit`.
    fn counted_attempts(&self, latest: &Attempt, policy: &Policy) -> u32 {
        let free_interrupts = self.interrupts.min(self.free_interrupts(policy));
        latest
            .number
            .saturating_sub(self.uncounted_attempts)
            .saturating_sub(free_interrupts)
    }

    fn has_retry_left(&self, latest: &Attempt, policy: &Policy) -> bool {
        // The first attempt is no retry: a limit of 2 allows three attempts.
        self.counted_attempts(latest, policy) <= policy.retry.limit
    }
}

/// Returns the step that ends a run whose last attempt is `attempt`.
fn finished(
    attempt: &Attempt,
    verdict: Verdict,
    reason: &str,
    message: impl Into<Message>,
    now: Timestamp,
) -> NextStep {
    NextStep::Finished(FinishedRun {
        verdict,
        reason: reason.to_owned(),
        message: message.into(),
        attempts: attempt.number,
        ..FinishedRun::done(now)
    })
}

/// Returns the delay before `attempt` in milliseconds. The first retry is attempt 2.
fn backoff_ms(retry: &Retry, attempt: u32) -> u64 {
    let retries = i32::try_from(attempt.saturating_sub(2)).unwrap_or(i32::MAX);
    // The float saturates at infinity, and the cast at `u64::MAX`. `max_delay_ms` then limits both.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        clippy::cast_precision_loss,
        reason = "delays are cut down to max_delay_ms"
    )]
    let delay = (retry.initial_delay_ms as f64 * retry.factor.powi(retries)) as u64;
    delay.min(retry.max_delay_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retries_wait_longer_each_time_up_to_the_longest() {
        let retry = Retry {
            limit: 9,
            initial_delay_ms: 1_000,
            factor: 2.0,
            max_delay_ms: 5_000,
        };
        assert_eq!(
            [2, 3, 4, 5, 4_000_000_000].map(|attempt| backoff_ms(&retry, attempt)),
            [1_000, 2_000, 4_000, 5_000, 5_000]
        );
    }
}
