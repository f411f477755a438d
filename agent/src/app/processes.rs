//! Talks to the preload in each process of the app (`operator/preload/agent.cjs`).
//!
//! A Unix socket reaches all processes, also those that fail before they open their port.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Duration;

use cabloy_crds::{names::APP_SOCKET, one_line::one_line};
use futures::{StreamExt as _, stream::FuturesUnordered};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::watch;

const MAX_PROCESSES: usize = 256;
const MAX_REPORT_BYTES: u64 = 1 << 20;

/// Delay after an error of the socket.
const ACCEPT_DELAY: Duration = Duration::from_secs(1);

/// What the agent asks of each process. The preload describes the fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Orders {
    pub watches: bool,
    pub ready: bool,
    pub outdated: bool,
    pub suspended: BTreeSet<String>,
    pub tenants: BTreeSet<String>,
    pub incarnation: Option<String>,
}

/// State of one process.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct ProcessReport {
    /// Name in the app's Redis keys.
    pub app: Option<String>,
    pub started: bool,
    failures: BTreeSet<StartupFailure>,
    /// Tenants that are unknown or disabled.
    pub closed: BTreeSet<String>,
    /// What the preload cannot watch in this version of the framework.
    pub missing: BTreeSet<String>,
    /// Time at which the process added its schedules to an emptied Redis.
    pub restored_at: Option<Timestamp>,
}

/// Failure of a startup that the app declares.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct StartupFailure {
    /// Absent for a startup of the whole app.
    pub tenant: Option<String>,
    pub startup: String,
    pub message: String,
    /// Whether it keeps the pod unready.
    pub blocks: bool,
}

impl fmt::Display for StartupFailure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "startup {} failed: {}",
            self.startup,
            one_line(&self.message)
        )
    }
}

/// Processes of the app in this pod.
#[derive(Debug, Default)]
pub struct Processes {
    /// Whether the resource lets the agent act on their reports.
    pub(crate) are_watched: bool,
    pub(crate) reports: BTreeMap<u64, ProcessReport>,
    /// Failures of the last process that ended. They count until a process has started.
    last_failures: BTreeSet<StartupFailure>,
}

impl Processes {
    pub(crate) fn have_started(&self) -> bool {
        self.reports.values().any(|report| report.started)
    }

    pub(crate) fn failures(&self) -> BTreeSet<&StartupFailure> {
        let living = self.reports.values().flat_map(|report| &report.failures);
        living
            .chain(&self.last_failures)
            .filter(|_| self.are_watched)
            .collect()
    }

    /// Returns the failure that keeps the pod unready.
    pub(crate) fn blocker(&self) -> Option<String> {
        self.failures()
            .into_iter()
            .find(|failure| failure.blocks)
            .map(ToString::to_string)
    }

    /// Returns whether the startups let the pod be ready. `None` if no process reports.
    pub(crate) fn are_ready(&self) -> Option<bool> {
        let is_blocked = self.blocker().is_some();
        (is_blocked || !self.reports.is_empty()).then(|| !is_blocked && self.have_started())
    }

    fn update(&mut self, id: u64, report: Option<ProcessReport>) {
        match report {
            Some(report) => _ = self.reports.insert(id, report),
            None => self.last_failures = self.reports.remove(&id).unwrap_or_default().failures,
        }
        if self.have_started() {
            self.last_failures.clear();
        }
    }
}

/// Listens in the state folder. The app runs as another user.
pub(crate) fn listen(state_dir: &Path) -> io::Result<UnixListener> {
    let path = state_dir.join(APP_SOCKET);
    // If the socket of an earlier agent stays, `bind` reports that.
    _ = fs::remove_file(&path);
    let listener = UnixListener::bind(&path)?;
    fs::set_permissions(path, Permissions::from_mode(0o666))?;
    Ok(listener)
}

/// Serves the processes forever.
pub(crate) async fn serve(
    listener: UnixListener,
    processes: &watch::Sender<Processes>,
    orders: &watch::Sender<Option<Orders>>,
) {
    let mut open = FuturesUnordered::new();
    for id in 0..u64::MAX {
        tokio::select! {
            accepted = listener.accept(), if open.len() < MAX_PROCESSES => match accepted {
                Ok((stream, _)) => open.push(talk(stream, id, processes, orders.subscribe())),
                Err(_) => tokio::time::sleep(ACCEPT_DELAY).await,
            },
            Some(()) = open.next() => {}
        }
    }
}

async fn talk(
    mut stream: UnixStream,
    id: u64,
    processes: &watch::Sender<Processes>,
    mut orders: watch::Receiver<Option<Orders>>,
) {
    let (reader, mut writer) = stream.split();
    let read = async {
        let (mut reader, mut next) = (BufReader::new(reader), Some(ProcessReport::default()));
        while next.is_some() {
            processes.send_modify(|all| all.update(id, next));
            let mut line = String::new();
            let read = (&mut reader)
                .take(MAX_REPORT_BYTES)
                .read_line(&mut line)
                .await;
            next = read.ok().and_then(|_| serde_json::from_str(&line).ok());
        }
    };
    let write = async {
        orders.mark_changed();
        while orders.changed().await.is_ok() {
            let line = orders
                .borrow_and_update()
                .as_ref()
                .map(|orders| format!("{}\n", serde_json::json!(orders)));
            // The last report of a process that has ended must still be read.
            _ = writer.write_all(line.unwrap_or_default().as_bytes()).await;
        }
    };
    tokio::select! {
        () = read => {}
        () = write => {}
    }
    processes.send_modify(|all| all.update(id, None));
}
