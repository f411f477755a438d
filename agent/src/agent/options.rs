//! What differs between an agent in a pod, on a laptop (`cabloy dev`) and in a test.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use crate::circuit_breaker::{CircuitBreakers, OptionalTask};
use crate::config::reload::ConfigPaths;
use crate::masters::memory::MemoryMaster;
use crate::pod::Identity;

/// Options of the agent.
#[derive(Clone, Debug)]
pub struct Options {
    /// Identity of the agent.
    pub identity: Identity,
    /// Folder of the configuration files.
    pub config_dir: PathBuf,
    /// File with the keys that sign calls to the app. `None`: calls are not signed.
    pub signing_key_file: Option<PathBuf>,
    /// Folder of the passwords that the app and the agent share. It may be missing.
    pub secrets_dir: PathBuf,
    /// Folder with the Redis settings of the app. Without it, the agent uses those in `config_dir`.
    pub boot_dir: Option<PathBuf>,
    /// Folder with the addresses and keys of the receivers of messages. `None`: no message is sent.
    pub notify_dir: Option<PathBuf>,
    /// Folder of the drain file and of the drain socket. `None`: both are unavailable.
    pub state_dir: Option<PathBuf>,
    /// Address of `/status` and the other endpoints.
    pub listen: SocketAddr,
    /// Master in memory, in place of the Redis servers that elect the leader.
    pub memory_master: Option<MemoryMaster>,
    /// Other intervals for duties of the leader, by name. Only tests set them.
    pub duty_intervals: BTreeMap<String, Duration>,
    /// Optional task that exhausts the memory. Only tests set it.
    pub faulty_task: Option<OptionalTask>,
}

impl Options {
    pub(super) fn config_paths(&self) -> ConfigPaths {
        ConfigPaths {
            dir: self.config_dir.clone(),
            signing_key: self.signing_key_file.clone(),
            secrets: self.secrets_dir.clone(),
            boot: self.boot_dir.clone(),
        }
    }

    pub(super) fn breakers(&self) -> CircuitBreakers {
        CircuitBreakers::load(self.state_dir.as_deref(), self.faulty_task)
    }
}
