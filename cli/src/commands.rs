//! One module for each subcommand, named as the user types it. A folder of the same name has the parts that only this
//! command needs. No command imports another, and no other module imports a command.

pub mod cancel;
pub mod completion;
pub mod dashboard;
pub mod dev;
pub mod dismiss;
pub mod doctor;
pub mod history;
mod job_args;
pub mod job_request;
pub mod logs;
pub mod notify;
pub mod plan;
pub mod queues;
pub mod redis;
pub mod resume;
pub mod rewind;
pub mod run;
pub mod status;
pub mod suspend;
pub mod version;
