//! A pod whose containers are processes. Each gets only the volumes that the injected fields mount in it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use cabloy_crds::agent_status::AgentStatus;
use cabloy_crds::object_names::BOOT_CONFIG_MAP;
use cabloy_plan::{AgentPod, items_of};
use cabloy_testkit::pod::{Agent, Files, Pod};
use cabloy_testkit::process::{self, Process, child_command};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::try_until;
use cabloy_testkit::{http, npm};
use k8s_openapi::api::core::v1::ConfigMap;
use rustix::process::Signal;
use serde_json::Value;

/// Folder of all mounts in a real container.
const ROOT: &str = "/etc/cabloy";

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

/// Agent and app of a pod. Both are killed when it is dropped.
#[derive(Debug)]
pub struct LocalPod {
    /// Name of the pod.
    pub name: String,
    /// The agent, unless a test has ended it.
    pub agent: Option<Agent>,
    /// The app.
    pub app: Option<Process>,
    template: Value,
    agent_program: PathBuf,
    dir: PathBuf,
    mounted: BTreeMap<PathBuf, Files>,
}

impl LocalPod {
    pub(super) fn new(name: &str, template: Value, agent_program: &Path, parent: &Path) -> Self {
        Self {
            name: name.to_owned(),
            agent: None,
            app: None,
            template,
            agent_program: agent_program.to_owned(),
            dir: parent.join(name),
            mounted: BTreeMap::new(),
        }
    }

    /// Writes the volumes whose contents have changed.
    pub(super) fn mount(
        &mut self,
        config_maps: &BTreeMap<String, ConfigMap>,
        secrets: &BTreeMap<String, String>,
    ) -> Result<()> {
        let spec = &self.template["spec"];
        for (container, list) in [("agent", "initContainers"), ("app", "containers")] {
            let root = self.dir.join(container).display().to_string();
            for mount in items_of(&spec[list][0]["volumeMounts"]) {
                let path = mount["mountPath"].as_str().unwrap_or_default();
                let mut volumes = items_of(&spec["volumes"]);
                let volume = volumes.find(|volume| volume["name"] == mount["name"]);
                let Some((volume, folder)) = volume.zip(path.strip_prefix(ROOT)) else {
                    continue;
                };

                let mut files = Files::default();
                for (path, text) in contents(volume, config_maps, secrets) {
                    files = files.with(path, text.replace(ROOT, &root));
                }
                let folder = PathBuf::from(format!("{root}{folder}"));
                if self.mounted.get(&folder) != Some(&files) {
                    files.mount(&folder)?;
                    self.mounted.insert(folder, files);
                }
            }
        }
        Ok(())
    }

    /// Starts the agent, also again.
    ///
    /// # Errors
    /// The program is missing.
    pub fn start_agent(&mut self) -> Result<()> {
        let root = self.dir.join("agent");
        let pod = Pod::new(&self.name, &self.agent_program, &self.dir);
        let pod = pod
            .config(&root.join("config"))
            .boot_dir(&root.join("boot"));
        self.agent = Some(pod.uid(&self.name).try_start()?);
        Ok(())
    }

    /// Returns the preload that is mounted in the app's container.
    #[must_use]
    pub fn preload(&self) -> PathBuf {
        self.dir.join("app/boot/preload.cjs")
    }

    pub(super) fn start_app(&mut self, ioredis: &str, audit: &Redis, mode: AppMode) -> Result<()> {
        let mode = match mode {
            AppMode::Checking => "",
            AppMode::Idle => "idle",
            AppMode::Blocked => "blocked",
            AppMode::Waiting => "waiting",
            AppMode::Unmarked => "unmarked",
        };
        let modules = std::env::join_paths(["cabloyjs", "vona"].map(npm::modules))?;
        let mut command = child_command(npm::node(npm::INSTALLED_NODE));
        command
            .arg("--require")
            .arg(self.preload())
            .arg(npm::fixture("fixtures").join("switchover/bootstrap.js"))
            .env("NODE_PATH", modules)
            .env("AUDIT", audit.url())
            .envs([("IOREDIS", ioredis), ("MODE", mode), ("POD", &self.name)]);
        self.app = Some(Process::spawn("app", command, &self.dir.join("app.log"))?);
        Ok(())
    }

    pub(super) async fn stop(&mut self, timeout: Duration) -> Result<()> {
        let app = self.app.as_mut().context("an app")?;
        app.signal(Signal::TERM)?;
        let status = try_until("the app to end", timeout, async || app.exited()).await;
        ensure!(
            status.is_ok_and(|status| status.success()),
            "{}",
            self.logs()
        );
        Ok(())
    }

    pub(super) fn observed(&self, was_ready: bool) -> AgentPod {
        let boot = &self.template["metadata"]["annotations"][BOOT_CONFIG_MAP];
        AgentPod {
            name: self.name.clone(),
            uid: self.name.clone(),
            was_ready,
            agent_runs: self.agent.is_some(),
            boot_config_map: boot.as_str().map(str::to_owned),
            ..AgentPod::default()
        }
    }

    pub(super) async fn status(&self) -> Option<AgentStatus> {
        let answer = http::get_with_status(self.agent.as_ref()?.address(), "/status").await;
        serde_json::from_str(&answer.ok()?.1).ok()
    }

    /// Returns the ends of the logs of app and agent.
    #[must_use]
    pub fn logs(&self) -> String {
        let app = process::tail(&self.dir.join("app.log"), 15);
        let agent = process::tail(&self.dir.join(format!("{}.log", self.name)), 15);
        format!("{}:\n{app}\n{agent}", self.name)
    }
}

/// Returns the files of a volume, by path.
fn contents(
    volume: &Value,
    config_maps: &BTreeMap<String, ConfigMap>,
    secrets: &BTreeMap<String, String>,
) -> BTreeMap<String, String> {
    let data = |source: &Value| {
        let map = config_maps.get(source["configMap"]["name"].as_str()?)?;
        map.data.as_ref()
    };
    let mut files = data(volume).cloned().unwrap_or_default();
    for source in items_of(&volume["projected"]["sources"]) {
        let secret = source["secret"]["name"].as_str().unwrap_or_default();
        let items = items_of(&source["configMap"]["items"]);
        for item in items.chain(items_of(&source["secret"]["items"])) {
            let [key, path] = ["key", "path"].map(|field| item[field].as_str().unwrap_or_default());
            let in_config_map = data(source).and_then(|data| data.get(key));
            if let Some(text) = in_config_map.or(secrets.get(&format!("{secret}/{key}"))) {
                files.insert(path.to_owned(), text.clone());
            }
        }
    }
    files
}
