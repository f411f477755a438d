//! What the harness needs to know of an app.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::Result;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_testkit::cabloy::BOOT;
use cabloy_testkit::pod::{Apps, SOON};
use cabloy_testkit::process::Group;
use cabloy_testkit::redis::Redis;
use rustix::process::Signal;
use serde_json::{Value, json};

/// The image of all workloads.
pub trait App {
    /// Timeout for a step of a test.
    const TIMEOUT: Duration = BOOT;

    /// Timeout for the end of the app.
    const STOP_TIMEOUT: Duration = SOON;

    /// Returns the fields of the spec that describe the app.
    fn spec(&self) -> Value;

    /// Starts the app of a pod. Returns its processes, unless it runs inside the test.
    ///
    /// # Errors
    /// It cannot be started.
    fn start(&self, container: &Container<'_>) -> Result<Option<Group>>;

    /// Returns the signal for a graceful shutdown.
    fn stop_signal(&self) -> Signal {
        Signal::TERM
    }

    /// Returns whether the probes of a pod succeed.
    fn is_ready(&self, _pod: &str, agent: Option<&AgentStatus>) -> bool {
        agent.is_some_and(|agent| agent.ready)
    }

    /// Returns what the app itself knows about a failure of a test.
    fn describe(&self) -> String {
        String::new()
    }
}

/// The container of an app in one pod.
#[derive(Debug)]
pub struct Container<'a> {
    /// Name of the pod.
    pub pod: &'a str,
    /// Tag of the image.
    pub tag: &'a str,
    /// Port on which the app must listen.
    pub port: u16,
    /// Folder in which the app may write.
    pub home: PathBuf,
    pub(super) env: BTreeMap<String, String>,
    pub(super) log: PathBuf,
}

impl Container<'_> {
    /// Starts the command of the image, with the variables of the container.
    ///
    /// # Errors
    /// The program cannot be started.
    pub fn run(&self, mut command: Command) -> Result<Option<Group>> {
        command.envs(&self.env);
        Ok(Some(Group::spawn(self.pod, command, &self.log)?))
    }
}

/// Returns a connection to a server, as the field `redis` of a spec has it.
#[must_use]
pub fn connection(server: &Redis) -> Value {
    json!({"host": "127.0.0.1", "port": server.addr().port()})
}

/// A generic app that records each call with the name of its pod, and answers as the test says.
pub type StandInApp = Apps;

impl App for StandInApp {
    fn spec(&self) -> Value {
        json!({"app": {"framework": "generic", "port": 3000}})
    }

    fn start(&self, container: &Container<'_>) -> Result<Option<Group>> {
        Apps::start(self, container.pod, container.port);
        Ok(None)
    }
}
