//! Decides when a queue is stuck or its jobs keep failing, and writes the warnings. No I/O.
//!
//! A job that waits or fails once is normal. So people get a warning only after the same jobs have waited for 5 minutes
//! without a worker, or after jobs have only failed for that long.

use std::collections::BTreeMap;

use cabloy_diagnosis::texts::EN;
use cabloy_model::enums::Framework;
use cabloy_model::framework_keys::{VONA_DOUBLE_DELETE, is_named_tenant};
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::remedy::Remedy;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::queue_report::{LongJob, QueueCounts, QueueLimit, StallingJob};
use jiff::{SignedDuration, Timestamp};

use super::{Queue, split_name};
use crate::bullmq::queue_state::Counted;

/// Time after which jobs without a worker, or jobs that keep failing, cause a warning. The messages name it too.
const STUCK_AFTER: SignedDuration = SignedDuration::from_mins(5);

/// Number of stalls from which on a job causes a warning. Any job may lose its worker once, in a deploy.
const REPEATED_STALLS: u32 = 2;

/// Maximum number of tenants that a warning names.
const MAX_NAMED: usize = 5;

impl Queue {
    /// Returns the jobs that are next, if they wait without a worker.
    pub(super) fn unattended(&self) -> Option<&String> {
        let Counted {
            counts,
            next,
            has_worker,
            ..
        } = &self.counted;
        let is_throttled = counts.paused || counts.limit == Some(QueueLimit::RateLimit);
        // Ignore Vona's queue for the second deletion of a cache entry. Only the process that has written the data has
        // a worker for it, so a short command that boots Vona leaves a job there. No work is lost by that.
        let needs_worker = counts.waiting > 0 && self.name != VONA_DOUBLE_DELETE;
        if !needs_worker || is_throttled || *has_worker {
            return None;
        }
        Some(next)
    }

    /// Returns the time since which the same jobs wait without a worker.
    pub(super) fn unattended_since(&self) -> Option<Timestamp> {
        let (earlier, since) = self.conditions.unattended.as_ref()?;
        // Check only that the earlier jobs are still next. The list has the next job of each state, so it may have
        // grown since.
        let current: Vec<_> = self.unattended()?.split_whitespace().collect();
        let all_still_wait = earlier.split_whitespace().all(|id| current.contains(&id));
        all_still_wait.then_some(*since)
    }

    pub(super) fn is_stuck(&self, now: Timestamp) -> bool {
        self.unattended_since()
            .is_some_and(|since| now.duration_since(since) >= STUCK_AFTER)
    }

    pub(super) fn stalling_job(&self, tenant: Option<&str>) -> Option<StallingJob> {
        let mut jobs: Vec<_> = self
            .counted
            .stalled
            .iter()
            .filter(|job| job.stalls >= REPEATED_STALLS)
            .collect();
        jobs.sort();
        let worst = jobs.pop()?;
        Some(StallingJob {
            tenant: tenant.map(str::to_owned),
            others: jobs.len(),
            ..worst.clone()
        })
    }

    /// Returns the oldest active job, if it has occupied a live worker for so long that other jobs have waited 5
    /// minutes.
    pub(super) fn long_job(&self, tenant: Option<&str>) -> Option<LongJob> {
        let job = self.counted.oldest_active.as_ref()?;
        let counts = &self.counted.counts;
        let waited = counts.oldest_seconds?.min(job.seconds);
        let is_throttled = counts.paused || counts.limit == Some(QueueLimit::RateLimit);
        if waited < STUCK_AFTER.unsigned_abs().as_secs() || is_throttled || !self.counted.has_worker
        {
            return None;
        }
        Some(LongJob {
            tenant: tenant.map(str::to_owned),
            ..job.clone()
        })
    }

    fn keeps_failing(&self, now: Timestamp) -> bool {
        self.conditions
            .failing_since
            .is_some_and(|since| now.duration_since(since) >= STUCK_AFTER)
    }
}

/// Returns a warning for each queue whose jobs keep failing for a tenant.
pub(in crate::native::queues) fn failing_warnings<'a>(
    queues: impl Iterator<Item = &'a Queue>,
    framework: Framework,
    now: Timestamp,
) -> Vec<Problem> {
    let mut problems = BTreeMap::new();
    for queue in queues.filter(|queue| queue.keeps_failing(now)) {
        let (_, name) = split_name(&queue.name, framework);
        let failure = queue.counted.counts.last_failure.as_ref();
        let error = failure.map_or_default(|failure| EN.job_error(failure));
        // Jobs that wait for their next attempt are not among the failed ones.
        let list = if queue.counted.counts.failed_last_hour > 0 {
            Remedy::FailedJobs {
                queue: name.clone(),
            }
        } else {
            Remedy::Jobs {
                queue: name.clone(),
            }
        };
        let message = Message::from("no job has succeeded for 5 minutes")
            .quoting(&error)
            .suggesting("list them", list);
        problems.insert(
            name.clone(),
            Problem {
                reason: ProblemKind::JobsFailing,
                message,
                path: Some(format!("queues.{name}")),
            },
        );
    }
    problems.into_values().collect()
}

