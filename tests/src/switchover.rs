//! An app on this machine whose Redis can be edited: for the tests and the benchmark of switchovers.
//!
//! Agents, preload, ioredis and Redis are real, and so are the operator's decisions. This module replaces only the API
//! server and kubelet, so that a test decides when each pod starts and ends. The app, `fixtures/switchover/bootstrap.js`,
//! checks its own data all the time.

mod pod;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use cabloy_crds::agent_config::{AgentFile, LeaderFile};
use cabloy_crds::agent_status::AgentStatus;
use cabloy_crds::names::{AGENT_FILE, LEADER_FILE};
use cabloy_crds::object_names::agent_config_map;
use cabloy_crds::resource::WorkloadKind;
use cabloy_crds::switchover::{Commit, Switchover, SwitchoverProgress, SwitchoverState};
use cabloy_plan::{
    ClusterRef, LiveWorkload, ObservedState, PollResult, Requests, Settings, WorkloadPlan,
    WorkloadRef,
};
use cabloy_testkit::pod::Files;
use cabloy_testkit::process;
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::try_until;
use jiff::Timestamp;
use kube::ResourceExt as _;
use serde_json::{Value, json};
use tempfile::TempDir;

pub use self::pod::{AppMode, LocalPod};

/// Timeout for a step. A switchover waits 10 s, and the copy of a million keys takes longer.
const TIMEOUT: Duration = Duration::from_mins(3);

/// The resource `shop` with its pods.
#[derive(Debug)]
pub struct Shop {
    /// Spec of the resource.
    pub spec: Value,
    /// Annotations of the resource.
    pub annotations: BTreeMap<String, String>,
    /// Settings of the operator.
    pub settings: Settings,
    /// Values of the Secrets, by `<secret>/<key>`.
    pub secrets: BTreeMap<String, String>,
    /// Package with the app's Redis client.
    pub ioredis: &'static str,
    /// Program of the agent in new pods.
    pub agent_program: PathBuf,
    /// Pods, oldest first.
    pub pods: Vec<LocalPod>,
    /// Reasons and notes of the Events about moves.
    pub events: Vec<(&'static str, String)>,
    observed: ObservedState,
    /// Injected fields of the pod template.
    template: Value,
    created: usize,
    audit: Redis,
    dir: TempDir,
}

impl Shop {
    /// Creates the resource with this field `redis`, and no pod yet.
    ///
    /// # Errors
    /// The agent is not built, or no folder can be created.
    pub fn new(redis: &Value) -> Result<Self> {
        let web = WorkloadRef {
            kind: WorkloadKind::Deployment,
            name: "web".into(),
        };
        let template = json!({ "spec": { "containers": [{ "name": "app" }] } });
        let live = json!({ "metadata": { "uid": "web" }, "spec": { "template": template } });
        Ok(Self {
            spec: json!({
                "app": { "name": "shop", "framework": "vona", "configMerge": true },
                "workloads": [{ "name": "web" }],
                "redis": redis,
            }),
            annotations: BTreeMap::new(),
            settings: Settings::default(),
            secrets: BTreeMap::new(),
            ioredis: "ioredis",
            agent_program: process::program("cabloy-agent")?,
            pods: Vec::new(),
            events: Vec::new(),
            observed: ObservedState {
                workloads: [(web, Some(LiveWorkload(live)))].into(),
                ..ObservedState::default()
            },
            template: Value::Null,
            created: 0,
            audit: Redis::start(),
            dir: TempDir::with_prefix("cabloy-switchover-")?,
        })
    }

    /// Does what the operator and kubelet do after any change. A test that does not call it has no operator.
    ///
    /// # Errors
    /// The resource is invalid, or a file cannot be written.
    pub async fn reconcile(&mut self) -> Result<()> {
        self.observe().await;
        let identity = ClusterRef {
            namespace: "prod".into(),
            name: "shop".into(),
            uid: "shop".into(),
            generation: 1,
            created: None,
        };
        let requests = Requests {
            annotations: &self.annotations,
            accepted: &[],
        };
        let spec = serde_json::from_value(self.spec.clone())?;
        let validated = cabloy_plan::validate(&identity, &spec, requests, self.observed.at);
        let validated = validated.map_err(|errors| anyhow!("{errors:?}"))?;
        let prepared = cabloy_plan::build(&validated, &self.observed, &self.settings)?;

        let notices = prepared.moves.notices.into_iter();
        self.events
            .extend(notices.map(|notice| (notice.reason, notice.note)));
        for map in prepared.config_maps {
            self.observed.config_maps.insert(map.name_any(), map);
        }
        if let Some((_, WorkloadPlan::Apply { patch, .. })) = prepared.workloads.first() {
            self.template = patch["spec"]["template"].clone();
        }
        for live in self.observed.workloads.values_mut().flatten() {
            live.0["spec"]["template"]["metadata"] = self.template["metadata"].clone();
        }
        let files = self.observed.config_maps.get(&agent_config_map("shop"));
        let files = files.and_then(|map| map.data.as_ref());
        let files = files.context("the agents' files")?;
        let leader: LeaderFile = serde_json::from_str(&files[LEADER_FILE])?;
        let file: AgentFile = serde_json::from_str(&files[AGENT_FILE])?;
        self.observed.agent_file = Some(file.join(leader));

        for pod in &mut self.pods {
            pod.mount(&self.observed.config_maps, &self.secrets)?;
        }
        Ok(())
    }

