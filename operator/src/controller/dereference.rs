//! Step 1 (client): reads the current state of all objects related to a resource.

mod pod_faults;
pub mod revisions;
pub mod ungated;

use std::collections::{BTreeMap, BTreeSet};

use cabloy_crds::resource::workload::WorkloadKind;
use cabloy_model::{
    files::{
        agent_config::{AgentFile, BootFile},
        format,
    },
    names::{AGENT_FILE, BOOT_FILE, LEADER_FILE, REDLOCK_ROLE},
    object_names::{CLAIMED_BY, CLUSTER_LABEL, INJECTED_FIELDS, agent_config_map, role_config_map},
    redis_client::RoleFile,
    switchover::Stage,
};
use cabloy_plan::{
    AgentPod, ClusterRef, ConfigMaps, LiveWorkload, ObservedState, PollResult, RedisEdit,
    WorkloadRef,
};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use kube::{
    Api, Client, Resource, ResourceExt as _,
    api::{DynamicObject, ListParams},
    core::PartialObjectMeta,
    runtime::reflector::Store,
};

use crate::api_error::describe;
use crate::{
    agent_poller::AgentPoller, former, logging, terminated_pods::terminated_pods, watches::Stores,
};

/// Maximum number of agents that are asked before a restart. Those that do not answer delay the restart by seconds.
const MAX_POLLS_BEFORE_RESTART: usize = 100;

/// Reason why the state could not be read. The variant's name is the reason of the Event.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("{workload} cannot be read: {}", describe(.source))]
    ReadWorkload {
        workload: WorkloadRef,
        source: Box<kube::Error>,
    },
    /// The Argo Rollouts of the namespace could not be listed.
    #[error("Argo Rollouts cannot be listed: {}", describe(.0))]
    ListRollouts(Box<kube::Error>),
    #[error("pods cannot be listed: {}", describe(.0))]
    ListPods(Box<kube::Error>),
    #[error("ConfigMap {name} cannot be read: {}", describe(.source))]
    ReadConfigMap {
        name: String,
        source: Box<kube::Error>,
    },
    /// A file that the operator has written is not understood.
    #[error(
        "{file} in ConfigMap {name} cannot be read: {source}; restore it, or use the operator \
         that wrote it. If you delete the ConfigMap instead, startup tasks may run again, and \
         open moves are forgotten"
    )]
    UnreadableFile {
        name: String,
        file: String,
        source: serde_json::Error,
    },
}

impl Error {
    /// Returns the reason of the Event.
    #[must_use]
    pub fn reason(&self) -> &'static str {
        match self {
            Self::ReadWorkload { .. } => "ReadWorkload",
            Self::ListRollouts(_) => "ListRollouts",
            Self::ListPods(_) => "ListPods",
            Self::ReadConfigMap { .. } => "ReadConfigMap",
            Self::UnreadableFile { .. } => "UnreadableFile",
        }
    }
}

/// Returns an API client that reads workloads of this kind as raw JSON.
#[must_use]
pub fn workload_api(
    client: &Client,
    namespace: &str,
    workload: &WorkloadRef,
) -> Api<DynamicObject> {
    Api::namespaced_with(client.clone(), namespace, &workload.api_resource())
}

