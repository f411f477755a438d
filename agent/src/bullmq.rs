//! Queues and schedules as `BullMQ` stores them in Redis. The agent cannot call that Node.js library, so it reads and
//! writes the same keys.
//!
//! * [`version`] contains the differences between its versions.
//! * [`schedule`] reads and creates jobs of schedules, from a `job_template`. No I/O.
//! * [`add_job`] adds a job as the app does.
//! * [`queue_state`] counts jobs, `events` reads their results, and [`trim`] removes old ones.
//! * [`finder`] finds the queues of an app: in the `registry` that its pods fill, and with a [`scan`] of all keys.

pub mod add_job;
pub(crate) mod events;
pub mod finder;
mod job_template;
pub mod queue_state;
pub(crate) mod registry;
pub mod scan;
pub mod schedule;
pub mod trim;
pub mod version;
