//! Reads the revisions of workloads, and the Argo Rollouts that run their templates.

use std::collections::BTreeMap;

use cabloy_crds::resource::workload::WorkloadKind;
use cabloy_model::object_names::{BOOT_CONFIG_MAP, ROLLOUT_HASH};
use cabloy_plan::{ClusterRef, LiveWorkload, ObservedRevision, WorkloadRef};
use k8s_openapi::api::apps::v1::{ControllerRevision, ReplicaSet};
use kube::{
    Api, Client, Resource, ResourceExt as _,
    api::{ApiResource, DynamicObject, GroupVersionKind, ListParams},
};
use serde_json::{Value, json};

use crate::logging;
use crate::watches::{DEPLOYMENT_REVISION, EMPTIED_LIST, ROLLOUT_REVISION, Stores};

type Workloads = BTreeMap<WorkloadRef, Option<LiveWorkload>>;

/// Returns the revisions that the stores have for a resource.
///
/// A revision of an Argo Rollout has the Rollout as its owner. [`of_workloads`] replaces it by the Deployment.
pub(super) fn stored(stores: &Stores, identity: &ClusterRef) -> Vec<ObservedRevision> {
    let namespace = &identity.namespace;
    let name = &identity.name;
    let sets = stores.replica_sets.of_cluster(namespace, name);
    let others = stores.controller_revisions.of_cluster(namespace, name);
    let others = others.iter().filter_map(controller_revision);
    sets.iter().filter_map(replica_set).chain(others).collect()
}

/// Returns the Argo Rollouts that run the template of one of the workloads.
///
/// Most clusters have none, so this lists them only if a Deployment has no replicas, or a Rollout has a revision.
/// Returns `None` if a Rollout has a revision, and the operator may not read it.
pub(super) async fn rollouts(
    client: &Client,
    identity: &ClusterRef,
    workloads: &Workloads,
    revisions: &[ObservedRevision],
) -> kube::Result<Option<Vec<(WorkloadRef, Value)>>> {
    let kind = WorkloadKind::Deployment;
    let has_empty_deployment = workloads
        .iter()
        .filter(|(reference, _)| reference.kind == kind)
        .any(|(_, live)| live.as_ref().is_some_and(|live| live.replicas(kind) == 0));
    let has_revision = revisions.iter().any(|revision| revision.rollout.is_some());
    if !has_empty_deployment && !has_revision {
        return Ok(Some(Vec::new()));
    }
    let resource =
        ApiResource::from_gvk(&GroupVersionKind::gvk("argoproj.io", "v1alpha1", "Rollout"));
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), &identity.namespace, &resource);
    let rollouts = match api.list(&ListParams::default()).await {
        Err(kube::Error::Api(status)) if matches!(status.code, 403 | 404) => {
            // Argo Rollouts is not installed (404), or the operator's role does not include Rollouts (403).
            let is_needed = status.code == 403 && has_revision;
            if logging::is_new((&identity.uid, &status.message, is_needed)) {
                if is_needed {
                    tracing::warn!(error = status.message, "Argo Rollouts cannot be listed");
                } else {
                    tracing::debug!(
                        error = status.message,
                        "assumes that no Argo Rollout exists"
                    );
                }
            }
            if is_needed {
                return Ok(None);
            }
            Vec::new()
        }
        listed => listed?.items,
    };
    let referring = rollouts.iter().filter_map(|rollout| {
        let target = &rollout.data["spec"]["workloadRef"];
        let name = target["name"].as_str()?.to_owned();
        let reference = WorkloadRef { kind, name };
        (target["kind"] == kind.as_str() && workloads.contains_key(&reference))
            .then(|| (reference, json!(rollout)))
    });
    Ok(Some(referring.collect()))
}

/// Returns the revisions that belong to the workloads, directly or through a Rollout, oldest first.
pub(super) fn of_workloads(
    mut revisions: Vec<ObservedRevision>,
    workloads: &Workloads,
    rollouts: &[(WorkloadRef, Value)],
) -> Vec<ObservedRevision> {
    for revision in &mut revisions {
        let rollout = rollouts
            .iter()
            .find(|(_, rollout)| rollout["metadata"]["uid"] == revision.owner);
        if let Some(Some(live)) = rollout.and_then(|(reference, _)| workloads.get(reference)) {
            live.uid().clone_into(&mut revision.owner);
        }
    }
    revisions.retain(|revision| {
        workloads
            .values()
            .flatten()
            .any(|live| live.uid() == revision.owner)
    });
    revisions.sort_by(|one, other| (&one.owner, one.number).cmp(&(&other.owner, other.number)));
    revisions
}

