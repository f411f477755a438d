//! The operator turns `CabloyCluster` resources into Redis configuration and agents.
//!
//! * [`controller`] reconciles each resource in five steps. Each step is a module in its folder.
//! * [`watches`] follows the objects of the cluster. [`agent_poller`] polls the agents, and [`terminated_pods`] finds pods
//!   whose runs have no result.
//! * [`workload`] is a Deployment, `StatefulSet` or `DaemonSet`. [`injected_fields`] finds the operator's fields in it.
//! * [`signing`] makes the keys that sign calls to the app.
//! * [`names`] has all labels and annotations. [`former`] has the forms of earlier releases.
//! * [`cli`] has the flags. [`lease`] elects the active operator. [`server`] and [`metrics`] report its state.

pub mod agent_poller;
mod api_error;
pub mod cli;
pub mod controller;
#[cfg(test)]
mod fake_api;
pub mod former;
pub mod lease;
pub mod metrics;
pub mod server;
pub mod signing;
pub mod terminated_pods;
pub mod watches;
