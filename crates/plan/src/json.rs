//! Reads objects of Kubernetes and schemas as JSON.

use serde_json::Value;

/// Returns the items of a list. Any other value has none.
pub fn items_of(list: &Value) -> std::slice::Iter<'_, Value> {
    list.as_array().map_or(&[][..], Vec::as_slice).iter()
}
