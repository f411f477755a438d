//! State of the cluster, as far as the objects to write depend on it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use cabloy_crds::resource::workload::WorkloadKind;
use cabloy_model::{
    adoption::ClientsReport,
    agent_token::AgentToken,
    files::agent_config::{AgentFile, incidents::Incident},
    message::Message,
    problem::ProblemKind,
    redis_edit::RoleConnection,
    reports::{agent_status::AgentStatus, termination::Termination},
};
use jiff::Timestamp;
use serde_json::Value;

use crate::{
    boot::Boot,
    code_images,
    config_maps::ConfigMaps,
    json::items_of,
    pod::AgentPod,
    workload::{LiveWorkload, WorkloadRef},
};

/// `ReplicaSet` or `ControllerRevision` with the injected fields.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObservedRevision {
    /// UID of the workload.
    pub owner: String,
    /// UID of the Argo Rollout that runs the workload's template, if it is a revision of that.
    pub rollout: Option<String>,
    /// List from which a deploy has removed the injected items, such as `initContainers`.
    pub emptied_list: Option<String>,
    /// Hash in the labels of the pods.
    pub hash: String,
    /// Revision number. Newer revisions have higher numbers.
    pub number: u64,
    /// Time of its creation. A rollback does not change it.
    pub created: Option<Timestamp>,
    /// Boot `ConfigMap` of the pods.
    pub boot: Option<String>,
    /// Names and images of the containers.
    pub containers: Vec<(String, String)>,
    /// Further images that bring code into a container, by its name. Most containers have no entry.
    pub code_images: BTreeMap<String, BTreeSet<String>>,
    /// Names of the containers with `imagePullPolicy: Always`.
    pub always_pulled: BTreeSet<String>,
}

impl ObservedRevision {
    /// Reads the images from the spec of a pod. The other fields are empty.
    #[must_use]
    pub fn of_pod(pod: &Value) -> Self {
        let mut revision = Self::default();
        for container in items_of(&pod["containers"]) {
            let text = |field: &str| container[field].as_str().unwrap_or_default().to_owned();
            revision.containers.push((text("name"), text("image")));
            let images = code_images::of(pod, container);
            if !images.is_empty() {
                revision.code_images.insert(text("name"), images);
            }
            if container["imagePullPolicy"] == "Always" {
                revision.always_pulled.insert(text("name"));
            }
        }
        revision
    }

    /// Returns whether both revisions get their code from the same images.
    pub(crate) fn has_same_images(&self, other: &Self) -> bool {
        self.containers == other.containers && self.code_images == other.code_images
    }
}

/// Revision without the injected fields.
#[derive(Clone, Debug, Default)]
pub struct UngatedRevision {
    /// Name of the `ReplicaSet` or `ControllerRevision`.
    pub name: String,
    /// UID of that object.
    pub uid: String,
    /// Resource version of that object.
    pub resource_version: String,
    /// Time at which that object was created.
    pub created: Timestamp,
    /// Desired number of pods of a `ReplicaSet`.
    pub replicas: i32,
    /// Number of ready pods of a `ReplicaSet`.
    pub ready_replicas: i32,
    /// Owner, hash and images.
    pub revision: ObservedRevision,
    /// Its pods, also the terminating ones.
    pub pods: Vec<UngatedPod>,
}

/// Pod without the injected fields.
#[derive(Clone, Debug, Default)]
pub struct UngatedPod {
    /// Name of the pod.
    pub name: String,
    /// Time at which the pod was created.
    pub created: Timestamp,
    /// Last change of its readiness. `None` if it has never been ready.
    pub ready_at: Option<Timestamp>,
    /// Whether its grace period runs. It can still become ready, and then gets requests while no other pod is ready.
    pub is_ending: bool,
}

/// Boot `ConfigMap` of pods that exist or will be created.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UsedBoot<'a> {
    /// Name of the `ConfigMap`.
    pub name: &'a str,
    pub boot: &'a Boot,
    /// Whether any of the pods has ever been ready.
    pub was_ready: bool,
}

