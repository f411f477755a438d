//! Checks a resource against the generated schema, as the API server does.
//!
//! So a field needs its type, range, length and rules only in `crds/src/resource/`.

mod rules;

use std::sync::LazyLock;

use cabloy_crds::{former::Former, resource};
use serde_json::{Map, Value, json};

use self::rules::{Broken, Rules, child};
use crate::error::{ValidationError, instead, shortened};
use crate::json::items_of;

/// Maximum number of reported errors.
const MAX_ERRORS: usize = 50;

static SCHEMA: LazyLock<Value> = LazyLock::new(|| {
    let mut schema = resource::crd()["spec"]["versions"][0]["schema"]["openAPIV3Schema"].take();
    schema["properties"]["metadata"] = metadata();
    schema
});

/// Returns the rules that Kubernetes has for the metadata of all objects.
fn metadata() -> Value {
    let rule = |rule: &str, message: &str| json!([{ "rule": rule, "message": message }]);
    let name = |pattern: &str| {
        json!({
            "type": "string",
            "x-kubernetes-validations": rule(
                &format!("self.matches('{pattern}')"),
                "must be lower-case letters, digits and '-', such as shop",
            ),
        })
    };
    let label = "[a-z0-9]([-a-z0-9]*[a-z0-9])?";
    let word = "[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?";
    let map = |flags: &str, values: Value| {
        json!({
            "type": "object",
            "additionalProperties": values,
            "x-kubernetes-validations": rule(
                &format!("self.all(k, k.matches('{flags}^({label}([.]{label})*/)?{word}$'))"),
                "is no valid key: write at most 63 letters, digits, '-', '_' and '.', after a \
                 prefix such as example.com/",
            ),
        })
    };
    let label_value = json!({
        "type": "string",
        "x-kubernetes-validations": rule(
            &format!("self.matches('^({word})?$')"),
            "must be at most 63 letters, digits, '-', '_' and '.'",
        ),
    });
    let mut schema = json!({ "type": "object", "required": ["name"], "properties": {
        "name": name(&format!("^{label}([.]{label})*$")),
        "namespace": name(&format!("^({label})?$")),
        "labels": map("", label_value),
        "annotations": map("(?i)", json!({ "type": "string" })),
    } });
    for field in [
        "creationTimestamp",
        "deletionGracePeriodSeconds",
        "deletionTimestamp",
        "finalizers",
        "generateName",
        "generation",
        "managedFields",
        "ownerReferences",
        "resourceVersion",
        "selfLink",
        "uid",
    ] {
        schema["properties"][field] = json!({});
    }
    schema
}

/// What happens to a field that the schema lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UnknownFields {
    /// It is a mistake in a file.
    Refuse,
    /// It is stored, so it belongs to a newer version.
    Ignore,
}

/// Checks an object with `metadata` and `spec`. Removes its empty keys, as the API server does.
pub(crate) fn check(object: &mut Value, unknown: UnknownFields) -> Vec<ValidationError> {
    let mut walk = Walk {
        rules: Rules::new(),
        unknown,
        errors: Vec::new(),
    };
    walk.value(&SCHEMA, object, "");
    walk.errors
}

/// Walks through a value together with its schema, and collects the errors.
struct Walk {
    rules: Rules,
    unknown: UnknownFields,
    errors: Vec<ValidationError>,
}

impl Walk {
    fn refuse(&mut self, path: &str, message: impl Into<String>) {
        let path = path.trim_start_matches('.');
        if self.errors.len() < MAX_ERRORS {
            let field = path.strip_prefix("spec.").unwrap_or(path);
            self.errors.push(ValidationError::invalid(field, message));
        }
    }

    fn value(&mut self, schema: &Value, value: &mut Value, path: &str) {
        let before = self.errors.len();
        let has_type =
            schema.get("type").is_some() || schema.get("x-kubernetes-int-or-string").is_some();
        if before >= MAX_ERRORS || !has_type {
            return;
        }

        if let Some(message) = self
            .type_mismatch(schema, value)
            .or_else(|| out_of_range(schema, value))
        {
            return self.refuse(path, message);
        }
        match value {
            Value::Object(fields) => self.fields(schema, fields, path),
            Value::Array(items) => self.items(schema, items, path),
            _ => {}
        }

        // A mistake in a part would break rules about the whole too.
        if self.errors.len() == before {
            self.cel_rules(schema, value, path);
        }
    }

    /// Reports each broken CEL rule at the field that it is about. A string gets only its first error.
    fn cel_rules(&mut self, schema: &Value, value: &Value, path: &str) {
        let count = if value.is_string() { 1 } else { MAX_ERRORS };
        for Broken {
            message,
            path: steps,
        } in self.rules.broken(schema, value).into_iter().take(count)
        {
            let mut path = path.to_owned();
            let mut part = value;
            for step in steps {
                if let Ok(index) = step.parse::<usize>()
                    && part.is_array()
                {
                    part = &part[index];
                    path = item_path(&path, index, part);
                } else {
                    part = &part[&step];
                    path = format!("{path}.{}", shortened(&step));
                }
            }
            // The API server names no field, so a message may begin with it.
            let field = format!("{}: ", path.rsplit('.').next().unwrap_or_default());
            self.refuse(&path, message.strip_prefix(&field).unwrap_or(message));
        }
    }

