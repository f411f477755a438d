//! Configuration files of the agent.
//!
//! The agent does not talk to the API server. The operator writes `ConfigMaps`, and kubelet brings them to the pod as
//! files, which can change at any time.
//!
//! * [`files`] reads and checks them.
//! * [`reload`] watches them, and tests a new password before the agent uses it.

pub mod files;
pub mod reload;
