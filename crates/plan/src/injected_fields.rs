//! Reads and removes the fields that the operator has added to a pod template.
//!
//! The boot `ConfigMap` stores the fields exactly as they were applied. So any version of the operator can remove them,
//! and removes nothing else. If that `ConfigMap` is lost, the names of the fields identify them.

use cabloy_model::{
    names::{AGENT_CONTAINER, AGENT_PORT, BOOT_DIR, REPLACED_NODE_OPTIONS, STARTED_PATH, WAIT_DIR},
    object_names::{
        APP_CONFIG_VOLUME, BOOT_CONFIG_MAP, BOOT_VOLUME, CLUSTER_LABEL, CONFIG_VOLUME,
        FORMER_SECRETS_VOLUME, HEADER_SECRET_VOLUME, INJECTED_FIELDS, NOTIFY_VOLUME,
        SECRETS_CHANGED_AT, SECRETS_VOLUME, SIGNING_VOLUME, STATE_VOLUME, WAIT_VOLUME,
    },
};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};

use crate::{
    former,
    workload::{LiveWorkload, has_name},
};

/// Kubelet replaces this with the value that `envFrom` has set.
pub(crate) const ENV_FROM_FLAGS: &str = "$(NODE_OPTIONS)";

/// Fields that the operator adds to a pod template.
#[derive(Clone, Debug, PartialEq)]
pub struct InjectedFields(pub Value);

impl InjectedFields {
    /// Reads the fields from a boot `ConfigMap`.
    #[must_use]
    pub fn read(boot: &ConfigMap) -> Option<Self> {
        serde_json::from_str(boot.data.as_ref()?.get(INJECTED_FIELDS)?)
            .ok()
            .map(Self)
    }

    /// Returns the fields in a workload, if it has any. `boot` is the `ConfigMap` that it names.
    #[must_use]
    pub fn of(live: &LiveWorkload, boot: Option<&ConfigMap>) -> Option<Self> {
        let template = &live.0["spec"]["template"];
        if let Some(stored) = boot.and_then(Self::read) {
            return Some(stored);
        }

        let by_names = |has_our_hook| Self::by_names(template, |_| has_our_hook).0;
        if let Some(fields) = former::injected_fields(template, boot, by_names) {
            return Some(Self(fields));
        }

        // The template may name a boot `ConfigMap` that is lost.
        live.boot()?;
        Some(Self::by_names(template, |container| {
            live.has_our_hook(container)
        }))
    }

    /// Finds the fields in a pod template by their names. A `preStop` hook has no name, so `has_our_hook` decides for
    /// the app's container.
    pub(crate) fn by_names(template: &Value, has_our_hook: impl Fn(&str) -> bool) -> Self {
        let metadata = &template["metadata"];
        let pod = &template["spec"];
        let select = |object: &Value, list, is_ours: &dyn Fn(&Value) -> bool| {
            items(object, list)
                .iter()
                .filter(|item| is_ours(item))
                .cloned()
                .collect::<Vec<_>>()
        };
        let app = |container: &Value| {
            let mounts = select(container, "volumeMounts", &is_our_volume);
            mounts
                .iter()
                .find(|mount| has_name(mount, BOOT_VOLUME) || has_name(mount, WAIT_VOLUME))?;
            let env = select(container, "env", &is_our_variable);
            let mut app = json!({ "name": container["name"], "env": env, "volumeMounts": mounts });
            let hook = &container["lifecycle"]["preStop"];
            if has_our_hook(container["name"].as_str()?) && hook["sleep"].is_object() {
                app["lifecycle"] = json!({ "preStop": hook });
            }
            let probe = &container["startupProbe"];
            let path = probe["httpGet"]["path"].as_str().unwrap_or_default();
            if probe["httpGet"]["port"] == AGENT_PORT && path.starts_with(STARTED_PATH) {
                app["startupProbe"] = probe.clone();
            }
            Some(app)
        };
        let annotations = [BOOT_CONFIG_MAP, SECRETS_CHANGED_AT]
            .map(|key| (key, metadata["annotations"][key].clone()));
        // The app's container comes first.
        let mut containers: Vec<_> = items(pod, "containers").iter().filter_map(app).collect();
        containers.sort_by_key(is_waiting);
        let is_agent = |container: &Value| has_name(container, AGENT_CONTAINER);
        Self(json!({
            "metadata": {
                "labels": { CLUSTER_LABEL: metadata["labels"][CLUSTER_LABEL] },
                "annotations": Value::from_iter(annotations),
            },
            "spec": {
                "initContainers": select(pod, "initContainers", &is_agent),
                "containers": containers,
                "volumes": select(pod, "volumes", &is_our_volume),
            },
        }))
    }

