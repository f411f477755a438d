//! Talks to the preload in each process of the app (`preload/agent.cjs`).
//!
//! A Unix socket reaches all processes, also those that fail before they open their port. Each side sends its whole
//! state as a line of JSON whenever it changes: the agent a `DesiredState`, and the process a `ProcessReport`.

mod running_startups;
mod startup_failures;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::{Duration, Instant};

use cabloy_model::{
    adoption::ClientsReport, names::APP_SOCKET, problem::ProblemKind,
    reports::agent_problem::Problem, syntax::foreign_text::ForeignText,
};
use futures::{StreamExt as _, stream::FuturesUnordered};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::unix::{ReadHalf, WriteHalf};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::{Semaphore, SemaphorePermit, watch};
use tracing::Instrument as _;

use self::running_startups::RunningStartup;
pub(crate) use self::startup_failures::StartupFailure;
use super::node_options::NodeOptions;
use crate::log::OrLog as _;

const MAX_PROCESSES: usize = 256;
const MAX_REPORT_BYTES: usize = 1 << 20;

/// Maximum size of the reports of all processes together.
const MAX_TOTAL_BYTES: usize = 8 << 20;

const TOO_LONG: &str =
    "its report has more than 1 MiB, or those of all processes have more than 8 MiB";

/// Time for which the status shows a dropped report. The process sends it again after a moment.
const DROP_SHOWN_FOR: Duration = Duration::from_mins(1);

/// Time in which the worker processes of an app start or end together.
const WORKER_GRACE: Duration = Duration::from_secs(30);

/// Delay after an error of the socket.
const ACCEPT_DELAY: Duration = Duration::from_secs(1);

/// What the agent wants each process to do. `preload/agent.cjs` describes the fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
#[expect(
    clippy::struct_excessive_bools,
    reason = "the preload reads these fields"
)]
pub(crate) struct DesiredState {
    pub watches: bool,
    pub ready: bool,
    pub outdated: bool,
    pub leads: bool,
    /// Release of this pod, as its heartbeat lists it.
    pub release: serde_json::Value,
    /// Time of the last change of that list. The processes then compare their schedules with Redis.
    pub releases_changed_at: i64,
    /// Native schedules whose ticks must not run. `preload/workers.cjs` skips them.
    pub suspended: BTreeSet<String>,
    pub tenants: BTreeSet<String>,
    pub optional_startups: Vec<String>,
    /// Native schedules that schedules of the resource replace. No process runs their ticks, or adds them again.
    pub taken_over: BTreeSet<String>,
}

/// State of one process.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct ProcessReport {
    /// Name in the app's Redis keys.
    pub app: Option<String>,
    pub started: bool,
    running: Option<RunningStartup>,
    failures: BTreeSet<StartupFailure>,
    /// Tenants that are unknown or disabled.
    #[serde(rename = "closed")]
    pub unserved_tenants: BTreeSet<String>,
    /// What the preload cannot watch in this version of the framework.
    #[serde(rename = "missing")]
    pub unsupported: BTreeSet<String>,
    /// What their lack means for the user.
    pub lost_guarantees: Option<ForeignText<700>>,
    /// Number of processes that the app should have, if it does not replace one that dies.
    workers: Option<usize>,
    /// Last time at which the process added schedules that Redis had lost.
    pub restored_at: Option<Timestamp>,
    /// Names of those schedules.
    pub restored: BTreeSet<ForeignText>,
    pub missing_schedules: Vec<MissingSchedule>,
    counts: Counts,
    /// Whether the preload writes the schedules when the pod is ready.
    writes_schedules: bool,
    /// Names of all schedules of the app, if the preload writes them.
    pub schedules: Option<BTreeSet<String>>,
    /// Digest of the options of each schedule, once the pod has been ready.
    pub schedule_digests: Option<BTreeMap<String, String>>,
    /// New schedules that wait for the end of the rollout.
    pub waiting_schedules: BTreeSet<ForeignText>,
    /// Names of the queues that it has opened. Empty if it has too many.
    queues: Vec<String>,
    node_options: Option<NodeOptions>,
    redis: Option<ClientsReport>,
}

/// What a process has done since its start.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Counts {
    pub restored_schedules: u64,
    /// Schedules that it has deleted, because they are taken over.
    pub removed_schedules: u64,
    pub removed_flags: u64,
}

impl Counts {
    /// Adds what one process has done between two of its reports.
    fn add_growth(&mut self, before: Self, after: Self) {
        let add = |total: &mut u64, count: fn(Self) -> u64| {
            *total = total.saturating_add(count(after).saturating_sub(count(before)));
        };
        add(&mut self.restored_schedules, |counts| {
            counts.restored_schedules
        });
        add(&mut self.removed_schedules, |counts| {
            counts.removed_schedules
        });
        add(&mut self.removed_flags, |counts| counts.removed_flags);
    }
}

