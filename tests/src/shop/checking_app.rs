//! An app that checks its own data in Redis all the time, for the tests and the benchmark of switchovers. Its code is
//! `fixtures/switchover/bootstrap.js`.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_model::switchover::{Commit, Switchover, SwitchoverProgress, SwitchoverState};
use cabloy_testkit::npm;
use cabloy_testkit::process::{Group, child_command};
use cabloy_testkit::redis::Redis;
use serde_json::{Value, json};

use super::{App, Container, Revision, Shop};

/// What the app of a pod does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AppMode {
    /// It checks and changes its data in rounds.
    Checking,
    /// It only has connections, so a test can kill it without leaving a round unfinished.
    Idle,
    /// It keeps a `MULTI` open until the list `io_shop:unblock` has an element.
    Blocked,
    /// It has a forgotten `WATCH` and a client with the prefix `cart:`, and takes from the list `default_shop:mails` in
    /// a loop of `BLPOP`. It deletes `cart:bob` at its start.
    Waiting,
    /// Its clients lack the preload's marks.
    Unmarked,
}

/// The app. It gets its clients as a Vona app does, and does not listen.
#[derive(Debug)]
pub struct CheckingApp {
    /// Package with the app's Redis client.
    pub ioredis: &'static str,
    /// Server that never moves. It has the truth, and gets each wrong result.
    audit: Redis,
}

impl App for CheckingApp {
    /// A switchover waits 10 s, and the copy of a million keys takes longer.
    const TIMEOUT: Duration = Duration::from_mins(3);
    const STOP_TIMEOUT: Duration = Self::TIMEOUT;

    fn spec(&self) -> Value {
        json!({"app": {"framework": "vona", "configMerge": true}})
    }

    fn start(&self, container: &Container<'_>) -> Result<Option<Group>> {
        let modules = std::env::join_paths(["libraries/cabloyjs", "apps/vona"].map(npm::modules))?;
        let mut command = child_command(npm::node(npm::INSTALLED_NODE));
        command
            .arg(npm::fixture("apps/fixtures").join("switchover/bootstrap.js"))
            .env("NODE_PATH", modules)
            .env("AUDIT", self.audit.url())
            .envs([("IOREDIS", self.ioredis), ("POD", container.pod)]);
        container.run(command)
    }

    fn is_ready(&self, pod: &str, _agent: Option<&AgentStatus>) -> bool {
        self.audit.run(&["SISMEMBER", "started", pod])
    }

    fn describe(&self) -> String {
        let first_wrong: Vec<String> = self.audit.run(&["LRANGE", "wrong", "0", "4"]);
        format!("{first_wrong:?}")
    }
}

impl Shop<CheckingApp> {
    /// Creates the resource with this field `redis`, and no pod yet.
    ///
    /// # Errors
    /// See [`Shop::apply`].
    pub fn new(redis: &Value) -> Result<Self> {
        let app = CheckingApp {
            ioredis: "ioredis",
            audit: Redis::start(),
        };
        Self::apply(app, &json!({"redis": redis}))
    }

    /// Starts a pod of any revision, as `kubectl rollout undo` can. Returns its name.
    ///
    /// # Errors
    /// A program does not start.
    pub fn create_pod(&mut self, mut revision: Revision, mode: AppMode) -> Result<String> {
        let mode = match mode {
            AppMode::Checking => "",
            AppMode::Idle => "idle",
            AppMode::Blocked => "blocked",
            AppMode::Waiting => "waiting",
            AppMode::Unmarked => "unmarked",
        };
        revision.release = revision.release.env("MODE", mode);
        self.start_pod_of(revision)
    }

    /// Starts a pod with the newest settings, and waits until its app has reached Redis.
    ///
    /// # Errors
    /// The app does not start.
    pub async fn add_pod(&mut self, mode: AppMode) -> Result<()> {
        self.reconcile().await?;
        let pod = self.create_pod(self.newest_revision("web")?, mode)?;
        self.until_ready(&pod).await
    }

    /// Stops a pod. Its app must end by itself.
    ///
    /// # Errors
    /// The app does not end, or fails.
    pub async fn stop_pod(&mut self, index: usize) -> Result<()> {
        let pod = self.pods[index].name.clone();
        self.drain(&pod)?;
        self.signal_app(&pod)?;
        let status = self.until_app_ends(&pod).await?;
        ensure!(status.success(), "{status}: {}", self.describe());
        self.terminate(&pod).await?;
        Ok(())
    }

    /// Replaces the pods one by one. Old and new ones work side by side for some rounds.
    ///
    /// # Errors
    /// A pod does not start or end.
    pub async fn roll(&mut self) -> Result<()> {
        for _ in 0..self.pods.len() {
            self.add_pod(AppMode::Checking).await?;
            self.await_rounds().await?;
            self.stop_pod(0).await?;
        }
        Ok(())
    }

    /// Waits until the app has checked its data some more times.
    ///
    /// # Errors
    /// The app is stuck.
    pub async fn await_rounds(&mut self) -> Result<()> {
        let enough = self.rounds() + 20;
        self.until("the app to work", |shop| shop.rounds() >= enough)
            .await
    }

    /// Waits until no switchover is open, and the app has worked afterwards. Returns the last commit.
    ///
    /// # Errors
    /// A switchover stays open, or there was none.
    pub async fn await_commit(&mut self) -> Result<Commit> {
        self.until("the commit", |shop| shop.state().open.is_empty())
            .await?;
        self.await_rounds().await?;
        let last = self.state().finished.pop();
        Ok(last.with_context(|| self.describe())?.commit)
    }

    /// Returns the state in `leader.json`.
    #[must_use]
    pub fn state(&self) -> SwitchoverState {
        self.file().map_or_default(|file| file.switchovers.clone())
    }

    /// Returns the first open switchover.
    #[must_use]
    pub fn open(&self) -> Option<Switchover> {
        self.state().open.into_iter().next()
    }

    /// Returns what the agents have last reported about switchovers.
    #[must_use]
    pub fn reports(&self) -> Vec<&SwitchoverProgress> {
        self.agents()
            .flat_map(|status| &status.switchovers)
            .collect()
    }

    /// Returns the pods whose app has reached Redis.
    #[must_use]
    pub fn started(&self) -> Vec<String> {
        self.app.audit.run(&["SMEMBERS", "started"])
    }

    /// Returns how often the app has checked its data.
    #[must_use]
    pub fn rounds(&self) -> u64 {
        let rounds: Option<u64> = self.app.audit.run(&["GET", "version"]);
        rounds.unwrap_or_default()
    }

    /// Returns the wrong results and failed commands that the app has seen.
    #[must_use]
    pub fn wrong(&self) -> Vec<String> {
        self.app.audit.run(&["LRANGE", "wrong", "0", "-1"])
    }

    /// Returns the mails that an app in [`AppMode::Waiting`] has taken, each with the value of `cart:ann`.
    #[must_use]
    pub fn mails(&self) -> Vec<String> {
        self.app.audit.run(&["LRANGE", "mails", "0", "-1"])
    }

    /// Returns the duration of the app's slowest command.
    #[must_use]
    pub fn slowest(&self) -> Duration {
        let last = ["ZRANGE", "slowest", "-1", "-1", "WITHSCORES"];
        let slowest: Vec<(String, u64)> = self.app.audit.run(&last);
        Duration::from_millis(slowest.first().map_or(0, |(_, millis)| *millis))
    }
}