/// Returns the warning about a queue that is stuck. It has no numbers, so that it does not change with each round.
pub(in crate::native::queues) fn stuck_warning(
    queue: &QueueCounts,
    framework: Framework,
) -> Option<Problem> {
    if queue.stuck.is_empty() {
        return None;
    }

    let tenants: Vec<_> = queue
        .stuck
        .iter()
        .map(String::as_str)
        .filter(|tenant| is_named_tenant(tenant))
        .take(MAX_NAMED)
        .collect();
    let tenants = tenants.join(", ");
    let whose = if tenants.is_empty() {
        Message::default()
    } else {
        message![" of tenant ", Message::tenant(&tenants)]
    };
    let fix = if !tenants.is_empty() && framework == Framework::Cabloy4 {
        "add the tenant to app.tenants, or start a worker"
    } else {
        "start a worker"
    };
    Some(Problem {
        reason: ProblemKind::QueueStuck,
        message: message![
            "jobs",
            whose,
            " wait, and no worker has taken one for 5 minutes: {fix}"
        ],
        path: Some(format!("queues.{}", queue.name)),
    })
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::super::evaluate;
    use super::super::tests::{minute, queue};
    use super::*;

    #[test]
    fn a_queue_is_stuck_only_if_the_same_job_waits_for_five_minutes_without_a_worker() {
        type Change = fn(&mut Counted);
        let changes: [(Change, bool); 6] = [
            (|_| {}, true),
            (|counted| counted.next.push_str(" due-job"), true),
            (|counted| counted.counts.active = 1, true),
            (|counted| counted.has_worker = true, false),
            (|counted| counted.counts.paused = true, false),
            (|counted| counted.next = " 77".to_owned(), false),
        ];
        for (index, (change, is_stuck)) in changes.into_iter().enumerate() {
            let mut queue = queue("acme||shop.queue.render", 2);
            queue.conditions = queue.next_conditions(false, minute(0));
            change(&mut queue.counted);
            queue.conditions = queue.next_conditions(false, minute(2));
            let stuck =
                |now| evaluate(std::slice::from_ref(&queue), Framework::Vona, now).remove(0);
            assert_matches!(stuck(minute(4)).stuck[..], []);
            let warning = stuck_warning(&stuck(minute(5)), Framework::Vona);
            assert_eq!(
                warning.and_then(|problem| problem.path),
                is_stuck.then(|| "queues.shop.render".to_owned()),
                "{index}"
            );
        }
    }

    #[test]
    fn a_job_is_long_only_if_others_have_waited_five_minutes_behind_it() {
        type Change = fn(&mut Counted);
        let changes: [(Change, bool); 6] = [
            (|_| {}, true),
            (|counted| counted.counts.oldest_seconds = Some(299), false),
            (|counted| counted.counts.oldest_seconds = None, false),
            (
                |counted| counted.oldest_active.as_mut().unwrap().seconds = 299,
                false,
            ),
            (|counted| counted.counts.paused = true, false),
            (|counted| counted.has_worker = false, false),
        ];
        for (index, (change, is_long)) in changes.into_iter().enumerate() {
            let mut queue = queue("acme||shop.queue.export", 40);
            queue.counted.counts.oldest_seconds = Some(300);
            queue.counted.has_worker = true;
            queue.counted.oldest_active = Some(LongJob {
                seconds: 300,
                id: "42".into(),
                tenant: None,
            });
            change(&mut queue.counted);
            let job = evaluate(&[queue], Framework::Vona, minute(0))
                .remove(0)
                .long_job;
            assert_eq!(
                job.and_then(|job| job.tenant),
                is_long.then(|| "acme".into()),
                "{index}"
            );
        }
    }

    #[test]
    fn only_jobs_that_have_stalled_twice_are_suspects() {
        for (stalls, expected) in [
            (&[1][..], None),
            (&[1, 2], Some(("1", 0))),
            (&[4, 1, 3, 2], Some(("0", 2))),
        ] {
            let mut queue = queue("images", 1);
            let jobs = stalls.iter().enumerate().map(|(id, stalls)| StallingJob {
                stalls: *stalls,
                id: id.to_string(),
                tenant: None,
                others: 0,
            });
            queue.counted.stalled = jobs.collect();
            let job = queue.stalling_job(None);
            assert_eq!(job.as_ref().map(|job| (&*job.id, job.others)), expected);
        }
    }

    #[test]
    fn the_job_that_a_command_of_vona_leaves_is_not_stuck() {
        for (tenant, is_stuck) in [("~", false), ("acme", true)] {
            let mut queue = queue(&format!("{tenant}||a-orm.queue.doubleDelete"), 1);
            queue.conditions = queue.next_conditions(false, minute(0));
            assert_eq!(queue.is_stuck(minute(5)), is_stuck, "{tenant}");
        }
    }

    #[test]
    fn jobs_that_fail_for_five_minutes_are_a_problem_until_one_succeeds() {
        let mut queue = Queue {
            name: "acme||shop||mail".into(),
            ..Queue::default()
        };
        for (second, is_failing, problems) in [
            (0, true, 0),
            (299, true, 0),
            (300, true, 1),
            (310, false, 0),
            (320, true, 0),
        ] {
            let now = Timestamp::from_second(second).unwrap();
            queue.counted.counts.failing = is_failing;
            queue.conditions = queue.next_conditions(false, now);
            assert_eq!(
                failing_warnings([&queue].into_iter(), Framework::Cabloy4, now).len(),
                problems,
                "{second}"
            );
        }
    }
}
