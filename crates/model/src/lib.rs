//! Types that the operator, the agent and `cabloy` share. It needs neither Kubernetes nor I/O.
//!
//! * [`files`] has what the operator writes for agents and apps, and [`reports`] has what agents answer.
//! * [`syntax`] has the texts that all read in the same way, such as cron expressions and durations.
//! * Each other module is one concept that these have in common, such as a [`problem`] or a [`request`].
//!
//! The feature `schema` describes the types that are part of the resource, for `cabloy-crds`.

pub mod adoption;
pub mod agent_token;
pub mod agent_version;
pub mod condition;
pub mod enums;
pub mod failed_ticks;
pub mod files;
pub mod finished_run;
pub mod former;
pub mod framework_keys;
pub mod job_request;
pub mod lost_pod;
pub mod message;
pub mod names;
pub mod native_requests;
pub mod object_names;
pub mod page;
pub mod problem;
pub mod redis_client;
pub mod redis_edit;
pub mod remedy;
pub mod reports;
pub mod request;
pub mod retry;
pub mod role_contents;
pub mod role_move;
pub mod suspension;
pub mod switchover;
pub mod syntax;
pub mod task_id;
