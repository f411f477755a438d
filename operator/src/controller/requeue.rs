//! Decides when a resource is reconciled again.

use super::status;
use cabloy_crds::resource::status::{CabloyClusterStatus, ScheduleStatus};
use cabloy_model::{condition::ConditionStatus, problem::ProblemKind, redis_edit::EditStep};
use cabloy_plan::{ObservedState, REPLACEMENT_TIME};
use jiff::Timestamp;
use kube::runtime::controller::Action;
use std::time::{Duration, Instant};

/// Delay after the first failure. It doubles after each further failure.
const MIN_BACKOFF: Duration = Duration::from_secs(1);

/// Delay after the first conflict with another write. The watch has received that write by then.
pub(super) const CONFLICT_RETRY: Duration = Duration::from_millis(100);

const MAX_BACKOFF: Duration = Duration::from_mins(2);

/// Interval between two reconciliations if no event arrives.
pub(super) const RESYNC: Duration = Duration::from_mins(10);

/// Interval between two reconciliations while the user has to fix something. The operator does not watch every object
/// that the fix may change.
const STALLED_REQUEUE: Duration = Duration::from_mins(1);

/// Interval between two reconciliations while data or the election moves to other servers, or a restart waits.
const MOVE_REQUEUE: Duration = Duration::from_secs(3);

/// Interval between two reconciliations until agents have tested an edit of Redis.
const TEST_REQUEUE: Duration = Duration::from_millis(400);

/// Interval between two reconciliations while an Argo Rollout is in progress. The operator does not watch Rollouts.
const ROLLOUT_POLL: Duration = Duration::from_secs(5);

/// Interval between two reconciliations while a pod terminates. No event says that it has failed to end in time.
const TERMINATION_POLL: Duration = Duration::from_secs(10);

/// Interval between two reconciliations while a terminating pod without the agent boots. No event says that it serves.
const UNGATED_POLL: Duration = Duration::from_secs(2);

/// Minimum time between two reconciliations, per pod of the resource: 10 seconds with 10,000 pods.
const COOLDOWN_PER_POD: Duration = Duration::from_millis(1);

/// Delay before the next reconciliation if no event arrives, with its reason for the log.
#[derive(Clone, Copy, Debug)]
pub(super) struct Requeue {
    pub delay: Duration,
    reason: &'static str,
}

impl Requeue {
    pub(super) fn new(delay: Duration, reason: &'static str) -> Self {
        Self { delay, reason }
    }

    /// Returns the shortest of this delay and of those for changes that the status does not show.
    pub(super) fn or_sooner_for(self, observed: &ObservedState) -> Self {
        let has_ending_pod = observed
            .pods
            .iter()
            .any(|pod| pod.terminating && !pod.is_overdue);
        let polls = [
            has_ending_ungated_pod(observed)
                .then(|| Self::new(UNGATED_POLL, "a pod without the agent may serve")),
            is_argo_rollout_in_progress(observed)
                .then(|| Self::new(ROLLOUT_POLL, "an Argo Rollout is in progress")),
            has_ending_pod.then(|| Self::new(TERMINATION_POLL, "a pod should end soon")),
        ];
        polls
            .into_iter()
            .flatten()
            .chain([self])
            .min_by_key(|requeue| requeue.delay)
            .unwrap_or(self)
    }

    /// Logs the decision, and converts it for kube.
    pub(super) fn into_action(self) -> Action {
        let Self { delay, reason } = self;
        if delay >= RESYNC {
            return Action::await_change();
        }
        tracing::debug!(?delay, reason, "schedules the next reconciliation");
        Action::requeue(delay)
    }
}

/// Past reconciliations of a resource.
#[derive(Default)]
pub(super) struct Pace {
    /// Number of failures in a row.
    pub failures: u32,
    /// Generation and time of the last reconciliation.
    pub reconciled: Option<(i64, Instant)>,
    pub pods: usize,
}

