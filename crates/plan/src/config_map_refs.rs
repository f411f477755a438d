//! Finds the `ConfigMaps` and keys that the manifest of a workload names.
//!
//! Kubelet starts no container whose `ConfigMap` or key is missing. And a generic app that names the keys of a role
//! provably follows an edit of that role.

use serde_json::Value;

use cabloy_model::object_names::CONFIG_VOLUME;

use crate::json::items_of;
use crate::workload::{LiveWorkload, has_name};

/// Reference of a pod template to a `ConfigMap`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ConfigMapRef<'a> {
    pub name: &'a str,
    /// `None` stands for all keys.
    pub key: Option<&'a str>,
    /// Whether pods start without it.
    pub is_optional: bool,
    pub reader: Reader<'a>,
}

/// Way in which a pod takes the keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reader<'a> {
    /// Variable of a container with this image.
    Variable(&'a Value),
    Volume,
    /// An init container, or `envFrom`, whose variables have names that no app expects.
    Other,
}

impl<'a> ConfigMapRef<'a> {
    fn new(source: &'a Value, key: &'a Value, reader: Reader<'a>) -> Option<Self> {
        Some(Self {
            name: source["name"].as_str()?,
            key: key.as_str(),
            is_optional: source["optional"] == true,
            reader,
        })
    }
}

impl LiveWorkload {
    /// Returns the references in its variables and volumes, without those of the agent.
    pub(crate) fn config_map_refs(&self) -> Vec<ConfigMapRef<'_>> {
        // The object may also be a `CronJob` or a pod.
        let owner = self.0["spec"].get("jobTemplate").unwrap_or(&self.0);
        let pod = &owner["spec"].get("template").unwrap_or(owner)["spec"];
        let mut refs = Vec::new();
        let main = items_of(&pod["containers"])
            .map(|container| (container, Reader::Variable(&container["image"])));
        let init = items_of(&pod["initContainers"]).map(|container| (container, Reader::Other));
        for (container, reader) in main.chain(init) {
            for variable in items_of(&container["env"]) {
                let source = &variable["valueFrom"]["configMapKeyRef"];
                refs.extend(ConfigMapRef::new(source, &source["key"], reader));
            }
            for source in items_of(&container["envFrom"]) {
                refs.extend(ConfigMapRef::new(
                    &source["configMapRef"],
                    &Value::Null,
                    Reader::Other,
                ));
            }
        }

        for volume in items_of(&pod["volumes"]).filter(|volume| !has_name(volume, CONFIG_VOLUME)) {
            for holder in items_of(&volume["projected"]["sources"]).chain([volume]) {
                let source = &holder["configMap"];
                let items: Vec<_> = items_of(&source["items"]).collect();
                if items.is_empty() {
                    refs.extend(ConfigMapRef::new(source, &Value::Null, Reader::Volume));
                }
                for item in items {
                    refs.extend(ConfigMapRef::new(source, &item["key"], Reader::Volume));
                }
            }
        }
        refs
    }

    /// Returns whether its manifest names this `ConfigMap`.
    #[must_use]
    pub fn names_config_map(&self, name: &str) -> bool {
        let refs = self.config_map_refs();
        refs.iter().any(|reference| reference.name == name)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_kind_of_reference_counts_but_that_of_the_agent() {
        let variable = json!({ "configMapKeyRef": { "name": "a", "key": "host" } });
        let projected =
            |name| json!({ "sources": [{ "configMap": { "name": name } }, { "secret": {} }] });
        let pod = json!({
            "containers": [{ "env": [{ "value": "x" }, { "valueFrom": variable }] }],
            "initContainers": [{ "envFrom": [
                { "configMapRef": { "name": "b", "optional": true } },
                { "secretRef": { "name": "secret" } },
            ] }],
            "volumes": [
                { "name": "own", "configMap": { "name": "c", "items": [{ "key": "db" }] } },
                { "name": "all", "projected": projected("d") },
                { "name": CONFIG_VOLUME, "projected": projected("agent") },
            ],
        });
        let live = LiveWorkload(json!({ "spec": { "template": { "spec": pod } } }));
        let as_pod = LiveWorkload(json!({ "spec": pod }));
        assert_eq!(as_pod.config_map_refs(), live.config_map_refs());
        let refs = live.config_map_refs().into_iter();
        let refs: Vec<_> = refs
            .map(|found| (found.name, found.key, found.is_optional))
            .collect();
        assert_eq!(
            refs,
            [
                ("a", Some("host"), false),
                ("b", None, true),
                ("c", Some("db"), false),
                ("d", None, false)
            ]
        );
    }
}
