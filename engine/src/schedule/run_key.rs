//! Identifies the runs of a schedule, and names their records.

use std::fmt::Write as _;

use cabloy_crds::agent_status::TickResult;
use jiff::Timestamp;

use crate::runs::{RunSummary, truncate_to_ms};

/// Identifies a run within its schedule.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RunKey {
    /// The run of a normal tick.
    Tick(Timestamp),
    /// A run that a person triggered. The value is the id of the trigger.
    Trigger(String),
    /// A run of a backfill.
    Backfill {
        /// The tick that is repeated.
        tick: Timestamp,
        /// Id of the backfill.
        id: String,
    },
}

impl RunKey {
    /// Returns the tick of a normal run.
    #[must_use]
    pub fn tick(&self) -> Option<Timestamp> {
        match self {
            Self::Tick(tick) => Some(*tick),
            Self::Trigger(_) | Self::Backfill { .. } => None,
        }
    }

    /// Returns the id of the trigger.
    #[must_use]
    pub fn trigger(&self) -> Option<&str> {
        match self {
            Self::Trigger(id) => Some(id),
            Self::Tick(_) | Self::Backfill { .. } => None,
        }
    }

    /// Returns the id of the backfill.
    #[must_use]
    pub fn backfill(&self) -> Option<&str> {
        match self {
            Self::Backfill { id, .. } => Some(id),
            Self::Tick(_) | Self::Trigger(_) => None,
        }
    }

    /// Returns the time that results show for the run: its tick, or `opened_at` for a trigger.
    #[must_use]
    pub fn time(&self, opened_at: Timestamp) -> Timestamp {
        match self {
            Self::Tick(tick) | Self::Backfill { tick, .. } => *tick,
            Self::Trigger(_) => truncate_to_ms(opened_at),
        }
    }

    /// Returns the result of the run, which has finished at `now`.
    #[must_use]
    pub fn result(&self, summary: RunSummary, opened_at: Timestamp, now: Timestamp) -> TickResult {
        TickResult {
            tick: self.time(opened_at),
            trigger: self.trigger().map(str::to_owned),
            backfill: self.backfill().map(str::to_owned),
            verdict: summary.verdict,
            reason: summary.reason,
            message: summary.message,
            attempts: summary.attempts,
            at: truncate_to_ms(now),
            pod: None,
        }
    }

    /// Returns the name of the run within its schedule, as the app sees it.
    #[must_use]
    pub fn name(&self) -> String {
        match self {
            Self::Tick(tick) => tick.to_string(),
            Self::Trigger(id) => id.clone(),
            Self::Backfill { tick, id } => format!("{tick}~{id}"),
        }
    }
}

/// Returns the record id of a run.
#[must_use]
pub fn run_id(schedule: &str, run_key: &RunKey) -> String {
    let mut id = String::with_capacity(schedule.len() + "s//2000-01-01T00:00:00.000Z".len());
    // Writing to a string does not fail.
    _ = match run_key {
        RunKey::Tick(tick) => write!(id, "s/{schedule}/{tick}"),
        RunKey::Trigger(trigger) => write!(id, "s/{schedule}/t/{trigger}"),
        // With the tick in this position, agents of the first version ignore the record. They know only normal ticks.
        RunKey::Backfill { tick, id: backfill } => write!(id, "s/{schedule}/b/{tick}/{backfill}"),
    };
    id
}

/// Returns the record id of a schedule's state.
#[must_use]
pub fn state_id(schedule: &str) -> String {
    ["m/", schedule].concat()
}

/// Returns the name of the schedule, if `id` is that of one of its runs.
pub(crate) fn schedule_of(id: &str) -> Option<&str> {
    Some(id.strip_prefix("s/")?.split_once('/')?.0)
}

/// Parses a record id. Returns the schedule's name, and the run if the record belongs to one.
#[must_use]
pub fn parse_id(id: &str) -> Option<(&str, Option<RunKey>)> {
    if let Some(name) = id.strip_prefix("m/") {
        return Some((name, None));
    }
    let (name, rest) = id.strip_prefix("s/")?.split_once('/')?;
    let mut parts = rest.split('/');
    let run_key = match [(); 4].map(|()| parts.next()) {
        [Some(tick), None, ..] => RunKey::Tick(tick.parse().ok()?),
        [Some("t"), Some(id), None, _] => RunKey::Trigger(id.to_owned()),
        [Some("b"), Some(tick), Some(id), None] => RunKey::Backfill {
            tick: tick.parse().ok()?,
            id: id.to_owned(),
        },
        _ => return None,
    };
    Some((name, Some(run_key)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_names_of_records_are_read_as_they_are_written() {
        let tick: Timestamp = "2026-11-23T03:00:00.5Z".parse().unwrap();
        let run_keys = [
            RunKey::Tick(tick),
            RunKey::Trigger("t".into()),
            RunKey::Trigger("2026.11_23-b".into()),
            RunKey::Backfill {
                tick,
                id: "b".into(),
            },
        ];
        for run_key in run_keys {
            let id = run_id("nightly", &run_key);
            assert_eq!(parse_id(&id), Some(("nightly", Some(run_key))), "{id}");
        }
        assert_eq!(
            run_id("a", &RunKey::Tick(tick)),
            "s/a/2026-11-23T03:00:00.5Z"
        );
        assert_eq!(parse_id("m/a"), Some(("a", None)));
        for id in [
            "u/migrate/r1",
            "s/a",
            "s/a/x",
            "s/a/t/x/y",
            "s/a/b/x/2026-11-23T03:00:00Z",
            "s/a/t",
            "x",
        ] {
            assert_eq!(parse_id(id), None, "{id}");
        }
    }
}
