//! Reports what the agent knows: to kubelet, the operator and Prometheus (`endpoints`), and to people
//! (`notifications`).
//!
//! A report needs the state of `runs`, `native` and `roles` together. They must not import each other, so this is the
//! only module that sees all three.

mod audience;
mod bounded_response;
pub(crate) mod endpoints;
mod metrics;
pub(crate) mod notifications;
mod overview;
mod status;

pub(crate) use self::overview::Overview;
