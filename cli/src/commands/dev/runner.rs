//! Runs the commands of a file on this computer, with the runner that pods have.

use std::path::Path;
use std::process::Stdio;

use anyhow::Context as _;
use tempfile::TempDir;
use tokio::process::{Child, Command};

/// Runner of one agent. Like that of a pod, it outlives a crash of the agent.
#[derive(Debug)]
pub struct Runner {
    /// When its input closes, it ends its commands, and then itself.
    process: Child,
    /// State folder of the agent. It also has the scripts.
    dir: TempDir,
}

impl Runner {
    /// `boot_dir` has the list of commands.
    pub fn start(boot_dir: &Path) -> anyhow::Result<Self> {
        let private = std::os::unix::fs::PermissionsExt::from_mode(0o700);
        let dir = tempfile::Builder::new().permissions(private).tempdir()?;
        for (name, script) in cabloy_plan::RUNNER {
            std::fs::write(dir.path().join(name), script)?;
        }
        let process = Command::new("node")
            .arg(dir.path().join("runner.cjs"))
            .arg("--dev")
            .env("CABLOY_STATE_DIR", dir.path())
            .env("CABLOY_BOOT_DIR", boot_dir)
            .stdin(Stdio::piped())
            .spawn()
            .context("commands need Node.js, but node does not start")?;
        Ok(Self { process, dir })
    }

    pub fn state_dir(&self) -> &Path {
        self.dir.path()
    }

    /// Waits until the commands have ended.
    pub async fn stop(mut self) {
        // Waiting closes the input.
        if let Err(error) = self.process.wait().await {
            tracing::warn!(%error, "the runner of commands may still run");
        }
    }
}
