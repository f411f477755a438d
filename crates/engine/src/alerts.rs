//! Decides which alerts the receivers get. People must learn of each failure and of its end, but a schedule that fails
//! again and again must not flood them. The agent formats and delivers the alerts.
//!
//! * `subjects` and `problems` find what is wrong now.
//! * `deduplication` compares that with the notification log of a receiver.

mod deduplication;
mod problems;
mod subjects;

pub use deduplication::{NotificationLog, pending_alerts};
pub use problems::{Problems, SeenProblems};
pub use subjects::{AlertEntry, Kind, State, Subject, of_schedules, of_startups};