    /// Adds the fields to a pod template that has none of them.
    pub fn add_to(&self, template: &mut Value) {
        add(template, &self.0, "");
    }

    /// Returns the agent's container, if there is one.
    #[must_use]
    pub fn agent(&self) -> Option<&Value> {
        self.0.pointer("/spec/initContainers/0")
    }

    /// Returns whether the pods report the flags that `envFrom` sets in `NODE_OPTIONS`.
    pub(crate) fn reports_node_options(&self) -> bool {
        items(&self.0["spec"], "containers")
            .iter()
            .flat_map(|container| items(container, "env"))
            .any(|variable| has_name(variable, REPLACED_NODE_OPTIONS))
    }

    /// Returns whether a further container waits for the migrations.
    pub(crate) fn holds(&self, container: &str) -> bool {
        self.container(container).is_some_and(is_waiting)
    }

    /// Returns whether a container keeps the flags that `envFrom` sets in `NODE_OPTIONS`.
    pub(crate) fn appends_flags(&self, container: &str) -> bool {
        let mut variables = self
            .container(container)
            .into_iter()
            .flat_map(|ours| items(ours, "env"));
        variables.any(|variable| {
            let flags = variable["value"].as_str().unwrap_or_default();
            has_name(variable, "NODE_OPTIONS") && flags.ends_with(ENV_FROM_FLAGS)
        })
    }

    fn container(&self, name: &str) -> Option<&Value> {
        let all = items(&self.0["spec"], "containers");
        all.iter().find(|container| has_name(container, name))
    }

    /// Removes the fields from a workload. Fields that somebody has edited stay.
    pub fn remove_from(&self, workload: &mut Value) {
        let Some(template) = workload.pointer_mut("/spec/template") else {
            return;
        };
        if let Some(metadata) = template.get_mut("metadata")
            && let Some(ours) = self.0.get("metadata")
        {
            remove_entries(metadata, ours, "annotations");
            remove_entries(metadata, ours, "labels");
        }

        let Some(pod) = template.get_mut("spec") else {
            return;
        };
        let Some(ours) = self.0.get("spec") else {
            return;
        };
        // The agent's container is removed even if somebody has edited it, so its name is enough.
        remove_items(pod, ours, "initContainers", has_same_name);
        remove_items(pod, ours, "volumes", contains);
        for ours in items(ours, "containers") {
            let containers = pod.get_mut("containers").and_then(Value::as_array_mut);
            for container in containers
                .into_iter()
                .flatten()
                .filter(|container| has_same_name(container, ours))
            {
                remove_items(container, ours, "env", contains);
                remove_items(container, ours, "volumeMounts", contains);
                remove_entries(container, ours, "lifecycle");
                if let Some(probe) = ours.get("startupProbe")
                    && contains(&container["startupProbe"], probe)
                {
                    remove_key(container, "startupProbe");
                }
            }
        }
    }

    /// Returns the names that the owner of a pod template uses for something else.
    #[must_use]
    pub fn conflicts(&self, template: &Value) -> Vec<String> {
        let mut conflicts = Vec::new();
        for map in ["annotations", "labels"] {
            let ours = self.0["metadata"][map].as_object().into_iter().flatten();
            let existing = &template["metadata"][map];
            let taken = ours.filter(|(name, ours)| {
                existing
                    .get(name.as_str())
                    .is_some_and(|value| value != *ours)
            });
            conflicts.extend(taken.map(|(name, _)| format!("{map}[{name}]")));
        }

        let pod = &template["spec"];
        let ours = &self.0["spec"];
        let mut check = |object: &Value, list: &str, ours: &Value, our_list: &str, key: &str| {
            let taken = items(ours, our_list)
                .iter()
                .filter_map(|ours| ours.get(key))
                .filter(|name| {
                    items(object, list)
                        .iter()
                        .any(|item| item.get(key) == Some(*name))
                });
            conflicts.extend(taken.filter_map(|name| Some(format!("{list}[{}]", name.as_str()?))));
        };
        check(pod, "containers", ours, "initContainers", "name");
        check(pod, "initContainers", ours, "initContainers", "name");
        check(pod, "volumes", ours, "volumes", "name");
        for ours in items(ours, "containers") {
            for container in items(pod, "containers")
                .iter()
                .filter(|container| has_same_name(container, ours))
            {
                check(container, "env", ours, "env", "name");
                check(container, "volumeMounts", ours, "volumeMounts", "mountPath");
            }
        }
        conflicts
    }
}

