//! The agent's side of the runner, a Node.js process that runs commands in the app's container.
//!
//! The runner connects to a socket in the state folder, which nothing outside the pod reaches. `messages` has what both
//! send. `preload/runner/` is the other side, and also holds the app until the agent allows its start.

mod fifos;
mod messages;
mod reports;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use cabloy_engine::command_slots::CommandSlots;
use cabloy_engine::runs::Outcome;
use cabloy_model::names::COMMANDS_FILE;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::syntax::foreign_text::ForeignText;
use parking_lot::Mutex;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::UnixStream;
use tokio::sync::{mpsc, oneshot, watch};

use self::fifos::Fifos;
use self::messages::{Ending, Order, Reply, RunnerCall};
use self::reports::{Mismatch, Report, RunnerState};
use crate::app::node_options::NodeOptions;
use crate::app::{Call, not_started};
use crate::log::OrLog as _;

const SOCKET: &str = "commands.sock";

/// Socket for [`reports`]. A connection to the other one counts as a runner.
const REPORT_SOCKET: &str = "runner-reports.sock";

/// Time for which a process's report of a mismatch counts. It repeats that every ten seconds.
const MISMATCH_LIFETIME: Duration = Duration::from_secs(35);

/// File in the state folder that exists once the app may start. It lives as long as the pod, so a restarted container
/// needs neither Redis nor the agent.
const BOOT_FILE: &str = "boot";

/// Time for which a call waits for a runner that is starting or reconnecting.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Maximum length of a line of the runner, in bytes.
const MAX_LINE: u64 = 64 << 10;

/// Runner of this pod.
#[derive(Debug)]
pub struct CommandRunner {
    /// State folder. `None` if the pod has no commands.
    dir: Option<PathBuf>,
    session: watch::Sender<Option<Arc<Session>>>,
    state: watch::Sender<RunnerState>,
    mismatch: Mutex<Option<(Instant, Mismatch)>>,
    /// Time at which a runner has last connected or left, or the agent has started.
    changed_at: Mutex<Instant>,
    /// Why no runner has started since then.
    error: Mutex<Option<ForeignText>>,
    boot: Mutex<Boot>,
}

/// Whether the app may run its first line.
#[derive(Clone, Copy, Debug)]
enum Boot {
    Held,
    ReleasedAt(Instant),
    /// It did not have to wait for this agent.
    Allowed,
}

/// What is known about a runner that should be connected, and is not.
#[derive(Debug)]
pub(crate) struct MissingRunner {
    pub duration: Duration,
    pub error: Option<ForeignText>,
}

/// One connection of a runner.
#[derive(Debug)]
struct Session {
    outgoing: mpsc::UnboundedSender<Order>,
    /// Calls that wait for their replies, by the number of their message.
    open: Mutex<BTreeMap<u64, oneshot::Sender<Ending>>>,
    next_number: AtomicU64,
}

impl Default for CommandRunner {
    fn default() -> Self {
        Self::new(None, None)
    }
}

impl CommandRunner {
    pub(crate) fn new(state_dir: Option<&Path>, boot_dir: Option<&Path>) -> Self {
        let has_commands = boot_dir.is_some_and(|dir| dir.join(COMMANDS_FILE).exists());
        let dir = state_dir.filter(|_| has_commands);
        let may_wait = dir.is_some_and(|dir| !dir.join(BOOT_FILE).exists());
        Self {
            dir: dir.map(Path::to_owned),
            session: watch::Sender::default(),
            state: watch::Sender::default(),
            mismatch: Mutex::default(),
            changed_at: Mutex::new(Instant::now()),
            error: Mutex::default(),
            boot: Mutex::new(if may_wait { Boot::Held } else { Boot::Allowed }),
        }
    }

    /// Lets the app start. It never waits again. After an error, the next call tries again.
    pub(crate) fn release_app(&self) {
        let mut boot = self.boot.lock();
        let (Some(dir), Boot::Held) = (&self.dir, *boot) else {
            return;
        };
        let written = std::fs::write(dir.join(BOOT_FILE), "");
        if written.or_log("let the app start").is_some() {
            tracing::info!("the app may start");
            *boot = Boot::ReleasedAt(Instant::now());
        }
    }

