//! The harness for pods on this machine. A test writes the spec of the resource `shop`, and then deploys, pauses, scales
//! and undoes as a user would.
//!
//! Agents, preload and Redis are real, and so are the operator's decisions. This module replaces only the API server,
//! the controller of Deployments, and kubelet. They work only while a test waits, so it decides when each pod starts and
//! ends. Unlike the operator, it applies an edit of Redis without testing it first.
//!
//! | [`App`] | What runs beside each agent |
//! |---|---|
//! | [`StandInApp`] | a server that records calls, and answers as the test says |
//! | [`CheckingApp`] | a script with the preload and ioredis, which checks its own data all the time |
//! | [`RealApp`] | `CabloyJS` 4 or Vona, with a database |

mod app;
mod checking_app;
mod deployment;
mod pod;
mod real_app;
mod rollout;
mod volumes;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use cabloy_crds::resource::CabloyClusterSpec;
use cabloy_model::files::agent_config::{AgentFile, LeaderFile};
use cabloy_model::names::{AGENT_FILE, LEADER_FILE, SIGNING_KEY};
use cabloy_model::object_names::agent_config_map;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_plan::{ClusterRef, ObservedState, PollResult, Requests, Settings, WorkloadPlan};
use cabloy_testkit::cabloy::merge;
use cabloy_testkit::process;
use cabloy_testkit::wait::{Probe, try_until};
use jiff::Timestamp;
use kube::ResourceExt as _;
use serde_json::{Value, json};
use tempfile::TempDir;

pub use self::app::{App, Container, StandInApp, connection};
pub use self::checking_app::{AppMode, CheckingApp};
use self::deployment::Deployment;
pub use self::deployment::{Release, Revision};
pub use self::pod::LocalPod;
pub use self::real_app::{Framework, Project, RealApp, StoredSchedule};

/// Key that signs the agents' calls. The operator would draw one.
const KEY: &str = "whsec_C2FVsBQIhrscChlQIMV+b5sSYspob7oD";

/// The resource `shop` with its workloads and pods.
#[derive(Debug)]
pub struct Shop<A> {
    /// Pods, oldest first. They end before the app's servers.
    pub pods: Vec<LocalPod>,
    /// What runs beside each agent.
    pub app: A,
    /// Spec of the resource. Each of its workloads is a Deployment.
    pub spec: Value,
    /// Annotations of the resource.
    pub annotations: BTreeMap<String, String>,
    /// Settings of the operator.
    pub settings: Settings,
    /// Values of the Secrets, by `<secret>/<key>`.
    pub secrets: BTreeMap<String, String>,
    /// Program of the agent in new pods.
    pub agent_program: PathBuf,
    /// Folder with the preload of another release, for new pods.
    pub other_preload: Option<PathBuf>,
    /// Filter of the agent's log in new pods, if it is not the default.
    pub agent_log: Option<&'static str>,
    /// Duties of the leader that run five rounds a second in new pods.
    pub quick_duties: &'static [&'static str],
    /// Reasons and notes of the Events about moves.
    pub events: Vec<(&'static str, String)>,
    /// Message of the problem `OtherDatabase`, if the operator's status has it.
    pub adoption_advice: Option<String>,
    /// The last spec that the schema has accepted. Its rules are too slow to run in each reconciliation.
    accepted: Option<(Value, CabloyClusterSpec)>,
    /// Time of the resource's creation. It is known only if a workload is older.
    created: Option<Timestamp>,
    deployments: BTreeMap<String, Deployment>,
    observed: ObservedState,
    created_pods: usize,
    dir: TempDir,
}

impl<A: App> Shop<A> {
    /// Creates the resource, and no pod yet. `spec` is merged over the app's own fields and the workload `web`.
    ///
    /// # Errors
    /// The agent is not built, or no folder can be created.
    pub fn apply(app: A, spec: &Value) -> Result<Self> {
        let mut whole = json!({"workloads": [{"name": "web"}]});
        merge(&mut whole, &app.spec());
        merge(&mut whole, spec);
        let names =
            cabloy_plan::items_of(&whole["workloads"]).filter_map(|one| one["name"].as_str());
        let deployments = names.map(|name| (name.to_owned(), Deployment::new(name)));
        Ok(Self {
            pods: Vec::new(),
            app,
            deployments: deployments.collect(),
            spec: whole,
            annotations: BTreeMap::new(),
            settings: Settings::default(),
            secrets: BTreeMap::new(),
            agent_program: process::program("cabloy-agent")?,
            other_preload: None,
            agent_log: None,
            quick_duties: &[],
            events: Vec::new(),
            adoption_advice: None,
            accepted: None,
            created: None,
            observed: ObservedState::default(),
            created_pods: 0,
            dir: TempDir::with_prefix("cabloy-shop-")?,
        })
    }

    /// Does what the operator and Kubernetes do after any change. A test that does not call it has no operator.
    ///
    /// # Errors
    /// The resource is invalid, or a file cannot be written.
    pub async fn reconcile(&mut self) -> Result<()> {
        self.observe_pods().await;
        self.run_operator()?;
        let mut has_new_revision = false;
        for deployment in self.deployments.values_mut() {
            has_new_revision |= deployment.update_revisions();
        }
        if has_new_revision {
            self.run_operator()?;
        }
        for pod in &mut self.pods {
            pod.mount(&self.observed.config_maps, &self.secrets)?;
        }
        Ok(())
    }

