//! Concepts that resource, files and reports share.

pub mod adoption;
pub mod agent_token;
pub mod agent_version;
pub mod condition;
pub mod enums;
pub mod failed_ticks;
pub mod finished_run;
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
pub mod request;
pub mod retry;
pub mod role_contents;
pub mod role_move;
pub mod suspension;
pub mod switchover;
pub mod task_id;