    /// Returns the time since the app may start. `None` while it waits, and the longest time if it never has.
    pub(crate) fn time_since_release(&self) -> Option<Duration> {
        match *self.boot.lock() {
            Boot::Held => None,
            Boot::ReleasedAt(at) => Some(at.elapsed()),
            Boot::Allowed => Some(Duration::MAX),
        }
    }

    /// Returns whether the app provably waits before its first line. Without a runner, it may have crashed instead.
    pub(crate) fn holds_app(&self) -> bool {
        self.time_since_release().is_none() && self.is_connected()
    }

    pub(crate) fn is_connected(&self) -> bool {
        self.session.borrow().is_some()
    }

    /// Returns `None` if the runner is connected, or the pod has no commands.
    pub(crate) fn missing(&self) -> Option<MissingRunner> {
        if self.dir.is_none() || self.is_connected() {
            return None;
        }
        Some(MissingRunner {
            duration: self.changed_at.lock().elapsed(),
            error: self.error.lock().clone(),
        })
    }

    /// Returns the time for which the app has run. Without commands, nothing but Kubernetes sees its end.
    pub(crate) fn app_uptime(&self) -> Option<Duration> {
        if self.missing().is_some() {
            return None;
        }
        Some(
            self.time_since_release()?
                .min(self.changed_at.lock().elapsed()),
        )
    }

    /// Returns the room for commands. `None` if the container has no memory limit.
    pub(crate) fn slots(&self) -> Option<CommandSlots> {
        self.state.borrow().slots
    }

    pub(crate) fn node_options(&self) -> Option<NodeOptions> {
        self.state.borrow().node_options.clone()
    }

    /// Returns a problem if commands have another user or other variables than the app.
    pub(crate) fn mismatch(&self) -> Option<Problem> {
        let reported = self.mismatch.lock();
        let (at, mismatch) = reported.as_ref()?;
        (at.elapsed() < MISMATCH_LIFETIME).then(|| mismatch.problem())
    }

    /// Returns a future that ends when a runner has connected, left, or reported a change.
    pub(crate) fn changed(&self) -> impl Future<Output = ()> + use<> {
        let mut session = self.session.subscribe();
        let mut state = self.state.subscribe();
        // The senders live as long as the agent.
        async move {
            tokio::select! {
                _ = session.changed() => {}
                _ = state.changed() => {}
            }
        }
    }

    /// Runs a command, and waits until its last process has ended. Dropping the future ends it.
    pub(crate) async fn call(&self, call: &Call, deadline: Instant) -> Outcome {
        let Some(dir) = &self.dir else {
            return Ending::UnknownCommand.outcome(call);
        };
        let fifos = Fifos::make(dir);
        let mut sessions = self.session.subscribe();
        let mut is_query = call.is_query;
        if !is_query {
            let connected = sessions.wait_for(Option::is_some);
            if tokio::time::timeout(CONNECT_TIMEOUT, connected)
                .await
                .is_err()
            {
                return not_started(messages::NO_RUNNER, messages::HOW_TO_GET_A_RUNNER);
            }
        }
        loop {
            let session = sessions.borrow_and_update().clone();
            if let Some(session) = session {
                let left = deadline.saturating_duration_since(Instant::now());
                let order = RunnerCall::new(call, left, fifos.names());
                if let Some(ending) = session.send(order, is_query).await {
                    return ending.outcome(call);
                }
                // The command may have outlived its runner. Only the next one can tell, after it has ended the rest.
                tracing::warn!("the runner of commands is gone; waiting for the next one");
                is_query = true;
            }
            // The sender lives as long as `self`.
            _ = sessions.changed().await;
        }
    }

    /// Serves one runner after another, and reads the reports of the app's container, for ever.
    pub(crate) async fn serve(self: Arc<Self>) {
        // A runner reports as soon as it has connected, so the socket for reports comes first.
        tokio::join!(
            biased;
            self.accept_each(REPORT_SOCKET, |stream| self.read_report(stream)),
            self.accept_each(SOCKET, |stream| self.serve_one(stream)),
        );
        std::future::pending::<()>().await;
    }