/// Lists all revisions of a workload from the API server, also those without injected fields: number and pod template.
///
/// # Errors
/// The API server does not answer, or rejects the request.
pub async fn templates(
    client: &Client,
    identity: &ClusterRef,
    kind: WorkloadKind,
    live: &LiveWorkload,
) -> kube::Result<Vec<(u64, Value)>> {
    let labels = match_labels(live);
    let selected = ListParams::default().labels(&labels.join(","));
    let resource = match kind {
        WorkloadKind::Deployment => ApiResource::erase::<ReplicaSet>(&()),
        WorkloadKind::StatefulSet | WorkloadKind::DaemonSet => {
            ApiResource::erase::<ControllerRevision>(&())
        }
    };
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), &identity.namespace, &resource);
    let revisions = api.list(&selected).await?.items.into_iter();
    let owned =
        revisions.filter(|revision| owner(revision).is_some_and(|(_, uid)| uid == live.uid()));
    let numbered =
        owned.filter_map(
            |revision| match revision.annotations().get(DEPLOYMENT_REVISION) {
                Some(number) => Some((
                    revision_number(&revision, number)?,
                    revision.data["spec"]["template"].clone(),
                )),
                None => Some((
                    revision.data["revision"].as_u64()?,
                    revision.data["data"]["spec"]["template"].clone(),
                )),
            },
        );
    Ok(numbered.collect())
}

/// Returns the labels by which a workload selects its pods, each as `name=value`.
pub(super) fn match_labels(live: &LiveWorkload) -> Vec<String> {
    live.0["spec"]["selector"]["matchLabels"]
        .as_object()
        .into_iter()
        .flatten()
        .filter_map(|(name, value)| Some(format!("{name}={}", value.as_str()?)))
        .collect()
}

/// Parses the annotation with the number of a revision.
fn revision_number(revision: &impl Resource, annotation: &str) -> Option<u64> {
    let number = annotation.parse();
    if let Err(error) = &number
        && logging::is_new((revision.uid(), annotation))
    {
        let revision = revision.name_any();
        tracing::warn!(revision, %error, "ignores a revision with an invalid number");
    }
    number.ok()
}

/// Returns kind and UID of the object's controller.
fn owner<K: Resource>(object: &K) -> Option<(String, String)> {
    let owner = object
        .owner_references()
        .iter()
        .find(|owner| owner.controller == Some(true))?;
    Some((owner.kind.clone(), owner.uid.clone()))
}

/// Returns the boot `ConfigMap` that the pods of a `ReplicaSet` use.
#[must_use]
pub fn replica_set_boot(set: &ReplicaSet) -> Option<String> {
    set.spec
        .as_ref()?
        .template
        .as_ref()?
        .metadata
        .as_ref()?
        .annotations
        .as_ref()?
        .get(BOOT_CONFIG_MAP)
        .cloned()
}

/// Returns the boot `ConfigMap` that the pods of a `ControllerRevision` use.
#[must_use]
pub fn controller_revision_boot(revision: &ControllerRevision) -> Option<String> {
    revision.data.as_ref()?.0["spec"]["template"]["metadata"]["annotations"][BOOT_CONFIG_MAP]
        .as_str()
        .map(str::to_owned)
}

/// Reads a revision of a Deployment or Rollout from its `ReplicaSet`.
#[must_use]
pub fn replica_set(set: &ReplicaSet) -> Option<ObservedRevision> {
    let template = set.spec.as_ref()?.template.as_ref()?;
    let (kind, owner) = owner(set)?;
    let rollout = (kind == "Rollout").then(|| owner.clone());
    let (hash, number) = match rollout {
        Some(_) => (ROLLOUT_HASH, ROLLOUT_REVISION),
        None => ("pod-template-hash", DEPLOYMENT_REVISION),
    };
    Some(ObservedRevision {
        owner,
        rollout,
        emptied_list: set.annotations().get(EMPTIED_LIST).cloned(),
        hash: set.labels().get(hash)?.clone(),
        // A new ReplicaSet has no number for a moment. The next event contains it.
        number: revision_number(set, set.annotations().get(number)?)?,
        created: set.creation_timestamp().map(|time| time.0),
        boot: replica_set_boot(set),
        ..ObservedRevision::of_pod(&json!(template.spec))
    })
}