/// State of all objects related to a resource.
#[derive(Clone, Debug, Default)]
pub struct ObservedState {
    /// Workloads that the resource lists or has claimed. `None` if a workload does not exist.
    pub workloads: BTreeMap<WorkloadRef, Option<LiveWorkload>>,
    /// Argo Rollouts, each with the Deployment whose template it runs. The pods of those Deployments include theirs.
    pub rollouts: Vec<(WorkloadRef, Value)>,
    /// Whether an Argo Rollout has pods of the resource, and the operator may not read it.
    pub has_unknown_rollout: bool,
    /// Workloads that the resource has claimed.
    pub claimed: BTreeSet<WorkloadRef>,
    /// Names of other resources that have claimed one of the workloads, by UID.
    pub claimants: BTreeMap<String, String>,
    /// Keys of the existing `ConfigMaps` in the `envFrom` of the workloads, by name.
    pub env_keys: BTreeMap<String, BTreeSet<String>>,
    /// Revisions of the workloads.
    pub revisions: Vec<ObservedRevision>,
    /// Revisions without the injected fields. They are read only if a startup task gates the pods.
    pub ungated: BTreeMap<WorkloadRef, Vec<UngatedRevision>>,
    /// `ConfigMaps` of the resource.
    pub config_maps: ConfigMaps,
    /// The agents' current configuration.
    pub agent_file: Option<AgentFile>,
    /// Token for a file that has none yet. Only the operator draws one.
    pub new_token: Option<AgentToken>,
    /// Resource version of the `ConfigMap` with the agents' configuration.
    pub agent_file_version: Option<String>,
    /// Time at which the state was read.
    pub at: Timestamp,
    /// Pods of the resource.
    pub pods: Vec<AgentPod>,
    /// Pods that their kubelet has just evicted. They are not in `pods`.
    pub evicted_pods: Vec<AgentPod>,
    /// Last results of the polled agents, by UID of the pod.
    pub reports: BTreeMap<String, PollResult>,
    /// Last answer of the agent that leads.
    pub leader: Option<Arc<AgentStatus>>,
    /// Terminated pods for whose attempts a leader waits, by UID. Attempts claimed up to this time have ended.
    pub ended: BTreeMap<String, Timestamp>,
    /// Last end of the app in each pod, if Kubernetes knows its cause.
    pub terminations: Vec<Termination>,
    /// Workloads from which the injected fields were removed too often.
    pub over_removal_limit: BTreeSet<WorkloadRef>,
}

