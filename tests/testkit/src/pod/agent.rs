//! A running agent, and what a test asks it.
#![expect(
    clippy::missing_panics_doc,
    reason = "each method fails the test if the agent does not do its part"
)]

use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, ExitStatus};

use cabloy_model::reports::agent_status::{AgentStatus, ElectionStatus};
use rustix::process::Signal;

use super::{Pod, SOON};
use crate::process::{Process, program, signal};
use crate::redis::clock;
use crate::{http, wait};

/// A running agent. It is killed when it is dropped.
#[derive(Debug)]
pub struct Agent {
    /// Its process.
    pub process: Process,
    pub(super) pod: Pod,
}

impl Agent {
    /// Returns its name.
    #[must_use]
    pub fn name(&self) -> &str {
        self.process.name()
    }

    /// Returns its process id.
    #[must_use]
    pub fn pid(&self) -> u32 {
        self.process.pid()
    }

    /// Returns the address of its endpoints.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.pod.address
    }

    /// Returns the port of its endpoints.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.pod.address.port()
    }

    /// Returns the port of its app.
    #[must_use]
    pub fn app_port(&self) -> u16 {
        self.pod.app_port
    }

    /// Returns its log, with those of earlier agents of the same name.
    #[must_use]
    pub fn log(&self) -> String {
        self.process.log_tail(usize::MAX)
    }

    /// Kills it, like a crash.
    pub fn kill(mut self) {
        self.process.kill();
    }

    /// Starts it again with the same settings, after its process has ended.
    pub(crate) fn restart(&mut self) -> std::io::Result<()> {
        *self = self.pod.try_start()?;
        Ok(())
    }

    /// Sends it SIGTERM.
    pub fn terminate(&self) {
        signal(self.pid(), Signal::TERM);
    }

    /// Waits until it has ended.
    pub async fn exit(&mut self) -> ExitStatus {
        wait::until("the agent to end", SOON, async || self.process.exited()).await
    }

    fn state_dir(&self) -> &Path {
        self.pod.state_dir.as_ref().expect("a state folder")
    }

    /// Changes its wall clock. Needs [`Pod::movable_clock`].
    pub fn shift_clock(&self, ms: i64) {
        clock::shift(self.state_dir(), ms).expect("the file of the clock");
    }

    /// Runs the command of the preStop hook, which must succeed.
    pub fn drain(&self) {
        assert!(self.try_drain());
    }

    /// Runs the command of the preStop hook, and returns whether it succeeded.
    #[must_use]
    pub fn try_drain(&self) -> bool {
        let status = self.drain_command().status();
        status.expect("the command starts").success()
    }

    /// Returns the command of the preStop hook.
    #[must_use]
    pub fn drain_command(&self) -> Command {
        let mut command = Command::new(program("cabloy-agent").expect("the agent is built"));
        command
            .arg("drain")
            .arg("--state-dir")
            .arg(self.state_dir());
        command
    }

    /// Waits for a response, and returns its status and its body.
    pub async fn get(&self, path: &str) -> (u16, String) {
        wait::until(&format!("{path} of {}", self.name()), SOON, async || {
            let response = http::get_with_status(self.address(), path).await;
            response.map_err(|error| format!("{error}\n{}", self.process.log_tail(5)))
        })
        .await
    }

    /// Returns its `/status`.
    pub async fn status(&self) -> AgentStatus {
        serde_json::from_str(&self.get("/status").await.1).expect("a status")
    }

    /// Returns its `/status` if it answers the first request.
    pub async fn try_status(&self) -> Option<AgentStatus> {
        serde_json::from_str(&http::get(self.address(), "/status").await.ok()?).ok()
    }

    /// Returns its `/status` as it is, also with fields that only its version has.
    pub async fn status_json(&self) -> serde_json::Value {
        serde_json::from_str(&self.get("/status").await.1).expect("JSON")
    }

    /// Returns whether its readiness probe succeeds.
    pub async fn is_ready(&self) -> bool {
        self.get("/readyz").await.0 == 200
    }

    /// Waits until its readiness probe succeeds.
    pub async fn until_ready(&self) {
        wait::until(
            &format!("{} to be ready", self.name()),
            SOON,
            async || match self.get("/readyz").await {
                (200, _) => Ok(()),
                (_, reason) => Err(reason),
            },
        )
        .await;
    }

    /// Waits until `enough` accepts the agent's status, and returns it.
    pub async fn until(&self, what: &str, enough: impl Fn(&AgentStatus) -> bool) -> AgentStatus {
        wait::until(&format!("{}: {what}", self.name()), SOON, async || {
            let status = self.status().await;
            if enough(&status) {
                Ok(status)
            } else {
                Err(format!("{status:#?}\n{}", self.process.log_tail(20)))
            }
        })
        .await
    }

    /// Waits until the agent is a candidate and knows the leader.
    pub async fn until_standing(&self) -> AgentStatus {
        let stands = |election: &ElectionStatus| election.is_candidate && election.leader.is_some();
        self.until("it stands", |status| {
            status.election.as_ref().is_some_and(stands)
        })
        .await
    }

    /// Returns the value of a metric, whose name includes its labels.
    pub async fn metric(&self, name: &str) -> String {
        let (_, text) = self.get("/metrics").await;
        let line = text
            .lines()
            .find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        line.unwrap_or_else(|| panic!("{name} is not in {text}"))
            .to_owned()
    }
}
