//! Reads what release 0.1.0-alpha.1 has stored in the ledger (format 1). After an upgrade, the new leader must continue
//! from those states and results. No other file of this crate knows the old forms.

use std::collections::BTreeMap;

use cabloy_model::{
    files::agent_config::Schedule, finished_run::FinishedRun, former, syntax::digest,
};
use cabloy_redlock::record::Data;
use jiff::Timestamp;
use serde::de::{DeserializeOwned, IntoDeserializer as _};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

/// Parts of a schedule's state that format 1 stored in another way.
#[derive(Deserialize)]
struct State {
    results: Vec<FinishedRun>,
    /// Only format 1 has this field.
    #[serde(rename = "settled")]
    _settled: Timestamp,
    /// Ticks of a native schedule that was taken over, with the tenants that still lacked them.
    #[serde(rename = "owed", default)]
    lacking_tenants: BTreeMap<Timestamp, Vec<String>>,
}

/// State of a schedule in format 1.
pub(crate) struct LegacyState<T> {
    /// Fields that have not changed.
    pub state: T,
    pub results: Vec<FinishedRun>,
    /// Waiting ticks that only some tenants lack. They count as missed: a run would repeat the work of the others.
    pub missed: Vec<Timestamp>,
}

/// Reads the state of a schedule in format 1. Returns `None` if it has another format.
pub(crate) fn state<T: DeserializeOwned>(data: &Data) -> Option<LegacyState<T>> {
    let State {
        results,
        lacking_tenants,
        ..
    } = data.parse().ok()?;
    let mut json: Value = data.parse().ok()?;
    json.as_object_mut()?.remove("results");
    let partly_run = lacking_tenants
        .into_iter()
        .filter(|(_, tenants)| !tenants.is_empty());
    Some(LegacyState {
        state: T::deserialize(json).ok()?,
        results,
        missed: partly_run.map(|(tick, _)| tick).collect(),
    })
}

/// Returns the hash by which format 1 remembered the settings of a paused or disabled schedule.
pub(crate) fn digest(settings: &Schedule) -> String {
    let text = former::schedule_json(settings).to_string();
    digest::hex(&[text.as_bytes()], 16)
}

/// Reads the kind of an outcome, also by its name in format 1. Up to 0.7.0, status 410 had the kind `Disabled`.
pub(crate) fn outcome_kind<'de, D: Deserializer<'de>, T: DeserializeOwned>(
    deserializer: D,
) -> Result<T, D::Error> {
    let name = String::deserialize(deserializer)?;
    let name = match &*name {
        "Refused" | "Disabled" => "Rejected",
        "NotBegun" => "NotStarted",
        name => name,
    };
    T::deserialize(name.into_deserializer())
}
