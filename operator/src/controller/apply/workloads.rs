//! Adds the injected fields to workloads.

use std::collections::HashMap;

use cabloy_model::{
    object_names::{FIELD_MANAGER, KEPT_SETTINGS},
    syntax::digest::hex,
};
use cabloy_plan::{
    Blocked, ClusterRef, LiveWorkload, ObservedState, WorkloadNotice, WorkloadRef, earlier_release,
};
use kube::{
    Api, Client,
    api::{DynamicObject, Patch, PatchParams},
};
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::{
    Error, WorkloadOutcome,
    dry_run::{self, Admission},
    log_refusal,
    ownership::owns_exactly,
};
use crate::{
    api_error::refusal,
    controller::dereference::{revisions, workload_api},
};

/// Last patch of each workload, by its UID. An equal patch need not be sent again.
#[derive(Debug, Default)]
pub(super) struct AppliedPatches(Mutex<HashMap<String, AppliedPatch>>);

#[derive(Clone, Debug, Default)]
struct AppliedPatch {
    hash: String,
    /// Generation of the workload after the patch.
    generation: i64,
    /// Reason why the pods of the running rollout were not checked.
    unchecked: Option<String>,
}

impl AppliedPatches {
    fn get(&self, uid: &str) -> AppliedPatch {
        self.0.lock().get(uid).cloned().unwrap_or_default()
    }

    fn insert(&self, uid: &str, patch: AppliedPatch) {
        self.0.lock().insert(uid.to_owned(), patch);
    }
}

/// Write to one workload.
pub(super) struct Write<'a> {
    pub client: &'a Client,
    pub identity: &'a ClusterRef,
    pub reference: &'a WorkloadRef,
    pub observed: &'a ObservedState,
}

impl Write<'_> {
    /// Applies the injected fields, unless the workload has them. Also returns the number of writes.
    ///
    /// `template` is the pod template with the fields, if these are new or have changed.
    pub(super) async fn apply(
        &self,
        patches: &AppliedPatches,
        patch: &Value,
        template: Option<Value>,
        mut notes: Vec<WorkloadNotice>,
    ) -> Result<(WorkloadOutcome, usize), Error> {
        let Self {
            client,
            identity,
            reference,
            observed,
        } = *self;
        let failed = |source| Error::ApplyWorkload {
            workload: reference.clone(),
            source: Box::new(source),
        };
        let before = observed
            .live(reference)
            .unwrap_or(&LiveWorkload(Value::Null));
        let mut last = patches.get(before.uid());
        let hash = hex(&[patch.to_string().as_bytes()], 64);

        let is_sent = last.hash == hash && last.generation == before.generation();
        let is_applied = template.is_none() && owns_exactly(before, patch);
        // A change of labels or annotations does not raise the generation, so `is_sent` does not notice it.
        let is_up_to_date = (is_sent || is_applied) && !lacks_metadata(before, patch);

        let live = if is_up_to_date {
            tracing::debug!(workload = %reference, "leaves the workload alone: it is up to date");
            // The reconciliation that wrote the workload has already published the Event for this notice. Publishing it
            // again would cost a request in each reconciliation.
            notes.retain(|notice| *notice != WorkloadNotice::ImageNodeOptions);
            before.clone()
        } else {
            let reason = if template.is_some() {
                "the injected fields are new or have changed"
            } else {
                "its metadata or the ownership of the fields differs"
            };
            tracing::debug!(workload = %reference, reason, "the workload needs a write");

            let has_pods = before.progress(reference.kind).total > 0;
            if has_pods && let Some(template) = &template {
                let admission = dry_run::check(client, identity, before, template).await;
                last.unchecked = match admission.map_err(failed)? {
                    Admission::Admitted => None,
                    Admission::Unknown(message) => Some(message),
                    Admission::Refused(message) => {
                        let blocked = Blocked::PodsRefused(message);
                        return Ok((WorkloadOutcome::NotApplied(blocked), 0));
                    }
                };
            }

            let mut live = match self.send(before, patch, template).await {
                Ok(live) => live,
                Err(error) => {
                    let Some(message) = refusal(&error) else {
                        return Err(failed(error));
                    };
                    log_refusal(&identity.uid, &reference.to_string(), message);
                    let blocked = Blocked::WorkloadRefused(message.to_owned());
                    return Ok((WorkloadOutcome::NotApplied(blocked), 0));
                }
            };
            live.add_rollouts(reference, &observed.rollouts);
            last.hash = hash;
            last.generation = live.generation();

            let adds_revision = live.0["spec"]["template"] != before.0["spec"]["template"];
            if adds_revision && let Some(revision) = self.earlier_release(&live).await {
                notes.push(WorkloadNotice::EarlierRelease(revision));
            }
            live
        };

        // A finished rollout shows that the pods are admitted.
        if last.unchecked.is_some() && live.is_rolled_out(reference.kind) {
            last.unchecked = None;
        }
        if let Some(message) = &last.unchecked {
            notes.insert(0, WorkloadNotice::PodsNotChecked(message.clone()));
        }
        patches.insert(live.uid(), last);

        let writes = usize::from(live.resource_version() != before.resource_version());
        Ok((WorkloadOutcome::Applied { live, notes }, writes))
    }

    async fn send(
        &self,
        live: &LiveWorkload,
        patch: &Value,
        template: Option<Value>,
    ) -> kube::Result<LiveWorkload> {
        let api = workload_api(self.client, &self.identity.namespace, self.reference);
        let name = &self.reference.name;
        let mut patch = patch.clone();
        if let Some(template) = template
            && live.shares_injected_fields()
        {
            // A server-side apply would not remove old injected fields that another manager owns too.
            // So one write replaces them, and the pods roll once. The apply below then only takes the ownership.
            let mut wanted = live.0.clone();
            wanted["spec"]["template"] = template;
            if let Some(annotations) = wanted
                .pointer_mut("/metadata/annotations")
                .and_then(Value::as_object_mut)
            {
                annotations.remove(KEPT_SETTINGS);
            }
            let replaced = replace(&api, name, live, &wanted).await?;
            if let Some(version) = patch["metadata"].get_mut("resourceVersion") {
                *version = json!(replaced.metadata.resource_version);
            }
        }

        // Forces ownership. The workload's owner does not use these names. Another manager owns these fields only if it
        // wrote back a copy of the workload.
        let parameters = PatchParams::apply(FIELD_MANAGER).force();
        to_live(api.patch(name, &parameters, &Patch::Apply(patch)).await?)
    }

    /// Returns the revision of the release before the current one.
    ///
    /// The write has succeeded, so a failure is only logged.
    async fn earlier_release(&self, live: &LiveWorkload) -> Option<u64> {
        let templates =
            revisions::templates(self.client, self.identity, self.reference.kind, live).await;
        let templates =
            templates.inspect_err(|error| tracing::warn!(%error, "revisions cannot be listed"));
        earlier_release(live, &templates.ok()?)
    }
}

