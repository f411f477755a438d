//! A pod whose containers are processes. Each gets only the volumes and variables that the injected fields give it.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use cabloy_model::names::PRELOAD_SOCKET;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_plan::{AgentPod, items_of};
use cabloy_testkit::pod::{Agent, Files, Pod, SOON};
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{self, Group};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use rustix::process::Signal;
use serde_json::Value;

use super::volumes::{Sources, relocate};
use super::{App, Container, Revision};

/// Agent and app of a pod. Both are killed when it is dropped.
#[derive(Debug)]
pub struct LocalPod {
    /// Name of the pod.
    pub name: String,
    /// Its revision.
    pub revision: Revision,
    /// Port of its app.
    pub port: u16,
    /// The agent, unless a test has ended it.
    pub agent: Option<Agent>,
    /// The app, if it is a process.
    pub app: Option<Group>,
    pub(super) exit_status: Option<ExitStatus>,
    /// Folder with the preload of another release.
    pub(super) other_preload: Option<PathBuf>,
    created: Timestamp,
    was_ready: bool,
    is_terminating: bool,
    dir: PathBuf,
    mounted: BTreeMap<PathBuf, Files>,
}

impl LocalPod {
    pub(super) fn new(name: &str, revision: Revision, parent: &Path) -> Result<Self> {
        let dir = parent.join(name);
        for folder in ["state", "home"] {
            fs::create_dir_all(dir.join(folder))?;
        }
        Ok(Self {
            name: name.to_owned(),
            revision,
            port: free_port()?,
            agent: None,
            app: None,
            exit_status: None,
            other_preload: None,
            created: Timestamp::now(),
            was_ready: false,
            is_terminating: false,
            dir,
            mounted: BTreeMap::new(),
        })
    }

    /// Returns the injected fields of the agent's container, and the folder of its mounts.
    fn agent_container(&self) -> (&Value, PathBuf) {
        let spec = &self.revision.injected["spec"];
        (&spec["initContainers"][0], self.dir.join("agent"))
    }

    /// Returns the same for the app's container.
    fn app_container(&self) -> (&Value, PathBuf) {
        let spec = &self.revision.injected["spec"];
        (&spec["containers"][0], self.dir.join("app"))
    }

    /// Writes the volumes whose contents have changed. Kubelet updates no file of a terminating pod.
    pub(super) fn mount(
        &mut self,
        config_maps: &BTreeMap<String, ConfigMap>,
        secrets: &BTreeMap<String, String>,
    ) -> Result<()> {
        if self.is_terminating {
            return Ok(());
        }
        let sources = Sources {
            config_maps,
            secrets,
            app_port: self.port,
            preload: self.other_preload.as_deref(),
        };
        let volumes = &self.revision.injected["spec"]["volumes"];
        let mut mounts = Vec::new();
        for (container, root) in [self.agent_container(), self.app_container()] {
            mounts.extend(sources.mounts(container, volumes, &root)?);
        }
        for (folder, files) in mounts {
            if self.mounted.get(&folder) != Some(&files) {
                files.mount(&folder)?;
                self.mounted.insert(folder, files);
            }
        }
        Ok(())
    }

    pub(super) fn start_agent(
        &mut self,
        program: &Path,
        log: Option<&str>,
        quick_duties: &[&str],
    ) -> Result<()> {
        let (container, root) = self.agent_container();
        let mut agent = Pod::new(&self.name, program, &self.dir)
            .uid(&self.name)
            .revision(&self.revision.hash)
            .config(&root.join("config"))
            .boot_dir(&root.join("boot"))
            .secrets(&root.join("secrets"))
            .notify_dir(&root.join("notify"))
            .state_dir(&self.dir.join("state"));
        for (name, value) in variables(container, &root) {
            agent = agent.env(&name, value);
        }
        if let Some(filter) = log {
            agent = agent.env("CABLOY_LOG", filter);
        }
        for duty in quick_duties {
            agent = agent.hasten(duty);
        }
        self.agent = Some(agent.try_start()?);
        Ok(())
    }