/// Schedule that Redis lacks, and that a process cannot add.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct MissingSchedule {
    /// `<module>.<name>`, or `*` if the whole comparison has failed.
    pub schedule: ForeignText,
    pub tenant: Option<ForeignText>,
    pub message: ForeignText<300>,
}

/// Processes of the app in this pod.
#[derive(Debug, Default)]
pub struct Processes {
    /// Whether the resource lets the agent act on their reports.
    pub(crate) are_watched: bool,
    /// Whether one of them has reported that it has loaded the preload.
    pub(crate) have_preload: bool,
    pub(crate) reports: BTreeMap<u64, ProcessReport>,
    /// Sum of the counts of all processes, also of those that have ended.
    pub(crate) totals: Counts,
    /// Failures of the last process that ended. They count until a process has started.
    last_failures: BTreeSet<StartupFailure>,
    /// Last time until which a process is known to have been in a startup.
    startup_seen_at: Option<Timestamp>,
    /// Last time at which a report was too long.
    dropped_at: Option<Instant>,
    /// Last time at which a process connected or ended.
    changed_at: Option<Instant>,
}

impl Processes {
    pub(crate) fn have_started(&self) -> bool {
        self.reports.values().any(|report| report.started)
    }

    /// Returns whether the preload protects the schedules in a rollout. `None` until a process has reported.
    /// Until 0.9: only a leader of 0.7.0 needs to know that.
    pub(crate) fn protect_schedules(&self) -> Option<bool> {
        let mut reports = self
            .reports
            .values()
            .filter(|report| report.app.is_some())
            .peekable();
        reports.peek()?;
        Some(reports.all(|report| report.writes_schedules && report.unsupported.is_empty()))
    }

    pub(crate) fn node_options(&self) -> Option<NodeOptions> {
        self.reports
            .values()
            .find_map(|report| report.node_options.clone())
    }

    pub(crate) fn have_connected(&self) -> bool {
        self.changed_at.is_some()
    }

    /// Returns what all processes report about their Redis clients.
    pub(crate) fn redis_clients(&self) -> Option<ClientsReport> {
        self.reports
            .values()
            .filter_map(|report| report.redis.clone())
            .reduce(ClientsReport::and)
    }

    /// Returns the queues that any process has opened.
    pub(crate) fn queues(&self) -> BTreeSet<String> {
        self.reports
            .values()
            .flat_map(|report| &report.queues)
            .cloned()
            .collect()
    }

    /// Returns a problem if a process has sent a report beyond the limit a short time ago.
    pub(crate) fn problem(&self) -> Option<Problem> {
        self.has_dropped_report().then(|| Problem {
            reason: ProblemKind::NotWatched,
            message: format!("the startups of a process are not watched: {TOO_LONG}").into(),
            path: None,
        })
    }

    /// If worker processes stay dead, returns the number of those that run, and the number that the app should have.
    pub(crate) fn lacks_workers(&self, now: Instant) -> Option<(usize, usize)> {
        let expected = self
            .reports
            .values()
            .filter_map(|report| report.workers)
            .max()?;
        let running = self.reports.len();
        let may_still_start = now.duration_since(self.changed_at?) < WORKER_GRACE;
        if running >= expected || may_still_start {
            return None;
        }
        Some((running, expected))
    }

    fn has_dropped_report(&self) -> bool {
        self.dropped_at
            .is_some_and(|at| at.elapsed() < DROP_SHOWN_FOR)
    }

    fn record_dropped_report(&mut self) {
        if !self.has_dropped_report() {
            tracing::warn!(reason = TOO_LONG, "a report of the app is dropped");
        }
        self.dropped_at = Some(Instant::now());
    }

    pub(crate) fn record_report(&mut self, id: u64, report: ProcessReport) {
        let before = self.reports.get(&id).map_or_default(|last| last.counts);
        self.totals.add_growth(before, report.counts);
        match self.reports.insert(id, report) {
            None => self.changed_at = Some(Instant::now()),
            Some(last) if last.running.is_some() => self.startup_seen_at = Some(Timestamp::now()),
            Some(_) => {}
        }
        self.clear_last_failures_if_started();
    }

    fn record_exit(&mut self, id: u64) {
        self.changed_at = Some(Instant::now());
        self.last_failures = self.reports.remove(&id).unwrap_or_default().failures;
        self.clear_last_failures_if_started();
    }

    fn clear_last_failures_if_started(&mut self) {
        if self.have_started() {
            self.last_failures.clear();
        }
    }
}

/// Listens in the state folder. Everybody may write to the socket, because the app runs as another user.
pub(crate) fn listen(state_dir: &Path) -> io::Result<UnixListener> {
    listen_at(&state_dir.join(APP_SOCKET))
}

