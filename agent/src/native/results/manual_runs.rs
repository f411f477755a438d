//! Starts a manual run of a native schedule.
//!
//! Only the app's workers can run such a schedule. So the leader adds a copy of its job to the queue of each tenant.
//! The ID of the job names schedule and trigger, so that its result finds the run again.

use std::collections::BTreeMap;
use std::time::Duration;

use redis::RedisResult;

use super::PollContext;
use super::jobs::manual_id;
use super::next_ticks::time;
use super::schedule_state::ScheduleRecord;
use crate::bullmq::add_job::{Added, Job};
use crate::redis::dial::Connection;

/// Time for which a queue remembers the ID of a manual run's job.
const DEDUP_TTL: Duration = Duration::from_hours(24);

/// Starts the requested runs. A queue accepts each ID once, so the next leader may repeat this.
pub(super) async fn start(
    connection: &mut Connection,
    context: &PollContext<'_>,
    records: &mut BTreeMap<String, ScheduleRecord>,
) -> RedisResult<()> {
    let now = context.snapshot.now;
    for (schedule, triggers) in &context.requests.triggers {
        let Some(record) = records.get_mut(schedule) else {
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

            for job in jobs.values() {
                let added = job.add(connection, now, DEDUP_TTL).await?;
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
    Ok(())
}

/// Returns the job of a manual run for each tenant. `None` until the guard has seen a job of each.
fn jobs_by_tenant(
    context: &PollContext<'_>,
    schedule: &str,
    trigger: &str,
) -> Option<BTreeMap<String, Job>> {
    let mut jobs = BTreeMap::new();
    for queue in context.queues() {
        if let Some(key) = queue.keys(context.revisions.newest.iter()).get(schedule) {
            let job = Job::of_template(
                context.keys.queue_key(queue.name, ""),
                queue.version,
                queue.template(key)?,
                manual_id(schedule, trigger),
            );
            jobs.insert(queue.tenant.to_owned(), job);
        }
    }
    Some(jobs)
}
