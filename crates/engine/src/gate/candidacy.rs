//! Decides whether a pod campaigns for the lease. During a rollout, a new pod must lead to claim its migration, but
//! it must not take the schedules from the old pods before its gate is open.

use std::time::Duration;

use cabloy_model::enums::StartupRun;
use cabloy_redlock::Candidacy;
use jiff::Timestamp;

use super::StartupGate;
use crate::runs::{NextStep, elapsed, saturating_add};
use crate::safeguards::Rule;
use crate::startup::{RuntimeEnvironment, TaskStep};

/// Seconds for which a pod leads to send the alert about a failed task, if no ready pod can send it. The pod does not
/// keep the lease, because its file may be old, and another pod may have become ready.
const ALERT_WINDOW_SECS: u64 = 15;

/// Seconds after which it does that again, in case a receiver has missed the message.
const ALERT_INTERVAL_SECS: u64 = 60;

impl StartupGate {
    /// Returns whether this pod wants to lead. `runs_schedules` says whether it runs schedules when its gate is open.
    ///
    /// A pod has two reasons to lead: to run the schedules, and to claim a startup task. With a closed gate, it has
    /// only the second, so the old pods keep running the schedules during a migration. The more urgent reason decides.
    #[must_use]
    pub fn candidacy(&self, runs_schedules: bool, now: Timestamp) -> Candidacy {
        if self.environment == RuntimeEnvironment::PodWithoutRevision {
            return Candidacy::Withdrawn;
        }

        // Only the simulator removes this rule, to show what fails if a pod leads without work.
        let leads_without_work = !self.rules.enforce(Rule::LeadToWork);
        let leads_for_schedules = (self.open && runs_schedules) || leads_without_work;
        let mut candidacy = if leads_for_schedules {
            if self.is_reserve {
                // The rollout will delete this outdated pod, and could interrupt a retry. So newer pods campaign first.
                Candidacy::Reserve
            } else {
                Candidacy::Candidate
            }
        } else {
            Candidacy::Withdrawn
        };

        for task in self.plan.tasks_with(StartupRun::OncePerRevision) {
            let can_run = self.capabilities.can_run(&task.startup.target);
            if !can_run || self.done.contains(&task.id()) || !self.plan.may_start(task, &self.done)
            {
                continue;
            }
            let for_task = match self.next_step(task, now) {
                // The pod must read the ledger to know whether the task needs a claim, so it does not disturb a leader
                // yet. But it campaigns if nobody leads: new or emptied masters have no ledger to read until a
                // candidate initializes them (PROTOCOL 8).
                None | Some(TaskStep::Own(NextStep::ReadLedger)) => Candidacy::Candidate,
                Some(TaskStep::WaitFor(other)) if other.needs_ledger_read(now) => {
                    Candidacy::Candidate
                }
                // An attempt is due, and only a leader can claim it. So the pod asks the current leader for the lease.
                Some(TaskStep::Own(NextStep::Claim(_)) | TaskStep::StartRound) => {
                    Candidacy::NeedsLease
                }
                Some(TaskStep::RetryAt(time, _)) if time <= now => Candidacy::NeedsLease,
                // There is nothing to claim now, so this task adds no reason to lead.
                Some(
                    TaskStep::Own(_)
                    | TaskStep::RetryAt(..)
                    | TaskStep::WaitFor(_)
                    | TaskStep::BlockedBy(_)
                    | TaskStep::Superseded
                    | TaskStep::LeftToOthers(_),
                ) => continue,
            };
            // `Candidacy` is ordered by urgency: `Withdrawn` < `Reserve` < `Candidate` < `NeedsLease`.
            candidacy = candidacy.max(for_task);
        }

        let is_alert_due = self
            .seconds_in_alert_interval(now)
            .is_some_and(|seconds| seconds < ALERT_WINDOW_SECS);
        if is_alert_due {
            candidacy = candidacy.max(Candidacy::Reserve);
        }
        candidacy
    }

    /// Returns the time at which the pod starts or stops to campaign for an alert.
    pub(super) fn next_alert_window_change(&self, now: Timestamp) -> Option<Timestamp> {
        let seconds = self.seconds_in_alert_interval(now)?;
        let change = if seconds < ALERT_WINDOW_SECS {
            ALERT_WINDOW_SECS
        } else {
            ALERT_INTERVAL_SECS
        };
        Some(saturating_add(now, Duration::from_secs(change - seconds)))
    }

    /// Returns `None` unless a task has failed while the app has no ready pod. The intervals count from that failure.
    fn seconds_in_alert_interval(&self, now: Timestamp) -> Option<u64> {
        if self.open || !self.has_receivers {
            return None;
        }
        let failed_at = self
            .plan
            .tasks
            .iter()
            .filter(|task| task.has_no_ready_pod && !self.done.contains(&task.id()))
            .find_map(|task| {
                self.next_step(task, now)?.into_result()?;
                self.runs.get(&task.id())?.failed_at()
            })?;
        Some(elapsed(failed_at, now).as_secs() % ALERT_INTERVAL_SECS)
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use cabloy_model::files::agent_config::AgentFile;
    use serde_json::json;

    use super::*;
    use crate::member::Member;
    use crate::startup::Capabilities;

    #[test]
    fn a_pod_that_runs_no_schedules_leads_only_for_its_startup_tasks() {
        let retry = json!({"limit": 0, "initialDelayMs": 1, "factor": 1.0, "maxDelayMs": 1});
        let file: AgentFile = serde_json::from_value(json!({
            "cluster": "prod/shop",
            "app": {"name": "shop", "framework": "generic", "port": 7002, "health": {"tcp": {}}},
            "election": {"ttlMs": 10_000},
            "startups": [{
                "name": "migrate", "run": "OncePerRevision", "gate": "Ready", "timeoutMs": 1000, "retry": retry,
                "target": {"http": {"path": "/", "method": "POST"}},
            }],
            "revisions": {"new": {"startups": {"migrate": "r1"}}},
        }))
        .unwrap();
        let ids = ["u/migrate/r1".to_owned()];
        let now = Timestamp::UNIX_EPOCH;
        let mut gate = StartupGate::new(Member::default(), RuntimeEnvironment::Pod("new".into()));
        assert_matches!(gate.step(&file, Capabilities::ALL, now)[..], []);
        gate.read(&ids, &[], now);
        assert_eq!(gate.candidacy(false, now), Candidacy::NeedsLease);
        gate.mark_done(ids);
        assert_matches!(gate.step(&file, Capabilities::ALL, now)[..], []);
        assert!(gate.is_open());
        assert_eq!(gate.candidacy(false, now), Candidacy::Withdrawn);
        assert_eq!(gate.candidacy(true, now), Candidacy::Candidate);
    }
}
