//! Starts the tasks of the agent, and stops them in order. [`Agent::run`] has the list of all tasks.

mod options;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::names::PRELOAD_FILE;
use cabloy_model::reports::agent_status::AppStatus;
use futures::future::BoxFuture;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

pub use self::options::Options;
use crate::app::health;
use crate::app::signing::SigningKeys;
use crate::config::reload::{self, ConfigState};
use crate::http::server::{self, ListenError};
use crate::native::{self, Native};
use crate::pod::command_runner::CommandRunner;
use crate::pod::drain_file::DrainFile;
use crate::pod::drain_socket::DrainSocket;
use crate::pod::history::{self, HistoryLog};
use crate::pod::shutdown::{CALL_GRACE_PERIOD, Drainer, SHUTDOWN_TIMEOUT};
use crate::pod::tasks::{TaskEnded, Tasks};
use crate::pod::{self, Pod};
use crate::report::{self, Overview};
use crate::roles::{self, Roles};
use crate::runs::{self, Runs};

/// Reason why an agent cannot start.
#[derive(Debug, thiserror::Error)]
pub enum BindError {
    /// The agent cannot listen on its port.
    #[error(transparent)]
    Port(#[from] ListenError),
    /// The agent cannot create a socket in its state folder.
    #[error("cannot make a socket in {}", dir.display())]
    StateDir {
        /// State folder.
        dir: PathBuf,
        /// Error of the operating system.
        source: std::io::Error,
    },
}

/// Agent that listens, but does not run yet.
#[derive(Debug)]
pub struct Agent {
    options: Options,
    status: TcpListener,
    control: Option<DrainSocket>,
}

impl Agent {
    /// Listens on the port, and on the drain socket in the state folder.
    ///
    /// # Errors
    /// Returns an error if one of them is not possible.
    pub async fn bind(options: Options) -> Result<Self, BindError> {
        let status = server::listen(options.listen).await?;
        let control = match &options.state_dir {
            Some(dir) => Some(
                DrainSocket::bind(dir).map_err(|source| BindError::StateDir {
                    dir: dir.clone(),
                    source,
                })?,
            ),
            None => None,
        };
        Ok(Self {
            options,
            status,
            control,
        })
    }

    /// Returns the address of `/status` and the other endpoints.
    ///
    /// # Errors
    /// The operating system does not know the port.
    pub fn status_address(&self) -> std::io::Result<SocketAddr> {
        self.status.local_addr()
    }

    /// Runs the agent until `stop`. Then stops new runs, releases the lease, and waits for open calls, in this order.
    ///
    /// # Errors
    /// Returns an error if a task of the agent ends before `stop`.
    pub fn run(self, stop: CancellationToken) -> BoxFuture<'static, Result<(), TaskEnded>> {
        // Without the box, each program that awaits this would compile all tasks again.
        Box::pin(self.run_tasks(stop))
    }