/// Reads a revision of a `StatefulSet` or `DaemonSet` from its `ControllerRevision`.
#[must_use]
pub fn controller_revision(revision: &ControllerRevision) -> Option<ObservedRevision> {
    let (kind, owner) = owner(revision)?;
    let template = &revision.data.as_ref()?.0["spec"]["template"];
    Some(ObservedRevision {
        owner,
        rollout: None,
        emptied_list: revision.annotations().get(EMPTIED_LIST).cloned(),
        // Pods of a StatefulSet carry the name of the revision, and pods of a DaemonSet its hash.
        hash: match kind.as_str() {
            "StatefulSet" => revision.name_any(),
            _ => revision.labels().get("controller-revision-hash")?.clone(),
        },
        number: u64::try_from(revision.revision).ok()?,
        created: revision.creation_timestamp().map(|time| time.0),
        boot: controller_revision_boot(revision),
        ..ObservedRevision::of_pod(&template["spec"])
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn revisions_are_read_from_both_kinds_of_history() {
        let set: ReplicaSet = serde_json::from_value(json!({
            "metadata": {
                "name": "web-7d", "labels": {"pod-template-hash": "7d"},
                "annotations": {"deployment.kubernetes.io/revision": "3"},
                "ownerReferences": [{"apiVersion": "apps/v1", "kind": "Deployment", "name": "web", "uid": "w", "controller": true}],
            },
            "spec": {"selector": {}, "template": {
                "metadata": {"annotations": {"cabloy.io/boot": "shop-boot-1"}},
                "spec": {"containers": [{"name": "app", "image": "shop:1"}]},
            }},
        }))
        .unwrap();
        let expected = ObservedRevision {
            owner: "w".into(),
            hash: "7d".into(),
            number: 3,
            boot: Some("shop-boot-1".into()),
            containers: vec![("app".into(), "shop:1".into())],
            ..ObservedRevision::default()
        };
        assert_eq!(replica_set(&set), Some(expected.clone()));
        let revision = |kind: &str| -> ControllerRevision {
            serde_json::from_value(json!({
                "metadata": {
                    "name": "web-7d", "labels": {"controller-revision-hash": "7d"},
                    "ownerReferences": [{"apiVersion": "apps/v1", "kind": kind, "name": "web", "uid": "w", "controller": true}],
                },
                "revision": 3,
                "data": {"spec": {"template": {
                    "metadata": {"annotations": {"cabloy.io/boot": "shop-boot-1"}},
                    "spec": {"containers": [{"name": "app", "image": "shop:1"}]},
                }}},
            }))
            .unwrap()
        };
        assert_eq!(
            controller_revision(&revision("DaemonSet")),
            Some(expected.clone())
        );
        assert_eq!(
            controller_revision(&revision("StatefulSet")),
            Some(ObservedRevision {
                hash: "web-7d".into(),
                ..expected
            })
        );
    }

    #[tokio::test]
    async fn rollouts_that_may_not_be_listed_are_unknown_and_not_absent() {
        let web = WorkloadRef {
            kind: WorkloadKind::Deployment,
            name: "web".into(),
        };
        let workloads = [(
            web,
            Some(LiveWorkload(json!({ "spec": { "replicas": 0 } }))),
        )]
        .into();
        for (code, rollout, expected) in [
            (403, Some("r"), None),
            (403, None, Some(vec![])),
            (404, None, Some(vec![])),
        ] {
            let client =
                crate::fake_api::client(move |_, _, _| crate::fake_api::failure(code, "no"));
            let revision = ObservedRevision {
                rollout: rollout.map(Into::into),
                ..ObservedRevision::default()
            };
            let found = rollouts(&client, &ClusterRef::default(), &workloads, &[revision]).await;
            assert_eq!(found.unwrap(), expected);
        }
    }
}
