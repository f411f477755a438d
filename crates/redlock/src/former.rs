//! Reads records in format 1, which release 0.1.0-alpha.1 writes.
//!
//! Nodes may still hold such values after an upgrade. This module translates them, so that no other file of this crate
//! needs to know that format.

use serde::Deserialize;
use serde::de::Error as _;
use serde_json::Value;

/// Translates a stored record of format 1, which was a single JSON object with all numbers as text. Returns `None` for
/// any other record.
pub(crate) fn record(stored: &str) -> Option<serde_json::Result<String>> {
    let translate = || {
        let mut json: Value = serde_json::from_str(stored)?;
        let number = |field: &str| {
            let text = <&str>::deserialize(&json[field])?;
            text.parse::<u64>().map_err(serde_json::Error::custom)
        };
        let token = number("t")?;
        let seq = number("s")?;
        let attempt = number("a")?;
        json["a"] = attempt.into();
        // Only the scripts read the digit that announces results.
        Ok(format!("{token} {seq} 1 {json}"))
    };
    stored.starts_with('{').then(translate)
}

#[cfg(test)]
mod tests {
    use crate::record::Record;

    #[test]
    fn a_record_of_format_1_keeps_its_numbers_and_results() {
        let old = r#"{"a":"2","s":"7","r":{"n1":"0{}"},"d":"[]","t":"1798236387632","n":"n2"}"#;
        assert_eq!(
            Record::decode("id", old).unwrap().encode(),
            r#"1798236387632 7 1 {"a":2,"n":"n2","d":"[]","r":{"n1":"0{}"}}"#
        );
        assert!(Record::decode("id", r#"{"a":"x"}"#).is_err());
    }
}
