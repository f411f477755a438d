//! Tests of the agent's program with real Redis servers and real apps.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    reason = "tests and their helpers fail by panicking"
)]

mod advice;
mod beans;
mod cabloy;
mod cancel;
mod chaos;
mod client;
mod commands;
mod compatibility;
mod config;
mod crashes;
mod cron_parser;
mod debug_log;
mod election;
mod election_harness;
mod evidence;
mod failed_jobs;
mod harness;
mod headers;
mod history;
mod idle;
mod interop;
mod job_causes;
mod job_states;
mod last_release;
mod leadership;
mod limits;
mod lost_state;
mod memory;
mod memory_master;
mod missing_routes;
mod moves;
mod moving;
mod native_data;
mod notifications;
mod outdated_config;
mod preload;
mod preload_report;
mod probe;
mod queues;
mod recovery;
mod redis_load;
mod redis_operations;
mod repeat;
mod schedules;
mod scripts;
mod sentinel;
mod server_check;
mod shutdown;
mod signing;
mod soak;
mod spread;
mod startup_releases;
mod startup_tasks;
mod targets;
mod tenants;
mod timing;
mod tls;
mod traces;
mod vona_module;
mod warm_up;
mod without_listener;
