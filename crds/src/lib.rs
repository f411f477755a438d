//! Types that all parts of the product share.
//!
//! These are the `CabloyCluster` resource, the files that the operator writes for agents and apps, the agent's
//! `/status`, and the syntax of cron expressions, calendars and durations.
//!
//! Kubernetes types require the feature `crd`. The agent builds without it.

pub mod agent_config;
pub mod agent_status;
pub mod condition;
pub mod cron;
pub mod digest;
pub mod duration;
pub mod enums;
pub mod format;
pub mod former;
pub mod history;
pub mod json_text;
pub mod judge;
pub mod master_sets;
pub mod names;
pub mod object_names;
pub mod one_line;
pub mod problem;
pub mod queue_report;
pub mod redis_client;
pub mod redis_load;
pub mod request_path;
#[cfg(feature = "crd")]
pub mod resource;
pub mod retry;
pub mod role_move;
pub mod shards;
pub mod workdays;

#[cfg(feature = "crd")]
pub use resource::{CabloyCluster, CabloyClusterSpec, CabloyClusterStatus};
