//! Schedules that the app itself declares.
//!
//! * [`guard`] protects them during rollouts.
//! * [`takeover`] replaces them by schedules of the resource.
//!
//! [`crate::bullmq`] reads and writes their jobs.

pub mod guard;
pub mod takeover;
