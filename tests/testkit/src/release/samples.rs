//! Compares what a release has stored with what this version makes of it.

use std::fs;

use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

use super::{Entry, entries};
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
/// The part cannot be read, or a value is lost. A release lacks the part, although an earlier one has it.
pub fn assert_bad_days_open<T: Serialize + DeserializeOwned>(part: &str) {
    // The samples before that of 0.4.0 have no such file.
    let samples = entries()
        .iter()
        .skip_while(|entry| entry.version != "0.4.0")
        .map(|release| (&release.version, bad_day(release)))
        .skip_while(|(_, sample)| sample.get(part).is_none());
    let mut opened = 0;
    for (version, sample) in samples {
        let read = T::deserialize(&sample[part])
            .unwrap_or_else(|error| panic!("{version}: {part}: {error}"));
        let lost = lost(part, &sample[part], &json!(read));
        assert_eq!(lost, [""; 0], "{version}");
        opened += 1;
    }
    assert!(opened > 0, "no release has a sample of {part}");
}

fn bad_day(release: &Entry) -> Value {
    let folder = checkout().join("tests/releases").join(&release.commit);
    let read = || -> anyhow::Result<Value> {
        let text = fs::read(folder.join("bad-day.json"))?;
        Ok(serde_json::from_slice(&text)?)
    };
    read().unwrap_or_else(|error| panic!("{}: {error}", release.version))
}
