//! The operator watches `CabloyCluster` resources, writes their objects, and reports their state.
//!
//! `crds` defines the resource, and `crates/plan` renders the `ConfigMaps` and the sidecar. The agents elect their
//! leader with `crates/redlock`, and the leader schedules with `crates/engine`. The dashboard is part of `cli`.
//!
//! * `controller` reconciles each resource in six steps.
//! * `watches` follows the objects of the cluster. `agent_poller` polls each `poll_target`, and `terminated_pods`
//!   finds pods whose runs have no result. `observe` reads all of this once, for the command `cabloy`.
//! * `signing` makes the keys that sign calls to the app.
//! * `api_client` connects to the API server, and `permits` keeps one namespace from taking all concurrent work.
//! * `former` converts the objects and files that earlier releases have written.
//! * `cli` has the flags. `lease` elects the active operator. `health_endpoints` and `metrics` report its state.
//! * `logging` keeps repeated errors and the content of objects out of the log.

mod agent_poller;
mod api_client;
mod api_error;
mod cli;
mod controller;
#[cfg(test)]
mod fake_api;
mod former;
mod health_endpoints;
mod helm_test;
mod lease;
mod logging;
mod metrics;
mod observe;
mod permits;
mod pod_events;
mod poll_target;
mod serialized;
mod signing;
mod terminated_pods;
mod watches;

pub use agent_poller::read_status;
pub use api_client::with_deadline;
pub use cli::Cli;
pub use observe::{ObserveError, observe_once};
pub use pod_events::read_pod_events;
