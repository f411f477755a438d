//! Reads the state of a cluster once, as the operator sees it.

use std::time::Duration;

use cabloy_crds::resource::CabloyCluster;
use cabloy_plan::{ClusterRef, LiveWorkload, ObservedState, Settings, WorkloadRef};
use clap::Parser as _;
use futures::{Stream, StreamExt as _};
use k8s_openapi::api::apps::v1::Deployment;
use kube::{Api, Client, api::ListParams};

use crate::{
    agent_poller::AgentPoller,
    cli::AgentOptions,
    controller::dereference::{self, dereference},
    watches::watch,
};

/// Timeout for reading all workloads of the namespace.
const READ_TIMEOUT: Duration = Duration::from_secs(30);

/// Reason why the state could not be read.
#[derive(Debug, thiserror::Error)]
pub enum ObserveError {
    /// The lists of this namespace were not read in time.
    #[error(
        "not all workloads, revisions, pods and ConfigMaps of namespace {0} could be read: \
         you need the right to list and watch them, as in the role edit"
    )]
    Lists(String),
    /// A single object could not be read.
    #[error(transparent)]
    Object(#[from] dereference::Error),
}

/// Reads all that the operator's decisions about a resource depend on. It changes nothing.
///
/// # Errors
/// The API server does not answer, or the user lacks a right.
pub async fn observe_once(
    client: &Client,
    resource: &CabloyCluster,
) -> Result<(ObservedState, Settings), ObserveError> {
    let identity = ClusterRef::of(&resource.metadata);
    let (stores, watches) = watch(client, Some(&identity.namespace));

    let reading = async {
        futures::join!(
            drain(watches.clusters),
            drain(watches.deployments),
            drain(watches.stateful_sets),
            drain(watches.daemon_sets),
            drain(watches.replica_sets),
            drain(watches.controller_revisions),
            drain(watches.config_maps),
            drain(watches.pods),
        )
    };
    let is_read = tokio::select! {
        ready = tokio::time::timeout(READ_TIMEOUT, stores.ready()) => ready.is_ok(),
        _ = reading => false,
    };
    if !is_read {
        return Err(ObserveError::Lists(identity.namespace));
    }
    let listed: Vec<_> = resource
        .spec
        .workloads
        .iter()
        .map(WorkloadRef::from)
        .collect();
    let observed =
        dereference(client, &stores, &AgentPoller::default(), &identity, &listed).await?;
    let settings = installed_settings(client)
        .await
        .unwrap_or_else(|| injected_settings(&observed));
    Ok((observed, settings))
}

async fn drain(mut events: impl Stream + Unpin) {
    while events.next().await.is_some() {}
}

/// Returns the settings in the arguments of the operator, if the user may see its Deployment.
async fn installed_settings(client: &Client) -> Option<Settings> {
    let parameters = ListParams::default().labels("app.kubernetes.io/name=cabloy-operator");
    let deployments = Api::<Deployment>::all(client.clone())
        .list(&parameters)
        .await
        .inspect_err(|error| {
            tracing::debug!(%error, "the operator's Deployment cannot be read");
        });
    let pod = deployments.ok()?.items.pop()?.spec?.template.spec?;
    let arguments = pod
        .containers
        .into_iter()
        .filter_map(|container| container.args)
        .flatten()
        .filter(|argument| argument.starts_with("--agent-"));
    let options = AgentOptions::try_parse_from([String::new()].into_iter().chain(arguments))
        .inspect_err(|error| {
            tracing::debug!(error = %error.kind(), "the operator's arguments cannot be parsed");
        });
    options.ok().map(Settings::from)
}

/// Returns the settings of the agents that the operator has injected before.
fn injected_settings(observed: &ObservedState) -> Settings {
    let agent = observed
        .workloads
        .values()
        .flatten()
        .find_map(LiveWorkload::agent);
    let settings = agent.and_then(|agent| {
        let (image, version) = agent["image"].as_str()?.rsplit_once(':')?;
        let resources = serde_json::from_value(agent["resources"].clone()).inspect_err(|error| {
            tracing::debug!(%error, "the agent's resources cannot be parsed");
        });
        Some(Settings {
            agent_image: image.to_owned(),
            agent_version: version.to_owned(),
            agent_pull_policy: agent["imagePullPolicy"].as_str()?.to_owned(),
            agent_resources: resources.unwrap_or_default(),
            dashboard_url: None,
        })
    });
    let notifications = observed
        .agent_file
        .iter()
        .flat_map(|file| &file.notifications)
        .next();
    let pages = notifications.and_then(|notifications| notifications.dashboard.as_ref());
    Settings {
        dashboard_url: pages.and_then(|pages| Some(pages.rsplit_once('/')?.0.to_owned())),
        ..settings.unwrap_or_default()
    }
}
