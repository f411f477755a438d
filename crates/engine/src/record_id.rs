//! Ids of the records in the ledger, such as `m/report` for the state of a schedule. Agents of different releases share
//! one ledger, so they must all write and read the same ids. No other file splits or joins them.

use std::fmt::{self, Write as _};

use cabloy_model::finished_run::FinishedRun;
use jiff::Timestamp;

use crate::time::truncate_to_ms;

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
    /// Returns the key of a finished run of a schedule.
    #[must_use]
    pub fn of(run: &FinishedRun) -> Self {
        match (run.trigger.clone(), run.backfill.clone()) {
            (Some(id), _) => Self::Trigger(id),
            (None, Some(id)) => Self::Backfill { tick: run.tick, id },
            (None, None) => Self::Tick(run.tick),
        }
    }

    /// Returns the id of the run's record, such as `s/report/2026-01-01T03:00:00Z`.
    #[must_use]
    pub fn record_id(&self, schedule: &str) -> String {
        let mut id = String::with_capacity(schedule.len() + "s//2000-01-01T00:00:00.000Z".len());
        // Writing to a string does not fail.
        _ = write!(id, "{}", RecordId::Run(schedule, self.clone()));
        id
    }

    /// Returns the tick of a normal run.
    #[must_use]
    pub fn tick(&self) -> Option<Timestamp> {
        match self {
            Self::Tick(tick) => Some(*tick),
            Self::Trigger(_) | Self::Backfill { .. } => None,
        }
    }

    /// Returns the id of the trigger, or `None` for a tick or backfill.
    #[must_use]
    pub fn trigger(&self) -> Option<&str> {
        match self {
            Self::Trigger(id) => Some(id),
            Self::Tick(_) | Self::Backfill { .. } => None,
        }
    }

    /// Returns the id of the backfill, or `None` for a normal tick or trigger.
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

    /// Adds tick and request to a finished run.
    #[must_use]
    pub fn result(&self, run: FinishedRun, opened_at: Timestamp) -> FinishedRun {
        FinishedRun {
            tick: self.time(opened_at),
            trigger: self.trigger().map(str::to_owned),
            backfill: self.backfill().map(str::to_owned),
            at: truncate_to_ms(run.at),
            ..run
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

/// Id of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RecordId<'a> {
    /// Run of the schedule with this name.
    Run(&'a str, RunKey),
    /// State of a schedule.
    State(&'a str),
    /// Run of a startup task, with the task's revision.
    Startup(&'a str, &'a str),
    /// Run of a task with `OncePerPod`. It has an id, but no record.
    PodStartup(&'a str),
    /// State of a receiver of messages.
    Receiver(&'a str),
}

impl<'a> RecordId<'a> {
    /// Reads an id. Returns `None` if this version does not know its form.
    #[must_use]
    pub fn parse(id: &'a str) -> Option<Self> {
        match id.split_once('/')? {
            ("m", schedule) => Some(Self::State(schedule)),
            ("i", task) => Some(Self::PodStartup(task)),
            ("n", receiver) => Some(Self::Receiver(receiver)),
            ("u", rest) => rest
                .split_once('/')
                .map(|(task, revision)| Self::Startup(task, revision)),
            _ => Self::parse_run(id).map(|(schedule, run_key)| Self::Run(schedule, run_key)),
        }
    }

    /// Reads the id of a run of a schedule.
    #[must_use]
    pub fn parse_run(id: &'a str) -> Option<(&'a str, RunKey)> {
        let (schedule, rest) = id.strip_prefix("s/")?.split_once('/')?;
        let mut parts = rest.split('/');
        // An id has at most three more parts. The fourth shows whether there are too many.
        let run_key = match [(); 4].map(|()| parts.next()) {
            [Some(tick), None, ..] => RunKey::Tick(tick.parse().ok()?),
            [Some("t"), Some(id), None, _] => RunKey::Trigger(id.to_owned()),
            [Some("b"), Some(tick), Some(id), None] => RunKey::Backfill {
                tick: tick.parse().ok()?,
                id: id.to_owned(),
            },
            _ => return None,
        };
        Some((schedule, run_key))
    }

    /// Returns the schedule of a run, without the cost of reading its tick.
    pub(crate) fn schedule_of_run(id: &'a str) -> Option<&'a str> {
        Some(id.strip_prefix("s/")?.split_once('/')?.0)
    }

    /// Returns whether `id` is the run of a startup task with `OncePerRevision`.
    pub(crate) fn is_startup(id: &str) -> bool {
        id.starts_with("u/")
    }

    /// Returns the name of the schedule, task or receiver.
    #[must_use]
    pub fn name(&self) -> &'a str {
        let (Self::Run(name, _)
        | Self::State(name)
        | Self::Startup(name, _)
        | Self::PodStartup(name)
        | Self::Receiver(name)) = self;
        name
    }
}

impl fmt::Display for RecordId<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Run(name, RunKey::Tick(tick)) => write!(formatter, "s/{name}/{tick}"),
            Self::Run(name, RunKey::Trigger(id)) => write!(formatter, "s/{name}/t/{id}"),
            // With the tick in this position, agents that know only normal ticks ignore the record.
            Self::Run(name, RunKey::Backfill { tick, id }) => {
                write!(formatter, "s/{name}/b/{tick}/{id}")
            }
            Self::State(name) => write!(formatter, "m/{name}"),
            Self::Startup(name, revision) => write!(formatter, "u/{name}/{revision}"),
            Self::PodStartup(name) => write!(formatter, "i/{name}"),
            Self::Receiver(name) => write!(formatter, "n/{name}"),
        }
    }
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
            let id = run_key.record_id("nightly");
            assert_eq!(RecordId::parse_run(&id), Some(("nightly", run_key)), "{id}");
        }
        assert_eq!(
            RunKey::Tick(tick).record_id("a"),
            "s/a/2026-11-23T03:00:00.5Z"
        );
        for id in [
            "m/a",
            "u/migrate/r1",
            "s/a",
            "s/a/x",
            "s/a/t/x/y",
            "s/a/b/x/2026-11-23T03:00:00Z",
            "s/a/t",
            "x",
        ] {
            assert_eq!(RecordId::parse_run(id), None, "{id}");
        }
    }

    #[test]
    fn the_other_ids_are_read_and_printed_as_released() {
        for (text, id) in [
            ("m/a.0of2", RecordId::State("a.0of2")),
            ("u/a/v1~b", RecordId::Startup("a", "v1~b")),
            ("i/a", RecordId::PodStartup("a")),
            ("n/a", RecordId::Receiver("a")),
        ] {
            assert_eq!(id.to_string(), text);
            assert_eq!(RecordId::parse(text), Some(id));
        }
    }
}
