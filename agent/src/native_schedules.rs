//! Schedules that the app itself declares.
//!
//! * [`guard`] protects them during rollouts, and watches their results.
//! * `orders` tells the app's processes what to suspend, start and restore.
//! * [`takeover`] replaces them by schedules of the resource.
//!
//! [`crate::bullmq`] reads and writes their jobs.

pub mod guard;
pub(crate) mod orders;
pub mod takeover;
