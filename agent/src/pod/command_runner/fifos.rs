//! Pipes for the output of a command.
//!
//! Node.js can give a child process only sockets, which `/dev/stderr` cannot open. It cannot make a FIFO either, and the
//! app's container may have no writable folder. So the agent makes them in the state folder.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use crate::log::OrLog as _;

/// The FIFOs of one attempt. The runner keeps them open, so their names may go before the command ends.
#[derive(Debug)]
pub(super) struct Fifos(Vec<PathBuf>);

impl Fifos {
    /// Makes none if that fails. The command then gets sockets.
    pub(super) fn make(dir: &Path) -> Self {
        let id = uuid::Uuid::new_v4().simple();
        let made = ["stdout", "stderr"]
            .map(|stream| dir.join(format!("{stream}-{id}")))
            .into_iter()
            .map_while(|file| {
                make_fifo(&file).or_log("make a pipe for the output of a command")?;
                Some(file)
            });
        Self(made.collect())
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.0
            .iter()
            .filter_map(|file| Some(file.file_name()?.to_str()?.to_owned()))
            .collect()
    }
}

impl Drop for Fifos {
    fn drop(&mut self) {
        for file in &self.0 {
            fs::remove_file(file).or_log("remove the pipe of a command");
        }
    }
}

/// Everybody may use it, because the app runs as another user.
#[cfg(target_os = "linux")]
fn make_fifo(file: &Path) -> io::Result<()> {
    rustix::fs::mkfifoat(rustix::fs::CWD, file, rustix::fs::Mode::RUSR)?;
    fs::set_permissions(file, Permissions::from_mode(0o666))
}

/// Other systems open a socket as `/dev/stderr`, so the runner uses no FIFO there.
#[cfg(not(target_os = "linux"))]
fn make_fifo(file: &Path) -> io::Result<()> {
    fs::write(file, "")?;
    fs::set_permissions(file, Permissions::from_mode(0o600))
}