/// Does the same for another socket.
pub(crate) fn listen_at(path: &Path) -> io::Result<UnixListener> {
    // If the socket of an earlier agent stays, `bind` reports that.
    _ = fs::remove_file(path);
    let listener = UnixListener::bind(path)?;
    fs::set_permissions(path, Permissions::from_mode(0o666))?;
    Ok(listener)
}

/// Serves the processes forever.
pub(crate) async fn serve(
    listener: UnixListener,
    processes: &watch::Sender<Processes>,
    desired: &watch::Sender<Option<DesiredState>>,
) {
    // One permit stands for one byte of a report.
    let capacity = Semaphore::new(MAX_TOTAL_BYTES);
    let mut open = FuturesUnordered::new();
    for id in 0..u64::MAX {
        tokio::select! {
            accepted = accept(&listener), if open.len() < MAX_PROCESSES => match accepted {
                Some(stream) => {
                    let desired = desired.subscribe();
                    let process = serve_process(stream, id, &capacity, processes, desired);
                    open.push(process.instrument(tracing::debug_span!("process", id)));
                }
                None => tokio::time::sleep(ACCEPT_DELAY).await,
            },
            Some(()) = open.next() => {}
        }
    }
}

async fn accept(listener: &UnixListener) -> Option<UnixStream> {
    let (stream, _) = listener
        .accept()
        .await
        .or_log("accept a process of the app")?;
    Some(stream)
}

/// Reason why a process has no further report.
#[derive(Debug, thiserror::Error)]
enum ReportError {
    #[error("{TOO_LONG}")]
    TooLong,
    #[error(transparent)]
    Closed(#[from] io::Error),
    #[error(transparent)]
    Invalid(#[from] serde_json::Error),
}

/// Reads a line, and takes its bytes from `capacity`.
async fn read_report<'a>(
    reader: &mut BufReader<ReadHalf<'_>>,
    capacity: &'a Semaphore,
) -> Result<(ProcessReport, Option<SemaphorePermit<'a>>), ReportError> {
    let mut line = Vec::new();
    let mut taken: Option<SemaphorePermit<'_>> = None;
    while !line.ends_with(b"\n") {
        let arrived = reader.fill_buf().await?;
        let Some(part) = arrived.split_inclusive(|byte| *byte == b'\n').next() else {
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
        };
        let length = part.len();
        if line.len() + length > MAX_REPORT_BYTES {
            return Err(ReportError::TooLong);
        }
        let permit = capacity
            .try_acquire_many(u32::try_from(length).unwrap_or(u32::MAX))
            .map_err(|_| ReportError::TooLong)?;
        match &mut taken {
            Some(taken) => taken.merge(permit),
            None => taken = Some(permit),
        }
        line.extend_from_slice(part);
        reader.consume(length);
    }
    Ok((serde_json::from_slice(&line)?, taken))
}

/// Exchanges reports and the desired state with one process, until it stops reporting.
async fn serve_process(
    mut stream: UnixStream,
    id: u64,
    capacity: &Semaphore,
    processes: &watch::Sender<Processes>,
    desired: watch::Receiver<Option<DesiredState>>,
) {
    let (reader, writer) = stream.split();
    tokio::select! {
        () = receive_reports(reader, id, capacity, processes) => {}
        () = send_desired_state(writer, desired) => {}
    }
    processes.send_modify(|all| all.record_exit(id));
}

async fn receive_reports(
    reader: ReadHalf<'_>,
    id: u64,
    capacity: &Semaphore,
    processes: &watch::Sender<Processes>,
) {
    // The process counts from its connection on, also before its first report.
    processes.send_modify(|all| all.record_report(id, ProcessReport::default()));

    let mut reader = BufReader::new(reader);
    // The last report keeps its bytes of the capacity until the next one replaces it.
    let mut _held = None;
    loop {
        match read_report(&mut reader, capacity).await {
            Ok((report, permit)) => {
                tracing::debug!(
                    started = report.started,
                    failures = report.failures.len(),
                    "a process of the app reports"
                );
                _held = permit;
                processes.send_modify(|all| all.record_report(id, report));
            }
            Err(ReportError::TooLong) => {
                processes.send_modify(Processes::record_dropped_report);
                return;
            }
            Err(error) => {
                tracing::debug!(%error, "a process of the app no longer reports");
                return;
            }
        }
    }
}

async fn send_desired_state(
    mut writer: WriteHalf<'_>,
    mut desired: watch::Receiver<Option<DesiredState>>,
) {
    desired.mark_changed();
    while desired.changed().await.is_ok() {
        let line = match &*desired.borrow_and_update() {
            Some(desired) => format!("{}\n", serde_json::json!(desired)),
            None => continue,
        };
        // A write fails when the process has ended. Its last report must still be read, so only the reader stops.
        _ = writer.write_all(line.as_bytes()).await;
    }
}
