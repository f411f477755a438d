//! Evaluates the CEL rules of the schema.
//!
//! kube's own validator compiles a regular expression each time it meets one, which takes seconds for 500 schedules.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

use kube_core::cel::KubeCelExt as _;
use kube_core::cel::cel::{self, Context, Program, extractors::This};
use regex::Regex;
use serde_json::Value;

/// Compiled texts of the schema. Users' texts never get here, so the number is small.
type Compiled<T> = LazyLock<Mutex<HashMap<String, Option<Arc<T>>>>>;

static PROGRAMS: Compiled<Program> = LazyLock::new(Mutex::default);

static PATTERNS: Compiled<Regex> = LazyLock::new(Mutex::default);

fn compiled<T>(
    cache: &Compiled<T>,
    text: &str,
    compile: impl Fn(&str) -> Option<T>,
) -> Option<Arc<T>> {
    let mut cache = cache.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = cache.get(text) {
        return known.clone();
    }
    let new = compile(text).map(Arc::new);
    cache.insert(text.to_owned(), new.clone());
    new
}

fn pattern(text: &str) -> Option<Arc<Regex>> {
    compiled(&PATTERNS, text, |text| Regex::new(text).ok())
}

/// Functions that rules can call.
pub(super) struct Rules(Context<'static>);

/// Rule that a value breaks.
pub(super) struct Broken<'a> {
    pub message: &'a str,
    /// Fields from the value to the part that the rule is about. An index is written as a number.
    pub path: Vec<String>,
}

impl Rules {
    pub(super) fn new() -> Self {
        let mut context = Context::default().with_all();
        context.add_function(
            "matches",
            |This(text): This<Arc<String>>, wanted: Arc<String>| {
                pattern(&wanted).is_some_and(|wanted| wanted.is_match(&text))
            },
        );
        Self(context)
    }

    /// Returns the rules of a schema that a value breaks. Rules about edits do not apply.
    pub(super) fn broken<'a>(&self, schema: &'a Value, value: &Value) -> Vec<Broken<'a>> {
        let Some(rules) = schema["x-kubernetes-validations"].as_array() else {
            return Vec::new();
        };
        let mut context = self.0.new_inner_scope();
        context.add_variable_from_value("self", to_cel(schema, value));
        rules
            .iter()
            .filter_map(|rule| {
                let text = rule["rule"]
                    .as_str()
                    .filter(|text| !text.contains("oldSelf"))?;
                (!holds(text, &context)).then(|| Broken {
                    message: rule["message"].as_str().unwrap_or(text),
                    path: item_of(text, schema, value, &context)
                        .unwrap_or_else(|| field_of(text, "self", value)),
                })
            })
            .collect()
    }
}

/// Returns whether a rule holds. As in the API server, one that cannot be evaluated does not.
fn holds(rule: &str, context: &Context<'_>) -> bool {
    let program = compiled(&PROGRAMS, rule, |rule| Program::compile(rule).ok());
    program.is_some_and(|program| program.execute(context) == Ok(cel::Value::Bool(true)))
}

/// Converts a value. Rules do not see fields without a type, such as bodies.
fn to_cel(schema: &Value, value: &Value) -> cel::Value {
    match value {
        Value::Null => cel::Value::Null,
        Value::Bool(value) => (*value).into(),
        Value::Number(number) => number
            .as_i64()
            .map_or_else(|| number.as_f64().into(), Into::into),
        Value::String(text) => text.as_str().into(),
        Value::Array(items) => items
            .iter()
            .map(|item| to_cel(&schema["items"], item))
            .collect::<Vec<_>>()
            .into(),
        Value::Object(fields) => fields
            .iter()
            .filter_map(|(name, value)| {
                let schema = child(schema, name).filter(|field| field.get("type").is_some())?;
                Some((name.as_str(), to_cel(schema, value)))
            })
            .collect::<HashMap<_, _>>()
            .into(),
    }
}

/// Returns the schema of a field, or of an entry of a map.
pub(super) fn child<'a>(schema: &'a Value, name: &str) -> Option<&'a Value> {
    schema
        .get("properties")
        .and_then(|properties| properties.get(name))
        .or_else(|| schema.get("additionalProperties"))
}

/// Returns the first item that breaks a rule about all items of a list or map, and its field that the rule reads.
fn item_of(
    rule: &str,
    schema: &Value,
    value: &Value,
    context: &Context<'_>,
) -> Option<Vec<String>> {
    let captures = pattern(r"self((?:\.[A-Za-z]+)*)\.all\(([a-z]+)")?.captures(rule)?;
    let mut path: Vec<_> = captures[1].split('.').skip(1).map(str::to_owned).collect();
    let (schema, all) = path
        .iter()
        .try_fold((schema, value), |(schema, value), name| {
            Some((child(schema, name)?, value.get(name)?))
        })?;

    // Evaluates the rule again for each item, on a list `one` that has only this item.
    let rule = rule.replacen(&captures[0], &format!("one.all({}", &captures[2]), 1);
    let breaks = |item: cel::Value| {
        let mut context = context.new_inner_scope();
        context.add_variable_from_value("one", vec![item]);
        !holds(&rule, &context)
    };
    let (step, item) = match all {
        Value::Object(entries) => entries
            .iter()
            .map(|(key, item)| (key.clone(), item))
            .find(|(key, _)| breaks(key.as_str().into()))?,
        list => {
            let (index, item) = list
                .as_array()?
                .iter()
                .enumerate()
                .find(|(_, item)| breaks(to_cel(&schema["items"], item)))?;
            (index.to_string(), item)
        }
    };
    path.push(step);
    path.extend(field_of(&rule, &captures[2], item));
    Some(path)
}

/// Returns the first field that a rule reads from `variable` or `map[variable]`, and that the value has.
fn field_of(rule: &str, variable: &str, value: &Value) -> Vec<String> {
    let Some(fields) = pattern(&format!(r"\b{variable}\]?((?:\.[A-Za-z]+)+)")) else {
        return Vec::new();
    };
    let paths = fields.captures_iter(rule).map(|captures| {
        captures[1]
            .split('.')
            .skip(1)
            .map(str::to_owned)
            .collect::<Vec<_>>()
    });
    let existing = paths.filter(|path| path.iter().try_fold(value, Value::get).is_some());
    // A later path wins only if it continues the chosen one, as `retry.limit` continues `retry`.
    let mut deepest = Vec::new();
    for path in existing {
        if path.starts_with(&deepest) {
            deepest = path;
        }
    }
    deepest
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rules(schema: &Value) -> Vec<&str> {
        match schema {
            Value::Object(fields) => fields
                .values()
                .flat_map(rules)
                .chain(schema["rule"].as_str())
                .collect(),
            Value::Array(items) => items.iter().flat_map(rules).collect(),
            _ => Vec::new(),
        }
    }

    /// Go and Rust differ in a few forms of regular expressions, such as `[[]`.
    #[test]
    fn each_rule_and_each_pattern_of_the_schema_compiles() {
        let all = std::collections::BTreeSet::from_iter(rules(&super::super::SCHEMA));
        assert!(all.len() > 50);
        let literal = Regex::new(r"matches\('([^']*)'\)").unwrap();
        for rule in all {
            assert!(Program::compile(rule).is_ok(), "{rule}");
            for captures in literal.captures_iter(rule) {
                assert!(
                    pattern(&captures[1].replace(r"\\", r"\")).is_some(),
                    "{rule}"
                );
            }
        }
    }
}
