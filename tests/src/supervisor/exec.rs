//! Starts the programs of a cluster, either directly on the machine or inside the namespaces of a node.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::Command;

use super::MARKER;
use cabloy_testkit::process::child_command;

/// Namespaces in which programs run. The programs end with the supervisor.
#[derive(Debug, Clone)]
pub struct ExecContext {
    id: String,
    /// First process of the node. Programs join its namespaces. `None` means the machine itself.
    init: Option<u32>,
}

impl ExecContext {
    /// Runs programs directly on the machine.
    pub fn host(id: &str) -> Self {
        Self {
            id: id.to_owned(),
            init: None,
        }
    }

    /// Runs programs in the namespaces of process `init`.
    pub fn inside(id: &str, init: u32) -> Self {
        Self {
            id: id.to_owned(),
            init: Some(init),
        }
    }

    /// Returns the path of the node's network namespace.
    pub fn netns(&self) -> Option<PathBuf> {
        self.init
            .map(|pid| PathBuf::from(format!("/proc/{pid}/ns/net")))
    }

    /// Returns a command that runs a program in this context.
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = match self.init {
            None => child_command(program),
            Some(pid) => {
                let mut command = child_command("nsenter");
                command
                    .args([
                        "--target",
                        &pid.to_string(),
                        "--net",
                        "--mount",
                        "--pid",
                        "--",
                    ])
                    .arg(program.as_ref());
                command
            }
        };
        command.env(MARKER, &self.id);
        // Go collects garbage less often. Tests lack CPU time, not memory.
        command.env("GOGC", "300");
        command
    }
}