    fn fields(&mut self, schema: &Value, fields: &mut Map<String, Value>, path: &str) {
        let before = self.errors.len();
        fields.retain(|name, value| !value.is_null() || child(schema, name).is_none());
        for (name, value) in fields.iter_mut() {
            let place = format!("{path}.{}", shortened(name));
            match child(schema, name) {
                Some(schema) => self.value(schema, value, &place),
                None if self.unknown == UnknownFields::Ignore
                    || self.errors.len() >= MAX_ERRORS => {}
                None => self.refuse(&place, unknown_field(schema, name, path)),
            }
        }
        // A misspelt field is missing too.
        if self.errors.len() > before {
            return;
        }

        let missing = |schema| texts(schema, "required").filter(|name| !fields.contains_key(*name));
        let choices = || items_of(&schema["anyOf"]);
        // If no choice of `anyOf` has all its fields, the errors name those of the first choice.
        let has_complete_choice = choices().any(|choice| missing(choice).next().is_none());
        let choice = if has_complete_choice {
            None
        } else {
            choices().next()
        };
        for name in [schema].into_iter().chain(choice).flat_map(missing) {
            let wanted = &schema["properties"][name];
            self.refuse(
                &format!("{path}.{name}"),
                format!("is missing: write {}", expected_form(wanted)),
            );
        }
    }

    fn items(&mut self, schema: &Value, items: &mut [Value], path: &str) {
        for (index, item) in items.iter_mut().enumerate() {
            let place = item_path(path, index, item);
            self.value(&schema["items"], item, &place);
        }

        let keys: Vec<_> = match (
            schema["x-kubernetes-list-type"].as_str(),
            texts(schema, "x-kubernetes-list-map-keys").next(),
        ) {
            (Some("set"), _) => items.iter().map(Value::as_str).collect(),
            (Some("map"), Some(key)) => items.iter().map(|item| item[key].as_str()).collect(),
            _ => return,
        };
        for (index, key) in keys.iter().enumerate() {
            if let Some(name) = key
                && keys[..index].contains(key)
            {
                let message = format!(
                    "{} is listed twice: rename or remove one of them",
                    shortened(name)
                );
                self.refuse(&format!("{path}[{index}]"), message);
            }
        }
    }

    /// Explains a value that has another type than its schema.
    fn type_mismatch(&self, schema: &Value, value: &Value) -> Option<String> {
        let is_right = match schema["type"].as_str() {
            Some("object") => value.is_object(),
            Some("array") => value.is_array(),
            Some("string") => value.is_string(),
            Some("boolean") => value.is_boolean(),
            Some("integer") => value.is_i64(),
            Some(_) => value.is_number(),
            None => value.is_i64() || value.is_string(),
        };
        let is_choice = schema["enum"]
            .as_array()
            .is_none_or(|choices| choices.contains(value));
        if is_right && is_choice {
            return None;
        }

        let is_word = value.is_number() || value.is_boolean();
        if is_word && schema["type"] == "string" && schema.get("enum").is_none() {
            // Quotes do not help a duration without a unit.
            let broken = self.rules.broken(schema, &value.to_string().into());
            let quotes = || format!("is read as {value}, but must be text: write it in quotes");
            return Some(
                broken
                    .first()
                    .map_or_else(quotes, |rule| rule.message.to_owned()),
            );
        }
        Some(format!("must be {}", expected_form(schema)))
    }
}

fn texts<'a>(schema: &'a Value, keyword: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    items_of(&schema[keyword]).filter_map(Value::as_str)
}

/// Returns the path of an item: by its name if that is a plain word, or else by its index.
fn item_path(list: &str, index: usize, item: &Value) -> String {
    let is_plain = |name: &&str| {
        name.len() < 64
            && name.starts_with(char::is_alphabetic)
            && name
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    };
    match item["name"].as_str().filter(is_plain) {
        Some(name) => format!("{list}[{name}]"),
        None => format!("{list}[{index}]"),
    }
}

/// Returns the fields of an object, without those of earlier releases.
fn field_names(schema: &Value) -> impl Iterator<Item = &str> {
    let current = schema["properties"]
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(_, field)| {
            !field["description"]
                .as_str()
                .is_some_and(Former::is_deprecated)
        });
    current.map(|(name, _)| name.as_str())
}

