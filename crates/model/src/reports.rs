//! Answers of the agents.

pub mod activity;
pub mod agent_problem;
pub mod agent_status;
pub mod history;
pub mod job_causes;
pub mod job_report;
mod last_release;
pub mod lists;
pub mod queue_report;
pub mod redaction;
pub mod redis_load;
pub mod termination;

#[cfg(test)]
mod tests;
