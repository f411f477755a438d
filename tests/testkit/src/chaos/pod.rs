//! Runs an agent and its app as processes.

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use anyhow::Context as _;
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::cache::checkout;
use crate::network::Namespace;
use crate::pod::{self, Agent, Files};
use crate::port::free_port;
use crate::process::{Process, child_command, freeze, signal};
use crate::wait;

/// Interval of the schedule.
const EVERY: Duration = Duration::from_millis(100);

/// Timeout of an attempt.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Settings that all pods share.
#[derive(Debug)]
pub struct Plan {
    /// Path of the agent's program.
    pub agent: PathBuf,
    /// Duration of a lease.
    pub ttl: Duration,
    /// The masters, as in `client.json`.
    pub masters: Value,
    /// Socket of the service with the shared set.
    pub register: PathBuf,
    /// Parent of the pods' folders.
    pub dir: PathBuf,
}

/// A pod. Its processes end when it is dropped.
#[derive(Debug)]
pub struct Pod {
    name: String,
    dir: PathBuf,
    place: Option<Namespace>,
    app_port: u16,
    settings: pod::Pod,
    agent: Agent,
    app: Process,
    starts: u32,
}

impl Pod {
    /// Starts the pod, in a network namespace if `place` is set.
    ///
    /// # Errors
    /// A program cannot be started.
    pub fn start(plan: &Plan, name: &str, place: Option<&Namespace>) -> anyhow::Result<Self> {
        let dir = plan.dir.join(name);
        let app_port = free_port()?;
        fs::create_dir_all(&dir)?;
        let settings = pod::Pod::new(name, &plan.agent, &dir).inside(place);
        let app = start_app(plan, &dir, place, app_port)?;
        let agent = start_agent(plan, &settings, app_port, &process_name(name, 1))?;
        Ok(Self {
            name: name.to_owned(),
            dir,
            place: place.cloned(),
            app_port,
            settings,
            agent,
            app,
            starts: 1,
        })
    }

    /// Returns the name of its agent's process. Each start has a new one.
    #[must_use]
    pub fn agent(&self) -> String {
        process_name(&self.name, self.starts)
    }

    /// Returns the last lines of its agent's log.
    #[must_use]
    pub fn log_tail(&self) -> String {
        self.agent.process.log_tail(5)
    }

    /// Returns the process ids of the agent and the app.
    #[must_use]
    pub fn processes(&self) -> [u32; 2] {
        [self.agent.pid(), self.app.pid()]
    }

    /// Resumes agent and app.
    pub fn thaw(&self) {
        self.processes()
            .into_iter()
            .for_each(|process| signal(process, Signal::CONT));
    }

    /// Pauses the agent.
    pub fn freeze_agent(&self) {
        freeze(self.agent.pid());
    }

    /// Pauses the app.
    pub fn freeze_app(&self) {
        freeze(self.app.pid());
    }

    /// Kills only the agent.
    pub fn kill_agent(&mut self) {
        self.agent.process.kill();
    }

    /// Kills agent and app. The agent dies first, so it cannot report the end of its app.
    pub fn kill(&mut self) {
        self.agent.process.kill();
        self.app.kill();
    }

    /// Stops the agent gracefully, and waits until it has exited.
    ///
    /// # Errors
    /// It does not exit in time.
    pub fn stop_agent(&mut self) -> anyhow::Result<()> {
        self.agent.terminate();
        wait::try_until_blocking("the agent to end", Duration::from_secs(10), || {
            self.agent.process.exited()
        })
        .with_context(|| self.agent.process.log_tail(5))?;
        Ok(())
    }

    /// Restarts the processes that have ended.
    ///
    /// # Errors
    /// A program cannot be started.
    pub(super) fn revive(&mut self, plan: &Plan) -> anyhow::Result<()> {
        if self.app.exited().is_some() {
            self.app = start_app(plan, &self.dir, self.place.as_ref(), self.app_port)?;
        }
        if self.agent.process.exited().is_some() {
            self.starts += 1;
            self.agent = start_agent(plan, &self.settings, self.app_port, &self.agent())?;
        }
        Ok(())
    }
}

fn process_name(pod: &str, start: u32) -> String {
    format!("{pod}.{start}")
}

fn start_app(
    plan: &Plan,
    dir: &Path,
    place: Option<&Namespace>,
    port: u16,
) -> anyhow::Result<Process> {
    let ready = dir.join("ready");
    // The file does not exist at the first start.
    let _ = fs::remove_file(&ready);
    let script = checkout().join("tests/apps/chaos/app.js");
    let mut node = match place {
        Some(namespace) => namespace.command("node"),
        None => child_command("node"),
    };
    node.arg(script)
        .env("PORT", port.to_string())
        .env("REGISTER", &plan.register)
        .env("READY", &ready);
    let process = Process::spawn("app", node, &dir.join("app.log")).context("node")?;
    wait::try_until_blocking("the app to listen", Duration::from_secs(30), || {
        ready.exists()
    })
    .with_context(|| process.log_tail(5))?;
    Ok(process)
}

fn start_agent(plan: &Plan, settings: &pod::Pod, app_port: u16, name: &str) -> io::Result<Agent> {
    Files::new(&agent_file(plan, app_port, name), &plan.masters).mount(settings.config_dir())?;
    settings.clone().named(name).try_start()
}

/// Returns an `agent.json` with one schedule. Its calls name the agent's process.
fn agent_file(plan: &Plan, port: u16, name: &str) -> Value {
    let ms = |duration: Duration| json!(duration.as_millis());
    json!({
        "cluster": super::CLUSTER,
        "app": {"name": "chaos", "framework": "generic", "port": port, "health": {"tcp": {}}},
        "election": {"ttlMs": ms(plan.ttl)},
        "schedules": [{
            "name": "add", "everyMs": ms(EVERY), "timeZone": "UTC", "overlap": "Skip", "jitterMs": 0,
            "timeoutMs": ms(TIMEOUT), "onTimeout": "Retry",
            "retry": {"limit": 2, "initialDelayMs": 50, "factor": 2.0, "maxDelayMs": 500},
            "suspend": false, "target": {"http": {"path": "/add", "method": "POST", "body": {"agent": name}}}
        }],
    })
}