    async fn observe(&mut self) {
        self.observed.at = Timestamp::now();
        self.observed.pods.clear();
        self.observed.reports.clear();
        let started = self.started();
        for pod in &self.pods {
            self.observed
                .pods
                .push(pod.observed(started.contains(&pod.name)));
            if let Some(status) = pod.status().await {
                let answer = PollResult::Answered(Arc::new(status));
                self.observed.reports.insert(pod.name.clone(), answer);
            }
        }
    }

    /// Reconciles until a condition is true.
    ///
    /// # Errors
    /// It is not true in time. The error has the state and the logs.
    pub async fn until(&mut self, what: &str, is_true: impl Fn(&Self) -> bool) -> Result<()> {
        let reached = try_until(what, TIMEOUT, async || {
            self.reconcile().await?;
            anyhow::ensure!(is_true(self), "{:?}", self.reports());
            Ok(())
        })
        .await;
        reached.with_context(|| self.describe())
    }

    /// Returns the state of the switchovers, the wrong results, and the ends of all logs.
    #[must_use]
    pub fn describe(&self) -> String {
        let logs: Vec<_> = self.pods.iter().map(LocalPod::logs).collect();
        let wrong: Vec<_> = self.wrong().into_iter().take(5).collect();
        format!("{:?}\n{wrong:?}\n{}", self.state().open, logs.join("\n"))
    }

    /// Returns the files that an agent gets.
    pub fn agent_files(&self) -> Files {
        let maps = self.observed.config_maps.values();
        Files::of_config_maps(&maps.map(|map| json!(map)).collect::<Vec<_>>())
    }

    /// Returns the injected fields that a new pod gets.
    #[must_use]
    pub fn template(&self) -> Value {
        self.template.clone()
    }

    /// Creates a pod of any revision, as `kubectl rollout undo` can. Returns its name.
    ///
    /// # Errors
    /// A program does not start.
    pub fn create_pod(&mut self, template: Value, mode: AppMode) -> Result<String> {
        self.created += 1;
        let name = format!("web-{}", self.created);
        let mut pod = LocalPod::new(&name, template, &self.agent_program, self.dir.path());
        pod.mount(&self.observed.config_maps, &self.secrets)?;
        pod.start_agent()?;
        pod.start_app(self.ioredis, &self.audit, mode)?;
        self.pods.push(pod);
        Ok(name)
    }

    /// Starts a pod with the newest settings, and waits until its app has reached Redis.
    ///
    /// # Errors
    /// The app does not start.
    pub async fn add_pod(&mut self, mode: AppMode) -> Result<()> {
        self.reconcile().await?;
        let name = self.create_pod(self.template(), mode)?;
        self.until("the app to start", |shop| shop.started().contains(&name))
            .await
    }

    /// Stops a pod as kubelet does. Its app must end by itself.
    ///
    /// # Errors
    /// The app does not end, or fails.
    pub async fn stop_pod(&mut self, index: usize) -> Result<()> {
        self.pods[index].stop(TIMEOUT).await?;
        self.pods.remove(index);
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
        let file = self.observed.agent_file.as_ref();
        file.map(|file| file.switchovers.clone())
            .unwrap_or_default()
    }

    /// Returns `agent.json` and `leader.json`.
    #[must_use]
    pub fn file(&self) -> Option<&AgentFile> {
        self.observed.agent_file.as_ref()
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
        self.audit.run(&["SMEMBERS", "started"])
    }

    /// Returns how often the app has checked its data.
    #[must_use]
    pub fn rounds(&self) -> u64 {
        let rounds: Option<u64> = self.audit.run(&["GET", "version"]);
        rounds.unwrap_or_default()
    }

    /// Returns the wrong results and failed commands that the app has seen.
    #[must_use]
    pub fn wrong(&self) -> Vec<String> {
        self.audit.run(&["LRANGE", "wrong", "0", "-1"])
    }

    /// Returns the mails that an app in [`AppMode::Waiting`] has taken, each with the value of `cart:ann`.
    #[must_use]
    pub fn mails(&self) -> Vec<String> {
        self.audit.run(&["LRANGE", "mails", "0", "-1"])
    }

    /// Returns the last answers of the agents.
    pub fn agents(&self) -> impl Iterator<Item = &AgentStatus> {
        let answers = self.observed.reports.values();
        answers.filter_map(PollResult::status)
    }

    /// Returns the duration of the app's slowest command.
    #[must_use]
    pub fn slowest(&self) -> Duration {
        let last = ["ZRANGE", "slowest", "-1", "-1", "WITHSCORES"];
        let slowest: Vec<(String, u64)> = self.audit.run(&last);
        Duration::from_millis(slowest.first().map_or(0, |(_, millis)| *millis))
    }
}
