//! Configuration files of the agent.
//!
//! * [`files`] reads and checks them.
//! * [`reload`] watches them.

pub mod files;
pub mod reload;
