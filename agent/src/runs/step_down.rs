//! Decides when a leader steps down, so that another pod gets the runs.
//!
//! An app can pass its health check and still fail run after run, or be too old to have a route. Another pod may do
//! better. Cooldowns keep the lease from changing hands all the time if no pod does.

use std::collections::BTreeSet;
use std::time::Duration;

use jiff::Timestamp;

use cabloy_engine::runs::{OutcomeKind, elapsed};

/// Number of consecutive failed runs after which another agent may lead.
const MAX_CONSECUTIVE_FAILURES: usize = 3;

/// Minimum time between two step-downs. If every app fails, the lease must not change hands all the time.
const STEP_DOWN_COOLDOWN: Duration = Duration::from_mins(10);

/// Minimum time between two step-downs for a newer revision. They have no effect until a pod of that revision is ready.
const ROLLOUT_COOLDOWN: Duration = Duration::from_secs(10);

/// Time after a streak of failures in which other pods get the runs, if they have capacity.
const FAILING_FOR: Duration = Duration::from_secs(30);

/// Runs that have failed since the app's last success.
#[derive(Debug, Default)]
pub struct FailureStreak {
    runs: BTreeSet<String>,
    stepped_down_at: Option<Timestamp>,
    stepped_down_for_newer_at: Option<Timestamp>,
    /// End of the last streak, if no run has succeeded since.
    last_streak: Option<Timestamp>,
}

impl FailureStreak {
    /// Records the result of an attempt at the run `id`. `None` means no response before the deadline. Returns whether
    /// the agent must step down.
    pub fn record(&mut self, id: &str, ended: Option<OutcomeKind>, now: Timestamp) -> bool {
        match ended {
            Some(OutcomeKind::Done) => {
                self.runs.clear();
                self.last_streak = None;
            }
            // Every app would reject this run, or the run was cancelled.
            Some(OutcomeKind::Rejected | OutcomeKind::Cancelled | OutcomeKind::Unknown) => {}
            Some(OutcomeKind::Failed | OutcomeKind::NotStarted) | None => {
                _ = self.runs.insert(id.to_owned());
            }
        }
        if self.runs.len() < MAX_CONSECUTIVE_FAILURES {
            return false;
        }

        self.runs.clear();
        self.last_streak = Some(now);
        let in_cooldown = self
            .stepped_down_at
            .is_some_and(|at| elapsed(at, now) < STEP_DOWN_COOLDOWN);
        if in_cooldown {
            return false;
        }
        self.stepped_down_at = Some(now);
        true
    }

    /// Returns whether a streak has ended recently.
    pub fn is_failing(&self, now: Timestamp) -> bool {
        self.last_streak
            .is_some_and(|at| elapsed(at, now) < FAILING_FOR)
    }

    /// Returns whether the agent must step down for a run that a newer revision should make.
    pub fn record_need_of_newer(&mut self, now: Timestamp) -> bool {
        let may_step_down = self
            .stepped_down_for_newer_at
            .is_none_or(|at| elapsed(at, now) >= ROLLOUT_COOLDOWN);
        if may_step_down {
            self.stepped_down_for_newer_at = Some(now);
        }
        may_step_down
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_steps_down_for_a_newer_revision_once_in_a_while() {
        let mut failures = FailureStreak::default();
        let steps_down = [0, 1, 9, 10, 19, 20]
            .map(|second| failures.record_need_of_newer(Timestamp::from_second(second).unwrap()));
        assert_eq!(steps_down, [true, false, false, true, false, true]);
    }

    #[test]
    fn only_failures_in_a_row_count_and_not_too_often() {
        let mut failures = FailureStreak::default();
        let mut record = |id: &str, ended, second| {
            failures.record(id, ended, Timestamp::from_second(second).unwrap())
        };
        let failed = Some(OutcomeKind::Failed);
        for (id, ended) in [
            ("1", failed),
            ("1", failed),
            ("1", failed),
            ("2", failed),
            ("3", Some(OutcomeKind::Done)),
            ("4", failed),
            ("5", None),
            ("6", Some(OutcomeKind::Rejected)),
            ("6", Some(OutcomeKind::Cancelled)),
        ] {
            assert!(!record(id, ended, 0), "{id}");
        }
        assert!(
            record("7", Some(OutcomeKind::NotStarted), 0),
            "the third in a row"
        );
        for id in 10..30 {
            assert!(
                !record(&id.to_string(), failed, 599),
                "it has stepped aside lately"
            );
        }
        assert!(
            ["a", "b", "c"]
                .into_iter()
                .any(|id| record(id, failed, 600))
        );
    }
}
