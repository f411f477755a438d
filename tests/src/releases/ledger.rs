//! Says what an agent must report after it has opened the ledger of a sample.
//!
//! It does not use the product's readers: a value that they drop would then be missing on both sides of the comparison.

use anyhow::{Context as _, Result};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::{items, text};

/// Hashes of a ledger, by their keys.
#[derive(Clone, Debug)]
pub struct StoredLedger(pub Value);

impl StoredLedger {
    /// Returns the highest token that the master has given out.
    ///
    /// # Errors
    /// The ledger has none.
    pub fn token(&self) -> Result<u64> {
        Ok(self.field(":node", "promised")?.parse()?)
    }

    /// Returns the state of a schedule, with its results in the form of `/status`.
    ///
    /// # Errors
    /// The ledger has no such state.
    pub fn schedule(&self, name: &str) -> Result<Value> {
        let record = self.field(":records", &format!("m/{name}"))?;
        // In format 2, three numbers precede the JSON.
        let start = record.find('{').context("the record has no JSON")?;
        let record: Value = serde_json::from_str(&record[start..])?;
        let mut state: Value = serde_json::from_str(text(&record["d"]))?;
        let results: Result<Value> = items(&state["results"]).map(reported_result).collect();
        state["results"] = results?;
        Ok(state)
    }

    fn field(&self, key_ending: &str, field: &str) -> Result<&str> {
        self.0
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(key, _)| key.ends_with(key_ending))
            .find_map(|(_, fields)| fields[field].as_str())
            .with_context(|| format!("the ledger lacks the field {field}"))
    }
}

/// Format 1 stored a result as `/status` shows it. Format 2 has milliseconds, and leaves out the usual values.
fn reported_result(stored: &Value) -> Result<Value> {
    let Some(tick) = stored["tick"].as_i64() else {
        return Ok(stored.clone());
    };
    let mut fields = stored.as_object().cloned().unwrap_or_default();
    let took = fields.remove("took").and_then(|took| took.as_i64());
    let end = tick + took.context("the result has no duration")?;
    fields.insert("tick".to_owned(), json!(Timestamp::from_millisecond(tick)?));
    fields.insert("at".to_owned(), json!(Timestamp::from_millisecond(end)?));
    fields.entry("verdict").or_insert(json!("Done"));
    fields.entry("attempts").or_insert(json!(1));
    Ok(fields.into())
}
