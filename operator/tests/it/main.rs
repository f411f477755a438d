//! Tests of the operator, its chart and the resource on a real API server. Pods do not run here.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    reason = "tests and their helpers fail by panicking"
)]

mod admission_policy;
mod api_faults;
mod chart;
mod cli;
mod copies;
mod crd;
mod deletion;
mod deploys;
mod files;
mod harness;
mod held_deploys;
mod injection;
mod kept_settings;
mod kubelet;
mod last_release;
mod lifecycle;
mod like_kubectl;
mod limits;
mod reconcile;
mod recreation;
mod redis;
mod releases;
mod role_config_maps;
mod schedules;
mod signing;
mod status;
mod writes;