/// Returns whether a workload lacks a label or an annotation of the patch.
fn lacks_metadata(live: &LiveWorkload, patch: &Value) -> bool {
    ["labels", "annotations"].iter().any(|map| {
        patch["metadata"][map]
            .as_object()
            .into_iter()
            .flatten()
            .any(|(name, value)| live.0["metadata"][map][name] != *value)
    })
}

pub(super) fn to_live(object: DynamicObject) -> kube::Result<LiveWorkload> {
    let object = serde_json::to_value(object).map_err(kube::Error::SerdeError)?;
    Ok(LiveWorkload(object))
}

/// Changes a workload to `wanted`, also in fields of other managers. It uses one patch, so the pods roll once.
pub(super) async fn replace(
    api: &Api<DynamicObject>,
    name: &str,
    live: &LiveWorkload,
    wanted: &Value,
) -> kube::Result<DynamicObject> {
    let mut patch = merge_patch(&live.0, wanted);
    if patch.get("spec").is_some() {
        patch["metadata"]["resourceVersion"] = json!(live.resource_version());
    }
    let parameters = PatchParams {
        field_manager: Some(FIELD_MANAGER.to_owned()),
        ..PatchParams::default()
    };
    api.patch(name, &parameters, &Patch::Merge(patch)).await
}

/// Returns the JSON merge patch that turns `before` into `after`.
fn merge_patch(before: &Value, after: &Value) -> Value {
    let Value::Object(old) = before else {
        return after.clone();
    };
    let Value::Object(new) = after else {
        return after.clone();
    };
    let removed = old.keys().filter(|key| !new.contains_key(*key));
    let changed = new
        .iter()
        .filter(|(key, value)| old.get(*key) != Some(value))
        .map(|(key, value)| {
            let before = old.get(key).unwrap_or(&Value::Null);
            (key.clone(), merge_patch(before, value))
        });
    removed
        .map(|key| (key.clone(), Value::Null))
        .chain(changed)
        .collect()
}