fn is_our_variable(variable: &Value) -> bool {
    let value = variable["value"].as_str().unwrap_or_default();
    let loads_script = has_name(variable, "NODE_OPTIONS")
        && [BOOT_DIR, WAIT_DIR]
            .iter()
            .any(|dir| value.starts_with(&format!("--require {dir}/")));
    has_name(variable, "CABLOY_BOOT_DIR")
        || has_name(variable, REPLACED_NODE_OPTIONS)
        || loads_script
}

fn is_waiting(container: &Value) -> bool {
    let mounts = items(container, "volumeMounts");
    mounts.iter().any(|mount| has_name(mount, WAIT_VOLUME))
}

fn is_our_volume(item: &Value) -> bool {
    let name = item["name"].as_str().unwrap_or_default();
    let names = [
        BOOT_VOLUME,
        CONFIG_VOLUME,
        FORMER_SECRETS_VOLUME,
        NOTIFY_VOLUME,
        SECRETS_VOLUME,
        SIGNING_VOLUME,
        STATE_VOLUME,
        WAIT_VOLUME,
    ];
    names.contains(&name)
        || name.starts_with(APP_CONFIG_VOLUME)
        || name.starts_with(HEADER_SECRET_VOLUME)
}

/// Adds `ours` to `existing`, which is the value of `key`. Only containers are merged by name.
fn add(existing: &mut Value, ours: &Value, key: &str) {
    match (existing, ours) {
        (Value::Object(existing), Value::Object(ours)) => {
            for (key, ours) in ours {
                add(existing.entry(key).or_insert(Value::Null), ours, key);
            }
        }
        (Value::Array(existing), Value::Array(ours)) if key == "containers" => {
            for container in existing {
                if let Some(ours) = ours
                    .iter()
                    .find(|injected| has_same_name(injected, container))
                {
                    add(container, ours, "");
                }
            }
        }
        (Value::Array(existing), Value::Array(ours)) => existing.extend(ours.iter().cloned()),
        (existing, ours) => *existing = ours.clone(),
    }
}

fn items<'a>(object: &'a Value, list: &str) -> &'a [Value] {
    crate::json::items_of(&object[list]).as_slice()
}

fn has_same_name(one: &Value, other: &Value) -> bool {
    one.get("name") == other.get("name")
}

/// Returns whether a value contains all applied fields. It may contain more, because the API server adds defaults.
fn contains(value: &Value, applied: &Value) -> bool {
    match (value, applied) {
        (Value::Object(value), Value::Object(applied)) => applied
            .iter()
            .all(|(key, applied)| value.get(key).is_some_and(|value| contains(value, applied))),
        (Value::Array(value), Value::Array(applied)) => {
            value.len() == applied.len()
                && value
                    .iter()
                    .zip(applied)
                    .all(|(value, applied)| contains(value, applied))
        }
        _ => value == applied,
    }
}

fn remove_items(
    object: &mut Value,
    ours: &Value,
    list: &str,
    is_ours: impl Fn(&Value, &Value) -> bool,
) {
    let Some(existing) = object.get_mut(list).and_then(Value::as_array_mut) else {
        return;
    };
    existing.retain(|item| !items(ours, list).iter().any(|ours| is_ours(item, ours)));
    if existing.is_empty() {
        remove_key(object, list);
    }
}

fn remove_entries(object: &mut Value, ours: &Value, map: &str) {
    let Some(existing) = object.get_mut(map).and_then(Value::as_object_mut) else {
        return;
    };
    let ours = ours.get(map).and_then(Value::as_object);
    existing.retain(|key, value| {
        !ours
            .and_then(|ours| ours.get(key))
            .is_some_and(|ours| contains(value, ours))
    });
    if existing.is_empty() {
        remove_key(object, map);
    }
}

fn remove_key(object: &mut Value, key: &str) {
    if let Some(object) = object.as_object_mut() {
        object.remove(key);
    }
}

#[cfg(test)]
mod tests;
