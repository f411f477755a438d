//! The file by which the agent notifies the app's processes of a drain, so that they start no new work.
//!
//! A file reaches any number of processes, and any program can check for it. Nobody outside the pod can create it.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use cabloy_model::names::DRAINING_FILE;

/// File that exists while the pod drains. `None`: the agent does not notify the app.
#[derive(Clone, Debug)]
pub struct DrainFile(Option<PathBuf>);

impl DrainFile {
    /// Returns the drain file in this folder. Deletes a file that a previous agent process left, because this one does
    /// not drain.
    #[must_use]
    pub fn in_folder(dir: Option<&Path>) -> Self {
        let file = Self(dir.map(|dir| dir.join(DRAINING_FILE)));
        file.remove();
        file
    }

    /// Makes the app's processes start no new work.
    pub fn create(&self) {
        self.change(|file| fs::write(file, ""));
    }

    /// Lets the app's processes continue.
    pub fn remove(&self) {
        self.change(|file| match fs::remove_file(file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        });
    }

    /// Errors are only logged. Without the file, the app still receives SIGTERM.
    fn change(&self, change: impl FnOnce(&Path) -> io::Result<()>) {
        if let Some(file) = &self.0
            && let Err(error) = change(file)
        {
            tracing::error!(
                file = %file.display(),
                %error,
                "cannot notify the app whether its pod drains"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_there_from_the_drain_until_the_next_agent() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join(DRAINING_FILE);
        let drain_file = DrainFile::in_folder(Some(dir.path()));
        assert!(!file.exists());
        drain_file.create();
        drain_file.create();
        assert!(file.exists());
        let _next = DrainFile::in_folder(Some(dir.path()));
        assert!(!file.exists());
        drain_file.remove();
        DrainFile::in_folder(None).create();
        DrainFile::in_folder(Some(&file.join("no folder"))).create();
    }
}
