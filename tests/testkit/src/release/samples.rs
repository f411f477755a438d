//! Compares what a release has stored with what this version makes of it.

use std::fs;

use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

use super::entries;
use crate::cache::checkout;

/// Returns the paths of the values in `old` that `new` lacks or has changed.
#[must_use]
pub fn lost(path: &str, old: &Value, new: &Value) -> Vec<String> {
    let below = |key: &str, old, new| lost(&format!("{path}.{key}"), old, new);
    match old {
        Value::Object(fields) => fields
            .iter()
            .flat_map(|(key, old)| below(key, old, &new[key]))
            .collect(),
        Value::Array(all) => (0..all.len())
            .flat_map(|index| below(&index.to_string(), &all[index], &new[index]))
            .collect(),
        _ => Vec::from_iter((old != new).then(|| format!("{path}: {old} is now {new}"))),
    }
}

/// Reads one part of each release's `bad-day.json` as a `T`, and writes it again.
///
/// # Panics
/// The part cannot be read, or a value is lost.
pub fn assert_bad_days_open<T: Serialize + DeserializeOwned>(part: &str) {
    // The samples before that of 0.4.0 have no such file.
    let releases = entries()
        .iter()
        .skip_while(|entry| entry.version != "0.4.0");
    let mut opened = 0;
    for release in releases {
        let folder = checkout().join("tests/releases").join(&release.commit);
        let open = || -> anyhow::Result<Vec<String>> {
            let sample: Value = serde_json::from_slice(&fs::read(folder.join("bad-day.json"))?)?;
            let read = T::deserialize(&sample[part])?;
            Ok(lost(part, &sample[part], &json!(read)))
        };
        let lost = open().unwrap_or_else(|error| panic!("{}: {part}: {error}", release.version));
        assert_eq!(lost, [""; 0], "{}", release.version);
        opened += 1;
    }
    assert!(opened > 0, "no release has a sample of {part}");
}
