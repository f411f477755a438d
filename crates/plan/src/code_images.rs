//! Finds the images that bring code into a container, beside the container's own image.
//!
//! An app may run in a plain image of Node.js, and get its code from an image volume, or from an init container that
//! copies it into a volume. A new tag there is a new release, and needs its migration. Nothing shows what an image has
//! in it, so each image counts that can write to a volume of the container before that starts.

use std::collections::BTreeSet;

use cabloy_model::names::AGENT_CONTAINER;
use serde_json::{Value, json};

use crate::json::items_of;
use crate::workload::has_name;

/// Kinds of volumes that only kubelet writes.
const READ_ONLY_KINDS: [&str; 5] = ["configMap", "secret", "projected", "downwardAPI", "image"];

/// Returns the images that bring files into a container of `pod`, which is the spec of a pod.
pub(crate) fn of(pod: &Value, container: &Value) -> BTreeSet<String> {
    let mut images = Vec::new();
    for mount in items_of(&container["volumeMounts"]) {
        images.extend(volume_image(pod, mount));
        for filler in fillers(pod, mount) {
            images.extend(filler["image"].as_str());
            // An image without a shell cannot copy its files, so another one copies them from an image volume.
            let sources = items_of(&filler["volumeMounts"]);
            images.extend(sources.filter_map(|source| volume_image(pod, source)));
        }
    }
    images
        .into_iter()
        .filter(|image| container["image"] != *image)
        .map(str::to_owned)
        .collect()
}

/// Reduces the spec of a pod to the fields that tell which code it runs. The operator keeps thousands of them.
#[must_use]
pub fn code_fields(pod: &Value) -> Value {
    let brings_code =
        |mount: &&Value| volume_image(pod, mount).is_some() || !fillers(pod, mount).is_empty();
    let reduced = |container: &Value| {
        let mounts: Vec<_> = items_of(&container["volumeMounts"])
            .filter(brings_code)
            .collect();
        json!({
            "name": container["name"],
            "image": container["image"],
            "imagePullPolicy": container["imagePullPolicy"],
            "volumeMounts": mounts,
        })
    };
    let containers: Vec<_> = items_of(&pod["containers"]).map(reduced).collect();
    let init_containers: Vec<_> = items_of(&pod["initContainers"])
        .filter(|container| ends_before_app(container))
        .map(reduced)
        .collect();
    let volumes: Vec<_> = items_of(&pod["volumes"])
        .filter(|volume| volume["image"].is_object())
        .collect();
    json!({ "containers": containers, "initContainers": init_containers, "volumes": volumes })
}

fn volume<'a>(pod: &'a Value, mount: &Value) -> Option<&'a Value> {
    items_of(&pod["volumes"]).find(|volume| volume["name"] == mount["name"])
}

fn volume_image<'a>(pod: &'a Value, mount: &Value) -> Option<&'a str> {
    volume(pod, mount)?["image"]["reference"].as_str()
}

/// Returns the init containers that can write to the volume of a mount.
fn fillers<'a>(pod: &'a Value, mount: &Value) -> Vec<&'a Value> {
    let is_read_only = volume(pod, mount)
        .is_some_and(|volume| READ_ONLY_KINDS.iter().any(|kind| volume[*kind].is_object()));
    if is_read_only {
        return Vec::new();
    }
    items_of(&pod["initContainers"])
        .filter(|container| ends_before_app(container))
        .filter(|container| {
            items_of(&container["volumeMounts"])
                .any(|own| own["name"] == mount["name"] && own["readOnly"] != true)
        })
        .collect()
}

/// Returns whether an init container is no sidecar. A sidecar shares a volume for a socket or a log, as the agent does.
fn ends_before_app(container: &Value) -> bool {
    container["restartPolicy"] != "Always" && !has_name(container, AGENT_CONTAINER)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mounts(names: &[&str]) -> Value {
        names.iter().map(|name| json!({ "name": name })).collect()
    }

    fn init(image: &str, names: &[&str]) -> Value {
        json!({ "name": "init", "image": image, "volumeMounts": mounts(names) })
    }

    #[test]
    fn an_image_counts_only_if_it_can_bring_files_into_the_container() {
        let with = |field: &str, value: Value| {
            let mut container = init("code:1", &["work"]);
            container[field] = value;
            container
        };
        let read_only = json!([{ "name": "work", "readOnly": true }]);
        for (init, mounted, expected) in [
            (init("code:1", &["work"]), "work", "code:1"),
            (init("code:1", &[]), "bundle", "bundle:1"),
            (init("cp:1", &["bundle", "work"]), "work", "bundle:1 cp:1"),
            (init("code:1", &["work"]), "settings", ""),
            (init("code:1", &["settings"]), "settings", ""),
            (init("node:26", &["work"]), "work", ""),
            (with("volumeMounts", read_only), "work", ""),
            (with("restartPolicy", json!("Always")), "work", ""),
            (with("name", json!(AGENT_CONTAINER)), "work", ""),
        ] {
            let app = json!({ "image": "node:26", "volumeMounts": mounts(&[mounted]) });
            let whole = json!({
                "containers": [app],
                "initContainers": [init],
                "volumes": [
                    { "name": "work", "emptyDir": {} },
                    { "name": "bundle", "image": { "reference": "bundle:1" } },
                    { "name": "settings", "configMap": { "name": "settings" } },
                ],
            });
            for pod in [code_fields(&whole), whole] {
                let images = Vec::from_iter(of(&pod, &pod["containers"][0]));
                assert_eq!(images.join(" "), expected, "{pod}");
            }
        }
    }
}