/// Reads all objects related to a resource.
///
/// Reads workloads and the agents' configuration from the API server, because the stores may be out of date.
///
/// # Errors
/// The API server does not answer, or rejects a request.
pub async fn dereference(
    client: &Client,
    stores: &Stores,
    agents: &AgentPoller,
    identity: &ClusterRef,
    listed: &[WorkloadRef],
) -> Result<ObservedState, Error> {
    let claimed = claimed(stores, identity);
    let wanted: BTreeSet<_> = listed.iter().chain(&claimed).cloned().collect();
    let mut workloads = BTreeMap::new();
    for reference in wanted {
        let live = read_workload(client, identity, &reference).await?;
        workloads.insert(reference, live);
    }
    let all_revisions = revisions::stored(stores, identity);
    let rollouts = revisions::rollouts(client, identity, &workloads, &all_revisions)
        .await
        .map_err(|source| Error::ListRollouts(Box::new(source)))?;
    let has_unknown_rollout = rollouts.is_none();
    let rollouts = rollouts.unwrap_or_default();
    for (reference, live) in &mut workloads {
        if let Some(live) = live {
            live.add_rollouts(reference, &rollouts);
        }
    }
    let agent_map = read_config_map(client, identity, &agent_config_map(&identity.name)).await?;
    let mut agent_file = match &agent_map {
        Some(map) => parse_agent_file(map)?,
        None => None,
    };

    let mut config_maps = config_maps(stores, identity);
    for name in workloads.values().flatten().filter_map(LiveWorkload::boot) {
        // The watch may not have received a recently written ConfigMap yet.
        if !config_maps.contains_key(name)
            && let Some(config_map) = read_config_map(client, identity, name).await?
        {
            config_maps.insert(name.to_owned(), config_map);
        }
    }

    let env_keys = env_keys(client, identity, workloads.values().flatten()).await?;

    let stored_pods = stores.pods.of_cluster(&identity.namespace, &identity.name);
    let mut pods = if agent_file.as_ref().is_some_and(announces_switchover) {
        list_pods(client, identity).await?
    } else {
        agent_pods(&stored_pods)
    };
    let from_pods = pods.iter().filter_map(|pod| pod.boot_config_map.as_deref());
    let from_workloads = workloads.values().flatten().filter_map(LiveWorkload::boot);
    let boots: BTreeSet<_> = from_pods.chain(from_workloads).collect();
    let boots = boots.iter().filter_map(|name| config_maps.get(*name));
    boots.clone().try_for_each(check_boot)?;
    if let Some(file) = &mut agent_file
        && file.election.sets.is_empty()
        && agent_map
            .as_ref()
            .is_some_and(former::has_agent_file_of_format_1)
    {
        let name = role_config_map(&identity.name, REDLOCK_ROLE);
        let role_map = read_config_map(client, identity, &name).await?;
        former::add_masters(file, role_map.as_ref(), boots);
    }

    let leader = agents.leader(&identity.namespace, &identity.name);
    let mut reports = reports(agents, &pods, agent_file.as_ref(), leader.is_some()).await;
    if claimed.iter().any(|reference| !listed.contains(reference)) {
        // A workload is about to be released. Poll its agents now, because only the app's processes know whether its
        // own settings lead to its data.
        let mut running: Vec<_> = pods.iter().filter(|pod| pod.agent_runs).cloned().collect();
        running.truncate(MAX_POLLS_BEFORE_RESTART);
        let answers = agents
            .poll_now(&running, agent_file.as_ref())
            .await
            .into_iter();
        reports.extend(answers.filter(|(_, answer)| answer.status().is_some()));
    }
    let terminations = pod_faults::explain(client, &stored_pods, &reports, &mut pods).await;
    let awaited = reports
        .values()
        .filter_map(PollResult::status)
        .flat_map(|status| status.awaits.iter().cloned());
    let ended = terminated_pods(client, &identity.namespace, awaited.collect()).await;
    Ok(ObservedState {
        claimed,
        claimants: other_clusters(stores, identity, workloads.values().flatten()),
        revisions: revisions::of_workloads(all_revisions, &workloads, &rollouts),
        rollouts,
        has_unknown_rollout,
        config_maps,
        env_keys,
        agent_file,
        new_token: None,
        agent_file_version: agent_map.and_then(|map| map.metadata.resource_version),
        at: Timestamp::now(),
        reports,
        leader,
        ended,
        evicted_pods: evicted_pods(&stored_pods),
        terminations,
        pods,
        workloads,
        ungated: BTreeMap::new(),
        over_removal_limit: BTreeSet::new(),
    })
}

