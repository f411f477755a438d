//! Differences between two versions of a specification, field by field.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::Value;

/// Maximum number of characters of a value that are shown.
const MAX_VALUE: usize = 60;

/// Number of equal characters that are shown before a difference.
const CONTEXT: usize = 20;

/// Changed field.
#[derive(Debug, PartialEq, Eq)]
pub struct Difference {
    /// Path with the names of list items, such as `schedules.restock.every`.
    pub path: String,
    /// Both values, such as `2s -> 5s`.
    pub change: String,
}

/// Returns the fields that differ. List items with equal names are the same item.
pub fn differences<Spec: Serialize>(before: &Spec, after: &Spec) -> Vec<Difference> {
    let json = |spec| serde_json::to_value(spec).unwrap_or_default();
    let mut found = Vec::new();
    compare("", &json(before), &json(after), &mut found);
    found
}

fn compare(path: &str, before: &Value, after: &Value, found: &mut Vec<Difference>) {
    if before == after {
        return;
    }
    let child = |name: &str| match path {
        "" => name.to_owned(),
        _ => format!("{path}.{name}"),
    };
    if before.is_object() || after.is_object() {
        let fields = |value: &Value| -> BTreeSet<String> {
            value
                .as_object()
                .into_iter()
                .flat_map(|object| object.keys().cloned())
                .collect()
        };
        for name in &fields(before) | &fields(after) {
            compare(&child(&name), &before[&name], &after[&name], found);
        }
        return;
    }
    let Some((old, new)) = named(before).zip(named(after)) else {
        found.push(Difference {
            path: path.to_owned(),
            change: describe_change(&text(before), &text(after)),
        });
        return;
    };
    for (name, item) in &new {
        match old.iter().find(|(old, _)| old == name) {
            Some((_, old)) => compare(&child(name), old, item, found),
            None => found.push(Difference {
                path: child(name),
                change: "new".to_owned(),
            }),
        }
    }
    for (name, _) in old
        .iter()
        .filter(|(name, _)| new.iter().all(|(new, _)| new != name))
    {
        found.push(Difference {
            path: child(name),
            change: "removed".to_owned(),
        });
    }
}

/// Returns the items of a list with their names. An absent list is empty.
fn named(list: &Value) -> Option<Vec<(&str, &Value)>> {
    match list {
        Value::Null => Some(Vec::new()),
        Value::Array(items) => items
            .iter()
            .map(|item| Some((item["name"].as_str()?, item)))
            .collect(),
        _ => None,
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => "unset".to_owned(),
        Value::String(text) => text.clone(),
        value => value.to_string(),
    }
}

/// Returns both values. Long ones start shortly before their first difference.
fn describe_change(before: &str, after: &str) -> String {
    let common = before
        .chars()
        .zip(after.chars())
        .take_while(|(old, new)| old == new)
        .count();
    let is_long = |value: &str| value.chars().count() > MAX_VALUE;
    let skipped = if is_long(before) || is_long(after) {
        common.saturating_sub(CONTEXT)
    } else {
        0
    };
    let excerpt = |value: &str| {
        let mut rest = value.chars().skip(skipped);
        let shown: String = rest.by_ref().take(MAX_VALUE).collect();
        let start = if skipped > 0 { "..." } else { "" };
        let end = if rest.next().is_some() { "..." } else { "" };
        format!("{start}{shown}{end}")
    };
    format!("{} -> {}", excerpt(before), excerpt(after))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use serde_json::json;

    use super::*;
    use crate::fixtures::shop;

    fn edited(edit: impl Fn(&mut Value)) -> Vec<String> {
        let before = shop(&json!({})).spec;
        let mut after = serde_json::to_value(&before).unwrap();
        edit(&mut after);
        let found = differences(&before, &serde_json::from_value(after).unwrap());
        found
            .into_iter()
            .map(|difference| format!("{}: {}", difference.path, difference.change))
            .collect()
    }

    #[test]
    fn a_changed_field_is_shown_with_both_values() {
        assert_matches!(edited(|_| ())[..], []);
        let fields = edited(|spec| {
            spec["app"]["port"] = 7102.into();
            spec["redis"]["host"] = "redis-new".into();
            spec["schedules"][0]["target"]["http"]["path"] = "/night".into();
        });
        let wanted = [
            "app.port: unset -> 7102",
            "redis.host: redis-main -> redis-new",
            "schedules.nightly-report.target.http.path: /api/shop/report/nightly -> /night",
        ];
        assert_eq!(fields, wanted);
    }

    #[test]
    fn two_long_values_show_where_they_differ() {
        let long = |middle: &str| format!("{}{middle}{}", "报".repeat(70), "z".repeat(70));
        let shown = |middle: &str| format!("...{}{middle}{}...", "报".repeat(20), "z".repeat(37));
        assert_eq!(
            describe_change(&long("NEW"), &long("ALL")),
            format!("{} -> {}", shown("NEW"), shown("ALL"))
        );
    }

    #[test]
    fn items_are_compared_by_name_and_not_by_place() {
        let items = edited(|spec| {
            let schedules = spec["schedules"].as_array_mut().unwrap();
            schedules[0] = json!({"name": "new", "every": "1s", "target": {"http": {"path": "/"}}});
            schedules.reverse();
        });
        assert_eq!(
            items,
            ["schedules.new: new", "schedules.nightly-report: removed"]
        );
    }
}
