//! Reads the files that earlier releases have stored. No other file of this crate knows their forms.
//!
//! Release 0.1.0-alpha.1 has stored format 1. A resource has most of its names too, so `crds/src/former.rs` uses the
//! same table.

use serde::de::Error as _;
use serde_json::{Value, json};

/// Field of format 1 that has another name now.
pub struct Rename {
    /// Path of the objects that have the field. `[]` stands for each item of a list.
    pub parent: &'static str,
    /// Name in format 1.
    pub old: &'static str,
    /// Present name.
    pub new: &'static str,
    /// Values that have another name now: the old one and the new one.
    pub values: &'static [(&'static str, &'static str)],
}

const fn renamed(parent: &'static str, old: &'static str, new: &'static str) -> Rename {
    Rename {
        parent,
        old,
        new,
        values: &[],
    }
}

/// The field that selects the framework.
pub const GENERATION: Rename = Rename {
    values: &[("v4", "cabloy4")],
    ..renamed("app", "generation", "framework")
};

/// The field that says how often a startup task runs.
pub const SCOPE: Rename = Rename {
    values: &[("Cluster", "OncePerRevision"), ("Instance", "OncePerPod")],
    ..renamed("startups.[]", "scope", "run")
};

/// Fields of the resource's spec. `agent.json` has most of them too.
pub const RENAMES: &[Rename] = &[
    GENERATION,
    renamed("app", "instances", "tenants"),
    renamed("app", "mergesConfig", "configMerge"),
    renamed("schedules.[]", "instances", "tenants"),
    Rename {
        values: &[("Skip", "Fail")],
        ..renamed("schedules.[]", "onUnknown", "onTimeout")
    },
    renamed("schedules.[].target.http", "remembersRuns", "idempotent"),
    SCOPE,
    renamed("startups.[].target.http", "remembersRuns", "idempotent"),
];

/// Further fields of `agent.json` and `boot.json`.
const FILE_RENAMES: &[Rename] = &[
    renamed("schedules.[].target.bean", "instances", "tenants"),
    renamed("schedules.[].target.warmUp", "instances", "tenants"),
    renamed("startups.[].target.bean", "instances", "tenants"),
    renamed("startups.[].target.warmUp", "instances", "tenants"),
    Rename {
        parent: "",
        ..GENERATION
    },
    renamed("", "mergesConfig", "configMerge"),
];

/// Format 1 did not limit concurrent calls. This is the highest limit that the schema allows.
pub const NO_CALL_LIMIT: u32 = 10_000;

impl Rename {
    /// Gives the field its new name everywhere. Returns whether it was there.
    ///
    /// # Errors
    /// An object has both names.
    pub fn apply(&self, json: &mut Value) -> serde_json::Result<bool> {
        let mut found = false;
        for object in select(json, self.parent).filter_map(Value::as_object_mut) {
            let Some(value) = object.remove(self.old).filter(|value| !value.is_null()) else {
                continue;
            };
            let new = self.values.iter().find(|(old, _)| value == *old);
            let value = new.map_or(value, |(_, new)| json!(new));
            let other = object.insert(self.new.to_owned(), value);
            if other.is_some_and(|other| !other.is_null()) {
                let parent = self.parent.replace(".[]", "[]");
                let clash = self.clash();
                return Err(serde_json::Error::custom(format!("{parent}: {clash}")));
            }
            found = true;
        }
        Ok(found)
    }

    /// Gives the field its old name everywhere.
    fn revert(&self, json: &mut Value) {
        for object in select(json, self.parent).filter_map(Value::as_object_mut) {
            if let Some(value) = object.remove(self.new) {
                object.insert(self.old.to_owned(), self.old_value(value));
            }
        }
    }

    /// Returns a value as format 1 wrote it.
    #[must_use]
    pub fn old_value(&self, value: Value) -> Value {
        let old = self.values.iter().find(|(_, new)| value == *new);
        old.map_or(value, |(old, _)| json!(old))
    }

    /// Returns the error for an object with both names.
    #[must_use]
    pub fn clash(&self) -> String {
        let Self { old, new, .. } = self;
        format!("{old} is the former name of {new}: remove {old}")
    }
}

/// Returns the values at a path.
pub fn select<'a>(
    json: &'a mut Value,
    path: &str,
) -> impl Iterator<Item = &'a mut Value> + use<'a> {
    let mut found = vec![json];
    for part in path.split_terminator('.') {
        let children = found.into_iter().flat_map(|json| match part {
            "[]" => json.as_array_mut().into_iter().flatten().collect(),
            field => Vec::from_iter(json.get_mut(field)),
        });
        found = children.collect();
    }
    found.into_iter()
}

/// Returns whether a spec, an `agent.json` or a `boot.json` has format 1. That format required `generation`.
#[must_use]
pub fn is_format_1(json: &Value) -> bool {
    !json["app"][GENERATION.old].is_null() || !json[GENERATION.old].is_null()
}

/// List in which `leader.json` of 0.7.0 has the moves that copy a whole database.
const DATABASE_COPIES: &str = "databaseCopies";

/// Returns whether a file may have that list. The present types would read such a file, and ignore its open copies.
pub(crate) fn has_database_copies(text: &str) -> bool {
    text.contains(DATABASE_COPIES)
}

/// Appends that list to `moves`.
fn merge_database_copies(file: &mut Value) -> serde_json::Result<()> {
    let Some(fields) = file.as_object_mut() else {
        return Ok(());
    };
    let Some(copies) = fields.remove(DATABASE_COPIES) else {
        return Ok(());
    };
    let stored = fields.remove("moves").unwrap_or_else(|| json!([]));
    let mut moves: Vec<Value> = serde_json::from_value(stored)?;
    moves.extend(serde_json::from_value::<Vec<Value>>(copies)?);
    fields.insert("moves".to_owned(), Value::Array(moves));
    Ok(())
}

/// Translates a file of an earlier release. Other files stay as they are.
///
/// # Errors
/// An object has both names of a field, or a list of moves is no list.
pub fn upgrade_file(file: &mut Value) -> serde_json::Result<()> {
    merge_database_copies(file)?;
    if !is_format_1(file) {
        return Ok(());
    }
    for rename in RENAMES.iter().chain(FILE_RENAMES) {
        rename.apply(file)?;
    }
    if let Some(app) = file.get_mut("app").and_then(Value::as_object_mut) {
        app.entry("maxConcurrentCalls")
            .or_insert(json!(NO_CALL_LIMIT));
        app.entry("conflictMeansRunning").or_insert(json!(true));
    }

    // The guard listed the newest revision of each workload. Without it, the highest number was the newest.
    let listed = file["guard"]["newest"]
        .as_array()
        .cloned()
        .filter(|hashes| !hashes.is_empty());
    if let Some(revisions) = file.get_mut("revisions").and_then(Value::as_object_mut) {
        let number = |revision: &Value| revision["number"].as_u64();
        let highest = revisions.values().filter_map(number).max();
        for (hash, revision) in revisions
            .iter_mut()
            .filter(|(_, revision)| revision.is_object())
        {
            revision["outdated"] = json!(match &listed {
                Some(newest) => !newest.contains(&json!(hash)),
                None => number(revision) < highest,
            });
        }
    }
    Ok(())
}

/// Returns a schedule as `agent.json` of format 1 had it.
#[must_use]
pub fn schedule_json(schedule: &impl serde::Serialize) -> Value {
    let mut file = json!({ "schedules": [schedule] });
    for rename in RENAMES.iter().chain(FILE_RENAMES) {
        rename.revert(&mut file);
    }
    file["schedules"][0].take()
}
