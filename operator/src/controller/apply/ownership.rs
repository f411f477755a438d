//! Reads from the managed fields of a workload whether a server-side apply would change who owns what.
//!
//! A manager loses a field when another one changes or removes it. So a field that the operator owns has the value
//! that the operator last applied. Comparing values would not work: the API server and webhooks rewrite them.

use cabloy_model::object_names::FIELD_MANAGER;
use cabloy_plan::LiveWorkload;
use serde_json::{Map, Value, json};

use crate::logging;

/// Returns whether the operator owns all fields of the patch, and no others.
pub(super) fn owns_exactly(live: &LiveWorkload, patch: &Value) -> bool {
    // Nobody owns the fields that identify an object.
    let metadata = &patch["metadata"];
    let applied = json!({
        "metadata": { "labels": metadata["labels"], "annotations": metadata["annotations"] },
        "spec": patch["spec"],
    });
    let managers = live.0["metadata"]["managedFields"].as_array();
    managers.into_iter().flatten().any(|entry| {
        entry["manager"] == FIELD_MANAGER
            && entry["operation"] == "Apply"
            && matches(&entry["fieldsV1"], &applied)
    })
}

/// Returns whether a set in the format `FieldsV1` has the same fields and items as a value.
fn matches(set: &Value, applied: &Value) -> bool {
    let members: Vec<_> = set
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(key, _)| *key != ".")
        .collect();
    let all_match = members.iter().all(|(key, set)| {
        let part = member(applied, key);
        part.is_some_and(|part| matches(set, part))
    });
    let is_complete = match applied {
        Value::Object(fields) => fields.iter().all(|(name, value)| {
            // An empty list has no item to own.
            set.get(format!("f:{name}")).is_some() || value.as_array().is_some_and(Vec::is_empty)
        }),
        Value::Array(items) => items.len() == members.len(),
        _ => false,
    };
    // A set without members stands for the whole value.
    members.is_empty() || (all_match && is_complete)
}

/// Returns the field `f:NAME` of an object, or the item `k:KEYS` of a list.
fn member<'a>(applied: &'a Value, key: &str) -> Option<&'a Value> {
    if let Some(name) = key.strip_prefix("f:") {
        return applied.get(name);
    }
    let keys = serde_json::from_str::<Map<_, _>>(key.strip_prefix("k:")?);
    if let Err(error) = &keys
        && logging::is_new(key)
    {
        let error = logging::json_error(error);
        tracing::warn!(error, "a key in the managed fields cannot be parsed");
    }
    let keys = keys.ok()?;
    // The API server fills in keys that have a default, such as the protocol of a port.
    let has_keys = |item: &&Value| {
        keys.iter()
            .all(|(name, value)| item.get(name).is_none_or(|actual| actual == value))
    };
    applied.as_array()?.iter().find(has_keys)
}

#[cfg(test)]
mod tests {
    use super::*;

    const AGENT: &str = r#"k:{"name":"agent"}"#;
    const PORT: &str = r#"k:{"containerPort":7070,"protocol":"TCP"}"#;

    fn patch() -> Value {
        let agent = json!({ "name": "agent", "args": ["run"], "env": [], "ports": [{ "containerPort": 7070 }] });
        json!({
            "kind": "Deployment",
            "metadata": { "name": "web", "labels": { "a": "1" }, "annotations": { "b": "2" } },
            "spec": { "containers": [agent] },
        })
    }

    fn entry() -> Value {
        let ports = json!({ PORT: { ".": {}, "f:containerPort": {} } });
        json!({ "manager": FIELD_MANAGER, "operation": "Apply", "fieldsV1": {
            "f:metadata": { "f:labels": { "f:a": {} }, "f:annotations": { "f:b": {} } },
            "f:spec": { "f:containers": { AGENT: { ".": {}, "f:name": {}, "f:args": {}, "f:ports": ports } } },
        } })
    }

    fn owns(entry: &Value, patch: &Value) -> bool {
        let live = json!({ "metadata": { "managedFields": [entry] } });
        owns_exactly(&LiveWorkload(live), patch)
    }

    #[test]
    fn only_the_apply_of_the_operator_counts() {
        assert!(owns(&entry(), &patch()));
        for (field, other) in [("manager", "kubectl"), ("operation", "Update")] {
            let mut entry = entry();
            entry[field] = json!(other);
            assert!(!owns(&entry, &patch()), "{other}");
        }
    }

    #[test]
    fn a_field_or_item_that_the_operator_lacks_needs_an_apply() {
        let mut more = patch();
        more["spec"]["containers"][0]["image"] = json!("agent:1");
        assert!(!owns(&entry(), &more));
        let mut more = patch();
        more["spec"]["containers"][0]["ports"] =
            json!([{ "containerPort": 7070 }, { "containerPort": 7071 }]);
        assert!(!owns(&entry(), &more));
        let mut other = patch();
        other["spec"]["containers"][0]["name"] = json!("other");
        assert!(!owns(&entry(), &other));
    }

    #[test]
    fn a_field_that_the_patch_has_dropped_needs_an_apply() {
        let mut entry = entry();
        entry["fieldsV1"]["f:metadata"]["f:annotations"]["f:c"] = json!({});
        assert!(!owns(&entry, &patch()));
    }
}