/// Describes the values that a schema allows, for a message.
fn expected_form(schema: &Value) -> String {
    let list = |names: Vec<&str>| names.join(", ");
    match schema["type"].as_str() {
        _ if schema.get("enum").is_some() => {
            format!("one of {}", list(texts(schema, "enum").collect()))
        }
        Some("object") if schema.get("properties").is_some() => {
            format!(
                "an object with some of the fields {}",
                list(field_names(schema).collect())
            )
        }
        Some("object") => "names with values, as in name: value".to_owned(),
        Some("array") => "a list, with - before each item".to_owned(),
        Some("string") => "text".to_owned(),
        Some("boolean") => "true or false, without quotes".to_owned(),
        Some("integer") => "a whole number, without quotes".to_owned(),
        Some(_) => "a number, without quotes".to_owned(),
        None => "a whole number, or text such as 100m or 64Mi".to_owned(),
    }
}

fn unknown_field(schema: &Value, name: &str, path: &str) -> String {
    let has_field = |parent: &&str| {
        let fields = &schema["properties"][*parent]["properties"];
        *parent != "status" && fields.get(name).is_some()
    };
    let mut parents = field_names(schema).filter(has_field);
    match (parents.next(), parents.next()) {
        (Some(parent), None) => format!("belongs into {parent}: indent it below that field"),
        _ if path.is_empty() => "there is no such field beside spec: remove it".to_owned(),
        _ => format!(
            "there is no such field; {}",
            instead(name, field_names(schema))
        ),
    }
}

/// Explains a number, a length or a count that its schema does not allow.
fn out_of_range(schema: &Value, value: &Value) -> Option<String> {
    let count = |count: usize| u32::try_from(count).map_or(f64::MAX, f64::from);
    let (size, [min, max], unit) = match value {
        Value::Number(number) => (number.as_f64()?, ["minimum", "maximum"], None),
        Value::String(text) => (
            count(text.chars().count()),
            ["minLength", "maxLength"],
            Some("characters"),
        ),
        Value::Array(items) => (count(items.len()), ["minItems", "maxItems"], Some("items")),
        Value::Object(fields) => (
            count(fields.values().filter(|field| !field.is_null()).count()),
            ["minProperties", "maxProperties"],
            Some("entries"),
        ),
        Value::Null | Value::Bool(_) => return None,
    };
    let range = match (schema[min].as_f64(), schema[max].as_f64()) {
        (Some(min), Some(max)) if size < min || size > max => format!("between {min} and {max}"),
        (Some(min), _) if size < min => format!("at least {min}"),
        (_, Some(max)) if size > max => format!("at most {max}"),
        _ => return None,
    };
    Some(unit.map_or_else(
        || format!("must be {range}"),
        |unit| format!("must have {range} {unit}, and has {size}"),
    ))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn keywords(schema: &Value, found: &mut BTreeSet<String>) {
        found.extend(schema.as_object().unwrap().keys().cloned());
        let fields = schema["properties"]
            .as_object()
            .into_iter()
            .flat_map(Map::values);
        let choices = items_of(&schema["anyOf"]);
        let others = ["items", "additionalProperties"]
            .into_iter()
            .filter_map(|keyword| schema.get(keyword));
        for schema in fields.chain(choices).chain(others) {
            keywords(schema, found);
        }
    }

    #[test]
    fn the_schema_uses_no_keyword_that_the_check_ignores() {
        let known = "additionalProperties anyOf description enum format items maxItems \
                     maxLength maxProperties maximum minItems minLength minProperties minimum \
                     nullable properties required type x-kubernetes-int-or-string \
                     x-kubernetes-list-map-keys x-kubernetes-list-type \
                     x-kubernetes-preserve-unknown-fields x-kubernetes-validations";
        let mut found = BTreeSet::new();
        keywords(&SCHEMA["properties"]["spec"], &mut found);
        assert_eq!(Vec::from_iter(found).join(" "), known);
    }

    #[test]
    fn a_new_field_needs_its_rules_only_in_the_schema() {
        let schema = json!({ "type": "object", "properties": { "colour": {
            "type": "string", "maxLength": 4,
            "x-kubernetes-validations": [{ "rule": "self != 'red'", "message": "must not be red" }],
        } } });
        let errors = ["blue", "red", "green"].map(|colour| {
            let mut walk = Walk {
                rules: Rules::new(),
                unknown: UnknownFields::Refuse,
                errors: Vec::new(),
            };
            walk.value(&schema, &mut json!({ "colour": colour }), "");
            walk.errors
                .iter()
                .map(ToString::to_string)
                .collect::<String>()
        });
        assert_eq!(
            errors,
            [
                "",
                "colour: must not be red",
                "colour: must have at most 4 characters, and has 5"
            ]
        );
    }

    #[test]
    fn a_range_includes_its_ends() {
        for (schema, expected) in [
            (json!({ "minimum": 2 }), ["must be at least 2", "", "", ""]),
            (json!({ "maximum": 3 }), ["", "", "", "must be at most 3"]),
            (
                json!({ "minimum": 2, "maximum": 3 }),
                ["must be between 2 and 3", "", "", "must be between 2 and 3"],
            ),
        ] {
            let messages = [1, 2, 3, 4]
                .map(|number| out_of_range(&schema, &json!(number)).unwrap_or_default());
            assert_eq!(messages, expected);
        }
    }
}
