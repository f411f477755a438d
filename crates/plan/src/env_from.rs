//! Finds the containers whose `envFrom` sets `NODE_OPTIONS` from a `ConfigMap`.
//!
//! The operator's variable would replace those flags, so it ends with a reference to them. Kubelet leaves a reference to
//! a missing variable as it is, and Node.js then ignores the flags that a start script adds. So the key must exist.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::{
    injected_fields::InjectedFields, json::items_of, observed::ObservedState,
    workload::LiveWorkload,
};

const NODE_OPTIONS: &str = "NODE_OPTIONS";

/// Returns each `ConfigMap` in a container's `envFrom`, with the key that would become `NODE_OPTIONS`.
fn sources(container: &Value) -> impl Iterator<Item = (&str, &'static str)> {
    items_of(&container["envFrom"]).filter_map(|source| {
        let key = NODE_OPTIONS.strip_prefix(source["prefix"].as_str().unwrap_or_default())?;
        Some((source["configMapRef"]["name"].as_str()?, key))
    })
}

/// Returns the names of the `ConfigMaps` that [`ObservedState::env_keys`] needs for a workload.
pub fn env_config_maps(live: &LiveWorkload) -> impl Iterator<Item = &str> {
    let all = live.containers().iter().flat_map(sources);
    all.map(|(name, _)| name)
}

/// Returns the names of the containers that have such flags. `stored` are the fields that the workload has now.
pub(crate) fn containers_with_flags(
    live: &LiveWorkload,
    stored: Option<&InjectedFields>,
    observed: &ObservedState,
) -> BTreeSet<String> {
    let with_flags = |container: &Value| {
        let name = container["name"].as_str()?;
        let has_flags = sources(container).any(|(map, key)| match observed.env_keys.get(map) {
            Some(keys) => keys.contains(key),
            // A `ConfigMap` that is being replaced must restart no pod.
            None => stored.is_some_and(|fields| fields.appends_flags(name)),
        });
        has_flags.then(|| name.to_owned())
    };
    live.containers().iter().filter_map(with_flags).collect()
}