/// Reads the keys of the `ConfigMaps` in `envFrom`. They belong to the user, so no watch has them.
async fn env_keys<'a>(
    client: &Client,
    identity: &ClusterRef,
    workloads: impl Iterator<Item = &'a LiveWorkload>,
) -> Result<BTreeMap<String, BTreeSet<String>>, Error> {
    let names: BTreeSet<_> = workloads.flat_map(cabloy_plan::env_config_maps).collect();
    let mut keys = BTreeMap::new();
    for name in names {
        if let Some(map) = read_config_map(client, identity, name).await? {
            let data = map.data.unwrap_or_default();
            keys.insert(name.to_owned(), data.into_keys().collect());
        }
    }
    Ok(keys)
}

/// Returns whether this reconciliation may permit the commit of a switchover. That decision needs all pods, so they are
/// then listed from the API server: the watch may not have received the newest one.
fn announces_switchover(file: &AgentFile) -> bool {
    let mut open = file.switchovers.open.iter();
    open.any(|open| open.stage == Stage::Announced)
}

async fn list_pods(client: &Client, identity: &ClusterRef) -> Result<Vec<AgentPod>, Error> {
    tracing::debug!("lists the pods: a switchover is announced");
    let selector = ListParams::default().labels(&format!("{CLUSTER_LABEL}={}", identity.name));
    let api = Api::<Pod>::namespaced(client.clone(), &identity.namespace);
    let listed = api
        .list(&selector)
        .await
        .map_err(|source| Error::ListPods(Box::new(source)))?;
    Ok(listed
        .iter()
        .filter_map(|pod| AgentPod::of(pod, Timestamp::now()))
        .collect())
}

/// Parses `agent.json`, and adds what `leader.json` has.
fn parse_agent_file(map: &ConfigMap) -> Result<Option<AgentFile>, Error> {
    let leader = parse(map, LEADER_FILE)?;
    let file = parse::<AgentFile>(map, AGENT_FILE)?;
    Ok(file.map(|file| match leader {
        Some(leader) => file.join(leader),
        None => file,
    }))
}

/// Returns the last answers of the agents. Polls them now if a move or a Redis edit waits for their answers.
async fn reports(
    agents: &AgentPoller,
    pods: &[AgentPod],
    file: Option<&AgentFile>,
    has_leader: bool,
) -> BTreeMap<String, PollResult> {
    if file.is_some_and(is_between_masters) && !has_leader {
        // The operator drops the former masters only if no agent can be elected on them. So it needs the current state
        // of all agents.
        tracing::debug!("polls all agents: the election moves, and no leader is known");
        return agents.poll_now(pods, file).await;
    }

    let mut reports = agents.results(pods);
    let edit = file.map(|file| RedisEdit {
        state: file.operator_state.redis.clone(),
        unverified: file.unverified.clone(),
        ..RedisEdit::default()
    });
    if edit.is_some_and(|edit| edit.is_pending()) {
        tracing::debug!("polls the agents: a Redis edit waits for their tests");
        let answering = pods
            .iter()
            .filter(|pod| reports.get(&pod.uid).and_then(PollResult::status).is_some());
        let answers = agents
            .poll_now(&answering.cloned().collect::<Vec<_>>(), file)
            .await;
        reports.extend(
            answers
                .into_iter()
                .filter(|(_, answer)| answer.status().is_some()),
        );
    }
    reports
}