    pub(super) fn start_app(&mut self, app: &impl App) -> Result<()> {
        let (container, root) = self.app_container();
        let mut env = variables(container, &root);
        // A real container has these at their default paths.
        for (name, path) in [
            ("CABLOY_STATE_DIR", self.dir.join("state")),
            ("CABLOY_SIGNING_KEY_FILE", root.join("signing/key")),
        ] {
            env.insert(name.to_owned(), path.display().to_string());
        }
        env.extend(self.revision.release.env.clone());
        self.exit_status = None;
        self.app = app.start(&Container {
            pod: &self.name,
            tag: &self.revision.release.tag,
            port: self.port,
            home: self.dir.join("home"),
            env,
            log: self.dir.join("app.log"),
        })?;

        let is_agent_hidden = self.revision.release.env.contains_key("CABLOY_STATE_DIR");
        if self.preload().exists() && (self.app.is_none() || is_agent_hidden) {
            self.report_preload();
        }
        Ok(())
    }

    /// Reports in place of a preload that cannot: its app runs inside the test, or sees no agent.
    fn report_preload(&self) {
        let socket = self.dir.join("state").join(PRELOAD_SOCKET);
        let deadline = Instant::now() + SOON;
        thread::spawn(move || {
            while UnixStream::connect(&socket).is_err() && Instant::now() < deadline {
                thread::sleep(Duration::from_millis(20));
            }
        });
    }

    pub(super) fn drain(&mut self) {
        if !self.is_terminating
            && let Some(agent) = &self.agent
        {
            agent.drain();
        }
        self.is_terminating = true;
    }

    /// Sends the app a signal, unless it has ended.
    pub fn signal_app(&self, signal: Signal) {
        if let Some(app) = &self.app
            && self.exit_status.is_none()
        {
            // This fails only if the process has ended.
            let _ = app.leader().signal(signal);
        }
    }

    pub(super) async fn stop_agent(self) {
        if let Some(mut agent) = self.agent {
            agent.terminate();
            agent.exit().await;
        }
    }

    pub(super) async fn poll_agent(&self) -> Option<AgentStatus> {
        self.agent.as_ref()?.try_status().await
    }

    /// Updates what Kubernetes knows of the pod, and returns it.
    pub(super) fn observe(&mut self, is_ready: bool) -> AgentPod {
        self.was_ready |= is_ready;
        self.exit_status = match &mut self.app {
            Some(app) => app.exited(),
            None => self.is_terminating.then(ExitStatus::default),
        };
        AgentPod {
            name: self.name.clone(),
            uid: self.name.clone(),
            created: self.created,
            revision: self.revision.hash.clone(),
            boot_config_map: self.revision.boot_config_map(),
            was_ready: self.was_ready,
            terminating: self.is_terminating,
            agent_runs: self.agent.is_some(),
            ..AgentPod::default()
        }
    }

    /// Returns its agent.
    ///
    /// # Errors
    /// A test has ended the agent.
    pub fn agent(&self) -> Result<&Agent> {
        self.agent.as_ref().context("the agent has ended")
    }

    /// Returns the preload that is mounted in the app's container.
    #[must_use]
    pub fn preload(&self) -> PathBuf {
        self.dir.join("app/boot/preload.cjs")
    }

    /// Returns the whole log of the app.
    #[must_use]
    pub fn app_log(&self) -> String {
        process::tail(&self.dir.join("app.log"), usize::MAX)
    }

    /// Returns the ends of the logs of app and agent.
    #[must_use]
    pub fn logs(&self) -> String {
        let app = process::tail(&self.dir.join("app.log"), 15);
        let agent = process::tail(&self.dir.join(format!("{}.log", self.name)), 15);
        format!("{}:\n{app}\n{agent}", self.name)
    }
}

/// Returns the injected variables of a container that have a fixed value.
fn variables(container: &Value, root: &Path) -> BTreeMap<String, String> {
    items_of(&container["env"])
        .filter_map(|variable| {
            let value = relocate(variable["value"].as_str()?, root);
            Some((variable["name"].as_str()?.to_owned(), value))
        })
        .collect()
}
