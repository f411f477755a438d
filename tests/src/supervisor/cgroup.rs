//! The control group of all pods of a node, in each cgroup hierarchy of the machine.

use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::Context as _;

/// Returns the name of the group in the form that kubelet expects.
pub fn name(id: &str) -> String {
    format!("/cabloy-{id}")
}

/// Share of the processors, in each hierarchy that has one. By default, all pods together would get as much as a single
/// other process of the machine.
const SHARE: [(&str, &str); 2] = [("cpu.shares", "4096"), ("cpu.weight", "400")];

/// Creates the group.
pub fn create(id: &str) -> anyhow::Result<()> {
    for root in hierarchies()? {
        // If the machine uses cgroup v1, its cgroup v2 hierarchy has no controllers to enable.
        let unified = root.join("cgroup.controllers");
        if unified.exists() {
            enable_all(&root, &fs::read_to_string(&unified)?);
        }
        let group = group(&root, id);
        fs::create_dir_all(&group).with_context(|| group.display().to_string())?;
        for (file, share) in SHARE {
            if group.join(file).exists() {
                fs::write(group.join(file), share)?;
            }
        }
        for inherited in ["cpuset.cpus", "cpuset.mems"] {
            if root.join("cpuset.cpu_exclusive").exists() {
                fs::write(group.join(inherited), fs::read(root.join(inherited))?)?;
            }
        }
    }
    Ok(())
}

/// Removes the group and all groups below it. Fails while processes are in them.
pub fn remove(id: &str) -> io::Result<()> {
    if !cfg!(target_os = "linux") {
        return Ok(());
    }
    for root in hierarchies().map_err(io::Error::other)? {
        remove_tree(&group(&root, id))?;
    }
    Ok(())
}

fn group(root: &Path, id: &str) -> PathBuf {
    root.join(name(id).trim_start_matches('/'))
}

/// Enables the controllers of a cgroup v2 hierarchy for its groups. If the machine forbids it, kubelet reports the
/// missing ones.
fn enable_all(root: &Path, controllers: &str) {
    for controller in controllers.split_whitespace() {
        let _ = fs::write(
            root.join("cgroup.subtree_control"),
            format!("+{controller}"),
        );
    }
}

/// Returns the mount points of all hierarchies, cgroup v1 and v2.
fn hierarchies() -> anyhow::Result<Vec<PathBuf>> {
    let mounts = fs::read_to_string("/proc/mounts").context("/proc/mounts")?;
    Ok(mounts
        .lines()
        .filter_map(|mount| {
            let mut fields = mount.split(' ').skip(1);
            let root = fields.next()?;
            let kind = fields.next()?;
            kind.starts_with("cgroup").then(|| PathBuf::from(root))
        })
        .collect())
}

fn remove_tree(group: &Path) -> io::Result<()> {
    let entries = match fs::read_dir(group) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        entries => entries?,
    };
    for entry in entries {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            remove_tree(&entry.path())?;
        }
    }
    fs::remove_dir(group)
}