/// Polls the agents of the unready pods before a restart, and returns whether any has answered.
///
/// A restart must wait for a running migration. The stored answers may be from before the migration began, and there
/// are none just after the operator has started.
pub async fn poll_before_restart(agents: &AgentPoller, observed: &mut ObservedState) -> bool {
    let mut pods: Vec<_> = observed
        .pods
        .iter()
        .filter(|pod| pod.agent_runs && !pod.terminating && !pod.was_ready)
        .cloned()
        .collect();
    // The first pod of a release is the one that migrates.
    pods.sort_by_key(|pod| pod.created);
    pods.truncate(MAX_POLLS_BEFORE_RESTART);

    let mut answers = agents.poll_now(&pods, observed.agent_file.as_ref()).await;
    answers.retain(|_, answer| answer.status().is_some());
    tracing::debug!(
        pods = pods.len(),
        answers = answers.len(),
        "has polled the unready pods: a restart is due"
    );
    let has_answers = !answers.is_empty();
    observed.reports.extend(answers);
    has_answers
}

/// Returns only the pods of a resource and the last answers of their agents. This needs no request.
#[must_use]
pub fn agents(stores: &Stores, agents: &AgentPoller, identity: &ClusterRef) -> ObservedState {
    let pods = pods(stores, identity);
    ObservedState {
        reports: agents.results(&pods),
        leader: agents.leader(&identity.namespace, &identity.name),
        pods,
        ..ObservedState::default()
    }
}

/// Returns whether the ledger is moving to other masters.
fn is_between_masters(file: &AgentFile) -> bool {
    file.election.sets.len() > 1 || file.election.awaits_agents
}

/// Reads a workload. Returns `None` if it does not exist.
///
/// # Errors
/// The API server does not answer, or rejects the request.
pub async fn read_workload(
    client: &Client,
    identity: &ClusterRef,
    reference: &WorkloadRef,
) -> Result<Option<LiveWorkload>, Error> {
    let error = |source: kube::Error| Error::ReadWorkload {
        workload: reference.clone(),
        source: Box::new(source),
    };
    let api = workload_api(client, &identity.namespace, reference);
    let object = api.get_opt(&reference.name).await.map_err(error)?;
    object
        .map(|object| serde_json::to_value(object).map(LiveWorkload))
        .transpose()
        .map_err(|source| error(kube::Error::SerdeError(source)))
}

async fn read_config_map(
    client: &Client,
    identity: &ClusterRef,
    name: &str,
) -> Result<Option<ConfigMap>, Error> {
    Api::<ConfigMap>::namespaced(client.clone(), &identity.namespace)
        .get_opt(name)
        .await
        .map_err(|source| Error::ReadConfigMap {
            name: name.to_owned(),
            source: Box::new(source),
        })
}

/// Parses a file of one of the operator's `ConfigMaps`. Returns `None` if there is no such file.
///
/// An unreadable file is an error. If the operator wrote a new file instead, the state in the old one would be lost.
fn parse<T: serde::de::DeserializeOwned>(map: &ConfigMap, file: &str) -> Result<Option<T>, Error> {
    let has_cluster_label = map.labels().contains_key(CLUSTER_LABEL);
    let text = map.data.as_ref().and_then(|data| data.get(file));
    match text.map(|text| format::read(text)).transpose() {
        // Step 5 reports a foreign `ConfigMap` as a conflict.
        Err(error) if !has_cluster_label => {
            let error = logging::json_error(&error);
            if logging::is_new((map.uid(), file, &error)) {
                let config_map = map.name_any();
                tracing::debug!(
                    config_map,
                    file,
                    error,
                    "ignores a file of a foreign ConfigMap"
                );
            }
            Ok(None)
        }
        read => read.map_err(|source| Error::UnreadableFile {
            name: map.name_any(),
            file: file.to_owned(),
            source,
        }),
    }
}

/// Checks that later steps can read the files of a boot `ConfigMap`. They would otherwise not see the pods' old
/// servers, and an edit would start no move.
fn check_boot(boot: &ConfigMap) -> Result<(), Error> {
    parse::<serde_json::Value>(boot, INJECTED_FIELDS)?;
    for role in parse::<BootFile>(boot, BOOT_FILE)?
        .into_iter()
        .flat_map(|file| file.roles)
    {
        parse::<RoleFile>(boot, &format!("{role}.json"))?;
    }
    Ok(())
}

