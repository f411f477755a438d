//! Renders the files that pods mount: those of the agents, of the roles, and of the boot `ConfigMap`.

pub(super) mod agent_file;
pub(super) mod app_port;
pub(super) mod boot_config_map;
mod edit_times;
pub(super) mod fixed_prefixes;
mod host_header;
mod incidents;
mod master_sets;
pub(crate) mod old_secrets;
mod request_times;
pub(super) mod role_config_map;
pub(super) mod secret_names;
mod workload_problems;
