//! Tests of the whole product on a real Kubernetes node, and of the clusters that tests run on.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    reason = "tests and their helpers fail by panicking"
)]

mod apps;
mod argo_cd;
mod argo_rollouts;
mod cabloy_v4;
mod cli;
mod clusters;
mod defaults;
mod dependencies;
mod deploys;
mod differential_moves;
mod dist;
mod getting_started;
mod helm;
mod images;
mod install;
mod knex_app;
mod leadership;
mod logs;
mod migrations;
mod moves;
mod nest_app;
mod on_call;
mod overlays;
mod packaging;
mod passwords;
mod platforms;
mod resource;
mod role_moves;
mod roles;
mod rolling_update;
mod scale_out;
mod startups;
mod switchover;
mod takeover;
mod team_dashboard;
mod terminations;
mod ticks;
mod upgrades;
mod vona_project;
