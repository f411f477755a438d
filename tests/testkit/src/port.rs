//! Finds free ports for servers that need a fixed port number.
//!
//! If a program asks the system for port 0, the port is free only for a moment: an outgoing connection or a parallel
//! test may get it next. So these ports lie below the system's range. A file lock reserves each one for the lifetime of
//! the process.

use std::fs::{self, File, TryLockError};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::{env, io};

use cabloy_model::names::{AGENT_CONTAINER, AGENT_PORT};
use serde_json::{Value, json};

/// The system assigns ports from 32768 on. Kubernetes uses ports from 30000 on for services.
const PORTS: std::ops::Range<u16> = 20_000..30_000;

/// Locks of the ports that this process has reserved, and the next port to try.
static ALLOCATED: Mutex<(Vec<File>, Option<u16>)> = Mutex::new((Vec::new(), None));

/// Returns a free port on loopback. No other test gets it while this process runs.
///
/// # Errors
/// All ports are in use, or a lock file cannot be created.
pub fn free_port() -> io::Result<u16> {
    let mut got = ALLOCATED.lock().unwrap_or_else(PoisonError::into_inner);
    let (locks, next) = &mut *got;
    let folder = lock_folder();
    fs::create_dir_all(&folder)?;
    // Each process starts at a different port, so that a port that was just released is not reused at once.
    let begin = next.unwrap_or_else(|| PORTS.start + own_place());
    for port in (begin..PORTS.end).chain(PORTS.start..begin) {
        let lock = File::create(folder.join(port.to_string()))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => continue,
            Err(TryLockError::Error(error)) => return Err(error),
        }
        if TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok() {
            locks.push(lock);
            *next = Some(if port + 1 == PORTS.end {
                PORTS.start
            } else {
                port + 1
            });
            return Ok(port);
        }
    }
    Err(io::Error::other(format!(
        "each port from {} to {} is in use",
        PORTS.start,
        PORTS.end - 1
    )))
}

/// A loopback address that stands in for the IP address of a pod. No other test gets it until this is dropped.
#[derive(Debug)]
pub struct PodAddress {
    /// Address on which the operator expects the pod's agent.
    pub agent: SocketAddr,
    _lock: File,
}

impl PodAddress {
    /// Reserves an address. macOS has only 127.0.0.1, so there the call waits until no other test has a pod.
    ///
    /// # Errors
    /// The lock file cannot be created, or another program has the agent's port.
    pub fn reserve() -> io::Result<Self> {
        let ip = if cfg!(target_os = "linux") {
            Ipv4Addr::new(127, 88, rand::random(), rand::random_range(1..255))
        } else {
            Ipv4Addr::LOCALHOST
        };
        fs::create_dir_all(lock_folder())?;
        let lock = File::create(lock_folder().join(ip.to_string()))?;
        lock.lock()?;
        let agent = SocketAddr::from((ip, AGENT_PORT));
        TcpListener::bind(agent).map_err(|error| io::Error::other(format!("{agent}: {error}")))?;
        Ok(Self { agent, _lock: lock })
    }

    /// Returns the status that kubelet writes for a pod with this address whose agent runs.
    #[must_use]
    pub fn running_status(&self) -> Value {
        let ip = self.agent.ip();
        let agent = json!({
            "name": AGENT_CONTAINER, "image": "", "imageID": "", "ready": true, "restartCount": 0,
            "state": {"running": {}},
        });
        json!({"phase": "Running", "podIP": ip, "podIPs": [{"ip": ip}], "initContainerStatuses": [agent]})
    }
}

/// Returns the folder of the lock files. Each user has one, because others may not write to it.
fn lock_folder() -> PathBuf {
    let user = rustix::process::geteuid().as_raw();
    env::temp_dir().join(format!("cabloy-ports-{user}"))
}

/// Returns the offset of the first port that this process tries.
fn own_place() -> u16 {
    let places = u32::from(PORTS.end - PORTS.start);
    // Process ids are consecutive, so spread them.
    let place = std::process::id().wrapping_mul(37) % places;
    u16::try_from(place).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_port_is_given_once() {
        let ports: BTreeSet<_> = (0..50).map(|_| free_port().unwrap()).collect();
        assert_eq!(ports.len(), 50);
        assert!(ports.iter().all(|port| PORTS.contains(port)));
    }

    #[test]
    fn ports_of_other_processes_are_skipped() {
        let first = free_port().unwrap();
        // A file lock belongs to the open file, not to the process.
        let other = File::create(lock_folder().join((first + 1).to_string())).unwrap();
        let is_ours = other.try_lock().is_ok();
        let next = free_port()
            .ok()
            .map(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).unwrap())
            .unwrap()
            .local_addr()
            .unwrap()
            .port();
        assert!(!is_ours || next != first + 1, "{first} {next}");
    }
}