/// Returns the workloads that the resource has claimed.
#[must_use]
pub fn claimed(stores: &Stores, identity: &ClusterRef) -> BTreeSet<WorkloadRef> {
    let mut claimed = BTreeSet::new();
    claimed_in(
        &stores.deployments,
        WorkloadKind::Deployment,
        identity,
        &mut claimed,
    );
    claimed_in(
        &stores.stateful_sets,
        WorkloadKind::StatefulSet,
        identity,
        &mut claimed,
    );
    claimed_in(
        &stores.daemon_sets,
        WorkloadKind::DaemonSet,
        identity,
        &mut claimed,
    );
    claimed
}

fn claimed_in<K>(
    store: &Store<PartialObjectMeta<K>>,
    kind: WorkloadKind,
    identity: &ClusterRef,
    claimed: &mut BTreeSet<WorkloadRef>,
) where
    K: Resource<DynamicType = ()> + Clone + 'static,
{
    let workloads = store.state_filter(|workload| {
        workload.metadata.namespace.as_deref() == Some(&identity.namespace)
            && workload.labels().get(CLAIMED_BY) == Some(&identity.uid)
    });
    claimed.extend(workloads.iter().map(|workload| WorkloadRef {
        kind,
        name: workload.name_any(),
    }));
}

fn other_clusters<'a>(
    stores: &Stores,
    identity: &ClusterRef,
    workloads: impl Iterator<Item = &'a LiveWorkload>,
) -> BTreeMap<String, String> {
    let with_name = |uid: &str| {
        let other = stores.clusters.find(|other| {
            other.meta().uid.as_deref() == Some(uid)
                && other.meta().namespace.as_deref() == Some(&identity.namespace)
        });
        Some((uid.to_owned(), other?.name_any()))
    };
    workloads
        .filter_map(LiveWorkload::claimed_by)
        .filter(|uid| *uid != identity.uid)
        .filter_map(with_name)
        .collect()
}

fn config_maps(stores: &Stores, identity: &ClusterRef) -> ConfigMaps {
    stores
        .config_maps
        .of_cluster(&identity.namespace, &identity.name)
        .into_iter()
        .map(|map| (map.name_any(), map))
        .collect()
}

/// Returns the pods of a resource that have not terminated.
#[must_use]
pub fn pods(stores: &Stores, identity: &ClusterRef) -> Vec<AgentPod> {
    agent_pods(&stores.pods.of_cluster(&identity.namespace, &identity.name))
}

fn agent_pods(stored: &[Pod]) -> Vec<AgentPod> {
    let mut pods: Vec<_> = stored
        .iter()
        .filter_map(|pod| AgentPod::of(pod, Timestamp::now()))
        .collect();
    pods.sort_by(|one, other| one.name.cmp(&other.name));
    pods
}

fn evicted_pods(stored: &[Pod]) -> Vec<AgentPod> {
    let now = Timestamp::now();
    let mut evicted: Vec<_> = stored
        .iter()
        .filter_map(|pod| AgentPod::recently_evicted(pod, now))
        .collect();
    evicted.sort_by(|one, other| one.name.cmp(&other.name));
    evicted
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_unreadable_file_of_the_operator_is_an_error_and_not_absent() {
        let map = |labels| -> ConfigMap {
            let metadata = json!({"name": "shop-agent", "labels": labels});
            serde_json::from_value(json!({"metadata": metadata, "data": {AGENT_FILE: "{"}}))
                .unwrap()
        };
        let own = map(json!({CLUSTER_LABEL: "shop"}));
        let error = parse::<AgentFile>(&own, AGENT_FILE).unwrap_err();
        assert_eq!(error.reason(), "UnreadableFile");
        assert!(matches!(parse::<AgentFile>(&own, LEADER_FILE), Ok(None)));
        assert!(matches!(
            parse::<AgentFile>(&map(json!({})), AGENT_FILE),
            Ok(None)
        ));
    }
}
