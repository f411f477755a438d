//! Limits of size and depth. The message that refuses a resource names the limit.
//!
//! A lower limit would refuse resources that users have stored. `validate/size.rs` warns earlier.

use std::collections::BTreeMap;

use serde_json::value::RawValue;

use crate::error::{ValidationError, shortened};

/// Levels from the spec to a body: spec, list, item, target and its kind.
const LEVELS_TO_BODY: usize = 5;

/// Maximum number of levels in a body. Readers of JSON stop at 128, and count the levels around it too.
const MAX_BODY_DEPTH: usize = 120;

/// Maximum number of lines of a spec as indented JSON. Parsing needs up to 350 bytes for each.
const MAX_LINES: usize = 80_000;

/// Maximum size of the agents' files together. A `ConfigMap` holds no more.
pub(crate) const MAX_FILES: usize = 1 << 20;

/// Size of a JSON text that decides what parsing it costs.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Extent {
    /// Number of levels.
    pub depth: usize,
    /// Number of lines that it has if it is indented.
    lines: usize,
}

impl Extent {
    /// Measures a valid text without parsing it.
    pub(crate) fn of(json: &str) -> Self {
        let mut extent = Self { depth: 0, lines: 1 };
        let mut depth = 0_usize;
        let mut before = b' ';
        let mut bytes = json.bytes();
        while let Some(byte) = bytes.next() {
            match byte {
                b'"' => {
                    // Skips the string, with its escaped characters.
                    while bytes.find(|byte| matches!(byte, b'"' | b'\\')) == Some(b'\\') {
                        bytes.next();
                    }
                }
                b'{' | b'[' => {
                    depth += 1;
                    extent.depth = extent.depth.max(depth);
                }
                b'}' | b']' => {
                    depth = depth.saturating_sub(1);
                    // The first item and the closing bracket each start a line, unless the list or object is empty.
                    extent.lines += if matches!(before, b'{' | b'[') { 0 } else { 2 };
                }
                b',' => extent.lines += 1,
                _ => {}
            }
            before = byte;
        }
        extent
    }
}

/// Returns whether a JSON text can be parsed with little memory.
#[must_use]
pub fn is_parsable(json: &str) -> bool {
    let Extent { depth, lines } = Extent::of(json);
    depth <= LEVELS_TO_BODY + MAX_BODY_DEPTH && lines <= MAX_LINES
}

/// Checks the text of a spec before it is parsed.
pub(crate) fn check(spec: &str) -> Result<(), ValidationError> {
    let Extent { depth, lines } = Extent::of(spec);
    if depth > LEVELS_TO_BODY + MAX_BODY_DEPTH {
        let (field, depth) = largest(spec, |extent| extent.depth);
        let message =
            format!("has {depth} levels, and the limit is {MAX_BODY_DEPTH}: write flatter data");
        return Err(ValidationError::invalid(field, message));
    }
    if lines > MAX_LINES {
        let (field, field_lines) = largest(spec, |extent| extent.lines);
        let message = format!(
            "has {field_lines} of the {lines} lines of the spec as indented JSON, and the limit is \
             {MAX_LINES}: keep large data in the app"
        );
        return Err(ValidationError::invalid(field, message));
    }
    Ok(())
}

/// Returns the field that is largest by a measure, and its size.
fn largest(spec: &str, measure: impl Fn(Extent) -> usize) -> (String, usize) {
    let mut field = String::new();
    let mut text = spec;
    for _ in 0..LEVELS_TO_BODY {
        let size = |value: &RawValue| measure(Extent::of(value.get()));
        let (step, child) = if let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(text) {
            let Some((index, item)) = items
                .into_iter()
                .enumerate()
                .max_by_key(|(_, item)| size(item))
            else {
                break;
            };
            let name = fields(item.get())
                .get("name")
                .and_then(|name| serde_json::from_str::<String>(name.get()).ok());
            (
                format!("[{}]", name.unwrap_or_else(|| index.to_string())),
                item,
            )
        } else if let Some((name, child)) = fields(text)
            .into_iter()
            .max_by_key(|(_, child)| size(child))
        {
            (format!(".{name}"), child)
        } else {
            break;
        };
        field.push_str(&shortened(&step));
        text = child.get();
        if step == ".tenants" {
            break;
        }
    }
    (
        field.trim_start_matches('.').to_owned(),
        measure(Extent::of(text)),
    )
}

fn fields(object: &str) -> BTreeMap<String, &RawValue> {
    serde_json::from_str(object).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::*;

    fn with_body(body: &str) -> Result<(), String> {
        let spec = format!(
            r#"{{"app":{{}},"schedules":[{{"name":"a"}},{{"name":"b","target":{{"http":{{"body":{body}}}}}}}]}}"#
        );
        check(&spec).map_err(|error| error.to_string())
    }

    #[test]
    fn a_body_that_is_too_deep_is_named() {
        let nested = |depth| with_body(&format!("{}{}", "[".repeat(depth), "]".repeat(depth)));
        assert_eq!(nested(120), Ok(()));
        for depth in [121, 100_000] {
            let said = format!("schedules[b].target.http.body: has {depth} levels");
            assert!(nested(depth).unwrap_err().starts_with(&said));
        }
    }

    #[test]
    fn a_body_is_too_wide_only_if_no_indented_file_could_hold_it() {
        let wide = |count| with_body(&json!(vec![0; count]).to_string());
        // Such a line has 12 spaces, a digit and a line break.
        assert_eq!(wide(MAX_FILES / 14), Ok(()));
        assert!(
            wide(MAX_LINES)
                .unwrap_err()
                .starts_with("schedules[b].target.http.body: has 80002 of")
        );
    }

    #[test]
    fn a_text_is_parsable_up_to_125_levels_and_80_000_lines() {
        let nested = |depth| format!("{}{}", "[".repeat(depth), "]".repeat(depth));
        assert!(is_parsable(&nested(125)));
        assert!(!is_parsable(&nested(126)));
        for (lines, fits) in [(80_000, true), (80_001, false)] {
            let list = json!(vec![0; lines - 2]).to_string();
            assert_eq!(is_parsable(&list), fits);
            assert_eq!(check(&list).is_ok(), fits);
        }
    }

    #[test]
    fn a_long_list_outside_a_body_is_named_too() {
        for (spec, start) in [
            (
                json!({ "schedules": [{ "tenants": vec![""; MAX_LINES] }] }),
                "schedules[0].tenants: has 80002 of",
            ),
            (json!({ "workloads": vec![0; MAX_LINES] }), "workloads"),
            (
                json!({ "startups": vec![json!([]); MAX_LINES] }),
                "startups",
            ),
        ] {
            let error = check(&spec.to_string()).unwrap_err().to_string();
            assert!(error.starts_with(start), "{error}");
        }
    }

    proptest! {
        #[test]
        fn lines_are_those_of_indented_json(value in r#"[\[\]{},"\\a]{0,5}"#.prop_map(Value::from).prop_recursive(4, 30, 4, |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
                prop::collection::vec((r#"["\\,]{0,2}"#, inner), 0..4).prop_map(Value::from_iter),
            ]
        })) {
            prop_assert_eq!(Extent::of(&value.to_string()).lines, format!("{value:#}").lines().count());
        }
    }
}
