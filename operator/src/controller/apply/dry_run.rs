//! Checks with a dry run whether the API server would admit the pods of a changed workload.
//!
//! The API server can admit a workload and later refuse its pods. With the strategy Recreate, the old pods are gone by
//! then.

use cabloy_plan::items_of;
use cabloy_plan::{ClusterRef, LiveWorkload, is_quota_used_up};
use k8s_openapi::api::core::v1::Pod;
use kube::{
    Api, Client,
    api::{ApiResource, DynamicObject, ObjectMeta, PostParams, TypeMeta},
};
use serde_json::{Value, json};

use crate::{api_error::refusal, logging};

/// Result of the check, with the message of the API server.
pub(super) enum Admission {
    Admitted,
    /// The change is the cause of a refusal.
    Refused(String),
    /// The refusal may have another cause than the change.
    Unknown(String),
}

/// Checks a pod of `template`, which is to replace the template of `live`.
pub(super) async fn check(
    client: &Client,
    identity: &ClusterRef,
    live: &LiveWorkload,
    template: &Value,
) -> kube::Result<Admission> {
    let api = Api::namespaced_with(
        client.clone(),
        &identity.namespace,
        &ApiResource::erase::<Pod>(&()),
    );
    let Some(message) = refused(&api, live, template).await? else {
        return Ok(Admission::Admitted);
    };
    // An exhausted quota need not block the rollout, because old pods free their share when they end. The API server
    // checks quotas last, so all other checks have passed.
    if is_quota_used_up(&message) {
        return Ok(Admission::Unknown(message));
    }
    // If the current template is refused too, the change is not the cause. The operator may lack the right to create
    // pods, or a policy may admit only pods of Kubernetes' own controllers.
    match refused(&api, live, &live.0["spec"]["template"]).await? {
        Some(current) if !is_quota_used_up(&current) => Ok(Admission::Unknown(message)),
        _ => Ok(Admission::Refused(message)),
    }
}

/// Returns the message with which the API server refuses a pod of this template.
async fn refused(
    api: &Api<DynamicObject>,
    live: &LiveWorkload,
    template: &Value,
) -> kube::Result<Option<String>> {
    let mut spec = template["spec"].clone();
    // A StatefulSet adds a volume for each of its claims.
    for claim in items_of(&live.0["spec"]["volumeClaimTemplates"]) {
        let name = &claim["metadata"]["name"];
        let volume = json!({ "name": name, "persistentVolumeClaim": { "claimName": name } });
        let others = items_of(&spec["volumes"]).filter(|other| other["name"] != *name);
        spec["volumes"] = others.cloned().chain([volume]).collect();
    }
    let metadata =
        serde_json::from_value(template["metadata"].clone()).map_err(kube::Error::SerdeError)?;
    let pod = DynamicObject {
        types: Some(TypeMeta::resource::<Pod>()),
        metadata: ObjectMeta {
            // A random name would change the message, and so the status, at each attempt.
            name: live.0["metadata"]["name"]
                .as_str()
                .map(|name| format!("{name}-cabloy-dry-run")),
            ..metadata
        },
        data: json!({ "spec": spec }),
    };
    let parameters = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    match api.create(&parameters, &pod).await {
        Ok(_) => Ok(None),
        Err(error) => match refusal(&error) {
            Some(message) => {
                if logging::is_new((live.uid(), message)) {
                    let pod = pod.metadata.name.as_deref();
                    tracing::debug!(pod, error = message, "the dry run of a pod is refused");
                }
                Ok(Some(message.to_owned()))
            }
            None => Err(error),
        },
    }
}
