//! Runs an agent as a process, and its app as a server with its own runtime. If the runtime is dropped, the app loses
//! its connections and its memory, like a killed process.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::Context as _;
use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use jiff::Timestamp;
use serde_json::Value;
use tokio::runtime::{Builder, Runtime};

use super::count::{Call, Count};
use crate::pod::{self, Agent, Files};
use crate::port::free_port;
use crate::wait;

/// Name prefix of schedules whose first attempts fail.
pub const FLAKY: &str = "flaky";

/// Maximum duration of a run.
const WORK_MS: u64 = 20;

/// The counter that all apps share.
pub type Shared = Arc<Mutex<Count>>;

/// Locks the counter.
pub fn lock(count: &Shared) -> MutexGuard<'_, Count> {
    count.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Settings that all pods share.
#[derive(Debug)]
pub struct Plan {
    /// Path of the agent's program.
    pub agent: PathBuf,
    /// `agent.json`, without the port of the app.
    pub file: Value,
    /// The masters, as in `client.json`.
    pub masters: Value,
    /// Parent of the pods' folders.
    pub dir: PathBuf,
}

/// A pod. Agent and app end when it is dropped.
#[derive(Debug)]
pub struct Pod {
    index: usize,
    count: Shared,
    app_port: u16,
    settings: pod::Pod,
    /// Number of apps that it has had. With the pod's index it identifies an app process.
    apps: u64,
    app: Option<Runtime>,
    agent: Option<Agent>,
}

impl Pod {
    /// Starts the pod.
    ///
    /// # Errors
    /// A program cannot be started.
    pub fn start(plan: &Plan, index: usize, count: &Shared) -> anyhow::Result<Self> {
        // With a line for each run, the agent would mostly write logs.
        let settings =
            pod::Pod::new(&format!("p{index}"), &plan.agent, &plan.dir).env("CABLOY_LOG", "warn");
        let app_port = free_port()?;
        let mut file = plan.file.clone();
        file["app"]["port"] = app_port.into();
        Files::new(&file, &plan.masters).mount(settings.config_dir())?;
        let mut pod = Self {
            index,
            count: Arc::clone(count),
            app_port,
            settings,
            apps: 0,
            app: None,
            agent: None,
        };
        pod.revive()?;
        Ok(pod)
    }

    /// Returns the address of its agent, unless that was killed.
    #[must_use]
    pub fn address(&self) -> Option<SocketAddr> {
        self.agent.as_ref().map(Agent::address)
    }

    /// Kills the agent.
    pub fn kill_agent(&mut self) {
        self.agent = None;
    }

    /// Kills the app.
    pub fn kill_app(&mut self) {
        if let Some(runtime) = self.app.take() {
            // Attempts may start before the shutdown is complete. So mark them again afterwards.
            lock(&self.count).killed(self.number());
            runtime.shutdown_timeout(Duration::from_secs(5));
            lock(&self.count).killed(self.number());
        }
    }

    fn number(&self) -> u64 {
        self.apps * 1_000 + self.index as u64
    }

    /// Restarts what was killed.
    ///
    /// # Errors
    /// A program cannot be started.
    pub fn revive(&mut self) -> anyhow::Result<()> {
        if self.app.is_none() {
            self.apps += 1;
            let app = App {
                pod: self.index,
                number: self.number(),
                count: Arc::clone(&self.count),
                memory: Arc::new(Mutex::new(BTreeMap::new())),
            };
            self.app = Some(serve(self.app_port, app).context("the app")?);
        }
        if self.agent.is_none() {
            self.agent = Some(self.settings.try_start().context("the agent")?);
        }
        Ok(())
    }
}

impl Drop for Pod {
    fn drop(&mut self) {
        self.kill_agent();
        self.kill_app();
    }
}

/// State of a run in an app's memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Known {
    Running,
    Done,
}

#[derive(Clone, Debug)]
struct App {
    pod: usize,
    number: u64,
    count: Shared,
    memory: Arc<Mutex<BTreeMap<String, Known>>>,
}

impl App {
    fn memory(&self) -> MutexGuard<'_, BTreeMap<String, Known>> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn serve(port: u16, app: App) -> anyhow::Result<Runtime> {
    let bind = || {
        TcpListener::bind((Ipv4Addr::LOCALHOST, port)).map_err(|error: io::Error| error.to_string())
    };
    let listener = wait::try_until_blocking("the app's port", Duration::from_secs(10), bind)?;
    listener.set_nonblocking(true)?;
    let runtime = Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()?;
    let listener = {
        let _guard = runtime.enter();
        tokio::net::TcpListener::from_std(listener)?
    };
    let router = Router::new().fallback(work).with_state(app);
    runtime.spawn(async { axum::serve(listener, router).await });
    Ok(runtime)
}

/// Answers calls as the library in `client/` does: finished runs from memory, and running ones with 409.
async fn work(State(app): State<App>, headers: HeaderMap) -> StatusCode {
    let Some(call) = read(&headers) else {
        lock(&app.count)
            .violations
            .push(format!("a call that cannot be read: {headers:?}"));
        return StatusCode::BAD_REQUEST;
    };
    let known = app.memory().get(&call.key).copied();
    if let Some(known) = known {
        lock(&app.count).repeated += 1;
        return if known == Known::Done {
            StatusCode::OK
        } else {
            StatusCode::CONFLICT
        };
    }
    app.memory().insert(call.key.clone(), Known::Running);
    // The run continues without the agent, like a request in a Node.js server.
    tokio::spawn(run(app, call))
        .await
        .unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
}

async fn run(app: App, call: Call) -> StatusCode {
    lock(&app.count).begin(app.pod, app.number, &call, Timestamp::now());
    tokio::time::sleep(Duration::from_millis(rand::random_range(1..=WORK_MS))).await;
    let done = !(call.schedule.starts_with(FLAKY) && call.attempt == 1);
    lock(&app.count).end(&call, done);
    if done {
        app.memory().insert(call.key, Known::Done);
        StatusCode::OK
    } else {
        app.memory().remove(&call.key);
        StatusCode::INTERNAL_SERVER_ERROR
    }
}

fn read(headers: &HeaderMap) -> Option<Call> {
    let text = |name: &str| headers.get(name)?.to_str().ok();
    Some(Call {
        key: text("idempotency-key")?.to_owned(),
        schedule: text("ce-subject")?.to_owned(),
        tick: text("ce-time")?.parse::<Timestamp>().ok()?.as_millisecond(),
        attempt: text("attempt")?.parse().ok()?,
        token: text("fencing-token")?.parse().ok()?,
        deadline: text("deadline")?.parse().ok()?,
    })
}
