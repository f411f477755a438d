//! Finds the revision to which a user can roll back.
//!
//! The operator adds revisions too, and `kubectl rollout undo` goes back by only one. So the user's previous release is
//! the newest revision that differs in more than the injected fields.

use cabloy_model::object_names::RESTARTED_AT;
use serde_json::{Value, json};

use crate::{injected_fields::InjectedFields, workload::LiveWorkload};

/// Returns the number of the newest revision whose pod template differs from that of `live` in what the user wrote.
#[must_use]
pub fn earlier_release(live: &LiveWorkload, revisions: &[(u64, Value)]) -> Option<u64> {
    let current = user_fields(&live.0["spec"]["template"]);
    revisions
        .iter()
        .filter(|(_, template)| user_fields(template) != current)
        .map(|(number, _)| *number)
        .max()
}

/// Returns a pod template without the fields of the operator and of Kubernetes.
fn user_fields(template: &Value) -> [Value; 3] {
    let mut workload = json!({ "spec": { "template": template } });
    InjectedFields::by_names(template, |_| true).remove_from(&mut workload);
    let template = &workload["spec"]["template"];
    let without = |map: &str, key: &str| {
        template["metadata"][map]
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(name, _)| *name != key)
            .map(|(name, value)| (name, value.clone()))
            .collect()
    };
    [
        without("labels", "pod-template-hash"),
        without("annotations", RESTARTED_AT),
        template["spec"].clone(),
    ]
}

#[cfg(test)]
mod tests {
    use cabloy_model::{names::AGENT_CONTAINER, object_names::BOOT_CONFIG_MAP};

    use super::*;

    fn release(image: &str) -> Value {
        let app = json!({ "name": "app", "image": image });
        json!({ "metadata": { "labels": { "app": "web" } }, "spec": { "containers": [app] } })
    }

    #[test]
    fn the_earlier_release_is_the_newest_revision_that_differs_in_what_the_user_wrote() {
        let live = LiveWorkload(json!({ "spec": { "template": release("shop:3") } }));
        for (part, field, value, expected) in [
            (
                "spec",
                "initContainers",
                json!([{ "name": AGENT_CONTAINER }]),
                2,
            ),
            (
                "metadata",
                "annotations",
                json!({ BOOT_CONFIG_MAP: "shop-boot-1a" }),
                2,
            ),
            (
                "metadata",
                "annotations",
                json!({ RESTARTED_AT: "2026-01-01T00:00:00Z" }),
                2,
            ),
            (
                "metadata",
                "labels",
                json!({ "app": "web", "pod-template-hash": "7d" }),
                2,
            ),
            (
                "metadata",
                "labels",
                json!({ "app": "web", "team": "pay" }),
                3,
            ),
            ("metadata", "annotations", json!({ "checksum": "1a" }), 3),
            ("spec", "initContainers", json!([{ "name": "seed" }]), 3),
        ] {
            let mut third = release("shop:3");
            third[part][field] = value.clone();
            let revisions = [(2, release("shop:2")), (3, third), (1, release("shop:1"))];
            assert_eq!(
                earlier_release(&live, &revisions),
                Some(expected),
                "{value}"
            );
        }
        assert_eq!(earlier_release(&live, &[(1, release("shop:3"))]), None);
    }
}
