//! Bounds the memory of the watch, which holds a job of each schedule of each tenant.
//!
//! Each poll adds up what it is about to hold, and stops at the limit. The sizes are measured, with their copies in the
//! state, the snapshot and the results.

use redis::RedisResult;

use crate::bullmq::schedule::JobTemplate;
use crate::limits;

/// Memory for a queue without its schedules, in bytes.
const QUEUE_BYTES: usize = 4_000;

/// Memory for a schedule without the texts of its job, in bytes.
const SCHEDULE_BYTES: usize = 1_200;

/// Memory for each schedule of the largest queue, while that queue is saved as one text.
const SAVING_BYTES: usize = 3_000;

/// Memory that a poll may still use.
#[derive(Clone, Copy, Debug)]
pub(super) struct Budget {
    bytes: usize,
    largest_queue: usize,
}

impl Budget {
    pub(super) fn new() -> Self {
        Self {
            bytes: limits::guard_bytes(),
            largest_queue: 0,
        }
    }

    /// Returns the smallest number of schedules that exceeds the budget. A read can stop there.
    pub(super) fn too_many_schedules(self) -> usize {
        self.bytes / SCHEDULE_BYTES + 1
    }

    pub(super) fn add_queues(&mut self, count: usize) -> RedisResult<()> {
        self.spend(count * QUEUE_BYTES)
    }

    /// Adds the schedules of one queue.
    pub(super) fn add_schedules(&mut self, count: usize) -> RedisResult<()> {
        let growth = count.saturating_sub(self.largest_queue);
        self.largest_queue += growth;
        self.spend(count * SCHEDULE_BYTES + growth * SAVING_BYTES)
    }

    pub(super) fn add_templates<'a>(
        &mut self,
        templates: impl Iterator<Item = &'a JobTemplate>,
    ) -> RedisResult<()> {
        // `SCHEDULE_BYTES` covers the copies of a text of the usual size. Each byte beyond that size counts five more
        // times, for its copies.
        let cost = |bytes: usize| bytes + 5 * bytes.saturating_sub(SCHEDULE_BYTES);
        self.spend(templates.map(|template| cost(template.text_bytes())).sum())
    }

    fn spend(&mut self, bytes: usize) -> RedisResult<()> {
        let left = self.bytes.checked_sub(bytes);
        self.bytes = left.ok_or_else(|| limits::exceeded("their number or their data is"))?;
        Ok(())
    }
}
