//! Decides when schedules and startup tasks run, and what follows from each result.
//!
//! This crate does no I/O, and reads neither a clock nor random numbers. The agent runs it on the real ledger and app.
//! A simulator runs the same code on simulated ones.
//!
//! * [`core`]: the work of one term, as a state machine: `step(context, event) -> actions`
//! * [`gate`]: the startup tasks of a pod, and when the pod becomes ready
//! * [`schedule`], [`startup`] and [`runs`]: the next step of one schedule, startup task or run, including retries
//! * [`any_pod`]: runs on other pods than the leader's
//! * [`record_id`]: the names of records in the ledger
//! * [`history`]: the rows that describe finished runs
//! * [`result_write`]: records results, even after the term has ended
//! * [`calls_after_restart`]: gets the results of calls that were open when the agent restarted
//! * [`silent_runs`]: detects long calls whose agent has stopped sending heartbeats
//! * [`config_version`]: when a leader resigns because its configuration is outdated
//! * [`ledger_copy`]: what an agent gives back to masters that have lost their data
//! * [`alerts`]: which alerts each receiver gets
//! * [`safeguards`]: the safety rules, which a simulator can remove one by one

pub mod alerts;
pub mod any_pod;
mod call;
pub mod calls_after_restart;
pub mod command_slots;
pub mod config_version;
pub mod core;
mod former;
pub mod gate;
pub mod history;
pub mod ledger_copy;
mod member;
pub mod record_id;
pub mod result_write;
pub mod runs;
pub mod safeguards;
pub mod schedule;
pub mod silent_runs;
pub mod startup;
mod time;
