//! Lists the fields of a JSON document.

use serde_json::Value;

use super::Names;

/// Fields whose values are names too.
const ENUMS: [&str; 7] = [
    "failure", "kind", "overlap", "result", "state", "type", "verdict",
];

/// Fields whose keys the user chooses.
const MAPS: [&str; 2] = [".config.roles", ".roleMemoryBytes"];

/// Returns lines such as `KIND .rows.result` and `KIND .rows.result = Done`.
pub(super) fn names(kind: &str, document: &Value) -> Names {
    let mut names = Names::new();
    add(&format!("{kind} "), document, &mut names);
    names
}

fn add(path: &str, value: &Value, names: &mut Names) {
    match value {
        Value::Object(fields) if !MAPS.iter().any(|map| path.ends_with(map)) => {
            for (field, value) in fields {
                let path = format!("{path}.{field}");
                add(&path, value, names);
                names.insert(path);
            }
        }
        Value::Array(items) => {
            for item in items {
                add(path, item, names);
            }
        }
        Value::String(word) if ENUMS.contains(&path.rsplit('.').next().unwrap_or_default()) => {
            names.insert(format!("{path} = {word}"));
        }
        _ => {}
    }
}
