//! Reads what earlier releases have stored in workloads and `ConfigMaps`. No other file of this crate knows their forms.

use std::collections::{BTreeMap, BTreeSet};

use crate::json::items_of;
use cabloy_crds::{former::task_text, resource::schedule::StartupTask};
use cabloy_model::{
    files::agent_config::{AgentFile, Startup},
    former::is_format_1,
    names::BOOT_FILE,
    object_names::{CLAIMED_BY, CONTAINER_INPUTS},
    redis_client::{ClientEndpoint, Endpoint},
    redis_edit::RoleConnection,
    task_id::TaskRevision,
};
use k8s_openapi::api::core::v1::ConfigMap;
use kube_core::ResourceExt as _;
use serde_json::Value;

/// Annotation of a pod template whose `preStop` hook was injected.
const PAUSE: &str = "cabloy.io/pause";

const NO_TOKEN_VOLUME: &str = "cabloy-no-token";

/// Script by which a boot `ConfigMap` of 0.5.0 differs from earlier ones. The tag of the agent can be any text.
pub const SCRIPT_SINCE_0_5: &str = "schedule-rules.cjs";

/// Returns the roles whose prefix the preload of a Vona app replaces. Up to 0.4.0, it does so for each with sentinels.
pub(crate) fn fixed_prefixes(boot: &ConfigMap, connections: &[RoleConnection]) -> BTreeSet<String> {
    let files = boot.data.as_ref();
    if files.is_some_and(|files| files.contains_key(SCRIPT_SINCE_0_5)) {
        return BTreeSet::new();
    }
    connections
        .iter()
        .filter(|connection| {
            matches!(
                connection.client.endpoint,
                ClientEndpoint::Known(Endpoint::Sentinel { .. })
            )
        })
        .map(|connection| connection.role.clone())
        .collect()
}

/// Returns whether a boot `ConfigMap` was rendered for containers with this digest.
///
/// Releases up to 0.6.0 have stored no such digest. That counts as the same, so that the upgrade restarts no pod. The
/// workload gets the new fields with its next restart.
pub(crate) fn has_container_inputs(boot: &ConfigMap, digest: &str) -> bool {
    boot.annotations()
        .get(CONTAINER_INPUTS)
        .is_none_or(|stored| stored == digest)
}

/// Returns the claim that an earlier release has written as an annotation of the workload.
pub(crate) fn claim(workload: &Value) -> Option<&str> {
    workload["metadata"]["annotations"][CLAIMED_BY].as_str()
}

fn has_format_1(boot: &ConfigMap) -> bool {
    let text = boot.data.as_ref().and_then(|data| data.get(BOOT_FILE));
    let file = text.and_then(|text| serde_json::from_str(text).ok());
    file.is_some_and(|file| is_format_1(&file))
}

/// Finds the injected fields of a pod template by their names. A boot `ConfigMap` of format 1 does not list them.
/// `by_names` finds the fields of the current format. Its argument is whether the `preStop` hook is ours.
pub(crate) fn injected_fields(
    template: &Value,
    boot: Option<&ConfigMap>,
    by_names: impl Fn(bool) -> Value,
) -> Option<Value> {
    let pause = &template["metadata"]["annotations"][PAUSE];
    let no_token =
        items_of(&template["spec"]["volumes"]).find(|volume| volume["name"] == NO_TOKEN_VOLUME);
    let is_former = match boot {
        Some(boot) => has_format_1(boot),
        None => !pause.is_null() || no_token.is_some(),
    };
    if !is_former {
        return None;
    }

    let mut fields = by_names(!pause.is_null());
    fields["metadata"]["annotations"][PAUSE] = pause.clone();
    fields["spec"]["volumes"]
        .as_array_mut()?
        .extend(no_token.cloned());
    Some(fields)
}

/// Returns the texts of a startup task that earlier releases have hashed to name its revision.
///
/// Format 1 used other field names, and operators up to 0.2.0 hashed no rollout for the tag `latest`. A task that has
/// run under such a name must not run again.
pub(crate) fn task_texts(task: Option<&StartupTask>) -> serde_json::Result<Vec<String>> {
    let mut texts = Vec::from_iter(task.map(task_text).transpose()?);
    texts.push(serde_json::to_string(&task)?);
    Ok(texts)
}

/// Returns the stored digests of each startup task, by its revisions.
///
/// A file of a release up to 0.6.0 names no resource, and has its digests in another field. Its digest of the tag
/// `latest` covers the rollout too, so those of the current revisions are left out, and the caller computes them again.
pub(crate) fn startup_digests(file: &AgentFile) -> BTreeMap<String, BTreeMap<String, String>> {
    if file.resource.is_some() {
        return file.operator_state.startup_digests.clone();
    }

    let mut digests = file.operator_state.startup_inputs.clone();
    let current = file.revisions.values().filter(|pods| !pods.outdated);
    for (task, text) in current.flat_map(|pods| &pods.startups) {
        let of_task = digests.entry(task.clone()).or_default();
        of_task.remove(TaskRevision::parse(text).code);
    }
    digests
}

/// Returns whether a stored task has these settings. The fields that earlier files lack are no edit.
pub(crate) fn has_same_settings(stored: &Startup, task: &Startup) -> bool {
    let stored = Startup {
        has_default_retry: task.has_default_retry,
        default_timeout_ms: task.default_timeout_ms,
        block_key: task.block_key.clone(),
        ..stored.clone()
    };
    stored == *task
}
