//! Records of the clusters on this machine, so that another process can remove what a dead supervisor left.
//!
//! A supervisor holds a lock on its record while it runs. The kernel releases the lock when the supervisor dies. So if
//! a record can be locked, its cluster must be removed. A second lock ensures that only one process at a time works on
//! the records.

use std::fs::{self, File, TryLockError};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use rustix::process::Signal;
use serde::{Deserialize, Serialize};

use super::MARKER;
use super::cgroup;
use cabloy_testkit::cache::progress;
use cabloy_testkit::process::signal;
use cabloy_testkit::wait::try_until_blocking;

/// Record of one cluster.
#[derive(Debug, Serialize, Deserialize)]
struct Record {
    /// Unique name, used in the marker of the cluster's processes and in the name of its control group.
    id: String,
    dir: PathBuf,
    /// Process ID of the supervisor.
    pid: u32,
}

/// Record and lock of a running cluster.
#[derive(Debug)]
pub struct State {
    record: Record,
    path: PathBuf,
    /// Locked until this value is dropped.
    _lock: File,
}

impl State {
    /// Removes the remains of dead supervisors, and registers a new cluster. Its folder must be new or empty.
    pub fn register(dir: &Path) -> anyhow::Result<Self> {
        sweep_all()?;
        let run = run_dir()?;
        let _order = lock_all(&run)?;
        let dir = claim(dir).with_context(|| dir.display().to_string())?;
        let (mut lock, path) = tempfile::Builder::new()
            .prefix("")
            .suffix(".json")
            .tempfile_in(&run)?
            .keep()?;
        lock.lock()?;
        let id = path
            .file_stem()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned();
        let record = Record {
            id,
            dir,
            pid: std::process::id(),
        };
        lock.write_all(&serde_json::to_vec(&record)?)?;
        Ok(Self {
            record,
            path,
            _lock: lock,
        })
    }

    /// Returns the unique name of the cluster on this machine.
    pub fn id(&self) -> &str {
        &self.record.id
    }

    /// Returns the folder of the cluster.
    pub fn dir(&self) -> &Path {
        &self.record.dir
    }

    /// Removes all processes, control groups and files of the cluster.
    pub fn remove(&self) -> anyhow::Result<()> {
        remove(&self.record)?;
        fs::remove_file(&self.path)?;
        Ok(())
    }
}

/// Removes everything that dead supervisors left.
///
/// # Errors
/// Fails if something cannot be removed.
pub fn sweep_all() -> anyhow::Result<()> {
    let run = run_dir()?;
    let _order = lock_all(&run)?;
    for path in records(&run)? {
        sweep(&path)?;
    }
    Ok(())
}

/// Stops the cluster in a folder, if there is one, and waits until it is removed.
///
/// # Errors
/// Fails if the cluster does not stop.
pub fn down(dir: &Path) -> anyhow::Result<()> {
    let run = run_dir()?;
    let Ok(dir) = dir.canonicalize() else {
        return Ok(());
    };
    for path in records(&run)? {
        let Ok(record) = fs::read(&path)
            .map_err(anyhow::Error::from)
            .and_then(|text| parse(&text))
        else {
            continue;
        };
        if record.dir != dir {
            continue;
        }
        let order = lock_all(&run)?;
        if !sweep(&path)? {
            drop(order);
            // The supervisor holds its lock, so it is alive, and the process ID still belongs to it.
            signal(record.pid, Signal::TERM);
            try_until_blocking("the end of the cluster", Duration::from_mins(1), || {
                processes(&record.id).is_empty()
            })?;
            // The supervisor still deletes files, which takes as long as the disk needs. Then it releases its lock.
            if let Ok(lock) = File::open(&path) {
                lock.lock()?;
            }
            let _order = lock_all(&run)?;
            sweep(&path)?;
        }
    }
    Ok(())
}

/// Returns the folder of the records. A restart of the machine ends all clusters, and also empties this file system.
fn run_dir() -> anyhow::Result<PathBuf> {
    let user = rustix::process::geteuid();
    let run = if user.is_root() {
        PathBuf::from("/run/cabloy-tests")
    } else {
        std::env::temp_dir().join(format!("cabloy-tests-{}", user.as_raw()))
    };
    fs::create_dir_all(&run).with_context(|| run.display().to_string())?;
    Ok(run)
}

fn lock_all(run: &Path) -> io::Result<File> {
    let lock = File::create(run.join("lock"))?;
    lock.lock()?;
    Ok(lock)
}

fn records(run: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(run)? {
        let path = entry?.path();
        if path
            .extension()
            .is_some_and(|extension| extension == "json")
        {
            paths.push(path);
        }
    }
    Ok(paths)
}

/// Removes the cluster of a dead supervisor. Returns `false` if the supervisor is alive.
fn sweep(path: &Path) -> anyhow::Result<bool> {
    let Ok(mut file) = File::open(path) else {
        return Ok(true);
    };
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => return Ok(false),
        Err(TryLockError::Error(error)) => return Err(error.into()),
    }
    let mut text = Vec::new();
    file.read_to_end(&mut text)?;
    // A supervisor writes its record before it starts anything. If the record is incomplete, there is nothing to
    // remove.
    if let Ok(record) = parse(&text) {
        progress(&format!(
            "sweeping after a supervisor that died: {}",
            record.dir.display()
        ));
        remove(&record)?;
    }
    fs::remove_file(path)?;
    Ok(true)
}

fn parse(text: &[u8]) -> anyhow::Result<Record> {
    Ok(serde_json::from_slice(text)?)
}

/// Creates the cluster's folder, or accepts an empty one. It will be deleted with all its contents.
fn claim(dir: &Path) -> anyhow::Result<PathBuf> {
    fs::create_dir_all(dir)?;
    ensure!(
        fs::read_dir(dir)?.next().is_none(),
        "the folder is not empty"
    );
    Ok(dir.canonicalize()?)
}

fn remove(record: &Record) -> anyhow::Result<()> {
    let timeout = Duration::from_secs(30);
    try_until_blocking("the end of all processes", timeout, || {
        let left = processes(&record.id);
        for pid in &left {
            signal(*pid, Signal::KILL);
        }
        if left.is_empty() {
            Ok(())
        } else {
            Err(format!("{left:?}"))
        }
    })?;
    try_until_blocking("control groups to be empty", timeout, || {
        cgroup::remove(&record.id)
    })?;
    // The kernel releases the mounts of a dead namespace shortly after its last process ends.
    try_until_blocking(
        "the folder to be free",
        timeout,
        || match fs::remove_dir_all(&record.dir) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        },
    )?;
    Ok(())
}

/// Returns the processes that carry the marker of a cluster.
fn processes(id: &str) -> Vec<u32> {
    let marker = format!("{MARKER}={id}");
    let carries = |pid: &u32| {
        // Skip unreadable files: the process has ended, or belongs to another user.
        let environment = fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
        environment
            .split(|byte| *byte == 0)
            .any(|variable| variable == marker.as_bytes())
    };
    fs::read_dir("/proc")
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .filter(carries)
        .collect()
}