impl ObservedState {
    /// Returns the connections in each of these boot `ConfigMaps` that exists. An unreadable one has none.
    pub(crate) fn connections<'a>(
        &self,
        boots: impl Iterator<Item = &'a str>,
    ) -> BTreeMap<&'a str, &[RoleConnection]> {
        boots
            .filter(|name| self.config_maps.contains_key(*name))
            .map(|name| match self.config_maps.boot(name) {
                Some(boot) => (name, boot.connections.as_slice()),
                None => (name, [].as_slice()),
            })
            .collect()
    }

    /// Returns the boot `ConfigMaps` that pods use or will use, and whether any of these pods has ever been ready.
    pub(crate) fn used_boots(&self) -> BTreeMap<&str, bool> {
        let pods = self
            .pods
            .iter()
            .filter(|pod| !pod.is_lost)
            .filter_map(|pod| Some((pod.boot_config_map.as_deref()?, pod.was_ready)));
        let templates = self
            .workloads
            .values()
            .flatten()
            .filter_map(|live| Some((live.boot()?, false)));
        let mut boots = BTreeMap::new();
        for (boot, was_ready) in pods.chain(templates) {
            *boots.entry(boot).or_default() |= was_ready;
        }
        boots
    }

    /// Returns the Redis settings of the pods that exist or will be created.
    pub(crate) fn used_settings(&self) -> Vec<UsedBoot<'_>> {
        self.used_boots()
            .into_iter()
            .filter_map(|(name, was_ready)| {
                let boot = self.config_maps.boot(name)?;
                Some(UsedBoot {
                    name,
                    boot,
                    was_ready,
                })
            })
            .collect()
    }

    /// Returns the pods of a workload that are not terminating, newest first, and then the evicted ones.
    #[must_use]
    pub fn pods_of(&self, live: &LiveWorkload) -> Vec<&AgentPod> {
        let hashes: BTreeSet<_> = self
            .revisions
            .iter()
            .filter(|revision| revision.owner == live.uid())
            .map(|revision| &revision.hash)
            .collect();
        let mut pods: Vec<_> = self
            .pods
            .iter()
            .chain(&self.evicted_pods)
            .filter(|pod| !pod.terminating && hashes.contains(&pod.revision))
            .collect();
        pods.sort_by_key(|pod| std::cmp::Reverse(pod.created));
        pods
    }

    /// Returns whether `revisions` has the revision of the workload's present pod template. After a deploy, Kubernetes
    /// takes a moment to create it, and the watch another one to deliver it.
    #[must_use]
    pub fn has_present_revision(&self, live: &LiveWorkload) -> bool {
        let number = live.0["metadata"]["annotations"]["deployment.kubernetes.io/revision"]
            .as_str()
            .and_then(|number| number.parse::<u64>().ok());
        // That of a `StatefulSet`. A `DaemonSet` names none.
        let hash = live.0["status"]["updateRevision"].as_str();
        let own = || {
            self.revisions
                .iter()
                .filter(|revision| revision.owner == live.uid() && revision.rollout.is_none())
        };
        live.is_observed()
            && number.is_none_or(|number| own().any(|revision| revision.number == number))
            && hash.is_none_or(|hash| own().any(|revision| revision.hash == hash))
    }

    /// Returns the number of ready pods of a workload that lack the injected fields.
    ///
    /// Nobody watches those pods. They are the part of the workload's own counts for which the pods
    /// of the resource do not account. A pod that was ready once counts as ready, so the number is
    /// rather too low than too high.
    #[must_use]
    pub fn ready_without_agent(&self, live: &LiveWorkload, kind: WorkloadKind) -> usize {
        if live.is_injected() && live.is_observed() && !live.is_rolling(kind) {
            return 0;
        }
        let is_of_workload = |pod: &&AgentPod| {
            self.revisions
                .iter()
                .any(|revision| revision.owner == live.uid() && revision.hash == pod.revision)
        };
        let injected: Vec<_> = self.pods.iter().filter(is_of_workload).collect();
        let ready = injected.iter().filter(|pod| pod.was_ready).count();
        let progress = live.progress(kind);
        let beyond =
            |all: i64, known| usize::try_from(all).map_or(0, |all| all.saturating_sub(known));
        beyond(progress.available, ready).min(beyond(progress.total, injected.len()))
    }

    /// Returns what the processes in these pods report about their Redis clients.
    pub(crate) fn client_reports<'a>(
        &'a self,
        pods: impl IntoIterator<Item = &'a AgentPod>,
    ) -> impl Iterator<Item = &'a ClientsReport> {
        pods.into_iter()
            .filter_map(|pod| self.reports.get(&pod.uid)?.status()?.redis_clients.as_ref())
    }

    /// Returns the error of the app's health check, if the pod's agent reports it as a problem.
    #[must_use]
    pub fn app_problem(&self, pod: &AgentPod) -> Option<&Message> {
        self.problem(pod, ProblemKind::AppUnhealthy)
    }

    /// Returns the message of a problem that the pod's agent reports.
    pub(crate) fn problem(&self, pod: &AgentPod, kind: ProblemKind) -> Option<&Message> {
        if !pod.agent_runs {
            return None;
        }
        let status = self.reports.get(&pod.uid)?.status()?;
        status
            .problems
            .iter()
            .find(|problem| problem.reason == kind)
            .map(|problem| &problem.message)
    }

    /// Returns the token of the agents' port for the resource with this UID.
    ///
    /// It lasts as long as the resource, so that no reader has an outdated one. A resource that is created again may
    /// find the file of its predecessor, whose readers may have no right to the new one.
    #[must_use]
    pub fn agent_token(&self, uid: &str) -> Option<&AgentToken> {
        let stored = self
            .agent_file
            .as_ref()
            .filter(|file| file.resource.as_ref().is_none_or(|known| known.uid == uid))
            .and_then(|file| file.agent_token.as_ref());
        stored.or(self.new_token.as_ref())
    }

    /// Returns the recorded incidents that have not expired.
    pub fn incidents(&self) -> impl Iterator<Item = &Incident> {
        self.agent_file
            .iter()
            .flat_map(|file| &file.operator_state.incidents.recent)
            .filter(|incident| self.at < incident.until)
    }

    /// Returns the workload, if it exists.
    #[must_use]
    pub fn live(&self, reference: &WorkloadRef) -> Option<&LiveWorkload> {
        self.workloads.get(reference)?.as_ref()
    }
}

/// Result of polling an agent.
#[derive(Clone, Debug, PartialEq)]
pub enum PollResult {
    /// The agent has answered. This is the last answer.
    Answered(Arc<AgentStatus>),
    /// The agent is unreachable. This is the last error.
    Failed(String),
}

impl PollResult {
    /// Returns the answer, if there is one.
    #[must_use]
    pub fn status(&self) -> Option<&AgentStatus> {
        match self {
            Self::Answered(status) => Some(status),
            Self::Failed(_) => None,
        }
    }
}
