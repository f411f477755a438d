//! Removes the injected fields from workloads, as far as [`plan_removal`] allows.

use cabloy_crds::resource::DeletionPolicy;
use cabloy_model::{
    files::format::Format,
    names::BOOT_FILE,
    object_names::{CLAIMED_BY, CLUSTER_LABEL, FIELD_MANAGER, KEPT_SETTINGS, ON_DELETION},
};
use cabloy_plan::{
    ClusterRef, InjectedFields, LiveWorkload, ObservedState, Removal, WorkloadRef, plan_removal,
};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, Client, api::PostParams};
use serde_json::{Value, json};

use super::{
    Error,
    workloads::{replace, to_live},
};
use crate::{controller::dereference::workload_api, logging};

/// Maximum number of retries after a conflict with another write to the workload.
const CONFLICT_RETRIES: usize = 5;

/// Result of a removal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Removed {
    /// The workload is gone, or belongs to another resource.
    Nothing,
    /// A switchover must end first.
    NotYet,
    /// The workload keeps its settings. The text says what to do about them.
    Agent(String),
    /// The workload is as its owner wrote it.
    Everything,
    /// The workload is as its owner wrote it, because an annotation asks for that. But the app's own settings do not
    /// lead to its data. The text names the servers that have the data.
    EverythingDespiteData(String),
}

/// Removal from one workload.
pub struct Release<'a> {
    pub client: &'a Client,
    /// Resource that has claimed the workload. The UID is empty if the resource is gone, and the workload has only kept
    /// its settings.
    pub identity: &'a ClusterRef,
    pub reference: &'a WorkloadRef,
    pub policy: Option<DeletionPolicy>,
    pub observed: &'a ObservedState,
}

impl Release<'_> {
    /// Removes the fields, if the resource still claims the workload.
    ///
    /// # Errors
    /// The API server does not answer, or rejects the change.
    pub async fn run(&self) -> Result<Removed, Error> {
        let failed = |source: kube::Error| Error::WithdrawWorkload {
            workload: self.reference.clone(),
            source: Box::new(source),
        };
        for _ in 0..CONFLICT_RETRIES {
            match self.try_once().await {
                // Kubernetes writes the status of a workload during a rollout.
                Err(kube::Error::Api(status)) if status.is_conflict() => {
                    tracing::debug!(workload = %self.reference, "retries after a conflict");
                }
                removed => return removed.map_err(failed),
            }
        }
        self.try_once().await.map_err(failed)
    }

    async fn try_once(&self) -> kube::Result<Removed> {
        let Self {
            client,
            identity,
            reference,
            policy,
            observed,
        } = *self;
        let api = workload_api(client, &identity.namespace, reference);
        let Some(object) = api.get_opt(&reference.name).await? else {
            tracing::debug!(workload = %reference, "the workload is already deleted");
            return Ok(Removed::Nothing);
        };
        let live = to_live(object)?;
        let is_ours = match live.claimed_by() {
            Some(uid) => uid == identity.uid,
            None => {
                live.refuses_injection()
                    && live.0["metadata"]["annotations"][KEPT_SETTINGS].is_string()
            }
        };
        if !is_ours {
            tracing::debug!(workload = %reference, "leaves the workload alone: the claim is gone");
            return Ok(Removed::Nothing);
        }

        let config_maps = Api::<ConfigMap>::namespaced(client.clone(), &identity.namespace);
        let boot = match live.boot() {
            Some(name) => config_maps.get_opt(name).await?,
            None => None,
        };
        check_format(reference, &live, boot.as_ref())?;

        let mut wanted = without_injection(&live, boot.as_ref());
        let removal = plan_removal(
            identity,
            (reference, &live),
            boot.as_ref(),
            policy,
            observed,
        );
        let removed = match removal.map_err(kube::Error::SerdeError)? {
            Removal::AwaitsSwitchover => {
                tracing::debug!(workload = %reference, "waits: a switchover may commit");
                return Ok(Removed::NotYet);
            }
            Removal::Everything => {
                tracing::info!(workload = %reference, "removes the injected fields");
                Removed::Everything
            }
            Removal::EverythingDespiteData(servers) => {
                tracing::info!(workload = %reference, "removes the fields that lead to the data");
                Removed::EverythingDespiteData(servers)
            }
            Removal::Agent(kept) => {
                tracing::info!(workload = %reference, "removes the agent, and keeps the settings");
                let parameters = PostParams {
                    field_manager: Some(FIELD_MANAGER.to_owned()),
                    ..PostParams::default()
                };
                match config_maps.create(&parameters, &kept.config_map).await {
                    // The name contains a hash of the contents, so an existing `ConfigMap` is the same.
                    Err(kube::Error::Api(status)) if status.is_already_exists() => {}
                    created => drop(created?),
                }
                kept.fields.add_to(&mut wanted["spec"]["template"]);
                wanted["metadata"]["annotations"][KEPT_SETTINGS] = json!(kept.advice);
                Removed::Agent(kept.advice)
            }
        };
        replace(&api, &reference.name, &live, &wanted).await?;
        Ok(removed)
    }
}

/// Fails if `boot.json` has a newer format, which this operator might misread.
fn check_format(
    reference: &WorkloadRef,
    live: &LiveWorkload,
    boot: Option<&ConfigMap>,
) -> kube::Result<()> {
    let file = boot.and_then(|map| map.data.as_ref()?.get(BOOT_FILE));
    match file.map(|text| serde_json::from_str(text)) {
        Some(Ok(file)) => Format::check(&file).map_err(kube::Error::SerdeError)?,
        Some(Err(error)) => {
            let error = logging::json_error(&error);
            if logging::is_new((live.uid(), &error)) {
                tracing::warn!(workload = %reference, error, "{BOOT_FILE} cannot be parsed");
            }
        }
        None => {}
    }
    Ok(())
}

/// Returns the workload as its owner wrote it.
fn without_injection(live: &LiveWorkload, boot: Option<&ConfigMap>) -> Value {
    let mut workload = live.0.clone();
    if let Some(fields) = InjectedFields::of(live, boot) {
        fields.remove_from(&mut workload);
    }
    for field in ["/metadata/labels", "/metadata/annotations"] {
        if let Some(entries) = workload.pointer_mut(field).and_then(Value::as_object_mut) {
            entries.retain(|name, _| {
                ![CLAIMED_BY, CLUSTER_LABEL, KEPT_SETTINGS, ON_DELETION].contains(&name.as_str())
            });
        }
    }
    workload
}