impl Pace {
    /// Returns the number of failures in a row, including the one that has just happened.
    ///
    /// An event, such as a new pod, can trigger a reconciliation long before the backoff has passed. Its failure does
    /// not count, so that a burst of events does not raise the backoff.
    pub(super) fn failures_now(&self, now: Instant) -> u32 {
        let pause = self.reconciled.map(|(_, at)| now.duration_since(at));
        let is_too_early_for_retry =
            self.failures > 0 && pause.is_some_and(|pause| pause < backoff(self.failures) / 2);
        if is_too_early_for_retry {
            self.failures
        } else {
            self.failures.saturating_add(1)
        }
    }

    /// Returns the remaining time before the next reconciliation may start. Edits do not wait.
    ///
    /// The cost of a reconciliation grows with the number of pods, and so does the number of events.
    pub(super) fn cooldown(&self, generation: i64, now: Instant) -> Option<Duration> {
        let (reconciled, at) = self.reconciled?;
        let pods = u32::try_from(self.pods).unwrap_or(u32::MAX);
        let cooldown = COOLDOWN_PER_POD
            .saturating_mul(pods)
            .saturating_sub(now.duration_since(at));
        (reconciled == generation && !cooldown.is_zero()).then_some(cooldown)
    }
}

pub(super) fn backoff(failures: u32) -> Duration {
    MIN_BACKOFF
        .saturating_mul(2_u32.saturating_pow(failures.saturating_sub(1)))
        .min(MAX_BACKOFF)
}

fn has_ending_ungated_pod(observed: &ObservedState) -> bool {
    observed
        .ungated
        .values()
        .flatten()
        .flat_map(|revision| &revision.pods)
        .any(|pod| pod.is_ending && pod.ready_at.is_none())
}

fn is_argo_rollout_in_progress(observed: &ObservedState) -> bool {
    observed.rollouts.iter().any(|(reference, _)| {
        observed
            .live(reference)
            .is_some_and(|live| !live.is_rolled_out(reference.kind))
    })
}

/// Returns whether data moves without a problem. A switchover then takes some steps that no event announces.
fn is_moving(status: &CabloyClusterStatus) -> bool {
    status
        .conditions
        .iter()
        .any(|condition| condition.reason == ProblemKind::MovingData.as_str())
}

/// Returns whether a restart waits for a migration. No event announces the deadline of that wait.
fn awaits_migration(status: &CabloyClusterStatus) -> bool {
    status
        .problems
        .iter()
        .any(|finding| finding.kind() == ProblemKind::AwaitingMigration)
}

/// Decides when a resource with this status is reconciled again.
pub(super) fn requeue_for(status: &CabloyClusterStatus, now: Timestamp) -> Requeue {
    if status
        .conditions
        .iter()
        .any(|condition| condition.reason == ProblemKind::TestingRedis.as_str())
    {
        Requeue::new(TEST_REQUEUE, "agents test a Redis edit")
    } else if awaits_migration(status) {
        Requeue::new(MOVE_REQUEUE, "a restart waits for a migration")
    } else if status.redlock_move.is_some() {
        Requeue::new(MOVE_REQUEUE, "the election moves to other masters")
    } else if status.redis_edit == Some(EditStep::Move) && is_moving(status) {
        Requeue::new(MOVE_REQUEUE, "data moves to another server")
    } else if !status.schedules.is_empty()
        || status.native_schedules.is_some()
        || status.redis_edit.is_some()
        || !status.moves.is_empty()
    {
        // Ticks and counts trigger no reconciliation. Nor does a tick that becomes overdue.
        let delay = status
            .schedules
            .iter()
            .filter_map(ScheduleStatus::stored)
            .filter_map(|schedule| schedule.overdue_in(now))
            .fold(status::TICK_STATUS_INTERVAL, Duration::min);
        Requeue::new(delay, "schedules and moves advance without an event")
    } else if status.conditions.iter().any(|condition| {
        let is_stalled = condition.type_ == "Stalled" && condition.status == ConditionStatus::True;
        is_stalled || condition.reason == ProblemKind::RollingOut.as_str()
    }) {
        Requeue::new(STALLED_REQUEUE, "the resource is stalled or rolling out")
    } else if status.conditions.iter().any(|condition| {
        condition.type_ == "RolledOut"
            && now.duration_since(condition.last_transition_time.0) < REPLACEMENT_TIME
    }) {
        Requeue::new(
            STALLED_REQUEUE,
            "a recent eviction expires without an event",
        )
    } else if status.problems.iter().any(|finding| finding.pod.is_some()) {
        Requeue::new(
            STALLED_REQUEUE,
            "the fault of a pod expires without an event",
        )
    } else {
        Requeue::new(RESYNC, "periodic resync")
    }
}

