//! Types that all parts of the product share.
//!
//! These are the `CabloyCluster` resource, the files that the operator writes for agents and apps, the agent's
//! `/status`, and the syntax of cron expressions, calendars and durations.
//!
//! Kubernetes types require the feature `crd`. The agent builds without it.

pub mod diagnosis;
mod files;
pub mod former;
mod model;
mod reports;
#[cfg(feature = "crd")]
pub mod resource;
pub mod schedule_state;
pub mod schedule_view;
mod syntax;
pub mod texts;

pub use files::{agent_config, format, master_sets};
pub use model::{
    adoption, agent_token, agent_version, condition, enums, failed_ticks, finished_run,
    framework_keys, job_request, lost_pod, message, names, native_requests, object_names, page,
    problem, redis_client, redis_edit, remedy, request, retry, role_contents, role_move,
    suspension, switchover, task_id,
};
pub use reports::{
    activity, agent_status, history, job_causes, job_report, lists, queue_report, redaction,
    redis_load, termination,
};
#[cfg(feature = "crd")]
pub use resource::{CabloyCluster, CabloyClusterSpec, CabloyClusterStatus};
pub use syntax::{
    cron, digest, duration, foreign_text, invocation, is_default, job_pattern, json_text, one_line,
    request_path, shell, workdays,
};
