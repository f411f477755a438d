//! Files that the operator writes for agents and apps.

pub mod agent_config;
pub mod format;
pub mod master_sets;