    async fn observe_pods(&mut self) {
        let observed = &mut self.observed;
        observed.at = Timestamp::now();
        observed.pods.clear();
        observed.reports.clear();
        observed.leader = None;
        for pod in &mut self.pods {
            let status = pod.poll_agent().await.map(Arc::new);
            let is_ready = self.app.is_ready(&pod.name, status.as_deref());
            observed.pods.push(pod.observe(is_ready));
            let Some(status) = status else { continue };
            if status
                .election
                .as_ref()
                .is_some_and(|election| election.leading)
            {
                observed.leader = Some(Arc::clone(&status));
            }
            let answer = PollResult::Answered(status);
            observed.reports.insert(pod.name.clone(), answer);
        }
    }

    fn run_operator(&mut self) -> Result<()> {
        let spec = self.accepted_spec()?;
        let deployments = || self.deployments.values();
        self.observed.workloads = deployments().map(Deployment::observed).collect();
        self.observed.revisions = deployments()
            .flat_map(Deployment::observed_revisions)
            .collect();
        let identity = ClusterRef {
            namespace: "prod".into(),
            name: "shop".into(),
            uid: "shop".into(),
            generation: 1,
            created: self.created,
        };
        let requests = Requests {
            annotations: &self.annotations,
            accepted: &[],
        };
        let validated = cabloy_plan::validate(&identity, &spec, requests, self.observed.at)
            .map_err(|errors| anyhow!("{errors:?}"))?;
        let edit = cabloy_plan::plan_edit(&validated, &self.observed);
        let prepared = cabloy_plan::build(&validated, edit, &self.observed, &self.settings)?;
        self.adoption_advice = cabloy_plan::adoption_advice(&validated, &self.observed);

        self.events.extend(
            prepared
                .moves
                .notices
                .into_iter()
                .map(|notice| (notice.reason, notice.note)),
        );
        for map in prepared.config_maps {
            self.observed.config_maps.insert(map.name_any(), map);
        }
        if let Some(secret) = prepared.signing_secret {
            self.secrets
                .insert(format!("{secret}/{SIGNING_KEY}"), KEY.to_owned());
        }
        for (workload, plan) in prepared.workloads {
            if let WorkloadPlan::Apply { patch, .. } = plan {
                self.deployment(&workload.name)?.inject(&patch);
            }
        }
        let files = self
            .observed
            .config_maps
            .get(&agent_config_map("shop"))
            .and_then(|map| map.data.as_ref())
            .context("the agents' files")?;
        let leader: LeaderFile = serde_json::from_str(&files[LEADER_FILE])?;
        let file: AgentFile = serde_json::from_str(&files[AGENT_FILE])?;
        self.observed.agent_file = Some(file.join(leader));
        Ok(())
    }

    /// Reads the spec as the API server would.
    fn accepted_spec(&mut self) -> Result<CabloyClusterSpec> {
        if let Some((written, spec)) = &self.accepted
            && *written == self.spec
        {
            return Ok(spec.clone());
        }
        let resource = json!({"apiVersion": "cabloy.io/v1alpha1", "metadata": {"name": "shop"}, "spec": self.spec});
        let resource = cabloy_plan::read_file(&resource.to_string());
        let spec = resource.map_err(|errors| anyhow!("{errors:?}"))?.spec;
        self.accepted = Some((self.spec.clone(), spec.clone()));
        Ok(spec)
    }

    fn deployment(&mut self, name: &str) -> Result<&mut Deployment> {
        let deployment = self.deployments.get_mut(name);
        deployment.with_context(|| format!("the spec had no workload {name}"))
    }

    /// Reconciles until a condition is true, and returns its value.
    ///
    /// # Errors
    /// It is not true in time. The error has the state and the logs.
    pub async fn until<R: Probe>(
        &mut self,
        what: &str,
        look: impl Fn(&Self) -> R,
    ) -> Result<R::Value> {
        self.until_within(A::TIMEOUT, what, look).await
    }

    /// Does the same with another timeout than the app's.
    ///
    /// # Errors
    /// See [`Self::until`].
    pub async fn until_within<R: Probe>(
        &mut self,
        timeout: Duration,
        what: &str,
        look: impl Fn(&Self) -> R,
    ) -> Result<R::Value> {
        // An invalid spec fails at once.
        self.accepted_spec()?;
        let reached = try_until(what, timeout, async || {
            self.reconcile().await?;
            look(self).seen().map_err(anyhow::Error::msg)
        })
        .await;
        reached.with_context(|| self.describe())
    }

    /// Returns the open switchovers, the agents' last answers, and the ends of all logs.
    #[must_use]
    pub fn describe(&self) -> String {
        let open = self.file().map(|file| &file.switchovers.open);
        let agents: Vec<_> = self.agents().collect();
        let logs: Vec<_> = self.pods.iter().map(LocalPod::logs).collect();
        let (app, logs) = (self.app.describe(), logs.join("\n"));
        format!("{}\n{}\n{app}\n{logs}", json!(open), json!(agents))
    }

    /// Returns `agent.json` and `leader.json`.
    #[must_use]
    pub fn file(&self) -> Option<&AgentFile> {
        self.observed.agent_file.as_ref()
    }

    /// Returns the last answers of the agents.
    pub fn agents(&self) -> impl Iterator<Item = &AgentStatus> {
        self.observed
            .reports
            .values()
            .filter_map(PollResult::status)
    }

    /// Returns the last answer of the agent in a pod.
    #[must_use]
    pub fn status(&self, pod: &str) -> Option<&AgentStatus> {
        self.observed.reports.get(pod)?.status()
    }

    /// Returns the last answer of the agent that leads.
    #[must_use]
    pub fn leader(&self) -> Option<&AgentStatus> {
        self.observed.leader.as_deref()
    }

    /// Returns the problems in the last answers of all agents.
    pub fn problems(&self) -> impl Iterator<Item = &Problem> {
        self.agents().flat_map(|status| status.problems.iter())
    }
}
