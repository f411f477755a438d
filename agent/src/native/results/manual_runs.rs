//! Starts a manual run of a native schedule.
//!
//! Only the app's workers can run such a schedule. So the leader adds a copy of its job to the queue of each tenant.
//! The ID of the job names schedule and trigger, so that its result finds the run again.
//!
//! A queue accepts each ID once, so the next leader may repeat the start. But during a move, an earlier leader may have
//! used the queue on another server. So the leader asks those too, and the run waits while one cannot be read.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use redis::RedisResult;

use super::jobs::manual_id;
use super::next_ticks::time;
use super::other_servers::Lookup;
use super::{PollContext, ResultWatch};
use crate::bullmq::add_job::{Added, Job};
use crate::redis::concurrently;
use crate::redis::dial::Connection;

/// Time for which a queue remembers the ID of a manual run's job.
const DEDUP_TTL: Duration = Duration::from_hours(24);

/// Job of a manual run for one tenant.
struct TenantJob {
    job: Job,
    /// Key with which [`Job::add`] remembers it. It outlives the job, which the app may remove.
    dedup_key: String,
}

impl ResultWatch {
    /// Starts the requested runs. Returns a problem for each run that has to wait for another server.
    pub(super) async fn start_manual_runs(
        &mut self,
        connection: &mut Connection,
        context: &PollContext<'_>,
    ) -> RedisResult<Vec<Problem>> {
        let now = context.snapshot.now;
        let mut problems = Vec::new();
        for (schedule, triggers) in &context.requests.triggers {
            let Some(record) = self.saved.records.get_mut(schedule) else {
                continue;
            };
            for (trigger, accepted_at) in triggers {
                if !record.is_pending_trigger(trigger, *accepted_at) {
                    continue;
                }
                let jobs = jobs_by_tenant(context, schedule, trigger).unwrap_or_default();
                if jobs.is_empty() {
                    tracing::trace!(schedule, trigger, "a manual run waits for a job to copy");
                    continue;
                }

                // If the request was accepted during this term, no earlier leader can have started it on another
                // server. Skip the lookup, so that a dead old server does not block the run.
                let elsewhere = if *accepted_at > self.first_poll {
                    Lookup::Found(BTreeSet::new())
                } else {
                    let keys: Vec<_> = jobs.values().map(|job| job.dedup_key.as_str()).collect();
                    self.other_servers.find(&keys).await
                };
                let started = match elsewhere {
                    Lookup::Found(keys) => keys,
                    Lookup::Unknown(server) => {
                        tracing::debug!(schedule, trigger, server, "a manual run waits");
                        problems.push(waits_for(&server, schedule, trigger));
                        continue;
                    }
                };
                let missing: Vec<_> = jobs
                    .values()
                    .filter(|job| !started.contains(&job.dedup_key))
                    .collect();
                let adds =
                    concurrently::all(connection, missing, |mut connection, missing| async move {
                        missing.job.add(&mut connection, now, DEDUP_TTL).await
                    });
                for added in adds.await? {
                    if let Added::WrongType { key, found } = added {
                        tracing::warn!(
                            schedule,
                            key,
                            found,
                            "a queue cannot take a manual run's job"
                        );
                    }
                }
                tracing::debug!(
                    schedule,
                    trigger,
                    tenants = jobs.len(),
                    "started a manual run"
                );
                record.start_manual(trigger, *accepted_at, jobs.into_keys().collect(), time(now));
            }
        }
        Ok(problems)
    }
}

fn waits_for(server: &str, schedule: &str, trigger: &str) -> Problem {
    Problem {
        reason: ProblemKind::NotWatched,
        message: format!(
            "the leader cannot read {server}, where the manual run {trigger} of {schedule} may \
             have \
             started: it waits until that server is read, or the move of the queues has ended"
        )
        .into(),
        path: None,
    }
}

/// Returns the job of a manual run for each tenant. `None` until the leader has seen a job of each.
fn jobs_by_tenant(
    context: &PollContext<'_>,
    schedule: &str,
    trigger: &str,
) -> Option<BTreeMap<String, TenantJob>> {
    let mut jobs = BTreeMap::new();
    for queue in context.queues() {
        if let Some(key) = queue.keys().get(schedule) {
            let root = context.keys.queue_key(queue.name, "");
            let id = manual_id(schedule, trigger);
            let dedup_key = format!("{root}cabloy-agent:{id}");
            let job = Job::of_template(root, queue.version, queue.template(key)?, id);
            jobs.insert(queue.tenant.to_owned(), TenantJob { job, dedup_key });
        }
    }
    Some(jobs)
}
