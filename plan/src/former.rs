//! Forms of release `21eef43` (format 1). No other file of this crate knows them.

use cabloy_crds::{
    former::is_format_1,
    names::{AGENT_CONTAINER, BOOT_DIR, BOOT_FILE},
    object_names::{
        BOOT_CONFIG_MAP, BOOT_VOLUME, CLAIMED_BY, CLUSTER_LABEL, SECRETS_CHANGED_AT, SECRETS_VOLUME,
    },
};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};

/// Annotation of a pod template whose `preStop` hook was injected.
const PAUSE: &str = "cabloy.io/pause";

const NO_TOKEN_VOLUME: &str = "cabloy-no-token";

/// Returns the claim of a workload. It was an annotation.
pub(crate) fn claim(workload: &Value) -> Option<&str> {
    workload["metadata"]["annotations"][CLAIMED_BY].as_str()
}

fn has_format_1(boot: &ConfigMap) -> bool {
    let text = boot.data.as_ref().and_then(|data| data.get(BOOT_FILE));
    let file = text.and_then(|text| serde_json::from_str(text).ok());
    file.is_some_and(|file| is_format_1(&file))
}

/// Finds the injected fields by their names. A boot `ConfigMap` of format 1 does not list them.
pub(crate) fn injected_fields(workload: &Value, boot: Option<&ConfigMap>) -> Option<Value> {
    let template = &workload["spec"]["template"];
    let (metadata, pod) = (&template["metadata"], &template["spec"]);
    let is_our_volume = |item: &Value| {
        let name = item["name"].as_str().unwrap_or_default();
        let names = [
            BOOT_VOLUME,
            SECRETS_VOLUME,
            NO_TOKEN_VOLUME,
            "cabloy-signing",
            "cabloy-state",
            "cabloy-config",
        ];
        names.contains(&name) || name.starts_with("cabloy-app-config-")
    };
    let items = |list: &Value, wanted: &dyn Fn(&Value) -> bool| {
        let items = list.as_array().into_iter().flatten();
        items.filter(|it| wanted(it)).cloned().collect::<Vec<_>>()
    };
    let has_pause = !metadata["annotations"][PAUSE].is_null();
    let is_former = match boot {
        Some(boot) => has_format_1(boot),
        None => {
            has_pause || !items(&pod["volumes"], &|it| it["name"] == NO_TOKEN_VOLUME).is_empty()
        }
    };
    if !is_former {
        return None;
    }
    let app = |container: &Value| {
        let mounts = items(&container["volumeMounts"], &is_our_volume);
        let env = items(&container["env"], &|it| {
            let is_preload = it["value"]
                .as_str()
                .is_some_and(|it| it.starts_with(&format!("--require {BOOT_DIR}/")));
            it["name"] == "CABLOY_BOOT_DIR" || it["name"] == "NODE_OPTIONS" && is_preload
        });
        let mut app = json!({ "name": container["name"], "env": env, "volumeMounts": mounts });
        if has_pause {
            app["lifecycle"] = json!({ "preStop": container["lifecycle"]["preStop"] });
        }
        mounts
            .iter()
            .any(|it| it["name"] == BOOT_VOLUME)
            .then_some(app)
    };
    let annotations = [BOOT_CONFIG_MAP, SECRETS_CHANGED_AT, PAUSE]
        .map(|it| (it, metadata["annotations"][it].clone()));
    Some(json!({
        "metadata": {
            "labels": { CLUSTER_LABEL: metadata["labels"][CLUSTER_LABEL] },
            "annotations": Value::from_iter(annotations),
        },
        "spec": {
            "initContainers": items(&pod["initContainers"], &|it| it["name"] == AGENT_CONTAINER),
            "containers": pod["containers"].as_array().into_iter().flatten().filter_map(app).collect::<Value>(),
            "volumes": items(&pod["volumes"], &is_our_volume),
        },
    }))
}
