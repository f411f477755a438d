//! Data that was read from the cluster, in the form that the terminal, JSON and the dashboard show. No module here does
//! I/O.

pub mod app;
pub mod deploy;
pub mod failed_jobs;
pub mod failed_ticks;
pub mod history;
pub mod jobs;
pub mod log_cursor;
pub mod open_log;
pub mod open_runs;
pub mod pod;
pub mod problems;
pub mod queue_cells;
pub mod redis_load;
pub mod run_log;
pub mod schedule;
pub mod startup_reports;
pub mod versions;