    #[expect(clippy::too_many_lines, reason = "it is the one list of all tasks")]
    async fn run_tasks(self, stop: CancellationToken) -> Result<(), TaskEnded> {
        let Self {
            options,
            status,
            control,
        } = self;
        let memory = &options.memory_master;
        let state_dir = options.state_dir.as_deref();

        let config = watch::Sender::new(ConfigState::default());
        let signing = watch::Sender::new(SigningKeys::default());
        let app_health = watch::Sender::new(AppStatus::default());
        let app_client = watch::Sender::new(None);
        let app_worker = watch::Sender::new(None);

        let boot_dir = options.boot_dir.as_deref();
        let commands = Arc::new(CommandRunner::new(state_dir, boot_dir));
        let pod = Arc::new(Pod {
            needs_preload: boot_dir.is_some_and(|dir| dir.join(PRELOAD_FILE).exists()),
            commands: Arc::clone(&commands),
            ..Pod::new(
                options.identity.clone(),
                config.subscribe(),
                app_health.subscribe(),
                HistoryLog::new(memory.as_ref()),
                options.breakers(),
            )
        });
        let runs = Arc::new(Runs::new(Arc::clone(&pod), signing.subscribe(), state_dir));
        let native = Arc::new(Native::default());
        let roles = Arc::new(Roles::default());
        let overview = Arc::new(Overview::new(&runs, &native, &roles));
        let drainer = Drainer::new(Arc::clone(&pod), DrainFile::in_folder(state_dir));
        // Without a state folder, the agent cannot know whether it has a predecessor.
        let may_have_open_calls = control
            .as_ref()
            .is_none_or(|socket| socket.found_predecessor);
        let electors = TaskTracker::new();

        let mut tasks = Tasks::new(pod.leadership(), options.duty_intervals.clone());
        let end = tasks.end();

        // The pod
        let environment = pod.identity.environment.clone();
        let processes = pod.processes.subscribe();
        tasks.spawn(
            "files",
            reload::watch_files(
                options.config_paths(),
                environment,
                processes,
                config,
                signing,
            ),
        );
        let worker_seen = app_worker.subscribe();
        let uptime_source = Arc::clone(&commands);
        tasks.spawn(
            "health",
            health::watch_app(
                app_client.subscribe(),
                app_health,
                app_worker,
                pod.processes.subscribe(),
                move || uptime_source.app_uptime(),
            ),
        );
        tasks.spawn(
            "election",
            pod::apply_config::apply_config(
                pod.clone(),
                memory.clone(),
                app_client,
                electors.clone(),
                end.clone(),
            ),
        );
        tasks.spawn_graceful(
            "history",
            history::keep_history(pod.history.clone(), pod.leadership(), end.clone()),
        );
        if let Some(socket) = control {
            tasks.spawn("drain", socket.serve(drainer.clone()));
        }
        if let Some(dir) = state_dir
            && pod.needs_preload
        {
            let report = pod::preload_report::receive_report(pod.clone(), dir.to_owned());
            tasks.spawn("preload", report);
        }

        // Schedules and startup tasks
        let gate_file = state_dir.map(|dir| dir.join(runs::gate::GATE_FILE));
        tasks.spawn(
            "gate",
            runs::gate::watch_gate(runs.clone(), roles.connection_tests.subscribe(), gate_file),
        );
        tasks.spawn(
            "warm-up",
            runs::keep_warm::keep_warm(runs.clone(), worker_seen),
        );
        tasks.spawn_graceful(
            "leadership",
            runs::candidacy::run_leadership(runs.clone(), drainer.lease_released(), end.clone()),
        );
        tasks.spawn_graceful(
            "delegate",
            runs::delegate::serve_leader(runs.clone(), memory.clone(), end.clone()),
        );
        tasks.spawn(
            "run-heartbeats",
            runs::heartbeats::exchange_heartbeats(runs.clone(), memory.clone()),
        );
        tasks.spawn(
            "config-version",
            runs::config_version::compare_versions(runs.clone()),
        );
        tasks.spawn("ledger-copy", runs::ledger_copy::offer_copy(runs.clone()));
        tasks.spawn_graceful("traces", runs.clone().export_traces(end.clone()));
        if may_have_open_calls {
            tasks.spawn_once("recovery", runs::call_recovery::recover_calls(runs.clone()));
        }

        // The app's own schedules and queues
        tasks.spawn_duty(native::watch::ScheduleWatch::new(&pod), &native.schedules);
        tasks.spawn_duty(
            native::queues::QueueWatch::new(&pod, &native.queue_cache),
            &native.queues,
        );
        let (reply_sender, replies) = watch::channel(native::heartbeat::Reply::default());
        tasks.spawn_graceful(
            "heartbeat",
            native::heartbeat::send_heartbeats(pod.clone(), reply_sender, end.clone()),
        );
        if let Some(dir) = state_dir {
            tasks.spawn("commands", commands.serve());
            tasks.spawn(
                "processes",
                native::suspensions_and_tenants::serve_processes(
                    pod.clone(),
                    dir.to_owned(),
                    replies,
                ),
            );
        }

        // Redis edits and moves
        tasks.spawn(
            "connection-tests",
            roles::connection_check::test_connections(pod.clone(), roles.clone()),
        );
        tasks.spawn(
            "moves",
            roles::moves::carry_out_moves(pod.clone(), roles.moves.clone()),
        );
        tasks.spawn(
            "switchovers",
            roles::switchover::carry_out_switchovers(pod.clone(), roles.switchovers.clone()),
        );
        tasks.spawn_duty(
            roles::shared_keyspace::OwnerWatch::new(&pod),
            &roles.keyspaces,
        );
        let queue_counts = move || native.queue_counts().unwrap_or_default();
        tasks.spawn_duty(
            roles::redis_load::LoadWatch::new(queue_counts),
            &roles.redis_load,
        );

        // Reports
        tasks.spawn_graceful(
            "endpoints",
            report::endpoints::serve_status(status, overview.clone(), end.clone()),
        );
        if let Some(dir) = options.notify_dir {
            let notifier = report::notifications::Notifier::new(dir, overview.clone());
            tasks.spawn_duty(notifier, &overview.notifications);
        }

        let result = tokio::select! {
            () = stop.cancelled() => Ok(()),
            ended = tasks.first_end() => Err(ended),
        };

        tracing::info!("shutting down");
        drainer.resign().await;
        if !finish_within(&runs.call_tasks, CALL_GRACE_PERIOD).await {
            tracing::warn!(
                calls = runs.call_tasks.len(),
                "some calls have no result yet; their deadlines still apply"
            );
        }
        let stopped = tokio::join!(
            tasks.stop_within(SHUTDOWN_TIMEOUT),
            finish_within(&electors, SHUTDOWN_TIMEOUT)
        );
        if stopped != (true, true) {
            tracing::warn!("some tasks did not stop in time");
        }
        // In a pod, the app has ended by now. Outside, it may continue to run, and nothing else would delete the file.
        drainer.file.remove();
        result
    }
}

/// Waits for the tracked tasks. Returns whether all of them have finished in time.
async fn finish_within(tracker: &TaskTracker, limit: Duration) -> bool {
    tracker.close();
    tokio::time::timeout(limit, tracker.wait()).await.is_ok()
}
