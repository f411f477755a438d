//! Forms of release `21eef43` (format 1). No other file of this crate knows them.

use std::collections::BTreeMap;

use cabloy_crds::agent_config::Schedule;
use cabloy_crds::agent_status::TickResult;
use cabloy_crds::{digest, former};
use cabloy_redlock::record::Data;
use jiff::Timestamp;
use serde::de::IntoDeserializer as _;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use crate::runs::OutcomeKind;
use crate::schedule::ScheduleState;

/// Parts of a schedule's state that format 1 stored in another way.
#[derive(Deserialize)]
struct State {
    results: Vec<TickResult>,
    /// Only format 1 has this field.
    #[serde(rename = "settled")]
    _settled: Timestamp,
    /// Ticks of a native schedule that was taken over, with the tenants that still lacked them.
    #[serde(default)]
    owed: BTreeMap<Timestamp, Vec<String>>,
}

/// Reads the state of a schedule in format 1. Returns `None` if it has another format.
pub(crate) fn state(data: &Data) -> Option<ScheduleState> {
    let State { results, owed, .. } = data.parse().ok()?;
    let mut json: Value = data.parse().ok()?;
    json.as_object_mut()?.remove("results");
    let mut state = ScheduleState::deserialize(json).ok()?;
    state.results = results.into();
    Some(with_owed_ticks_missed(state, &owed))
}

/// Counts waiting ticks as missed if only some tenants lack them. A run would repeat the work of the others.
fn with_owed_ticks_missed(
    mut state: ScheduleState,
    owed: &BTreeMap<Timestamp, Vec<String>>,
) -> ScheduleState {
    for (tick, _) in owed.iter().filter(|(_, tenants)| !tenants.is_empty()) {
        if let Some(index) = state.waiting.iter().position(|it| it == tick) {
            state.waiting.remove(index);
            state.miss(1, *tick);
        }
    }
    state
}

/// Returns the hash by which format 1 remembered the settings of a paused or disabled schedule.
pub(crate) fn digest(settings: &Schedule) -> String {
    let text = former::schedule_json(settings).to_string();
    digest::hex(&[text.as_bytes()], 16)
}

/// Reads the kind of an outcome, also by its name in format 1.
pub(crate) fn outcome_kind<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<OutcomeKind, D::Error> {
    match &*String::deserialize(deserializer)? {
        "Refused" => Ok(OutcomeKind::Rejected),
        "NotBegun" => Ok(OutcomeKind::NotStarted),
        name => OutcomeKind::deserialize(name.into_deserializer()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::runs::Outcome;

    #[test]
    fn a_tick_that_only_some_tenants_lack_is_missed_and_not_repeated() {
        let [all, some] = ["2026-01-01T00:00:00Z", "2026-01-01T00:01:00Z"];
        let old = json!({
            "created": all, "lowWater": some, "settled": all, "rule": "", "results": [],
            "waiting": [all, some], "owed": {all: [], some: ["north"]},
        });
        let state = ScheduleState::read(&Data::new(&old)).unwrap();
        assert_eq!((json!(state.waiting), state.missed), (json!([all]), 1));
    }

    #[test]
    fn outcomes_of_format_1_keep_their_meaning() {
        for (name, kind) in [
            ("Refused", OutcomeKind::Rejected),
            ("NotBegun", OutcomeKind::NotStarted),
            ("Rejected", OutcomeKind::Rejected),
        ] {
            let outcome = json!({"kind": name, "at": "2026-01-01T00:00:00Z"});
            assert_eq!(Outcome::deserialize(outcome).unwrap().kind, kind);
        }
    }
}
