//! Finds out why a tick has not started for a minute: does its job wait, is it missing, or has the schedule ended?
//!
//! BullMQ keeps a schedule with its last tick after its `limit` or `endDate`, and also if somebody deletes its next
//! job. So a tick in the past is no proof that a job waits. The preload adds a missing job again.

use std::collections::BTreeMap;

use redis::RedisResult;

use super::next_ticks::{NextJob, TenantQueue};
use super::overdue::MIN_ALLOWED_DELAY_MS;
use crate::bullmq::schedule::JobTemplate;
use crate::bullmq::version::{BullMqVersion, name_of};
use crate::native::schedules::store::Keys;
use crate::redis::dial::Connection;

/// The `limit` of a schedule and the number of its jobs so far, as BullMQ 5 stores them.
type RunCount = (Option<u64>, Option<u64>);

/// Returns the state for each key whose tick is late. The jobs of the other keys count as existing.
pub(super) async fn read<'a>(
    connection: &mut Connection,
    keys: &Keys,
    queue: &TenantQueue<'a>,
    now: i64,
) -> RedisResult<BTreeMap<&'a str, NextJob>> {
    let mut commands = redis::pipe();
    let mut late = Vec::new();
    for (key, tick) in queue.ticks {
        if now - tick > MIN_ALLOWED_DELAY_MS
            && let Some(id) = queue.job_id(key, *tick)
        {
            let schedule = format!("repeat:{}", queue.version.repeat_member(key));
            commands
                .hexists(keys.queue_key(queue.name, &id), "name")
                .hexists(keys.queue_key(queue.name, &id), "finishedOn")
                .hmget(keys.queue_key(queue.name, &schedule), &["limit", "ic"]);
            late.push((key.as_str(), *tick));
        }
    }
    if late.is_empty() {
        return Ok(BTreeMap::new());
    }

    let answers: Vec<(bool, bool, RunCount)> = commands.query_async(connection).await?;
    let states =
        late.into_iter()
            .zip(answers)
            .map(|((key, tick), (exists, has_finished, count))| {
                let state = if exists && !has_finished {
                    NextJob::Exists
                } else if queue.has_reached_limit(key, count) || queue.ends_after(key, tick, now) {
                    NextJob::Ended
                } else {
                    NextJob::Missing
                };
                (key, state)
            });
    Ok(states.collect())
}

impl TenantQueue<'_> {
    fn job_id(&self, key: &str, tick: i64) -> Option<String> {
        match self.version {
            BullMqVersion::V5 => Some(format!("repeat:{}:{tick}", name_of(key))),
            BullMqVersion::V2 => Some(format!("{}{tick}", self.template(key)?.id_prefix)),
        }
    }

    fn has_reached_limit(&self, key: &str, count: RunCount) -> bool {
        match count {
            (Some(limit), Some(jobs)) => jobs >= limit,
            (Some(_), None) => true,
            // BullMQ 2 stores the count only in the jobs, so it is lost with the job. A schedule with a limit then
            // counts as ended, because the preload does not continue it either.
            (None, _) => self.template(key).is_some_and(JobTemplate::has_limit),
        }
    }

    /// Returns whether `tick` is the last one before the end date of the schedule.
    fn ends_after(&self, key: &str, tick: i64, now: i64) -> bool {
        let template = self.template(key);
        // A key ends with `<end date>:<time zone>:<interval or cron expression>`.
        let end = key
            .rsplit(':')
            .nth(2)
            .and_then(|end| end.parse::<i64>().ok());
        let following = template.and_then(|template| template.next_after(tick, Some(tick)));
        match (end, following) {
            (None, _) => false,
            (Some(_), None) => true,
            (Some(end), Some(following)) => end <= now || following > end,
        }
    }
}
