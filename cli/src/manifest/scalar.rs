//! Gives words and numbers of YAML the meaning that they have in kubectl, which reads YAML 1.1.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Number, Value};

const TRUE: [&str; 11] = [
    "y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON",
];

const FALSE: [&str; 11] = [
    "n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF",
];

const NULL: [&str; 5] = ["", "~", "null", "Null", "NULL"];

/// Numbers that JSON lacks, without a sign.
const NOT_FINITE: [&str; 6] = [".inf", ".Inf", ".INF", ".nan", ".NaN", ".NAN"];

/// Returns the value of a text with a tag of the core schema, such as `int`.
pub(super) fn tagged(text: &str, tag: &str) -> Result<Value, String> {
    let value = match tag {
        "binary" => {
            let bytes = BASE64_STANDARD.decode(text.replace(['\n', '\r'], "")).ok();
            bytes.map(|bytes| String::from_utf8_lossy(&bytes).into())
        }
        "int" => Some(plain(text)?).filter(Value::is_i64),
        "float" => Some(plain(text)?).filter(Value::is_number),
        "bool" => Some(plain(text)?).filter(Value::is_boolean),
        "null" => Some(plain(text)?).filter(Value::is_null),
        _ => Some(text.into()),
    };
    value.ok_or_else(|| format!("the value is no !!{tag}: remove the tag"))
}

/// Returns the value of a text without quotes.
pub(super) fn plain(text: &str) -> Result<Value, String> {
    // Only infinity takes a sign: `-.inf` is a number, and `-.nan` is text.
    let unsigned = match text.strip_prefix(['+', '-']) {
        Some(rest) if rest.ends_with(['f', 'F']) => rest,
        _ => text,
    };
    if NOT_FINITE.contains(&unsigned) {
        return Err(format!(
            "{text} is a number that Kubernetes cannot store: write it in quotes"
        ));
    }
    Ok(match text {
        _ if TRUE.contains(&text) => true.into(),
        _ if FALSE.contains(&text) => false.into(),
        _ if NULL.contains(&text) => Value::Null,
        _ => number(text).map_or_else(|| text.into(), Value::Number),
    })
}

fn number(text: &str) -> Option<Number> {
    if !text.starts_with(|first: char| first.is_ascii_digit() || "+-.".contains(first)) {
        return None;
    }
    let text = text.replace('_', "");
    if let Some(integer) = integer(&text) {
        return Some(integer);
    }

    // Rust would read words such as `-inf` too.
    let is_numeric = |byte: u8| byte.is_ascii_digit() || b"+-.eE".contains(&byte);
    if !text.bytes().all(is_numeric) {
        return None;
    }
    float(text.parse().ok()?)
}

fn integer(text: &str) -> Option<Number> {
    let digits = text
        .strip_prefix(['+', '-'])
        .unwrap_or(text)
        .to_ascii_lowercase();
    let (digits, radix) = [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8), ("", 10)]
        .into_iter()
        .find_map(|(prefix, radix)| Some((digits.strip_prefix(prefix)?, radix)))?;
    // `from_str_radix` would accept a second sign, as in `0x+1`.
    if digits.starts_with('+') {
        return None;
    }
    let magnitude = i128::from(u64::from_str_radix(digits, radix).ok()?);
    let value = if text.starts_with('-') {
        -magnitude
    } else {
        magnitude
    };
    // Kubernetes stores larger numbers as floating-point numbers.
    i64::try_from(value)
        .ok()
        .map(Number::from)
        .or_else(|| float(value.to_string().parse().ok()?))
}

/// Returns a number as Go writes it: a whole one has no point.
fn float(value: f64) -> Option<Number> {
    let is_whole = value.fract() == 0.0 && value.abs() < 1e21;
    if is_whole {
        // Adding zero turns `-0.0` into `0.0`.
        (value + 0.0).to_string().parse().ok()
    } else {
        Number::from_f64(value)
    }
}