#[cfg(test)]
mod tests {
    use cabloy_plan::ClusterRef;

    use super::status::NotReconciled;
    use super::*;

    fn requeue_interval(status: &CabloyClusterStatus, now: Timestamp) -> Duration {
        requeue_for(status, now).delay
    }

    #[test]
    fn an_argo_rollout_shortens_a_long_delay_and_lengthens_no_short_one() {
        let reference = cabloy_plan::WorkloadRef {
            kind: cabloy_crds::resource::workload::WorkloadKind::Deployment,
            name: "web".to_owned(),
        };
        let rolling = serde_json::json!({"metadata": {"generation": 2}, "spec": {"replicas": 1}});
        let observed = ObservedState {
            workloads: [(reference.clone(), Some(cabloy_plan::LiveWorkload(rolling)))].into(),
            rollouts: vec![(reference, serde_json::Value::Null)],
            ..ObservedState::default()
        };
        for (delay, expected) in [(RESYNC, ROLLOUT_POLL), (TEST_REQUEUE, TEST_REQUEUE)] {
            assert_eq!(
                Requeue::new(delay, "").or_sooner_for(&observed).delay,
                expected
            );
        }
    }

    #[test]
    fn corrections_outside_of_the_resource_are_noticed_within_a_minute() {
        let identity = ClusterRef::default();
        let status_if = |why| {
            let now = Timestamp::now();
            status::not_reconciled(&identity, why, "Reason", "message", None, now).0
        };
        assert_eq!(
            requeue_interval(&status_if(NotReconciled::Malformed), Timestamp::now()),
            STALLED_REQUEUE
        );
        assert_eq!(
            requeue_interval(&CabloyClusterStatus::default(), Timestamp::now()),
            RESYNC
        );
    }

    #[test]
    fn the_status_is_computed_again_when_a_tick_becomes_overdue() {
        let status = serde_json::json!({
            "schedules": [{"name": "a", "state": "Ok", "nextTick": "1970-01-01T00:00:00Z"}]
        });
        let status = serde_json::from_value(status).unwrap();
        let at = |second| requeue_interval(&status, Timestamp::from_second(second).unwrap());
        assert_eq!([0, 70, 76].map(|second| at(second).as_secs()), [30, 5, 30]);
    }

    #[test]
    fn with_10_000_pods_only_edits_are_reconciled_sooner_than_after_10_s() {
        let start = Instant::now();
        let state = Pace {
            pods: 10_000,
            reconciled: Some((1, start)),
            failures: 0,
        };
        let cooldown = |generation, seconds| {
            let cooldown = state.cooldown(generation, start + Duration::from_secs(seconds));
            cooldown.map(|cooldown| cooldown.as_secs())
        };
        assert_eq!(
            [0, 9, 10].map(|second| cooldown(1, second)),
            [Some(10), Some(1), None]
        );
        assert_eq!(cooldown(2, 0), None);
    }

    #[test]
    fn events_during_a_failure_do_not_delay_the_next_attempt() {
        let now = Instant::now();
        let failed = |failures: u32, seconds: u64| {
            let state = Pace {
                failures,
                reconciled: Some((1, now)),
                ..Pace::default()
            };
            state.failures_now(now + Duration::from_secs(seconds))
        };
        assert_eq!([failed(0, 0), failed(1, 0), failed(1, 1)], [1, 1, 2]);
        assert_eq!([failed(5, 7), failed(5, 12)], [5, 6]);
    }

    #[test]
    fn failures_are_tried_again_later_and_later() {
        assert_eq!(
            [1, 2, 3, 8, 9, 4_000].map(|failures| backoff(failures).as_secs()),
            [1, 2, 4, 120, 120, 120]
        );
    }
}