    /// Returns only if the agent does not listen on that socket.
    async fn accept_each<F: Future<Output = ()>>(
        &self,
        socket: &str,
        serve: impl Fn(UnixStream) -> F,
    ) {
        let listener = self.dir.as_ref().and_then(|dir| {
            crate::app::processes::listen_at(&dir.join(socket))
                .or_log("listen for the runner of commands")
        });
        while let Some(listener) = &listener {
            match listener.accept().await {
                Ok((stream, _)) => serve(stream).await,
                Err(error) => {
                    tracing::warn!(%error, "the runner of commands cannot connect");
                    tokio::time::sleep(CONNECT_TIMEOUT).await;
                }
            }
        }
    }

    async fn read_report(&self, stream: UnixStream) {
        let read = async {
            let mut line = String::new();
            let mut reader = BufReader::new(stream.take(MAX_LINE));
            tokio::time::timeout(CONNECT_TIMEOUT, reader.read_line(&mut line)).await??;
            anyhow::Ok(serde_json::from_str(&line)?)
        };
        match read.await.or_log("read a report of the app's container") {
            Some(Report::StartError(error)) => {
                let is_first = self.error.lock().replace(error.clone()).is_none();
                if is_first {
                    tracing::warn!(%error, "the runner of commands cannot start");
                }
            }
            Some(Report::Runner(state)) => {
                tracing::debug!(slots = ?state.slots, "the runner of commands has reported");
                self.state.send_replace(state);
            }
            Some(Report::Mismatch(mismatch)) => {
                *self.mismatch.lock() = Some((Instant::now(), mismatch));
            }
            None => {}
        }
    }

    async fn serve_one(&self, stream: UnixStream) {
        tracing::info!("the runner of commands has connected");
        let (outgoing, mut outbox) = mpsc::unbounded_channel();
        let session = Arc::new(Session {
            outgoing,
            open: Mutex::default(),
            next_number: AtomicU64::new(0),
        });
        *self.changed_at.lock() = Instant::now();
        self.session.send_replace(Some(Arc::clone(&session)));

        let (reader, mut writer) = stream.into_split();
        let mut reader = BufReader::new(reader);
        let read = async {
            let mut line = String::new();
            while (&mut reader).take(MAX_LINE).read_line(&mut line).await? > 0 {
                let Reply { number, ending } = serde_json::from_str(&std::mem::take(&mut line))?;
                if let Some(caller) = session.open.lock().remove(&number) {
                    // The call may have been cancelled.
                    _ = caller.send(ending);
                }
            }
            anyhow::Ok(())
        };
        let write = async {
            while let Some(order) = outbox.recv().await {
                writer
                    .write_all(format!("{}\n", serde_json::to_string(&order)?).as_bytes())
                    .await?;
            }
            anyhow::Ok(())
        };
        let ended = tokio::select! {
            ended = read => ended,
            ended = write => ended,
        };
        tracing::info!(
            error = ended.err().map(|error| error.to_string()),
            "the runner of commands has left"
        );
        outbox.close();
        *self.changed_at.lock() = Instant::now();
        *self.error.lock() = None;
        self.session.send_replace(None);
        session.open.lock().clear();
    }
}

impl Session {
    /// Returns `None` if the connection ends before the reply.
    async fn send(&self, call: RunnerCall, is_query: bool) -> Option<Ending> {
        let number = self.next_number.fetch_add(1, Ordering::Relaxed);
        let (caller, reply) = oneshot::channel();
        self.open.lock().insert(number, caller);
        let _cancellation = CancelOnDrop {
            session: self,
            number,
        };
        let order = if is_query {
            Order::Query { number, call }
        } else {
            Order::Start { number, call }
        };
        self.outgoing.send(order).ok()?;
        reply.await.ok()
    }
}

/// Ends a command whose caller has given up before the reply.
struct CancelOnDrop<'a> {
    session: &'a Session,
    number: u64,
}

impl Drop for CancelOnDrop<'_> {
    fn drop(&mut self) {
        let Self { session, number } = *self;
        if session.open.lock().remove(&number).is_some() {
            // Without a connection, the runner still enforces the deadline.
            _ = session.outgoing.send(Order::Cancel { number });
        }
    }
}
