//! Decides which jobs more workers would help with. No I/O.
//!
//! The number of waiting jobs misleads an autoscaler: no worker helps a queue that is paused, has a rate limit, or runs
//! one job at a time. The backlog counts only the jobs that workers could run at once.

pub(super) mod stuck_and_failing;

use std::collections::BTreeSet;

use cabloy_model::enums::Framework;
use cabloy_model::framework_keys::{DEFAULT_TENANT, FrameworkKeys, split_tenant};
use cabloy_model::reports::queue_report::{QueueCounts, QueueLimit};
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use crate::bullmq::queue_state::Counted;

/// Time for which a queue counts as serial after its lock was seen. The lock is free between two jobs.
const SERIAL_FOR: SignedDuration = SignedDuration::from_mins(10);

/// What the leader has seen of a queue over time. It is in Redis, so that all agents know it.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Conditions {
    /// Last time at which the app had locked the whole queue for one job.
    locked_at: Option<Timestamp>,
    /// While jobs wait and no worker is seen: the IDs of the next jobs, and the time since which they have been next.
    unattended: Option<(String, Timestamp)>,
    /// Time since which jobs have failed without a success in between.
    failing_since: Option<Timestamp>,
}

/// Queue with its name in `BullMQ`.
#[derive(Clone, Debug, Default)]
pub(super) struct Queue {
    pub name: String,
    pub conditions: Conditions,
    pub counted: Counted,
    /// Number of failed jobs that the leader keeps when it removes old ones.
    pub kept_failures: Option<u32>,
}

impl Queue {
    /// Returns the number of jobs that workers could run at once, within the limits of `BullMQ`.
    fn runnable_jobs(&self) -> u64 {
        let counts = &self.counted.counts;
        if counts.paused {
            0
        } else if counts.limit == Some(QueueLimit::RateLimit) {
            // Count at least one job, so that an autoscaler keeps a worker for the next period of the rate limit.
            counts.active.max(1)
        } else if let Some(concurrency) = self.counted.concurrency {
            counts.active.max(concurrency)
        } else {
            counts.waiting + counts.active
        }
    }

    /// Returns whether the app runs only one job of this queue at a time.
    fn is_serial(&self, now: Timestamp) -> bool {
        self.conditions
            .locked_at
            .is_some_and(|at| now.duration_since(at).abs() < SERIAL_FOR)
    }

    /// Returns the conditions after this round.
    pub(super) fn next_conditions(&self, is_locked: bool, now: Timestamp) -> Conditions {
        Conditions {
            failing_since: self
                .counted
                .counts
                .failing
                .then(|| self.conditions.failing_since.unwrap_or(now)),
            locked_at: if is_locked {
                Some(now)
            } else {
                self.conditions.locked_at
            },
            unattended: self
                .unattended()
                .map(|next| (next.clone(), self.unattended_since().unwrap_or(now))),
        }
    }
}

/// Returns the tenant and the name that people know, from the name of a queue in `BullMQ`.
pub(super) fn split_name(name: &str, framework: Framework) -> (Option<&str>, String) {
    match FrameworkKeys::of(framework).zip(split_tenant(name)) {
        Some((keys, (tenant, rest))) => {
            (Some(tenant), rest.replacen(keys.module_separator, ".", 1))
        }
        None => (None, name.to_owned()),
    }
}

/// Returns the counts of each queue and tenant, with their backlog.
pub(super) fn evaluate(queues: &[Queue], framework: Framework, now: Timestamp) -> Vec<QueueCounts> {
    // The app locks a queue for all tenants or for none.
    let serial_names: BTreeSet<_> = queues
        .iter()
        .filter(|queue| queue.is_serial(now))
        .map(|queue| split_name(&queue.name, framework).1)
        .collect();

    let evaluated = queues.iter().map(|queue| {
        let (tenant, name) = split_name(&queue.name, framework);
        let counts = &queue.counted.counts;
        let serial = serial_names.contains(&name);
        let jobs = queue.runnable_jobs();
        // If all kept failures are recent, the leader may have removed further recent ones.
        let may_be_trimmed = queue
            .kept_failures
            .is_some_and(|kept| counts.failed_last_hour >= kept.into());
        let stuck = if queue.is_stuck(now) {
            vec![tenant.unwrap_or(DEFAULT_TENANT).to_owned()]
        } else {
            Vec::new()
        };
        QueueCounts {
            name,
            tenant: tenant.map(str::to_owned),
            backlog: if serial { jobs.min(1) } else { jobs },
            serial,
            more_failed: counts.more_failed || may_be_trimmed,
            stuck,
            stalling: queue.stalling_job(tenant),
            long_job: queue.long_job(tenant),
            ..counts.clone()
        }
    });
    evaluated.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    pub(super) fn minute(number: i64) -> Timestamp {
        Timestamp::from_second(number * 60).unwrap()
    }

    pub(super) fn queue(name: &str, waiting: u64) -> Queue {
        let mut queue = Queue {
            name: name.to_owned(),
            ..Queue::default()
        };
        (queue.counted.counts.waiting, queue.counted.next) = (waiting, " 7".to_owned());
        queue
    }

    #[test]
    fn a_serial_queue_counts_one_job_for_each_tenant_until_its_lock_was_free_for_ten_minutes() {
        let mut queues = [
            queue("-||shop||render", 9),
            queue("acme||shop||render", 5),
            queue("-||shop||mail", 3),
        ];
        queues[0].conditions = queues[0].next_conditions(true, minute(0));
        queues[0].conditions = queues[0].next_conditions(false, minute(5));
        let backlogs = |now| {
            evaluate(&queues, Framework::Cabloy4, now)
                .iter()
                .map(|counts| counts.backlog)
                .collect::<Vec<_>>()
        };
        assert_eq!(backlogs(minute(9)), [1, 1, 3]);
        assert_eq!(backlogs(minute(10)), [9, 5, 3]);
    }

    #[test]
    fn a_queue_at_its_rate_limit_keeps_one_worker_and_is_not_stuck() {
        let mut queue = queue("sms", 400);
        queue.counted.counts.limit = Some(QueueLimit::RateLimit);
        queue.conditions = queue.next_conditions(false, minute(0));
        let counts = evaluate(&[queue], Framework::Generic, minute(30)).remove(0);
        assert_eq!((counts.backlog, counts.stuck.len()), (1, 0));
    }
}
