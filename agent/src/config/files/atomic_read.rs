//! Reads all configuration files from the same version of their volume.
//!
//! Kubelet may replace the files while the agent reads them. A new `agent.json` with an old file of a role would be a
//! configuration that nobody has written. So the agent reads again if the version has changed meanwhile.

use super::{InvalidConfig, problem};
use crate::log::OrLog as _;
use cabloy_model::names::{AGENT_FILE, LEADER_FILE, role_file};
use cabloy_model::problem::ProblemKind;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::DirEntry;
use std::io;
use std::path::{Path, PathBuf};

/// Folder with the files of all roles.
const ROLES_DIR: &str = "redis";

/// Returns the folders to watch for changes of the files. A projected volume renames the link `..data` in its root. A
/// plain file changes in its own folder.
#[must_use]
pub fn watched_folders<'a>(
    dir: &Path,
    secrets: impl IntoIterator<Item = &'a PathBuf>,
) -> BTreeSet<PathBuf> {
    let roles = role_entries(dir).map(|entry| entry.path());
    let config_folders = [dir.to_owned(), dir.join(ROLES_DIR)]
        .into_iter()
        .chain(roles);
    // For a secret, also watch the parent folder. It is the root of the projected volume.
    let secret_folders = secrets
        .into_iter()
        .flat_map(|file| file.ancestors().skip(1).take(2))
        .filter(|folder| folder.parent().is_some());
    config_folders
        .chain(secret_folders.map(Path::to_owned))
        .filter(|folder| folder.is_dir())
        .collect()
}

/// Lists the folder of the roles. A missing folder means that there are no roles.
fn role_entries(dir: &Path) -> impl Iterator<Item = DirEntry> + use<> {
    let entries = match std::fs::read_dir(dir.join(ROLES_DIR)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        entries => entries.or_log("list the folder of the roles"),
    };
    entries
        .into_iter()
        .flatten()
        .filter_map(|entry| entry.or_log("read an entry in the folder of the roles"))
}

/// Contents of the files.
#[derive(Debug)]
pub(super) struct ConfigTexts {
    pub agent: String,
    pub leader: Option<String>,
    /// Contents by role.
    pub roles: BTreeMap<String, String>,
}

/// Reads all files in the same version. A projected volume updates all its files at once by changing the target of
/// `..data`. So all files are read from one target.
pub(super) fn read_texts(dir: &Path) -> Result<ConfigTexts, InvalidConfig> {
    let data = dir.join("..data");
    loop {
        // A plain folder has no such link.
        let target = std::fs::read_link(&data).ok();
        let root = target
            .as_ref()
            .map_or_else(|| dir.to_owned(), |target| dir.join(target));
        let texts = read_from(&root);
        if std::fs::read_link(&data).ok() == target {
            let shown = |name: &str| dir.join(name).display().to_string();
            return texts.map_err(|(name, error)| {
                let (kind, message) = match error.kind() {
                    io::ErrorKind::NotFound => {
                        (ProblemKind::MissingFile, "the file is not there".to_owned())
                    }
                    _ => (ProblemKind::UnreadableFile, error.to_string()),
                };
                problem(kind, message, shown(&name)).into()
            });
        }
    }
}

fn read_from(root: &Path) -> Result<ConfigTexts, (String, io::Error)> {
    let read = |name: &str| {
        std::fs::read_to_string(root.join(name)).map_err(|error| (name.to_owned(), error))
    };
    let agent = read(AGENT_FILE)?;
    let leader = match read(LEADER_FILE) {
        Err((_, error)) if error.kind() == io::ErrorKind::NotFound => None,
        leader => Some(leader?),
    };
    let mut roles = BTreeMap::new();
    for entry in role_entries(root) {
        let Ok(role) = entry.file_name().into_string() else {
            continue;
        };
        if !role.starts_with('.') && entry.path().is_dir() {
            roles.insert(role.clone(), read(&role_file(&role))?);
        }
    }
    Ok(ConfigTexts {
        agent,
        leader,
        roles,
    })
}
