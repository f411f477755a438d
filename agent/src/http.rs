//! HTTP with everyone except the app, which has its own client in [`crate::app`].
//!
//! `client` sends notifications and traces to servers outside the pod. [`server`] accepts the connections of probes,
//! the operator and Prometheus. The dashboard of `cabloy` uses it too.

pub(crate) mod client;
pub mod server;
