//! A migration often fails for a reason that passes, such as a database that is down. So its failure is not final: a
//! pod that was created after it starts a new round of attempts, with all retries. A pod that only restarts does not,
//! because a broken migration would then loop. A task without retries has only one attempt.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::{AttemptStage, Run};
use crate::safeguards::Rule;

/// A further round of attempts at a startup task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Round {
    /// Number of attempts in earlier rounds.
    pub earlier_attempts: u32,
    /// Creation of the pod that has started the round.
    pub pod_created: Timestamp,
}

impl Run {
    /// Returns the end of the latest attempt, which must have failed.
    pub(crate) fn failed_at(&self) -> Option<Timestamp> {
        match self.last.as_ref()? {
            (_, AttemptStage::Finished(outcome)) => Some(outcome.at),
            (attempt, AttemptStage::Started { .. }) => Some(attempt.deadline),
            // Nobody knows when its pod ended. A pod that replaces it was created after the claim.
            (_, AttemptStage::Abandoned) => {
                Some(self.origin().map_or(Timestamp::MIN, |(claimed, _)| claimed))
            }
            (_, AttemptStage::Claiming) => None,
        }
    }

    /// Returns whether a pod that was created at this time starts a new round. The latest attempt must have failed.
    pub(crate) fn allows_round_for(&self, pod_created: Timestamp) -> bool {
        let Some(failed_at) = self.failed_at() else {
            return false;
        };

        // If the clock of the masters is set back, later failures seem older than the pod. It still gets only one
        // round. A round that the ledger has refused does not count.
        let round = self.round.as_ref().filter(|_| !self.is_sealed);
        let had_round = round.is_some_and(|round| round.pod_created >= pod_created);
        let is_new_pod = failed_at < pod_created && !had_round;
        self.rules.enforce(Rule::RoundForNewPod)
            && (is_new_pod || !self.rules.enforce(Rule::RoundOnlyForNewPod))
    }

    /// Makes the next attempt the first of a round. Its number counts on, so that the app sees it as a new attempt.
    pub(crate) fn start_round(&mut self, pod_created: Timestamp) {
        let earlier_attempts = self.attempt().map_or(0, |attempt| attempt.number);
        *self = Self {
            uncounted_attempts: earlier_attempts,
            routing: self.routing.take(),
            round: Some(Box::new(Round {
                earlier_attempts,
                pod_created,
            })),
            rules: self.rules,
            ..Self::new(self.id.clone())
        };
    }

    /// Returns whether the record must be deleted before a new round, because it has a final failure.
    pub(crate) fn is_sealed(&self) -> bool {
        self.is_sealed
    }

    /// Returns the number of attempts in earlier rounds.
    pub(super) fn attempts_of_earlier_rounds(&self) -> u32 {
        self.round
            .as_ref()
            .map_or(0, |round| round.earlier_attempts)
    }
}
