//! Sidecar agent of a CabloyJS app. The agents elect one leader, which runs schedules and startup tasks in its app, and
//! sends notifications to people.
//!
//! This crate does the I/O: `crates/redlock` elects, and `crates/engine` schedules. `crates/plan` renders the sidecar
//! and the `ConfigMaps` that it reads.
//!
//! The modules stand in layers. Each imports only those below it, and `make lint` checks that.
//!
//! 1. [`agent`] starts all tasks.
//! 2. `report` shows the state of all features.
//! 3. The three features, which never import each other: [`runs`] (schedules and startup tasks), [`native`] (the app's
//!    own schedules and queues) and [`roles`] (Redis edits and moves).
//! 4. [`pod`] has what they share: identity, health, elector, connections and drain.
//! 5. The other modules each speak to one thing outside, such as [`redis`], the [`app`] or the files in [`config`].

pub mod agent;
pub mod app;
pub mod bullmq;
pub mod circuit_breaker;
pub mod clock;
pub mod config;
pub mod election;
pub mod http;
mod http_secrets;
mod limits;
pub mod log;
pub mod masters;
pub mod native;
pub mod pod;
pub mod redis;
mod report;
pub mod roles;
pub mod runs;
pub mod telemetry;
